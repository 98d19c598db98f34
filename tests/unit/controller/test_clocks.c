/* The range of times that the active controller derives from the clocks of the cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/machine/cluster_clocks.h"
#include "tests/unit/fixtures/images.h"

#define TRUE_MS INT64_C(1700000000000)
#define MONTH_MS INT64_C(2592000000)

struct fixture {
    struct image_maker maker;
    struct cluster_clocks clocks;
};

static void begin(struct fixture *fixture, int32_t nodes)
{
    *fixture = (struct fixture){0};
    image_maker_init(&fixture->maker);
    for (int32_t node = 1; node <= nodes; node++) {
        maker_add_broker(&fixture->maker, node, "host", false);
    }
    maker_apply(&fixture->maker);
}

static void end(struct fixture *fixture)
{
    cluster_clocks_deinit(&fixture->clocks);
    image_maker_deinit(&fixture->maker);
}

static struct time_range hear(struct fixture *fixture, int32_t node, int64_t node_ms, int64_t controller_ms)
{
    const struct clock_report report = {.node_id = node, .node_ms = node_ms, .controller_ms = controller_ms};

    return cluster_clocks_compare(&fixture->clocks, fixture->maker.image, &report);
}

static void a_machine_with_the_controller_and_a_node_decides_nothing(void **state)
{
    struct fixture fixture;

    (void)state;
    for (int32_t nodes = 2; nodes <= 6; nodes++) {
        for (int64_t wrong_ms = TRUE_MS - MONTH_MS; wrong_ms <= TRUE_MS + MONTH_MS; wrong_ms += 2 * MONTH_MS) {
            begin(&fixture, nodes);
            assert_int_equal(hear(&fixture, 1, wrong_ms, wrong_ms).earliest_ms, 0);
            for (int32_t node = 2; node <= nodes; node++) {
                const struct time_range range = hear(&fixture, node, TRUE_MS, wrong_ms);

                assert_in_range(TRUE_MS, range.earliest_ms, range.latest_ms);
                assert_true(node < 3 || range.earliest_ms == range.latest_ms);
            }
            end(&fixture);
        }
    }
}

static void three_nodes_outvote_a_controller_that_is_behind(void **state)
{
    struct fixture fixture;

    (void)state;
    begin(&fixture, 3);
    (void)hear(&fixture, 1, TRUE_MS, 0);
    assert_int_equal(hear(&fixture, 2, TRUE_MS, 0).earliest_ms, 0);
    assert_int_equal(hear(&fixture, 3, TRUE_MS, 0).earliest_ms, TRUE_MS);
    end(&fixture);
}

static void a_fenced_nodes_clock_is_forgotten(void **state)
{
    struct fixture fixture;

    (void)state;
    begin(&fixture, 1);
    maker_add_broker(&fixture.maker, 2, "host", true);
    maker_apply(&fixture.maker);
    (void)hear(&fixture, 2, TRUE_MS - MONTH_MS, TRUE_MS);
    assert_int_equal(hear(&fixture, 1, TRUE_MS, TRUE_MS).earliest_ms, TRUE_MS);
    end(&fixture);
}

static void the_last_of_three_nodes_gets_no_range(void **state)
{
    struct fixture fixture;

    (void)state;
    begin(&fixture, 1);
    maker_add_broker(&fixture.maker, 2, "host", true);
    maker_add_broker(&fixture.maker, 3, "host", true);
    maker_apply(&fixture.maker);
    assert_int_equal(hear(&fixture, 1, TRUE_MS + MONTH_MS, TRUE_MS + MONTH_MS).earliest_ms, 0);
    assert_int_equal(hear(&fixture, 1, TRUE_MS - MONTH_MS, TRUE_MS).latest_ms, TRUE_MS);
    end(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_machine_with_the_controller_and_a_node_decides_nothing),
        cmocka_unit_test(three_nodes_outvote_a_controller_that_is_behind),
        cmocka_unit_test(a_fenced_nodes_clock_is_forgotten),
        cmocka_unit_test(the_last_of_three_nodes_gets_no_range),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
