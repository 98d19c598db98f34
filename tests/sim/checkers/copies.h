/* Holds the logs of a partition's replicas against each other, as they lie on the simulated disks: nothing that the
 * product says of itself is asked, but for who is in sync, which the controllers know.
 *
 *     C1 batches of one leader epoch at one offset are the same bytes, on whichever disk
 *     C2 what is acknowledged is durable with every replica that is in sync, or may lead all the same (KIP-966): any of
 *        them may be the leader in the next moment. So whoever joins them, or leads, has all that was committed
 *     C3 what is committed is cut nowhere, as long as its replica is in sync
 *     C4 what is acknowledged is on as many disks as min.insync.replicas says
 *
 * A batch of a trimmed topic may be missing in front of the first segment of any replica. One of a compacted topic may
 * be missing where the log goes on behind it, and its records may differ. Of the internal topics and the topic of
 * transactions the ledger knows no acknowledgements: there the leader's high watermark says what is committed.
 *
 * A batch of a tiered topic may be missing once a committed pointer covers it.
 *
 * With ledger.cached, page caches stand for the disks, except for internal topics. A disk that was replaced is let off
 * until the controllers have learnt of it, and a replica from which damage has removed records until its repair. */
#ifndef SIM_COPIES_H
#define SIM_COPIES_H

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/cluster.h"

struct copies;

struct copies_counts {
    uint64_t checked;  /* committed batches held against the disks */
    uint64_t compared; /* copies of them */
    uint64_t leaders;  /* changes of leader that were seen */
    uint64_t joined;   /* replicas that became in sync */
};

/* Looks from now on until it is destroyed, and is told of acknowledgements by the ledger; borrows both. */
struct copies *copies_create(struct sim_world *world, struct cluster *cluster, struct ledger *ledger,
                             int16_t replicas_min);
/* `changed` is called when somebody else leads a partition or is in sync. */
void copies_tell(struct copies *copies, void (*changed)(void *context), void *context);
/* Nothing is checked from now on: the controllers no longer know who is in sync. */
void copies_stop(struct copies *copies);
/* After the world is destroyed. */
void copies_destroy(struct copies *copies);
const struct copies_counts *copies_counts_get(const struct copies *copies);
/* The disk of node `index` is another one. */
void copies_replaced(struct copies *copies, unsigned node);
/* Whether every partition would be whole without the disk of node `index`. */
bool copies_spare(struct copies *copies, unsigned node);
/* Every replica of every partition is in sync, and has all that is committed. As sim_run_until takes it. */
bool copies_whole(void *copies);
/* Narrates which are not. */
void copies_tell_lacking(struct copies *copies);

#endif
