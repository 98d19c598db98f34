/* Files that disappear under an open log, and a disk that no longer reads.
 *
 * Writes and syncs through an open descriptor succeed although the file has lost its name, so maintenance looks for the
 * names. A lost directory is turned into lost segments, which are repaired like any other damage. */
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/device_reader.h"

#include <stdio.h>

static void meta_properties_path(const struct log_files *files, char path[DISK_PATH_MAX])
{
    const char *slash = strrchr(files->directory, '/');

    (void)snprintf(path, DISK_PATH_MAX, "%.*s" META_NAME, slash != NULL ? (int)(slash + 1 - files->directory) : 0,
                   files->directory);
}

/* The .damaged file keeps an open that precedes the verification from taking the loss for the end of the log. */
static void segment_suspect_loss(const struct log_files *files, struct segment *segment)
{
    char path[DISK_PATH_MAX];

    if (segment->size > 0) {
        segment->damage.suspect = true;
        segment_path(files, segment->base_offset, SEGMENT_DAMAGED, "", path);
        (void)!path_probe(files->disk, path, FILE_WRITE | FILE_CREATE);
    } else if (files->cache != NULL) {
        file_cache_drop(files->cache, &segment->slot); /* the first write creates the file again */
    }
}

bool log_recreate_directory(struct partition_log *log)
{
    const struct log_files *files = &log->files;
    char identity[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    uint64_t size;

    log_file_path(files, PARTITION_METADATA_NAME, identity);
    if (!log->made.identity || disk_file_size(files->disk, identity, &size) != STATUS_NOT_FOUND) {
        return log->integrity.recreated;
    }
    /* Without meta.properties, the disk was unmounted or emptied. */
    meta_properties_path(files, path);
    if (disk_file_size(files->disk, path, &size) != STATUS_OK) {
        return false;
    }
    (void)!disk_make_directory(files->disk, files->directory); /* a deletion in progress has not removed it yet */
    if (partition_metadata_write(files->disk, identity, log->topic_id) != STATUS_OK) {
        return false;
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        segment_suspect_loss(files, log->segments[i]);
        segment_path(files, log->segments[i]->base_offset, SEGMENT_LOG, "", path);
        (void)!path_probe(files->disk, path, FILE_WRITE | FILE_CREATE);
    }
    (void)!log_remove_start_mark(log); /* maintenance creates it again */
    log_mark_dirty(log, DIRTY_NAMES | DIRTY_IDENTITY | DIRTY_EPOCHS | DIRTY_SINCE_OPEN);
    log->integrity.recreated = true;
    return true;
}

void log_look_for_files(struct partition_log *log)
{
    /* Includes the segment that was active at the last check, even if the next write has rolled it. */
    const size_t first = log_segment_at(log, log->integrity.present_end - 1);
    UNINITIALIZED char path[DISK_PATH_MAX];

    for (size_t i = first; log->made.segment && i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        uint64_t size;

        segment_path(&log->files, segment->base_offset, SEGMENT_LOG, "", path);
        const enum status status = disk_file_size(log->files.disk, path, &size);

        if (status == STATUS_NOT_FOUND || (status == STATUS_OK && size < segment->size)) {
            (void)log_recreate_directory(log);
            segment_suspect_loss(&log->files, segment);
        }
    }
    log->integrity.present_end = log->written_end;
}

static bool path_is_unreadable(struct disk *disk, const char *path)
{
    struct device_reader reader;
    const enum status status = device_reader_open(&reader, disk, path);
    uint8_t byte;
    size_t got;

    if (status != STATUS_OK) {
        return status == STATUS_IO;
    }
    const bool failed = file_read(&reader.view, 0, &byte, 1, &got) != STATUS_OK || reader.failed_to > 0;

    device_reader_close(&reader);
    return failed;
}

bool log_disk_is_unreadable(const struct log_files *files)
{
    char identity[DISK_PATH_MAX];
    char meta[DISK_PATH_MAX];

    log_file_path(files, PARTITION_METADATA_NAME, identity);
    meta_properties_path(files, meta);
    return path_is_unreadable(files->disk, identity) && path_is_unreadable(files->disk, meta);
}
