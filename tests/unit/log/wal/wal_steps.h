/* Steps that the tests of the write-ahead log share. */
#ifndef TESTS_UNIT_LOG_WAL_STEPS_H
#define TESTS_UNIT_LOG_WAL_STEPS_H

#include "tests/unit/log/wal_world.h"

#define DATA "/data"
#define PARTITION DATA "/events-0"
#define SEGMENT PARTITION "/00000000000000000000.log"
#define SMALL 100
#define CHECKPOINT_MS 30001

/* Appends a record to each partition in one turn, and waits for all of them to be acknowledged. */
static inline void append_to_all(struct wal_world *node, size_t value_size)
{
    for (size_t i = 0; i < node->count; i++) {
        wal_append(node, &node->partitions[i], value_size);
    }
    wal_world_work(node);
    for (size_t i = 0; i < node->count; i++) {
        assert_int_equal(node->partitions[i].acked, node->partitions[i].end);
    }
}

static inline void append_rounds(struct wal_world *node, int rounds)
{
    for (int i = 0; i < rounds; i++) {
        append_to_all(node, SMALL);
    }
}

/* Each partition has synced one record itself, and with it its permit. */
static inline struct wal_world *start(size_t count, uint32_t segment_bytes, uint64_t file_bytes)
{
    struct wal_world *node = wal_world_create(count, segment_bytes);

    node->file_bytes = file_bytes;
    assert_true(wal_world_start(node));
    append_rounds(node, 1);
    assert_int_equal(node->counts.entries, 0);
    return node;
}

static inline struct wal_world *start_one(void)
{
    return start(1, 1 << 20, 1 << 20);
}

static inline void cut_power(struct wal_world *node)
{
    wal_world_crash(node, MEMORY_CRASH_LOSES);
    node->world->faults.fail_at = 0;
    assert_true(wal_world_start(node));
}

static inline void finish(struct wal_world *node)
{
    cut_power(node);
    assert_false(node->replayed.damaged);
    wal_world_destroy(node);
}

static inline void pass_time(struct wal_world *node, int64_t ms)
{
    wal_world_wait(node, ms);
    wal_world_work(node);
}

static inline void wait_for_checkpoint(struct wal_world *node)
{
    pass_time(node, CHECKPOINT_MS);
}

static inline size_t wal_files(struct wal_world *node)
{
    return wal_world_files(node, DATA, WAL_FILE_PREFIX, NULL);
}

static inline size_t permits(struct wal_world *node)
{
    return wal_world_files(node, PARTITION, WAL_PERMIT_PREFIX, NULL);
}

static inline struct buffer *only_wal_file(struct wal_world *node)
{
    char path[DISK_PATH_MAX];

    assert_int_equal(wal_world_files(node, DATA, WAL_FILE_PREFIX, path), 1);
    return memory_disk_contents(&node->world->memory, path);
}

static inline void fail_call(struct wal_world *node, uint64_t from_now, enum status status)
{
    node->world->faults.fail_at = node->world->faults.calls + from_now;
    node->world->faults.fail_with = status;
}

#endif
