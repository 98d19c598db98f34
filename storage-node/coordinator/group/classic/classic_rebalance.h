/* How a classic group comes to its next generation. For the files of the classic group. */
#ifndef COORDINATOR_CLASSIC_REBALANCE_H
#define COORDINATOR_CLASSIC_REBALANCE_H

#include "storage-node/coordinator/group/classic/classic_members.h"

/* A moment by which something is due; nothing is forgotten that was due before. */
void classic_group_due(struct classic_group *group, int64_t deadline_ms);
/* The member was heard of: it has its session timeout from now on. */
void classic_member_renew_session(struct classic_group *group, struct classic_member *member,
                                  const struct group_step *step);
/* Somebody came, went or changed: members meet again, or the meeting that is under way may be complete. */
void classic_group_changed(struct classic_group *group, struct group_step *step);
/* Members meet again. */
void classic_group_prepare(struct classic_group *group, struct group_step *step);
/* The generation begins if all members have come. */
void classic_group_try_complete(struct classic_group *group, struct group_step *step);
/* Answers what the member waits with, if it does, and removes it. */
void classic_group_expel(struct classic_group *group, struct classic_member *member, int16_t error,
                         struct group_step *step);
/* The group's metadata are to be written down. */
void classic_group_store(struct classic_group *group, struct group_step *step);
/* Members that ask for their assignment get it, or the error. */
void classic_group_respond_syncs(struct classic_group *group, int16_t error, struct group_step *step);

/* UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, or 0 if there is such a member. */
int16_t classic_group_check_member(const struct classic_group *group, struct string id, struct string instance_id);
/* join.c: static members whose new id was written down learn that the group goes on. */
void classic_group_respond_successors(struct classic_group *group, uint64_t store, int16_t error,
                                      struct group_step *step);

/* responses.c: ends a wait. `error` not 0: nothing else is told but the member's id. */
void classic_respond_join(struct classic_group *group, struct classic_member *member, int16_t error,
                          struct group_step *step);
/* Of somebody who is no member. */
void classic_refuse_join(struct group_wait *wait, struct string member_id, int16_t error, struct group_step *step);
/* Fills the answer with the present generation. The leader gets the members, unless it is not to assign again. */
void classic_fill_join(const struct classic_group *group, const struct classic_member *member, struct group_wait *wait);
void classic_respond_sync(const struct classic_group *group, const struct classic_member *member, int16_t error,
                          struct group_wait *wait, struct group_step *step);

#endif
