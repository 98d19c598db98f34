/* Derives the state of one log directory from periodic samples (decision 96). No I/O.
 *
 *     RECOVERING --quick probes and free space, for the hold--> HEALTHY
 *     any state  --trouble--> SLOW, FULL or HUNG --the trouble ends--> RECOVERING
 *
 * A probe overwrites one block and syncs it, so its duration is comparable between disks whatever else they write. It
 * passes the node's own queue, so the time that the disk needs for the commits there counts like a probe's duration.
 * Only a part of a disk may hang, so a loop whose syncs of records have stopped ending counts too.
 * Time is counted in samples, so a pause of the whole process does not look like a disk that hangs. */
#ifndef CLUSTER_DIRECTORY_HEALTH_H
#define CLUSTER_DIRECTORY_HEALTH_H

#include "common/env/disk.h"
#include "common/metadata/directory_states.h"

#define DIRECTORY_SAMPLE_MS 500

/* Totals of all loops since the node started. */
struct directory_activity {
    uint64_t written;  /* bytes */
    uint64_t syncs;    /* that have completed */
    uint64_t refusals; /* writes that have failed for lack of space */
    uint64_t awaited_ns; /* no total: the earliest of the loops' in struct disk_load; 0: none waits */
    uint64_t backlog_ns; /* no total: disk_estimate_backlog_ns */
};

struct directory_health {
    enum directory_state state;
    int64_t latency_us;         /* of recent probes, or the age of the one in flight if that is more */
    int64_t written_per_second; /* over about half a minute */
    bool low_on_space;          /* too little is free for RECOVERING to end */
    int64_t idle_ms;            /* since the last write */
    /* The remaining members are private. */
    bool probing;
    struct directory_activity seen;
    struct disk_space space; /* total 0: unknown */
    int64_t probe_us;        /* of the last probe; -1: none yet */
    int64_t mean_us;
    int64_t probe_age_ms; /* since the last probe began */
    int64_t stuck_ms;     /* for which a probe has been in flight and no sync has completed */
    int64_t awaited_ms;   /* for which none of one loop's syncs has ended */
    int64_t slow_ms;      /* grows with slow probes, and shrinks faster with quick ones */
    int64_t refusing_ms;  /* left until the last refusal stops counting */
    int64_t working_ms;   /* of quick probes with free space, since the last trouble */
    int64_t hold_ms;      /* the `working_ms` that ends RECOVERING */
};

/* Begins with RECOVERING and no hold, so that a restart alone does not clear what the controllers have recorded. */
void directory_health_init(struct directory_health *health);
/* Call every DIRECTORY_SAMPLE_MS. True: start a probe now. */
bool directory_health_sample(struct directory_health *health, struct directory_activity activity);
/* The probe has ended, with or without an error. `space` is zeroed if it could not be measured. */
void directory_health_probed(struct directory_health *health, int64_t took_us, struct disk_space space);

#endif
