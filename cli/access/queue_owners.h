/* Warns before a change of users or ACLs stops the dead letters of a queue that has another dead-letter topic than its
 * own, or takes the schemas from the readers of one whose owner is not verified (common/metadata/dead_letter_owner.h).
 *
 * The check needs DescribeConfigs on the cluster and on the groups. Without that right, or with a server that does not
 * report owners, nothing is printed. */
#ifndef CLI_QUEUE_OWNERS_H
#define CLI_QUEUE_OWNERS_H

#include "cli/access/acl_list.h"
#include "cli/client/session.h"

/* Names each queue whose owner would lose a right on which the queue depends. */
void queue_owners_warn_of_acls(struct server *server, struct acl_array added, struct acl_array removed);
/* Names each queue that depends on the ACLs of one of these users, whose names lack "User:". */
void queue_owners_warn_of_users(struct server *server, const char *const *users, int count);

#endif
