/* The groups of a user who has presented an OAuth token. A list of groups is one string in which a line feed follows
 * each principal, "Group:a\nGroup:b\n", so that it can be copied, compared and forwarded as it is. Empty: none. */
#ifndef ACL_GROUPS_H
#define ACL_GROUPS_H

#include "common/base/bytes.h"

#define GROUP_PRINCIPAL_PREFIX "Group:"
/* The cluster's setting that names the token's claim. Without it nobody has groups. */
#define GROUPS_CLAIM_KEY "sasl.oauthbearer.groups.claim.name"
#define ACL_GROUPS_MAX 256
#define ACL_GROUPS_BYTES_MAX 16384

/* Takes the first principal off a list that is not empty. */
static inline struct string acl_groups_take(struct string *groups)
{
    const char *end = memchr(groups->data, '\n', groups->size);
    const struct string first = {groups->data, end != NULL ? (size_t)(end - groups->data) : groups->size};
    const size_t used = first.size + (end != NULL ? 1 : 0);

    *groups = (struct string){groups->data + used, groups->size - used};
    return first;
}

static inline bool acl_groups_have(struct string groups, struct string principal)
{
    while (groups.size > 0) {
        if (string_equal(acl_groups_take(&groups), principal)) {
            return true;
        }
    }
    return false;
}

static inline bool acl_names_group(struct string principal)
{
    return string_starts_with(principal, STRING(GROUP_PRINCIPAL_PREFIX)) &&
           !string_is(principal, GROUP_PRINCIPAL_PREFIX);
}

#endif
