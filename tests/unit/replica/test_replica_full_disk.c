/* Replicas on a full disk: the space reserve, resigning when a log stays closed, and the pace of deletions. */
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/space_reserve.h"
#include "tests/unit/fixtures/replicas.h"

#include <stdio.h>

#define PARTITION_PATH "/data/events-3"
#define WAL_PATH "/data/.millrace_wal.0000000000000001"
#define RETIRED_PATH "/data/retired"
#define RETIRED_SEGMENT RETIRED_PATH "/00000000000000000000.log"

static const int32_t NODES[] = {0, 1, 2};

/* While the disk is full no file can be created. Deleting a piece of the reserve ends that. */
static struct {
    struct disk_ops ops;
    const struct disk_ops *inner;
    bool full;
    bool creates_empty_files; /* although full, as ext4 does; indexes and snapshots stand for files with blocks */
    bool lacks_fallocate;
    bool has_links;
    uint64_t clock_ns;
    struct file_ops file_ops;
    uint64_t total;
    size_t resignations;
} disk;

static enum status refuse_allocate(struct file *file, uint64_t offset, uint64_t size)
{
    (void)file;
    (void)offset;
    (void)size;
    return STATUS_UNSUPPORTED;
}

static bool report_links(struct file *file)
{
    (void)file;
    return disk.has_links;
}

/* Whatever is timed takes 10 ms. */
static uint64_t advance_clock(struct disk *base)
{
    (void)base;
    disk.clock_ns += 10 * NS_PER_MS;
    return disk.clock_ns;
}

static enum status open_unless_full(struct disk *base, const char *path, unsigned flags, struct file **file)
{
    uint64_t size;
    enum status status = STATUS_NO_SPACE;

    if (!disk.full || (flags & FILE_CREATE) == 0 || strncmp(path, "/other/", 7) == 0 ||
        disk_file_size(base, path, &size) == STATUS_OK ||
        (disk.creates_empty_files && strstr(path, "index") == NULL && strstr(path, "snapshot") == NULL)) {
        status = disk.inner->open(base, path, flags, file);
    }
    if (status == STATUS_OK && (disk.lacks_fallocate || disk.has_links)) {
        disk.file_ops = *(*file)->ops;
        disk.file_ops.linked = report_links;
        disk.file_ops.allocate = refuse_allocate;
        (*file)->ops = &disk.file_ops;
    }
    return status;
}

static enum status remove_and_free(struct disk *base, const char *path)
{
    const enum status status = disk.inner->remove(base, path);

    disk.full = disk.full && !(status == STATUS_OK && strstr(path, "reserve") != NULL);
    return status;
}

static enum status report_space(struct disk *base, const char *path, struct disk_space *space)
{
    (void)base;
    (void)path;
    *space = (struct disk_space){.total = disk.total, .usable = disk.full ? 0 : disk.total};
    return STATUS_OK;
}

static enum status report_large_size(struct disk *base, const char *path, uint64_t *size)
{
    const enum status status = disk.inner->file_size(base, path, size);

    *size = 256 << 20;
    return status;
}

static void on_resign(void *context, struct partition *partition)
{
    (void)context;
    assert_int_not_equal(partition->state, PARTITION_ONLINE);
    disk.resignations++;
}

static int setup_disk(void **state)
{
    const int result = setup(state);
    struct fixture *fixture = *state;

    memset(&disk, 0, sizeof(disk));
    disk.total = 1 << 20;
    disk.inner = fixture->disk.disk.ops;
    disk.ops = *disk.inner;
    disk.ops.open = open_unless_full;
    disk.ops.remove = remove_and_free;
    disk.ops.space = report_space;
    fixture->disk.disk.ops = &disk.ops;
    fixture->set.options.resign = on_resign;
    return result;
}

static int count_pieces(struct fixture *fixture)
{
    char path[64];
    int count = 0;

    for (int i = 0; i < SPACE_RESERVE_PIECES; i++) {
        snprintf(path, sizeof(path), "/data/.millrace_reserve.%d", i);
        count += memory_disk_contents(&fixture->disk, path) != NULL ? 1 : 0;
    }
    return count;
}

static void write_records(struct fixture *fixture)
{
    struct wait wait;

    append(fixture, open_leader(fixture), &wait, 0, true, NULL);
    world_run(&fixture->world);
}

static void lose_power_and_fill_disk(struct fixture *fixture)
{
    write_records(fixture);
    stop_set(fixture);
    memory_disk_crash(&fixture->disk, MEMORY_CRASH_LOSES);
    start_set(fixture);
    fixture->set.options.resign = on_resign;
    disk.full = true;
}

/* This node is 0, and in the ISR if `isr_count` is 3. */
static struct partition_role role_of(bool leader, int32_t epoch, int16_t isr_count)
{
    return (struct partition_role){.leader = leader,
                                   .leader_id = leader ? 0 : 1,
                                   .leader_epoch = epoch,
                                   .partition_epoch = epoch,
                                   .replica_count = 3,
                                   .isr_count = isr_count,
                                   .replicas = NODES,
                                   .isr = NODES + 3 - isr_count};
}

static struct partition *open_replica(struct fixture *fixture, struct partition_role role, bool successor)
{
    struct partition *partition = replica_set_open(&fixture->set, &(struct replica_options){.topic_id = topic_id(1),
                                                                                            .topic = STRING("events"),
                                                                                            .config = &fixture->config,
                                                                                            .log = &fixture->log,
                                                                                            .partition = 3,
                                                                                            .role = role,
                                                                                            .path = PARTITION_PATH,
                                                                                            .successor = successor});

    world_run(&fixture->world);
    return partition;
}

static size_t resignations_within(struct fixture *fixture, uint64_t ms)
{
    disk.resignations = 0;
    world_sleep(&fixture->world, ms * NS_PER_MS);
    return disk.resignations;
}

static void recovery_takes_one_piece_which_returns_when_there_is_space(void **state)
{
    struct fixture *fixture = *state;

    replica_set_keep_reserve(&fixture->set, 0, "/data");
    world_sleep(&fixture->world, 1);
    lose_power_and_fill_disk(fixture);
    assert_int_equal(partition_log_end_offset(open_leader(fixture)->log), 2);
    assert_int_equal(count_pieces(fixture), SPACE_RESERVE_PIECES - 1);
    disk.full = true;
    replica_set_keep_reserve(&fixture->set, 0, "/data");
    world_sleep(&fixture->world, 10 * NS_PER_SECOND);
    assert_int_equal(count_pieces(fixture), SPACE_RESERVE_PIECES - 1);
    disk.full = false;
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(count_pieces(fixture), SPACE_RESERVE_PIECES);
}

static void without_fallocate_the_reserve_is_written(void **state)
{
    struct fixture *fixture = *state;

    disk.lacks_fallocate = true;
    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    assert_int_equal(memory_disk_contents(&fixture->disk, "/data/.millrace_reserve.7")->size,
                     disk.total / 32 / SPACE_RESERVE_PIECES);
}

static void the_reserve_covers_the_write_ahead_log(void **state)
{
    struct fixture *fixture = *state;
    struct disk *base = &fixture->disk.disk;
    uint64_t piece_bytes = 0;

    disk.total = UINT64_C(1) << 30;
    assert_int_equal(space_reserve_limit_wal(base, "/data", 64 << 20, 2), 4 << 20);
    assert_int_equal(space_reserve_limit_wal(base, "/data", 0, 2), 0);
    disk.total = UINT64_C(1) << 40;
    assert_int_equal(space_reserve_limit_wal(base, "/data", 64 << 20, 2), 64 << 20);
    assert_int_equal(space_reserve_fill(base, "/data", &piece_bytes), STATUS_OK);
    assert_int_equal(piece_bytes * SPACE_RESERVE_PIECES, 128 << 20);
    assert_int_equal(disk_write_file(base, WAL_PATH, FILE_WRITE | FILE_CREATE, bytes_of("x", 1)), STATUS_OK);
    disk.ops.file_size = report_large_size;
    assert_int_equal(space_reserve_fill(base, "/data", &piece_bytes), STATUS_OK);
    assert_int_equal(piece_bytes * SPACE_RESERVE_PIECES, 384 << 20);
}

static void retention_deletes_the_only_segment_of_a_full_disk(void **state)
{
    struct fixture *fixture = *state;
    struct partition_log *log;
    struct log_expired expired;

    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    fixture->log.retention_bytes = 0;
    write_records(fixture);
    log = partition_of(fixture, 1)->log;
    disk.full = true;
    assert_true(partition_log_retain(log, env_wall_ms(fixture->set.env), 2, &expired));
    assert_int_equal(partition_log_start_offset(log), 2);
    /* What the roll has left of its piece serves the next one, and goes when the reserve is complete. */
    assert_int_equal(count_pieces(fixture), SPACE_RESERVE_PIECES - 1);
    assert_true(space_reserve_release_for_retention(&fixture->disk.disk, PARTITION_PATH, 0));
    space_reserve_reclaim(&fixture->disk.disk, PARTITION_PATH);
    assert_non_null(memory_disk_contents(&fixture->disk, "/data/.millrace_reserve.8"));
    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    assert_null(memory_disk_contents(&fixture->disk, "/data/.millrace_reserve.8"));
}

static void retention_needs_no_block_and_so_no_reserve(void **state)
{
    struct fixture *fixture = *state;
    struct partition_log *log;
    struct log_expired expired;

    fixture->log.retention_bytes = 0;
    write_records(fixture);
    log = partition_of(fixture, 1)->log;
    disk.full = true;
    disk.creates_empty_files = true;
    assert_true(partition_log_retain(log, env_wall_ms(fixture->set.env), 2, &expired));
    world_run(&fixture->world);
    assert_int_equal(partition_log_start_offset(log), 2);
    assert_int_equal(partition_log_size(log), 0);
}

static void a_follower_restarts_its_expired_log_on_a_full_disk(void **state)
{
    struct fixture *fixture = *state;
    const struct partition_role role = role_of(false, 9, 2);

    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    write_records(fixture);
    struct partition *partition = partition_of(fixture, 1);

    partition_set_role(partition, &role);
    disk.full = true;
    assert_true(replica_set_cut(&fixture->set, partition,
                                &(struct replica_cut){.reason = DISCARD_DELETED, .offset = 7, .restart = true}));
    world_run(&fixture->world);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(partition_log_start_offset(partition->log), 7);
}

static void a_sync_completes_if_the_disk_fills_after_a_roll(void **state)
{
    struct fixture *fixture = *state;
    struct wait wait;

    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    fixture->log.durability = DURABILITY_FSYNC;
    fixture->log.segment_bytes = 200;
    write_records(fixture);
    struct partition *partition = partition_of(fixture, 1);

    fixture->world.hold_jobs = true;
    append(fixture, partition, &wait, 1, true, &(struct batch_recipe){.records = 1, .value_size = 100});
    world_run(&fixture->world);
    assert_int_equal(partition_log_segment_count(partition->log), 2);
    disk.full = true;
    fixture->world.hold_jobs = false;
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    const int64_t durable_end = partition_log_durable_end(partition->log);

    disk.full = false;
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(durable_end, 3);
}

static void a_replica_moves_off_a_full_directory(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/other"), STATUS_OK);
    write_records(fixture);
    partition = partition_of(fixture, 1);
    disk.full = true;
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    world_sleep(&fixture->world, NS_PER_SECOND);
    world_run(&fixture->world);
    assert_int_equal(partition->directory, 1);
    assert_int_equal(partition_log_end_offset(partition->log), 2);
}

static void retention_leaves_half_of_the_reserve_for_a_start(void **state)
{
    struct fixture *fixture = *state;
    struct disk *base = &fixture->disk.disk;
    uint64_t piece_bytes = 0;

    assert_int_equal(space_reserve_fill(base, "/data", &piece_bytes), STATUS_OK);
    for (int i = 0; i < SPACE_RESERVE_PIECES; i++) {
        assert_int_equal(space_reserve_release_for_retention(base, PARTITION_PATH, piece_bytes - 1), i == 0);
    }
    for (int i = 0; i < SPACE_RESERVE_PIECES; i++) {
        space_reserve_release_for_retention(base, PARTITION_PATH, piece_bytes);
    }
    assert_int_equal(count_pieces(fixture), SPACE_RESERVE_PIECES / 2);
    assert_true(space_reserve_release_for(base, PARTITION_PATH));
}

static void a_replica_that_cannot_open_resigns_while_it_is_in_the_isr(void **state)
{
    struct fixture *fixture = *state;
    struct partition_role role = role_of(true, 5, 3);
    struct partition *partition;

    lose_power_and_fill_disk(fixture);
    partition = open_replica(fixture, role, false);
    assert_int_equal(resignations_within(fixture, 900), 0);
    assert_int_equal(resignations_within(fixture, 3000), 3);
    role = role_of(false, 6, 3);
    partition_set_role(partition, &role);
    assert_int_equal(resignations_within(fixture, 1000), 1);
    role = role_of(false, 7, 2);
    partition_set_role(partition, &role);
    assert_int_equal(resignations_within(fixture, 5000), 0);
    role = role_of(true, 8, 3);
    partition_set_role(partition, &role);
    assert_int_equal(resignations_within(fixture, 2000), 1);
    disk.full = false;
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_int_equal(partition->state, PARTITION_ONLINE);
    assert_int_equal(resignations_within(fixture, 20000), 0);
}

static void a_leader_resigns_if_its_open_takes_long(void **state)
{
    struct fixture *fixture = *state;

    fixture->world.hold_jobs = true;
    (void)open_replica(fixture, role_of(true, 5, 3), false);
    assert_int_equal(resignations_within(fixture, 9000), 0);
    assert_int_equal(resignations_within(fixture, 1500), 1);
}

static void a_replica_that_has_failed_for_good_resigns(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    write_records(fixture);
    stop_set(fixture);
    start_set(fixture);
    fixture->set.options.resign = on_resign;
    fixture->disk.fail_at = 1;
    fixture->disk.fail_status = STATUS_UNSUPPORTED;
    partition = open_replica(fixture, role_of(true, 5, 3), false);
    assert_int_equal(partition->state, PARTITION_OFFLINE);
    assert_int_equal(resignations_within(fixture, 1500), 1);
}

static void a_failed_creation_leaves_no_directory(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    assert_int_equal(space_reserve_fill(&fixture->disk.disk, "/data", &(uint64_t){0}), STATUS_OK);
    disk.full = true;
    partition = open_replica(fixture, role_of(false, 5, 2), true);
    assert_int_equal(partition->state, PARTITION_LOADING);
    assert_int_equal(count_pieces(fixture), SPACE_RESERVE_PIECES);
    replica_set_close(&fixture->set, partition, true);
    world_sleep(&fixture->world, 2 * NS_PER_SECOND);
    assert_int_equal(disk_make_directory(&fixture->disk.disk, PARTITION_PATH), STATUS_OK);
}

/* Begins to delete a segment of three steps, and returns when its readers have had their time. */
static void delete_large_segment(struct fixture *fixture)
{
    struct file *file;

    disk.ops.clock_ns = advance_clock;
    assert_int_equal(disk_make_directory(&fixture->disk.disk, RETIRED_PATH), STATUS_OK);
    assert_int_equal(disk_open(&fixture->disk.disk, RETIRED_SEGMENT, FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    assert_int_equal(file_truncate(file, 3 * PARTITION_DIRECTORY_STEP), STATUS_OK);
    file_unref(file);
    replica_set_remove_retired(&fixture->set, RETIRED_PATH);
    world_sleep(&fixture->world, 1990 * NS_PER_MS);
    assert_int_equal(memory_disk_contents(&fixture->disk, RETIRED_SEGMENT)->size, 3 * PARTITION_DIRECTORY_STEP);
    world_sleep(&fixture->world, 20 * NS_PER_MS);
}

static void assert_deleted(struct fixture *fixture)
{
    assert_int_equal(disk_make_directory(&fixture->disk.disk, RETIRED_PATH), STATUS_OK);
}

static void a_large_replica_is_deleted_in_steps(void **state)
{
    struct fixture *fixture = *state;

    delete_large_segment(fixture);
    for (uint64_t left = 2; left > 0; left--) {
        assert_int_equal(memory_disk_contents(&fixture->disk, RETIRED_SEGMENT)->size, left * PARTITION_DIRECTORY_STEP);
        world_sleep(&fixture->world, 40 * NS_PER_MS);
    }
    assert_deleted(fixture);
}

static void a_full_disk_ends_the_pacing(void **state)
{
    struct fixture *fixture = *state;

    delete_large_segment(fixture);
    disk.full = true;
    world_sleep(&fixture->world, 40 * NS_PER_MS);
    assert_deleted(fixture);
}

static void a_stop_ends_the_pacing(void **state)
{
    struct fixture *fixture = *state;

    delete_large_segment(fixture);
    stop_set(fixture);
    assert_deleted(fixture);
}

static void a_segment_with_a_hard_link_is_not_truncated(void **state)
{
    struct fixture *fixture = *state;

    disk.has_links = true;
    delete_large_segment(fixture);
    assert_null(memory_disk_contents(&fixture->disk, RETIRED_SEGMENT));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_disk, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(recovery_takes_one_piece_which_returns_when_there_is_space),
        TEST(without_fallocate_the_reserve_is_written),
        TEST(the_reserve_covers_the_write_ahead_log),
        TEST(retention_deletes_the_only_segment_of_a_full_disk),
        TEST(retention_needs_no_block_and_so_no_reserve),
        TEST(a_follower_restarts_its_expired_log_on_a_full_disk),
        TEST(a_sync_completes_if_the_disk_fills_after_a_roll),
        TEST(a_replica_moves_off_a_full_directory),
        TEST(retention_leaves_half_of_the_reserve_for_a_start),
        TEST(a_replica_that_cannot_open_resigns_while_it_is_in_the_isr),
        TEST(a_leader_resigns_if_its_open_takes_long),
        TEST(a_replica_that_has_failed_for_good_resigns),
        TEST(a_failed_creation_leaves_no_directory),
        TEST(a_large_replica_is_deleted_in_steps),
        TEST(a_full_disk_ends_the_pacing),
        TEST(a_stop_ends_the_pacing),
        TEST(a_segment_with_a_hard_link_is_not_truncated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
