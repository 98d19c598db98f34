/* The handlers of the requests that read partitions or look up their offsets. routes.c lists them. */
#ifndef SERVER_FETCH_HANDLERS_H
#define SERVER_FETCH_HANDLERS_H

#include "common/rpc/server/server.h"

void handle_fetch(struct rpc_request *request);
/* handle_fetch passes on a Fetch that has a replica id: it comes from a follower's replica fetcher. */
void handle_replica_fetch(struct rpc_request *request);
void handle_list_offsets(struct rpc_request *request);
void handle_offset_for_leader_epoch(struct rpc_request *request);

#endif
