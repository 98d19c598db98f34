/* Responses that fail a whole request: one error builder for each API, shared by nodes and controllers. They serve
 * requests that are denied, that cannot be forwarded, and whose metadata records cannot be committed.
 *
 * To add an API: write its builder in error_response.c and list it in BUILDERS. An API needs one if it is forwarded,
 * is a write of the controller, or can be denied. */
#ifndef RPC_ERROR_RESPONSE_H
#define RPC_ERROR_RESPONSE_H

#include "common/rpc/server/server.h"

struct rpc_error {
    int16_t code;
    const char *message; /* must outlive the request; NULL keeps the schema's default. Some APIs have no message */
};

/* Puts `error` into the freshly initialised request->response: for each item of the request or for the request as a
 * whole, as the API defines. Allocates from the request's arena and does not complete the request. False if this
 * response cannot carry the error and would read as a success. */
typedef bool rpc_error_builder(struct rpc_request *request, struct rpc_error error);

/* Calls the error builder of the request's API. False if there is none, or if it returns false. On any thread that has
 * the request. */
bool rpc_answer_failure(struct rpc_request *request, int16_t code, const char *message);

#endif
