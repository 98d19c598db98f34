/* A group's committed offsets, and their deletion. */
#include "common/client/lag_transactions.h"
#include "common/client/offset_deletion.h"
#include "common/wire/error.h"
#include "controller/console/api/groups.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"

struct lag_position *group_positions(struct request *request, struct named_group *group, size_t *count)
{
    struct group_batch batch = {
        &group->row, 1, group->describe_key, group->description, request->viewer.acls, .timeout_ms = CALL_TIMEOUT_MS,
        .unstarted = group->unstarted, .unavailable = group->unavailable};
    struct lag_position *positions = NULL;
    struct buffer found;

    buffer_init(&found);
    if (request_response(request, positions_fetch(request->link, &batch, &found), false) != NULL &&
        request_check(request, batch.error, STRING_NULL)) {
        *count = (size_t)group->row.partitions;
        positions = arena_need(request->arena, *count + 1, sizeof(*positions));
        memcpy(positions, found.data, found.size);
    }
    buffer_deinit(&found);
    return positions;
}

static struct string basis_name(enum lag_basis basis)
{
    static const char *const NAMES[] = {[LAG_COMMITTED] = "committed",     [LAG_BELOW_START] = "below_start",
                                        [LAG_UNCOMMITTED] = "uncommitted", [LAG_ABOVE_END] = "above_end",
                                        [LAG_NO_POSITION] = "no_position", [LAG_UNMEASURED] = "unmeasured"};

    return string_of(NAMES[basis]);
}

static void table_call(void *link, struct kafka_call *calls, size_t count)
{
    link_call(link, calls, count, CALL_TIMEOUT_MS);
}

static void table_offsets(void *link, struct offsets_options options, struct partition_offsets *rows, size_t count)
{
    options.timeout_ms = CALL_TIMEOUT_MS;
    link_offsets(link, options, rows, count);
}

static bool viewer_may_read(const void *acls, struct string topic)
{
    return acl_view_allows(acls, ACL_READ, ACL_TOPIC, topic);
}

static struct lag_transaction *find_transactions(struct request *request, const struct lag_position *positions,
                                                 size_t count)
{
    const struct kafka_runner runner = {table_call, table_offsets, request->link};
    const size_t node_count = image_broker_count(request->loop.image);
    int32_t *nodes = arena_need(request->arena, node_count + 1, sizeof(*nodes));
    const struct lag_transactions_query query = {
        &runner, positions, count, nodes, node_count, viewer_may_read, request->viewer.acls};

    for (size_t i = 0; i < node_count; i++) {
        nodes[i] = image_broker_at(request->loop.image, i)->id;
    }
    return lag_transactions_find(&query, request->arena);
}

static struct offset_row offset_row_of(const struct lag_position *at, struct lag_trend trend,
                                       struct partition_owners owners, const struct lag_transaction *transaction)
{
    const struct member_view owner = owners.first != NULL ? *owners.first : (struct member_view){0};

    return (struct offset_row){.topic = at->topic,
                               .partition = at->partition,
                               .committed = at->facts.committed,
                               .start_offset = at->facts.start,
                               .end_offset = at->facts.end,
                               .lag = at->lag.records,
                               .lag_seconds = seconds_of_lag(at->lag.ms),
                               .lag_basis = basis_name(at->lag.basis),
                               .trend = {string_of(lag_direction_name(trend.direction)), trend.direction},
                               .lag_change = trend.direction != TREND_UNKNOWN ? trend.change : UNKNOWN_SIGNED,
                               .trend_ms = trend.span_ms,
                               .owners = owners.count,
                               .member_id = owner.id,
                               .client_id = owner.client_id,
                               .host = owner.host,
                               .last_stable_offset = transaction->stable_offset,
                               .transaction_offset = transaction->blocks ? transaction->stable_offset : UNKNOWN,
                               .transactional_id = transaction->id,
                               .producer_id = transaction->producer_id,
                               .transaction_started = transaction->began_ms};
}

void list_group_offsets(struct request *request)
{
    struct table *table = table_create(request->scratch, &offset_rows);
    struct named_group group;
    size_t count = 0;

    if (!group_need(request, &group)) {
        return;
    }
    group.unstarted = true;
    struct lag_position *positions = group_positions(request, &group, &count);

    if (positions == NULL) {
        return;
    }
    /* Taken before the positions are measured, so that its histories have nothing newer than they are. */
    const struct survey *survey = request_catalog(request)->survey;

    link_lag(request->link, (struct offsets_options){.timeout_ms = CALL_TIMEOUT_MS}, positions, count);
    const int64_t now_ms = clock_now_ms();
    const struct lag_transaction *transactions = find_transactions(request, positions, count);
    struct partition_owners *owners = arena_need(request->arena, count + 1, sizeof(*owners));

    member_list_find_owners(&group.members, positions, count, owners);
    for (size_t i = 0; i < count; i++) {
        struct lag_history history = survey_lag_history(survey, group.row.id, &positions[i]);
        const struct offset_row row =
            offset_row_of(&positions[i], lag_history_add(&history, &positions[i], now_ms), owners[i], &transactions[i]);

        table_add(table, &row);
        table->incomplete = table->incomplete || positions[i].facts.end < 0;
    }
    respond_list(request, table, STRING_NULL);
}

static struct outcome offset_deletion_outcome(const void *response)
{
    return (struct outcome){offset_deletion_error(response), STRING_NULL};
}

void delete_group_offsets(struct request *request)
{
    const struct string topic = query_text(request, "topic", SIZE_MAX, REQUIRED);
    struct named_group group;
    size_t count = 0;
    const struct lag_position *positions =
        !request->failed && group_need(request, &group) ? group_positions(request, &group, &count) : NULL;

    if (positions == NULL) {
        return;
    }
    const struct offset_delete_request body =
        offset_deletion_request(group.row.id, topic, positions, count, request->arena);

    if (group.share || body.topics->partitions_count == 0) {
        (void)request_fail(request, 404, "NOT_FOUND", "The group has no committed offsets for this topic.");
        return;
    }
    const void *response = request_call(request, node_server((int32_t)group.row.coordinator),
                                        &(struct api_call){API_OFFSET_DELETE, 0, true, &body, offset_deletion_outcome});

    if (response != NULL && request_check(request, offset_deletion_error(response), STRING_NULL)) {
        sampler_refresh(request->service->sampler);
        respond_done(request);
    }
}
