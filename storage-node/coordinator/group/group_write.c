/* See group_write.h. */
#include "storage-node/coordinator/group/group_write.h"

#include "common/base/memory.h"
#include "common/env/agreed_time.h"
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
    struct list waits;     /* of struct group_wait: the requests that complete with the write */
    uint64_t store;        /* from group_store_classic: the number by which the classic group knows the write */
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
    list_init(&write->waits);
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

/* The group that a completed write is for; NULL if it was deleted or the coordinator has resigned. */
static struct group *write_group(const struct group_write *write)
{
    return write->groups->left ? NULL : group_table_find(&write->groups->table, write->group_id);
}

static void write_done(void *context, int16_t error)
{
    struct group_write *write = context;
    struct group *failed = error == ERROR_NONE ? NULL : write_group(write);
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

/* --- classic groups --- */

static void classic_stored(void *context, int16_t error)
{
    const struct group_write *write = context;
    struct group *group = write_group(write);
    struct group_step step;

    if (group != NULL) {
        group_step_begin(write->groups, &step);
        if (group->ops == &CLASSIC_GROUP_OPS) { /* it may have been converted while the write was in flight */
            classic_group_stored(group->state, write->store, error, &step);
        }
        group_step_end(write->groups, group, &step);
    }
}

void group_store_classic(struct group_coordinator *groups, struct group *group)
{
    struct group_write *write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
    const struct classic_group *classic = group->state;
    struct group_metadata_value value;
    struct arena arena;

    write->store = classic->store;
    arena_init(&arena, SIZE_MAX / 2);
    classic_group_record(classic, &arena, &value);
    group_write_classic(write, &value);
    group_write_commit(write, classic_stored, write);
    arena_deinit(&arena);
}

/* --- epoch-based groups --- */

static void respond_to_waits(void *context, int16_t error)
{
    struct group_write *write = context;
    struct group *group = write_group(write);

    if (group != NULL && group->storing == write) {
        group->storing = NULL;
    }
    LIST_EACH(link, &write->waits)
    {
        struct group_wait *wait = LIST_ENTRY(link, struct group_wait, link);

        if (error != ERROR_NONE && wait->error_code != NULL) {
            *wait->error_code = error;
        }
    }
    group_respond_later(write->groups->service, &write->waits);
}

void group_write_commit_and_respond(struct group_write *write, struct group *group, struct list *answered)
{
    list_move_all(&write->waits, answered);
    group->storing = write;
    group_write_commit(write, respond_to_waits, write);
}

void group_store_changes(struct group_coordinator *groups, struct group *group, struct list *answered)
{
    if (group->ops->is_dirty(group->state)) {
        struct record_writer record;
        struct group_write *write;

        group->membership_ms = env_latest_ms(groups->service->env);
        write = group_write_begin(groups, group, coordinator_write_begin(groups->coordinator));
        record_begin(&record, group->id, add_record, write);
        group->ops->write(group->state, &record);
        record_end(&record);
        group_write_commit_and_respond(write, group, answered);
    } else if (group->storing != NULL) {
        list_move_all(&group->storing->waits, answered);
    }
}
