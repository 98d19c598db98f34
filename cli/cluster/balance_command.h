/* millrace balance, and the balancer's line in millrace status. The commands return an exit code. */
#ifndef CLI_BALANCE_COMMAND_H
#define CLI_BALANCE_COMMAND_H

#include "cli/client/session.h"
#include "wire/describe_quorum.h"

int balance_plan_command(struct cli *cli);
int balance_status_command(struct cli *cli);
int balance_pause_command(struct cli *cli);
int balance_resume_command(struct cli *cli);

/* Stores one line about the balancer, such as "mode heal, idle: ...", which is not yet safe for a terminal. Stores ""
 * if `body` is NULL or does not describe the balancer. */
void balance_describe_briefly(const struct describe_quorum_response *body, char *line, size_t size);

#endif
