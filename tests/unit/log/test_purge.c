/* When tombstones and transaction markers are purged, what the log remembers of that, the limits of one compaction,
 * and the empty batches that it leaves. */
#include "tests/unit/log/world.h"

#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/batch/control_record.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/compaction/transaction_outcomes.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"

#define RETENTION_MS 1000

static void on_ended(struct compaction_slot *place, const struct compaction_result *result)
{
    (void)place;
    assert_int_equal(result->status, STATUS_OK);
}

static struct compaction_slot place;

static int setup(void **state)
{
    const int result = world_setup(state);
    struct world *world = *state;

    place = (struct compaction_slot){.map_size = 65536, .ended = on_ended};
    world->config.segment_bytes = 1 << 20;
    world->config.compact = true;
    world->config.delete_old = false;
    world->config.min_cleanable_ratio = 0.01;
    world->config.max_compaction_lag_ms = INT64_MAX;
    world->config.delete_retention_ms = RETENTION_MS;
    world_open(world, false);
    return result;
}

/* Appends one batch with a record for each letter of `keys`. A capital is a tombstone for its lower-case letter. */
static void put_with(struct world *world, const char *keys, const struct batch_options *options)
{
    struct append_result result;
    struct batch_builder builder;

    batch_builder_init(&builder, options);
    for (; *keys != '\0'; keys++) {
        const char key = (char)(*keys | 0x20);
        const struct record_draft draft = {.timestamp = world->wall_ms,
                                           .key = bytes_of(&key, 1),
                                           .value = key == *keys ? bytes_of("value", 5) : BYTES_NULL};

        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
    }
    assert_int_equal(partition_log_append(world->log, batch_builder_finish(&builder), world->leader_epoch, &result),
                     APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    batch_builder_deinit(&builder);
}

static void put(struct world *world, const char *keys)
{
    const struct batch_options options = batch_options_default();

    put_with(world, keys, &options);
}

static void put_as(struct world *world, const char *keys, int64_t producer_id, int32_t sequence, bool transactional)
{
    struct batch_options options = batch_options_default();

    options.producer_id = producer_id;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    options.transactional = transactional;
    put_with(world, keys, &options);
}

static void end_transaction(struct world *world, int64_t producer_id, bool commit)
{
    struct append_result result;

    assert_int_equal(world_append_batch(world, batch_of_marker(producer_id, 0, commit), &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
}

static void seal(struct world *world)
{
    assert_int_equal(log_roll(world->log, 0), STATUS_OK);
    assert_true(world_sync(world));
}

/* Runs compactions until none is due, and returns their number. */
static int compact(struct world *world)
{
    const int64_t end = partition_log_end_offset(world->log);
    int count = 0;

    while (partition_log_compaction_need(world->log, world->wall_ms, end) == COMPACTION_NOW) {
        partition_log_compact(world->log, world->wall_ms, end, &place);
        world_work(world);
        assert_in_range(++count, 1, 20);
    }
    return count;
}

static int compact_after_retention(struct world *world)
{
    world->wall_ms += RETENTION_MS;
    return compact(world);
}

/* Adds the slice's records to `text` in the notation of put_with, with "|" for a marker and "_" for an empty batch. */
static void describe(struct log_slice *slice, struct buffer *text)
{
    const struct bytes all = slice_take(slice);
    struct bytes rest = all;
    struct bytes batch;

    while (batch_next(&rest, &batch) == STATUS_OK) {
        struct record_iterator iterator;
        struct batch_header header;
        struct record record;

        assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
        if (header.control || header.record_count == 0) {
            buffer_append(text, header.control ? "|" : "_", 1);
            continue;
        }
        record_iterator_init(&iterator, &header,
                             bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
        while (record_next(&iterator, &record) == STATUS_OK) {
            const uint8_t letter = (uint8_t)(record.value.data != NULL ? record.key.data[0] : record.key.data[0] - 32);

            buffer_append(text, &letter, 1);
        }
    }
    memory_free((void *)all.data);
}

/* `expected`: what a consumer is sent from the log's start on, with a space after each slice. */
static void assert_consumed_by(struct world *world, size_t size_max, const char *expected)
{
    const int64_t end = partition_log_end_offset(world->log);
    struct buffer text;

    buffer_init(&text);
    for (int64_t offset = partition_log_start_offset(world->log); offset < end;) {
        struct log_slice slice;

        assert_int_equal(partition_log_read_records(world->log, offset, end, size_max, &slice), STATUS_OK);
        assert_true(slice.next_offset > offset);
        offset = slice.next_offset;
        describe(&slice, &text);
        buffer_append(&text, " ", 1);
    }
    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, expected);
    buffer_deinit(&text);
}

static void assert_consumed(struct world *world, const char *expected)
{
    assert_consumed_by(world, 1 << 20, expected);
}

static void restart(struct world *world)
{
    world_stop(world);
    world_open(world, true);
}

/* The tombstone is at offset 1. */
static void delete_one_key(struct world *world)
{
    put(world, "a");
    put(world, "A");
    put(world, "z");
    seal(world);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "Az ");
}

static void a_tombstone_is_purged_without_further_appends_even_after_a_restart(void **state)
{
    struct world *world = *state;

    delete_one_key(world);
    restart(world);
    assert_false(partition_log_compaction_expected(world->log, world->wall_ms + RETENTION_MS - 1));
    assert_true(partition_log_compaction_expected(world->log, world->wall_ms + RETENTION_MS));
    assert_int_equal(compact(world), 0);
    assert_int_equal(partition_log_purged_end(world->log), 0);
    assert_int_equal(compact_after_retention(world), 1);
    assert_consumed(world, "z ");
    assert_int_equal(compact_after_retention(world), 0);
    world_crash(world, MEMORY_CRASH_LOSES);
    world_open(world, false);
    assert_int_equal(partition_log_purged_end(world->log), 2);
}

static void a_tombstone_stays_until_every_replica_has_it(void **state)
{
    struct world *world = *state;

    delete_one_key(world);
    partition_log_set_replicated_end(world->log, 1);
    assert_int_equal(compact_after_retention(world), 1);
    restart(world);
    partition_log_set_replicated_end(world->log, 1);
    assert_int_equal(compact_after_retention(world), 0);
    assert_consumed(world, "Az ");
    assert_true(partition_log_compaction_expected(world->log, world->wall_ms));
    partition_log_set_replicated_end(world->log, 2);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "z ");
}

static void a_segment_from_before_its_compaction_is_damage(void **state)
{
    struct world *world = *state;
    struct disk *disk = &world->memory.disk;
    struct log_damage damage;
    uint8_t *before;
    size_t size;

    partition_log_configure(world->log, &world->config);
    put(world, "aaab");
    seal(world);
    assert_int_equal(disk_read_file(disk, world_path("00000000000000000000.log"), 1000, &before, &size), STATUS_OK);
    assert_int_equal(compact(world), 1);
    world_stop(world);
    world_open(world, true);
    assert_false(partition_log_damage(world->log, NULL));
    world_stop(world);
    assert_int_equal(disk_replace_file(disk, world_path("00000000000000000000.log"), bytes_of(before, size)),
                     STATUS_OK);
    memory_free(before);
    world_open(world, true);
    assert_true(partition_log_damage(world->log, &damage));
    assert_int_equal(damage.kind, DAMAGE_OUTDATED);
}

static void markers_stay_until_every_replica_has_them(void **state)
{
    struct world *world = *state;

    put_as(world, "a", 1, 0, true);
    put_as(world, "b", 2, 0, true);
    end_transaction(world, 1, false);
    end_transaction(world, 2, true);
    put(world, "b");
    seal(world);
    partition_log_set_replicated_end(world->log, 2);
    for (int i = 0; i < 4; i++) {
        (void)compact_after_retention(world);
    }
    assert_consumed(world, "||b ");
    partition_log_set_replicated_end(world->log, 4);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "b ");
    assert_int_equal(partition_log_purged_end(world->log), 4);
}

/* Lets every deadline pass. The log must not ask for further attention then. */
static void stay_idle(struct world *world)
{
    for (int i = 0; i < 5; i++) {
        (void)compact_after_retention(world);
    }
    assert_int_equal(compact_after_retention(world), 0);
}

static void the_last_tombstone_stays_until_a_record_follows_it(void **state)
{
    struct world *world = *state;

    put(world, "abz");
    put(world, "AB");
    seal(world);
    stay_idle(world);
    assert_false(partition_log_compaction_expected(world->log, world->wall_ms + RETENTION_MS));
    assert_consumed(world, "zB ");
    restart(world);
    put(world, "c");
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "z_ c ");
}

static void the_last_marker_stays_whatever_its_transaction_did(void **state)
{
    struct world *world = *state;

    put(world, "a");
    put_as(world, "b", 1, 0, true);
    end_transaction(world, 1, false);
    seal(world);
    stay_idle(world);
    assert_consumed(world, "a_| ");
    put_as(world, "A", 2, 0, true);
    end_transaction(world, 2, true);
    seal(world);
    stay_idle(world);
    assert_consumed(world, "| ");
}

static void the_record_before_the_last_stable_offset_stays(void **state)
{
    struct world *world = *state;

    put(world, "aA");
    seal(world);
    put_as(world, "b", 1, 0, true);
    put(world, "c");
    stay_idle(world);
    assert_consumed(world, "A bc ");
    end_transaction(world, 1, true);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "bc| ");
}

static void the_record_before_the_high_watermark_stays(void **state)
{
    struct world *world = *state;

    put(world, "aA");
    seal(world);
    put(world, "b");
    for (int i = 0; i < 3; i++) {
        partition_log_compact(world->log, world->wall_ms, 2, &place);
        world_work(world);
        world->wall_ms += RETENTION_MS;
    }
    assert_int_equal(partition_log_compaction_need(world->log, world->wall_ms, 2), COMPACTION_NONE);
    assert_consumed(world, "A b ");
}

static void the_last_tombstone_does_not_hold_up_those_that_wait_for_a_replica(void **state)
{
    struct world *world = *state;

    put(world, "AzB");
    seal(world);
    partition_log_set_replicated_end(world->log, 0);
    stay_idle(world);
    assert_consumed(world, "AzB ");
    partition_log_set_replicated_end(world->log, 3);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "zB ");
}

static void noop_markers_are_removed_at_once_but_for_the_last(void **state)
{
    struct world *world = *state;

    put(world, "a");
    for (int i = 0; i < 3; i++) {
        uint8_t batch[TRANSACTION_MARKER_SIZE];
        struct append_result result;

        noop_marker_write(world->wall_ms, batch);
        assert_int_equal(
            partition_log_append(world->log, (struct space){batch, sizeof(batch)}, world->leader_epoch, &result),
            APPEND_OK);
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    }
    seal(world);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "a| ");
    assert_int_equal(partition_log_purged_end(world->log), 0);
    assert_int_equal(compact_after_retention(world), 0);
}

/* A roll writes no snapshot if the log has many producers and a recent one, or if the disk is full. */
static void an_old_snapshot_does_not_reopen_a_transaction_whose_marker_is_purged(void **state)
{
    struct world *world = *state;

    world->config.segment_bytes = 230; /* compaction joins no segments, so their snapshots stay */
    restart(world);
    put(world, "bcdef");
    put_as(world, "a", 7, 0, true);
    seal(world);
    end_transaction(world, 7, false);
    put(world, "vwxyz");
    seal(world);
    (void)compact(world);
    (void)compact_after_retention(world);
    (void)compact_after_retention(world);
    assert_int_equal(partition_log_purged_end(world->log), 7);
    world_stop(world);
    assert_int_equal(disk_remove(&world->memory.disk, world_path("00000000000000000012.snapshot")), STATUS_OK);
    world->recovery_point = 12;
    world_open(world, false);
    assert_false(partition_log_in_transaction(world->log, 7, 0));
}

/* A follower receives such a tombstone when its leader compacted it long ago. */
static void an_expired_tombstone_outlasts_the_compaction_that_removes_its_value(void **state)
{
    struct world *world = *state;
    struct batch_options options = batch_options_default();

    put(world, "a");
    options.delete_horizon = world->wall_ms - 1;
    put_with(world, "Az", &options);
    seal(world);
    partition_log_compact(world->log, world->wall_ms, 3, &place);
    world_work(world);
    assert_consumed(world, "Az ");
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "z ");
}

static void a_batch_with_more_keys_than_the_map_takes_is_compacted_in_parts(void **state)
{
    struct world *world = *state;

    place.map_size = 16 * 4; /* three keys */
    put(world, "a");
    put(world, "bcdefAgb");
    seal(world);
    assert_int_equal(compact(world), 3);
    assert_consumed(world, "cdefAgb ");
    assert_int_equal(compact_after_retention(world), 1);
    assert_consumed(world, "cdefgb ");
}

static void offsets_that_are_written_again_after_a_truncation_are_compacted_again(void **state)
{
    struct world *world = *state;

    delete_one_key(world);
    assert_int_equal(compact_after_retention(world), 1);
    assert_int_equal(partition_log_restart(world->log, 0), STATUS_OK);
    world->leader_epoch += 1;
    put(world, "bbb");
    seal(world);
    restart(world);
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "b ");
    assert_int_equal(partition_log_purged_end(world->log), 0);
}

/* Restarts a compacted log at its start, with a crash at the disk's call number `at`. False: the restart was over. */
static bool crash_in_restart(uint64_t at, enum memory_crash how)
{
    void *state;

    assert_int_equal(setup(&state), 0);
    struct world *world = state;

    put(world, "ab");
    seal(world);
    put(world, "a");
    seal(world);
    assert_int_equal(compact(world), 1);
    put(world, "c");
    seal(world);
    world->faults.fail_at = world->faults.calls + at;
    world->faults.fail_on = true;
    const bool crashed = partition_log_restart(world->log, 0) != STATUS_OK;

    world_crash(world, how);
    world_open(world, false);
    const int64_t end = partition_log_end_offset(world->log);

    assert_true(end == 0 || (end == 4 && crashed));
    assert_int_equal(partition_log_compacted_end(world->log), end == 0 ? 0 : 3);
    assert_false(partition_log_damage(world->log, NULL));
    world_teardown(&state);
    return crashed;
}

static void on_ended_anyhow(struct compaction_slot *slot UNUSED, const struct compaction_result *result UNUSED)
{
}

/* Compacts with a crash at the disk's call number `at`. False: the compaction was over. */
static bool crash_in_compaction(uint64_t at)
{
    struct log_slice slice;
    struct buffer text = {0};
    void *state;

    assert_int_equal(setup(&state), 0);
    struct world *world = state;

    put(world, "ab");
    seal(world);
    put(world, "a");
    seal(world);
    place.ended = on_ended_anyhow;
    world->faults.fail_at = world->faults.calls + at;
    world->faults.fail_on = true;
    partition_log_compact(world->log, world->wall_ms, 3, &place);
    world_work(world);
    const bool crashed = world->faults.calls >= world->faults.fail_at;

    world_crash(world, MEMORY_CRASH_KEEPS);
    world_open(world, false);
    assert_int_equal(partition_log_read_records(world->log, 0, 2, 1, &slice), STATUS_OK);
    describe(&slice, &text);
    if (memchr(text.data, 'a', text.size) == NULL) {
        assert_int_equal(partition_log_compacted_end(world->log), 3);
    }
    buffer_deinit(&text);
    world_teardown(&state);
    return crashed;
}

/* A mirror's reversal that discards the second "a" must know that the first is gone. */
static void the_compacted_end_covers_an_interrupted_compaction(void **state UNUSED)
{
    uint64_t at = 1;

    while (crash_in_compaction(at)) {
        at++;
    }
    assert_true(at > 10);
}

static void a_crash_leaves_a_compacted_log_whole_or_restarted(void **state)
{
    static const enum memory_crash WAYS[] = {MEMORY_CRASH_TEARS, MEMORY_CRASH_LOSES, MEMORY_CRASH_KEEPS};

    (void)state;
    for (size_t way = 0; way < ARRAY_COUNT(WAYS); way++) {
        uint64_t at = 1;

        while (crash_in_restart(at, WAYS[way])) {
            at++;
        }
        assert_true(at > 10);
    }
}

static void an_inherited_purge_ends_where_a_later_epoch_begins(void **state)
{
    struct world *world = *state;

    assert_int_equal(partition_log_restart(world->log, 0), STATUS_OK);
    assert_int_equal(partition_log_inherit_purge(world->log, 100, 7, 0), STATUS_OK);
    world->leader_epoch = 6;
    put(world, "abc");
    restart(world);
    assert_int_equal(partition_log_purged_end(world->log), 100);
    world->leader_epoch = 8; /* elected uncleanly, with a part of the log */
    put(world, "def");
    restart(world);
    assert_int_equal(partition_log_purged_end(world->log), 3);
}

static void a_purge_ends_the_recopy_epoch_once_all_have_the_copy(void **state)
{
    struct world *world = *state;

    assert_int_equal(partition_log_restart(world->log, 0), STATUS_OK);
    assert_int_equal(partition_log_inherit_purge(world->log, 4, 7, 7), STATUS_OK);
    delete_one_key(world);
    restart(world);
    put(world, "y");
    partition_log_set_replicated_end(world->log, 3);
    (void)compact_after_retention(world);
    assert_int_equal(partition_log_recopy_epoch(world->log), 7);
    partition_log_set_replicated_end(world->log, 4);
    assert_int_equal(compact_after_retention(world), 1);
    assert_int_equal(partition_log_recopy_epoch(world->log), 0);
    restart(world);
    assert_int_equal(partition_log_recopy_epoch(world->log), 0);
    assert_int_equal(partition_log_purged_end(world->log), 4);
}

static void an_inherited_compacted_end_lasts_until_the_log_is_emptied(void **state)
{
    struct world *world = *state;

    partition_log_detach(world->log);
    assert_int_equal(partition_log_inherit_compaction(world->log, 9), STATUS_OK);
    partition_log_attach(world->log, &world->env, world->cache, NULL, NULL);
    put(world, "aa");
    seal(world);
    assert_int_equal(compact(world), 1);
    restart(world);
    assert_int_equal(partition_log_compacted_end(world->log), 9);
    assert_int_equal(partition_log_restart(world->log, 0), STATUS_OK);
    assert_int_equal(partition_log_compacted_end(world->log), 0);
}

static void reopen_with_file(struct world *world, struct string text)
{
    world_stop(world);
    assert_int_equal(disk_replace_file(&world->memory.disk, world_path(COMPACTED_FILE_NAME), bytes_of_string(text)),
                     STATUS_OK);
    world_open(world, true);
}

static void the_file_of_an_earlier_release_is_read_and_a_damaged_one_ignored(void **state)
{
    struct world *world = *state;

    delete_one_key(world);
    reopen_with_file(world, STRING("3\n"));
    assert_int_equal(partition_log_purged_end(world->log), 3);
    assert_int_equal(compact(world), 0);
    assert_int_equal(compact_after_retention(world), 1);
    assert_consumed(world, "z ");
    reopen_with_file(world, STRING("3 900 0 0 0 12345\n"));
    assert_int_equal(partition_log_purged_end(world->log), 0);
    assert_int_equal(compact(world), 1);
}

static void a_truncation_waits_for_the_compaction_that_it_cancels(void **state)
{
    struct world *world = *state;

    put(world, "aa");
    seal(world);
    partition_log_compact(world->log, world->wall_ms, 2, &place);
    assert_false(partition_log_cancel_compaction(world->log, 2));
    assert_true(partition_log_cancel_compaction(world->log, 1));
    world_work(world);
    assert_false(partition_log_cancel_compaction(world->log, 1));
    assert_consumed(world, "aa ");
    assert_int_equal(compact(world), 1);
}

static void the_maximum_lag_overrides_the_dirty_ratio_and_survives_a_restart(void **state)
{
    struct world *world = *state;

    world->config.min_cleanable_ratio = 1;
    world->config.max_compaction_lag_ms = 5000;
    partition_log_configure(world->log, &world->config);
    put(world, "ab");
    seal(world);
    assert_int_equal(compact(world), 1);
    put(world, "a");
    seal(world);
    world->wall_ms += 5000;
    restart(world);
    assert_int_equal(compact(world), 0);
    world->wall_ms += 1;
    assert_int_equal(compact(world), 1);
    assert_consumed(world, "ba ");
}

static void consumers_get_no_run_of_empty_batches(void **state)
{
    struct world *world = *state;

    for (int32_t i = 0; i < 3; i++) {
        put_as(world, "k", 1, i, false);
    }
    put(world, "a");
    put_as(world, "k", 2, 0, false);
    put(world, "b");
    put_as(world, "k", 3, 0, false);
    put_as(world, "k", 4, 0, false);
    put(world, "c");
    seal(world);
    put_as(world, "k", 5, 0, false);
    seal(world);
    put(world, "k");
    seal(world);
    assert_int_equal(compact(world), 1);
    assert_consumed_by(world, 1, "a b c k ");
    assert_consumed(world, "a_b_ c_k ");
    restart(world);
    assert_consumed(world, "a_b_ c_k ");
}

static void a_consumer_passes_copied_empty_batches_at_the_end_of_the_log(void **state)
{
    struct world *world = *state;

    for (int64_t offset = 0; offset < 20000; offset++) {
        struct batch_options options = batch_options_default();
        struct batch_builder builder;
        struct space batch;

        options.base_offset = offset;
        batch_builder_init(&builder, &options);
        batch_builder_extend(&builder, offset, TIMESTAMP_NONE);
        batch = batch_builder_finish(&builder);
        assert_int_equal(partition_log_append_copy(world->log, bytes_of(batch.data, batch.size)), STATUS_OK);
        assert_int_equal(partition_log_flush(world->log), STATUS_OK);
        batch_builder_deinit(&builder);
    }
    assert_consumed(world, "_ _ "); /* one read inspects only so many */
}

static bool add_aborted(struct transaction_outcomes *fates, int64_t producer_id, int64_t first, int64_t marker,
                        int64_t stable)
{
    const struct txn_index_entry entry = {
        .producer_id = producer_id, .first_offset = first, .last_offset = marker, .last_stable_offset = stable};

    return transaction_outcomes_add(fates, &entry, 1);
}

/* Each transaction has an index of its own, so the limit is reached exactly at the end of one. Producer 2 keeps a
 * transaction open from offset 0 until after the limit. */
static void an_aborted_transaction_beyond_the_limit_is_never_taken_for_committed(void **state)
{
    const int64_t end = 1 + 2 * (int64_t)TRANSACTION_OUTCOMES_MAX;
    struct transaction_outcomes fates;

    (void)state;
    transaction_outcomes_init(&fates);
    for (int64_t offset = 1; offset < end; offset += 2) {
        assert_true(add_aborted(&fates, 1, offset, offset + 1, 0));
    }
    assert_true(add_aborted(&fates, 1, end, end + 1, 0));
    assert_true(add_aborted(&fates, 2, 0, end + 2, end + 3));
    assert_false(add_aborted(&fates, 1, end + 3, end + 4, end + 5));
    transaction_outcomes_sort(&fates);
    assert_int_equal(transaction_outcomes_find(&fates, 2, 0), TRANSACTION_ABORTED);
    assert_int_equal(transaction_outcomes_find(&fates, 1, end - 2), TRANSACTION_ABORTED);
    assert_int_equal(transaction_outcomes_find(&fates, 1, end), TRANSACTION_UNKNOWN);
    assert_int_equal(transaction_outcomes_find(&fates, 1, end + 3), TRANSACTION_UNKNOWN);
    transaction_outcomes_deinit(&fates);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_tombstone_is_purged_without_further_appends_even_after_a_restart),
        TEST(a_tombstone_stays_until_every_replica_has_it),
        TEST(markers_stay_until_every_replica_has_them),
        TEST(a_segment_from_before_its_compaction_is_damage),
        TEST(the_last_tombstone_stays_until_a_record_follows_it),
        TEST(the_last_marker_stays_whatever_its_transaction_did),
        TEST(the_record_before_the_last_stable_offset_stays),
        TEST(the_record_before_the_high_watermark_stays),
        TEST(the_last_tombstone_does_not_hold_up_those_that_wait_for_a_replica),
        TEST(noop_markers_are_removed_at_once_but_for_the_last),
        TEST(an_old_snapshot_does_not_reopen_a_transaction_whose_marker_is_purged),
        TEST(an_expired_tombstone_outlasts_the_compaction_that_removes_its_value),
        TEST(a_batch_with_more_keys_than_the_map_takes_is_compacted_in_parts),
        TEST(offsets_that_are_written_again_after_a_truncation_are_compacted_again),
        cmocka_unit_test(the_compacted_end_covers_an_interrupted_compaction),
        cmocka_unit_test(a_crash_leaves_a_compacted_log_whole_or_restarted),
        TEST(an_inherited_purge_ends_where_a_later_epoch_begins),
        TEST(a_purge_ends_the_recopy_epoch_once_all_have_the_copy),
        TEST(an_inherited_compacted_end_lasts_until_the_log_is_emptied),
        TEST(the_file_of_an_earlier_release_is_read_and_a_damaged_one_ignored),
        TEST(a_truncation_waits_for_the_compaction_that_it_cancels),
        TEST(the_maximum_lag_overrides_the_dirty_ratio_and_survives_a_restart),
        TEST(consumers_get_no_run_of_empty_batches),
        TEST(a_consumer_passes_copied_empty_batches_at_the_end_of_the_log),
        cmocka_unit_test(an_aborted_transaction_beyond_the_limit_is_never_taken_for_committed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
