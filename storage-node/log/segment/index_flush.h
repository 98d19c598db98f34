/* Index entries that a worker writes. The system may put whoever makes a file longer to sleep, however few the bytes:
 * where a disk is so busy that workers write the batches, they take along the entries that are due. These stay in
 * memory meanwhile, so look-ups notice nothing, and the loop may write them too: the same bytes at the same place. */
#ifndef LOG_INDEX_FLUSH_H
#define LOG_INDEX_FLUSH_H

#include "storage-node/log/segment/segment.h"

/* Zeroed: nothing to do. */
struct index_errand {
    struct index_copy times;
    struct index_copy offsets;
    enum status status;
};

/* Copies what waits in the indexes of `segment`, if one has `due` entries or more. No batch may be noted before
 * index_errand_end. */
void index_errand_begin(struct index_errand *errand, struct log_files *files, struct segment *segment, uint16_t due);
/* On a worker. Blocking. */
void index_errand_run(struct index_errand *errand);
/* The segment learns what is in its files now. After a failure, which is returned, the entries go on waiting. */
MUST_USE enum status index_errand_end(struct index_errand *errand, struct segment *segment);
/* Instead, where the segment may be gone. */
void index_errand_drop(struct index_errand *errand);

#endif
