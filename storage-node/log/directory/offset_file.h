/* Small text files in a partition's directory, such as those that hold a single offset. */
#ifndef LOG_OFFSET_FILE_H
#define LOG_OFFSET_FILE_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"
#include "storage-node/log/segment/segment_name.h"

/* Writes the file `name` in place and makes its contents and its name durable. A crash during the call may leave part
 * of the text. Blocks. */
MUST_USE enum status text_file_write(const struct log_files *files, const char *name, struct string text);
/* Writes `offset` with text_file_write. A crash during the call may leave a file without an offset. */
MUST_USE enum status offset_file_write(const struct log_files *files, const char *name, int64_t offset);
/* Returns -1 if the file is missing, is unreadable or has no offset. Blocks. */
int64_t offset_file_read(const struct log_files *files, const char *name);

#endif
