/* AlterPartition (KIP-497): a partition's leader proposes a new ISR. */
#include "controller/api/api.h"
#include "controller/state/partition_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    partition_table_alter(decision, request->body, request->response);
}

/* Always decided at once, on the loop: the leader's acknowledgements wait for the result, which must not queue behind
 * the creation of a thousand topics. The work is bounded, because only registered nodes are served and they send at
 * most a thousand partitions per request. */
const struct api_write api_alter_partition = {.key = API_ALTER_PARTITION, .decide = decide, .direct = true};
