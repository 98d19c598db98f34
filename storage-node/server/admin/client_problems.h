/* The problems (common/rpc/problems.h) of a shard whose partitions have leaders and enough in-sync replicas, and still
 * hold up clients or have lost their records. */
#ifndef ADMIN_CLIENT_PROBLEMS_H
#define ADMIN_CLIENT_PROBLEMS_H

struct problems;
struct shard;

/* Adds each kind of problem, with one example, unless `problems` has it from another shard. On the shard's loop. */
void client_problems_report(struct shard *shard, struct problems *problems);

#endif
