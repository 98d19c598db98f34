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
#include <stdio.h>

#define TOPIC LEDGER_FOREIGN_PREFIX "undo"
#define LISTED_TOPIC TOPIC "-listed"
#define FOR_LONG "2000000000"
#define REQUEST_TIMEOUT_MS 16000
#define RETRY_NS (200 * NS_PER_MS)
#define VALUE_SIZE 200
/* Less than the shortest POLICY_WATCH_MS of the simulator, after which expiry is ordinary again. */
#define WATCHED_NS (4 * NS_PER_SECOND)
#define VOLUME_BYTES UINT64_C(100000000000)

WORKLOAD_SITUATIONS("tier", "undo: deletion backed up", "undo: deletion refused", "undo: deletion by a controller",
                    "undo: records given up", "undo: removal restored", "undo: changed retention restored",
                    "undo: restarts without the store", "undo: listed copy restored",
                    "undo: copy from before an undelete restored");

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
        if (attempt.call.key == API_DELETE_TOPICS && error == ERROR_KAFKA_STORAGE_ERROR) {
            sim_reached(scene->world, "undo: deletion refused");
            bucket_rest(undo->bucket);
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
UNDO_ERROR_OF(incremental_alter_configs, responses->error_code)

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

/* Copies the removal's name to `name` if the response has one. */
static void undo_trim(struct undo *undo, int32_t index, char name[REMOVAL_NAME_MAX])
{
    struct undo_partition *partition = &undo->partitions[index];
    struct delete_records_request_topics_partitions row = {
        .partition_index = index,
        .offset = int64_min(draw(undo, int64_min(partition->start, partition->end) + 1, partition->end + 4),
                            partition->end)};
    struct delete_records_request_topics topic = {.name = STRING(TOPIC), .partitions = &row, .partitions_count = 1};
    const struct delete_records_request request = {
        .topics = &topic,
        .topics_count = 1,
        .timeout_ms = REQUEST_TIMEOUT_MS,
        .removal_ms = draw(undo, 0, 1) * (1 + (int64_t)(sim_now_ns(scene_of(undo)->world) / NS_PER_MS))};

    partition->start = int64_max(partition->start, row.offset);
    maybe_restart_server(undo);
    const struct delete_records_response *response =
        insist(attempt_of(undo, index, API_DELETE_RECORDS, &request, undo_delete_records_error), ERROR_NONE);

    if (response != NULL && response->topics->partitions->removal.size > 0) {
        (void)snprintf(name, REMOVAL_NAME_MAX, "%.*s", STRING_ARGS(response->topics->partitions->removal));
    }
}

static void undo_set_retention(struct undo *undo, const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {.name = STRING("retention.ms"),
                                                                         .value = string_of(value)};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = CONFIG_TOPIC, .resource_name = STRING(TOPIC), .configs = &config, .configs_count = 1};
    const struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};

    (void)insist(attempt_of(undo, -1, API_INCREMENTAL_ALTER_CONFIGS, &request, undo_incremental_alter_configs_error),
                 ERROR_NONE);
}

/* The records that are written while the change is certainly watched need a backup, if they expire in that time too. */
static void undo_mistype_retention(struct undo *undo)
{
    const struct scene *scene = scene_of(undo);
    const struct uuid id = id_of(undo, TOPIC);
    const uint64_t watched_ns = sim_now_ns(scene->world) + WATCHED_NS;
    struct partition_image row;

    undo_set_retention(undo, "1");
    maybe_restart_server(undo);
    for (int64_t steps = draw(undo, 10, 60); steps > 0; steps--) {
        for (int32_t i = 0; i < UNDO_PARTITIONS && sim_now_ns(scene->world) < watched_ns; i++) {
            const struct partition *leader =
                peek_row(scene->cluster, id, i, &row) ? peek_replica(scene->cluster, row.leader, id, i) : NULL;

            /* An election brings back the records of a removal that is not committed. */
            if (leader != NULL && !partition_start_is_uncommitted(leader)) {
                undo->partitions[i].ordinary_start = partition_start_offset(leader);
            }
        }
        sim_run_for(scene->world, 100 * NS_PER_MS);
        if (steps % 10 == 0) {
            undo_produce(undo, (int32_t)draw(undo, 0, UNDO_PARTITIONS - 1));
        }
    }
    undo_set_retention(undo, "-1");
    (void)scene_wait(scene_of(undo), cluster_ready, scene->cluster, "the cluster is ready");
    sim_run_for(scene->world, NS_PER_SECOND);
    for (int32_t i = 0; i < UNDO_PARTITIONS; i++) {
        undo->partitions[i].start = undo->partitions[i].end;
        undo->partitions[i].ordinary_end = sim_now_ns(scene->world) < watched_ns ? 0 : undo->partitions[i].end;
    }
}

static void undo_fill_disks(struct undo *undo, uint64_t percent)
{
    const struct scene *scene = scene_of(undo);

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        sim_disk_volume(cluster_node(scene->cluster, i), "/data", VOLUME_BYTES, VOLUME_BYTES / 100 * percent);
    }
}

/* A trim while the store is down. It returns only after all nodes have restarted, or have lacked room for long. */
static void undo_outage(struct undo *undo, char name[REMOVAL_NAME_MAX])
{
    struct scene *scene = scene_of(undo);

    bucket_rest(undo->bucket);
    sim_store_faults_set(undo->bucket->store, &(struct sim_store_faults){.down = true});
    undo_trim(undo, 0, name);
    if (scene->shape.watch_loop) {
        undo->crowded = true;
        undo_fill_disks(undo, 96);
        sim_run_for(scene->world, 20 * NS_PER_SECOND);
        undo_fill_disks(undo, 0);
        sim_run_for(scene->world, 6 * NS_PER_SECOND); /* until the nodes have measured that */
    } else {
        for (unsigned i = 0; i < scene->shape.nodes && sim_failure(scene->world) == NULL; i++) {
            sim_process_crash(cluster_node(scene->cluster, i), SIM_KILL);
            sim_process_start(cluster_node(scene->cluster, i));
            (void)scene_wait(scene, cluster_ready, scene->cluster, "the cluster is ready");
        }
        sim_reached(scene->world, "undo: restarts without the store");
    }
    bucket_rest(undo->bucket);
}

static void undo_delete(struct undo *undo, struct uuid id, bool purge)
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
    (void)insist(attempt, ERROR_UNKNOWN_TOPIC_ID);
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

/* --- the mistakes --- */

/* Replaces *id by that of the undeleted topic. */
static bool undo_deletion(struct undo *undo, struct uuid *id)
{
    struct comeback comeback = {.undo = undo, .name = TOPIC};

    undo_delete(undo, *id, false);
    if (!comeback_run(&comeback, tier_change_of(TIER_UNDELETE, *id))) {
        return false;
    }
    for (int32_t i = 0; i < UNDO_PARTITIONS; i++) {
        const struct partition *leader = leader_of(&comeback, i);

        if (partition_start_offset(leader) > undo->partitions[i].start ||
            leader->high_watermark < undo->partitions[i].end) {
            sim_fail(scene_of(undo)->world, "U3: %s-%d returns with the offsets %" PRId64 " to %" PRId64, TOPIC, i,
                     partition_start_offset(leader), leader->high_watermark);
        }
    }
    sim_reached(scene_of(undo)->world, "undo: deletion backed up");
    *id = comeback.id;
    return true;
}

static bool undo_holds_nothing(void *context)
{
    struct comeback *topic = context;
    bool settled = comeback_is_led(topic);

    for (int32_t i = 0; settled && i < UNDO_PARTITIONS; i++) {
        const struct image *image = peek_image(scene_of(topic->undo)->cluster);
        struct removal listed;

        settled = !partition_hides_records(leader_of(topic, i)) && !leader_of(topic, i)->role.holds_removed;
        /* The store has lost nothing for good. */
        for (size_t j = 0; tier_removal_at(image, (struct topic_partition){topic->id, i}, REMOVALS_LISTED, j, &listed);
             j++) {
            settled = settled && !listed.gone;
        }
    }
    return settled;
}

static void undo_restore_removal(struct undo *undo, struct uuid id, const struct named_removal *named)
{
    char name[2 * REMOVAL_NAME_MAX];
    struct comeback comeback = {.undo = undo, .name = name};
    struct tier_change change = tier_change_of(TIER_RESTORE, id);
    int64_t records = 0;

    (void)snprintf(name, sizeof(name), TOPIC "-%s", named->name);
    change.removal = string_of(named->name);
    if (named->records > 0 && !comeback_run(&comeback, change)) {
        return;
    }
    for (int32_t i = 0; named->records > 0 && i < UNDO_PARTITIONS; i++) {
        const struct partition *leader = leader_of(&comeback, i);

        records += leader->high_watermark - partition_start_offset(leader);
        for (int64_t at = partition_start_offset(leader); at < leader->high_watermark && at < UNDO_OFFSETS_MAX; at++) {
            undo->partitions[i].restored[at]++;
        }
    }
    for (const struct removal_part *part = named->parts; part != NULL; part = part->next) {
        undo->partitions[part->partition].lost += part->removal.lost;
    }
    if (records != named->records) {
        sim_fail(scene_of(undo)->world, "U4: %s lists %" PRId64 " offsets, and returns with %" PRId64, named->name,
                 named->records, records);
    }
    sim_reached(scene_of(undo)->world, named->parts->removal.cause == REMOVAL_RETENTION
                                           ? "undo: changed retention restored"
                                           : "undo: removal restored");
}

/* `start` is the partition's log start offset. */
static void undo_account_for(const struct undo *undo, int32_t index, int64_t start)
{
    const struct scene *scene = scene_of(undo);
    const struct undo_partition *partition = &undo->partitions[index];
    const bool noticed = tier_notice_of(peek_image(scene->cluster), NOTICE_GIVEN_UP, STRING(TOPIC), index).data != NULL;
    int64_t missing = 0;

    for (int64_t at = 0; at < partition->end && at < UNDO_OFFSETS_MAX; at++) {
        if (partition->restored[at] > (at < start ? 1 : 0)) {
            sim_fail(scene->world, "U2: undoing the removals of %s-%d doubles offset %" PRId64, TOPIC, index, at);
        }
        missing += at < start && partition->restored[at] == 0 &&
                   (at < partition->ordinary_start || at >= partition->ordinary_end);
    }
    if (missing > partition->lost || (partition->lost > 0 && (!noticed || !undo->crowded))) {
        sim_fail(scene->world, "U2: no removal restores %" PRId64 " offsets of %s-%d, and %" PRId64 " are given up%s",
                 missing, TOPIC, index, partition->lost, undo->crowded ? "" : " although the disks had room");
    }
    if (partition->lost > 0) {
        sim_reached(scene->world, "undo: records given up");
    }
}

/* `promised` is the name of a removal that a response has given, or empty. */
static bool undo_removals(struct undo *undo, struct uuid id, const char *promised)
{
    struct scene *scene = scene_of(undo);
    struct comeback topic = {.undo = undo, .name = TOPIC};
    const struct named_removal *named;
    int64_t starts[UNDO_PARTITIONS];
    bool listed = promised[0] == '\0';
    struct arena arena;

    bucket_rest(undo->bucket);
    if (!scene_wait(scene, undo_holds_nothing, &topic, "U2: removed records are backed up and leave the disks")) {
        return false;
    }
    for (int32_t i = 0; i < UNDO_PARTITIONS; i++) {
        starts[i] = partition_start_offset(leader_of(&topic, i));
    }
    arena_init(&arena, SIZE_MAX / 2);
    const size_t count = tier_removals_of(peek_image(scene->cluster),
                                          (struct removal_scope){id, UNDO_PARTITIONS, INT64_MAX, 0}, &arena, &named);

    for (size_t i = 0; i < count && sim_failure(scene->world) == NULL; i++) {
        listed |= strcmp(named[i].name, promised) == 0;
        undo_restore_removal(undo, id, &named[i]);
    }
    arena_deinit(&arena);
    for (int32_t i = 0; i < UNDO_PARTITIONS && sim_failure(scene->world) == NULL; i++) {
        undo_account_for(undo, i, starts[i]);
    }
    if (!listed && sim_failure(scene->world) == NULL) {
        sim_fail(scene->world, "U4: the removal %s is not listed", promised);
    }
    return sim_failure(scene->world) == NULL;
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
    const bool was_restored = !uuid_is_zero(id_of(undo, LISTED_TOPIC));
    const uint64_t end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, 2 * SCENE_PATIENCE_NS);

    undo_delete(undo, id, true);
    while (purge.left && sim_failure(scene->world) == NULL) {
        sim_run_for(scene->world, NS_PER_SECOND);
        purge.left = false;
        (void)!store_list(sim_store_of(undo->bucket->store, NULL), &(struct store_call){0}, "", NULL, purge_note_object,
                          &purge);
        if (purge.left && sim_now_ns(scene->world) >= end_ns) {
            sim_fail(scene->world, "U7: a purge leaves copies in the store");
        }
    }
    return !was_restored ||
           scene_wait(scene, comeback_is_led, &restored, "U7: the restored topic outlasts its original");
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
    char promised[REMOVAL_NAME_MAX] = "";
    int64_t deleted_ms = 0;

    undo->faults = draw(undo, 0, 2) > 0;
    if (undo->faults) {
        bucket_storm(bucket, false);
    }
    for (int64_t trims = draw(undo, 1, 3); trims > 0 && sim_failure(scene->world) == NULL; trims--) {
        undo_write(undo);
        undo_trim(undo, draw(undo, 0, 3) == 0, promised);
    }
    undo_write(undo);
    if (draw(undo, 0, 2) == 0) {
        undo_outage(undo, promised);
    } else if (draw(undo, 0, 1) == 0) {
        undo_mistype_retention(undo);
    }
    if (draw(undo, 0, 2) > 0) {
        deleted_ms = archive_latest_ms(bucket->archive);
        (void)undo_deletion(undo, &id);
    }
    const bool well = sim_failure(scene->world) == NULL && undo_removals(undo, id, promised) &&
                      undo_restore_listed(undo, id, deleted_ms) && undo_purge(undo, first_id, id);

    undo->faults = false;
    sim_process_crash(undo->process, SIM_KILL);
    return well;
}
