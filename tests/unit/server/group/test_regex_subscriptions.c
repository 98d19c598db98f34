/* A subscription by pattern follows the topics that are created and deleted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/unit/server/box.h"

#define GROUPS 1
#define FIRST 2
#define SECOND 3
#define UNRELATED 4
#define OTHER_NODE 7
/* Longer than the pauses between two matches and between two assignments. */
#define PAUSE_NS (2 * NS_PER_SECOND)

struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct arena arena;
    int32_t epoch;
    int32_t assigned_topics;
};

/* `pattern` is null if the subscription stays as it is. */
static int16_t heartbeat(struct fixture *fixture, struct string pattern)
{
    struct consumer_group_heartbeat_response response;
    struct consumer_group_heartbeat_request request;

    consumer_group_heartbeat_request_init(&request);
    request.group_id = STRING("g");
    request.member_id = STRING("m");
    request.member_epoch = fixture->epoch;
    request.subscribed_topic_regex = pattern;
    if (fixture->epoch == MEMBER_EPOCH_JOIN) {
        request.rebalance_timeout_ms = 1000;
        request.topic_partitions_count = 0;
    }
    box_ask(&fixture->box, fixture->stream, API_CONSUMER_GROUP_HEARTBEAT, 1, &request, &fixture->arena, &response);
    if (response.error_code == ERROR_NONE) {
        fixture->epoch = response.member_epoch;
    }
    if (response.assignment != NULL) {
        fixture->assigned_topics = response.assignment->topic_partitions_count;
    }
    return response.error_code;
}

static void assert_assigned_after_pause(struct fixture *fixture, int32_t topics)
{
    world_sleep(&fixture->box.world, PAUSE_NS);
    assert_int_equal(heartbeat(fixture, STRING_NULL), ERROR_NONE);
    assert_int_equal(fixture->assigned_topics, topics);
}

/* The group has one member, whose pattern matches one topic. */
static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    struct box *box = &fixture->box;

    *state = fixture;
    box_init(box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&box->maker, BOX_NODE, "one", false);
    maker_add_topic(&box->maker, GROUP_TOPIC, GROUPS, 1, BOX_NODE);
    maker_add_topic(&box->maker, "orders-1", FIRST, 1, OTHER_NODE);
    maker_add_topic(&box->maker, "unrelated", UNRELATED, 1, OTHER_NODE);
    box_apply(box);
    fixture->stream = box_connect(box, 0);
    assert_int_equal(heartbeat(fixture, STRING("orders-.*")), ERROR_NONE);
    assert_assigned_after_pause(fixture, 1);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    box_deinit(&fixture->box);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static void a_new_topic_is_found_although_the_number_of_topics_is_the_same(void **state)
{
    struct fixture *fixture = *state;

    maker_remove_topic(&fixture->box.maker, UNRELATED);
    maker_add_topic(&fixture->box.maker, "orders-2", SECOND, 1, OTHER_NODE);
    box_tell(&fixture->box);
    assert_assigned_after_pause(fixture, 2);
}

static void a_new_topic_is_found_after_a_refused_heartbeat(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->box.maker, "orders-2", SECOND, 1, OTHER_NODE);
    box_tell(&fixture->box);
    world_sleep(&fixture->box.world, PAUSE_NS);
    assert_int_equal(heartbeat(fixture, STRING("(")), ERROR_INVALID_REGULAR_EXPRESSION);
    assert_assigned_after_pause(fixture, 2);
}

static void other_metadata_changes_need_no_worker(void **state)
{
    struct fixture *fixture = *state;

    maker_add_broker(&fixture->box.maker, OTHER_NODE, "other", false);
    box_tell(&fixture->box);
    fixture->box.world.hold_jobs = true;
    assert_assigned_after_pause(fixture, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_new_topic_is_found_although_the_number_of_topics_is_the_same),
        TEST(a_new_topic_is_found_after_a_refused_heartbeat),
        TEST(other_metadata_changes_need_no_worker),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
