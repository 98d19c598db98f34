/* Requests for records that are only in the store. The test stands in for the store and for the shard's manifests. */
#include "tests/unit/server/talk.h"

#include "common/base/memory.h"
#include "common/rpc/server/connection.h"
#include "common/wire/error.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/server/fetch/record_time.h"
#include "storage-node/tier/cache/cache.h"
#include "storage-node/tier/tier.h"
#include "wire/list_offsets.h"
#include "wire/offset_for_leader_epoch.h"

/* Six objects of ten batches of ten records; the first three objects are in a page. A record's timestamp is TIME_BASE
 * plus its offset. Epoch 1 ends at EPOCH_3_START, and epoch 3 at REMOTE_END. */
#define OBJECTS 6
#define OBJECT_OFFSETS 100
#define BATCH_OFFSETS 10
#define REMOTE_END 600
#define EPOCH_3_START 250
#define LEADER_EPOCH 5
#define TIME_BASE 1000
#define ABORTED_FIRST 95
#define ABORTED_LAST 215
/* With three batches in a chunk. */
#define CHUNK_BYTES 4000
#define CHUNKS_PER_OBJECT 4
#define VERSION 12
/* After which even an unfinished chunk has left the cache. */
#define EXPIRY_NS (362 * NS_PER_SECOND)

/* Batches that differ from the usual ones. */
struct oddities {
    int64_t newest;    /* the batch at this offset has the greatest timestamp; 0: none */
    int64_t gap[2];    /* no batch begins in this range */
    int64_t empty[2];  /* the batches that begin in this range have no records */
};

static struct {
    struct store store;
    struct store_name names[OBJECTS];
    struct buffer objects[OBJECTS];
    struct manifest manifest;
    struct object_list page;
    struct remote_log remote;
    enum status failure;          /* of every download */
    enum status manifest_failure; /* of every request for the manifest */
    int gets;
    int64_t files_max;
    bool few_footers; /* the cache holds two */
    bool subscribes;
    bool on_disk; /* no chunk is meant for memory */
} bucket;

/* The linker puts these in the place of tier.h's. */
__typeof__(tier_manifest) __wrap_tier_manifest;
__typeof__(tier_page) __wrap_tier_page;
__typeof__(tier_peek_manifest) __wrap_tier_peek_manifest;

enum status __wrap_tier_manifest(struct shard *shard, const struct store_name *name, struct partition_wait *wait,
                                 const struct manifest **manifest)
{
    (void)shard;
    (void)name;
    (void)wait;
    *manifest = &bucket.manifest;
    return bucket.manifest_failure;
}

enum status __wrap_tier_page(struct shard *shard, const struct object_entry *entry, struct partition_wait *wait,
                             const struct object_list **page)
{
    (void)shard;
    (void)entry;
    (void)wait;
    *page = &bucket.page;
    return STATUS_OK;
}

const struct manifest *__wrap_tier_peek_manifest(const struct shard *shard, const struct store_name *name)
{
    (void)shard;
    (void)name;
    return &bucket.manifest;
}

static enum status bucket_get(struct store *store, struct store_call *call, const char *name, struct store_range range,
                              struct buffer *into)
{
    int index = 0;

    (void)store;
    bucket.gets++;
    if (bucket.failure != STATUS_OK) {
        return store_fail(call, bucket.failure, "%s fails", name);
    }
    while (strcmp(bucket.names[index].text, name) != 0) {
        index++;
    }
    buffer_append(into, bucket.objects[index].data + range.offset, range.size);
    return STATUS_OK;
}

static int64_t small_thresholds(const char *name, int64_t usual, int64_t least, int64_t most)
{
    (void)most;
    if (strcmp(name, "store.chunk_bytes") == 0) {
        return CHUNK_BYTES;
    }
    if (strcmp(name, "tier.mark_bytes") == 0) {
        return CHUNK_BYTES / 2;
    }
    if (strcmp(name, "tier.footer_bytes") == 0 && bucket.few_footers) {
        return 0;
    }
    if (strcmp(name, "tier.cache_files") == 0 && bucket.files_max > 0) {
        return bucket.files_max;
    }
    if (strcmp(name, "tier.cache_memory_bytes") == 0) {
        return bucket.on_disk ? 0 : 3 * CHUNK_BYTES; /* so that a backfill uses both memory and the disk */
    }
    return strcmp(name, "fetch.news_partitions") == 0 && bucket.subscribes ? least : usual;
}

static void append_batch(struct buffer *out, int64_t offset, const struct oddities *odd)
{
    static const uint8_t value[100];
    const int64_t time = offset > 0 && offset == odd->newest ? 100 * TIME_BASE : TIME_BASE + offset;
    struct batch_options options = batch_options_default();
    struct batch_builder builder;

    if (offset >= odd->gap[0] && offset < odd->gap[1]) {
        return;
    }
    options.base_offset = offset;
    options.partition_leader_epoch = offset < EPOCH_3_START ? 1 : 3;
    batch_builder_init(&builder, &options);
    for (int i = 0; i < BATCH_OFFSETS && (offset < odd->empty[0] || offset >= odd->empty[1]); i++) {
        const struct record_draft draft = {.timestamp = time + i, .value = bytes_of(value, sizeof(value))};

        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
    }
    batch_builder_extend(&builder, offset + BATCH_OFFSETS - 1, time);
    const struct space batch = batch_builder_finish(&builder);

    buffer_append(out, batch.data, batch.size);
    batch_builder_deinit(&builder);
}

static void upload_object(int index, const struct oddities *odd)
{
    const int64_t base = (int64_t)index * OBJECT_OFFSETS;
    struct object_entry entry = {.name = store_name_format(&(struct store_key){.number = base}),
                                 .base_offset = base,
                                 .end_offset = base + OBJECT_OFFSETS};
    struct object_builder builder = {0};
    struct buffer batches = {0};
    struct store_body body;

    for (int64_t offset = base; offset < entry.end_offset; offset += BATCH_OFFSETS) {
        append_batch(&batches, offset, odd);
    }
    assert_int_equal(object_builder_add_bytes(&builder, buffer_bytes(&batches), INT64_MAX, INT32_MAX), STATUS_OK);
    if (base <= ABORTED_LAST) {
        object_builder_add_aborted(&builder, (struct object_aborted){7, ABORTED_FIRST, ABORTED_LAST});
    }
    assert_int_equal(object_builder_finish(&builder, &entry, &body), STATUS_OK);
    const size_t size = (size_t)store_body_size(&body);

    assert_int_equal(store_body_read(&body, 0, buffer_reserve(&bucket.objects[index], size), size), STATUS_OK);
    bucket.objects[index].size = size;
    bucket.names[index] = entry.name;
    manifest_append(&bucket.manifest, &entry);
    if (entry.max_timestamp > bucket.remote.pointer.max_timestamp) {
        bucket.remote.pointer.max_timestamp = entry.max_timestamp;
    }
    object_builder_deinit(&builder);
    buffer_deinit(&batches);
}

static void set_role(struct fixture *fixture, int32_t index, bool leader)
{
    partition_set_role(box_partition(&fixture->box, 1, index),
                       &(struct partition_role){.leader = leader,
                                                .leader_id = leader ? BOX_NODE : 2,
                                                .leader_epoch = leader ? LEADER_EPOCH : LEADER_EPOCH + 1,
                                                .remote = &bucket.remote});
    world_run(&fixture->box.world);
}

/* All partitions but the last get the same remote log, and one local batch after it. The last has only that batch. */
static struct fixture *tier(void **state, struct oddities odd)
{
    static const struct store_ops ops = {.get = bucket_get};
    const struct store_name page_name = store_name_format(&(struct store_key){.kind = STORE_KIND_PAGE});
    struct fixture *fixture = *state;
    struct buffer page = {0};

    bucket.store.ops = &ops;
    bucket.remote = (struct remote_log){
        .pointer = {.end_offset = REMOTE_END, .last_epoch = 3}, .manifest = {"manifest"}, .enabled = true};
    for (int i = 0; i < OBJECTS; i++) {
        upload_object(i, &odd);
        if (i == 2) {
            manifest_seal(&bucket.manifest, &page_name, &page);
        }
    }
    assert_int_equal(manifest_page_decode(buffer_bytes(&page), bucket.manifest.pages.entries, &bucket.page), STATUS_OK);
    buffer_deinit(&page);
    manifest_add_epoch(&bucket.manifest, 1, 0);
    manifest_add_epoch(&bucket.manifest, 3, EPOCH_3_START);
    fixture->box.service.store = &bucket.store;
    for (uint32_t i = 0; i < BOX_LOOPS; i++) {
        tier_cache_create(&fixture->box.shards[i]);
    }
    for (int32_t i = 0; i < PARTITIONS - 1; i++) {
        set_role(fixture, i, true);
    }
    world_sleep(&fixture->box.world, 3 * NS_PER_SECOND); /* maintenance restarts the logs at the remote end */
    begin_produce(fixture, -1);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_produce(fixture, i, &(struct batch_recipe){.records = 10, .timestamp = TIME_BASE + REMOTE_END, .step = 1});
    }
    ask_produce(fixture, 9);
    assert_int_equal(produced(fixture, 0)->base_offset, REMOTE_END);
    return fixture;
}

static int set_up(void **state)
{
    memset(&bucket, 0, sizeof(bucket));
    threshold_source = small_thresholds;
    return setup(state);
}

static int tear_down(void **state)
{
    struct box *box = &((struct fixture *)*state)->box;

    for (uint32_t i = 0; i < BOX_LOOPS; i++) {
        tier_cache_stop(&box->shards[i]);
    }
    box->world.hold_jobs = false;
    world_run(&box->world);
    for (uint32_t i = 0; i < BOX_LOOPS; i++) {
        assert_true(tier_cache_idle(&box->shards[i]));
        tier_cache_destroy(&box->shards[i]);
    }
    for (int i = 0; i < OBJECTS; i++) {
        buffer_deinit(&bucket.objects[i]);
    }
    manifest_deinit(&bucket.manifest);
    object_list_deinit(&bucket.page);
    return teardown(state);
}

/* --- helpers --- */

static struct shard *shard_of_first(struct fixture *fixture)
{
    return &fixture->box.shards[shard_of(&fixture->box.shards[0], maker_topic_id(1), 0)];
}

static struct tier_cache_counts counts(struct fixture *fixture)
{
    return tier_cache_counts(shard_of_first(fixture)->replicas.host.remote);
}

static const struct fetch_response_responses_partitions *fetch_at(struct fixture *fixture, int64_t offset,
                                                                  int32_t bytes_max)
{
    begin_fetch(fixture, 0);
    fixture->fetch.isolation_level = 1;
    add_fetch(fixture, 0, offset)->partition_max_bytes = bytes_max;
    ask_fetch(fixture, VERSION);
    return fetched(fixture, 0);
}

/* Checks that the row has whole, consecutive batches from `first` on. Returns the offset after them. */
static int64_t batches_from(const struct fetch_response_responses_partitions *row, int64_t first)
{
    struct bytes rest = bytes_of(row->records.data, row->records.size);
    struct batch_header header;
    struct bytes batch;

    assert_int_equal(row->error_code, ERROR_NONE);
    assert_true(rest.size > 0);
    while (rest.size > 0) {
        assert_int_equal(batch_next(&rest, &batch), STATUS_OK);
        assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
        assert_true(batch_crc_matches(batch));
        assert_int_equal(header.base_offset, first);
        first = batch_last_offset(&header) + 1;
    }
    return first;
}

static void send_list(struct fixture *fixture, int64_t time, int32_t partitions)
{
    struct list_offsets_request_topics_partitions rows[PARTITIONS];
    struct list_offsets_request_topics topic = {
        .name = STRING("events"), .partitions = rows, .partitions_count = partitions};
    const struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};

    for (int32_t i = 0; i < partitions; i++) {
        list_offsets_request_topics_partitions_init(&rows[i]);
        rows[i].partition_index = i;
        rows[i].timestamp = time;
    }
    box_send(&fixture->box, fixture->stream, API_LIST_OFFSETS, 11, &request);
    world_run(&fixture->box.world);
}

static const struct list_offsets_response_topics_partitions *listed(struct fixture *fixture)
{
    struct list_offsets_response response;

    assert_true(box_take(fixture->stream, API_LIST_OFFSETS, 11, &fixture->arena, &response));
    return response.topics->partitions;
}

static void expect_offset(struct fixture *fixture, int64_t time, int64_t offset, int32_t leader_epoch)
{
    send_list(fixture, time, 1);
    const struct list_offsets_response_topics_partitions *row = listed(fixture);

    assert_int_equal(row->error_code, ERROR_NONE);
    assert_int_equal(row->offset, offset);
    assert_int_equal(row->leader_epoch, leader_epoch);
}

static void move_start(struct fixture *fixture, int64_t start)
{
    bucket.remote.pointer.start_offset = start;
    manifest_advance_start(&bucket.manifest, start);
    set_role(fixture, 0, true);
}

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

static void reading_ahead_does_not_take_back_what_a_stalled_reader_has_given_up(void **state)
{
    bucket.files_max = 2;
    struct fixture *fixture = tier(state, (struct oddities){0});

    expect_batch(fixture, 0);
    expect_batch(fixture, 60);
    expect_fetch_to_take(fixture, 30, 2);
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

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
        TEST(more_readers_than_the_cache_holds_take_turns),
        TEST(a_user_that_fills_the_cache_gives_way_and_takes_nothing_back),
        TEST(users_take_turns_at_the_rate_limit),
        TEST(shards_take_turns_at_the_rate_limit),
        TEST(a_slow_reader_of_more_partitions_than_its_part_downloads_each_chunk_once),
        TEST(a_slow_subscription_downloads_each_chunk_once),
        TEST(chunks_that_were_read_ahead_wait_for_a_reader_that_pauses_for_minutes),
        TEST(a_reader_loses_the_chunks_that_it_leaves_and_gets_more_time_if_it_returns),
        TEST(reading_ahead_does_not_take_back_what_a_stalled_reader_has_given_up),
        TEST(the_chunks_of_readers_that_have_gone_do_not_prevent_reading_ahead),
        TEST(downloads_keep_to_the_rate_limit),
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
