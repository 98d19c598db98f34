/* The topics of Metadata responses. A listing is all topics of one image, encoded for one listener and API version.
 * The node keeps its recent listings, and a response consists of those pieces of one that its client may describe. A
 * listing is immutable and knows no ACLs. After a metadata change, only the changed topics are encoded again. */
#ifndef SERVER_TOPIC_LISTING_H
#define SERVER_TOPIC_LISTING_H

#include "storage-node/server/shard/shard.h"
#include "wire/metadata.h"

/* Creates service->listings, if `shard` is the first. */
void topic_listings_create(struct shard *shard);
/* Likewise, after all shards have released their requests. */
void topic_listings_destroy(struct shard *shard);

/* Describes one topic without a listing. `answer` borrows from the image and from the request's arena. */
void topic_listing_describe(struct rpc_request *request, const struct image *image, const struct topic_image *topic,
                            struct metadata_response_topics *answer);
/* Puts all topics that the sender may describe into the Metadata response, and uses request->release to keep what they
 * borrow. To be called by rpc_request_look, with the number of the image's topics and partitions. */
void topic_listing_describe_all(struct rpc_request *request, const struct image *image);

#endif
