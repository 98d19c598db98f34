/* Saves records that a log is about to cut off, and that may be the last copy. They go to the directory
 * TOPIC-N.ID-tail-stray beside the partition's, as segment files without indexes. The node never reads them again. */
#ifndef LOG_TAIL_DIRECTORY_H
#define LOG_TAIL_DIRECTORY_H

#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/segment/segment_name.h"

#define TAIL_DIRECTORY_ENDING "-tail" PARTITION_DIRECTORY_STRAY

struct tail_directory {
    int64_t now_ms;  /* wall clock; with the first offset it makes the name unique */
    char *path;      /* NULL until the directory is created; the caller frees it with memory_free */
    bool incomplete; /* recovery has cut off batches that it could not save */
    bool put_back;   /* recovery has moved segments there that an operator had put back */
};

/* The batches in the bytes [position, size) of a segment, which begin at `offset`. */
struct segment_tail {
    int64_t base_offset;
    int64_t offset;
    uint32_t position;
    uint32_t size;
};

/* Copies the batches durably. Blocks. NO_SPACE: they would take more than half of the free space. */
MUST_USE enum status tail_directory_copy(struct tail_directory *directory, const struct log_files *files,
                                         struct segment_tail tail);
/* Moves the .log of a whole segment durably. A missing file is no error. Blocks. */
MUST_USE enum status tail_directory_move(struct tail_directory *directory, const struct log_files *files,
                                         int64_t base_offset);

#endif
