/* See lag_details.h. */
#include "cli/group/lag_details.h"

#include "cli/client/offsets.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/consumer_group_describe.h"
#include "wire/share_group_describe.h"
#include "wire/streams_group_describe.h"

#include <inttypes.h>
#include <stdio.h>

void group_history_add(struct group_history *history, const struct group_positions *positions, int64_t now_ms,
                       struct lag_trend *trends)
{
    struct group_history next = {.partitions = memory_alloc_zero(positions->count + 1, sizeof(*next.partitions))};

    for (size_t i = 0; i < positions->count; i++) {
        const struct lag_position *row = &positions->rows[i];
        const struct lag_position *earlier = group_positions_find(&history->positions, row->topic, row->partition);

        (void)group_positions_add(&next.positions, row->topic, row->partition, row->facts.committed);
        if (earlier != NULL) {
            next.partitions[i] = history->partitions[earlier - history->positions.rows];
        }
        const struct lag_trend trend = lag_history_add(&next.partitions[i], row, now_ms);

        if (trends != NULL) {
            trends[i] = trend;
        }
    }
    group_history_deinit(history);
    *history = next;
}

void group_history_deinit(struct group_history *history)
{
    group_positions_free(&history->positions);
    memory_free(history->partitions);
}

/* Asks for all kinds of group at once. Kafka before 4.0 describes a group of another kind as a classic one
 * without members, so only members end the search. False if the members are unknown. */
static bool find_members(struct lag_details *details, struct session *session, struct string group,
                         struct member_list *members)
{
    const struct describe_groups_request classic = {.groups = &group, .groups_count = 1};
    const struct consumer_group_describe_request consumer = {.group_ids = &group, .group_ids_count = 1};
    const struct share_group_describe_request share = {.group_ids = &group, .group_ids_count = 1};
    const struct streams_group_describe_request streams = {.group_ids = &group, .group_ids_count = 1};
    const int16_t keys[] = {API_DESCRIBE_GROUPS, API_CONSUMER_GROUP_DESCRIBE, API_SHARE_GROUP_DESCRIBE,
                            API_STREAMS_GROUP_DESCRIBE};
    const void *const requests[] = {&classic, &consumer, &share, &streams};
    struct kafka_call call = {.route = {.kind = KAFKA_TO_GROUP, .name = group}, .version_max = VERSION_ANY};

    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        call.key = keys[i];
        call.request = requests[i];
        session_start(session, call, &details->descriptions[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        (void)reply_await(session, &details->descriptions[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(keys) && members->count == 0; i++) {
        const struct reply *reply = &details->descriptions[i];
        const bool responded = reply->call.status == STATUS_OK;
        const int error = responded ? member_list_read(keys[i], reply_body(reply), &details->arena, members)
                                    : kafka_call_error(&reply->call);

        if (error != ERROR_NONE && error != ERROR_GROUP_ID_NOT_FOUND && error != ERROR_UNSUPPORTED_VERSION) {
            return false;
        }
    }
    return true;
}

static struct lag_transaction *find_transactions(struct session *session, const struct group_positions *positions,
                                                 struct arena *arena)
{
    const struct kafka_runner runner = session_runner(session);
    struct buffer nodes;

    buffer_init(&nodes);
    LIST_EACH(link, &session->client.servers)
    {
        const struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (!server->controller && server->id >= 0) {
            buffer_append(&nodes, &server->id, sizeof(server->id));
        }
    }
    const struct lag_transactions_query query = {.runner = &runner,
                                                 .positions = positions->rows,
                                                 .count = positions->count,
                                                 .nodes = (const void *)nodes.data,
                                                 .node_count = nodes.size / sizeof(int32_t)};
    struct lag_transaction *found = lag_transactions_find(&query, arena);

    buffer_deinit(&nodes);
    return found;
}

void lag_details_find(struct lag_details *details, struct session *session, struct string group,
                      const struct group_positions *positions, struct group_history *history)
{
    struct member_list members = {0};

    *details = (struct lag_details){0};
    arena_init(&details->arena, SIZE_MAX / 2);
    if (history != NULL) {
        details->trends = arena_need(&details->arena, positions->count + 1, sizeof(*details->trends));
        group_history_add(history, positions, (int64_t)(env_now_ns(session->env) / NS_PER_MS), details->trends);
    }
    if (positions->count > 0 && find_members(details, session, group, &members)) {
        details->owners = arena_need(&details->arena, positions->count, sizeof(*details->owners));
        member_list_find_owners(&members, positions->rows, positions->count, details->owners);
    }
    details->transactions = find_transactions(session, positions, &details->arena);
    details->now_ms = env_wall_ms(session->env);
}

void lag_details_deinit(struct lag_details *details)
{
    for (size_t i = 0; i < ARRAY_COUNT(details->descriptions); i++) {
        reply_deinit(&details->descriptions[i]);
    }
    arena_deinit(&details->arena);
}

const char *lag_age_text(int64_t ms, char text[AGE_TEXT_SIZE])
{
    if (ms < 0) {
        (void)snprintf(text, AGE_TEXT_SIZE, "-");
    } else if (ms < 10000) {
        (void)snprintf(text, AGE_TEXT_SIZE, "%.1f s", (double)ms / 1000);
    } else if (ms / 3600000 < 2) {
        (void)snprintf(text, AGE_TEXT_SIZE, "%" PRId64 " s", ms / 1000);
    } else {
        (void)snprintf(text, AGE_TEXT_SIZE, "%" PRId64 " h", ms / 3600000);
    }
    return text;
}

static void trend_cell(struct table *table, struct lag_trend trend)
{
    char span[AGE_TEXT_SIZE];

    if (trend.direction == TREND_GROWING || trend.direction == TREND_SHRINKING) {
        table_cell(table, "%s %+" PRId64 " in %s", lag_direction_name(trend.direction), trend.change,
                   lag_age_text(trend.span_ms, span));
    } else {
        table_cell(table, "%s", trend.direction == TREND_UNKNOWN ? "-" : lag_direction_name(trend.direction));
    }
}

static void owner_cell(struct table *table, const struct partition_owners *owners)
{
    if (owners == NULL || owners->count == 0) {
        table_cell(table, "%s", owners == NULL ? "-" : "none");
    } else if (owners->count == 1) {
        table_cell(table, "%.*s (%.*s)", STRING_ARGS(owners->first->client_id), STRING_ARGS(owners->first->host));
    } else {
        table_cell(table, "%d members", owners->count);
    }
}

static void transaction_cell(struct table *table, const struct lag_transaction *transaction, int64_t now_ms)
{
    const int64_t offset = transaction->stable_offset;
    char age[AGE_TEXT_SIZE];

    if (!transaction->blocks) {
        table_cell(table, "%s", offset < 0 ? "-" : "none");
    } else if (transaction->began_ms >= 0) {
        table_cell(table, "%.*s at %" PRId64 ", for %s", STRING_ARGS(transaction->id), offset,
                   lag_age_text(now_ms > transaction->began_ms ? now_ms - transaction->began_ms : 0, age));
    } else if (transaction->id.data != NULL) {
        table_cell(table, "%.*s at %" PRId64, STRING_ARGS(transaction->id), offset);
    } else if (transaction->producer_id >= 0) {
        table_cell(table, "producer %" PRId64 " at %" PRId64, transaction->producer_id, offset);
    } else {
        table_cell(table, "at %" PRId64, offset);
    }
}

void lag_details_cells(const struct lag_details *details, size_t index, struct table *table)
{
    if (details->trends != NULL) {
        trend_cell(table, details->trends[index]);
    }
    owner_cell(table, details->owners != NULL ? &details->owners[index] : NULL);
    transaction_cell(table, &details->transactions[index], details->now_ms);
}

void lag_details_members(const struct lag_details *details, size_t index, struct json_writer *json)
{
    static const struct member_view NOBODY = {0};
    const struct partition_owners *owners = details->owners != NULL ? &details->owners[index] : NULL;
    const struct member_view *owner = owners != NULL && owners->first != NULL ? owners->first : &NOBODY;
    const struct lag_transaction *transaction = &details->transactions[index];
    const struct lag_trend trend =
        details->trends != NULL ? details->trends[index] : (struct lag_trend){.span_ms = KAFKA_UNKNOWN};

    json_member_string(json, "trend", string_of(lag_direction_name(trend.direction)));
    json_name(json, "lag_change");
    if (trend.direction == TREND_UNKNOWN) {
        json_null(json);
    } else {
        json_number(json, trend.change);
    }
    json_member_known(json, "trend_ms", trend.span_ms);
    json_member_known(json, "owners", owners != NULL ? owners->count : KAFKA_UNKNOWN);
    json_member_string(json, "member_id", owner->id);
    json_member_string(json, "client_id", owner->client_id);
    json_member_string(json, "host", owner->host);
    json_member_known(json, "last_stable_offset", transaction->stable_offset);
    json_member_known(json, "transaction_offset", transaction->blocks ? transaction->stable_offset : KAFKA_UNKNOWN);
    json_member_string(json, "transactional_id", transaction->id);
    json_member_known(json, "producer_id", transaction->producer_id);
    json_member_known(json, "transaction_started", transaction->began_ms);
}
