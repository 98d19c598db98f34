/* The sasl.oauthbearer.* settings of a server, which may differ by listener. */
#ifndef CONFIG_OAUTH_CONFIG_H
#define CONFIG_OAUTH_CONFIG_H

#include "common/config/config.h"
#include "common/oauth/jwt.h"
#include "common/oauth/key_source.h"

struct oauth_settings {
    struct jwt_rules jwt;
    struct key_source_options keys;
    bool shares_names; /* as in struct bearer_rules */
};

/* Whether sasl.enabled.mechanisms of the listener has OAUTHBEARER. */
bool oauth_config_is_enabled(const struct config *config, struct string listener);
/* Whether it has, and the names of tokens get no prefix there. */
bool oauth_config_lacks_prefix(const struct config *config, struct string listener);
/* The listener whose settings apply to tokens on a controller's HTTP listener; null: it accepts none. That is HTTP
 * itself if listener.name.http.sasl.enabled.mechanisms has OAUTHBEARER. Without that key it is the first SASL listener
 * that offers OAUTHBEARER. The result borrows `config` or `arena`. */
struct string oauth_config_of_http(const struct config *config, struct arena *arena);
/* Reads the settings of a listener that offers OAUTHBEARER. The strings lie in `arena` or in `config`. STATUS_INVALID,
 * with `problem` set, if a required setting is missing or the JAAS text is malformed. */
MUST_USE enum status oauth_config_read(const struct config *config, struct string listener, struct arena *arena,
                                       struct oauth_settings *settings, struct config_problem *problem);
/* For a schema's check: like oauth_config_read, and with --check-config a key set in a file is read too. */
MUST_USE enum status oauth_config_check(const struct config *config, struct string listener, struct arena *arena,
                                        struct config_problem *problem);

#endif
