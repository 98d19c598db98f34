/* .millrace_joined makes it crash-safe for compaction to join several small segments into one:
 *
 *     1  worker  writes the joined segment's offset range to .millrace_joined, durably
 *     2  loop    renames the new .log over that of the first segment, and adds a suffix to the other segments' files
 *     3  worker  syncs the directory, deletes the other segments' files, then deletes .millrace_joined
 *
 * A power failure may preserve any subset of the renames of step 2. Recovery checks where the first segment ends: if it
 * covers the whole range, the others are deleted; otherwise they get their names back (recovery_join.c). */
#ifndef LOG_JOIN_FILE_H
#define LOG_JOIN_FILE_H

#include "common/base/attributes.h"
#include "common/base/status.h"
#include "storage-node/log/segment/segment_name.h"

/* The offset range of the joined segment; the end is exclusive. */
struct joined_range {
    int64_t base_offset;
    int64_t end_offset;
};

/* Step 1. Blocks. */
MUST_USE enum status join_file_write(const struct log_files *files, const struct joined_range *range);
/* False: the file is missing or incomplete, which means that step 2 has not begun. */
bool join_file_read(const struct log_files *files, struct joined_range *range);
/* Step 2 for one of the other segments: renames those of its files that exist. */
MUST_USE enum status join_file_hide(const struct log_files *files, int64_t base_offset);
/* Step 3. `others` has the other segments' base offsets; the files of any that it omits are left to recovery.
 * Blocks. */
MUST_USE enum status join_file_end(const struct log_files *files, const int64_t *others, size_t count);

#endif
