/* Passwords that are given to a command: never as an argument, which every user of the machine could read. */
#ifndef CLI_PASSWORD_H
#define CLI_PASSWORD_H

#include "cli/client/cli.h"

#include <stdio.h>

#define PASSWORD_MAX 1024

/* Reads the first line of `file`, without its line end and byte-order mark. An empty file gives an empty password.
 * Returns 0 or an errno for text_file_error, which is EFBIG if the line has more than PASSWORD_MAX - 2 bytes,
 * and EINVAL if it is not UTF-8 or has a zero byte. */
MUST_USE int password_from_file(FILE *file, char password[PASSWORD_MAX]);

/* Reads a password: the first line of --password-file (which the command must declare; "-": standard input), else what
 * is typed, twice and without being shown, else the first line of standard input. `whose` is for the question. False
 * after an error line. Overwrite it after use. */
MUST_USE bool password_read(const struct cli *cli, const char *whose, char password[PASSWORD_MAX]);

#endif
