/* See repair.h.
 *
 *     list the data objects --> take those that a manifest describes --> download the others --> choose --> rebuild */
#include "storage-node/tier/repair.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/batch/record_batch.h"
#include "common/store/envelope.h"
#include "common/tier/copies.h"
#include "storage-node/tier/end_state.h"

#include <inttypes.h>
#include <stdlib.h>

/* One attempt. */
struct salvage {
    struct repair *repair;
    struct revision *revision;
    struct store *store;
    struct store_call *call;
    /* Objects of later epochs or offsets may be those of another history, whose copy this cluster is. */
    int32_t epoch_max;
    int64_t end_max;
    struct buffer inventories; /* of struct store_inventory */
    struct buffer objects;     /* of struct object_entry: those that exist */
    struct buffer missing;     /* likewise: those of the committed manifest that do not, in their order */
    struct buffer epochs;      /* of struct manifest_epoch, in any order */
    bool incomplete;           /* the committed manifest leads to something that is missing or damaged */
    bool lost_page;            /* so nothing names the objects of its offsets */
    int64_t expired_end;       /* the start of the store's newest manifest, if that was read */
    int64_t end;               /* of the new manifest */
};

static struct object_list salvage_objects(const struct salvage *salvage)
{
    return (struct object_list){(void *)salvage->objects.data,
                                (uint32_t)(salvage->objects.size / sizeof(struct object_entry))};
}

/* NULL past the last one. */
static struct store_inventory *salvage_inventory(const struct salvage *salvage, size_t index)
{
    struct store_inventory *all = (void *)salvage->inventories.data;

    return index < salvage->inventories.size / sizeof(*all) ? &all[index] : NULL;
}

/* Lists the location's data objects, unless it has. *inventory is valid until the next call. */
static enum status salvage_list(struct salvage *salvage, const struct store_location *location,
                                struct store_inventory **inventory)
{
    const struct store_name folder = store_folder_of_kind(location, STORE_KIND_DATA);
    size_t index = 0;

    for (; (*inventory = salvage_inventory(salvage, index)) != NULL; index++) {
        if (strcmp((*inventory)->folder.text, folder.text) == 0) {
            return STATUS_OK;
        }
    }
    buffer_append(&salvage->inventories, &(struct store_inventory){0}, sizeof(**inventory));
    *inventory = salvage_inventory(salvage, index);
    return store_inventory_load(*inventory, salvage->store, salvage->call, folder.text);
}

/* --- objects that a manifest describes --- */

static enum status salvage_take_list(struct salvage *salvage, const struct object_list *list, int64_t from)
{
    enum status status = STATUS_OK;

    from = int64_max(from, salvage->revision->base.start_offset);
    for (uint32_t i = object_list_find(list, from); i < list->count && status == STATUS_OK; i++) {
        const struct object_entry *entry = &list->entries[i];
        struct store_inventory *inventory = NULL;
        struct store_key key;

        if (store_name_parse(string_of(entry->name.text), &key) && entry->end_offset <= salvage->end_max &&
            (salvage->revision->loaded || key.epoch <= salvage->epoch_max)) {
            status = salvage_list(salvage, &key.location, &inventory);
        }
        if (inventory != NULL && inventory_has_object(inventory, entry)) {
            buffer_append(&salvage->objects, entry, sizeof(*entry));
        } else {
            salvage->incomplete = true;
            if (salvage->revision->loaded) {
                buffer_append(&salvage->missing, entry, sizeof(*entry));
            }
        }
    }
    return status;
}

static enum status salvage_take_manifest(struct salvage *salvage, const struct manifest *manifest)
{
    enum status status = STATUS_OK;

    buffer_append(&salvage->epochs, manifest->epochs, manifest->epoch_count * sizeof(*manifest->epochs));
    for (uint32_t i = 0; i < manifest->pages.count && status == STATUS_OK; i++) {
        struct object_list page;

        status = manifest_page_load(salvage->store, salvage->call, &manifest->pages.entries[i], &page);
        if (status == STATUS_OK) {
            status = salvage_take_list(salvage, &page, manifest->pages.entries[i].base_offset);
        } else if (repair_may_help(status)) {
            salvage->incomplete = salvage->lost_page = true;
            status = STATUS_OK;
        }
        object_list_deinit(&page);
    }
    return status == STATUS_OK ? salvage_take_list(salvage, &manifest->objects, -1) : status;
}

/* Without the committed manifest, a later or an earlier one describes most of the same objects. */
static enum status salvage_take_described(struct salvage *salvage)
{
    struct revision *revision = salvage->revision;
    struct store_key key = revision->key;
    struct store_name name;
    struct manifest other;
    enum status status = revision->loaded ? STATUS_OK : STATUS_NOT_FOUND;

    if (revision->base_name.text[0] != '\0' && !store_name_parse(string_of(revision->base_name.text), &key)) {
        return store_fail(salvage->call, STATUS_UNSUPPORTED, "a later release has written the manifest");
    }
    salvage->epoch_max = salvage->repair->stale ? INT32_MAX : key.epoch;
    salvage->end_max = salvage->repair->stale ? INT64_MAX : revision->base.end_offset;
    if (!revision->loaded && !salvage->repair->stale) {
        status = manifest_load(salvage->store, salvage->call, revision->base_name.text, &revision->manifest);
        revision->loaded = status == STATUS_OK;
    }
    if (!repair_may_help(status)) {
        return status == STATUS_OK ? salvage_take_manifest(salvage, &revision->manifest) : status;
    }
    salvage->incomplete = true;
    status = tier_newest_manifest(salvage->store, salvage->call, &key.location, &name, &other);
    status = status == STATUS_OK ? salvage_take_manifest(salvage, &other) : status;
    salvage->expired_end = other.start_offset;
    manifest_deinit(&other);
    return repair_may_help(status) ? STATUS_OK : status;
}

/* --- other objects --- */

/* Whether the committed manifest has another leader epoch at the batch's offset, as it has for a former owner's. The
 * markers and the empty batch of a gap were made up by a repair, and show nothing. */
static bool salvage_batch_is_foreign(const struct salvage *salvage, const struct batch_header *header)
{
    const struct revision *revision = salvage->revision;
    const int32_t epoch = revision->loaded && header->base_offset >= revision->manifest.start_offset
                              ? manifest_epoch_of(&revision->manifest, header->base_offset)
                              : -1;

    return epoch >= 0 && !header->control && header->record_count > 0 && header->partition_leader_epoch >= 0 &&
           header->partition_leader_epoch != epoch;
}

/* Completes `entry` from the whole object, and notes its epochs. False: it is damaged, or of another history. */
static bool salvage_describe(struct salvage *salvage, struct bytes object, struct object_entry *entry)
{
    struct manifest_epoch last = {.epoch = -1};
    struct object_footer footer = {0};
    struct bytes rest = object;
    struct batch_header header;
    struct bytes batch;

    while (batch_next(&rest, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK &&
           batch_crc_matches(batch)) {
        if (salvage_batch_is_foreign(salvage, &header)) {
            return false;
        }
        if (header.partition_leader_epoch > last.epoch) {
            last = (struct manifest_epoch){header.partition_leader_epoch, header.base_offset};
            buffer_append(&salvage->epochs, &last, sizeof(last));
        }
        entry->first_timestamp = entry->bytes == 0 ? header.max_timestamp : entry->first_timestamp;
        entry->max_timestamp = int64_max(entry->max_timestamp, header.max_timestamp);
        entry->bytes += batch.size;
    }
    rest = bytes_of(object.data + entry->bytes, object.size - entry->bytes);
    entry->index_size = (uint32_t)rest.size;
    entry->index_crc = rest.size >= ENVELOPE_OVERHEAD ? envelope_crc(rest) : 0;
    bool intact = object_footer_decode(rest, entry, &footer) == STATUS_OK;

    if (footer.chunk_count > 0) {
        entry->end_offset = footer.chunks[footer.chunk_count - 1].end_offset;
        intact = footer.chunks[footer.chunk_count - 1].crc_after == crc32c(object.data, entry->bytes);
    }
    object_footer_deinit(&footer);
    return intact;
}

/* A former owner's objects have other records at the same offsets, so only an exact copy replaces a missing object. */
static bool salvage_contradicts_manifest(const struct salvage *salvage, const struct object_entry *entry)
{
    const struct object_list missing = {(void *)salvage->missing.data,
                                        (uint32_t)(salvage->missing.size / sizeof(*entry))};
    const uint32_t index = object_list_find(&missing, entry->base_offset);

    return index < missing.count && missing.entries[index].base_offset < entry->end_offset &&
           missing.entries[index].index_crc != entry->index_crc;
}

/* The first `described` objects are those of a manifest, in their order. */
static enum status salvage_download(struct salvage *salvage, const struct inventory_item *item, uint32_t described)
{
    const struct object_list known = {salvage_objects(salvage).entries, described};
    const int64_t start = salvage->revision->base.start_offset;
    const size_t epochs_size = salvage->epochs.size;
    struct buffer object = {0};
    struct store_key key;

    if (!store_name_parse(string_of(item->name.text), &key) || key.epoch > salvage->epoch_max ||
        key.number >= salvage->end_max) {
        return STATUS_OK;
    }
    const uint32_t index = object_list_find(&known, int64_max(key.number, start));

    if (index < described && known.entries[index].base_offset <= int64_max(key.number, start)) {
        return STATUS_OK;
    }
    struct object_entry entry = {.name = item->name,
                                 .base_offset = key.number,
                                 .max_timestamp = -1,
                                 .uploaded_ms = item->written_ms,
                                 .object_count = 1};
    const enum status status = store_get_whole(salvage->store, salvage->call, item->name.text,
                                               OBJECT_BYTES_MAX + OBJECT_FOOTER_BYTES_MAX, &object);
    const bool intact = object.size > 0 && salvage_describe(salvage, buffer_bytes(&object), &entry);

    if (intact && entry.end_offset > int64_max(key.number, start) && entry.end_offset <= salvage->end_max &&
        !salvage_contradicts_manifest(salvage, &entry)) {
        buffer_append(&salvage->objects, &entry, sizeof(entry));
    } else {
        salvage->epochs.size = epochs_size;
    }
    salvage->repair->downloaded_bytes += object.size;
    buffer_deinit(&object);
    return repair_may_help(status) ? STATUS_OK : status;
}

static enum status salvage_take_others(struct salvage *salvage)
{
    const uint32_t described = salvage_objects(salvage).count;
    struct store_inventory *inventory;
    struct store_location location;
    enum status status = STATUS_OK;
    bool own;

    for (size_t i = 0; status == STATUS_OK && sweep_location(salvage->repair->folders, i, &location, &own); i++) {
        status = salvage_list(salvage, &location, &inventory);
        for (size_t k = 0; status == STATUS_OK && k < inventory->count; k++) {
            status = salvage_download(salvage, &inventory->items[k], described);
        }
    }
    return status;
}

static int compare_ends(const void *left, const void *right)
{
    const struct object_entry *a = left;
    const struct object_entry *b = right;

    /* Of two objects with the same offsets, that of the later epoch comes first, and is chosen. */
    return a->end_offset != b->end_offset ? (a->end_offset > b->end_offset ? 1 : -1)
                                          : strcmp(strrchr(b->name.text, '/'), strrchr(a->name.text, '/'));
}

/* Failed uploads leave objects that overlap the right ones. Keeps those that cover most offsets without an overlap. */
static void salvage_choose(struct salvage *salvage)
{
    const struct object_list all = salvage_objects(salvage);
    uint32_t first = all.count;

    if (all.count == 0) {
        return;
    }
    int64_t *covered = memory_alloc_zero((size_t)all.count + 1, sizeof(*covered)); /* by the objects before the index */

    qsort(all.entries, all.count, sizeof(*all.entries), compare_ends);
    for (uint32_t i = 0; i < all.count; i++) {
        const int64_t base = int64_max(all.entries[i].base_offset, salvage->revision->base.start_offset);

        covered[i + 1] =
            int64_max(covered[i], covered[object_list_find(&all, base)] + (all.entries[i].end_offset - base));
    }
    for (uint32_t i = all.count; i > 0; i--) {
        if (covered[i] > covered[i - 1] &&
            (first == all.count || all.entries[i - 1].end_offset <= all.entries[first].base_offset)) {
            all.entries[--first] = all.entries[i - 1];
        }
    }
    salvage->objects.size = (all.count - first) * sizeof(*all.entries);
    memmove(all.entries, all.entries + first, salvage->objects.size);
    memory_free(covered);
}

/* --- the new manifest --- */

static void repair_add_loss(struct repair *repair, int64_t from, int64_t to)
{
    if (from < to) {
        repair->lost_start = repair->lost_offsets == 0 ? from : repair->lost_start;
        repair->lost_end = to;
        repair->lost_offsets += to - from;
    }
}

/* Sets the loss and the end, which is at the first missing offset that the local log has. */
static void salvage_measure(struct salvage *salvage)
{
    const struct revision *revision = salvage->revision;
    const struct object_list objects = salvage_objects(salvage);
    struct repair *repair = salvage->repair;

    salvage->end = revision->base.start_offset;
    for (uint32_t i = 0; i <= objects.count; i++) {
        const int64_t next = i < objects.count ? objects.entries[i].base_offset : revision->base.end_offset;
        const int64_t from = int64_max(salvage->end, revision->start_offset);
        const int64_t to = int64_min(next, revision->local_start);

        repair_add_loss(repair, from, to);
        salvage->end = int64_max(salvage->end, to);
        if (i == objects.count || salvage->end < next) {
            salvage->objects.size = i * sizeof(*objects.entries);
            break;
        }
        salvage->end = objects.entries[i].end_offset;
    }
    if (repair->stale && revision->local_start != INT64_MAX) {
        repair_add_loss(repair, salvage->end, revision->local_start); /* the next upload covers this gap */
    }
}

/* CORRUPT, with the reason, if the result needs the operator's consent. */
static enum status salvage_judge(const struct salvage *salvage)
{
    const struct repair *repair = salvage->repair;
    const struct tier_pointer *base = &salvage->revision->base;
    const struct manifest found = {.objects = salvage_objects(salvage)};
    const bool later_start = found.objects.count == 0 || repair->lost_end <= found.objects.entries[0].base_offset;

    if (repair->accepts_loss) {
        return STATUS_OK;
    }
    /* Absence alone proves nothing: the objects may still be on their way into a new bucket. */
    if (repair->lost_offsets > 0 &&
        !(later_start && repair->accepts_later_start && repair->lost_end <= salvage->expired_end)) {
        return store_fail(salvage->call, STATUS_CORRUPT,
                          "the store lacks the manifest and %" PRId64 " offsets from %" PRId64 " to %" PRId64
                          "; put their objects back, or give them up with millrace store repair --accept-loss",
                          repair->lost_offsets, repair->lost_start, repair->lost_end - 1);
    }
    if (repair->lost_offsets == 0 && salvage->end == base->end_offset && found.objects.count > 0 &&
        found.objects.entries[0].base_offset <= base->start_offset && manifest_bytes(&found) != (uint64_t)base->bytes &&
        (!salvage->revision->loaded || salvage->lost_page)) {
        return store_fail(salvage->call, STATUS_CORRUPT,
                          "the store lacks the manifest, and the objects have another size than was uploaded, so they "
                          "may be another cluster's; millrace store repair --accept-loss uses them");
    }
    return STATUS_OK;
}

/* Without these, a mirror would let each producer's next marker decide its transaction. */
static enum status salvage_write_markers(const struct salvage *salvage, const struct manifest *manifest,
                                         int64_t gap_end, struct buffer *markers)
{
    const struct object_list all = salvage_objects(salvage);
    const uint32_t end = object_list_find(&all, manifest->end_offset);
    uint32_t first = end - 1;

    ASSERT(end > 0);
    while (first > 0 && all.entries[first - 1].end_offset == all.entries[first].base_offset) {
        first--;
    }
    struct end_state_search search = {.objects = {all.entries + first, end - first}, .open_count = -1};
    const enum status status =
        end_state_write_markers(&search, salvage->store, salvage->call, manifest, gap_end, markers);

    salvage->repair->downloaded_bytes += search.downloaded_bytes;
    return status;
}

/* Extends the manifest to `offset` without records: by a later start, or else by an object with only markers. A gap at
 * the end gets an empty batch, or readers would wait in front of it until another record is written. */
static enum status salvage_skip_to(const struct salvage *salvage, struct manifest *manifest, int64_t offset)
{
    struct object_entry gap = {
        .base_offset = manifest->end_offset, .end_offset = offset, .uploaded_ms = salvage->revision->now_ms};
    struct object_builder builder = {0};
    struct batch_options options = batch_options_default();
    struct buffer markers = {0};
    struct batch_builder last;
    struct store_body body;

    if (manifest->pages.count + manifest->objects.count == 0) {
        manifest->start_offset = int64_max(salvage->revision->base.start_offset, offset);
        manifest->end_offset = offset;
    }
    if (manifest->end_offset == offset) {
        return STATUS_OK;
    }
    enum status status = salvage_write_markers(salvage, manifest, offset, &markers);

    if (status == STATUS_OK) {
        status = object_builder_add_bytes(&builder, buffer_bytes(&markers), INT64_MAX, OBJECT_BYTES_MAX);
    }
    gap.name = revision_name(salvage->revision, STORE_KIND_DATA, gap.base_offset);
    options.base_offset = offset - 1;
    options.partition_leader_epoch = manifest_epoch_of(manifest, offset - 1);
    batch_builder_init(&last, &options);
    if (status == STATUS_OK && offset == salvage->end && builder.end_offset < offset) {
        batch_builder_extend(&last, offset - 1, TIMESTAMP_NONE);
        const struct space batch = batch_builder_finish(&last);

        status = object_builder_add_bytes(&builder, bytes_of(batch.data, batch.size), INT64_MAX, OBJECT_BYTES_MAX);
    }
    status = status == STATUS_OK ? object_builder_finish(&builder, &gap, &body) : status;
    status = status == STATUS_OK ? store_put(salvage->store, salvage->call, gap.name.text, &body) : status;
    manifest_append(manifest, &gap);
    object_builder_deinit(&builder);
    batch_builder_deinit(&last);
    buffer_deinit(&markers);
    return status;
}

static int compare_epochs(const void *left, const void *right)
{
    const struct manifest_epoch *a = left;
    const struct manifest_epoch *b = right;

    return a->epoch != b->epoch ? (a->epoch > b->epoch ? 1 : -1)
                                : (a->start_offset > b->start_offset) - (a->start_offset < b->start_offset);
}

static void salvage_add_epochs(const struct salvage *salvage, struct manifest *manifest)
{
    struct manifest_epoch *epochs = (void *)salvage->epochs.data;
    const size_t count = salvage->epochs.size / sizeof(*epochs);

    if (count > 0) {
        qsort(epochs, count, sizeof(*epochs), compare_epochs);
    }
    for (size_t i = 0; i < count; i++) {
        if (epochs[i].start_offset < salvage->end) {
            manifest_add_epoch(manifest, epochs[i].epoch, epochs[i].start_offset);
        }
    }
}

static enum status salvage_find_end_state(const struct salvage *salvage, struct manifest *manifest)
{
    const struct revision *revision = salvage->revision;
    const bool counted = salvage->end == revision->base.end_offset && salvage->repair->lost_offsets == 0;
    struct end_state_search search = {.objects = salvage_objects(salvage),
                                      .open_count = counted ? revision->base.open_count : -1,
                                      .producers = salvage->repair->finds_producers,
                                      .expired_ms = salvage->repair->expired_ms};

    manifest_set_producers(manifest, buffer_bytes(&revision->producers));
    const enum status status = end_state_find(&search, salvage->store, salvage->call, manifest);

    salvage->repair->downloaded_bytes += search.downloaded_bytes;
    return status;
}

/* Replaces the revision's manifest. Its garbage and its old pages are left to a sweep. */
static enum status salvage_rebuild(const struct salvage *salvage)
{
    struct revision *revision = salvage->revision;
    const struct object_list objects = salvage_objects(salvage);
    const bool same_end = revision->loaded && salvage->end == revision->manifest.end_offset;
    struct manifest manifest = {0};
    struct buffer page = {0};
    enum status status = STATUS_OK;

    if (same_end) {
        manifest_copy(&manifest, &revision->manifest); /* for the state at its end */
        object_list_deinit(&manifest.pages);
        object_list_deinit(&manifest.objects);
        manifest_forget_garbage(&manifest, manifest.garbage_count);
    }
    salvage_add_epochs(salvage, &manifest);
    for (uint32_t i = 0; i < objects.count && status == STATUS_OK; i++) {
        status = salvage_skip_to(salvage, &manifest, objects.entries[i].base_offset);
        manifest_append(&manifest, &objects.entries[i]);
        if (status == STATUS_OK && manifest.objects.count >= MANIFEST_PAGE_OBJECTS) {
            const struct store_name name = revision_name(revision, STORE_KIND_PAGE, revision->key.number);

            buffer_clear(&page);
            manifest_seal(&manifest, &name, &page);
            status = store_put_bytes(salvage->store, salvage->call, name.text, buffer_bytes(&page));
        }
    }
    status = status == STATUS_OK ? salvage_skip_to(salvage, &manifest, salvage->end) : status;
    status = status == STATUS_OK && !same_end ? salvage_find_end_state(salvage, &manifest) : status;
    if (status == STATUS_OK) {
        ASSERT(manifest.start_offset >= revision->base.start_offset && manifest.end_offset == salvage->end);
        manifest_deinit(&revision->manifest);
        manifest_copy(&revision->manifest, &manifest);
    }
    manifest_deinit(&manifest);
    buffer_deinit(&page);
    return status;
}

static enum status salvage_run(struct salvage *salvage)
{
    enum status status = salvage_take_described(salvage);

    salvage->repair->lost_offsets = salvage->repair->lost_start = salvage->repair->lost_end = 0;
    if (status != STATUS_OK || !salvage->incomplete || (status = salvage_take_others(salvage)) != STATUS_OK) {
        return status;
    }
    salvage_choose(salvage);
    salvage_measure(salvage);
    status = salvage_judge(salvage);
    if (status == STATUS_OK) {
        return salvage_rebuild(salvage);
    }
    return salvage->revision->loaded && salvage->repair->lost_offsets > 0 ? STATUS_OK : status;
}

enum status repair_run(struct repair *repair, struct store *store, struct store_call *call)
{
    struct revision *revision = repair->revision;
    struct manifest *manifest = &revision->manifest;
    struct salvage salvage = {.repair = repair, .revision = revision, .store = store, .call = call};

    call->persists = true;
    enum status status = revision->phase == REVISION_SAVE ? STATUS_OK : salvage_run(&salvage);

    if (status == STATUS_OK) {
        /* A manifest must include what DeleteRecords has deleted in earlier leader epochs. */
        manifest_advance_start(manifest, int64_min(revision->start_offset, manifest->end_offset));
        status = revision_store(revision,
                                manifest->end_offset == revision->base.end_offset
                                    ? revision->base.last_epoch
                                    : manifest_epoch_of(manifest, manifest->end_offset - 1),
                                store, call);
        revision->pointer.lost_offsets = repair->lost_offsets;
        revision->pointer.lost_start = repair->lost_start;
        revision->pointer.lost_end = repair->lost_end;
    }
    for (size_t i = 0; salvage_inventory(&salvage, i) != NULL; i++) {
        store_inventory_deinit(salvage_inventory(&salvage, i));
    }
    buffer_deinit(&salvage.inventories);
    buffer_deinit(&salvage.objects);
    buffer_deinit(&salvage.missing);
    buffer_deinit(&salvage.epochs);
    return status;
}
