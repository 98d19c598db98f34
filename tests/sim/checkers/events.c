/* See events.h. */
#include "tests/sim/checkers/events.h"

#include "common/events/event_log.h"

/* The event's entry for the config; NULL: it has none. */
static const struct json_value *config_of(const struct cluster_event *event, const char *key, struct arena *arena)
{
    struct json_value *details = NULL;
    size_t error_at = 0;

    if (json_read(event->details, arena, &details, &error_at) != STATUS_OK || details->first == NULL) {
        return NULL;
    }
    const struct json_value *configs = json_find(details->first, "configs");

    for (const struct json_value *entry = configs != NULL ? configs->first : NULL; entry != NULL; entry = entry->next) {
        if (string_is(event_member_text(entry, "name"), key)) {
            return entry;
        }
    }
    return NULL;
}

void events_check_topic_config(struct sim_world *world, const struct image *image, struct string topic, const char *key)
{
    struct event_cursor cursor = event_cursor_begin(image, INT64_MAX, 0);
    struct string value = image_config(image, CONFIG_TOPIC, topic, string_of(key));
    struct cluster_event event;
    struct arena arena;
    bool created = false;

    arena_init(&arena, SIZE_MAX / 2);
    event_cursor_restrict(&cursor, EVENTS_OF_CONTROLLERS);
    while (!created && event_cursor_next(&cursor, &arena, &event)) {
        const bool of_topic = string_equal(event.topic, topic);
        const struct json_value *config = of_topic ? config_of(&event, key, &arena) : NULL;
        const struct string set = config != NULL ? event_member_text(config, "value") : STRING("");

        created = of_topic && string_is(event.kind, "topic_created");
        if ((config != NULL || created) && (set.size != value.size || (set.size > 0 && !string_equal(set, value)))) {
            sim_fail(world, "A4: event %lld sets %s of %.*s to `%.*s`, but its next value is `%.*s`",
                     (long long)event.id, key, STRING_ARGS(topic), STRING_ARGS(set), STRING_ARGS(value));
            break;
        }
        value = config != NULL ? event_member_text(config, "former") : value;
    }
    arena_deinit(&arena);
}

bool events_check_reported(struct sim_world *world, const struct image *image)
{
    struct event_cursor cursor = event_cursor_begin(image, INT64_MAX, 0);
    struct arena arena;
    struct event_list seen = {.arena = &arena};
    struct cluster_event event;

    arena_init(&arena, SIZE_MAX / 2);
    event_cursor_restrict(&cursor, EVENTS_OF_NODES);
    while (event_cursor_next(&cursor, &arena, &event)) {
        for (size_t i = 0; i < seen.count; i++) {
            const struct cluster_event *other = &seen.events[i];

            if (other->time_ms == event.time_ms && string_equal(other->text, event.text) &&
                string_equal(other->details, event.details) && string_equal(other->address, event.address)) {
                sim_fail(world, "A4: the events %lld and %lld are the same", (long long)event.id, (long long)other->id);
            }
        }
        *event_list_add(&seen, "", 0) = event;
    }
    arena_deinit(&arena);
    return seen.count > 0;
}
