/* The rebalance of a classic group: its state transitions, deadlines and responses. Internal to the classic group and
 * its migration; classic_group.h has the state diagram. */
#ifndef COORDINATOR_CLASSIC_REBALANCE_H
#define COORDINATOR_CLASSIC_REBALANCE_H

#include "storage-node/coordinator/group/classic/classic_members.h"

/* Registers a deadline: lowers group->next_ms to it, unless an earlier one is registered. */
void classic_group_due(struct classic_group *group, int64_t deadline_ms);
/* Restarts the member's session timeout at step->now_ms. */
void classic_member_renew_session(struct classic_group *group, struct classic_member *member,
                                  const struct group_step *step);
/* Call after a member joined, left or changed. Starts a rebalance, or completes the running one if it can. */
void classic_group_changed(struct classic_group *group, struct group_step *step);
/* Starts a rebalance: all members have to rejoin. */
void classic_group_prepare(struct classic_group *group, struct group_step *step);
/* Begins the next generation if all members have rejoined, none is pending and no initial delay is running. */
void classic_group_try_complete(struct classic_group *group, struct group_step *step);
/* Fails the member's waiting requests with `error` and removes it. Does not start a rebalance. */
void classic_group_expel(struct classic_group *group, struct classic_member *member, int16_t error,
                         struct group_step *step);
/* Requests a write of the group's metadata, numbered group->store. */
void classic_group_store(struct classic_group *group, struct group_step *step);
/* Completes all waiting SyncGroup requests, with the member's assignment or with `error`. */
void classic_group_respond_syncs(struct classic_group *group, int16_t error, struct group_step *step);

/* Returns 0 if the ids name a member; else UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if the instance id belongs to
 * another member. */
int16_t classic_group_check_member(const struct classic_group *group, struct string id, struct string instance_id);
/* join.c: completes the JoinGroup of each restarted static member that waits for write `store` or an earlier one. */
void classic_group_respond_successors(struct classic_group *group, uint64_t store, int16_t error,
                                      struct group_step *step);

/* responses.c: completes the member's waiting JoinGroup. An error response contains only the member id, and for
 * UNKNOWN_MEMBER_ID not even that. */
void classic_respond_join(struct classic_group *group, struct classic_member *member, int16_t error,
                          struct group_step *step);
/* Fills a JoinGroup response with the current generation. Only the leader gets the list of members. */
void classic_fill_join(const struct classic_group *group, const struct classic_member *member, struct group_wait *wait);
void classic_respond_sync(const struct classic_group *group, const struct classic_member *member, int16_t error,
                          struct group_wait *wait, struct group_step *step);
/* Responds with `error` to the member's waiting JoinGroup and SyncGroup, if it has any. */
void classic_member_fail_requests(struct classic_group *group, struct classic_member *member, int16_t error,
                                  struct group_step *step);

#endif
