/* A cluster of one node that mirrors a topic after a loss, an undelete or a restore. A consumer of the source learns of
 * aborted transactions from the footers. A mirror has only the markers, which a server may have written by itself. */
#ifndef SIM_LATE_MIRROR_H
#define SIM_LATE_MIRROR_H

#include "common/batch/record.h"
#include "tests/sim/clients/caller.h"

/* Zero it, and set the first five fields. */
struct late_mirror {
    struct sim_world *world;
    const struct cluster *source;
    const char *topic;
    /* Called for each record of a transaction, with the outcome that the mirror's log gives it. */
    void (*visit)(void *context, const struct record *record, bool committed);
    void *context;

    /* Private. */
    struct scene site;
    struct caller caller;
    struct buffer markers;
};

/* Once, while the source has no faults and no writers. Runs the world until the mirror has all records and no open
 * transaction, visits them, and kills the mirror. False: the world has failed. */
bool late_mirror_read(struct late_mirror *mirror);
/* After the world is destroyed. */
void late_mirror_deinit(struct late_mirror *mirror);

#endif
