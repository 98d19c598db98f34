/* How far the Raft log reached. A log that has lost its end looks like one that was never longer, so this is kept in
 * another file.
 *
 *     DIRECTORY/checkpoint     u64 sequence, u64 committed index, u32 CRC-32C of both; big-endian
 *
 * It is overwritten after each flush is durable and before that is reported. Both values are lower bounds, so an older,
 * damaged or missing checkpoint never makes an intact log look damaged. */
#ifndef QUORUM_WAL_CHECKPOINT_H
#define QUORUM_WAL_CHECKPOINT_H

#include "common/env/disk.h"

struct wal_checkpoint {
    uint64_t sequence;        /* of a durable record */
    uint64_t committed_index; /* of a durable entry that is known to be committed */
};

/* Zeros if the file is missing, damaged or unreadable. Blocks. */
struct wal_checkpoint wal_checkpoint_load(struct disk *disk, const char *directory);
/* Without `sync`, a power failure may bring back an earlier checkpoint. Fails only with STATUS_IO. Blocks. */
MUST_USE enum status wal_checkpoint_store(struct disk *disk, const char *directory, struct wal_checkpoint checkpoint,
                                          bool sync);

#endif
