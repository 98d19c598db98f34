/* See end_offset_client.h. This node's own partitions are queried over a connection too, like all others. */
#include "storage-node/lag/end_offset_client.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/channel.h"
#include "common/wire/error.h"
#include "wire/list_offsets.h"

#define CONNECT_TIMEOUT_MS 3000
#define CALL_TIMEOUT_MS 10000
/* How long a round waits for responses. */
#define ROUND_NS (700 * NS_PER_MS)
/* Partitions in a request, and offsets whose times are asked for with each. */
#define CALL_PARTITIONS THRESHOLD("lag.partitions_per_request", 2000, 1, 3)
#define CALL_TIMES THRESHOLD("lag.times_per_request", 64, 1, 2)
/* A request may name a partition only once, so one with more offsets is asked for in several passes, up to so many. */
#define PASSES_MAX 64
#define RESPONSE_BYTES_MAX (16U << 20)
#define TIME_LATEST (-1)

struct lag_peer {
    struct list link;
    struct end_offset_client *asker;
    int32_t node_id;
    struct rpc_channel channel;
    char host[PEER_HOST_MAX + 1];
    uint32_t in_flight;        /* pending responses, of any round */
    struct lag_call *draft;    /* the next request; NULL: none */
};

/* What a round asks about one partition. */
struct lag_lookup {
    struct lag_peer *peer;
    const struct lag_row *row; /* the partition's first */
    const int64_t *offsets;    /* whose times have not been asked for yet */
    size_t offset_count;
};

/* A request and its response. */
struct lag_call {
    struct rpc_call call;
    struct lag_peer *peer;
    uint64_t round;
    int32_t pass;
    struct arena arena;
    struct list_offsets_request request;
    struct list_offsets_request_topics_partitions *partitions; /* of all topics */
    int32_t count;
};

/* --- connections --- */

static bool peer_address(void *context, struct rpc_client_options *client)
{
    struct lag_peer *peer = context;
    const struct end_offset_client *asker = peer->asker;

    return peer_endpoint(asker->image, asker->node_id, peer->node_id, &asker->network, peer->host, client);
}

static const struct rpc_channel_options PEER_CHANNEL = {.client_id = LAG_CLIENT_ID,
                                                        .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                                        .response_size_max = RESPONSE_BYTES_MAX,
                                                        .address = peer_address};

static struct lag_peer *find_peer(struct end_offset_client *asker, int32_t node_id)
{
    struct lag_peer *peer = NULL;

    LIST_EACH(link, &asker->peers)
    {
        struct lag_peer *known = LIST_ENTRY(link, struct lag_peer, link);

        peer = known->node_id == node_id ? known : peer;
    }
    if (peer == NULL) {
        peer = memory_alloc_zero(1, sizeof(*peer));
        peer->asker = asker;
        peer->node_id = node_id;
        rpc_channel_init(&peer->channel, asker->env, &PEER_CHANNEL, peer);
        list_append(&asker->peers, &peer->link);
    }
    rpc_channel_connect(&peer->channel);
    return peer;
}

/* --- responses --- */

static void round_end(void *context)
{
    struct end_offset_client *asker = context;

    env_timer_stop(asker->env, &asker->timer);
    asker->table = NULL;
    asker->answered(asker->context);
}

static void round_check(void *context)
{
    struct end_offset_client *asker = context;

    if (asker->table != NULL && asker->pending == 0) {
        round_end(asker);
    }
}

static void take_result(const struct end_offset_client *asker, int32_t pass, struct string topic,
                        const struct list_offsets_response_topics_partitions *result)
{
    size_t count;
    struct lag_row *rows = lag_table_find(asker->table, topic, result->partition_index, &count);

    for (size_t i = 0; i < count && result->error_code == ERROR_NONE; i++) {
        const int32_t slot = rows[i].asked - 1 - pass * CALL_TIMES;

        /* A row keeps the end offset that came with its timestamp: with a later one it could have a lag but no time. */
        if (rows[i].end < 0 || (slot >= 0 && slot < CALL_TIMES)) {
            rows[i].end = result->offset;
        }
        if (slot >= 0 && slot < result->read_times_count && result->read_times[slot] >= 0) {
            rows[i].time_ms = result->read_times[slot];
            rows[i].timed_ms = asker->table->now_ms;
        }
    }
}

static void call_done(struct rpc_call *base)
{
    struct lag_call *call = CONTAINER_OF(base, struct lag_call, call);
    struct end_offset_client *asker = call->peer->asker;
    const struct list_offsets_response *response = base->response;

    call->peer->in_flight--;
    if (call->round == asker->round && asker->table != NULL) {
        for (int32_t i = 0; base->status == STATUS_OK && i < response->topics_count; i++) {
            for (int32_t j = 0; j < response->topics[i].partitions_count; j++) {
                take_result(asker, call->pass, response->topics[i].name, &response->topics[i].partitions[j]);
            }
        }
        asker->pending--;
        env_at_turn_end(asker->env, &asker->hook);
    }
    rpc_call_deinit(base);
    arena_deinit(&call->arena);
    memory_free(call);
}

/* --- requests --- */

static void peer_send(struct lag_peer *peer)
{
    struct rpc_client *client = peer->channel.client;
    struct lag_call *call = peer->draft;

    peer->draft = NULL;
    peer->in_flight++;
    peer->asker->pending++;
    rpc_client_call(client, &call->call, API_LIST_OFFSETS, rpc_client_version(client, API_LIST_OFFSETS, 11),
                    &call->request, CALL_TIMEOUT_MS);
}

static struct lag_call *peer_draft(struct lag_peer *peer, int32_t pass)
{
    struct lag_call *call = peer->draft;

    if (call == NULL) {
        call = memory_alloc_zero(1, sizeof(*call));
        rpc_call_init(&call->call, call_done, call);
        call->peer = peer;
        call->round = peer->asker->round;
        call->pass = pass;
        arena_init(&call->arena, SIZE_MAX / 2);
        list_offsets_request_init(&call->request);
        call->request.replica_id = -1;
        call->request.topics = arena_need(&call->arena, CALL_PARTITIONS, sizeof(*call->request.topics));
        call->partitions = arena_need(&call->arena, CALL_PARTITIONS, sizeof(*call->partitions));
        peer->draft = call;
    }
    return call;
}

/* Adds the partition, with its next offsets, to its leader's request. */
static void lookup_add(struct lag_lookup *lookup, int32_t pass)
{
    const size_t count = lookup->offset_count < CALL_TIMES ? lookup->offset_count : CALL_TIMES;
    const struct lag_row *row = lookup->row;
    struct lag_peer *peer = lookup->peer;
    struct lag_call *call = peer_draft(peer, pass);
    struct list_offsets_request *request = &call->request;
    struct list_offsets_request_topics_partitions *partition = &call->partitions[call->count++];
    struct list_offsets_request_topics *topic =
        request->topics_count > 0 ? &request->topics[request->topics_count - 1] : NULL;

    list_offsets_request_topics_partitions_init(partition);
    partition->partition_index = row->partition;
    partition->timestamp = TIME_LATEST;
    partition->read_from = arena_need(&call->arena, count, sizeof(int64_t));
    for (size_t i = 0; i < count; i++) {
        partition->read_from[partition->read_from_count++] = lookup->offsets[i];
    }
    lookup->offsets += count;
    lookup->offset_count -= count;
    if (topic == NULL || !string_equal(topic->name, row->topic)) {
        topic = &request->topics[request->topics_count++];
        list_offsets_request_topics_init(topic);
        topic->name = row->topic;
        topic->partitions = partition;
    }
    topic->partitions_count++;
    if (call->count == CALL_PARTITIONS) {
        peer_send(peer);
    }
}

/* Prepares the rows of one partition. Returns its leader, or -1 if it has none or there is nothing to ask. */
static int32_t round_prepare(const struct end_offset_client *asker, struct lag_row *rows, size_t count)
{
    const struct topic_image *topic = image_topic_by_name(asker->image, rows->topic);
    struct partition_image partition;

    if (!lag_rows_prepare(rows, count, topic != NULL ? topic_image_id(topic) : UUID_ZERO, asker->table->now_ms) ||
        topic == NULL || !topic_image_partition(topic, rows->partition, &partition)) {
        return -1;
    }
    return partition.leader;
}

/* Runs one pass over the lookups; moves those with offsets left to the front, and returns their number. */
static size_t round_pass(struct end_offset_client *asker, int32_t pass, struct lag_lookup *lookups, size_t count)
{
    size_t left = 0;

    for (size_t i = 0; i < count; i++) {
        lookup_add(&lookups[i], pass);
        if (lookups[i].offset_count > 0) {
            lookups[left++] = lookups[i];
        }
    }
    LIST_EACH(link, &asker->peers)
    {
        struct lag_peer *peer = LIST_ENTRY(link, struct lag_peer, link);

        if (peer->draft != NULL) {
            peer_send(peer);
        }
    }
    return left;
}

void end_offset_client_request(struct end_offset_client *asker, const struct image *image, struct lag_table *table)
{
    struct lag_lookup *lookups = memory_resize(NULL, table->count + 1, sizeof(*lookups));
    int64_t *offsets = memory_resize(NULL, table->count + 1, sizeof(*offsets));
    size_t lookup_count = 0;
    size_t count;

    asker->image = image;
    asker->table = table;
    asker->round++;
    asker->pending = 0;
    for (size_t i = 0; i < table->count; i += count) {
        count = lag_table_partition_size(table, i);
        struct lag_row *rows = &table->rows[i];
        const int32_t leader = round_prepare(asker, rows, count);
        struct lag_peer *peer = leader >= 0 ? find_peer(asker, leader) : NULL;

        if (peer != NULL && rpc_channel_is_open(&peer->channel) && peer->in_flight == 0) {
            lookups[lookup_count++] = (struct lag_lookup){
                peer, rows, &offsets[i], lag_rows_plan(rows, count, (size_t)PASSES_MAX * CALL_TIMES, &offsets[i])};
        }
    }
    for (int32_t pass = 0; lookup_count > 0; pass++) {
        lookup_count = round_pass(asker, pass, lookups, lookup_count);
    }
    memory_free(lookups);
    memory_free(offsets);
    env_timer_start(asker->env, &asker->timer, ROUND_NS);
    env_at_turn_end(asker->env, &asker->hook);
}

/* --- life cycle --- */

void end_offset_client_init(struct end_offset_client *asker)
{
    list_init(&asker->peers);
    env_timer_init(&asker->timer, round_end, asker);
    env_hook_init(&asker->hook, round_check, asker);
}

void end_offset_client_stop(struct end_offset_client *asker)
{
    env_timer_stop(asker->env, &asker->timer);
    env_hook_cancel(&asker->hook);
    asker->table = NULL;
    LIST_EACH(link, &asker->peers)
    {
        rpc_channel_stop(&LIST_ENTRY(link, struct lag_peer, link)->channel, NULL, NULL);
    }
}

void end_offset_client_deinit(struct end_offset_client *asker)
{
    struct list *link;

    while ((link = list_take_first(&asker->peers)) != NULL) {
        memory_free(LIST_ENTRY(link, struct lag_peer, link));
    }
}
