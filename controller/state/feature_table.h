/* Finalized features (KIP-584): which formats and protocols the whole cluster has agreed to use. */
#ifndef STATE_FEATURE_TABLE_H
#define STATE_FEATURE_TABLE_H

#include "common/metadata/features.h"
#include "controller/state/decision.h"

/* Level 1: eligible leader replicas are kept (KIP-966). */
#define FEATURE_ELIGIBLE_LEADERS "eligible.leader.replicas.version"
/* Level 1: clients may use the consumer protocol (KIP-848). */
#define FEATURE_CONSUMER_GROUPS "group.version"

/* Level 1: so may Kafka Streams applications use theirs (KIP-1071). */
#define FEATURE_STREAMS_GROUPS "streams.version"

/* Level 2: producers get a new epoch with each transaction (KIP-890). */
#define FEATURE_TRANSACTIONS "transaction.version"

struct update_features_request;
struct update_features_response;

/* What this release can work with. Others are not told of until what they stand for exists: clients take a finalized
 * level for a promise. */
struct feature_support {
    const char *name;
    int16_t level_min; /* 0: it may be without */
    int16_t level_max;
};

const struct feature_support *feature_table_supported(size_t *count);

/* The first records of a new cluster. Adds none if the image has features already. */
void feature_table_bootstrap(const struct decision *decision);
/* UpdateFeatures: all or nothing. A level is finalized if every registered node can work with it. */
void feature_table_update(const struct decision *decision, int16_t version,
                          const struct update_features_request *request, struct update_features_response *response);

/* NULL if ACLs, client quotas and delegation tokens may be stored; else the message for UNSUPPORTED_VERSION. */
const char *feature_table_refuses_access_control(const struct image *image);

#endif
