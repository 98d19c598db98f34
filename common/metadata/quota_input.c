/* See quota_input.h. */
#include "common/metadata/quota_input.h"

#define USER_PREFIX STRING("User:")

static struct string without_spaces(struct string name)
{
    while (name.size > 0 && name.data[0] == ' ') {
        name = (struct string){name.data + 1, name.size - 1};
    }
    while (name.size > 0 && name.data[name.size - 1] == ' ') {
        name.size--;
    }
    return name;
}

const char *quota_name_problem(struct string name)
{
    if (name.size == 0) {
        return "the name is missing; the default is written as *";
    }
    return name.size > 1 && name.data[name.size - 1] == '*'
               ? "a quota applies to one name, or to the default (*), but not to a prefix"
               : NULL;
}

const char *quota_entity_normalize(struct quota_entity *entity)
{
    for (int type = 0; type < QUOTA_ENTITY_TYPES; type++) {
        if (entity->components[type].match != QUOTA_NAMED) {
            continue;
        }
        const struct string typed = entity->components[type].name;
        struct string name = without_spaces(typed);

        if (type == QUOTA_USER && string_starts_with(name, USER_PREFIX)) {
            name = without_spaces((struct string){name.data + USER_PREFIX.size, name.size - USER_PREFIX.size});
        }
        if (quota_name_problem(name) != NULL) {
            return quota_name_problem(name);
        }
        /* "User:*" means every user, as it does in an ACL. */
        const bool is_default = string_is(name, "*") && name.size < typed.size;

        entity->components[type].match = is_default ? QUOTA_DEFAULT : QUOTA_NAMED;
        entity->components[type].name = is_default ? STRING_NULL : name;
    }
    return NULL;
}
