/* Finding slices. Where a batch lies is known, cheapest first, from
 *
 *     the tail     the newest batches of the active segment: consumers at the end cost no read
 *     a hint       where one of the last readers stopped: who reads on costs no index look-up
 *     the index    and then headers, walked from the entry
 *
 * The end of a slice is found the same way: the whole rest of a segment if it fits, or an index entry close to the
 * limit and a walk from there. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/backfill.h"

/* Where one of the last batches of the active segment lies; offsets relative to its base. */
struct tail_batch {
    int32_t base_offset;
    int32_t last_offset;
    uint32_t position;
    uint32_t written_ms; /* the low bits of the monotonic clock */
};
/* For this long after a write, its pages are taken to be in the page cache without asking. */
#define RECENT_MS THRESHOLD("log.recent_ms", 200U, 0, 0)
#define TAIL_BATCHES_MIN 4
#define TAIL_BATCHES_MAX THRESHOLD("log.tail_batches", 128, 4, 16)

/* The newest batches of the active segment without a gap, so that consumers at the end need no read to find their
 * slice. */
struct log_tail {
    uint32_t first; /* place of the oldest in the ring */
    uint32_t count;
    uint32_t capacity; /* grows with the segment's batches */
    struct tail_batch batches[];
};

/* Where a reader will go on: one for each of the last few. */
struct read_hint {
    int64_t segment;         /* base offset; -1: unused */
    int64_t offset;          /* of the batch there, or behind a gap in front of it */
    struct batch_place next; /* that batch; if nobody looked at it only its position, and its size 0 */
    uint32_t near;           /* where the offset index was looked at last */
};
#define READ_HINTS 8

/* Of a log that is read; NULL at rest. */
struct read_hints {
    struct read_hint hints[READ_HINTS];
    uint32_t oldest;
};

/* What a slice may hold. */
struct slice_limits {
    int64_t offset_max; /* exclusive */
    size_t size_max;
    bool first_whole;
};

/* A slice in the making: bytes [start, end) of one segment. */
struct slice_draft {
    int64_t first_offset;
    int64_t next_offset;
    uint32_t start;
    uint32_t end;             /* start: empty */
    struct batch_place after; /* the batch at `end`, which the limits left out; of size 0 if nobody looked at it */
    struct read_hint *hint;   /* what told the start; NULL: none did */
    uint32_t near;            /* where the offset index was looked at */
    uint64_t device_reads;    /* disk_device_reads before the look-up; unset if it is recent */
    bool recent;              /* it was written in the last RECENT_MS */
};

/* The tail with more room, in order from place 0 on. */
static struct log_tail *log_tail_grow(struct log_tail *tail)
{
    const uint32_t capacity = tail != NULL ? tail->capacity * 2 : TAIL_BATCHES_MIN;
    struct log_tail *grown = memory_alloc(sizeof(*grown) + capacity * sizeof(grown->batches[0]));

    grown->first = 0;
    grown->count = tail != NULL ? tail->count : 0;
    grown->capacity = capacity;
    for (uint32_t i = 0; i < grown->count; i++) {
        grown->batches[i] = tail->batches[(tail->first + i) % tail->capacity];
    }
    memory_free(tail);
    return grown;
}

void log_tail_push(struct partition_log *log, struct segment *segment, const struct batch_place *place)
{
    struct log_tail *tail = log->positions.tail;

    if (tail == NULL || (tail->count == tail->capacity && tail->capacity < TAIL_BATCHES_MAX)) {
        tail = log_tail_grow(tail);
        log->positions.tail = tail;
    }
    if (tail->count == tail->capacity) {
        tail->first = (tail->first + 1) % tail->capacity;
        tail->count--;
    }
    tail->batches[(tail->first + tail->count) % tail->capacity] =
        (struct tail_batch){.base_offset = (int32_t)(place->base_offset - segment->base_offset),
                            .last_offset = (int32_t)(place->last_offset - segment->base_offset),
                            .position = place->position,
                            .written_ms = (uint32_t)log_clock_ms(log)};
    tail->count++;
    log_expire_verified(log, segment, place->position);
}

void log_tail_clear(struct partition_log *log)
{
    memory_free(log->positions.tail);
    log->positions.tail = NULL;
}

void log_forget_positions(struct partition_log *log)
{
    log_tail_clear(log);
    memory_free(log->positions.hints);
    log->positions.hints = NULL;
}

static const struct tail_batch *tail_at(const struct log_tail *tail, uint32_t i)
{
    return &tail->batches[(tail->first + i) % tail->capacity];
}

/* Where the tail's batch `i` ends. */
static uint32_t tail_end(const struct log_tail *tail, uint32_t i, const struct segment *segment)
{
    return i + 1 < tail->count ? tail_at(tail, i + 1)->position : segment->size;
}

/* The first batch of the tail that ends at or behind `relative`; tail->count if none. */
static uint32_t tail_find(const struct log_tail *tail, int64_t relative)
{
    uint32_t low = 0;
    uint32_t high = tail->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (tail_at(tail, middle)->last_offset < relative) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Adds the batch that begins at the draft's end if the limits allow it. */
static bool slice_take(struct slice_draft *draft, const struct slice_limits *limits, const struct batch_place *place)
{
    const bool whole = limits->first_whole && draft->end == draft->start;
    const uint32_t end = place->position + place->size;

    if (place->last_offset >= limits->offset_max || (end - draft->start > limits->size_max && !whole)) {
        draft->after = *place;
        return false;
    }
    draft->end = end;
    draft->next_offset = place->last_offset + 1;
    return true;
}

/* True if the tail answers: it holds the batch of `offset`, not only some behind it. */
static bool slice_from_tail(const struct partition_log *log, int64_t offset, const struct slice_limits *limits,
                            struct slice_draft *draft)
{
    const struct segment *segment = log_active(log);
    const struct log_tail *tail = log->positions.tail;
    uint32_t i;

    if (tail == NULL || tail->count == 0 || offset < segment->base_offset + tail_at(tail, 0)->base_offset) {
        return false;
    }
    i = tail_find(tail, offset - segment->base_offset);
    if (i == tail->count) {
        return false;
    }
    draft->recent = (uint32_t)log_clock_ms(log) - tail_at(tail, i)->written_ms < RECENT_MS;
    draft->start = tail_at(tail, i)->position;
    draft->end = draft->start;
    draft->first_offset = segment->base_offset + tail_at(tail, i)->base_offset;
    draft->next_offset = draft->first_offset;
    for (; i < tail->count; i++) {
        const struct tail_batch *batch = tail_at(tail, i);
        const struct batch_place place = {.base_offset = segment->base_offset + batch->base_offset,
                                          .last_offset = segment->base_offset + batch->last_offset,
                                          .position = batch->position,
                                          .size = tail_end(tail, i, segment) - batch->position};

        if (!slice_take(draft, limits, &place)) {
            break;
        }
    }
    return true;
}

static struct read_hint *log_find_hint(const struct partition_log *log, const struct segment *segment, int64_t offset)
{
    for (size_t i = 0; log->positions.hints != NULL && i < READ_HINTS; i++) {
        struct read_hint *hint = &log->positions.hints->hints[i];

        if (hint->segment == segment->base_offset && hint->offset == offset && hint->next.position < segment->size) {
            return hint;
        }
    }
    return NULL;
}

/* Keeps where the reader of the draft will go on, in the place of what it used. */
static void log_remember(struct partition_log *log, const struct segment *segment, const struct slice_draft *draft)
{
    struct read_hint *hint = draft->hint;

    if (draft->end >= segment->size) {
        return;
    }
    if (log->positions.hints == NULL) {
        log->positions.hints = memory_alloc_zero(1, sizeof(*log->positions.hints));
        for (size_t i = 0; i < READ_HINTS; i++) {
            log->positions.hints->hints[i].segment = -1;
        }
    }
    if (hint == NULL) {
        hint = &log->positions.hints->hints[log->positions.hints->oldest];
        log->positions.hints->oldest = (log->positions.hints->oldest + 1) % READ_HINTS;
    }
    *hint = (struct read_hint){.segment = segment->base_offset,
                               .offset = draft->next_offset,
                               .next = draft->after,
                               .near = draft->near};
    hint->next.position = draft->end;
}

/* The batch of `offset` or, behind a gap, the first one after it; NOT_FOUND if the segment has none. */
static enum status slice_first(struct partition_log *log, struct segment *segment, int64_t offset,
                               const struct read_hint *hint, struct batch_place *first)
{
    uint32_t position = 0;
    enum status status = STATUS_OK;

    if (hint != NULL && hint->next.size > 0) {
        *first = hint->next;
        return first->base_offset >= offset ? STATUS_OK : STATUS_CORRUPT;
    }
    if (hint != NULL) {
        position = hint->next.position;
    } else if (offset > segment->base_offset) {
        status = segment_seek(&log->files, segment, offset, &position);
    }
    status = status == STATUS_OK ? segment_find_from(&log->files, segment, position, offset, first) : status;
    /* The batch at a hint is passed over, or begins below the hint, only if its header claims too low offsets. */
    return status == STATUS_OK && hint != NULL &&
                   (first->base_offset < offset || (first->position != position && segment->damage.count == 0))
               ? STATUS_CORRUPT
               : status;
}

/* Goes over whole batches from the draft's end on, where `place` is, as far as the limits allow. */
static enum status slice_walk(struct partition_log *log, struct segment *segment, const struct slice_limits *limits,
                              struct batch_place place, struct slice_draft *draft)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    struct batch_cursor cursor;
    struct batch_header header;
    enum status status =
        segment_cursor(&log->files, segment, (struct space){buffer, sizeof(buffer)}, place.position, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor.sparse = true;
    cursor.next = place.position + place.size;
    while (slice_take(draft, limits, &place)) {
        status = batch_cursor_next(&cursor, &header);
        if (status != STATUS_OK) {
            return status == STATUS_END ? STATUS_OK : status;
        }
        place = batch_place_of(cursor.position, &header);
    }
    return STATUS_OK;
}

/* Moves the draft's end to an index entry not far below the limits, if that spares walking: *place is the batch
 * there. */
static enum status slice_leap(struct partition_log *log, struct segment *segment, const struct slice_limits *limits,
                              struct batch_place *place, struct slice_draft *draft)
{
    const uint64_t wanted = (uint64_t)draft->start + limits->size_max;
    const uint32_t position_max = wanted < segment->size ? (uint32_t)wanted : segment->size - 1;
    struct batch_place found;
    enum status status;

    if (position_max - draft->start <= CURSOR_BUFFER_SMALL) {
        return STATUS_OK;
    }
    status = segment_seek_batch(&log->files, segment, limits->offset_max - 1, position_max, &draft->near, &found);
    if (status == STATUS_OK && found.size > 0 && found.position > draft->start &&
        found.base_offset > place->last_offset) {
        draft->end = found.position;
        draft->next_offset = found.base_offset;
        *place = found;
    }
    return status;
}

/* The slice of `segment` from the batch of `offset` on, which is below its end offset. */
static enum status slice_from_file(struct partition_log *log, struct segment *segment, int64_t offset,
                                   const struct slice_limits *limits, struct slice_draft *draft)
{
    struct batch_place place;
    enum status status;

    draft->hint = log_find_hint(log, segment, offset);
    draft->near = draft->hint != NULL ? draft->hint->near : 0;
    status = slice_first(log, segment, offset, draft->hint, &place);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_CORRUPT; /* the segment's last batch has lost offsets */
    }
    if (status == STATUS_OK && (place.base_offset > offset || place.last_offset >= segment->end_offset)) {
        status = log_confirm_place(log, segment, &place);
    }
    if (status != STATUS_OK) {
        return status;
    }
    draft->start = draft->end = place.position;
    draft->first_offset = draft->next_offset = place.base_offset;
    if (segment->end_offset <= limits->offset_max && segment->size - draft->start <= limits->size_max) {
        draft->end = segment->size;
        draft->next_offset = segment->end_offset;
        return STATUS_OK;
    }
    status = slice_leap(log, segment, limits, &place, draft);
    return status == STATUS_OK ? slice_walk(log, segment, limits, place, draft) : status;
}

/* Hands a draft out. */
static enum status slice_finish(struct partition_log *log, struct segment *segment, const struct slice_draft *draft,
                                struct log_slice *slice)
{
    struct file *file;
    enum status status = segment_open(&log->files, segment, FILE_READ, &file);

    if (status != STATUS_OK) {
        return status;
    }
    *slice = (struct log_slice){.file = file_ref(file),
                                .position = draft->start,
                                .size = draft->end - draft->start,
                                .first_offset = draft->first_offset,
                                .next_offset = draft->next_offset};
    if (!draft->recent) {
        status = log_check_slice(log, segment, slice, draft->device_reads, draft->hint != NULL);
    } else if (file_take_suspicion(file)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        file_unref(slice->file);
        *slice = (struct log_slice){0};
    } else if (slice->size == draft->end - draft->start) {
        log_remember(log, segment, draft);
    }
    return status;
}

void partition_log_avoid_disk(struct partition_log *log, struct cold_reads *cold)
{
    log->files.cold = cold;
}

/* Also tells whose the slice is; NULL: it is empty. */
static enum status log_read(struct partition_log *log, int64_t offset, const struct slice_limits *limits,
                            struct log_slice *slice, struct segment **from)
{
    *from = NULL;
    *slice = (struct log_slice){.first_offset = offset, .next_offset = offset};
    if (log->failure != STATUS_OK) {
        return log->failure;
    }
    if (offset < log->log_start || offset > log->log_end) {
        return STATUS_OUT_OF_RANGE;
    }
    if (offset >= limits->offset_max || (limits->size_max == 0 && !limits->first_whole)) {
        return STATUS_OK;
    }
    for (size_t i = log_segment_at(log, offset); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        struct slice_draft draft = {0};
        const struct damaged_range *damaged = segment_damage_from(&segment->damage, offset);
        enum status status = STATUS_OK;

        if (damaged != NULL && (damaged->from <= offset || damaged->position == 0) && damaged->from < damaged->to) {
            return STATUS_CORRUPT;
        }
        if (segment->size == 0 || segment->end_offset <= offset) {
            continue;
        }
        const bool in_tail = i + 1 == log->segment_count && slice_from_tail(log, offset, limits, &draft);

        draft.device_reads = draft.recent ? 0 : disk_device_reads(log->files.disk);
        if (!in_tail) {
            status = slice_from_file(log, segment, offset, limits, &draft);
        }
        /* An empty draft: there is a batch, but the limits do not allow it. */
        if (status == STATUS_OK && draft.end > draft.start) {
            status = slice_finish(log, segment, &draft, slice);
            *from = status == STATUS_OK ? segment : NULL;
        }
        return log_read_failed(log, segment, status);
    }
    return STATUS_OK;
}

static struct slice_limits log_limits(const struct partition_log *log, int64_t offset_max, size_t size_max,
                                      bool first_whole)
{
    return (struct slice_limits){.offset_max = offset_max < log->written_end ? offset_max : log->written_end,
                                 .size_max = size_max,
                                 .first_whole = first_whole};
}

enum status partition_log_read(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                               bool first_whole, struct log_slice *slice)
{
    const struct slice_limits limits = log_limits(log, offset_max, size_max, first_whole);
    struct segment *segment;
    const enum status status = log_read(log, offset, &limits, slice, &segment);

    if (segment != NULL) {
        const uint32_t end = (uint32_t)(slice->position + slice->size);

        segment->sent = true;
        segment->sent_end = end > segment->sent_end ? end : segment->sent_end;
    }
    return status;
}

enum status partition_log_lend(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                               struct log_slice *slice)
{
    const struct slice_limits limits = log_limits(log, offset_max, size_max, true);
    struct segment *segment;
    const enum status status = log_read(log, offset, &limits, slice, &segment);

    if (segment != NULL) {
        segment->lent++;
    }
    return status;
}

struct segment *log_segment_of(const struct partition_log *log, const struct log_slice *slice)
{
    size_t i = log_segment_at(log, slice->first_offset);

    /* A damaged header can claim an offset of an earlier segment. */
    while (log->segments[i]->slot.file != slice->file && i + 1 < log->segment_count) {
        i++;
    }
    return log->segments[i];
}

enum status partition_log_read_header(struct partition_log *log, const struct log_slice *slice,
                                      struct batch_header *header)
{
    return segment_read_header(&log->files, log_segment_of(log, slice), (uint32_t)slice->position, header);
}

uint64_t partition_log_bytes_from(const struct partition_log *log, const struct log_slice *slice)
{
    const struct segment *first = log_segment_of(log, slice);
    uint64_t sum = first->size - slice->position;

    for (size_t i = log->segment_count - 1; log->segments[i] != first; i--) {
        sum += log->segments[i]->size;
    }
    return sum;
}

void partition_log_take_back(struct partition_log *log, int64_t first_offset)
{
    struct segment *segment = log->segments[log_segment_at(log, first_offset)];

    if (segment->base_offset <= first_offset && segment->lent > 0) {
        segment->lent--;
    }
}

bool partition_log_note_copied(struct partition_log *log, int64_t from, size_t size, int64_t high_watermark)
{
    const struct segment *active = log_active(log);

    if (log->log_end <= from || high_watermark <= log->log_end || active->slot.file == NULL) {
        return false;
    }
    const double bytes_per_offset = (double)size / (double)(log->log_end - from);
    /* Evicting dirty blocks would start their writeback ahead of their turn. */
    const uint32_t unscheduled = log->config.durability == DURABILITY_FSYNC ? segment_dirty_bytes(active) : 0;

    return backfill_note_copy(log->env, active->slot.file, active->size - unscheduled,
                              (double)(high_watermark - log->log_end) * bytes_per_offset);
}

/* The position at or before `offset` in its segment that is known without reading. */
static uint32_t log_position_below(const struct partition_log *log, const struct segment *segment, int64_t offset)
{
    const struct log_tail *tail = log->positions.tail;
    uint32_t position = 0;

    if (offset >= segment->end_offset) {
        return segment->size;
    }
    if (segment == log_active(log) && tail != NULL && tail->count > 0) {
        const uint32_t i = tail_find(tail, offset - segment->base_offset);

        if (i < tail->count && (i > 0 || offset >= segment->base_offset + tail_at(tail, 0)->base_offset)) {
            return tail_at(tail, i)->position;
        }
    }
    for (size_t i = 0; log->positions.hints != NULL && i < READ_HINTS; i++) {
        const struct read_hint *hint = &log->positions.hints->hints[i];

        if (hint->segment == segment->base_offset && hint->offset <= offset && hint->next.position > position) {
            position = hint->next.position;
        }
    }
    return position;
}

/* The position at or behind the batch of `offset`. */
static uint32_t log_position_above(const struct partition_log *log, const struct segment *segment, int64_t offset)
{
    const struct log_tail *tail = log->positions.tail;

    if (offset <= segment->base_offset) {
        return 0;
    }
    if (segment == log_active(log) && tail != NULL && tail->count > 0 && offset < segment->end_offset) {
        const uint32_t i = tail_find(tail, offset - segment->base_offset);

        return i < tail->count ? tail_at(tail, i)->position : segment->size;
    }
    return segment->size;
}

uint64_t partition_log_bytes_between(const struct partition_log *log, int64_t from, int64_t to)
{
    size_t first;
    size_t last;
    uint64_t sum = 0;

    if (to <= from) {
        return 0;
    }
    first = log_segment_at(log, from);
    last = log_segment_at(log, to);
    for (size_t i = first; i < last; i++) {
        sum += log->segments[i]->size;
    }
    sum += log_position_above(log, log->segments[last], to);
    return sum - log_position_below(log, log->segments[first], from);
}

/* One whole batch as a slice. */
static enum status slice_of_batch(struct partition_log *log, struct segment *segment, const struct batch_place *place,
                                  struct log_slice *slice)
{
    const struct slice_draft draft = {.first_offset = place->base_offset,
                                      .next_offset = place->last_offset + 1,
                                      .start = place->position,
                                      .end = place->position + place->size,
                                      .device_reads = disk_device_reads(log->files.disk)};

    segment->sent = true;
    return log_read_failed(log, segment, slice_finish(log, segment, &draft, slice));
}

/* A walk over headers looks at so many that count: it holds up everybody whom the loop serves. */
#define SEARCH_BATCHES_MAX THRESHOLD("log.search_batches", 4096, 1, 8)
/* It also pauses once it has verified this many bytes. */
#define SEARCH_BYTES_MAX THRESHOLD("log.search_bytes", 4U << 20, 100, 4000)

/* What a walk over headers looks for. */
struct time_search {
    int64_t offset_min; /* batches that end below do not count */
    int64_t offset_max; /* nor those that end at or behind */
    int64_t timestamp;  /* the first batch that reaches it; INT64_MAX: the one with the largest */
};

/* Walks from `position`. NOT_FOUND if no batch counts. BUSY: the walk has to continue at *next_offset; *place is
 * the best batch so far, and is unchanged if there is none. */
static enum status segment_search_time(struct log_files *files, struct segment *segment, uint32_t position,
                                       const struct time_search *search, struct batch_place *place,
                                       int64_t *next_offset)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    struct batch_cursor cursor;
    struct batch_header header;
    uint32_t left = SEARCH_BATCHES_MAX;
    size_t verified = 0;
    int64_t examined_end = 0;
    bool found = false;
    enum status status = segment_cursor(files, segment, (struct space){buffer, sizeof(buffer)}, position, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    while ((status = batch_cursor_next(&cursor, &header)) == STATUS_OK) {
        if (batch_last_offset(&header) >= segment->end_offset) {
            return STATUS_CORRUPT;
        }
        if (batch_last_offset(&header) >= search->offset_max) {
            /* A damaged header must not end the search. It would overlap the next batch. */
            status = batch_cursor_next(&cursor, &header);
            break;
        }
        if (batch_last_offset(&header) < search->offset_min) {
            continue;
        }
        if (left == 0 || verified >= SEARCH_BYTES_MAX) {
            *next_offset = header.base_offset;
            return STATUS_BUSY;
        }
        if (search->timestamp != INT64_MAX && header.max_timestamp >= search->timestamp) {
            *place = batch_place_of(cursor.position, &header);
            return STATUS_OK;
        }
        /* The caller verifies only the result, and a damaged timestamp may be why this batch is not the result. */
        status = batch_cursor_check(&cursor, &header);
        if (status != STATUS_OK) {
            break;
        }
        verified += batch_size(&header);
        left--;
        examined_end = batch_last_offset(&header) + 1;
        if (search->timestamp == INT64_MAX && header.max_timestamp > (found ? place->max_timestamp : TIMESTAMP_NONE)) {
            *place = batch_place_of(cursor.position, &header);
            found = true;
        }
    }
    if (status == STATUS_COLD && examined_end > 0) {
        *next_offset = examined_end; /* after COLD the walk would be repeated from its start */
        return STATUS_BUSY;
    }
    if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    return found ? STATUS_OK : STATUS_NOT_FOUND;
}

/* Moves a walk's start up to the batch of `offset_min`: what is in front of it does not count. */
static enum status segment_skip_below(struct log_files *files, struct segment *segment, int64_t offset_min,
                                      uint32_t *position)
{
    uint32_t found = 0;
    enum status status = STATUS_OK;

    if (offset_min > segment->base_offset) {
        status = segment_seek(files, segment, offset_min, &found);
        *position = found > *position ? found : *position;
    }
    return status;
}

/* Where to walk from: everything up to a time index entry with a smaller timestamp is too early, and what lies below
 * offset_min does not count. */
static enum status segment_seek_search(struct log_files *files, struct segment *segment,
                                       const struct time_search *search, uint32_t *position)
{
    struct time_entry entry;
    enum status status = time_index_find_before(files, &segment->times, search->timestamp, &entry);

    *position = 0;
    if (status == STATUS_OK) {
        status = segment_seek_time(files, segment, &entry, position);
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
        status = segment_skip_below(files, segment, search->offset_min, position);
    }
    return status;
}

/* Whether a walk from `position` over the offsets [from, to) has left batches out, one of which may be its result. */
static bool walk_passed_damage(const struct segment *segment, uint32_t position, int64_t from, int64_t to)
{
    for (uint32_t i = 0; i < segment->damage.count; i++) {
        const struct damaged_range *range = &segment->damage.ranges[i];

        if (range->end_position > position && range->to > from && range->from < to) {
            return true;
        }
    }
    return false;
}

enum status partition_log_find_time(struct partition_log *log, int64_t timestamp_ms, int64_t offset_min,
                                    int64_t offset_max, struct log_slice *slice)
{
    const struct time_search search = {.offset_min = offset_min > log->log_start ? offset_min : log->log_start,
                                       .offset_max = offset_max < log->written_end ? offset_max : log->written_end,
                                       .timestamp = timestamp_ms < INT64_MAX ? timestamp_ms : INT64_MAX - 1};

    *slice = (struct log_slice){0};
    if (log->failure != STATUS_OK) {
        return log->failure;
    }
    for (size_t i = log_segment_at(log, search.offset_min); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        struct batch_place place;
        uint32_t position;
        enum status status;

        if (segment->base_offset >= search.offset_max) {
            break;
        }
        if (segment->size == 0 || segment->max_timestamp < timestamp_ms || segment->end_offset <= search.offset_min) {
            continue;
        }
        status = segment_seek_search(&log->files, segment, &search, &position);
        if (status == STATUS_OK) {
            status = segment_search_time(&log->files, segment, position, &search, &place, &slice->next_offset);
        }
        if ((status == STATUS_OK || status == STATUS_BUSY || status == STATUS_NOT_FOUND) &&
            walk_passed_damage(segment, position, search.offset_min,
                               status == STATUS_OK     ? place.base_offset
                               : status == STATUS_BUSY ? slice->next_offset
                                                       : search.offset_max)) {
            return STATUS_CORRUPT;
        }
        if (status == STATUS_OK) {
            /* Damage just before the batch may hide the result. Earlier damage is taken to be older than the intact
             * records that the search has rejected since. */
            return log_damage_precedes(log, search.offset_min, place.base_offset)
                       ? STATUS_CORRUPT
                       : slice_of_batch(log, segment, &place, slice);
        }
        if (status != STATUS_NOT_FOUND) {
            return log_read_failed(log, segment, status);
        }
    }
    return log_damage_precedes(log, search.offset_min, search.offset_max) ? STATUS_CORRUPT : STATUS_NOT_FOUND;
}

/* The batch with the segment's largest timestamp within the limits. BUSY: as for segment_search_time. */
static enum status segment_find_max_time(struct log_files *files, struct segment *segment, int64_t offset_min,
                                         int64_t offset_max, struct batch_place *place, int64_t *next_offset)
{
    const struct time_search search = {.offset_min = offset_min, .offset_max = offset_max, .timestamp = INT64_MAX};
    struct time_entry entry;
    uint32_t position = 0;
    enum status status;

    if (segment->max_timestamp == TIMESTAMP_NONE) {
        return STATUS_NOT_FOUND;
    }
    if (segment->max_timestamp_offset >= offset_min && segment->max_timestamp_offset < offset_max) {
        status = segment_find(files, segment, segment->max_timestamp_offset, place);
        if (status == STATUS_NOT_FOUND || (status == STATUS_OK && place->max_timestamp != segment->max_timestamp)) {
            return STATUS_CORRUPT;
        }
        return status;
    }
    /* The largest one does not count. Before the last entry below the limit no batch has a larger timestamp than it. */
    status = time_index_find_below(files, &segment->times, offset_max, &entry);
    if (status == STATUS_OK && entry.offset >= offset_min) {
        status = segment_seek_time(files, segment, &entry, &position);
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
        status = segment_skip_below(files, segment, offset_min, &position);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return segment_search_time(files, segment, position, &search, place, next_offset);
}

/* The largest timestamp that is known to lie between the offsets, without a look into any file. */
static int64_t log_known_max_time(const struct partition_log *log, int64_t from, int64_t end)
{
    int64_t known = TIMESTAMP_NONE;

    for (size_t i = log_segment_at(log, from); i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];

        if (segment->size > 0 && segment->max_timestamp > known && segment->max_timestamp_offset >= from &&
            segment->max_timestamp_offset < end) {
            known = segment->max_timestamp;
        }
    }
    return known;
}

/* Finds the best batch of the earlier calls again. If DeleteRecords, retention or compaction has removed it meanwhile,
 * the second best is unknown, so the search restarts. */
static enum status log_resume_max_time(struct partition_log *log, int64_t end, struct max_time_search *search,
                                       struct segment **best_segment, struct batch_place *best)
{
    const int64_t offset = search->best_end - 1;

    if (offset >= log->log_start && offset < end) {
        struct segment *segment = log->segments[log_segment_at(log, offset)];
        struct batch_place place;
        const enum status status = segment_find(&log->files, segment, offset, &place);

        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
        if (status == STATUS_OK && place.last_offset == offset && place.max_timestamp == search->best_timestamp) {
            *best_segment = segment;
            *best = place;
            return STATUS_OK;
        }
    }
    *search = (struct max_time_search){0};
    return STATUS_OK;
}

enum status partition_log_find_max_time(struct partition_log *log, int64_t offset_max, struct max_time_search *search,
                                        struct log_slice *slice)
{
    const int64_t end = offset_max < log->written_end ? offset_max : log->written_end;
    struct batch_place best = {.max_timestamp = TIMESTAMP_NONE};
    struct segment *best_segment = NULL;
    int64_t from;
    int64_t known;
    enum status status;

    *slice = (struct log_slice){0};
    if (log->failure != STATUS_OK) {
        return log->failure;
    }
    if (log_damage_precedes(log, log->log_start, end)) {
        return STATUS_CORRUPT;
    }
    status = search->best_end > 0 ? log_resume_max_time(log, end, search, &best_segment, &best) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    from = search->next_offset > log->log_start ? search->next_offset : log->log_start;
    known = log_known_max_time(log, from, end);
    for (size_t i = log_segment_at(log, from); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        struct batch_place place = {.max_timestamp = TIMESTAMP_NONE};

        if (segment->size == 0 || segment->base_offset >= end || segment->max_timestamp < known ||
            segment->max_timestamp <= best.max_timestamp) {
            continue; /* times mostly rise: few segments can have the largest */
        }
        if (segment->max_timestamp_offset >= from && segment->max_timestamp_offset < end &&
            log_damage_precedes(log, from, segment->max_timestamp_offset + 1)) {
            return STATUS_CORRUPT; /* known damage needs no further verification */
        }
        status = segment_find_max_time(&log->files, segment, from, end, &place, &search->next_offset);
        if (status != STATUS_OK && status != STATUS_BUSY && status != STATUS_NOT_FOUND) {
            return log_read_failed(log, segment, status);
        }
        if (place.max_timestamp > best.max_timestamp) {
            best = place;
            best_segment = segment;
        }
        if (status == STATUS_BUSY) {
            search->best_end = best_segment != NULL ? best.last_offset + 1 : 0;
            search->best_timestamp = best.max_timestamp;
            return STATUS_BUSY;
        }
    }
    return best_segment != NULL ? slice_of_batch(log, best_segment, &best, slice) : STATUS_NOT_FOUND;
}

/* --- slices for consumers, without runs of empty batches --- */

/* Compaction leaves empty batches where a producer's sequence numbers or a segment's offset range must survive.
 * Followers need all of them. Consumers need none, except one to move past the end of a run, and kafka-go crashes on
 * two in a row. A slice is one range of a file, so it begins after the leading empty batches and ends before the next
 * run. */

/* Batch headers that one read inspects at most, on a loop that serves other clients: a megabyte of tiny batches. */
#define HEADERS_MAX THRESHOLD("log.read_headers", 16384, 2, 200)
/* Looking up one more slice costs about as much as this many headers. */
#define LOOKUP_COST 64

static enum status slice_narrow(struct partition_log *log, struct log_slice *slice, int *budget, bool *found)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    struct batch_cursor cursor;
    struct segment *segment = log_segment_of(log, slice);
    const enum status status = segment_cursor(&log->files, segment, (struct space){buffer, sizeof(buffer)},
                                              (uint32_t)slice->position, &cursor);

    return log_read_failed(log, segment, status == STATUS_OK ? batch_cursor_narrow(&cursor, slice, budget, found)
                                                             : status);
}

/* One look-up, narrowed. Leaves `slice` empty on failure. */
static enum status log_read_narrowed(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                                     struct log_slice *slice, int *budget, bool *found)
{
    enum status status = partition_log_read(log, offset, offset_max, size_max, true, slice);

    if (status != STATUS_OK || slice->size == 0 || slice->first_offset >= log->compacted.empty_batches_end) {
        *found = true;
        return status;
    }
    status = slice_narrow(log, slice, budget, found);
    if (status != STATUS_OK) {
        file_unref(slice->file);
        *slice = (struct log_slice){.first_offset = offset, .next_offset = offset};
    }
    return status;
}

enum status partition_log_read_records(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                                       struct log_slice *slice)
{
    int budget = HEADERS_MAX;
    bool found = false;
    enum status status = log_read_narrowed(log, offset, offset_max, size_max, slice, &budget, &found);

    while (status == STATUS_OK && !found && (budget -= LOOKUP_COST) > 0) {
        struct log_slice next;

        status = log_read_narrowed(log, slice->next_offset, offset_max, size_max, &next, &budget, &found);
        if (status != STATUS_OK || next.size > 0) {
            file_unref(slice->file);
            *slice = next;
        }
    }
    return status;
}
