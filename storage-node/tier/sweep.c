/* See sweep.h. */
#include "storage-node/tier/sweep.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#include <stdlib.h>

/* A visitor of a listing must not call the store, so the listing is interrupted to delete this many objects. */
#define SWEEP_NAMES_AT_ONCE THRESHOLD("tier.sweep_names", (size_t)STORE_REMOVE_MAX, 1, 5)

struct sweep_listing {
    /* The random parts of the names that stay, as ascending uint64_t; NULL: none stays. A collision only keeps an
     * orphan. */
    const struct buffer *kept;
    int32_t epoch_max;
    int64_t pending_from; /* as in struct sweep */
    int64_t pending_end;
    struct buffer doomed; /* of struct store_name */
};

void sweep_deinit(struct sweep *sweep)
{
    buffer_deinit(&sweep->clusters);
    buffer_deinit(&sweep->topics);
}

static int sweep_compare(const void *a, const void *b)
{
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static void sweep_keep(struct buffer *kept, const struct store_name *name)
{
    struct store_key key;

    if (store_name_parse(string_of(name->text), &key)) {
        buffer_append(kept, &key.random, sizeof(key.random));
    }
}

static void sweep_keep_list(struct buffer *kept, const struct object_list *list, int64_t from)
{
    for (uint32_t i = object_list_find(list, from); i < list->count; i++) {
        sweep_keep(kept, &list->entries[i].name);
    }
}

/* Holds one page at a time. */
static enum status sweep_load_kept(const struct sweep *sweep, struct store *store, struct store_call *call,
                                   struct buffer *kept)
{
    struct manifest manifest;
    enum status status = manifest_load(store, call, sweep->manifest.text, &manifest);

    sweep_keep(kept, &sweep->manifest);
    sweep_keep_list(kept, &manifest.pages, -1);
    sweep_keep_list(kept, &manifest.objects, -1);
    for (uint32_t i = sweep->garbage_removed; i < manifest.garbage_count; i++) {
        sweep_keep(kept, &manifest.garbage[i].name);
    }
    for (uint32_t i = 0; i < manifest.pages.count && status == STATUS_OK; i++) {
        struct object_list page;

        status = manifest_page_load(store, call, &manifest.pages.entries[i], &page);
        sweep_keep_list(kept, &page, manifest.pages.entries[i].base_offset);
        object_list_deinit(&page);
    }
    manifest_deinit(&manifest);
    if (kept->size > 0) {
        qsort(kept->data, kept->size / sizeof(uint64_t), sizeof(uint64_t), sweep_compare);
    }
    return status;
}

static bool sweep_is_full(const struct sweep_listing *listing)
{
    return listing->doomed.size / sizeof(struct store_name) >= SWEEP_NAMES_AT_ONCE;
}

/* An object with an unknown kind of name may be a later release's. */
static bool sweep_visit(void *context, const struct store_entry *entry)
{
    struct sweep_listing *listing = context;
    const struct buffer *kept = listing->kept;
    struct store_key key;

    if (store_name_parse(string_of(entry->name), &key) && key.epoch <= listing->epoch_max &&
        !(key.kind == STORE_KIND_DATA && key.number > listing->pending_from && key.number < listing->pending_end) &&
        (kept == NULL ||
         bsearch(&key.random, kept->data, kept->size / sizeof(uint64_t), sizeof(uint64_t), sweep_compare) == NULL)) {
        const struct store_name name = store_name_format(&key);

        buffer_append(&listing->doomed, &name, sizeof(name));
    }
    return !sweep_is_full(listing);
}

static enum status sweep_folder(struct sweep *sweep, struct store *store, struct store_call *call,
                                struct store_name folder, struct sweep_listing listing)
{
    struct store_name after = {0};
    enum status status;

    do {
        buffer_clear(&listing.doomed);
        status = store_list(store, call, folder.text, after.text[0] != '\0' ? after.text : NULL, sweep_visit, &listing);
        const struct store_name *doomed = (const void *)listing.doomed.data;
        const size_t count = listing.doomed.size / sizeof(*doomed);
        const char *names[STORE_REMOVE_MAX];

        ASSERT(count <= STORE_REMOVE_MAX);
        for (size_t i = 0; i < count; i++) {
            names[i] = doomed[i].text;
        }
        if (status == STATUS_OK && count > 0) {
            after = doomed[count - 1];
            status = store_remove_many(store, call, names, count);
            sweep->deleted_objects += status == STATUS_OK ? count : 0;
        }
    } while (status == STATUS_OK && sweep_is_full(&listing));
    buffer_deinit(&listing.doomed);
    return status;
}

bool sweep_location(const struct sweep *sweep, size_t index, struct store_location *location, bool *may_delete)
{
    const size_t topics = sweep->topics.size / sizeof(struct uuid);

    if (index >= topics * (sweep->clusters.size / sizeof(struct uuid))) {
        return false;
    }
    *location = (struct store_location){.partition = sweep->partition};
    memcpy(&location->cluster, sweep->clusters.data + (index / topics * sizeof(struct uuid)), sizeof(struct uuid));
    memcpy(&location->topic, sweep->topics.data + (index % topics * sizeof(struct uuid)), sizeof(struct uuid));
    *may_delete = index < topics || sweep->former_gone;
    return true;
}

enum status sweep_partition(struct sweep *sweep, struct store *store, struct store_call *call)
{
    /* Manifests first, so that a sweep that is interrupted leaves none that names a missing object. */
    static const enum store_kind KINDS[] = {STORE_KIND_MANIFEST, STORE_KIND_PAGE, STORE_KIND_DATA};
    struct store_location location;
    struct buffer kept = {0};
    bool may_delete;
    enum status status = sweep->manifest.text[0] != '\0' ? sweep_load_kept(sweep, store, call, &kept) : STATUS_OK;

    for (size_t i = 0; sweep_location(sweep, i, &location, &may_delete); i++) {
        const struct sweep_listing listing = {.kept = kept.size > 0 ? &kept : NULL,
                                              .epoch_max = i == 0 ? sweep->leader_epoch : INT32_MAX,
                                              .pending_from = sweep->pending_from,
                                              .pending_end = sweep->pending_end};

        for (size_t kind = 0; may_delete && status == STATUS_OK && kind < ARRAY_COUNT(KINDS); kind++) {
            status = sweep_folder(sweep, store, call, store_folder_of_kind(&location, KINDS[kind]), listing);
        }
    }
    buffer_deinit(&kept);
    return status;
}

static bool sweep_note_former(void *context, const struct store_entry *entry)
{
    struct sweep *sweep = context;

    (void)entry;
    sweep->former_left = true;
    return false;
}

enum status sweep_topic(struct sweep *sweep, struct store *store, struct store_call *call)
{
    const struct sweep_listing all = {.epoch_max = INT32_MAX};
    struct store_location location;
    enum status status = STATUS_OK;
    bool may_delete;

    for (size_t i = 0; status == STATUS_OK && sweep_location(sweep, i, &location, &may_delete); i++) {
        for (int copy = 0; copy <= 1 && status == STATUS_OK; copy++) {
            location.copy = copy == 1;
            const struct store_name folder = store_folder_of_topic(&location);

            status = may_delete ? sweep_folder(sweep, store, call, folder, all)
                                : store_list(store, call, folder.text, NULL, sweep_note_former, sweep);
        }
    }
    return status;
}
