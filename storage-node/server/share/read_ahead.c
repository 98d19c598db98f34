/* See read_ahead.h. */
#include "storage-node/server/share/read_ahead.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/server/share/share_read.h"

/* What one scan or search may add to the window, so that the turn which applies it stays short. */
#define FOUND_MAX THRESHOLD("share.found", 1024, 1, 8)
/* The records of one scan, however few runs they make: acknowledgements can split a run into single records. */
#define RECORDS_MAX 10000
#define UNREAD_RANGES_MAX 256
#define ERROR_PAUSE_NS (200 * NS_PER_MS)
/* A due time is by the wall clock, which may jump while a timer runs. */
#define CLOCK_CHECK_MS 1000

static void read_failed(struct share_partition *share, enum status status)
{
    trace_warn("share_read_failed", T_STRING("group", share->key.group_id),
               T_TEXT("topic", share->partition->topic->name), T_INT("partition", share->key.partition),
               T_STATUS("status", status));
    share->read_pause_ns = share->time.now_ns + ERROR_PAUSE_NS;
}

static enum read_isolation isolation_of(const struct share_partition *share)
{
    return share->committed_only ? READ_COMMITTED : READ_UNCOMMITTED;
}

/* Frees `owner` unless the scan starts. */
static void scan_begin(struct share_partition *share, struct share_scan *scan, void *owner)
{
    const enum read_status status = share_scan_start(share, scan, isolation_of(share));

    share->scanning = status == READ_OK;
    if (status == READ_REJECTED) {
        read_failed(share, STATUS_IO);
    }
    if (status != READ_OK) {
        memory_free(owner);
    }
}

/* Whether the results of a scan that has ended can be used. */
static bool scan_end(const struct share_scan *scan, bool open)
{
    scan->share->scanning = false;
    if (open && scan->status != STATUS_OK) {
        read_failed(scan->share, scan->status);
    }
    return open && scan->status == STATUS_OK;
}

/* --- the start offset --- */

struct time_scan {
    struct share_scan scan;
    int64_t since_ms;
    bool found; /* at scan.walk.reached */
};

static bool time_visit(struct record_walk *walk, const struct record *record)
{
    struct time_scan *search = CONTAINER_OF(walk, struct time_scan, scan.walk);

    search->found = record->timestamp >= search->since_ms;
    return !search->found;
}

static void time_scanned(struct share_scan *scan, bool open)
{
    struct time_scan *search = CONTAINER_OF(scan, struct time_scan, scan);

    if (scan_end(scan, open) && scan->share->window.end < 0) {
        scan->share->reset_from = scan->walk.reached + 1;
        if (search->found || scan->walk.damaged) {
            window_start_at(&scan->share->window, search->found ? scan->walk.reached : scan->walk.first);
        }
    }
    memory_free(search);
}

static void start_by_time(struct share_partition *share, int64_t end)
{
    const int64_t since_ms = time_ms_before(share->time.wall_ms, share->config.offset_reset_duration_ms);
    const int64_t log_start = partition_start_offset(share->partition);
    const struct partition_read read = {.kind = READ_BY_TIME,
                                        .offset = share->reset_from,
                                        .end = end,
                                        .timestamp_ms = since_ms > 0 ? since_ms : 0,
                                        .remote = true,
                                        .download = &share->download,
                                        .owner = share->owner};
    struct cold_reads cold = share_take_cold(share, read.offset);
    struct log_slice slice;
    const enum status status = partition_read(share->partition, &read, &cold, &slice);

    if (status == STATUS_OK) {
        struct time_scan *search = memory_alloc(sizeof(*search));

        file_unref(slice.file);
        *search = (struct time_scan){.scan.done = time_scanned, .since_ms = since_ms};
        search->scan.walk.first = slice.first_offset > log_start ? slice.first_offset : log_start;
        search->scan.walk.last = slice.next_offset - 1;
        search->scan.walk.visit = time_visit;
        scan_begin(share, &search->scan, search);
    } else if (status == STATUS_NOT_FOUND) {
        window_start_at(&share->window, end);
    } else if (status == STATUS_COLD) {
        share_prefetch(share, read.offset, &cold);
    } else if (status == STATUS_BUSY) {
        share->reset_from = slice.next_offset;
        share->read_pause_ns = share->time.now_ns + NS_PER_MS;
    } else if (status != STATUS_PENDING) {
        read_failed(share, status);
    }
}

bool read_ahead_find_start(struct share_partition *share)
{
    if (share->window.end >= 0 || share->members.count == 0 || share->scanning ||
        share->time.now_ns < share->read_pause_ns || !partition_end_is_known(share->partition)) {
        return share->window.end >= 0;
    }
    if (share->config.offset_reset == SHARE_RESET_BY_DURATION) {
        start_by_time(share, share_partition_readable_end(share));
    } else if (share->config.offset_reset == SHARE_RESET_EARLIEST) {
        window_start_at(&share->window, partition_start_offset(share->partition));
    } else {
        window_start_at(&share->window, share_partition_readable_end(share));
    }
    return share->window.end >= 0;
}

/* --- inspection --- */

struct inspection {
    struct share_scan scan;
    bool ordered;
    bool timed;
    size_t records;
    size_t count;
    size_t capacity;
    struct share_records found[];
};

static bool inspect_visit(struct record_walk *walk, const struct record *record)
{
    struct inspection *inspection = CONTAINER_OF(walk, struct inspection, scan.walk);
    struct share_records *previous = inspection->count > 0 ? &inspection->found[inspection->count - 1] : NULL;
    struct share_records next = {record->offset, record->offset, 0, {DELIVERY_AT_ONCE, DELIVERY_NEVER}};

    if (inspection->ordered && record->key.data != NULL) {
        next.key = hash_keyed(record->key.data, record->key.size) | 1;
    }
    if (inspection->timed) {
        (void)record_delivery_times(record, &next.times);
    }
    if (previous != NULL && previous->last + 1 == next.first && previous->key == 0 && next.key == 0 &&
        previous->times.due_ms == next.times.due_ms && previous->times.expire_ms == next.times.expire_ms) {
        previous->last = next.last;
    } else {
        inspection->found[inspection->count++] = next;
    }
    return ++inspection->records < RECORDS_MAX && inspection->count < inspection->capacity;
}

static void inspected(struct share_scan *scan, bool open)
{
    struct inspection *inspection = CONTAINER_OF(scan, struct inspection, scan);
    struct share_window *window = &scan->share->window;
    struct share_range lowest;

    if (scan_end(scan, open)) {
        /* A damaged batch is delivered as it is. The consumer reports it, and it runs out of attempts. */
        if (scan->walk.damaged) {
            inspection->count = 1;
            inspection->found[0] =
                (struct share_records){scan->walk.first, scan->walk.reached, 0, {DELIVERY_AT_ONCE, DELIVERY_NEVER}};
        }
        if (window->end <= scan->walk.reached) {
            window_admit(window, scan->walk.reached, SHARE_UNREAD);
        }
        /* Records that were revived meanwhile join the lines of their keys first. These are read again afterwards. */
        if (!inspection->ordered || window_collect(window, SHARE_UNREAD, &lowest, 1) == 0 ||
            lowest.first >= scan->walk.first) {
            window_inspect(window, scan->walk.first, scan->walk.reached, inspection->found, inspection->count,
                           &scan->share->time);
        }
    }
    memory_free(inspection);
}

/* Reads from `first` to at most `last`, and stops at the `capacity`th run. */
static void inspect(struct share_partition *share, int64_t first, int64_t last, size_t capacity)
{
    const int64_t end = share_partition_readable_end(share);
    struct inspection *inspection;

    if (first >= end || first > last) {
        return;
    }
    inspection = memory_alloc(sizeof(*inspection) + capacity * sizeof(inspection->found[0]));
    *inspection = (struct inspection){
        .scan.walk = {.first = first, .last = last < end ? last : end - 1, .visit = inspect_visit},
        .scan.done = inspected,
        .ordered = share->ordered,
        .timed = share->window.schedule.floor >= 0,
        .capacity = capacity};
    scan_begin(share, &inspection->scan, inspection);
}

/* --- the due index --- */

static void searched(struct due_query *query, const struct due_result *result)
{
    struct share_partition *share = CONTAINER_OF(query, struct share_partition, query);
    struct share_window *window = &share->window;

    if (result->status == STATUS_OK) {
        const int64_t start = window_start(window);

        share->furthest_start = start > share->furthest_start ? start : share->furthest_start;
        window_revive(window, result->keys, result->count, result->reached, result->next_due_ms,
                      (int64_t)result->remaining);
    } else {
        window_revive(window, NULL, 0, window->schedule.cursor, 0, window->schedule.searched);
        read_failed(share, result->status);
    }
    share_partition_wake(share);
}

static void search(struct share_partition *share, size_t count_max, bool counts)
{
    struct share_window *window = &share->window;
    struct due_query *query = &share->query;

    query->after = window->schedule.cursor;
    query->until_ms = share->time.wall_ms;
    query->offset_min = int64_max(window->schedule.floor, partition_start_offset(share->partition));
    query->offset_max = window->end;
    query->count_max = count_max;
    query->counts = counts;
    query->done = searched;
    window_begin_search(window);
    partition_log_find_due(share->partition->log, query);
}

static bool may_search(const struct share_partition *share, size_t room)
{
    const struct share_window *window = &share->window;

    return room > 0 && window->schedule.floor >= 0 && !window->schedule.searching &&
           window->end <= share->partition->high_watermark;
}

/* The offset below which new records may be admitted. With key order, a record must not join its key's line before one
 * that was due when the record was appended. So the end of the log is noted with the time, and the records below it
 * wait until the cursor has passed that time. Records that come due later do not hold them back. */
static int64_t admission_end(struct share_partition *share)
{
    const struct share_schedule *schedule = &share->window.schedule;
    struct share_admission *admission = &share->admission;
    const int64_t now_ms = share->time.wall_ms;

    if (!share->ordered || schedule->floor < 0) {
        return INT64_MAX;
    }
    if (!due_key_before(schedule->cursor, (struct due_key){now_ms, INT64_MAX})) {
        const int64_t end = share_partition_readable_end(share);

        *admission = (struct share_admission){.end = end, .next_end = end, .next_at_ms = now_ms};
    } else if (!due_key_before(schedule->cursor, (struct due_key){admission->next_at_ms, INT64_MAX})) {
        *admission = (struct share_admission){
            .end = admission->next_end, .next_end = share_partition_readable_end(share), .next_at_ms = now_ms};
    }
    return admission->end;
}

void read_ahead(struct share_partition *share)
{
    const struct share_window *window = &share->window;
    const struct share_schedule *schedule = &window->schedule;
    struct share_range unread[UNREAD_RANGES_MAX];
    const int64_t ahead = window->records[SHARE_READY] + window->records[SHARE_UNREAD];
    const size_t free_runs = ahead < share->config.max_record_locks ? window_room(window) : 0;
    const size_t room = free_runs < (size_t)FOUND_MAX ? free_runs : (size_t)FOUND_MAX;

    if (window->end < 0 || share->time.now_ns < share->read_pause_ns ||
        (share->members.count == 0 && list_empty(&share->waiting))) {
        return;
    }
    if (may_search(share, room) && schedule->next_due_ms <= share->time.wall_ms) {
        search(share, room, false);
    }
    if (share->scanning) {
        return;
    }
    const size_t count = window_collect(window, SHARE_UNREAD, unread, ARRAY_COUNT(unread));

    if (count > 0) {
        inspect(share, unread[0].first, unread[count - 1].last, (size_t)FOUND_MAX);
    } else if (room > 0 && share_partition_inspects(share)) {
        inspect(share, window->end, admission_end(share) - 1, room);
    }
    /* An ordinary search also counts deleted records, and those beyond the window's end, which are counted again when
     * they are inspected. While no record is unread, the index has exactly the pending ones below that end. */
    if (share->recount && count == 0 && !share->scanning && may_search(share, room)) {
        share->recount = false;
        if (schedule->pending > 0) {
            search(share, room, true);
        }
    }
}

uint64_t read_ahead_deadline(const struct share_partition *share)
{
    const struct share_schedule *schedule = &share->window.schedule;
    const int64_t left_ms = schedule->next_due_ms - share->time.wall_ms;

    if (share->read_pause_ns > share->time.now_ns || schedule->floor < 0 || schedule->next_due_ms == INT64_MAX ||
        left_ms <= 0) {
        return share->read_pause_ns;
    }
    return share->time.now_ns + (uint64_t)(left_ms < CLOCK_CHECK_MS ? left_ms : CLOCK_CHECK_MS) * NS_PER_MS;
}
