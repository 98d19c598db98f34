/* The agents of mirror links (docs/decisions/0062-following-a-source.md). An agent copies everything but records:
 * topics, settings, group offsets and ACLs. It also drives promotions.
 *
 * Agents run on a node's first shard. Every node watches each link's file, but only one works for a link: the leader of
 * the __consumer_offsets partition of the link's name or, without one, the unfenced node with the lowest id. Two may
 * overlap briefly, so every change names the state that it was built on.
 *
 *     agent.c                       which node works, and when; the link's status
 *     round.c                       runs a list of steps, each of which waits for its requests
 *     agent_rules.c                 the decisions: pure
 *     topic_sync.c                  topics, partitions, settings and epochs
 *     leftovers.c                   topics and records that exist only at the source
 *     group_reader.c, group_sync.c  group offsets, in both directions
 *     acl_sync.c                    ACLs
 *     promotion.c                   completes or cancels promotions
 *     requests.c                    the handlers of queries and tasks; check.c and plan_reverse.c are tasks */
#ifndef MIRROR_AGENT_H
#define MIRROR_AGENT_H

#include "common/mirror/mirror.h"
#include "storage-node/server/shard/shard.h"

/* The hooks of node/components.h, for any shard. `secret` is the node's, and is borrowed. */
void mirror_agents_create(struct shard *shard, const uint8_t *secret);
void mirror_agents_stop(struct shard *shard);
bool mirror_agents_idle(const struct shard *shard);
void mirror_agents_destroy(struct shard *shard);
void mirror_agents_on_image(struct shard *shard);

/* These two run on the first shard. The first fills the report's `link_status`; an empty `link` selects all. */
void mirror_agents_report(const struct mirror_agents *agents, struct string link, struct arena *arena,
                          struct mirror_report *report);
/* The link's unaccepted stranded records in the status of all nodes, which its agent asks for in each round, because
 * only the leaders know where the copies end. -1: unknown, or another node works for the link. */
int64_t mirror_agents_stranded(const struct mirror_agents *agents, struct string link);

#endif
