/* The end of a takeover, in which a follower keeps records that its leader lacks. */
#include "tests/unit/fetcher/scripted_leader.h"

#include "common/wire/error.h"

static const struct fetch_request_topics_partitions *last_fetch(void)
{
    while (take()) {
    }
    return named();
}

static void a_takeover_ends_when_the_leader_has_deleted_the_tail(void **state)
{
    struct fixture *fixture = *state;

    tell_five();
    follow_under(OTHER_ID, EPOCH + 2);
    greet();
    tell(&(struct told){.diverging_epoch = EPOCH - 2, .diverging_end = 2, .damaged = true});
    world_sleep(&fixture->world, 100 * NS_PER_MS);
    assert_int_equal(last_fetch()->fetch_offset, 5);
    assert_int_equal(named()->matched_offset, 2);
    tell(&(struct told){.error = ERROR_OFFSET_OUT_OF_RANGE, .log_start = 102});
    assert_int_equal(last_fetch()->fetch_offset, 102);
    assert_int_equal(named()->matched_offset, -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_takeover_ends_when_the_leader_has_deleted_the_tail, setup_follower,
                                        teardown_follower),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
