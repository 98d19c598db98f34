/* OffsetFetch: one group up to version 7, several from then on; topics by name, from version 10 on by id.
 *
 * With require_stable, the offsets are returned only after their coordinator has confirmed its leadership. A consumer
 * that resumed from the offsets of a replaced coordinator would process committed input a second time. */
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/group/log_start_lookup.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/group_request.h"

/* The outcome of confirming the coordinator of one partition of __consumer_offsets, which holds for all its groups in
 * the request. */
struct confirmed_partition {
    struct confirmed_partition *next;
    int32_t index;
    int16_t error;
};

/* The request and its results in the multi-group form, in the request's arena. */
struct offset_fetch {
    int32_t group_count;
    struct offset_fetch_request_groups *groups;
    struct offset_fetch_response_groups *answers;
    struct confirmed_partition *confirmed; /* the latest first */
    struct log_start_lookup *lookup;       /* of the current group; NULL: it needs none */
};

/* Version 1 has no error code for the group, so each requested partition carries it. */
static void fetch_refuse_partitions(struct rpc_request *request, int16_t error)
{
    const struct offset_fetch_request *body = request->body;
    struct offset_fetch_response *response = request->response;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_fetch_request_topics *from = &body->topics[i];
        struct offset_fetch_response_topics *to = &response->topics[i];

        offset_fetch_response_topics_init(to);
        to->name = from->name;
        to->partitions_count = from->partition_indexes_count;
        to->partitions = arena_need(&request->arena, (size_t)to->partitions_count, sizeof(*to->partitions));
        for (int32_t k = 0; k < to->partitions_count; k++) {
            to->partitions[k] = (struct offset_fetch_response_topics_partitions){
                .partition_index = from->partition_indexes[k],
                .committed_offset = -1,
                .committed_leader_epoch = -1,
                .metadata = STRING(""),
                .error_code = error,
            };
        }
    }
}

/* Completes the request. Before version 8 the single group's result becomes the whole response. */
static void fetch_finish(struct group_request *visit)
{
    const struct offset_fetch *fetch = visit->context;
    struct rpc_request *request = visit->request;
    struct offset_fetch_response *response = request->response;
    const struct offset_fetch_response_groups *group = fetch->answers;

    if (request->version >= 8) {
        response->groups = fetch->answers;
        response->groups_count = fetch->group_count;
        rpc_request_complete(request);
        return;
    }
    if (request->version < 2 && group->error_code != ERROR_NONE) {
        fetch_refuse_partitions(request, group->error_code);
        rpc_request_complete(request);
        return;
    }
    response->error_code = group->error_code;
    response->topics_count = group->topics_count;
    response->topics = arena_need(&request->arena, (size_t)group->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < group->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *from = &group->topics[i];
        struct offset_fetch_response_topics *to = &response->topics[i];

        offset_fetch_response_topics_init(to);
        to->name = from->name;
        to->partitions_count = from->partitions_count;
        to->partitions = arena_need(&request->arena, (size_t)from->partitions_count, sizeof(*to->partitions));
        for (int32_t k = 0; k < from->partitions_count; k++) {
            to->partitions[k] = (struct offset_fetch_response_topics_partitions){
                .partition_index = from->partitions[k].partition_index,
                .committed_offset = from->partitions[k].committed_offset,
                .committed_leader_epoch = from->partitions[k].committed_leader_epoch,
                .metadata = from->partitions[k].metadata,
                .error_code = from->partitions[k].error_code,
            };
        }
    }
    rpc_request_complete(request);
}

/* Sets UNKNOWN_TOPIC_ID for topics whose id could not be resolved. The coordinator has found no offsets for them. */
static void fetch_refuse_unknown(const struct offset_fetch_request_groups *wanted,
                                 struct offset_fetch_response_groups *answer)
{
    for (int32_t i = 0; i < answer->topics_count; i++) {
        for (int32_t k = 0; wanted->topics[i].name.data == NULL && k < answer->topics[i].partitions_count; k++) {
            answer->topics[i].partitions[k].error_code = ERROR_UNKNOWN_TOPIC_ID;
        }
    }
}

/* Removes the offsets of topics that the sender may not describe. A topic that it has named gets an error instead. */
static void fetch_hide_denied(const struct rpc_request *request, bool named,
                              struct offset_fetch_response_groups *answer)
{
    int32_t kept = 0;

    for (int32_t i = 0; i < answer->topics_count; i++) {
        struct offset_fetch_response_groups_topics *topic = &answer->topics[i];
        const bool denied = topic->name.data != NULL &&
                            !(named ? rpc_authorize : rpc_is_allowed)(request, ACL_DESCRIBE, ACL_TOPIC, topic->name);

        for (int32_t k = 0; denied && k < topic->partitions_count; k++) {
            topic->partitions[k] = (struct offset_fetch_response_groups_topics_partitions){
                .partition_index = topic->partitions[k].partition_index,
                .committed_offset = -1,
                .committed_leader_epoch = -1,
                .metadata = STRING(""),
                .error_code = ERROR_TOPIC_AUTHORIZATION_FAILED,
            };
        }
        if (named || !denied) {
            answer->topics[kept++] = *topic;
        }
    }
    answer->topics_count = kept;
}

/* Withdraws the current group's offsets if the confirmation has failed with `error`, and goes on to the next group. */
static void fetch_end_group(struct group_request *visit, int16_t error)
{
    const struct offset_fetch *fetch = visit->context;
    struct offset_fetch_response_groups *answer = &fetch->answers[visit->number];

    if (error != ERROR_NONE) {
        answer->error_code = error;
        answer->topics_count = 0;
    } else if (fetch->lookup != NULL) {
        log_start_lookup_run(fetch->lookup);
        return;
    }
    group_request_next(visit);
}

static void fetch_confirmed(struct group_wait *wait)
{
    struct group_request *visit = CONTAINER_OF(wait, struct group_request, wait);

    fetch_end_group(visit, ((const struct offset_fetch *)visit->context)->confirmed->error);
}

static void fetch_confirm(struct group_request *visit)
{
    struct offset_fetch *fetch = visit->context;
    const int32_t index = visit->locations[visit->number].partition;
    struct confirmed_partition *confirmed = fetch->confirmed;

    while (confirmed != NULL && confirmed->index != index) {
        confirmed = confirmed->next;
    }
    if (confirmed != NULL) {
        fetch_end_group(visit, confirmed->error);
        return;
    }
    confirmed = arena_need(&visit->request->arena, 1, sizeof(*confirmed));
    *confirmed = (struct confirmed_partition){.next = fetch->confirmed, .index = index};
    fetch->confirmed = confirmed;
    visit->wait.response = &confirmed->error;
    visit->wait.answered = fetch_confirmed;
    group_coordinator_confirm(visit->coordinator, &visit->wait);
}

static void fetch_each(struct group_request *visit, int16_t error)
{
    struct offset_fetch *fetch = visit->context;
    const struct offset_fetch_request *body = visit->request->body;
    const bool stable = body->require_stable;
    const struct offset_fetch_request_groups *wanted = &fetch->groups[visit->number];
    struct offset_fetch_response_groups *answer = &fetch->answers[visit->number];

    answer->error_code = error;
    fetch->lookup = NULL;
    if (error == ERROR_NONE) {
        /* A mirror link replaces and deletes the offsets that it reads here, so it must see only stored ones. */
        group_coordinator_fetch(visit->coordinator, wanted, !body->wants_own, answer, &visit->request->arena);
        if (body->wants_own) {
            group_coordinator_mark_own(visit->coordinator, answer);
        }
        if (stable) {
            group_coordinator_mark_unstable(visit->coordinator, answer);
        }
        if (wanted->topics_count >= 0 && visit->request->version >= 10) {
            fetch_refuse_unknown(wanted, answer);
        }
        fetch_hide_denied(visit->request, wanted->topics_count >= 0, answer);
        /* Consumers name their partitions. Tools that list all offsets measure the logs themselves. */
        if (wanted->topics_count >= 0) {
            fetch->lookup = log_start_lookup_prepare(visit, answer);
        }
    }
    if (stable && answer->error_code == ERROR_NONE) {
        fetch_confirm(visit);
    } else {
        fetch_end_group(visit, ERROR_NONE);
    }
}

/* Converts a request before version 8 to the multi-group form. */
static void fetch_read_old(struct rpc_request *request, struct offset_fetch *fetch)
{
    const struct offset_fetch_request *body = request->body;
    struct offset_fetch_request_groups *group = arena_need(&request->arena, 1, sizeof(*group));

    offset_fetch_request_groups_init(group);
    group->group_id = body->group_id;
    group->topics_count = body->topics_count;
    group->topics = arena_need(&request->arena, body->topics_count > 0 ? (size_t)body->topics_count : 0,
                               sizeof(*group->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        offset_fetch_request_groups_topics_init(&group->topics[i]);
        group->topics[i].name = body->topics[i].name;
        group->topics[i].partition_indexes_count = body->topics[i].partition_indexes_count;
        group->topics[i].partition_indexes = body->topics[i].partition_indexes;
    }
    fetch->groups = group;
    fetch->group_count = 1;
}

/* Finds each topic's name by its id, or its id by its name. */
static void fetch_identify(const struct image *image, bool by_id, struct offset_fetch_request_groups *group)
{
    for (int32_t i = 0; i < group->topics_count; i++) {
        struct offset_fetch_request_groups_topics *wanted = &group->topics[i];
        const struct topic_image *topic =
            by_id ? image_topic_by_id(image, wanted->topic_id) : image_topic_by_name(image, wanted->name);

        if (topic != NULL) {
            wanted->name = topic_image_name(topic);
            wanted->topic_id = topic_image_id(topic);
        } else if (by_id) {
            wanted->name = STRING_NULL;
        }
    }
}

void handle_offset_fetch(struct rpc_request *request)
{
    const struct image *image = shard_of_request(request)->image;
    const struct offset_fetch_request *body = request->body;
    struct offset_fetch *fetch = arena_need(&request->arena, 1, sizeof(*fetch));
    struct string *ids;

    describe_hold_image(image, request);
    *fetch = (struct offset_fetch){.groups = body->groups, .group_count = body->groups_count};
    if (request->version < 8) {
        fetch_read_old(request, fetch);
    }
    ids = arena_need(&request->arena, (size_t)fetch->group_count, sizeof(*ids));
    fetch->answers = arena_need(&request->arena, (size_t)fetch->group_count, sizeof(*fetch->answers));
    for (int32_t i = 0; i < fetch->group_count; i++) {
        offset_fetch_response_groups_init(&fetch->answers[i]);
        fetch->answers[i].group_id = fetch->groups[i].group_id;
        ids[i] = fetch->groups[i].group_id;
        fetch_identify(image, request->version >= 10, &fetch->groups[i]);
    }
    group_request_start_all(request, ACL_DESCRIBE, ids, fetch->group_count, fetch, fetch_each, fetch_finish);
}
