/* Keeps a backfill, which reads or copies old data at full speed, from displacing the page cache of live clients.
 *
 * A segment file is divided into blocks of 2 MiB. When a read has to go to the disk, the blocks from there on that are
 * not in the page cache are marked as cold. A worker decides on the cold blocks that a reader has passed, unless
 * another reader follows closely. It goes by the free memory (common/env/free_memory.h), which all readers, logs and
 * programs share:
 *
 *     ample   the block stays
 *     some    it stays if it is read for the second time, so a single pass leaves half of the memory to live data
 *     short   it is evicted, even if it stayed after an earlier pass
 *
 * A block that was cached before is never evicted, and neither is the last block of a file. Everything here is advice:
 * no result of a read depends on it.
 *
 * The state, less than 2 KiB, belongs to the open file and ends with it. A file that was never cold has none. Each file
 * has at most one job in flight, which holds a reference to it. */
#ifndef LOG_BACKFILL_H
#define LOG_BACKFILL_H

#include "storage-node/log/segment/log_slice.h"

#include <stdbool.h>

struct env;

/* On a worker that is about to read this range: marks the cold blocks. */
void backfill_survey(struct file *file, uint64_t position, uint64_t size);
/* The same, followed by file_warm. */
void backfill_load(struct file *file, uint64_t position, uint64_t size);
/* On the log's loop: a consumer or follower is about to be sent `slice`, which may be empty. `has_more`: the reader has
 * not reached the end of the log with it. */
void backfill_note_read(struct env *env, const struct log_slice *slice, bool has_more);
/* On the log's loop: whether `file` was cold and has been read in the last few seconds. It should stay open then: a
 * reader that the kernel's read-ahead keeps supplied would never be found to be cold again. */
bool backfill_has_reader(struct env *env, struct file *file);
/* On the log's loop: a follower has written `size` bytes of `file`, and has about `lag` bytes left to copy. Returns
 * whether that is much; if so, the blocks are written back, and evicted unless free memory is ample. */
bool backfill_note_copy(struct env *env, struct file *file, uint64_t size, double lag);

#endif
