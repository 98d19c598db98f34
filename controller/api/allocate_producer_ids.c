/* AllocateProducerIds (KIP-730): a block of producer ids for a node to hand out. */
#include "controller/api/api.h"
#include "controller/state/producer_ids.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    producer_ids_allocate(decision, request->body, request->response);
}

const struct api_write api_allocate_producer_ids = {.key = API_ALLOCATE_PRODUCER_IDS, .decide = decide};
