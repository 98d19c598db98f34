/* millrace doctor --production: fetches what production_rules.h judges. */
#ifndef CLI_PRODUCTION_H
#define CLI_PRODUCTION_H

#include "cli/diagnose/findings.h"
#include "cli/diagnose/inventory.h"

/* Checks --accept. False after an error line. */
bool production_options_valid(const struct cli *cli);
/* Asks the servers of `inventory` that have responded, and `node` for the topics. `node` is NULL if none responds.
 * Prints nothing: what cannot be fetched becomes a finding. */
void production_check(struct session *session, const struct inventory *inventory, struct server *node,
                      struct findings *findings);

#endif
