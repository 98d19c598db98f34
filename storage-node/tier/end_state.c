/* See end_state.h. */
#include "storage-node/tier/end_state.h"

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
        producer_snapshot_encode_before(&producers, manifest->end_offset, END_STATE_PRODUCERS_BYTES_MAX,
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
    enum status status = replay_from(search, first, store, call, manifest);

    while (status == STATUS_OK && first > 0 && (int64_t)manifest->open_count < search->open_count) {
        const uint32_t more = search->objects.count - first + 1;

        first -= more < first ? more : first;
        status = replay_from(search, first, store, call, manifest);
    }
    return status;
}
