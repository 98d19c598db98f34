/* The delegation token APIs. Tokens are not supported, so the responses are those of a Kafka broker without a token
 * secret key. */
#include "storage-node/server/admin/admin_handlers.h"

#include "common/wire/error.h"
#include "wire/create_delegation_token.h"
#include "wire/describe_delegation_token.h"
#include "wire/expire_delegation_token.h"
#include "wire/renew_delegation_token.h"

/* As in Kafka, an unauthenticated caller is rejected before it learns that tokens are disabled. */
static int16_t no_tokens(const struct rpc_request *request)
{
    return string_equal(request->principal, RPC_ANONYMOUS) ? ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
                                                        : ERROR_DELEGATION_TOKEN_AUTH_DISABLED;
}

void handle_create_delegation_token(struct rpc_request *request)
{
    struct create_delegation_token_response *response = request->response;

    response->error_code = no_tokens(request);
    rpc_request_complete(request);
}

void handle_renew_delegation_token(struct rpc_request *request)
{
    struct renew_delegation_token_response *response = request->response;

    response->error_code = no_tokens(request);
    rpc_request_complete(request);
}

void handle_expire_delegation_token(struct rpc_request *request)
{
    struct expire_delegation_token_response *response = request->response;

    response->error_code = no_tokens(request);
    rpc_request_complete(request);
}

void handle_describe_delegation_token(struct rpc_request *request)
{
    struct describe_delegation_token_response *response = request->response;

    response->error_code = no_tokens(request);
    rpc_request_complete(request);
}
