/* AlterShareGroupOffsets and DeleteShareGroupOffsets. The topics are resolved on the coordinator's loop, with the
 * metadata that the coordinator uses. */
#include "common/mirror/mirror.h"
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/group_request.h"

/* Sets `*topic` and `*id` only if the sender may read the topic and it exists. */
static int16_t resolve_topic(const struct group_request *group, struct string name, const struct topic_image **topic,
                             struct uuid *id)
{
    if (!rpc_authorize(group->request, ACL_READ, ACL_TOPIC, name)) {
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    *topic = image_topic_by_name(group->route.call.shard->image, name);
    if (*topic == NULL) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    *id = topic_image_id(*topic);
    return ERROR_NONE;
}

static void alter_prepare(const struct group_request *group,
                          const struct alter_share_group_offsets_request_topics *wanted,
                          struct alter_share_group_offsets_response_responses *answer)
{
    const struct topic_image *topic = NULL;
    const int16_t error = resolve_topic(group, wanted->topic_name, &topic, &answer->topic_id);

    answer->topic_name = wanted->topic_name;
    answer->partitions_count = wanted->partitions_count;
    answer->partitions =
        arena_need(&group->request->arena, (size_t)wanted->partitions_count, sizeof(*answer->partitions));
    for (int32_t i = 0; i < wanted->partitions_count; i++) {
        struct alter_share_group_offsets_response_responses_partitions *row = &answer->partitions[i];

        row->partition_index = wanted->partitions[i].partition_index;
        if (error != ERROR_NONE) {
            row->error_code = error;
        } else if (row->partition_index < 0 || row->partition_index >= topic_image_partition_count(topic)) {
            row->error_code = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        } else if (wanted->partitions[i].start_offset < -1) {
            row->error_code = ERROR_INVALID_REQUEST;
            row->error_message = STRING("The start offset must not be below -1.");
        }
    }
}

/* After an error of the whole request, the rows would read as successes. */
static void alter_answered(struct group_wait *wait)
{
    struct alter_share_group_offsets_response *response = wait->response;

    response->responses_count = response->error_code == ERROR_NONE ? response->responses_count : 0;
    group_request_next(CONTAINER_OF(wait, struct group_request, wait));
}

/* A group that has had a member takes no copies, so a copy never undoes a delivery. */
static int16_t alter_copy_error(const struct group_request *group, const struct alter_share_group_offsets_request *body)
{
    const struct share_group *share = group_coordinator_share_group(group->coordinator, body->group_id);

    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct image *image = group->route.call.shard->image;

        if (!mirror_topic_is_read_only(image, body->topics[i].topic_name)) {
            return ERROR_INVALID_UPDATE_VERSION;
        }
    }
    return (int16_t)(share != NULL && share_group_had_member(share) ? ERROR_NON_EMPTY_GROUP : ERROR_NONE);
}

static void alter_run(struct group_request *group, int16_t error)
{
    const struct alter_share_group_offsets_request *body = group->request->body;
    struct alter_share_group_offsets_response *response = group->request->response;

    if (error == ERROR_NONE && body->copied) {
        error = alter_copy_error(group, body);
    }
    if (error != ERROR_NONE) {
        share_request_refuse(group->request, error, NULL);
        return;
    }
    response->responses_count = body->topics_count;
    response->responses = arena_need(&group->request->arena, (size_t)body->topics_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->topics_count; i++) {
        alter_prepare(group, &body->topics[i], &response->responses[i]);
    }
    group->wait.answered = alter_answered;
    group_coordinator_alter_share_offsets(group->coordinator, body, &group->wait);
}

void handle_alter_share_group_offsets(struct rpc_request *request)
{
    const struct alter_share_group_offsets_request *body = request->body;

    if (share_request_admit(request, body->group_id)) {
        group_request_start(request, body->group_id, NULL, alter_run);
    }
}

static void delete_answered(struct group_wait *wait)
{
    struct delete_share_group_offsets_response *response = wait->response;

    response->responses_count = response->error_code == ERROR_NONE ? response->responses_count : 0;
    group_request_next(CONTAINER_OF(wait, struct group_request, wait));
}

static void delete_run(struct group_request *group, int16_t error)
{
    const struct delete_share_group_offsets_request *body = group->request->body;
    struct delete_share_group_offsets_response *response = group->request->response;

    if (error != ERROR_NONE) {
        share_request_refuse(group->request, error, NULL);
        return;
    }
    response->responses_count = body->topics_count;
    response->responses = arena_need(&group->request->arena, (size_t)body->topics_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->topics_count; i++) {
        struct delete_share_group_offsets_response_responses *row = &response->responses[i];
        const struct topic_image *topic;

        row->topic_name = body->topics[i].topic_name;
        row->error_code = resolve_topic(group, row->topic_name, &topic, &row->topic_id);
    }
    group->wait.answered = delete_answered;
    group_coordinator_delete_share_offsets(group->coordinator, body->group_id, &group->wait);
}

void handle_delete_share_group_offsets(struct rpc_request *request)
{
    const struct delete_share_group_offsets_request *body = request->body;

    if (share_request_admit(request, body->group_id)) {
        group_request_start(request, body->group_id, NULL, delete_run);
    }
}
