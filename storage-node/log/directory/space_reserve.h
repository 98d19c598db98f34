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
#include <stdint.h>

#define SPACE_RESERVE_PIECES 8

struct disk;

/* Creates the missing pieces durably. A complete reserve has 128 MiB and about the size of the directory's write-ahead
 * logs, whose replay may need as much, but at most 1/32 of the file system. It does not shrink.
 *
 * `*piece_bytes` is the size to which earlier calls have allocated every piece, and is updated. Pass 0 at first: a
 * crash or a copy may have left pieces without their blocks. STATUS_OK: the reserve is complete. STATUS_NO_SPACE:
 * allocating a piece would leave less than its size free. */
MUST_USE enum status space_reserve_fill(struct disk *disk, const char *log_directory, uint64_t *piece_bytes);
/* Lowers `file_bytes` (log.wal.file.bytes) on a small file system, so that the reserve covers a replay of the
 * directory's write-ahead logs, which number `logs`. */
uint64_t space_reserve_limit_wal(struct disk *disk, const char *log_directory, uint64_t file_bytes, uint32_t logs);
/* Deletes one piece. False: none is left. */
bool space_reserve_release(struct disk *disk, const char *log_directory);
/* The same for the log directory that contains `partition_directory`. */
bool space_reserve_release_for(struct disk *disk, const char *partition_directory);
/* The same for retention or a move, which is about to free `gain_bytes`. Producers take what is released while the
 * node serves, so half of the pieces stay for the next start, and all but one stay if less than a piece is
 * gained. */
bool space_reserve_release_for_retention(struct disk *disk, const char *partition_directory, uint64_t gain_bytes);
/* Call right after the operation for which retention has released a piece. Takes back the space that it did not need,
 * before producers do, as a ninth file that the next release deletes first. */
void space_reserve_reclaim(struct disk *disk, const char *partition_directory);

#endif
