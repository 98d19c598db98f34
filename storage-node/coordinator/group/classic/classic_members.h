/* The members of a classic group and the protocols that they support. Internal to the classic group. These functions
 * only keep the group's indexes and counts; the caller decides whether to rebalance. Arguments are copied. */
#ifndef COORDINATOR_CLASSIC_MEMBERS_H
#define COORDINATOR_CLASSIC_MEMBERS_H

#include "storage-node/coordinator/group/classic/classic_group.h"

/* Also finds pending members. Returns NULL if there is no such member. */
struct classic_member *classic_member_find(const struct classic_group *group, struct string id);
struct classic_member *classic_member_find_static(const struct classic_group *group, struct string instance_id);
/* Adds a pending member, which has only an id. */
struct classic_member *classic_member_add_pending(struct classic_group *group, struct string id);
/* Adds a member, or promotes `pending` to one if it is not NULL. The first member becomes the leader. */
struct classic_member *classic_member_add(struct classic_group *group, struct classic_member *pending, struct string id,
                                          const struct join_group_request *request,
                                          const struct group_client *client);
/* Replaces the member's protocols and timeouts with those of the request. */
void classic_member_update(struct classic_group *group, struct classic_member *member,
                           const struct join_group_request *request);
/* Gives a static member the id of the new process that replaces it. */
void classic_member_rename(struct classic_group *group, struct classic_member *member, struct string id);
/* Removes and frees a member or pending member, which must have no waiting request. If it was the leader, the oldest
 * remaining member leads. */
void classic_member_remove(struct classic_group *group, struct classic_member *member);
void classic_member_set_assignment(struct bytes *assignment, struct bytes value);

/* Copies the protocols, with their names and metadata, into one allocation for memory_free. */
struct join_group_request_protocols *classic_protocols_copy(const struct join_group_request_protocols *protocols,
                                                            int32_t count);
/* Whether the request lists the member's protocols, in the same order and with the same metadata. */
bool classic_member_matches(const struct classic_member *member, const struct join_group_request *request);
/* The member's metadata for the protocol, borrowed; empty if it does not support the protocol. */
struct bytes classic_member_metadata(const struct classic_member *member, struct string protocol);
/* Whether the request has the group's protocol type and a protocol that all members support. An empty group accepts any
 * non-empty type and list. */
bool classic_group_supports(const struct classic_group *group, const struct join_group_request *request);
/* Selects, among the protocols that all members support, the one that most members prefer. The name is borrowed. The
 * group must have a member. */
struct string classic_group_choose_protocol(const struct classic_group *group);

#endif
