/* The newest offset of each key, for compaction: sixteen bytes a key in a table of fixed size, whatever the keys'
 * length. Two hashes with 96 bits in all stand for a key, one of them under the process's secret, so that nobody can
 * choose keys that are taken for each other. */
#ifndef LOG_KEY_MAP_H
#define LOG_KEY_MAP_H

#include "common/base/bytes.h"

struct key_map;

/* For offsets from `base_offset` on, and less than 2^32 - 1 behind it. `size` bytes, at least room for one key. */
struct key_map *key_map_create(size_t size, int64_t base_offset);
void key_map_destroy(struct key_map *map); /* NULL is allowed */
/* Whether so many keys more, and this offset, may still be put. */
bool key_map_has_capacity(const struct key_map *map, size_t keys, int64_t offset);
/* There must be room. Offsets ascend. */
void key_map_put(struct key_map *map, struct bytes key, int64_t offset);
/* -1: the key was not put. */
int64_t key_map_find(const struct key_map *map, struct bytes key);

#endif
