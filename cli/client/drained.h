/* Finds drained nodes, which get no new replicas, with one DescribeConfigs request for their cordoned.log.dirs. */
#ifndef CLI_DRAINED_H
#define CLI_DRAINED_H

#include "common/base/arena.h"
#include "wire/describe_configs.h"

/* Begins a request with room for `node_count` nodes. Its memory belongs to `arena`. */
void drained_request_init(struct describe_configs_request *request, struct arena *arena, size_t node_count);
/* Adds a node; at most `node_count` times. */
void drained_request_add(struct describe_configs_request *request, struct arena *arena, int32_t node_id);
/* Whether the response shows the node as drained. A Kafka broker returns an error for every broker but itself; such a
 * node counts as not drained. */
bool drained_in(const struct describe_configs_response *response, int32_t node_id);

#endif
