/* The part of `millrace doctor` that compares a standby with its source. */
#ifndef CLI_STANDBY_CHECK_H
#define CLI_STANDBY_CHECK_H

#include "cli/client/session.h"
#include "cli/diagnose/findings.h"
#include "common/mirror/status.h"

/* Has the node check each link of the live view that has mirrors, and warns of what applications would miss after a
 * failover although the link reports no loss: users, quotas, features and settings. */
void standby_check(struct server *node, const struct mirror_view *view, struct findings *findings);

#endif
