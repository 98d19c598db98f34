/* See change_events.h. */
#include "common/events/change_events.h"

#include "common/events/change_wording.h"
#include "common/json/json_verbatim.h"

/* One request must not displace the whole history. An event takes about the second beside its text and details. */
#define REQUEST_EVENT_BYTES ((size_t)1024 * 1024)
#define EVENT_HEAD_BYTES 300

/* The members that tell resources apart. An event has them once, so its details leave them out. */
static const char *const identity[] = {"type", "name", "group", "topic"};

static bool is_same_resource(const struct json_value *a, const struct json_value *b)
{
    for (size_t i = 0; i < ARRAY_COUNT(identity); i++) {
        if (!string_equal(event_member_text(a, identity[i]), event_member_text(b, identity[i]))) {
            return false;
        }
    }
    return true;
}

static void write_detail(struct json_writer *json, const struct json_value *item, struct arena *arena)
{
    json_begin_object(json);
    for (const struct json_value *member = item->first; member != NULL; member = member->next) {
        bool identifies = false;

        for (size_t i = 0; i < ARRAY_COUNT(identity); i++) {
            identifies = identifies || string_is(member->name, identity[i]);
        }
        if (!identifies) {
            json_name(json, arena_format(arena, "%.*s", STRING_ARGS(member->name)).data);
            json_verbatim(json, member->source);
        }
    }
    json_end_object(json);
}

static struct string text_of(const struct buffer *buffer)
{
    return (struct string){(const char *)buffer->data, buffer->size};
}

/* Cuts a long text before a whole character. */
static struct string finish_text(struct string text, struct arena *arena)
{
    if (text.size <= EVENT_TEXT_MAX) {
        return arena_copy_string(arena, text);
    }
    text.size = EVENT_TEXT_MAX - 3;
    while (((uint8_t)text.data[text.size] & 0xc0) == 0x80) {
        text.size--;
    }
    return arena_format(arena, "%.*s...", STRING_ARGS(text));
}

/* Writes the details of the first items that are about one resource and fit an event. Returns their number. */
static size_t take_items(const struct json_value *const *items, size_t count, struct arena *arena,
                         struct buffer *details)
{
    struct json_writer json;
    size_t taken = 0;

    json_writer_init(&json, details);
    json_begin_array(&json);
    while (taken < count && is_same_resource(items[0], items[taken]) &&
           details->size + items[taken]->source.size < EVENT_DETAILS_MAX) {
        write_detail(&json, items[taken++], arena);
    }
    json_end_array(&json);
    return taken > 0 ? taken : 1;
}

/* The resources without an error. A change whose outcome is unknown is the audit log's alone. */
static const struct json_value **changed_items(const struct json_value *description, struct arena *arena, size_t *count)
{
    const struct json_value *resources = json_find(description, "resources");
    const struct json_value *first = resources != NULL ? resources->first : NULL;
    size_t total = 0;

    for (const struct json_value *item = first; item != NULL; item = item->next) {
        total++;
    }
    const struct json_value **items = (const struct json_value **)arena_need(arena, total + 1, sizeof(*items));

    *count = 0;
    for (const struct json_value *item = first; item != NULL; item = item->next) {
        if (item->kind == JSON_OBJECT && json_find(item, "error") == NULL) {
            items[(*count)++] = item;
        }
    }
    return items;
}

static void add_events(struct event_list *list, const struct json_value *description, int64_t time_ms,
                       struct arena *scratch)
{
    const struct string principal = arena_copy_string(list->arena, event_member_text(description, "principal"));
    const struct string address = arena_copy_string(list->arena, event_member_text(description, "address"));
    const struct string client_id = arena_copy_string(list->arena, event_member_text(description, "client_id"));
    struct change_items change = {.api = event_member_text(description, "api")};
    struct buffer details = {0};
    struct buffer text = {0};
    size_t left = 0;
    size_t size = 0;

    for (change.items = changed_items(description, scratch, &left); left > 0; change.items += change.count) {
        struct cluster_event *event = event_list_add(list, "", time_ms);

        event->principal = principal;
        event->address = address;
        event->client_id = client_id;
        if (size >= REQUEST_EVENT_BYTES) {
            event->kind = STRING("changes_omitted");
            event->text = arena_format(list->arena, "the same %.*s request made %zu more changes, which are not listed",
                                       STRING_ARGS(change.api), left);
            event->of_cluster = true;
            break;
        }
        buffer_clear(&details);
        buffer_clear(&text);
        change.count = take_items(change.items, left, scratch, &details);
        left -= change.count;
        if (!change_word(&change, event, &text)) {
            list->count--;
            continue;
        }
        event->topic = arena_copy_string(list->arena, event->topic);
        event->group = arena_copy_string(list->arena, event->group);
        event->text = finish_text(text_of(&text), list->arena);
        event->details = arena_copy_string(list->arena, text_of(&details));
        size += EVENT_HEAD_BYTES + text.size + details.size;
    }
    buffer_deinit(&details);
    buffer_deinit(&text);
}

void change_events_add(struct event_list *list, struct string description, int64_t time_ms)
{
    const size_t first = list->count;
    struct json_value *parsed = NULL;
    struct arena scratch;
    size_t error_at = 0;

    arena_init(&scratch, SIZE_MAX / 2);
    if (json_read(description, &scratch, &parsed, &error_at) == STATUS_OK && parsed->kind == JSON_OBJECT) {
        add_events(list, parsed, time_ms, &scratch);
    }
    arena_deinit(&scratch);
    for (size_t i = first; i < list->count; i++) {
        list->events[i].parts = (int32_t)(list->count - first);
    }
}
