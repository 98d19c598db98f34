/* Parts `expiry` and `unfinished`: a client writes records with current and with old timestamps to a topic that has a
 * short retention, while the wall clock of one server jumps back and forth. In `unfinished` the topic is a queue
 * without workers, whose retention is the cluster's default, and the client finishes jobs by seeking forwards.
 *
 *     E1 no replica deletes an acknowledged record before the retention has passed in true time since it was sent
 *     E2 no replica deletes a job at or above the highest offset to which the queue was ever asked to seek
 *     E3 after the storm, all records expire, and all jobs below the last confirmed seek
 *
 * In `unfinished`, E1 also holds although the first node's file has a far shorter retention than the others. */
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/caller.h"
#include "tests/sim/clocks.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/process.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/create_topics.h"
#include "wire/incremental_alter_configs.h"
#include "wire/produce.h"

#include <inttypes.h>

#define RETENTION_MS 4000
#define RETENTION_TEXT "4000"
/* For the precision of append times, for the skew and drift of correct clocks, and for heartbeats that a pause has
 * delayed. A jump is typically hundreds of times as large. */
#define TOLERANCE_MS 2000
#define BACKDATED_MS INT64_C(864000000)
#define HOUR_MS 3600000
#define RECORDS_MAX 512
#define PACE_NS (400 * NS_PER_MS)
#define LOOK_NS (50 * NS_PER_MS)
#define JUMP_GAP_MOST_NS (6 * NS_PER_SECOND)

SITUATIONS("expiry: records expire beside a wrong clock");

struct expiry {
    struct scene *scene;
    struct caller caller;
    const char *topic; /* and the queue's group */
    bool is_queue;
    struct uuid id;
    struct sim_process *jumper; /* the only server whose clock jumps */
    bool storming;              /* afterwards, other parts move all clocks */
    struct expiring_record {
        int64_t offset;
        uint64_t sent_ns;
    } records[RECORDS_MAX]; /* the acknowledged ones */
    size_t record_count;
    int64_t end;           /* after the last of them */
    int64_t seek;          /* the target of the last seek; the targets never fall */
    int64_t finished_end;  /* the target of the last confirmed seek */
};

static int64_t true_ms(const struct scene *scene)
{
    return SIM_WALL_START_MS + (int64_t)(sim_now_ns(scene->world) / NS_PER_MS);
}

/* --- the checker --- */

static void check_start(struct expiry *part, int32_t node_id, int64_t start)
{
    struct sim_world *world = part->scene->world;

    if (part->is_queue && start > part->seek) {
        sim_fail(world, "E2: %s begins at %" PRId64 " on node %d, but offset %" PRId64 " is unfinished", part->topic,
                 start, node_id, part->seek);
    }
    for (size_t i = part->record_count; part->storming && i-- > 0;) {
        const struct expiring_record *record = &part->records[i];
        const int64_t age_ms = (int64_t)((sim_now_ns(world) - record->sent_ns) / NS_PER_MS);

        if (record->offset >= start) {
            continue;
        }
        if (age_ms + TOLERANCE_MS < RETENTION_MS) {
            sim_fail(world, "E1: %s begins at %" PRId64 " on node %d, but offset %" PRId64 " is %" PRId64 " ms old",
                     part->topic, start, node_id, record->offset, age_ms);
        } else if (nemesis_counts(part->scene->nemesis)[NEMESIS_JUMP] > 0) {
            sim_reached(world, "expiry: records expire beside a wrong clock");
        }
        return;
    }
}

static void expiry_look(void *context)
{
    struct expiry *part = context;

    for (unsigned i = 0; i < part->scene->shape.nodes; i++) {
        const int32_t node_id = CLUSTER_NODE_ID_FIRST + (int32_t)i;
        const struct partition *replica = peek_replica(part->scene->cluster, node_id, part->id, 0);

        if (replica != NULL) {
            check_start(part, node_id, partition_start_offset(replica));
        }
    }
    if (part->storming || part->is_queue) {
        sim_at(part->scene->world, LOOK_NS, expiry_look, part);
    }
}

/* --- the client --- */

static void record_done(void *context, const void *answer)
{
    struct expiry *part = context;
    const struct produce_response *response = answer;

    if (response != NULL && response->responses->partition_responses->error_code == ERROR_NONE) {
        const int64_t offset = response->responses->partition_responses->base_offset;

        part->records[part->record_count++] = (struct expiring_record){offset, part->caller.sent_ns};
        part->end = offset + 1;
    }
}

static void record_send(struct expiry *part, struct rpc_client *rpc)
{
    const struct batch_options options = batch_options_default();
    /* Old timestamps come in long runs, because a single current one protects its whole segment. */
    const bool backdated = (part->record_count / 10 + part->scene->seed) % 2 == 0;
    const struct record_draft draft = {
        .timestamp = true_ms(part->scene) - (backdated ? BACKDATED_MS : 0), .key = BYTES_NULL, .value = BYTES_NULL};
    struct produce_request_topic_data_partition_data data = {.index = 0};
    struct produce_request_topic_data topic = {
        .name = string_of(part->topic), .partition_data_count = 1, .partition_data = &data};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = AGENT_TIMEOUT_MS, .topic_data_count = 1, .topic_data = &topic};
    struct batch_builder builder;

    batch_builder_init(&builder, &options);
    const enum status status = batch_builder_append(&builder, &draft);
    const struct space batch = batch_builder_finish(&builder);

    ASSERT(status == STATUS_OK);
    data.records = (struct records){.data = batch.data, .size = batch.size};
    caller_send(&part->caller, rpc, API_PRODUCE, 12, &request, record_done);
    batch_builder_deinit(&builder);
}

/* A request that points into itself. */
struct seek_request {
    struct alter_share_group_offsets_request body;
    struct alter_share_group_offsets_request_topics topic;
    struct alter_share_group_offsets_request_topics_partitions row;
};

static void seek_init(struct seek_request *seek, const struct expiry *part)
{
    const struct string name = string_of(part->topic);

    *seek = (struct seek_request){
        .body = {.group_id = name, .topics = &seek->topic, .topics_count = 1, .drop_scheduled = true},
        .topic = {.topic_name = name, .partitions = &seek->row, .partitions_count = 1},
        .row = {.start_offset = part->seek}};
}

static int16_t seek_error(const void *answer)
{
    const struct alter_share_group_offsets_response *response = answer;

    return response->error_code != ERROR_NONE ? response->error_code : response->responses->partitions->error_code;
}

static void seek_done(void *context, const void *response)
{
    struct expiry *part = context;

    if (response != NULL && !caller_retries(&part->caller, seek_error(response)) &&
        seek_error(response) == ERROR_NONE) {
        part->finished_end = part->seek;
    }
}

static void expiry_act(void *context)
{
    struct expiry *part = context;
    struct partition_image row;
    struct rpc_client *rpc;

    if (!part->storming || part->record_count == RECORDS_MAX) {
        return;
    }
    if (part->is_queue && caller_chance(&part->caller, 8) && (rpc = caller_coordinator(&part->caller)) != NULL) {
        struct seek_request seek;

        part->seek += caller_draw(&part->caller, 0, (int32_t)int64_max(part->end - part->seek, 0) / 2);
        seek_init(&seek, part);
        caller_send(&part->caller, rpc, API_ALTER_SHARE_GROUP_OFFSETS, 0, &seek.body, seek_done);
    } else if (!part->caller.pending && peek_row(part->scene->cluster, part->id, 0, &row) && row.leader >= 0) {
        rpc = agent_reach(&part->caller.agent, string_of(part->scene->hosts[row.leader - CLUSTER_NODE_ID_FIRST]),
                          CLUSTER_NODE_PORT);
        if (rpc != NULL) {
            record_send(part, rpc);
        }
    }
}

/* --- before the storm --- */

static bool succeeds(const struct expiry *part, int16_t error, const char *what)
{
    if (error != ERROR_NONE) {
        sim_fail(part->scene->world, "%s: %s fails with %s", part->topic, what, kafka_error_name(error));
    }
    return error == ERROR_NONE;
}

static bool topic_create(struct expiry *part)
{
    struct create_topics_request_topics_configs configs[] = {
        {STRING("durability"), STRING("fsync")},
        {STRING("segment.ms"), STRING("1000")},
        {STRING("message.timestamp.after.max.ms"), STRING("9223372036854775807")},
        {string_of(part->is_queue ? "delivery.headers.enable" : "retention.ms"),
         string_of(part->is_queue ? "true" : RETENTION_TEXT)}};
    struct create_topics_request_topics topic = {.name = string_of(part->topic),
                                                 .num_partitions = 1,
                                                 .replication_factor = part->scene->replicas,
                                                 .configs_count = ARRAY_COUNT(configs),
                                                 .configs = configs};
    const struct create_topics_request request = {.topics_count = 1, .topics = &topic, .timeout_ms = AGENT_TIMEOUT_MS};
    const struct create_topics_response *response =
        caller_ask(&part->caller, part->scene->hosts[0], CLUSTER_NODE_PORT, API_CREATE_TOPICS, 7, &request, NULL);

    part->id = response != NULL ? response->topics->topic_id : UUID_ZERO;
    return response != NULL && succeeds(part, response->topics->error_code, "CreateTopics");
}

/* Makes caller_ask repeat the seek until the coordinator knows the new topic. */
static int16_t first_seek_error(const void *response)
{
    return seek_error(response) == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? CALLER_NO_RESPONSE : seek_error(response);
}

static bool group_create(struct expiry *part)
{
    struct incremental_alter_configs_request_resources_configs config = {
        .name = STRING("errors.deadletterqueue.topic.name"), .value = STRING("dlq.unused")};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = CONFIG_GROUP, .resource_name = string_of(part->topic), .configs = &config, .configs_count = 1};
    const struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};
    const struct incremental_alter_configs_response *response = caller_ask(
        &part->caller, part->scene->hosts[0], CLUSTER_NODE_PORT, API_INCREMENTAL_ALTER_CONFIGS, 1, &request, NULL);
    struct seek_request seek;

    if (response == NULL || !succeeds(part, response->responses->error_code, "IncrementalAlterConfigs")) {
        return false;
    }
    seek_init(&seek, part);
    const void *sought =
        caller_ask_coordinator(&part->caller, API_ALTER_SHARE_GROUP_OFFSETS, 0, &seek.body, first_seek_error);

    return sought != NULL && succeeds(part, seek_error(sought), "AlterShareGroupOffsets");
}

static bool expiry_configure(struct scene *scene, void *state)
{
    struct expiry *part = state;

    part->topic = LEDGER_FOREIGN_PREFIX "expiring";
    /* Damage moves a log's start too. Part `steady` has no faults, and `unfinished` makes the same checks. */
    return scene_state(scene, "damage") == NULL && scene_state(scene, "steady") == NULL &&
           scene_state(scene, "unfinished") == NULL;
}

static bool unfinished_configure(struct scene *scene, void *state)
{
    struct expiry *part = state;

    part->topic = LEDGER_FOREIGN_PREFIX "jobs";
    part->is_queue = true;
    scene_set(&scene->node_settings, "log.retention.ms=" RETENTION_TEXT);
    if (scene->shape.nodes > 1) {
        scene->shape.first_node_setting = "log.retention.ms=1";
    }
    scene_set(&scene->node_settings, "offsets.topic.num.partitions=2");
    scene_set(&scene->node_settings, "share.coordinator.state.topic.num.partitions=2");
    return true;
}

static void expiry_open(struct scene *scene, void *state)
{
    struct expiry *part = state;
    const struct caller_options options = {.scene = scene, .pace_most_ns = PACE_NS, .act = expiry_act, .context = part};

    part->scene = scene;
    caller_add(&part->caller, "expiry", 1, &options);
    caller_set_group(&part->caller, "%s", part->topic);
}

static bool expiry_prepare(struct scene *scene, void *state)
{
    struct expiry *part = state;

    (void)scene;
    sim_process_start(part->caller.process);
    const bool ready = caller_take_over(&part->caller) && topic_create(part) && (!part->is_queue || group_create(part));

    part->caller.driven = false;
    sim_process_crash(part->caller.process, SIM_KILL); /* the storm starts it again */
    return ready;
}

/* --- the storm --- */

static int64_t jumper_error_ms(const struct expiry *part)
{
    return clock_wall_ms(&part->jumper->clock, sim_now_ns(part->scene->world)) - true_ms(part->scene);
}

/* Afterwards the clock is ahead, behind or right. */
static void expiry_jump(void *context)
{
    struct expiry *part = context;

    if (part->storming) {
        const int64_t error_ms = (int64_t)caller_draw(&part->caller, -1, 1) * caller_draw(&part->caller, 0, HOUR_MS);

        nemesis_jump(part->scene->nemesis, part->jumper, error_ms - jumper_error_ms(part));
        sim_at(part->scene->world, sim_between(part->scene->world, 0, JUMP_GAP_MOST_NS), expiry_jump, part);
    }
}

static void expiry_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct expiry *part = state;
    const unsigned servers = scene->shape.controllers + scene->shape.nodes;
    struct partition_image row;

    /* Rot moves a log's start too, and is drawn with the storm. */
    if (scene->ledger.rot) {
        return;
    }
    if (caller_chance(&part->caller, 2) && peek_row(scene->cluster, part->id, 0, &row) && row.leader >= 0) {
        part->jumper = cluster_node(scene->cluster, (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST));
    } else {
        part->jumper = clocks_server(scene->cluster, (unsigned)prng_below(sim_prng(scene->world), servers));
    }
    part->storming = true;
    faults->may[NEMESIS_JUMP] = true;
    faults->jumper = part->jumper;
    sim_at(scene->world, LOOK_NS, expiry_look, part);
    sim_at(scene->world, LOOK_NS, expiry_jump, part);
}

static void expiry_rest(struct scene *scene, void *state)
{
    struct expiry *part = state;

    part->storming = false;
    if (part->jumper != NULL && nemesis_counts(scene->nemesis)[NEMESIS_JUMP] > 0) {
        sim_clock_jump(part->jumper, -jumper_error_ms(part));
    }
}

static bool has_expired(void *context)
{
    const struct expiry *part = context;
    struct partition_image row;
    const struct partition *leader =
        peek_row(part->scene->cluster, part->id, 0, &row) && row.leader >= 0
            ? peek_replica(part->scene->cluster, row.leader, part->id, 0)
            : NULL;

    return leader != NULL && partition_start_offset(leader) >=
                                 int64_min(part->is_queue ? part->finished_end : part->end, leader->high_watermark);
}

static bool expiry_audit(struct scene *scene, void *state)
{
    return scene_wait(scene, has_expired, state, "E3: old records and finished jobs expire");
}

const struct scene_part part_expiry = {.name = "expiry",
                                       .percent = 30,
                                       .everywhere = true,
                                       .size = sizeof(struct expiry),
                                       .configure = expiry_configure,
                                       .open = expiry_open,
                                       .prepare = expiry_prepare,
                                       .storm = expiry_storm,
                                       .rest = expiry_rest,
                                       .audit = expiry_audit};

/* Only workload `queues` has it, because the topics of most other parts rely on the default retention. */
const struct scene_part part_unfinished = {.name = "unfinished",
                                           .size = sizeof(struct expiry),
                                           .configure = unfinished_configure,
                                           .open = expiry_open,
                                           .prepare = expiry_prepare,
                                           .storm = expiry_storm,
                                           .rest = expiry_rest,
                                           .audit = expiry_audit};
