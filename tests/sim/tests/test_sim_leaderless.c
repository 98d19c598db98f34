/* Whole clusters in which a partition is short of replicas or has no leader, and what an operator does then. */
#include "common/rpc/problems.h"
#include "common/wire/error.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/admin.h"
#include "tests/sim/scenarios/script_client.h"
#include "tests/sim/tests/test_world.h"
#include "wire/describe_cluster.h"

#define PATIENCE_NS (60 * NS_PER_SECOND)
#define SETTLE_NS (3 * NS_PER_SECOND)
#define NODES 4
#define TOPIC "orders"
#define DELETED_END 5 /* of ERRAND_DELETE_RECORDS */
#define FIRST_SEGMENT "/data/" TOPIC "-0/00000000000000000000.log"

/* Nodes are named by their index. The partition begins on nodes 0 and 1, and node 0 leads it. */
struct rig {
    struct scene scene;
    struct script_client client;
    struct sim_process *client_process;
    struct errand errand;
    struct admin admin;
    struct admin_order order;
    bool ordered; /* `order` has no result yet */
    struct uuid topic_id;
};

static void ignore_text(void *context, const char *text)
{
    (void)context;
    (void)text;
}

static int32_t id_of(unsigned node)
{
    return CLUSTER_NODE_ID_FIRST + (int32_t)node;
}

static void start_node(struct rig *rig, unsigned node)
{
    sim_process_start(cluster_node(rig->scene.cluster, node));
    sim_run_for(rig->scene.world, SETTLE_NS);
}

static void kill_node(struct rig *rig, unsigned node)
{
    sim_process_crash(cluster_node(rig->scene.cluster, node), SIM_KILL);
    sim_run_for(rig->scene.world, SETTLE_NS);
}

static bool errand_done(void *errand)
{
    return ((struct errand *)errand)->done;
}

static void run_errand(struct rig *rig, enum errand_kind kind, const char *const *settings)
{
    rig->errand = (struct errand){.kind = kind,
                                  .topic = TOPIC,
                                  .patience_ns = PATIENCE_NS,
                                  .partitions = 1,
                                  .settings = settings,
                                  .value = STRING("record"),
                                  .count = 3,
                                  .offset = DELETED_END,
                                  .acks = -1,
                                  .producer_id = -1};
    script_client_start(&rig->client, rig->client_process, &rig->errand);
    assert_true(sim_run_until(rig->scene.world, errand_done, &rig->errand, PATIENCE_NS));
    assert_true(rig->errand.good);
    sim_run_for(rig->scene.world, NS_PER_SECOND);
}

static bool order_plan(void *context, struct admin_order *order)
{
    const struct rig *rig = context;

    *order = rig->order;
    return rig->ordered;
}

static void order_done(void *context, const struct admin_order *order)
{
    struct rig *rig = context;

    rig->order.error = order->error;
    rig->ordered = order->error == ADMIN_IN_DOUBT;
}

static bool order_is_done(void *rig)
{
    return !((struct rig *)rig)->ordered;
}

static int16_t run_order(struct rig *rig, const struct admin_order *order)
{
    rig->order = *order;
    rig->ordered = true;
    assert_true(sim_run_until(rig->scene.world, order_is_done, rig, PATIENCE_NS));
    sim_run_for(rig->scene.world, SETTLE_NS);
    return rig->order.error;
}

/* To `count` nodes from `first` on; none cancels. Returns the error code. */
static int16_t reassign(struct rig *rig, unsigned first, int32_t count)
{
    struct admin_order order = {
        .kind = ADMIN_REASSIGN, .moves = {{.topic = TOPIC, .replica_count = count}}, .move_count = 1};

    for (int32_t i = 0; i < count; i++) {
        order.moves[0].replicas[i] = id_of(first) + i;
    }
    return run_order(rig, &order);
}

static void set_config(struct rig *rig, const char *key, const char *value)
{
    const struct admin_order order = {.kind = ADMIN_SET, .setting = {CONFIG_TOPIC, TOPIC, key, value}};

    assert_int_equal(run_order(rig, &order), ERROR_NONE);
}

static struct partition_image the_row(const struct rig *rig)
{
    struct partition_image row;

    assert_true(peek_row(rig->scene.cluster, rig->topic_id, 0, &row));
    return row;
}

/* The topic has `settings` and three records. */
static struct rig *rig_create(const char *const *settings)
{
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));
    struct scene *scene = &rig->scene;

    scene->world = sim_world_create(&(struct sim_options){.seed = 1});
    ledger_init(&scene->ledger, scene->world);
    scene->shape = (struct cluster_options){.controllers = 1, .nodes = NODES, .loops = 1};
    scene->cluster = cluster_create(scene->world, &scene->shape);
    scene->controller_hosts[0] = sim_process_name(cluster_controller(scene->cluster, 0));
    for (unsigned i = 0; i < NODES; i++) {
        scene->hosts[i] = sim_process_name(cluster_node(scene->cluster, i));
    }
    script_client_init(&rig->client, scene->hosts, CLUSTER_NODE_PORT, ignore_text, NULL);
    rig->client_process = sim_process_add(scene->world, "client", 1, &rig->client.program);
    admin_init(&rig->admin, scene, &(struct admin_planner){order_plan, order_done, rig}, 100 * NS_PER_MS);
    sim_process_start(cluster_controller(scene->cluster, 0));
    start_node(rig, 0);
    sim_process_start(rig->client_process);
    sim_process_start(sim_process_add(scene->world, "admin", 1, &rig->admin.program));
    sim_run_for(scene->world, NS_PER_SECOND);
    run_errand(rig, ERRAND_CREATE_TOPIC, settings);
    rig->topic_id = topic_image_id(image_topic_by_name(peek_image(scene->cluster), STRING(TOPIC)));
    for (unsigned i = 1; i < NODES; i++) {
        start_node(rig, i);
    }
    assert_int_equal(reassign(rig, 0, 2), ERROR_NONE);
    run_errand(rig, ERRAND_PRODUCE, NULL);
    return rig;
}

static void rig_destroy(struct rig *rig)
{
    assert_null(sim_failure(rig->scene.world));
    sim_world_destroy(rig->scene.world);
    cluster_destroy(rig->scene.cluster);
    ledger_deinit(&rig->scene.ledger);
    memory_free(rig);
}

static void a_lost_first_segment_is_copied_again_after_a_clean_stop(void **state)
{
    struct rig *rig = rig_create((const char *const[]){"durability=memory", "segment.ms=100", NULL});
    struct sim_process *follower = cluster_node(rig->scene.cluster, 1);

    (void)state;
    run_errand(rig, ERRAND_PRODUCE, NULL);
    kill_node(rig, 1);
    /* What a power cut may leave. */
    assert_int_equal(disk_remove(sim_disk(follower), FIRST_SEGMENT), STATUS_OK);
    assert_int_equal(disk_remove(sim_disk(follower), "/data/.millrace_life"), STATUS_OK);
    kill_node(rig, 0);
    start_node(rig, 1);
    assert_int_equal(partition_log_start_offset(peek_replica(rig->scene.cluster, id_of(1), rig->topic_id, 0)->log), 3);
    cluster_stop(rig->scene.cluster, follower);
    sim_run_for(rig->scene.world, SETTLE_NS);
    start_node(rig, 1);
    start_node(rig, 0);
    assert_int_equal(the_row(rig).isr_count, 2);
    assert_int_equal(partition_log_start_offset(peek_replica(rig->scene.cluster, id_of(1), rig->topic_id, 0)->log), 0);
    rig_destroy(rig);
}

static void a_first_segment_that_is_lost_with_its_start_mark_is_copied_again(void **state)
{
    struct rig *rig = rig_create((const char *const[]){"segment.ms=100", NULL});
    struct sim_process *follower = cluster_node(rig->scene.cluster, 1);
    uint64_t size;

    (void)state;
    run_errand(rig, ERRAND_PRODUCE, NULL);
    cluster_stop(rig->scene.cluster, follower);
    sim_run_for(rig->scene.world, SETTLE_NS);
    assert_int_equal(disk_remove(sim_disk(follower), FIRST_SEGMENT), STATUS_OK);
    assert_int_equal(disk_remove(sim_disk(follower), "/data/" TOPIC "-0/.millrace_start.00000000000000000000"),
                     STATUS_OK);
    start_node(rig, 1);
    assert_int_equal(the_row(rig).isr_count, 2);
    assert_int_equal(disk_file_size(sim_disk(follower), FIRST_SEGMENT, &size), STATUS_OK);
    assert_true(size > 0);
    rig_destroy(rig);
}

static void allowing_unclean_elections_gives_a_waiting_partition_a_leader(void **state)
{
    struct rig *rig = rig_create((const char *const[]){NULL});

    (void)state;
    kill_node(rig, 1);
    sim_run_for(rig->scene.world, 2 * FOLLOWERS_RELEASE_NS);
    kill_node(rig, 0);
    start_node(rig, 1);
    assert_int_equal(the_row(rig).leader, -1);
    set_config(rig, "unclean.leader.election.enable", "true");
    assert_int_equal(the_row(rig).leader, id_of(1));
    rig_destroy(rig);
}

static void a_cancellation_does_not_delete_copies_that_the_minimum_needs(void **state)
{
    struct rig *rig = rig_create((const char *const[]){"min.insync.replicas=2", NULL});

    (void)state;
    kill_node(rig, 1);
    kill_node(rig, 2);
    kill_node(rig, 3);
    /* No new replica is in sync, so none counts. */
    assert_int_equal(reassign(rig, 2, 2), ERROR_NONE);
    assert_int_equal(reassign(rig, 0, 0), ERROR_NONE);

    assert_int_equal(reassign(rig, 2, 2), ERROR_NONE);
    start_node(rig, 2);
    run_errand(rig, ERRAND_PRODUCE, NULL);
    assert_int_equal(reassign(rig, 0, 0), ERROR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(the_row(rig).isr_count, 2);
    start_node(rig, 1);
    assert_int_equal(reassign(rig, 0, 0), ERROR_NONE);
    assert_int_equal(the_row(rig).replica_count, 2);
    assert_int_equal(the_row(rig).isr_count, 2);
    rig_destroy(rig);
}

/* Runs in the process of node 1, which owns what the node allocates while it looks for problems. */
static void assert_no_unknown_partition(void *context)
{
    struct node *node = cluster_node_running(((struct rig *)context)->scene.cluster, 1);
    struct describe_cluster_response response;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    describe_cluster_response_init(&response);
    node_find_problems(&node->service, &(struct problems){.arena = &arena, .response = &response});
    for (int32_t i = 0; i < response.problems_count; i++) {
        assert_false(string_is(response.problems[i].name, "unknown_partitions"));
    }
    arena_deinit(&arena);
}

static void a_removed_replica_waits_for_a_leader_and_is_not_unknown(void **state)
{
    struct rig *rig = rig_create((const char *const[]){NULL});
    struct sim_process *removed = cluster_node(rig->scene.cluster, 1);
    uint64_t size;

    (void)state;
    kill_node(rig, 1);
    assert_int_equal(reassign(rig, 0, 1), ERROR_NONE);
    kill_node(rig, 0);
    start_node(rig, 1);
    assert_int_equal(disk_file_size(sim_disk(removed), FIRST_SEGMENT, &size), STATUS_OK);
    sim_process_run(removed, 0, assert_no_unknown_partition, rig);
    start_node(rig, 0);
    assert_int_equal(disk_file_size(sim_disk(removed), FIRST_SEGMENT, &size), STATUS_NOT_FOUND);
    rig_destroy(rig);
}

static int64_t log_start_on(const struct rig *rig, unsigned node)
{
    const struct partition *replica = peek_replica(rig->scene.cluster, id_of(node), rig->topic_id, 0);

    return replica != NULL ? partition_log_start_offset(replica->log) : -1;
}

static void deleted_records_stay_deleted_after_a_power_cut_on_full_disks(void **state)
{
    struct rig *rig = rig_create((const char *const[]){"min.insync.replicas=2", NULL});

    (void)state;
    run_errand(rig, ERRAND_PRODUCE, NULL);
    for (unsigned node = 0; node < 2; node++) {
        sim_disk_faults_set(cluster_node(rig->scene.cluster, node), &(struct sim_disk_faults){.capacity = 1});
    }
    run_errand(rig, ERRAND_DELETE_RECORDS, NULL);
    for (unsigned node = 0; node < 2; node++) {
        sim_process_crash(cluster_node(rig->scene.cluster, node), SIM_POWER_CUT);
        sim_disk_faults_set(cluster_node(rig->scene.cluster, node), &(struct sim_disk_faults){0});
    }
    start_node(rig, 0);
    start_node(rig, 1);
    sim_run_for(rig->scene.world, PATIENCE_NS); /* the controller waits for the old sessions to expire */
    assert_int_equal(log_start_on(rig, 0), DELETED_END);
    assert_int_equal(log_start_on(rig, 1), DELETED_END);
    rig_destroy(rig);
}

static void an_eligible_replica_that_was_down_does_not_bring_deleted_records_back(void **state)
{
    struct rig *rig = rig_create((const char *const[]){"min.insync.replicas=2", NULL});

    (void)state;
    run_errand(rig, ERRAND_PRODUCE, NULL);
    kill_node(rig, 1);
    run_errand(rig, ERRAND_DELETE_RECORDS, NULL);
    kill_node(rig, 0);
    start_node(rig, 1);
    assert_int_equal(the_row(rig).leader, id_of(1));
    assert_int_equal(log_start_on(rig, 1), DELETED_END);
    rig_destroy(rig);
}

/* Node 1 has three records when it is elected, so its next ones get offsets that were deleted on node 0. */
static void records_that_reuse_deleted_offsets_are_kept(void **state)
{
    struct rig *rig = rig_create((const char *const[]){"unclean.leader.election.enable=true", NULL});

    (void)state;
    kill_node(rig, 1);
    run_errand(rig, ERRAND_PRODUCE, NULL);
    run_errand(rig, ERRAND_DELETE_RECORDS, NULL);
    kill_node(rig, 0);
    start_node(rig, 1);
    run_errand(rig, ERRAND_PRODUCE, NULL);
    assert_int_equal(rig->errand.first_offset, 3);
    kill_node(rig, 1);
    start_node(rig, 1);
    assert_int_equal(log_start_on(rig, 1), 3);
    start_node(rig, 0);
    assert_int_equal(the_row(rig).isr_count, 2);
    assert_int_equal(log_start_on(rig, 0), 3);
    rig_destroy(rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_first_segment_is_copied_again_after_a_clean_stop),
        cmocka_unit_test(a_first_segment_that_is_lost_with_its_start_mark_is_copied_again),
        cmocka_unit_test(allowing_unclean_elections_gives_a_waiting_partition_a_leader),
        cmocka_unit_test(a_cancellation_does_not_delete_copies_that_the_minimum_needs),
        cmocka_unit_test(a_removed_replica_waits_for_a_leader_and_is_not_unknown),
        cmocka_unit_test(deleted_records_stay_deleted_after_a_power_cut_on_full_disks),
        cmocka_unit_test(an_eligible_replica_that_was_down_does_not_bring_deleted_records_back),
        cmocka_unit_test(records_that_reuse_deleted_offsets_are_kept),
    };

    return cmocka_run_group_tests_name("sim leaderless", tests, NULL, NULL);
}
