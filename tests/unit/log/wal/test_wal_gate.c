/* When heavy logs leave the write-ahead log, and when they return. */
#include "common/env/env.h"
#include "storage-node/log/wal/wal_gate.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint64_t now_ns = 100 * NS_PER_SECOND;

/* One write in each millisecond, of which `queued_of_ten` are queued. Returns for how many ms the gate was closed. */
static unsigned run(struct wal_gate *gate, unsigned ms, uint32_t mb_per_s, unsigned queued_of_ten)
{
    unsigned closed = 0;

    for (unsigned i = 0; i < ms; i++) {
        now_ns += NS_PER_MS;
        wal_gate_note(gate, mb_per_s * 1000, i % 10 < queued_of_ten, now_ns);
        closed += gate->closed ? 1 : 0;
    }
    return closed;
}

static void a_flood_closes_the_gate_until_it_ends(void **state)
{
    struct wal_gate gate = {0};

    (void)state;
    assert_int_equal(run(&gate, 1000, 5, 0), 0);
    assert_in_range(run(&gate, 10000, 100, 6), 9600, 9800);
    assert_in_range(run(&gate, 1000, 5, 0), 0, 400);
    assert_false(gate.closed);
}

static void a_short_stall_closes_nothing(void **state)
{
    struct wal_gate gate = {0};

    (void)state;
    for (int i = 0; i < 20; i++) {
        assert_int_equal(run(&gate, 430, 80, 0) + run(&gate, 40, 80, 10), 0);
    }
}

/* In rounds the same load is queued for ever. */
static void a_steady_load_returns_after_a_long_stall(void **state)
{
    struct wal_gate gate = {0};

    (void)state;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(run(&gate, 3000, 80, 0), 0);
        (void)run(&gate, 500, 130, 10);
        assert_true(gate.closed);
        assert_in_range(run(&gate, 1500, 80, 6), 200, 700);
        assert_false(gate.closed);
    }
}

static void a_load_that_has_become_too_much_has_one_trial(void **state)
{
    struct wal_gate gate = {0};

    (void)state;
    (void)run(&gate, 3000, 80, 0);
    assert_in_range(run(&gate, 60000, 50, 6), 57000, 58000);
    assert_true(gate.closed);
}

static void the_pause_of_a_flood_starts_no_trial(void **state)
{
    struct wal_gate gate = {0};

    (void)state;
    (void)run(&gate, 3000, 20, 0);
    (void)run(&gate, 1001, 100, 6);
    now_ns += 500 * NS_PER_MS;
    assert_int_equal(run(&gate, 3000, 100, 6), 3000);
    now_ns += 60 * NS_PER_SECOND;
    assert_int_equal(run(&gate, 3000, 100, 6), 2800);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_closes_the_gate_until_it_ends),
        cmocka_unit_test(a_short_stall_closes_nothing),
        cmocka_unit_test(a_steady_load_returns_after_a_long_stall),
        cmocka_unit_test(a_load_that_has_become_too_much_has_one_trial),
        cmocka_unit_test(the_pause_of_a_flood_starts_no_trial),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
