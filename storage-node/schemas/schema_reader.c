/* See schema_reader.h. */
#include "storage-node/schemas/schema_reader.h"

#include "common/base/memory.h"
#include "common/client/schemas_log.h"
#include "common/config/monitoring_config.h"
#include "common/metadata/records.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/server/shard/service.h"
#include "wire/describe_quorum.h"
#include "wire/list_offsets.h"

#include <pthread.h>

/* A round fails if it makes no progress for this long. */
#define ROUND_PATIENCE_NS NS_PER_SECOND
/* Covers one small response, or one step of connecting (call.h). */
#define CALL_TIMEOUT_MS 1000
/* For a fetch that is known to return records, which may be large or on a slow disk. */
#define RECORDS_TIMEOUT_MS 10000
#define RETRY_NS (50 * NS_PER_MS)
/* Between two confirmations, each of which is a write of the controllers' quorum. */
#define CONFIRMATION_INTERVAL_NS (20 * NS_PER_MS)
#define CONNECT_TIMEOUT_MS 3000
#define RECONNECT_MS 50
#define TABLE_BYTES_MAX ((size_t)256 << 20)
#define LIST_OFFSETS_VERSION 4
#define EARLIEST_TIMESTAMP (-2)
#define LATEST_TIMESTAMP (-1)
/* The id by which the client knows whichever controller is active. */
#define ACTIVE_CONTROLLER 0

enum reader_state {
    READER_IDLE,
    READER_READING,
    READER_REPLAYING, /* a worker has `log` and `fetch` */
    READER_CONFIRMING,
    READER_AWAITING_METADATA
};

/* One call of schemas_log_replay on a worker. */
struct replay_job {
    struct env_job job;
    bool wants_index;
    struct schema_index *index; /* if so, a new one if the end was reached and something has changed; else NULL */
    int64_t from; /* the replay's offset before it */
    enum status status;
};

struct schema_reader {
    struct shard *shard;
    struct kafka_client client;
    struct kafka_call call;
    struct arena arena; /* of the call's request */
    struct env_timer timer;
    struct replay_job work;
    struct list queued; /* of struct schema_request, for the next round */
    struct list served; /* ... by this round */
    struct schemas_log log; /* `changed`: since it was last at its end; a zero `topic_id`: there is no topic */
    struct kafka_fetch fetch;
    int64_t end; /* the last stable offset in the last response; -1: not known */
    pthread_rwlock_t lock; /* of `snapshot` and its table; the loop never takes it */
    struct schema_snapshot snapshot;
    bool restarted;      /* since the last replay */
    bool timed_out;      /* the last fetch has, perhaps because of its size: `end` must be learned without one */
    bool index_outdated;
    struct schema_index *index;
    const char *failure; /* why the last round could not read; static; NULL: it could */
    uint64_t progress_ns;
    uint64_t confirmed_ns;
    int64_t metadata_end; /* -1: this round has not asked the controller yet */
    int32_t leader_epoch;
    enum reader_state state;
    bool stopping;
};

static void reader_read(struct schema_reader *reader);

static void reader_cancel(struct schema_reader *reader)
{
    kafka_call_deinit(&reader->call);
    kafka_fetch_deinit(&reader->fetch);
}

static void reader_restart(struct schema_reader *reader, struct uuid topic_id)
{
    schemas_log_restart(&reader->log, topic_id);
    reader->restarted = true;
    reader->end = -1;
}

/* --- rounds --- */

static void round_begin(struct schema_reader *reader)
{
    if (reader->state != READER_IDLE || list_empty(&reader->queued)) {
        return;
    }
    for (struct list *link; (link = list_take_first(&reader->queued)) != NULL;) {
        list_append(&reader->served, link);
    }
    reader->progress_ns = env_now_ns(reader->shard->env);
    reader->metadata_end = -1;
    reader_read(reader);
}

static void request_finish(const struct schema_reader *reader, struct schema_request *request, bool complete)
{
    request->index = request->table_only ? NULL : schema_index_ref(reader->index);
    request->leader_epoch = reader->leader_epoch;
    request->complete = complete;
    shard_call_return(&request->call);
}

static void round_end(struct schema_reader *reader, bool complete)
{
    for (struct list *link; (link = list_take_first(&reader->served)) != NULL;) {
        request_finish(reader, LIST_ENTRY(link, struct schema_request, link), complete);
    }
    env_timer_stop(reader->shard->env, &reader->timer);
    reader_cancel(reader);
    reader->state = READER_IDLE;
    round_begin(reader);
}

static void round_fail_reading(struct schema_reader *reader, const char *why)
{
    if (reader->failure == NULL) {
        trace_warn("schemas_read_failed", T_INT("offset", reader->log.offsets[0]), T_TEXT("reason", why));
    }
    reader->failure = why;
    round_end(reader, false);
}

/* Repeats the present step soon, or fails the round. `why` is static. */
static void round_retry(struct schema_reader *reader, const char *why)
{
    reader_cancel(reader);
    kafka_client_drop_stalled(&reader->client);
    if (env_now_ns(reader->shard->env) + RETRY_NS < reader->progress_ns + ROUND_PATIENCE_NS) {
        env_timer_start(reader->shard->env, &reader->timer, RETRY_NS);
    } else if (reader->state == READER_READING) {
        round_fail_reading(reader, why);
    } else {
        trace_warn("schemas_unconfirmed", T_TEXT("reason", why));
        round_end(reader, false);
    }
}

static void reader_call(struct schema_reader *reader, struct kafka_call call)
{
    reader_cancel(reader);
    reader->call = call;
    reader->call.version_max = call.version_min;
    reader->call.context = reader;
    kafka_call_start(&reader->client, &reader->call);
}

/* The topic's id and leader epoch in the shard's metadata; zero and -1 if there is no topic. */
static int32_t topic_find(const struct schema_reader *reader, struct uuid *topic_id)
{
    const struct topic_image *topic = image_topic_by_name(reader->shard->image, STRING(SCHEMAS_TOPIC));
    struct partition_image partition;

    *topic_id = topic != NULL ? topic_image_id(topic) : UUID_ZERO;
    return topic != NULL && topic_image_partition(topic, 0, &partition) ? partition.leader_epoch : -1;
}

/* --- the confirmation --- */

static void confirmation_check(struct schema_reader *reader)
{
    struct uuid topic_id;

    reader->state = READER_AWAITING_METADATA;
    env_timer_stop(reader->shard->env, &reader->timer);
    if (image_offset(reader->shard->image) + 1 < reader->metadata_end) {
        round_retry(reader, "the node's metadata is behind");
    } else if (topic_find(reader, &topic_id) == reader->leader_epoch && uuid_equal(topic_id, reader->log.topic_id)) {
        round_end(reader, true);
    } else {
        reader_read(reader);
    }
}

static void confirmation_answered(struct kafka_call *call)
{
    struct schema_reader *reader = call->context;
    const struct describe_quorum_response *response = call->response;

    if (response == NULL || response->error_code != ERROR_NONE || response->topics_count != 1 ||
        response->topics->partitions_count != 1 || response->topics->partitions->error_code != ERROR_NONE) {
        rpc_channel_close(&call->route.server->channel); /* the next connection goes to the active controller */
        round_retry(reader, "no controller responds");
        return;
    }
    reader->metadata_end = response->topics->partitions->high_watermark;
    confirmation_check(reader);
}

/* The active controller responds to DescribeQuorum only after a majority has confirmed its leadership. */
static void confirmation_ask(struct schema_reader *reader)
{
    struct kafka_server *controller = kafka_server_of(&reader->client, ACTIVE_CONTROLLER, true);
    struct env *env = reader->shard->env;
    const uint64_t now_ns = env_now_ns(env);

    reader->state = READER_CONFIRMING;
    if (now_ns < reader->confirmed_ns + CONFIRMATION_INTERVAL_NS) {
        env_timer_start(env, &reader->timer, reader->confirmed_ns + CONFIRMATION_INTERVAL_NS - now_ns);
        return;
    }
    arena_reset(&reader->arena);
    struct describe_quorum_request *request = arena_need(&reader->arena, 1, sizeof(*request));
    struct describe_quorum_request_topics *topic = arena_need(&reader->arena, 1, sizeof(*topic));

    *topic = (struct describe_quorum_request_topics){
        .topic_name = STRING(CLUSTER_METADATA_TOPIC),
        .partitions = arena_need(&reader->arena, 1, sizeof(*topic->partitions)),
        .partitions_count = 1};
    *request = (struct describe_quorum_request){.topics = topic, .topics_count = 1};
    reader->confirmed_ns = now_ns;
    reader_call(reader, (struct kafka_call){.route = {.kind = KAFKA_TO_SERVER, .server = controller},
                                            .key = API_DESCRIBE_QUORUM,
                                            .request = request,
                                            .timeout_ms = CALL_TIMEOUT_MS,
                                            .done = confirmation_answered});
}

static void reader_reached_end(struct schema_reader *reader)
{
    if (reader->log.full) {
        round_fail_reading(reader, "it has more schemas than a node keeps");
        return;
    }
    /* A registration after the transaction's start may be acknowledged, so its id must not be refused for good. */
    if (reader->fetch.row != NULL && reader->end < reader->fetch.row->high_watermark) {
        round_fail_reading(reader, "a transaction is open in it");
        return;
    }
    if (reader->failure != NULL) {
        trace_info("schemas_read_resumed", T_INT("offset", reader->log.offsets[0]));
        reader->failure = NULL;
    }
    for (struct list *link = reader->served.next, *next; link != &reader->served; link = next) {
        struct schema_request *request = LIST_ENTRY(link, struct schema_request, link);

        next = link->next;
        if (!request->confirm) {
            list_remove(link);
            request_finish(reader, request, true);
        }
    }
    if (list_empty(&reader->served)) {
        round_end(reader, true);
    } else if (reader->metadata_end >= 0) {
        confirmation_check(reader);
    } else {
        confirmation_ask(reader);
    }
}

/* --- the replay --- */

static void replay_work(struct env_job *job)
{
    struct schema_reader *reader = CONTAINER_OF(job, struct schema_reader, work.job);

    pthread_rwlock_wrlock(&reader->lock);
    reader->work.status = schemas_log_replay(&reader->log, &reader->fetch);
    const bool at_end = reader->work.status == STATUS_OK && reader->log.offsets[0] >= reader->end;

    reader->snapshot = (struct schema_snapshot){.table = reader->log.table,
                                                .topic_id = reader->log.topic_id,
                                                .end_offset = reader->log.offsets[0],
                                                .records_end = reader->log.records_end,
                                                .loaded = at_end || (reader->snapshot.loaded && !reader->restarted)};
    pthread_rwlock_unlock(&reader->lock);
    reader->restarted = false;
    reader->index_outdated |= reader->log.changed;
    reader->log.changed &= !at_end;
    if (at_end && reader->index_outdated && reader->work.wants_index) {
        reader->work.index = schema_index_create(reader->log.table);
        reader->index_outdated = false;
    }
}

static void replay_done(struct env_job *job)
{
    struct schema_reader *reader = CONTAINER_OF(job, struct schema_reader, work.job);
    const int64_t offset = reader->log.offsets[0];
    const struct replay_job *work = &reader->work;

    reader->state = READER_READING;
    if (work->index != NULL) {
        schema_index_unref(reader->index);
        reader->index = work->index;
    }
    if (offset > work->from) {
        reader->progress_ns = env_now_ns(reader->shard->env);
    }
    if (reader->stopping) {
        round_end(reader, false);
    } else if (work->status != STATUS_OK) {
        round_retry(reader, work->status == STATUS_TOO_LARGE ? "a batch is too large" : "a batch is corrupt");
    } else if (offset >= reader->end) {
        reader_reached_end(reader);
    } else if (offset > work->from) {
        reader_read(reader);
    } else {
        round_retry(reader, "the leader returns no records");
    }
}

/* After a restart of the replay, the present index stays until the log has been read to its end again. */
static void replay_start(struct schema_reader *reader, int64_t end)
{
    bool wants_index = false;

    LIST_EACH(link, &reader->served) {
        wants_index |= !LIST_ENTRY(link, struct schema_request, link)->table_only;
    }
    reader->end = end;
    if (reader->log.offsets[0] >= end && !reader->log.changed && !(wants_index && reader->index_outdated)) {
        reader_reached_end(reader);
        return;
    }
    reader->state = READER_REPLAYING;
    reader->work = (struct replay_job){
        .job = {.work = replay_work, .done = replay_done}, .wants_index = wants_index, .from = reader->log.offsets[0]};
    env_submit(reader->shard->env, ENV_LANE_COMPUTE, &reader->work.job);
}

/* --- reading --- */

/* Whether the records that were replayed are no longer a prefix of the log: it was truncated by an unclean election,
 * its start has passed the reader, or compaction has removed tombstones that the reader has not seen. */
static bool log_has_diverged(const struct schemas_log *log, const struct fetch_response_responses_partitions *row)
{
    return row->error_code == ERROR_OFFSET_OUT_OF_RANGE ||
           (row->error_code == ERROR_NONE &&
            (row->diverging_epoch.epoch >= 0 || (!log->changed && row->purged_end > log->offsets[0])));
}

static void fetch_answered(struct kafka_call *call)
{
    struct schema_reader *reader = call->context;
    const int16_t error = kafka_fetch_finish(&reader->fetch);
    const struct fetch_response_responses_partitions *row = reader->fetch.row;

    reader->timed_out = call->status == STATUS_TIMEOUT;
    if (row != NULL && log_has_diverged(&reader->log, row)) {
        reader_restart(reader, reader->log.topic_id);
        round_retry(reader, "the log has changed");
    } else if (row == NULL || error != ERROR_NONE) {
        round_retry(reader, kafka_error_name(error));
    } else if (row->high_watermark < 0) {
        round_retry(reader, "the new leader does not know the end of the log yet");
    } else {
        replay_start(reader, row->last_stable_offset);
    }
}

static void fetch_ask(struct schema_reader *reader)
{
    const bool behind = reader->log.offsets[0] < reader->end;
    struct kafka_call *call = &reader->fetch.call;

    schemas_log_prepare(&reader->log, 0, reader->leader_epoch, behind ? CALL_TIMEOUT_MS : 0, &reader->fetch);
    call->timeout_ms = behind ? RECORDS_TIMEOUT_MS : CALL_TIMEOUT_MS;
    call->done = fetch_answered;
    call->context = reader;
    kafka_call_start(&reader->client, call);
}

static void log_bound_answered(struct kafka_call *call)
{
    struct schema_reader *reader = call->context;
    const struct list_offsets_response *response = call->response;

    if (response == NULL || response->topics_count != 1 || response->topics->partitions_count != 1) {
        round_retry(reader, kafka_error_name(kafka_call_error(call)));
    } else if (response->topics->partitions->error_code != ERROR_NONE || response->topics->partitions->offset < 0) {
        round_retry(reader, kafka_error_name(response->topics->partitions->error_code));
    } else {
        *(reader->log.offsets[0] < 0 ? &reader->log.offsets[0] : &reader->end) = response->topics->partitions->offset;
        reader->timed_out = false;
        reader_read(reader);
    }
}

/* Asks for the start of the log, or for its end if the start is known. */
static void log_bound_ask(struct schema_reader *reader, struct kafka_route route)
{
    struct list_offsets_request *request = arena_need(&reader->arena, 1, sizeof(*request));
    struct list_offsets_request_topics *topic = arena_need(&reader->arena, 1, sizeof(*topic));
    struct list_offsets_request_topics_partitions *partition = arena_need(&reader->arena, 1, sizeof(*partition));

    *partition = (struct list_offsets_request_topics_partitions){
        .current_leader_epoch = reader->leader_epoch,
        .timestamp = reader->log.offsets[0] < 0 ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP};
    *topic = (struct list_offsets_request_topics){.name = route.name, .partitions = partition, .partitions_count = 1};
    *request =
        (struct list_offsets_request){.replica_id = -1, .isolation_level = 1, .topics = topic, .topics_count = 1};
    reader_call(reader, (struct kafka_call){.route = route,
                                            .key = API_LIST_OFFSETS,
                                            .version_min = LIST_OFFSETS_VERSION,
                                            .request = request,
                                            .timeout_ms = CALL_TIMEOUT_MS,
                                            .done = log_bound_answered});
}

static void reader_read(struct schema_reader *reader)
{
    const struct kafka_route route = {.kind = KAFKA_TO_LEADER, .name = STRING(SCHEMAS_TOPIC), .id = 0};
    struct uuid topic_id;

    reader->state = READER_READING;
    reader->leader_epoch = topic_find(reader, &topic_id);
    if (!uuid_equal(topic_id, reader->log.topic_id)) {
        reader_restart(reader, topic_id);
    }
    reader_cancel(reader);
    arena_reset(&reader->arena);
    if (uuid_is_zero(topic_id)) {
        replay_start(reader, -1);
    } else if (reader->log.offsets[0] < 0 || reader->timed_out) {
        log_bound_ask(reader, route);
    } else {
        fetch_ask(reader);
    }
}

static void reader_on_timer(void *context)
{
    struct schema_reader *reader = context;

    if (reader->state == READER_CONFIRMING) {
        confirmation_ask(reader);
    } else if (reader->state == READER_AWAITING_METADATA) {
        confirmation_check(reader);
    } else {
        reader_read(reader);
    }
}

static void request_arrived(struct shard_call *call)
{
    struct schema_reader *reader = call->shard->schema_reader;
    struct schema_request *request = CONTAINER_OF(call, struct schema_request, call);

    if (reader->stopping) {
        request_finish(reader, request, false);
        return;
    }
    list_append(&reader->queued, &request->link);
    round_begin(reader);
}

void schema_reader_ask(struct shard *home, struct schema_request *request, void (*done)(struct shard_call *call))
{
    request->call = (struct shard_call){.home = home, .shard = shard_at(home, 0), .run = request_arrived, .done = done};
    list_init(&request->link);
    shard_call(&request->call);
}

struct schema_snapshot schema_reader_lock(struct schema_reader *reader)
{
    pthread_rwlock_rdlock(&reader->lock);
    return reader->snapshot;
}

void schema_reader_unlock(struct schema_reader *reader)
{
    pthread_rwlock_unlock(&reader->lock);
}

struct kafka_client *schema_reader_client(struct schema_reader *reader)
{
    return &reader->client;
}

/* --- the component --- */

static enum status reader_address(void *context, const struct kafka_server *server, char host[NET_HOST_MAX + 1],
                                  struct rpc_client_options *connection)
{
    const struct shard *shard = context;
    const struct service *service = shard->service;

    if (!server->controller) {
        return peer_endpoint(shard->image, shard->node_id, server->id, &service->network, host, connection)
                   ? STATUS_OK
                   : STATUS_UNREACHABLE;
    }
    const struct controller_link_listener *active =
        service->link != NULL ? controller_link_active(service->link) : NULL;

    connection->client_id = RPC_FORWARD_NODE_CLIENT_ID;
    return active != NULL && controller_address(active, connection) ? STATUS_OK : STATUS_UNREACHABLE;
}

static int32_t reader_leader(void *context, struct string name, int32_t index)
{
    const struct shard *shard = context;
    const struct topic_image *topic = image_topic_by_name(shard->image, name);
    struct partition_image partition;

    return topic != NULL && topic_image_partition(topic, index, &partition) ? partition.leader : -1;
}

void schema_reader_create(struct shard *shard)
{
    static const struct kafka_directory DIRECTORY = {.address = reader_address, .leader = reader_leader};
    const struct kafka_client_options options = {.connection = {.client_id = LAG_CLIENT_ID,
                                                                .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                                                .response_size_max = SCHEMA_BATCH_BYTES_MAX},
                                                 .directory = &DIRECTORY,
                                                 .reconnect_ms = RECONNECT_MS,
                                                 .context = shard};

    if (shard->index != 0) {
        return;
    }
    struct schema_reader *reader = memory_alloc_zero(1, sizeof(*reader));

    reader->shard = shard;
    kafka_client_init(&reader->client, shard->env, &options);
    arena_init(&reader->arena, SIZE_MAX / 2);
    env_timer_init(&reader->timer, reader_on_timer, reader);
    list_init(&reader->queued);
    list_init(&reader->served);
    const bool registry = monitoring_config_registry(shard->service->config, &reader->arena) != NULL;

    schemas_log_init(&reader->log, registry ? SCHEMA_TABLE_REGISTRY : SCHEMA_TABLE_NAMES, TABLE_BYTES_MAX);
    /* A stream of look-ups must not keep the replay waiting. */
    reader->lock = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
    reader->snapshot.table = reader->log.table;
    reader->end = -1;
    shard->schema_reader = reader;
}

void schema_reader_on_image(struct shard *shard)
{
    struct schema_reader *reader = shard->schema_reader;

    if (reader != NULL && reader->state == READER_AWAITING_METADATA) {
        confirmation_check(reader);
    }
}

void schema_reader_stop(struct shard *shard)
{
    struct schema_reader *reader = shard->schema_reader;

    if (reader == NULL) {
        return;
    }
    reader->stopping = true;
    for (struct list *link; (link = list_take_first(&reader->queued)) != NULL;) {
        list_append(&reader->served, link);
    }
    if (reader->state != READER_REPLAYING) {
        round_end(reader, false);
    }
    kafka_client_stop(&reader->client);
}

bool schema_reader_idle(const struct shard *shard)
{
    const struct schema_reader *reader = shard->schema_reader;

    return reader == NULL || (reader->state == READER_IDLE && !kafka_client_is_closing(&reader->client));
}

void schema_reader_destroy(struct shard *shard)
{
    struct schema_reader *reader = shard->schema_reader;

    if (reader == NULL) {
        return;
    }
    kafka_client_deinit(&reader->client);
    arena_deinit(&reader->arena);
    schemas_log_deinit(&reader->log);
    pthread_rwlock_destroy(&reader->lock);
    schema_index_unref(reader->index);
    memory_free(reader);
    shard->schema_reader = NULL;
}

/* --- problems --- */

static void check_topic(const struct shard *shard, const struct topic_image *topic, struct problems *problems)
{
    const struct topic_config_sources sources = {.image = shard->image,
                                                 .config = shard->service->config,
                                                 .broker_id = shard->node_id,
                                                 .topic = topic_image_name(topic)};
    struct topic_config config;

    topic_config_effective(&sources, &config);
    if (!config.cleanup_compact || config.cleanup_delete) {
        problems_add(problems, PROBLEM_SCHEMAS_NOT_COMPACTED,
                     "the cleanup.policy of " SCHEMAS_TOPIC " is not just compact, so schemas can be lost, and with "
                     "them the meaning of records: millrace config set topic " SCHEMAS_TOPIC " cleanup.policy=compact");
    }
    /* A compacted topic cannot be tiered, so a restore would bring back records without their schemas. */
    if (shard->service->store != NULL && !config.remote_backup && !config.remote_storage_enable) {
        problems_add(problems, PROBLEM_SCHEMAS_NOT_BACKED_UP,
                     SCHEMAS_TOPIC " is not copied to the store, so records could not be decoded after a restore: "
                     "millrace config set topic " SCHEMAS_TOPIC " remote.backup.enable=true");
    }
    if (topic_image_partition_count(topic) > 1) {
        problems_add(problems, PROBLEM_SCHEMAS_PARTITIONED,
                     SCHEMAS_TOPIC " has %d partitions, but a registry needs one and schema validation reads only the "
                     "first: move the schemas to a topic with one partition", topic_image_partition_count(topic));
    }
}

void schema_reader_find_problems(const struct shard *shard, struct problems *problems)
{
    const struct schema_reader *reader = shard->schema_reader;
    const struct topic_image *topic = image_topic_by_name(shard->image, STRING(SCHEMAS_TOPIC));

    if (topic != NULL) {
        check_topic(shard, topic, problems);
    }
    if (topic != NULL && reader->failure == NULL) {
        return;
    }
    const struct string validating = topic_with_schema_validation(shard->image);

    if (validating.data != NULL && topic == NULL) {
        problems_add(problems, PROBLEM_SCHEMAS_MISSING,
                     "%.*s has schema validation, but the topic " SCHEMAS_TOPIC " does not exist, so its records are "
                     "refused: start a registry that stores its schemas there, or turn the validation off",
                     STRING_ARGS(validating));
    } else if (validating.data != NULL || (topic != NULL && reader->log.contents == SCHEMA_TABLE_REGISTRY)) {
        problems_add(problems, PROBLEM_SCHEMAS_UNREADABLE,
                     SCHEMAS_TOPIC " cannot be read (%s), so new schema ids get a retriable error: see "
                     "millrace topic describe " SCHEMAS_TOPIC, reader->failure);
    }
}
