/* The files of the audit log: PATH, and PATH.1 (the newest) to PATH.N after rotation. Private to common/audit. All
 * functions block. */
#ifndef AUDIT_AUDIT_FILE_H
#define AUDIT_AUDIT_FILE_H

#include "common/env/disk.h"

/* Leaves room for the suffixes of the lock and of rotated files. */
#define AUDIT_PATH_MAX (DISK_PATH_MAX - 16)

struct audit_file {
    struct disk *disk;
    const char *path;   /* shorter than AUDIT_PATH_MAX */
    uint64_t bytes_max; /* of one file, unless it has a single longer line */
    uint32_t backups;   /* rotated files to keep; at least 1 */
};

/* Appends whole lines and syncs them. Sets `*stored` to the number of bytes that are durable: all of `lines` on
 * success, else a whole number of lines. The rest may be passed again. */
MUST_USE enum status audit_file_append(const struct audit_file *file, struct bytes lines, size_t *stored);
/* Reads the last bytes of the log, at most `size - 1`, and terminates them with a zero. Empty if there is no log. */
MUST_USE enum status audit_file_read_end(const struct audit_file *file, char *end, size_t size);

#endif
