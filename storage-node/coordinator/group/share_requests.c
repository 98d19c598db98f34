/* The requests of share groups at the coordinator. share/share_group.c has the rules of a heartbeat, and
 * share_state_job.c carries out what changes the state of partitions. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/copied_offsets.h"
#include "storage-node/coordinator/group/share_state_job.h"
#include "storage-node/coordinator/runtime/names.h"

/* Finds the share group, or creates it if `create` is set and no group has the id. Returns NULL after setting the error
 * and its message. */
static struct group *find_group(struct group_coordinator *groups, struct string id, bool create,
                                const struct heartbeat_error *error)
{
    struct group *group = group_table_find(&groups->table, id);

    if (group == NULL && create) {
        group = group_table_make(&groups->table, id, -1);
        group_set_kind(group, &SHARE_GROUP_OPS, SHARE_GROUP_OPS.create());
        ((struct epoch_group *)group->state)->epoch_changed = true;
    } else if (group == NULL) {
        (void)heartbeat_reject(error, ERROR_GROUP_ID_NOT_FOUND,
                               arena_format(error->arena, "Share group %.*s not found.", STRING_ARGS(id)));
    } else if (group->ops != &SHARE_GROUP_OPS) {
        (void)heartbeat_reject(error, ERROR_GROUP_ID_NOT_FOUND,
                               arena_format(error->arena, "Group %.*s is not a share group.", STRING_ARGS(id)));
        return NULL;
    }
    return group;
}

void group_coordinator_share_heartbeat(struct group_coordinator *groups,
                                       const struct share_group_heartbeat_request *request,
                                       const struct group_client *client, struct group_wait *wait)
{
    struct share_group_heartbeat_response *response = wait->response;
    const struct heartbeat_error error = {&response->error_code, &response->error_message, wait->arena};
    struct group *group = find_group(groups, request->group_id, request->member_epoch == MEMBER_EPOCH_JOIN, &error);
    struct share_group *share = group_as(group, &SHARE_GROUP_OPS);
    struct share_limits limits = groups->service->share;
    struct group_step step;

    if (group == NULL && group_table_find(&groups->table, request->group_id) == NULL) {
        response->error_code = copied_offsets_stranger_error(*groups->service->image);
    }
    if (share != NULL && (group->dead || share->locked)) {
        response->error_code = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (share == NULL || response->error_code != ERROR_NONE) {
        group_respond(groups->service, wait);
        return;
    }
    group_step_begin(groups, &step);
    group_step_respond(&step, wait);
    group_override(groups->service, group->id, SHARE_SETTING_SESSION, &limits.session_timeout_ms);
    group_override(groups->service, group->id, SHARE_SETTING_HEARTBEAT, &limits.heartbeat_interval_ms);
    group_override(groups->service, group->id, SHARE_SETTING_ASSIGNMENT, &limits.assignment_interval_ms);
    step.share = &limits;
    wait->error_code = &response->error_code;
    share_group_heartbeat(share, request, client, response, wait->arena, &step);
    /* Only the heartbeat of a member that stays has planned the topics. */
    if (share->needs_state && !share->has_job && response->member_epoch > 0) {
        share_job_start(share_job_create(groups, group, SHARE_JOB_INITIALIZE, NULL), &step);
    } else {
        group_step_end(groups, group, &step);
    }
}

void group_coordinator_share_connection(struct group_coordinator *groups, struct string group_id,
                                        struct string member_id, uint64_t connection, bool open)
{
    struct group *group = group_table_find(&groups->table, group_id);
    struct share_group *share = group_as(group, &SHARE_GROUP_OPS);
    struct group_step step;

    if (share != NULL && !group->dead && share_group_note_connection(share, member_id, connection, open)) {
        group_step_begin(groups, &step);
        group_step_end(groups, group, &step);
    }
}

bool group_coordinator_grow_share_state(struct group_coordinator *groups, struct string id, struct group_wait *wait)
{
    struct group *group = group_table_find(&groups->table, id);
    struct share_group *share = group_as(group, &SHARE_GROUP_OPS);
    struct group_step step;

    if (share == NULL || group->dead || share->has_job || !share_topics_plan_growth(share, *groups->service->image)) {
        return false;
    }
    group_step_begin(groups, &step);
    share_job_start(share_job_create(groups, group, SHARE_JOB_INITIALIZE, wait), &step);
    return true;
}

/* --- descriptions --- */

static void show_member(const struct image *image, const struct share_group_member *member,
                        struct share_group_describe_response_groups_members *row, struct arena *arena)
{
    struct share_group_describe_response_groups_members_assignment *shown = &row->assignment;

    row->member_id = arena_copy_string(arena, member->base.id);
    row->rack_id = arena_copy_string(arena, member->base.rack_id);
    row->member_epoch = member->base.epoch;
    row->client_id = arena_copy_string(arena, member->base.client_id);
    row->client_host = arena_copy_string(arena, member->base.client_host);
    row->subscribed_topic_names_count = member->topic_count;
    row->subscribed_topic_names = names_copy(member->topics, member->topic_count, arena);
    shown->topic_partitions =
        arena_need(arena, (size_t)assignment_topic_count(member->assigned), sizeof(*shown->topic_partitions));
    for (int32_t i = 0; i < assignment_topic_count(member->assigned); i++) {
        const struct assigned_topic *held = &member->assigned->topics[i];
        const struct topic_image *topic = image_topic_by_id(image, held->id);

        if (topic != NULL) {
            shown->topic_partitions[shown->topic_partitions_count++] =
                (struct share_group_describe_response_groups_members_assignment_topic_partitions){
                    held->id, arena_copy_string(arena, topic_image_name(topic)), held->count,
                    assigned_topic_copy(held, arena)};
        }
    }
}

void group_coordinator_describe_share(struct group_coordinator *groups, struct string group_id,
                                      struct share_group_describe_response_groups *answer, struct arena *arena)
{
    const struct heartbeat_error error = {&answer->error_code, &answer->error_message, arena};
    const struct group *group = find_group(groups, group_id, false, &error);
    const struct epoch_group *base;

    if (group == NULL) {
        return;
    }
    base = group->state;
    answer->group_state = string_of(group_state_name(group));
    answer->group_epoch = base->epoch;
    answer->assignment_epoch = base->assignment_epoch;
    answer->assignor_name = STRING(SHARE_ASSIGNOR_NAME);
    answer->members = arena_need(arena, (size_t)base->member_count, sizeof(*answer->members));
    LIST_EACH(link, &base->members)
    {
        show_member(*groups->service->image, LIST_ENTRY(link, struct share_group_member, base.link),
                    &answer->members[answer->members_count++], arena);
    }
}

const struct share_group *group_coordinator_share_group(const struct group_coordinator *groups, struct string group_id)
{
    return group_as(group_table_find(&groups->table, group_id), &SHARE_GROUP_OPS);
}

/* --- changes by an administrator --- */

/* As find_group, for a group that is empty and has no job. Completes `wait` if it returns NULL. */
static struct group *find_idle_group(struct group_coordinator *groups, struct string id, bool create,
                                     struct string *message, struct group_wait *wait)
{
    const struct heartbeat_error error = {wait->error_code, message, wait->arena};
    struct group *group = find_group(groups, id, create, &error);
    const struct share_group *share = group_as(group, &SHARE_GROUP_OPS);

    if (share != NULL && share->base.member_count > 0) {
        (void)heartbeat_reject(&error, ERROR_NON_EMPTY_GROUP, STRING("The group is not empty."));
    } else if (share != NULL && (group->dead || share->has_job)) {
        *wait->error_code = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    } else if (share != NULL) {
        return group;
    }
    group_respond(groups->service, wait);
    return NULL;
}

static bool has_partition_to_alter(const struct alter_share_group_offsets_response_responses *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].error_code == ERROR_NONE) {
            return true;
        }
    }
    return false;
}

void group_coordinator_alter_share_offsets(struct group_coordinator *groups,
                                           const struct alter_share_group_offsets_request *request,
                                           struct group_wait *wait)
{
    struct alter_share_group_offsets_response *response = wait->response;
    struct group *group;
    struct share_job *job;
    struct group_step step;

    wait->error_code = &response->error_code;
    group = find_idle_group(groups, request->group_id, true, &response->error_message, wait);
    if (group == NULL) {
        return;
    }
    group_step_begin(groups, &step);
    for (int32_t i = 0; i < response->responses_count; i++) {
        if (has_partition_to_alter(&response->responses[i])) {
            (void)share_topic_plan(group->state, image_topic_by_id(step.image, response->responses[i].topic_id));
        }
    }
    job = share_job_create(groups, group, SHARE_JOB_RESET, wait);
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct alter_share_group_offsets_response_responses *topic = &response->responses[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].error_code == ERROR_NONE) {
                const struct alter_share_group_offsets_request_topics_partitions *row =
                    &request->topics[i].partitions[k];
                const struct share_seek seek = {row->start_offset, request->drop_scheduled};
                const struct share_progress cursor = {
                    .schedule_floor = row->schedule_floor, .due_ms = row->due_ms, .due_offset = row->due_offset};

                share_job_reset(job, topic->topic_id, topic->partitions[k].partition_index, seek, cursor);
            }
        }
    }
    share_job_start(job, &step);
}

void group_coordinator_delete_share_offsets(struct group_coordinator *groups, struct string group_id,
                                            struct group_wait *wait)
{
    struct delete_share_group_offsets_response *response = wait->response;
    struct group *group;
    struct group_step step;

    wait->error_code = &response->error_code;
    group = find_idle_group(groups, group_id, false, &response->error_message, wait);
    if (group == NULL) {
        return;
    }
    group_step_begin(groups, &step);
    for (int32_t i = 0; i < response->responses_count; i++) {
        struct delete_share_group_offsets_response_responses *row = &response->responses[i];
        struct share_topic *topic = share_topic_find(group->state, row->topic_id);

        if (row->error_code == ERROR_NONE && topic != NULL) {
            share_topic_begin_deletion(group->state, topic, step.image);
        } else if (row->error_code == ERROR_NONE) {
            row->error_code = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
            row->error_message = STRING("There is no offset information to delete.");
        }
    }
    share_job_start(share_job_create(groups, group, SHARE_JOB_DELETE_TOPICS, wait), &step);
}

void group_delete_share_state(struct group_coordinator *groups, struct group *group, struct group_wait *wait)
{
    struct share_group *share = group->state;
    struct share_topic *topic;
    struct group_step step;
    size_t at = 0;

    wait->error_code = wait->response;
    if (share->has_job) {
        *wait->error_code = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        group_respond(groups->service, wait);
        return;
    }
    group_step_begin(groups, &step);
    while ((topic = map_next(&share->topics, &at)) != NULL) {
        share_topic_begin_deletion(share, topic, step.image);
    }
    share_job_start(share_job_create(groups, group, SHARE_JOB_DELETE_GROUP, wait), &step);
}
