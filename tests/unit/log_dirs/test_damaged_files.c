/* Every flipped bit and every shortening of the small files of a log directory. */
#include "tests/unit/log_dirs/fixture.h"

#include "storage-node/cluster/incarnation.h"
#include "storage-node/log_dirs/identity_copy.h"
#include "tests/support/fault_disk.h"

#include <limits.h>

#define META "/a/meta.properties"
#define EPOCH 123
#define LOG_START 20
#define HIGH_WATERMARK 40
#define RECOVERY_POINT 60

static void put(struct fixture *fixture, const char *path, struct bytes contents)
{
    assert_int_equal(disk_replace_file(&fixture->disk.disk, path, contents), STATUS_OK);
}

/* Opens the directories with each damaged version of the file, and restores it at the end. */
static void sweep(struct fixture *fixture, const char *path, void (*check)(struct fixture *fixture))
{
    const struct buffer *stored = memory_disk_contents(&fixture->disk, path);
    struct buffer file = {0};

    buffer_append(&file, stored->data, stored->size);
    for (size_t at = 0; at < file.size; at++) {
        for (unsigned bit = 0; bit <= CHAR_BIT; bit++) {
            file.data[at] ^= (uint8_t)(1U << bit);
            put(fixture, path, bytes_of(file.data, bit < CHAR_BIT ? file.size : at));
            file.data[at] ^= (uint8_t)(1U << bit);
            must_open(fixture);
            check(fixture);
            close_all(fixture);
        }
    }
    put(fixture, path, buffer_bytes(&file));
    buffer_deinit(&file);
}

static void format(struct fixture *fixture)
{
    make_partition(fixture, "/a/t-0");
    write_file(fixture, META, "version=1\ncluster.id=cluster-one\nnode.id=7\ndirectory.id=" ID_2 "\n");
    fixture->options.cluster_id = STRING_NULL;
    must_open(fixture);
    close_all(fixture);
}

static void check_identity(struct fixture *fixture)
{
    struct log_directory_meta meta;

    assert_int_equal(log_directory_meta_read(&fixture->disk.disk, "/a", &meta), STATUS_OK);
    assert_string_equal(meta.cluster_id, "cluster-one");
    assert_int_equal(meta.node_id, fixture->options.node_id);
    assert_true(uuid_equal(meta.directory_id, (struct uuid){{2}}));
    assert_true(uuid_equal(directories_id(fixture->directories, 0), meta.directory_id));
}

static void meta_properties_repairs_itself(void **state)
{
    struct fixture *fixture = *state;

    format(fixture);
    sweep(fixture, META, check_identity);
    sweep(fixture, "/a/.millrace_identity", check_identity);
    write_file(fixture, META, "version=1\ncluster.id=clu\\ter-one\nnode.id=7\ndirectory.id=" ID_2 "\n");
    must_open(fixture);
    check_identity(fixture);
    close_all(fixture);
    assert_int_equal(disk_remove(&fixture->disk.disk, META), STATUS_OK);
    must_open(fixture);
    check_identity(fixture);
}

/* `rm -r *` leaves the hidden files. */
static void an_emptied_directory_is_a_new_one(void **state)
{
    struct fixture *fixture = *state;

    must_open(fixture);
    const struct uuid id = directories_id(fixture->directories, 0);

    close_all(fixture);
    write_file(fixture, "/a/.millrace_history", "1\n");
    write_file(fixture, "/a/.kafka_cleanshutdown", "{}");
    write_file(fixture, "/a/.keep", "the operator's");
    write_file(fixture, "/a/.millrace_journal-0", "named like a partition");
    assert_int_equal(disk_remove(&fixture->disk.disk, META), STATUS_OK);
    must_open(fixture);
    assert_false(uuid_equal(directories_id(fixture->directories, 0), id));
    assert_null(memory_disk_contents(&fixture->disk, "/a/.millrace_history"));
    assert_null(memory_disk_contents(&fixture->disk, "/a/.kafka_cleanshutdown"));
    assert_non_null(memory_disk_contents(&fixture->disk, "/a/.keep"));
}

static void without_a_copy_the_message_names_the_repair(void **state)
{
    struct fixture *fixture = *state;

    make_partition(fixture, "/a/t-0");
    write_file(fixture, META, "versi");
    assert_refused(fixture, STATUS_CORRUPT, "run: rm " META);
    assert_int_equal(disk_remove(&fixture->disk.disk, META), STATUS_OK);
    must_open(fixture);
    assert_true(place_of(fixture, "t", 0).exists);
}

static void check_offsets(struct fixture *fixture)
{
    const struct directory_place place = place_of(fixture, "t", 0);

    assert_in_range(place.log_start_offset, 0, LOG_START);
    assert_in_range(place.high_watermark, 0, HIGH_WATERMARK);
    assert_in_range(place.recovery_point, 0, RECOVERY_POINT);
}

static void no_checkpointed_offset_rises(void **state)
{
    static const char *const paths[] = {"/a/" CHECKPOINT_LOG_START, "/a/" CHECKPOINT_HIGH_WATERMARK,
                                        "/a/" CHECKPOINT_RECOVERY_POINT, "/a/" CHECKPOINT_CHECKED_WATERMARK,
                                        "/a/" CHECKPOINT_OWNERS};
    struct fixture *fixture = *state;

    format(fixture);
    write_file(fixture, paths[0], "0\n1\nt 0 20\n");
    write_file(fixture, paths[1], "0\n1\nt 0 40\n");
    write_file(fixture, paths[2], "0\n1\nt 0 60\n");
    write_owners(fixture, "/a/", "t 0 " ID_1 " 40 20\n");
    assert_int_equal(disk_rename(&fixture->disk.disk, paths[4], paths[3]), STATUS_OK);
    write_owners(fixture, "/a/", "t 0 " ID_1 " 60 20\n");
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        sweep(fixture, paths[i], check_offsets);
    }
    must_open(fixture);
    assert_int_equal(place_of(fixture, "t", 0).high_watermark, HIGH_WATERMARK);
}

static void the_epoch_survives_a_power_cut_and_is_never_read_in_part(void **state)
{
    struct fixture *fixture = *state;
    struct disk *disk = &fixture->disk.disk;
    struct incarnation incarnation;

    must_open(fixture);
    assert_int_equal(incarnation_begin(&incarnation, disk, fixture->directories, (struct uuid){{1}}), STATUS_OK);
    assert_int_equal(incarnation_registered(&incarnation, EPOCH), STATUS_OK);
    close_all(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    write_file(fixture, "/a/.millrace_epoch", "12");
    must_open(fixture);
    assert_int_equal(incarnation_begin(&incarnation, disk, fixture->directories, (struct uuid){{2}}), STATUS_OK);
    assert_int_equal(incarnation.directory_epochs[0], -1);
    assert_int_equal(incarnation.directory_epochs[1], EPOCH);
}

/* A directory in the place of the temporary file lets every replacement of the copy fail. */
static void a_failed_read_does_not_cost_the_copy(void **state)
{
    struct fixture *fixture = *state;
    struct log_directory_meta meta;
    struct fault_disk faulty = {.failed = true};
    struct uuid id;

    format(fixture);
    make_partition(fixture, "/a/.millrace_identity.tmp");
    assert_int_equal(log_directory_meta_read(&fixture->disk.disk, "/a", &meta), STATUS_OK);
    for (uint64_t call = 1; faulty.failed; call++) {
        fault_disk_init(&faulty, &fixture->disk.disk);
        faulty.fail_at = call;
        assert_int_equal(identity_store(&faulty.disk, "/a", &meta), STATUS_OK);
        assert_true(identity_recall_id(&fixture->disk.disk, "/a", meta.node_id, &id));
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(meta_properties_repairs_itself, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failed_read_does_not_cost_the_copy, setup, teardown),
        cmocka_unit_test_setup_teardown(an_emptied_directory_is_a_new_one, setup, teardown),
        cmocka_unit_test_setup_teardown(without_a_copy_the_message_names_the_repair, setup, teardown),
        cmocka_unit_test_setup_teardown(no_checkpointed_offset_rises, setup, teardown),
        cmocka_unit_test_setup_teardown(the_epoch_survives_a_power_cut_and_is_never_read_in_part, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
