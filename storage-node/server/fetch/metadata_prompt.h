/* Makes consumers ask for metadata after a node was fenced as silent (decision 105). A fetch that waits for that node
 * gives its client no reason to ask before it times out. So the next fetch on each connection to this node may get an
 * error that the client library handles by asking, and that no application sees. Other libraries get none. */
#ifndef SERVER_METADATA_PROMPT_H
#define SERVER_METADATA_PROMPT_H

#include "common/metadata/image.h"
#include "common/rpc/server/server.h"

enum metadata_prompt {
    PROMPT_NONE,
    PROMPT_WHOLE_FETCH, /* Java and franz-go: the response is FETCH_SESSION_TOPIC_ID_ERROR */
    PROMPT_EACH_TOPIC   /* librdkafka refreshes only topics with an error: see metadata_prompt_error */
};

/* For a consumer's Fetch, on its connection's loop. It is not PROMPT_NONE at most once for each connection and call of
 * rpc_server_mark_metadata_stale. */
enum metadata_prompt metadata_prompt_take(const struct rpc_request *request);
/* The error for one partition of the topic under PROMPT_EACH_TOPIC. librdkafka pauses that partition for half a second,
 * so the result is ERROR_NONE unless a fenced node has a replica of the topic. */
int16_t metadata_prompt_error(const struct image *image, struct uuid topic_id);

#endif
