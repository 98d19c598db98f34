/* Counts the errors of a Produce request in the counters of their topics (traffic.h). */
#ifndef SERVER_PRODUCE_ERRORS_H
#define SERVER_PRODUCE_ERRORS_H

#include "common/rpc/server/server.h"

/* Call once, on the request's own loop, when its response has a result for each batch in the request's order. Topics
 * that do not exist are left out, so clients cannot add counters. Returns whether any batch has failed. */
bool produce_errors_count(const struct rpc_request *request);

#endif
