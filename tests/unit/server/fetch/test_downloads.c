/* How readers and users share the cache of downloads and its rate limit. */
#include "tests/unit/server/fetch/remote_rig.h"

#include "common/rpc/server/connection.h"

/* Checks that a fetch at the offset is answered in `seconds`, and not a second earlier. */
static void expect_fetch_to_take(struct fixture *fixture, int64_t offset, uint64_t seconds)
{
    begin_fetch(fixture, 60000);
    add_fetch(fixture, 0, offset)->partition_max_bytes = 1;
    send_fetch(fixture, VERSION);
    world_sleep(&fixture->box.world, (seconds - 1) * NS_PER_SECOND);
    assert_false(fetch_answered(fixture, VERSION));
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    assert_true(fetch_answered(fixture, VERSION));
    assert_int_equal(batches_from(fetched(fixture, 0), offset), offset + BATCH_OFFSETS);
}

/* The following requests use a new connection of that user. */
static struct fake_stream *connect_as(struct fixture *fixture, const char *principal)
{
    fixture->stream = box_connect(&fixture->box, 0);
    assert_true(rpc_connection_sign_in(
        LIST_ENTRY(fixture->box.shards[0].server->connections.previous, struct rpc_connection, link),
        string_of(principal)));
    return fixture->stream;
}

static void expect_batch(struct fixture *fixture, int64_t offset)
{
    assert_int_equal(batches_from(fetch_at(fixture, offset, 1), offset), offset + BATCH_OFFSETS);
}

/* The local partition ends these fetches, so the chunk is requested and stays unread. */
static void request_chunk(struct fixture *fixture, int32_t partition, int64_t offset)
{
    for (int i = 0; i < 2; i++) {
        begin_fetch(fixture, 0);
        add_fetch(fixture, partition, offset);
        add_fetch(fixture, PARTITIONS - 1, 0);
        ask_fetch(fixture, VERSION);
    }
}

static void more_readers_than_the_cache_holds_take_turns(void **state)
{
    bucket.files_max = 2;
    struct fixture *fixture = tier(state, (struct oddities){0});

    connect_as(fixture, "User:a");
    request_chunk(fixture, 0, 0);
    connect_as(fixture, "User:a");
    request_chunk(fixture, 0, 300);
    assert_int_equal(counts(fixture).hits, 0);
    connect_as(fixture, "User:a");
    expect_fetch_to_take(fixture, 500, 10);
    connect_as(fixture, "User:a");
    expect_batch(fixture, 400);
    connect_as(fixture, "User:a");
    expect_fetch_to_take(fixture, 200, 2);
    /* A reader that moves on makes room at once. */
    expect_batch(fixture, 230);
    assert_int_equal(counts(fixture).chunks, 6);
    assert_true(counts(fixture).bytes <= 2 * (uint64_t)CHUNK_BYTES);
}

static void a_user_that_fills_the_cache_gives_way_and_takes_nothing_back(void **state)
{
    bucket.files_max = 3;
    struct fixture *fixture = tier(state, (struct oddities){0});

    for (int64_t offset = 0; offset < 300; offset += OBJECT_OFFSETS) {
        connect_as(fixture, "User:many");
        expect_batch(fixture, offset);
    }
    struct fake_stream *single = connect_as(fixture, "User:single");

    expect_batch(fixture, 500);
    for (int64_t offset = 30; offset < 500; offset += OBJECT_OFFSETS) {
        world_sleep(&fixture->box.world, 3 * NS_PER_SECOND);
        connect_as(fixture, "User:many");
        expect_batch(fixture, offset);
    }
    fixture->stream = single;
    fixture->box.world.hold_jobs = true;
    expect_batch(fixture, 510);
}

static void users_take_turns_at_the_rate_limit(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    throttle_set(&fixture->box.service.download_throttle, CHUNK_BYTES);
    for (int64_t offset = 0; offset < 500; offset += OBJECT_OFFSETS / 2) {
        connect_as(fixture, "User:monitor");
        send_list(fixture, TIME_BASE + offset, 1);
    }
    connect_as(fixture, "User:backfill");
    expect_fetch_to_take(fixture, 500, 2);
    assert_int_equal(counts(fixture).chunks, 3);
    world_sleep(&fixture->box.world, 10 * NS_PER_SECOND);
}

static uint64_t chunks_of_shard(struct fixture *fixture, uint32_t index)
{
    return tier_cache_counts(fixture->box.shards[index].replicas.host.remote).chunks;
}

static void shards_take_turns_at_the_rate_limit(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    throttle_set(&fixture->box.service.download_throttle, 4 * (int64_t)CHUNK_BYTES);
    for (int64_t offset = 0; offset < REMOTE_END; offset += OBJECT_OFFSETS / 2) {
        request_chunk(fixture, 0, offset);
        request_chunk(fixture, 1, offset);
    }
    world_sleep(&fixture->box.world, 2 * NS_PER_SECOND);
    assert_in_range(chunks_of_shard(fixture, 0), 4, 6);
    assert_in_range(chunks_of_shard(fixture, 1), 4, 6);
}

/* Another user keeps reading the last uploaded batch of partition 0. */
static void occupy_one_chunk(struct fixture *fixture)
{
    const struct partition_read read = {.offset = REMOTE_END - 1, .end = REMOTE_END, .remote = true, .owner.user = 1};
    struct log_slice slice;
    const enum status status =
        partition_read(box_partition(&fixture->box, 1, 0), &read, &(struct cold_reads){0}, &slice);

    assert_true(status == STATUS_OK || status == STATUS_PENDING);
    file_unref(slice.file);
}

/* Reads all tiered partitions in a session, with room for one batch and a half in each response. */
static void expect_backfill_without_waste(struct fixture *fixture, uint64_t pause_ns)
{
    begin_fetch(fixture, 100);
    fixture->fetch.session_epoch = 0;
    fixture->fetch.max_bytes = CHUNK_BYTES / 2;
    for (int32_t i = 0; i < PARTITIONS - 1; i++) {
        add_fetch(fixture, i, 0);
    }
    for (int64_t left = (int64_t)(PARTITIONS - 1) * (REMOTE_END + BATCH_OFFSETS); left > 0;) {
        occupy_one_chunk(fixture);
        send_fetch(fixture, VERSION);
        world_sleep(&fixture->box.world, pause_ns);
        assert_true(fetch_answered(fixture, VERSION));
        assert_true(fixture->fetch.session_epoch++ < REMOTE_END);
        fixture->fetch.session_id = fixture->fetched.session_id;
        for (int32_t i = 0; fixture->fetched.responses_count > 0 && i < fixture->fetched.responses->partitions_count;
             i++) {
            const struct fetch_response_responses_partitions *row = fetched(fixture, i);
            int64_t *offset = &fixture->fetch_rows[row->partition_index].fetch_offset;
            const int64_t next = row->records.size > 0 ? batches_from(row, *offset) : *offset;

            left -= next - *offset;
            *offset = next;
        }
    }
    assert_int_equal(chunks_of_shard(fixture, 0) + chunks_of_shard(fixture, 1),
                     (PARTITIONS - 1) * OBJECTS * CHUNKS_PER_OBJECT);
}

static void a_slow_reader_of_more_partitions_than_its_part_downloads_each_chunk_once(void **state)
{
    bucket.files_max = 2;
    expect_backfill_without_waste(tier(state, (struct oddities){0}), 20 * NS_PER_SECOND);
}

static void a_slow_subscription_downloads_each_chunk_once(void **state)
{
    bucket.files_max = 2;
    bucket.subscribes = true;
    expect_backfill_without_waste(tier(state, (struct oddities){0}), 20 * NS_PER_SECOND);
}

static void chunks_that_were_read_ahead_wait_for_a_reader_that_pauses_for_minutes(void **state)
{
    expect_backfill_without_waste(tier(state, (struct oddities){0}), 100 * NS_PER_SECOND);
}

static void a_reader_loses_the_chunks_that_it_leaves_and_gets_more_time_if_it_returns(void **state)
{
    bucket.files_max = 2;
    struct fixture *fixture = tier(state, (struct oddities){0});

    for (int round = 0; round < 2; round++) {
        begin_fetch(fixture, 0);
        add_fetch(fixture, 2, 0)->partition_max_bytes = 1; /* on the shard of partition 0 */
        ask_fetch(fixture, VERSION);
        assert_int_equal(batches_from(fetched(fixture, 0), 0), BATCH_OFFSETS);
        expect_fetch_to_take(fixture, round == 0 ? 300 : 100, round == 0 ? 2 : 6);
    }
}

static void a_reader_that_goes_back_does_not_wait_for_its_own_chunks(void **state)
{
    bucket.files_max = 2;
    struct fixture *fixture = tier(state, (struct oddities){0});

    expect_batch(fixture, 0);
    expect_batch(fixture, 60);
    expect_batch(fixture, 30);
    expect_batch(fixture, 0);
}

static void the_chunks_of_readers_that_have_gone_do_not_prevent_reading_ahead(void **state)
{
    bucket.files_max = 10;
    struct fixture *fixture = tier(state, (struct oddities){0});

    for (int64_t offset = OBJECT_OFFSETS; offset < REMOTE_END; offset += OBJECT_OFFSETS / 2) {
        connect_as(fixture, "User:a");
        request_chunk(fixture, 0, offset);
    }
    world_sleep(&fixture->box.world, 31 * NS_PER_SECOND);
    connect_as(fixture, "User:a");
    assert_int_equal(batches_from(fetch_at(fixture, 0, CHUNK_BYTES), 0), 30);
    fixture->box.world.hold_jobs = true;
    expect_batch(fixture, 30);
}

/* As a queue inspects the keys of records that it delivers later. */
static void a_reader_that_looks_ahead_does_not_wait_for_its_own_chunks(void **state)
{
    bucket.files_max = 2;
    struct fixture *fixture = tier(state, (struct oddities){0});
    struct partition_read read = {.end = REMOTE_END, .remote = true, .owner.user = 1};
    struct log_slice slice;

    for (; read.offset <= OBJECT_OFFSETS; read.offset += OBJECT_OFFSETS) {
        enum status status = STATUS_PENDING;

        for (int level = 0; level < 5 && status == STATUS_PENDING; level++) { /* from the manifest to the chunk */
            status = partition_read(box_partition(&fixture->box, 1, 0), &read, &(struct cold_reads){0}, &slice);
            file_unref(slice.file);
            world_sleep(&fixture->box.world, NS_PER_MS);
        }
        assert_int_equal(status, STATUS_OK);
    }
}

static void downloads_keep_to_the_rate_limit(void **state)
{
    struct fixture *fixture = tier(state, (struct oddities){0});

    throttle_set(&fixture->box.service.download_throttle, CHUNK_BYTES / 2);
    assert_int_equal(batches_from(fetch_at(fixture, 0, CHUNK_BYTES), 0), 30);
    begin_fetch(fixture, 60000);
    add_fetch(fixture, 0, 30);
    send_fetch(fixture, VERSION);
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    assert_int_equal(counts(fixture).chunks, 1);
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    assert_true(fetch_answered(fixture, VERSION));
    assert_int_equal(batches_from(fetched(fixture, 0), 30), 60);
    assert_int_equal(counts(fixture).chunks, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(more_readers_than_the_cache_holds_take_turns),
        TEST(a_user_that_fills_the_cache_gives_way_and_takes_nothing_back),
        TEST(users_take_turns_at_the_rate_limit),
        TEST(shards_take_turns_at_the_rate_limit),
        TEST(a_slow_reader_of_more_partitions_than_its_part_downloads_each_chunk_once),
        TEST(a_slow_subscription_downloads_each_chunk_once),
        TEST(chunks_that_were_read_ahead_wait_for_a_reader_that_pauses_for_minutes),
        TEST(a_reader_loses_the_chunks_that_it_leaves_and_gets_more_time_if_it_returns),
        TEST(a_reader_that_goes_back_does_not_wait_for_its_own_chunks),
        TEST(the_chunks_of_readers_that_have_gone_do_not_prevent_reading_ahead),
        TEST(a_reader_that_looks_ahead_does_not_wait_for_its_own_chunks),
        TEST(downloads_keep_to_the_rate_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
