/* A group's committed offsets, their deletion and their reset. */
#include "common/client/lag_transactions.h"
#include "common/client/offset_deletion.h"
#include "common/wire/error.h"
#include "controller/console/api/groups.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/offset_commit.h"

/* For a leader that has not opened its partition yet, as happens just after a topic was created. It limits only
 * retries, not the wait for a response. */
#define PATIENCE_MS 500

struct reset {
    struct named_group group;
    struct reset_target target;
    struct lag_position *positions;
    struct reset_plan *plans; /* for each position */
    size_t count;
};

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

/* Replaces the positions by those of one topic's partitions, or of one partition, whether committed or not. */
static void narrow(struct request *request, struct reset *reset, struct string name, int64_t partition)
{
    const struct topic_image *topic = request_topic(request, name, ACL_DESCRIBE);
    const int32_t count = topic != NULL ? topic_image_partition_count(topic) : 0;
    struct lag_position *all = arena_need(request->arena, (size_t)count + 1, sizeof(*all));

    if (topic == NULL ||
        (partition >= count && !request_check(request, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING_NULL))) {
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        all[i] = position_of(topic, i, UNKNOWN);
        all[i].facts.shared = reset->group.share;
    }
    for (size_t i = 0; i < reset->count; i++) {
        if (string_equal(reset->positions[i].topic, name) && reset->positions[i].partition < count) {
            all[reset->positions[i].partition] = reset->positions[i];
        }
    }
    reset->positions = partition >= 0 ? all + partition : all;
    reset->count = partition >= 0 ? 1 : (size_t)count;
}

/* A reset to the end skips everything, even where a share group has no other records left than scheduled ones. */
static bool drops_scheduled(const struct reset *reset)
{
    return reset->target.kind == RESET_TO_LATEST;
}

static void plan(struct request *request, struct reset *reset)
{
    const struct offsets_options options = {.by_time = reset->target.kind == RESET_TO_TIME,
                                            .time_ms = reset->target.value,
                                            .timeout_ms = CALL_TIMEOUT_MS,
                                            .patience_ms = PATIENCE_MS};

    reset->plans = arena_need(request->arena, reset->count + 1, sizeof(*reset->plans));
    link_lag(request->link, options, reset->positions, reset->count);
    for (size_t i = 0; i < reset->count; i++) {
        const struct lag_position *position = &reset->positions[i];

        reset->plans[i] = reset_plan_of(reset->target, position);
        if (reset->plans[i].offset != KAFKA_UNKNOWN) {
            continue;
        }
        if (position->error == ERROR_TOPIC_AUTHORIZATION_FAILED) {
            (void)request_check(request, position->error, STRING_NULL);
        }
        (void)request_fail(request, 503, "UNAVAILABLE", "Partition %d of %.*s %s (%s).", position->partition,
                           STRING_ARGS(position->topic),
                           position->leader == NULL ? "has no leader" : "got no offsets from its leader",
                           kafka_error_name(position->error));
    }
    if (reset->group.share && !request->failed) {
        queue_preview_reset(request, &reset->group, reset->positions, reset->plans, reset->count,
                            drops_scheduled(reset));
    }
}

static void commit(struct request *request, const struct reset *reset)
{
    struct offset_commit_request_topics_partitions *rows = arena_need(request->arena, reset->count + 1, sizeof(*rows));
    struct offset_commit_request body = {.group_id = reset->group.row.id,
                                         .generation_id_or_member_epoch = -1,
                                         .member_id = STRING(""),
                                         .reset = true,
                                         .topics = arena_need(request->arena, reset->count + 1, sizeof(*body.topics))};
    const struct offset_commit_response *response;

    for (size_t i = 0; i < reset->count; i++) {
        if (i == 0 || !string_equal(reset->positions[i].topic, reset->positions[i - 1].topic)) {
            body.topics[body.topics_count].name = reset->positions[i].topic;
            body.topics[body.topics_count++].partitions = &rows[i];
            /* The coordinator would commit the other topics, and a reset is to be whole. */
            (void)request_authorize(request, ACL_READ, ACL_TOPIC, reset->positions[i].topic);
        }
        body.topics[body.topics_count - 1].partitions_count++;
        rows[i] = (struct offset_commit_request_topics_partitions){.partition_index = reset->positions[i].partition,
                                                                   .committed_offset = reset->plans[i].offset,
                                                                   .committed_leader_epoch = -1,
                                                                   .committed_metadata = STRING("")};
        rows[i].former_offset = reset_former_offset(&reset->positions[i]);
    }
    response = request_call(request, node_server((int32_t)reset->group.row.coordinator),
                            &(struct api_call){API_OFFSET_COMMIT, 8, true, &body, NULL});
    for (int32_t t = 0; response != NULL && t < response->topics_count; t++) {
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const int16_t code = response->topics[t].partitions[p].error_code;

            (void)request_check(request, (int16_t)(code == ERROR_UNKNOWN_MEMBER_ID ? ERROR_NON_EMPTY_GROUP : code),
                                STRING_NULL);
        }
    }
}

static void set_start_offsets(struct request *request, const struct reset *reset)
{
    struct alter_share_group_offsets_request_topics_partitions *rows =
        arena_need(request->arena, reset->count + 1, sizeof(*rows));
    struct alter_share_group_offsets_request body = {
        .group_id = reset->group.row.id,
        .topics = arena_need(request->arena, reset->count + 1, sizeof(*body.topics)),
        .drop_scheduled = drops_scheduled(reset)};

    for (size_t i = 0; i < reset->count; i++) {
        if (i == 0 || !string_equal(reset->positions[i].topic, reset->positions[i - 1].topic)) {
            body.topics[body.topics_count++] = (struct alter_share_group_offsets_request_topics){
                .topic_name = reset->positions[i].topic, .partitions = &rows[i]};
            (void)request_authorize(request, ACL_READ, ACL_TOPIC, reset->positions[i].topic);
        }
        body.topics[body.topics_count - 1].partitions_count++;
        rows[i].partition_index = reset->positions[i].partition;
        rows[i].start_offset = reset->plans[i].offset;
        rows[i].former_offset = reset_former_offset(&reset->positions[i]);
    }
    const struct alter_share_group_offsets_response *response =
        request_call(request, node_server((int32_t)reset->group.row.coordinator),
                     &(struct api_call){API_ALTER_SHARE_GROUP_OFFSETS, 0, true, &body, NULL});

    if (response == NULL || !request_check(request, response->error_code, response->error_message)) {
        return;
    }
    for (int32_t t = 0; t < response->responses_count; t++) {
        for (int32_t p = 0; p < response->responses[t].partitions_count; p++) {
            (void)request_check(request, response->responses[t].partitions[p].error_code, STRING_NULL);
        }
    }
}

static void write_reset(struct json_writer *json, const struct reset *reset, bool applied)
{
    json_begin_object(json);
    json_member_bool(json, "applied", applied);
    json_member_bool(json, "active", reset->group.members.count > 0);
    json_name(json, "items");
    json_begin_array(json);
    for (size_t i = 0; i < reset->count; i++) {
        const struct lag_position *row = &reset->positions[i];

        json_begin_object(json);
        json_member_string(json, "topic", row->topic);
        json_member_known(json, "partition", row->partition);
        json_member_known(json, "committed", row->facts.committed);
        json_member_known(json, "new_offset", reset->plans[i].offset);
        json_member_known(json, "lag", row->lag.records);
        json_member_known(json, "new_lag", reset->plans[i].new_lag);
        json_member_known(json, "dropped", reset->plans[i].skipped);
        json_member_known(json, "repeated", reset->plans[i].repeated);
        json_member_number(json, "wanted_offset", reset->plans[i].wanted);
        json_member_text(json, "clamp", reset_clamp_text(reset->plans[i].clamp));
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

void reset_group_offsets(struct request *request)
{
    /* In the order of enum reset_kind. */
    static const char *const targets[] = {"earliest", "latest", "offset", "time", "shift", NULL};
    const struct string topic = body_text(request, "topic", TOPIC_NAME_LENGTH_MAX, OPTIONAL);
    const int64_t partition = body_integer(request, "partition", (struct bounds){0, INT32_MAX, UNKNOWN}, OPTIONAL);
    const bool apply = body_flag(request, "apply");
    struct reset reset = {.target.kind = (enum reset_kind)body_word(request, "to", targets, REQUIRED)};
    const bool absolute = reset.target.kind == RESET_TO_OFFSET || reset.target.kind == RESET_TO_TIME;

    reset.target.value = body_integer(request, "value", (struct bounds){absolute ? 0 : -INT64_MAX, INT64_MAX, 0},
                                      reset.target.kind >= RESET_TO_OFFSET ? REQUIRED : OPTIONAL);
    if (partition != UNKNOWN && topic.data == NULL) {
        (void)request_invalid(request, "partition needs a topic.");
    }
    /* With a topic, a group can be given offsets before its first consumer starts. */
    if (topic.data != NULL ? !group_find(request, &reset.group) : !group_need(request, &reset.group)) {
        return;
    }
    if (topic.data == NULL) {
        reset.group.description = NULL; /* only the committed offsets are reset */
    }
    reset.positions = group_positions(request, &reset.group, &reset.count);
    if (topic.data != NULL && reset.positions != NULL) {
        narrow(request, &reset, topic, partition);
    }
    if (!request->failed) {
        plan(request, &reset);
    }
    if (apply && reset.group.members.count > 0) {
        (void)request_check(request, ERROR_NON_EMPTY_GROUP, STRING_NULL);
    }
    if (apply && !request->failed) {
        (reset.group.share ? set_start_offsets : commit)(request, &reset);
    }
    if (apply && !request->failed) {
        sampler_refresh(request->service->sampler);
    }
    if (!request->failed) {
        write_reset(request->json, &reset, apply);
    }
}
