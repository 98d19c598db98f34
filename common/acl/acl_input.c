/* See acl_input.h. */
#include "common/acl/acl_input.h"

#include "common/acl/ip_address.h"

#include <ctype.h>
#include <strings.h>

static bool spells(struct string text, const char *name)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '-' || text.data[i] == '_') {
            continue;
        }
        if (*name == '\0' || tolower((unsigned char)text.data[i]) != tolower((unsigned char)*name)) {
            return false;
        }
        name++;
    }
    return *name == '\0';
}

int8_t acl_find_word(struct string text, const char *(*name_of)(int), int first, int end)
{
    for (int value = first; value < end; value++) {
        if (spells(text, name_of(value))) {
            return (int8_t)value;
        }
    }
    return 0;
}

struct string acl_parse_host(struct string text, struct arena *arena)
{
    char spelled[IP_ADDRESS_TEXT_MAX];
    struct ip_address address;

    if (ip_address_parse(text, &address)) {
        return arena_copy_string(arena, ip_address_format(&address, spelled));
    }
    return string_equal(text, ACL_WILDCARD) ? ACL_WILDCARD : STRING_NULL;
}

bool acl_names_user(struct string principal)
{
    return string_starts_with(principal, STRING("User:")) && !string_is(principal, "User:");
}

bool acl_operation_applies(const struct acl *acl)
{
    return acl->operation == ACL_ALL ||
           (acl_operations_of_type((enum acl_resource_type)acl->resource_type) & ACL_BIT(acl->operation)) != 0;
}

static const char *name_problem(const struct acl *acl)
{
    if (acl->pattern_type == ACL_LITERAL && string_equal(acl->name, ACL_WILDCARD)) {
        return NULL;
    }
    for (size_t i = 0; acl->resource_type == ACL_TOPIC && i < acl->name.size; i++) {
        const char c = acl->name.data[i];

        /* Topic ACLs also cover the schema registry's shared subjects, which are often paths. */
        if (!isalnum((unsigned char)c) && c != '.' && c != '_' && c != '-' && c != '/') {
            return "a topic's name has only letters, digits, '.', '_' and '-'; name each topic separately";
        }
    }
    if (acl->resource_type == ACL_USER && acl->pattern_type == ACL_LITERAL && !acl_names_user(acl->name)) {
        return "the name of a User resource has the form User:NAME";
    }
    return NULL;
}

const char *acl_input_problem(const struct acl *acl)
{
    const char *problem = acl_problem(acl);
    struct ip_address address;

    if (problem != NULL) {
        return problem;
    }
    if (!acl_names_user(acl->principal) && !acl_names_group(acl->principal)) {
        return "a principal has the form User:NAME or Group:NAME";
    }
    if (acl->principal.data[acl->principal.size - 1] == '*' && !string_equal(acl->principal, ACL_EVERY_PRINCIPAL)) {
        return "a user is one name, or * for everybody; a prefix does not match users or groups";
    }
    if (string_starts_with(acl->principal, STRING("User: ")) || string_starts_with(acl->principal, STRING("Group: ")) ||
        acl->principal.data[acl->principal.size - 1] == ' ') {
        return "the user's name begins or ends with a space";
    }
    if (string_starts_with(acl->principal, STRING("User:Group:"))) {
        return "a group has the form Group:NAME, without User:";
    }
    if (!string_equal(acl->host, ACL_WILDCARD) && !ip_address_parse(acl->host, &address)) {
        return "a host is a numeric IP address or *; a name or a range would never match";
    }
    return acl_operation_applies(acl) ? name_problem(acl) : "the resource type has no such operation";
}

const char *acl_input_warning(const struct acl *acl, bool groups_on)
{
    const struct string principal = acl->principal;
    const char *problem = acl_input_problem(acl);

    if (problem != NULL) {
        return problem;
    }
    if (acl_names_group(principal) && !groups_on) {
        return "nobody is in a group until the cluster's " GROUPS_CLAIM_KEY " is set";
    }
    /* The subject of a certificate has commas too. */
    if (memchr(principal.data, ',', principal.size) != NULL && memchr(principal.data, '=', principal.size) == NULL) {
        return "this is one name with a comma, not a list; add the ACL for each name";
    }
    return string_starts_with(principal, STRING("User:group:")) ? "this is a user; a group of users is Group:NAME"
                                                                : NULL;
}

struct string acl_scram_name(struct string principal)
{
    const size_t prefix = strlen("User:");

    if (!acl_names_user(principal) || string_equal(principal, ACL_EVERY_PRINCIPAL) ||
        string_is(principal, "User:ANONYMOUS") || memchr(principal.data, '=', principal.size) != NULL) {
        return STRING_NULL;
    }
    return (struct string){principal.data + prefix, principal.size - prefix};
}

const char *acl_user_name_warning(struct string name)
{
    const size_t prefix = strlen("User:");

    if (string_equal(name, ACL_WILDCARD) || string_is(name, "ANONYMOUS") ||
        (name.size >= prefix && strncasecmp(name.data, "User:", prefix) == 0)) {
        return "in ACLs and quotas, this name does not stand for this user alone; choose another name";
    }
    if (name.size > 0 && (name.data[0] == ' ' || name.data[name.size - 1] == ' ')) {
        return "the name begins or ends with a space, which its clients must send too; choose another name";
    }
    return NULL;
}

const char *acl_question_problem(const struct acl *question)
{
    if (question->operation < ACL_READ || question->pattern_type != ACL_LITERAL ||
        string_equal(question->name, ACL_WILDCARD)) {
        return "a test takes one operation and one resource, not All, any or a pattern";
    }
    return acl_operation_applies(question) ? NULL : "the resource type has no such operation";
}
