/* Reads the subscribed topics from a classic consumer's JoinGroup metadata, without a metadata image. Offset expiry,
 * OffsetDelete and static rejoins need them. The metadata of other protocol types is opaque. */
#ifndef COORDINATOR_SUBSCRIPTION_H
#define COORDINATOR_SUBSCRIPTION_H

#include "common/base/bytes.h"

/* The protocol type of consumers. */
#define SUBSCRIPTION_CONSUMER "consumer"

/* Iterates over the topics. Start with `*rest` set to the member's metadata and `*left` to -1. `*topic` is borrowed
 * from the metadata. Returns false at the end, with `*left` 0, or if the metadata is malformed, with `*left` -1. */
bool subscription_next(struct bytes *rest, int32_t *left, struct string *topic);
/* Whether two members' metadata name the same set of topics, in any order. True if either is malformed. */
bool subscription_same_topics(struct bytes a, struct bytes b);

#endif
