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

/* Adds the record that sets a level, without any check. `name` is static. */
void feature_table_finalize(const struct decision *decision, const char *name, int16_t level);

#endif
