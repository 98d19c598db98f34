/* The order in which directory assignments reach the controller. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/cluster/directory_assignments.h"

#include "common/metadata/image.h"
#include "common/wire/error.h"
#include "storage-node/cluster/alter_partition_sender.h"
#include "storage-node/cluster/controller_link.h"
#include "tests/unit/fixtures/peer.h"
#include "wire/api_versions.h"
#include "wire/assign_replicas_to_dirs.h"

/* Longer than the retry interval of a refused report. */
#define LONG_NS (11 * NS_PER_SECOND)

struct fixture {
    struct world world;
    struct peer controller;
    struct alter_partition_sender *sender;
    struct directory_assignments *reports;
};

/* These two replace the controller link: the test is the active controller. */
const struct controller_link_listener *controller_link_active(const struct controller_link *link)
{
    static const struct controller_link_listener ACTIVE = {.host = {"controller", 10}, .port = 9093};

    (void)link;
    return &ACTIVE;
}

int64_t controller_link_broker_epoch(const struct controller_link *link)
{
    (void)link;
    return 7;
}

static void sender_stopped(void *context)
{
    (void)context;
}

static int setup(void **state)
{
    static struct fixture fixture;
    struct env *env;

    fixture = (struct fixture){.sender = NULL};
    world_init(&fixture.world);
    peer_listen(&fixture.world);
    env = world_env(&fixture.world, 0);
    fixture.sender = alter_partition_sender_create(env, 1, NULL, 60000);
    fixture.reports = directory_assignments_create(&(struct directory_assignments_options){
        .env = env, .node_id = 1, .controller = fixture.sender, .timeout_ms = 60000});
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    directory_assignments_stop(fixture->reports);
    alter_partition_sender_stop(fixture->sender, sender_stopped, NULL);
    world_run(&fixture->world);
    directory_assignments_destroy(fixture->reports);
    alter_partition_sender_destroy(fixture->sender);
    peer_deinit(&fixture->controller);
    world_deinit(&fixture->world);
    return 0;
}

static void report(struct fixture *fixture, uint8_t directory)
{
    directory_assignments_add(fixture->reports, (struct uuid){{9}}, 0, (struct uuid){{directory}}, -1);
}

/* Like peer_greet, with two APIs: the sender closes a connection on which AlterPartition is not offered. */
static void greet(struct fixture *fixture)
{
    struct api_versions_response_api_keys keys[] = {{.api_key = API_ALTER_PARTITION, .max_version = 3},
                                                    {.api_key = API_ASSIGN_REPLICAS_TO_DIRS}};
    struct api_versions_request request;
    struct api_versions_response response;

    fixture->controller = (struct peer){.world = &fixture->world, .stream = fixture->world.connected};
    arena_init(&fixture->controller.arena, (size_t)1 << 24);
    api_versions_request_init(&request);
    assert_true(peer_take(&fixture->controller, &request));
    api_versions_response_init(&response);
    response.api_keys = keys;
    response.api_keys_count = 2;
    peer_answer(&fixture->controller, &response);
}

/* The directory in the request that arrives within `ns`, or 0 if none arrives. */
static uint8_t take(struct fixture *fixture, uint64_t ns)
{
    struct assign_replicas_to_dirs_request request;

    world_sleep(&fixture->world, ns);
    world_run(&fixture->world);
    if (fixture->controller.stream == NULL) {
        greet(fixture);
        world_sleep(&fixture->world, 2 * NS_PER_SECOND);
        world_run(&fixture->world);
    }
    assign_replicas_to_dirs_request_init(&request);
    return peer_take(&fixture->controller, &request) ? request.directories[0].id.data[0] : 0;
}

static void respond(struct fixture *fixture, int16_t error)
{
    struct assign_replicas_to_dirs_response_directories_topics_partitions partition = {.error_code = error};
    struct assign_replicas_to_dirs_response_directories_topics topic = {.partitions = &partition,
                                                                        .partitions_count = 1};
    struct assign_replicas_to_dirs_response_directories directory = {.topics = &topic, .topics_count = 1};
    const struct assign_replicas_to_dirs_response response = {.directories = &directory, .directories_count = 1};

    peer_answer(&fixture->controller, &response);
}

static void a_refused_report_is_retried_until_a_newer_one_replaces_it(void **state)
{
    struct fixture *fixture = *state;

    report(fixture, 1);
    assert_int_equal(take(fixture, NS_PER_SECOND), 1);
    respond(fixture, ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(take(fixture, LONG_NS), 1);
    respond(fixture, ERROR_KAFKA_STORAGE_ERROR);
    report(fixture, 2);
    assert_int_equal(take(fixture, NS_PER_SECOND), 2);
    respond(fixture, ERROR_NONE);
    assert_int_equal(take(fixture, LONG_NS), 0);
}

static void a_report_that_was_superseded_in_flight_is_not_retried(void **state)
{
    struct fixture *fixture = *state;

    report(fixture, 1);
    assert_int_equal(take(fixture, NS_PER_SECOND), 1);
    report(fixture, 2);
    respond(fixture, ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(take(fixture, NS_PER_SECOND), 2);
    respond(fixture, ERROR_NONE);
    assert_int_equal(take(fixture, LONG_NS), 0);
}

static void resign(struct fixture *fixture)
{
    directory_assignments_add(fixture->reports, (struct uuid){{9}}, 0, DIRECTORY_RESIGNED, 3);
}

static void a_resignation_displaces_no_other_report(void **state)
{
    struct fixture *fixture = *state;

    report(fixture, 1);
    resign(fixture);
    assert_int_equal(take(fixture, NS_PER_SECOND), 1);
    resign(fixture);
    respond(fixture, ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(take(fixture, NS_PER_SECOND), 1);
    respond(fixture, ERROR_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_refused_report_is_retried_until_a_newer_one_replaces_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_report_that_was_superseded_in_flight_is_not_retried, setup, teardown),
        cmocka_unit_test_setup_teardown(a_resignation_displaces_no_other_report, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
