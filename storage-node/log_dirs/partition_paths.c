/* See partition_paths.h. */
#include "storage-node/log_dirs/partition_paths.h"

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/batch/record_batch.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/log/segment/segment_name.h"

#include <inttypes.h>
#include <stdio.h>

struct string partition_path_name(char text[DISK_PATH_MAX], struct string topic, int32_t partition)
{
    char digits[10];
    uint32_t left = (uint32_t)partition;
    size_t at = sizeof(digits);
    size_t size = topic.size;

    ASSERT(partition >= 0 && topic.size + 1 + sizeof(digits) <= DISK_PATH_MAX);
    do {
        digits[--at] = (char)('0' + left % 10);
        left /= 10;
    } while (left > 0);
    memcpy(text, topic.data, topic.size);
    text[size++] = '-';
    memcpy(text + size, digits + at, sizeof(digits) - at);
    return (struct string){text, size + sizeof(digits) - at};
}

const char *place_path(struct arena *arena, const char *log_directory, const char *name)
{
    const size_t directory_size = strlen(log_directory);
    const size_t name_size = strlen(name);
    char *path = arena_need(arena, directory_size + 1 + name_size + 1, 1);

    memcpy(path, log_directory, directory_size + 1);
    path[directory_size] = '/';
    memcpy(path + directory_size + 1, name, name_size + 1);
    return path;
}

void checkpoint_owners_add(struct checkpoint_draft *owners, const char *name, struct uuid owner, int64_t recovery_point,
                           int64_t log_start_offset)
{
    struct checkpoint_entry entry = {.owner = owner, .offset = recovery_point, .log_start_offset = log_start_offset};
    struct log_directory_entry parsed;

    log_directory_entry_parse(name, &parsed);
    entry.topic = parsed.topic;
    entry.partition = parsed.partition;
    checkpoint_draft_add_owner(owners, &entry);
}

/* The name of a partition may be as long as a file name can be, so the note is named by checksums. */
static void obsolete_note_path(char path[DISK_PATH_MAX], const char *log_directory, struct uuid other_id,
                               const char *name)
{
    snprintf(path, DISK_PATH_MAX, "%s/.millrace_obsolete.%08" PRIx32 "%08" PRIx32, log_directory,
             crc32c(other_id.data, sizeof(other_id.data)), crc32c(name, strlen(name)));
}

void obsolete_copy_note(struct disk *disk, const char *log_directory, struct uuid other_id, const char *name)
{
    char path[DISK_PATH_MAX];
    enum status status;

    obsolete_note_path(path, log_directory, other_id, name);
    status = disk_write_file(disk, path, FILE_WRITE | FILE_CREATE, bytes_of(name, strlen(name)));
    if (status == STATUS_OK) {
        status = disk_sync_parent(disk, path);
    }
    if (status != STATUS_OK) {
        trace_warn("partition_retire_failed", T_TEXT("path", path), T_STATUS("why", status));
    }
}

static bool directory_was_moved_to(struct disk *disk, const char *path)
{
    char marker[DISK_PATH_MAX];
    uint64_t size;

    return snprintf(marker, sizeof(marker), "%s/%s", path, LOG_MOVED_NAME) < (int)sizeof(marker) &&
           disk_file_size(disk, marker, &size) == STATUS_OK;
}

void moved_copy_note(struct disk *disk, const char *log_directory, struct uuid other_id, const char *name)
{
    char path[DISK_PATH_MAX];

    snprintf(path, sizeof(path), "%s/%s", log_directory, name);
    if (directory_was_moved_to(disk, path)) {
        obsolete_copy_note(disk, log_directory, other_id, name);
    }
}

bool directory_is_absent(struct uuid id, const struct uuid *ids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (uuid_equal(ids[i], id)) {
            return false;
        }
    }
    id.data[sizeof(id.data) - 1] = 0; /* the reserved ids differ from zero in this byte alone */
    return !uuid_is_zero(id);
}

/* Durably, because the note is deleted next. Strays of earlier failures may have the first names that are tried. */
static enum status obsolete_copy_set_aside(struct disk *disk, const char *path, struct uuid unique)
{
    char stray[DISK_PATH_MAX];
    enum status status = STATUS_INVALID;

    for (int attempt = 0; attempt <= UINT8_MAX && status != STATUS_OK; attempt++) {
        unique.data[0] = (uint8_t)attempt;
        status = partition_directory_retire(disk, path, unique, PARTITION_DIRECTORY_STRAY, stray);
    }
    if (status != STATUS_OK) {
        return status;
    }
    trace_warn("partition_set_aside", T_TEXT("path", path), T_TEXT("now", stray),
               T_TEXT("why", "the partition went on in another log directory before this copy was deleted"));
    return disk_sync_parent(disk, stray);
}

static void last_segment_note(void *context, const char *name, enum disk_kind kind)
{
    int64_t *last = context;
    int64_t offset;
    enum segment_part part;

    (void)kind;
    if (segment_name_parse(name, &offset, &part) && part == SEGMENT_LOG && offset > *last) {
        *last = offset;
    }
}

/* The base offset of the last segment in the partition directory `path`, and its file; -1 if there is none. */
static int64_t last_segment_find(struct disk *disk, char *path, char file[DISK_PATH_MAX])
{
    int64_t last = -1;

    if (disk_list(disk, path, last_segment_note, &last) != STATUS_OK || last < 0) {
        return -1;
    }
    segment_path(&(struct log_files){.directory = path}, last, SEGMENT_LOG, "", file);
    return last;
}

/* Whether the source of a move has records after the end of its copy. The copy was complete when it got its marker, so
 * the node has since run without the copy's log directory and appended to the source. Sizes do not tell: the source may
 * end with zero padding. */
static bool source_has_grown(struct disk *disk, char *source, char *copy)
{
    static const uint8_t padding[RECORD_BATCH_HEADER_SIZE];
    uint8_t next[RECORD_BATCH_HEADER_SIZE];
    char source_file[DISK_PATH_MAX];
    char copy_file[DISK_PATH_MAX];
    const int64_t source_last = last_segment_find(disk, source, source_file);
    const int64_t copy_last = last_segment_find(disk, copy, copy_file);
    struct file *file;
    uint64_t end;
    size_t got;
    bool grown;

    if (source_last != copy_last || source_last < 0) {
        return source_last > copy_last;
    }
    if (disk_file_size(disk, copy_file, &end) != STATUS_OK ||
        disk_open(disk, source_file, FILE_READ, &file) != STATUS_OK) {
        return false;
    }
    grown = file_read(file, end, next, sizeof(next), &got) == STATUS_OK && memcmp(next, padding, got) != 0;
    file_unref(file);
    return grown;
}

int duplicate_resolve(struct disk *disk, const struct copy_location copies[2], const char *name)
{
    char paths[2][DISK_PATH_MAX];
    char notes[2][DISK_PATH_MAX];
    bool moved[2];
    bool noted[2];
    enum status status;
    uint64_t size;
    int kept;

    for (int i = 0; i < 2; i++) {
        snprintf(paths[i], sizeof(paths[i]), "%s/%s", copies[i].path, name);
        moved[i] = directory_was_moved_to(disk, paths[i]);
    }
    for (int i = 0; i < 2; i++) {
        obsolete_note_path(notes[i], copies[i].path, copies[1 - i].id, name);
        noted[i] = disk_file_size(disk, notes[i], &size) == STATUS_OK;
    }
    /* A note comes first: it names the copy that it is about, whereas a marker may be left from an earlier move.
     * Markers without a note are of a move that was interrupted before the log went on in the target. */
    if (noted[0] != noted[1]) {
        kept = noted[0] ? 0 : 1;
    } else if (moved[0] != moved[1] || (moved[0] && !noted[0])) {
        kept = moved[0] ? 0 : 1;
        kept = source_has_grown(disk, paths[1 - kept], paths[kept]) ? 1 - kept : kept;
    } else {
        return -1;
    }
    if (!moved[kept] || (moved[1 - kept] && noted[kept]) || noted[1 - kept]) {
        status = obsolete_copy_set_aside(disk, paths[1 - kept], copies[kept].id);
    } else {
        status = partition_directory_remove(disk, paths[1 - kept]);
        if (status == STATUS_OK && noted[kept]) {
            status = disk_sync_parent(disk, paths[1 - kept]); /* the note is deleted next */
        }
    }
    for (int i = 0; i < 2 && status == STATUS_OK; i++) {
        if (noted[i]) {
            (void)!disk_remove(disk, notes[i]); /* it has no effect without a second copy */
        }
    }
    return status == STATUS_OK ? kept : -1;
}
