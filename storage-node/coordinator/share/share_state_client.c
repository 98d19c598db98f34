/* See share_state_client.h. share_state_messages.c has the layout of the requests. */
#include "storage-node/coordinator/share/share_state_client.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client_ids.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/base/java_hash_order.h"
#include "storage-node/coordinator/share/share_state_messages.h"
#include "storage-node/peer/peer_queue.h"

#define REQUEST_TIMEOUT_MS 5000
#define RETRY_NS (20 * NS_PER_MS)
#define PATIENCE_NS (5 * NS_PER_SECOND) /* no attempt starts later than this after the call */
#define CALLS_PER_REQUEST THRESHOLD("share.calls_per_request", 256, 1, 2)
#define KEY_ARENA_MAX ((size_t)1024 * 1024)
/* Sequence numbers start at the wall clock, shifted by this, so that those of a restarted node are higher. */
#define SEQUENCE_SHIFT 16

/* A call under way. It outlives a call that is cancelled while its request is in flight. */
struct share_state_attempt {
    struct peer_queue_item item;   /* in a peer queue, or in the client's `paused` */
    struct share_state_call *call; /* NULL: cancelled */
    uint64_t deadline_ns;
    bool in_flight;
};

struct operation_queue {
    struct share_state_client *client;
    const struct share_state_api *api;
    struct peer_queue *peers;
};

struct share_state_client {
    struct share_state_client_options options;
    struct image *image; /* NULL: none yet */
    struct operation_queue queues[SHARE_STATE_OPERATIONS];
    struct list paused;   /* of struct share_state_attempt, until the timer */
    struct list deferred; /* likewise, until the end of the loop iteration */
    struct env_timer timer;
    struct env_hook hook;
    struct arena scratch;
    int64_t sequence;
    bool answering; /* inside a callback of a peer queue, which takes no new items then */
    bool stopping;
};

static void attempt_free(struct share_state_attempt *attempt)
{
    list_remove(&attempt->item.link);
    memory_free(attempt);
}

static void attempt_finish(struct share_state_attempt *attempt, int16_t error, const struct share_state *result)
{
    struct share_state_call *call = attempt->call;

    attempt_free(attempt);
    call->attempt = NULL;
    call->done(call, error, result);
}

static void attempt_pause(struct share_state_client *client, struct share_state_attempt *attempt)
{
    list_append(&client->paused, &attempt->item.link);
    if (!env_timer_active(&client->timer)) {
        env_timer_start(client->options.env, &client->timer, client->stopping ? 0 : RETRY_NS);
    }
}

static bool lists_offset(enum share_state_operation operation)
{
    return operation == SHARE_STATE_END_OFFSET || operation == SHARE_STATE_LOG_START;
}

/* The node that serves the call; -1: none at present. */
static int32_t destination(struct share_state_client *client, const struct share_state_call *call)
{
    const bool to_leader = lists_offset(call->operation);
    const struct topic_image *topic = to_leader ? image_topic_by_id(client->image, call->key.topic_id)
                                                : image_topic_by_name(client->image, STRING(SHARE_STATE_TOPIC));
    int32_t partition = call->key.partition;
    struct partition_image row;

    if (topic == NULL || topic_image_partition_count(topic) == 0) {
        return -1;
    }
    if (!to_leader) {
        arena_reset(&client->scratch);
        partition = group_partition(share_key_text(&call->key, &client->scratch), topic_image_partition_count(topic));
    }
    return topic_image_partition(topic, partition, &row) ? row.leader : -1;
}

static void attempt_route(struct share_state_client *client, struct share_state_attempt *attempt)
{
    const int32_t node = client->stopping || client->image == NULL ? -1 : destination(client, attempt->call);

    if (node >= 0) {
        peer_queue_add(client->queues[attempt->call->operation].peers, node, &attempt->item);
    } else {
        attempt_pause(client, attempt);
    }
}

static void route_deferred(void *context)
{
    struct share_state_client *client = context;
    struct list *link;

    while ((link = list_take_first(&client->deferred)) != NULL) {
        attempt_route(client, CONTAINER_OF(link, struct share_state_attempt, item.link));
    }
}

static void retry_paused(void *context)
{
    struct share_state_client *client = context;
    const struct share_state none = SHARE_STATE_NONE;
    bool topic_missing = !client->stopping && client->image != NULL &&
                         image_topic_by_name(client->image, STRING(SHARE_STATE_TOPIC)) == NULL;
    struct list paused;
    struct list *link;

    list_init(&paused);
    list_move_all(&paused, &client->paused);
    while ((link = list_take_first(&paused)) != NULL) {
        struct share_state_attempt *attempt = CONTAINER_OF(link, struct share_state_attempt, item.link);

        /* Only an initialization creates the topic: it is the one operation that is sure to have passed the check of
         * share.version. */
        if (topic_missing && attempt->call->operation == SHARE_STATE_INITIALIZE) {
            topic_missing = false;
            client->options.create_topic(client->options.context);
        }
        if (client->stopping || env_now_ns(client->options.env) >= attempt->deadline_ns) {
            attempt_finish(attempt, ERROR_COORDINATOR_NOT_AVAILABLE, &none);
        } else {
            attempt_route(client, attempt);
        }
    }
}

static const void *queue_write(void *context, struct list *items, int16_t version, struct arena *arena)
{
    const struct operation_queue *queue = context;
    struct share_state_entry *entries;
    int32_t count = 0;

    (void)version;
    LIST_EACH(link, items)
    {
        count++;
    }
    entries = arena_need(arena, (size_t)count, sizeof(*entries));
    count = 0;
    LIST_EACH(link, items)
    {
        struct share_state_attempt *attempt = CONTAINER_OF(link, struct share_state_attempt, item.link);
        const struct topic_image *topic = image_topic_by_id(queue->client->image, attempt->call->key.topic_id);

        attempt->in_flight = true;
        entries[count++] = (struct share_state_entry){.key = attempt->call->key,
                                                      .topic_name = topic ? topic_image_name(topic) : STRING(""),
                                                      .state = attempt->call->state,
                                                      .sequence = ++queue->client->sequence};
    }
    return queue->api->write_request(entries, count, arena);
}

static bool is_final(int16_t error)
{
    return error == ERROR_NONE || error == ERROR_FENCED_LEADER_EPOCH || error == ERROR_FENCED_STATE_EPOCH ||
           error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_INVALID_REQUEST;
}

static void queue_answered(void *context, struct list *items, const void *response, int16_t version)
{
    const struct operation_queue *queue = context;
    struct share_state_client *client = queue->client;
    struct list *link;

    (void)version;
    client->answering = true;
    for (int32_t index = 0; (link = list_take_first(items)) != NULL; index++) {
        struct share_state_attempt *attempt = CONTAINER_OF(link, struct share_state_attempt, item.link);
        struct share_state_entry entry = {.state = SHARE_STATE_NONE, .error = ERROR_COORDINATOR_NOT_AVAILABLE};

        attempt->in_flight = false;
        if (response != NULL) {
            queue->api->read_response(response, index, &entry);
        }
        if (attempt->call == NULL) {
            attempt_free(attempt);
        } else if (is_final(entry.error)) {
            attempt_finish(attempt, entry.error, &entry.state);
        } else {
            attempt_pause(client, attempt);
        }
    }
    client->answering = false;
}

void share_state_send(struct share_state_client *client, struct share_state_call *call)
{
    struct share_state_attempt *attempt = memory_alloc_zero(1, sizeof(*attempt));

    ASSERT(call->attempt == NULL);
    call->attempt = attempt;
    attempt->call = call;
    attempt->deadline_ns = env_now_ns(client->options.env);
    attempt->deadline_ns += lists_offset(call->operation) ? 0 : PATIENCE_NS;
    list_init(&attempt->item.link);
    if (client->answering) {
        list_append(&client->deferred, &attempt->item.link);
        env_at_turn_end(client->options.env, &client->hook);
    } else {
        attempt_route(client, attempt);
    }
}

void share_state_cancel(struct share_state_call *call)
{
    struct share_state_attempt *attempt = call->attempt;

    call->attempt = NULL;
    if (attempt != NULL && attempt->in_flight) {
        attempt->call = NULL;
    } else if (attempt != NULL) {
        attempt_free(attempt);
    }
}

struct share_state_client *share_state_client_create(const struct share_state_client_options *options)
{
    struct share_state_client *client = memory_alloc_zero(1, sizeof(*client));

    client->options = *options;
    client->sequence = (int64_t)((uint64_t)env_wall_ms(options->env) << SEQUENCE_SHIFT);
    list_init(&client->paused);
    list_init(&client->deferred);
    env_timer_init(&client->timer, retry_paused, client);
    env_hook_init(&client->hook, route_deferred, client);
    arena_init(&client->scratch, KEY_ARENA_MAX);
    for (int i = 0; i < SHARE_STATE_OPERATIONS; i++) {
        const struct share_state_api *api = &SHARE_STATE_APIS[i];
        const struct peer_queue_options peers = {
            .env = options->env,
            .node_id = options->node_id,
            .network = *options->network,
            .client_id = lists_offset((enum share_state_operation)i) ? LAG_CLIENT_ID : SHARE_STATE_CLIENT_ID,
            .timeout_ms = REQUEST_TIMEOUT_MS,
            .count_max = lists_offset((enum share_state_operation)i) ? 1 : (uint32_t)CALLS_PER_REQUEST,
            .api = api->key,
            .version_min = api->version,
            .version_max = api->version,
            .write = queue_write,
            .answered = queue_answered,
            .context = &client->queues[i]};

        client->queues[i] = (struct operation_queue){client, api, peer_queue_create(&peers)};
    }
    return client;
}

void share_state_client_set_image(struct share_state_client *client, const struct image *image)
{
    image_unref(client->image);
    client->image = image_ref(image);
    for (int i = 0; i < SHARE_STATE_OPERATIONS; i++) {
        peer_queue_set_image(client->queues[i].peers, image);
    }
}

void share_state_client_stop(struct share_state_client *client)
{
    client->stopping = true;
    for (int i = 0; i < SHARE_STATE_OPERATIONS; i++) {
        peer_queue_stop(client->queues[i].peers);
    }
}

bool share_state_client_idle(const struct share_state_client *client)
{
    for (int i = 0; i < SHARE_STATE_OPERATIONS; i++) {
        if (!peer_queue_idle(client->queues[i].peers)) {
            return false;
        }
    }
    return list_empty(&client->paused) && list_empty(&client->deferred);
}

void share_state_client_destroy(struct share_state_client *client)
{
    ASSERT(list_empty(&client->paused) && list_empty(&client->deferred));
    env_timer_stop(client->options.env, &client->timer);
    env_hook_cancel(&client->hook);
    for (int i = 0; i < SHARE_STATE_OPERATIONS; i++) {
        peer_queue_destroy(client->queues[i].peers);
    }
    arena_deinit(&client->scratch);
    image_unref(client->image);
    memory_free(client);
}
