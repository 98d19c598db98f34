/* Envelope (KIP-590): a request that a member forwards or relays, with the principal of the client that sent it.
 *
 * Handlers never see an envelope. The calling side wraps a call that has a `sender`; the serving side unwraps an
 * envelope that came from a member, runs the inner request as its sender, and wraps the response. The principal is
 * serialized as Kafka's DefaultPrincipalData, with two tagged fields of ours: whether the forwarder took the sender for
 * a member, and whether it applies ACLs to the sender. */
#ifndef RPC_ENVELOPE_H
#define RPC_ENVELOPE_H

#include "common/rpc/server/server.h"

/* The handler of the Envelope route. It only gets envelopes that could not be unwrapped, and responds with an error. */
void rpc_handle_envelope(struct rpc_request *request);

/* Copies into `arena` what an Envelope tells about the sender of `request`, for a call that outlives the request. The
 * copy can only be the `sender` of a call. On any thread that has the request. */
const struct rpc_request *rpc_sender_copy(const struct rpc_request *request, struct arena *arena);

/* Internal to rpc. */

/* `reader` is positioned after the header of an Envelope from a member. On success the request has the sender's
 * principal, role and address, and `reader` covers the inner request from its header on. Returns false, and changes
 * nothing, if the envelope is malformed. */
bool rpc_envelope_open(struct rpc_request *request, struct reader *reader);
/* `writer` holds a whole frame, its size included. These turn it into the frame of an Envelope request, or response,
 * that carries it; the caller stores the new size. `header` is that of the inner request. */
void rpc_envelope_wrap_request(struct writer *writer, const struct request_header *header,
                               const struct rpc_request *sender);
void rpc_envelope_wrap_response(struct writer *writer, const struct rpc_request *request);
/* `reader` covers the response to an Envelope; afterwards it covers the inner response from its header on. Returns the
 * envelope's error code, and fails the reader if the bytes are malformed. `pins` borrows from them. */
int16_t rpc_envelope_open_response(struct reader *reader, int32_t correlation_id, struct topic_pins *pins);

#endif
