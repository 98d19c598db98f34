/* The handlers of the requests that concern producers and transactions. routes.c lists them. */
#ifndef SERVER_TRANSACTION_HANDLERS_H
#define SERVER_TRANSACTION_HANDLERS_H

#include "common/rpc/server/server.h"

void handle_init_producer_id(struct rpc_request *request);
void handle_describe_producers(struct rpc_request *request);
void handle_add_offsets_to_txn(struct rpc_request *request);
void handle_describe_transactions(struct rpc_request *request);
void handle_list_transactions(struct rpc_request *request);
void handle_add_partitions_to_txn(struct rpc_request *request);
void handle_end_txn(struct rpc_request *request);

#endif
