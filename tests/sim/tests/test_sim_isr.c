/* Membership of the ISR under steady writes: over slow links, through reconnections, and beside failing replicas. */
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/tests/test_world.h"

#define TIMEOUT_NS (60 * NS_PER_SECOND)
#define NODES 3
#define TOPIC "orders"

struct rig {
    struct stage *stage;
    struct cluster *cluster;
    struct sim_process *nodes[NODES]; /* in the order of the replica list, so the first one leads */
    struct uuid topic_id;
    struct errand errand;
};

static void ignore_line(void *context UNUSED, uint64_t ms UNUSED, const char *text UNUSED)
{
}

static struct partition_image the_row(const struct rig *rig)
{
    struct partition_image row;

    assert_true(peek_row(rig->cluster, rig->topic_id, 0, &row));
    return row;
}

/* Returns how many milliseconds it took. */
static uint64_t run_errand(struct rig *rig)
{
    const uint64_t began_ns = sim_now_ns(stage_world(rig->stage));

    rig->errand.topic = TOPIC;
    rig->errand.patience_ns = TIMEOUT_NS;
    stage_do(rig->stage, &rig->errand);
    assert_true(rig->errand.good);
    return (sim_now_ns(stage_world(rig->stage)) - began_ns) / NS_PER_MS;
}

static uint64_t produce(struct rig *rig, int16_t acks, int32_t count)
{
    rig->errand = (struct errand){.kind = ERRAND_PRODUCE, .count = count, .acks = acks, .producer_id = -1};
    rig->errand.value = STRING("a record that takes up some space");
    return run_errand(rig);
}

static void write_for(struct rig *rig, uint64_t seconds)
{
    const uint64_t end_ns = sim_now_ns(stage_world(rig->stage)) + (seconds * NS_PER_SECOND);

    while (sim_now_ns(stage_world(rig->stage)) < end_ns) {
        (void)produce(rig, 1, 1);
        stage_run_for(rig->stage, 5 * NS_PER_MS);
    }
}

static void set_round_trip(struct sim_process *a, struct sim_process *b, uint64_t ms)
{
    const struct sim_link_options link = {.latency_least_ns = ms * NS_PER_MS / 2,
                                          .latency_most_ns = ms * NS_PER_MS / 2};

    sim_link_set(a, b, &link);
    sim_link_set(b, a, &link);
}

/* The round trip is that between servers. The client is near all of them. */
static struct rig *rig_create(int16_t replicas, uint64_t round_trip_ms, const char *setting)
{
    const char *const settings[] = {setting, NULL};
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));

    rig->stage = stage_create(
        &(struct stage_options){.seed = 1, .controllers = 1, .nodes = NODES, .loops = 1, .tell = ignore_line});
    rig->cluster = stage_cluster(rig->stage);
    for (unsigned i = 0; i < NODES; i++) {
        set_round_trip(cluster_node(rig->cluster, i), cluster_node(rig->cluster, (i + 1) % NODES), round_trip_ms);
        set_round_trip(cluster_node(rig->cluster, i), cluster_controller(rig->cluster, 0), round_trip_ms);
    }
    cluster_start(rig->cluster);
    assert_true(stage_run_until(rig->stage, cluster_ready, rig->cluster, TIMEOUT_NS));
    rig->errand =
        (struct errand){.kind = ERRAND_CREATE_TOPIC, .partitions = 1, .replicas = replicas, .settings = settings};
    (void)run_errand(rig);
    (void)produce(rig, -1, 10);
    rig->topic_id = topic_image_id(image_topic_by_name(peek_image(rig->cluster), STRING(TOPIC)));
    for (int16_t i = 0; i < replicas; i++) {
        rig->nodes[i] = cluster_node(rig->cluster, (unsigned)(the_row(rig).replicas[i] - CLUSTER_NODE_ID_FIRST));
    }
    stage_run_for(rig->stage, 3 * NS_PER_SECOND);
    return rig;
}

static void rig_destroy(struct rig *rig)
{
    assert_null(sim_failure(stage_world(rig->stage)));
    stage_destroy(rig->stage);
    memory_free(rig);
}

static void expect_rejoin(uint64_t round_trip_ms, uint64_t sync_delay_ms)
{
    struct rig *rig = rig_create(2, round_trip_ms, NULL);

    sim_process_crash(rig->nodes[1], SIM_KILL);
    write_for(rig, 4);
    const struct partition_image without = the_row(rig);

    assert_int_equal(without.isr_count, 1);
    sim_lane_delay(rig->nodes[1], ENV_LANE_SYNC, sync_delay_ms * NS_PER_MS);
    sim_process_start(rig->nodes[1]);
    write_for(rig, 8);
    assert_int_equal(the_row(rig).isr_count, 2);
    assert_int_equal(the_row(rig).partition_epoch, without.partition_epoch + 1);
    rig_destroy(rig);
}

static void a_distant_or_slow_follower_joins_while_writes_go_on(void **state UNUSED)
{
    expect_rejoin(60, 0);
    expect_rejoin(300, 0);
    expect_rejoin(1, 400);
}

static void reset_connections_change_no_leader_and_no_isr(void **state UNUSED)
{
    for (uint64_t round_trip_ms = 3; round_trip_ms <= 300; round_trip_ms *= 10) {
        struct rig *rig = rig_create(NODES, round_trip_ms, NULL);
        const int32_t epoch = the_row(rig).partition_epoch;

        for (int i = 0; i < 2; i++) {
            sim_reset_connections(rig->nodes[0], rig->nodes[1]);
            sim_reset_connections(rig->nodes[0], cluster_controller(rig->cluster, 0));
            write_for(rig, 3);
            assert_int_equal(the_row(rig).partition_epoch, epoch);
        }
        rig_destroy(rig);
    }
}

static void a_leader_that_loses_all_followers_keeps_its_successors(void **state UNUSED)
{
    for (int16_t replicas = 2; replicas <= NODES; replicas++) {
        struct rig *rig = rig_create(replicas, 1, "min.insync.replicas=1");

        for (int16_t i = 1; i < replicas; i++) {
            sim_partition(rig->nodes[0], rig->nodes[i], true);
        }
        write_for(rig, 4);
        sim_process_crash(rig->nodes[0], SIM_KILL);
        stage_run_for(rig->stage, NS_PER_SECOND);
        assert_non_null(stage_leader(rig->stage, TOPIC, 0));
        assert_ptr_not_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[0]);
        rig_destroy(rig);
    }
}

/* The client may ask any node for metadata, so it keeps its link. */
static void cut_off(const struct rig *rig, int replica)
{
    sim_isolate(rig->nodes[replica], true);
    sim_partition(rig->nodes[replica], stage_client(rig->stage), false);
}

static void a_killed_or_silent_follower_leaves_before_it_is_fenced(void **state UNUSED)
{
    for (int16_t replicas = 2; replicas <= NODES; replicas++) {
        struct rig *rig = rig_create(replicas, 1, "durability=memory");

        cut_off(rig, 1);
        assert_in_range(produce(rig, -1, 1), 1000, 1400);
        sim_heal(stage_world(rig->stage));
        write_for(rig, 5);
        sim_link_set(rig->nodes[0], rig->nodes[1], &(struct sim_link_options){.blocked = true});
        (void)produce(rig, 1, 1);
        assert_int_equal(the_row(rig).isr_count, replicas);
        sim_process_crash(rig->nodes[1], SIM_KILL);
        stage_run_for(rig->stage, 40 * NS_PER_MS); /* the controller waits for at least 50 ms */
        assert_int_equal(the_row(rig).isr_count, replicas - 1);
        rig_destroy(rig);
    }
}

static void a_fenced_follower_does_not_hold_up_delete_records(void **state UNUSED)
{
    struct rig *rig = rig_create(NODES, 1, NULL);

    cut_off(rig, 2);
    stage_run_for(rig->stage, 4 * NS_PER_SECOND);
    rig->errand = (struct errand){.kind = ERRAND_DELETE_RECORDS, .offset = 5, .once = true};
    assert_in_range(run_errand(rig), 0, 100);
    sim_heal(stage_world(rig->stage));
    stage_run_for(rig->stage, 10 * NS_PER_SECOND);
    assert_int_equal(partition_start_offset(peek_replica(rig->cluster, the_row(rig).replicas[2], rig->topic_id, 0)), 5);
    rig_destroy(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_distant_or_slow_follower_joins_while_writes_go_on),
        cmocka_unit_test(reset_connections_change_no_leader_and_no_isr),
        cmocka_unit_test(a_leader_that_loses_all_followers_keeps_its_successors),
        cmocka_unit_test(a_killed_or_silent_follower_leaves_before_it_is_fenced),
        cmocka_unit_test(a_fenced_follower_does_not_hold_up_delete_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
