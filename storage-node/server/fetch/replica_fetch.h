/* Fetch by a follower: what handle_fetch leaves to replica_fetch.c. */
#ifndef SERVER_REPLICA_FETCH_H
#define SERVER_REPLICA_FETCH_H

struct rpc_request;

/* A request whose replica state names a replica. */
void handle_replica_fetch(struct rpc_request *request);

#endif
