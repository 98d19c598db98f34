/* The features that a storage node supports. */
#include "storage-node/server/admin/features.h"

#include "common/base/attributes.h"

const struct rpc_feature *node_features(size_t *count)
{
    /* The levels of metadata.version are described in controller/state/feature_table.h. */
    static const struct rpc_feature FEATURES[] = {
        {.name = "metadata.version", .level_min = 7, .level_max = 32},
        {.name = "eligible.leader.replicas.version", .level_min = 0, .level_max = 1},
        {.name = "group.version", .level_min = 0, .level_max = 1},
        {.name = "streams.version", .level_min = 0, .level_max = 1},
        {.name = "transaction.version", .level_min = 0, .level_max = 2},
    };

    *count = ARRAY_COUNT(FEATURES);
    return FEATURES;
}
