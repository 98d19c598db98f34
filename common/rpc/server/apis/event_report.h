/* The cluster's history of changes in DescribeCluster, which nodes and controllers serve alike. */
#ifndef RPC_EVENT_REPORT_H
#define RPC_EVENT_REPORT_H

#include "common/rpc/server/server.h"

/* Adds the events that the request asks for, if any. They borrow `image`, which the request must hold. */
void rpc_report_events(struct rpc_request *request, const struct image *image);

#endif
