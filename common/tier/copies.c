/* See copies.h. */
#include "common/tier/copies.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/metadata/restore.h"

bool whole_copy_is_automatic(struct string topic)
{
    return string_is(topic, "__consumer_offsets") || string_is(topic, "__share_group_state");
}

bool inventory_has_object(const struct store_inventory *inventory, const struct object_entry *entry)
{
    const struct inventory_item *item = store_inventory_find(inventory, entry->name.text);

    return item != NULL && item->size == entry->bytes + entry->index_size;
}

int64_t whole_copy_object_digest(const char *name)
{
    return (int64_t)(hash_string(string_of(name)) >> 1) | 1;
}

bool whole_copy_has_object(const struct manifest *manifest, int64_t digest)
{
    for (uint32_t i = 0; i < manifest->objects.count && digest != 0; i++) {
        if (whole_copy_object_digest(manifest->objects.entries[i].name.text) == digest) {
            return true;
        }
    }
    return false;
}

bool whole_copy_is_complete(const struct store_inventory *inventory, const struct manifest *manifest)
{
    for (uint32_t i = 0; i < manifest->objects.count; i++) {
        if (!inventory_has_object(inventory, &manifest->objects.entries[i])) {
            return false;
        }
    }
    return manifest->pages.count == 0;
}

enum status whole_copy_next(struct whole_copy_search *search, struct store *store, struct store_call *call,
                            struct manifest *manifest)
{
    ASSERT(manifest->objects.count == 0 && search->position <= search->inventory->count);
    while (search->position > 0) {
        const char *name = search->inventory->items[--search->position].name.text;
        struct store_key key;

        if (!store_name_parse(string_of(name), &key) || key.kind != STORE_KIND_MANIFEST) {
            continue;
        }
        const enum status status = manifest_load(store, call, name, manifest);

        if (status == STATUS_OK && search->filter.before_ms > 0 && manifest->written_ms >= search->filter.before_ms) {
            manifest_deinit(manifest);
            search->skipped = 0; /* those were written later still */
            continue;
        }
        if (status == STATUS_OK && whole_copy_is_complete(search->inventory, manifest) &&
            !whole_copy_has_object(manifest, search->filter.damaged_object)) {
            return STATUS_OK;
        }
        manifest_deinit(manifest);
        if (status != STATUS_OK && (search->filter.strict || !store_status_is_damage(status))) {
            return status;
        }
        search->skipped++;
    }
    return STATUS_END;
}

bool whole_copy_location(const struct image *image, const struct store_location *own, size_t index,
                         struct store_location *location)
{
    size_t ids = 1;

    while (!uuid_is_zero(tier_former_id_at(image, own->topic, ids - 1))) {
        ids++;
    }
    *location = *own;
    location->topic = index % ids > 0 ? tier_former_id_at(image, own->topic, (index % ids) - 1) : own->topic;
    location->cluster = index >= ids ? image_former_cluster_at(image, (index / ids) - 1) : own->cluster;
    /* An internal topic inherits nothing: the offsets in a former cluster's copy are not capped for this cluster. */
    return index == 0 || (tier_was_used(image, own->topic) && !uuid_is_zero(location->cluster));
}

enum status whole_copy_find(struct store *store, struct store_call *call, const struct image *image,
                            const struct store_location *own, struct whole_copy_filter filter, struct whole_copy *copy)
{
    struct store_inventory inventory = {0};
    struct store_location location;
    enum status status = STATUS_OK;
    int32_t epoch = -1; /* every undelete and every restore raises it */

    *copy = (struct whole_copy){0};
    for (size_t i = 0; status == STATUS_OK && whole_copy_location(image, own, i, &location); i++) {
        status = store_inventory_load(&inventory, store, call, store_folder_of_partition(&location).text);
        struct whole_copy_search search = {.inventory = &inventory, .position = inventory.count, .filter = filter};
        struct manifest manifest = {0};
        struct store_key key;

        status = status == STATUS_OK ? whole_copy_next(&search, store, call, &manifest) : status;
        if (status == STATUS_OK && store_name_parse(string_of(inventory.items[search.position].name.text), &key) &&
            key.epoch > epoch) {
            manifest_deinit(&copy->manifest);
            manifest_copy(&copy->manifest, &manifest);
            copy->name = inventory.items[search.position].name;
            epoch = key.epoch;
        }
        manifest_deinit(&manifest);
        copy->skipped += search.skipped;
        if (status == STATUS_OK && i == 0) {
            break;
        }
        status = status == STATUS_END ? STATUS_OK : status;
    }
    store_inventory_deinit(&inventory);
    return status;
}
