/* The space reserve of a log directory: disk blocks that are held back so that recovery and retention can write on a
 * full disk (docs/decisions/0041-full-disks.md).
 *
 * The reserve consists of SPACE_RESERVE_PIECES files, `.millrace_reserve.N`. An operation that has failed for lack of
 * space deletes one piece and tries again, so producers and other programs can take little of what is released:
 *
 *     do {
 *         status = operation();
 *     } while (status == STATUS_NO_SPACE && space_reserve_release(disk, log_directory));
 *
 * The files are the only state. All functions block, and may run on several threads at once. */
#ifndef LOG_SPACE_RESERVE_H
#define LOG_SPACE_RESERVE_H

#include "common/base/attributes.h"
#include "common/base/status.h"

#include <stdbool.h>

#define SPACE_RESERVE_PIECES 8

struct disk;

/* Creates the missing pieces durably. A complete reserve has 128 MiB, or 1/32 of a smaller file system. With `verify`
 * it also allocates the existing pieces again, which a crash or a copy may have left without their blocks.
 * STATUS_OK: the reserve is complete. STATUS_NO_SPACE: a piece is missing, and creating it would leave less than its
 * size free. */
MUST_USE enum status space_reserve_fill(struct disk *disk, const char *log_directory, bool verify);
/* Deletes one piece. False: none is left. */
bool space_reserve_release(struct disk *disk, const char *log_directory);
/* The same for the log directory that contains `partition_directory`. */
bool space_reserve_release_for(struct disk *disk, const char *partition_directory);

#endif
