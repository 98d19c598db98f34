/* Chooses the whole copy of each partition of an undeleted or restored topic. The controller does that once for all
 * replicas, which must download the same bytes. */
#ifndef CONTROLLER_STORE_COPY_LOOKUP_H
#define CONTROLLER_STORE_COPY_LOOKUP_H

#include "common/store/task.h"
#include "controller/state/decision.h"

/* The caller zeroes it and sets the first group of fields. */
struct copy_lookup {
    struct env *env;
    struct store *store;
    struct image *image; /* an owned reference */
    struct uuid cluster_id;
    bool fences;      /* the cluster may write to its folder */
    uint32_t workers; /* how many partitions are looked up at a time; at least 1 */
    /* Called once, never inside a call, with a failure if any partition has failed. `problem` then explains it. */
    void (*done)(struct copy_lookup *lookup, enum status status);

    char problem[STORE_PROBLEM_MAX];
    uint32_t running; /* partitions; 0 before the start, and from `done` on */

    /* Private. */
    struct lookup_position {
        size_t topic;
        int32_t partition;
    } next;
    enum status failure;
    struct list tasks;
    struct buffer found;
};

/* Whether a partition waits for its copy to be chosen. */
bool copy_lookup_is_due(const struct image *image);
/* Looks up some of those partitions, of which there must be one. What it has found counts also after a failure. A
 * manifest that cannot be read fails its partition, because taking an older copy would lose records for good. */
void copy_lookup_start(struct copy_lookup *lookup);
/* Makes `done` come soon. Does nothing unless the lookup is running. */
void copy_lookup_cancel(struct copy_lookup *lookup);
/* Adds the records for what was found, as far as the partitions still wait for it. */
void copy_lookup_decide(const struct copy_lookup *lookup, const struct decision *decision);
void copy_lookup_deinit(struct copy_lookup *lookup);

#endif
