/* Records that leave the page cache between their acquisition and their delivery. */
#include "tests/unit/log/world.h"

#include "storage-node/server/share/share_read.h"

static void an_evicted_slice_is_verified(void **state)
{
    struct world *world = *state;
    struct log_slice slice;
    struct buffer scratch;

    buffer_init(&scratch);
    world->config = world_config(1 << 20);
    world_open(world, false);
    world_fill(world, 3, 100);
    assert_int_equal(partition_log_read(world->log, 0, INT64_MAX, 1 << 20, true, &slice), STATUS_OK);
    world->memory.cold = true;
    assert_true(share_slice_warm(&slice, &scratch));
    assert_false(file_take_suspicion(slice.file));

    memory_disk_contents(&world->memory, WORLD_DIRECTORY "/00000000000000000000.log")->data[slice.size - 1] ^= 1;
    assert_false(share_slice_warm(&slice, &scratch));
    assert_true(file_take_suspicion(slice.file));
    file_unref(slice.file);
    buffer_deinit(&scratch);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_evicted_slice_is_verified, world_setup, world_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
