/* Facts of the image as several answers tell them. */
#ifndef SERVER_DESCRIBE_H
#define SERVER_DESCRIBE_H

#include "storage-node/server/shard/shard.h"

/* Keeps the image until the answer is sent, so that the answer may borrow from it. */
void describe_hold_image(const struct image *image, struct rpc_request *request);
/* The address of `broker` for clients that came in by the node's listener number `listener`: the endpoint of that name,
 * or NULL. */
const struct endpoint_image *describe_endpoint(const struct shard *shard, const struct broker_image *broker,
                                               uint32_t listener);
/* Whether clients are told of `broker`: it is not fenced, or only just: librdkafka forgets for a second who leads
 * partitions whose old leader is missing in the same answer. If all are, whoever is asked still names itself: an answer
 * without any node leaves some clients without one for good. */
bool describe_in_service(const struct shard *shard, const struct image *image, const struct broker_image *broker);
/* Whether its connection to this node broke a moment ago, and has not come back. */
bool describe_lost(const struct shard *shard, const struct broker_image *broker);
/* Who leads, as a client of this listener is told: 0, LEADER_NOT_AVAILABLE while its node is gone, or
 * LISTENER_NOT_FOUND and no leader if he does not have the listener. */
int16_t describe_leader(const struct shard *shard, const struct image *image, const struct partition_image *row,
                        uint32_t listener, int32_t *leader);
/* Replicas that this client cannot reach: on nodes that are fenced or gone or lack his listener, or in a directory that
 * has failed. Their number, the ids in the arena. */
int32_t describe_offline(const struct shard *shard, const struct image *image, struct arena *arena,
                         const struct partition_image *row, uint32_t listener, int32_t **offline);

#endif
