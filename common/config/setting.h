/* A setting of a server or a client as it was given, before its value is checked against a definition. */
#ifndef CONFIG_SETTING_H
#define CONFIG_SETTING_H

#include "common/config/config_definition.h"

/* Where a value comes from, weakest first. For DescribeConfigs all but the default are STATIC_BROKER_CONFIG. */
enum config_source {
    CONFIG_SOURCE_DEFAULT,
    CONFIG_SOURCE_DERIVED, /* `millrace server` has computed it from other settings */
    CONFIG_SOURCE_FILE,
    CONFIG_SOURCE_ENVIRONMENT,
    CONFIG_SOURCE_FLAG,
};

/* All texts belong to the list that holds the setting. */
struct config_setting {
    const char *name;
    const char *value;
    const char *place;   /* for messages: a file and its line, a variable or an option; NULL if there is none */
    const char *written; /* the value with its placeholders, to be shown in its stead; NULL if it had none */
    const char *problem; /* why a placeholder could not be filled in; `value` must not be used then. NULL: none */
    enum config_source source;
    int line; /* from 1, if the source is a file */
};

/* The text that messages may quote for the value. Borrowed from `setting`. */
const char *config_setting_shown(const struct config_setting *setting);

/* Puts the setting's place before the text of `problem`. */
void config_setting_locate(const struct config_setting *setting, struct config_problem *problem);

/* config_value_parse for a setting. An empty value of a key without a default is null. STATUS_INVALID also if the
 * setting has a problem. The text of `problem` lacks the place, and quotes nothing that was filled in. */
MUST_USE enum status config_setting_parse(const struct config_setting *setting,
                                          const struct config_definition *definition, struct arena *arena,
                                          struct config_value *value, struct config_problem *problem);

#endif
