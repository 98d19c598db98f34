/* Entry points and options of `millrace schema`, for the command table. Each function returns an exit code. */
#ifndef CLI_SCHEMA_COMMANDS_H
#define CLI_SCHEMA_COMMANDS_H

#include "cli/client/cli.h"

int schema_ls_command(struct cli *cli);
int schema_show_command(struct cli *cli);
int schema_add_command(struct cli *cli);
int schema_check_command(struct cli *cli);
int schema_rm_command(struct cli *cli);
int schema_level_command(struct cli *cli);
int schema_mode_command(struct cli *cli);
int schema_adopt_command(struct cli *cli);
int schema_release_command(struct cli *cli);
int schema_import_command(struct cli *cli);

extern const struct option schema_ls_options[];
extern const struct option schema_show_options[];
extern const struct option schema_file_options[];
extern const struct option schema_rm_options[];
extern const struct option schema_level_options[];
extern const struct option schema_mode_options[];
extern const struct option schema_adopt_options[];
extern const struct example schema_show_examples[];
extern const struct example schema_add_examples[];
extern const struct example schema_level_examples[];
extern const struct example schema_import_examples[];

#endif
