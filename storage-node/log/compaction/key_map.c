/* A hash table with linear probing, which always has a free slot. */
#include "storage-node/log/compaction/key_map.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"

struct key_slot {
    uint64_t keyed;
    uint32_t plain;
    uint32_t offset; /* relative to the base offset, plus one; 0: the slot is free */
};

struct key_map {
    int64_t base_offset;
    size_t count;
    size_t slots;
    struct key_slot table[];
};

struct key_map *key_map_create(size_t size, int64_t base_offset, int64_t end_offset)
{
    const size_t allowed = size / sizeof(struct key_slot) > 2 ? size / sizeof(struct key_slot) : 2;
    const uint64_t needed = end_offset > base_offset ? 2 * (uint64_t)(end_offset - base_offset) : 2;
    const size_t slots = needed < allowed ? (size_t)needed : allowed;
    struct key_map *map = memory_alloc_zero(1, sizeof(*map) + slots * sizeof(map->table[0]));

    map->base_offset = base_offset;
    map->slots = slots;
    return map;
}

void key_map_destroy(struct key_map *map)
{
    memory_free(map);
}

bool key_map_has_capacity(const struct key_map *map, size_t keys, int64_t offset)
{
    /* A quarter of the slots stays free, because probe sequences get long in a fuller table. */
    const size_t most = map->slots - (map->slots + 3) / 4;

    return keys <= most - map->count && offset - map->base_offset < (int64_t)UINT32_MAX;
}

/* The index of the key's slot, or of the free slot for it. Stores the key's hashes in *wanted. */
static size_t key_map_slot(const struct key_map *map, struct bytes key, struct key_slot *wanted)
{
    size_t at;

    wanted->keyed = hash_keyed(key.data, key.size);
    wanted->plain = (uint32_t)hash_bytes(key.data, key.size);
    at = (size_t)(wanted->keyed % map->slots);
    while (map->table[at].offset != 0 &&
           (map->table[at].keyed != wanted->keyed || map->table[at].plain != wanted->plain)) {
        at = at + 1 < map->slots ? at + 1 : 0;
    }
    return at;
}

void key_map_put(struct key_map *map, struct bytes key, int64_t offset)
{
    struct key_slot wanted;
    const size_t at = key_map_slot(map, key, &wanted);

    ASSERT(offset >= map->base_offset);
    ASSERT(map->count < map->slots - 1);
    map->count += map->table[at].offset == 0;
    wanted.offset = (uint32_t)(offset - map->base_offset) + 1;
    map->table[at] = wanted;
}

int64_t key_map_find(const struct key_map *map, struct bytes key)
{
    struct key_slot wanted;
    const size_t at = key_map_slot(map, key, &wanted);

    return map->table[at].offset != 0 ? map->base_offset + map->table[at].offset - 1 : -1;
}
