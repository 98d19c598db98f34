/* The problems that nodes report when clients are held up or records are gone: each begins with its cause and ends with
 * it, and none is reported in the ordinary events that resemble it. */
#include "common/rpc/problem_table.h"
#include "storage-node/node/node_private.h"
#include "storage-node/replica/set/replica_power_loss.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"
#include "tests/sim/world/process.h"
#include "wire/describe_log_dirs.h"
#include "wire/list_transactions.h"
#include "wire/write_txn_markers.h"

#include <stdlib.h>

#define NODES 3
#define TOPIC "clicks"
#define SETTLE_SECONDS 20
/* Twice the transaction.max.timeout.ms below. */
#define OVERDUE_SECONDS 120

ERROR_OF(write_txn_markers, markers->topics->partitions->error_code)
ERROR_OF(list_transactions, error_code)

static struct rig rig;
static struct uuid topic_id;

static void wait_seconds(uint64_t seconds)
{
    sim_run_for(rig.scene.world, seconds * NS_PER_SECOND);
}

static struct partition_image row(void)
{
    struct partition_image found;

    assert_true(peek_row(rig.scene.cluster, topic_id, 0, &found));
    return found;
}

static struct sim_process *node(int32_t id)
{
    return cluster_node(rig.scene.cluster, (unsigned)(id - CLUSTER_NODE_ID_FIRST));
}

static struct kafka_route to_leader(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_LEADER, .name = rig.topic};
}

static void begin(const char *setting)
{
    static const char *settings[] = {"transaction.max.timeout.ms=60000", "transaction.state.log.num.partitions=1",
                                     "log.dirs=/data", NULL, NULL};
    struct create_topics_request_topics topic = {
        .name = STRING(TOPIC), .num_partitions = 1, .replication_factor = NODES};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    settings[ARRAY_COUNT(settings) - 2] = setting;
    rig = (struct rig){.topic = STRING(TOPIC), .program = {.start = rig_start, .context = &rig}};
    rig.scene.world = sim_world_create(&(struct sim_options){.seed = 1, .narrate = getenv("SIM_NARRATE") != NULL});
    rig.scene.shape = (struct cluster_options){
        .controllers = 1, .nodes = NODES, .loops = 2, .watch_loop = true, .node_settings = settings};
    rig.scene.cluster = cluster_create(rig.scene.world, &rig.scene.shape);
    rig.scene.hosts[0] = sim_process_name(cluster_node(rig.scene.cluster, 0));
    cluster_start(rig.scene.cluster);
    wait_seconds(SETTLE_SECONDS);
    rig.process = test_process(rig.scene.world, "client", 1, &rig.program);
    ask(&rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7, &request, create_topics_error);
    topic_id = topic_image_id(image_topic_by_name(peek_image(rig.scene.cluster), rig.topic));
    produce(&rig, 0, 1, 0);
}

static int end(void **state)
{
    (void)state;
    assert_null(sim_failure(rig.scene.world));
    sim_world_destroy(rig.scene.world);
    cluster_destroy(rig.scene.cluster);
    return 0;
}

static bool leader_reports(const char *name)
{
    return reported_problem(&rig, to_leader(), name).data != NULL;
}

/* Whether any node does. All must run. */
static bool is_reported(const char *name)
{
    bool found = false;

    for (int32_t id = CLUSTER_NODE_ID_FIRST; id < CLUSTER_NODE_ID_FIRST + NODES; id++) {
        const struct kafka_route route = {.kind = KAFKA_TO_SERVER, .server = kafka_server_of(&rig.client, id, false)};

        found |= reported_problem(&rig, route, name).data != NULL;
    }
    return found;
}

static void restart(int32_t id)
{
    cluster_stop(rig.scene.cluster, node(id));
    wait_seconds(5);
    sim_process_start(node(id));
    wait_seconds(5);
}

/* Sends one record, and returns the error. */
static int16_t send_batch(int16_t version, int16_t acks, struct batch_recipe recipe)
{
    recipe.records = 1;
    const struct space batch = batch_make(&recipe);
    struct produce_request_topic_data_partition_data data = {.records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {.name = rig.topic, .partition_data = &data, .partition_data_count = 1};
    const struct produce_request request = {.transactional_id = recipe.transactional ? TRANSACTION : STRING_NULL,
                                            .acks = acks,
                                            .timeout_ms = 5000,
                                            .topic_data = &topic,
                                            .topic_data_count = 1};
    const int16_t error = produce_error(ask(&rig, to_leader(), API_PRODUCE, version, &request, NULL));

    memory_free(batch.data);
    return error;
}

/* --- transactions --- */

static void write_abort_marker(int64_t producer_id, int32_t coordinator_epoch)
{
    int32_t partition = 0;
    struct write_txn_markers_request_markers_topics topic = {
        .name = rig.topic, .partition_indexes = &partition, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker;

    write_txn_markers_request_markers_init(&marker);
    marker.producer_id = producer_id;
    marker.coordinator_epoch = coordinator_epoch;
    marker.topics = &topic;
    marker.topics_count = 1;
    ask(&rig, to_leader(), API_WRITE_TXN_MARKERS, 1,
        &(struct write_txn_markers_request){.markers = &marker, .markers_count = 1}, write_txn_markers_error);
}

static const struct list_transactions_response *list_overdue(void)
{
    return ask(&rig, to_leader(), API_LIST_TRANSACTIONS, 1,
               &(struct list_transactions_request){.duration_filter = -1, .include_overdue = true},
               list_transactions_error);
}

static void a_hanging_transaction_is_reported_until_it_is_aborted(void **state)
{
    const int32_t future_epoch = 1000;

    (void)state;
    begin(NULL);
    const int64_t producer_id = begin_transaction(&rig);

    /* After a marker from the future, the partition refuses the one that the coordinator sends at the timeout. Only
     * transaction version 2 accepts records after such a marker. */
    write_abort_marker(producer_id, future_epoch);
    assert_int_equal(send_batch(12, -1, (struct batch_recipe){.producer_id = producer_id, .transactional = true}),
                     ERROR_NONE);
    wait_seconds(OVERDUE_SECONDS - 30);
    assert_false(is_reported("transaction_hanging"));
    assert_int_equal(list_overdue()->overdue_count, 0);
    cluster_stop(rig.scene.cluster, node(row().leader)); /* the next leader has measured the time as a follower */
    wait_seconds(35);
    assert_true(leader_reports("transaction_hanging"));
    const struct list_transactions_response *listed = list_overdue();

    assert_int_equal(listed->overdue_count, 1);
    assert_true(string_is(listed->overdue->topic, TOPIC));
    assert_int_equal(listed->overdue->producer_id, producer_id);
    assert_in_range(listed->overdue->open_ms, OVERDUE_SECONDS * 1000, (OVERDUE_SECONDS + 15) * 1000);
    write_abort_marker(producer_id, listed->overdue->coordinator_epoch);
    assert_false(leader_reports("transaction_hanging"));
}

static void an_abandoned_transaction_is_not_reported_during_a_rolling_restart(void **state)
{
    (void)state;
    begin(NULL);
    produce(&rig, 0, 1, begin_transaction(&rig));
    wait_seconds(30);
    for (int32_t round = 0; round < OVERDUE_SECONDS / 10; round++) {
        restart(CLUSTER_NODE_ID_FIRST + round % NODES);
        assert_false(is_reported("transaction_hanging"));
        assert_false(is_reported("writes_wait"));
        assert_false(is_reported("writes_refused"));
    }
}

/* --- writes --- */

ERROR_OF(describe_log_dirs, error_code)

/* What the console learns about the partition. */
static bool leader_blocks_writes(void)
{
    const struct describe_log_dirs_request request = {.topics_count = -1, .include_stalls = true};
    const struct describe_log_dirs_response *response =
        ask(&rig, to_leader(), API_DESCRIBE_LOG_DIRS, 4, &request, describe_log_dirs_error);

    assert_true(string_equal(response->results->topics->name, rig.topic));
    return response->results->topics->partitions->blocks_writes;
}

static void a_partition_that_commits_nothing_is_reported_until_it_does(void **state)
{
    (void)state;
    begin(NULL);
    struct sim_process *follower = node(row().replicas[1]);

    /* Without the controller, the leader cannot remove the follower from the ISR. */
    sim_process_pause(cluster_controller(rig.scene.cluster, 0));
    sim_process_pause(follower);
    assert_int_equal(send_batch(9, 1, (struct batch_recipe){0}), ERROR_NONE);
    wait_seconds(50);
    assert_false(leader_reports("writes_wait"));
    assert_false(leader_blocks_writes());
    wait_seconds(15);
    assert_true(leader_blocks_writes());
    assert_true(leader_reports("writes_wait"));
    sim_process_resume(follower);
    wait_seconds(SETTLE_SECONDS);
    assert_false(leader_blocks_writes());
    assert_false(leader_reports("writes_wait"));
}

static void limit_producers(struct node *running)
{
    for (uint32_t i = 0; i < running->service.shard_count; i++) {
        struct producer_room *room = &running->service.shards[i].replicas.producers;

        room->max = room->reserve_size = 0;
        room->loan.budget = NULL;
    }
}

static void refused_producers_are_reported_while_they_retry(void **state)
{
    (void)state;
    begin(NULL);
    limit_producers(cluster_node_running(rig.scene.cluster, (unsigned)(row().leader - CLUSTER_NODE_ID_FIRST)));
    assert_false(is_reported("producers_full"));
    assert_int_equal(send_batch(9, -1, (struct batch_recipe){.producer_id = 7}), ERROR_KAFKA_STORAGE_ERROR);
    assert_true(is_reported("producers_full"));
    wait_seconds(31);
    assert_false(is_reported("producers_full"));
}

static void a_nearly_full_disk_is_a_notice(void **state)
{
    const uint64_t total = UINT64_C(100) << 30;

    (void)state;
    begin(NULL);
    for (int percent = 84; percent <= 86; percent += 2) {
        sim_disk_volume(node(row().leader), "/data", total, total / 100 * (uint64_t)percent);
        wait_seconds(5);
        assert_int_equal(leader_reports("disk_nearly_full"), percent > 85);
    }
    sim_disk_volume(node(row().leader), "/data", total, 0);
    wait_seconds(5);
    assert_false(is_reported("disk_nearly_full"));
}

static int64_t leader_full_in_ms(void)
{
    return cluster_node_running(rig.scene.cluster, (unsigned)(row().leader - CLUSTER_NODE_ID_FIRST))
        ->service.full_in_ms[0];
}

/* Simulating a day would take a minute, so the replica is given its history. */
static void a_day_of_growth_that_fills_a_disk_is_a_notice(void **state)
{
    const uint64_t total = UINT64_C(100) << 30;
    const uint64_t daily = UINT64_C(10) << 30;
    const float rate = (float)daily / (float)DISK_DAY_MS;

    (void)state;
    begin(NULL);
    wait_seconds(SETTLE_SECONDS);
    struct sim_process *leader = node(row().leader);
    struct size_history *history = (void *)&peek_replica(rig.scene.cluster, row().leader, topic_id, 0)->sizes;

    assert_true(history->begun);
    history->rates[0] = history->rates[1] = history->rates[2] = rate;
    history->count = 3;
    for (uint64_t days = 5; days >= 3; days -= 2) {
        sim_disk_volume(leader, "/data", total, total - sim_disk_bytes_below(leader, "/data") - (days * daily));
        wait_seconds(SETTLE_SECONDS);
        assert_int_equal(leader_reports("disk_filling"), days < DISK_FILLING_DAYS);
        assert_in_range(leader_full_in_ms(), days * DISK_DAY_MS * 99 / 100, days * DISK_DAY_MS * 101 / 100);
    }
    /* The default retention of seven days stops the topic before it fills the whole disk. */
    sim_disk_volume(leader, "/data", total, 0);
    wait_seconds(SETTLE_SECONDS);
    assert_false(is_reported("disk_filling"));
    assert_int_equal(leader_full_in_ms(), DISK_FORECAST_MAX_MS);
}

/* --- power failures --- */

static void crash_all(enum sim_crash how)
{
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(cluster_node(rig.scene.cluster, i), how);
    }
    /* They return one at a time, so that the first finds dead nodes in the metadata. */
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_start(cluster_node(rig.scene.cluster, i));
        wait_seconds(1);
    }
    wait_seconds(3 * SETTLE_SECONDS);
    assert_int_equal(row().isr_count, NODES);
}

static void power_failures_that_spare_a_replica_are_not_reported(void **state)
{
    (void)state;
    begin("log.durability=memory");
    wait_seconds(SETTLE_SECONDS);
    crash_all(SIM_KILL);
    for (int round = 0; round <= NODES; round++) {
        struct sim_process *leader = node(row().leader);

        produce(&rig, 0, 1, 0);
        sim_process_crash(leader, SIM_POWER_CUT);
        sim_process_start(leader);
        wait_seconds(SETTLE_SECONDS);
        assert_false(is_reported("unsynced_records_lost"));
    }
}

static void a_power_failure_of_all_replicas_is_reported_for_a_day(void **state)
{
    (void)state;
    begin("log.durability=interval");
    wait_seconds(SETTLE_SECONDS);
    crash_all(SIM_POWER_CUT);
    const struct string expected = STRING(TOPIC "-0 from offset 1 on");
    const struct string message = reported_problem(&rig, to_leader(), "unsynced_records_lost");

    assert_non_null(message.data);
    assert_non_null(memmem(message.data, message.size, expected.data, expected.size));
    struct sim_process *const all[] = {rig.process, cluster_controller(rig.scene.cluster, 0),
                                       cluster_node(rig.scene.cluster, 0), cluster_node(rig.scene.cluster, 1),
                                       cluster_node(rig.scene.cluster, 2)};

    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        sim_process_pause(all[i]); /* a day of heartbeats would take long */
    }
    wait_seconds(POWER_LOSS_REPORTED_NS / NS_PER_SECOND - 300);
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        sim_process_resume(all[i]);
    }
    wait_seconds(SETTLE_SECONDS);
    assert_true(is_reported("unsynced_records_lost"));
    wait_seconds(300);
    assert_false(is_reported("unsynced_records_lost"));
}

static void a_power_failure_takes_nothing_of_class_fsync(void **state)
{
    (void)state;
    begin(NULL);
    crash_all(SIM_POWER_CUT);
    assert_false(is_reported("unsynced_records_lost"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_hanging_transaction_is_reported_until_it_is_aborted, end),
        cmocka_unit_test_teardown(an_abandoned_transaction_is_not_reported_during_a_rolling_restart, end),
        cmocka_unit_test_teardown(a_partition_that_commits_nothing_is_reported_until_it_does, end),
        cmocka_unit_test_teardown(refused_producers_are_reported_while_they_retry, end),
        cmocka_unit_test_teardown(a_nearly_full_disk_is_a_notice, end),
        cmocka_unit_test_teardown(a_day_of_growth_that_fills_a_disk_is_a_notice, end),
        cmocka_unit_test_teardown(power_failures_that_spare_a_replica_are_not_reported, end),
        cmocka_unit_test_teardown(a_power_failure_of_all_replicas_is_reported_for_a_day, end),
        cmocka_unit_test_teardown(a_power_failure_takes_nothing_of_class_fsync, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
