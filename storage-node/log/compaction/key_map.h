/* Compaction's map from each key to its newest offset: a table of fixed size with 16 bytes per key, whatever the key's
 * length. A key is represented by two hashes of 96 bits in total. One is keyed with the process's secret, so that a
 * client cannot construct keys that collide. */
#ifndef LOG_KEY_MAP_H
#define LOG_KEY_MAP_H

#include "common/base/bytes.h"

struct key_map;

/* Creates a map with capacity for a key at each offset before `end_offset`, as far as `size` bytes allow, and for at
 * least one. Its offsets must be at least `base_offset`, and less than 2^32 - 1 above it. */
struct key_map *key_map_create(size_t size, int64_t base_offset, int64_t end_offset);
void key_map_destroy(struct key_map *map); /* NULL is allowed */
/* Whether `keys` more keys fit, and `offset` is within the map's range. */
bool key_map_has_capacity(const struct key_map *map, size_t keys, int64_t offset);
/* Requires key_map_has_capacity. Offsets must be put in ascending order. */
void key_map_put(struct key_map *map, struct bytes key, int64_t offset);
/* The newest offset of the key; -1 if it is not in the map. */
int64_t key_map_find(const struct key_map *map, struct bytes key);

#endif
