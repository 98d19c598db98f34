/* A cluster's object store in a seed with tiered storage: its settings, its faults and its checker. */
#ifndef SIM_BUCKET_H
#define SIM_BUCKET_H

#include "tests/sim/scene.h"
#include "tests/sim/tier/archive.h"

struct bucket {
    struct scene *scene;
    struct sim_store *store;
    struct archive *archive; /* from bucket_open on */
    int32_t backup_interval_ms;
    bool one_segment; /* local.retention.bytes leaves only the active segment */
    bool keeps_long;  /* remote.local.keep.ms outlasts the storm */
    bool awaits_erasure; /* bucket_settles waits for the eraser's second sweep, half a minute after its first */
    bool storming;
    bool kills;       /* the storm may kill a server in a call */
    bool scheduled;   /* the next change of the faults is */
};

/* Before the cluster is created: creates the store, and draws the servers' settings. `bucket` must be zeroed. */
void bucket_configure(struct bucket *bucket, struct scene *scene);
/* After the cluster is created. */
void bucket_open(struct bucket *bucket, struct ledger *ledger);
/* After the world is destroyed. */
void bucket_close(struct bucket *bucket);

/* From now on the store's faults change every few seconds. With `kills` somebody must restart the servers. */
void bucket_storm(struct bucket *bucket, bool kills);
/* Ends the faults and repairs the damaged objects. Late calls still take effect. */
void bucket_rest(struct bucket *bucket);

/* Advances the clocks that differ to the latest time that any has shown, and returns that. */
int64_t bucket_align_clocks(const struct bucket *bucket);

/* Without faults or writers, waits until
 *
 *     B1 every committed record of a tiered topic is uploaded, and its manifest has the partition's start offset
 *     B2 retention and local retention have been applied
 *     B3 the store has no object of a partition that no pointer leads to, and no tombstone outlives its time
 *
 * It begins with bucket_align_clocks. False: the world has failed. */
bool bucket_settles(struct bucket *bucket);

#endif
