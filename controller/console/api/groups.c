/* Groups and their members. */
#include "controller/console/api/groups.h"

#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/consumer_group_describe.h"
#include "wire/delete_groups.h"
#include "wire/describe_groups.h"
#include "wire/find_coordinator.h"
#include "wire/share_group_describe.h"
#include "wire/streams_group_describe.h"

OUTCOME_OF_FIRST(coordinator_outcome, find_coordinator_response, coordinators)
OUTCOME_OF_FIRST(classic_outcome, describe_groups_response, groups)
OUTCOME_OF_FIRST(consumer_outcome, consumer_group_describe_response, groups)
OUTCOME_OF_FIRST(share_outcome, share_group_describe_response, groups)
OUTCOME_OF_FIRST(streams_outcome, streams_group_describe_response, groups)
OUTCOME_OF_FIRST(deletion_outcome, delete_groups_response, results)

/* Each kind of group has its own request. */
struct group_kind {
    const char *name;
    void (*summarize)(struct named_group *group);
};

static void write_member(struct request *request, const struct member_view *member)
{
    struct json_writer *json = request->json;

    json_begin_object(json);
    json_member_string(json, "id", member->id);
    json_member_string(json, "instance_id", member->instance_id);
    json_member_string(json, "client_id", member->client_id);
    json_member_string(json, "host", member->host);
    json_name(json, "assignment");
    json_begin_array(json);
    for (const struct member_topic *topic = member->topics; topic != NULL; topic = topic->next) {
        if (acl_view_allows(request->viewer.acls, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
            json_begin_object(json);
            json_member_string(json, "topic", topic->name);
            json_member_ids(json, "partitions", topic->partitions, topic->count);
            json_end_object(json);
        }
    }
    json_end_array(json);
    json_end_object(json);
}

static void summarize_classic(struct named_group *group)
{
    const struct describe_groups_response *response = group->description;

    group->row.state = response->groups->group_state;
    group->assignor = response->groups->protocol_data;
}

static void summarize_consumer(struct named_group *group)
{
    const struct consumer_group_describe_response *response = group->description;

    group->row.state = response->groups->group_state;
    group->assignor = response->groups->assignor_name;
}

static void summarize_share(struct named_group *group)
{
    const struct share_group_describe_response *response = group->description;

    group->share = true;
    group->row.state = response->groups->group_state;
    group->assignor = response->groups->assignor_name;
}

static void summarize_streams(struct named_group *group)
{
    const struct streams_group_describe_response *response = group->description;

    group->row.state = response->groups->group_state;
}

static struct outcome find_coordinator(struct request *request, struct named_group *group)
{
    const struct find_coordinator_request body = {.coordinator_keys = &group->row.id, .coordinator_keys_count = 1};
    const int32_t node = request_any_node(request);
    const struct find_coordinator_response *response =
        node >= 0 ? request_call(request, node_server(node),
                                 &(struct api_call){API_FIND_COORDINATOR, 4, false, &body, coordinator_outcome})
                  : NULL;

    if (response == NULL) {
        return (struct outcome){ERROR_COORDINATOR_NOT_AVAILABLE, STRING("No node responds.")};
    }
    group->row.coordinator = response->coordinators_count > 0 ? response->coordinators->node_id : UNKNOWN;
    return coordinator_outcome(response);
}

static struct outcome describe(struct request *request, struct named_group *group)
{
    static const struct group_kind kinds[] = {{"classic", summarize_classic},
                                              {"consumer", summarize_consumer},
                                              {GROUP_TYPE_SHARE, summarize_share},
                                              {"streams", summarize_streams}};
    struct string *id = &group->row.id;
    const struct describe_groups_request classic = {.groups = id, .groups_count = 1};
    const struct consumer_group_describe_request consumer = {.group_ids = id, .group_ids_count = 1};
    const struct share_group_describe_request share = {.group_ids = id, .group_ids_count = 1};
    const struct streams_group_describe_request streams = {.group_ids = id, .group_ids_count = 1};
    const struct api_call calls[] = {{API_DESCRIBE_GROUPS, 6, false, &classic, classic_outcome},
                                       {API_CONSUMER_GROUP_DESCRIBE, 0, false, &consumer, consumer_outcome},
                                       {API_SHARE_GROUP_DESCRIBE, 1, false, &share, share_outcome},
                                       {API_STREAMS_GROUP_DESCRIBE, 0, false, &streams, streams_outcome}};

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        const void *response = request_call(request, node_server((int32_t)group->row.coordinator), &calls[i]);
        const struct outcome outcome =
            response != NULL ? calls[i].outcome(response) : (struct outcome){ERROR_NETWORK_EXCEPTION, STRING_NULL};

        if (outcome.code == ERROR_NONE) {
            group->exists = true;
            group->describe_key = calls[i].key;
            group->description = response;
            group->row.type = string_of(kinds[i].name);
            kinds[i].summarize(group);
            (void)member_list_read(calls[i].key, response, request->arena, &group->members);
        }
        if (outcome.code != ERROR_GROUP_ID_NOT_FOUND && outcome.code != ERROR_UNSUPPORTED_VERSION) {
            return outcome;
        }
    }
    return (struct outcome){ERROR_NONE, STRING_NULL};
}

bool group_find(struct request *request, struct named_group *group)
{
    struct outcome outcome;

    *group = (struct named_group){.row.id = query_text(request, "id", INT16_MAX, REQUIRED)};
    do {
        outcome = find_coordinator(request, group);
        outcome = outcome.code == ERROR_NONE ? describe(request, group) : outcome;
    } while (kafka_error_retriable(outcome.code) && request_retry(request));
    return request_check(request, outcome.code, outcome.message);
}

bool group_need(struct request *request, struct named_group *group)
{
    return group_find(request, group) &&
           (group->exists || request_check(request, ERROR_GROUP_ID_NOT_FOUND, STRING_NULL));
}

void list_groups(struct request *request)
{
    const struct string topic = query_text(request, "topic", TOPIC_NAME_LENGTH_MAX, OPTIONAL);

    respond_list(request, request_catalog(request)->survey->groups, topic.size > 0 ? topic : STRING_NULL);
}

void list_queues(struct request *request)
{
    respond_list(request, request_catalog(request)->survey->queues, STRING_NULL);
}

/* The coordinator leaves such topics out without a word, so only the survey knows of them. */
static bool has_hidden_topics(struct request *request, struct string id)
{
    const struct group_row *surveyed =
        request->viewer.acls != NULL ? survey_group(request_catalog(request)->survey, id) : NULL;
    bool hidden = false;

    for (size_t i = 0; surveyed != NULL && i < surveyed->topics.count; i++) {
        hidden = hidden || !acl_view_allows(request->viewer.acls, ACL_DESCRIBE, ACL_TOPIC, surveyed->topics.items[i]);
    }
    return hidden;
}

void get_group(struct request *request)
{
    struct json_writer *json = request->json;
    struct named_group group;
    size_t count = 0;
    struct lag_position *positions = group_need(request, &group) ? group_positions(request, &group, &count) : NULL;

    if (positions == NULL) {
        return;
    }
    link_lag(request->link, (struct offsets_options){.timeout_ms = CALL_TIMEOUT_MS}, positions, count);
    positions_sum(positions, count, request->arena, &group.row);
    json_begin_object(json);
    json_name(json, "group");
    row_write(&group_rows, &group.row, &request->viewer, json);
    json_member_string(json, "assignor", group.assignor.size > 0 ? group.assignor : STRING_NULL);
    json_member_bool(json, "partial", has_hidden_topics(request, group.row.id));
    json_name(json, "members");
    json_begin_array(json);
    for (int32_t i = 0; i < group.members.count; i++) {
        write_member(request, &group.members.items[i]);
    }
    json_end_array(json);
    member_operations(request, "operations", ACL_GROUP, group.row.id);
    json_end_object(json);
}

void delete_group(struct request *request)
{
    struct named_group group;
    const struct delete_groups_request body = {.groups_names = &group.row.id, .groups_names_count = 1};
    const void *response = group_need(request, &group)
                               ? request_call(request, node_server((int32_t)group.row.coordinator),
                                              &(struct api_call){API_DELETE_GROUPS, 2, true, &body, deletion_outcome})
                               : NULL;

    if (response != NULL && request_check(request, deletion_outcome(response).code, STRING_NULL)) {
        sampler_refresh(request->service->sampler);
        respond_done(request);
    }
}
