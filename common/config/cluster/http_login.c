/* See http_login.h. */
#include "common/config/cluster/http_login.h"

#include "common/config/http_access.h"
#include "common/env/security.h"

static bool nodes_use(const struct image *image, enum security_protocol protocol)
{
    for (size_t n = 0; image != NULL && n < image_broker_count(image); n++) {
        const struct broker_image *node = image_broker_at(image, n);

        for (int32_t i = 0; i < node->endpoint_count; i++) {
            if (node->endpoints[i].security_protocol == (int16_t)protocol) {
                return true;
            }
        }
    }
    return false;
}

bool http_login_nodes_use_sasl(const struct image *image)
{
    return nodes_use(image, SECURITY_SASL_PLAINTEXT) || nodes_use(image, SECURITY_SASL_SSL);
}

bool http_login_nodes_may_authenticate(const struct image *image)
{
    return http_login_nodes_use_sasl(image) || nodes_use(image, SECURITY_SSL);
}

bool http_login_guards_metrics(const struct config *config, const struct image *image)
{
    const bool controller = config_find(config, STRING("console.enable")) != NULL;

    return http_access_is_basic(config) || (controller && !config_is_given(config, HTTP_AUTHENTICATION) &&
                                            http_access_is_exposed(config) && http_login_nodes_may_authenticate(image));
}
