/* Fetches of a session that follows many partitions: what handle_fetch leaves to subscribed_fetch.c. */
#ifndef SERVER_SUBSCRIBED_FETCH_H
#define SERVER_SUBSCRIBED_FETCH_H

#include <stdbool.h>

struct fetch_session;
struct rpc_request;

/* Whether an incremental fetch is served from the session's news: if it follows many partitions and takes whatever
 * there is, as consumers do. */
bool subscribed_fetch_applies(const struct rpc_request *request, const struct fetch_session *session);
/* Serves it; the session has taken in what the request says. */
void subscribed_fetch_serve(struct rpc_request *request, struct fetch_session *session);

#endif
