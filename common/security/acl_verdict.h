/* Repeats a server's decision about one operation, and says what decided it. Pure. */
#ifndef SECURITY_ACL_VERDICT_H
#define SECURITY_ACL_VERDICT_H

#include "common/acl/acl.h"

/* In the order in which a server considers them. */
enum acl_reason {
    ACL_REASON_NO_AUTHORIZER,
    ACL_REASON_MEMBER,
    ACL_REASON_SUPER_USER,
    ACL_REASON_RULE,
    ACL_REASON_NO_ACL, /* no ACL covers the resource, and allow.everyone.if.no.acl.found is set */
    ACL_REASON_DEFAULT,
};

struct acl_verdict {
    const struct acl *rule; /* with ACL_REASON_RULE: one of the given ACLs; else NULL */
    enum acl_reason reason;
    bool allowed;
};

/* `question` has the principal, the operation, the resource, and the client's address as its host; ACL_WILDCARD stands
 * for an address that no ACL names. `members` is cluster.members. `acls` must include every ACL that covers the
 * resource, whatever its principal. `groups` are the user's, as in common/acl/groups.h. */
struct acl_verdict acl_decide(const struct acl *question, struct string groups, const struct acl_settings *settings,
                              struct string members, const struct acl *acls, size_t count);

#endif
