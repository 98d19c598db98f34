/* Asking before something is destroyed. */
#ifndef CLI_CONFIRM_H
#define CLI_CONFIRM_H

#include "cli/client/cli.h"

/* True if --yes was given (the command must declare it) or the person at the terminal agrees to `what`, which happens
 * in the cluster of `cli`: the question names it. False after a line that says so; without a terminal nobody is asked,
 * and the answer is no. */
bool confirm(const struct cli *cli, const char *what, ...) PRINTF_LIKE(2, 3);
/* The same for what scripts do without --yes: where nobody can be asked, the answer is yes. `what` names the cluster
 * itself. */
bool confirm_if_asked(const struct cli *cli, const char *what, ...) PRINTF_LIKE(2, 3);
/* Whether these two would put their question to a person. */
bool confirm_will_ask(const struct cli *cli);
/* Before a command runs: names the cluster on standard error, if it may be changed through an implied profile. */
void confirm_announce_cluster(const struct cli *cli);

#endif
