/* The settings of delegation tokens, which nodes and controllers share. */
#ifndef CONFIG_TOKEN_KEYS_H
#define CONFIG_TOKEN_KEYS_H

#include "common/config/config.h"

extern const struct config_table server_token_keys;

/* delegation.token.secret.key, borrowed from `config`. Empty: delegation tokens are disabled. */
struct string config_token_key(const struct config *config);

#endif
