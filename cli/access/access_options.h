/* The options and examples of the commands for users, tokens, ACLs and quotas. */
#ifndef CLI_ACCESS_OPTIONS_H
#define CLI_ACCESS_OPTIONS_H

#include "cli/text/command.h"

extern const struct option user_create_options[];
extern const struct example user_create_examples[];
extern const struct option user_delete_options[];
extern const struct option token_ls_options[];
extern const struct option token_revoke_options[];
extern const struct option acl_ls_options[];
extern const struct example acl_ls_examples[];
extern const struct option acl_add_options[];
extern const struct example acl_add_examples[];
extern const struct option acl_rm_options[];
extern const struct example acl_rm_examples[];
extern const struct option acl_test_options[];
extern const struct example acl_test_examples[];
extern const struct example acl_export_examples[];
extern const struct option acl_import_options[];
extern const struct example acl_import_examples[];
extern const struct example quota_set_examples[];
extern const struct example quota_rm_examples[];

#endif
