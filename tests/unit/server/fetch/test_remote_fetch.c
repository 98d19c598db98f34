/* Requests for records that are only in the store. */
#include "tests/unit/server/fetch/remote_rig.h"

#include "storage-node/server/fetch/record_time.h"
#include "wire/offset_for_leader_epoch.h"

/* --- fetches --- */

static void a_backfill_gets_every_batch_and_downloads_each_chunk_once(void **state)
{
    bucket.few_footers = true;
    struct fixture *fixture = tier(state, (struct oddities){0});

    for (int64_t offset = 0; offset < REMOTE_END + BATCH_OFFSETS;) {
        const int64_t from = offset % OBJECT_OFFSETS == 0 ? offset : offset + 3;
        const struct fetch_response_responses_partitions *row = fetch_at(fixture, from, 2500);
        const int64_t next = batches_from(row, offset);

        assert_true(row->records.size <= 2500);
        assert_int_equal(row->log_start_offset, 0);
        assert_int_equal(row->aborted_transactions_count > 0, next > ABORTED_FIRST && from <= ABORTED_LAST);
        offset = next;
    }
    assert_int_equal(bucket.gets, OBJECTS * (1 + CHUNKS_PER_OBJECT));
    world_sleep(&fixture->box.world, 32 * NS_PER_SECOND);
    assert_int_equal(counts(fixture).bytes, 0);
    world_sleep(&fixture->box.world, EXPIRY_NS);
    assert_true(tier_cache_idle(shard_of_first(fixture)));
}

/* KAFKA-14915: Kafka read only the first remote partition of a fetch. */
static void one_fetch_downloads_and_returns_several_partitions(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    begin_fetch(fixture, 60000);
    for (int32_t i = 0; i < PARTITIONS - 1; i++) {
        add_fetch(fixture, i, 0)->partition_max_bytes = 1;
    }
    ask_fetch(fixture, VERSION);
    assert_int_equal(bucket.gets, 2 * (PARTITIONS - 1));
    ask_fetch(fixture, VERSION);
    for (int32_t i = 0; i < PARTITIONS - 1; i++) {
        assert_int_equal(batches_from(fetched(fixture, i), 0), BATCH_OFFSETS);
    }
}

static void only_a_sequential_reader_is_read_ahead_of(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    assert_int_equal(batches_from(fetch_at(fixture, 0, 1), 0), 10);
    assert_int_equal(counts(fixture).chunks, 1);
    assert_int_equal(batches_from(fetch_at(fixture, 10, CHUNK_BYTES), 10), 30);
    assert_int_equal(counts(fixture).chunks, CHUNKS_PER_OBJECT);
    fixture->box.world.hold_jobs = true;
    assert_int_equal(batches_from(fetch_at(fixture, 30, CHUNK_BYTES), 30), 60);
}

static void gaps_and_runs_of_empty_batches_are_passed(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){.gap = {180, 310}, .empty = {410, 440}});

    assert_true(batches_from(fetch_at(fixture, 180, CHUNK_BYTES), 310) > 310);
    assert_int_equal(batches_from(fetch_at(fixture, 400, CHUNK_BYTES), 400), 420);
    assert_true(batches_from(fetch_at(fixture, 420, CHUNK_BYTES), 440) > 440);
}

static void a_gap_at_the_remote_end_leads_to_the_local_log(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){.gap = {580, REMOTE_END}});

    assert_int_equal(batches_from(fetch_at(fixture, 585, 1), REMOTE_END), REMOTE_END + BATCH_OFFSETS);
}

static void only_deleted_offsets_are_out_of_range(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    move_start(fixture, 125);
    assert_int_equal(fetch_at(fixture, 124, 1)->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(batches_from(fetch_at(fixture, 125, 1), 120), 130);
    /* The metadata is behind the log. */
    bucket.manifest.objects.count--;
    bucket.manifest.end_offset = bucket.remote.pointer.end_offset = REMOTE_END - OBJECT_OFFSETS;
    set_role(fixture, 0, true);
    assert_int_equal(fetch_at(fixture, 550, 1)->error_code, ERROR_KAFKA_STORAGE_ERROR);
    set_role(fixture, 0, false);
    assert_true(partition_lags_store(box_partition(&fixture->box, 1, 0), 550));
    assert_false(partition_lags_store(box_partition(&fixture->box, 1, 0), 450));
    bucket.remote.enabled = false;
    set_role(fixture, 0, false);
    assert_true(partition_lags_store(box_partition(&fixture->box, 1, 0), 450));
}

static void a_slow_store_holds_up_no_local_partition_and_the_download_outlives_the_fetch(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    fixture->box.world.hold_jobs = true;
    begin_fetch(fixture, 60000);
    add_fetch(fixture, 0, 0);
    add_fetch(fixture, PARTITIONS - 1, 0);
    ask_fetch(fixture, VERSION);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NONE);
    assert_int_equal(fetched(fixture, 0)->records.size, 0);
    assert_int_equal(fetched(fixture, 0)->high_watermark, REMOTE_END + BATCH_OFFSETS);
    assert_int_equal(batches_from(fetched(fixture, 1), 0), BATCH_OFFSETS);
    begin_fetch(fixture, 1000);
    add_fetch(fixture, 0, 0);
    send_fetch(fixture, VERSION);
    world_sleep(&fixture->box.world, 999 * NS_PER_MS);
    assert_false(fetch_answered(fixture, VERSION));
    world_sleep(&fixture->box.world, NS_PER_MS);
    assert_true(fetch_answered(fixture, VERSION));
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NONE);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_int_equal(bucket.gets, 1);
    assert_int_equal(batches_from(fetch_at(fixture, 0, 1), 0), BATCH_OFFSETS);
    assert_int_equal(bucket.gets, 2);
}

static void a_probe_is_never_told_that_there_are_no_records(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    fixture->box.world.hold_jobs = true;
    begin_fetch(fixture, 0);
    add_fetch(fixture, 0, 0);
    send_fetch(fixture, VERSION);
    world_sleep(&fixture->box.world, 500 * NS_PER_MS);
    assert_true(fetch_answered(fixture, VERSION));
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_KAFKA_STORAGE_ERROR);
}

static void every_failure_of_the_store_is_a_storage_error_until_it_is_repaired(void **state)
{
    static const enum status failures[] = {STATUS_NOT_FOUND, STATUS_TRUNCATED, STATUS_DENIED, STATUS_UNREACHABLE};
    struct fixture *fixture = tier(state, (struct oddities){0});

    for (size_t i = 0; i < ARRAY_COUNT(failures); i++) {
        bucket.manifest_failure = failures[i];
        assert_int_equal(fetch_at(fixture, 0, 1)->error_code, ERROR_KAFKA_STORAGE_ERROR);
        bucket.manifest_failure = STATUS_OK;
        bucket.failure = failures[i];
        begin_fetch(fixture, 60000);
        add_fetch(fixture, 0, 0);
        send_fetch(fixture, VERSION);
        world_sleep(&fixture->box.world, 5 * NS_PER_SECOND);
        assert_true(fetch_answered(fixture, VERSION));
        assert_int_equal(fetched(fixture, 0)->error_code, ERROR_KAFKA_STORAGE_ERROR);
    }
    bucket.failure = STATUS_OK;
    bucket.objects[0].data[200] ^= 1;
    assert_int_equal(fetch_at(fixture, 0, 1)->error_code, ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(counts(fixture).failures, ARRAY_COUNT(failures) + 1);
    assert_int_equal(counts(fixture).damaged, 3);
    /* The error does not end the wait for another partition, and is not retried in a loop meanwhile. */
    begin_fetch(fixture, 1000);
    add_fetch(fixture, 0, 0);
    add_fetch(fixture, PARTITIONS - 1, BATCH_OFFSETS);
    send_fetch(fixture, VERSION);
    assert_false(fetch_answered(fixture, VERSION));
    bucket.objects[0].data[200] ^= 1;
    world_sleep(&fixture->box.world, 4 * NS_PER_SECOND);
    assert_true(fetch_answered(fixture, VERSION));
    assert_int_equal(batches_from(fetch_at(fixture, 0, 1), 0), BATCH_OFFSETS);
}

static void a_subscription_is_woken_by_its_download(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    bucket.subscribes = true;
    begin_fetch(fixture, 0);
    fixture->fetch.session_epoch = 0;
    add_fetch(fixture, 0, REMOTE_END + BATCH_OFFSETS);
    ask_fetch(fixture, VERSION);
    fixture->fetch.session_id = fixture->fetched.session_id;
    fixture->fetch.max_wait_ms = 60000;
    for (int64_t offset = 0; offset < REMOTE_END; offset += 3 * (int64_t)OBJECT_OFFSETS) {
        fixture->fetch.session_epoch++;
        fixture->fetch_rows[0].fetch_offset = offset;
        fixture->box.world.hold_jobs = true;
        send_fetch(fixture, VERSION);
        assert_false(fetch_answered(fixture, VERSION));
        fixture->box.world.hold_jobs = false;
        world_run(&fixture->box.world);
        assert_true(fetch_answered(fixture, VERSION));
        assert_int_equal(batches_from(fetched(fixture, 0), offset), offset + 30);
    }
}

static void an_abandoned_session_gives_up_its_chunks_and_can_be_resumed(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    bucket.subscribes = true;
    begin_fetch(fixture, 0);
    fixture->fetch.session_epoch = 0;
    add_fetch(fixture, 0, REMOTE_END + BATCH_OFFSETS);
    ask_fetch(fixture, VERSION);
    fixture->fetch.session_id = fixture->fetched.session_id;
    fixture->fetch.session_epoch = 1;
    fixture->fetch.max_wait_ms = 100;
    fixture->fetch_rows[0].fetch_offset = 0;
    fixture->box.world.hold_jobs = true;
    send_fetch(fixture, VERSION);
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    assert_true(fetch_answered(fixture, VERSION));
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_int_equal(counts(fixture).hits, 1);
    world_sleep(&fixture->box.world, EXPIRY_NS);
    assert_int_equal(counts(fixture).bytes, 0);
    fixture->fetch.session_epoch = 2;
    fixture->fetch.topics_count = 0;
    ask_fetch(fixture, VERSION);
    assert_int_equal(batches_from(fetched(fixture, 0), 0), 30);
}

static void a_chunk_that_has_left_the_page_cache_is_read_by_a_worker(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    bucket.on_disk = true;
    fixture->box.disk.never_cached = true;
    assert_int_equal(batches_from(fetch_at(fixture, 310, 1), 310), 320);
    assert_true(fixture->box.disk.cold_looks > 0);
}

static void a_damaged_or_shortened_chunk_file_is_downloaded_again(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});
    const struct partition *partition = replica_set_find(&shard_of_first(fixture)->replicas, maker_topic_id(1), 0);
    const struct partition_read read = {.end = REMOTE_END, .bytes_max = CHUNK_BYTES, .remote = true};
    const struct bytes wrong = bytes_of("\1", 1);

    bucket.on_disk = true;
    assert_int_equal(batches_from(fetch_at(fixture, 0, CHUNK_BYTES), 0), 3 * BATCH_OFFSETS);
    for (int kind = 0; kind < 3; kind++) {
        struct cold_reads cold = {0};
        struct log_slice slice;

        assert_int_equal(partition_read(partition, &read, &cold, &slice), STATUS_OK);
        /* The first base offset, the last record, and the length. */
        assert_int_equal(kind < 2 ? file_write(slice.file, kind == 0 ? 7 : slice.size - 2, &wrong, 1)
                                  : file_truncate(slice.file, slice.size - 1),
                         STATUS_OK);
        file_unref(slice.file);
        assert_int_equal(fetch_at(fixture, 0, CHUNK_BYTES)->error_code, ERROR_KAFKA_STORAGE_ERROR);
        world_sleep(&fixture->box.world, 4 * NS_PER_SECOND);
        const struct fetch_response_responses_partitions *row = fetch_at(fixture, 0, CHUNK_BYTES);

        assert_int_equal(row->records.size, slice.size);
        assert_memory_equal(row->records.data, bucket.objects[0].data, slice.size);
    }
    assert_int_equal(counts(fixture).damaged, 0); /* that counts objects */
}

static void a_full_disk_stops_no_reader_and_gets_its_space_back(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});
    struct memory_disk *disk = &fixture->box.disk;

    bucket.on_disk = true;
    for (int64_t offset = 0; offset < 300; offset += OBJECT_OFFSETS) {
        assert_int_equal(batches_from(fetch_at(fixture, offset, 1), offset), offset + BATCH_OFFSETS);
    }
    const uint64_t bytes = counts(fixture).bytes;

    disk->fail_at = disk->operations + 1;
    disk->fail_status = STATUS_NO_SPACE;
    const struct fetch_response_responses_partitions *row = fetch_at(fixture, 500, 1);

    disk->fail_at = 0;
    assert_int_equal(batches_from(row, 500), 510);
    assert_int_equal(counts(fixture).bytes, bytes / 3);
}

static void a_client_that_stops_reading_keeps_its_chunk_and_blocks_nobody(void **state)
{
    bucket.files_max = 4;
    struct fixture *fixture = tier(state, (struct oddities){0});
    struct fake_stream *stalled = fixture->stream;

    stalled->window = 0;
    begin_fetch(fixture, 0);
    add_fetch(fixture, 0, 0)->partition_max_bytes = 1;
    send_fetch(fixture, VERSION);
    fixture->stream = fixture->other;
    for (int64_t offset = 0; offset < REMOTE_END;) {
        offset = batches_from(fetch_at(fixture, offset, CHUNK_BYTES), offset);
    }
    world_sleep(&fixture->box.world, EXPIRY_NS);
    assert_in_range(counts(fixture).bytes, 1, CHUNK_BYTES);
    fixture->stream = stalled;
    stalled->window = SIZE_MAX;
    world_sleep(&fixture->box.world, 2 * NS_PER_SECOND);
    assert_true(fetch_answered(fixture, VERSION));
    assert_int_equal(batches_from(fetched(fixture, 0), 0), BATCH_OFFSETS);
    assert_int_equal(counts(fixture).bytes, 0);
}

/* --- offsets, epochs and times --- */

static void offsets_are_listed_across_the_store_and_the_log(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    expect_offset(fixture, -2, 0, 1);
    expect_offset(fixture, -3, REMOTE_END + 9, LEADER_EPOCH);
    expect_offset(fixture, -4, REMOTE_END, LEADER_EPOCH);
    expect_offset(fixture, -5, REMOTE_END - 1, 3);
    expect_offset(fixture, -6, REMOTE_END, LEADER_EPOCH);
    expect_offset(fixture, TIME_BASE + REMOTE_END + 2, REMOTE_END + 2, LEADER_EPOCH);
    assert_int_equal(bucket.gets, 0);
    for (int64_t offset = 0; offset < REMOTE_END; offset += 37) {
        expect_offset(fixture, TIME_BASE + offset, offset, offset < EPOCH_3_START ? 1 : 3);
    }
    move_start(fixture, 125);
    expect_offset(fixture, 0, 125, 1);
}

static void the_largest_timestamp_may_be_in_the_store_unless_it_is_deleted(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){.newest = 140});

    expect_offset(fixture, -3, 149, 1);
    move_start(fixture, 135);
    expect_offset(fixture, -3, 149, 1);
    move_start(fixture, 150);
    expect_offset(fixture, -3, REMOTE_END + 9, LEADER_EPOCH);
    expect_offset(fixture, TIME_BASE + 400, 400, 3);
}

static void look_ups_by_time_download_together_and_time_out(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    fixture->box.world.hold_jobs = true;
    send_list(fixture, TIME_BASE + 333, PARTITIONS - 1);
    world_sleep(&fixture->box.world, 6 * NS_PER_SECOND);
    const struct list_offsets_response_topics_partitions *rows = listed(fixture);

    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_int_equal(bucket.gets, PARTITIONS - 1);
    send_list(fixture, TIME_BASE + 333, PARTITIONS - 1);
    const struct list_offsets_response_topics_partitions *retried = listed(fixture);

    for (int32_t i = 0; i < PARTITIONS - 1; i++) {
        assert_int_equal(rows[i].error_code, ERROR_REQUEST_TIMED_OUT);
        assert_int_equal(retried[i].offset, 333);
    }
}

static struct offset_for_leader_epoch_response_topics_partitions epoch_end_of(struct fixture *fixture, int32_t epoch)
{
    struct offset_for_leader_epoch_request_topics_partitions row = {.current_leader_epoch = -1, .leader_epoch = epoch};
    struct offset_for_leader_epoch_request_topics topic = {
        .topic = STRING("events"), .partitions = &row, .partitions_count = 1};
    const struct offset_for_leader_epoch_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    struct offset_for_leader_epoch_response response;

    box_send(&fixture->box, fixture->stream, API_OFFSET_FOR_LEADER_EPOCH, 4, &request);
    world_sleep(&fixture->box.world, 2 * NS_PER_SECOND);
    assert_true(box_take(fixture->stream, API_OFFSET_FOR_LEADER_EPOCH, 4, &fixture->arena, &response));
    return *response.topics->partitions;
}

static void a_reader_that_diverges_in_the_store_is_told_where(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    assert_int_equal(epoch_end_of(fixture, 2).leader_epoch, 1);
    assert_int_equal(epoch_end_of(fixture, 2).end_offset, EPOCH_3_START);
    begin_fetch(fixture, 0);
    add_fetch(fixture, 0, EPOCH_3_START + 10)->last_fetched_epoch = 1;
    ask_fetch(fixture, VERSION);
    assert_int_equal(fetched(fixture, 0)->diverging_epoch.end_offset, EPOCH_3_START);
    fixture->fetch_rows[0].fetch_offset = EPOCH_3_START;
    ask_fetch(fixture, VERSION);
    assert_true(batches_from(fetched(fixture, 0), EPOCH_3_START) > EPOCH_3_START);
    /* The last uploaded epoch needs no manifest. */
    bucket.manifest_failure = STATUS_PENDING;
    assert_int_equal(epoch_end_of(fixture, 3).end_offset, REMOTE_END);
    assert_int_equal(epoch_end_of(fixture, 1).error_code, ERROR_KAFKA_STORAGE_ERROR);
}

static void lag_in_time_needs_no_download(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});
    const struct partition *partition = box_partition(&fixture->box, 1, 0);

    for (int64_t offset = 0; offset < REMOTE_END; offset += 37) {
        assert_in_range(record_time(shard_of_first(fixture), partition, offset), TIME_BASE + offset - 1,
                        TIME_BASE + offset + BATCH_OFFSETS);
    }
    world_run(&fixture->box.world);
    assert_int_equal(bucket.gets, 0);
    bucket.manifest_failure = STATUS_PENDING;
    assert_int_equal(record_time(shard_of_first(fixture), partition, 0), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_backfill_gets_every_batch_and_downloads_each_chunk_once),
        TEST(one_fetch_downloads_and_returns_several_partitions),
        TEST(only_a_sequential_reader_is_read_ahead_of),
        TEST(gaps_and_runs_of_empty_batches_are_passed),
        TEST(a_gap_at_the_remote_end_leads_to_the_local_log),
        TEST(only_deleted_offsets_are_out_of_range),
        TEST(a_slow_store_holds_up_no_local_partition_and_the_download_outlives_the_fetch),
        TEST(a_probe_is_never_told_that_there_are_no_records),
        TEST(every_failure_of_the_store_is_a_storage_error_until_it_is_repaired),
        TEST(a_subscription_is_woken_by_its_download),
        TEST(an_abandoned_session_gives_up_its_chunks_and_can_be_resumed),
        TEST(a_chunk_that_has_left_the_page_cache_is_read_by_a_worker),
        TEST(a_damaged_or_shortened_chunk_file_is_downloaded_again),
        TEST(a_full_disk_stops_no_reader_and_gets_its_space_back),
        TEST(a_client_that_stops_reading_keeps_its_chunk_and_blocks_nobody),
        TEST(offsets_are_listed_across_the_store_and_the_log),
        TEST(the_largest_timestamp_may_be_in_the_store_unless_it_is_deleted),
        TEST(look_ups_by_time_download_together_and_time_out),
        TEST(a_reader_that_diverges_in_the_store_is_told_where),
        TEST(lag_in_time_needs_no_download),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
