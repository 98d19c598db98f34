/* See channel.h. */
#include "common/rpc/client/channel.h"

#include "common/base/assert.h"
#include "common/base/backoff.h"

/* A back-off is shortened at random by up to a fifth, so that the nodes that lost the same peer do not all return to it
 * at the same time. It is never lengthened: the maximum is a setting. */
#define CHANNEL_JITTER_DIVISOR 5

/* A client that is being closed never reports that it has opened, so this cannot undo rpc_channel_close. */
static void channel_opened(void *context, struct rpc_client *client)
{
    struct rpc_channel *channel = context;

    (void)client;
    channel->state = RPC_CHANNEL_OPEN;
    if (channel->options.opened != NULL) {
        channel->options.opened(channel->context);
    }
}

/* The callbacks come last, because they may connect again or free the channel. */
static void channel_closed(void *context, struct rpc_client *client, enum status why)
{
    struct rpc_channel *channel = context;
    const enum rpc_channel_state was = channel->state;

    (void)client;
    channel->client = NULL;
    channel->state = RPC_CHANNEL_DISCONNECTED;
    if (channel->done != NULL) {
        channel->done(channel->done_context);
    } else if (!channel->stopped && channel->options.closed != NULL) {
        channel->options.closed(channel->context, was, why);
    }
}

static void channel_retry_due(void *context)
{
    struct rpc_channel *channel = context;

    if (channel->options.retry_due != NULL) {
        channel->options.retry_due(channel->context);
    } else {
        rpc_channel_connect(channel);
    }
}

void rpc_channel_init(struct rpc_channel *channel, struct env *env, const struct rpc_channel_options *options,
                      void *context)
{
    *channel = (struct rpc_channel){.env = env, .options = *options, .context = context};
    env_timer_init(&channel->retry, channel_retry_due, channel);
    rpc_channel_reset_backoff(channel);
}

void rpc_channel_connect(struct rpc_channel *channel)
{
    static const struct rpc_client_handler HANDLER = {.opened = channel_opened, .closed = channel_closed};
    struct rpc_client_options client = {.client_id = channel->options.client_id,
                                        .connect_timeout_ms = channel->options.connect_timeout_ms,
                                        .response_size_max = channel->options.response_size_max};

    if (channel->client == NULL && !channel->stopped && !env_timer_active(&channel->retry) &&
        channel->options.address(channel->context, &client)) {
        channel->state = RPC_CHANNEL_CONNECTING;
        channel->client = rpc_client_open(channel->env, &client, &HANDLER, channel);
    }
}

void rpc_channel_close(struct rpc_channel *channel)
{
    if (channel->client != NULL) {
        channel->state = RPC_CHANNEL_CLOSING;
        rpc_client_close(channel->client);
    }
}

void rpc_channel_reset(struct rpc_channel *channel)
{
    rpc_channel_reset_backoff(channel);
    env_timer_stop(channel->env, &channel->retry);
    rpc_channel_close(channel);
}

void rpc_channel_stop(struct rpc_channel *channel, void (*done)(void *context), void *context)
{
    channel->stopped = true;
    channel->done = done;
    channel->done_context = context;
    rpc_channel_reset(channel);
    if (channel->client == NULL && done != NULL) {
        done(context);
    }
}

void rpc_channel_retry(struct rpc_channel *channel)
{
    rpc_channel_retry_in(channel, rpc_channel_take_backoff(channel));
}

void rpc_channel_retry_in(struct rpc_channel *channel, uint64_t delay_ns)
{
    ASSERT(channel->client == NULL && !channel->stopped);
    env_timer_start(channel->env, &channel->retry, delay_ns);
}

uint64_t rpc_channel_take_backoff(struct rpc_channel *channel)
{
    const uint64_t delay_ns = channel->backoff_ns;

    channel->backoff_ns = backoff_next(delay_ns, channel->options.backoff_min_ns, channel->options.backoff_max_ns);
    return delay_ns - env_random(channel->env) % (delay_ns / CHANNEL_JITTER_DIVISOR + 1);
}

void rpc_channel_reset_backoff(struct rpc_channel *channel)
{
    channel->backoff_ns = channel->options.first_retry_at_once ? 0 : channel->options.backoff_min_ns;
}
