/* What the active controller knows about disk space besides the nodes' reports: the size of each partition, and the
 * replicas that reassignments are adding, whoever started them. It belongs to the loop, costs time in proportion to
 * the changes of the image and the moves in progress, and does no I/O. A zeroed struct space_ledger is empty. */
#ifndef BALANCER_SPACE_H
#define BALANCER_SPACE_H

#include "common/balance/capacity.h"
#include "common/base/map.h"
#include "common/metadata/topic_partition.h"
#include "controller/balancer/roster.h"

struct space_ledger {
    struct image *image; /* a reference to the one that was followed last; NULL: none */
    struct map topics;   /* their partitions' sizes */
    struct map copies;
    bool changed; /* a partition has changed since the owner last cleared this */
};

void space_ledger_deinit(struct space_ledger *ledger);
/* Notes the reassignments that have started and ended up to `image`. */
void space_ledger_follow(struct space_ledger *ledger, const struct image *image, const struct roster *roster);
/* Notes the size that a partition's leader has reported. Ignores a partition that `image` lacks. */
void space_ledger_set_size(struct space_ledger *ledger, const struct image *image, struct topic_partition partition,
                           int64_t size);
/* In bytes; -1: no leader has reported it. */
int64_t space_ledger_size(const struct space_ledger *ledger, struct topic_partition partition);
/* Follows `image`, and adds to the empty `capacity` the active nodes that have measured their log directories, with
 * the bytes that are still to be copied there. */
void space_ledger_fill(struct space_ledger *ledger, const struct image *image, const struct roster *roster,
                       struct capacity *capacity);

#endif
