/* Serves incremental fetches of consumer sessions with many partitions through fetch subscriptions
 * (fetch_subscription.h). handle_fetch passes them here. */
#ifndef SERVER_SUBSCRIBED_FETCH_H
#define SERVER_SUBSCRIBED_FETCH_H

#include <stdbool.h>
#include <stdint.h>

struct fetch_session;
struct rpc_request;

/* Whether the fetch can be served by subscription: it is incremental, its session has many partitions, and it waits for
 * records. */
bool subscribed_fetch_applies(const struct rpc_request *request, const struct fetch_session *session);
/* Serves and eventually completes the fetch. The request's changes must already be applied to the session. `min_bytes`
 * and `bytes_max` are the request's limits, reduced to what this node allows. */
void subscribed_fetch_serve(struct rpc_request *request, struct fetch_session *session, int32_t min_bytes,
                            int64_t bytes_max);

#endif
