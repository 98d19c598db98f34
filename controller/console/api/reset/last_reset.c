/* See last_reset.h. */
#include "controller/console/api/reset/last_reset.h"

#include "common/events/event_log.h"
#include "common/mirror/mirror.h"
#include "controller/console/api/handlers.h"

#include <stdlib.h>

static int compare_moves(const void *left, const void *right)
{
    const struct offset_move *a = left;
    const struct offset_move *b = right;
    const int order = string_compare(a->topic, b->topic);

    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

bool offset_moves_sort(struct offset_moves *moves)
{
    qsort(moves->items, moves->count, sizeof(*moves->items), compare_moves);
    for (size_t i = 1; i < moves->count; i++) {
        if (compare_moves(&moves->items[i - 1], &moves->items[i]) == 0) {
            return false;
        }
    }
    return true;
}

bool offset_moves_match(const struct offset_moves *moves, bool made, const struct lag_position *positions, size_t count)
{
    for (size_t i = 0; i < moves->count; i++) {
        const struct offset_move *move = &moves->items[i];
        const struct lag_position key = {.topic = move->topic, .partition = move->partition};
        const struct lag_position *found = bsearch(&key, positions, count, sizeof(key), lag_position_compare);
        const int64_t present = found != NULL ? found->facts.committed : UNKNOWN;
        const int64_t expected = made ? move->to : move->from;

        if (present != expected && (present >= 0 || expected >= 0)) {
            return false;
        }
    }
    return true;
}

const char *reset_finality(const struct image *image, bool share, struct string topic)
{
    struct mirror_topic mirror = {0};

    (void)mirror_topic_find(image, topic, &mirror);
    return reset_finality_text(share, mirror_is_read_only(mirror.state));
}

/* Appends a struct offset_move for each partition of the event. False: its details cannot be read. */
static bool add_undo(const struct cluster_event *event, struct arena *arena, struct buffer *moves)
{
    struct json_value *details = NULL;
    size_t error_at = 0;

    if (json_read(event->details, arena, &details, &error_at) != STATUS_OK || details->kind != JSON_ARRAY) {
        return false;
    }
    for (const struct json_value *item = details->first; item != NULL; item = item->next) {
        const struct offset_move move = {.topic = event->topic,
                                         .partition = (int32_t)event_member_number(item, "partition", 0),
                                         .from = event_member_number(item, "offset", UNKNOWN),
                                         .to = event_member_number(item, "former_offset", UNKNOWN)};

        buffer_append(moves, &move, sizeof(move));
    }
    return true;
}

/* Offsets of an earlier topic of the name mean nothing in the present one. */
static bool is_created_since(struct request *request, const struct cluster_event *reset)
{
    struct event_cursor cursor = event_cursor_begin(request->loop.image, INT64_MAX, 0);
    const struct arena_mark mark = arena_mark(request->arena);
    struct cluster_event event;
    bool created = false;

    event_cursor_restrict(&cursor, EVENTS_OF_CONTROLLERS);
    while (!created && event_cursor_next(&cursor, request->arena, &event) && event.id > reset->id) {
        created = string_is(event.kind, EVENT_TOPIC_CREATED) && string_equal(event.topic, reset->topic);
        arena_rewind(request->arena, &mark);
    }
    return created;
}

/* The events of one request are adjacent among those of its group. Each undo cancels the reset before it. */
static bool collect_undo(struct request *request, struct string group, struct last_reset *reset, struct buffer *moves)
{
    struct event_cursor cursor = event_cursor_begin(request->loop.image, INT64_MAX, 0);
    struct arena_mark mark = arena_mark(request->arena);
    struct cluster_event event;
    struct string checked_topic = STRING_NULL;
    int32_t parts_left = 0;
    int undone = 0;

    event_cursor_restrict(&cursor, EVENTS_OF_NODES);
    while (event_cursor_next(&cursor, request->arena, &event)) {
        if (!string_equal(event.group, group)) {
            arena_rewind(request->arena, &mark);
            continue;
        }
        const bool is_undo = string_is(event.kind, EVENT_RESET_UNDONE);

        if ((!is_undo && !string_is(event.kind, EVENT_OFFSETS_RESET)) ||
            (parts_left > 0 && event.time_ms != reset->time_ms)) {
            return false;
        }
        reset->time_ms = event.time_ms;
        reset->principal = event.principal;
        parts_left = (parts_left > 0 ? parts_left : event.parts) - 1;
        if (is_undo || undone > 0) {
            undone += parts_left > 0 ? 0 : is_undo ? 1 : -1;
            continue;
        }
        if (!event_show_to(&event, request->viewer.acls) ||
            reset_finality(request->loop.image, false, event.topic) != NULL ||
            (!string_equal(event.topic, checked_topic) && is_created_since(request, &event)) ||
            !add_undo(&event, request->arena, moves)) {
            return false;
        }
        if (parts_left == 0) {
            return true;
        }
        checked_topic = event.topic;
        mark = arena_mark(request->arena);
    }
    return false;
}

bool last_reset_find(struct request *request, struct string group, struct last_reset *reset)
{
    struct buffer moves = {0};
    bool found = collect_undo(request, group, reset, &moves) && moves.size > 0;

    if (found) {
        reset->undo.count = moves.size / sizeof(struct offset_move);
        reset->undo.items = arena_need(request->arena, reset->undo.count, sizeof(struct offset_move));
        memcpy(reset->undo.items, moves.data, moves.size);
        found = offset_moves_sort(&reset->undo);
    }
    buffer_deinit(&moves);
    return found;
}

void get_last_reset(struct request *request)
{
    const struct string id = query_text(request, "id", SIZE_MAX, REQUIRED);
    struct named_group group;
    struct last_reset reset = {0};
    const struct lag_position *positions = NULL;
    size_t count = 0;

    if (!request->failed && last_reset_find(request, id, &reset) && group_find(request, &group)) {
        group.description = NULL;
        positions = group_positions(request, &group, &count);
    }
    if (request->failed) {
        return;
    }
    const bool undoable = positions != NULL && offset_moves_match(&reset.undo, false, positions, count);

    json_begin_object(request->json);
    json_member_bool(request->json, "undoable", undoable);
    json_member_known(request->json, "time", positions != NULL ? reset.time_ms : UNKNOWN);
    json_member_string(request->json, "user", positions != NULL ? reset.principal : STRING_NULL);
    json_end_object(request->json);
}
