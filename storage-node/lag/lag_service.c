/* The rounds of the lag service: see lag_service.h. */
#include "storage-node/lag/lag_service.h"

#include "common/base/memory.h"
#include "common/rpc/client_ids.h"
#include "storage-node/server/shard/service.h"

#define ROUND_NS NS_PER_SECOND
/* How long a round waits for a node. The rows of a slower one stay unknown. It covers one round trip: each request has
 * its own timeout, and connections outlast rounds. */
#define REQUEST_TIMEOUT_MS 700
#define CONNECT_TIMEOUT_MS 3000
#define RECONNECT_MS 100
#define RESPONSE_BYTES_MAX (16U << 20)
/* The timestamps that one round looks up in a partition. */
#define PARTITION_TIMES_MAX 4096
/* Between two complete rounds lie so many partial ones, and one more for each so many rows. */
#define PARTIAL_ROUNDS_MIN 2
#define ROWS_PER_PARTIAL_ROUND 2000

/* The client is used only while there is a draft, and the shards' image does not change meanwhile. */
static enum status lag_address(void *context, const struct kafka_server *server, char host[NET_HOST_MAX + 1],
                               struct rpc_client_options *connection)
{
    const struct lag_service *lag = context;

    return peer_endpoint(lag->shares[0].image, lag->node_id, server->id, &lag->network, host, connection)
               ? STATUS_OK
               : STATUS_UNREACHABLE;
}

static int32_t lag_leader(void *context, struct string name, int32_t index)
{
    const struct lag_service *lag = context;
    const struct topic_image *topic = image_topic_by_name(lag->shares[0].image, name);
    struct partition_image partition;

    return topic != NULL && topic_image_partition(topic, index, &partition) ? partition.leader : -1;
}

static void lag_answered(void *context)
{
    struct lag_service *lag = context;

    for (size_t i = 0; i < lag->query.count; i++) {
        lag_table_take(lag->draft, &lag->query.partitions[i]);
    }
    arena_reset(&lag->arena);
    lag_table_unref(lag->last);
    lag->last = lag->draft;
    lag->draft = NULL;
}

static void lag_ask_leaders(struct lag_service *lag)
{
    const struct lag_table *table = lag->draft;
    int64_t *offsets = arena_need(&lag->arena, table->count + 1, sizeof(*offsets));
    int64_t *times = arena_need(&lag->arena, table->count + 1, sizeof(*times));
    size_t partitions = 1;

    for (size_t i = 0; i < table->count; i += lag_table_partition_size(table, i)) {
        partitions++;
    }
    lag->query = (struct offsets_query){
        .options = {.start = true, .end = true, .timeout_ms = REQUEST_TIMEOUT_MS},
        .partitions = arena_need(&lag->arena, partitions, sizeof(struct partition_offsets)),
        .done = lag_answered,
        .context = lag};
    for (size_t i = 0, count = 0; i < table->count; i += count) {
        struct lag_row *rows = &table->rows[i];
        const struct topic_image *topic = image_topic_by_name(lag->shares[0].image, rows->topic);

        count = lag_table_partition_size(table, i);
        if (lag_rows_prepare(rows, count, topic != NULL ? topic_image_id(topic) : UUID_ZERO, table->now_ms)) {
            lag->query.partitions[lag->query.count++] =
                (struct partition_offsets){.topic = rows->topic,
                                           .partition = rows->partition,
                                           .read_from = &offsets[i],
                                           .times = &times[i],
                                           .time_count = lag_rows_plan(rows, count, PARTITION_TIMES_MAX, &offsets[i])};
        }
    }
    offsets_query_start(&lag->client, &lag->query);
}

/* The table takes over the names, because it outlives the shards' next scan. */
static struct lag_table *lag_collect(const struct lag_service *lag)
{
    struct lag_table *table = lag_table_create();
    size_t count = 0;

    for (uint32_t i = 0; i < lag->share_count; i++) {
        count += lag->shares[i].count;
    }
    count = count < LAG_ROWS_MAX ? count : LAG_ROWS_MAX;
    table->rows = arena_need(&table->arena, count, sizeof(*table->rows));
    table->now_ms = env_wall_ms(lag->env);
    for (uint32_t i = 0; i < lag->share_count; i++) {
        for (size_t j = 0; j < lag->shares[i].count && table->count < count; j++) {
            const struct lag_row *from = &lag->shares[i].rows[j];
            const struct lag_row *last = table->count > 0 ? &table->rows[table->count - 1] : NULL;
            struct lag_row *row = &table->rows[table->count++];

            *row = *from;
            row->group = last != NULL && string_equal(last->group, from->group)
                             ? last->group
                             : arena_copy_string(&table->arena, from->group);
            row->topic = last != NULL && string_equal(last->topic, from->topic)
                             ? last->topic
                             : arena_copy_string(&table->arena, from->topic);
        }
    }
    lag_table_order(table, lag->complete ? lag->last : NULL);
    return table;
}

static void lag_gather(struct lag_service *lag, bool complete)
{
    lag->complete = complete;
    lag->partial_rounds = complete ? 0 : lag->partial_rounds + 1;
    lag->pending = lag->share_count;
    for (uint32_t i = 0; i < lag->share_count; i++) {
        shard_commits_gather(&lag->shares[i], complete);
    }
}

static bool lag_has_removals(const struct lag_service *lag)
{
    for (uint32_t i = 0; i < lag->share_count; i++) {
        if (lag->shares[i].removed) {
            return true;
        }
    }
    return false;
}

static void lag_gathered(struct shard_commits *share)
{
    struct lag_service *lag = share->context;

    lag->pending--;
    if (lag->pending > 0 || lag->stopping) {
        return;
    }
    if (!lag->complete && lag_has_removals(lag)) {
        lag_gather(lag, true);
        return;
    }
    lag->draft = lag_collect(lag);
    if (!lag->complete) {
        struct lag_table *changes = lag->draft;

        lag->draft = lag_table_merge(lag->last, changes);
        lag_table_unref(changes);
    }
    lag_ask_leaders(lag);
}

/* Starts a round, unless the previous one is still running. */
static void lag_round(void *context)
{
    struct lag_service *lag = context;

    if (!lag->stopping) {
        env_timer_start(lag->env, &lag->timer, ROUND_NS);
    }
    if (lag->pending == 0 && lag->draft == NULL) {
        lag_gather(lag, lag->last == NULL ||
                            lag->partial_rounds >= PARTIAL_ROUNDS_MIN + (lag->last->count / ROWS_PER_PARTIAL_ROUND));
    }
}

static void lag_show(struct handoff *handoff)
{
    struct lag_service *lag = CONTAINER_OF(handoff, struct lag_service, handoff);

    lag_table_unref(lag->shown);
    lag->shown = lag->last != NULL ? lag_table_ref(lag->last) : NULL;
    handoff_give(handoff);
}

static void lag_begin(struct env_message *message)
{
    lag_round(CONTAINER_OF(message, struct lag_service, start));
}

static void lag_end(struct env_message *message)
{
    struct lag_service *lag = CONTAINER_OF(message, struct lag_service, stop);

    lag->stopping = true;
    env_timer_stop(lag->env, &lag->timer);
    offsets_query_cancel(&lag->query);
    kafka_client_stop(&lag->client);
    lag->stopped(lag->stopped_context);
}

void lag_service_init(struct lag_service *lag, struct env *env, const struct service *service)
{
    static const struct kafka_directory DIRECTORY = {.address = lag_address, .leader = lag_leader};
    const struct kafka_client_options options = {.connection = {.client_id = LAG_CLIENT_ID,
                                                                .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                                                .response_size_max = RESPONSE_BYTES_MAX},
                                                 .directory = &DIRECTORY,
                                                 .reconnect_ms = RECONNECT_MS,
                                                 .context = lag};

    *lag = (struct lag_service){.handoff = {.env = env, .gather = lag_show},
                                .env = env,
                                .node_id = service->node_id,
                                .network = service->network,
                                .share_count = service->shard_count,
                                .start.deliver = lag_begin,
                                .stop.deliver = lag_end};
    lag->shares = memory_alloc_zero(lag->share_count, sizeof(*lag->shares));
    for (uint32_t i = 0; i < lag->share_count; i++) {
        shard_commits_init(&lag->shares[i], &service->shards[i], env);
        lag->shares[i].gathered = lag_gathered;
        lag->shares[i].context = lag;
    }
    kafka_client_init(&lag->client, env, &options);
    arena_init(&lag->arena, SIZE_MAX / 2);
    env_timer_init(&lag->timer, lag_round, lag);
    env_post(env, &lag->start);
}

void lag_service_stop(struct lag_service *lag, void (*stopped)(void *context), void *context)
{
    lag->stopped = stopped;
    lag->stopped_context = context;
    env_post(lag->env, &lag->stop);
}

void lag_service_deinit(struct lag_service *lag)
{
    for (uint32_t i = 0; i < lag->share_count; i++) {
        shard_commits_deinit(&lag->shares[i]);
    }
    kafka_client_deinit(&lag->client);
    arena_deinit(&lag->arena);
    lag_table_unref(lag->shown);
    lag_table_unref(lag->last);
    lag_table_unref(lag->draft);
    memory_free(lag->shares);
}
