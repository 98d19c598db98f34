/* Names and markers of partition directories, for directories.c. */
#ifndef LOG_DIRS_PARTITION_PATHS_H
#define LOG_DIRS_PARTITION_PATHS_H

#include "common/base/arena.h"
#include "common/base/bytes.h"
#include "common/base/uuid.h"
#include "common/env/disk.h"

/* Writes the name of a partition's directory, "TOPIC-N", to `text`, without a terminating zero. It avoids snprintf
 * because formatting dominates the time to place a topic of ten thousand partitions. */
struct string partition_path_name(char text[DISK_PATH_MAX], struct string topic, int32_t partition);
/* The path of the partition `name` in a log directory, in the arena. */
const char *place_path(struct arena *arena, const char *log_directory, const char *name);

struct checkpoint_draft;

/* Adds the partition whose directory is called `name` to a draft of the checkpoint owners file. */
void checkpoint_owners_add(struct checkpoint_draft *owners, const char *name, struct uuid owner, int64_t recovery_point,
                           int64_t log_start_offset);

/* A log directory that has a copy of a partition. */
struct copy_location {
    const char *path;
    struct uuid id;
};

/* Records durably in `log_directory`, where the partition `name` lives from now on, that the copy in the
 * log directory `other_id` is obsolete. Blocks. A failure is logged; the next start then cannot resolve the two. */
void obsolete_copy_note(struct disk *disk, const char *log_directory, struct uuid other_id, const char *name);
/* Deletes the notes in these log directories that are about a copy which one of them no longer has. Such a note would
 * speak against a later copy. Blocks. */
void obsolete_notes_expire(struct disk *disk, const char *const *paths, const struct uuid *ids, size_t count);
/* Like obsolete_copy_note if the partition still has the marker of a move, which recovery is about to remove. */
void moved_copy_note(struct disk *disk, const char *log_directory, struct uuid other_id, const char *name);
/* Whether `id` is that of a log directory, not a reserved one, and is not among the node's `ids`. */
bool directory_is_absent(struct uuid id, const struct uuid *ids, size_t count);
/* Decides which of two copies of the partition `name` is current, and returns its index. The source of a completed move
 * is deleted, unless it has grown since, and so is a directory that a failed creation has left. An obsolete copy, or
 * one that also claims to be current, is set aside as a stray. -1: nothing tells them apart, or the disk fails. */
int duplicate_resolve(struct disk *disk, const struct copy_location copies[2], const char *name);

#endif
