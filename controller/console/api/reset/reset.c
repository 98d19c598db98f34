/* The reset of a group's offsets, its preview and its undoing. */
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "controller/console/api/reset/last_reset.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/offset_commit.h"

#include <stdlib.h>

/* For a leader that has not opened its partition yet, as happens just after a topic was created. It limits only
 * retries, not the wait for a response. */
#define PATIENCE_MS 500
#define PREVIEWED_MAX 100000

struct reset {
    struct named_group group;
    struct reset_target target;
    struct lag_position *positions;
    struct reset_plan *plans; /* for each position */
    size_t count;
    bool undoes;
    struct offset_moves moves; /* of a preview or an undo, one for each position; without items, `target` applies */
    bool made;                 /* the group has their new offsets already, as after a lost response */
};

static void fail_as_changed(struct request *request, const struct reset *reset)
{
    (void)request_fail(request, 409, "OFFSETS_CHANGED", "%s",
                       reset->undoes ? "The group has moved on since the reset, so nothing was undone."
                                     : "The offsets of the group have changed since the preview: repeat it.");
}

static void read_previewed(struct request *request, struct reset *reset)
{
    const struct json_value *list = json_find(request->body, "previewed");
    const struct bounds offsets = {0, INT64_MAX, UNKNOWN};
    const size_t count = value_count(request, list, "previewed", JSON_ARRAY, PREVIEWED_MAX);

    if (count == 0) {
        if (list != NULL) {
            (void)request_invalid(request, "previewed has no partitions.");
        }
        return;
    }
    reset->moves.items = arena_need(request->arena, count, sizeof(*reset->moves.items));
    for (const struct json_value *item = list->first;
         item != NULL && value_has_only(request, item, "topic partition committed new_offset"); item = item->next) {
        reset->moves.items[reset->moves.count++] = (struct offset_move){
            .topic = value_text(request, json_find(item, "topic"), "topic", TOPIC_NAME_LENGTH_MAX, REQUIRED),
            .partition = (int32_t)value_integer(request, json_find(item, "partition"), "partition",
                                                (struct bounds){0, INT32_MAX, 0}, REQUIRED),
            .from = value_integer(request, json_find(item, "committed"), "committed", offsets, NULLABLE),
            .to = value_integer(request, json_find(item, "new_offset"), "new_offset", offsets,
                                reset->undoes ? NULLABLE : REQUIRED)};
    }
    if (!request->failed && !offset_moves_sort(&reset->moves)) {
        (void)request_invalid(request, "previewed names a partition twice.");
    }
}

/* Replaces the positions by those of the moves, provided that the group is where they begin. */
static void follow_moves(struct request *request, struct reset *reset, bool apply)
{
    const struct offset_moves *moves = &reset->moves;
    struct lag_position *moved = arena_need(request->arena, moves->count + 1, sizeof(*moved));

    if (!offset_moves_match(moves, false, reset->positions, reset->count)) {
        reset->made = apply && offset_moves_match(moves, true, reset->positions, reset->count);
        if (!reset->made) {
            fail_as_changed(request, reset);
        }
    }
    for (size_t i = 0; i < moves->count && !request->failed; i++) {
        const struct topic_image *topic = request_topic(request, moves->items[i].topic, ACL_DESCRIBE);

        if (topic == NULL || (moves->items[i].partition >= topic_image_partition_count(topic) &&
                              !request_check(request, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING_NULL))) {
            return;
        }
        moved[i] = position_of(topic, moves->items[i].partition, UNKNOWN);
        moved[i].facts.shared = reset->group.share;
        const struct lag_position *known =
            bsearch(&moved[i], reset->positions, reset->count, sizeof(*known), lag_position_compare);

        moved[i] = known != NULL ? *known : moved[i];
    }
    reset->positions = moved;
    reset->count = moves->count;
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
        const struct offset_move *move = reset->moves.items != NULL ? &reset->moves.items[i] : NULL;

        if (move != NULL && move->to < 0) {
            reset->plans[i] = (struct reset_plan){UNKNOWN, UNKNOWN, RESET_EXACT, UNKNOWN, UNKNOWN, UNKNOWN};
            continue;
        }
        reset->plans[i] =
            reset_plan_of(move != NULL ? (struct reset_target){RESET_TO_OFFSET, move->to} : reset->target, position);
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
                                         .checked = true,
                                         .undoes = reset->undoes,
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

            if (code == ERROR_INVALID_UPDATE_VERSION) {
                fail_as_changed(request, reset);
            }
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

static void write_reset(const struct request *request, const struct reset *reset, bool applied)
{
    struct json_writer *json = request->json;
    const char *finality = NULL;

    for (size_t i = 0; i < reset->count && finality == NULL; i++) {
        finality = reset_finality(request->loop.image, reset->group.share, reset->positions[i].topic);
    }
    json_begin_object(json);
    json_member_bool(json, "applied", applied);
    json_member_bool(json, "active", reset->group.members.count > 0);
    json_member_text(json, "warning", finality);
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

static void read_target(struct request *request, struct reset *reset)
{
    /* In the order of enum reset_kind. */
    static const char *const targets[] = {"earliest", "latest", "offset", "time", "shift", "undo", NULL};
    const int word = body_word(request, "to", targets, REQUIRED);
    const bool absolute = word == RESET_TO_OFFSET || word == RESET_TO_TIME;

    reset->undoes = strcmp(targets[word], "undo") == 0;
    reset->target.kind = reset->undoes ? RESET_TO_OFFSET : (enum reset_kind)word;
    reset->target.value = body_integer(request, "value", (struct bounds){absolute ? 0 : -INT64_MAX, INT64_MAX, 0},
                                       word >= RESET_TO_OFFSET && !reset->undoes ? REQUIRED : OPTIONAL);
    read_previewed(request, reset);
}

static void find_undo(struct request *request, struct reset *reset)
{
    struct last_reset last = {0};

    if (reset->group.share || (reset->moves.items == NULL && !last_reset_find(request, reset->group.row.id, &last))) {
        (void)request_fail(request, 409, "NO_RESET", "The history of the group ends with no reset that can be undone.");
    } else if (reset->moves.items == NULL) {
        reset->moves = last.undo;
    }
}

void reset_group_offsets(struct request *request)
{
    const struct string topic = body_text(request, "topic", TOPIC_NAME_LENGTH_MAX, OPTIONAL);
    const int64_t partition = body_integer(request, "partition", (struct bounds){0, INT32_MAX, UNKNOWN}, OPTIONAL);
    const bool apply = body_flag(request, "apply");
    struct reset reset = {0};

    read_target(request, &reset);
    if (partition != UNKNOWN && topic.data == NULL) {
        (void)request_invalid(request, "partition needs a topic.");
    }
    if (reset.undoes && topic.data != NULL) {
        (void)request_invalid(request, "An undo takes no topic: it undoes the whole reset.");
    }
    /* With a topic, a group can be given offsets before its first consumer starts. */
    if (topic.data != NULL || reset.undoes ? !group_find(request, &reset.group) : !group_need(request, &reset.group)) {
        return;
    }
    if (reset.undoes) {
        find_undo(request, &reset);
    }
    if (topic.data == NULL) {
        reset.group.description = NULL; /* only the committed offsets are reset */
    }
    reset.positions = !request->failed ? group_positions(request, &reset.group, &reset.count) : NULL;
    if (reset.positions == NULL) {
        return;
    }
    if (reset.moves.items != NULL) {
        follow_moves(request, &reset, apply);
    } else if (topic.data != NULL) {
        narrow(request, &reset, topic, partition);
    }
    if (!request->failed) {
        plan(request, &reset);
    }
    if (apply && !reset.made && reset.group.members.count > 0) {
        (void)request_check(request, ERROR_NON_EMPTY_GROUP, STRING_NULL);
    }
    if (apply && !reset.made && !request->failed) {
        (reset.group.share ? set_start_offsets : commit)(request, &reset);
    }
    if (apply && !request->failed) {
        sampler_refresh(request->service->sampler);
    }
    if (!request->failed) {
        write_reset(request, &reset, apply);
    }
}
