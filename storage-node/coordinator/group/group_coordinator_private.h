/* The group coordinator's state, and the functions that the files of this folder share. group_coordinator.h has the map
 * of the files. */
#ifndef COORDINATOR_GROUP_COORDINATOR_PRIVATE_H
#define COORDINATOR_GROUP_COORDINATOR_PRIVATE_H

#include "storage-node/coordinator/group/group_coordinator.h"
#include "storage-node/coordinator/group/pending_offsets.h"

struct group_coordinator {
    struct group_service *service;
    uint64_t serial; /* unique within the service; a job finds its coordinator by it */
    struct coordinator *coordinator; /* NULL until loading has finished */
    struct group_table table;
    struct pending_offsets pending; /* offsets committed in open transactions */
    struct env_timer timer; /* fires at the earliest deadline of any group */
    bool left; /* this node no longer leads the partition */
    struct env_timer expiry_timer; /* starts the next expiry round; inactive during a round */
    struct env_step expiry_step;   /* runs the current round incrementally */
    size_t expiry_at;
    uint32_t expiry_round;
    uint64_t expiry_due_ns; /* when the next regular round is due; extra rounds follow topic deletions */
    uint64_t expiry_hastened_ns; /* until then group_expiry_hasten does nothing */
    bool expiry_regular;    /* the current round is a regular one, which also deletes unused groups */
    bool expiry_again;      /* the current round may have missed offsets of deleted topics, so another must follow */
    /* The ids of topics deleted while this coordinator served (struct uuid, owned). Their offsets get tombstones
     * promptly, without waiting for the retention time, because some programs read __consumer_offsets directly. */
    struct map deleted_topics;
    struct list share_jobs; /* of struct share_job */
};

/* Carries out the effects of a step on `group`: writes its changes, downgrades it if possible, reschedules its timer
 * and queues the responses. `group` is NULL if the step has touched none. */
void group_step_end(struct group_coordinator *groups, struct group *group, struct group_step *step);
/* group_settings.c: reads the node's group.consumer.*, group.share.* and group.streams.* settings. */
void group_service_init_settings(struct group_service *service, const struct config *config);
/* How long an unused offset in the topic lasts. Unless offsets.retention.minutes is set, that is as long as the topic
 * keeps its records, between that setting's default and a year: a group that loses its offset skips what is unread. */
int64_t group_service_retention_ms(const struct group_service *service, struct string topic);
/* Replaces `*value` with the group's override of the setting, clamped to the node's bounds, if it has one. */
void group_override(const struct group_service *service, struct string group_id, enum group_setting setting,
                    int32_t *value);
/* Whether a heartbeat of the kind `ops` may go to `group`, which may be NULL; returns the error code. Only a joining
 * member may create a group or convert one of another kind, which must be empty or `upgradable`. */
int16_t group_check_heartbeat(const struct group *group, const struct group_ops *ops, int32_t member_epoch,
                              bool upgradable, const struct image *image);
/* protocol_migration.c: converts an empty group to an empty one of the kind `ops`. */
void group_convert_empty(struct group_coordinator *groups, struct group *group, const struct group_ops *ops,
                         int64_t wall_ms);
struct pattern_job;

/* Handles a ConsumerGroupHeartbeat whose regular expression, if any, is resolved. `matched` is the job that the
 * heartbeat waited for, or NULL. */
void group_consumer_heartbeat(struct group_coordinator *groups, const struct consumer_group_heartbeat_request *request,
                              const struct group_client *client, struct group_wait *wait,
                              const struct pattern_job *matched);
/* Applies a job's results to the group. Returns true if the topics of a member's regular expression changed. */
bool group_patterns_take(const struct pattern_job *job, struct consumer_group *group, int64_t wall_ms);
/* regex_subscriptions.c: starts a job if the heartbeat has a new regular expression or the group's results are stale.
 * Returns true if it did; the job then completes or resumes the heartbeat. `group` may be NULL. */
bool group_pattern_wait(struct group_coordinator *groups, struct consumer_group *group,
                        const struct consumer_group_heartbeat_request *request, const struct group_client *client,
                        struct group_wait *wait);
/* protocol_migration.c: converts a classic group with members to a consumer group. Returns false, with the group
 * unchanged, if the migration policy, the group's size or its members' metadata do not allow that. */
bool group_upgrade(struct group_coordinator *groups, struct group *group, struct group_step *step);
/* Converts a consumer group to a classic group if all its members use the classic protocol, and the migration policy
 * and group.max.size allow it. The requests in step->answered then wait for the write of the conversion. */
void group_maybe_downgrade(struct group_coordinator *groups, struct group *group, struct group_step *step);
/* Initializes a step with the current time and metadata image, and no effects. */
void group_step_begin(const struct group_coordinator *groups, struct group_step *step);
/* share_requests.c: deletes the state of an empty share group, and then calls group_coordinator_delete again. */
void group_delete_share_state(struct group_coordinator *groups, struct group *group, struct group_wait *wait);
/* deletion.c: starts the periodic rounds that expire offsets and delete unused groups. */
void group_expiry_start(struct group_coordinator *groups);
void group_expiry_stop(struct group_coordinator *groups);
/* Begins an extra round, which commits the offsets of undeleted topics again and creates missing baselines. */
void group_expiry_hasten(struct group_coordinator *groups);
/* Takes all requests from `answered` and completes them at the end of the loop iteration. */
void group_respond_later(struct group_service *service, struct list *answered);
/* Completes one request, which is in no list, at the end of the loop iteration. */
void group_respond(struct group_service *service, struct group_wait *wait);

#endif
