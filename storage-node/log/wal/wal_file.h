/* One file of a write-ahead log, with its witness. The functions that use the disk block, and run on a worker. */
#ifndef LOG_WAL_FILE_H
#define LOG_WAL_FILE_H

#include "storage-node/log/wal/wal_format.h"
#include "storage-node/log/wal/wal_witness.h"

/* Belongs to the job that works on it. */
struct wal_file {
    struct disk *disk;
    const char *directory; /* borrowed */
    struct file *file; /* NULL: it does not exist */
    uint64_t id;
    uint64_t salt;
    uint64_t end;  /* of its frames; 0: the file and its name are not durable yet */
    uint64_t size; /* with zeros and outdated frames */
    uint64_t length; /* with the hole after those */
    size_t zeros;    /* written by the last wal_file_append */
    struct wal_witness witness;
};

static inline bool wal_file_has_frames(const struct wal_file *file)
{
    return file->end > WAL_BLOCK;
}

/* Writes a sealed frame after the last one, and makes it durable. If the file does not exist, it is created with the
 * `id` and `salt` that the caller has set. `mean_size` of recent frames decides how many zeros follow. The disk is
 * still usable after NO_SPACE and NO_DESCRIPTORS. */
MUST_USE enum status wal_file_append(struct wal_file *file, struct bytes frame, size_t mean_size);
/* Call after an append. True: the witness has changed, and needs a sync of the directory. */
bool wal_file_update_witness(struct wal_file *file);
/* Both discard the frames, so a checkpoint must have covered them. A file that cannot be reused is removed. */
void wal_file_reuse(struct wal_file *file, uint64_t salt);
void wal_file_remove(struct wal_file *file);

#endif
