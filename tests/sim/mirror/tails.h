/* What becomes of the committed records that a reversal discards.
 *
 *     M26 they are still in a log, a listed backup has them, a node has set them aside, or they have expired
 *
 * The last such batch of each partition stands for all. */
#ifndef SIM_TAILS_H
#define SIM_TAILS_H

#include "common/metadata/topic_partition.h"
#include "common/mirror/mirror.h"
#include "tests/sim/mirror/pair.h"

#define TAILS_MAX 64

/* Zeroed at first. */
struct tails {
    struct tail {
        struct topic_partition partition;
        int64_t base_offset;
        int32_t leader_epoch;
    } noted[TAILS_MAX];
    size_t count;
};

/* Call before the reversal of a topic at the pair's mirror site. Does not run the world. */
void tails_note(struct tails *tails, const struct pair *pair, const struct mirror_task_result_topics *topic);
/* Checks M26 for the noted batches, at any time before that site's disks are replaced. Does not run the world. */
void tails_check(const struct tails *tails, const struct pair *pair);

#endif
