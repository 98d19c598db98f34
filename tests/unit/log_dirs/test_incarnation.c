/* A loss of records is reported even if the process that found it is killed before it has registered. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/cluster/incarnation.h"
#include "tests/support/memory_disk.h"

struct fixture {
    struct memory_disk disk;
    struct directories *directories;
    struct incarnation incarnation;
    uint8_t starts;
    const struct disk_ops *ops; /* the disk's own */
    bool full;
};

static uint64_t not_random(void *context)
{
    (void)context;
    return UINT64_C(0x1234567812345678);
}

static void open_directories(struct fixture *fixture)
{
    const struct string path = STRING("/a");
    const struct directories_options options = {.disk = &fixture->disk.disk,
                                                .paths = &path,
                                                .count = 1,
                                                .node_id = 7,
                                                .cluster_id = STRING("cluster-one"),
                                                .random = not_random};
    char problem[512];

    assert_int_equal(directories_open(&options, &fixture->directories, problem), STATUS_OK);
}

/* Returns the previous epoch that the process would send. */
static int64_t begin(struct fixture *fixture)
{
    fixture->starts++;
    assert_int_equal(incarnation_begin(&fixture->incarnation, &fixture->disk.disk, fixture->directories,
                                       (struct uuid){{fixture->starts}}),
                     STATUS_OK);
    return fixture->incarnation.registration.previous_epoch;
}

static void crash(struct fixture *fixture, enum memory_crash kind)
{
    directories_close(fixture->directories);
    memory_disk_crash(&fixture->disk, kind);
}

static enum status open_without_space(struct disk *disk, const char *path, unsigned flags, struct file **file)
{
    const struct fixture *fixture = CONTAINER_OF(disk, struct fixture, disk.disk);

    return fixture->full && (flags & FILE_CREATE) != 0 ? STATUS_NO_SPACE : fixture->ops->open(disk, path, flags, file);
}

static void lose_power_and_be_killed(bool disk_is_full)
{
    struct fixture fixture = {0};
    struct disk_ops ops;

    memory_disk_init(&fixture.disk, 1);
    fixture.ops = fixture.disk.disk.ops;
    ops = *fixture.ops;
    ops.open = open_without_space;
    fixture.disk.disk.ops = &ops;
    open_directories(&fixture);
    (void)begin(&fixture);
    assert_int_equal(incarnation_registered(&fixture.incarnation, 40), STATUS_OK);
    crash(&fixture, MEMORY_CRASH_KEEPS); /* the file with the epoch survives this power cut */

    open_directories(&fixture);
    fixture.full = disk_is_full;
    assert_int_equal(begin(&fixture), -1);
    assert_int_equal(fixture.incarnation.pending, !disk_is_full);
    fixture.full = false;
    directories_say_alive(fixture.directories, 0);
    crash(&fixture, MEMORY_CRASH_KILLS);

    open_directories(&fixture);
    assert_int_equal(begin(&fixture), -1);
    directories_close(fixture.directories);
    memory_disk_deinit(&fixture.disk);
}

static void the_epoch_from_before_a_power_cut_is_never_sent(void **state)
{
    (void)state;
    lose_power_and_be_killed(false);
}

static void a_full_disk_does_not_hide_a_power_cut(void **state)
{
    (void)state;
    lose_power_and_be_killed(true);
}

static void an_abandoned_incarnation_is_not_inherited_again(void **state)
{
    struct fixture fixture = {0};

    (void)state;
    memory_disk_init(&fixture.disk, 1);
    for (int start = 1; start <= 3; start++) {
        open_directories(&fixture);
        (void)begin(&fixture);
        assert_int_equal(fixture.incarnation.inherited, start == 2);
        assert_true(uuid_equal(fixture.incarnation.registration.incarnation_id, (struct uuid){{start == 3 ? 3 : 1}}));
        if (fixture.incarnation.inherited) {
            assert_int_equal(incarnation_abandon(&fixture.incarnation), STATUS_OK);
        }
        directories_say_alive(fixture.directories, 0);
        crash(&fixture, MEMORY_CRASH_KILLS);
    }
    memory_disk_deinit(&fixture.disk);
}

/* The second start is also what a copy from during the first one looks like. */
static void a_directory_that_never_registered_has_an_epoch_to_compare(void **state)
{
    struct fixture fixture = {0};

    (void)state;
    memory_disk_init(&fixture.disk, 1);
    for (int start = 1; start <= 2; start++) {
        open_directories(&fixture);
        assert_int_equal(begin(&fixture), -1);
        directories_say_alive(fixture.directories, 0);
        crash(&fixture, MEMORY_CRASH_KILLS);
    }
    assert_true(fixture.incarnation.inherited);
    assert_int_equal(fixture.incarnation.directory_epochs[0], 0);
    memory_disk_deinit(&fixture.disk);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_epoch_from_before_a_power_cut_is_never_sent),
        cmocka_unit_test(a_full_disk_does_not_hide_a_power_cut),
        cmocka_unit_test(an_abandoned_incarnation_is_not_inherited_again),
        cmocka_unit_test(a_directory_that_never_registered_has_an_epoch_to_compare),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
