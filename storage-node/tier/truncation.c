/* See truncation.h. */
#include "storage-node/tier/truncation.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "storage-node/log/producers/producer_state.h"

#define LOOK_BACK_BYTES (UINT64_C(256) << 20)
#define LOOK_BACK_OBJECTS 256

/* One attempt. */
struct truncation {
    struct revision *revision;
    struct store *store;
    struct store_call *call;
    int64_t offset;
    struct producer_state producers; /* at `offset`, as far as they are transactional */
    bool discards_marker;
    struct object_footer footer; /* this and the next are of the object that was loaded last */
    struct buffer batches;
};

/* Makes the objects of the manifest's last page its own again. */
static enum status truncation_unseal(const struct truncation *truncation)
{
    struct manifest *manifest = &truncation->revision->manifest;
    const struct object_entry *entry = &manifest->pages.entries[--manifest->pages.count];
    struct object_list *own = &manifest->objects;
    struct object_list page;
    const enum status status = manifest_page_load(truncation->store, truncation->call, entry, &page);

    if (status == STATUS_OK) {
        const uint32_t first = object_list_find(&page, entry->base_offset);
        const uint32_t count = page.count - first;

        own->entries = memory_resize(own->entries, (size_t)own->count + count, sizeof(*entry));
        memmove(own->entries + count, own->entries, own->count * sizeof(*entry));
        memcpy(own->entries, page.entries + first, count * sizeof(*entry));
        own->count += count;
        manifest_add_garbage(manifest, &entry->name, truncation->revision->now_ms);
    }
    object_list_deinit(&page);
    return status;
}

static enum status truncation_load(struct truncation *truncation, const struct object_entry *entry)
{
    object_footer_deinit(&truncation->footer);
    buffer_clear(&truncation->batches);
    enum status status = object_footer_load(truncation->store, truncation->call, entry, &truncation->footer);

    for (uint32_t i = 0; status == STATUS_OK && i < truncation->footer.chunk_count; i++) {
        status = object_chunk_load(truncation->store, truncation->call, entry->name.text, &truncation->footer.chunks[i],
                                   &truncation->batches);
    }
    return status;
}

/* Advances `producers` and `discards_marker` by one object. */
static enum status truncation_replay(struct truncation *truncation, const struct object_entry *entry)
{
    const enum status status = truncation_load(truncation, entry);
    struct bytes rest = buffer_bytes(&truncation->batches);
    struct completed_transaction completed;
    struct batch_header header;
    struct bytes batch;

    while (batch_next(&rest, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        if (batch_last_offset(&header) >= truncation->offset) {
            truncation->discards_marker |= header.control;
        } else if (header.control && batch_has_producer(&header)) {
            (void)producer_state_note_marker(&truncation->producers, &header, header.base_offset, MARKER_COMMIT, -1, 0,
                                             &completed); /* either outcome ends the transaction */
        } else if (header.transactional && batch_has_producer(&header)) {
            producer_state_note(&truncation->producers, &header, header.base_offset, 0);
        }
    }
    producer_state_commit(&truncation->producers);
    return status;
}

/* Only decided transactions are uploaded, so none is open at the cut unless a marker follows it. */
static enum status truncation_find_open(struct truncation *truncation)
{
    const struct manifest *manifest = &truncation->revision->manifest;
    const struct object_list *objects = &manifest->objects;
    const uint32_t last = object_list_find(objects, truncation->offset);
    enum status status = STATUS_OK;
    uint32_t first = last;

    truncation->discards_marker = manifest->open_count > 0;
    for (uint32_t i = last; status == STATUS_OK && i < objects->count && !truncation->discards_marker; i++) {
        status = truncation_replay(truncation, &objects->entries[i]);
    }
    producer_state_clear(&truncation->producers);
    for (uint64_t bytes = 0; first > 0 && last - first < LOOK_BACK_OBJECTS && bytes < LOOK_BACK_BYTES;) {
        bytes += objects->entries[--first].bytes;
    }
    for (; status == STATUS_OK && truncation->discards_marker && first <= last && first < objects->count; first++) {
        status = truncation_replay(truncation, &objects->entries[first]);
    }
    return status;
}

/* Each transaction is listed once: librdkafka would apply a second entry to the producer's next transaction. */
static void truncation_add_aborted(const struct truncation *truncation, struct object_builder *builder,
                                   const struct object_entry *entry)
{
    const struct object_footer *footer = &truncation->footer;

    revision_add_aborted(builder, footer->aborted, footer->aborted_count, entry);
    for (const struct producer *open = truncation->producers.first_open; open != NULL; open = open->opened_after) {
        const struct object_aborted aborted = {open->id, open->txn_first_offset, INT64_MAX};
        bool listed = false;

        for (uint32_t i = 0; i < footer->aborted_count; i++) {
            listed |= footer->aborted[i].producer_id == open->id &&
                      footer->aborted[i].first_offset <= aborted.first_offset &&
                      footer->aborted[i].last_offset >= aborted.first_offset;
        }
        revision_add_aborted(builder, &aborted, listed ? 0 : 1, entry);
    }
}

/* Replaces `entry` by a new object with its records below the cut. */
static enum status truncation_rewrite(struct truncation *truncation, struct object_entry *entry)
{
    struct object_builder builder = {0};
    struct store_body body;
    enum status status = truncation_load(truncation, entry);

    if (status != STATUS_OK) {
        return status;
    }
    entry->name = revision_name(truncation->revision, STORE_KIND_DATA, entry->base_offset);
    entry->end_offset = int64_min(entry->end_offset, truncation->offset);
    status =
        object_builder_add_bytes(&builder, buffer_bytes(&truncation->batches), entry->end_offset, OBJECT_BYTES_MAX);
    if (status == STATUS_OK || status == STATUS_END) {
        truncation_add_aborted(truncation, &builder, entry);
        status = object_builder_finish(&builder, entry, &body);
    }
    status = status == STATUS_OK ? store_put(truncation->store, truncation->call, entry->name.text, &body)
                                 : store_fail(truncation->call, status, "cannot build %s", entry->name.text);
    object_builder_deinit(&builder);
    return status;
}

static enum status truncation_replace_objects(struct truncation *truncation)
{
    struct manifest *manifest = &truncation->revision->manifest;
    const struct producer *oldest = truncation->producers.first_open;
    struct object_list *objects = &manifest->objects;
    uint32_t kept = object_list_find(objects, oldest != NULL ? oldest->txn_first_offset : truncation->offset);
    enum status status = STATUS_OK;

    for (uint32_t i = kept; status == STATUS_OK && i < objects->count; i++) {
        manifest_add_garbage(manifest, &objects->entries[i].name, truncation->revision->now_ms);
        if (objects->entries[i].base_offset < truncation->offset) {
            status = truncation_rewrite(truncation, &objects->entries[kept++]);
        }
    }
    objects->count = kept;
    return status;
}

static void truncation_set_end(const struct truncation *truncation)
{
    struct revision *revision = truncation->revision;
    struct manifest *manifest = &revision->manifest;
    struct buffer open = {0};

    manifest->end_offset = truncation->offset;
    manifest->start_offset = int64_min(manifest->start_offset, truncation->offset);
    while (manifest->epoch_count > 0 &&
           manifest->epochs[manifest->epoch_count - 1].start_offset >= truncation->offset) {
        manifest->epoch_count--;
    }
    /* A manifest must include what DeleteRecords has deleted in earlier leader epochs. */
    manifest_advance_start(manifest, int64_min(revision->start_offset, truncation->offset));
    (void)manifest_trim(manifest, NULL, revision->now_ms);
    for (const struct producer *each = truncation->producers.first_open; each != NULL; each = each->opened_after) {
        const struct open_transaction aborted = {each->id, each->epoch, true};

        buffer_append(&open, &aborted, sizeof(aborted));
    }
    manifest_set_open(manifest, (const void *)open.data, (uint32_t)(open.size / sizeof(*manifest->open)));
    buffer_clear(&manifest->producers); /* a mirror's manifests have none */
    buffer_deinit(&open);
}

static enum status truncation_attempt(struct truncation *truncation)
{
    struct revision *revision = truncation->revision;
    struct manifest *manifest = &revision->manifest;

    manifest_deinit(manifest);
    enum status status = manifest_load(truncation->store, truncation->call, revision->base_name.text, manifest);

    manifest_forget_garbage(manifest, (uint32_t)int64_min(revision->base.garbage_removed, manifest->garbage_count));
    while (status == STATUS_OK && manifest->pages.count > 0 &&
           object_list_find(&manifest->objects, truncation->offset) < LOOK_BACK_OBJECTS) {
        status = truncation_unseal(truncation);
    }
    status = status == STATUS_OK ? truncation_find_open(truncation) : status;
    status = status == STATUS_OK ? truncation_replace_objects(truncation) : status;
    if (status == STATUS_OK) {
        truncation_set_end(truncation);
    }
    return status;
}

enum status truncation_run(struct revision *revision, int64_t offset, struct store *store, struct store_call *call)
{
    struct truncation truncation = {.revision = revision, .store = store, .call = call, .offset = offset};

    ASSERT(offset >= 0 && offset < revision->base.end_offset);
    call->persists = true;
    producer_state_init(&truncation.producers);
    const enum status status = revision->phase == REVISION_SAVE ? STATUS_OK : truncation_attempt(&truncation);

    producer_state_deinit(&truncation.producers);
    object_footer_deinit(&truncation.footer);
    buffer_deinit(&truncation.batches);
    return status == STATUS_OK
               ? revision_store(revision, manifest_epoch_of(&revision->manifest, offset - 1), store, call)
               : status;
}
