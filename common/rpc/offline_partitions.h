/* Explains to `millrace status` why partitions have no leader, and what gives them one. */
#ifndef RPC_OFFLINE_PARTITIONS_H
#define RPC_OFFLINE_PARTITIONS_H

#include "common/rpc/problems.h"

/* Adds the problem partition_offline once for each cause and node that partitions wait for. Partitions that wait for a
 * restore are left to restore_waits. Visits the partitions only if some have no leader. */
void problems_add_offline_partitions(struct problems *problems, const struct image *image);

#endif
