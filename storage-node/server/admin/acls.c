/* The ACL APIs. There are no ACLs, so the responses are those of a Kafka broker without an authorizer, which consoles
 * and tools display instead of failing. */
#include "storage-node/server/admin/admin_handlers.h"

#include "common/wire/error.h"
#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/describe_acls.h"

#define NO_AUTHORIZER STRING("No Authorizer is configured.")

void handle_describe_acls(struct rpc_request *request)
{
    struct describe_acls_response *response = request->response;

    response->error_code = ERROR_SECURITY_DISABLED;
    response->error_message = STRING("No Authorizer is configured on the broker");
    rpc_request_complete(request);
}

void handle_create_acls(struct rpc_request *request)
{
    const struct create_acls_request *wanted = request->body;
    struct create_acls_response *response = request->response;

    response->results = arena_need(&request->arena, (size_t)wanted->creations_count, sizeof(*response->results));
    response->results_count = wanted->creations_count;
    for (int32_t i = 0; i < wanted->creations_count; i++) {
        create_acls_response_results_init(&response->results[i]);
        response->results[i].error_code = ERROR_SECURITY_DISABLED;
        response->results[i].error_message = NO_AUTHORIZER;
    }
    rpc_request_complete(request);
}

void handle_delete_acls(struct rpc_request *request)
{
    const struct delete_acls_request *wanted = request->body;
    struct delete_acls_response *response = request->response;

    response->filter_results =
        arena_need(&request->arena, (size_t)wanted->filters_count, sizeof(*response->filter_results));
    response->filter_results_count = wanted->filters_count;
    for (int32_t i = 0; i < wanted->filters_count; i++) {
        delete_acls_response_filter_results_init(&response->filter_results[i]);
        response->filter_results[i].error_code = ERROR_SECURITY_DISABLED;
        response->filter_results[i].error_message = NO_AUTHORIZER;
    }
    rpc_request_complete(request);
}
