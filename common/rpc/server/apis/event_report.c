/* See event_report.h. */
#include "common/rpc/server/apis/event_report.h"

#include "common/events/event_log.h"
#include "common/rpc/server/auth/authorizer.h"
#include "wire/describe_cluster.h"

void rpc_report_events(struct rpc_request *request, const struct image *image)
{
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request->response;

    if (body->events_before > 0) {
        response->events_complete_ms = event_log_complete_since_ms(image);
        response->events_next = body->events_before;
        response->events_count = event_log_read_page(image, rpc_acl_view(request), body->events_from_ms,
                                                     &response->events_next, &request->arena, &response->events);
    }
}
