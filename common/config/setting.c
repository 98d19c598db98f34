/* See setting.h. */
#include "common/config/setting.h"

const char *config_setting_shown(const struct config_setting *setting)
{
    return setting->written != NULL ? setting->written : setting->value;
}

void config_setting_locate(const struct config_setting *setting, struct config_problem *problem)
{
    const struct config_problem reason = *problem;

    if (setting->place != NULL) {
        config_problem_set(problem, "%s: %s", setting->place, reason.text);
    }
}

enum status config_setting_parse(const struct config_setting *setting, const struct config_definition *definition,
                                 struct arena *arena, struct config_value *value, struct config_problem *problem)
{
    const bool unset = setting->value[0] == '\0' && definition->standard == NULL;

    if (setting->problem != NULL) {
        return config_invalid(problem, "%s: %s", setting->name, setting->problem);
    }
    const enum status status =
        config_value_parse(definition, unset ? STRING_NULL : string_of(setting->value), arena, value, problem);

    /* The parser's message quotes the value, and a placeholder in the wrong setting may have put a secret there. The
     * only message about a password concerns its length. */
    if (status != STATUS_OK && setting->written != NULL && definition->type != CONFIG_TYPE_PASSWORD) {
        return config_invalid(problem, "%s: \"%.200s\" does not give a valid value; the result is not shown, because "
                                       "it may be a secret", definition->name, setting->written);
    }
    return status;
}
