/* Shared by the handlers of OffsetCommit and TxnOffsetCommit. */
#ifndef SERVER_OFFSET_COMMIT_H
#define SERVER_OFFSET_COMMIT_H

#include "common/metadata/image.h"
#include "common/rpc/server/server.h"
#include "wire/offset_commit.h"

/* Resolves the request's topic, by id or by name, and fills in both; the name is borrowed from `image`. Gives `answer`
 * an entry for each partition, with TOPIC_AUTHORIZATION_FAILED if the sender may not read the topic, and with
 * UNKNOWN_TOPIC_ID or UNKNOWN_TOPIC_OR_PARTITION if the partition does not exist. */
void offset_commit_prepare(struct rpc_request *request, const struct image *image, bool by_id,
                           struct offset_commit_request_topics *topic, struct offset_commit_response_topics *answer);

#endif
