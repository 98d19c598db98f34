/* AlterPartition (KIP-497): a partition's leader proposes a new ISR. */
#include "controller/api/api.h"
#include "controller/state/partition_table.h"
#include "wire/alter_partition.h"

static void decide(struct machine *machine, const struct decision *decision, struct rpc_request *request)
{
    (void)machine;
    partition_table_alter(decision, request->body, request->response);
}

static void fail(struct rpc_request *request, int16_t error)
{
    struct alter_partition_response *response = request->response;

    response->error_code = error;
}

/* Always decided at once, on the loop: the leader's acknowledgements wait for the result, which must not queue behind
 * the creation of a thousand topics. The work is bounded, because only registered nodes are served and they send at
 * most a thousand partitions per request. */
const struct api_write api_alter_partition = {
    .key = API_ALTER_PARTITION, .decide = decide, .fail = fail, .direct = true};
