/* A log of RECORDS batches in small segments, and the steps that the tests of damage share. */
#ifndef TESTS_UNIT_LOG_DAMAGE_WORLD_H
#define TESTS_UNIT_LOG_DAMAGE_WORLD_H

#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"
#include "tests/unit/log/world.h"

#define RECORDS 15
#define SEGMENT_RECORDS 4
#define EPOCH 5

enum stop { STOP_NONE, STOP_CLEAN, STOP_KILL, STOP_POWER, STOP_COUNT };

const char *part_path(int64_t base_offset, enum segment_part part);
struct buffer *part_bytes(struct world *world, int64_t base_offset, enum segment_part part);
void remove_part(struct world *world, int64_t base_offset, enum segment_part part);
void begin(struct world *world);
void stop(struct world *world, enum stop how);
void start_as_leader(struct world *world, enum stop how);
void fill_and_stop(struct world *world, enum stop how);
/* Whether the record can be read. All batches that come with it must be those that were written. */
bool is_readable(struct world *world, int64_t offset);
void expect_damage(struct world *world, int64_t from, int64_t to);
/* Does what a follower does once its leader has an intact copy. */
void repair(struct world *world);
void scrub(struct world *world, uint32_t step_bytes);
void flip(struct world *world, int64_t offset, size_t bit);

#endif
