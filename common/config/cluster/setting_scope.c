/* See setting_scope.h. */
#include "common/config/cluster/setting_scope.h"

#include "common/config/cluster/feature_support.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"

bool setting_is_cluster_wide(const struct image *image, struct string key)
{
    const struct config_definition *definition = node_config_definition(key);

    if (string_is(key, REPORTED_MIN_ISR)) {
        return image_feature(image, STRING(FEATURE_ELIGIBLE_LEADERS)) > 0;
    }
    return controller_config_dynamic(key) != NULL ||
           (definition != NULL && (definition->flags & CONFIG_FLAG_CLUSTER) != 0);
}
