/* DescribeClientQuotas (KIP-546). There are no quotas, so the result is empty. It must not be an error: Kafka's tools
 * ask for quotas before they show a user's credentials. */
#include "storage-node/server/admin/admin_handlers.h"

#include "wire/describe_client_quotas.h"

void handle_describe_client_quotas(struct rpc_request *request)
{
    struct describe_client_quotas_response *response = request->response;

    response->error_message = STRING_NULL;
    response->entries_count = 0;
    rpc_request_complete(request);
}
