/* The registry's API inside a DescribeCluster request. The command and the console thus need neither the address of the
 * HTTP listener nor other credentials than those for records. */
#include "storage-node/registry/service_private.h"

#include "common/base/memory.h"
#include "common/rpc/server/auth/authorizer.h"
#include "wire/describe_cluster.h"

struct routed_call {
    struct registry_call call;
    struct env_message returned;
    struct rpc_request *request;
    struct describe_cluster_response_registry result;
};

static void routed_release(struct rpc_request *request)
{
    struct routed_call *routed = request->release_context;

    registry_exchange_deinit(&routed->call.exchange);
    memory_free(routed);
}

static void routed_complete(struct env_message *message)
{
    struct routed_call *routed = CONTAINER_OF(message, struct routed_call, returned);
    const struct registry_response *result = &routed->call.exchange.response;
    struct rpc_request *request = routed->request;
    struct describe_cluster_response *response = request->response;

    routed->result.status = (int16_t)result->status;
    routed->result.body = buffer_bytes(&result->body);
    response->registry = &routed->result;
    response->registry_count = 1;
    request->borrowed = result->body.size;
    request->release = routed_release;
    request->release_context = routed;
    rpc_request_complete(request);
}

static void routed_done(struct registry_call *call)
{
    struct routed_call *routed = CONTAINER_OF(call, struct routed_call, call);

    env_post(routed->request->env, &routed->returned);
}

void registry_handle_request(struct rpc_request *request)
{
    const struct describe_cluster_request *body = request->body;
    const struct describe_cluster_request_registry *asked = body->registry;
    struct routed_call *routed = memory_alloc_zero(1, sizeof(*routed));

    registry_exchange_init(&routed->call.exchange,
                           &(struct registry_request){.method = asked->method,
                                                      .target = asked->target,
                                                      .body = {(const char *)asked->body.data, asked->body.size},
                                                      .acls = rpc_acl_view(request)});
    routed->call.actor =
        (struct audit_actor){request->principal, request->address, rpc_request_sender_client_id(request)};
    routed->call.done = routed_done;
    routed->returned.deliver = routed_complete;
    routed->request = request;
    rpc_request_hold_back(request); /* so that one connection has one response in memory at a time */
    if (!registry_service_submit(shard_of_request(request)->service->registry, &routed->call)) {
        routed_complete(&routed->returned);
    }
}
