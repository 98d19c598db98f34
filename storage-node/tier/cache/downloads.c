/* See downloads.h. No function that a reader calls frees a download. */
#include "storage-node/tier/cache/downloads.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/env/heap_file.h"
#include "common/metadata/topic_partition.h"
#include "common/store/task.h"
#include "common/trace/trace.h"
#include "storage-node/server/shard/service.h"

#include <stdio.h>
#include <string.h>

/* The downloads in flight in one pool, and how many of them leave no place for reading ahead. */
#define LOADS_MAX 8U
#define LOADS_AHEAD_MAX 6U
#define ATTEMPTS_MAX 3
/* A pool always has room for this many, because one search by time may need two chunks. */
#define POOL_COUNT_MIN 2U
#define CHUNK_FILES_MAX THRESHOLD("tier.cache_files", 256U, 2, 8)
/* So many chunks are kept even if the segments' file cache has no descriptors to spare. */
#define CHUNK_FILES_GRANTED 8U
#define CHUNK_HOLD_NS ((uint64_t)THRESHOLD("tier.cache_hold_ms", 10000, 200, 1000) * NS_PER_MS)
/* The hold ends early when a chunk's readers have paused for so long. They may have wanted only a few records. */
#define READER_PAUSE_NS (2 * NS_PER_SECOND)
/* Writing a chunk to a file doubles the CPU time of a backfill. So chunks stay in memory up to this size and up to this
 * part of the pool, which is enough for one reader at full speed. */
#define CHUNK_MEMORY_MAX THRESHOLD("tier.cache_memory_bytes", UINT64_C(32) << 20, 0, 10000)
#define CHUNK_MEMORY_DIVISOR 4
/* The limit of a shard's chunks while the disk does not take them. */
#define CHUNK_CRAMPED_MAX (UINT64_C(64) << 20)
#define FOOTER_BYTES_MAX THRESHOLD("tier.footer_bytes", UINT64_C(16) << 20, 4000, 40000)
#define FOOTER_HOLD_NS (CHUNK_HOLD_NS / 10)
/* About the memory of a footer, for each of its bytes in the store. */
#define FOOTER_EXPANSION 2
#define FAILED_NS (2 * NS_PER_SECOND)
/* What no reader has asked for so long is evicted, or leaves the queue. */
#define UNUSED_NS (30 * NS_PER_SECOND)
#define UNWANTED_NS (5 * NS_PER_SECOND)
/* The timer's delay while a queue waits for room, and otherwise. */
#define QUEUE_CHECK_NS (100 * NS_PER_MS)
#define EXPIRY_CHECK_NS NS_PER_SECOND
/* A segment's file ids count up from 0, and never get here. */
#define CHUNK_ID_FIRST (UINT64_C(1) << 63)

enum download_state { DOWNLOAD_QUEUED, DOWNLOAD_AHEAD, DOWNLOAD_LOADING, DOWNLOAD_READY, DOWNLOAD_SPENT,
                      DOWNLOAD_FAILED };

/* `name` is not hashed, so that downloads_spend finds a chunk without it. */
struct download_key {
    struct topic_partition partition;
    bool chunk; /* otherwise a footer */
    int64_t end_offset;
    const char *name; /* NULL: any */
};

struct download {
    struct download_result result; /* a worker has it while loading */
    struct downloads *downloads;
    struct list link; /* in the list that the state names */
    enum download_state state;
    struct download_key key;
    struct object_entry entry;
    struct object_chunk chunk;
    struct buffer batches; /* for the download of a chunk */
    struct list waiters; /* of struct partition_wait */
    char *directory;     /* the log directory for a chunk's file */
    uint16_t drive;
    uint32_t slot;
    uint64_t size;    /* what it counts for in its pool */
    uint64_t used_ns; /* when a reader last asked for it */
    uint64_t ended_ns; /* when it became ready, or failed */
    bool for_memory;   /* a chunk that is not to be written to the disk */
    bool served;       /* a reader has had it */
    bool reserved;     /* a descriptor of the file cache */
    struct store_task task;
    struct env_job release;
};

static uint64_t download_hash(const struct download_key *key)
{
    return hash_u64(topic_partition_hash(key->partition.topic_id, key->partition.index) + (uint64_t)key->end_offset +
                    (key->chunk ? 1U : 0U));
}

static bool download_has_key(const void *value, const void *wanted)
{
    const struct download_key *own = &((const struct download *)value)->key;
    const struct download_key *key = wanted;

    return own->chunk == key->chunk && own->end_offset == key->end_offset &&
           own->partition.index == key->partition.index &&
           uuid_equal(own->partition.topic_id, key->partition.topic_id) &&
           (key->name == NULL || strcmp(own->name, key->name) == 0);
}

static struct download_pool *download_pool_of(const struct download *download)
{
    return download->key.chunk ? &download->downloads->chunks : &download->downloads->footers;
}

static struct download *download_first(const struct list *list)
{
    return list_empty(list) ? NULL : LIST_ENTRY(list->next, struct download, link);
}

static bool download_takes_room(enum download_state state)
{
    return state == DOWNLOAD_LOADING || state == DOWNLOAD_READY || state == DOWNLOAD_SPENT;
}

/* Moves the download to the end of its new state's list, and keeps the pool's sums. */
static void download_move(struct download *download, enum download_state state)
{
    struct download_pool *pool = download_pool_of(download);
    struct list *const lists[] = {&pool->queued, &pool->ahead, &pool->loading,
                                  &pool->ready,  &pool->spent, &download->downloads->failed};

    if (download_takes_room(download->state)) {
        pool->bytes -= download->size;
        pool->memory_bytes -= download->for_memory ? download->size : 0;
        pool->memory_count -= download->for_memory ? 1 : 0;
        pool->loads -= download->state == DOWNLOAD_LOADING ? 1 : 0;
        pool->count--;
    }
    if (download_takes_room(state)) {
        pool->bytes += download->size;
        pool->memory_bytes += download->for_memory ? download->size : 0;
        pool->memory_count += download->for_memory ? 1 : 0;
        pool->loads += state == DOWNLOAD_LOADING ? 1 : 0;
        pool->count++;
    }
    download->state = state;
    list_remove(&download->link);
    list_append(lists[state], &download->link);
}

/* A waiter may repeat its read at once, and so wait for this download again, or cancel another waiter. */
static void download_wake(struct download *download)
{
    struct list waiters;
    struct list *link;

    list_init(&waiters);
    list_move_all(&waiters, &download->waiters);
    while ((link = list_take_first(&waiters)) != NULL) {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        wait->done(wait, STATUS_OK);
    }
}

/* --- eviction --- */

/* Closing a chunk's file frees its pages and blocks, which is too slow for the loop. */
static void release_work(struct env_job *job)
{
    cached_chunk_deinit(&CONTAINER_OF(job, struct download, release)->result.chunk);
}

static void release_done(struct env_job *job)
{
    struct download *download = CONTAINER_OF(job, struct download, release);

    download->downloads->releases--;
    memory_free(download);
}

/* It must not be loading. */
static void download_free(struct download *download)
{
    struct downloads *downloads = download->downloads;
    const bool removed = map_remove(&downloads->all, download_hash(&download->key), download);

    ASSERT(removed);
    download_move(download, DOWNLOAD_FAILED);
    list_remove(&download->link);
    download_wake(download);
    if (download->reserved) {
        file_cache_unreserve(downloads->shard->replicas.files);
    }
    object_footer_deinit(&download->result.footer);
    buffer_deinit(&download->batches);
    memory_free(download->directory);
    if (download->result.chunk.file == NULL) {
        memory_free(download);
        return;
    }
    downloads->releases++;
    download->release = (struct env_job){.work = release_work, .done = release_done};
    env_submit_to(downloads->shard->env, ENV_LANE_READ, download->drive, &download->release);
}

/* Slices keep a chunk's file after its eviction. That would let clients that stop reading use any amount of memory. */
static bool download_is_pinned(const struct download *download)
{
    return download->result.chunk.in_memory && file_is_shared(download->result.chunk.file);
}

/* Frees the first of the list that is not within its hold of `hold_ns`. False: there is none. */
static bool downloads_evict(const struct downloads *downloads, const struct list *list, uint64_t hold_ns)
{
    const uint64_t now_ns = env_now_ns(downloads->shard->env);

    LIST_EACH(link, list)
    {
        struct download *download = LIST_ENTRY(link, struct download, link);
        const bool left = download->served && download->used_ns + READER_PAUSE_NS <= now_ns;

        if ((left || download->ended_ns + hold_ns <= now_ns) && !download_is_pinned(download)) {
            download_free(download);
            return true;
        }
    }
    return false;
}

/* Frees those at the head of the list that no reader has asked for within `age_ns`. */
static void downloads_expire(const struct downloads *downloads, const struct list *list, uint64_t age_ns)
{
    for (struct list *link = list->next; link != list;) {
        struct download *download = LIST_ENTRY(link, struct download, link);

        if (download->used_ns + age_ns > env_now_ns(downloads->shard->env)) {
            return;
        }
        link = link->next;
        if (!download_is_pinned(download)) {
            download_free(download);
        }
    }
}

/* Frees the list's chunks on a disk that has too little space. */
static void downloads_vacate(const struct list *list, uint16_t drive)
{
    for (struct list *link = list->next; link != list;) {
        struct download *download = LIST_ENTRY(link, struct download, link);

        link = link->next;
        if (download->drive == drive && !download->result.chunk.in_memory) {
            download_free(download);
        }
    }
}

/* After a chunk was meant for the disk. `cramped`: it had to stay in memory. */
static void downloads_note_disk(struct downloads *downloads, uint16_t drive, bool cramped)
{
    downloads->chunks.bytes_max =
        cramped && downloads->shard_bytes > CHUNK_CRAMPED_MAX ? CHUNK_CRAMPED_MAX : downloads->shard_bytes;
    if (cramped) {
        downloads_vacate(&downloads->chunks.ready, drive);
        downloads_vacate(&downloads->chunks.spent, drive);
    }
}

/* --- loading --- */

/* Such chunks all have buffers of one size. */
static bool download_is_full(const struct download *download)
{
    return download->key.chunk && download->size <= OBJECT_CHUNK_BYTES &&
           download->size >= OBJECT_CHUNK_BYTES - (OBJECT_CHUNK_BYTES / 4);
}

static enum status download_chunk(struct download *download)
{
    struct shard *shard = download->downloads->shard;
    struct store_task *task = &download->task;
    char path[DISK_PATH_MAX];
    const struct chunk_target target = {.disk = shard->env->disk, .path = path, .drive = download->drive};
    struct buffer *batches = &download->batches;

    (void)buffer_reserve(batches, download_is_full(download) ? OBJECT_CHUNK_BYTES : 0);
    enum status status = object_chunk_load(task->store, &task->call, download->key.name, &download->chunk, batches);

    (void)snprintf(path, sizeof(path), "%s/.millrace_cache.%u.%u", download->directory, shard->index, download->slot);
    if (status == STATUS_OK &&
        cached_chunk_create(&download->result.chunk, batches, download->for_memory ? NULL : &target) != STATUS_OK) {
        status = store_fail(&task->call, STATUS_CORRUPT, "a chunk of %s does not consist of batches",
                            download->key.name);
    }
    buffer_deinit(batches);
    return status;
}

static enum status download_work(struct store_task *task)
{
    struct download *download = CONTAINER_OF(task, struct download, task);

    return download->key.chunk
               ? download_chunk(download)
               : object_footer_load(task->store, &task->call, &download->entry, &download->result.footer);
}

static void download_fail(struct download *download, enum status status, const char *problem)
{
    struct downloads *downloads = download->downloads;

    download->ended_ns = env_now_ns(downloads->shard->env);
    download_move(download, DOWNLOAD_FAILED);
    env_at_turn_end(downloads->shard->env, &downloads->hook);
    if (downloads->stopping) {
        return;
    }
    downloads->counts.failures++;
    if (status == STATUS_NOT_FOUND || status == STATUS_TRUNCATED || status == STATUS_CORRUPT) {
        downloads->counts.damaged++;
        trace_error("remote_object_damaged", T_TEXT("object", download->key.name),
                    T_INT("base_offset", download->entry.base_offset), T_INT("end_offset", download->entry.end_offset),
                    T_TEXT("problem", problem));
    } else {
        trace_warn("remote_read_failed", T_TEXT("object", download->key.name), T_STATUS("status", status),
                   T_TEXT("problem", problem));
    }
}

static void download_done(struct store_task *task, enum status status)
{
    struct download *download = CONTAINER_OF(task, struct download, task);
    struct downloads *downloads = download->downloads;
    struct env *env = downloads->shard->env;

    download_pool_of(download)->slots &= ~(1U << download->slot);
    if (status != STATUS_OK) {
        download_fail(download, status, task->call.problem);
        download_wake(download);
        return;
    }
    if (download->key.chunk) {
        download->result.chunk.id = CHUNK_ID_FIRST + downloads->counts.chunks++;
        downloads->counts.downloaded_bytes += download->size;
    }
    if (download->key.chunk && !download->for_memory) {
        downloads_note_disk(downloads, download->drive, download->result.chunk.in_memory);
    }
    download->ended_ns = env_now_ns(env);
    download->used_ns = download->ended_ns;
    download_move(download, DOWNLOAD_READY);
    env_at_turn_end(env, &downloads->hook);
    download_wake(download);
}

static void download_start(struct download *download)
{
    struct shard *shard = download->downloads->shard;
    struct download_pool *pool = download_pool_of(download);

    download->slot = (uint32_t)__builtin_ctz(~pool->slots);
    pool->slots |= 1U << download->slot;
    download_move(download, DOWNLOAD_LOADING);
    if (download->key.chunk) {
        throttle_take(&shard->service->download_throttle, download->size, env_now_ns(shard->env));
        download->reserved = !download->for_memory && file_cache_can_reserve(shard->replicas.files);
    }
    if (download->reserved) {
        file_cache_reserve(shard->replicas.files);
    }
    download->task = (struct store_task){.work = download_work, .done = download_done, .attempts_max = ATTEMPTS_MAX};
    store_task_start(&download->task, shard->env, shard->service->store, ENV_LANE_STORE_READ);
}

/* Reading ahead gets half of the pool. */
static bool download_fits(const struct download *download)
{
    const struct download_pool *pool = download_pool_of(download);
    const uint32_t parts = download->state == DOWNLOAD_AHEAD ? 2 : 1;

    if (download->key.chunk && pool->count >= CHUNK_FILES_GRANTED &&
        !file_cache_can_reserve(download->downloads->shard->replicas.files)) {
        return false;
    }
    return (pool->count < POOL_COUNT_MIN && parts == 1) ||
           (pool->bytes + download->size <= pool->bytes_max / parts && pool->count < pool->count_max / parts);
}

/* Chunks in memory can be pinned, so they must leave most of the pool to others. */
static bool download_fits_memory(const struct download *download)
{
    const struct download_pool *pool = download_pool_of(download);
    const uint64_t bytes = pool->memory_bytes + download->size;

    return download->key.chunk && bytes <= CHUNK_MEMORY_MAX &&
           bytes <= download->downloads->shard_bytes / CHUNK_MEMORY_DIVISOR &&
           pool->memory_count < pool->count_max / CHUNK_MEMORY_DIVISOR;
}

/* Takes the memory of the spent chunk that is next to be evicted. The page faults of a new buffer would take a quarter
 * of a backfill's CPU time. */
static void download_inherit_buffer(struct download *download)
{
    struct download *spent = download_first(&download_pool_of(download)->spent);

    if (spent != NULL && spent->result.chunk.in_memory && !download_is_pinned(spent) && download_is_full(spent) &&
        download_is_full(download)) {
        heap_file_take(spent->result.chunk.file, &download->batches);
        buffer_clear(&download->batches);
        download_free(spent);
    }
}

/* Starts the download if the limits allow that, after evictions. */
static bool download_admit(struct download *download)
{
    struct downloads *downloads = download->downloads;
    const struct download_pool *pool = download_pool_of(download);
    const bool ahead = download->state == DOWNLOAD_AHEAD;

    if (pool->loads >= (ahead ? LOADS_AHEAD_MAX : LOADS_MAX) ||
        (pool == &downloads->chunks &&
         throttle_wait(&downloads->shard->service->download_throttle, env_now_ns(downloads->shard->env)) > 0)) {
        return false;
    }
    while (!download_fits(download)) {
        if (!downloads_evict(downloads, &pool->spent, 0) &&
            (ahead || !downloads_evict(downloads, &pool->ready, pool->hold_ns))) {
            return false;
        }
    }
    if (!download_fits_memory(download)) {
        download_inherit_buffer(download);
    }
    while (!download_fits_memory(download) && pool->memory_count > 0 && downloads_evict(downloads, &pool->spent, 0)) {
    }
    download->for_memory = download_fits_memory(download);
    download_start(download);
    return true;
}

static void pool_advance(struct downloads *downloads, struct download_pool *pool)
{
    const uint64_t now_ns = env_now_ns(downloads->shard->env);
    struct download *next;

    downloads_expire(downloads, &pool->ready, UNUSED_NS);
    downloads_expire(downloads, &pool->spent, UNUSED_NS);
    while ((next = download_first(&pool->queued)) != NULL) {
        if (list_empty(&next->waiters) && next->used_ns + UNWANTED_NS <= now_ns) {
            download_free(next);
        } else if (!download_admit(next)) {
            break;
        }
    }
    while ((next = download_first(&pool->ahead)) != NULL) {
        if (!list_empty(&pool->queued) || !download_admit(next)) {
            download_free(next);
        }
    }
}

static void downloads_free_list(const struct list *list)
{
    while (!list_empty(list)) {
        download_free(download_first(list));
    }
}

static void pool_clear(const struct download_pool *pool)
{
    downloads_free_list(&pool->queued);
    downloads_free_list(&pool->ahead);
    downloads_free_list(&pool->ready);
    downloads_free_list(&pool->spent);
}

static void downloads_advance(void *context)
{
    struct downloads *downloads = context;
    struct env *env = downloads->shard->env;

    env_timer_stop(env, &downloads->timer);
    if (downloads->stopping) {
        pool_clear(&downloads->footers);
        pool_clear(&downloads->chunks);
        downloads_free_list(&downloads->failed);
        return;
    }
    while (downloads_evict(downloads, &downloads->failed, FAILED_NS)) {
    }
    pool_advance(downloads, &downloads->footers);
    pool_advance(downloads, &downloads->chunks);
    if (!list_empty(&downloads->chunks.queued) || !list_empty(&downloads->footers.queued)) {
        const uint64_t throttled_ns = throttle_wait(&downloads->shard->service->download_throttle, env_now_ns(env));

        env_timer_start(env, &downloads->timer,
                        throttled_ns > 0 && throttled_ns < QUEUE_CHECK_NS ? throttled_ns : QUEUE_CHECK_NS);
    } else if (downloads->all.count > 0) {
        env_timer_start(env, &downloads->timer, EXPIRY_CHECK_NS);
    }
}

/* --- readers --- */

static struct download *download_create(struct downloads *downloads, const struct download_request *request,
                                        const struct download_key *key)
{
    struct download *download = memory_alloc_zero(1, sizeof(*download));

    download->downloads = downloads;
    download->entry = *request->entry;
    download->key = *key;
    download->key.name = download->entry.name.text;
    download->size = sizeof(*download) + ((uint64_t)request->entry->index_size * FOOTER_EXPANSION);
    if (request->chunk != NULL) {
        download->chunk = *request->chunk;
        download->size = request->chunk->size;
        download->drive = replica_drive(request->partition->directory);
        download->directory = partition_log_copy_directory(request->partition->log);
        *strrchr(download->directory, '/') = '\0';
    }
    list_init(&download->link);
    list_init(&download->waiters);
    map_insert(&downloads->all, download_hash(key), download);
    download_move(download, DOWNLOAD_AHEAD);
    env_at_turn_end(downloads->shard->env, &downloads->hook);
    return download;
}

enum status downloads_get(struct downloads *downloads, const struct download_request *request,
                          const struct download_result **result)
{
    const struct download_key key = {
        .partition = {.topic_id = request->partition->topic->id, .index = request->partition->index},
        .chunk = request->chunk != NULL,
        .end_offset = request->chunk != NULL ? request->chunk->end_offset : request->entry->end_offset,
        .name = request->entry->name.text};

    if (downloads->stopping) {
        return STATUS_CLOSED;
    }
    struct download *download = map_find(&downloads->all, download_hash(&key), download_has_key, &key);

    download = download != NULL ? download : download_create(downloads, request, &key);
    download->used_ns = env_now_ns(downloads->shard->env);
    if (download->state == DOWNLOAD_FAILED) {
        return STATUS_IO;
    }
    if (download->state == DOWNLOAD_READY || download->state == DOWNLOAD_SPENT) {
        download_move(download, DOWNLOAD_READY);
        download->served |= !request->ahead;
        *result = &download->result;
        return STATUS_OK;
    }
    if (download->state == DOWNLOAD_AHEAD && !request->ahead) {
        download_move(download, DOWNLOAD_QUEUED);
    }
    if (request->wait != NULL) {
        list_remove(&request->wait->link);
        list_append(&download->waiters, &request->wait->link);
    }
    return STATUS_PENDING;
}

static bool downloads_spend_key(struct downloads *downloads, const struct download_key *key)
{
    struct download *download = map_find(&downloads->all, download_hash(key), download_has_key, key);

    if (download != NULL && download->state == DOWNLOAD_READY) {
        download_move(download, DOWNLOAD_SPENT);
        env_at_turn_end(downloads->shard->env, &downloads->hook);
    }
    return download != NULL;
}

bool downloads_spend(struct downloads *downloads, const struct partition *partition, int64_t end_offset)
{
    struct download_key key = {.partition = {.topic_id = partition->topic->id, .index = partition->index},
                               .end_offset = end_offset};

    (void)downloads_spend_key(downloads, &key);
    key.chunk = true;
    return downloads_spend_key(downloads, &key);
}

void downloads_discard(struct downloads *downloads, const struct download_result *result, enum status status)
{
    const struct download_key *key = &CONTAINER_OF(result, const struct download, result)->key;

    download_fail(map_find(&downloads->all, download_hash(key), download_has_key, key),
                  status == STATUS_CORRUPT || status == STATUS_TRUNCATED ? STATUS_IO : status,
                  "the downloaded copy on the local disk is damaged or unreadable");
}

/* --- life cycle --- */

static void pool_init(struct download_pool *pool, uint64_t bytes_max, uint32_t count_max, uint64_t hold_ns)
{
    *pool = (struct download_pool){.bytes_max = bytes_max, .count_max = count_max, .hold_ns = hold_ns};
    list_init(&pool->queued);
    list_init(&pool->ahead);
    list_init(&pool->loading);
    list_init(&pool->ready);
    list_init(&pool->spent);
}

void downloads_init(struct downloads *downloads, struct shard *shard)
{
    *downloads = (struct downloads){
        .shard = shard,
        .shard_bytes = (uint64_t)config_int64(shard->service->config, "remote.cache.bytes") / shard->count};
    pool_init(&downloads->chunks, downloads->shard_bytes, CHUNK_FILES_MAX, CHUNK_HOLD_NS);
    pool_init(&downloads->footers, FOOTER_BYTES_MAX, UINT32_MAX, FOOTER_HOLD_NS);
    map_init(&downloads->all);
    list_init(&downloads->failed);
    env_hook_init(&downloads->hook, downloads_advance, downloads);
    env_timer_init(&downloads->timer, downloads_advance, downloads);
}

void downloads_stop(struct downloads *downloads)
{
    struct download *download;
    size_t at = 0;

    downloads->stopping = true;
    while ((download = map_next(&downloads->all, &at)) != NULL) {
        store_task_cancel(&download->task);
        env_at_turn_end(downloads->shard->env, &downloads->hook);
    }
}

bool downloads_idle(const struct downloads *downloads)
{
    return downloads->all.count == 0 && downloads->releases == 0;
}

void downloads_deinit(struct downloads *downloads)
{
    ASSERT(downloads_idle(downloads));
    map_deinit(&downloads->all);
}
