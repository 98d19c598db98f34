/* The coordinator of groups, for the files that make it. */
#ifndef COORDINATOR_GROUP_COORDINATOR_PRIVATE_H
#define COORDINATOR_GROUP_COORDINATOR_PRIVATE_H

#include "storage-node/coordinator/group/deleted_topics.h"
#include "storage-node/coordinator/group/group_coordinator.h"
#include "storage-node/coordinator/group/pending_offsets.h"

struct group_coordinator {
    struct group_service *service;
    uint64_t serial; /* no other one of the service has it */
    struct coordinator *coordinator; /* NULL: does not serve yet */
    struct group_table table;
    struct pending_offsets pending; /* committed in transactions that go on */
    struct env_timer timer; /* of the group that is due first */
    bool left; /* another node has the groups now */
    struct env_timer expiry_timer; /* until the next round */
    struct env_step expiry_step;   /* of the present one */
    size_t expiry_at;
    uint32_t expiry_round;
    uint64_t expiry_due_ns; /* of the next regular round; others take back what was committed in deleted topics */
    bool expiry_regular;    /* the present one is */
    struct deleted_topics gone;
};

/* Carries out the effects of a step at `group`. */
void group_step_end(struct group_coordinator *groups, struct group *group, struct group_step *step);
/* consumer_heartbeat.c: reads group.consumer.*. */
void group_service_init_consumers(struct group_service *service, const struct config *config);
/* streams_heartbeat.c: reads group.streams.*. */
void group_service_init_streams(struct group_service *service, const struct config *config);
/* The node's limits for a setting of single groups. */
struct group_limits group_limits_read(const struct config *config, const char *name);
/* For group_interval_ms. */
int32_t group_interval_setting(const struct config *config, const char *name);
/* What is set for the group, within the node's limits; else `value` as it is. */
int32_t group_setting(const struct image *image, struct string group_id, const char *name,
                      const struct group_limits *limits, int32_t value);
/* The settings of one consumer group. */
void group_consumer_limits(const struct group_coordinator *groups, struct string group_id,
                           struct consumer_limits *limits);
/* persistence.c: writes down what has changed in a consumer or streams group. Those in `answered` are answered when
 * that is done. */
void group_modern_store(struct group_coordinator *groups, struct group *group, struct list *answered);
/* Takes back what an empty group was, and makes it a classic one that has never had members. Nobody waits. */
void group_forget(struct group_coordinator *groups, struct group *group, int64_t wall_ms);
/* After group_forget, for a group that stays classic: writes the record of an empty group that tells when members last
 * left. A classic group has no other record before its first assignment, which may never come, and without one the next
 * coordinator would count the retention of its offsets from their commits. */
void group_store_placeholder(struct group_coordinator *groups, struct group *group);
struct pattern_job;

/* A heartbeat whose pattern is known, perhaps by `matched`, which is NULL else. */
void group_consumer_heartbeat(struct group_coordinator *groups, const struct consumer_group_heartbeat_request *request,
                              const struct classic_client *client, struct group_wait *wait,
                              const struct pattern_job *matched);
/* Takes over what was found. True: somebody reads other topics now. */
bool group_patterns_take(const struct pattern_job *job, struct consumer_group *group, int64_t wall_ms);
/* regex_subscriptions.c: true if patterns have to be held against the topics first: the heartbeat is gone on with
 * later. `group` may be NULL. */
bool group_pattern_wait(struct group_coordinator *groups, struct consumer_group *group,
                        const struct consumer_group_heartbeat_request *request, const struct classic_client *client,
                        struct group_wait *wait);
/* protocol_migration.c: a classic group with members becomes a consumer group. False: that cannot be. */
bool group_upgrade(struct group_coordinator *groups, struct group *group, struct group_step *step);
/* The way back, if all members speak the classic protocol now. Those in `answered` are answered when it is written
 * down. */
void group_maybe_downgrade(struct group_coordinator *groups, struct group *group, struct group_step *step);
/* A step of now. */
void group_step_begin(const struct group_coordinator *groups, struct group_step *step);
/* deletion.c: looks now and then for offsets that have been kept for long enough. */
void group_expiry_start(struct group_coordinator *groups);
void group_expiry_stop(struct group_coordinator *groups);
/* transactional_offsets.c: as in struct coordinator_kind. */
void groups_replay_pending(void *machine, int64_t producer_id, const struct record *record);
void groups_replay_end(void *machine, int64_t producer_id, bool commit, bool live);
/* Answers them at the end of the turn. */
void group_respond_later(struct group_service *service, struct list *answered);

#endif
