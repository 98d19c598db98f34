/* What a node reports about damage, repairs and the scrub in DescribeCluster: the field `integrity`, and problems for
 * `millrace status`. Every request asks the shards, so no response is older than what one of them knows. */
#ifndef SCRUB_DAMAGE_REPORT_H
#define SCRUB_DAMAGE_REPORT_H

#include "common/metadata/topic_name.h"
#include "storage-node/replica/set/replica_repair.h"

#define REPAIR_STATE_COUNT (REPAIR_LOST + 1)
/* For each state, a node names this many replicas and counts the rest. */
#define DAMAGE_NAMED_MAX 4

struct problems;
struct rpc_request;
struct shard;

struct damaged_replica {
    char topic[TOPIC_NAME_MAX + 1];
    int32_t partition;
    const char *directory; /* the log directory; borrowed */
    bool leaderless;
    bool can_trim;
    struct log_damage damage;
};

/* The replicas in one repair_state. All zero: none. */
struct damage_list {
    struct damaged_replica first[DAMAGE_NAMED_MAX]; /* by topic and partition */
    int32_t count;                                  /* of all */
};

void damage_list_add(struct damage_list *list, const struct damaged_replica *replica);
/* Adds at most two problems: the first replica in full, and a summary of the others. */
void damage_list_report(const struct damage_list *list, enum repair_state state, struct problems *problems);

/* Call on the first shard, for a DescribeCluster request. Starts a pass if the request asks for that, visits all
 * shards, and completes the request. */
void damage_report_complete(struct rpc_request *request);
/* For a scrape, on the shard's loop: the shard's part of the same problems. */
void damage_note_problems(struct shard *shard, struct problems *problems);

#endif
