/* See backfill.h. */
#include "storage-node/log/segment/backfill.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "common/env/env.h"

#include <stdatomic.h>

/* The largest folio of the page cache. The kernel does not evict a part of a folio. */
#define BLOCK_BYTES THRESHOLD("backfill.block_bytes", (uint64_t)2 << 20, 16, 1000)
/* Enough for the largest segment. */
#define BLOCKS_MAX 1024
/* Blocks are marked this far ahead, before the kernel's own read-ahead can make them look as if they were cached. */
#define SURVEY_BLOCKS 16
/* Blocks stay cached for a reader that is at most this far behind, and a follower keeps this much of its log's end. */
#define NEAR_BYTES (16 * BLOCK_BYTES)
/* Evicting a dirty block only starts its writeback, so a follower tries each block this many times. */
#define COPY_ATTEMPTS 32
#define READERS_MAX 8
/* A reader that has not fetched for this long is taken to be gone. */
#define READER_TIMEOUT_NS (5 * NS_PER_SECOND)
/* The free memory is measured again after this time. */
#define MEASUREMENT_AGE_MAX_NS (10 * NS_PER_MS)

/* Fetches do not identify their reader: a slice that begins within the last one of a reader, or at its end, is taken
 * to be that reader's. All fields but the time are file positions. */
struct reader_position {
    uint64_t start; /* of its last slice */
    uint64_t end;   /* 0: unused */
    uint64_t passed; /* eviction has been decided below this */
    uint64_t seen_ns;
};

enum block_state {
    BLOCK_LIVE,       /* never found missing from the page cache, or the end of the log */
    BLOCK_COLD,       /* found missing, and not passed by a reader since */
    BLOCK_COLD_AGAIN, /* the same, after an earlier pass */
    BLOCK_KEPT,       /* left in free memory after a pass */
    BLOCK_EVICTED,
};

struct backfill {
    atomic_uchar blocks[BLOCKS_MAX]; /* enum block_state; workers write them too, and the last write wins */
    struct reader_position readers[READERS_MAX];
    uint64_t copied; /* the block that a follower was writing when its last job started */
    bool working;
    /* The remaining fields belong to the worker while `working` is set. */
    struct env_job job;
    struct file *file;
    uint64_t evict_from; /* in blocks */
    uint64_t evict_to;
    uint64_t submitted_ns;
    enum free_memory free_memory;
    uint64_t free_memory_expiry_ns;
};

static struct backfill *backfill_find(struct file *file)
{
    return __atomic_load_n(&file->backfill, __ATOMIC_ACQUIRE);
}

/* The loop and several workers may ask at the same time. */
static struct backfill *backfill_need(struct file *file)
{
    void *found = backfill_find(file);

    if (found == NULL) {
        void *made = memory_alloc_zero(1, sizeof(struct backfill));

        if (__atomic_compare_exchange_n(&file->backfill, &found, made, false, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE)) {
            return made;
        }
        memory_free(made);
    }
    return found;
}

static enum block_state block_state_of(const struct backfill *backfill, uint64_t block)
{
    return backfill != NULL && block < BLOCKS_MAX ? (enum block_state)atomic_load(&backfill->blocks[block])
                                                  : BLOCK_LIVE;
}

static void block_set(struct backfill *backfill, uint64_t block, enum block_state state)
{
    if (block < BLOCKS_MAX) {
        atomic_store(&backfill->blocks[block], (unsigned char)state);
    }
}

static bool block_is_cold(enum block_state state)
{
    return state == BLOCK_COLD || state == BLOCK_COLD_AGAIN;
}

static bool block_is_evictable(enum block_state state)
{
    return block_is_cold(state) || state == BLOCK_KEPT;
}

void backfill_survey(struct file *file, uint64_t position, uint64_t size)
{
    const uint64_t end = (position + size) / BLOCK_BYTES + SURVEY_BLOCKS;

    /* A block's last byte decides, so the block in which the cached end of a log begins is not marked. */
    for (uint64_t block = position / BLOCK_BYTES; block < end && block < BLOCKS_MAX; block++) {
        const enum block_state state = block_state_of(backfill_find(file), block);

        if (!block_is_cold(state) && !file_is_resident(file, (block + 1) * BLOCK_BYTES - 1)) {
            block_set(backfill_need(file), block, state == BLOCK_LIVE ? BLOCK_COLD : BLOCK_COLD_AGAIN);
        }
    }
}

void backfill_load(struct file *file, uint64_t position, uint64_t size)
{
    backfill_survey(file, position, size);
    file_warm(file, position, size);
}

static void backfill_done(struct env_job *job)
{
    struct backfill *backfill = CONTAINER_OF(job, struct backfill, job);

    backfill->working = false;
    file_unref(backfill->file); /* may free `backfill` */
}

static void backfill_submit(struct env *env, struct file *file, void (*work)(struct env_job *job))
{
    struct backfill *backfill = backfill_find(file);

    backfill->working = true;
    backfill->file = file_ref(file);
    backfill->submitted_ns = env_now_ns(env);
    backfill->job.work = work;
    backfill->job.done = backfill_done;
    env_submit_to(env, ENV_LANE_READ, file->drive, &backfill->job);
}

/* In a job. */
static enum free_memory backfill_free_memory(struct backfill *backfill)
{
    if (backfill->submitted_ns >= backfill->free_memory_expiry_ns) {
        backfill->free_memory = file_free_memory(backfill->file);
        backfill->free_memory_expiry_ns = backfill->submitted_ns + MEASUREMENT_AGE_MAX_NS;
    }
    return backfill->free_memory;
}

/* --- readers --- */

static void reader_work(struct env_job *job)
{
    struct backfill *backfill = CONTAINER_OF(job, struct backfill, job);

    for (uint64_t block = backfill->evict_from; block < backfill->evict_to; block++) {
        const enum block_state state = block_state_of(backfill, block);

        if (!block_is_evictable(state)) {
            continue;
        }
        if (backfill_free_memory(backfill) >= (state == BLOCK_COLD ? FREE_MEMORY_AMPLE : FREE_MEMORY_SOME)) {
            block_set(backfill, block, BLOCK_KEPT);
        } else {
            block_set(backfill, block, BLOCK_EVICTED);
            file_evict(backfill->file, block * BLOCK_BYTES, BLOCK_BYTES);
        }
    }
}

/* The reader whose slice begins at `position`; a new one replaces the one that has been silent for longest. */
static struct reader_position *reader_at(struct backfill *backfill, uint64_t position)
{
    struct reader_position *oldest = &backfill->readers[0];
    struct reader_position *repeating = NULL;

    for (size_t i = 0; i < READERS_MAX; i++) {
        struct reader_position *reader = &backfill->readers[i];

        if (reader->end > 0 && reader->end == position) {
            return reader;
        }
        repeating = reader->start <= position && position < reader->end ? reader : repeating;
        oldest = reader->end == 0 || (oldest->end > 0 && reader->seen_ns < oldest->seen_ns) ? reader : oldest;
    }
    if (repeating != NULL) {
        return repeating;
    }
    *oldest = (struct reader_position){.start = position, .passed = position};
    return oldest;
}

/* Chooses the blocks that `reader` has passed and that no other reader is about to need; the last reader of a group
 * evicts for all. Returns whether one of them may be evicted. */
static bool reader_plan_eviction(struct backfill *backfill, struct reader_position *reader)
{
    /* The reader has received everything before its slice, but the kernel may release the socket's pages late. */
    const uint64_t margin = BLOCK_BYTES / 4;
    const uint64_t from = reader->passed / BLOCK_BYTES;
    bool evictable = false;

    if (reader->start > reader->passed + margin) {
        reader->passed = reader->start - margin;
    }
    uint64_t to = reader->passed / BLOCK_BYTES;

    for (size_t i = 0; i < READERS_MAX; i++) {
        const struct reader_position *other = &backfill->readers[i];

        if (other->end > 0 && reader->seen_ns - other->seen_ns < READER_TIMEOUT_NS &&
            other->start / BLOCK_BYTES < to && other->start + NEAR_BYTES > from * BLOCK_BYTES) {
            to = other->start / BLOCK_BYTES;
        }
    }
    for (uint64_t block = from; block < to && !evictable; block++) {
        evictable = block_is_evictable(block_state_of(backfill, block));
    }
    backfill->evict_from = from;
    backfill->evict_to = to;
    return evictable;
}

void backfill_note_read(struct env *env, const struct log_slice *slice, bool has_more)
{
    struct backfill *backfill = slice->size > 0 ? backfill_find(slice->file) : NULL;

    if (backfill == NULL) {
        return;
    }
    if (!has_more) {
        /* This is the end of the log. It may be marked if the file is a recycled one, and longer than the log. */
        block_set(backfill, (slice->position + slice->size - 1) / BLOCK_BYTES, BLOCK_LIVE);
        return;
    }
    struct reader_position *reader = reader_at(backfill, slice->position);
    const bool advanced = slice->position > reader->start;

    reader->start = slice->position;
    reader->end = slice->position + slice->size;
    reader->seen_ns = env_now_ns(env);
    /* While a job is in flight, `passed` stays, so the reader's next fetch makes up for this one. */
    if (advanced && !backfill->working && reader_plan_eviction(backfill, reader)) {
        backfill_submit(env, slice->file, reader_work);
    }
}

bool backfill_has_reader(struct env *env, struct file *file)
{
    const struct backfill *backfill = backfill_find(file);

    for (size_t i = 0; backfill != NULL && i < READERS_MAX; i++) {
        if (backfill->readers[i].end > 0 && env_now_ns(env) - backfill->readers[i].seen_ns < READER_TIMEOUT_NS) {
            return true;
        }
    }
    return false;
}

/* --- followers --- */

static void copy_work(struct env_job *job)
{
    struct backfill *backfill = CONTAINER_OF(job, struct backfill, job);

    if (backfill_free_memory(backfill) == FREE_MEMORY_AMPLE) {
        file_start_writeback(backfill->file, 0, backfill->evict_to * BLOCK_BYTES);
        return;
    }
    file_evict(backfill->file, backfill->evict_from * BLOCK_BYTES,
               (backfill->evict_to - backfill->evict_from) * BLOCK_BYTES);
}

bool backfill_note_copy(struct env *env, struct file *file, uint64_t size, double lag)
{
    const uint64_t block = size / BLOCK_BYTES;

    if (lag <= (double)NEAR_BYTES) {
        return false;
    }
    struct backfill *backfill = backfill_need(file);

    if (!backfill->working && block != backfill->copied) {
        const uint64_t from = backfill->copied < block ? backfill->copied : block;

        backfill->evict_from = from > COPY_ATTEMPTS ? from - COPY_ATTEMPTS : 0;
        backfill->evict_to = block;
        backfill->copied = block;
        backfill_submit(env, file, copy_work);
    }
    return true;
}
