/* See event_table.h. */
#include "controller/state/event_table.h"

#include "common/events/change_events.h"

void event_table_add(const struct decision *decision, enum event_origin origin, const struct cluster_event *events,
                     size_t count)
{
    const struct event_batch batch = {decision->image, decision->records, decision->now_ms,
                                      config_int64(decision->config, EVENT_RETENTION_KEY)};

    event_log_append(&batch, origin, events, count);
}

void event_table_add_change(const struct decision *decision, struct string description)
{
    const size_t required = decision->records->count;
    struct event_list list = {.arena = decision->arena};

    change_events_add(&list, description, decision->now_ms);
    if (list.count > 0) {
        event_table_add(decision, EVENTS_OF_CONTROLLERS, list.events, list.count);
        decision->records->optional = decision->records->count - required;
    }
}

void event_table_add_reported(const struct decision *decision, const struct cluster_event *events, size_t count)
{
    const size_t stored = event_log_count_stored(decision->image, EVENTS_OF_NODES, events, count);

    event_table_add(decision, EVENTS_OF_NODES, events + stored, count - stored);
}
