/* The handlers of the requests that append to partitions. routes.c lists them. */
#ifndef SERVER_PRODUCE_HANDLERS_H
#define SERVER_PRODUCE_HANDLERS_H

#include "common/rpc/server/server.h"

void handle_produce(struct rpc_request *request);
void handle_write_txn_markers(struct rpc_request *request);

#endif
