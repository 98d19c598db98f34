/* The feature levels (KIP-584) at which this release can read a cluster's data. */
#ifndef CONFIG_FEATURE_SUPPORT_H
#define CONFIG_FEATURE_SUPPORT_H

#include "common/base/bytes.h"
#include "common/metadata/features.h"

/* Level 1: eligible leader replicas are kept (KIP-966). */
#define FEATURE_ELIGIBLE_LEADERS "eligible.leader.replicas.version"
/* Level 1: clients may use the consumer protocol (KIP-848). */
#define FEATURE_CONSUMER_GROUPS "group.version"

/* Level 1: so may Kafka Streams applications use theirs (KIP-1071). */
#define FEATURE_STREAMS_GROUPS "streams.version"

/* Level 2: producers get a new epoch with each transaction (KIP-890). */
#define FEATURE_TRANSACTIONS "transaction.version"

/* What this release can work with. Others are not told of until what they stand for exists: clients take a finalized
 * level for a promise. */
struct feature_support {
    const char *name;
    int16_t level_min;   /* of the data that it opens; 0: it may be without */
    int16_t level_floor; /* the controller raises a lower level to this one, and refuses to go below it */
    int16_t level_max;
};

/* Both results are static. */
const struct feature_support *features_supported(size_t *count);
/* NULL: this release does not know the feature. */
const struct feature_support *feature_support_find(struct string name);

#endif
