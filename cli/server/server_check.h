/* Checks the settings of each role by its program's own rules, so that no process starts unless both can. The programs
 * cannot report this themselves: the file that they get lacks the user's lines, variables and placeholders. */
#ifndef CLI_SERVER_CHECK_H
#define CLI_SERVER_CHECK_H

#include "cli/server/server_roles.h"

/* Adds every problem to those of `all`, and sets the addresses of `roles` and what the controller takes from its node.
 * `machine` gives the disk, `open_keys` and the machine's facts; without a disk there is no I/O. If `listing` is not
 * NULL, each valid role's effective settings are appended to it. Returns whether `all` has no problem. */
MUST_USE bool server_roles_check(struct server_settings *all, struct server_roles *roles, struct config_inputs machine,
                                 struct buffer *listing);

#endif
