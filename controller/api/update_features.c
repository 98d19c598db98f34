/* UpdateFeatures (KIP-584). */
#include "controller/api/api.h"
#include "controller/state/feature_table.h"

static void decide(const struct decision *decision, struct rpc_request *request)
{
    feature_table_update(decision, request->version, request->body, request->response);
}

const struct api_write api_update_features = {.key = API_UPDATE_FEATURES, .decide = decide};
