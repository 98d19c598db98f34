/* See feature_support.h. */
#include "common/config/cluster/feature_support.h"

#include "common/base/attributes.h"

static const struct feature_support supported[] = {
    {FEATURE_METADATA_VERSION, METADATA_VERSION_MIN, METADATA_VERSION_MAX, METADATA_VERSION_MAX},
    {FEATURE_ELIGIBLE_LEADERS, 0, 0, 1},
    {FEATURE_CONSUMER_GROUPS, 0, 0, 1},
    {FEATURE_SHARE_GROUPS, 0, 0, SHARE_VERSION_WITH_DEAD_LETTERS},
    {FEATURE_STREAMS_GROUPS, 0, 0, 1},
    {FEATURE_TRANSACTIONS, 0, 0, 2},
    {FEATURE_DYNAMIC_QUORUM, 0, 0, 1},
    {FEATURE_INTEGRITY, 0, INTEGRITY_VERSION_MAX, INTEGRITY_VERSION_MAX},
    {FEATURE_STORE, 0, STORE_VERSION_MAX, STORE_VERSION_MAX},
    {FEATURE_ACCESS, 0, 1, 1},
    {FEATURE_REGISTRY, 0, 1, 1},
    {FEATURE_DEFAULTS, 0, 0, 1},
};

const struct feature_support *features_supported(size_t *count)
{
    *count = ARRAY_COUNT(supported);
    return supported;
}

const struct feature_support *feature_support_find(struct string name)
{
    for (size_t i = 0; i < ARRAY_COUNT(supported); i++) {
        if (string_is(name, supported[i].name)) {
            return &supported[i];
        }
    }
    return NULL;
}
