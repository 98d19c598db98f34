/* See token_requests.h. */
#include "common/rpc/server/apis/token_requests.h"

#include "common/metadata/tokens.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/connection.h"
#include "common/rpc/server/error_response.h"
#include "common/rpc/server/image_request.h"
#include "common/sasl/token.h"
#include "common/wire/error.h"

#include "wire/create_delegation_token.h"
#include "wire/describe_delegation_token.h"

static struct string principal_of(struct rpc_request *request, struct string type, struct string name)
{
    return arena_format(&request->arena, "%.*s:%.*s", STRING_ARGS(type.data != NULL ? type : STRING("")),
                        STRING_ARGS(name));
}

static bool may_create(struct rpc_request *request)
{
    const struct create_delegation_token_request *body = request->body;
    struct string owner;

    if (body->owner_principal_name.size == 0) {
        return true;
    }
    owner = principal_of(request, body->owner_principal_type, body->owner_principal_name);
    return string_equal(owner, request->principal) || rpc_authorize(request, ACL_CREATE_TOKENS, ACL_USER, owner);
}

/* In Kafka's order: a caller that may not ask does not learn whether tokens are enabled. */
static int16_t refusal_of(struct rpc_request *request)
{
    /* A delegation token has no groups, so it would escape their denials. */
    const bool sheds_groups = request->groups.size > 0 && (request->api->key == API_CREATE_DELEGATION_TOKEN ||
                                                           request->api->key == API_RENEW_DELEGATION_TOKEN);

    if (request->by_token || sheds_groups || string_equal(request->principal, RPC_ANONYMOUS)) {
        return ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    }
    if (request->api->key == API_CREATE_DELEGATION_TOKEN && !may_create(request)) {
        return ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    }
    return request->connection->server->options.token_key.size == 0 ? ERROR_DELEGATION_TOKEN_AUTH_DISABLED : ERROR_NONE;
}

bool rpc_token_request_admit(struct rpc_request *request)
{
    const int16_t error = refusal_of(request);

    if (error == ERROR_NONE) {
        return true;
    }
    rpc_answer_failure(request, error, NULL);
    if (error == ERROR_DELEGATION_TOKEN_AUTHORIZATION_FAILED) {
        const struct create_delegation_token_request *body = request->body;
        struct create_delegation_token_response *response = request->response;

        response->principal_type = TOKEN_PRINCIPAL_TYPE;
        response->principal_name = body->owner_principal_name;
    }
    rpc_request_complete(request);
    return false;
}

static bool involves(const struct delegation_token_record *token, struct string principal)
{
    return string_equal(token->requester, principal) || token_is_managed_by(token, principal);
}

/* `owners`: the principals that the request names. As in Kafka, they also select the tokens that they have requested
 * or may renew. */
static bool is_shown(const struct rpc_request *request, const struct string *owners,
                     const struct delegation_token_record *token)
{
    const struct describe_delegation_token_request *body = request->body;
    bool selected = body->owners_count < 0;

    for (int32_t i = 0; i < body->owners_count && !selected; i++) {
        selected = involves(token, owners[i]);
    }
    return selected && (involves(token, request->principal) ||
                        rpc_is_allowed(request, ACL_DESCRIBE, ACL_DELEGATION_TOKEN, token->token_id) ||
                        rpc_is_allowed(request, ACL_DESCRIBE_TOKENS, ACL_USER, token->owner));
}

/* Copies the strings, because the response may outlive the image. */
static void describe(struct rpc_request *request, const struct delegation_token_record *token,
                     struct describe_delegation_token_response_tokens *row)
{
    struct arena *arena = &request->arena;

    describe_delegation_token_response_tokens_init(row);
    row->principal_type = TOKEN_PRINCIPAL_TYPE;
    row->principal_name = arena_copy_string(arena, token_principal_name(token->owner));
    row->token_requester_principal_type = TOKEN_PRINCIPAL_TYPE;
    row->token_requester_principal_name = arena_copy_string(arena, token_principal_name(token->requester));
    row->issue_timestamp = token->issue_timestamp;
    row->expiry_timestamp = token->expiration_timestamp;
    row->max_timestamp = token->max_timestamp;
    row->token_id = arena_copy_string(arena, token->token_id);
    row->hmac = token_hmac(request->connection->server->options.token_key, token->token_id, arena);
    row->renewers_count = token->renewers_count;
    row->renewers = arena_need(arena, (size_t)token->renewers_count, sizeof(*row->renewers));
    for (int32_t i = 0; i < token->renewers_count; i++) {
        describe_delegation_token_response_tokens_renewers_init(&row->renewers[i]);
        row->renewers[i].principal_type = TOKEN_PRINCIPAL_TYPE;
        row->renewers[i].principal_name = arena_copy_string(arena, token_principal_name(token->renewers[i]));
    }
}

static void respond(struct rpc_request *request, const struct image *image)
{
    const struct describe_delegation_token_request *body = request->body;
    struct describe_delegation_token_response *response = request->response;
    struct string owners[TOKEN_OWNERS_MAX] = {0};

    for (int32_t i = 0; i < body->owners_count; i++) {
        owners[i] = principal_of(request, body->owners[i].principal_type, body->owners[i].principal_name);
    }
    response->tokens = arena_need(&request->arena, image_token_count(image), sizeof(*response->tokens));
    for (size_t i = 0; i < image_token_count(image); i++) {
        const struct delegation_token_record *token = image_token_at(image, i);

        if (is_shown(request, owners, token)) {
            describe(request, token, &response->tokens[response->tokens_count++]);
        }
    }
    rpc_request_complete(request);
}

void rpc_handle_describe_delegation_token(struct rpc_request *request)
{
    const struct describe_delegation_token_request *body = request->body;
    struct image *image;

    if (!rpc_token_request_admit(request)) {
        return;
    }
    if (body->owners_count > TOKEN_OWNERS_MAX) {
        rpc_answer_failure(request, ERROR_INVALID_REQUEST, NULL);
        rpc_request_complete(request);
        return;
    }
    image = image_ref(request->connection->server->options.image(request->service));
    rpc_request_look(request, image, image_token_count(image) * TOKEN_COST, respond);
    image_unref(image);
}
