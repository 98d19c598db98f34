/* The rules for ACLs that a person enters, in the command or the console. They are stricter than those of the Kafka
 * API (acl_problem), which must store whatever Kafka stores, including ACLs that can never match. Pure. */
#ifndef ACL_ACL_INPUT_H
#define ACL_ACL_INPUT_H

#include "common/acl/acl.h"
#include "common/acl/groups.h"
#include "common/base/arena.h"

/* The value from `first` to before `end` whose name `text` is, apart from case, dashes and underscores; 0 if there is
 * none. `name_of` is acl_operation_name or one of its siblings. */
int8_t acl_find_word(struct string text, const char *(*name_of)(int), int first, int end);
/* ACL_WILDCARD, or a numeric address in the servers' spelling, in `arena`; null if `text` is neither. */
struct string acl_parse_host(struct string text, struct arena *arena);
/* Whether the principal has the form User:NAME, as that of every client has. */
bool acl_names_user(struct string principal);
/* Whether the ACL's operation exists for its type of resource. */
bool acl_operation_applies(const struct acl *acl);
/* NULL if `acl` can be stored and can match a request, else a static text that says why not. */
const char *acl_input_problem(const struct acl *acl);

/* Likewise, but also for an ACL that is valid and yet unlikely to reach anybody. `groups_on`: GROUPS_CLAIM_KEY is set,
 * or may be. */
const char *acl_input_warning(const struct acl *acl, bool groups_on);
/* The user's name if the principal is one that a SCRAM user would have, borrowed from it; otherwise null. If the
 * cluster has SCRAM users and none of this name, the warning is ACL_UNKNOWN_USER_FORMAT. */
struct string acl_scram_name(struct string principal);
#define ACL_UNKNOWN_USER_FORMAT                                                                                        \
    "there is no SCRAM user %.*s; unless it authenticates in another way, check the name or create the user"
/* NULL if ACLs and quotas can name a user of this name, and it alone; else a static text that says why not. */
const char *acl_user_name_warning(struct string name);
/* NULL if a client could make the request that a test of access asks about, else a static text that says why not. */
const char *acl_question_problem(const struct acl *question);

#endif
