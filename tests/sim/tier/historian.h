/* A client that reads uploaded records of any tiered partition, and compares the responses with the archive:
 *
 *     H1 a fetch returns the uploaded batches, byte for byte and without leaving one out
 *     H2 an uploaded offset is never out of range, unless records were deleted, whatever the store does
 *     H3 ListOffsets finds the start, the uploaded end and the first record of a time; no local start is above the
 *        remote end
 *     H4 without faults, every uploaded offset from the start on can be read
 *
 * H1 to H3 also hold at a follower or a deposed leader whose metadata is stale, below its high watermark. */
#ifndef SIM_HISTORIAN_H
#define SIM_HISTORIAN_H

#include "tests/sim/clients/caller.h"
#include "tests/sim/tier/archive.h"

struct historian {
    struct caller caller;
    const struct archive *archive;
    bool resting;
    bool sweeping;
    size_t log_index; /* of the archive's log that it reads */
    int64_t offset;   /* next to read; -1: not chosen */
    int32_t stale_node; /* the id of a node whose metadata is being delayed; 0: none */
    /* Of the request in flight. */
    int64_t timestamp;
    bool remote; /* the replica's disk did not have the offset */
    bool stale;  /* its metadata lacked the last upload */
    uint64_t sweep_fetches; /* that have advanced, and have not yet extended the bound of the sweep */
};

void historian_add(struct historian *historian, struct scene *scene, const struct archive *archive);
/* H4. Runs the world; false if that has failed. */
bool historian_sweep(struct historian *historian);

#endif
