/* The notice machine_holds_majority: it follows the servers as they move between machines, and ordinary layouts have
 * none. */
#include "controller/controller.h"
#include "controller/machine/machine.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"
#include "wire/describe_quorum.h"

#include <stdio.h>
#include <stdlib.h>

#define SERVERS 3 /* of each role */
#define SETTLE_NS (15 * NS_PER_SECOND)

ERROR_OF(describe_quorum, topics->partitions->error_code)

static struct rig rig;

static void create_topic(const char *name, int16_t replicas)
{
    struct create_topics_request_topics topic = {
        .name = string_of(name), .num_partitions = PARTITIONS, .replication_factor = replicas};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    ask(&rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7, &request, create_topics_error);
}

/* A controller and a node run on each of these machines. NULL: they name none, like servers of release 0.6.0. */
static void begin(const char *first, const char *second, const char *third)
{
    const char *const machines[SERVERS] = {first, second, third};

    rig = (struct rig){.program = {.start = rig_start, .context = &rig}};
    rig.scene.world = sim_world_create(&(struct sim_options){.seed = 1, .narrate = getenv("SIM_NARRATE") != NULL});
    rig.scene.shape = (struct cluster_options){.controllers = SERVERS, .nodes = SERVERS, .loops = 1};
    rig.scene.cluster = cluster_create(rig.scene.world, &rig.scene.shape);
    rig.scene.hosts[0] = sim_process_name(cluster_node(rig.scene.cluster, 0));
    for (unsigned i = 0; i < SERVERS; i++) {
        cluster_set_machine(cluster_controller(rig.scene.cluster, i), machines[i]);
        cluster_set_machine(cluster_node(rig.scene.cluster, i), machines[i]);
    }
    cluster_start(rig.scene.cluster);
    sim_run_for(rig.scene.world, SETTLE_NS);
    rig.process = test_process(rig.scene.world, "client", 1, &rig.program);
    create_topic("clicks", SERVERS);
    create_topic("single", 1); /* one replica is no majority */
}

static int end(void **state UNUSED)
{
    assert_null(sim_failure(rig.scene.world));
    sim_world_destroy(rig.scene.world);
    cluster_destroy(rig.scene.cluster);
    return 0;
}

static void move(struct sim_process *server, const char *machine)
{
    cluster_stop(rig.scene.cluster, server);
    sim_run_for(rig.scene.world, 5 * NS_PER_SECOND);
    cluster_set_machine(server, machine);
    sim_process_start(server);
    sim_run_for(rig.scene.world, SETTLE_NS);
}

static unsigned active_index(void)
{
    unsigned index = 0;

    while (!controller_is_active(cluster_controller_running(rig.scene.cluster, index))) {
        index++;
    }
    return index;
}

static void share_machines(void *shared)
{
    machine_names_share(controller_machine(cluster_controller_running(rig.scene.cluster, active_index())), shared);
}

/* `expected` has the notices that `status` gets through a node, each up to its first comma and followed by ";". */
static void assert_notices(const char *expected)
{
    struct describe_quorum_request_topics_partitions partition = {.partition_index = 0};
    struct describe_quorum_request_topics topic = {
        .topic_name = STRING("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    const struct describe_quorum_request request = {.topics = &topic, .topics_count = 1, .include_problems = true};
    const struct describe_quorum_response *response = ask(&rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE},
                                                          API_DESCRIBE_QUORUM, 1, &request, describe_quorum_error);
    struct shared_machines shared;
    char found[512] = "";

    assert_int_equal(response->reports_count, SERVERS);
    for (int32_t i = 0; i < response->reports_count; i++) {
        for (int32_t j = 0; j < response->reports[i].problems_count; j++) {
            const struct describe_quorum_response_reports_problems *problem = &response->reports[i].problems[j];

            if (string_is(problem->name, "machine_holds_majority")) {
                const char *comma = memchr(problem->message.data, ',', problem->message.size);

                assert_non_null(comma);
                assert_int_equal(problem->severity, 0);
                (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%.*s;",
                               (int)(comma - problem->message.data), problem->message.data);
            }
        }
    }
    assert_string_equal(found, expected);
    /* The metric agrees. */
    sim_process_run(cluster_controller(rig.scene.cluster, active_index()), 0, share_machines, &shared);
    assert_int_equal(shared_machines_hold_majority(&shared, peek_image(rig.scene.cluster)), expected[0] != '\0');
}

static void the_notice_follows_a_node(void **state UNUSED)
{
    begin("a", "b", "c");
    assert_notices("");
    move(cluster_node(rig.scene.cluster, 2), "b");
    assert_notices("machine b holds a majority of the replicas of 3 partitions;");
    move(cluster_node(rig.scene.cluster, 2), "c");
    assert_notices("");
}

static void the_notice_follows_each_controller(void **state UNUSED)
{
    static const char *const machines[SERVERS] = {"a", "b", "c"};
    char expected[64];

    begin("a", "b", "c");
    for (unsigned i = 0; i < SERVERS; i++) {
        const char *target = machines[(i + 1) % SERVERS];

        (void)snprintf(expected, sizeof(expected), "machine %s runs 2 of the 3 controllers;", target);
        move(cluster_controller(rig.scene.cluster, i), target);
        assert_notices(expected);
        move(cluster_controller(rig.scene.cluster, i), machines[i]);
        assert_notices("");
    }
}

static void a_new_active_controller_learns_the_machines(void **state UNUSED)
{
    static const char *const machines[SERVERS] = {"a", "b", "b"};
    const char *expected =
        "machine b runs 2 of the 3 controllers;machine b holds a majority of the replicas of 3 partitions;";

    begin("a", "b", "b");
    assert_notices(expected);
    const unsigned before = active_index();

    move(cluster_controller(rig.scene.cluster, before), machines[before]);
    assert_int_not_equal(active_index(), before);
    assert_notices(expected);
}

static void a_cluster_on_one_machine_has_no_notice(void **state UNUSED)
{
    begin("a", "a", "a");
    assert_notices("");
}

static void an_unknown_machine_is_not_a_second_one(void **state UNUSED)
{
    begin("a", "a", NULL);
    assert_notices("");
}

static void unknown_machines_are_not_the_same(void **state UNUSED)
{
    begin("a", NULL, NULL);
    move(cluster_node(rig.scene.cluster, 0), "b");
    assert_notices("");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_notice_follows_a_node, end),
        cmocka_unit_test_teardown(the_notice_follows_each_controller, end),
        cmocka_unit_test_teardown(a_new_active_controller_learns_the_machines, end),
        cmocka_unit_test_teardown(a_cluster_on_one_machine_has_no_notice, end),
        cmocka_unit_test_teardown(an_unknown_machine_is_not_a_second_one, end),
        cmocka_unit_test_teardown(unknown_machines_are_not_the_same, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
