/* The part of `millrace doctor` that lists the topics which break the cluster's topic policy. */
#ifndef CLI_POLICY_CHECK_H
#define CLI_POLICY_CHECK_H

#include "cli/client/session.h"
#include "cli/diagnose/findings.h"

/* Adds nothing if `node` shows the user no policy. */
void policy_check(struct server *node, struct findings *findings);

#endif
