/* Partitions whose records are only in the store. It stands in for the store and for the shard's manifests, so only
 * one file of a program may include it. */
#ifndef TESTS_UNIT_SERVER_REMOTE_RIG_H
#define TESTS_UNIT_SERVER_REMOTE_RIG_H

#include "tests/unit/server/talk.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/tier/cache/cache.h"
#include "storage-node/tier/tier.h"
#include "wire/list_offsets.h"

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

static inline enum status bucket_get(struct store *store, struct store_call *call, const char *name,
                                     struct store_range range, struct buffer *into)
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

static inline int64_t small_thresholds(const char *name, int64_t usual, int64_t least, int64_t most)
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

static inline void append_batch(struct buffer *out, int64_t offset, const struct oddities *odd)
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

static inline void upload_object(int index, const struct oddities *odd)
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

static inline void set_role(struct fixture *fixture, int32_t index, bool leader)
{
    partition_set_role(box_partition(&fixture->box, 1, index),
                       &(struct partition_role){.leader = leader,
                                                .leader_id = leader ? BOX_NODE : 2,
                                                .leader_epoch = leader ? LEADER_EPOCH : LEADER_EPOCH + 1,
                                                .remote = &bucket.remote});
    world_run(&fixture->box.world);
}

/* All partitions but the last get the same remote log, and one local batch after it. The last has only that batch. */
static inline struct fixture *tier(void **state, struct oddities odd)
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

static inline int set_up(void **state)
{
    memset(&bucket, 0, sizeof(bucket));
    threshold_source = small_thresholds;
    return setup(state);
}

static inline int tear_down(void **state)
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

static inline struct shard *shard_of_first(struct fixture *fixture)
{
    return &fixture->box.shards[shard_of(&fixture->box.shards[0], maker_topic_id(1), 0)];
}

static inline struct tier_cache_counts counts(struct fixture *fixture)
{
    return tier_cache_counts(shard_of_first(fixture)->replicas.host.remote);
}

static inline const struct fetch_response_responses_partitions *fetch_at(struct fixture *fixture, int64_t offset,
                                                                         int32_t bytes_max)
{
    begin_fetch(fixture, 0);
    fixture->fetch.isolation_level = 1;
    add_fetch(fixture, 0, offset)->partition_max_bytes = bytes_max;
    ask_fetch(fixture, VERSION);
    return fetched(fixture, 0);
}

/* Checks that the row has whole, consecutive batches from `first` on. Returns the offset after them. */
static inline int64_t batches_from(const struct fetch_response_responses_partitions *row, int64_t first)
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

static inline void send_list(struct fixture *fixture, int64_t time, int32_t partitions)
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

static inline const struct list_offsets_response_topics_partitions *listed(struct fixture *fixture)
{
    struct list_offsets_response response;

    assert_true(box_take(fixture->stream, API_LIST_OFFSETS, 11, &fixture->arena, &response));
    return response.topics->partitions;
}

static inline void expect_offset(struct fixture *fixture, int64_t time, int64_t offset, int32_t leader_epoch)
{
    send_list(fixture, time, 1);
    const struct list_offsets_response_topics_partitions *row = listed(fixture);

    assert_int_equal(row->error_code, ERROR_NONE);
    assert_int_equal(row->offset, offset);
    assert_int_equal(row->leader_epoch, leader_epoch);
}

static inline void move_start(struct fixture *fixture, int64_t start)
{
    bucket.remote.pointer.start_offset = start;
    manifest_advance_start(&bucket.manifest, start);
    set_role(fixture, 0, true);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
