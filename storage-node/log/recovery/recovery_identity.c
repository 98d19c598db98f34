/* Whose the partition's directory is, as partition.metadata says. */
#include "storage-node/log/recovery/recovery.h"

#include "common/env/disk.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/partition_metadata.h"

/* A directory that does not say whose it is may be what a power cut has left of a deleted namesake, and must not be
 * guessed about: docs/decisions/0008-directory-ownership.md. An empty one is anybody's. */
static enum status recovery_claim(struct recovery *recovery, const char *path)
{
    struct partition_log *log = recovery->log;
    bool records = false;
    enum status status = STATUS_OK;

    if (recovery->options->taken) {
        return STATUS_EXISTS;
    }
    if (log->made.segment) {
        status = partition_directory_has_records(log->files.disk, log->files.directory, &records);
    }
    if (status != STATUS_OK || records) {
        return status != STATUS_OK ? status : STATUS_EXISTS;
    }
    log_mark_dirty(log, DIRTY_IDENTITY);
    if (uuid_is_zero(log->topic_id) || !log->made.segment) {
        return STATUS_OK;
    }
    recovery->repaired = true;
    log->made.identity = true;
    return partition_metadata_write(log->files.disk, path, log->topic_id);
}

enum status recovery_check_identity(struct recovery *recovery)
{
    struct partition_log *log = recovery->log;
    struct partition_identity found;
    char path[DISK_PATH_MAX];
    enum status status;

    log_file_path(&log->files, PARTITION_METADATA_NAME, path);
    status = partition_metadata_read(log->files.disk, path, log->topic_id, &found);
    if (status == STATUS_IO && recovery->options->recovery_point > 0 && !recovery->options->taken) {
        /* The checkpoints name the topic of each entry, so they vouch for an unreadable file. */
        found = (struct partition_identity){.owner = OWNER_PROVEN, .topic_id = log->topic_id, .damaged = true};
    } else if (status != STATUS_OK) {
        return status;
    }
    switch (found.owner) {
    case OWNER_NOBODY:
    case OWNER_UNKNOWN:
        return recovery_claim(recovery, path);
    case OWNER_CLAIMED:
    case OWNER_PROVEN:
        break;
    }
    if (!uuid_is_zero(log->topic_id) && !uuid_equal(found.topic_id, log->topic_id)) {
        return STATUS_EXISTS;
    }
    log->topic_id = found.topic_id;
    log->made.identity = true;
    return found.damaged ? partition_metadata_replace(log->files.disk, path, log->topic_id) : STATUS_OK;
}

enum status recovery_renew_identity(struct recovery *recovery)
{
    const struct partition_log_options *options = recovery->options;
    struct partition_log *log = recovery->log;
    char path[DISK_PATH_MAX];

    if (options->clean || options->recovery_point > options->log_start_offset || !log->made.identity) {
        return STATUS_OK;
    }
    log_file_path(&log->files, PARTITION_METADATA_NAME, path);
    log_mark_dirty(log, DIRTY_IDENTITY);
    return partition_metadata_replace(log->files.disk, path, log->topic_id);
}
