/* See event_rows.h. */
#include "controller/console/sample/event_rows.h"

#include "common/events/event_log.h"
#include "controller/console/sample/rows.h"

static struct string text_or_null(struct string text)
{
    return text.size > 0 ? text : STRING_NULL;
}

/* The view for an event that names no node, group or topic. */
static const char *view_of(struct string kind)
{
    static const char *const views[][2] = {
        {"acl_", "acls"},          {"user_", "users"},    {"quota_", "quotas"},
        {"controller_", "quorum"}, {"node_", "nodes"},    {"settings_", "settings"},
        {"isr_", "topics"},        {"leader_", "topics"}, {"reassignment_", "reassignments"}};

    for (size_t i = 0; i < ARRAY_COUNT(views); i++) {
        if (string_starts_with(kind, string_of(views[i][0]))) {
            return views[i][1];
        }
    }
    return "none";
}

static struct event_row row_of(const struct cluster_event *event, const struct image *image, struct arena *arena)
{
    const bool names_resource = event->topic.size > 0 || event->group.size > 0;
    struct event_row row = {.id = event->id,
                            .time = event->time_ms,
                            .severity = event->warning ? STRING("warning") : STRING("info"),
                            .kind = event->kind,
                            .text = event->text,
                            .user = text_or_null(event->principal),
                            .address = text_or_null(event->address),
                            .client_id = text_or_null(event->client_id),
                            .details = text_or_null(event->details),
                            .link = string_of(names_resource ? "none" : view_of(event->kind))};

    if (event->node >= 0) {
        row.link = STRING("node");
        row.target = arena_format(arena, "%d", event->node);
    } else if (event->group.size > 0 && !string_is(event->kind, "group_deleted")) {
        row.link = STRING("group");
        row.target = event->group;
    } else if (event->topic.size > 0 && image_topic_by_name(image, event->topic) != NULL) {
        row.link = STRING("topic");
        row.target = event->topic;
    }
    return row;
}

struct table *event_rows_read(const struct image *image, const struct viewer *viewer, size_t limit,
                              struct dataset *dataset)
{
    struct table *table = table_create(dataset, &event_rows);
    struct event_cursor cursor = event_cursor_begin(image, INT64_MAX, 0);
    struct cluster_event event;

    table->incomplete = event_log_complete_since_ms(image) > 0;
    while (table->count < limit && event_cursor_next(&cursor, &dataset->arena, &event)) {
        if (event_show_to(&event, viewer->acls)) {
            const struct event_row row = row_of(&event, image, &dataset->arena);

            table_add(table, &row);
        }
    }
    return table;
}

int64_t event_rows_down_since(const struct image *image, int32_t node)
{
    struct event_cursor cursor = event_cursor_begin(image, INT64_MAX, 0);
    struct cluster_event event;
    struct arena arena;
    int64_t since_ms = UNKNOWN;

    arena_init(&arena, SIZE_MAX / 2);
    event_cursor_restrict(&cursor, EVENTS_OF_STATE);
    for (; event_cursor_next(&cursor, &arena, &event); arena_reset(&arena)) {
        if (event.node == node) {
            since_ms = string_is(event.kind, EVENT_NODE_FENCED) ? event.time_ms : UNKNOWN;
            break;
        }
    }
    arena_deinit(&arena);
    return since_ms;
}
