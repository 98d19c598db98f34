/* Several partition logs in two log directories with a write-ahead log each, started and stopped as a node does it. A
 * model knows what each partition must and may contain. A step whose disk call fails leaves the model valid. */
#ifndef TESTS_UNIT_LOG_WAL_WORLD_H
#define TESTS_UNIT_LOG_WAL_WORLD_H

#include "storage-node/log/recovery/wal_replay.h"
#include "storage-node/log/wal/shared_wal.h"
#include "tests/unit/log/world.h"

#define WAL_DIRECTORIES 2
#define WAL_LOOPS_MAX 4
#define WAL_PARTITIONS_MAX 50
#define WAL_OFFSETS_MAX 256
/* Of all partitions. It has a scheduler only if the test adds one. */
#define WAL_LOG_DRIVE (WAL_DIRECTORIES + 1)
#define WAL_FILE_PREFIX ".millrace_wal."
#define WAL_PERMIT_PREFIX ".millrace_replay."

struct model_record {
    uint32_t checksum; /* of the batch, which holds only this record and is unlike any other */
    enum { RECORD_PRESENT, RECORD_COMPACTED, RECORD_DURABLY_COMPACTED } state;
};

struct wal_partition {
    struct partition_log *log; /* NULL: it is closed until the next start */
    struct log_config config;
    int32_t index;
    uint8_t incarnation; /* of the topic */
    unsigned directory;
    bool moving; /* the other directory wins, if it has the partition */
    struct log_sync sync;
    bool waits; /* for `sync` */
    uint64_t checkpoints;
    int64_t recovery_point;
    int64_t start_max; /* the log start may have advanced to here */
    int64_t acked;
    int64_t end; /* of `records` */
    struct model_record records[WAL_OFFSETS_MAX];
};

struct wal_world {
    struct world *world;
    struct shared_wal *wals[WAL_LOOPS_MAX * WAL_DIRECTORIES]; /* those of the first loop come first */
    /* For the next start; 1 at first. The partitions are assigned to them in turn. All use the same env. */
    size_t loops;
    struct shared_wal_counts counts;
    struct wal_replay_result replayed; /* the sums of the last start */
    uint64_t file_bytes;               /* for the next start */
    unsigned failures;                 /* that the write-ahead logs have reported */
    unsigned foreign_errors;           /* likewise */
    bool kept;                         /* a start has completed since the last power failure */
    bool clean;                        /* the last stop was */
    int64_t appends;
    struct list worked; /* of struct env_job, whose `done` is still to run */
    size_t count;
    struct wal_partition partitions[WAL_PARTITIONS_MAX];
};

extern const char *const WAL_DIRECTORY_PATHS[WAL_DIRECTORIES];

/* All partitions begin in the first directory. Nothing runs until wal_world_start. */
struct wal_world *wal_world_create(size_t count, uint32_t segment_bytes);
void wal_world_destroy(struct wal_world *node);
/* Replays the write-ahead logs, opens all partitions and checks them. False: the disk has failed. */
bool wal_world_start(struct wal_world *node);
void wal_world_crash(struct wal_world *node, enum memory_crash how);
/* A clean shutdown, unless the disk fails. */
void wal_world_stop(struct wal_world *node);

/* Ends the turn, and runs a message between loops, or the work or the completion of a job, which `choice` selects. */
void wal_world_step(struct wal_world *node, uint64_t choice);
/* Runs all jobs. */
void wal_world_work(struct wal_world *node);
/* Moves both clocks, fires timers, and maintains all logs. */
void wal_world_wait(struct wal_world *node, int64_t ms);
/* The number of files in `directory` whose names begin with `prefix`. `last`, unless NULL, gets the path of one. */
size_t wal_world_files(struct wal_world *node, const char *directory, const char *prefix, char *last);

/* These do nothing to a partition that is closed or offline. */

/* Writes one record and asks for its durability. */
void wal_append(struct wal_world *node, struct wal_partition *partition, size_t value_size);
void wal_checkpoint_recovery_point(struct wal_partition *partition);
void wal_truncate(struct wal_world *node, struct wal_partition *partition, int64_t offset);
void wal_compact(struct wal_world *node, struct wal_partition *partition);
/* Deletes the topic and creates another with its name. */
void wal_recreate(struct wal_world *node, struct wal_partition *partition);
/* Moves the partition to the other log directory. With `target_full`, the move fails for lack of space there. */
void wal_move(struct wal_world *node, struct wal_partition *partition, bool target_full);

#endif
