/* How the partitions that a node leads are spread over its loops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/server/shard/shard.h"

#define LOOPS_MAX 16

/* The most leaders on one loop of any node, if each node leads every `nodes`th partition. */
static uint32_t busiest_loop(uint32_t loops, int32_t nodes, int32_t partitions)
{
    static struct shard shard;
    uint32_t most = 0;

    shard.count = loops;
    for (int32_t node = 0; node < nodes; node++) {
        uint32_t counts[LOOPS_MAX] = {0};

        for (int32_t partition = node; partition < partitions; partition += nodes) {
            const uint32_t count = ++counts[shard_of(&shard, (struct uuid){{7, (uint8_t)nodes}}, partition)];

            most = count > most ? count : most;
        }
    }
    return most;
}

static void leaders_reach_all_loops_with_any_number_of_nodes(void **state)
{
    const uint32_t even = 48;

    (void)state;
    for (uint32_t loops = 1; loops <= LOOPS_MAX; loops++) {
        for (int32_t nodes = 1; nodes <= 12; nodes++) {
            assert_in_range(busiest_loop(loops, nodes, nodes * (int32_t)(loops * even)), even, even * 7 / 4);
        }
    }
    assert_int_equal(busiest_loop(4, 4, 48), 3);
}

static void small_topics_are_spread_exactly_on_one_and_three_nodes(void **state)
{
    (void)state;
    for (uint32_t loops = 1; loops <= LOOPS_MAX; loops *= 2) {
        assert_int_equal(busiest_loop(loops, 1, (int32_t)loops), 1);
        assert_int_equal(busiest_loop(loops, 3, 3 * (int32_t)loops), 1);
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(leaders_reach_all_loops_with_any_number_of_nodes),
        cmocka_unit_test(small_topics_are_spread_exactly_on_one_and_three_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
