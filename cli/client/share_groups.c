/* See share_groups.h. */
#include "cli/client/share_groups.h"

#include "cli/client/cli.h"
#include "common/base/memory.h"
#include "common/client/reset.h"
#include "common/rpc/client/client.h"
#include "common/wire/error.h"
#include "wire/alter_share_group_offsets.h"

static int16_t describe_error(const void *response)
{
    const struct share_group_describe_response *body = response;
    const int16_t code = body->groups_count == 1 ? body->groups->error_code : (int16_t)ERROR_UNKNOWN_SERVER_ERROR;

    return code == ERROR_GROUP_ID_NOT_FOUND || code == ERROR_UNSUPPORTED_VERSION ? (int16_t)ERROR_NONE : code;
}

bool share_group_describe(struct session *session, struct string name, const char *what, struct reply *reply,
                          const struct share_group_describe_response_groups **group)
{
    const struct share_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    const struct server *node = session_node(session);

    *group = NULL;
    memset(reply, 0, sizeof(*reply));
    if (node == NULL || server_version(node, API_SHARE_GROUP_DESCRIBE) < 0) {
        return node != NULL;
    }
    if (!group_call(session, name, what, API_SHARE_GROUP_DESCRIBE, VERSION_ANY, &request, describe_error, reply)) {
        return false;
    }
    const struct share_group_describe_response *body = reply_body(reply);

    *group = body->groups->error_code == ERROR_NONE ? body->groups : NULL;
    return true;
}

static int16_t alter_error(const void *response)
{
    const struct alter_share_group_offsets_response *body = response;
    int16_t code = body->error_code;

    for (int32_t i = 0; i < body->responses_count; i++) {
        for (int32_t k = 0; k < body->responses[i].partitions_count && code == ERROR_NONE; k++) {
            code = body->responses[i].partitions[k].error_code;
        }
    }
    return code;
}

bool share_seeks_apply(struct session *session, const struct share_seeks *seeks, const char *what)
{
    struct alter_share_group_offsets_request_topics rows = {
        .topic_name = seeks->topic,
        .partitions = memory_alloc_zero(seeks->count + 1, sizeof(*rows.partitions)),
        .partitions_count = (int32_t)seeks->count};
    const struct alter_share_group_offsets_request request = {
        .group_id = seeks->group, .topics = &rows, .topics_count = 1, .drop_scheduled = seeks->drop_scheduled};
    struct reply reply;

    for (size_t i = 0; i < seeks->count; i++) {
        rows.partitions[i].partition_index = seeks->partitions[i];
        rows.partitions[i].start_offset = seeks->offsets[i];
        rows.partitions[i].former_offset = seeks->positions != NULL ? reset_former_offset(&seeks->positions[i]) : 0;
    }
    const bool done = group_call(session, seeks->group, what, API_ALTER_SHARE_GROUP_OFFSETS, VERSION_ANY, &request,
                                 alter_error, &reply);

    reply_deinit(&reply);
    memory_free(rows.partitions);
    return done;
}

/* Asks one node about the partitions that it leads and that have no answer yet. False if it does not respond. */
static bool inspect_at(const struct route_node *node, struct string group, const struct routes *routes,
                       struct share_inspection *rows)
{
    struct share_acknowledge_request_topics topic = {
        .topic_id = routes->topic_id,
        .partitions = memory_alloc_zero((size_t)routes->partition_count + 1, sizeof(*topic.partitions))};
    const struct share_acknowledge_request request = {
        .group_id = group, .describe = true, .topics = &topic, .topics_count = 1};
    struct reply reply = {.done = false};

    for (int32_t i = 0; i < routes->partition_count; i++) {
        if (rows[i].wanted && rows[i].leader == NULL && routes->leaders[i] == node->id) {
            topic.partitions[topic.partitions_count].partition_index = i;
            topic.partitions[topic.partitions_count++].seek = rows[i].seeks ? &rows[i].seek : NULL;
        }
    }
    const struct share_acknowledge_response *body =
        topic.partitions_count > 0 ? server_query(node->server, API_SHARE_ACKNOWLEDGE, &request, &reply) : NULL;
    const bool responded = body != NULL;

    for (int32_t i = 0; responded && body->responses_count == 1 && i < body->responses->partitions_count; i++) {
        const struct share_acknowledge_response_responses_partitions *row = &body->responses->partitions[i];

        if (row->error_code == ERROR_NONE && row->partition_index >= 0 &&
            row->partition_index < routes->partition_count) {
            rows[row->partition_index].leader = node->server;
            rows[row->partition_index].counts = row->counts;
            rows[row->partition_index].dropped = row->dropped;
        }
    }
    reply_deinit(&reply);
    memory_free(topic.partitions);
    return responded;
}

void share_inspect(struct string group, const struct routes *routes, struct share_inspection *rows)
{
    /* A leader that still has the state from before an earlier reset fails one request, and then loads the new one. */
    for (size_t i = 0; i < routes->node_count; i++) {
        if (inspect_at(&routes->nodes[i], group, routes, rows)) {
            (void)inspect_at(&routes->nodes[i], group, routes, rows);
        }
    }
}
