/* Turns the command line of `acl add` or `acl rm` into ACLs: USER, then operations or a preset, then resources. */
#ifndef CLI_ACL_RULES_H
#define CLI_ACL_RULES_H

#include "cli/access/acl_list.h"

/* Fills the empty `rules` with one sorted entry for each operation, resource and host. With `filters` they are filters:
 * the user and the operation may be "any", and omitted arguments and hosts select all. False after an error line. */
MUST_USE bool acl_rules_read(const struct arguments *arguments, bool filters, struct acl_list *rules);

/* Each of these reads one argument into `acl`, with its strings in `arena`. False after an error line. */
MUST_USE bool acl_read_user(const char *text, struct arena *arena, struct acl *acl);
MUST_USE bool acl_read_operation(struct string text, struct acl *acl);
MUST_USE bool acl_read_resource(const char *text, struct arena *arena, struct acl *acl);
/* A numeric address, which gets the servers' spelling, or "*". */
MUST_USE bool acl_read_host(const char *text, struct arena *arena, struct acl *acl);
/* Whether the ACL's operation exists for its resource type. False after an error line that lists those that do. */
MUST_USE bool acl_check_operation(const struct acl *acl);

#endif
