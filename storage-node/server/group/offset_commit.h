/* Shared by the handlers of OffsetCommit and TxnOffsetCommit. */
#ifndef SERVER_OFFSET_COMMIT_H
#define SERVER_OFFSET_COMMIT_H

#include "common/metadata/image.h"
#include "wire/offset_commit.h"

/* Resolves the request's topic, by id or by name, and fills in both; the name is borrowed from `image`. Gives `answer`
 * an entry in `arena` for each partition, with UNKNOWN_TOPIC_ID or UNKNOWN_TOPIC_OR_PARTITION if it does not exist. */
void offset_commit_prepare(struct arena *arena, const struct image *image, bool by_id,
                           struct offset_commit_request_topics *topic, struct offset_commit_response_topics *answer);

#endif
