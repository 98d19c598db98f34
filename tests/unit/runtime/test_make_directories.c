/* Two processes create the same directories at once, as a controller and a node do on a new volume. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/env/disk.h"

static enum status make_directory(struct disk *disk, const char *path)
{
    (void)disk;
    check_expected(path);
    return (enum status)mock();
}

static enum status sync_directory(struct disk *disk, const char *path)
{
    (void)disk;
    check_expected(path);
    return STATUS_OK;
}

static void expect_make(const char *name, enum status result)
{
    expect_string(make_directory, path, name);
    will_return(make_directory, result);
}

static void a_directory_that_another_process_creates_first_is_used(void **state)
{
    static const struct disk_ops ops = {.make_directory = make_directory, .sync_directory = sync_directory};
    struct disk disk = {&ops};

    (void)state;
    expect_make("/kafka/data", STATUS_NOT_FOUND);
    expect_make("/kafka", STATUS_EXISTS);
    expect_make("/kafka/data", STATUS_EXISTS);
    expect_string(sync_directory, path, "/kafka");
    assert_int_equal(disk_make_directories(&disk, "/kafka/data"), STATUS_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_directory_that_another_process_creates_first_is_used)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
