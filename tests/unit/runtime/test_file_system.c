/* Which file systems are synced as a whole, and what follows a failed sync. */
#include "common/runtime/file_system.h"
#include "tests/unit/runtime/world.h"

#include <errno.h>
#include <linux/magic.h>

static int sync_failures; /* so many calls of fdatasync fail; the others succeed, as after an error was reported */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __wrap_fdatasync(int descriptor);

int __wrap_fdatasync(int descriptor)
{
    (void)descriptor;
    errno = EIO;
    return sync_failures-- > 0 ? -1 : 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void only_ext4_and_xfs_since_linux_5_8_are_trusted(void **state)
{
    static const struct {
        const char *release;
        const char *name;
        uint32_t type;
        enum sync_below expected;
    } cases[] = {
        {"6.1.0-18-amd64", "ext4", EXT4_SUPER_MAGIC, SYNC_BELOW_WORKS},
        {"5.8", "xfs", XFS_SUPER_MAGIC, SYNC_BELOW_WORKS},
        {"5.10.0", "xfs", XFS_SUPER_MAGIC, SYNC_BELOW_WORKS},
        {"5.7.19", "ext4", EXT4_SUPER_MAGIC, SYNC_BELOW_HIDES_ERRORS},
        {"4.18.0-553.el8", "xfs", XFS_SUPER_MAGIC, SYNC_BELOW_HIDES_ERRORS},
        {"", "ext4", EXT4_SUPER_MAGIC, SYNC_BELOW_HIDES_ERRORS},
        {"6.1.0", "fuse", FUSE_SUPER_MAGIC, SYNC_BELOW_UNKNOWN},
        {"6.1.0", "overlay", OVERLAYFS_SUPER_MAGIC, SYNC_BELOW_UNKNOWN},
        {"6.1.0", "nfs", NFS_SUPER_MAGIC, SYNC_BELOW_UNKNOWN},
        {"6.1.0", "0xabcd", 0xabcd, SYNC_BELOW_UNKNOWN},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct file_system found = file_system_classify(cases[i].type, cases[i].release);

        assert_string_equal(found.name, cases[i].name);
        assert_int_equal(found.sync_below, cases[i].expected);
    }
}

static void a_directory_of_another_file_system_cannot_be_held(void **state)
{
    const struct world *world = *state;
    struct file *held;

    assert_int_equal(disk_hold(world->env->disk, "/proc", &held), STATUS_UNSUPPORTED);
}

static void a_sync_after_a_failed_one_fails_too(void **state)
{
    const struct world *world = *state;
    struct file *file;

    assert_int_equal(disk_open(world->env->disk, "/dev/null", FILE_WRITE, &file), STATUS_OK);
    assert_int_equal(file_sync(file), STATUS_OK);
    sync_failures = 1;
    assert_int_equal(file_sync(file), STATUS_IO);
    assert_int_equal(file_sync(file), STATUS_IO);
    file_unref(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_ext4_and_xfs_since_linux_5_8_are_trusted),
        cmocka_unit_test_setup_teardown(a_directory_of_another_file_system_cannot_be_held, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_sync_after_a_failed_one_fails_too, world_open, world_close),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
