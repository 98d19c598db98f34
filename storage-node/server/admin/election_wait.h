/* Delays a metadata lookup while a leader election is imminent. When a node dies, its clients refresh their metadata at
 * once and then cache it for a second or longer, but the controllers need some tens of milliseconds to elect new
 * leaders. An immediate response would leave those clients with the dead leader until their next refresh. */
#ifndef SERVER_ELECTION_WAIT_H
#define SERVER_ELECTION_WAIT_H

#include "common/rpc/server/server.h"

/* Calls `look` as soon as no partition is led by a node whose connection to this node has just broken: usually at once,
 * and at most about 150 ms after the request arrived. Runs on the request's own loop. `look` continues as the request's
 * handler (rpc/server/server.h). */
void election_wait(struct rpc_request *request, void (*look)(struct rpc_request *request));

#endif
