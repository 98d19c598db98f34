/* See group_offsets.h. */
#include "common/client/group_offsets.h"

#include "common/base/assert.h"
#include "common/wire/error.h"
#include "wire/describe_share_group_offsets.h"
#include "wire/offset_fetch.h"

static int16_t commits_error(const void *response)
{
    const struct offset_fetch_response *body = response;

    return (int16_t)(body->groups_count > 0 ? body->groups->error_code : body->error_code);
}

static int16_t starts_error(const void *response)
{
    const struct describe_share_group_offsets_response *body = response;

    return (int16_t)(body->groups_count > 0 ? body->groups->error_code : ERROR_UNKNOWN_SERVER_ERROR);
}

static struct kafka_call starts_call(struct arena *arena, struct kafka_group_query query)
{
    struct describe_share_group_offsets_request *request = arena_need(arena, 1, sizeof(*request));

    request->groups = arena_need(arena, query.count, sizeof(*request->groups));
    for (size_t i = 0; i < query.count; i++) {
        request->groups[request->groups_count++] =
            (struct describe_share_group_offsets_request_groups){.group_id = query.groups[i], .topics_count = -1};
    }
    return (struct kafka_call){.key = API_DESCRIBE_SHARE_GROUP_OFFSETS,
                               .version_max = INT16_MAX,
                               .request = request,
                               .error_of = starts_error};
}

static struct kafka_call commits_call(struct arena *arena, struct kafka_group_query query)
{
    struct offset_fetch_request *request = arena_need(arena, 1, sizeof(*request));
    struct kafka_call call = {.key = API_OFFSET_FETCH,
                              .version_min = OFFSET_FETCH_MANY_GROUPS,
                              .version_max = query.version,
                              .request = request,
                              .error_of = commits_error};

    offset_fetch_request_init(request);
    request->require_stable = query.stable && query.version >= OFFSET_FETCH_ONE_GROUP;
    request->wants_own = query.wants_own;
    if (query.version <= OFFSET_FETCH_ONE_GROUP) {
        ASSERT(query.count == 1);
        request->group_id = query.groups[0];
        request->topics_count = -1;
        call.version_min = request->require_stable ? OFFSET_FETCH_ONE_GROUP : OFFSET_FETCH_ALL_TOPICS;
        return call;
    }
    request->groups = arena_need(arena, query.count, sizeof(*request->groups));
    for (size_t i = 0; i < query.count; i++) {
        request->groups[request->groups_count++] =
            (struct offset_fetch_request_groups){.group_id = query.groups[i], .member_epoch = -1, .topics_count = -1};
    }
    return call;
}

struct kafka_call kafka_group_offsets_call(struct arena *arena, struct kafka_group_query query)
{
    ASSERT(query.count > 0 && query.version <= OFFSET_FETCH_TOPIC_NAMES);
    struct kafka_call call = query.share ? starts_call(arena, query) : commits_call(arena, query);

    call.route = (struct kafka_route){.kind = KAFKA_TO_GROUP, .name = query.groups[0]};
    return call;
}

static int16_t read_single(const struct offset_fetch_response *group, kafka_group_visit visit, void *context)
{
    for (int32_t i = 0; i < group->topics_count && group->error_code == ERROR_NONE; i++) {
        for (int32_t k = 0; k < group->topics[i].partitions_count; k++) {
            const struct offset_fetch_response_topics_partitions *row = &group->topics[i].partitions[k];

            visit(context, &(struct kafka_group_offset){group->topics[i].name, row->partition_index,
                                                        row->committed_leader_epoch, row->committed_offset,
                                                        row->metadata, .error = row->error_code});
        }
    }
    return group->error_code;
}

static int16_t read_batched(const struct offset_fetch_response_groups *group, kafka_group_visit visit, void *context)
{
    for (int32_t i = 0; i < group->topics_count && group->error_code == ERROR_NONE; i++) {
        for (int32_t k = 0; k < group->topics[i].partitions_count; k++) {
            const struct offset_fetch_response_groups_topics_partitions *row = &group->topics[i].partitions[k];

            visit(context, &(struct kafka_group_offset){group->topics[i].name, row->partition_index,
                                                        row->committed_leader_epoch, row->committed_offset,
                                                        row->metadata, .error = row->error_code, .own = row->own,
                                                        .outdated = row->outdated});
        }
    }
    return group->error_code;
}

static int16_t read_share(const struct describe_share_group_offsets_response_groups *group, kafka_group_visit visit,
                          void *context)
{
    for (int32_t i = 0; i < group->topics_count && group->error_code == ERROR_NONE; i++) {
        for (int32_t k = 0; k < group->topics[i].partitions_count; k++) {
            const struct describe_share_group_offsets_response_groups_topics_partitions *row =
                &group->topics[i].partitions[k];

            visit(context, &(struct kafka_group_offset){group->topics[i].topic_name, row->partition_index, .epoch = -1,
                                                        .offset = row->start_offset, .error = row->error_code,
                                                        .share = true, .lag = row->lag,
                                                        .schedule_floor = row->schedule_floor, .due_ms = row->due_ms,
                                                        .due_offset = row->due_offset});
        }
    }
    return group->error_code;
}

int16_t kafka_group_offsets_read(const struct kafka_call *call, struct string group, kafka_group_visit visit,
                                 void *context)
{
    const struct describe_share_group_offsets_response *starts = call->response;
    const struct offset_fetch_response *commits = call->response;
    const bool share = call->key == API_DESCRIBE_SHARE_GROUP_OFFSETS;

    if (call->response == NULL) {
        return kafka_call_error(call);
    }
    if (!share && call->version_max <= OFFSET_FETCH_ONE_GROUP) {
        return read_single(commits, visit, context);
    }
    /* Kafka does not keep the order of a request's groups. */
    for (int32_t i = 0; i < (share ? starts->groups_count : commits->groups_count); i++) {
        if (string_equal(share ? starts->groups[i].group_id : commits->groups[i].group_id, group)) {
            return (int16_t)(share ? read_share(&starts->groups[i], visit, context)
                                   : read_batched(&commits->groups[i], visit, context));
        }
    }
    return ERROR_UNKNOWN_SERVER_ERROR;
}
