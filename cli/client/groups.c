/* See groups.h. */
#include "cli/client/groups.h"

#include "cli/client/group_topics.h"
#include "cli/client/offsets.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/client/group_offsets.h"
#include "common/wire/error.h"
#include "wire/delete_groups.h"
#include "wire/find_coordinator.h"
#include "wire/offset_commit.h"

#include <stdio.h>
#include <stdlib.h>

/* The first version that takes many groups. */
#define FIND_MANY_VERSION 4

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
    MEMORY_GROW(positions->rows, positions->capacity, positions->count + 1);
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

static void add_position(void *positions, const struct kafka_group_offset *row)
{
    struct lag_position *position =
        group_positions_add(positions, row->topic, row->partition, row->error == ERROR_NONE ? row->offset : -1);

    position->facts.shared = row->share;
    position->facts.share_lag = row->lag;
}

static void take_positions(const struct kafka_call *call, struct string group, struct group_positions *positions)
{
    if (kafka_group_offsets_read(call, group, add_position, positions) == ERROR_NONE) {
        group_positions_sort(positions);
        positions->coordinator = server_of(call->server);
    }
}

static bool fetch_alone(struct session *session, struct string group, bool share, struct group_positions *positions)
{
    struct arena arena;
    struct reply reply;

    arena_init(&arena, SIZE_MAX / 2);
    const struct kafka_call call = kafka_group_offsets_call(
        &arena, (struct kafka_group_query){&group, 1, share, .version = OFFSET_FETCH_ONE_GROUP});
    const bool done = group_call(session, group, share ? "fetch start offsets" : "fetch committed offsets", call.key,
                                 call.version_max, call.request, call.error_of, &reply);

    *positions = (struct group_positions){0};
    if (done) {
        take_positions(&reply.call, group, positions);
    }
    reply_deinit(&reply);
    arena_deinit(&arena);
    return done;
}

bool group_positions_fetch(struct session *session, struct string group, struct group_positions *positions)
{
    return fetch_alone(session, group, false, positions);
}

bool share_positions_fetch(struct session *session, struct string group, struct group_positions *positions)
{
    return fetch_alone(session, group, true, positions);
}

/* Groups that are asked for together. Those without a `coordinator` afterwards have to be asked for alone. */
struct group_batch {
    const struct string *names;
    struct group_positions *positions;
    int32_t count;
    bool share;
    struct server *coordinators[GROUPS_PER_REQUEST]; /* NULL: not found */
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

/* Sends one request to each coordinator, all at once. */
static void batch_ask_coordinators(struct session *session, struct group_batch *batch)
{
    struct reply *replies[GROUPS_PER_REQUEST] = {NULL}; /* the groups of a coordinator share one */
    struct string names[GROUPS_PER_REQUEST];
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    for (int32_t first = 0; first < batch->count; first++) {
        const struct server *coordinator = batch->coordinators[first];
        struct kafka_group_query query = {.groups = names, .share = batch->share, .version = OFFSET_FETCH_MANY_GROUPS};

        if (coordinator == NULL || replies[first] != NULL) {
            continue;
        }
        replies[first] = arena_need(&arena, 1, sizeof(struct reply));
        for (int32_t i = first; i < batch->count; i++) {
            if (batch->coordinators[i] == coordinator) {
                replies[i] = replies[first];
                names[query.count++] = batch->names[i];
            }
        }
        struct kafka_call call = kafka_group_offsets_call(&arena, query);

        call.route = (struct kafka_route){.kind = KAFKA_TO_SERVER, .server = coordinator->peer};
        session_start(session, call, replies[first]);
    }
    for (int32_t first = 0; first < batch->count; first++) {
        struct reply *reply = replies[first];

        if (reply == NULL) {
            continue;
        }
        (void)reply_await(session, reply);
        for (int32_t i = first; i < batch->count; i++) {
            if (replies[i] == reply) {
                replies[i] = NULL;
                take_positions(&reply->call, batch->names[i], &batch->positions[i]);
            }
        }
        reply_deinit(reply);
    }
    arena_deinit(&arena);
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

static void try_fetch(struct session *session, const struct string *groups, size_t count, bool share,
                      struct group_positions *positions)
{
    struct group_batch batch = {.names = groups, .positions = positions, .count = (int32_t)count, .share = share};
    struct server *node = session_find_node(session);

    ASSERT(count <= GROUPS_PER_REQUEST);
    memset(positions, 0, count * sizeof(*positions));
    if (node != NULL && server_version(node, API_FIND_COORDINATOR) >= FIND_MANY_VERSION) {
        batch_find_coordinators(node, &batch);
        batch_ask_coordinators(session, &batch);
    }
}

void group_positions_try_fetch(struct session *session, const struct string *groups, size_t count,
                               struct group_positions *positions)
{
    try_fetch(session, groups, count, false, positions);
}

void share_positions_try_fetch(struct session *session, const struct string *groups, size_t count,
                               struct group_positions *positions)
{
    try_fetch(session, groups, count, true, positions);
}

static void batch_delete(struct group_batch *batch, struct server *coordinator, bool *deleted)
{
    struct string names[GROUPS_PER_REQUEST];
    struct delete_groups_request request = {.groups_names = names};
    struct reply reply;

    for (int32_t i = 0; i < batch->count; i++) {
        if (batch->coordinators[i] == coordinator) {
            batch->coordinators[i] = NULL;
            names[request.groups_names_count++] = batch->names[i];
        }
    }
    const struct delete_groups_response *body = server_query(coordinator, API_DELETE_GROUPS, &request, &reply);

    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        const int32_t index = batch_index(batch, body->results[i].group_id, 0);

        if (index >= 0 && body->results[i].error_code == ERROR_NONE) {
            deleted[index] = true;
        }
    }
    reply_deinit(&reply);
}

void groups_try_delete(struct session *session, const struct string *groups, size_t count, bool *deleted)
{
    struct server *node = count > 1 ? session_find_node(session) : NULL;

    if (node == NULL || server_version(node, API_FIND_COORDINATOR) < FIND_MANY_VERSION) {
        return;
    }
    for (size_t at = 0; at < count; at += GROUPS_PER_REQUEST) {
        struct group_batch batch = {
            .names = &groups[at],
            .count = (int32_t)(count - at < GROUPS_PER_REQUEST ? count - at : GROUPS_PER_REQUEST)};

        batch_find_coordinators(node, &batch);
        for (int32_t i = 0; i < batch.count; i++) {
            if (batch.coordinators[i] != NULL) {
                batch_delete(&batch, batch.coordinators[i], &deleted[at]);
            }
        }
    }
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
