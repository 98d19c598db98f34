/* Turns the audit log's description of an administrative request (common/audit/README.md) into events. */
#ifndef EVENTS_CHANGE_EVENTS_H
#define EVENTS_CHANGE_EVENTS_H

#include "common/events/event.h"

/* Appends an event for each resource that has changed, or several if its details exceed EVENT_DETAILS_MAX. After
 * about 1 MiB, one event counts the rest. `description` is a complete JSON object, of which the events borrow
 * nothing. */
void change_events_add(struct event_list *list, struct string description, int64_t time_ms);

#endif
