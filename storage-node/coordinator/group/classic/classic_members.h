/* The members of a classic group, and the protocols that they have in common. For the files of the classic group. */
#ifndef COORDINATOR_CLASSIC_MEMBERS_H
#define COORDINATOR_CLASSIC_MEMBERS_H

#include "storage-node/coordinator/group/classic/classic_group.h"

/* NULL: there is none. Pending ones are found too. */
struct classic_member *classic_member_find(const struct classic_group *group, struct string id);
struct classic_member *classic_member_find_static(const struct classic_group *group, struct string instance_id);
/* Adds one that has an id and nothing else. */
struct classic_member *classic_member_add_pending(struct classic_group *group, struct string id);
/* Adds a member, or makes one of the pending member `pending`.  */
struct classic_member *classic_member_add(struct classic_group *group, struct classic_member *pending, struct string id,
                                          const struct join_group_request *request,
                                          const struct classic_client *client);
/* What the member says of itself now. */
void classic_member_update(struct classic_group *group, struct classic_member *member,
                           const struct join_group_request *request);
/* Another process has taken over a static member's place. */
void classic_member_rename(struct classic_group *group, struct classic_member *member, struct string id);
/* Takes out and frees a member or pending one that does not wait. The next member leads if this one did. */
void classic_member_remove(struct classic_group *group, struct classic_member *member);
void classic_member_set_assignment(struct bytes *assignment, struct bytes value);

/* Whether it lists the same protocols with the same metadata. */
bool classic_member_matches(const struct classic_member *member, const struct join_group_request *request);
/* What the member says for the protocol; empty if it does not know it. */
struct bytes classic_member_metadata(const struct classic_member *member, struct string protocol);
/* Whether all members would have a protocol in common with whoever sends `request`. */
bool classic_group_supports(const struct classic_group *group, const struct join_group_request *request);
/* The protocol that most members prefer of those that all know. There must be a member. */
struct string classic_group_choose_protocol(const struct classic_group *group);

#endif
