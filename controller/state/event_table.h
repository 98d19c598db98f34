/* Decisions about the cluster's history of changes (common/events/event_log.h). */
#ifndef STATE_EVENT_TABLE_H
#define STATE_EVENT_TABLE_H

#include "common/events/event_log.h"
#include "controller/state/decision.h"

/* Like event_log_append, with the controller's retention. */
void event_table_add(const struct decision *decision, enum event_origin origin, const struct cluster_event *events,
                     size_t count);
/* Ends a decision with the events of its change, whose `description` is the audit log's. Their records are optional,
 * so that no change is refused for their size. */
void event_table_add_change(const struct decision *decision, struct string description);
/* Stores the events that a node has sent, unless an earlier attempt has stored them. */
void event_table_add_reported(const struct decision *decision, const struct cluster_event *events, size_t count);

#endif
