/* The first files of a log. A partition that nothing was written to has none: its topic is known to the controllers,
 * and a directory without records says no more than none. The first write makes, in this order:
 *
 *     TOPIC-N/                      if a directory of that name is there it is another topic's: BUSY until it is gone
 *     TOPIC-N/partition.metadata    whose records these are, before there can be any
 *     TOPIC-N/...0.log
 *
 * A directory that a failed attempt has created is removed again. Without a topic id nothing would delete it with its
 * replica, and it would become a second copy if the replica returned to another log directory.
 *
 * None of it is synced here. The log's first sync makes all of it durable, names too, before it confirms anything. */
#include "storage-node/log/log_state.h"

#include "common/env/disk.h"
#include "storage-node/log/directory/partition_metadata.h"

static enum status log_make_directory(struct partition_log *log)
{
    enum status status = disk_make_directory(log->files.disk, log->files.directory);

    if (status == STATUS_NOT_FOUND) {
        /* The log directory itself is missing, as only tests and strangers have it. */
        status = disk_make_directories(log->files.disk, log->files.directory);
    }
    return status == STATUS_EXISTS ? STATUS_BUSY : status;
}

void log_preallocate(struct partition_log *log, struct file *file)
{
    if (log->config.preallocate) {
        /* Only a help against fragmentation: blocks are reserved, the size stays what was written. */
        (void)!file_allocate(file, 0, log->config.segment_bytes);
    }
}

static enum status log_make_files(struct partition_log *log)
{
    struct file *file;
    enum status status;

    if (!log->made.identity && !uuid_is_zero(log->topic_id)) {
        char path[DISK_PATH_MAX];

        log_file_path(&log->files, PARTITION_METADATA_NAME, path);
        status = partition_metadata_write(log->files.disk, path, log->topic_id);
        if (status != STATUS_OK) {
            return status;
        }
        log->made.identity = true;
    }
    status = segment_open(&log->files, log_active(log), FILE_WRITE | FILE_CREATE, &file);
    if (status == STATUS_OK) {
        log->made.segment = true;
        log_mark_dirty(log, DIRTY_NAMES);
        log_preallocate(log, file);
    }
    return status;
}

/* Needs neither space nor a file descriptor. */
static void log_unmake_directory(struct partition_log *log)
{
    if (log_file_remove(&log->files, PARTITION_METADATA_NAME) == STATUS_OK) {
        log->made.identity = false;
        log->made.directory = disk_remove_directory(log->files.disk, log->files.directory) != STATUS_OK;
    }
}

enum status log_make(struct partition_log *log)
{
    const bool creates = !log->made.directory;
    enum status status;

    if (log->made.segment) {
        return STATUS_OK;
    }
    status = creates ? log_make_directory(log) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    log->made.directory = true;
    status = log_make_files(log);
    if (creates && log_failure_passes(status)) {
        log_unmake_directory(log);
    }
    if (log->made.directory) {
        /* Also what was there: a process that was killed may not have come to sync it. A clean stop must sync it even
         * if no record follows, because the next start takes it for durable. */
        log_mark_dirty(log, DIRTY_IDENTITY | DIRTY_SINCE_OPEN);
    }
    return status;
}
