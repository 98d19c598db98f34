/* Sends the changes that this node has made to the controllers, for the cluster's history (common/events/event_log.h).
 * They wait in memory until a controller has committed them, so no change waits for that. */
#ifndef CLUSTER_EVENT_REPORTS_H
#define CLUSTER_EVENT_REPORTS_H

#include "common/base/bytes.h"
#include "common/env/env.h"

struct controller_link;
struct event_reports;

/* `env` is the first loop's, on which all functions but event_reports_add run. */
struct event_reports *event_reports_create(struct env *env);
/* Begins to send. Borrows the link until event_reports_stop. */
void event_reports_start(struct event_reports *reports, struct controller_link *link, uint32_t timeout_ms);
/* The `note` of struct rpc_change_sink, whose context is the reports. On any loop or worker. */
void event_reports_add(void *reports, struct string description, int64_t time_ms);
/* Call before controller_link_stop, which ends the request in flight. */
void event_reports_stop(struct event_reports *reports);
/* Call after the link and the loops' servers have stopped. Drops what was not sent. */
void event_reports_destroy(struct event_reports *reports);

#endif
