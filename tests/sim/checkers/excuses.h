/* The only damage that a client may receive where disks do not rot. A block can be zeroed after the node has verified
 * its batches and before it sends them. That response brings the damaged page into the cache, where the node trusts it
 * for up to a minute (docs/damage.md). The ledger records the offsets of those batches, and excuses no others. */
#ifndef SIM_EXCUSES_H
#define SIM_EXCUSES_H

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/world/inode.h"

/* Records that a client has received for one partition. */
struct received_records {
    struct uuid topic_id;
    int32_t partition;
    int64_t offset;   /* the first that was requested or acquired; locates damage that has left no header to read */
    uint64_t sent_ns; /* when the request was sent; 0: damage of any age is excused */
    struct bytes batches;
};

/* Records the batches that the flaw of `segment` changes. The flaw is a block that was just zeroed under a read. */
void ledger_record_damage(struct ledger *ledger, struct uuid topic_id, int32_t partition,
                          const struct sim_inode *segment);
/* Whether a batch is damaged, and the first such batch is a recorded one. The client must then discard it and all later
 * ones. A truncated batch counts as damaged. */
bool ledger_excuses(const struct ledger *ledger, const struct received_records *received);
/* For `received` with one batch: whether its checksum is right. A wrong one fails the run, unless it is excused or the
 * disks rot. */
bool ledger_check_batch(const struct ledger *ledger, const struct received_records *received);

#endif
