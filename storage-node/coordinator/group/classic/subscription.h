/* What a consumer says of itself when it joins a group of the classic protocol: the topics that it reads. Of other
 * kinds of members nothing is known. */
#ifndef COORDINATOR_SUBSCRIPTION_H
#define COORDINATOR_SUBSCRIPTION_H

#include "common/base/bytes.h"

/* The protocol type of consumers. */
#define SUBSCRIPTION_CONSUMER "consumer"

/* Takes the next topic's name off `rest`; at first that is the member's metadata, and `*left` -1. False: there is none,
 * or the bytes are no subscription, which *left tells then by being -1. Borrowed. */
bool subscription_next(struct bytes *rest, int32_t *left, struct string *topic);
/* Whether two members' metadata name the same set of topics, in any order. True if either is no subscription. */
bool subscription_same_topics(struct bytes a, struct bytes b);

#endif
