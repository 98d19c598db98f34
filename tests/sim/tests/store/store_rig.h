/* A simulated cluster with a store and short intervals, and the requests that the tests of its backups send. */
#ifndef SIM_STORE_RIG_H
#define SIM_STORE_RIG_H

#include "common/config/config.h"
#include "common/metadata/restore.h"
#include "common/tier/copies.h"
#include "common/tier/earlier_copies.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"
#include "tests/sim/world/store.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/describe_cluster.h"
#include "wire/incremental_alter_configs.h"

#include <stdlib.h>

#define OLD_NODES 3
/* Long enough for an upload, a whole copy and a backup. */
#define SETTLE_NS (4 * NS_PER_SECOND)
#define TIERED "remote.storage.enable"
#define COPIED "remote.backup.enable"

ERROR_OF(delete_records, topics->partitions->error_code)
ERROR_OF(delete_topics, responses->error_code)
ERROR_OF(describe_cluster, error_code)
ERROR_OF(incremental_alter_configs, responses->error_code)

struct site {
    struct sim_world *world;
    struct sim_store *store;
    struct rig old;
    struct rig restored;
    struct buffer report; /* of the last restore, with a zero byte */
    struct config_problem problem;
    size_t removed; /* data objects of whole copies */
    const char *const *node_settings;
};

/* Whether the nodes of the next cluster measure their disks. */
static bool nodes_watch_disks;

/* Each test chooses the topics that are backed up, and waits only seconds for earlier backups to expire. */
static const char *const CONTROLLER_SETTINGS[] = {"remote.backup.interval.ms=1000", "log.remote.backup.enable=false",
                                                  NULL};
static const char *const NODE_SETTINGS[] = {"offsets.topic.num.partitions=2",
                                            "offsets.retention.minutes=1",
                                            "offsets.retention.check.interval.ms=1000",
                                            "transaction.state.log.num.partitions=1",
                                            "remote.backup.interval.ms=1000",
                                            "remote.backup.topic.interval.ms=1000",
                                            "remote.backup.retention.ms=0",
                                            "remote.upload.interval.ms=500",
                                            "remote.log.manager.task.interval.ms=30000",
                                            "log.retention.ms=-1",
                                            NULL};

static inline void add_cluster(struct site *site, struct rig *rig, const char *mark, const char *id, unsigned nodes)
{
    rig->scene.world = site->world;
    rig->scene.cluster = cluster_create(site->world, &(struct cluster_options){
        .mark = mark, .id = id, .controllers = 1, .nodes = nodes, .loops = 2, .store = site->store,
        .watch_loop = nodes_watch_disks,
        .controller_settings = CONTROLLER_SETTINGS, .node_settings = site->node_settings});
    rig->scene.hosts[0] = sim_process_name(cluster_node(rig->scene.cluster, 0));
}

static inline void add_client(struct rig *rig, const char *name)
{
    rig->program = (struct sim_program){.start = rig_start, .context = rig};
    (void)test_process(rig->scene.world, name, 1, &rig->program);
}

static inline const struct image *image_of(const struct rig *rig)
{
    return peek_image(rig->scene.cluster);
}

static inline bool is_serving(void *context)
{
    const struct rig *rig = context;

    return cluster_is_ready(rig->scene.cluster) && !uuid_is_zero(tier_store_id(image_of(rig))) &&
           !image_restore_is_pending(image_of(rig));
}

static inline void await_service(struct rig *rig)
{
    assert_true(sim_run_until(rig->scene.world, is_serving, rig, PATIENCE_MS * NS_PER_MS));
    sim_run_for(rig->scene.world, SETTLE_NS);
}

static inline void restart_nodes(struct rig *rig)
{
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_process_crash(cluster_node(rig->scene.cluster, i), SIM_KILL);
        sim_process_start(cluster_node(rig->scene.cluster, i));
    }
    await_service(rig);
}

static inline int setup_with(void **state, const char *const *node_settings)
{
    struct site *site = memory_alloc_zero(1, sizeof(*site));

    site->node_settings = node_settings;
    site->world = sim_world_create(&(struct sim_options){.seed = 1, .narrate = getenv("SIM_NARRATE") != NULL});
    site->store = sim_store_create(site->world);
    add_cluster(site, &site->old, NULL, NULL, OLD_NODES);
    cluster_start(site->old.scene.cluster);
    await_service(&site->old);
    add_client(&site->old, "client");
    *state = site;
    return 0;
}

static inline int setup(void **state)
{
    return setup_with(state, NODE_SETTINGS);
}

static inline int teardown(void **state)
{
    struct site *site = *state;

    assert_string_equal(sim_failure(site->world) != NULL ? sim_failure(site->world) : "", "");
    sim_world_destroy(site->world);
    sim_store_destroy(site->store);
    cluster_destroy(site->old.scene.cluster);
    cluster_destroy(site->restored.scene.cluster);
    buffer_deinit(&site->report);
    memory_free(site);
    return 0;
}

/* --- requests --- */

/* Set while a test cuts off a node, which the client might otherwise choose. */
static struct kafka_server *reachable_node;

static inline struct kafka_route to_any_node(void)
{
    return (struct kafka_route){.kind = reachable_node != NULL ? KAFKA_TO_SERVER : KAFKA_TO_ANY_NODE,
                                .server = reachable_node};
}

/* Whether a node reports the problem, with a message that begins so. */
static inline bool reports(struct rig *rig, const char *name, const char *beginning)
{
    const struct describe_cluster_request request = {.endpoint_type = 1, .include_problems = true};
    const struct describe_cluster_response *response =
        ask(rig, to_any_node(), API_DESCRIBE_CLUSTER, 1, &request, describe_cluster_error);
    bool found = false;

    for (int32_t i = 0; i < response->problems_count; i++) {
        found |= string_is(response->problems[i].name, name) &&
                 string_starts_with(response->problems[i].message, string_of(beginning));
    }
    return found;
}

/* `enable` is a setting that is turned on, or NULL. The rig goes on with this topic. */
static inline void create_topic(struct rig *rig, const char *name, const char *enable)
{
    struct create_topics_request_topics_configs config = {.name = string_of(enable), .value = STRING("true")};
    struct create_topics_request_topics topic = {.name = string_of(name), .num_partitions = 1, .replication_factor = 3,
                                                 .configs = &config, .configs_count = enable != NULL ? 1 : 0};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    ask(rig, to_any_node(), API_CREATE_TOPICS, 7, &request, create_topics_error);
    rig->topic = string_of(name);
}

static inline void configure(struct rig *rig, enum config_resource type, const char *name, const char *key,
                             const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {.name = string_of(key),
                                                                         .value = string_of(value)};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = (int8_t)type, .resource_name = string_of(name), .configs = &config, .configs_count = 1};
    const struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};

    ask(rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, 1, &request, incremental_alter_configs_error);
}

static inline void delete_records(struct rig *rig, int64_t before)
{
    struct delete_records_request_topics_partitions row = {.offset = before};
    struct delete_records_request_topics topic = {.name = rig->topic, .partitions = &row, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    ask(rig, (struct kafka_route){.kind = KAFKA_TO_LEADER, .name = rig->topic}, API_DELETE_RECORDS, 2, &request,
        delete_records_error);
}

static inline void empty_manually(struct rig *rig)
{
    struct delete_records_request_topics_partitions row = {.offset = -1};
    struct delete_records_request_topics topic = {.name = rig->topic, .partitions = &row, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic,
                                                   .topics_count = 1,
                                                   .timeout_ms = PATIENCE_MS,
                                                   .removal_ms = (int64_t)(sim_now_ns(rig->scene.world) / NS_PER_MS)};

    ask(rig, (struct kafka_route){.kind = KAFKA_TO_LEADER, .name = rig->topic}, API_DELETE_RECORDS, 2, &request,
        delete_records_error);
}

static inline const struct delete_records_response_topics_partitions *last_trim(const struct rig *rig)
{
    return ((const struct delete_records_response *)rig->call.response)->topics->partitions;
}

static inline const struct delete_topics_response_responses *delete_by_name(struct rig *rig, struct string name,
                                                                            int16_t version)
{
    const struct delete_topics_request request = {
        .topic_names = &name, .topic_names_count = 1, .timeout_ms = PATIENCE_MS};
    const struct delete_topics_response *response =
        ask(rig, to_any_node(), API_DELETE_TOPICS, version, &request, delete_topics_error);

    return response->responses;
}

/* -1: the group has none. */
static inline int64_t committed(struct rig *rig, const char *topic)
{
    const struct offset_fetch_request fetch = {.group_id = GROUP, .topics_count = -1};
    const struct offset_fetch_response *response =
        ask(rig, to_group(), API_OFFSET_FETCH, 7, &fetch, offset_fetch_error);

    for (int32_t i = 0; i < response->topics_count; i++) {
        if (string_is(response->topics[i].name, topic)) {
            return response->topics[i].partitions->committed_offset;
        }
    }
    return -1;
}

static inline struct uuid id_of(const struct rig *rig, const char *topic)
{
    return topic_image_id(image_topic_by_name(image_of(rig), string_of(topic)));
}

/* Every replica of the topic's partition is in sync and ends at `end`, without an open transaction. */
static inline void expect_log(const struct rig *rig, const char *topic, int16_t replicas, int64_t start, int64_t end)
{
    struct partition_image row;

    assert_true(peek_row(rig->scene.cluster, id_of(rig, topic), 0, &row));
    assert_int_equal(row.replica_count, replicas);
    assert_int_equal(row.isr_count, replicas);
    for (int16_t i = 0; i < replicas; i++) {
        const struct partition *replica = peek_replica(rig->scene.cluster, row.replicas[i], id_of(rig, topic), 0);

        assert_non_null(replica);
        assert_int_equal(partition_start_offset(replica), start);
        assert_int_equal(partition_log_end_offset(replica->log), end);
        assert_int_equal(partition_stable_end(replica), end);
    }
}

static inline struct store_name copies_of(const struct rig *rig, const char *topic, enum store_kind kind)
{
    struct store_location location = {.topic = id_of(rig, topic), .copy = true};

    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &location.cluster), STATUS_OK);
    return store_folder_of_kind(&location, kind);
}

static inline int32_t leader_id(const struct rig *rig, const char *topic)
{
    struct partition_image row;

    assert_true(peek_row(rig->scene.cluster, id_of(rig, topic), 0, &row));
    return row.leader;
}

static inline const struct partition *leader_of(const struct rig *rig, const char *topic)
{
    return peek_replica(rig->scene.cluster, leader_id(rig, topic), id_of(rig, topic), 0);
}

static inline struct copy_list listed(const struct rig *rig, const char *topic)
{
    return tier_copy_list(image_of(rig), (struct topic_partition){id_of(rig, topic), 0});
}

static inline void send_change(struct rig *rig, struct tier_change change)
{
    struct incremental_alter_configs_request request;

    tier_change_request(&request, &change);
    ask(rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, &request, tier_change_error);
}

static inline void start_restore(struct rig *rig, const char *topic, int64_t before_ms, const char *name)
{
    struct tier_change change = tier_change_of(TIER_RESTORE, id_of(rig, topic));

    change.before_ms = before_ms;
    change.new_name = string_of(name);
    change.request_id = (int64_t)sim_now_ns(rig->scene.world);
    send_change(rig, change);
}

/* The removals of a topic with one partition; `index` 0 is the newest. Its parts must not be used. */
static inline struct named_removal removal_of(const struct rig *rig, const char *topic, size_t index)
{
    const struct removal_scope scope = {id_of(rig, topic), 1, INT64_MAX, 0};
    const struct named_removal *named;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct named_removal found =
        index < tier_removals_of(image_of(rig), scope, &arena, &named) ? named[index] : (struct named_removal){0};

    arena_deinit(&arena);
    return found;
}

/* Restores a removal as the topic `name`, once its backup is made. */
static inline void restore_removal(struct rig *rig, const char *topic, size_t index, const char *name)
{
    const struct named_removal named = removal_of(rig, topic, index);
    struct tier_change change = tier_change_of(TIER_RESTORE, id_of(rig, topic));

    change.removal = string_of(named.name);
    change.new_name = string_of(name);
    change.request_id = (int64_t)sim_now_ns(rig->scene.world);
    struct incremental_alter_configs_request request;

    tier_change_request(&request, &change);
    if (named.kept_ms < 0) {
        assert_int_equal(tier_change_error(ask(rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION,
                                               &request, NULL)),
                         ERROR_OFFSET_NOT_AVAILABLE);
        sim_run_for(rig->scene.world, SETTLE_NS);
    }
    send_change(rig, change);
    sim_run_for(rig->scene.world, 3 * SETTLE_NS);
}

#endif
