/* The rounds of the lag service: see lag_service.h. */
#include "storage-node/lag/lag_service.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/rpc/client_ids.h"
#include "storage-node/server/shard/service.h"

#define REUSE_NS NS_PER_SECOND
/* How long a round waits for a node. The rows of a slower one stay unknown. All requests to a node are sent at once, so
 * the time grows with the partitions. */
#define REQUEST_TIMEOUT_MS 1500
#define PARTITIONS_PER_TIMEOUT_MS 20
#define CONNECT_TIMEOUT_MS 3000
#define RECONNECT_MS 100
#define RESPONSE_BYTES_MAX (16U << 20)
/* The timestamps that one query looks up in a partition. */
#define PARTITION_TIMES_MAX 4096
/* A leader does not wait for its disk: it omits the timestamp, and starts to read. The next scrape may be minutes away,
 * so a round asks again while that yields timestamps. */
#define RETRY_PAUSE_NS (50 * NS_PER_MS)
#define RETRY_FOR_NS NS_PER_SECOND
#define FUTILE_RETRIES_MAX 3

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

static size_t count_untimed(const struct lag_row *rows, size_t count)
{
    size_t untimed = 0;

    for (size_t i = 0; i < count; i++) {
        const struct lag lag = lag_row_lag(&rows[i], 0);

        untimed += !rows[i].hidden && lag.records > 0 && rows[i].time_ms == KAFKA_UNKNOWN ? 1 : 0;
    }
    return untimed;
}

static void lag_answered(void *context)
{
    struct lag_service *lag = context;
    const uint64_t now_ns = env_now_ns(lag->env);
    const bool first = lag->retry_until_ns == 0;

    if (--lag->queries > 0) {
        return;
    }
    for (size_t i = 0; i < lag->query.count; i++) {
        if (first || lag->query.partitions[i].end >= 0) {
            lag_table_take(lag->draft, &lag->query.partitions[i]);
        }
    }
    arena_reset(&lag->arena);
    size_t untimed = count_untimed(lag->draft->rows, lag->draft->count);

    for (size_t i = 0; i < lag->draft->queue_count; i++) {
        untimed += lag->draft->queues[i].backlog.age_ms < 0 ? 1 : 0;
    }
    lag->futile_retries = first || untimed < lag->untimed ? 0 : lag->futile_retries + 1;
    lag->retry_until_ns = first ? now_ns + RETRY_FOR_NS : lag->retry_until_ns;
    lag->untimed = untimed;
    if (untimed > 0 && lag->futile_retries < FUTILE_RETRIES_MAX && now_ns < lag->retry_until_ns) {
        env_timer_start(lag->env, &lag->timer, RETRY_PAUSE_NS);
        return;
    }
    lag_table_unref(lag->last);
    lag->last = lag->draft;
    lag->draft = NULL;
    lag->completed_ns = now_ns;
    handoff_give(&lag->handoff);
}

static void lag_ask_leaders(void *context)
{
    struct lag_service *lag = context;
    const struct lag_table *table = lag->draft;
    int64_t *offsets = arena_need(&lag->arena, table->count + 1, sizeof(*offsets));
    int64_t *times = arena_need(&lag->arena, table->count + 1, sizeof(*times));
    size_t partitions = 1;

    for (size_t i = 0; i < table->count; i += lag_table_partition_size(table, i)) {
        partitions++;
    }
    lag->query = (struct offsets_query){
        .options = {.start = true, .end = true},
        .partitions = arena_need(&lag->arena, partitions, sizeof(struct partition_offsets)),
        .done = lag_answered,
        .context = lag};
    for (size_t i = 0, count = 0; i < table->count; i += count) {
        struct lag_row *rows = &table->rows[i];
        const struct topic_image *topic = image_topic_by_name(lag->shares[0].image, rows->topic);

        count = lag_table_partition_size(table, i);
        if (lag->retry_until_ns > 0
                ? count_untimed(rows, count) > 0
                : lag_rows_prepare(rows, count, topic != NULL ? topic_image_id(topic) : UUID_ZERO, table->now_ms)) {
            lag->query.partitions[lag->query.count++] =
                (struct partition_offsets){.topic = rows->topic,
                                           .partition = rows->partition,
                                           .read_from = &offsets[i],
                                           .times = &times[i],
                                           .time_count = lag_rows_plan(rows, count, PARTITION_TIMES_MAX, &offsets[i])};
        }
    }
    lag->query.options.timeout_ms = REQUEST_TIMEOUT_MS + (uint32_t)(lag->query.count / PARTITIONS_PER_TIMEOUT_MS);
    offsets_query_start(&lag->client, &lag->query);
    lag->backlogs = (struct backlog_query){
        .timeout_ms = REQUEST_TIMEOUT_MS + (uint32_t)(table->queue_count / PARTITIONS_PER_TIMEOUT_MS),
        .done = lag_answered,
        .context = lag};
    lag->queries =
        backlog_query_start(&lag->backlogs, &lag->client, table, lag->retry_until_ns > 0, &lag->arena) ? 2 : 1;
}

static void lag_collect_groups(const struct lag_service *lag, struct lag_table *table)
{
    size_t groups = 0;
    size_t queues = 0;

    for (uint32_t i = 0; i < lag->share_count; i++) {
        groups += lag->shares[i].groups.size / sizeof(*table->groups);
        queues += lag->shares[i].queues.size / sizeof(*table->queues);
    }
    table->groups = arena_need(&table->arena, groups, sizeof(*table->groups));
    table->queues = arena_need(&table->arena, queues, sizeof(*table->queues));
    for (const struct shard_commits *share = lag->shares; share < lag->shares + lag->share_count; share++) {
        for (size_t at = 0; at < share->groups.size; at += sizeof(*table->groups)) {
            struct members_row *row =
                memcpy(&table->groups[table->group_count++], share->groups.data + at, sizeof(*row));

            row->group = arena_copy_string(&table->arena, row->group);
        }
        for (size_t at = 0; at < share->queues.size; at += sizeof(*table->queues)) {
            struct queue_row *row = memcpy(&table->queues[table->queue_count++], share->queues.data + at, sizeof(*row));

            row->position.group_id = arena_copy_string(&table->arena, row->position.group_id);
        }
    }
}

/* Moves the shards' rows and names into a new table. */
static struct lag_table *lag_collect(const struct lag_service *lag)
{
    struct lag_table *table = lag_table_create();
    size_t count = 0;

    for (uint32_t i = 0; i < lag->share_count; i++) {
        count += lag->shares[i].count;
    }
    table->rows = arena_need(&table->arena, count, sizeof(*table->rows));
    table->now_ms = env_wall_ms(lag->env);
    lag_collect_groups(lag, table);
    for (uint32_t i = 0; i < lag->share_count; i++) {
        for (size_t j = 0; j < lag->shares[i].count; j++) {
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
        shard_commits_free_rows(&lag->shares[i]);
    }
    lag_table_order(table, lag->last);
    return table;
}

static void lag_gathered(struct shard_commits *share)
{
    struct lag_service *lag = share->context;

    lag->pending--;
    if (lag->pending > 0 || lag->stopping) {
        return;
    }
    lag->draft = lag_collect(lag);
    lag->retry_until_ns = 0;
    /* In a new iteration: sorting may have taken long, and timeouts count from the iteration's start. */
    env_timer_start(lag->env, &lag->timer, NS_PER_MS);
}

static void lag_requested(struct handoff *handoff)
{
    struct lag_service *lag = CONTAINER_OF(handoff, struct lag_service, handoff);

    ASSERT(lag->pending == 0 && lag->draft == NULL);
    if (lag->last != NULL && env_now_ns(lag->env) - lag->completed_ns < REUSE_NS) {
        handoff_give(handoff);
        return;
    }
    atomic_store(&lag->uncommitted, 0);
    lag->pending = lag->share_count;
    for (uint32_t i = 0; i < lag->share_count; i++) {
        shard_commits_gather(&lag->shares[i]);
    }
}

static void lag_end(struct env_message *message)
{
    struct lag_service *lag = CONTAINER_OF(message, struct lag_service, stop);

    lag->stopping = true;
    env_timer_stop(lag->env, &lag->timer);
    offsets_query_cancel(&lag->query);
    backlog_query_cancel(&lag->backlogs);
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

    *lag = (struct lag_service){.handoff = {.env = env, .gather = lag_requested},
                                .env = env,
                                .node_id = service->node_id,
                                .network = service->network,
                                .share_count = service->shard_count,
                                .stop.deliver = lag_end};
    lag->shares = memory_alloc_zero(lag->share_count, sizeof(*lag->shares));
    for (uint32_t i = 0; i < lag->share_count; i++) {
        shard_commits_init(&lag->shares[i], &service->shards[i], env);
        lag->shares[i].gathered = lag_gathered;
        lag->shares[i].context = lag;
        lag->shares[i].uncommitted = &lag->uncommitted;
    }
    kafka_client_init(&lag->client, env, &options);
    arena_init(&lag->arena, SIZE_MAX / 2);
    env_timer_init(&lag->timer, lag_ask_leaders, lag);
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
    lag_table_unref(lag->last);
    lag_table_unref(lag->draft);
    memory_free(lag->shares);
}
