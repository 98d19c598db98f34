/* See directory_start.h. */
#include "storage-node/log_dirs/directory_start.h"

#include "common/base/buffer.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/log/recovery/wal_replay.h"
#include "storage-node/log/segment/segment_name.h"

#include <stdio.h>

/* After a failed write a file system can keep failing until it is mounted again, although its device has recovered. The
 * status does not tell this from a full disk, because a thin volume reports its failed writes as a lack of space. */
#define REPLAY_REMEDY                                                                                                  \
    "free space if the disk is full; otherwise unmount and mount its file system, or reboot; then start the node "     \
    "again; do not delete the write-ahead log"

enum status directory_lock(struct disk *disk, const char *directory, struct file **lock)
{
    enum status status;

    /* Only creating the lock file needs space, and while it is missing no other node uses the directory. */
    do {
        status = log_directory_lock(disk, directory, lock);
    } while (status == STATUS_NO_SPACE && space_reserve_release(disk, directory));
    return status;
}

struct remains {
    struct buffer names; /* of the hidden files, each with its zero byte */
    bool has_partition;
};

static void remains_add(void *context, const char *name, enum disk_kind kind)
{
    struct remains *remains = context;
    struct log_directory_entry entry;

    log_directory_entry_parse(name, &entry);
    remains->has_partition |= kind != DISK_FILE && entry.item == LOG_DIRECTORY_PARTITION;
    /* That checkpoint names topic ids, so it binds no new cluster, and tells the same one which offsets were used. */
    if (kind == DISK_FILE && strcmp(name, CHECKPOINT_OWNERS) != 0 &&
        (strstr(name, ".millrace_") == name || strstr(name, ".kafka_") == name)) {
        buffer_append(&remains->names, name, strlen(name) + 1);
    }
}

void directory_reset_if_emptied(struct disk *disk, const char *directory)
{
    struct remains remains = {0};
    char path[DISK_PATH_MAX];

    if (disk_list(disk, directory, remains_add, &remains) == STATUS_OK && !remains.has_partition &&
        remains.names.size > 0) {
        const char *names = (const char *)remains.names.data;

        for (size_t at = 0; at < remains.names.size; at += strlen(names + at) + 1) {
            if (path_join(directory, names + at, path) == STATUS_OK) {
                (void)!path_remove(disk, path);
            }
        }
        (void)!disk_sync_directory(disk, directory); /* before a new meta.properties vouches for them */
    }
    buffer_deinit(&remains.names);
}

bool directory_wal_was_ignored(struct disk *disk, const char *directory, int64_t clean_epoch)
{
    return clean_epoch < 0 && wal_exists(disk, directory);
}

/* The marks that an earlier release has left would vouch for the segments once the write-ahead log is gone. */
static enum status remove_marks(struct disk *disk, const char *directory)
{
    int64_t epoch;

    if (log_directory_clean_read(disk, directory, &epoch) != STATUS_OK) {
        return STATUS_OK;
    }
    const enum status status = log_directory_life_forget(disk, directory);

    return status == STATUS_OK ? log_directory_clean_remove(disk, directory) : status;
}

enum status directory_recover_wal(struct disk *disk, const char *directory, const char *const *others, bool clean)
{
    struct wal_replay_result result = {0};
    enum status status;

    if (clean) {
        return wal_discard(disk, directory);
    }
    status = remove_marks(disk, directory);
    if (status == STATUS_OK) {
        do {
            status = wal_replay(disk, directory, others, &result);
        } while (status == STATUS_NO_SPACE && space_reserve_release(disk, directory));
    }
    if (status != STATUS_OK) {
        trace_error("wal_replay_failed", T_TEXT("path", directory), T_TEXT("why", status_text(status)),
                    T_TEXT("what_to_do", REPLAY_REMEDY));
    }
    if (status == STATUS_OK && result.files > 0) {
        trace_info("wal_replayed", T_TEXT("path", directory), T_UINT("bytes", result.bytes));
    }
    if (result.damaged) {
        trace_error("wal_damaged", T_TEXT("path", directory),
                    T_TEXT("why", "part of the write-ahead log is unreadable or gone, so the newest records of some "
                                  "partitions may be missing on this node: check the disk"));
    }
    return status;
}

bool partition_owner_read(struct disk *disk, const char *directory, const char *name, struct uuid *owner)
{
    struct partition_identity identity;
    char path[DISK_PATH_MAX];

    if (snprintf(path, sizeof(path), "%s/%s/%s", directory, name, PARTITION_METADATA_NAME) >= (int)sizeof(path) ||
        partition_metadata_read(disk, path, UUID_ZERO, &identity) != STATUS_OK ||
        (identity.owner != OWNER_PROVEN && identity.owner != OWNER_CLAIMED)) {
        return false;
    }
    *owner = identity.topic_id;
    return true;
}
