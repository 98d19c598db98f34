/* Blocks of producer ids for nodes (KIP-730). No id is ever handed out twice. */
#ifndef STATE_PRODUCER_IDS_H
#define STATE_PRODUCER_IDS_H

#include "common/base/threshold.h"
#include "controller/state/decision.h"

#define PRODUCER_ID_BLOCK_SIZE THRESHOLD("controller.producer_id_block", 1000, 1, 4)

struct allocate_producer_ids_request;
struct allocate_producer_ids_response;

void producer_ids_allocate(const struct decision *decision, const struct allocate_producer_ids_request *request,
                           struct allocate_producer_ids_response *response);
/* Adds the record that moves the counter to a random multiple of 2^32 above `floor`, which is at least its present
 * value and below 2^62. Batches that are copied from another cluster keep their producer ids, so the clusters' ranges
 * must differ. The jump is at most 2^52, and is drawn from the decision's seed. */
void producer_ids_jump(const struct decision *decision, int64_t floor);

#endif
