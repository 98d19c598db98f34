/* See manifest_check.h. */
#include "tests/sim/tier/manifest_check.h"

#include "common/base/integers.h"
#include "storage-node/log/producers/producer_snapshot.h"

static bool time_is_possible(int64_t time_ms, int64_t latest_ms)
{
    return time_ms > 0 && time_ms <= latest_ms;
}

const char *manifest_check_object(const struct object_entry *entry, struct bytes batches, int64_t latest_ms)
{
    struct batch_header header;
    const int64_t first = batch_header_read(batches, &header) == STATUS_OK ? header.max_timestamp : -1;
    int64_t greatest = -1;
    struct bytes batch;

    while (batch_next(&batches, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        greatest = int64_max(greatest, header.max_timestamp);
    }
    if (entry->first_timestamp != first || entry->max_timestamp != greatest) {
        return "an object's timestamps";
    }
    return entry->object_count == 1 && time_is_possible(entry->uploaded_ms, latest_ms) ? NULL
                                                                                       : "an object's count or age";
}

/* Of the entries that end after `offset`. */
static struct object_entry entries_sum(const struct object_list *list, int64_t offset)
{
    struct object_entry sum = {.first_timestamp = -1, .max_timestamp = -1};

    for (uint32_t i = list->count; i > 0 && list->entries[i - 1].end_offset > offset; i--) {
        const struct object_entry *entry = &list->entries[i - 1];

        sum.base_offset = entry->base_offset;
        sum.first_timestamp = entry->bytes > 0 ? entry->first_timestamp : sum.first_timestamp;
        sum.max_timestamp = int64_max(sum.max_timestamp, entry->max_timestamp);
        sum.uploaded_ms = int64_max(sum.uploaded_ms, entry->uploaded_ms);
        sum.bytes += entry->bytes;
        sum.object_count++;
    }
    return sum;
}

const char *manifest_check_page(const struct object_entry *entry, const struct object_list *page)
{
    const struct object_entry sum = entries_sum(page, entry->base_offset);

    if (entry->base_offset != sum.base_offset || entry->bytes != sum.bytes || entry->object_count != sum.object_count) {
        return "a page's extent";
    }
    return entry->first_timestamp == sum.first_timestamp && entry->max_timestamp == sum.max_timestamp &&
                   entry->uploaded_ms == sum.uploaded_ms
               ? NULL
               : "a page's times";
}

static bool epochs_agree(const struct manifest *manifest, const struct archive_log *log)
{
    uint32_t later = 0;

    for (size_t i = archive_seek(log, manifest->start_offset); i < log->batch_count; i++) {
        const struct batch_header *header = &log->batches[i].header;
        const int64_t first = int64_max(header->base_offset, manifest->start_offset);

        while (later < manifest->epoch_count && manifest->epochs[later].start_offset <= batch_last_offset(header)) {
            later++;
        }
        if (later == 0 || manifest->epochs[later - 1].epoch != header->partition_leader_epoch ||
            manifest->epochs[later - 1].start_offset > first) {
            return false;
        }
    }
    return true;
}

/* Whether the batch is the last one of a transaction whose marker is not uploaded. */
static bool batch_is_left_open(const struct archive_log *log, size_t index)
{
    const struct batch_header *header = &log->batches[index].header;
    bool open = header->transactional && !header->control;

    for (size_t i = index + 1; open && i < log->batch_count; i++) {
        open = log->batches[i].header.producer_id != header->producer_id;
    }
    return open;
}

static bool open_transactions_agree(const struct manifest *manifest, const struct archive_log *log)
{
    uint32_t count = 0;

    for (size_t i = archive_seek(log, manifest->start_offset); i < log->batch_count; i++) {
        const struct archive_batch *batch = &log->batches[i];
        bool listed = false;

        if (!batch_is_left_open(log, i)) {
            continue;
        }
        for (uint32_t k = 0; k < manifest->open_count; k++) {
            const struct open_transaction *open = &manifest->open[k];

            listed |= open->producer_id == batch->header.producer_id &&
                      open->producer_epoch == batch->header.producer_epoch && open->aborted == batch->aborted;
        }
        if (!listed) {
            return false;
        }
        count++;
    }
    return count == manifest->open_count || manifest->start_offset > 0; /* others may have only deleted records */
}

/* A remembered batch may also lie above the remote end, or have only a sequence number and no timestamp. */
static bool producer_agrees(const struct producer *producer, const struct archive_log *log)
{
    for (int i = 0; i < producer->batch_count; i++) {
        const struct producer_batch *batch = &producer->batches[i];
        const size_t at = archive_seek(log, batch->last_offset);

        if (at == log->batch_count || log->batches[at].header.base_offset > batch->last_offset ||
            batch->timestamp == TIMESTAMP_NONE) {
            continue;
        }
        const struct batch_header *header = &log->batches[at].header;

        if (header->producer_id != producer->id || header->producer_epoch != producer->epoch ||
            batch_last_offset(header) != batch->last_offset || header->last_offset_delta != batch->offset_delta ||
            sequence_add(header->base_sequence, header->last_offset_delta) != batch->last_sequence) {
            return false;
        }
    }
    return true;
}

/* The endings check that no producer is missing, by retries. */
static bool producers_agree(const struct manifest *manifest, const struct archive_log *log)
{
    const struct producer *producer;
    struct producer_state state;
    size_t next = 0;

    producer_state_init(&state);
    bool agree = manifest->producers.size == 0 ||
                 producer_snapshot_decode(buffer_bytes(&manifest->producers), INT64_MAX, &state) == STATUS_OK;

    while (agree && (producer = map_next(&state.producers, &next)) != NULL) {
        agree = producer_agrees(producer, log);
    }
    producer_state_deinit(&state);
    return agree;
}

static bool garbage_agrees(const struct manifest *manifest, const struct archive_log *log, int64_t latest_ms)
{
    bool agrees = true;

    for (uint32_t i = 0; i < manifest->garbage_count; i++) {
        agrees = agrees && time_is_possible(manifest->garbage[i].since_ms, latest_ms);
        for (size_t k = 0; agrees && k < log->name_count; k++) {
            agrees = strcmp(manifest->garbage[i].name.text, log->names[k].text) != 0;
        }
    }
    return agrees;
}

const char *manifest_check(const struct manifest *manifest, const struct archive_log *log, int64_t latest_ms)
{
    struct store_key key;

    if (!store_name_parse(string_of(log->manifest.text), &key) || key.number != manifest->sequence ||
        !time_is_possible(manifest->written_ms, latest_ms)) {
        return "the sequence or the time of writing";
    }
    if (!epochs_agree(manifest, log)) {
        return "the leader epochs";
    }
    if (!open_transactions_agree(manifest, log)) {
        return "the open transactions";
    }
    if (!producers_agree(manifest, log)) {
        return "the producers";
    }
    return garbage_agrees(manifest, log, latest_ms) ? NULL : "the garbage";
}

const char *manifest_check_pointer(const struct tier_pointer *pointer, const struct manifest *manifest,
                                   const struct archive_log *log)
{
    const size_t last = archive_seek(log, pointer->end_offset - 1);
    const uint32_t removed = (uint32_t)pointer->garbage_removed;
    const int64_t first_own = manifest->objects.count > 0 ? manifest->objects.entries[0].max_timestamp : -1;
    const int64_t first = manifest->pages.count > 0 ? manifest->pages.entries[0].first_timestamp : first_own;

    if (last < log->batch_count && pointer->last_epoch != log->batches[last].header.partition_leader_epoch) {
        return "the pointer's last epoch";
    }
    if (pointer->first_timestamp != first ||
        pointer->max_timestamp != int64_max(entries_sum(&manifest->pages, -1).max_timestamp,
                                            entries_sum(&manifest->objects, -1).max_timestamp)) {
        return "the pointer's timestamps";
    }
    if (pointer->garbage_ms != (removed < manifest->garbage_count ? manifest->garbage[removed].since_ms : -1)) {
        return "the pointer's garbage";
    }
    return pointer->open_count == (int32_t)manifest->open_count ? NULL : "the pointer's open transactions";
}
