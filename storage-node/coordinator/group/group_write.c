/* See group_write.h. */
#include "storage-node/coordinator/group/group_write.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* One allocation, which group_table.c frees without knowing its type. */
struct tombstone {
    size_t size;
    uint8_t key[];
};

struct group_write {
    struct group_coordinator *groups;
    struct string group_id; /* owned */
    struct coordinator_write *batch;
    struct map tombstones; /* of struct tombstone: those in the batch */
    void (*done)(void *context, int16_t error);
    void *context;
};

static bool tombstone_has_key(const void *value, const void *key)
{
    const struct tombstone *tombstone = value;
    const struct bytes *wanted = key;

    return tombstone->size == wanted->size && memcmp(tombstone->key, wanted->data, wanted->size) == 0;
}

/* Adds the key unless the set has it: a write that fails repeatedly must not make the set grow. */
static void tombstones_add(struct map *tombstones, struct bytes key)
{
    const uint64_t hash = hash_keyed(key.data, key.size);

    if (map_find(tombstones, hash, tombstone_has_key, &key) == NULL) {
        struct tombstone *tombstone = memory_alloc(sizeof(*tombstone) + key.size);

        tombstone->size = key.size;
        memcpy(tombstone->key, key.data, key.size);
        map_insert(tombstones, hash, tombstone);
    }
}

static void mark_dirty(struct group *group)
{
    if (group->ops->mark_dirty != NULL) {
        group->ops->mark_dirty(group->state);
    }
}

struct group_write *group_write_begin(struct group_coordinator *groups, struct group *group,
                                      struct coordinator_write *batch)
{
    struct group_write *write = memory_alloc(sizeof(*write));
    const struct tombstone *tombstone;
    size_t at = 0;

    *write = (struct group_write){
        .groups = groups, .group_id = own_string(group->id), .batch = batch, .tombstones = group->owed_tombstones};
    map_init(&group->owed_tombstones);
    while ((tombstone = map_next(&write->tombstones, &at)) != NULL) {
        coordinator_write_add(batch, bytes_of(tombstone->key, tombstone->size), BYTES_NULL);
    }
    if (write->tombstones.count > 0) {
        mark_dirty(group);
    }
    return write;
}

static void add_record(void *context, struct bytes key, struct bytes value)
{
    struct group_write *write = context;

    if (value.data == NULL) {
        tombstones_add(&write->tombstones, key);
    }
    coordinator_write_add(write->batch, key, value);
}

void group_write_classic(struct group_write *write, const struct group_metadata_value *metadata)
{
    struct writer key;
    struct writer value;

    writer_init(&key);
    writer_init(&value);
    group_record_of_metadata(write->group_id, metadata, &key, &value);
    add_record(write, buffer_bytes(&key.buffer), buffer_bytes(&value.buffer));
    writer_deinit(&key);
    writer_deinit(&value);
}

void group_write_changes(struct group_write *write, struct group *group)
{
    struct record_writer record;

    record_begin(&record, group->id, add_record, write);
    group->ops->write(group->state, &record);
    record_end(&record);
}

void group_write_erase(struct group_write *write, const struct group *group)
{
    struct record_writer record;

    record_begin(&record, group->id, add_record, write);
    if (group->ops->erase != NULL) {
        group->ops->erase(group->state, &record);
    }
    record_tombstone(&record, group->ops->group_record, STRING_NULL);
    record_end(&record);
}

static void write_done(void *context, int16_t error)
{
    struct group_write *write = context;
    struct group *failed =
        error == ERROR_NONE || write->groups->left ? NULL : group_table_find(&write->groups->table, write->group_id);
    struct tombstone *tombstone;
    size_t at = 0;

    while ((tombstone = map_next(&write->tombstones, &at)) != NULL) {
        if (failed != NULL) {
            tombstones_add(&failed->owed_tombstones, bytes_of(tombstone->key, tombstone->size));
        }
        memory_free(tombstone);
    }
    if (failed != NULL) {
        mark_dirty(failed);
    }
    if (write->done != NULL) {
        write->done(write->context, error);
    }
    map_deinit(&write->tombstones);
    free_string(write->group_id);
    memory_free(write);
}

void group_write_commit(struct group_write *write, void (*done)(void *context, int16_t error), void *context)
{
    write->done = done;
    write->context = context;
    coordinator_write_commit(write->batch, write_done, write);
}
