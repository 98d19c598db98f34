/* Steps of a log directory's start that need only its path. All block. */
#ifndef LOG_DIRS_DIRECTORY_START_H
#define LOG_DIRS_DIRECTORY_START_H

#include "common/base/uuid.h"
#include "common/env/disk.h"

/* log_directory_lock, which on a full disk uses the directory's space reserve. */
MUST_USE enum status directory_lock(struct disk *disk, const char *directory, struct file **lock);
/* For a locked directory without meta.properties. If it has no partition either, removes the node's hidden files, which
 * a shell's wildcard does not match. They would tie a new node to the former cluster. Failures are ignored. */
void directory_reset_if_emptied(struct disk *disk, const char *directory);
/* Whether a clean shutdown in this broker epoch was that of an earlier release, which could not join the cluster and
 * has left a write-ahead log without a replay. The directory then counts as neither clean nor kept. */
bool directory_wal_was_ignored(struct disk *disk, const char *directory, int64_t clean_epoch);
/* Deals with the write-ahead log of the previous process, and logs what it found. After a `clean` shutdown the log is
 * discarded. Otherwise it is replayed, even after a kill: a writeback may have failed while no descriptor was open to
 * learn of it. `others` are as for wal_replay. After a failure the directory must not be used. */
MUST_USE enum status directory_recover_wal(struct disk *disk, const char *directory, const char *const *others,
                                           bool clean);
/* The topic whose records lie in the partition directory `name`. Kafka's checkpoints name no topic id, so their offsets
 * are taken to be this topic's, and not a later one's of the same name. False: the directory does not say. */
bool partition_owner_read(struct disk *disk, const char *directory, const char *name, struct uuid *owner);

#endif
