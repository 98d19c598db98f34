/* DescribeAcls, CreateAcls and DeleteAcls. Each function returns false after an error line "cannot WHAT: ...". */
#ifndef CLI_ACL_REQUESTS_H
#define CLI_ACL_REQUESTS_H

#include "cli/access/acl_list.h"
#include "cli/client/session.h"

/* Adds the ACLs that `filter` selects to `found`, unsorted. */
MUST_USE bool acls_describe(struct server *server, const char *what, const struct acl *filter, struct acl_list *found);
/* Both send a long list in several requests, so a part of it may have taken effect when they fail. */
MUST_USE bool acls_create(struct server *server, const char *what, struct acl_array acls);
MUST_USE bool acls_delete(struct server *server, const char *what, struct acl_array acls);
/* Waits briefly until every node has the ACL, or none has it: see cluster_settle_all. Nodes apply changes in order, so
 * the last changed ACL stands for all. Prints nothing. */
void acls_settle(struct session *session, const struct acl *acl, bool present);

/* False only if the server, which may be NULL, shows that the cluster reads no groups from tokens. Prints nothing. */
bool acls_groups_on(struct server *server);
/* Prints a warning if the ACL's principal is unlikely to be anybody's. */
void acls_warn_of_principal(struct server *server, const struct acl *acl);

#endif
