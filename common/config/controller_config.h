/* The controller's configuration: its schema and the values that several keys make together. */
#ifndef CONFIG_CONTROLLER_CONFIG_H
#define CONFIG_CONTROLLER_CONFIG_H

#include "common/config/server_config.h"

extern const struct config_table controller_keys;

const struct config_schema *controller_config_schema(void);

/* A key of the controllers that may be set at run time, as a default of all brokers; NULL: `key` is not one. */
const struct config_definition *controller_config_dynamic(struct string key);
/* Whether that key is a rule which all servers must apply alike. No file may set it. */
bool controller_config_is_access_rule(struct string key);

/* metadata.log.dir, else the first of log.dirs, else log.dir. */
const char *controller_config_directory(const struct config *config);

#endif
