/* The options and examples of `millrace dev`, for the command table. */
#ifndef CLI_DEV_OPTIONS_H
#define CLI_DEV_OPTIONS_H

#include "cli/text/command.h"

extern const struct option dev_up_options[];
extern const struct example dev_up_examples[];
extern const struct option dev_run_options[];
extern const struct example dev_run_examples[];
extern const struct option dev_add_options[];
extern const struct option dev_down_options[];
extern const struct option dev_options[];
extern const struct option dev_logs_options[];
extern const struct example dev_kill_examples[];
extern const struct example dev_restart_examples[];
extern const struct example dev_logs_examples[];

#endif
