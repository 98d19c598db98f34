/* What read_committed consumers need of the log (KIP-98): how far it is decided, and which transactions were aborted.
 *
 * A completed transaction still holds the last stable offset back while its marker is above the high watermark: until
 * then a fail-over could take the marker away. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/markers.h"

/* A marker that is written now ended this transaction. */
static void log_transaction_completed(struct partition_log *log, const struct completed_transaction *completed)
{
    const int64_t first_open = producer_state_first_open(&log->producers);
    struct log_transactions *list = &log->transactions;

    MEMORY_GROW(list->completed, list->capacity, list->count + 1);
    list->completed[list->count] = *completed;
    list->completed[list->count].last_stable_offset =
        first_open != OFFSET_NONE ? first_open : completed->marker_offset + 1;
    list->count++;
}

void log_note_producer(struct partition_log *log, const struct batch_header *header, struct bytes batch,
                       int64_t base_offset, int64_t clock_ms)
{
    struct completed_transaction completed;

    if (!batch_has_producer(header)) {
        return;
    }
    if (!header->control) {
        producer_state_note(&log->producers, header, base_offset, clock_ms);
        return;
    }
    const struct control_record control = transaction_marker_read(header, batch);

    if (control.type != CONTROL_UNKNOWN &&
        producer_state_note_marker(&log->producers, header, base_offset,
                                   control.type == CONTROL_COMMIT ? MARKER_COMMIT : MARKER_ABORT,
                                   control.coordinator_epoch, clock_ms, &completed)) {
        log_transaction_completed(log, &completed);
    }
}

void log_transactions_release(struct partition_log *log)
{
    if (log->transactions.count == 0) {
        memory_free(log->transactions.completed);
        log->transactions.completed = NULL;
        log->transactions.capacity = 0;
    }
}

void log_transactions_cut(struct partition_log *log, int64_t offset)
{
    while (log->transactions.count > 0 &&
           log->transactions.completed[log->transactions.count - 1].marker_offset >= offset) {
        log->transactions.count--;
    }
}

/* The entries for aborted transactions whose markers lie in [from, to); allocated, NULL if there are none. */
static struct txn_index_entry *log_aborted_entries(const struct partition_log *log, int64_t from, int64_t to,
                                                   size_t *count)
{
    struct txn_index_entry *entries = NULL;
    size_t first = log->transactions.count;

    *count = 0;
    while (first > 0 && log->transactions.completed[first - 1].marker_offset >= from) {
        first--;
    }
    for (size_t i = first; i < log->transactions.count && log->transactions.completed[i].marker_offset < to; i++) {
        const struct completed_transaction *completed = &log->transactions.completed[i];

        if (!completed->aborted) {
            continue;
        }
        if (entries == NULL) {
            entries = memory_resize(NULL, log->transactions.count - i, sizeof(*entries));
        }
        entries[(*count)++] = (struct txn_index_entry){.producer_id = completed->producer_id,
                                                       .first_offset = completed->first_offset,
                                                       .last_offset = completed->marker_offset,
                                                       .last_stable_offset = completed->last_stable_offset};
    }
    return entries;
}

enum status log_write_aborted(struct partition_log *log, int64_t end)
{
    size_t count;
    struct txn_index_entry *entries = log_aborted_entries(log, log->written_end, end, &count);
    enum status status = log_fit_aborted(log);

    if (status == STATUS_OK && count > 0) {
        status = txn_index_append(&log->files, &log_active(log)->aborted, entries, count);
        txn_index_save(&log->files, &log_active(log)->aborted, true);
        log_mark_dirty(log, DIRTY_NAMES);
    }
    memory_free(entries);
    return status;
}

enum status log_renew_aborted(struct partition_log *log, struct segment *segment)
{
    size_t count;
    struct txn_index_entry *entries = log_aborted_entries(log, segment->base_offset, segment->end_offset, &count);
    enum status status = txn_index_write_beside(&log->files, &segment->aborted, RENEWED_ENDING, entries, count);

    if (status == STATUS_OK) {
        status = txn_index_swap(&log->files, &segment->aborted, RENEWED_ENDING);
    }
    if (status == STATUS_OK) {
        segment->aborted.state = segment->damage.count > 0 ? TXN_INDEX_PARTIAL : TXN_INDEX_INTACT;
        txn_index_save(&log->files, &segment->aborted, true);
    }
    if (status == STATUS_OK && segment->aborted.has_check) {
        status = log_sync_part(&log->files, segment->base_offset, SEGMENT_TXN_CHECK);
    }
    log_mark_dirty(log, count > 0 ? DIRTY_NAMES : 0);
    memory_free(entries);
    return status;
}

void log_doubt_aborted(struct partition_log *log, bool has_index)
{
    log->transactions.index_ahead = log->transactions.index_ahead || has_index;
}

enum status log_fit_aborted(struct partition_log *log)
{
    enum status status = STATUS_OK;

    if (log->transactions.index_ahead) {
        status = txn_index_truncate(&log->files, &log_active(log)->aborted, log->written_end);
        log_active(log)->check_id = 0;
        log_active(log)->slot.id = 0; /* invalidates readers' copies of the index */
        log->transactions.index_ahead = status != STATUS_OK;
    }
    return status;
}

void partition_log_settle_transactions(struct partition_log *log, int64_t high_watermark)
{
    struct log_transactions *list = &log->transactions;
    size_t decided = 0;

    while (decided < list->count && list->completed[decided].marker_offset < high_watermark) {
        decided++;
    }
    if (decided > 0) {
        list->count -= decided;
        memmove(list->completed, list->completed + decided, list->count * sizeof(*list->completed));
    }
}

int64_t partition_log_first_unstable(const struct partition_log *log, int64_t high_watermark)
{
    int64_t first = producer_state_first_open(&log->producers);

    for (size_t i = 0; i < log->transactions.count; i++) {
        if (log->transactions.completed[i].marker_offset >= high_watermark &&
            (first == OFFSET_NONE || log->transactions.completed[i].first_offset < first)) {
            first = log->transactions.completed[i].first_offset;
        }
    }
    return first;
}

void partition_log_undecided(const struct partition_log *log, int64_t offset, int64_t high_watermark,
                             void (*each)(void *context, int64_t producer_id), void *context)
{
    for (const struct producer *producer = log->producers.first_open;
         producer != NULL && producer->txn_first_offset < offset; producer = producer->opened_after) {
        each(context, producer->id);
    }
    for (size_t i = 0; i < log->transactions.count; i++) {
        const struct completed_transaction *completed = &log->transactions.completed[i];

        if (completed->marker_offset >= high_watermark && completed->first_offset < offset) {
            each(context, completed->producer_id);
        }
    }
}

bool partition_log_in_transaction(const struct partition_log *log, int64_t producer_id, int16_t producer_epoch)
{
    return producer_state_in_transaction(&log->producers, producer_id, producer_epoch);
}

enum marker_verdict partition_log_check_marker(const struct partition_log *log, const struct transaction_marker *marker,
                                               struct marker_origin origin)
{
    return producer_state_check_marker(&log->producers, marker, origin);
}

void partition_log_marker_committed(struct partition_log *log, const struct transaction_marker *marker,
                                    struct marker_origin origin)
{
    producer_state_marker_committed(&log->producers, marker, origin);
}

int64_t partition_log_last_marker(const struct partition_log *log, int64_t producer_id)
{
    return producer_state_last_marker(&log->producers, producer_id);
}

int64_t partition_log_producer_offset(const struct partition_log *log, int64_t producer_id)
{
    return producer_state_last_offset(&log->producers, producer_id);
}

bool partition_log_fences_producer(const struct partition_log *log, int64_t producer_id, int16_t producer_epoch)
{
    const struct batch_header header = {.producer_id = producer_id, .producer_epoch = producer_epoch};

    return producer_state_check_epoch(&log->producers, &header) == APPEND_STALE_EPOCH;
}

bool partition_log_superseded_transaction(const struct partition_log *log, int64_t producer_id, int32_t epoch,
                                          struct transaction_marker *marker)
{
    return producer_state_superseded_transaction(&log->producers, producer_id, epoch, marker) &&
           !partition_log_doubts_producers(log);
}

size_t partition_log_copied_transactions(const struct partition_log *log, int64_t copied_end,
                                         struct transaction_marker *markers, size_t capacity)
{
    size_t count = 0;

    /* The last batch decides, not the first: once the copied records are deleted, `copied_end` is the log start offset,
     * and a transaction of this cluster may have begun below that. */
    for (const struct producer *producer = log->producers.first_open;
         producer != NULL && producer->txn_first_offset < copied_end && (markers == NULL || count < capacity);
         producer = producer->opened_after) {
        if (producer->batch_count > 0 && producer->batches[producer->batch_count - 1].last_offset >= copied_end) {
            continue;
        }
        if (markers != NULL) {
            markers[count] = (struct transaction_marker){
                .producer_id = producer->id, .producer_epoch = producer->epoch, .coordinator_epoch = -1};
        }
        count++;
    }
    return count;
}

void partition_log_forget_copied(struct partition_log *log, int64_t copied_end, int64_t ids_end)
{
    if (ids_end > 0) {
        producer_state_forget_copied(&log->producers, copied_end, ids_end);
    }
}

/* Aborted transactions that a reader asks for. */
struct aborted_search {
    int64_t to;
    void (*each)(void *context, int64_t producer_id, int64_t first_offset); /* one of these two is NULL */
    void (*each_span)(void *context, const struct txn_index_entry *entry);
    void *context;
    bool complete; /* no marker behind can tell of a transaction that began below `to` */
};

static bool aborted_found(void *context, const struct txn_index_entry *entry)
{
    struct aborted_search *search = context;

    if (entry->first_offset < search->to && search->each != NULL) {
        search->each(search->context, entry->producer_id, entry->first_offset);
    } else if (entry->first_offset < search->to) {
        search->each_span(search->context, entry);
    }
    search->complete = entry->last_stable_offset >= search->to;
    return !search->complete;
}

/* Whether the segment's index may lack abort markers from `from` on: they lie in a damaged range from which it was
 * rebuilt, or in later segments that are missing. */
static bool segment_may_hide_aborts(const struct segment *segment, int64_t from)
{
    const struct segment_damage *damage = &segment->damage;

    return segment_damage_from(damage, from) != NULL &&
           (segment->aborted.state == TXN_INDEX_PARTIAL || damage->ranges[damage->count - 1].kind == DAMAGE_MISSING);
}

static enum status log_search_aborted(struct partition_log *log, int64_t from, struct aborted_search search)
{
    if (log->failure != STATUS_OK) {
        return log->failure;
    }
    for (size_t i = log_segment_at(log, from); i < log->segment_count && !search.complete; i++) {
        struct segment *segment = log->segments[i];

        if (segment->aborted.count > 0 || segment->aborted.state == TXN_INDEX_DAMAGED) {
            /* The index has no slot of its own, so its id follows that of the segment. */
            const uint64_t id = log->files.cold != NULL ? file_slot_id(log->files.cache, &segment->slot) + 1 : 0;
            const enum status status = txn_index_walk(&log->files, &segment->aborted, id, from, aborted_found, &search);

            if (status != STATUS_OK) {
                return log_read_failed(log, segment, status);
            }
        }
        if (segment->damage.count > 0 && segment_may_hide_aborts(segment, from) &&
            (!search.complete || segment->aborted.state == TXN_INDEX_PARTIAL)) {
            return log_check_markers(log, from, search.to, segment_damage_from(&segment->damage, from)->from);
        }
    }
    return STATUS_OK;
}

enum status partition_log_aborted(struct partition_log *log, int64_t from, int64_t to,
                                  void (*each)(void *context, int64_t producer_id, int64_t first_offset), void *context)
{
    return log_search_aborted(log, from, (struct aborted_search){.to = to, .each = each, .context = context});
}

enum status partition_log_aborted_spans(struct partition_log *log, int64_t from, int64_t to, struct cold_reads *cold,
                                        void (*each)(void *context, const struct txn_index_entry *entry), void *context)
{
    partition_log_avoid_disk(log, cold);
    const enum status status =
        log_search_aborted(log, from, (struct aborted_search){.to = to, .each_span = each, .context = context});

    partition_log_avoid_disk(log, NULL);
    return status;
}
