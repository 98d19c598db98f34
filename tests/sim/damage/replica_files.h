/* Damages the files of one replica on a simulated disk, and inspects them without the product's code for logs. */
#ifndef SIM_REPLICA_FILES_H
#define SIM_REPLICA_FILES_H

#include "tests/sim/world/inode.h"

#define REPLICA_PATH_SIZE 128

enum replica_file {
    REPLICA_CLOSED_SEGMENT,
    REPLICA_ACTIVE_SEGMENT,
    REPLICA_TXNINDEX,
    /* A node may leave damage to the next six files in place, since it checks them when it uses them. */
    REPLICA_TXNCHECK,
    REPLICA_INDEX,
    REPLICA_TIMEINDEX,
    REPLICA_SNAPSHOT,
    REPLICA_PRODUCERS,
    REPLICA_EPOCHS,
    REPLICA_DIRECTORY,
    /* These belong to a log directory, and so to all its replicas. */
    SHARED_WAL,
    SHARED_CHECKPOINT,
    SHARED_STATE,
    SHARED_DIRECTORY,
    REPLICA_FILES
};

enum file_fault {
    /* These three leave a flaw (world/flaw.h). */
    FAULT_FLIP,
    FAULT_ZEROS,
    FAULT_UNREADABLE,
    FAULT_SHORT,
    FAULT_MISSING,
    FAULT_OLDER,
    FILE_FAULTS
};

struct file_damage {
    struct sim_process *node;
    char directory[REPLICA_PATH_SIZE]; /* of the replica, or its log directory for a shared file */
    const struct sim_inode *older;     /* an earlier copy of the disk's root; may be NULL */
    int64_t committed;                 /* another replica has the records below, durably */
    /* The replica may be elected as it is, and commit without a complete one. A loss that leaves no trace at a start is
     * then left out (decision 73). */
    bool eligible;
    bool commits_alone; /* min.insync.replicas is 1, so it may get the only copy of later records */
    enum replica_file file;
    enum file_fault fault;
    bool in_flight; /* a result: the node may have verified the damaged bytes already, and be about to send them */
    const struct sim_inode *flawed; /* a result: the file that has got a flaw */
};

/* Finds the path of the directory `name` in the node's log directories. False unless exactly one has it. */
bool replica_files_find(const struct sim_process *node, const char *name, char directory[REPLICA_PATH_SIZE]);
/* Damages a random file of that kind. False: the replica has none to which the fault applies. */
bool replica_files_damage(struct file_damage *damage);
/* Removes the flaws in this directory, which must exist, as if its files were put back from a backup. */
void replica_files_put_back(const struct sim_process *node, const char *directory);
/* Lets the flaws in the tail of a running replica outlast its process, once a checkpoint covers them. */
void replica_files_keep_flaws(const struct sim_process *node, const char *directory);
/* What is wrong with the segments and aborted transaction indexes of a log with the offsets [start, end), or NULL. */
const char *replica_files_defect(const struct sim_process *node, const char *directory, int64_t start, int64_t end);
/* Whether a segment in this directory, which must exist, lies on a bad spot of the device. */
bool replica_files_have_flaw(const struct sim_process *node, const char *directory);

#endif
