/* Which changes are events, and what their texts say. Internal to this folder. */
#ifndef EVENTS_CHANGE_WORDING_H
#define EVENTS_CHANGE_WORDING_H

#include "common/events/event.h"

/* Elements of a description's `resources` that are about the same resource. */
struct change_items {
    struct string api;
    const struct json_value *const *items;
    size_t count; /* at least 1 */
};

/* For an event that has its actor: sets its kind and what it is about, and appends its text. The event borrows from the
 * items. False: such a change is not kept. */
bool change_word(const struct change_items *change, struct cluster_event *event, struct buffer *text);

#endif
