/* Damage to a log's files: it is noticed, no reader is misled, the rest stays readable, and truncation removes it. */
#include "tests/unit/log/damage/damage_world.h"

#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/directory/join_file.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"

#include <stdio.h>

#define UNCHECKED_BYTES 17 /* base offset, length, leader epoch and magic */
#define TIME_BIT 329       /* 512 ms of max_timestamp; set in every batch of fill_and_stop */

static void no_flipped_bit_outside_the_checksum_reaches_a_reader(void **state)
{
    /* First, inner and last batch of a closed segment; first and inner batch of the active one. */
    static const int64_t OFFSETS[] = {4, 5, 7, 12, 13};
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (size_t i = 0; i < ARRAY_COUNT(OFFSETS); i++) {
            for (size_t bit = 0; bit < (size_t)UNCHECKED_BYTES * 8; bit++) {
                fill_and_stop(world, how);
                flip(world, OFFSETS[i], bit);
                start_as_leader(world, how);
                expect_damage(world, OFFSETS[i], OFFSETS[i] + 1);
            }
            repair(world);
        }
    }
}

static void a_zeroed_batch_is_not_taken_for_the_end_of_the_log(void **state)
{
    const int64_t base = RECORDS - (RECORDS % SEGMENT_RECORDS);
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (int64_t offset = base; offset < RECORDS - 1; offset++) {
            fill_and_stop(world, how);
            const size_t size = world->sent[0].bytes.size;

            memset(part_bytes(world, base, SEGMENT_LOG)->data + ((size_t)(offset - base) * size), 0, size);
            start_as_leader(world, how);
            expect_damage(world, offset, offset + 1);
            repair(world);
        }
    }
}

static void zeros_above_the_checkpoint_do_not_hide_intact_batches(void **state)
{
    const int64_t base = RECORDS - (RECORDS % SEGMENT_RECORDS);
    struct world *world = *state;

    for (enum stop how = STOP_KILL; how < STOP_COUNT; how++) {
        fill_and_stop(world, how);
        memset(part_bytes(world, base, SEGMENT_LOG)->data, 0, world->sent[0].bytes.size);
        world->recovery_point = 0;
        world->config.durability = DURABILITY_FSYNC;
        start_as_leader(world, how);
        if (how == STOP_KILL) {
            expect_damage(world, base, base + 1);
        } else {
            assert_true(partition_log_tail_is_doubtful(world->log));
        }
    }
}

static void a_flipped_offset_of_the_last_batch_does_not_move_the_log_end(void **state)
{
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        fill_and_stop(world, how);
        flip(world, RECORDS - 1, 48);
        start_as_leader(world, how);
        expect_damage(world, RECORDS - 1, RECORDS);
        repair(world);
    }
}

static void a_scrub_finds_a_flipped_record_and_a_restart_remembers_it(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        fill_and_stop(world, STOP_NONE);
        scrub(world, 1);
        assert_false(partition_log_damage(world->log, NULL));
        flip(world, 6, 800);
        scrub(world, 1);
        stop(world, how);
        start_as_leader(world, how);
        assert_true(partition_log_damage(world->log, NULL));
        expect_damage(world, 6, 7);
        assert_int_equal(partition_log_repair_offset(world->log), SEGMENT_RECORDS);
        flip(world, 6, 800);
        scrub(world, 1);
        assert_false(partition_log_damage(world->log, NULL));
        world_check_contents(world);
    }
}

static void a_crash_does_not_turn_known_damage_into_a_torn_write(void **state)
{
    struct world *world = *state;

    for (int passes = 0; passes < 2; passes++) {
        fill_and_stop(world, STOP_NONE);
        flip(world, RECORDS - 1, 800);
        scrub(world, 1);
        stop(world, STOP_KILL);
        if (passes) {
            flip(world, RECORDS - 1, 800);
        }
        world->recovery_point = 0;
        start_as_leader(world, STOP_KILL);
        assert_int_equal(partition_log_may_lack_records(world->log), !passes);
    }
}

static void a_missing_or_shortened_segment_is_no_gap(void **state)
{
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (int64_t base = 0; base < 12; base += SEGMENT_RECORDS) {
            /* The file is missing, empty, or ends within or after its first batch. */
            for (int halves = -1; halves <= 2; halves++) {
                fill_and_stop(world, how);
                if (halves < 0) {
                    remove_part(world, base, SEGMENT_LOG);
                } else {
                    part_bytes(world, base, SEGMENT_LOG)->size = world->sent[0].bytes.size * (size_t)halves / 2;
                }
                start_as_leader(world, how);
                assert_int_equal(partition_log_damage(world->log, NULL), how != STOP_NONE);
                (void)world_maintain(world, world->wall_ms, RECORDS);
                expect_damage(world, base + (halves / 2), base + SEGMENT_RECORDS);
                repair(world);
            }
        }
    }
}

static void new_records_are_not_written_to_a_lost_file(void **state)
{
    struct world *world = *state;

    begin(world);
    world_fill(world, RECORDS, 100);
    remove_part(world, 12, SEGMENT_LOG);
    scrub(world, 1);
    world_fill(world, 1, 100);
    stop(world, STOP_CLEAN);
    start_as_leader(world, STOP_CLEAN);
    assert_false(is_readable(world, RECORDS - 1));
    assert_true(is_readable(world, RECORDS));
}

static void a_roll_does_not_hide_the_loss_of_the_active_segment(void **state)
{
    struct world *world = *state;

    begin(world);
    world_fill(world, SEGMENT_RECORDS, 100);
    (void)world_maintain(world, world->wall_ms, SEGMENT_RECORDS);
    remove_part(world, 0, SEGMENT_LOG);
    world_fill(world, 1, 100);
    assert_int_equal(log_active(world->log)->base_offset, SEGMENT_RECORDS);
    (void)world_maintain(world, world->wall_ms, SEGMENT_RECORDS);
    world_work(world);
    assert_true(partition_log_damage(world->log, NULL));
}

static void a_first_segment_is_missed_before_the_first_checkpoint(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_POWER);
    remove_part(world, 0, SEGMENT_LOG);
    world->recovery_point = 0;
    start_as_leader(world, STOP_POWER);
    expect_damage(world, 0, SEGMENT_RECORDS);
}

static void a_first_segment_is_missed_without_its_start_mark(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        fill_and_stop(world, how);
        remove_part(world, 0, SEGMENT_LOG);
        assert_int_equal(disk_remove(&world->memory.disk, world_path(".millrace_start.00000000000000000000")),
                         STATUS_OK);
        start_as_leader(world, how);
        expect_damage(world, 0, SEGMENT_RECORDS);
        repair(world);
    }
}

static void a_first_segment_of_a_compacted_log_is_missed_without_any_mark(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_CLEAN);
    world_remove_marks(world);
    remove_part(world, 0, SEGMENT_LOG);
    world->config.compact = true;
    start_as_leader(world, STOP_KILL);
    assert_int_equal(partition_log_start_offset(world->log), 0);
    assert_true(partition_log_damage(world->log, NULL));
}

static void a_first_segment_is_missed_without_its_mark_and_a_checkpoint(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_KILL; how < STOP_COUNT; how++) {
        fill_and_stop(world, how);
        remove_part(world, 0, SEGMENT_LOG);
        assert_int_equal(disk_remove(&world->memory.disk, world_path(".millrace_start.00000000000000000000")),
                         STATUS_OK);
        world->recovery_point = 0;
        world->config.durability = DURABILITY_FSYNC;
        start_as_leader(world, how);
        assert_int_equal(partition_log_start_offset(world->log), 0);
        assert_true(how == STOP_KILL ? partition_log_damage(world->log, NULL)
                                     : partition_log_tail_is_doubtful(world->log));
    }
}

static void a_pending_deletion_explains_only_its_own_segment(void **state)
{
    struct world *world = *state;
    char deleted[DISK_PATH_MAX];

    for (enum stop how = STOP_KILL; how < STOP_COUNT; how++) {
        for (int lost = 0; lost < 2; lost++) {
            fill_and_stop(world, how);
            (void)snprintf(deleted, sizeof(deleted), "%s", world_path("00000000000000000000.log.deleted"));
            assert_int_equal(disk_rename(&world->memory.disk, world_path("00000000000000000000.log"), deleted),
                             STATUS_OK);
            assert_int_equal(disk_remove(&world->memory.disk, world_path(".millrace_start.00000000000000000000")),
                             STATUS_OK);
            if (lost) {
                remove_part(world, SEGMENT_RECORDS, SEGMENT_LOG);
            }
            start_as_leader(world, how);
            assert_int_equal(partition_log_start_offset(world->log), SEGMENT_RECORDS);
            assert_int_equal(partition_log_damage(world->log, NULL), lost);
        }
    }
}

static void a_log_that_restarted_after_the_checkpoint_misses_nothing(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_KILL; how < STOP_COUNT; how++) {
        fill_and_stop(world, STOP_NONE);
        assert_int_equal(partition_log_restart(world->log, 8), STATUS_OK);
        stop(world, how);
        world->log_start = 0;
        world->recovery_point = SEGMENT_RECORDS;
        start_as_leader(world, how);
        assert_false(partition_log_damage(world->log, NULL));
        assert_int_equal(partition_log_start_offset(world->log), 8);
    }
}

static void deleted_segments_are_not_missed_whatever_the_checkpoint_says(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        fill_and_stop(world, STOP_NONE);
        assert_int_equal(partition_log_delete_before(world->log, 8, RECORDS), STATUS_OK);
        world_work(world);
        (void)world_maintain(world, world->wall_ms + 5000, RECORDS);
        stop(world, how);
        world->log_start = 0;
        start_as_leader(world, how);
        assert_false(partition_log_damage(world->log, NULL));
        assert_int_equal(partition_log_start_offset(world->log), 8);
    }
}

static void segments_that_an_earlier_release_has_deleted_are_not_missed(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_CLEAN);
    world_remove_marks(world);
    remove_part(world, 0, SEGMENT_LOG);
    start_as_leader(world, STOP_KILL);
    assert_false(partition_log_damage(world->log, NULL));
    assert_int_equal(partition_log_start_offset(world->log), SEGMENT_RECORDS);
}

static void a_search_by_time_does_not_pass_over_damage(void **state)
{
    struct world *world = *state;
    struct log_slice slice;

    fill_and_stop(world, STOP_CLEAN);
    remove_part(world, 4, SEGMENT_LOG);
    start_as_leader(world, STOP_CLEAN);
    assert_int_equal(partition_log_find_time(world->log, 1005, 0, RECORDS, &slice), STATUS_CORRUPT);
    assert_int_equal(partition_log_find_time(world->log, 1009, 0, RECORDS, &slice), STATUS_OK);
    assert_int_equal(slice.first_offset, 9);
    file_unref(slice.file);
}

static void retention_does_not_date_lost_records_by_the_earlier_ones(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_CLEAN);
    remove_part(world, 4, SEGMENT_LOG);
    world->config.retention_ms = 100;
    start_as_leader(world, STOP_CLEAN);
    assert_false(world_maintain(world, 1105, RECORDS));
    assert_true(world_maintain(world, 1112, RECORDS));
    assert_false(partition_log_damage(world->log, NULL));
}

static void an_epoch_that_begins_inside_a_batch_is_no_damage(void **state)
{
    static const char WRONG[] = "0\n2\n5 0\n6 1\n";
    struct world *world = *state;
    struct batch_recipe whole_segment = recipe(80, 1000);

    begin(world);
    whole_segment.records = 8;
    assert_int_equal(world_append(world, &whole_segment, NULL), APPEND_OK);
    world_fill(world, 1, 100);
    world->leader_epoch++;
    world_fill(world, 2, 100);
    assert_int_equal(world->log->segments[1]->base_offset, 8);
    stop(world, STOP_POWER);
    world->recovery_point = 9;
    assert_int_equal(
        disk_replace_file(&world->memory.disk, world_path(EPOCH_FILE_NAME), bytes_of(WRONG, sizeof(WRONG) - 1)),
        STATUS_OK);
    start_as_leader(world, STOP_POWER);
    assert_int_equal(partition_log_epoch_of(world->log, 8), EPOCH);
    assert_int_equal(partition_log_end_offset(world->log), 11);
    assert_false(partition_log_damage(world->log, NULL));
}

static void the_batches_overrule_the_epoch_file_after_a_power_failure(void **state)
{
    static const char WRONG[] = "0\n2\n5 0\n6 2\n";
    struct world *world = *state;
    int32_t epoch;
    int64_t end;

    begin(world);
    world_fill(world, 6, 100);
    world->leader_epoch++;
    world_fill(world, 9, 100);
    stop(world, STOP_POWER);
    assert_int_equal(
        disk_replace_file(&world->memory.disk, world_path(EPOCH_FILE_NAME), bytes_of(WRONG, sizeof(WRONG) - 1)),
        STATUS_OK);
    start_as_leader(world, STOP_POWER);
    partition_log_epoch_end(world->log, EPOCH, &epoch, &end);
    assert_int_equal(end, 6);
    assert_false(partition_log_damage(world->log, NULL));
}

static void an_epoch_that_only_a_batch_after_damage_tells_has_a_guessed_start(void **state)
{
    static const char *const FILES[] = {"0\n1\n5 0\n", "0\n2\n5 0\n6 6\n"};
    struct world *world = *state;

    for (size_t known = 0; known < ARRAY_COUNT(FILES); known++) {
        begin(world);
        world_fill(world, 6, 100);
        world->leader_epoch++;
        world_fill(world, 9, 100);
        stop(world, STOP_POWER);
        flip(world, 6, 48);
        assert_int_equal(disk_replace_file(&world->memory.disk, world_path(EPOCH_FILE_NAME),
                                           bytes_of(FILES[known], strlen(FILES[known]))),
                         STATUS_OK);
        start_as_leader(world, STOP_POWER);
        assert_int_equal(partition_log_guesses_epoch_start(world->log, 7), !known);
        assert_false(partition_log_guesses_epoch_start(world->log, 6));
        /* A repair replaces the guess, so later damage at the same place hides no epoch. */
        assert_int_equal(partition_log_truncate(world->log, 4), STATUS_OK);
        world_fill(world, 9, 100);
        flip(world, 6, 48);
        scrub(world, 1);
        assert_true(partition_log_damage(world->log, NULL));
        assert_false(partition_log_guesses_epoch_start(world->log, 7));
    }
}

static void a_flipped_offset_does_not_move_a_truncation(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_NONE);
    flip(world, 12, 48);
    assert_int_equal(partition_log_truncate(world->log, 13), STATUS_CORRUPT);
    assert_true(part_bytes(world, 12, SEGMENT_LOG)->size >= 3 * world->sent[0].bytes.size);
}

static void a_truncation_keeps_the_intact_records_of_a_damaged_segment(void **state)
{
    static const struct {
        int64_t damaged, start, offset, end;
    } CASES[] = {{7, 0, 5, 5}, {7, 0, 6, 6}, {6, 0, 6, 6}, {6, 0, 7, 6}, {5, 0, 7, 7}, {4, 5, 7, 7}};
    struct world *world = *state;

    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        const int64_t damaged = CASES[i].damaged;

        fill_and_stop(world, STOP_NONE);
        flip(world, damaged, 64);
        scrub(world, 1 << 20);
        world->log_start = CASES[i].start;
        assert_int_equal(partition_log_delete_before(world->log, CASES[i].start, RECORDS), STATUS_OK);
        assert_int_equal(partition_log_truncation_meets_damage(world->log, CASES[i].offset),
                         damaged >= CASES[i].start && damaged < CASES[i].offset);
        assert_int_equal(partition_log_truncate(world->log, CASES[i].offset), STATUS_OK);
        assert_int_equal(partition_log_damage(world->log, NULL), damaged >= CASES[i].start && damaged < CASES[i].end);
        stop(world, STOP_POWER);
        start_as_leader(world, STOP_POWER);
        assert_int_equal(partition_log_end_offset(world->log), CASES[i].end);
        for (int64_t offset = CASES[i].start; offset < CASES[i].end; offset++) {
            assert_int_equal(is_readable(world, offset), offset != damaged);
        }
    }
}

static void zeros_that_end_inside_a_base_offset_damage_that_batch_too(void **state)
{
    struct world *world = *state;
    struct log_damage damage;

    for (size_t zeroed = 7; zeroed <= 8; zeroed++) {
        begin(world);
        stop(world, STOP_CLEAN);
        world->config.segment_bytes = 1 << 20;
        start_as_leader(world, STOP_CLEAN);
        world_fill(world, 260, 1);
        stop(world, STOP_NONE);
        memset(part_bytes(world, 0, SEGMENT_LOG)->data, 0, (257 * world->sent[0].bytes.size) + zeroed);
        scrub(world, 1 << 20);
        assert_true(partition_log_damage(world->log, &damage));
        assert_int_equal(damage.from, 0);
        assert_int_equal(damage.to, 258);
    }
}

static void evicted_batches_of_the_tail_are_checked(void **state)
{
    struct world *world = *state;

    begin(world);
    world_fill(world, RECORDS, 100);
    world->now_ns += 10 * NS_PER_SECOND;
    world_work(world);
    world->memory.cold = true;
    flip(world, 13, 48);
    assert_false(is_readable(world, 13));
}

static void a_flipped_offset_does_not_end_a_search_by_time(void **state)
{
    struct world *world = *state;
    struct log_slice slice;

    fill_and_stop(world, STOP_NONE);
    flip(world, 12, 48);
    assert_int_equal(partition_log_find_time(world->log, 1012, 0, RECORDS, &slice), STATUS_CORRUPT);
}

/* After a crash, recovery does not tell damage of the last batch from a torn write. */
static int64_t untorn_end(enum stop how)
{
    return how == STOP_KILL || how == STOP_POWER ? RECORDS - 1 : RECORDS;
}

static void a_search_by_time_does_not_pass_a_flipped_timestamp(void **state)
{
    struct world *world = *state;
    struct log_slice slice;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (int64_t offset = 0; offset < untorn_end(how); offset++) {
            fill_and_stop(world, how);
            flip(world, offset, TIME_BIT);
            start_as_leader(world, how);
            assert_int_equal(partition_log_find_time(world->log, 1000 + offset, 0, RECORDS, &slice), STATUS_CORRUPT);
            world_work(world);
            assert_true(partition_log_damage(world->log, NULL));
            expect_damage(world, offset, offset + 1);
        }
    }
}

static void a_flipped_largest_timestamp_does_not_yield_to_the_second_largest(void **state)
{
    struct world *world = *state;
    struct log_slice slice;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (int64_t end = 1; end <= untorn_end(how); end++) {
            fill_and_stop(world, how);
            flip(world, end - 1, TIME_BIT);
            start_as_leader(world, how);
            /* The first search finds the damage, and the second one knows of it. */
            for (int i = 0; i < 2; i++) {
                assert_int_equal(partition_log_find_max_time(world->log, end, &(struct max_time_search){0}, &slice),
                                 STATUS_CORRUPT);
                world_work(world);
                assert_true(partition_log_damage(world->log, NULL));
            }
        }
    }
}

static void a_damaged_record_may_be_newer_than_its_successor(void **state)
{
    static const int64_t TIMES[] = {1000, 2000, 1001, 3000};
    struct world *world = *state;
    struct log_slice slice;

    begin(world);
    for (size_t i = 0; i < ARRAY_COUNT(TIMES); i++) {
        const struct batch_recipe made = recipe(100, TIMES[i]);

        assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    }
    flip(world, 1, 800);
    scrub(world, 1);
    assert_int_equal(partition_log_find_time(world->log, 1500, 0, RECORDS, &slice), STATUS_CORRUPT);
}

static void an_unreadable_segment_counts_as_having_records(void **state)
{
    struct world *world = *state;
    bool has = false;

    fill_and_stop(world, STOP_CLEAN);
    world->faults.bad_byte = 1;
    assert_int_equal(partition_directory_has_records(&world->faults.disk, WORLD_DIRECTORY, &has), STATUS_OK);
    assert_true(has);
}

static void an_unreadable_segment_of_an_interrupted_join_is_damage(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_NONE);
    assert_int_equal(join_file_write(&world->log->files, &(struct joined_range){.end_offset = 8}), STATUS_OK);
    assert_int_equal(join_file_hide(&world->log->files, SEGMENT_RECORDS), STATUS_OK);
    stop(world, STOP_POWER);
    world->faults.bad_byte = part_bytes(world, 0, SEGMENT_LOG)->size - 1;
    start_as_leader(world, STOP_POWER);
    assert_false(is_readable(world, SEGMENT_RECORDS - 1));
    assert_true(partition_log_damage(world->log, NULL));
    assert_true(part_bytes(world, SEGMENT_RECORDS, SEGMENT_LOG)->size > 0);
}

static void expect_corrupt(struct compaction_slot *slot, const struct compaction_result *result)
{
    (void)slot;
    assert_int_equal(result->status, STATUS_CORRUPT);
}

static void compaction_does_not_copy_a_flipped_epoch(void **state)
{
    struct world *world = *state;
    struct compaction_slot slot = {.ended = expect_corrupt, .map_size = 1 << 16};

    fill_and_stop(world, STOP_NONE);
    world->config.compact = true;
    partition_log_configure(world->log, &world->config);
    flip(world, 5, 112);
    partition_log_compact(world->log, world->wall_ms, RECORDS, &slot);
    world_work(world);
    assert_true(partition_log_damage(world->log, NULL));
}

static void a_flipped_first_epoch_does_not_confirm_itself(void **state)
{
    struct world *world = *state;

    fill_and_stop(world, STOP_NONE);
    part_bytes(world, 0, SEGMENT_LOG)->data[15] ^= 2;
    assert_true(epoch_cache_start(&world->log->epochs, EPOCH ^ 2, 0)); /* as a start does that reads this header */
    partition_log_suspect(world->log, 0);
    world_work(world);
    assert_true(partition_log_damage(world->log, NULL));
}

/* --- aborted transactions --- */

/* Producer 7 writes offset 1, and aborts after `between` other records. */
static void fill_with_abort(struct world *world, size_t between, size_t after)
{
    struct batch_recipe made = recipe_of_producer(7, 0, 0, 1);

    begin(world);
    made.transactional = true;
    made.value_size = 100;
    world_fill(world, 1, 100);
    assert_int_equal(world_append(world, &made, NULL), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world_fill(world, between, 100);
    assert_int_equal(world_append_batch(world, batch_of_marker(7, 0, false), &(struct append_result){0}), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    world_fill(world, after, 100);
}

static void count_abort(void *context, int64_t producer_id, int64_t first_offset)
{
    assert_int_equal(producer_id, 7);
    assert_int_equal(first_offset, 1);
    (*(int *)context)++;
}

/* -1: the look-up fails. */
static int aborts_in(struct world *world, int64_t from, int64_t to)
{
    int count = 0;

    return partition_log_aborted(world->log, from, to, count_abort, &count) == STATUS_OK ? count : -1;
}

static void reindex(struct world *world)
{
    assert_true(partition_log_needs_reindex(world->log));
    partition_log_detach(world->log);
    assert_int_equal(partition_log_reindex(world->log), STATUS_OK);
    partition_log_attach(world->log, &world->env, world->cache, NULL, NULL);
    assert_false(partition_log_needs_reindex(world->log));
}

static void a_damaged_transaction_index_is_rebuilt(void **state)
{
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        for (int round = 0; round < 2 * (TXN_INDEX_ENTRY_SIZE + 2); round++) {
            const int byte = (round / 2) - 2;

            fill_with_abort(world, 3, round % 2 == 0 ? 1 : 10); /* the marker's segment is active, or closed */
            stop(world, how);
            if (byte == -2) {
                remove_part(world, 4, SEGMENT_TXN_INDEX);
            } else if (byte == -1) {
                part_bytes(world, 4, SEGMENT_TXN_INDEX)->size = 0;
            } else {
                part_bytes(world, 4, SEGMENT_TXN_INDEX)->data[byte] ^= 1;
            }
            start_as_leader(world, how);
            if (how == STOP_NONE) {
                assert_int_equal(aborts_in(world, 0, 4), -1);
                world_work(world);
                reindex(world);
            }
            assert_int_equal(aborts_in(world, 0, 4), 1);
            assert_false(partition_log_damage(world->log, NULL));
        }
    }
}

static void a_scrub_checks_an_index_without_a_checksum_against_the_markers(void **state)
{
    struct world *world = *state;

    fill_with_abort(world, 0, 10);
    stop(world, STOP_CLEAN);
    remove_part(world, 0, SEGMENT_TXN_CHECK);
    remove_part(world, 0, SEGMENT_TXN_INDEX);
    start_as_leader(world, STOP_CLEAN);
    scrub(world, 1 << 20);
    reindex(world);
    assert_int_equal(aborts_in(world, 0, 3), 1);
    scrub(world, 1);
    assert_false(partition_log_needs_reindex(world->log));
}

static enum append_verdict append_sequence(struct world *world, int32_t sequence)
{
    struct batch_recipe made = recipe_of_producer(7, 0, sequence, 1);

    made.value_size = 100;
    const enum append_verdict verdict = world_append(world, &made, NULL);

    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    return verdict;
}

static void a_producer_goes_on_after_its_last_batch_is_destroyed(void **state)
{
    struct world *world = *state;

    begin(world);
    assert_int_equal(append_sequence(world, 0), APPEND_OK);
    assert_int_equal(append_sequence(world, 1), APPEND_OK);
    stop(world, STOP_NONE);
    flip(world, 1, 48);
    scrub(world, 1 << 20);
    stop(world, STOP_POWER);
    start_as_leader(world, STOP_POWER);
    assert_true(partition_log_damage(world->log, NULL));
    assert_int_equal(append_sequence(world, 2), APPEND_OK);
}

static void a_copy_whose_index_is_older_than_its_last_abort_is_reindexed(void **state)
{
    struct world *world = *state;

    fill_with_abort(world, 3, 1);
    stop(world, STOP_KILL);
    remove_part(world, 4, SEGMENT_TXN_CHECK);
    remove_part(world, 4, SEGMENT_TXN_INDEX);
    start_as_leader(world, STOP_KILL);
    assert_int_equal(aborts_in(world, 0, 4), 1);
}

static void a_transaction_whose_marker_is_lost_does_not_count_as_committed(void **state)
{
    struct world *world = *state;

    fill_with_abort(world, 3, 10);
    stop(world, STOP_CLEAN);
    remove_part(world, 4, SEGMENT_LOG);
    start_as_leader(world, STOP_CLEAN);
    assert_int_equal(aborts_in(world, 0, 4), -1);
    assert_int_equal(aborts_in(world, 2, 4), 0);
    /* A marker before the damage still decides. */
    fill_with_abort(world, 0, 12);
    const int64_t second = world->log->segments[1]->base_offset;

    stop(world, STOP_CLEAN);
    remove_part(world, second, SEGMENT_LOG);
    start_as_leader(world, STOP_CLEAN);
    assert_true(partition_log_damage(world->log, NULL));
    assert_int_equal(aborts_in(world, 0, 4), 1);
}

static void a_clean_stop_syncs_the_new_checksum_of_an_old_segment(void **state)
{
    struct world *world = *state;

    fill_with_abort(world, 3, 10);
    stop(world, STOP_CLEAN);
    remove_part(world, 4, SEGMENT_TXN_CHECK);
    start_as_leader(world, STOP_CLEAN);
    assert_int_equal(log_sync_names(&world->log->files), STATUS_OK);
    stop(world, STOP_CLEAN);
    world_crash(world, MEMORY_CRASH_LOSES);
    start_as_leader(world, STOP_CLEAN);
    assert_int_equal(partition_log_take_reindexed(world->log), 0);
}

static void an_outdated_checksum_after_a_crash_raises_no_alarm(void **state)
{
    struct world *world = *state;

    for (enum stop how = STOP_CLEAN; how < STOP_COUNT; how++) {
        fill_with_abort(world, 3, 10);
        stop(world, how);
        part_bytes(world, 4, SEGMENT_TXN_CHECK)->size = 0;
        start_as_leader(world, how);
        assert_int_equal(aborts_in(world, 0, 4), 1);
        assert_int_equal(partition_log_take_reindexed(world->log), how == STOP_CLEAN);
    }
}

static void a_segment_that_is_put_back_gets_its_transaction_index_again(void **state)
{
    struct world *world = *state;

    for (int active = 0; active <= 1; active++) {
        fill_with_abort(world, 3, active ? 1 : 10);
        stop(world, STOP_CLEAN);
        if (!active) {
            remove_part(world, 4, SEGMENT_TXN_CHECK);
        }
        assert_int_equal(disk_rename(&world->memory.disk, part_path(4, SEGMENT_LOG), world_path("copy")), STATUS_OK);
        start_as_leader(world, STOP_CLEAN);
        stop(world, STOP_CLEAN);
        assert_int_equal(disk_rename(&world->memory.disk, world_path("copy"), part_path(4, SEGMENT_LOG)), STATUS_OK);
        start_as_leader(world, STOP_CLEAN);
        assert_false(partition_log_damage(world->log, NULL));
        assert_int_equal(aborts_in(world, 0, 4), 1);
        assert_int_equal(partition_log_take_reindexed(world->log), 1);
    }
}

static void a_lost_marker_does_not_open_its_transaction_again(void **state)
{
    struct world *world = *state;

    fill_with_abort(world, 3, 10);
    stop(world, STOP_CLEAN);
    part_bytes(world, 4, SEGMENT_LOG)->size = 0;
    remove_part(world, 4, SEGMENT_TXN_INDEX);
    start_as_leader(world, STOP_CLEAN);
    assert_int_equal(aborts_in(world, 0, 4), -1);
    assert_int_equal(partition_log_first_unstable(world->log, partition_log_end_offset(world->log)), OFFSET_NONE);
}

static int64_t first_unstable(const struct world *world)
{
    return partition_log_first_unstable(world->log, partition_log_end_offset(world->log));
}

/* Leaves the transaction of fill_with_abort open in the newest snapshot. Its marker is in the second segment. */
static void stop_without_later_snapshots(struct world *world)
{
    fill_with_abort(world, 3, 10);
    stop(world, STOP_POWER);
    for (int64_t offset = SEGMENT_RECORDS + 1; offset <= (int64_t)world->sent_count; offset++) {
        (void)!path_remove(&world->memory.disk, part_path(offset, SEGMENT_SNAPSHOT));
    }
}

static void a_transaction_does_not_outlive_the_damage_that_hid_its_marker(void **state)
{
    struct world *world = *state;

    for (enum stop how = 0; how < STOP_COUNT; how++) {
        stop_without_later_snapshots(world);
        flip(world, 5, 8 * (RECORD_BATCH_HEADER_SIZE + 2));
        start_as_leader(world, STOP_POWER);
        assert_true(partition_log_damage(world->log, NULL));
        world_fill(world, 2 * SEGMENT_RECORDS, 100); /* a roll would save the producers */
        assert_int_equal(partition_log_delete_before(world->log, 5, RECORDS), STATUS_OK);
        assert_int_equal(first_unstable(world), 1);
        assert_int_equal(partition_log_delete_before(world->log, 6, RECORDS), STATUS_OK);
        world->log_start = 6;
        stop(world, how);
        start_as_leader(world, how);
        assert_false(partition_log_damage(world->log, NULL));
        assert_int_equal(first_unstable(world), OFFSET_NONE);
    }
}

static void a_producer_goes_on_after_the_damage_with_its_last_batch_is_deleted(void **state)
{
    struct world *world = *state;

    for (int round = 0; round < 2 * STOP_COUNT; round++) {
        const enum stop how = (enum stop)(round / 2);

        begin(world);
        assert_int_equal(append_sequence(world, 0), APPEND_OK);
        assert_int_equal(append_sequence(world, 1), APPEND_OK);
        world_fill(world, SEGMENT_RECORDS, 100);
        stop(world, STOP_NONE);
        flip(world, 1, 48);
        scrub(world, 1 << 20);
        stop(world, STOP_POWER);
        remove_part(world, SEGMENT_RECORDS, SEGMENT_SNAPSHOT);
        world->config.tiered = round % 2 == 1; /* such a log stores its earlier producers first */
        start_as_leader(world, STOP_POWER);
        assert_true(partition_log_retain_by(world->log, (struct retention_limits){.ms = -1, .bytes = 1},
                                            world->wall_ms, SEGMENT_RECORDS, &(struct log_expired){0}));
        world_work(world);
        stop(world, how);
        start_as_leader(world, how);
        assert_int_equal(append_sequence(world, 2), APPEND_OK);
    }
}

static void a_marker_that_is_readable_again_ends_its_transaction(void **state)
{
    struct world *world = *state;

    stop_without_later_snapshots(world);
    flip(world, 5, 8 * (RECORD_BATCH_HEADER_SIZE + 2));
    start_as_leader(world, STOP_POWER);
    assert_int_equal(first_unstable(world), 1);
    flip(world, 5, 8 * (RECORD_BATCH_HEADER_SIZE + 2));
    scrub(world, 1 << 20);
    reindex(world);
    assert_int_equal(first_unstable(world), OFFSET_NONE);
    assert_int_equal(aborts_in(world, 0, 4), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(no_flipped_bit_outside_the_checksum_reaches_a_reader),
        TEST(a_zeroed_batch_is_not_taken_for_the_end_of_the_log),
        TEST(zeros_above_the_checkpoint_do_not_hide_intact_batches),
        TEST(a_flipped_offset_of_the_last_batch_does_not_move_the_log_end),
        TEST(a_scrub_finds_a_flipped_record_and_a_restart_remembers_it),
        TEST(a_crash_does_not_turn_known_damage_into_a_torn_write),
        TEST(a_missing_or_shortened_segment_is_no_gap),
        TEST(new_records_are_not_written_to_a_lost_file),
        TEST(a_roll_does_not_hide_the_loss_of_the_active_segment),
        TEST(a_first_segment_is_missed_before_the_first_checkpoint),
        TEST(a_first_segment_is_missed_without_its_start_mark),
        TEST(a_first_segment_of_a_compacted_log_is_missed_without_any_mark),
        TEST(a_first_segment_is_missed_without_its_mark_and_a_checkpoint),
        TEST(a_pending_deletion_explains_only_its_own_segment),
        TEST(a_log_that_restarted_after_the_checkpoint_misses_nothing),
        TEST(deleted_segments_are_not_missed_whatever_the_checkpoint_says),
        TEST(segments_that_an_earlier_release_has_deleted_are_not_missed),
        TEST(a_search_by_time_does_not_pass_over_damage),
        TEST(retention_does_not_date_lost_records_by_the_earlier_ones),
        TEST(an_epoch_that_begins_inside_a_batch_is_no_damage),
        TEST(the_batches_overrule_the_epoch_file_after_a_power_failure),
        TEST(an_epoch_that_only_a_batch_after_damage_tells_has_a_guessed_start),
        TEST(a_flipped_offset_does_not_move_a_truncation),
        TEST(zeros_that_end_inside_a_base_offset_damage_that_batch_too),
        TEST(a_truncation_keeps_the_intact_records_of_a_damaged_segment),
        TEST(evicted_batches_of_the_tail_are_checked),
        TEST(a_flipped_offset_does_not_end_a_search_by_time),
        TEST(a_search_by_time_does_not_pass_a_flipped_timestamp),
        TEST(a_flipped_largest_timestamp_does_not_yield_to_the_second_largest),
        TEST(a_damaged_record_may_be_newer_than_its_successor),
        TEST(an_unreadable_segment_of_an_interrupted_join_is_damage),
        TEST(an_unreadable_segment_counts_as_having_records),
        TEST(a_flipped_first_epoch_does_not_confirm_itself),
        TEST(compaction_does_not_copy_a_flipped_epoch),
        TEST(a_clean_stop_syncs_the_new_checksum_of_an_old_segment),
        TEST(an_outdated_checksum_after_a_crash_raises_no_alarm),
        TEST(a_damaged_transaction_index_is_rebuilt),
        TEST(a_scrub_checks_an_index_without_a_checksum_against_the_markers),
        TEST(a_producer_goes_on_after_its_last_batch_is_destroyed),
        TEST(a_copy_whose_index_is_older_than_its_last_abort_is_reindexed),
        TEST(a_transaction_whose_marker_is_lost_does_not_count_as_committed),
        TEST(a_segment_that_is_put_back_gets_its_transaction_index_again),
        TEST(a_lost_marker_does_not_open_its_transaction_again),
        TEST(a_transaction_does_not_outlive_the_damage_that_hid_its_marker),
        TEST(a_producer_goes_on_after_the_damage_with_its_last_batch_is_deleted),
        TEST(a_marker_that_is_readable_again_ends_its_transaction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
