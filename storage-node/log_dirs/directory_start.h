/* Steps of a log directory's start that need only its path. Both block. */
#ifndef LOG_DIRS_DIRECTORY_START_H
#define LOG_DIRS_DIRECTORY_START_H

#include "common/base/uuid.h"
#include "common/env/disk.h"

/* Calls wal_replay, and logs what it found. */
MUST_USE enum status wal_replay_and_report(struct disk *disk, const char *directory);
/* The topic whose records lie in the partition directory `name`. Kafka's checkpoints name no topic id, so their offsets
 * are taken to be this topic's, and not a later one's of the same name. False: the directory does not say. */
bool partition_owner_read(struct disk *disk, const char *directory, const char *name, struct uuid *owner);

#endif
