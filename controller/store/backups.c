/* See backups.h. */
#include "controller/store/backups.h"

#include "common/base/memory.h"
#include "common/store/envelope.h"
#include "common/tier/ownership.h"
#include "common/tier/tier.h"

#include <stdio.h>
#include <stdlib.h>

/* Ascending by history, and within one from the newest backup to the oldest. Offsets never fall, not even through a
 * restore, so no clock decides between backups that differ. */
static int backup_order(const void *left, const void *right)
{
    const struct inventory_item *a = left;
    const struct inventory_item *b = right;
    struct store_key of_a = {0};
    struct store_key of_b = {0};

    (void)!store_name_parse(string_of(a->name.text), &of_a);
    (void)!store_name_parse(string_of(b->name.text), &of_b);
    if (of_a.epoch != of_b.epoch) {
        return of_a.epoch < of_b.epoch ? -1 : 1;
    }
    if (of_a.number != of_b.number) {
        return of_a.number > of_b.number ? -1 : 1;
    }
    if (a->written_ms != b->written_ms) {
        return a->written_ms > b->written_ms ? -1 : 1;
    }
    return strcmp(a->name.text, b->name.text);
}

/* Lists the backups of a cluster in that order. */
static enum status backups_of(struct store *store, struct store_call *call, struct uuid cluster_id,
                              struct store_inventory *backups)
{
    const struct store_location location = {.cluster = cluster_id};
    const enum status status =
        store_inventory_load(backups, store, call, store_folder_of_kind(&location, STORE_KIND_METADATA).text);

    if (backups->count > 0) {
        qsort(backups->items, backups->count, sizeof(*backups->items), backup_order);
    }
    return status;
}

enum status store_backup_prune(struct store *store, struct store_call *call, const struct backup *backup)
{
    struct store_inventory backups = {0};
    enum status status = backups_of(store, call, backup->cluster_id, &backups);
    size_t seen = 0;

    for (size_t i = 0; i < backups.count && status == STATUS_OK; i++) {
        struct store_key key;

        if (store_name_parse(string_of(backups.items[i].name.text), &key) &&
            key.epoch == tier_history(backup->image) && ++seen > STORE_BACKUPS_KEPT) {
            status = store_remove(store, call, backups.items[i].name.text);
        }
    }
    store_inventory_deinit(&backups);
    return status;
}

enum status store_backup_save(struct store *store, struct store_call *call, const struct backup *backup,
                              uint64_t random)
{
    const struct store_key key = {.location = {.cluster = backup->cluster_id},
                                  .kind = STORE_KIND_METADATA,
                                  .epoch = tier_history(backup->image),
                                  .number = image_offset(backup->image) + tier_ownership_of(backup->image).backup_base,
                                  .random = random};
    struct buffer file = {0};
    struct buffer frame = {0};
    enum status status;

    backup_encode(backup, &file);
    if (file.size > BACKUP_BYTES_MAX) {
        status = store_fail(call, STATUS_TOO_LARGE, "the metadata is larger than 1 GiB");
    } else {
        envelope_write(&frame, ENVELOPE_METADATA, buffer_bytes(&file));
        status = store_put_bytes(store, call, store_name_format(&key).text, buffer_bytes(&frame));
    }
    buffer_deinit(&file);
    buffer_deinit(&frame);
    return status;
}

static void sources_add(struct buffer *sources, const struct store_inventory *backups)
{
    struct backup_source source = {0};

    for (size_t i = 0; i < backups->count; i++) {
        struct store_key key;

        if (!store_name_parse(string_of(backups->items[i].name.text), &key)) {
            continue;
        }
        if (source.count > 0 && source.history != key.epoch) {
            buffer_append(sources, &source, sizeof(source));
            source.count = 0;
        }
        source.cluster_id = key.location.cluster;
        source.history = key.epoch;
        if (source.count < STORE_BACKUPS_KEPT) {
            source.newest[source.count++] = backups->items[i].name;
        }
    }
    if (source.count > 0) {
        buffer_append(sources, &source, sizeof(source));
    }
}

enum status store_backup_list(struct store *store, struct store_call *call, struct buffer *sources)
{
    struct store_inventory clusters = {0};
    struct store_inventory backups = {0};
    enum status status = store_inventory_load_folders(&clusters, store, call, "");

    buffer_clear(sources);
    for (size_t i = 0; i < clusters.count && status == STATUS_OK; i++) {
        const char *folder = clusters.items[i].name.text;
        struct uuid cluster_id;

        if (uuid_parse((struct string){folder, strlen(folder) - 1}, &cluster_id) == STATUS_OK) {
            status = backups_of(store, call, cluster_id, &backups);
            sources_add(sources, &backups);
        }
    }
    store_inventory_deinit(&backups);
    store_inventory_deinit(&clusters);
    return status;
}

static enum status backup_unpack(struct bytes frame, struct uuid cluster_id, struct backup *backup)
{
    struct bytes file;
    enum status status = envelope_read(frame, ENVELOPE_METADATA, &file);

    if (status != STATUS_OK) {
        return status;
    }
    if (backup_decode(file, backup) != STATUS_OK) {
        status = STATUS_UNSUPPORTED; /* the envelope is intact, so a later release has written this */
    } else if (!uuid_equal(backup->cluster_id, cluster_id)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        image_unref(backup->image);
        backup->image = NULL;
    }
    return status;
}

enum status store_backup_load(struct store *store, struct store_call *call, const struct backup_source *source,
                              struct backup *backup, size_t *skipped)
{
    enum status status = STATUS_NOT_FOUND;

    for (size_t i = 0; i < source->count && store_status_is_damage(status) && status != STATUS_UNSUPPORTED; i++) {
        const char *name = source->newest[i].text;
        struct buffer frame = {0};

        *skipped = i;
        status = store_get_whole(store, call, name, BACKUP_BYTES_MAX + ENVELOPE_OVERHEAD, &frame);
        if (status == STATUS_OK) {
            status = envelope_explain(call, name, backup_unpack(buffer_bytes(&frame), source->cluster_id, backup));
        }
        buffer_deinit(&frame);
    }
    return status;
}

/* Whether the copies under this id can still be undeleted or restored. The nodes erase them when that has ended. */
static bool copies_are_kept(const struct image *image, struct uuid topic_id)
{
    const struct uuid owner = tier_was_used(image, topic_id) ? topic_id : tier_successor(image, topic_id);
    struct tier_tombstone tombstone;

    return tier_tombstone_find(image, owner, &tombstone) ? !tombstone.erasing
                                                         : tier_kept_copies_expiry(image, owner) >= 0;
}

enum status store_backup_erase_cluster(struct store *store, struct store_call *call, const struct image *image,
                                       struct uuid cluster_id)
{
    struct store_inventory inventory = {0};
    char folder[2 * STORE_NAME_MAX];

    (void)snprintf(folder, sizeof(folder), "%scluster/", store_folder_of_cluster(cluster_id).text);
    enum status status = store_inventory_load(&inventory, store, call, folder);
    bool *kept = memory_alloc_zero(inventory.count, sizeof(*kept));

    for (size_t i = 0; i < inventory.count; i++) {
        struct store_key key;

        kept[i] = store_name_parse(string_of(inventory.items[i].name.text), &key) && key.location.copy &&
                  copies_are_kept(image, key.location.topic);
    }
    /* The backups sort last and go first, so nobody restores a cluster whose copies are half gone. */
    status = status == STATUS_OK ? store_inventory_erase(&inventory, store, call, kept) : status;
    memory_free(kept);
    store_inventory_deinit(&inventory);
    return status;
}
