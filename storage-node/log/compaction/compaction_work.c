/* Reads the transaction outcomes and the keys of the uncompacted segments, then rewrites all segments up to there. */
#include "storage-node/log/compaction/compaction_work.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/agreed_time.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/join_file.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment_sizes.h"

#include <stdlib.h>

/* Bytes that one slice reads, in some ten milliseconds. Each slice also syncs what it wrote, so that the syncs of other
 * logs do not wait for gigabytes. */
#define SLICE_SIZE THRESHOLD("compaction.slice_bytes", (uint64_t)8 << 20, 200, 4000)
#define WINDOW_SIZE THRESHOLD("compaction.window_bytes", (size_t)128 << 10, 100, 2000)
#define WRITE_SIZE THRESHOLD("compaction.write_bytes", (size_t)256 << 10, 1, 2000)
/* Bytes after which the worker yields the processor. */
#define BURST_SIZE THRESHOLD("compaction.burst_bytes", (uint64_t)64 << 10, 500, 4000)
#define OPEN_MAX 8
/* The most sources that one target joins: the loop renames all their files in one iteration. */
#define JOINED_MAX 32
#define JOINED_LIMIT THRESHOLD("compaction.joined", JOINED_MAX, 2, 4)

/* Copies the producers' retry windows. The worker sorts them later, to spare the loop. */
static void job_copy_producers(struct compaction_job *job, const struct producer_state *state)
{
    const struct producer *producer;
    size_t at = 0;

    job->producers = memory_alloc_zero(state->producers.count + 1, sizeof(*job->producers));
    while ((producer = map_next(&state->producers, &at)) != NULL) {
        if (producer->batch_count > 0) {
            job->producers[job->rules.producer_count++] = (struct producer_window){
                .producer_id = producer->id, .last_offset = producer->batches[0].last_offset};
        }
    }
}

static struct compaction_source source_of(const struct segment *segment, int64_t log_start)
{
    const struct segment_damage *damage = &segment->damage;
    const bool trimmed = damage->count > 0 && segment_damage_from(damage, log_start) == NULL;
    const struct damaged_range last = trimmed ? damage->ranges[damage->count - 1] : (struct damaged_range){0};

    return (struct compaction_source){.base_offset = segment->base_offset,
                                      .end_offset = segment->end_offset,
                                      .size = segment->size,
                                      .first_crc = segment->first_crc,
                                      .start = last.end_position,
                                      .start_offset = last.to,
                                      .verified = damage->verified};
}

struct compaction_job *compaction_job_create(struct partition_log *log, size_t count, int64_t stable_end,
                                             int64_t now_ms, struct compaction_slot *place)
{
    struct compaction_job *job = memory_alloc_zero(1, sizeof(*job));
    const int64_t first = log->segments[0]->base_offset;
    const struct compaction_state *state = &log->compacted.state;
    const int64_t compacted_end = state->compacted_end > first ? state->compacted_end : first;
    const int32_t epoch = epoch_cache_latest(&log->epochs);

    job->log = log;
    job->place = place;
    job->files.disk = log->files.disk;
    job->files.directory = memory_copy_text(log->files.directory, strlen(log->files.directory));
    job->index_interval = log->config.index_interval_bytes;
    job->size_max = log_segment_size_max(log);
    job->joined = log->compacted.joined;
    job->state = *state;
    job->state.purged_end = partition_log_purged_end(log);
    job->state.purged_epoch = epoch > state->purged_epoch ? epoch : state->purged_epoch;
    job->reach_end = log->segments[count - 1]->end_offset;
    job->rules = (struct compact_rules){.kept_end = place->kept_end,
                                        .compacted_end = compacted_end,
                                        .replicated_end = log->compaction.replicated_end,
                                        .last_offset = stable_end - 1,
                                        .now_ms = now_ms,
                                        .doubt_ms = env_latest_ms(log->env) - env_earliest_ms(log->env),
                                        .delete_retention_ms = log->config.delete_retention_ms};
    job->learning = true;
    job->sources = memory_alloc_zero(count, sizeof(*job->sources));
    job->source_count = count;
    for (size_t i = 0; i < count; i++) {
        job->sources[i] = source_of(log->segments[i], log->log_start);
    }
    for (uint32_t i = 0; i < log->epochs.count; i++) {
        (void)epoch_cache_start(&job->epochs, log->epochs.starts[i].epoch, log->epochs.starts[i].offset);
    }
    while (job->at + 1 < count && job->sources[job->at].end_offset <= compacted_end) {
        job->at++;
    }
    job->first = job->at;
    /* Read the indexes of all segments: a transaction may have been aborted after the range that is compacted. */
    job->indexes = memory_alloc_zero(log->segment_count, sizeof(*job->indexes));
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct txn_index *aborted = &log->segments[i]->aborted;

        if (aborted->count > 0 || aborted->state != TXN_INDEX_INTACT) {
            if (i < count) {
                job->sources[i].aborted = &job->indexes[job->index_count];
            }
            job->indexes[job->index_count++] = txn_index_copy(aborted);
        }
    }
    job->records_sizes = true;
    buffer_init(&job->sizes);
    job_copy_producers(job, &log->producers);
    transaction_outcomes_init(&job->outcomes);
    job->rules.outcomes = &job->outcomes;
    buffer_init(&job->window);
    buffer_init(&job->unwritten);
    job->job.work = compaction_work;
    return job;
}

/* Sets up the job in its first slice, on the worker, because the key map may be large. The directory sync makes the
 * previous compaction's swaps durable: this one relies on the removed records being gone, so a power failure must not
 * bring them back. */
static enum status job_begin(struct compaction_job *job)
{
    if (job->rules.keys == NULL) {
        const size_t map_size = THRESHOLD("compaction.key_map_bytes", (size_t)job->place->map_size, 500, 2000);
        const int64_t end = job->sources[job->source_count - 1].end_offset;

        job->files.cache = file_cache_create(job->files.disk, OPEN_MAX);
        job->rules.keys = key_map_create(map_size, job->rules.compacted_end, end);
        job->rules.keys_end = job->rules.compacted_end;
        job->rules.producers = job->producers;
        qsort(job->producers, job->rules.producer_count, sizeof(*job->producers), producer_window_compare);
        job->replaced = memory_alloc_zero(JOINED_MAX, sizeof(struct file *));
        batch_compactor_init(&job->compactor);
        (void)buffer_reserve(&job->window, WINDOW_SIZE);
        enum status status = log_file_remove(&job->files, SIZES_FILE_NAME);

        for (size_t i = 0; i < job->source_count && status == STATUS_OK; i++) {
            status = first_mark_remove(&job->files, job->sources[i].base_offset, job->sources[i].first_crc);
        }
        return status == STATUS_OK ? disk_sync_directory(job->files.disk, job->files.directory) : status;
    }
    return STATUS_OK;
}

static void job_close_replaced(struct compaction_job *job)
{
    while (job->replaced_count > 0) {
        file_unref(job->replaced[--job->replaced_count]);
    }
}

void compaction_job_destroy(struct compaction_job *job)
{
    ASSERT(job->rewritten == NULL && job->target == NULL);
    job_close_replaced(job);
    memory_free(job->replaced);
    file_unref(job->file);
    if (job->rules.keys != NULL) {
        batch_compactor_deinit(&job->compactor);
        key_map_destroy(job->rules.keys);
        file_cache_destroy(job->files.cache);
    }
    buffer_deinit(&job->window);
    buffer_deinit(&job->unwritten);
    transaction_outcomes_deinit(&job->outcomes);
    memory_free(job->producers);
    for (size_t i = 0; i < job->index_count; i++) {
        txn_index_clear(&job->indexes[i]);
    }
    buffer_deinit(&job->sizes);
    epoch_cache_deinit(&job->epochs);
    memory_free(job->indexes);
    memory_free(job->sources);
    memory_free(job->files.directory);
    memory_free(job);
}

/* --- the new file --- */

static enum status target_flush(struct compaction_job *job)
{
    const struct bytes part = buffer_bytes(&job->unwritten);
    struct file *file;
    enum status status;

    if (part.size == 0) {
        return STATUS_OK;
    }
    status = segment_open(&job->files, job->target, FILE_WRITE, &file);
    if (status == STATUS_OK) {
        status = file_write(file, job->target->size - part.size, &part, 1);
    }
    if (status == STATUS_OK) {
        status = segment_sync_file(file);
    }
    job->moved += part.size;
    buffer_clear(&job->unwritten);
    return status;
}

static enum status target_add(struct compaction_job *job, struct bytes batch)
{
    struct batch_header header;
    struct batch_place place;
    enum status status = batch_header_read(batch, &header);

    ASSERT(status == STATUS_OK);
    if (header.base_offset < job->target->end_offset ||
        batch_last_offset(&header) >= job->sources[job->at].end_offset) {
        return STATUS_CORRUPT; /* the batch CRC does not cover the base offset */
    }
    if (batch.size > SEGMENT_SIZE_MAX - job->target->size) {
        return STATUS_TOO_LARGE;
    }
    place = batch_place_of(job->target->size, &header);
    buffer_append(&job->unwritten, batch.data, batch.size);
    status = segment_note(&job->files, job->target, &place, job->index_interval, INDEX_WAITING_DUE);
    return status == STATUS_OK && job->unwritten.size >= WRITE_SIZE ? target_flush(job) : status;
}

/* Deletes the unfinished target; the original file stays. */
static void target_drop(struct compaction_job *job)
{
    if (job->target != NULL) {
        segment_drop_beside(&job->files, job->target, SEGMENT_COMPACTED);
        job->target = NULL;
    }
    buffer_clear(&job->unwritten);
}

/* Writes .millrace_joined if the target replaces several segments (step 1 in join_file.h). */
static enum status target_announce(struct compaction_job *job)
{
    const struct joined_range range = {job->target->base_offset, job->sources[job->at].end_offset};
    enum status status;

    if (job->at == job->first) {
        return STATUS_OK;
    }
    status = join_file_write(&job->files, &range);
    job->joined = status == STATUS_OK;
    return status;
}

/* Makes the loop's renames durable and deletes the files of the joined segments (step 3 in join_file.h). */
static enum status job_end_join(struct compaction_job *job)
{
    int64_t others[JOINED_MAX];
    size_t count = 0;
    enum status status;

    for (size_t i = job->first + 1; i < job->at; i++) {
        others[count++] = job->sources[i].base_offset;
    }
    status = join_file_end(&job->files, others, count);
    job->joined = status != STATUS_OK;
    return status;
}

/* Followers rely on purged_end and recopy_epoch, and a mirror's reversal on begun_end. So these are durable before a
 * segment without the removed records replaces the old one. */
static enum status job_record_removals(struct compaction_job *job)
{
    struct compaction_state state = job->state;
    const bool purges = job->compactor.purged_end > (state.recopy_epoch > 0 ? 0 : state.purged_end);
    enum status status;

    if (!purges && job->rules.keys_end <= int64_max(state.begun_end, state.compacted_end)) {
        return STATUS_OK;
    }
    if (purges) {
        state.purged_end = int64_max(job->compactor.purged_end, state.purged_end);
        state.recopy_epoch = 0;
    }
    state.begun_end = int64_max(job->rules.keys_end, state.begun_end);
    status = compaction_file_write(&job->files, &state);
    if (status == STATUS_OK) {
        job->state = state;
    }
    return status;
}

/* The swaps become durable before the file says that the range is compacted: a superseded value that a power failure
 * brought back below compacted_end would outlive its tombstone. If the write fails, the next start compacts the range
 * again. */
static void job_record_end(struct compaction_job *job)
{
    job->state.compacted_end = job->rules.keys_end;
    job->state.begun_end = job->state.begun_end > job->rules.keys_end ? job->state.begun_end : 0;
    job->state.purge_due_ms = job->compactor.purge_due_ms;
    job->state.held_end = job->compactor.held_end;
    if (disk_sync_directory(job->files.disk, job->files.directory) == STATUS_OK) {
        (void)!compaction_file_write(&job->files, &job->state);
        if (job->records_sizes) {
            segment_sizes_write(&job->files, &job->sizes);
        }
    }
}

/* Completes the target, makes it durable and passes it to the loop as job->rewritten. */
static enum status target_finish(struct compaction_job *job)
{
    enum status status = target_flush(job);

    if (status == STATUS_OK) {
        status = segment_seal(&job->files, job->target);
    }
    if (status == STATUS_OK) {
        status = segment_sync(&job->files, job->target);
    }
    if (status == STATUS_OK) {
        status = job_record_removals(job);
    }
    if (status == STATUS_OK) {
        status = target_announce(job);
    }
    if (status == STATUS_OK) {
        segment_rest(&job->files, job->target);
        job->bytes_after += job->target->size;
        job->rewritten = job->target;
        job->target = NULL;
    }
    return status;
}

/* --- segments --- */

/* Whether the next source can be joined into the target after the current one. The sizes before compaction count, so
 * segments that shrink now are joined by the next compaction. */
static bool source_joins_next(const struct compaction_job *job)
{
    const struct compaction_source *source = &job->sources[job->at];
    const struct compaction_source *next = source + 1;

    return job->at + 1 < job->source_count && job->at + 1 - job->first < JOINED_LIMIT && !source->aborted &&
           !next->aborted && next->size > 0 && next->end_offset - job->target->base_offset <= INT32_MAX &&
           (uint64_t)job->target->size + source->size + next->size <= job->size_max;
}

static enum status source_open(struct compaction_job *job)
{
    const struct compaction_source *source = &job->sources[job->at];
    char path[DISK_PATH_MAX];
    enum status status;

    job->reading = source->base_offset;
    segment_path(&job->files, source->base_offset, SEGMENT_LOG, "", path);
    status = disk_open(job->files.disk, path, FILE_READ, &job->file);
    if (status != STATUS_OK) {
        return status;
    }
    batch_cursor_init(&job->cursor, job->file, (struct space){job->window.data, job->window.capacity}, source->start,
                      source->size);
    if (job->learning) {
        return STATUS_OK;
    }
    job->bytes_before += source->size;
    if (job->target == NULL) {
        job->first = job->at;
        job->changed = source->start_offset > 0;
        job->shrunk_aborted = false;
        job->target = segment_create(source->base_offset, 0);
        status = segment_begin_beside(&job->files, job->target, SEGMENT_COMPACTED);
    }
    job->joins_next = source_joins_next(job);
    return status;
}

static void source_close(struct compaction_job *job)
{
    if (!job->learning && (job->joins_next || job->changed)) {
        job->replaced[job->replaced_count++] = job->file;
    } else {
        file_unref(job->file);
    }
    job->file = NULL;
    job->at++;
}

/* Reads the whole batch at the cursor, enlarging the buffer if necessary. */
static enum status source_batch(struct compaction_job *job, const struct batch_header *header, struct bytes *batch)
{
    struct batch_header again;
    uint64_t position = job->cursor.position;
    enum status status = batch_cursor_bytes(&job->cursor, batch);

    if (status != STATUS_TOO_LARGE) {
        return status;
    }
    (void)buffer_reserve(&job->window, batch_size(header));
    batch_cursor_init(&job->cursor, job->file, (struct space){job->window.data, job->window.capacity}, position,
                      job->sources[job->at].size);
    status = batch_cursor_next(&job->cursor, &again);
    return status == STATUS_OK ? batch_cursor_bytes(&job->cursor, batch) : status;
}

/* Whether the batch lies in the source's offset range. The CRC does not cover the base offset, so a failing disk may
 * return any value. */
static bool source_has(const struct compaction_job *job, const struct batch_header *header)
{
    const struct compaction_source *source = &job->sources[job->at];
    const int64_t last = batch_last_offset(header);

    return header->base_offset >= source->base_offset && header->last_offset_delta >= 0 && last < source->end_offset &&
           (source->verified || epoch_cache_allows(&job->epochs, header->base_offset, header->partition_leader_epoch));
}

/* Switches from learning to rewriting, which covers the segments from the first one up to keys_end. */
static void job_end_learning(struct compaction_job *job)
{
    file_unref(job->file);
    job->file = NULL;
    job->learning = false;
    while (job->source_count > 0 && job->sources[job->source_count - 1].base_offset >= job->rules.keys_end) {
        job->source_count--;
    }
    job->at = 0;
}

bool compaction_job_skip_deleted(struct compaction_job *job, int64_t first_offset)
{
    const size_t before = job->at;

    if (job->file != NULL) {
        return false;
    }
    for (; job->at < job->source_count && job->sources[job->at].end_offset <= first_offset; job->at++) {
        if (job->learning) {
            job->rules.keys_end = job->sources[job->at].end_offset;
        }
    }
    if (job->at == before) {
        return false;
    }
    if (job->learning && job->at == job->source_count) {
        job_end_learning(job);
    }
    return true;
}

/* END: the map is full, or the outcome of transactions is unknown from here on. The next compaction continues there:
 * a record that was skipped would never be compared with later ones, and could outlive its tombstone. */
static enum status job_learn(struct compaction_job *job, struct bytes batch, const struct batch_header *header)
{
    if (batch_last_offset(header) < job->rules.compacted_end) {
        return STATUS_OK;
    }
    if (header->base_offset >= job->outcomes.known_end) {
        return STATUS_END;
    }
    job->rules.keys_end = compact_batch_learn(&job->compactor, batch, header, &job->rules);
    job->map_is_full = job->rules.keys_end <= batch_last_offset(header);
    return job->map_is_full ? STATUS_END : STATUS_OK;
}

static enum status job_rewrite(struct compaction_job *job, struct bytes batch, const struct batch_header *header)
{
    const bool last = job->cursor.next == job->sources[job->at].size && !job->joins_next;
    /* A replica that copies this log learns from the batches where each leader epoch begins. If it saw a later offset,
     * then as leader it would let a returning follower keep uncommitted records of the previous epoch below that. */
    const bool begins_epoch = header->partition_leader_epoch > job->leader_epoch;
    const struct bytes left = compact_batch(&job->compactor, batch, header, &job->rules, last || begins_epoch);

    job->leader_epoch = header->partition_leader_epoch > 0 ? header->partition_leader_epoch : 0;
    job->changed = job->changed || left.data != batch.data;
    return left.size > 0 ? target_add(job, left) : STATUS_OK;
}

/* As txn_index_read, but the index of a segment that retention has deleted meanwhile is empty. */
static enum status job_read_index(struct compaction_job *job, const struct txn_index *index,
                                  struct txn_index_entry **entries, size_t *count)
{
    const enum status status = txn_index_read(&job->files, index, entries, count);
    char path[DISK_PATH_MAX];

    job->reading = index->base_offset;
    segment_path(&job->files, index->base_offset, SEGMENT_LOG, "", path);
    return status == STATUS_CORRUPT && path_probe(job->files.disk, path, FILE_READ) == STATUS_NOT_FOUND ? STATUS_OK
                                                                                                        : status;
}

/* Rewrites the current segment's aborted transaction index without the transactions that have no records left. */
static enum status source_shrink_aborted(struct compaction_job *job)
{
    struct txn_index_entry *entries;
    size_t count;
    size_t kept = 0;
    enum status status = job_read_index(job, job->sources[job->at].aborted, &entries, &count);

    for (size_t i = 0; i < count; i++) {
        if (entries[i].last_offset >= job->sources[job->at].start_offset &&
            !transaction_outcomes_forgotten(&job->outcomes, entries[i].producer_id, entries[i].last_offset)) {
            entries[kept++] = entries[i];
        }
    }
    if (status == STATUS_OK && kept < count) {
        job->changed = true;
        job->shrunk_aborted = true;
        status = txn_index_write_beside(&job->files, &job->target->aborted, SEGMENT_COMPACTED, entries, kept);
    }
    memory_free(entries);
    return status;
}

/* Finishes the current source. BUSY: a rewritten segment is ready for the loop to swap in. */
static enum status job_end_source(struct compaction_job *job)
{
    enum status status =
        !job->learning && job->sources[job->at].aborted ? source_shrink_aborted(job) : STATUS_OK;

    if (status != STATUS_OK) {
        return status;
    }
    if (!job->learning && !job->joins_next) {
        segment_sizes_add(&job->sizes, job->target->base_offset, job->target->end_offset, job->target->size);
    }
    if (job->learning) {
        job->rules.keys_end = job->sources[job->at].end_offset;
    } else if (job->joins_next) {
        job->changed = true;
    } else if (job->changed) {
        ASSERT(job->target->end_offset <= job->sources[job->at].end_offset);
        status = target_finish(job);
        status = status == STATUS_OK ? STATUS_BUSY : status;
    } else {
        job->bytes_after += job->sources[job->at].size;
        target_drop(job);
    }
    source_close(job);
    if (job->learning && job->at == job->source_count) {
        job_end_learning(job);
    }
    return status;
}

/* Reads the next segment's aborted transaction index. */
static enum status job_read_outcomes(struct compaction_job *job, uint64_t *spent)
{
    struct txn_index_entry *entries;
    size_t count;
    const enum status status = job_read_index(job, &job->indexes[job->index_at], &entries, &count);

    if (status != STATUS_OK) {
        memory_free(entries);
        return status;
    }
    job->index_at = transaction_outcomes_add(&job->outcomes, entries, count) ? job->index_at + 1 : job->index_count;
    if (job->index_at == job->index_count) {
        transaction_outcomes_sort(&job->outcomes);
    }
    memory_free(entries);
    *spent += 4096 + count * TXN_INDEX_ENTRY_SIZE;
    return STATUS_OK;
}

/* Processes one index, one batch or the end of a segment. END: nothing is left to do. */
static enum status job_step(struct compaction_job *job, uint64_t *spent)
{
    struct batch_header header;
    struct bytes batch;
    enum status status;

    if (job->index_at < job->index_count) {
        return job_read_outcomes(job, spent);
    }
    if (job->at == job->source_count) {
        return STATUS_END;
    }
    if (job->file == NULL && (status = source_open(job)) != STATUS_OK) {
        return status;
    }
    job->cursor.damage = &job->source_damage;
    status = batch_cursor_next(&job->cursor, &header);
    if (status == STATUS_END) {
        return job_end_source(job);
    }
    if (status == STATUS_OK) {
        status = source_has(job, &header) ? source_batch(job, &header, &batch) : STATUS_CORRUPT;
    }
    if (status != STATUS_OK || !batch_crc_matches(batch)) {
        return status != STATUS_OK ? status : STATUS_CORRUPT;
    }
    *spent += batch.size;
    status = job->learning ? job_learn(job, batch, &header) : job_rewrite(job, batch, &header);
    if (job->learning && status == STATUS_END) {
        job_end_learning(job);
        status = STATUS_OK;
    }
    return status;
}

void compaction_work(struct env_job *base)
{
    struct compaction_job *job = CONTAINER_OF(base, struct compaction_job, job);
    enum status status;
    uint64_t spent = 0;
    uint64_t yielded = 0;

    status = job_begin(job);
    job_close_replaced(job);
    if (status == STATUS_OK && job->joined) {
        status = job_end_join(job);
    }
    while (status == STATUS_OK && spent < SLICE_SIZE) {
        status = __atomic_load_n(&job->cancelled, __ATOMIC_RELAXED) ? STATUS_CLOSED : job_step(job, &spent);
        if (spent - yielded >= BURST_SIZE) {
            yielded = spent;
            env_give_way(base->env);
        }
    }
    if (status == STATUS_OK) {
        status = job->target != NULL ? target_flush(job) : STATUS_OK;
        status = status == STATUS_OK ? STATUS_BUSY : status;
    }
    job->moved += spent;
    if (status != STATUS_BUSY) {
        target_drop(job);
    }
    if (status == STATUS_END) {
        job_record_end(job);
    }
    job->status = status;
}
