/* Makes clients ask for metadata, by closing their connections (decision 105). A client whose request
 * waits for a silent node has no other reason to ask before that request times out.
 *
 * Only connections are closed whose clients repeat by themselves what they may be sending at that moment, and only
 * when no response can be lost. The Java client gets an error in a fetch instead, because it would send its next
 * request to the silent node if that is the one that is still connected. Everything here runs on the server's loop. */
#ifndef RPC_RECONNECTION_H
#define RPC_RECONNECTION_H

#include "common/rpc/server/server.h"

/* Closes the present connections of clients, one after the other, in the second that follows `delay_ns`. A few
 * seconds later it closes those new ones whose producers may still lack the metadata. */
void rpc_server_reconnect_clients(struct rpc_server *server, uint64_t delay_ns);
/* Starts no further request of this request's connection, and closes it once all responses are out. False, and nothing
 * happens, for a connection that was opened later, or that the rules above spare. */
bool rpc_request_drop_backlog(const struct rpc_request *request, uint64_t opened_before_ns);
/* For a consumer's Fetch: whether to respond with FETCH_SESSION_TOPIC_ID_ERROR. True at most once for each call of
 * rpc_server_reconnect_clients. */
bool rpc_fetch_takes_prompt(const struct rpc_request *request);

/* Internal to rpc. */

/* Of a connection. Starts zeroed. */
struct rpc_reconnection {
    bool exempt;       /* it has carried a request that its client might not repeat */
    bool produces;     /* it has carried a Produce request */
    bool has_metadata; /* it has carried a Metadata request */
    bool wanted;       /* it waits for its turn */
    bool prompted;     /* its next fetch gets the error */
    bool muted;        /* it starts no further request */
    uint64_t turn_ns;  /* when its turn came; 0: it is not to be closed now */
};

/* A decoded request starts. */
void rpc_reconnection_note(const struct rpc_request *request);
/* For the server's `reconnection_timer`. */
void rpc_reconnection_tick(void *context);

#endif
