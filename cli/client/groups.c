/* See groups.h. */
#include "cli/client/groups.h"

#include "cli/client/group_topics.h"
#include "cli/client/offsets.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/delete_groups.h"
#include "wire/find_coordinator.h"
#include "wire/offset_commit.h"

#include <stdio.h>
#include <stdlib.h>

/* With one group and names of topics, which every server has. */
#define OFFSETS_VERSION 7
/* The first versions that take many groups; this OffsetFetch still has names of topics. */
#define FIND_MANY_VERSION 4
#define OFFSETS_MANY_VERSION 8
#define GROUPS_PER_REQUEST 500

void coordinator_complain(const struct kafka_call *call, const char *what)
{
    const struct server *server = server_of(call->server);
    const bool of_group = call->route.kind == KAFKA_TO_GROUP;
    char text[320];

    snprintf(text, sizeof(text), "cannot %s", what);
    if (call->status == STATUS_OK || call->status == STATUS_NOT_FOUND || call->status == STATUS_UNSUPPORTED) {
        cli_resource_error(text, (struct named_resource){of_group ? ACL_GROUP : ACL_TRANSACTIONAL_ID, call->route.name},
                           server->name, kafka_call_error(call), STRING_NULL);
    } else if (call->target != NULL) {
        cli_error("%s: the %s coordinator at %s does not respond", text, of_group ? "group" : "transaction",
                  server_of(call->target)->name);
        cli_hint("check the cluster: millrace status");
    } else if (server != NULL) {
        server_complain(server, what, call->status);
    } else {
        cli_error("%s: no node has named the coordinator in time", text);
    }
}

static bool coordinator_call(struct session *session, enum kafka_route_kind kind, struct string name, const char *what,
                             int16_t key, int16_t version_max, const void *request,
                             int16_t (*error_of)(const void *response), struct reply *reply)
{
    const struct kafka_call call = {.route = {.kind = kind, .name = name},
                                    .key = key,
                                    .version_max = version_max,
                                    .request = request,
                                    .error_of = error_of,
                                    .retry = KAFKA_RETRY_ALWAYS};

    *reply = (struct reply){.done = false};
    if (session_node(session) == NULL) {
        return false;
    }
    if (session_call(session, call, reply) != STATUS_OK || reply->call.error != ERROR_NONE) {
        coordinator_complain(&reply->call, what);
        return false;
    }
    return true;
}

bool group_call(struct session *session, struct string group, const char *what, int16_t key, int16_t version_max,
                const void *request, int16_t (*error_of)(const void *response), struct reply *reply)
{
    return coordinator_call(session, KAFKA_TO_GROUP, group, what, key, version_max, request, error_of, reply);
}

bool transaction_call(struct session *session, struct string id, const char *what, int16_t key, int16_t version_max,
                      const void *request, int16_t (*error_of)(const void *response), struct reply *reply)
{
    return coordinator_call(session, KAFKA_TO_TRANSACTION, id, what, key, version_max, request, error_of, reply);
}

static int16_t deleted_error(const void *response)
{
    const struct delete_groups_response *body = response;

    return body->results_count == 1 ? body->results[0].error_code : (int16_t)ERROR_UNKNOWN_SERVER_ERROR;
}

bool group_delete(struct session *session, struct string group, int16_t *code)
{
    const struct delete_groups_request request = {.groups_names = &group, .groups_names_count = 1};
    struct reply reply;
    char what[300];

    snprintf(what, sizeof(what), "delete group %.*s", STRING_ARGS(group));
    const bool done = group_call(session, group, what, API_DELETE_GROUPS, VERSION_ANY, &request, deleted_error, &reply);

    *code = reply.done && reply.call.status == STATUS_OK ? deleted_error(reply_body(&reply))
                                                         : (int16_t)ERROR_COORDINATOR_NOT_AVAILABLE;
    reply_deinit(&reply);
    return done;
}

/* --- positions --- */

static int16_t fetched_error(const void *response)
{
    return ((const struct offset_fetch_response *)response)->error_code;
}

void group_positions_sort(struct group_positions *positions)
{
    if (positions->count > 0) {
        qsort(positions->rows, positions->count, sizeof(*positions->rows), lag_position_compare);
    }
}

const struct lag_position *group_positions_find(const struct group_positions *positions, struct string topic,
                                                  int32_t partition)
{
    const struct lag_position key = {.topic = topic, .partition = partition};

    return positions->count > 0 ? bsearch(&key, positions->rows, positions->count, sizeof(key), lag_position_compare)
                                : NULL;
}

struct lag_position *group_positions_add(struct group_positions *positions, struct string topic, int32_t partition,
                                         int64_t committed)
{
    /* The capacity doubles whenever the count reaches a power of two. */
    if ((positions->count & (positions->count - 1)) == 0) {
        positions->rows = memory_resize(positions->rows, (2 * positions->count) + 1, sizeof(*positions->rows));
    }
    positions->rows[positions->count] = (struct lag_position){
        .topic = {memory_copy_text(topic.data, topic.size), topic.size},
        .partition = partition,
        .facts.committed = committed};
    return &positions->rows[positions->count++];
}

void group_positions_measure(struct session *session, struct group_positions *groups, size_t count)
{
    struct lag_query query = {.options = {.fetch = true, .patience_ms = OFFSETS_BRIEFLY_MS}, .times = true};
    struct buffer all;

    buffer_init(&all);
    for (size_t i = 0; i < count; i++) {
        buffer_append(&all, groups[i].rows, groups[i].count * sizeof(*groups[i].rows));
        query.count += groups[i].count;
    }
    query.positions = (void *)all.data;
    offsets_measure(session, query);
    for (size_t i = 0, at = 0; i < count; i++) {
        for (size_t k = 0; k < groups[i].count; k++) {
            groups[i].rows[k] = query.positions[at++];
        }
    }
    buffer_deinit(&all);
}

static void take_positions(const struct offset_fetch_response *body, struct group_positions *positions)
{
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &body->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            group_positions_add(positions, topic->name, topic->partitions[k].partition_index,
                                topic->partitions[k].committed_offset);
        }
    }
}

/* One group of a response about many, whose rows are of other types. */
static void take_group_positions(const struct offset_fetch_response_groups *group, struct group_positions *positions)
{
    for (int32_t i = 0; i < group->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *topic = &group->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            group_positions_add(positions, topic->name, topic->partitions[k].partition_index,
                                topic->partitions[k].committed_offset);
        }
    }
}

bool group_positions_fetch(struct session *session, struct string group, struct group_positions *positions)
{
    struct offset_fetch_request request;
    struct reply reply;
    bool done;

    *positions = (struct group_positions){0};
    offset_fetch_request_init(&request);
    request.group_id = group;
    request.topics_count = -1;
    done = group_call(session, group, "fetch committed offsets", API_OFFSET_FETCH, OFFSETS_VERSION, &request,
                      fetched_error, &reply);
    if (done) {
        take_positions(reply_body(&reply), positions);
        group_positions_sort(positions);
        positions->coordinator = server_of(reply.call.server);
    }
    reply_deinit(&reply);
    return done;
}

/* Groups that are asked for together. Those without a `coordinator` afterwards have to be asked for alone. */
struct group_batch {
    const struct string *names;
    struct group_positions *positions;
    int32_t count;
    struct server *coordinators[GROUPS_PER_REQUEST]; /* NULL: not found, or asked already */
};

/* Responses need not have the order of the request, but as a rule do: the search begins at `expected`. -1: the name is
 * not in the batch. */
static int32_t batch_index(const struct group_batch *batch, struct string name, int32_t expected)
{
    for (int32_t i = 0; i < batch->count; i++) {
        if (string_equal(batch->names[(expected + i) % batch->count], name)) {
            return (expected + i) % batch->count;
        }
    }
    return -1;
}

static void batch_find_coordinators(struct server *node, struct group_batch *batch)
{
    struct string keys[GROUPS_PER_REQUEST];
    struct find_coordinator_request request;
    struct reply reply;

    memcpy(keys, batch->names, (size_t)batch->count * sizeof(*keys));
    find_coordinator_request_init(&request);
    request.coordinator_keys = keys;
    request.coordinator_keys_count = batch->count;
    if (server_call(node, API_FIND_COORDINATOR, VERSION_ANY, &request, &reply) == STATUS_OK) {
        const struct find_coordinator_response *body = reply_body(&reply);

        for (int32_t i = 0; i < body->coordinators_count; i++) {
            const struct find_coordinator_response_coordinators *row = &body->coordinators[i];
            const int32_t index = batch_index(batch, row->key, i);

            if (index >= 0 && row->error_code == ERROR_NONE) {
                batch->coordinators[index] = server_at_host(node->session, row->host, row->port);
            }
        }
    }
    reply_deinit(&reply);
}

static void batch_take(struct server *coordinator, const struct offset_fetch_response *body, struct group_batch *batch)
{
    int32_t index = -1;

    for (int32_t i = 0; body != NULL && i < body->groups_count; i++) {
        index = batch_index(batch, body->groups[i].group_id, index + 1);
        if (index >= 0 && body->groups[i].error_code == ERROR_NONE && batch->positions[index].coordinator == NULL) {
            batch->positions[index].coordinator = coordinator;
            take_group_positions(&body->groups[i], &batch->positions[index]);
            group_positions_sort(&batch->positions[index]);
        }
    }
}

/* Sends one request to each coordinator, all at once. */
static void batch_ask_coordinators(struct session *session, struct group_batch *batch)
{
    struct offset_fetch_request_groups groups[GROUPS_PER_REQUEST];
    struct offset_fetch_request_groups *next = groups;
    struct offset_fetch_request *requests = memory_alloc_zero((size_t)batch->count, sizeof(*requests));
    struct reply *replies = memory_alloc_zero((size_t)batch->count, sizeof(*replies));
    struct kafka_call call = {
        .key = API_OFFSET_FETCH, .version_min = OFFSETS_MANY_VERSION, .version_max = OFFSETS_MANY_VERSION};
    size_t asked = 0;

    for (int32_t first = 0; first < batch->count; first++) {
        const struct server *coordinator = batch->coordinators[first];

        if (coordinator == NULL) {
            continue;
        }
        offset_fetch_request_init(&requests[asked]);
        requests[asked].groups = next;
        for (int32_t i = first; i < batch->count; i++) {
            if (batch->coordinators[i] == coordinator) {
                batch->coordinators[i] = NULL;
                offset_fetch_request_groups_init(next);
                next->group_id = batch->names[i];
                next++->topics_count = -1;
                requests[asked].groups_count++;
            }
        }
        call.route = (struct kafka_route){.kind = KAFKA_TO_SERVER, .server = coordinator->peer};
        call.request = &requests[asked];
        session_start(session, call, &replies[asked++]);
    }
    for (size_t i = 0; i < asked; i++) {
        batch_take(server_of(replies[i].call.route.server), reply_await(session, &replies[i]), batch);
        reply_deinit(&replies[i]);
    }
    memory_free(replies);
    memory_free(requests);
}

/* A group that gets an error here, because its coordinator moves or loads, is then asked for alone, with retries and an
 * error line. So are the groups of servers that know no batches. */
static bool batch_fetch(struct session *session, struct group_batch *batch)
{
    struct server *node = session_node(session);
    bool done = node != NULL;

    if (done && batch->count > 1 && server_version(node, API_FIND_COORDINATOR) >= FIND_MANY_VERSION) {
        batch_find_coordinators(node, batch);
        batch_ask_coordinators(session, batch);
    }
    for (int32_t i = 0; i < batch->count && done; i++) {
        done = batch->positions[i].coordinator != NULL ||
               group_positions_fetch(session, batch->names[i], &batch->positions[i]);
    }
    if (done) {
        group_topics_add(session, batch->names, batch->positions, (size_t)batch->count);
    }
    return done;
}

bool group_positions_fetch_many(struct session *session, const struct string *groups, size_t count,
                                struct group_positions *positions)
{
    bool done = true;

    memset(positions, 0, count * sizeof(*positions));
    for (size_t at = 0; at < count && done; at += GROUPS_PER_REQUEST) {
        struct group_batch batch = {
            .names = &groups[at],
            .positions = &positions[at],
            .count = (int32_t)(count - at < GROUPS_PER_REQUEST ? count - at : GROUPS_PER_REQUEST)};

        done = batch_fetch(session, &batch);
    }
    if (done) {
        group_positions_measure(session, positions, count);
    }
    for (size_t i = 0; i < count && !done; i++) {
        group_positions_free(&positions[i]);
    }
    return done;
}

void group_positions_free(struct group_positions *positions)
{
    for (size_t i = 0; i < positions->count; i++) {
        memory_free((char *)(uintptr_t)positions->rows[i].topic.data);
    }
    memory_free(positions->rows);
    *positions = (struct group_positions){0};
}

int16_t group_commit_error(const void *response)
{
    const struct offset_commit_response *body = response;

    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t k = 0; k < body->topics[i].partitions_count; k++) {
            if (body->topics[i].partitions[k].error_code != ERROR_NONE) {
                return body->topics[i].partitions[k].error_code;
            }
        }
    }
    return ERROR_NONE;
}
