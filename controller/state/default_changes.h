/* What raising FEATURE_DEFAULTS changes in an existing cluster, for `millrace upgrade` and its dry run. */
#ifndef STATE_DEFAULT_CHANGES_H
#define STATE_DEFAULT_CHANGES_H

#include "controller/state/decision.h"

struct update_features_response;

/* Fills the response's `defaults`, in the decision's arena. The image does not have the feature yet. */
void default_changes_describe(const struct decision *decision, struct update_features_response *response);

#endif
