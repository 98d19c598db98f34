/* Follows the size of a replica for the forecast of its disk. */
#ifndef REPLICA_REPLICA_GROWTH_H
#define REPLICA_REPLICA_GROWTH_H

#include "storage-node/replica/partition.h"

/* On the loop of an online partition: notes its size, and fills `growth`. False: its growth is not known yet. */
bool replica_growth_sample(struct partition *partition, struct log_growth *growth);

#endif
