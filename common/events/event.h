/* One event of the cluster's history (docs/decisions/0114-events.md): who may read it, and its stored form. */
#ifndef EVENTS_EVENT_H
#define EVENTS_EVENT_H

#include "common/json/json.h"
#include "common/metadata/acls.h"
#include "wire/events.h"

/* In bytes. With these limits the stored form of any event fits a string of a metadata record. */
#define EVENT_TEXT_MAX 600
#define EVENT_DETAILS_MAX 20000
#define EVENT_STORED_MAX INT16_MAX

/* The kinds that programs look for. docs/events.md lists all. */
#define EVENT_OFFSETS_RESET "offsets_reset"
#define EVENT_RESET_UNDONE "reset_undone"
#define EVENT_TOPIC_CREATED "topic_created"
#define EVENT_NODE_FENCED "node_fenced"

/* A growing array, oldest first. It is zero at first but for the arena, which owns it. */
struct event_list {
    struct arena *arena;
    struct cluster_event *events;
    size_t count;
    size_t capacity;
};

/* Appends an event with the defaults. The pointer is valid until the next call. `kind` is borrowed. */
struct cluster_event *event_list_add(struct event_list *list, const char *kind, int64_t time_ms);

/* Appends the event as a JSON object, without its id. */
void event_encode(const struct cluster_event *event, struct buffer *out);
/* The event's strings borrow `stored` and `arena`. False: `stored` is not an event. */
bool event_decode(struct string stored, struct arena *arena, struct cluster_event *event);

/* Whether a user with these rights, or with all if they are NULL, may read the event. If so, this removes the details
 * that the user may not read. */
bool event_show_to(struct cluster_event *event, const struct acl_view *rights);

/* A member of a JSON object, for the files of this folder and the readers of `details`. The text is empty, and the
 * number is `absent`, unless the member exists and has that type. */
struct string event_member_text(const struct json_value *object, const char *name);
int64_t event_member_number(const struct json_value *object, const char *name, int64_t absent);
bool event_member_flag(const struct json_value *object, const char *name);

#endif
