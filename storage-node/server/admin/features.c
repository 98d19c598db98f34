/* The features that a storage node supports. */
#include "storage-node/server/admin/features.h"

#include "common/base/attributes.h"
#include "common/metadata/features.h"

const struct rpc_feature *node_features(size_t *count)
{
    static const struct rpc_feature FEATURES[] = {
        {.name = FEATURE_METADATA_VERSION, .level_min = 7, .level_max = METADATA_VERSION_MAX},
        {.name = "eligible.leader.replicas.version", .level_min = 0, .level_max = 1},
        {.name = "group.version", .level_min = 0, .level_max = 1},
        {.name = FEATURE_SHARE_GROUPS, .level_min = 0, .level_max = SHARE_VERSION_WITH_DEAD_LETTERS},
        {.name = "streams.version", .level_min = 0, .level_max = 1},
        {.name = "transaction.version", .level_min = 0, .level_max = 2},
        {.name = FEATURE_DYNAMIC_QUORUM, .level_min = 0, .level_max = 1},
        {.name = FEATURE_INTEGRITY, .level_min = 0, .level_max = INTEGRITY_VERSION_MAX},
        {.name = FEATURE_STORE, .level_min = 0, .level_max = STORE_VERSION_MAX},
        {.name = FEATURE_ACCESS, .level_min = 0, .level_max = 1},
        {.name = FEATURE_REGISTRY, .level_min = 0, .level_max = 1},
        {.name = FEATURE_DEFAULTS, .level_min = 0, .level_max = 1},
    };

    *count = ARRAY_COUNT(FEATURES);
    return FEATURES;
}
