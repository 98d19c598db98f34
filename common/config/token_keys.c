/* See token_keys.h. */
#include "common/config/token_keys.h"

static const struct config_definition rows[] = {
    CONFIG_PASSWORD("delegation.token.secret.key", CONFIG_FLAG_NONE,
                    "Secret from which delegation tokens are derived; without it they are disabled. Use the same "
                    "long, random value on every node and controller."),
    CONFIG_INT64("delegation.token.max.lifetime.ms", CONFIG_UNIT_MS, CONFIG_FLAG_NONE, "604800000", 1, INT64_MAX,
                 "Time after its creation beyond which a delegation token cannot be renewed. Read by controllers."),
    CONFIG_INT64("delegation.token.expiry.time.ms", CONFIG_UNIT_MS, CONFIG_FLAG_NONE, "86400000", 1, INT64_MAX,
                 "Time after which a delegation token expires unless it is renewed. Read by controllers."),
    CONFIG_INT64("delegation.token.expiry.check.interval.ms", CONFIG_UNIT_MS, CONFIG_FLAG_NONE, "3600000", 1,
                 INT64_MAX / 1000000, "Interval at which the active controller removes expired delegation tokens."),
};

const struct config_table server_token_keys = {rows, ARRAY_COUNT(rows)};

struct string config_token_key(const struct config *config)
{
    const char *key = config_string(config, "delegation.token.secret.key");

    return key != NULL ? string_of(key) : STRING("");
}
