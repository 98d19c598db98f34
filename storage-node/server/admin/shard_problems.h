/* The checks for problems (common/rpc/problems.h) that read the state of one shard. */
#ifndef ADMIN_SHARD_PROBLEMS_H
#define ADMIN_SHARD_PROBLEMS_H

struct problems;
struct shard;

/* Call it on the shard's loop. A request passes one list through all shards; a scrape has a set for each. */
void shard_find_problems(struct shard *shard, struct problems *problems);

#endif
