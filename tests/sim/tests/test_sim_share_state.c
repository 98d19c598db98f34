/* Share groups and their state in a whole cluster, by the protocol: initialization, resets, deletion, pruning, and
 * coordinators that are killed or cut off. Both internal topics have one partition, on all three nodes. */
#include "common/base/memory.h"
#include "common/metadata/features.h"
#include "common/rpc/client/client.h"
#include "common/wire/error.h"
#include "storage-node/node/node_private.h"
#include "storage-node/server/shard/coordinator_route.h"
#include "storage-node/server/share/share_partition.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/cluster.h"
#include "tests/sim/scenarios/script_client.h"
#include "tests/sim/tests/test_world.h"
#include "tests/sim/thresholds.h"

#include "wire/create_partitions.h"
#include "wire/delete_groups.h"
#include "wire/describe_share_group_offsets.h"
#include "wire/share_fetch.h"

#define PATIENCE_NS (60 * NS_PER_SECOND)
#define NODES 3
#define RECORDS 20
/* More than a log has the positions of in memory, so that a read of the first ones walks their headers. */
#define MANY_BATCHES 140

struct rig {
    struct sim_world *world;
    struct cluster *cluster;
    struct script_client client;
    struct sim_process *process;
    struct errand errand;
    struct uuid topic_id;
    unsigned witness; /* a node whose metadata is current */
    /* The request under way, on a connection of its own. */
    unsigned node;
    int16_t key;
    const void *request;
    struct rpc_client *rpc;
    struct rpc_call call;
    bool closed;
};

static void on_answer(struct rpc_call *call)
{
    if (call->status == STATUS_OK) {
        rpc_client_close(((struct rig *)call->context)->rpc);
    }
}

static void on_opened(void *context, struct rpc_client *rpc)
{
    struct rig *rig = context;

    rpc_client_call(rpc, &rig->call, rig->key, rpc_client_version(rpc, rig->key, INT16_MAX), rig->request, 30000);
}

static void on_closed(void *context, struct rpc_client *rpc UNUSED, enum status why UNUSED)
{
    ((struct rig *)context)->closed = true;
}

static void open_connection(void *context)
{
    static const struct rpc_client_handler handler = {on_opened, on_closed};
    struct rig *rig = context;
    const struct rpc_client_options options = {.host = sim_process_name(cluster_node(rig->cluster, rig->node)),
                                               .port = CLUSTER_NODE_PORT,
                                               .client_id = "test",
                                               .connect_timeout_ms = 5000,
                                               .response_size_max = 1 << 20};

    rpc_call_deinit(&rig->call);
    rpc_call_init(&rig->call, on_answer, rig);
    rig->rpc = rpc_client_open(sim_env(rig->process, 0), &options, &handler, rig);
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

/* The response is valid until the next request. */
static const void *ask(struct rig *rig, unsigned node, int16_t key, const void *request)
{
    rig->node = node;
    rig->key = key;
    rig->request = request;
    rig->closed = false;
    sim_process_run(rig->process, 0, open_connection, rig);
    assert_true(sim_run_until(rig->world, is_set, &rig->closed, PATIENCE_NS));
    assert_non_null(rig->call.response);
    return rig->call.response;
}

static const struct image *image_of(const struct rig *rig)
{
    return cluster_node_running(rig->cluster, rig->witness)->image;
}

static unsigned coordinator(const struct rig *rig, enum coordinator_key_type type)
{
    const struct coordinator_location location = coordinator_location_find(image_of(rig), type, STRING("any"));

    assert_int_equal(location.error, ERROR_NONE);
    return (unsigned)(location.leader - CLUSTER_NODE_ID_FIRST);
}

static const void *ask_group(struct rig *rig, int16_t key, const void *request)
{
    return ask(rig, coordinator(rig, COORDINATOR_KEY_GROUP), key, request);
}

static void run_errand(struct rig *rig, enum errand_kind kind, const char *topic)
{
    static const char *const no_settings[] = {NULL};

    rig->errand = (struct errand){.kind = kind,
                                  .topic = topic,
                                  .patience_ns = PATIENCE_NS,
                                  .partitions = strcmp(topic, GROUP_TOPIC) == 0 ? 1 : 2,
                                  .replicas = NODES,
                                  .settings = no_settings,
                                  .value = STRING("record"),
                                  .count = RECORDS,
                                  .acks = -1,
                                  .producer_id = -1,
                                  .producer_epoch = -1,
                                  .sequence = -1};
    script_client_start(&rig->client, rig->process, &rig->errand);
    assert_true(sim_run_until(rig->world, is_set, &rig->errand.done, PATIENCE_NS));
    assert_true(rig->errand.good);
    sim_run_for(rig->world, NS_PER_SECOND);
}

static void create_jobs(struct rig *rig)
{
    run_errand(rig, ERRAND_CREATE_TOPIC, "jobs");
    run_errand(rig, ERRAND_PRODUCE, "jobs");
    rig->topic_id = topic_image_id(image_topic_by_name(image_of(rig), STRING("jobs")));
}

static void ignore_text(void *context UNUSED, const char *text UNUSED)
{
}

static int setup(void **state)
{
    static const char *const hosts[] = {"node-1", "node-2", "node-3", NULL};
    static const char *const settings[] = {"share.coordinator.state.topic.num.partitions=1",
                                           "share.coordinator.state.topic.prune.interval.ms=2000",
                                           "share.coordinator.snapshot.update.records.per.snapshot=3", NULL};
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));

    rig->world = sim_world_create(&(struct sim_options){.seed = 1});
    rig->cluster = cluster_create(
        rig->world, &(struct cluster_options){.controllers = 1, .nodes = NODES, .loops = 2, .node_settings = settings});
    script_client_init(&rig->client, hosts, CLUSTER_NODE_PORT, ignore_text, NULL);
    rig->process = sim_process_add(rig->world, "client", 1, &rig->client.program);
    rpc_call_init(&rig->call, on_answer, rig);
    cluster_start(rig->cluster);
    sim_process_start(rig->process);
    assert_true(sim_run_until(rig->world, cluster_ready, rig->cluster, PATIENCE_NS));
    run_errand(rig, ERRAND_CREATE_TOPIC, GROUP_TOPIC);
    create_jobs(rig);
    *state = rig;
    return 0;
}

/* An orderly stop finds leaks. */
static int teardown(void **state)
{
    struct rig *rig = *state;

    for (unsigned i = 0; i < NODES; i++) {
        if (sim_process_running(cluster_node(rig->cluster, i))) {
            cluster_stop(rig->cluster, cluster_node(rig->cluster, i));
        }
    }
    sim_run_for(rig->world, PATIENCE_NS);
    assert_string_equal(sim_failure(rig->world) != NULL ? sim_failure(rig->world) : "", "");
    for (unsigned i = 0; i < NODES; i++) {
        assert_false(sim_process_running(cluster_node(rig->cluster, i)));
    }
    sim_world_destroy(rig->world);
    cluster_destroy(rig->cluster);
    memory_free(rig);
    return 0;
}

/* --- requests of the group "g" --- */

static const struct share_group_heartbeat_response *heartbeat(struct rig *rig, const char *group, int32_t epoch)
{
    struct string topic = STRING("jobs");
    const struct share_group_heartbeat_request request = {.group_id = string_of(group),
                                                          .member_id = STRING("member"),
                                                          .member_epoch = epoch,
                                                          .subscribed_topic_names = &topic,
                                                          .subscribed_topic_names_count = 1};

    return ask_group(rig, API_SHARE_GROUP_HEARTBEAT, &request);
}

static void join(struct rig *rig, int32_t partitions)
{
    for (int i = 0; i < 100; i++) {
        const struct share_group_heartbeat_response_assignment *assigned = heartbeat(rig, "g", 0)->assignment;

        if (assigned != NULL && assigned->topic_partitions_count == 1 &&
            uuid_equal(assigned->topic_partitions[0].topic_id, rig->topic_id) &&
            assigned->topic_partitions[0].partitions_count == partitions) {
            return;
        }
        sim_run_for(rig->world, 200 * NS_PER_MS);
    }
    fail_msg("the member did not get %d partitions", partitions);
}

/* What the leader of a partition of "jobs" sends in `leader_epoch`, to `node`. A read comes first. */
static struct share_state_entry ask_state(struct rig *rig, unsigned node, enum share_state_operation operation,
                                          int32_t partition, struct share_state state)
{
    const struct share_state_api *api = &SHARE_STATE_APIS[operation];
    struct share_state_entry entry = {.key = {STRING("g"), rig->topic_id, partition}, .state = state, .error = -1};
    struct arena arena;

    arena_init(&arena, 1 << 20);
    api->read_response(ask(rig, node, api->key, api->write_request(&entry, 1, &arena)), 0, &entry);
    arena_deinit(&arena);
    return entry;
}

static struct share_state_entry read_state(struct rig *rig, int32_t partition)
{
    return ask_state(rig, coordinator(rig, COORDINATOR_KEY_SHARE), SHARE_STATE_READ, partition,
                     (struct share_state){.leader_epoch = 1});
}

/* Finishes the records of the partition below `offset`, and one further on. */
static void advance(struct rig *rig, int32_t partition, int64_t offset)
{
    struct share_state_batch batch = {RECORDS - 1, RECORDS - 1, DELIVERY_ACKNOWLEDGED, 1, 0, 0};
    const struct share_state change = {.state_epoch = read_state(rig, partition).state.state_epoch,
                                       .leader_epoch = 1,
                                       .start_offset = offset,
                                       .delivery_complete_count = 1,
                                       .batch_count = 1,
                                       .batches = &batch};

    assert_int_equal(
        ask_state(rig, coordinator(rig, COORDINATOR_KEY_SHARE), SHARE_STATE_WRITE, partition, change).error, 0);
}

static const struct describe_share_group_offsets_response_groups *describe(struct rig *rig)
{
    struct describe_share_group_offsets_request_groups group = {.group_id = STRING("g"), .topics_count = -1};
    const struct describe_share_group_offsets_response *response =
        ask_group(rig, API_DESCRIBE_SHARE_GROUP_OFFSETS, &(struct describe_share_group_offsets_request){1, &group});

    assert_int_equal(response->groups[0].error_code, ERROR_NONE);
    return response->groups;
}

static void assert_offsets(struct rig *rig, int32_t partition, int64_t start_offset, int64_t lag)
{
    const struct describe_share_group_offsets_response_groups *group = describe(rig);

    assert_int_equal(group->topics_count, 1);
    assert_int_equal(group->topics[0].partitions[partition].start_offset, start_offset);
    assert_int_equal(group->topics[0].partitions[partition].lag, lag);
}

static int16_t reset(struct rig *rig, int64_t offset)
{
    struct alter_share_group_offsets_request_topics_partitions partition = {.start_offset = offset};
    struct alter_share_group_offsets_request_topics topic = {STRING("jobs"), 1, &partition};
    const struct alter_share_group_offsets_response *response = ask_group(
        rig, API_ALTER_SHARE_GROUP_OFFSETS,
        &(struct alter_share_group_offsets_request){.group_id = STRING("g"), .topics = &topic, .topics_count = 1});

    return response->error_code;
}

static int16_t delete_group(struct rig *rig)
{
    struct string id = STRING("g");
    const struct delete_groups_response *response =
        ask_group(rig, API_DELETE_GROUPS, &(struct delete_groups_request){1, &id});

    return response->results[0].error_code;
}

static void restart(struct rig *rig, unsigned node)
{
    rig->witness = (node + 1) % NODES;
    sim_process_crash(cluster_node(rig->cluster, node), SIM_KILL);
    sim_run_for(rig->world, 15 * NS_PER_SECOND);
    sim_process_start(cluster_node(rig->cluster, node));
    sim_run_for(rig->world, 10 * NS_PER_SECOND);
}

/* --- tests --- */

static void offsets_are_reset_and_deleted_only_in_an_empty_group(void **state)
{
    struct rig *rig = *state;
    struct delete_share_group_offsets_request_topics topic = {STRING("jobs")};
    const struct delete_share_group_offsets_response *deleted;

    join(rig, 2);
    assert_offsets(rig, 0, -1, -1);
    advance(rig, 0, 5);
    assert_offsets(rig, 0, 5, RECORDS - 6);
    assert_int_equal(reset(rig, 2), ERROR_NON_EMPTY_GROUP);
    assert_int_equal(delete_group(rig), ERROR_NON_EMPTY_GROUP);
    assert_int_equal(heartbeat(rig, "g", -1)->error_code, ERROR_NONE);
    assert_int_equal(reset(rig, 2), ERROR_NONE);
    assert_offsets(rig, 0, 2, RECORDS - 2);
    deleted = ask_group(rig, API_DELETE_SHARE_GROUP_OFFSETS,
                        &(struct delete_share_group_offsets_request){STRING("g"), 1, &topic});
    assert_int_equal(deleted->responses[0].error_code, ERROR_NONE);
    assert_int_equal(describe(rig)->topics_count, 0);
    assert_int_equal(read_state(rig, 1).error, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    join(rig, 2);
    advance(rig, 0, 9);
    assert_int_equal(heartbeat(rig, "g", -1)->error_code, ERROR_NONE);
    assert_int_equal(delete_group(rig), ERROR_NONE);
    assert_int_equal(read_state(rig, 0).error, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    restart(rig, coordinator(rig, COORDINATOR_KEY_GROUP));
    assert_int_equal(delete_group(rig), ERROR_GROUP_ID_NOT_FOUND);
    /* A reset creates the group, and its first member keeps that offset. */
    assert_int_equal(reset(rig, 3), ERROR_NONE);
    join(rig, 2);
    assert_offsets(rig, 0, 3, RECORDS - 3);
    assert_offsets(rig, 1, -1, -1);
}

static int64_t state_log_length(const struct rig *rig)
{
    const struct coordinator_location at = coordinator_location_find(image_of(rig), COORDINATOR_KEY_SHARE, STRING(""));
    struct shard *shards = cluster_node_running(rig->cluster, coordinator(rig, COORDINATOR_KEY_SHARE))->service.shards;
    const struct partition_log *log =
        replica_set_find(&shards[shard_of(shards, at.topic_id, 0)].replicas, at.topic_id, 0)->log;

    return partition_log_end_offset(log) - partition_log_start_offset(log);
}

static void state_follows_its_topic_and_survives_pruning_and_failovers(void **state)
{
    struct rig *rig = *state;
    struct create_partitions_request_topics more = {.name = STRING("jobs"), .count = 3, .assignments_count = -1};

    join(rig, 2);
    for (int64_t offset = 1; offset <= 10; offset++) {
        advance(rig, 0, offset);
        advance(rig, 1, offset);
    }
    sim_run_for(rig->world, 3 * NS_PER_SECOND);
    assert_in_range(state_log_length(rig), 2, 8);
    restart(rig, coordinator(rig, COORDINATOR_KEY_SHARE));
    restart(rig, coordinator(rig, COORDINATOR_KEY_GROUP));
    (void)ask(rig, 0, API_CREATE_PARTITIONS,
              &(struct create_partitions_request){.topics = &more, .topics_count = 1, .timeout_ms = 5000});
    sim_run_for(rig->world, NS_PER_SECOND);
    assert_int_equal(describe(rig)->topics[0].partitions_count, 3); /* before any member has sent a heartbeat */
    assert_offsets(rig, 2, 0, 0);
    join(rig, 3);
    assert_offsets(rig, 0, 10, RECORDS - 11);
    assert_offsets(rig, 2, 0, 0);
    run_errand(rig, ERRAND_DELETE_TOPIC, "jobs");
    sim_run_for(rig->world, 5 * NS_PER_SECOND);
    assert_int_equal(state_log_length(rig), 0);
    create_jobs(rig);
    join(rig, 2);
    assert_offsets(rig, 0, -1, -1);
}

static void a_deposed_share_coordinator_neither_writes_nor_reads(void **state)
{
    struct rig *rig = *state;
    struct share_state change = {.leader_epoch = 1, .start_offset = 7};
    unsigned deposed;

    join(rig, 2);
    advance(rig, 0, 5);
    change.state_epoch = read_state(rig, 0).state.state_epoch;
    deposed = coordinator(rig, COORDINATOR_KEY_SHARE);
    rig->witness = (deposed + 1) % NODES;
    sim_isolate(cluster_node(rig->cluster, deposed), true);
    sim_partition(cluster_node(rig->cluster, deposed), rig->process, false);
    sim_run_for(rig->world, 15 * NS_PER_SECOND);
    assert_int_not_equal(coordinator(rig, COORDINATOR_KEY_SHARE), deposed);
    advance(rig, 0, 12);
    assert_true(kafka_error_retriable(ask_state(rig, deposed, SHARE_STATE_READ, 0, change).error));
    assert_true(kafka_error_retriable(ask_state(rig, deposed, SHARE_STATE_WRITE, 0, change).error));
    sim_heal(rig->world);
    sim_run_for(rig->world, 15 * NS_PER_SECOND);
    assert_offsets(rig, 0, 12, RECORDS - 13);
}

static void other_kinds_refuse_the_id_of_an_empty_share_group(void **state)
{
    struct rig *rig = *state;
    struct string topic = STRING("jobs");
    struct consumer_group_heartbeat_request consumer = {.group_id = STRING("g"),
                                                        .member_id = STRING("member"),
                                                        .subscribed_topic_names = &topic,
                                                        .subscribed_topic_names_count = 1};
    struct join_group_request_protocols protocol = {STRING("range"), bytes_of("", 0)};
    const struct join_group_request classic = {.group_id = STRING("g"),
                                               .member_id = STRING(""),
                                               .session_timeout_ms = 10000,
                                               .protocol_type = STRING("consumer"),
                                               .protocols = &protocol,
                                               .protocols_count = 1};
    struct offset_commit_request_topics_partitions partition = {0};
    struct offset_commit_request_topics offsets = {
        .topic_id = rig->topic_id, .partitions = &partition, .partitions_count = 1};
    const struct offset_commit_request commit = {.group_id = STRING("g"),
                                                 .member_id = STRING(""),
                                                 .generation_id_or_member_epoch = -1,
                                                 .topics = &offsets,
                                                 .topics_count = 1};
    const struct consumer_group_heartbeat_response *beat;
    const struct offset_commit_response *committed;

    assert_int_equal(reset(rig, 4), ERROR_NONE);
    beat = ask_group(rig, API_CONSUMER_GROUP_HEARTBEAT, &consumer);
    assert_int_equal(beat->error_code, ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(((const struct join_group_response *)ask_group(rig, API_JOIN_GROUP, &classic))->error_code,
                     ERROR_INCONSISTENT_GROUP_PROTOCOL);
    committed = ask_group(rig, API_OFFSET_COMMIT, &commit);
    assert_int_equal(committed->topics[0].partitions[0].error_code, ERROR_GROUP_ID_NOT_FOUND);
    assert_offsets(rig, 0, 4, RECORDS - 4);
    consumer.group_id = STRING("consumers");
    beat = ask_group(rig, API_CONSUMER_GROUP_HEARTBEAT, &consumer);
    assert_int_equal(beat->error_code, ERROR_NONE);
    assert_int_equal(heartbeat(rig, "consumers", 0)->error_code, ERROR_GROUP_ID_NOT_FOUND);
}

/* Offsets 40 to 59 claim to be 8 to 27, so a slice of the second and third batch seems to end before offset 30. */
static void a_damaged_header_that_ends_a_slice_too_early_acquires_nothing(void **state)
{
    static const char path[] = "/data/jobs-0/00000000000000000000.log";
    struct rig *rig = *state;
    struct share_fetch_request_topics_partitions partition = {.partition_index = 0};
    struct share_fetch_request_topics topic = {
        .topic_id = rig->topic_id, .partitions = &partition, .partitions_count = 1};
    struct share_fetch_request request = {.group_id = STRING("g"),
                                          .member_id = STRING("member"),
                                          .max_wait_ms = 1000,
                                          .max_records = 100,
                                          .topics = &topic,
                                          .topics_count = 1};
    struct partition_image row;
    uint64_t batch_size;

    assert_true(peek_row(rig->cluster, rig->topic_id, 0, &row));
    const unsigned leader = (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST);

    batch_size = partition_log_size(peek_replica(rig->cluster, row.leader, rig->topic_id, 0)->log);
    for (int i = 1; i < MANY_BATCHES; i++) {
        run_errand(rig, ERRAND_PRODUCE, "jobs");
    }
    assert_int_equal(reset(rig, 30), ERROR_NONE);
    assert_int_equal(sim_disk_flip(cluster_node(rig->cluster, leader), path, 2 * batch_size + 7, 5), STATUS_OK);
    request.max_bytes = (int32_t)(2 * batch_size);
    const struct share_fetch_response *response = ask(rig, leader, API_SHARE_FETCH, &request);

    assert_int_equal(response->responses_count, 1);
    /* The log reports the damage that it notices itself as CORRUPT_MESSAGE. */
    assert_int_equal(response->responses[0].partitions[0].error_code, ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(response->responses[0].partitions[0].acquired_records_count, 0);
}

/* Closing would discard what was read ahead for the consumer's next fetch. */
static void a_share_partition_is_not_idle_while_a_fetch_waits(void **state)
{
    struct rig *rig = *state;
    struct share_fetch_request_topics_partitions partition = {.partition_index = 0};
    struct share_fetch_request_topics topic = {
        .topic_id = rig->topic_id, .partitions = &partition, .partitions_count = 1};
    const struct share_fetch_request request = {.group_id = STRING("g"),
                                                .member_id = STRING("member"),
                                                .max_wait_ms = 4000,
                                                .max_bytes = 1000,
                                                .max_records = 1,
                                                .topics = &topic,
                                                .topics_count = 1};
    struct partition_image row;

    assert_true(peek_row(rig->cluster, rig->topic_id, 0, &row));
    const unsigned leader = (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST);
    struct shard *shards = cluster_node_running(rig->cluster, leader)->service.shards;
    const struct share_service *shares = shards[shard_of(shards, rig->topic_id, 0)].shares;

    assert_int_equal(reset(rig, RECORDS), ERROR_NONE);
    thresholds_begin(1, "share.idle_ms"); /* at most 3 s */
    (void)ask(rig, leader, API_SHARE_FETCH, &request);
    assert_int_equal(shares->tally.partitions, 1);
    sim_run_for(rig->world, 10 * NS_PER_SECOND);
    assert_int_equal(shares->tally.partitions, 0);
    thresholds_end();
}

static void a_consumer_that_polls_rarely_and_never_waits_gets_records(void **state)
{
    struct rig *rig = *state;
    struct share_fetch_request_topics_partitions partition = {.partition_index = 0};
    struct share_fetch_request_topics topic = {
        .topic_id = rig->topic_id, .partitions = &partition, .partitions_count = 1};
    const struct share_fetch_request request = {.group_id = STRING("g"),
                                                .member_id = STRING("member"),
                                                .max_bytes = 1000,
                                                .max_records = 1,
                                                .topics = &topic,
                                                .topics_count = 1};
    struct partition_image row;
    bool delivered = false;

    assert_true(peek_row(rig->cluster, rig->topic_id, 0, &row));
    assert_int_equal(reset(rig, 0), ERROR_NONE);
    for (int poll = 0; poll < 4 && !delivered; poll++) {
        sim_run_for(rig->world, 70 * NS_PER_SECOND);
        const struct share_fetch_response *response =
            ask(rig, (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST), API_SHARE_FETCH, &request);

        delivered = response->responses_count > 0 && response->responses[0].partitions[0].acquired_records_count > 0;
    }
    assert_true(delivered);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(offsets_are_reset_and_deleted_only_in_an_empty_group),
        TEST(state_follows_its_topic_and_survives_pruning_and_failovers),
        TEST(a_deposed_share_coordinator_neither_writes_nor_reads),
        TEST(other_kinds_refuse_the_id_of_an_empty_share_group),
        TEST(a_damaged_header_that_ends_a_slice_too_early_acquires_nothing),
        TEST(a_share_partition_is_not_idle_while_a_fetch_waits),
        TEST(a_consumer_that_polls_rarely_and_never_waits_gets_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
