/* Index entries that a worker writes. The system may put whoever makes a file longer to sleep, however few the bytes:
 * where a disk is so busy that workers write the batches, they take along the entries that are due. These stay in
 * memory meanwhile, so look-ups notice nothing, and the loop may write them too: the same bytes at the same place. */
#ifndef LOG_INDEX_FLUSH_H
#define LOG_INDEX_FLUSH_H

#include "storage-node/log/segment/segment.h"

/* Zeroed: nothing to do. */
struct index_flush {
    struct index_copy times;
    struct index_copy offsets;
    enum status status;
};

/* Copies what waits in the indexes of `segment`, if one has `due` entries or more. No batch may be noted before
 * index_flush_end. */
void index_flush_begin(struct index_flush *flush, struct log_files *files, struct segment *segment, uint16_t due);
/* On a worker. Blocking. */
void index_flush_run(struct index_flush *flush);
/* The segment learns what is in its files now. After a failure, which is returned, the entries go on waiting. */
MUST_USE enum status index_flush_end(struct index_flush *flush, struct segment *segment);
/* Instead, where the segment may be gone. */
void index_flush_drop(struct index_flush *flush);

#endif
