/* Histories: the rules that compare them, their announcement, and when empty controllers elect a first leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "controller/quorum/history.h"
#include "tests/unit/quorum/bench.h"
#include "tests/unit/quorum/world.h"

#define LONG_NS (20 * NS_PER_SECOND)
#define STEP_NS (100 * NS_PER_MS)

static struct history history_of(enum history_stage stage, uint64_t seed, bool first_command)
{
    return (struct history){stage, quorum_history_id(seed << 2, first_command)};
}

static void different_ids_conflict_once_both_are_committed(void **state)
{
    const struct history own = history_of(HISTORY_COMMITTED, 1, true);
    const struct history uncommitted = history_of(HISTORY_USED, 2, true);

    (void)state;
    assert_false(history_conflicts(own, own));
    assert_true(history_conflicts(own, history_of(HISTORY_COMMITTED, 2, true)));
    /* A deposed first leader has such a log. It follows, and is not followed. */
    assert_false(history_conflicts(own, uncommitted));
    assert_true(history_may_follow(uncommitted, own));
    assert_false(history_may_follow(own, uncommitted));
    assert_false(history_may_follow(own, (struct history){HISTORY_BEGUN, 0}));
    /* A restarted controller may have the id without knowing that it is committed. */
    assert_true(history_may_follow(own, history_of(HISTORY_USED, 1, true)));
}

static void a_log_of_an_earlier_release_follows_only_an_upgraded_history(void **state)
{
    const struct history earlier = {HISTORY_USED, 0};
    const struct history upgraded = history_of(HISTORY_COMMITTED, 1, false);
    const struct history second = history_of(HISTORY_COMMITTED, 2, true);

    (void)state;
    assert_false(history_conflicts(earlier, upgraded));
    assert_true(history_may_follow(earlier, upgraded));
    assert_true(history_conflicts(earlier, second));
    assert_true(history_conflicts(second, history_of(HISTORY_USED, 1, false)));
    assert_false(history_conflicts((struct history){HISTORY_BEGUN, 0}, second));
}

/* The core gets the announcement here, as it does in the releases that know none. */
static void an_announcement_is_a_frame_that_the_core_ignores(void **state)
{
    const struct history_announcement sent = {{HISTORY_COMMITTED, quorum_history_id(UINT64_MAX, true)}, true};
    const struct edge_message message = history_announcement_encode(sent, 0);
    struct history_announcement received;
    struct bench bench;

    (void)state;
    assert_true(history_announcement_decode(&message, &received));
    assert_true(received.history.id == sent.history.id && received.history.stage == sent.history.stage &&
                received.unlisted);
    bench_init(&bench, 0, EDGE_RULES_ALL, 1, 0, 0);
    assert_true(bench_deliver(&bench, 1, message));
    assert_true(bench.sent_count == 0 && bench.ticket == 0 && !bench.contradicted && bench.fatal == NULL);
    bench_deinit(&bench);
}

static struct world *world_create(uint64_t seed, int nodes)
{
    struct world *world = memory_alloc_zero(1, sizeof(*world));

    world_init(world, seed, nodes);
    return world;
}

static void world_destroy(struct world *world)
{
    assert_string_equal(world->violation, "");
    world_deinit(world);
    memory_free(world);
}

static uint64_t election_timeout_ns(const struct world *world)
{
    return world->options.election_timeout_ms * NS_PER_MS;
}

static void a_first_start_waits_only_if_a_voter_is_missing(void **state)
{
    (void)state;
    for (int started = 2; started <= 3; started++) {
        struct world *world = world_create(1, 3);

        for (int i = 0; i < started; i++) {
            assert_true(world_start(world, i));
        }
        world_run(world, (started == 3 ? 1 : 2) * election_timeout_ns(world));
        assert_int_equal(world_leader(world) >= 0, started == 3);
        world_run(world, LONG_NS);
        assert_true(world_leader(world) >= 0);
        world_destroy(world);
    }
}

/* Node 0 survives with a command in its log; the others are down, with empty disks. */
static struct world *lose_all_other_disks(uint64_t seed, int nodes)
{
    struct world *world = world_create(seed, nodes);

    world_start_all(world);
    world_run(world, LONG_NS);
    world_propose(world, world_leader(world), 1);
    world_run(world, STEP_NS);
    for (int i = 1; i < nodes; i++) {
        world_crash(world, i, MEMORY_CRASH_LOSES);
        world_replace_disk(world, i);
    }
    world_run(world, LONG_NS);
    world->elections = 0;
    return world;
}

static void empty_controllers_that_have_met_a_survivor_elect_nobody(void **state)
{
    (void)state;
    for (int nodes = 3; nodes <= WORLD_NODES_MAX; nodes++) {
        struct world *world = lose_all_other_disks((uint64_t)nodes, nodes);

        world_start_all(world);
        world_run(world, LONG_NS);
        assert_int_equal(quorum_find_trouble(world->nodes[1].quorum).survivor_id, 0);
        world_crash(world, 0, MEMORY_CRASH_KEEPS);
        world_run(world, LONG_NS);
        assert_int_equal(world->elections, 0);

        /* The operator gives the metadata up. */
        world_replace_disk(world, 0);
        memset(world->history, 0, world->history_capacity * sizeof(*world->history));
        memset(world->leaders, 0, world->leaders_capacity * sizeof(*world->leaders));
        world_start_all(world);
        world_run(world, LONG_NS);
        assert_true(world_leader(world) >= 0);
        world_destroy(world);
    }
}

/* Node 1 has waited long enough and never hears from the survivor. */
static void one_empty_controller_that_reaches_the_survivor_is_enough(void **state)
{
    struct world *world = lose_all_other_disks(1, 3);

    (void)state;
    world->cut[0][1] = world->cut[1][0] = true;
    assert_true(world_start(world, 1));
    world_run(world, LONG_NS);
    assert_true(world_start(world, 2));
    world_run(world, LONG_NS);
    assert_int_equal(world->elections, 0);
    world_destroy(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(different_ids_conflict_once_both_are_committed),
        cmocka_unit_test(a_log_of_an_earlier_release_follows_only_an_upgraded_history),
        cmocka_unit_test(an_announcement_is_a_frame_that_the_core_ignores),
        cmocka_unit_test(a_first_start_waits_only_if_a_voter_is_missing),
        cmocka_unit_test(empty_controllers_that_have_met_a_survivor_elect_nobody),
        cmocka_unit_test(one_empty_controller_that_reaches_the_survivor_is_enough),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
