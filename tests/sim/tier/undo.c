/* See undo.h. */
#include "tests/sim/tier/undo.h"

#include "common/base/endian.h"
#include "common/base/integers.h"
#include "common/batch/batch_builder.h"
#include "common/metadata/restore.h"
#include "common/tier/earlier_copies.h"
#include "common/tier/ownership.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/store.h"
#include "wire/create_topics.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/incremental_alter_configs.h"
#include "wire/produce.h"

#include <inttypes.h>

#define TOPIC LEDGER_FOREIGN_PREFIX "undo"
#define TRIMMED_TOPIC TOPIC "-trimmed"
#define LISTED_TOPIC TOPIC "-listed"
#define FOR_LONG "2000000000"
#define REQUEST_TIMEOUT_MS 16000
#define RETRY_NS (200 * NS_PER_MS)
#define VALUE_SIZE 200

WORKLOAD_SITUATIONS("tier", "undo: deletion backed up", "undo: deletion not backed up",
                    "undo: deletion by a controller", "undo: trim not backed up", "undo: trimmed records restored",
                    "undo: listed copy restored", "undo: copy from before an undelete restored");

/* A trim of one partition, and the time from before which a restore undoes it; 0: none does. */
struct trim {
    int32_t partition;
    int64_t start;
    int64_t end;
    int64_t before_ms;
};

static struct scene *scene_of(const struct undo *undo)
{
    return undo->bucket->scene;
}

static int64_t draw(const struct undo *undo, int64_t least, int64_t most)
{
    return least + (int64_t)prng_below(sim_prng(scene_of(undo)->world), (uint64_t)(most - least) + 1);
}

/* Zero if no controller is active, or there is no such topic. */
static struct uuid id_of(const struct undo *undo, const char *name)
{
    const struct image *image = peek_image(scene_of(undo)->cluster);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, string_of(name)) : NULL;

    return topic != NULL ? topic_image_id(topic) : UUID_ZERO;
}

/* --- requests --- */

static enum status undo_start(struct sim_process *process, void *context)
{
    struct undo *undo = context;
    const struct kafka_client_options options = {
        .connection = {.client_id = "undoer", .connect_timeout_ms = 3000, .response_size_max = 1U << 20},
        .reconnect_ms = 200};

    kafka_client_init(&undo->client, sim_env(process, 0), &options);
    for (const char *const *host = scene_of(undo)->hosts; *host != NULL; host++) {
        kafka_client_bootstrap(&undo->client, string_of(*host), CLUSTER_NODE_PORT);
    }
    undo->pending = false;
    return STATUS_OK;
}

struct attempt {
    struct undo *undo;
    struct kafka_call call;
    const struct sim_process *controller; /* to which it goes; NULL: it follows its route */
};

static void attempt_done(struct kafka_call *call)
{
    ((struct undo *)call->context)->pending = false;
}

static void attempt_start(void *context)
{
    const struct attempt *attempt = context;
    struct undo *undo = attempt->undo;

    kafka_call_deinit(&undo->call);
    undo->call = attempt->call;
    if (attempt->controller != NULL) {
        undo->call.route = (struct kafka_route){
            .kind = KAFKA_TO_SERVER,
            .server = kafka_server_at(&undo->client, string_of(sim_process_name(attempt->controller)),
                                      CLUSTER_CONTROLLER_PORT)};
    }
    undo->call.retry = KAFKA_RETRY_UNAPPLIED;
    undo->call.timeout_ms = 2 * REQUEST_TIMEOUT_MS;
    undo->call.done = attempt_done;
    undo->call.context = undo;
    kafka_call_start(&undo->client, &undo->call);
}

static bool undo_is_idle(void *context)
{
    return !((const struct undo *)context)->pending;
}

/* Repeats the request until its error is none or `harmless`. Returns the response; NULL: the world has failed. */
static const void *insist(struct attempt attempt, int16_t harmless)
{
    struct undo *undo = attempt.undo;
    struct scene *scene = scene_of(undo);
    const uint64_t end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, 2 * SCENE_PATIENCE_NS);

    while (sim_failure(scene->world) == NULL) {
        undo->pending = true;
        sim_process_run(undo->process, 0, attempt_start, &attempt);
        if (!scene_wait(scene, undo_is_idle, undo, "U1: a request ends")) {
            break;
        }
        const int16_t error = kafka_call_error(&undo->call);

        sim_say(scene->world, "undo: %s: %s", api_find(attempt.call.key)->name, kafka_error_name(error));
        if (undo->call.response != NULL && (error == ERROR_NONE || error == harmless)) {
            return undo->call.response;
        }
        if (sim_now_ns(scene->world) >= end_ns) {
            sim_fail(scene->world, "U1: %s goes on failing: %s", api_find(attempt.call.key)->name,
                     kafka_error_name(error));
        }
        sim_run_for(scene->world, RETRY_NS);
    }
    return NULL;
}

static struct attempt attempt_of(struct undo *undo, int32_t partition, int16_t key, const void *request,
                                 int16_t (*error_of)(const void *response))
{
    const struct kafka_route route = {
        .kind = partition >= 0 ? KAFKA_TO_LEADER : KAFKA_TO_ANY_NODE, .name = STRING(TOPIC), .id = partition};

    return (struct attempt){.undo = undo,
                            .call = {.route = route,
                                     .key = key,
                                     .version_max = key == API_PRODUCE ? 9 : INT16_MAX,
                                     .request = request,
                                     .error_of = error_of}};
}

#define UNDO_ERROR_OF(message, field)                                                                                  \
    static int16_t undo_##message##_error(const void *response)                                                        \
    {                                                                                                                  \
        return ((const struct message##_response *)response)->field;                                                   \
    }
UNDO_ERROR_OF(create_topics, topics->error_code)
UNDO_ERROR_OF(produce, responses->partition_responses->error_code)
UNDO_ERROR_OF(delete_records, topics->partitions->error_code)
UNDO_ERROR_OF(delete_topics, responses->error_code)

static bool undo_create(struct undo *undo)
{
    struct create_topics_request_topics_configs configs[] = {
        {STRING("remote.backup.enable"), STRING("true")},
        {STRING("remote.backup.retention.ms"), STRING(FOR_LONG)},
        {STRING("remote.undelete.ms"), STRING(FOR_LONG)},
        {STRING("retention.ms"), STRING("-1")},
        {STRING("unclean.leader.election.enable"), STRING("false")},
        {STRING("segment.ms"), draw(undo, 0, 1) == 0 ? STRING("1500") : STRING(FOR_LONG)}};
    struct create_topics_request_topics topic = {.name = STRING(TOPIC),
                                                 .num_partitions = UNDO_PARTITIONS,
                                                 .replication_factor = scene_of(undo)->replicas,
                                                 .configs = configs,
                                                 .configs_count = ARRAY_COUNT(configs)};
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = REQUEST_TIMEOUT_MS};

    return insist(attempt_of(undo, -1, API_CREATE_TOPICS, &request, undo_create_topics_error),
                  ERROR_TOPIC_ALREADY_EXISTS) != NULL;
}

static void undo_produce(struct undo *undo, int32_t index)
{
    const struct batch_options options = batch_options_default();
    const int64_t count = draw(undo, 1, 3);
    struct undo_partition *partition = &undo->partitions[index];
    struct batch_builder builder;
    uint8_t value[VALUE_SIZE] = {0};

    batch_builder_init(&builder, &options);
    for (int64_t i = 0; i < count; i++) {
        const struct record_draft draft = {.timestamp = archive_latest_ms(undo->bucket->archive),
                                           .value = bytes_of(value, sizeof(value))};

        store_u64(value, ++undo->last_value);
        (void)!batch_builder_append(&builder, &draft);
    }
    const struct space batch = batch_builder_finish(&builder);
    struct produce_request_topic_data_partition_data row = {.index = index,
                                                            .records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {
        .name = STRING(TOPIC), .partition_data = &row, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = REQUEST_TIMEOUT_MS, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response *response =
        insist(attempt_of(undo, index, API_PRODUCE, &request, undo_produce_error), ERROR_NONE);

    if (response != NULL) {
        partition->end = response->responses->partition_responses->base_offset + count;
        for (int64_t i = 1; i <= count && partition->end <= UNDO_OFFSETS_MAX; i++) {
            partition->values[partition->end - i] = undo->last_value + 1 - (uint64_t)i;
        }
    }
    batch_builder_deinit(&builder);
}

static struct sim_process *any_controller(const struct undo *undo)
{
    const struct cluster *cluster = scene_of(undo)->cluster;

    return cluster_controller(cluster, (unsigned)draw(undo, 0, cluster_controller_count(cluster) - 1));
}

static void restart_server(void *context)
{
    const struct undo *undo = context;
    const struct scene *scene = scene_of(undo);
    struct sim_process *server = draw(undo, 0, 2) > 0
                                     ? cluster_node(scene->cluster, (unsigned)draw(undo, 0, scene->shape.nodes - 1))
                                     : any_controller(undo);

    if (undo->faults && sim_process_running(server)) {
        sim_process_crash(server, SIM_KILL);
        sim_process_start(server);
    }
}

/* In the next request, or soon after it. */
static void maybe_restart_server(struct undo *undo)
{
    if (draw(undo, 0, 3) == 0) {
        sim_at(scene_of(undo)->world, (uint64_t)draw(undo, 0, 200) * NS_PER_MS, restart_server, undo);
    }
}

/* Over about two periodic copies. The last records are in none of them. */
static void undo_write(struct undo *undo)
{
    for (int64_t rounds = draw(undo, 1, 4); rounds > 0; rounds--) {
        sim_run_for(scene_of(undo)->world, (uint64_t)draw(undo, 0, undo->bucket->backup_interval_ms) * NS_PER_MS);
        for (int64_t batches = draw(undo, 2, 8); batches > 0; batches--) {
            undo_produce(undo, (int32_t)(batches % UNDO_PARTITIONS));
        }
    }
}

static struct trim undo_trim(struct undo *undo, int32_t index)
{
    struct undo_partition *partition = &undo->partitions[index];
    struct trim trim = {.partition = index, .start = partition->start, .end = partition->end};
    struct delete_records_request_topics_partitions row = {
        .partition_index = index, .offset = int64_min(draw(undo, trim.start + 1, trim.end + 4), trim.end)};
    struct delete_records_request_topics topic = {.name = STRING(TOPIC), .partitions = &row, .partitions_count = 1};
    const struct delete_records_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = REQUEST_TIMEOUT_MS, .manual = draw(undo, 0, 1) == 0};

    partition->start = row.offset;
    maybe_restart_server(undo);
    const struct delete_records_response *response =
        insist(attempt_of(undo, index, API_DELETE_RECORDS, &request, undo_delete_records_error), ERROR_NONE);

    if (response != NULL && response->topics->partitions->copied_ms > 0) {
        trim.before_ms = response->topics->partitions->copied_ms + 1;
    } else if (response != NULL && undo->faults) {
        sim_reached(scene_of(undo)->world, "undo: trim not backed up");
    } else if (response != NULL) {
        sim_fail(scene_of(undo)->world, "U2: records are deleted without a backup: %.*s",
                 STRING_ARGS(response->topics->partitions->backup_gap));
    }
    return trim;
}

/* Returns whether the topic was backed up first. */
static bool undo_delete(struct undo *undo, struct uuid id, bool purge)
{
    const struct scene *scene = scene_of(undo);
    struct delete_topics_request_topics topic = {.topic_id = id};
    const struct delete_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = REQUEST_TIMEOUT_MS, .purge = purge};
    struct attempt attempt = attempt_of(undo, -1, API_DELETE_TOPICS, &request, undo_delete_topics_error);

    if (draw(undo, 0, 1) == 0) {
        attempt.controller = any_controller(undo);
        sim_reached(scene->world, "undo: deletion by a controller");
    }
    maybe_restart_server(undo);
    const struct delete_topics_response *response = insist(attempt, ERROR_UNKNOWN_TOPIC_ID);

    if (response != NULL && !response->responses->backed_up && !purge && !undo->faults) {
        sim_fail(scene->world, "U2: the topic is deleted without a backup: %.*s",
                 STRING_ARGS(response->responses->backup_gap));
    }
    return response != NULL && response->responses->backed_up;
}

/* --- what has come back --- */

struct comeback {
    struct undo *undo;
    const char *name;
    struct uuid id;
    const struct undo_partition *partition; /* that is being read */
    int64_t next;                           /* the offset that is expected */
};

static const struct partition *leader_of(const struct comeback *comeback, int32_t index)
{
    const struct cluster *cluster = scene_of(comeback->undo)->cluster;
    struct partition_image row;
    const struct partition *leader =
        peek_row(cluster, comeback->id, index, &row) ? peek_replica(cluster, row.leader, comeback->id, index) : NULL;

    return leader != NULL && leader->role.leader && leader->high_watermark == partition_log_end_offset(leader->log)
               ? leader
               : NULL;
}

static bool comeback_is_led(void *context)
{
    struct comeback *comeback = context;
    bool led = cluster_is_ready(scene_of(comeback->undo)->cluster);

    comeback->id = id_of(comeback->undo, comeback->name);
    for (int32_t i = 0; i < UNDO_PARTITIONS; i++) {
        led = led && leader_of(comeback, i) != NULL;
    }
    return led;
}

static void comeback_check_batch(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct comeback *comeback = context;
    struct record record;

    (void)header;
    while (record_next(records, &record) == STATUS_OK) {
        const uint64_t value = record.offset < UNDO_OFFSETS_MAX ? comeback->partition->values[record.offset] : 0;

        if (record.offset > comeback->next || (value != 0 && load_u64(record.value.data) != value)) {
            sim_fail(scene_of(comeback->undo)->world, "U6: %s has a gap or a wrong record at %" PRId64, comeback->name,
                     record.offset);
        }
        comeback->next = int64_max(comeback->next, record.offset + 1);
    }
}

/* Sends the change, lets the store recover, and checks the records. Afterwards leader_of has a result, until the world
 * runs on. A damaged manifest makes a restore take an older copy, so the store recovers before a restore. */
static bool comeback_run(struct comeback *comeback, struct tier_change change)
{
    struct undo *undo = comeback->undo;
    struct scene *scene = scene_of(undo);
    struct incremental_alter_configs_request request;

    change.new_name = string_of(comeback->name);
    change.request_id = (int64_t)sim_now_ns(scene->world);
    tier_change_request(&request, &change);
    if (change.operation == TIER_RESTORE) {
        bucket_rest(undo->bucket);
    }
    maybe_restart_server(undo);
    (void)insist(attempt_of(undo, -1, API_INCREMENTAL_ALTER_CONFIGS, &request, tier_change_error), ERROR_NONE);
    sim_run_for(scene->world, (uint64_t)draw(undo, 200, 1500) * NS_PER_MS);
    bucket_rest(undo->bucket);
    if (!scene_wait(scene, comeback_is_led, comeback, "U6: a restored or undeleted topic has its leaders")) {
        return false;
    }
    for (int32_t i = 0; i < UNDO_PARTITIONS; i++) {
        const struct partition *leader = leader_of(comeback, i);

        comeback->partition = &undo->partitions[i];
        comeback->next = partition_start_offset(leader);
        stored_log_walk(scene->cluster, leader->role.leader_id, leader, true, comeback_check_batch, comeback);
        if (comeback->next != leader->high_watermark) {
            sim_fail(scene->world, "U6: %s-%d lacks the records from %" PRId64, comeback->name, i, comeback->next);
        }
    }
    return sim_failure(scene->world) == NULL;
}

static void comeback_expect(const struct comeback *comeback, const char *rule, int32_t index, int64_t start,
                            int64_t end)
{
    const struct partition *leader = leader_of(comeback, index);

    if (partition_start_offset(leader) > start || leader->high_watermark < end) {
        sim_fail(scene_of(comeback->undo)->world,
                 "%s: %s-%d had the offsets %" PRId64 " to %" PRId64 ", and returns with %" PRId64 " to %" PRId64, rule,
                 comeback->name, index, start, end, partition_start_offset(leader), leader->high_watermark);
    }
}

/* --- the mistakes --- */

/* Replaces *id by that of the undeleted topic. */
static bool undo_deletion(struct undo *undo, struct uuid *id)
{
    struct comeback comeback = {.undo = undo, .name = TOPIC};
    const bool backed_up = undo_delete(undo, *id, false);

    if (!comeback_run(&comeback, tier_change_of(TIER_UNDELETE, *id))) {
        return false;
    }
    for (int32_t i = 0; backed_up && i < UNDO_PARTITIONS; i++) {
        comeback_expect(&comeback, "U3", i, undo->partitions[i].start, undo->partitions[i].end);
    }
    sim_reached(scene_of(undo)->world, backed_up ? "undo: deletion backed up" : "undo: deletion not backed up");
    *id = comeback.id;
    return true;
}

static bool undo_trimming(struct undo *undo, struct uuid id, struct trim trim)
{
    struct comeback comeback = {.undo = undo, .name = TRIMMED_TOPIC};
    struct tier_change change = tier_change_of(TIER_RESTORE, id);

    change.before_ms = trim.before_ms;
    if (trim.before_ms > 0 && comeback_run(&comeback, change)) {
        comeback_expect(&comeback, "U4", trim.partition, trim.start, trim.end);
        sim_reached(scene_of(undo)->world, "undo: trimmed records restored");
    }
    return sim_failure(scene_of(undo)->world) == NULL;
}

static bool undo_has_copies(void *context)
{
    const struct undo *undo = context;
    const struct uuid id = id_of(undo, TOPIC);
    bool all = !uuid_is_zero(id);

    for (int32_t i = 0; all && i < UNDO_PARTITIONS; i++) {
        all = tier_reported_copy_ms(peek_image(scene_of(undo)->cluster), (struct topic_partition){id, i}) > 0;
    }
    return all;
}

/* `deleted_ms`: a time just before the topic was deleted and undeleted; 0: it was not. */
static bool undo_restore_listed(struct undo *undo, struct uuid id, int64_t deleted_ms)
{
    struct scene *scene = scene_of(undo);
    struct comeback comeback = {.undo = undo, .name = LISTED_TOPIC};
    struct tier_change change = tier_change_of(TIER_RESTORE, id);

    bucket_rest(undo->bucket);
    if (!scene_wait(scene, undo_has_copies, undo, "U5: the leaders list their copies")) {
        return false;
    }
    const struct copy_list list = tier_copy_list(peek_image(scene->cluster), (struct topic_partition){id, 0});

    if (list.count == 0) {
        return true;
    }
    const struct tier_copy copy = list.copies[draw(undo, 0, list.count - 1)];

    change.before_ms = copy.written_ms + 1;
    if (!comeback_run(&comeback, change)) {
        return sim_failure(scene->world) == NULL;
    }
    const struct partition *leader = leader_of(&comeback, 0);

    if (leader->high_watermark - partition_start_offset(leader) != copy.records) {
        sim_fail(scene->world, "U5: the copy of %" PRId64 " has %" PRId64 " records, and returns with %" PRId64
                 " to %" PRId64, copy.written_ms, copy.records, partition_start_offset(leader), leader->high_watermark);
    }
    sim_reached(scene->world, copy.written_ms <= deleted_ms ? "undo: copy from before an undelete restored"
                                                            : "undo: listed copy restored");
    return true;
}

struct purge {
    struct uuid ids[2];
    bool left;
};

static bool purge_note_object(void *context, const struct store_entry *entry)
{
    struct purge *purge = context;
    struct store_key key;

    purge->left |= store_name_parse(string_of(entry->name), &key) &&
                   (uuid_equal(key.location.topic, purge->ids[0]) || uuid_equal(key.location.topic, purge->ids[1]));
    return !purge->left;
}

static bool undo_purge(struct undo *undo, struct uuid first_id, struct uuid id)
{
    struct scene *scene = scene_of(undo);
    struct purge purge = {.ids = {first_id, id}, .left = true};
    struct comeback restored = {.undo = undo, .name = LISTED_TOPIC};
    const uint64_t end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, 2 * SCENE_PATIENCE_NS);

    (void)undo_delete(undo, id, true);
    while (purge.left && sim_failure(scene->world) == NULL) {
        sim_run_for(scene->world, NS_PER_SECOND);
        purge.left = false;
        (void)!store_list(sim_store_of(undo->bucket->store, NULL), &(struct store_call){0}, "", NULL, purge_note_object,
                          &purge);
        if (purge.left && sim_now_ns(scene->world) >= end_ns) {
            sim_fail(scene->world, "U7: a purge leaves copies in the store");
        }
    }
    return scene_wait(scene, comeback_is_led, &restored, "U7: the restored topic outlasts its original");
}

static bool undo_is_possible(const struct scene *scene)
{
    const struct image *image = peek_image(scene->cluster);

    return !scene->ledger.rot && tier_ownership_of(image).role == TIER_OWNER &&
           tier_ownership_of(image).grace_ms == 0 && !image_deletion_is_paused(image);
}

bool undo_mistakes(struct undo *undo, struct bucket *bucket)
{
    struct scene *scene = bucket->scene;

    if (!scene_wait(scene, cluster_ready, scene->cluster, "the cluster is ready") || !undo_is_possible(scene)) {
        return sim_failure(scene->world) == NULL;
    }
    undo->bucket = bucket;
    undo->program = (struct sim_program){.start = undo_start, .context = undo};
    undo->process = sim_process_add(scene->world, "undoer", 1, &undo->program);
    undo->pending = true;
    (void)bucket_align_clocks(bucket);
    sim_process_start(undo->process);
    if (!scene_wait(scene, undo_is_idle, undo, "a client starts") || !undo_create(undo) ||
        !scene_wait(scene, undo_has_copies, undo, "a new topic is backed up")) {
        return false;
    }
    const struct uuid first_id = id_of(undo, TOPIC);
    struct uuid id = first_id;
    struct trim trim = {0};
    int64_t deleted_ms = 0;

    undo->faults = draw(undo, 0, 2) > 0;
    if (undo->faults) {
        bucket_storm(bucket, false);
    }
    for (int64_t trims = draw(undo, 1, 3); trims > 0 && sim_failure(scene->world) == NULL; trims--) {
        undo_write(undo);
        trim = undo_trim(undo, draw(undo, 0, 3) == 0);
    }
    undo_write(undo);
    if (draw(undo, 0, 2) > 0) {
        deleted_ms = archive_latest_ms(bucket->archive);
        (void)undo_deletion(undo, &id);
    }
    const bool well = sim_failure(scene->world) == NULL && undo_trimming(undo, id, trim) &&
                      undo_restore_listed(undo, id, deleted_ms) && undo_purge(undo, first_id, id);

    undo->faults = false;
    sim_process_crash(undo->process, SIM_KILL);
    return well;
}
