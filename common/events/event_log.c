/* See event_log.h. */
#include "common/events/event_log.h"

#include "common/base/assert.h"
#include "common/base/threshold.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define EVENT_CONFIG_TYPE CONFIG_BROKER_LOGGER
/* Ids have a fixed width, so that the names sort as the ids do. */
#define RESOURCE_FORMAT "event/%d/%019" PRId64
#define ID_AT (sizeof("event/0/") - 1)
#define TEXT_SIZE 48
/* What an event takes in an image beside its value. */
#define EVENT_OVERHEAD 100
#define LIMIT_UNIT_BYTES THRESHOLD("events.limit_unit_bytes", 1024 * 1024, 300, 3000)
/* A response reads this many bytes of events on a server's loop. */
#define PAGE_BYTES THRESHOLD("events.page_bytes", 256 * 1024, 1, 2000)

static const int64_t limit_units[EVENT_ORIGINS] = {
    [EVENTS_OF_CONTROLLERS] = 4, [EVENTS_OF_NODES] = 2, [EVENTS_OF_STATE] = 1};

struct stored_event {
    struct string resource;
    struct config_image config;
    int64_t id;
    int64_t time_ms;
    int64_t position;
};

/* The index among the image's configs of the origin's first event whose id is at least `id`. */
static size_t index_of(const struct image *image, int origin, int64_t id)
{
    char resource[TEXT_SIZE];

    (void)snprintf(resource, sizeof(resource), RESOURCE_FORMAT, origin, id);
    return image_config_resource_lower_bound(image, EVENT_CONFIG_TYPE, string_of(resource));
}

static struct stored_event stored_at(const struct image *image, size_t index)
{
    struct stored_event stored = {.resource = image_config_resource_at(image, EVENT_CONFIG_TYPE, index)};
    char text[TEXT_SIZE] = "";
    char *rest = NULL;

    stored.config = image_config_at(image, EVENT_CONFIG_TYPE, stored.resource, 0);
    (void)snprintf(text, sizeof(text), "%.*s", STRING_ARGS(stored.resource));
    stored.id = strtoll(text + ID_AT, NULL, 10);
    (void)snprintf(text, sizeof(text), "%.*s", STRING_ARGS(stored.config.name));
    stored.time_ms = strtoll(text, &rest, 10);
    stored.position = strtoll(rest, NULL, 10);
    return stored;
}

static int64_t size_of(struct string value)
{
    return (int64_t)value.size + EVENT_OVERHEAD;
}

/* Null if the event is too large, which only very long names cause. */
static struct string encode(const struct cluster_event *event, struct arena *arena, struct buffer *scratch)
{
    buffer_clear(scratch);
    event_encode(event, scratch);
    return scratch->size <= EVENT_STORED_MAX
               ? arena_copy_string(arena, (struct string){(const char *)scratch->data, scratch->size})
               : STRING_NULL;
}

static void add_record(const struct event_batch *batch, struct string resource, struct string name, struct string value)
{
    struct config_record *record = record_list_add(batch->records, METADATA_CONFIG_RECORD);

    record->resource_type = EVENT_CONFIG_TYPE;
    record->resource_name = resource;
    record->name = name;
    record->value = value;
}

/* Stores the newest of the events that fit the limit, from `position` on. Returns the position after them. */
static int64_t add_events(const struct event_batch *batch, enum event_origin origin, const struct cluster_event *events,
                          size_t count, int64_t position)
{
    struct arena *arena = batch->records->arena;
    struct string *values = arena_need(arena, count + 1, sizeof(*values));
    int64_t room = limit_units[origin] * LIMIT_UNIT_BYTES;
    struct buffer scratch = {0};
    size_t first = count;

    for (; first > 0; first--) {
        values[first - 1] = encode(&events[first - 1], arena, &scratch);
        room -= size_of(values[first - 1]);
        if (room < 0) {
            break;
        }
    }
    buffer_deinit(&scratch);
    for (size_t i = first; i < count; i++) {
        const int64_t id = image_offset(batch->image) + 1 + (int64_t)batch->records->count;

        if (values[i].data != NULL) {
            add_record(batch, arena_format(arena, RESOURCE_FORMAT, (int)origin, id),
                       arena_format(arena, "%" PRId64 " %" PRId64, events[i].time_ms, position), values[i]);
            position += size_of(values[i]);
        }
    }
    return position;
}

void event_log_append(const struct event_batch *batch, enum event_origin origin, const struct cluster_event *events,
                      size_t count)
{
    const size_t first = index_of(batch->image, (int)origin, 0);
    const size_t end = index_of(batch->image, (int)origin, INT64_MAX);
    int64_t position = 0;

    if (first < end) {
        const struct stored_event last = stored_at(batch->image, end - 1);

        ASSERT(last.id <= image_offset(batch->image));
        position = last.position + size_of(last.config.value);
    }
    if (batch->retention_ms > 0) {
        position = add_events(batch, origin, events, count, position);
    }
    for (size_t i = first; i < end; i++) {
        const struct stored_event old = stored_at(batch->image, i);

        if (batch->retention_ms > 0 && batch->now_ms - old.time_ms < batch->retention_ms &&
            position - old.position <= limit_units[origin] * LIMIT_UNIT_BYTES) {
            break;
        }
        add_record(batch, arena_copy_string(batch->records->arena, old.resource),
                   arena_copy_string(batch->records->arena, old.config.name), STRING_NULL);
    }
}

/* Other nodes' events may have followed those of the first attempt, but hardly more than this many. */
#define REPEAT_DISTANCE 4096

size_t event_log_count_stored(const struct image *image, enum event_origin origin, const struct cluster_event *events,
                              size_t count)
{
    const size_t first = index_of(image, (int)origin, 0);
    const size_t end = index_of(image, (int)origin, INT64_MAX);
    struct buffer wanted = {0};
    size_t found = 0;

    for (size_t i = end - first > REPEAT_DISTANCE ? end - REPEAT_DISTANCE : first; i < end && found < count; i++) {
        const struct string resource = image_config_resource_at(image, EVENT_CONFIG_TYPE, i);

        if (wanted.size == 0) {
            event_encode(&events[found], &wanted);
        }
        if (bytes_equal(bytes_of_string(image_config_at(image, EVENT_CONFIG_TYPE, resource, 0).value),
                        buffer_bytes(&wanted))) {
            buffer_clear(&wanted);
            found++;
        }
    }
    buffer_deinit(&wanted);
    return found;
}

int64_t event_log_oldest_ms(const struct image *image)
{
    const struct event_cursor all = event_cursor_begin(image, INT64_MAX, 0);
    int64_t oldest_ms = INT64_MAX;

    for (int origin = 0; origin < EVENT_ORIGINS; origin++) {
        if (all.first[origin] < all.end[origin]) {
            const int64_t time_ms = stored_at(image, all.first[origin]).time_ms;

            oldest_ms = time_ms < oldest_ms ? time_ms : oldest_ms;
        }
    }
    return oldest_ms;
}

int64_t event_log_complete_since_ms(const struct image *image)
{
    const struct event_cursor all = event_cursor_begin(image, INT64_MAX, 0);
    int64_t since_ms = 0;

    for (int origin = 0; origin < EVENT_ORIGINS; origin++) {
        if (all.first[origin] < all.end[origin]) {
            const struct stored_event first = stored_at(image, all.first[origin]);
            const struct stored_event last = stored_at(image, all.end[origin] - 1);
            const int64_t size = last.position + size_of(last.config.value) - first.position;

            if (size + EVENT_STORED_MAX + EVENT_OVERHEAD > limit_units[origin] * LIMIT_UNIT_BYTES) {
                since_ms = first.time_ms > since_ms ? first.time_ms : since_ms;
            }
        }
    }
    return since_ms;
}

struct event_cursor event_cursor_begin(const struct image *image, int64_t before_id, int64_t from_ms)
{
    struct event_cursor cursor = {.image = image, .from_ms = from_ms};

    for (int origin = 0; origin < EVENT_ORIGINS; origin++) {
        cursor.first[origin] = index_of(image, origin, 0);
        cursor.end[origin] = index_of(image, origin, before_id > 0 ? before_id : 0);
    }
    return cursor;
}

void event_cursor_restrict(struct event_cursor *cursor, enum event_origin origin)
{
    for (int other = 0; other < EVENT_ORIGINS; other++) {
        cursor->end[other] = other == (int)origin ? cursor->end[other] : cursor->first[other];
    }
}

static bool take_newest(struct event_cursor *cursor, struct stored_event *newest)
{
    int chosen = -1;

    for (int origin = 0; origin < EVENT_ORIGINS; origin++) {
        if (cursor->first[origin] < cursor->end[origin]) {
            const struct stored_event stored = stored_at(cursor->image, cursor->end[origin] - 1);

            if (chosen < 0 || stored.id > newest->id) {
                *newest = stored;
                chosen = origin;
            }
        }
    }
    if (chosen >= 0) {
        cursor->end[chosen]--;
    }
    return chosen >= 0;
}

static bool decode(const struct event_cursor *cursor, const struct stored_event *stored, struct arena *arena,
                   struct cluster_event *event)
{
    if (stored->time_ms < cursor->from_ms || !event_decode(stored->config.value, arena, event)) {
        return false;
    }
    event->id = stored->id;
    return true;
}

bool event_cursor_next(struct event_cursor *cursor, struct arena *arena, struct cluster_event *event)
{
    struct stored_event stored = {0};

    while (take_newest(cursor, &stored)) {
        if (decode(cursor, &stored, arena, event)) {
            return true;
        }
    }
    return false;
}

int32_t event_log_read_page(const struct image *image, const struct acl_view *rights, int64_t from_ms,
                            int64_t *before_id, struct arena *arena, struct cluster_event **events)
{
    struct event_cursor cursor = event_cursor_begin(image, *before_id, from_ms);
    struct event_list list = {.arena = arena};
    struct stored_event stored = {0};
    struct cluster_event event;

    for (int64_t read = 0; read < PAGE_BYTES; read += size_of(stored.config.value)) {
        if (!take_newest(&cursor, &stored)) {
            stored.id = 0;
            break;
        }
        if (decode(&cursor, &stored, arena, &event) && event_show_to(&event, rights)) {
            *event_list_add(&list, "", 0) = event;
        }
    }
    *before_id = stored.id;
    *events = list.events;
    return (int32_t)list.count;
}
