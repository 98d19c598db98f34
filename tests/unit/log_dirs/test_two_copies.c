/* A move has left a partition in two log directories: which copy a start takes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/batch/record_batch.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/log/partition_log.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/log_dirs/partition_paths.h"
#include "tests/support/memory_disk.h"
#include "tests/unit/fixtures/batches.h"

#define FIRST_SEGMENT "/t-0/00000000000000000000.log"

struct fixture {
    struct memory_disk disk;
    struct prng prng;
    struct arena arena;
    struct directories *directories;
    struct string paths[2];
    struct directories_options options;
    char problem[512];
};

static uint64_t next_random(void *context)
{
    return prng_next(context);
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    memory_disk_init(&fixture->disk, 1);
    prng_init(&fixture->prng, 4);
    arena_init(&fixture->arena, 1 << 20);
    fixture->paths[0] = STRING("/a");
    fixture->paths[1] = STRING("/b/data");
    fixture->options = (struct directories_options){.disk = &fixture->disk.disk,
                                                    .paths = fixture->paths,
                                                    .count = 2,
                                                    .node_id = 7,
                                                    .cluster_id = STRING("cluster-one"),
                                                    .random = next_random,
                                                    .random_context = &fixture->prng};
    *state = fixture;
    return 0;
}

static void close_all(struct fixture *fixture)
{
    if (fixture->directories != NULL) {
        directories_close(fixture->directories);
        fixture->directories = NULL;
    }
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    close_all(fixture);
    arena_deinit(&fixture->arena);
    memory_disk_deinit(&fixture->disk);
    memory_free(fixture);
    return 0;
}

static void must_open(struct fixture *fixture)
{
    const enum status status = directories_open(&fixture->options, &fixture->directories, fixture->problem);

    if (status != STATUS_OK) {
        fail_msg("%s", fixture->problem);
    }
}

static void make_partition(struct fixture *fixture, const char *path)
{
    assert_int_equal(disk_make_directories(&fixture->disk.disk, path), STATUS_OK);
}

static void write_file(struct fixture *fixture, const char *path, const char *text)
{
    assert_int_equal(disk_replace_file(&fixture->disk.disk, path, bytes_of(text, strlen(text))), STATUS_OK);
}

static uint16_t place_partition(struct fixture *fixture, struct uuid assigned)
{
    struct directory_place place;

    assert_true(
        directories_place(fixture->directories, &fixture->arena, (struct uuid){{1}}, STRING("t"), 0, assigned, &place));
    return place.directory;
}

static bool is_there(struct fixture *fixture, const char *path)
{
    uint64_t size;

    return disk_file_size(&fixture->disk.disk, path, &size) == STATUS_OK;
}

/* Leaves a copy of t-0 in both log directories, and returns the id of the first, from which it has moved. */
static struct uuid move_without_retiring(struct fixture *fixture)
{
    struct uuid source;

    must_open(fixture);
    source = directories_id(fixture->directories, 0);
    close_all(fixture);
    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/b/data/t-0");
    write_file(fixture, "/b/data/t-0/" LOG_MOVED_NAME, "\n");
    return source;
}

/* Starts without the first log directory, and recovers t-0, which removes its marker. */
static void run_without_source(struct fixture *fixture, struct uuid assigned)
{
    const struct partition_log_options options = {
        .directory = "/b/data/t-0",
        .topic = STRING("t"),
        .config = {.segment_bytes = 1 << 20, .segment_index_bytes = 1 << 16, .index_interval_bytes = 4096}};
    struct partition_log *log;

    fixture->paths[0] = STRING("/unmounted");
    must_open(fixture);
    assert_int_equal(place_partition(fixture, assigned), 1);
    assert_int_equal(partition_log_open(&fixture->disk.disk, &options, &log), STATUS_OK);
    partition_log_close(log);
    assert_false(is_there(fixture, "/b/data/t-0/" LOG_MOVED_NAME));
    close_all(fixture);
    fixture->paths[0] = STRING("/a");
}

static void a_move_outlasts_a_start_without_its_source(void **state)
{
    struct fixture *fixture = *state;

    run_without_source(fixture, move_without_retiring(fixture));
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 1);
}

/* The source has the marker of an earlier move, whose removal failed or was never synced. */
static void an_old_marker_does_not_outweigh_a_later_move(void **state)
{
    struct fixture *fixture = *state;

    obsolete_copy_note(&fixture->disk.disk, "/b/data", move_without_retiring(fixture), "t-0");
    write_file(fixture, "/a/t-0/" LOG_MOVED_NAME, "\n");
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 1);
}

static void an_old_marker_does_not_outweigh_a_recovered_move(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid source = move_without_retiring(fixture);

    write_file(fixture, "/a/t-0/" LOG_MOVED_NAME, "\n");
    run_without_source(fixture, source);
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 1);
}

static void a_note_ends_with_the_copy_that_it_is_about(void **state)
{
    struct fixture *fixture = *state;

    obsolete_copy_note(&fixture->disk.disk, "/b/data", move_without_retiring(fixture), "t-0");
    must_open(fixture);
    close_all(fixture);
    assert_int_equal(disk_remove(&fixture->disk.disk, "/b/data/t-0/" LOG_MOVED_NAME), STATUS_OK);
    assert_int_equal(disk_make_directory(&fixture->disk.disk, "/a/t-0"), STATUS_OK);
    write_file(fixture, "/a" FIRST_SEGMENT, "one");
    write_file(fixture, "/b/data" FIRST_SEGMENT, "another");
    assert_int_equal(directories_open(&fixture->options, &fixture->directories, fixture->problem), STATUS_INVALID);
}

/* The partition has moved to /b/data, whose note about /a stayed, and then back. */
static void an_old_note_does_not_outweigh_a_later_move(void **state)
{
    struct fixture *fixture = *state;
    int64_t now_ms = 1000;

    fixture->disk.wall_ms = &now_ms;
    obsolete_copy_note(&fixture->disk.disk, "/b/data", move_without_retiring(fixture), "t-0");
    assert_int_equal(disk_remove(&fixture->disk.disk, "/b/data/t-0/" LOG_MOVED_NAME), STATUS_OK);
    now_ms = 2000;
    write_file(fixture, "/a/t-0/" LOG_MOVED_NAME, "\n");
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 0);
    fixture->disk.wall_ms = NULL;
}

/* The move was interrupted, and the node then ran without the target's disk. */
static void a_source_that_has_grown_outweighs_the_marker(void **state)
{
    struct fixture *fixture = *state;

    (void)move_without_retiring(fixture);
    write_file(fixture, "/b/data" FIRST_SEGMENT, "copied");
    write_file(fixture, "/a" FIRST_SEGMENT, "copied, then appended");
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 0);
    assert_true(is_there(fixture, "/a" FIRST_SEGMENT));
    assert_false(is_there(fixture, "/b/data" FIRST_SEGMENT));
}

static void a_source_that_has_rolled_outweighs_the_marker(void **state)
{
    struct fixture *fixture = *state;

    (void)move_without_retiring(fixture);
    write_file(fixture, "/b/data" FIRST_SEGMENT, "copied");
    write_file(fixture, "/a/t-0/00000000000000000007.log", "new");
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 0);
}

static void zero_padding_in_the_source_is_no_growth(void **state)
{
    static const char padded[200] = "copied";
    struct fixture *fixture = *state;

    (void)move_without_retiring(fixture);
    write_file(fixture, "/b/data" FIRST_SEGMENT, "copied");
    assert_int_equal(disk_replace_file(&fixture->disk.disk, "/a" FIRST_SEGMENT, bytes_of(padded, sizeof(padded))),
                     STATUS_OK);
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 1);
    assert_false(is_there(fixture, "/a" FIRST_SEGMENT));
}

static void a_directory_without_a_segment_yields(void **state)
{
    struct fixture *fixture = *state;
    static const char *const SEGMENTS[] = {"/a" FIRST_SEGMENT, "/b/data" FIRST_SEGMENT};
    static const char *const LEFTOVERS[] = {"/b/data/t-0/partition.metadata", "/a/t-0/partition.metadata"};

    for (uint16_t current = 0; current < 2; current++) {
        make_partition(fixture, "/a/t-0");
        make_partition(fixture, "/b/data/t-0");
        write_file(fixture, SEGMENTS[current], "records");
        write_file(fixture, LEFTOVERS[current], "");
        must_open(fixture);
        assert_int_equal(place_partition(fixture, UUID_ZERO), current);
        assert_false(is_there(fixture, LEFTOVERS[current]));
        close_all(fixture);
        assert_int_equal(disk_remove(&fixture->disk.disk, SEGMENTS[current]), STATUS_OK);
    }
}

static void write_segment(struct fixture *fixture, const char *path, int32_t epoch, int32_t records)
{
    const struct space batch = batch_make(&(struct batch_recipe){.records = records});

    batch_assign(batch, 0, epoch);
    assert_int_equal(disk_replace_file(&fixture->disk.disk, path, bytes_of(batch.data, batch.size)), STATUS_OK);
    memory_free(batch.data);
}

/* Each log directory has a note about the other, and that of /a has the later time. */
static void claim_both(struct fixture *fixture)
{
    int64_t now_ms = 1000;
    struct uuid ids[2];

    must_open(fixture);
    memcpy(ids, directories_ids(fixture->directories), sizeof(ids));
    close_all(fixture);
    make_partition(fixture, "/a/t-0");
    make_partition(fixture, "/b/data/t-0");
    fixture->disk.wall_ms = &now_ms;
    obsolete_copy_note(&fixture->disk.disk, "/b/data", ids[0], "t-0");
    now_ms = 2000;
    obsolete_copy_note(&fixture->disk.disk, "/a", ids[1], "t-0");
    fixture->disk.wall_ms = NULL;
}

static void the_longer_log_outweighs_the_later_note(void **state)
{
    struct fixture *fixture = *state;

    claim_both(fixture);
    write_segment(fixture, "/a" FIRST_SEGMENT, 1, 10);
    write_segment(fixture, "/b/data" FIRST_SEGMENT, 1, 20);
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 1);
}

static void the_later_leader_epoch_outweighs_the_longer_log(void **state)
{
    struct fixture *fixture = *state;

    claim_both(fixture);
    write_segment(fixture, "/a" FIRST_SEGMENT, 1, 20);
    write_segment(fixture, "/b/data" FIRST_SEGMENT, 2, 10);
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 1);
}

static void the_clock_does_not_choose_between_two_topics(void **state)
{
    struct fixture *fixture = *state;
    struct disk *disk = &fixture->disk.disk;

    claim_both(fixture);
    assert_int_equal(partition_metadata_write(disk, "/a/t-0/partition.metadata", (struct uuid){{1}}), STATUS_OK);
    assert_int_equal(partition_metadata_write(disk, "/b/data/t-0/partition.metadata", (struct uuid){{2}}), STATUS_OK);
    assert_int_equal(directories_open(&fixture->options, &fixture->directories, fixture->problem), STATUS_INVALID);
}

static void a_note_about_a_copy_that_is_gone_ends_at_the_next_start(void **state)
{
    struct fixture *fixture = *state;

    obsolete_copy_note(&fixture->disk.disk, "/b/data", move_without_retiring(fixture), "t-0");
    assert_int_equal(disk_remove(&fixture->disk.disk, "/b/data/t-0/" LOG_MOVED_NAME), STATUS_OK);
    assert_int_equal(disk_remove_directory(&fixture->disk.disk, "/a/t-0"), STATUS_OK);
    must_open(fixture);
    close_all(fixture);
    make_partition(fixture, "/a/t-0");
    write_file(fixture, "/a" FIRST_SEGMENT, "a later copy");
    must_open(fixture);
    assert_int_equal(place_partition(fixture, UUID_ZERO), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_move_outlasts_a_start_without_its_source),
        TEST(an_old_marker_does_not_outweigh_a_later_move),
        TEST(an_old_marker_does_not_outweigh_a_recovered_move),
        TEST(a_note_ends_with_the_copy_that_it_is_about),
        TEST(an_old_note_does_not_outweigh_a_later_move),
        TEST(a_source_that_has_grown_outweighs_the_marker),
        TEST(a_source_that_has_rolled_outweighs_the_marker),
        TEST(zero_padding_in_the_source_is_no_growth),
        TEST(a_directory_without_a_segment_yields),
        TEST(the_longer_log_outweighs_the_later_note),
        TEST(the_later_leader_epoch_outweighs_the_longer_log),
        TEST(the_clock_does_not_choose_between_two_topics),
        TEST(a_note_about_a_copy_that_is_gone_ends_at_the_next_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
