/* The --config options of commands that create topics. */
#ifndef CLI_CONFIG_OPTIONS_H
#define CLI_CONFIG_OPTIONS_H

#include "cli/client/cli.h"
#include "wire/create_topics.h"

/* Splits them into names and values. False after an error line. In either case, *configs is for memory_free. */
bool config_options_take(const struct cli *cli, struct create_topics_request_topics_configs **configs, int32_t *count);

#endif
