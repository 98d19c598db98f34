/* The mark that exposes a copy of a controller's directory, in a temporary directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/runtime/file_system.h"
#include "common/runtime/runtime.h"
#include "controller/store/birthmark.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static char directory[64];
static char mark_path[128];
static struct birthmark mark;
static uint64_t chosen_ns;

static uint64_t chosen_birth(struct disk *disk, const char *path)
{
    (void)disk;
    (void)path;
    return chosen_ns;
}

static int set_up(void **state)
{
    (void)state;
    (void)snprintf(directory, sizeof(directory), "/tmp/millrace-birthmark-XXXXXX");
    assert_non_null(mkdtemp(directory));
    (void)snprintf(mark_path, sizeof(mark_path), "%s/.birthmark", directory);
    mark = (struct birthmark){runtime_disk_create(), directory, chosen_birth};
    chosen_ns = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    runtime_disk_destroy(mark.disk);
    return remove(mark_path) != 0 || remove(directory) != 0;
}

static void writing_the_mark_keeps_its_real_birth_time(void **state)
{
    (void)state;
    mark.birth_ns = file_system_birth_ns;
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
    birthmark_renew(&mark);
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
}

static void only_a_known_birth_time_proves_a_copy(void **state)
{
    (void)state;
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
    chosen_ns = 1; /* a later kernel tells it */
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
    chosen_ns = 0;
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_COPIED);
    birthmark_renew(&mark);
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
}

static void a_damaged_mark_is_renewed(void **state)
{
    static const char damage[] = "any other bytes than the right ones";

    (void)state;
    for (size_t size = 0; size < sizeof(damage); size++) {
        assert_int_equal(
            disk_write_file(mark.disk, mark_path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, bytes_of(damage, size)),
            STATUS_OK);
        chosen_ns = 1;
        assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
        chosen_ns = 2;
        assert_int_equal(birthmark_check(&mark), BIRTHMARK_COPIED);
    }
}

static void a_mark_without_the_mount_still_proves_a_copy(void **state)
{
    (void)state;
    chosen_ns = 1;
    birthmark_renew(&mark);
    assert_int_equal(truncate(mark_path, 16), 0);
    chosen_ns = 2;
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_COPIED);
    chosen_ns = 1;
    assert_int_equal(birthmark_check(&mark), BIRTHMARK_ORIGINAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(writing_the_mark_keeps_its_real_birth_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_a_known_birth_time_proves_a_copy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_damaged_mark_is_renewed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_mark_without_the_mount_still_proves_a_copy, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
