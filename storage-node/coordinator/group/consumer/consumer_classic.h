/* Members of a consumer group that speak the classic protocol: while a group is moved from one protocol to the other
 * it has both kinds. They join and sync as ever, one by one; nobody of them leads, the coordinator deals out the
 * partitions. Their generation is the member epoch. For the files of the consumer group and of its coordinator. */
#ifndef COORDINATOR_CONSUMER_CLASSIC_H
#define COORDINATOR_CONSUMER_CLASSIC_H

#include "storage-node/coordinator/group/consumer/consumer_members.h"

/* What such a member told when it joined. */
struct classic_metadata {
    int32_t session_timeout_ms;
    int32_t protocol_count;
    struct classic_protocol protocols[]; /* in one allocation with all that they point to */
};

struct classic_metadata *classic_metadata_make(int32_t session_timeout_ms, const struct classic_protocol *protocols,
                                               int32_t count);

/* JoinGroup and SyncGroup; answer in this step. */
void consumer_group_join_classic(struct consumer_group *group, const struct join_group_request *request,
                                 const struct classic_client *client, struct group_wait *wait, struct group_step *step);
void consumer_group_sync_classic(struct consumer_group *group, const struct sync_group_request *request,
                                 struct group_wait *wait, struct group_step *step);
/* Returns the error code. */
int16_t consumer_group_heartbeat_classic(struct consumer_group *group, const struct heartbeat_request *request,
                                         const struct group_step *step);
void consumer_group_leave_classic(struct consumer_group *group, const struct leave_group_request *request,
                                  struct leave_group_response *response, struct arena *arena, struct group_step *step);

/* The classic group goes on as a consumer group: each member keeps what it has. False: its members say things that the
 * coordinator does not understand. The classic group is as it was. */
bool consumer_group_from_classic(struct consumer_group *group, const struct classic_group *classic,
                                 const struct group_step *step);
/* The way back, when all members speak the classic protocol: the group's record. */
bool consumer_group_is_classic(const struct consumer_group *group);
void consumer_group_to_classic(const struct consumer_group *group, const struct group_step *step, struct arena *arena,
                               struct group_metadata_value *value);

#endif
