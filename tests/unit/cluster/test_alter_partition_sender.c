/* Wishes for another ISR, and controllers that say what the test has them say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/cluster/alter_partition_sender.h"

#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "tests/unit/fixtures/peer.h"
#include "wire/alter_partition.h"

#define VERSION 3

struct fixture {
    struct world world;
    struct peer controller;
    struct alter_partition_sender *reports;
    struct isr_proposal report;
    struct isr_proposal second;
    int done;
    int stopped;
};

/* In place of the link's own: the test is the active controller. */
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

static void report_done(struct isr_proposal *report)
{
    CONTAINER_OF(report, struct fixture, report)->done++;
}

static void second_done(struct isr_proposal *second)
{
    CONTAINER_OF(second, struct fixture, second)->done++;
}

static void reports_stopped(void *context)
{
    ((struct fixture *)context)->stopped++;
}

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){.done = 0};
    world_init(&fixture.world);
    peer_listen(&fixture.world);
    fixture.reports = alter_partition_sender_create(world_env(&fixture.world, 0), 1, NULL, 5000);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    alter_partition_sender_stop(fixture->reports, reports_stopped, fixture);
    world_run(&fixture->world);
    assert_int_equal(fixture->stopped, 1);
    alter_partition_sender_destroy(fixture->reports);
    peer_deinit(&fixture->controller);
    world_deinit(&fixture->world);
    return 0;
}

/* What the wish for one more member comes to, if the request as a whole and the partition get these errors. */
static enum isr_result wish(struct fixture *fixture, int16_t whole, int16_t own)
{
    struct alter_partition_response_topics_partitions partition;
    struct alter_partition_response_topics topic;
    struct alter_partition_response response;
    struct alter_partition_request request;

    fixture->done = 0;
    fixture->report = (struct isr_proposal){
        .done = report_done, .partition = 4, .isr_count = 1, .isr = {{.id = 2, .broker_epoch = 5}}};
    alter_partition_sender_add(fixture->reports, &fixture->report);
    world_run(&fixture->world);
    if (fixture->controller.stream == NULL) {
        peer_greet(&fixture->controller, &fixture->world, API_ALTER_PARTITION, VERSION);
    }
    alter_partition_request_init(&request);
    assert_true(peer_take(&fixture->controller, &request));
    assert_int_equal(request.topics[0].partitions[0].new_isr_with_epochs_count, 2);
    alter_partition_response_init(&response);
    alter_partition_response_topics_init(&topic);
    alter_partition_response_topics_partitions_init(&partition);
    partition.partition_index = 4;
    partition.error_code = own;
    topic.partitions = &partition;
    topic.partitions_count = 1;
    response.error_code = whole;
    response.topics = &topic;
    response.topics_count = whole == ERROR_NONE ? 1 : 0;
    peer_answer(&fixture->controller, &response);
    assert_int_equal(fixture->done, 1);
    assert_false(fixture->report.committed);
    return fixture->report.answer;
}

static void a_controller_that_decides_may_refuse(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(wish(fixture, ERROR_NONE, ERROR_INELIGIBLE_REPLICA), ISR_REFUSED);
    assert_int_equal(wish(fixture, ERROR_NONE, ERROR_FENCED_LEADER_EPOCH), ISR_REFUSED);
}

/* It may have written the wish down before, and its successor carries that out. */
static void a_deposed_controller_refuses_nothing(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(wish(fixture, ERROR_NONE, ERROR_NOT_CONTROLLER), ISR_UNKNOWN);
    assert_int_equal(wish(fixture, ERROR_NOT_CONTROLLER, ERROR_NONE), ISR_UNKNOWN);
}

static void a_completed_reassignment_is_no_refusal(void **state)
{
    assert_int_equal(wish(*state, ERROR_NONE, ERROR_NEW_LEADER_ELECTED), ISR_UNKNOWN);
}

static void a_proposal_is_not_handed_to_a_closing_connection(void **state)
{
    struct fixture *fixture = *state;
    struct alter_partition_response response;
    struct alter_partition_request request;

    fixture->report = (struct isr_proposal){.done = report_done, .partition = 4};
    alter_partition_sender_add(fixture->reports, &fixture->report);
    world_run(&fixture->world);
    peer_greet(&fixture->controller, &fixture->world, API_ALTER_PARTITION, VERSION);
    alter_partition_request_init(&request);
    assert_true(peer_take(&fixture->controller, &request));
    fixture->second = (struct isr_proposal){.done = second_done, .partition = 5};
    alter_partition_sender_add(fixture->reports, &fixture->second);
    alter_partition_response_init(&response);
    response.error_code = ERROR_NOT_CONTROLLER;
    peer_answer(&fixture->controller, &response);
    assert_int_equal(fixture->done, 1);

    peer_deinit(&fixture->controller);
    world_sleep(&fixture->world, 50 * NS_PER_MS);
    peer_greet(&fixture->controller, &fixture->world, API_ALTER_PARTITION, VERSION);
    alter_partition_request_init(&request);
    assert_true(peer_take(&fixture->controller, &request));
    assert_int_equal(request.topics[0].partitions[0].partition_index, 5);
    stream_end(fixture->controller.stream);
    world_run(&fixture->world);
    assert_int_equal(fixture->done, 2);
}

static void two_proposals_for_a_partition_go_in_separate_requests(void **state)
{
    struct fixture *fixture = *state;
    struct alter_partition_response response;
    struct alter_partition_request request;

    fixture->report = (struct isr_proposal){.done = report_done, .partition = 4, .partition_epoch = 1};
    fixture->second = (struct isr_proposal){.done = second_done, .partition = 4, .partition_epoch = 2};
    alter_partition_sender_add(fixture->reports, &fixture->report);
    alter_partition_sender_add(fixture->reports, &fixture->second);
    world_run(&fixture->world);
    peer_greet(&fixture->controller, &fixture->world, API_ALTER_PARTITION, VERSION);
    for (int32_t epoch = 1; epoch <= 2; epoch++) {
        alter_partition_request_init(&request);
        assert_true(peer_take(&fixture->controller, &request));
        assert_int_equal(request.topics[0].partitions_count, 1);
        assert_int_equal(request.topics[0].partitions[0].partition_epoch, epoch);
        alter_partition_response_init(&response);
        peer_answer(&fixture->controller, &response);
    }
    assert_int_equal(fixture->done, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_controller_that_decides_may_refuse, setup, teardown),
        cmocka_unit_test_setup_teardown(a_deposed_controller_refuses_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(a_completed_reassignment_is_no_refusal, setup, teardown),
        cmocka_unit_test_setup_teardown(a_proposal_is_not_handed_to_a_closing_connection, setup, teardown),
        cmocka_unit_test_setup_teardown(two_proposals_for_a_partition_go_in_separate_requests, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
