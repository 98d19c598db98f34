/* Limits that loops share. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/attributes.h"
#include "common/base/loop_budget.h"

#define LOOPS 64
#define TOTAL 12800
#define EVEN (TOTAL / LOOPS)

static size_t fill(struct loop_loan *loan, size_t used)
{
    while (used < loop_loan_update(loan, used, 0)) {
        used++;
    }
    return used;
}

static void a_lone_loop_gets_a_quarter_and_competitors_even_out(void **state UNUSED)
{
    struct loop_budget budget;
    struct loop_loan loans[LOOPS];
    size_t used[LOOPS];

    loop_budget_init(&budget, TOTAL, LOOPS);
    for (size_t i = 0; i < LOOPS; i++) {
        loans[i] = (struct loop_loan){.budget = &budget};
        used[i] = fill(&loans[i], 0);
    }
    assert_int_equal(used[0], (TOTAL / 4) + (EVEN / 2));
    assert_int_equal(used[LOOPS - 1], EVEN / 2);
    for (int round = 0; round < TOTAL / 2; round++) {
        size_t sum = 0;

        for (size_t i = 0; i < LOOPS; i++) {
            used[i] = fill(&loans[i], used[i] - 1);
            sum += used[i];
        }
        assert_true(sum <= TOTAL);
    }
    for (size_t i = 0; i < LOOPS; i++) {
        assert_in_range(used[i], EVEN - 5, EVEN);
        (void)loop_loan_update(&loans[i], 0, 0);
    }
    assert_int_equal(budget.free, TOTAL / 2);
}

static void use_beyond_the_limit_takes_nothing_from_others(void **state UNUSED)
{
    struct loop_budget budget;
    struct loop_loan loan = {.budget = &budget};

    loop_budget_init(&budget, TOTAL, LOOPS);
    assert_int_equal(loop_loan_update(&loan, SIZE_MAX, 0), (TOTAL / 4) + (EVEN / 2));
    assert_int_equal(budget.free, TOTAL / 4);
}

static void two_loops_keep_their_halves(void **state UNUSED)
{
    struct loop_budget budget;

    loop_budget_init(&budget, TOTAL, 2);
    assert_int_equal(loop_loan_update(&(struct loop_loan){.budget = &budget}, TOTAL, TOTAL / 2), TOTAL / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_loop_gets_a_quarter_and_competitors_even_out),
        cmocka_unit_test(use_beyond_the_limit_takes_nothing_from_others),
        cmocka_unit_test(two_loops_keep_their_halves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
