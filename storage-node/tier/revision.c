/* See revision.h. */
#include "storage-node/tier/revision.h"

#include "common/base/assert.h"
#include "common/base/integers.h"

#include <inttypes.h>
#include <stdio.h>

/* Uploads wait while garbage is deleted, and some servers need a request for each name. */
#define REVISION_REMOVALS_MAX THRESHOLD("tier.removals_at_once", 256U, 1, 8)
/* Keeps the manifest small when very much is deleted at once. The rest becomes garbage when this has gone. */
#define REVISION_GARBAGE_MAX THRESHOLD("tier.garbage_max", 20000U, 30, 100)

void revision_deinit(struct revision *revision)
{
    manifest_deinit(&revision->manifest);
    buffer_deinit(&revision->aborted);
    buffer_deinit(&revision->epochs);
    buffer_deinit(&revision->producers);
    buffer_deinit(&revision->page);
}

struct store_name revision_name(struct revision *revision, enum store_kind kind, int64_t number)
{
    struct store_key key = revision->key;

    key.kind = kind;
    key.number = number;
    key.random = prng_next(&revision->random);
    return store_name_format(&key);
}

static void revision_note_problem(struct revision *revision, const struct store_call *call, bool *failed)
{
    *failed = true;
    (void)snprintf(revision->problem, sizeof(revision->problem), "%s", call->problem);
}

/* --- garbage --- */

/* A store that denies deletions would make each manifest longer than the one before, until none can be written. The
 * oldest garbage that is due becomes orphans instead, which a sweep deletes when the store allows it. */
static void revision_abandon_garbage(struct revision *revision)
{
    const struct manifest *manifest = &revision->manifest;

    while (manifest->garbage_count - revision->removed > REVISION_REMOVALS_MAX &&
           garbage_is_due(manifest->garbage[revision->removed + REVISION_REMOVALS_MAX].since_ms,
                          revision->delete_delay_ms, revision->earliest_ms, revision->now_ms)) {
        revision->removed++;
    }
}

static void revision_collect(struct revision *revision, struct store *store, struct store_call *call)
{
    const struct manifest *manifest = &revision->manifest;
    const uint32_t removed = (uint32_t)revision->base.garbage_removed;
    const char *names[STORE_REMOVE_MAX];
    uint32_t count = 0;
    uint32_t end;

    revision->removed = removed < manifest->garbage_count ? removed : manifest->garbage_count;
    for (end = revision->removed; end < manifest->garbage_count && count < REVISION_REMOVALS_MAX; end++) {
        const struct manifest_garbage *garbage = &manifest->garbage[end];
        struct store_key key;

        if (!garbage_is_due(garbage->since_ms, revision->delete_delay_ms, revision->earliest_ms, revision->now_ms)) {
            break;
        }
        if (store_name_parse(string_of(garbage->name.text), &key) && key.epoch >= revision->kept_below_epoch &&
            (revision->former_gone || uuid_equal(key.location.cluster, revision->key.location.cluster))) {
            names[count++] = garbage->name.text;
        }
    }
    const enum status status = count > 0 ? store_remove_many(store, call, names, count) : STATUS_OK;

    if (status == STATUS_OK) {
        revision->removed = end;
        revision->deleted_objects = count;
        revision->unfinished = count == REVISION_REMOVALS_MAX && end < manifest->garbage_count;
        return;
    }
    revision_note_problem(revision, call, &revision->delete_failed);
    if (!store_status_is_transient(status)) {
        revision_abandon_garbage(revision);
    }
}

/* --- data objects --- */

static uint64_t revision_bytes_left(const struct revision *revision)
{
    uint64_t sum = 0;

    for (uint32_t i = revision->slice; i < revision->slice_count; i++) {
        sum += revision->slices[i].size;
    }
    return sum - revision->offset;
}

/* Adds batches from *slice and *offset on, and advances both. */
static enum status revision_fill(const struct revision *revision, struct object_builder *builder, uint32_t *slice,
                                 uint64_t *offset)
{
    for (; *slice < revision->slice_count; (*slice)++, *offset = 0) {
        const struct log_slice *from = &revision->slices[*slice];
        const uint64_t before = builder->bytes;
        const enum status status = object_builder_add_file(builder, from->file, from->position + *offset,
                                                           from->size - *offset, from->next_offset,
                                                           revision->object_bytes);

        *offset += builder->bytes - before;
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

void revision_add_aborted(struct object_builder *builder, const struct object_aborted *aborted, size_t count,
                          const struct object_entry *entry)
{
    struct open_transaction *open = (void *)builder->open.data;

    for (size_t i = 0; i < count; i++) {
        if (aborted[i].first_offset < entry->end_offset && aborted[i].last_offset >= entry->base_offset) {
            object_builder_add_aborted(builder, aborted[i]);
        }
        if (open != NULL && aborted[i].first_offset < entry->end_offset &&
            aborted[i].last_offset >= entry->end_offset) {
            for (size_t k = 0; k < builder->open.size / sizeof(*open); k++) {
                open[k].aborted |= open[k].producer_id == aborted[i].producer_id;
            }
        }
    }
}

static void revision_append(struct revision *revision, const struct object_entry *entry)
{
    const struct manifest_epoch *epochs = (const void *)revision->epochs.data;
    struct object_entry dated = *entry;

    /* Uploading does not renew a record: the object gets the time of its last append. */
    if (entry->max_timestamp >= 0) {
        dated.uploaded_ms = int64_min(entry->uploaded_ms, int64_max(entry->max_timestamp, revision->appended_ms));
    }
    manifest_append(&revision->manifest, &dated);
    revision->last_epoch = -1; /* of a gap */
    for (size_t i = 0; i < revision->epochs.size / sizeof(*epochs) && epochs[i].start_offset < entry->end_offset; i++) {
        manifest_add_epoch(&revision->manifest, epochs[i].epoch, epochs[i].start_offset);
        revision->last_epoch = epochs[i].epoch;
    }
    revision->uploaded_objects++;
    revision->uploaded_bytes += entry->bytes;
    revision->changed = true;
}

/* A damaged batch is never uploaded: the intact copies on other replicas would then be deleted. */
static enum status revision_upload_one(struct revision *revision, struct store *store, struct store_call *call)
{
    struct object_entry entry = {.base_offset = revision->manifest.end_offset, .uploaded_ms = revision->now_ms};
    struct object_builder builder = {0};
    uint32_t slice = revision->slice;
    uint64_t offset = revision->offset;
    struct store_body body;

    /* The markers of the open transactions may have been in a gap. */
    if (revision->local_start <= entry.base_offset) {
        buffer_append(&builder.open, revision->manifest.open,
                      revision->manifest.open_count * sizeof(*revision->manifest.open));
    }
    enum status status = revision_fill(revision, &builder, &slice, &offset);

    entry.end_offset = revision->slice_count > 0 ? builder.end_offset : revision->local_start;
    if ((status != STATUS_OK && status != STATUS_FULL) || entry.end_offset <= entry.base_offset) {
        const int64_t intact_end = builder.bytes > 0 ? builder.end_offset : entry.base_offset;
        const struct log_slice *from = &revision->slices[slice < revision->slice_count ? slice : 0];

        /* A wrong base offset can put `intact_end` into another segment. */
        revision->damaged_offset =
            intact_end > from->first_offset && intact_end < from->next_offset ? intact_end : from->first_offset;
        revision->log_damaged = true;
        status = store_fail(call, STATUS_CORRUPT, "the leader's log is damaged or unreadable after offset %" PRId64,
                            revision->damaged_offset);
    } else {
        entry.name = revision_name(revision, STORE_KIND_DATA, entry.base_offset);
        revision_add_aborted(&builder, (const void *)revision->aborted.data,
                             revision->aborted.size / sizeof(struct object_aborted), &entry);
        status = object_builder_finish(&builder, &entry, &body);
        status = status == STATUS_OK ? store_put(store, call, entry.name.text, &body)
                                     : store_fail(call, status, "the footer of %s is too large", entry.name.text);
    }
    if (status == STATUS_OK) {
        revision_append(revision, &entry);
        manifest_set_open(&revision->manifest, (const void *)builder.open.data,
                          (uint32_t)(builder.open.size / sizeof(struct open_transaction)));
        revision->slice = slice;
        revision->offset = offset;
    }
    object_builder_deinit(&builder);
    return status;
}

static bool revision_wants_object(const struct revision *revision)
{
    if (revision->slice_count == 0) {
        return revision->start_offset < revision->manifest.end_offset &&
               revision->local_start > revision->manifest.end_offset;
    }
    return revision->slice < revision->slice_count &&
           (revision->flush || revision->uploaded_objects == 0 ||
            revision_bytes_left(revision) >= revision->object_bytes);
}

/* Fails only if a repetition may help and nothing would be lost by it. */
static enum status revision_upload(struct revision *revision, struct store *store, struct store_call *call)
{
    while (revision_wants_object(revision)) {
        const enum status status = revision_upload_one(revision, store, call);

        if (store_status_is_transient(status) && revision->uploaded_objects == 0) {
            return status;
        }
        if (status != STATUS_OK) {
            revision_note_problem(revision, call, &revision->upload_failed);
            break;
        }
    }
    return STATUS_OK;
}

/* --- retention --- */

/* If records after the remote end are deleted too, the next upload covers them as a gap. */
static void revision_delete_before(struct revision *revision, int64_t offset)
{
    struct manifest *manifest = &revision->manifest;

    manifest_advance_start(manifest, offset < manifest->end_offset ? offset : manifest->end_offset);
}

/* Raises the start past the expired objects of `list` from `index` on. Returns whether all of them have expired. */
static bool revision_expire_list(struct revision *revision, const struct object_list *list, uint32_t index)
{
    struct manifest *manifest = &revision->manifest;
    const uint64_t uploaded = revision->uploaded_bytes;
    const uint64_t pending = revision->pending_bytes > uploaded ? revision->pending_bytes - uploaded : 0;
    uint64_t size = manifest_bytes(manifest) + pending; /* uploaded records that are still local count once */

    for (; index < list->count; index++) {
        const struct object_entry *entry = &list->entries[index];
        const bool old = revision->retention_ms >= 0 &&
                         revision->earliest_ms - tier_entry_time(entry, revision->now_ms) > revision->retention_ms;

        size -= entry->bytes;
        if (entry->end_offset > manifest->start_offset && !old &&
            (revision->retention_bytes < 0 || size < (uint64_t)revision->retention_bytes)) {
            revision->first = *entry;
            return false;
        }
        manifest_advance_start(manifest, entry->end_offset);
    }
    return true;
}

/* Applies retention to the first page. *more: it has expired entirely. */
static enum status revision_expire_page(struct revision *revision, struct store *store, struct store_call *call,
                                        bool *more)
{
    struct object_entry entry = revision->manifest.pages.entries[0];
    /* A damaged page expires as one object. A sweep then finds the objects that it named. */
    const struct object_list whole = {.entries = &entry, .count = 1};
    struct object_list page;
    const enum status status = manifest_page_load(store, call, &entry, &page);
    const struct object_list *list = status == STATUS_OK ? &page : &whole;

    if (status != STATUS_OK && status != STATUS_CORRUPT && status != STATUS_NOT_FOUND && status != STATUS_TRUNCATED) {
        return status;
    }
    *more = revision_expire_list(revision, list, object_list_find(list, entry.base_offset));
    if (status == STATUS_OK || *more) {
        (void)manifest_trim(&revision->manifest, list, revision->now_ms);
    } else {
        revision->first = (struct object_entry){0};
    }
    object_list_deinit(&page);
    return STATUS_OK;
}

/* Objects that were dated by a clock that was ahead get the present date, from which they then age. */
static void revision_correct_dates(struct revision *revision)
{
    struct object_list *objects = &revision->manifest.objects;

    for (uint32_t i = 0; i < objects->count && revision->earliest_ms > 0; i++) {
        struct object_entry *entry = &objects->entries[i];

        if (entry->max_timestamp >= 0 && entry->max_timestamp <= revision->now_ms &&
            entry->uploaded_ms > revision->now_ms + TIER_DATE_AHEAD_MAX_MS) {
            entry->uploaded_ms = revision->now_ms;
            revision->changed = true;
        }
    }
}

static void revision_expire(struct revision *revision, struct store *store, struct store_call *call)
{
    struct manifest *manifest = &revision->manifest;
    const int64_t start = manifest->start_offset;
    const uint32_t garbage_count = manifest->garbage_count;
    bool more = true;

    revision_correct_dates(revision);
    revision_delete_before(revision, revision->start_offset);
    if (!revision->retain && manifest->start_offset == start) {
        return;
    }
    while (more && manifest->pages.count > 0 && manifest->garbage_count - revision->removed < REVISION_GARBAGE_MAX) {
        if (revision_expire_page(revision, store, call, &more) != STATUS_OK) {
            revision_note_problem(revision, call, &revision->delete_failed);
            more = false;
        }
    }
    if (more && manifest->pages.count == 0) {
        (void)revision_expire_list(revision, &manifest->objects, 0);
        (void)manifest_trim(manifest, NULL, revision->now_ms);
    }
    revision->changed |= manifest->start_offset != start || manifest->garbage_count != garbage_count;
}

/* --- the manifest --- */

static void revision_complete(struct revision *revision)
{
    struct manifest *manifest = &revision->manifest;

    if (revision->uploaded_objects > 0) {
        manifest_set_producers(manifest, buffer_bytes(&revision->producers));
    }
    manifest_forget_garbage(manifest, revision->removed);
    revision->removed = 0;
    if (revision->base_name.text[0] != '\0') {
        manifest_add_garbage(manifest, &revision->base_name, revision->now_ms);
    }
    if (manifest->objects.count >= MANIFEST_PAGE_OBJECTS) {
        const struct store_name name = revision_name(revision, STORE_KIND_PAGE, revision->key.number);

        manifest_seal(manifest, &name, &revision->page);
    }
    manifest->sequence = revision->key.number;
    manifest->written_ms = revision->now_ms;
    revision->name = revision_name(revision, STORE_KIND_MANIFEST, revision->key.number);
}

static enum status revision_save(struct revision *revision, struct store *store, struct store_call *call)
{
    const struct manifest *manifest = &revision->manifest;
    enum status status = STATUS_OK;

    ASSERT(revision->phase == REVISION_SAVE && revision->removed <= manifest->garbage_count);
    ASSERT(manifest->start_offset <= manifest->end_offset);
    if (revision->page.size > 0) {
        status = store_put_bytes(store, call, manifest->pages.entries[manifest->pages.count - 1].name.text,
                                 buffer_bytes(&revision->page));
    }
    if (status == STATUS_OK && revision->changed) {
        buffer_clear(&revision->page);
        status = manifest_save(store, call, revision->name.text, manifest);
    }
    revision->pointer = revision->base;
    revision->pointer.manifest = string_of(revision->name.text);
    if (revision->name.text[0] != '\0') {
        revision->pointer = tier_pointer_of(manifest, &revision->name);
        revision->pointer.sequence = revision->base.sequence;
        revision->pointer.restore_offset = revision->base.restore_offset;
        revision->pointer.last_epoch = revision->last_epoch;
        revision->pointer.garbage_removed = (int32_t)revision->removed;
        revision->pointer.garbage_ms =
            revision->removed < manifest->garbage_count ? manifest->garbage[revision->removed].since_ms : -1;
    }
    return status;
}

static enum status revision_load(struct revision *revision, struct store *store, struct store_call *call)
{
    struct manifest *manifest = &revision->manifest;

    if (revision->base_name.text[0] != '\0') {
        return manifest_load(store, call, revision->base_name.text, manifest);
    }
    /* The partition's start may lie inside the first batch. */
    manifest->end_offset = revision->slice_count > 0 && revision->slices[0].first_offset < revision->local_start
                               ? revision->slices[0].first_offset
                               : revision->local_start;
    manifest->start_offset = manifest->end_offset;
    return STATUS_OK;
}

enum status revision_run(struct revision *revision, struct store *store, struct store_call *call)
{
    enum status status = revision->loaded ? STATUS_OK : revision_load(revision, store, call);

    revision->loaded = status == STATUS_OK;
    if (status == STATUS_OK && revision->phase == REVISION_COLLECT) {
        revision->last_epoch = revision->base.last_epoch;
        revision_collect(revision, store, call);
        revision->phase = REVISION_UPLOAD;
    }
    if (status == STATUS_OK && revision->phase == REVISION_UPLOAD) {
        status = revision_upload(revision, store, call);
    }
    if (status == STATUS_OK && revision->phase == REVISION_UPLOAD) {
        revision_expire(revision, store, call);
        revision->name = revision->base_name;
        if (revision->changed) {
            revision_complete(revision);
        }
        revision->phase = REVISION_SAVE;
    }
    return status == STATUS_OK ? revision_save(revision, store, call) : status;
}

enum status revision_store(struct revision *revision, int32_t last_epoch, struct store *store, struct store_call *call)
{
    if (revision->phase != REVISION_SAVE) {
        revision->phase = REVISION_SAVE;
        revision->changed = true;
        revision->last_epoch = last_epoch;
        revision_complete(revision);
    }
    return revision_save(revision, store, call);
}

/* --- after a restore --- */

static bool is_of_later_epoch(const struct store_name *name, const struct store_name *other)
{
    struct store_key key;
    struct store_key other_key;

    return store_name_parse(string_of(name->text), &key) && store_name_parse(string_of(other->text), &other_key) &&
           key.epoch > other_key.epoch;
}

/* Loads the newest manifest, and makes it the base; or else the committed one, if there is one. */
static enum status revision_load_newest(struct revision *revision, struct store *store, struct store_call *call)
{
    struct manifest *manifest = &revision->manifest;
    const struct store_location home = {.cluster = revision->home,
                                        .topic = revision->key.location.topic,
                                        .partition = revision->key.location.partition};
    struct store_name newest;
    enum status status = tier_newest_manifest(store, call, &home, &newest, manifest);

    /* The lost history may have deleted and undeleted the topic. Its objects must not be taken for orphans. */
    if (status == STATUS_NOT_FOUND) {
        status = tier_heir_manifest(store, call, &home, &newest, manifest);
    }
    if (status == STATUS_OK && manifest->end_offset >= revision->base.end_offset) {
        revision->base_name = newest;
        return STATUS_OK;
    }
    const bool later = status == STATUS_OK && is_of_later_epoch(&newest, &revision->base_name);

    manifest_deinit(manifest);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    status = revision_load(revision, store, call);
    /* The lost history has shortened the log by reversing a mirror, and has then deleted the committed manifest. */
    if (status == STATUS_NOT_FOUND && later) {
        revision->base_name = newest;
        return revision_load(revision, store, call);
    }
    /* The lost history may have erased other partitions too, but a bucket that is still being filled looks the same. */
    if (status == STATUS_NOT_FOUND && revision->erasing) {
        manifest_advance_start(manifest, revision->base.end_offset);
        return STATUS_OK;
    }
    return status;
}

/* The lost history may have deleted the records between the manifest's end and the local log, but a bucket that lacks
 * its newest objects looks the same. Leaves the revision ready for a repair. */
static enum status revision_refuse_gap(struct revision *revision, struct store_call *call)
{
    const int64_t end = revision->manifest.end_offset;

    revision->start_offset = revision->manifest.start_offset;
    revision->loaded = false;
    manifest_deinit(&revision->manifest);
    return store_fail(call, STATUS_CORRUPT,
                      "no manifest has the offsets from %" PRId64 " to %" PRId64 ", which were deleted or are lost",
                      end, revision->local_start - 1);
}

/* The result is always a copy in the present epoch. That is newer than whatever a leader of the lost history may still
 * store, and outlasts the manifests of a former cluster, which deletes them if it still runs. */
enum status revision_recover(struct revision *revision, struct store *store, struct store_call *call)
{
    if (revision->phase != REVISION_SAVE) {
        const enum status status = revision_load_newest(revision, store, call);
        struct store_key key;

        if (status != STATUS_OK) {
            return status;
        }
        revision->changed = store_name_parse(string_of(revision->base_name.text), &key);
        revision->name = revision->base_name;
        if (revision->changed) {
            revision_delete_before(revision, revision->base.start_offset);
            if (revision->deleted.leader_epoch >= key.epoch) {
                revision_delete_before(revision, revision->deleted.offset);
            }
            const int64_t end = revision->manifest.end_offset;

            if (revision->manifest.start_offset < end && end < revision->local_start &&
                revision->local_start != INT64_MAX) {
                return revision_refuse_gap(revision, call);
            }
            revision->last_epoch = manifest_epoch_of(&revision->manifest, end - 1);
            revision_complete(revision);
        }
        revision->phase = REVISION_SAVE;
    }
    return revision_save(revision, store, call);
}
