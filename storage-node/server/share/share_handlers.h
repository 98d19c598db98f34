/* The handlers of the requests with which members of share groups consume. */
#ifndef SERVER_SHARE_HANDLERS_H
#define SERVER_SHARE_HANDLERS_H

#include "common/rpc/server/server.h"

void handle_share_fetch(struct rpc_request *request);
void handle_share_acknowledge(struct rpc_request *request);
/* A ReadShareGroupStateSummary with `positions`. */
void handle_share_backlog(struct rpc_request *request);

#endif
