/* Topics without settings grow to three replicas while nodes join and servers are killed.
 *
 *     G1 no partition gets more than three replicas, and a topic that asked for one keeps one
 *     G2 a leader that knows of three complete replicas commits nothing alone
 *     G3 in the end every partition has three replicas in sync with all acknowledged records, and no mark is left */
#include "storage-node/replica/partition.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"

#include <stdlib.h>

#define NODES 4
#define CONTROLLERS 3
#define SEEDS 12
#define RECORDS 5
#define SETTLE_NS (40 * NS_PER_SECOND)

static struct {
    struct rig rig;
    struct uuid topic_id;
    int64_t acknowledged;
    int64_t frozen[PARTITIONS]; /* the high watermark while the leader is alone; -1: it is not */
    unsigned times_alone;
} site;

static void check_partitions(void *context UNUSED, const struct sim_process *process UNUSED)
{
    const struct cluster *cluster = site.rig.scene.cluster;
    struct partition_image row;

    for (int32_t i = 0; peek_row(cluster, site.topic_id, i, &row); i++) {
        const struct partition *leader = row.leader >= 0 ? peek_replica(cluster, row.leader, site.topic_id, i) : NULL;
        const bool alone = leader != NULL && leader->role.leader && leader->role.isr_count == 1 &&
                           leader->role.replica_count - leader->role.adding_count == SAFE_REPLICAS;

        if (row.replica_count > SAFE_REPLICAS) {
            sim_fail(site.rig.scene.world, "partition %d has %d replicas", i, row.replica_count);
        }
        if (alone && site.frozen[i] >= 0 && leader->high_watermark > site.frozen[i]) {
            sim_fail(site.rig.scene.world, "the leader of partition %d commits alone", i);
        }
        site.times_alone += alone && site.frozen[i] < 0;
        site.frozen[i] = alone ? leader->high_watermark : -1;
    }
}

static struct uuid create_topic(const char *name, int16_t replicas)
{
    struct create_topics_request_topics topic = {
        .name = string_of(name), .num_partitions = PARTITIONS, .replication_factor = replicas};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    ask(&site.rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7, &request,
        create_topics_error);
    return topic_image_id(image_topic_by_name(peek_image(site.rig.scene.cluster), topic.name));
}

static void produce_to_all(void)
{
    for (int32_t i = 0; i < PARTITIONS; i++) {
        produce(&site.rig, i, RECORDS, 0);
    }
    site.acknowledged += RECORDS;
}

static void wait_up_to_ms(uint64_t most_ms)
{
    sim_run_for(site.rig.scene.world, (1 + prng_below(sim_prng(site.rig.scene.world), most_ms)) * NS_PER_MS);
}

/* The victim is a controller, or one of the first `nodes` nodes. */
static void kill_and_restart(unsigned nodes)
{
    struct cluster *cluster = site.rig.scene.cluster;
    const unsigned index = (unsigned)prng_below(sim_prng(site.rig.scene.world), CONTROLLERS + nodes);
    struct sim_process *victim =
        index < CONTROLLERS ? cluster_controller(cluster, index) : cluster_node(cluster, index - CONTROLLERS);

    sim_process_crash(victim, SIM_KILL);
    wait_up_to_ms(3000);
    sim_process_start(victim);
    wait_up_to_ms(300);
}

static void restart_node(void *node)
{
    sim_process_start(node);
}

/* The followers of partition 0 are dead for a while, and the leader gets records. */
static void leave_a_leader_alone(void)
{
    struct cluster *cluster = site.rig.scene.cluster;
    struct partition_image row;

    assert_true(peek_row(cluster, site.topic_id, 0, &row));
    const int32_t leader = row.leader;
    const int32_t replicas[SAFE_REPLICAS] = {row.replicas[0], row.replicas[1], row.replicas[2]};

    for (int i = 0; i < SAFE_REPLICAS; i++) {
        struct sim_process *node = cluster_node(cluster, (unsigned)(replicas[i] - CLUSTER_NODE_ID_FIRST));

        if (replicas[i] != leader) {
            sim_process_crash(node, SIM_KILL);
            sim_at(site.rig.scene.world, 20 * NS_PER_SECOND, restart_node, node);
        }
    }
    sim_run_for(site.rig.scene.world, 15 * NS_PER_SECOND); /* until the ISR has shrunk */
    site.rig.leader_only = true; /* a leader that is alone refuses acks=all */
    produce(&site.rig, 0, RECORDS, 0);
}

static void expect_grown(struct uuid single)
{
    const struct cluster *cluster = site.rig.scene.cluster;
    const struct image *image = peek_image(cluster);
    struct partition_image row;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_true(peek_row(cluster, site.topic_id, i, &row));
        assert_int_equal(row.isr_count, SAFE_REPLICAS);
        assert_true(peek_high_watermark(cluster, site.topic_id, i) >= site.acknowledged);
        assert_true(peek_row(cluster, single, i, &row));
        assert_int_equal(row.replica_count, 1);
    }
    assert_int_equal(image_config_resource_lower_bound(image, CONFIG_BROKER, STRING("growth/")),
                     image_config_resource_lower_bound(image, CONFIG_BROKER, STRING("growth/9")));
}

static void run_seed(uint64_t seed)
{
    struct rig *rig = &site.rig;

    memset(&site, 0, sizeof(site));
    *rig = (struct rig){.topic = STRING("orders"), .program = {.start = rig_start, .context = rig}};
    rig->scene.world = sim_world_create(&(struct sim_options){.seed = seed, .narrate = getenv("SIM_NARRATE") != NULL});
    rig->scene.shape = (struct cluster_options){.controllers = CONTROLLERS, .nodes = NODES, .loops = 2};
    rig->scene.cluster = cluster_create(rig->scene.world, &rig->scene.shape);
    rig->scene.hosts[0] = sim_process_name(cluster_node(rig->scene.cluster, 0));
    for (unsigned i = 0; i < CONTROLLERS; i++) {
        sim_process_start(cluster_controller(rig->scene.cluster, i));
    }
    sim_process_start(cluster_node(rig->scene.cluster, 0));
    sim_run_for(rig->scene.world, 10 * NS_PER_SECOND);
    rig->process = test_process(rig->scene.world, "client", 1, &rig->program);
    const struct uuid single = create_topic("single", 1);

    site.topic_id = create_topic("orders", -1);
    sim_observer_add(rig->scene.world, check_partitions, NULL);
    for (unsigned i = 1; i < NODES; i++) {
        produce_to_all();
        sim_process_start(cluster_node(rig->scene.cluster, i));
        wait_up_to_ms(300);
        kill_and_restart(i + 1);
    }
    sim_run_for(rig->scene.world, SETTLE_NS);
    expect_grown(single);
    leave_a_leader_alone();
    sim_run_for(rig->scene.world, SETTLE_NS);
    assert_string_equal(sim_failure(rig->scene.world) != NULL ? sim_failure(rig->scene.world) : "", "");
    assert_true(site.times_alone > 0);
    expect_grown(single);
    sim_world_destroy(rig->scene.world);
    cluster_destroy(rig->scene.cluster);
}

static void topics_grow_as_nodes_join(void **state UNUSED)
{
    const char *count = getenv("SIM_SEEDS");
    const uint64_t seeds = count != NULL ? strtoull(count, NULL, 10) : SEEDS;

    for (uint64_t seed = 1; seed <= seeds; seed++) {
        run_seed(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(topics_grow_as_nodes_join)};

    return cmocka_run_group_tests_name("sim growth", tests, NULL, NULL);
}
