/* See newest.h. */
#include "common/tier/newest.h"

#include "common/store/inventory.h"

#include <stdio.h>
#include <string.h>

#define NEWEST_CANDIDATES 8
/* A manifest may have been damaged on its way only, and the one before it lacks records. */
#define NEWEST_READS 3

/* A ring of the last names of a listing. */
struct newest_names {
    struct store_name names[NEWEST_CANDIDATES];
    size_t count;
};

static bool newest_visit(void *context, const struct store_entry *entry)
{
    struct newest_names *found = context;
    struct store_key key;

    if (store_name_parse(string_of(entry->name), &key)) {
        found->names[found->count++ % NEWEST_CANDIDATES] = store_name_format(&key);
    }
    return true;
}

/* The manifest of a failed upload may arrive after its objects were deleted as orphans. */
static enum status newest_load(struct store *store, struct store_call *call, const struct store_name *name,
                               struct manifest *manifest)
{
    enum status status = manifest_load(store, call, name->text, manifest);
    const struct object_list *list = manifest->objects.count > 0 ? &manifest->objects : &manifest->pages;

    if (status == STATUS_OK && list->count > 0) {
        struct buffer byte = {0};

        status = store_get(store, call, list->entries[list->count - 1].name.text, 0, 1, &byte);
        status = status == STATUS_NOT_FOUND || status == STATUS_TRUNCATED ? STATUS_CORRUPT : status;
        buffer_deinit(&byte);
    }
    if (status != STATUS_OK) {
        manifest_deinit(manifest);
    }
    return status;
}

enum status tier_newest_manifest(struct store *store, struct store_call *call, const struct store_location *location,
                                 struct store_name *name, struct manifest *manifest)
{
    const struct store_name folder = store_folder_of_kind(location, STORE_KIND_MANIFEST);
    struct newest_names found = {0};
    enum status status = store_list(store, call, folder.text, NULL, newest_visit, &found);

    *manifest = (struct manifest){0};
    if (status != STATUS_OK) {
        return status;
    }
    if (found.count == 0) {
        return store_fail(call, STATUS_NOT_FOUND, "there is no manifest below %s", folder.text);
    }
    for (size_t read = 0; read / NEWEST_READS < found.count && read / NEWEST_READS < NEWEST_CANDIDATES; read++) {
        *name = found.names[(found.count - 1 - (read / NEWEST_READS)) % NEWEST_CANDIDATES];
        status = newest_load(store, call, name, manifest);
        if (status != STATUS_CORRUPT) {
            break;
        }
    }
    /* A manifest that was deleted after the listing has a successor, which the next attempt finds. */
    return status == STATUS_NOT_FOUND ? STATUS_BUSY : status;
}

static bool heir_take_first(void *context, const struct store_entry *entry)
{
    struct store_key key;

    if (!store_name_parse(string_of(entry->name), &key)) {
        return true;
    }
    *(struct store_key *)context = key;
    return false;
}

/* Replaces *key by that of the first object below `folder`, and after `after`. END: there is none. */
static enum status heir_list_first(struct store *store, struct store_call *call, const char *folder, const char *after,
                                   struct store_key *key)
{
    *key = (struct store_key){0};
    const enum status status = store_list(store, call, folder, after, heir_take_first, key);

    return status == STATUS_OK && uuid_is_zero(key->location.cluster) ? STATUS_END : status;
}

/* NOT_FOUND unless the manifest's object at the offset of `first`, or else its first object, is of the same topic. */
static enum status heir_check(struct store *store, struct store_call *call, const struct manifest *manifest,
                              const struct store_key *first)
{
    const int64_t offset = first->number > manifest->start_offset ? first->number : manifest->start_offset;
    const uint32_t page_index = object_list_find(&manifest->pages, offset);
    const struct object_list *list = &manifest->objects;
    struct object_list page = {0};
    enum status status = STATUS_OK;
    struct store_key key;

    if (page_index < manifest->pages.count) {
        status = manifest_page_load(store, call, &manifest->pages.entries[page_index], &page);
        list = &page;
    }
    const uint32_t index = object_list_find(list, offset);
    const bool inherits = index < list->count && store_name_parse(string_of(list->entries[index].name.text), &key) &&
                          uuid_equal(key.location.topic, first->location.topic);

    object_list_deinit(&page);
    return status == STATUS_OK && !inherits ? STATUS_NOT_FOUND : status;
}

enum status tier_heir_manifest(struct store *store, struct store_call *call, const struct store_location *location,
                               struct store_name *name, struct manifest *manifest)
{
    const struct store_name cluster = store_folder_of_cluster(location->cluster);
    struct store_name after = cluster;
    struct store_key first;
    struct store_key key;
    int32_t epoch = -1; /* each undelete raises it */
    enum status status =
        heir_list_first(store, call, store_folder_of_kind(location, STORE_KIND_DATA).text, NULL, &first);

    *manifest = (struct manifest){0};
    while (status == STATUS_OK &&
           (status = heir_list_first(store, call, cluster.text, after.text, &key)) == STATUS_OK) {
        const struct store_location other = {
            .cluster = location->cluster, .topic = key.location.topic, .partition = location->partition};
        const struct store_name found = store_name_format(&key);
        const char *slash = strchr(found.text + strlen(cluster.text), '/');
        struct store_name candidate_name;
        struct manifest candidate;

        /* '~' follows every character of a name, so the next listing skips this folder. */
        (void)snprintf(after.text, sizeof(after.text), "%.*s/~", (int)(slash - found.text), found.text);
        status = tier_newest_manifest(store, call, &other, &candidate_name, &candidate);
        status = status == STATUS_OK ? heir_check(store, call, &candidate, &first) : status;
        if (status == STATUS_OK && store_name_parse(string_of(candidate_name.text), &key) && key.epoch > epoch) {
            manifest_deinit(manifest);
            manifest_copy(manifest, &candidate);
            *name = candidate_name;
            epoch = key.epoch;
        }
        manifest_deinit(&candidate);
        status = store_status_is_damage(status) ? STATUS_OK : status;
    }
    if (status != STATUS_END) {
        manifest_deinit(manifest);
        return status;
    }
    return epoch >= 0 ? STATUS_OK : store_fail(call, STATUS_NOT_FOUND, "no other topic has the partition's objects");
}

static int64_t newest_timestamp(const struct object_list *list, int64_t timestamp)
{
    for (uint32_t i = 0; i < list->count; i++) {
        timestamp = list->entries[i].max_timestamp > timestamp ? list->entries[i].max_timestamp : timestamp;
    }
    return timestamp;
}

int64_t tier_entry_time(const struct object_entry *entry, int64_t now_ms)
{
    if (entry->max_timestamp < 0 || entry->max_timestamp > now_ms) {
        return entry->uploaded_ms;
    }
    return entry->uploaded_ms > entry->max_timestamp && entry->uploaded_ms - now_ms <= TIER_DATE_AHEAD_MAX_MS
               ? entry->uploaded_ms
               : entry->max_timestamp;
}

struct tier_pointer tier_pointer_of(const struct manifest *manifest, const struct store_name *name)
{
    struct tier_pointer pointer;

    tier_pointer_init(&pointer);
    pointer.manifest = string_of(name->text);
    pointer.start_offset = manifest->start_offset;
    pointer.end_offset = manifest->end_offset;
    pointer.last_epoch = manifest_epoch_of(manifest, manifest->end_offset - 1);
    pointer.bytes = (int64_t)manifest_bytes(manifest);
    pointer.max_timestamp = newest_timestamp(&manifest->objects, newest_timestamp(&manifest->pages, -1));
    /* Of a page only a lower bound is known without loading it. */
    if (manifest->pages.count > 0) {
        pointer.first_timestamp = manifest->pages.entries[0].first_timestamp;
    } else if (manifest->objects.count > 0) {
        pointer.first_timestamp = manifest->objects.entries[0].max_timestamp;
    }
    pointer.garbage_ms = manifest->garbage_count > 0 ? manifest->garbage[0].since_ms : -1;
    pointer.open_count = (int32_t)manifest->open_count;
    pointer.has_producers = manifest->producers.size > 0;
    return pointer;
}
