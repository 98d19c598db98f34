/* DescribeClientQuotas (KIP-546). There are none in this version, which is an answer: Kafka's tools ask for them before
 * they show a user's credentials. */
#include "storage-node/server/admin/admin_handlers.h"

#include "wire/describe_client_quotas.h"

void handle_describe_client_quotas(struct rpc_request *request)
{
    struct describe_client_quotas_response *response = request->response;

    response->error_message = STRING_NULL;
    response->entries_count = 0;
    rpc_request_complete(request);
}
