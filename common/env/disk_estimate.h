/* What the completed writes of a log directory show about its disk: the latency, the rate and the saturation. The
 * scheduler, the rounds, the write-ahead log, the directory's health, `doctor` and the metrics all read it. No I/O.
 *
 * All loops share one estimate, without a lock. Concurrent updates may overwrite each other, which loses a sample. */
#ifndef ENV_DISK_ESTIMATE_H
#define ENV_DISK_ESTIMATE_H

#include "common/env/write_path.h"

#include <stdbool.h>
#include <stdint.h>

/* A disk is saturated from this `saturation_percent` on. */
#define DISK_SATURATED_PERCENT 70

/* Starts zeroed. Times are monotonic nanoseconds. */
struct disk_estimate {
    _Atomic uint64_t latency_ns;         /* of one small durable write on the free disk; 0: not measured yet */
    _Atomic uint64_t bytes_per_second;   /* the most that it has sustained, or what it delivers under a backlog */
    _Atomic uint32_t saturation_percent; /* of the last seconds, in which writes waited far longer than the latency */
    _Atomic uint64_t slow_until_ns;      /* until then: a recent durable write could have stalled a loop */
    _Atomic uint64_t queued_until_ns;    /* until then: a write has just waited far longer than the latency */
    struct write_path path;
    /* The remaining members are private. */
    _Atomic uint64_t backlog_ns;
    _Atomic uint64_t backlog_until_ns;
    /* The current period. */
    _Atomic uint64_t began_ns;
    _Atomic uint64_t bytes;
    _Atomic uint64_t longest_ns; /* of the operations that have written those */
    struct disk_busy_time {
        _Atomic uint64_t total_ns;
        _Atomic uint64_t counted_until_ns;
    } saturated, backlogged;
};

/* An operation that has waited for the disk. */
struct disk_sample {
    enum disk_sample_kind {
        DISK_SAMPLE_WAIT,    /* may have taken less than `writes` latencies */
        DISK_SAMPLE_DURABLE, /* has taken at least that */
        DISK_SAMPLE_FREE,    /* likewise, and was small and alone on the disk as far as the node knows */
        DISK_SAMPLE_BACKLOG, /* had more to write than the disk can have in flight */
    } kind;
    uint32_t writes; /* that it makes one after the other; at least 1 */
    uint64_t bytes;  /* that it has taken to the disk */
    uint64_t took_ns;
    uint64_t covers_ns; /* the time that it stands for, if that is more than `took_ns` */
    uint64_t backlog;   /* DISK_SAMPLE_BACKLOG: the bytes that its loop had to write when it began */
};

/* A sync of an appended file writes the data, the file system's journal, and the journal's commit record. */
#define DISK_SYNC_WRITES 3

/* Call when the operation has ended. Any thread may. */
void disk_estimate_note(struct disk_estimate *estimate, struct disk_sample sample, uint64_t now_ns);
/* How long the disk needs, at its present rate, for the bytes that acknowledgements wait for; 0: it has no backlog. */
uint64_t disk_estimate_backlog_ns(const struct disk_estimate *estimate, uint64_t now_ns);

#endif
