/* See event.h. */
#include "common/events/event.h"

#include "common/json/json_verbatim.h"

struct cluster_event *event_list_add(struct event_list *list, const char *kind, int64_t time_ms)
{
    if (list->count == list->capacity) {
        const struct cluster_event *old = list->events;

        list->capacity = (2 * list->capacity) + 4;
        list->events = arena_need(list->arena, list->capacity, sizeof(*old));
        if (list->count > 0) {
            memcpy(list->events, old, list->count * sizeof(*old));
        }
    }
    struct cluster_event *event = &list->events[list->count++];

    cluster_event_init(event);
    event->kind = string_of(kind);
    event->time_ms = time_ms;
    return event;
}

static void put_text(struct json_writer *json, const char *name, struct string text)
{
    if (text.size > 0) {
        json_member_string(json, name, text);
    }
}

static void put_flag(struct json_writer *json, const char *name, bool flag)
{
    if (flag) {
        json_member_bool(json, name, true);
    }
}

void event_encode(const struct cluster_event *event, struct buffer *out)
{
    struct json_writer json;

    json_writer_init(&json, out);
    json_begin_object(&json);
    json_member_number(&json, "time", event->time_ms);
    put_text(&json, "kind", event->kind);
    put_text(&json, "text", event->text);
    put_flag(&json, "warning", event->warning);
    put_text(&json, "principal", event->principal);
    put_text(&json, "address", event->address);
    put_text(&json, "client_id", event->client_id);
    put_text(&json, "topic", event->topic);
    put_text(&json, "group", event->group);
    put_flag(&json, "cluster", event->of_cluster);
    put_flag(&json, "configs", event->of_configs);
    if (event->node >= 0) {
        json_member_number(&json, "node", event->node);
    }
    if (event->parts > 1) {
        json_member_number(&json, "parts", event->parts);
    }
    if (event->details.size > 0) {
        json_name(&json, "details");
        json_verbatim(&json, event->details);
    }
    json_end_object(&json);
}

struct string event_member_text(const struct json_value *object, const char *name)
{
    const struct json_value *member = json_find(object, name);

    return member != NULL && member->kind == JSON_STRING ? member->text : STRING("");
}

int64_t event_member_number(const struct json_value *object, const char *name, int64_t absent)
{
    const struct json_value *member = json_find(object, name);
    int64_t number = 0;

    return member != NULL && json_integer(member, &number) == STATUS_OK ? number : absent;
}

bool event_member_flag(const struct json_value *object, const char *name)
{
    const struct json_value *member = json_find(object, name);

    return member != NULL && member->kind == JSON_BOOL && member->truth;
}

bool event_decode(struct string stored, struct arena *arena, struct cluster_event *event)
{
    struct json_value *object = NULL;
    size_t error_at = 0;

    if (json_read(stored, arena, &object, &error_at) != STATUS_OK || object->kind != JSON_OBJECT) {
        return false;
    }
    const struct json_value *details = json_find(object, "details");

    *event = (struct cluster_event){.time_ms = event_member_number(object, "time", 0),
                                    .kind = event_member_text(object, "kind"),
                                    .text = event_member_text(object, "text"),
                                    .warning = event_member_flag(object, "warning"),
                                    .principal = event_member_text(object, "principal"),
                                    .address = event_member_text(object, "address"),
                                    .client_id = event_member_text(object, "client_id"),
                                    .topic = event_member_text(object, "topic"),
                                    .group = event_member_text(object, "group"),
                                    .of_cluster = event_member_flag(object, "cluster"),
                                    .of_configs = event_member_flag(object, "configs"),
                                    .node = (int32_t)event_member_number(object, "node", -1),
                                    .details = details != NULL ? details->source : STRING(""),
                                    .parts = (int32_t)event_member_number(object, "parts", 1)};
    return event->kind.size > 0;
}

static bool allows(const struct acl_view *rights, enum acl_operation operation, const struct cluster_event *event)
{
    return (event->topic.size == 0 || acl_view_allows(rights, operation, ACL_TOPIC, event->topic)) &&
           (event->group.size == 0 || acl_view_allows(rights, operation, ACL_GROUP, event->group)) &&
           (!event->of_cluster || acl_view_allows(rights, operation, ACL_CLUSTER, ACL_CLUSTER_NAME));
}

bool event_show_to(struct cluster_event *event, const struct acl_view *rights)
{
    if (!allows(rights, event->of_configs ? ACL_DESCRIBE_CONFIGS : ACL_DESCRIBE, event)) {
        return false;
    }
    /* The details of a created or deleted topic have its configs. Those of a group have offsets. */
    if (event->group.size == 0 && !allows(rights, ACL_DESCRIBE_CONFIGS, event)) {
        event->details = STRING("");
    }
    return true;
}
