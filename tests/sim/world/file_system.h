/* How a simulated disk's file system syncs a whole tree, and its faults that no call of the process causes. */
#ifndef SIM_FILE_SYSTEM_H
#define SIM_FILE_SYSTEM_H

#include "tests/sim/world/inode.h"

/* All zero: like ext4. */
struct sim_file_system {
    bool ignores_syncfs; /* like FUSE: file_sync_below succeeds and does nothing. disk_file_system admits it */
    bool changes;        /* each power cut draws `ignores_syncfs` again, as if the operator had moved the data */
    /* The next frame of a write-ahead log fails with this: NO_SPACE at its write, NO_DESCRIPTORS at the creation of its
     * file. OK: none does. */
    enum status frame_failure;
    bool cut_due; /* a frame has failed, and the power is about to */
};

/* Makes all files and names below `inode` durable. `pending` has the disk's changes of names. Returns the bytes. */
uint64_t file_system_sync_tree(struct list *pending, struct sim_inode *inode);
/* That sync has failed: the system drops what it could not write, and takes it for clean. */
void file_system_lose_tree(struct sim_inode *inode, struct prng *prng);
/* A writeback fails, and another program's sync is told first. Only descriptors that are open now learn of it: those of
 * `file`, and those of the held `directory`. `file` is NULL for a file of another program. */
void file_system_fail_writeback(struct sim_inode *directory, struct sim_inode *file, struct prng *prng);
/* Returns `failure` if that is ordered for the next frame, and otherwise OK. The checkpoint that follows the failure is
 * then slow, and the power fails at about the time when it takes effect. */
MUST_USE enum status file_system_fail_frame(struct sim_process *process, enum status failure);
void file_system_describe(const struct sim_file_system *file_system, struct file_system *found);

#endif
