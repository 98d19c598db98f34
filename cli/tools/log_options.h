/* The options and examples of the `millrace log` commands that need no server, for the command table. */
#ifndef CLI_LOG_OPTIONS_H
#define CLI_LOG_OPTIONS_H

#include "cli/text/command.h"

extern const struct option log_dump_options[];
extern const struct option log_export_options[];
extern const struct example log_export_examples[];
extern const struct option log_salvage_options[];
extern const struct example log_examples[];

#endif
