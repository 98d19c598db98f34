/* See end_state.h. */
#include "storage-node/tier/end_state.h"

#include "common/batch/control_record.h"
#include "storage-node/log/producers/producer_snapshot.h"
#include "storage-node/tier/repair.h"

#define REPLAY_BYTES (UINT64_C(256) << 20)

static void replay_producers(struct producer_state *producers, struct bytes batches)
{
    struct batch_header header;
    struct bytes batch;

    while (batch_next(&batches, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        if (batch_has_producer(&header) && !header.control) {
            header.transactional = false; /* a manifest has only their batches */
            producer_state_note(producers, &header, header.base_offset, 0);
        }
    }
    producer_state_commit(producers);
}

/* Advances the manifest's open transactions, and the producers, to the end of the object. */
static enum status replay_object(const struct object_entry *entry, struct store *store, struct store_call *call,
                                 struct manifest *manifest, struct producer_state *producers)
{
    struct object_builder builder = {0};
    struct object_footer footer = {0};
    struct buffer batches = {0};
    enum status status = object_footer_load(store, call, entry, &footer);

    if (status == STATUS_OK && footer.chunk_count > 0) {
        buffer_append(&builder.open, manifest->open, manifest->open_count * sizeof(*manifest->open));
    }
    for (uint32_t i = 0; status == STATUS_OK && i < footer.chunk_count; i++) {
        buffer_clear(&batches);
        status = object_chunk_load(store, call, entry->name.text, &footer.chunks[i], &batches);
        if (status == STATUS_OK) {
            status = object_builder_add_bytes(&builder, buffer_bytes(&batches), INT64_MAX, OBJECT_BYTES_MAX);
            replay_producers(producers, buffer_bytes(&batches));
        }
    }
    revision_add_aborted(&builder, footer.aborted, footer.aborted_count, entry);
    manifest_set_open(manifest, (const void *)builder.open.data,
                      status == STATUS_OK ? (uint32_t)(builder.open.size / sizeof(*manifest->open)) : 0);
    buffer_deinit(&batches);
    object_footer_deinit(&footer);
    object_builder_deinit(&builder);
    return repair_may_help(status) ? STATUS_OK : status;
}

static enum status replay_from(struct end_state_search *search, uint32_t first, struct store *store,
                               struct store_call *call, struct manifest *manifest)
{
    const struct object_list *objects = &search->objects;
    struct producer_state producers;
    enum status status = STATUS_OK;

    producer_state_init(&producers);
    manifest_set_open(manifest, NULL, 0);
    for (uint32_t i = first; i < objects->count && status == STATUS_OK; i++) {
        const int64_t next = i + 1 < objects->count ? objects->entries[i + 1].base_offset : manifest->end_offset;

        status = replay_object(&objects->entries[i], store, call, manifest, &producers);
        search->downloaded_bytes += objects->entries[i].bytes;
        if (objects->entries[i].end_offset < next) {
            manifest_set_open(manifest, NULL, 0);
        }
    }
    if (search->producers && producers.producers.count > 0) {
        buffer_clear(&manifest->producers);
        producer_snapshot_encode_before(&producers, manifest->end_offset, PRODUCER_SNAPSHOT_SIZE_MAX,
                                        &manifest->producers);
    }
    producer_state_deinit(&producers);
    return status;
}

enum status end_state_find(struct end_state_search *search, struct store *store, struct store_call *call,
                           struct manifest *manifest)
{
    uint32_t first = search->objects.count;

    for (uint64_t bytes = 0; first > 0 && bytes < REPLAY_BYTES && (search->producers || search->open_count < 0);) {
        bytes += search->objects.entries[--first].bytes;
    }
    /* The times need not ascend, as in a copied bucket. */
    for (uint32_t i = 0; search->producers && i < first; i++) {
        if (search->objects.entries[i].uploaded_ms >= search->expired_ms) {
            first = i;
        }
    }
    enum status status = replay_from(search, first, store, call, manifest);

    while (status == STATUS_OK && first > 0 && (int64_t)manifest->open_count < search->open_count) {
        const uint32_t more = search->objects.count - first + 1;

        first -= more < first ? more : first;
        status = replay_from(search, first, store, call, manifest);
    }
    return status;
}

/* A gap may have fewer offsets than there are open transactions. Only of aborted ones is it known where they end. */
enum marker_need { MARKER_LOST, MARKER_MAYBE_LOST, MARKER_FOLLOWS, MARKER_NEED_COUNT };

static enum marker_need marker_need(const struct open_transaction *open, const struct object_footer *footer,
                                    int64_t gap_end)
{
    for (uint32_t i = 0; open->aborted && i < footer->aborted_count; i++) {
        if (footer->aborted[i].producer_id == open->producer_id && footer->aborted[i].last_offset >= gap_end) {
            return MARKER_FOLLOWS;
        }
    }
    return open->aborted ? MARKER_LOST : MARKER_MAYBE_LOST;
}

/* A transaction that goes on after the gap becomes two with the same outcome. */
enum status end_state_write_markers(struct end_state_search *search, struct store *store, struct store_call *call,
                                    const struct manifest *manifest, int64_t gap_end, struct buffer *batches)
{
    const struct object_entry *last = &search->objects.entries[search->objects.count - 1];
    struct manifest state = {.end_offset = last->end_offset};
    struct object_footer footer = {0};
    int64_t offset = last->end_offset;
    enum status status = end_state_find(search, store, call, &state);

    status = status == STATUS_OK && state.open_count > 0 ? object_footer_load(store, call, last, &footer) : status;
    for (enum marker_need need = MARKER_LOST; need < MARKER_NEED_COUNT; need++) {
        for (uint32_t i = 0; i < state.open_count && offset < gap_end; i++) {
            const struct transaction_marker marker = {.commit = !state.open[i].aborted,
                                                      .producer_id = state.open[i].producer_id,
                                                      .producer_epoch = state.open[i].producer_epoch,
                                                      .coordinator_epoch = -1,
                                                      .timestamp = last->max_timestamp};
            uint8_t batch[TRANSACTION_MARKER_SIZE];

            if (marker_need(&state.open[i], &footer, gap_end) == need) {
                transaction_marker_write(&marker, batch);
                batch_assign((struct space){batch, sizeof(batch)}, offset, manifest_epoch_of(manifest, offset));
                buffer_append(batches, batch, sizeof(batch));
                offset++;
            }
        }
    }
    object_footer_deinit(&footer);
    manifest_deinit(&state);
    return status;
}
