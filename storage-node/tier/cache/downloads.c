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
/* How long a download stays that no reader asks for: a ready one (beyond the default of max.poll.interval.ms); a spent
 * one, or a ready one in a crowded pool; and a queued one. */
#define UNFINISHED_NS (360 * NS_PER_SECOND)
#define UNUSED_NS (30 * NS_PER_SECOND)
#define UNWANTED_NS (5 * NS_PER_SECOND)
/* How often the waiters of queued downloads have to ask again. Only that shows who is really waiting: a subscription
 * remains a waiter between its fetches. */
#define POLL_NS (500 * NS_PER_MS)
/* The timer's delay while a queue waits for room, and otherwise. */
#define QUEUE_CHECK_NS (100 * NS_PER_MS)
#define EXPIRY_CHECK_NS NS_PER_SECOND
/* A segment's file ids count up from 0, and never get here. */
#define CHUNK_ID_FIRST (UINT64_C(1) << 63)

enum download_state { DOWNLOAD_QUEUED, DOWNLOAD_AHEAD, DOWNLOAD_LOADING, DOWNLOAD_READY, DOWNLOAD_SPENT,
                      DOWNLOAD_FAILED };

/* `name` is not hashed, so that downloads_continue_at finds a chunk without it. */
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
    struct read_owner owner; /* the present or last one */
    struct claim claim;
    struct download_key key;
    struct object_entry entry;
    struct object_chunk chunk;
    struct buffer batches; /* for the download of a chunk */
    struct list waiters; /* of struct partition_wait */
    char *directory;     /* the log directory for a chunk's file */
    uint16_t drive;
    uint32_t slot;
    uint64_t used_ns; /* when a reader last asked for it */
    uint64_t ended_ns; /* when it became ready, or failed */
    bool for_memory;   /* a chunk that is not to be written to the disk */
    bool search;       /* as in struct download_request */
    bool needed;       /* a reader has waited for it */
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

static struct download *downloads_find(const struct downloads *downloads, const struct download_key *key)
{
    return map_find(&downloads->all, download_hash(key), download_has_key, key);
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

static bool download_may_move(enum download_state from, enum download_state to)
{
    if (to == DOWNLOAD_READY || to == DOWNLOAD_SPENT) {
        return from == DOWNLOAD_READY || from == DOWNLOAD_SPENT || (from == DOWNLOAD_LOADING && to == DOWNLOAD_READY);
    }
    return to == DOWNLOAD_FAILED || from == DOWNLOAD_QUEUED || from == DOWNLOAD_AHEAD;
}

static void downloads_update_limit(struct downloads *downloads)
{
    const uint64_t limit = loop_loan_update(&downloads->loan, downloads->chunks.bytes, downloads->shard_bytes);

    downloads->chunks.bytes_max = downloads->cramped && limit > CHUNK_CRAMPED_MAX ? CHUNK_CRAMPED_MAX : limit;
}

/* Moves the download to the end of its new state's list, and keeps the pool's sums. */
static void download_move(struct download *download, enum download_state state)
{
    struct download_pool *pool = download_pool_of(download);
    struct list *const lists[] = {&pool->queued, &pool->ahead, &pool->loading,
                                  &pool->ready,  &pool->spent, &download->downloads->failed};
    const enum claim_state claims[] = {CLAIM_QUEUED, CLAIM_AHEAD, CLAIM_LOADING, CLAIM_READY, CLAIM_NONE, CLAIM_NONE};

    ASSERT(download_may_move(download->state, state));
    if (download_takes_room(download->state)) {
        ASSERT(pool->count > 0 && pool->bytes >= download->claim.size);
        pool->bytes -= download->claim.size;
        pool->memory_bytes -= download->for_memory ? download->claim.size : 0;
        pool->memory_count -= download->for_memory ? 1 : 0;
        pool->loads -= download->state == DOWNLOAD_LOADING ? 1 : 0;
        pool->count--;
    }
    if (download_takes_room(state)) {
        pool->bytes += download->claim.size;
        pool->memory_bytes += download->for_memory ? download->claim.size : 0;
        pool->memory_count += download->for_memory ? 1 : 0;
        pool->loads += state == DOWNLOAD_LOADING ? 1 : 0;
        pool->count++;
    }
    downloads_update_limit(download->downloads);
    download->state = state;
    list_remove(&download->link);
    list_append(lists[state], &download->link);
    holders_set_claim(&pool->holders, &download->claim, download->owner, claims[state]);
    ASSERT(pool->holders.held_bytes <= pool->bytes && pool->memory_bytes <= pool->bytes);
}

static void download_spend(struct download *download)
{
    if (download->state == DOWNLOAD_READY) {
        download_move(download, DOWNLOAD_SPENT);
        env_at_turn_end(download->downloads->shard->env, &download->downloads->hook);
    }
}

/* A waiter may repeat its read at once, and so join the list again, or cancel another waiter. */
static void waiters_wake(struct list *list, enum status status)
{
    struct list waiters;
    struct list *link;

    list_init(&waiters);
    list_move_all(&waiters, list);
    while ((link = list_take_first(&waiters)) != NULL) {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        wait->done(wait, status);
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

static void download_free(struct download *download)
{
    struct downloads *downloads = download->downloads;
    const bool removed = map_remove(&downloads->all, download_hash(&download->key), download);

    ASSERT(removed && download->state != DOWNLOAD_LOADING);
    download_move(download, DOWNLOAD_FAILED);
    list_remove(&download->link);
    waiters_wake(&download->waiters, STATUS_OK);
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

/* Frees the first of the list that has ended at least `age_ns` ago. False: there is none. */
static bool downloads_evict(const struct downloads *downloads, const struct list *list, uint64_t age_ns)
{
    LIST_EACH(link, list)
    {
        struct download *download = LIST_ENTRY(link, struct download, link);

        if (download->ended_ns + age_ns <= env_now_ns(downloads->shard->env) && !download_is_pinned(download)) {
            download_free(download);
            return true;
        }
    }
    return false;
}

/* A reader that could not wait, such as a mirror's probe, returns after a back-off. If its download were gone by then,
 * such readers would evict each other's for ever. */
static bool download_had_time(const struct download *download, uint64_t now_ns)
{
    const bool held = download->ended_ns + download_pool_of(download)->hold_ns <= now_ns;

    if (download->served) {
        return held || download->used_ns + READER_PAUSE_NS <= now_ns;
    }
    return held && (!download->needed || download->ended_ns + READER_PAUSE_NS <= now_ns);
}

/* Frees a ready download to make room for `wanted`: at once for a user with a much smaller part, and otherwise after
 * its hold. A user that holds less than the one in need loses only what it does not use. False: there is none. */
static bool downloads_displace(const struct download *wanted)
{
    const struct download_pool *pool = download_pool_of(wanted);
    const struct fair_limit *users = &pool->holders.users;
    const struct fair_user *donor = fair_limit_donor(users, wanted->owner.user, 1);
    const size_t own = fair_limit_used_by(users, wanted->owner.user);
    const uint64_t now_ns = env_now_ns(wanted->downloads->shard->env);

    LIST_EACH(link, &pool->ready)
    {
        struct download *download = LIST_ENTRY(link, struct download, link);
        const bool had_time = download_had_time(download, now_ns);
        const bool yields = donor != NULL ? download->owner.user == donor->id
                                          : had_time && fair_limit_used_by(users, download->owner.user) >= own;

        if ((yields || download->used_ns + UNUSED_NS <= now_ns) && !download_is_pinned(download)) {
            download_free(download);
            return true;
        }
    }
    return false;
}

/* Spends unused chunks while readers other than `holder` have more than two thirds of the pool. */
static void downloads_reclaim(const struct downloads *downloads, const struct holder *holder)
{
    const struct download_pool *pool = &downloads->chunks;
    struct download *oldest;

    while ((oldest = download_first(&pool->ready)) != NULL &&
           oldest->used_ns + UNUSED_NS <= env_now_ns(downloads->shard->env) &&
           (pool->holders.held_bytes - holder->held_bytes > pool->bytes_max / 3 * 2 ||
            pool->holders.users.used - holder->held_count > pool->count_max * 2 / 3)) {
        download_spend(oldest);
    }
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
    downloads->cramped = cramped;
    downloads_update_limit(downloads);
    if (cramped) {
        downloads_vacate(&downloads->chunks.ready, drive);
        downloads_vacate(&downloads->chunks.spent, drive);
    }
}

/* --- loading --- */

/* Such chunks all have buffers of one size. */
static bool download_is_full(const struct download *download)
{
    return download->key.chunk && download->claim.size <= OBJECT_CHUNK_BYTES &&
           download->claim.size >= OBJECT_CHUNK_BYTES - (OBJECT_CHUNK_BYTES / 4);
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

    ASSERT(download->state == DOWNLOAD_LOADING);
    download_pool_of(download)->slots &= ~(1U << download->slot);
    holder_note_progress(download->claim.holder);
    if (status != STATUS_OK) {
        download_fail(download, status, task->call.problem);
        waiters_wake(&download->waiters, STATUS_OK);
        return;
    }
    if (download->key.chunk) {
        download->result.chunk.id = CHUNK_ID_FIRST + downloads->counts.chunks++;
        downloads->counts.downloaded_bytes += download->claim.size;
    }
    if (download->key.chunk && !download->for_memory) {
        downloads_note_disk(downloads, download->drive, download->result.chunk.in_memory);
    }
    download->ended_ns = env_now_ns(env);
    download->used_ns = download->ended_ns;
    download_move(download, DOWNLOAD_READY);
    env_at_turn_end(env, &downloads->hook);
    waiters_wake(&download->waiters, STATUS_OK);
}

static void download_start(struct download *download)
{
    struct shard *shard = download->downloads->shard;
    struct download_pool *pool = download_pool_of(download);

    ASSERT(pool->loads < LOADS_MAX && (uint32_t)__builtin_popcount(pool->slots) == pool->loads);
    download->slot = (uint32_t)__builtin_ctz(~pool->slots);
    pool->slots |= 1U << download->slot;
    download_move(download, DOWNLOAD_LOADING);
    if (download->key.chunk) {
        download->downloads->turn_ns = 0;
        throttle_take(&shard->service->download_throttle, download->claim.size, env_now_ns(shard->env));
        download->reserved = !download->for_memory && file_cache_can_reserve(shard->replicas.files);
    }
    if (download->reserved) {
        file_cache_reserve(shard->replicas.files);
    }
    download->task = (struct store_task){.work = download_work, .done = download_done, .attempts_max = STORE_ATTEMPTS};
    store_task_start(&download->task, shard->env, shard->service->store, ENV_LANE_STORE_READ);
}

/* Whether the reader holds less than would be free without the spent chunks; to read ahead, less than half of that. */
static bool download_fits_part(const struct download *download)
{
    const struct download_pool *pool = download_pool_of(download);
    const struct holder *holder = download->claim.holder;
    const uint64_t weight = download->state == DOWNLOAD_AHEAD ? 2 : 1;

    return pool->holders.held_bytes + (weight * holder->held_bytes) + download->claim.size <= pool->bytes_max &&
           pool->holders.users.used + (weight * holder->held_count) < pool->count_max;
}

/* Whether the reader cannot go on with what it holds. A chunk is of no use without its footer. */
static bool download_is_essential(const struct download *download)
{
    const struct holder *holder = download->claim.holder;

    return download->state == DOWNLOAD_QUEUED &&
           (!download->key.chunk || holder->held_count == 0 || (download->search && holder->loads == 0));
}

static bool download_fits(const struct download *download)
{
    const struct download_pool *pool = download_pool_of(download);

    if (download->key.chunk && pool->count >= CHUNK_FILES_GRANTED &&
        !file_cache_can_reserve(download->downloads->shard->replicas.files)) {
        return false;
    }
    return pool->count < POOL_COUNT_MIN ||
           (pool->bytes + download->claim.size <= pool->bytes_max && pool->count < pool->count_max);
}

/* Chunks in memory can be pinned, so they must leave most of the pool to others. */
static bool download_fits_memory(const struct download *download)
{
    const struct download_pool *pool = download_pool_of(download);
    const uint64_t bytes = pool->memory_bytes + download->claim.size;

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

/* Spends the last of the reader's chunks in the partition of `wanted`, but no earlier one that it has yet to read. A
 * queue inspects records ahead and delivers them behind, and would otherwise wait for itself. False: there is none. */
static bool download_supersede(const struct download *wanted)
{
    struct download *last = NULL;

    LIST_EACH(link, &wanted->claim.holder->held)
    {
        struct download *held = LIST_ENTRY(link, struct download, claim.link);

        if (held->state == DOWNLOAD_READY && held->key.partition.index == wanted->key.partition.index &&
            uuid_equal(held->key.partition.topic_id, wanted->key.partition.topic_id) &&
            (held->served || held->key.end_offset > wanted->key.end_offset) &&
            (last == NULL || held->key.end_offset > last->key.end_offset)) {
            last = held;
        }
    }
    if (last != NULL) {
        download_spend(last);
    }
    return last != NULL;
}

/* Starts the download if there is room, after evictions. */
static bool download_admit(struct download *download)
{
    struct downloads *downloads = download->downloads;
    const struct download_pool *pool = download_pool_of(download);

    if (download->key.chunk) {
        downloads_reclaim(downloads, download->claim.holder);
    }
    while (!download_is_essential(download) && !download_fits_part(download)) {
        if (download->state != DOWNLOAD_QUEUED || download->search || !download_supersede(download)) {
            return false;
        }
    }
    const bool essential = download_is_essential(download);

    while (!download_fits(download)) {
        if (!downloads_evict(downloads, &pool->spent, 0) && !(essential && downloads_displace(download))) {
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

/* How long the node's rate limit delays the next chunk. A shard that has waited for the limit goes on even if another
 * one has just taken it again, or the one with the quicker timer would get all of it. */
static uint64_t downloads_throttled_ns(struct downloads *downloads)
{
    const uint64_t now_ns = env_now_ns(downloads->shard->env);
    const uint64_t wait_ns = throttle_wait(&downloads->shard->service->download_throttle, now_ns);

    if (wait_ns == 0 || list_empty(&downloads->chunks.queued)) {
        downloads->turn_ns = 0;
    } else if (downloads->turn_ns == 0 && wait_ns < NS_PER_SECOND) { /* throttle_wait does not tell a longer one */
        downloads->turn_ns = now_ns + wait_ns;
    }
    if (downloads->turn_ns == 0) {
        return wait_ns;
    }
    return downloads->turn_ns > now_ns ? downloads->turn_ns - now_ns : 0;
}

static bool pool_may_load(struct downloads *downloads, const struct download_pool *pool, uint32_t loads_max)
{
    return pool->loads < loads_max && (pool != &downloads->chunks || downloads_throttled_ns(downloads) == 0);
}

/* Drops the queued downloads that nobody wants any more, and has the waiters of the others ask again. */
static void pool_poll(const struct download_pool *pool, uint64_t now_ns)
{
    struct list waiters;

    list_init(&waiters);
    for (struct list *link = pool->queued.next; link != &pool->queued;) {
        struct download *download = LIST_ENTRY(link, struct download, link);

        link = link->next;
        if (list_empty(&download->waiters) && download->used_ns + UNWANTED_NS <= now_ns) {
            download_free(download);
        } else {
            list_move_all(&waiters, &download->waiters);
        }
    }
    waiters_wake(&waiters, STATUS_PENDING);
}

static void pool_advance(struct downloads *downloads, struct download_pool *pool)
{
    const struct holder *holder;
    struct download *next;

    downloads_expire(downloads, &pool->ready, UNFINISHED_NS);
    downloads_expire(downloads, &pool->spent, UNUSED_NS);
    while (pool_may_load(downloads, pool, LOADS_MAX) && (holder = holders_next_turn(&pool->holders)) != NULL) {
        (void)download_admit(LIST_ENTRY(holder->queued.next, struct download, claim.link));
    }
    holders_end_turns(&pool->holders);
    while ((next = download_first(&pool->ahead)) != NULL) {
        if (!list_empty(&next->claim.holder->queued) || !pool_may_load(downloads, pool, LOADS_AHEAD_MAX) ||
            !download_admit(next)) {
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
    if (downloads->polled_ns + POLL_NS <= env_now_ns(env)) {
        downloads->polled_ns = env_now_ns(env);
        pool_poll(&downloads->footers, downloads->polled_ns);
        pool_poll(&downloads->chunks, downloads->polled_ns);
    }
    if (!list_empty(&downloads->chunks.queued) || !list_empty(&downloads->footers.queued)) {
        const uint64_t throttled_ns = downloads_throttled_ns(downloads);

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
    download->claim.size = sizeof(*download) + ((uint64_t)request->entry->index_size * FOOTER_EXPANSION);
    if (request->chunk != NULL) {
        download->chunk = *request->chunk;
        download->claim.size = request->chunk->size;
        download->drive = replica_drive(request->partition->directory);
        download->directory = partition_log_copy_directory(request->partition->log);
        *strrchr(download->directory, '/') = '\0';
    }
    download->owner = request->owner;
    list_init(&download->link);
    list_init(&download->waiters);
    map_insert(&downloads->all, download_hash(key), download);
    download_move(download, DOWNLOAD_AHEAD);
    env_at_turn_end(downloads->shard->env, &downloads->hook);
    return download;
}

/* Spends all chunks of a reader that waits for others and has stopped asking for these, as after a seek. */
static void downloads_give_up(struct holder *holder)
{
    for (uint32_t left = holder->held_count; left > 0; left--) { /* the holder may be freed with the last */
        struct download *download = LIST_ENTRY(holder->held.next, struct download, claim.link);

        ASSERT(download->state == DOWNLOAD_READY);
        if (download->served && !download->search) {
            holder_note_given_up(holder, download_hash(&download->key), download->used_ns);
        }
        download_spend(download);
    }
}

/* A reader needs a download that has not started. Of several readers, the one that is likely to get its turn first
 * has it. */
static void download_enqueue(struct download *download, const struct download_request *request)
{
    struct holder *asker = holders_find(&download_pool_of(download)->holders, request->owner);
    const struct holder *holder = download->claim.holder;

    if (download->state == DOWNLOAD_AHEAD || (asker != NULL ? asker->held_count : 0) < holder->held_count ||
        (asker != NULL ? asker->claims : 0) + 1 < holder->claims) {
        download->owner = request->owner;
        download->search = request->search;
        download_move(download, DOWNLOAD_QUEUED);
        env_at_turn_end(download->downloads->shard->env, &download->downloads->hook);
    }
    if (asker != NULL && download->key.chunk && holder_note_stall(asker, download->used_ns)) {
        downloads_give_up(asker);
    }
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
    struct download *download = downloads_find(downloads, &key);

    download = download != NULL ? download : download_create(downloads, request, &key);
    download->used_ns = env_now_ns(downloads->shard->env);
    if (download->state == DOWNLOAD_FAILED) {
        return STATUS_IO;
    }
    struct holder *asker = holders_find(&download_pool_of(download)->holders, request->owner);

    if (asker != NULL && !request->ahead) {
        holder_note_request(asker, download_hash(&key), download->used_ns);
    }
    if (download->state == DOWNLOAD_READY || download->state == DOWNLOAD_SPENT) {
        download->owner = download->state == DOWNLOAD_SPENT ? request->owner : download->owner;
        /* Reading ahead must not claim a spent chunk: it could fill the part that the reader needs first. */
        download_move(download, request->ahead ? download->state : DOWNLOAD_READY);
        download->served |= !request->ahead;
        *result = &download->result;
        return STATUS_OK;
    }
    download->needed |= !request->ahead;
    if (download->state != DOWNLOAD_LOADING && !request->ahead) {
        download_enqueue(download, request);
    }
    if (request->wait != NULL) {
        ASSERT(!request->ahead);
        list_remove(&request->wait->link);
        list_append(&download->waiters, &request->wait->link);
    }
    return STATUS_PENDING;
}

void downloads_note_position(struct downloads *downloads, const struct partition *partition, struct read_owner owner,
                             int64_t offset)
{
    struct holder *holder = holders_find(&downloads->chunks.holders, owner);

    if (holder == NULL) {
        return;
    }
    struct list *link = holder->held.next;

    for (uint32_t left = holder->held_count; left > 0; left--) { /* the holder may be freed with the last */
        struct download *download = LIST_ENTRY(link, struct download, claim.link);

        link = link->next;
        if (download->key.partition.index != partition->index || download->state != DOWNLOAD_READY ||
            !uuid_equal(download->key.partition.topic_id, partition->topic->id)) {
            continue;
        }
        if (offset >= download->chunk.end_offset || offset >= partition_log_start_offset(partition->log)) {
            download_spend(download);
            continue;
        }
        download->used_ns = env_now_ns(downloads->shard->env);
        download_move(download, DOWNLOAD_READY);
        if (offset >= download->chunk.base_offset) {
            holder_note_progress(holder);
        }
    }
}

bool downloads_continue_at(struct downloads *downloads, const struct partition *partition, int64_t offset)
{
    struct download_key key = {.partition = {.topic_id = partition->topic->id, .index = partition->index},
                               .end_offset = offset};
    struct download *footer = downloads_find(downloads, &key);

    if (footer != NULL) {
        download_spend(footer);
    }
    key.chunk = true;
    return downloads_find(downloads, &key) != NULL;
}

static struct download *download_of(const struct downloads *downloads, const struct download_result *result)
{
    struct download *download = downloads_find(downloads, &CONTAINER_OF(result, const struct download, result)->key);

    ASSERT(download != NULL && download->state == DOWNLOAD_READY);
    return download;
}

void downloads_spend(struct downloads *downloads, const struct download_result *result, struct read_owner owner)
{
    struct download *download = download_of(downloads, result);

    if (download->claim.holder == holders_find(&download_pool_of(download)->holders, owner)) {
        download_spend(download);
    }
}

void downloads_discard(struct downloads *downloads, const struct download_result *result, enum status status)
{
    download_fail(download_of(downloads, result),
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
    holders_init(&pool->holders);
}

void downloads_init(struct downloads *downloads, struct shard *shard)
{
    *downloads = (struct downloads){
        .shard = shard,
        .loan.budget = &shard->service->budgets.remote_cache,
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
    ASSERT(downloads->chunks.bytes == 0 && downloads->footers.bytes == 0 && !env_timer_active(&downloads->timer));
    holders_deinit(&downloads->chunks.holders);
    holders_deinit(&downloads->footers.holders);
    map_deinit(&downloads->all);
}
