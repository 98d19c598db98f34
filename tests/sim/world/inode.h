/* Files and directories apart from their names: what the cache holds, what is durable, and the changes between the two.
 *
 *     cached = durable + writes, in order                     (files)
 *     cached names = durable names + pending changes, in order (directories, see names.h) */
#ifndef SIM_INODE_H
#define SIM_INODE_H

#include "common/env/disk.h"
#include "tests/sim/world/content.h"
#include "tests/sim/world/flaw.h"
#include "tests/sim/world/world.h"

#define SIM_SECTOR_SIZE 512

struct sim_handle;

/* A range of a file that sendfile has put into a socket. The socket holds the cache's pages, not a copy, so the peer
 * reads what they contain by then: later writes show in `bytes`. Truncation zeroes the rest of the page that it falls
 * into, and leaves the pages behind that one to the socket alone. Embedded in its owner, who may unlink it. */
struct inode_loan {
    struct list link; /* in the inode's loans, or alone */
    uint64_t offset;
    size_t size; /* of the part whose pages are still the file's */
    uint8_t *bytes;
    bool changed; /* `bytes` differ from what was sent */
};

struct sim_inode {
    struct list all; /* in the disk's inodes */
    unsigned references; /* names, handles and pending changes that show it */
    enum disk_kind kind;
    struct sim_content cached;
    struct sim_content durable;
    struct sim_flaw flaw;
    struct list writes; /* of struct inode_write: in the cache only */
    struct list loans;  /* of struct inode_loan */
    size_t write_count;
    int64_t written_ms; /* wall clock of the last write */
    uint64_t reserved; /* bytes that file_allocate has set aside */
    struct list cached_names;  /* of struct sim_name */
    struct list durable_names; /* of struct sim_name */
    struct sim_handle *locker;
    bool error_unreported; /* a sync of the whole file system has dropped writes: the file's next sync fails too */
    unsigned errors;       /* failed writebacks; of a directory: below it. Open descriptors compare with their count */
    void *index;           /* a checker's notes on the durable contents, from malloc; freed with the inode */
};

struct sim_inode *inode_create(struct list *inodes, enum disk_kind kind);
struct sim_inode *inode_ref(struct sim_inode *inode);
void inode_unref(struct sim_inode *inode);

void inode_write(struct sim_inode *inode, uint64_t offset, const uint8_t *data, size_t size);
void inode_truncate(struct sim_inode *inode, uint64_t size);
/* Makes the file durable. Returns how many bytes it wrote. */
uint64_t inode_sync(struct sim_inode *inode);
/* The sync failed: some sectors were written, the others are forgotten by the system, which thinks they are clean. */
void inode_fail_sync(struct sim_inode *inode, struct prng *prng);
/* Power is gone: every sector is as after some of the writes, and the cache is empty. */
void inode_power_cut(struct sim_inode *inode, struct prng *prng);
/* Bytes of the disk that it takes, at its largest if it were written up to `end`. */
uint64_t inode_footprint(const struct sim_inode *inode);

#endif
