/* OffsetCommit: by topic names, from version 10 on by topic ids. */
#include "common/rpc/server/audit/audit.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/offset_resets.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/group/offset_commit.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/group_request.h"

/* The default client id of Kafka's admin client, with which its tools reset offsets. */
#define ADMIN_CLIENT_PREFIX "adminclient-"

static void commit_refuse(struct rpc_request *request, int16_t error)
{
    struct offset_commit_response *response = request->response;

    for (int32_t i = 0; i < response->topics_count; i++) {
        for (int32_t k = 0; k < response->topics[i].partitions_count; k++) {
            int16_t *code = &response->topics[i].partitions[k].error_code;

            *code = *code == ERROR_TOPIC_AUTHORIZATION_FAILED ? *code : error;
        }
    }
    rpc_request_complete(request);
}

static void commit_run(struct group_request *group, int16_t error)
{
    if (error != ERROR_NONE) {
        commit_refuse(group->request, error);
        return;
    }
    group_coordinator_commit(group->coordinator, group->request->body, -1, -1, &group->wait);
}

static void reset_run(struct group_request *group, int16_t error)
{
    struct offset_commit_request *body = group->request->body;

    if (error == ERROR_NONE) {
        error = offset_resets_examine(group->coordinator, body, group->request->response);
    }
    if (body->reset) {
        rpc_audit_note_change(group->request);
    }
    commit_run(group, error);
}

/* Kafka's protocol does not mark a reset. A tool connects for it, whereas a consumer that is no member of its group
 * commits again and again, also backwards if another one shares the group. */
static bool may_be_reset(const struct rpc_request *request)
{
    struct offset_commit_request *body = request->body;

    if (body->generation_id_or_member_epoch >= 0 || body->copied) {
        return false;
    }
    body->reset = body->reset || body->checked || string_starts_with(request->client_id, STRING(ADMIN_CLIENT_PREFIX));
    return rpc_request_is_first_commit(request) || body->reset;
}

void offset_commit_prepare(struct rpc_request *request, const struct image *image, bool by_id,
                           struct offset_commit_request_topics *topic, struct offset_commit_response_topics *answer)
{
    const struct topic_image *found =
        by_id ? image_topic_by_id(image, topic->topic_id) : image_topic_by_name(image, topic->name);
    const int32_t count = found != NULL ? topic_image_partition_count(found) : 0;
    const struct string name = found != NULL ? topic_image_name(found) : topic->name;
    const bool denied = (found != NULL || !by_id) && !rpc_authorize(request, ACL_READ, ACL_TOPIC, name);

    offset_commit_response_topics_init(answer);
    answer->name = name;
    answer->topic_id = topic->topic_id;
    if (found != NULL) {
        topic->name = topic_image_name(found);
        topic->topic_id = topic_image_id(found);
    }
    answer->partitions_count = topic->partitions_count;
    answer->partitions = arena_need(&request->arena, (size_t)topic->partitions_count, sizeof(*answer->partitions));
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const int32_t partition = topic->partitions[i].partition_index;

        offset_commit_response_topics_partitions_init(&answer->partitions[i]);
        answer->partitions[i].partition_index = partition;
        if (denied) {
            answer->partitions[i].error_code = ERROR_TOPIC_AUTHORIZATION_FAILED;
        } else if (partition < 0 || partition >= count) {
            answer->partitions[i].error_code =
                by_id && found == NULL ? ERROR_UNKNOWN_TOPIC_ID : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
}

/* Whether any partition of the request exists. A commit without one must not create the group. */
static bool commit_has_any(const struct offset_commit_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        for (int32_t k = 0; k < response->topics[i].partitions_count; k++) {
            if (response->topics[i].partitions[k].error_code == ERROR_NONE) {
                return true;
            }
        }
    }
    return false;
}

void handle_offset_commit(struct rpc_request *request)
{
    const struct image *image = shard_of_request(request)->image;
    struct offset_commit_request *body = request->body;
    struct offset_commit_response *response = request->response;

    describe_hold_image(image, request);
    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        offset_commit_prepare(request, image, request->version >= 10, &body->topics[i], &response->topics[i]);
    }
    if (commit_has_any(response)) {
        group_request_start(request, body->group_id, NULL, may_be_reset(request) ? reset_run : commit_run);
    } else {
        rpc_request_complete(request);
    }
}
