/* Clients whose connection broke ask at once who leads now, and keep the answer for a second or longer. The controllers
 * need a few hundredths of a second to decide: so the question waits for them. */
#ifndef SERVER_ELECTION_WAIT_H
#define SERVER_ELECTION_WAIT_H

#include "common/rpc/server/server.h"

/* Calls `look` once no node leads anything whose connection to this one broke a moment ago: mostly at once, and 150 ms
 * after the request came at the latest. On the request's own loop; `look` ends with what rpc/server/server.h wants. */
void election_wait(struct rpc_request *request, void (*look)(struct rpc_request *request));

#endif
