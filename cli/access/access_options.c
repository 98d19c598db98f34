/* See access_options.h. */
#include "cli/access/access_options.h"

#define TOKEN_USER_OPTION {"user", 'u', "USER", "the tokens that this user owns or has requested" MAY_BE_REPEATED}
#define FROM_OPTION {"from", 0, "TOPIC", "with streams: a topic that the application reads" MAY_BE_REPEATED}
#define TO_OPTION {"to", 0, "TOPIC", "with streams: a topic that the application writes" MAY_BE_REPEATED}

const struct option user_create_options[] = {
    {"password-file", 0, "PATH", "read the password from the first line of this file (- for standard input)"},
    {"mechanism", 0, "NAME", "only SCRAM-SHA-256 or SCRAM-SHA-512 (default: both, and PLAIN)"},
    NO_OPTION,
};

const struct example user_create_examples[] = {
    {"user create alice", "prompt for the password without echoing it"},
    {"user create billing --password-file billing.secret", "read the password from a file, for scripts"},
    NO_EXAMPLE,
};

const struct option user_delete_options[] = {YES_OPTION, NO_OPTION};

const struct option token_ls_options[] = {TOKEN_USER_OPTION, NO_OPTION};

const struct option token_revoke_options[] = {TOKEN_USER_OPTION, YES_OPTION, NO_OPTION};

const struct option acl_ls_options[] = {
    {"user", 'u', "USER", "only the ACLs of this user and those of everybody (User:*)" MAY_BE_REPEATED},
    NO_OPTION,
};

const struct example acl_ls_examples[] = {
    {"acl ls --user alice", "show what applies to alice"},
    {"acl ls topic:orders", "show the literal, prefixed and wildcard ACLs that cover a topic"},
    NO_EXAMPLE,
};

const struct option acl_add_options[] = {
    {"deny", 0, NULL, "deny the operations; a denial wins over every ACL that allows"},
    {"host", 0, "ADDRESS", "only for clients at this IP address" MAY_BE_REPEATED},
    FROM_OPTION,
    TO_OPTION,
    {"dry-run", 0, NULL, "show the ACLs without adding them"},
    NO_OPTION,
};

const struct example acl_add_examples[] = {
    {"acl add alice producer topic:orders", "let alice write to one topic"},
    {"acl add bob consumer 'topic:orders-*' group:billing", "let bob read all topics with a prefix, in one group"},
    {"acl add counter streams group:word-count --from lines --to counts", "let a Streams application run"},
    {"acl add carol Create,Delete,AlterConfigs 'topic:team-a.*'", "let carol manage her team's topics"},
    {"acl add Group:payments team 'topic:payments.*'", "give an OAuth group all names with a prefix"},
    {"acl add '*' Write topic:audit --deny --host 10.0.0.7", "deny everybody at one address"},
    NO_EXAMPLE,
};

const struct option acl_rm_options[] = {
    {"deny", 0, NULL, "remove ACLs that deny, instead of those that allow"},
    {"host", 0, "ADDRESS", "only ACLs with this host (default: any)" MAY_BE_REPEATED},
    FROM_OPTION,
    TO_OPTION,
    {"dry-run", 0, NULL, "show the ACLs without removing them"},
    YES_OPTION,
    NO_OPTION,
};

const struct example acl_rm_examples[] = {
    {"acl rm alice producer topic:orders", "undo the acl add with the same arguments"},
    {"acl rm alice --yes", "remove all ACLs of alice, without confirmation"},
    {"acl rm any any topic:orders", "remove all ACLs that name exactly this topic"},
    NO_EXAMPLE,
};

const struct option acl_test_options[] = {
    {"host", 0, "ADDRESS", "the client's IP address (default: one that no ACL names)"},
    {"member-of", 0, "GROUP", "a group that the user's OAuth token lists" MAY_BE_REPEATED},
    NO_OPTION,
};

const struct example acl_test_examples[] = {
    {"acl test alice Write topic:orders", "show whether alice may write to the topic, and why"},
    NO_EXAMPLE,
};

const struct example acl_export_examples[] = {
    {"acl export > acls.json", "save all ACLs"},
    NO_EXAMPLE,
};

const struct option acl_import_options[] = {
    {"replace", 0, NULL, "also remove the ACLs that the file does not have"},
    {"dry-run", 0, NULL, "show the changes without making them"},
    YES_OPTION,
    NO_OPTION,
};

const struct example acl_import_examples[] = {
    {"acl import acls.json --replace --dry-run", "show how the cluster differs from the file"},
    NO_EXAMPLE,
};

const struct example quota_set_examples[] = {
    {"quota set user:alice produce=10MiB/s fetch=50MB/s", "limit the throughput of alice on each node"},
    {"quota set 'user:*' request=50%", "give each user without its own quota half of one thread's time"},
    {"quota set user:alice client-id:backfill produce=1MiB/s", "limit one application of a user"},
    {"quota set ip:10.0.0.7 connections=20/s", "limit new connections from one address"},
    NO_EXAMPLE,
};

const struct example quota_rm_examples[] = {
    {"quota rm user:alice produce", "remove one quota"},
    {"quota rm user:alice", "remove all quotas of exactly this entity"},
    NO_EXAMPLE,
};
