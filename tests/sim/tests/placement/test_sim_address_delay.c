/* A node restarts, and for some time its name leads everybody to an address that does not answer, as with a DNS cache.
 * With advertised.listeners.delay.ms it leads nothing meanwhile that another replica can lead, and it still enters
 * service at once when a partition needs it. */
#include "common/base/ids.h"
#include "storage-node/node/node.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"
#include "tests/sim/world/process.h"
#include "wire/elect_leaders.h"

#include <stdlib.h>

#define NODES 3
#define MOVED (CLUSTER_NODE_ID_FIRST + 2)
#define OTHER (CLUSTER_NODE_ID_FIRST + 1)
#define DELAY "advertised.listeners.delay.ms=35000"
#define DELAY_SECONDS 35
#define STALE_SECONDS 30
#define SEEDS 8

static struct rig rig;
static struct uuid topic_id;
static int32_t preferred; /* the partition whose preferred leader is MOVED */
static bool checking;

static void wait_seconds(uint64_t seconds)
{
    sim_run_for(rig.scene.world, seconds * NS_PER_SECOND);
}

static struct sim_process *node(int32_t id)
{
    return cluster_node(rig.scene.cluster, (unsigned)(id - CLUSTER_NODE_ID_FIRST));
}

static struct partition_image row(int32_t partition)
{
    struct partition_image found;

    assert_true(peek_row(rig.scene.cluster, topic_id, partition, &found));
    return found;
}

static bool is_fenced(int32_t id)
{
    return image_broker(peek_image(rig.scene.cluster), id)->fenced;
}

/* The checker: a node that nobody can reach leads no partition that has another replica in sync. */
static void check_leaders(void *context UNUSED, const struct sim_process *process UNUSED)
{
    struct partition_image found;

    for (int32_t i = 0; checking && peek_row(rig.scene.cluster, topic_id, i, &found); i++) {
        if (found.leader >= 0 && found.isr_count > 1 &&
            sim_now_ns(rig.scene.world) < node(found.leader)->stale_until_ns) {
            sim_fail(rig.scene.world, "node %d leads partition %d, and nobody can reach it", found.leader, i);
        }
    }
}

static struct uuid create_topic(const char *name, int16_t replicas)
{
    struct create_topics_request_topics topic = {
        .name = string_of(name), .num_partitions = PARTITIONS, .replication_factor = replicas};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    ask(&rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7, &request, create_topics_error);
    return topic_image_id(image_topic_by_name(peek_image(rig.scene.cluster), topic.name));
}

/* The controller prefers leaders every second. `delay` may be NULL. */
static void begin_cluster(uint64_t seed, const char *delay)
{
    static const char *const controller_settings[] = {"leader.imbalance.check.interval.seconds=1", NULL};
    static const char *settings[] = {"min.insync.replicas=2", NULL, NULL};

    settings[1] = delay;
    checking = false;
    rig = (struct rig){.topic = STRING("clicks"), .program = {.start = rig_start, .context = &rig}};
    rig.scene.world = sim_world_create(&(struct sim_options){.seed = seed, .narrate = getenv("SIM_NARRATE") != NULL});
    rig.scene.shape = (struct cluster_options){.controllers = 3,
                                               .nodes = NODES,
                                               .loops = 2,
                                               .node_settings = settings,
                                               .controller_settings = controller_settings};
    rig.scene.cluster = cluster_create(rig.scene.world, &rig.scene.shape);
    rig.scene.hosts[0] = sim_process_name(node(CLUSTER_NODE_ID_FIRST));
    sim_observer_add(rig.scene.world, check_leaders, NULL);
    cluster_start(rig.scene.cluster);
}

static void begin(uint64_t seed, const char *delay)
{
    begin_cluster(seed, delay);
    wait_seconds(DELAY_SECONDS + 2);
    rig.process = test_process(rig.scene.world, "client", 1, &rig.program);
    topic_id = create_topic(rig.topic.data, NODES);
    for (preferred = 0; row(preferred).replicas[0] != MOVED;) {
        preferred++;
    }
    produce(&rig, preferred, 1, 0);
    checking = true;
}

static void destroy(void)
{
    checking = false;
    sim_world_destroy(rig.scene.world);
    cluster_destroy(rig.scene.cluster);
}

static void end(void)
{
    const char *failure = sim_failure(rig.scene.world);

    assert_string_equal(failure != NULL ? failure : "", "");
    destroy();
}

static void restart_elsewhere(int32_t id, bool orderly)
{
    if (orderly) {
        cluster_stop(rig.scene.cluster, node(id));
    } else {
        sim_process_crash(node(id), SIM_KILL);
    }
    wait_seconds(2);
    node(id)->stale_until_ns = sim_now_ns(rig.scene.world) + STALE_SECONDS * NS_PER_SECOND;
    sim_process_start(node(id));
    wait_seconds(2);
}

static void assert_writes_are_quick(void)
{
    const uint64_t began_ns = sim_now_ns(rig.scene.world);

    for (int32_t i = 0; i < PARTITIONS; i++) {
        produce(&rig, i, 1, 0);
    }
    assert_true(sim_now_ns(rig.scene.world) - began_ns < 5 * NS_PER_SECOND);
}

static int16_t elect_preferred(void)
{
    struct elect_leaders_request_topic_partitions topic = {
        .topic = rig.topic, .partitions = &preferred, .partitions_count = 1};
    const struct elect_leaders_request request = {
        .topic_partitions = &topic, .topic_partitions_count = 1, .timeout_ms = PATIENCE_MS};
    const struct kafka_route route = {.kind = KAFKA_TO_SERVER,
                                      .server = kafka_server_of(&rig.client, CLUSTER_NODE_ID_FIRST, false)};
    const struct elect_leaders_response *response = ask(&rig, route, API_ELECT_LEADERS, 2, &request, NULL);

    return response->replica_election_results->partition_result->error_code;
}

/* Shows that the fault does harm, that the checker sees it, and that an ordinary restart waits for nothing. */
static void without_the_delay_a_restarted_node_leads_at_once(void **state UNUSED)
{
    begin(1, NULL);
    restart_elsewhere(MOVED, true);
    wait_seconds(1); /* for the next check of the preferred leaders */
    assert_non_null(sim_failure(rig.scene.world));
    assert_non_null(strstr(sim_failure(rig.scene.world), "nobody can reach it"));
    destroy();
}

static void a_moved_node_catches_up_and_leads_after_the_delay(void **state UNUSED)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed, DELAY);
        restart_elsewhere(MOVED, seed % 2 == 0);
        assert_true(node_ready(cluster_node_running(rig.scene.cluster, MOVED - CLUSTER_NODE_ID_FIRST)));
        assert_writes_are_quick();
        wait_seconds(5);
        assert_true(is_fenced(MOVED));
        assert_int_equal(peek_replica(rig.scene.cluster, MOVED, topic_id, preferred)->high_watermark, 2);
        wait_seconds(DELAY_SECONDS - 3);
        assert_int_equal(row(preferred).leader, MOVED);
        assert_int_equal(row(preferred).isr_count, NODES);
        assert_writes_are_quick();
        end();
    }
}

static void a_moved_node_joins_when_another_fails_and_gets_no_preferred_election(void **state UNUSED)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed, DELAY);
        restart_elsewhere(MOVED, true);
        sim_process_crash(node(OTHER), SIM_KILL);
        wait_seconds(2);
        assert_false(is_fenced(MOVED));
        assert_true(ids_have(row(preferred).isr, row(preferred).isr_count, MOVED));
        assert_writes_are_quick();
        assert_int_equal(elect_preferred(), ERROR_PREFERRED_LEADER_NOT_AVAILABLE);
        wait_seconds(DELAY_SECONDS);
        assert_int_equal(row(preferred).leader, MOVED);
        end();
    }
}

static void a_moved_node_leads_what_no_other_replica_can(void **state UNUSED)
{
    struct partition_image found;

    begin(1, DELAY);
    const struct uuid single = create_topic("single", 1);

    restart_elsewhere(MOVED, true);
    assert_false(is_fenced(MOVED));
    for (int32_t i = 0; peek_row(rig.scene.cluster, single, i, &found); i++) {
        assert_int_equal(found.leader, found.replicas[0]);
    }
    wait_seconds(DELAY_SECONDS);
    end();
}

static void a_restart_of_all_nodes_does_not_wait(void **state UNUSED)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed, DELAY);
        for (int32_t i = 0; i < NODES; i++) {
            sim_process_crash(node(CLUSTER_NODE_ID_FIRST + i), SIM_KILL);
        }
        wait_seconds(2);
        for (int32_t i = 0; i < NODES; i++) {
            sim_process_start(node(CLUSTER_NODE_ID_FIRST + i));
        }
        wait_seconds(2);
        assert_writes_are_quick();
        end();
    }
}

static void a_waiting_node_gets_its_share_of_a_new_topic(void **state UNUSED)
{
    int32_t share = 0;

    begin(1, DELAY);
    restart_elsewhere(MOVED, true);
    rig.topic = STRING("views");
    topic_id = create_topic(rig.topic.data, NODES);
    assert_true(is_fenced(MOVED));
    assert_writes_are_quick();
    wait_seconds(DELAY_SECONDS + 3);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        share += row(i).leader == MOVED;
    }
    assert_int_equal(share, PARTITIONS / NODES);
    end();
}

static void a_node_without_replicas_does_not_wait(void **state UNUSED)
{
    begin_cluster(1, DELAY);
    wait_seconds(DELAY_SECONDS / 2);
    for (int32_t i = 0; i < NODES; i++) {
        assert_false(is_fenced(CLUSTER_NODE_ID_FIRST + i));
    }
    end();
}

static void a_waiting_node_stops_in_order(void **state UNUSED)
{
    begin(1, DELAY);
    restart_elsewhere(MOVED, true);
    cluster_stop(rig.scene.cluster, node(MOVED));
    wait_seconds(1);
    assert_false(sim_process_running(node(MOVED)));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_the_delay_a_restarted_node_leads_at_once),
        cmocka_unit_test(a_moved_node_catches_up_and_leads_after_the_delay),
        cmocka_unit_test(a_moved_node_joins_when_another_fails_and_gets_no_preferred_election),
        cmocka_unit_test(a_moved_node_leads_what_no_other_replica_can),
        cmocka_unit_test(a_restart_of_all_nodes_does_not_wait),
        cmocka_unit_test(a_waiting_node_gets_its_share_of_a_new_topic),
        cmocka_unit_test(a_node_without_replicas_does_not_wait),
        cmocka_unit_test(a_waiting_node_stops_in_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
