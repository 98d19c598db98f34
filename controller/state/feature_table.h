/* Finalized features (KIP-584): which formats and protocols the whole cluster has agreed to use. */
#ifndef STATE_FEATURE_TABLE_H
#define STATE_FEATURE_TABLE_H

#include "common/config/cluster/feature_support.h"
#include "controller/state/decision.h"

struct update_features_request;
struct update_features_response;

/* The first records of a new cluster. Adds none if the image has features already. */
void feature_table_bootstrap(const struct decision *decision);
/* UpdateFeatures: all or nothing. A level is finalized if every registered node can work with it. */
void feature_table_update(const struct decision *decision, int16_t version,
                          const struct update_features_request *request, struct update_features_response *response);

/* NULL if ACLs, client quotas and delegation tokens may be stored; else the message for UNSUPPORTED_VERSION. */
const char *feature_table_refuses_access_control(const struct image *image);

#endif
