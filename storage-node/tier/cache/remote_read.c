/* Reads from the store: a search descends from the manifest through a page, an object's footer and a chunk to a batch.
 * It keeps no state. At the first part that is missing it requests a download and ends, and its repetition gets one
 * level further. See cache.h. */
#include "storage-node/tier/cache/cache.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/cache/downloads.h"
#include "storage-node/tier/tier.h"
#include "storage-node/tier/unreadable.h"

/* Chunks that are downloaded ahead of a sequential reader. */
#define AHEAD_CHUNKS THRESHOLD("tier.ahead_chunks", 4U, 0, 2)

struct tier_cache {
    struct remote_reader reader;
    struct downloads downloads;
};

/* In the functions below, STATUS_NOT_FOUND means that the walk goes on with the next span. */
struct remote_walk {
    struct downloads *downloads;
    const struct partition *partition;
    const struct partition_read *read;
    struct cold_reads *cold;
    struct span_search search;
    int64_t limit;  /* the local start: the spans from there on are not visited */
    uint32_t ahead; /* if not 0, the walk finds nothing, but requests so many more chunks */
    /* What it has found. */
    struct log_slice slice;
    struct batch_header header;
    const struct object_footer *footer;
    const struct download_result *chunk;
    int64_t chunk_end;
};

static struct downloads *downloads_of(const struct remote_reader *reader)
{
    return &CONTAINER_OF(reader, struct tier_cache, reader)->downloads;
}

/* The statuses of the store, such as NOT_FOUND, would mean something else to a reader. */
static enum status reader_status(enum status status)
{
    return status == STATUS_OK || status == STATUS_PENDING || status == STATUS_CLOSED ? status : STATUS_IO;
}

static enum status remote_manifest(struct remote_reader *reader, const struct partition *partition,
                                   struct partition_wait *download, const struct manifest **manifest)
{
    return reader_status(
        tier_manifest(downloads_of(reader)->shard, &partition_remote(partition)->manifest, download, manifest));
}

static const struct manifest *remote_peek_manifest(struct remote_reader *reader, const struct partition *partition)
{
    return tier_peek_manifest(downloads_of(reader)->shard, &partition_remote(partition)->manifest);
}

static struct partition_wait *walk_wait(const struct remote_walk *walk)
{
    return walk->ahead > 0 ? NULL : walk->read->download;
}

static bool read_is_by_time(const struct partition_read *read)
{
    return read->kind == READ_BY_TIME || read->kind == READ_MAX_TIME;
}

static enum status walk_get(const struct remote_walk *walk, const struct object_entry *entry,
                            const struct object_chunk *chunk, const struct download_result **result)
{
    const struct download_request request = {.partition = walk->partition,
                                             .entry = entry,
                                             .chunk = chunk,
                                             .wait = walk_wait(walk),
                                             .owner = walk->read->owner,
                                             .search = read_is_by_time(walk->read),
                                             .ahead = walk->ahead > 0};

    return downloads_get(walk->downloads, &request, result);
}

/* Any failure but a wait is one of the local copy, and must not look like damage to the records. */
static enum status walk_check_file(const struct remote_walk *walk, enum status status)
{
    if (status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_COLD) {
        return status;
    }
    downloads_discard(walk->downloads, walk->chunk, status);
    return STATUS_IO;
}

static enum status walk_chunk(struct remote_walk *walk, const struct object_entry *entry,
                              const struct object_chunk *chunk)
{
    const enum status status = walk_get(walk, entry, chunk, &walk->chunk);

    if (walk->ahead > 0) {
        return --walk->ahead > 0 ? STATUS_NOT_FOUND : STATUS_END;
    }
    if (status != STATUS_OK) {
        return status;
    }
    walk->chunk_end = chunk->end_offset;
    return walk_check_file(
        walk, cached_chunk_find(&walk->chunk->chunk, &walk->search, walk->cold, &walk->slice, &walk->header));
}

static enum status walk_object(struct remote_walk *walk, const struct object_entry *entry)
{
    const struct download_result *index;
    enum status status = walk_get(walk, entry, NULL, &index);

    if (status != STATUS_OK) {
        /* Small objects have one chunk each, so their footers are read ahead together. */
        return walk->ahead > 0 && --walk->ahead > 0 ? STATUS_NOT_FOUND : status;
    }
    walk->footer = &index->footer;
    for (uint32_t i = object_footer_find(walk->footer, walk->search.offset); i < walk->footer->chunk_count; i++) {
        const struct object_chunk *chunk = &walk->footer->chunks[i];

        if (chunk->base_offset >= walk->limit) {
            break;
        }
        if (!span_search_passes(&walk->search, chunk->base_offset, chunk->end_offset, chunk->max_timestamp) &&
            (status = walk_chunk(walk, entry, chunk)) != STATUS_NOT_FOUND) {
            return status;
        }
    }
    return STATUS_NOT_FOUND;
}

static enum status walk_list(struct remote_walk *walk, const struct object_list *list,
                             enum status (*enter)(struct remote_walk *walk, const struct object_entry *entry))
{
    for (uint32_t i = object_list_find(list, walk->search.offset); i < list->count; i++) {
        const struct object_entry *entry = &list->entries[i];
        enum status status;

        if (entry->base_offset >= walk->limit) {
            break;
        }
        if (!span_search_passes(&walk->search, entry->base_offset, entry->end_offset, entry->max_timestamp) &&
            (status = enter(walk, entry)) != STATUS_NOT_FOUND) {
            return status;
        }
    }
    return STATUS_NOT_FOUND;
}

static enum status walk_page(struct remote_walk *walk, const struct object_entry *entry)
{
    const struct object_list *page;
    const enum status status = tier_page(walk->downloads->shard, entry, walk_wait(walk), &page);

    return status == STATUS_OK ? walk_list(walk, page, walk_object) : reader_status(status);
}

/* IO also if the search reaches offsets that are neither in the manifest nor in the local log. That happens while the
 * metadata is behind the log, and their records must not be skipped. */
static enum status walk_manifest(struct remote_walk *walk, const struct manifest *manifest, struct span_search search)
{
    enum status status = search.offset < manifest->start_offset ? STATUS_IO : STATUS_NOT_FOUND;

    walk->search = search;
    status = status == STATUS_NOT_FOUND ? walk_list(walk, &manifest->pages, walk_page) : status;
    status = status == STATUS_NOT_FOUND ? walk_list(walk, &manifest->objects, walk_object) : status;
    return status == STATUS_NOT_FOUND && manifest->end_offset < walk->limit ? STATUS_IO : status;
}

static void report_aborted(const struct remote_walk *walk)
{
    const struct partition_read *read = walk->read;

    if (read->aborted == NULL || (read->header != NULL && !read->header->transactional)) {
        return;
    }
    for (uint32_t i = 0; i < walk->footer->aborted_count; i++) {
        const struct object_aborted *aborted = &walk->footer->aborted[i];

        if (aborted->first_offset < walk->slice.next_offset && aborted->last_offset >= read->offset) {
            read->aborted(read->context, aborted->producer_id, aborted->first_offset);
        }
    }
}

/* A reader counts as sequential when it has come to the end of a chunk, or continues after one. */
static enum status remote_read_offset(struct remote_walk *walk, const struct manifest *manifest)
{
    const struct partition_read *read = walk->read;
    const struct span_search search = {.offset = read->offset, .timestamp = INT64_MIN};
    bool sequential = downloads_continue_at(walk->downloads, walk->partition, read->offset);
    enum status status = walk_manifest(walk, manifest, search);

    if (status == STATUS_OK && walk->slice.next_offset > read->end) {
        walk->slice = (struct log_slice){.first_offset = read->offset, .next_offset = read->offset};
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = walk_check_file(walk, cached_chunk_extend(&walk->chunk->chunk, read, walk->cold, &walk->slice));
    }
    if (status == STATUS_OK && read->header != NULL) {
        *read->header = walk->header;
    }
    if (status == STATUS_OK) {
        report_aborted(walk);
        sequential = sequential || walk->slice.next_offset >= walk->chunk_end;
    }
    if (sequential && (status == STATUS_OK || status == STATUS_PENDING)) {
        struct remote_walk ahead = *walk;

        ahead.ahead = AHEAD_CHUNKS + 1; /* the first is the reader's own */
        (void)walk_manifest(&ahead, manifest, search);
    }
    return status;
}

static enum status remote_read_time(struct remote_walk *walk, const struct manifest *manifest)
{
    const struct partition_read *read = walk->read;
    struct span_search search = {
        .offset = read->offset, .timestamp = read->timestamp_ms, .largest = read->kind == READ_MAX_TIME};
    enum status status = walk_manifest(walk, manifest, search);

    if (search.largest && status == STATUS_NOT_FOUND) {
        search = (struct span_search){.offset = read->offset, .timestamp = walk->search.timestamp};
        status = walk_manifest(walk, manifest, search);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* A request for many partitions must not fill the cache with chunks that nobody may read. */
    downloads_spend(walk->downloads, walk->chunk, read->owner);
    return walk->slice.next_offset <= read->end ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status remote_read(struct remote_reader *reader, const struct partition *partition,
                               const struct partition_read *read, struct cold_reads *cold, struct log_slice *slice)
{
    struct remote_walk walk = {.downloads = downloads_of(reader),
                               .partition = partition,
                               .read = read,
                               .cold = cold,
                               .limit = partition_log_start_offset(partition->log)};
    const struct manifest *manifest;
    enum status status = remote_manifest(reader, partition, read->download, &manifest);

    ASSERT(read->kind != READ_LENT && read->offset < walk.limit);
    if (status == STATUS_OK) {
        status = read_is_by_time(read) ? remote_read_time(&walk, manifest) : remote_read_offset(&walk, manifest);
    }
    ASSERT(status == reader_status(status) || status == STATUS_COLD || status == STATUS_NOT_FOUND);
    if (status == STATUS_OK) {
        *slice = walk.slice;
    } else if (status == STATUS_IO) {
        unreadable_note(walk.downloads->shard, partition, read);
    }
    if (status == STATUS_OK && slice->size > 0) {
        slice->file = file_ref(walk.chunk->chunk.file);
        walk.downloads->counts.hits++;
    }
    return status;
}

static void remote_note_position(struct remote_reader *reader, const struct partition *partition,
                                 struct read_owner owner, int64_t offset)
{
    downloads_note_position(downloads_of(reader), partition, owner, offset);
}

static int64_t remote_estimate_time(struct remote_reader *reader, const struct partition *partition, int64_t offset)
{
    const struct manifest *manifest;

    if (remote_manifest(reader, partition, NULL, &manifest) != STATUS_OK) {
        return -1;
    }
    const struct object_list *list = &manifest->objects;
    const uint32_t page = object_list_find(&manifest->pages, offset);

    if (page < manifest->pages.count &&
        tier_page(downloads_of(reader)->shard, &manifest->pages.entries[page], NULL, &list) != STATUS_OK) {
        return -1;
    }
    const uint32_t found = object_list_find(list, offset);

    if (found == list->count) {
        return -1;
    }
    const struct object_entry *entry = &list->entries[found];
    const int64_t first = entry->first_timestamp;

    if (first < 0 || first >= entry->max_timestamp || offset <= entry->base_offset) {
        return first < 0 ? -1 : first;
    }
    const double share = (double)(offset - entry->base_offset) / (double)(entry->end_offset - 1 - entry->base_offset);
    const double later = share * (double)(entry->max_timestamp - first);

    return later < (double)(entry->max_timestamp - first) ? first + (int64_t)later : entry->max_timestamp;
}

void tier_cache_create(struct shard *shard)
{
    if (shard->service->store == NULL) {
        return;
    }
    struct tier_cache *cache = memory_alloc(sizeof(*cache));

    cache->reader = (struct remote_reader){.read = remote_read,
                                           .note_position = remote_note_position,
                                           .manifest = remote_manifest,
                                           .peek_manifest = remote_peek_manifest,
                                           .estimate_time = remote_estimate_time};
    downloads_init(&cache->downloads, shard);
    shard->replicas.host.remote = &cache->reader;
}

void tier_cache_stop(struct shard *shard)
{
    if (shard->replicas.host.remote != NULL) {
        downloads_stop(downloads_of(shard->replicas.host.remote));
    }
}

bool tier_cache_idle(const struct shard *shard)
{
    return shard->replicas.host.remote == NULL || downloads_idle(downloads_of(shard->replicas.host.remote));
}

void tier_cache_destroy(struct shard *shard)
{
    struct remote_reader *reader = shard->replicas.host.remote;

    if (reader != NULL) {
        downloads_deinit(downloads_of(reader));
        memory_free(CONTAINER_OF(reader, struct tier_cache, reader));
        shard->replicas.host.remote = NULL;
    }
}

struct tier_cache_counts tier_cache_counts(const struct remote_reader *cache)
{
    struct tier_cache_counts counts = {0};

    if (cache != NULL) {
        counts = downloads_of(cache)->counts;
        counts.bytes = downloads_of(cache)->chunks.bytes;
    }
    return counts;
}
