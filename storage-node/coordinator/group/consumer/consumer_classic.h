/* Members of a consumer group that use the classic protocol; a group has both kinds during a migration. They send
 * JoinGroup and SyncGroup as usual, but each on its own: there is no leader, the coordinator assigns the partitions,
 * and a member's generation is its member epoch. Internal to the consumer group and the coordinator. */
#ifndef COORDINATOR_CONSUMER_CLASSIC_H
#define COORDINATOR_CONSUMER_CLASSIC_H

#include "storage-node/coordinator/group/consumer/consumer_members.h"

/* Operations of struct group_ops; `state` is a struct consumer_group. `wait` is always added to step->answered. */
void consumer_group_join_classic(void *state, const struct join_group_request *request,
                                 const struct group_client *client, struct group_wait *wait, struct group_step *step);
void consumer_group_sync_classic(void *state, const struct sync_group_request *request, struct group_wait *wait,
                                 struct group_step *step);
int16_t consumer_group_heartbeat_classic(void *state, const struct heartbeat_request *request,
                                         const struct group_step *step);
void consumer_group_leave_classic(void *state, const struct leave_group_request *request,
                                  struct leave_group_response *response, struct arena *arena, struct group_step *step);

/* Fills a new consumer group from `classic`, which is not changed; each member keeps its partitions. Returns false if a
 * member's subscription or assignment cannot be converted, and the caller must then destroy `group`. */
bool consumer_group_from_classic(struct consumer_group *group, const struct classic_group *classic,
                                 const struct group_step *step);
/* Whether the group has members and all use the classic protocol. Only then may consumer_group_to_classic build the
 * record of the equivalent classic group, in `arena`. */
bool consumer_group_is_classic(const struct consumer_group *group);
void consumer_group_to_classic(const struct consumer_group *group, const struct group_step *step, struct arena *arena,
                               struct group_metadata_value *value);

#endif
