/* See call.h. */
#include "storage-node/server/shard/call.h"

static void call_send(struct shard_call *call, const struct shard *receiver,
                      void (*deliver)(struct env_message *message))
{
    if (call->direct && call->shard == call->home) {
        deliver(&call->message);
        return;
    }
    call->message.deliver = deliver;
    env_post(receiver->env, &call->message);
}

static void call_arrived(struct env_message *message)
{
    struct shard_call *call = CONTAINER_OF(message, struct shard_call, message);

    call->run(call);
}

static void call_returned(struct env_message *message)
{
    struct shard_call *call = CONTAINER_OF(message, struct shard_call, message);

    call->done(call);
}

void shard_call(struct shard_call *call)
{
    call_send(call, call->shard, call_arrived);
}

void shard_call_return(struct shard_call *call)
{
    call_send(call, call->home, call_returned);
}
