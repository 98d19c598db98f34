/* Serves incremental fetches of consumer sessions with many partitions through fetch subscriptions
 * (fetch_subscription.h). handle_fetch passes them here. */
#ifndef SERVER_SUBSCRIBED_FETCH_H
#define SERVER_SUBSCRIBED_FETCH_H

#include <stdbool.h>

struct fetch_session;
struct rpc_request;

/* Whether the fetch can be served by subscription: it is incremental and read_uncommitted, its session has many
 * partitions, it may wait but accepts any amount of data (min_bytes <= 1), and it cannot be sent to a follower. */
bool subscribed_fetch_applies(const struct rpc_request *request, const struct fetch_session *session);
/* Serves and eventually completes the fetch. The request's changes must already be applied to the session. */
void subscribed_fetch_serve(struct rpc_request *request, struct fetch_session *session);

#endif
