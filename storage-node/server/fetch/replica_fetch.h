/* Serves Fetch requests from followers' replica fetchers. handle_fetch passes them here. */
#ifndef SERVER_REPLICA_FETCH_H
#define SERVER_REPLICA_FETCH_H

struct rpc_request;

/* Handles a Fetch whose replica state has a replica id, on the request's own loop. */
void handle_replica_fetch(struct rpc_request *request);

#endif
