/* The features that a storage node supports. */
#include "storage-node/server/admin/features.h"

#include "common/base/attributes.h"

const struct rpc_feature *node_features(size_t *count)
{
    /* metadata.version 31 is 4.4-IV0: partitions may be moved. Share groups are told when they exist. */
    static const struct rpc_feature FEATURES[] = {
        {.name = "metadata.version", .level_min = 7, .level_max = 31},
        {.name = "eligible.leader.replicas.version", .level_min = 0, .level_max = 1},
        {.name = "group.version", .level_min = 0, .level_max = 1},
        {.name = "streams.version", .level_min = 0, .level_max = 1},
        {.name = "transaction.version", .level_min = 0, .level_max = 2},
    };

    *count = ARRAY_COUNT(FEATURES);
    return FEATURES;
}
