/* An answer that says of everything that was asked: it failed. For requests that are denied, and for
 * administration that could not be forwarded. */
#ifndef RPC_ERROR_RESPONSE_H
#define RPC_ERROR_RESPONSE_H

#include "common/rpc/server/server.h"

/* Fills request->response with `error` for each item of the request, or as a whole, as the API has it. `text` is
 * borrowed for ever. Knows the APIs that controllers answer and those with a form for members. False for other
 * requests: the response is unchanged and would read as a success. */
bool rpc_answer_failure(struct rpc_request *request, int16_t error, const char *text);

#endif
