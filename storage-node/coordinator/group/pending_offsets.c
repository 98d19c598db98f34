/* See pending_offsets.h. Records are kept in encoded form, to be replayed when their transaction commits. */
#include "storage-node/coordinator/group/pending_offsets.h"

#include "common/base/memory.h"
#include "common/wire/reader.h"
#include "storage-node/coordinator/group/group_table.h"
#include "storage-node/coordinator/runtime/names.h"

#define KEY_ARENA_MAX 65536

struct pending_group {
    struct string id;   /* stored in the structure's allocation; first, for has_name */
    struct list places; /* of struct pending_place; never empty */
};

/* A group, topic and partition that has pending offsets. */
struct pending_place {
    struct list link;    /* in its group's places */
    struct string group; /* borrowed from its struct pending_group */
    struct string topic; /* stored in the structure's allocation */
    int32_t partition;
    struct list records; /* of struct pending_record, by `same_place`; never empty */
};

struct pending_record {
    struct list link;
    struct list same_place;
    struct pending_place *place;
    int64_t offset;
    int64_t timestamp;
    size_t key_size;
    size_t value_size;
    uint8_t bytes[]; /* the key, then the value */
};

struct pending_producer {
    int64_t id;
    struct list records; /* of struct pending_record, in log order */
};

static bool producer_is(const void *value, const void *key)
{
    return ((const struct pending_producer *)value)->id == *(const int64_t *)key;
}

static bool place_is(const void *value, const void *key)
{
    const struct pending_place *place = value;
    const struct pending_place *wanted = key;

    return place->partition == wanted->partition && string_equal(place->topic, wanted->topic) &&
           string_equal(place->group, wanted->group);
}

static uint64_t place_hash(const struct pending_place *place)
{
    return name_hash(place->group) + 31 * name_hash(place->topic) +
           hash_u64((uint64_t)(uint32_t)place->partition);
}

void pending_offsets_init(struct pending_offsets *pending)
{
    map_init(&pending->producers);
    map_init(&pending->places);
    map_init(&pending->groups);
}

void pending_offsets_deinit(struct pending_offsets *pending)
{
    const struct pending_producer *producer;
    size_t at = 0;

    while ((producer = map_next(&pending->producers, &at)) != NULL) {
        pending_offsets_end(pending, producer->id, NULL, NULL);
        at = 0;
    }
    map_deinit(&pending->producers);
    map_deinit(&pending->places);
    map_deinit(&pending->groups);
}

static struct pending_group *group_make(struct pending_offsets *pending, struct string id)
{
    struct pending_group *group = name_map_find(&pending->groups, id);

    if (group == NULL) {
        group = memory_alloc(sizeof(*group) + id.size);
        group->id = (struct string){memcpy(group + 1, id.data, id.size), id.size};
        list_init(&group->places);
        map_insert(&pending->groups, name_hash(id), group);
    }
    return group;
}

static struct pending_place *place_make(struct pending_offsets *pending, const struct pending_place *wanted)
{
    const uint64_t hash = place_hash(wanted);
    struct pending_place *place = map_find(&pending->places, hash, place_is, wanted);
    struct pending_group *group;

    if (place != NULL) {
        return place;
    }
    group = group_make(pending, wanted->group);
    place = memory_alloc(sizeof(*place) + wanted->topic.size);
    place->group = group->id;
    place->topic = (struct string){memcpy(place + 1, wanted->topic.data, wanted->topic.size), wanted->topic.size};
    place->partition = wanted->partition;
    list_init(&place->records);
    list_append(&group->places, &place->link);
    map_insert(&pending->places, hash, place);
    return place;
}

/* Frees the record, and its place and group if it was their last. */
static void record_drop(struct pending_offsets *pending, struct pending_record *record)
{
    struct pending_place *place = record->place;
    struct pending_group *group;

    list_remove(&record->link);
    list_remove(&record->same_place);
    memory_free(record);
    if (!list_empty(&place->records)) {
        return;
    }
    group = name_map_find(&pending->groups, place->group);
    map_remove(&pending->places, place_hash(place), place);
    list_remove(&place->link);
    memory_free(place);
    if (list_empty(&group->places)) {
        map_remove(&pending->groups, name_hash(group->id), group);
        memory_free(group);
    }
}

static struct pending_producer *producer_make(struct pending_offsets *pending, int64_t id)
{
    struct pending_producer *producer = map_find(&pending->producers, hash_keyed(&id, sizeof(id)), producer_is, &id);

    if (producer == NULL) {
        producer = memory_alloc(sizeof(*producer));
        producer->id = id;
        list_init(&producer->records);
        map_insert(&pending->producers, hash_keyed(&id, sizeof(id)), producer);
    }
    return producer;
}

static void record_keep(struct pending_offsets *pending, int64_t producer_id, const struct record *from,
                        const struct pending_place *place)
{
    struct pending_record *record = memory_alloc(sizeof(*record) + from->key.size + from->value.size);

    record->place = place_make(pending, place);
    list_append(&record->place->records, &record->same_place);
    record->offset = from->offset;
    record->timestamp = from->timestamp;
    record->key_size = from->key.size;
    record->value_size = from->value.size;
    memcpy(record->bytes, from->key.data, from->key.size);
    memcpy(record->bytes + from->key.size, from->value.data, from->value.size);
    list_append(&producer_make(pending, producer_id)->records, &record->link);
}

/* Decodes an offset's key; the names are borrowed from the record. Returns false for any other record. */
static bool place_read(const struct record *record, struct pending_place *place)
{
    struct offset_commit_key key;
    struct reader reader;
    struct arena arena;
    int16_t kind;

    arena_init(&arena, KEY_ARENA_MAX);
    reader_init(&reader, record->key, &arena);
    kind = read_int16(&reader);
    offset_commit_key_read(&key, &reader, 0);
    arena_deinit(&arena);
    *place = (struct pending_place){.group = key.group, .topic = key.topic, .partition = key.partition};
    return reader_done(&reader) && (kind == GROUP_RECORD_OFFSET || kind == GROUP_RECORD_OFFSET_OLD);
}

void pending_offsets_add(struct pending_offsets *pending, int64_t producer_id, const struct record *record)
{
    struct pending_place place;

    if (record->value.data != NULL && place_read(record, &place)) {
        record_keep(pending, producer_id, record, &place);
    }
}

void pending_offsets_apply_tombstone(struct pending_offsets *pending, const struct record *record)
{
    const struct pending_place *place;
    struct pending_place wanted;

    if (pending->places.count == 0 || record->value.data != NULL || !place_read(record, &wanted)) {
        return;
    }
    while ((place = map_find(&pending->places, place_hash(&wanted), place_is, &wanted)) != NULL) {
        record_drop(pending, LIST_ENTRY(place->records.next, struct pending_record, same_place));
    }
}

void pending_offsets_end(struct pending_offsets *pending, int64_t producer_id,
                         void (*each)(void *context, const struct record *record), void *context)
{
    const uint64_t hash = hash_keyed(&producer_id, sizeof(producer_id));
    struct pending_producer *producer = map_find(&pending->producers, hash, producer_is, &producer_id);
    struct list *link;

    if (producer == NULL) {
        return;
    }
    while ((link = list_take_first(&producer->records)) != NULL) {
        struct pending_record *record = LIST_ENTRY(link, struct pending_record, link);

        if (each != NULL) {
            each(context, &(struct record){.offset = record->offset,
                                           .timestamp = record->timestamp,
                                           .key = bytes_of(record->bytes, record->key_size),
                                           .value = bytes_of(record->bytes + record->key_size, record->value_size)});
        }
        record_drop(pending, record);
    }
    map_remove(&pending->producers, hash, producer);
    memory_free(producer);
}

bool pending_offsets_has(const struct pending_offsets *pending, struct string group, struct string topic,
                         int32_t partition)
{
    const struct pending_place place = {.group = group, .topic = topic, .partition = partition};

    return pending->places.count > 0 && map_find(&pending->places, place_hash(&place), place_is, &place) != NULL;
}

bool pending_offsets_has_group(const struct pending_offsets *pending, struct string group)
{
    return name_map_find(&pending->groups, group) != NULL;
}

bool pending_offsets_each(const struct pending_offsets *pending, struct string group, size_t count_max,
                          void (*each)(void *context, struct string topic, int32_t partition), void *context)
{
    const struct pending_group *found = name_map_find(&pending->groups, group);
    size_t count = 0;

    if (found == NULL) {
        return true;
    }
    LIST_EACH(link, &found->places)
    {
        const struct pending_place *place = LIST_ENTRY(link, struct pending_place, link);

        if (count++ == count_max) {
            return false;
        }
        each(context, place->topic, place->partition);
    }
    return true;
}
