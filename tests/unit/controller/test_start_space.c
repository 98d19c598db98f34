/* A controller's start on a disk that has become full. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/start_space.h"
#include "tests/support/memory_disk.h"

static uint64_t usable_mib;

static enum status report_space(struct disk *disk, const char *path, struct disk_space *space)
{
    (void)disk;
    (void)path;
    *space = (struct disk_space){.total = UINT64_C(1) << 30, .usable = usable_mib << 20};
    return STATUS_OK;
}

static bool starts_with(struct memory_disk *disk, uint64_t mib)
{
    struct config_problem problem;

    usable_mib = mib;
    return start_space_provide(&disk->disk, "/data", &problem) == STATUS_OK;
}

static void the_reserve_lasts_for_four_starts_and_returns(void **state)
{
    struct memory_disk disk;
    struct disk_ops ops;

    (void)state;
    memory_disk_init(&disk, 1);
    ops = *disk.disk.ops;
    ops.space = report_space;
    disk.disk.ops = &ops;
    assert_int_equal(disk_make_directories(&disk.disk, "/data"), STATUS_OK);
    assert_true(starts_with(&disk, 64));
    assert_false(starts_with(&disk, 63));
    for (int round = 0; round < 2; round++) {
        assert_true(starts_with(&disk, 500));
        assert_true(starts_with(&disk, 30));
        for (int start = 0; start < 4; start++) {
            assert_true(starts_with(&disk, 0));
        }
        assert_false(starts_with(&disk, 0));
    }
    memory_disk_deinit(&disk);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {cmocka_unit_test(the_reserve_lasts_for_four_starts_and_returns)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
