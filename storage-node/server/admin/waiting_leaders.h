/* Explains to `millrace status` which partitions this node leads without serving them (partition_awaits_tail). */
#ifndef ADMIN_WAITING_LEADERS_H
#define ADMIN_WAITING_LEADERS_H

#include "common/rpc/problems.h"

struct replica_set;

/* Adds the problem leader_waits if any partition of the set waits. Call it on the set's loop. */
void waiting_leaders_report(const struct replica_set *set, struct problems *problems);

#endif
