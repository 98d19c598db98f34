/* Writes a user's file so that a full disk or an interruption leaves its previous contents. */
#ifndef CLI_REPLACE_FILE_H
#define CLI_REPLACE_FILE_H

#include "common/base/bytes.h"

#include <sys/types.h>

/* Creates or replaces `path` durably, with exactly the permissions `mode`. The temporary file is hidden, and in the
 * same directory. False after an error line. */
bool cli_replace_file(const char *path, struct bytes contents, mode_t mode);

#endif
