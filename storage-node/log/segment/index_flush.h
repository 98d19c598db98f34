/* Writes pending index entries on a worker. The kernel may block any write that extends a file, however small, so while
 * workers write a log's batches (log_writer.c) they also write the index entries that are due. The entries stay in
 * memory meanwhile, so look-ups are unaffected. The loop may write them too, which is harmless: it writes the same
 * bytes at the same position. */
#ifndef LOG_INDEX_FLUSH_H
#define LOG_INDEX_FLUSH_H

#include "storage-node/log/segment/segment.h"

/* A zeroed struct has nothing to write. */
struct index_flush {
    struct index_copy times;
    struct index_copy offsets;
    enum status status;
};

/* Copies the pending entries of both indexes of `segment`, if either has at least `due`. No batch may be added to the
 * segment until index_flush_end. */
void index_flush_begin(struct index_flush *flush, struct log_files *files, struct segment *segment, uint16_t due);
/* Writes the entries. Blocks; call on a worker. */
void index_flush_run(struct index_flush *flush);
/* Marks the entries as written in `segment` and frees the copies. After a failure, which is returned, they stay
 * pending. */
MUST_USE enum status index_flush_end(struct index_flush *flush, struct segment *segment);
/* Frees the copies. Use instead of index_flush_end if the segment may no longer exist. */
void index_flush_drop(struct index_flush *flush);

#endif
