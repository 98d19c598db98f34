/* Lets a start notice that a file of the write-ahead log is missing, cut short, or an older version of itself.
 *
 *     LOG_DIR/.millrace_witness.ID.SALT.SIZE     empty; the numbers are hexadecimal
 *
 * The name states that .millrace_wal.ID has this salt and at least this size. It is made only after that is durable,
 * and removed durably before it stops being true. So it never raises a false alarm, and no acknowledgement has to wait
 * for its sync. All functions block. */
#ifndef LOG_WAL_WITNESS_H
#define LOG_WAL_WITNESS_H

#include "common/env/disk.h"

#define WAL_WITNESS_ALL 0

struct wal_witness {
    uint64_t id;
    uint64_t salt;
    uint64_t size; /* 0: there is no witness */
};

/* Creates the witness `next`, or renames `*current` to it, without a sync. A failure leaves `*current` unchanged. */
void wal_witness_update(struct disk *disk, const char *directory, struct wal_witness *current, struct wal_witness next);
/* Durably removes the witnesses of the file `id`, or with WAL_WITNESS_ALL those of every file. */
MUST_USE enum status wal_witness_remove(struct disk *disk, const char *directory, uint64_t id);
/* Sets *damaged if some file contradicts its witness. Errors are the disk's. */
MUST_USE enum status wal_witness_check(struct disk *disk, const char *directory, bool *damaged);

#endif
