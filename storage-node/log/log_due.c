/* The loop's side of the due index, which is a small log-structured merge tree:
 *
 *     segments --scan--> tail (memory) --full--> runs in memory --merge--> runs in files
 *
 * Each run in a file is more than twice as long as the next, so there are few of them, and a search takes a binary
 * search in each. One scan, one merge and any number of searches run at a time. Each job holds references to what it
 * reads, and the loop adopts its result unless the job was abandoned meanwhile.
 *
 * Only committed batches are scanned. Those are truncated only after an unclean election, and then the whole index is
 * dropped, as it is when one of its files is damaged. */
#include "storage-node/log/log_due.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/delivery.h"
#include "storage-node/log/due/due_census.h"
#include "storage-node/log/due/due_index.h"
#include "storage-node/log/log_state.h"

#define TAIL_KEYS THRESHOLD("due.tail_keys", 4096U, 1, 6)
/* Scans pause while so many keys wait for a merge. */
#define WAITING_KEYS THRESHOLD("due.waiting_keys", 65536U, 1, 20)
/* A search ends early when it has passed so many keys outside its offsets. */
#define SKIPPED_KEYS THRESHOLD("due.skipped_keys", 65536U, 1, 4)
/* A search that counts reads at most so many keys for that: 16 MB. */
#define COUNTED_KEYS (1U << 20)

struct due_scan_job {
    struct env_job job;
    struct due_index *index; /* NULL: abandoned */
    struct due_scan scan;
    struct due_run *tail; /* the index's, then what replaces it */
    enum status status;
};

struct due_merge_job {
    struct env_job job;
    struct due_index *index; /* NULL: abandoned */
    struct due_merge merge;
    struct due_run *runs[DUE_RUNS_MAX];
    size_t first; /* of them in the index */
    bool cancelled;
    struct due_run *merged;
    enum status status;
};

struct due_search_job {
    struct env_job job;
    struct due_index *index;
    struct due_query *query; /* NULL: abandoned, and `index` is not valid */
    struct due_query copy;   /* for the worker */
    struct due_run *runs[DUE_RUNS_MAX + 1];
    size_t run_count;
    struct buffer keys;
    struct due_result result;
};

static void index_advance(struct due_index *index);

/* --- queries --- */

void due_query_cancel(struct due_query *query)
{
    if (!query->active) {
        return;
    }
    query->active = false;
    list_remove(&query->link);
    env_hook_cancel(&query->failure_hook);
    if (query->job != NULL) {
        query->job->query = NULL;
        query->job = NULL;
    }
}

static void query_report_failure(void *context)
{
    struct due_query *query = context;

    query->active = false;
    query->done(query, &(struct due_result){.status = query->failure});
}

static void query_fail(struct due_query *query, struct env *env, enum status status)
{
    due_query_cancel(query);
    query->active = true;
    query->failure = status;
    env_at_turn_end(env, &query->failure_hook);
}

static bool query_covers(const struct due_query *query, int64_t offset)
{
    return offset >= query->offset_min && offset < query->offset_max;
}

/* Takes the keys outside the query's offsets off the result's `remaining`. */
static enum status search_count(struct due_search_job *job)
{
    enum status status = STATUS_OK;

    for (size_t i = 0, left = COUNTED_KEYS; i < job->run_count && status == STATUS_OK; i++) {
        struct due_reader reader;
        struct due_key key;

        if (query_covers(&job->copy, job->runs[i]->offset_min) && query_covers(&job->copy, job->runs[i]->offset_max)) {
            continue;
        }
        status = due_reader_open(&reader, &job->runs[i], 1, job->result.reached);
        for (; status == STATUS_OK && left > 0 && (status = due_reader_next(&reader, &key)) == STATUS_OK; left--) {
            job->result.remaining -= query_covers(&job->copy, key.offset) ? 0 : 1;
        }
        due_reader_close(&reader);
        status = status == STATUS_END ? STATUS_OK : status;
    }
    return status;
}

static void search_work(struct env_job *base)
{
    struct due_search_job *job = CONTAINER_OF(base, struct due_search_job, job);
    const struct due_query *query = &job->copy;
    const struct due_key end = {query->until_ms, INT64_MAX};
    struct due_result *result = &job->result;
    struct due_reader reader;
    struct due_key key = {0};
    uint32_t skipped = 0;
    enum status status = due_reader_open(&reader, job->runs, job->run_count, query->after);

    result->reached = query->after;
    while (status == STATUS_OK && (status = due_reader_next(&reader, &key)) == STATUS_OK &&
           key.due_ms <= query->until_ms && result->count < query->count_max && skipped < SKIPPED_KEYS) {
        result->reached = key;
        if (query_covers(query, key.offset)) {
            buffer_append(&job->keys, &key, sizeof(key));
            result->count++;
        } else {
            skipped++;
        }
    }
    result->remaining = due_reader_remaining(&reader) + (status == STATUS_OK ? 1 : 0);
    due_reader_close(&reader);
    result->status = status == STATUS_END ? STATUS_OK : status;
    result->keys = (const void *)job->keys.data;
    result->next_due_ms = status == STATUS_OK ? key.due_ms : INT64_MAX;
    if ((status == STATUS_END || key.due_ms > query->until_ms) && due_key_before(result->reached, end)) {
        result->reached = end;
    }
    if (query->counts && result->status == STATUS_OK) {
        result->status = search_count(job);
    }
}

static void search_take_census(struct env_job *base)
{
    struct due_search_job *job = CONTAINER_OF(base, struct due_search_job, job);

    job->result.status = due_census_take(job->runs, job->run_count, &job->copy, &job->result.census);
}

static void search_done(struct env_job *base)
{
    struct due_search_job *job = CONTAINER_OF(base, struct due_search_job, job);
    struct due_query *query = job->query;

    if (query != NULL) {
        due_query_cancel(query);
        if (job->result.status != STATUS_OK) {
            log_due_drop(job->index->log);
        }
        query->done(query, &job->result);
    }
    for (size_t i = 0; i < job->run_count; i++) {
        due_run_unref(job->runs[i], base->env);
    }
    buffer_deinit(&job->keys);
    memory_free(job);
}

static void index_search(struct due_index *index, struct due_query *query)
{
    const struct partition_log *log = index->log;
    struct due_search_job *job = memory_alloc_zero(1, sizeof(*job));

    job->job.work = query->takes_census ? search_take_census : search_work;
    job->job.done = search_done;
    job->index = index;
    job->query = query;
    job->copy = *query;
    job->copy.offset_min =
        query->takes_census || query->offset_min > log->log_start ? query->offset_min : log->log_start;
    buffer_init(&job->keys);
    for (size_t i = 0; i <= index->run_count; i++) {
        struct due_run *run = i < index->run_count ? index->runs[i] : index->tail;

        if (run != NULL && run->offset_max >= job->copy.offset_min && run->offset_min < query->offset_max) {
            job->runs[job->run_count++] = due_run_ref(run);
        }
    }
    query->job = job;
    env_submit_to(log->env, ENV_LANE_READ, log->files.drive, &job->job);
}

/* --- merges --- */

static void merge_work(struct env_job *base)
{
    struct due_merge_job *job = CONTAINER_OF(base, struct due_merge_job, job);

    job->status = due_merge_run(&job->merge, &job->merged);
    file_unref(job->merge.file);
}

/* Replaces `count` runs from `first` on with `run`, whose reference it takes, or with nothing. */
static void index_replace_runs(struct due_index *index, size_t first, size_t count, struct due_run *run)
{
    size_t kept = first;

    for (size_t i = first; i < first + count; i++) {
        due_run_unref(index->runs[i], index->log->env);
    }
    if (run != NULL) {
        index->runs[kept++] = run;
    }
    for (size_t i = first + count; i < index->run_count; i++) {
        index->runs[kept++] = index->runs[i];
    }
    index->run_count = kept;
}

static void merge_done(struct env_job *base)
{
    struct due_merge_job *job = CONTAINER_OF(base, struct due_merge_job, job);
    struct due_index *index = job->index;

    if (index == NULL) {
        due_run_unref(job->merged, base->env);
    } else if (job->status == STATUS_CORRUPT) {
        log_due_drop(index->log);
    } else {
        index->merge = NULL;
        index->merge_failure = job->status;
        if (job->status == STATUS_OK) {
            index_replace_runs(index, job->first, job->merge.count, job->merged);
        }
        index_advance(index);
    }
    for (size_t i = 0; i < job->merge.count; i++) {
        due_run_unref(job->runs[i], base->env);
    }
    memory_free(job);
}

/* The name exists only during this call. The call runs on the loop, so that no copy or removal of the directory sees
 * the name; recovery removes one that a crash left. */
static enum status scratch_file_create(const struct log_files *files, struct file **file)
{
    UNINITIALIZED char path[DISK_PATH_MAX];
    enum status status;

    log_file_path(files, DUE_FILE_NAME, path);
    status = disk_open(files->disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, file);
    if (status != STATUS_OK) {
        return status;
    }
    (*file)->drive = files->drive;
    status = disk_remove(files->disk, path);
    if (status != STATUS_OK) {
        file_unref(*file);
    }
    return status;
}

/* The number of keys that wait for a merge. *first, unless NULL, is the index of their first run. */
static uint64_t index_waiting_keys(const struct due_index *index, size_t *first)
{
    size_t at = index->run_count;
    uint64_t count = 0;

    while (at > 0 && index->runs[at - 1]->file == NULL) {
        count += index->runs[--at]->count;
    }
    if (first != NULL) {
        *first = at;
    }
    return count;
}

static void index_start_merge(struct due_index *index)
{
    const struct partition_log *log = index->log;
    struct due_merge_job *job;
    struct file *file;
    size_t first;
    uint64_t count = index_waiting_keys(index, &first);

    if (count == 0 || (index->merge_failure = scratch_file_create(&log->files, &file)) != STATUS_OK) {
        return;
    }
    while (first > 0 && index->runs[first - 1]->count <= 2 * count) {
        count += index->runs[--first]->count;
    }
    job = memory_alloc_zero(1, sizeof(*job));
    job->job.work = merge_work;
    job->job.done = merge_done;
    job->index = index;
    job->first = first;
    job->merge =
        (struct due_merge){.runs = job->runs, .offset_min = log->log_start, .file = file, .cancelled = &job->cancelled};
    for (size_t i = first; i < index->run_count; i++) {
        job->runs[job->merge.count++] = due_run_ref(index->runs[i]);
    }
    index->merge = job;
    env_submit_to(log->env, ENV_LANE_BACKGROUND, log->files.drive, &job->job);
}

/* --- scans --- */

static void scan_work(struct env_job *base)
{
    struct due_scan_job *job = CONTAINER_OF(base, struct due_scan_job, job);

    job->status = due_scan_run(&job->scan);
    file_unref(job->scan.file);
    if (job->scan.run != NULL && job->tail != NULL) {
        struct due_run *const both[] = {job->tail, job->scan.run};
        const enum status status = due_merge_run(&(struct due_merge){.runs = both, .count = 2}, &job->tail);

        ASSERT(status == STATUS_OK); /* all is in memory */
        due_run_unref(both[0], NULL);
        due_run_unref(both[1], NULL);
    } else if (job->scan.run != NULL) {
        job->tail = job->scan.run;
    }
}

static void index_adopt_scan(struct due_index *index, const struct due_scan_job *job)
{
    const struct due_scan *scan = &job->scan;
    struct segment *segment = index->log->segments[log_segment_at(index->log, scan->position.segment)];

    if (segment->base_offset == scan->position.segment && scan->latest_due_ms > segment->latest_due_ms) {
        segment->latest_due_ms = scan->latest_due_ms;
    }
    if (segment->base_offset == scan->position.segment && segment->damage.count == 0) {
        (void)log_read_failed(index->log, segment, job->status);
    }
    if (scan->position.offset > index->dated.offset) {
        index->dated = scan->position;
    }
    if (!scan->collects) {
        index->dating_failure = job->status;
        return;
    }
    index->scan_failure = job->status;
    index->indexed = scan->position;
    due_run_unref(index->tail, NULL);
    index->tail = job->tail;
    if (index->tail != NULL && index->tail->count >= TAIL_KEYS) {
        index->runs[index->run_count++] = index->tail;
        index->tail = NULL;
    }
}

static void scan_done(struct env_job *base)
{
    struct due_scan_job *job = CONTAINER_OF(base, struct due_scan_job, job);
    struct due_index *index = job->index;

    if (index != NULL) {
        index->scan = NULL;
        index_adopt_scan(index, job);
        index_advance(index);
    } else {
        due_run_unref(job->tail, NULL);
    }
    memory_free(job);
}

/* Moves `position` past deleted and finished segments, and returns the index of its segment. */
static size_t position_locate(const struct partition_log *log, struct due_position *position)
{
    const size_t at = log_segment_at(log, position->offset > log->log_start ? position->offset : log->log_start);
    const int64_t base_offset = log->segments[at]->base_offset;
    const struct segment_damage *damage = &log->segments[at]->damage;

    if (position->segment != base_offset) {
        *position = (struct due_position){.segment = base_offset, .offset = base_offset};
    }
    /* Deleted records are never repaired. */
    for (uint32_t i = 0; i < damage->count && damage->ranges[i].to <= log->log_start; i++) {
        if (position->offset < damage->ranges[i].to) {
            position->offset = damage->ranges[i].to;
            position->byte = damage->ranges[i].end_position;
        }
    }
    return at;
}

static enum status index_start_scan(struct due_index *index, bool collects)
{
    struct partition_log *log = index->log;
    struct due_position *position = collects ? &index->indexed : &index->dated;
    const size_t at = position_locate(log, position);
    const int64_t segment_end = at + 1 < log->segment_count ? log->segments[at + 1]->base_offset : INT64_MAX;
    struct due_scan_job *job;
    struct file *file;
    enum status status;

    if (position->offset >= index->wanted_end) {
        return STATUS_OK;
    }
    if (collects && segment_damage_from(&log->segments[at]->damage, position->offset) != NULL) {
        return STATUS_CORRUPT; /* the scan would take missing records for a gap */
    }
    status = segment_open(&log->files, log->segments[at], FILE_READ, &file);
    if (status != STATUS_OK) {
        return status;
    }
    job = memory_alloc_zero(1, sizeof(*job));
    job->job.work = scan_work;
    job->job.done = scan_done;
    job->index = index;
    job->scan = (struct due_scan){.file = file_ref(file),
                                  .file_size = log->segments[at]->size,
                                  .file_end_offset = log->segments[at]->end_offset,
                                  .offset_end = segment_end < index->wanted_end ? segment_end : index->wanted_end,
                                  .collects = collects,
                                  .position = *position};
    job->tail = collects && index->tail != NULL ? due_run_ref(index->tail) : NULL;
    index->scan = job;
    env_submit_to(log->env, ENV_LANE_READ, log->files.drive, &job->job);
    return STATUS_OK;
}

/* --- the index --- */

static bool index_has_room(const struct due_index *index)
{
    return index->run_count < DUE_RUNS_MAX && index_waiting_keys(index, NULL) < WAITING_KEYS;
}

/* Why `indexed` cannot advance, or OK. */
static enum status index_obstacle(const struct due_index *index)
{
    if (index->log->failure != STATUS_OK || index->log->stopping) {
        return index->log->stopping ? STATUS_CLOSED : index->log->failure;
    }
    return index->scan_failure != STATUS_OK || index_has_room(index) ? index->scan_failure : index->merge_failure;
}

static void index_start_jobs(struct due_index *index)
{
    while (index->merge == NULL && index->run_count > 0 && index->runs[0]->offset_max < index->log->log_start) {
        index_replace_runs(index, 0, 1, NULL);
    }
    if (index->merge == NULL && index->merge_failure == STATUS_OK) {
        index_start_merge(index);
    }
    if (index->scan == NULL && index->scan_failure == STATUS_OK && index_has_room(index)) {
        index->scan_failure = index_start_scan(index, true);
    }
    if (index->scan == NULL && index->dating_failure == STATUS_OK && index_obstacle(index) != STATUS_OK) {
        index->dating_failure = index_start_scan(index, false);
    }
}

static void index_advance(struct due_index *index)
{
    struct list *link = index->queries.next;
    enum status obstacle;

    if (index->log->failure == STATUS_OK && !index->log->stopping) {
        index_start_jobs(index);
    }
    obstacle = index_obstacle(index);
    while (link != &index->queries) {
        struct due_query *query = LIST_ENTRY(link, struct due_query, link);

        link = link->next;
        if (query->job == NULL && query->offset_max <= index->indexed.offset) {
            index_search(index, query);
        } else if (query->job == NULL && obstacle != STATUS_OK) {
            query_fail(query, index->log->env, obstacle);
        }
    }
}

/* The log's index, which is to cover the records below `committed_end`. What has failed is tried again. */
static struct due_index *index_wanted(struct partition_log *log, int64_t committed_end)
{
    const int64_t end = committed_end < log->written_end ? committed_end : log->written_end;
    struct due_index *index = log->due;

    if (index == NULL) {
        index = memory_alloc_zero(1, sizeof(*index));
        index->log = log;
        list_init(&index->queries);
        log->due = index;
    }
    index->wanted_end = end > index->wanted_end ? end : index->wanted_end;
    index->scan_failure = STATUS_OK;
    index->dating_failure = STATUS_OK;
    index->merge_failure = STATUS_OK;
    return index;
}

bool partition_log_may_find_due(const struct partition_log *log, const struct due_query *query)
{
    const struct due_index *index = log->due;

    if (query->offset_min >= query->offset_max) {
        return false;
    }
    for (size_t i = 0; index != NULL && i <= index->run_count; i++) {
        const struct due_run *run = i < index->run_count ? index->runs[i] : index->tail;

        if (run != NULL && run->offset_max >= query->offset_min && due_key_before(query->after, run->last)) {
            return true;
        }
    }
    return index == NULL || index->indexed.offset < query->offset_max;
}

void partition_log_find_due(struct partition_log *log, struct due_query *query)
{
    struct due_index *index;

    ASSERT(!query->active && query->count_max > 0);
    query->active = true;
    list_init(&query->link);
    env_hook_init(&query->failure_hook, query_report_failure, query);
    if (query->offset_max > log->written_end) {
        query_fail(query, log->env, STATUS_OUT_OF_RANGE);
        return;
    }
    index = index_wanted(log, query->offset_max);
    list_append(&index->queries, &query->link);
    index_advance(index);
}

void log_due_maintain(struct partition_log *log, int64_t high_watermark)
{
    if (log->config.delivery_headers && log->env != NULL) {
        index_advance(index_wanted(log, high_watermark));
    }
}

bool log_due_is_behind(const struct partition_log *log)
{
    return log->config.delivery_headers && (log->due != NULL ? log->due->indexed.offset : 0) < log->written_end;
}

int64_t log_due_latest_ms(const struct partition_log *log, const struct segment *segment)
{
    if (!log->config.delivery_headers) {
        return DELIVERY_AT_ONCE;
    }
    return log->due != NULL && log->due->dated.offset >= segment->end_offset ? segment->latest_due_ms : INT64_MAX;
}

int64_t partition_log_due_after(const struct partition_log *log, int64_t floor, struct due_key cursor)
{
    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        const struct due_key last = {log_due_latest_ms(log, segment), segment->end_offset - 1};

        if (segment->end_offset > floor && last.due_ms != DELIVERY_AT_ONCE && due_key_before(cursor, last)) {
            return segment->base_offset > floor ? segment->base_offset : floor;
        }
    }
    return INT64_MAX;
}

void log_due_detach(struct partition_log *log)
{
    struct due_index *index = log->due;

    if (index == NULL) {
        return;
    }
    while (!list_empty(&index->queries)) {
        query_fail(LIST_ENTRY(index->queries.next, struct due_query, link), log->env, STATUS_CLOSED);
    }
    if (index->scan != NULL) {
        index->scan->index = NULL;
        index->scan = NULL;
    }
    if (index->merge != NULL) {
        __atomic_store_n(&index->merge->cancelled, true, __ATOMIC_RELAXED);
        index->merge->index = NULL;
        index->merge = NULL;
    }
}

void log_due_drop(struct partition_log *log)
{
    struct due_index *index = log->due;

    if (index == NULL) {
        return;
    }
    log_due_detach(log);
    index_replace_runs(index, 0, index->run_count, NULL);
    due_run_unref(index->tail, NULL);
    memory_free(index);
    log->due = NULL;
    for (size_t i = 0; i < log->segment_count; i++) {
        log->segments[i]->latest_due_ms = DELIVERY_AT_ONCE;
    }
}

void log_due_cut(struct partition_log *log, int64_t offset)
{
    const struct due_index *index = log->due;

    if (index != NULL && (offset < index->wanted_end || offset < index->dated.offset)) {
        log_due_drop(log);
    }
}
