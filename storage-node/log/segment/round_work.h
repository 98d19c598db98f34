/* What the workers do for a round (log_round.c). These functions block, and touch nothing but their arguments. */
#ifndef LOG_ROUND_WORK_H
#define LOG_ROUND_WORK_H

#include "common/env/disk.h"
#include "common/env/env.h"

struct partition_log;

/* Dirty bytes of one segment. */
struct round_slice {
    struct partition_log *log; /* only for the loop; NULL: it has left the round */
    int64_t base_offset;       /* of the segment */
    struct file *file;         /* one reference */
    uint32_t position;
    uint32_t size;
    enum status status; /* of its writeback; a failure is as final as that of a sync */
};

/* What a slice counts as in a window, because a disk also limits the number of requests. */
uint32_t round_slice_cost(const struct round_slice *slice);
/* Writes the slices back in their order, with a cost of at most `window` in flight, or one slice. Returns when the disk
 * has all of them, which makes nothing durable. */
void round_write_back(struct round_slice *slices, size_t count, uint64_t window);

/* Runs the `work` of sync jobs one after the other, and moves them from `jobs` to `finished`. The first commits the
 * journal for all, so the others wait at most for a flush of the disk's empty cache. Once their waits add up to more
 * than `write_ns`, they are faster side by side, and the rest stay in `jobs`. */
void round_sync(struct disk *disk, struct list *jobs, struct list *finished, uint64_t write_ns);

#endif
