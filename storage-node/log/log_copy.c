/* See log_copy.h. */
#include "storage-node/log/log_copy.h"

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/partition_files.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/first_mark.h"

#include <stdio.h>

#define COPY_OPEN_MAX 16

/* The progress of one segment's copy. */
struct copied {
    int64_t base_offset;
    int64_t end_offset;
    uint32_t size;   /* valid bytes of the .log */
    uint32_t copied; /* bytes of the .log that are copied */
    bool sealed;     /* the segment's files no longer change */
    bool whole;      /* all files of the sealed segment are copied and synced */
    bool suspect;    /* one of its files may be missing, too short or unreadable */
    bool damaged;    /* `verify` has found damage that the log has not been told of */
    struct segment_verify verify; /* follows `copied`; holds no ranges between two steps */
};

struct log_copy {
    struct disk *disk;
    char *directory; /* the log's final path */
    char *future;    /* the path of the copy until it is complete; NULL: no valid name exists */
    char *source;    /* the log's current path */
    char *retired;   /* the old directory's path after its rename; NULL: none */
    struct uuid unique;
    struct copied *segments;
    size_t count;
    bool made;
    bool finished;
    bool name_unsynced; /* the copy is finished, but a power cut may undo its rename */
    bool left;
};

struct log_copy *log_copy_create(struct disk *disk, const char *directory, struct uuid unique)
{
    struct log_copy *copy = memory_alloc_zero(1, sizeof(*copy));
    char future[DISK_PATH_MAX];

    copy->disk = disk;
    copy->unique = unique;
    copy->directory = memory_copy_text(directory, strlen(directory));
    if (partition_directory_name(directory, unique, PARTITION_DIRECTORY_FUTURE, future) == STATUS_OK) {
        copy->future = memory_copy_text(future, strlen(future));
    }
    return copy;
}

void log_copy_destroy(struct log_copy *copy)
{
    if (copy->left && !copy->made && !copy->finished && copy->future != NULL) {
        (void)!disk_make_directory(copy->disk, copy->future); /* otherwise the next start would not know of the move */
    } else if (copy->made && !copy->finished && !copy->left) {
        (void)!partition_directory_remove(copy->disk, copy->future); /* after a failure the next start tries again */
    }
    memory_free(copy->retired);
    memory_free(copy->directory);
    memory_free(copy->future);
    memory_free(copy->source);
    memory_free(copy->segments);
    memory_free(copy);
}

void log_copy_leave(struct log_copy *copy)
{
    copy->left = true;
}

/* --- progress --- */

static const struct copied *copy_find(const struct log_copy *copy, int64_t base_offset)
{
    for (size_t i = 0; i < copy->count; i++) {
        if (copy->segments[i].base_offset == base_offset) {
            return &copy->segments[i];
        }
    }
    return NULL;
}

static void copy_take_extents(struct log_copy *copy, const struct partition_log *log)
{
    const int64_t settled_end = log->sync.settled_end;
    struct copied *segments = memory_alloc(log->segment_count * sizeof(*segments));
    size_t from = 0;

    for (size_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];

        segments[i] = (struct copied){.base_offset = segment->base_offset,
                                      .end_offset = segment->end_offset,
                                      .size = segment->size,
                                      .sealed = segment != log_active(log) && segment->end_offset <= settled_end};
        /* Both lists are in ascending order. */
        while (from < copy->count && copy->segments[from].base_offset < segment->base_offset) {
            from++;
        }
        if (from < copy->count && copy->segments[from].base_offset == segment->base_offset) {
            segments[i].copied = copy->segments[from].copied;
            segments[i].whole = copy->segments[from].whole;
            segments[i].verify = copy->segments[from].verify;
        }
    }
    memory_free(copy->segments);
    copy->segments = segments;
    copy->count = log->segment_count;
}

static void copy_report_suspects(const struct log_copy *copy, struct partition_log *log)
{
    for (size_t i = 0; i < copy->count; i++) {
        if (copy->segments[i].suspect || copy->segments[i].damaged) {
            partition_log_suspect(log, copy->segments[i].base_offset);
        }
    }
}

bool log_copy_note(struct log_copy *copy, struct partition_log *log)
{
    if (log->compaction.job != NULL) {
        return false;
    }
    copy_report_suspects(copy, log);
    if (copy->source == NULL) {
        copy->source = memory_copy_text(log->files.directory, strlen(log->files.directory));
    }
    copy_take_extents(copy, log);
    return true;
}

uint64_t log_copy_left(const struct log_copy *copy)
{
    uint64_t left = 0;

    for (size_t i = 0; i < copy->count; i++) {
        left += copy->segments[i].size - copy->segments[i].copied;
    }
    return left;
}

uint64_t log_copy_size(const struct log_copy *copy)
{
    uint64_t size = 0;

    for (size_t i = 0; i < copy->count; i++) {
        size += copy->segments[i].copied;
    }
    return size;
}

int64_t log_copy_lag(const struct log_copy *copy)
{
    for (size_t i = 0; i < copy->count; i++) {
        if (copy->segments[i].copied < copy->segments[i].size) {
            return copy->segments[copy->count - 1].end_offset - copy->segments[i].base_offset;
        }
    }
    return 0;
}

/* --- copying --- */

/* The source and the destination of a file copy. */
struct copy_file {
    struct file *from;
    struct file *to;
};

static enum status copy_open(const struct log_copy *copy, const char *name, struct copy_file *file)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    enum status status = path_join(copy->source, name, from);

    *file = (struct copy_file){0};
    if (status == STATUS_OK) {
        status = path_join(copy->future, name, to);
    }
    if (status == STATUS_OK) {
        status = disk_open(copy->disk, from, FILE_READ, &file->from);
    }
    if (status == STATUS_OK) {
        status = disk_open(copy->disk, to, FILE_WRITE | FILE_CREATE, &file->to);
        if (status != STATUS_OK) {
            file_unref(file->from);
        }
    }
    return status;
}

static void copy_close(const struct copy_file *file)
{
    file_unref(file->from);
    file_unref(file->to);
}

/* Whether the log recognizes zeros in this file as damage, and can do without it. A transaction index may have no
 * checksum, so it is rebuilt before it is copied. */
static bool is_dispensable(const char *name)
{
    enum segment_part part;
    int64_t offset;

    return segment_name_parse(name, &offset, &part) ? part != SEGMENT_TXN_INDEX
                                                    : strcmp(name, PARTITION_METADATA_NAME) != 0;
}

static bool is_unreadable(struct file *file, uint64_t position)
{
    uint8_t block[4096];
    size_t got = sizeof(block);
    enum status status = STATUS_OK;

    for (; status == STATUS_OK && got > 0; position += got) {
        status = file_read(file, position, block, sizeof(block), &got);
    }
    return status == STATUS_IO;
}

/* Copies and syncs a whole file. A missing source is no error. Nor is a lasting read error in a dispensable one, whose
 * rest becomes zeros: a failing disk is a reason to move. */
static enum status copy_whole(const struct log_copy *copy, const char *name)
{
    struct copy_file file;
    uint64_t position = 0;
    enum status status = copy_open(copy, name, &file);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = segment_copy_bytes(file.from, file.to, &position, UINT64_MAX, 0);
    if (status == STATUS_IO && is_dispensable(name) && is_unreadable(file.from, position)) {
        status = file_size(file.from, &position);
    }
    if (status == STATUS_OK) {
        status = file_truncate(file.to, position);
    }
    if (status == STATUS_OK) {
        status = file_sync(file.to);
    }
    copy_close(&file);
    return status;
}

static void part_name(int64_t offset, enum segment_part part, char name[DISK_PATH_MAX])
{
    const struct log_files here = {.directory = (char[]){"."}};

    segment_path(&here, offset, part, "", name);
    memmove(name, name + 2, strlen(name + 2) + 1);
}

/* Verifies the source as far as it is copied. Damage does not stop the move: this may be the only replica. */
static enum status copy_verify(const struct log_copy *copy, struct copied *segment)
{
    const struct log_files source = {.disk = copy->disk, .directory = copy->source};
    struct segment_verify *verify = &segment->verify;

    if (verify->position >= segment->copied) {
        return STATUS_OK;
    }
    verify->base_offset = segment->base_offset;
    verify->end_offset = segment->end_offset;
    verify->size = segment->size;
    const enum status status = segment_verify(&source, verify, segment->copied - verify->position);

    segment->damaged |= verify->found.count > 0;
    segment_damage_clear(&verify->found);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Copies up to `bytes_max` more of the valid part of the .log. Syncs them, so that the device never gets
 * a whole segment at once. */
static enum status copy_segment(const struct log_copy *copy, struct copied *segment, uint64_t bytes_max)
{
    const uint64_t left = segment->size - segment->copied;
    const uint64_t end = segment->copied + (left < bytes_max ? left : bytes_max);
    uint64_t position = segment->copied;
    char name[DISK_PATH_MAX];
    struct copy_file file;
    enum status status;

    part_name(segment->base_offset, SEGMENT_LOG, name);
    status = copy_open(copy, name, &file);
    segment->suspect = status == STATUS_NOT_FOUND;
    if (status != STATUS_OK) {
        return status;
    }
    status = segment_copy_bytes(file.from, file.to, &position, end, 0);
    segment->suspect = status == STATUS_IO || (status == STATUS_OK && position < end);
    segment->copied = (uint32_t)position;
    if (status == STATUS_OK && position < end) {
        status = STATUS_TRUNCATED;
    }
    if (status == STATUS_OK) {
        status = file_sync(file.to);
        /* A failed sync may have dropped the pages, and the next sync would not report that, so copy them again. */
        segment->copied = status == STATUS_OK ? segment->copied : 0;
    }
    copy_close(&file);
    return status == STATUS_OK ? copy_verify(copy, segment) : status;
}

static enum status copy_parts(const struct log_copy *copy, struct copied *segment)
{
    enum status status = STATUS_OK;

    for (int part = SEGMENT_OFFSET_INDEX; part <= SEGMENT_SNAPSHOT && status == STATUS_OK; part++) {
        char name[DISK_PATH_MAX];

        part_name(segment->base_offset, (enum segment_part)part, name);
        status = copy_whole(copy, name);
    }
    segment->suspect = status == STATUS_IO;
    segment->whole = status == STATUS_OK;
    return status;
}

static enum status copy_make(struct log_copy *copy)
{
    enum status status;

    if (copy->future == NULL) {
        return STATUS_TOO_LARGE;
    }
    if (copy->made) {
        return STATUS_OK;
    }
    status = disk_make_directory(copy->disk, copy->future);
    if (status != STATUS_OK && partition_directory_remove(copy->disk, copy->future) == STATUS_OK) {
        /* The directory was left by an earlier process, and the log may have changed since: start over. */
        status = disk_make_directory(copy->disk, copy->future);
    }
    copy->made = status == STATUS_OK;
    return status;
}

enum status log_copy_run(struct log_copy *copy, uint64_t bytes_max, uint64_t *copied)
{
    enum status status = copy_make(copy);

    for (size_t i = 0; i < copy->count && status == STATUS_OK && *copied < bytes_max; i++) {
        struct copied *segment = &copy->segments[i];
        const uint32_t before = segment->copied;

        if (segment->whole) {
            continue;
        }
        /* A segment that was copied to its end before it was sealed still has to be synced. */
        if (segment->copied < segment->size || segment->sealed) {
            status = copy_segment(copy, segment, bytes_max - *copied);
            *copied += segment->copied > before ? segment->copied - before : 0;
        }
        if (status == STATUS_OK && segment->sealed && segment->copied == segment->size) {
            status = copy_parts(copy, segment);
        }
        if (status == STATUS_NOT_FOUND) {
            status = STATUS_OK; /* retention has deleted the segment; the next log_copy_note drops it */
        }
    }
    return status;
}

/* --- finishing --- */

struct copy_remainder {
    const struct log_copy *copy;
    enum status status;
    bool trimmed; /* the old directory has TRIMMED_FILE_NAME */
};

/* Visits a file of the old directory, whose log is detached, and copies it unless that was done with its segment. */
static void copy_remaining_file(void *context, const char *name, enum disk_kind kind)
{
    struct copy_remainder *remainder = context;
    const struct copied *segment;
    struct first_mark mark;
    enum segment_part part;
    int64_t offset;

    if (kind != DISK_FILE || remainder->status != STATUS_OK) {
        return;
    }
    if (first_mark_parse(name, &mark)) {
        first_mark_create(&(struct log_files){.disk = remainder->copy->disk, .directory = remainder->copy->future},
                          mark.base_offset, mark.crc);
        return;
    }
    if (segment_name_parse(name, &offset, &part)) {
        segment = copy_find(remainder->copy, offset);
        /* A closed segment gets its .producers file only when the segment before it is deleted, and the
         * files that describe damage at any time. */
        if (part == SEGMENT_LOG ||
            (segment != NULL && segment->whole && (part < SEGMENT_TXN_CHECK || part > SEGMENT_PRODUCERS))) {
            return;
        }
    } else if (!partition_file_is_moved(partition_file_of(name)) && !start_mark_parse(name, &offset) &&
               !append_mark_parse(name, &(struct append_mark){0})) {
        return;
    }
    remainder->trimmed = remainder->trimmed || strcmp(name, TRIMMED_FILE_NAME) == 0;
    remainder->status = copy_whole(remainder->copy, name);
}

/* Visits a file of the new directory, and deletes it if retention has deleted its segment since it was copied. */
static void copy_drop_name(void *context, const char *name, enum disk_kind kind)
{
    struct copy_remainder *remainder = context;
    char path[DISK_PATH_MAX];
    enum segment_part part;
    int64_t offset;

    if (kind == DISK_FILE && remainder->status == STATUS_OK && segment_name_parse(name, &offset, &part) &&
        part != SEGMENT_SNAPSHOT && copy_find(remainder->copy, offset) == NULL) {
        remainder->status = path_join(remainder->copy->future, name, path);
        if (remainder->status == STATUS_OK) {
            remainder->status = disk_remove(remainder->copy->disk, path);
        }
    }
}

/* Recovery must be able to tell that the first segments were deleted, not lost in a power cut. The other evidence, the
 * .log.deleted files and the checkpoint, stays in the old log directory. copy_name makes the name durable. */
static enum status copy_note_trimmed(const struct log_copy *copy, const struct partition_log *log)
{
    char path[DISK_PATH_MAX];
    enum status status;

    if (log->config.durability != DURABILITY_FSYNC || log->head_doubtful || log->segments[0]->base_offset == 0) {
        return STATUS_OK;
    }
    status = path_join(copy->future, TRIMMED_FILE_NAME, path);
    return status == STATUS_OK ? path_probe(copy->disk, path, FILE_WRITE | FILE_CREATE) : status;
}

static enum status copy_remainder(struct log_copy *copy, const struct partition_log *log)
{
    struct copy_remainder remainder = {.copy = copy};
    enum status status;

    /* A power cut can leave an empty log with its directory but without a segment file. */
    for (size_t i = 0; i < copy->count && log->made.segment; i++) {
        copy->segments[i].sealed = true; /* nothing changes while the log is detached */
        if (!copy->segments[i].whole) {
            status = copy_segment(copy, &copy->segments[i], UINT64_MAX);
            if (status != STATUS_OK) {
                return status;
            }
        }
    }
    status = disk_list(copy->disk, copy->source, copy_remaining_file, &remainder);
    if (status == STATUS_OK && remainder.status == STATUS_OK) {
        status = disk_list(copy->disk, copy->future, copy_drop_name, &remainder);
    }
    if (status == STATUS_OK && remainder.status == STATUS_OK && !remainder.trimmed) {
        status = copy_note_trimmed(copy, log);
    }
    return status == STATUS_OK ? remainder.status : status;
}

/* Marks the copy as the newer of the two directories, durably, and then gives it its final name. */
static enum status copy_name(struct log_copy *copy)
{
    char path[DISK_PATH_MAX];
    enum status status = path_join(copy->future, LOG_MOVED_NAME, path);

    if (status == STATUS_OK) {
        status = disk_write_file(copy->disk, path, FILE_WRITE | FILE_CREATE, bytes_of("\n", 1));
    }
    if (status == STATUS_OK) {
        status = disk_sync_file(copy->disk, path);
    }
    if (status == STATUS_OK) {
        status = disk_sync_directory(copy->disk, copy->future);
    }
    if (status == STATUS_OK) {
        status = disk_rename(copy->disk, copy->future, copy->directory);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = disk_sync_parent(copy->disk, copy->directory);
    if (status != STATUS_OK && disk_rename(copy->disk, copy->directory, copy->future) == STATUS_OK) {
        (void)!disk_sync_parent(copy->disk, copy->future); /* deleting the copy syncs again */
        return status;
    }
    /* A copy that keeps its final name wins at the next start, so the log must not go on in the old directory. */
    copy->finished = true;
    copy->name_unsynced = status != STATUS_OK;
    return status;
}

/* Points the log to the new directory, and drops its references to open, spare and deleted files in the old one. */
static void copy_adopt(struct log_copy *copy, struct partition_log *log)
{
    for (size_t i = 0; i < log->segment_count; i++) {
        file_unref(log->segments[i]->pinned);
        log->segments[i]->pinned = NULL;
    }
    log_spare_drop(log, 0);
    log_deleted_clear(log);
    log_mark_dirty(log, copy->name_unsynced ? DIRTY_IDENTITY : 0);
    log_forget_journal(log); /* the log journal belongs to the old log directory */
    memory_free(log->files.directory);
    log->files.directory = memory_copy_text(copy->directory, strlen(copy->directory));
}

/* The shutdown writes indexes and epochs to the source. If that disk is full, the move is what frees it. */
static enum status copy_shut_down(struct partition_log *log)
{
    const struct log_files *files = &log->files;
    enum status status = partition_log_shutdown(log, true);

    while (status == STATUS_NO_SPACE && log->failure == STATUS_OK &&
           space_reserve_release_for_retention(files->disk, files->directory, partition_log_size(log))) {
        status = partition_log_shutdown(log, true);
        if (status != STATUS_NO_SPACE) {
            space_reserve_reclaim(files->disk, files->directory);
        }
    }
    return status;
}

static enum status copy_finish(struct log_copy *copy, struct partition_log *log)
{
    /* The shutdown settles all sealed segments. If the move then fails, none of them may still have a permit. */
    enum status status = log->failure == STATUS_OK ? log_revoke_permit(log) : log->failure;

    log_fail_if_fatal(log, status);
    if (status == STATUS_OK) {
        status = copy_shut_down(log);
    }
    if (status == STATUS_OK) {
        copy_take_extents(copy, log);
        status = copy_make(copy);
    }
    if (status == STATUS_OK) {
        status = copy_remainder(copy, log);
        copy_report_suspects(copy, log);
    }
    return status == STATUS_OK ? copy_name(copy) : status;
}

enum status log_copy_finish(struct log_copy *copy, struct partition_log *log)
{
    enum status status = STATUS_OK;

    log->files.cache = file_cache_create(copy->disk, COPY_OPEN_MAX);
    if (log->made.directory) {
        status = copy_finish(copy, log);
    } else {
        copy->finished = true; /* the log has no files to copy */
    }
    log_destroy_cache(log);
    if (copy->finished) {
        copy_adopt(copy, log);
    }
    return copy->finished ? STATUS_OK : status;
}

/* Durably frees the old directory's name. A directory that cannot be renamed, as on a full disk, is deleted at once. */
static enum status copy_retire_source(struct log_copy *copy)
{
    char retired[DISK_PATH_MAX];
    enum status status =
        partition_directory_retire(copy->disk, copy->source, copy->unique, PARTITION_DIRECTORY_DELETE, retired);

    if (status == STATUS_OK) {
        copy->retired = memory_copy_text(retired, strlen(retired));
    } else if (status == STATUS_NO_SPACE || status == STATUS_UNSUPPORTED) {
        status = partition_directory_remove(copy->disk, copy->source);
    }
    return status == STATUS_OK ? disk_sync_parent(copy->disk, copy->source) : status;
}

enum status log_copy_retire(struct log_copy *copy)
{
    char path[DISK_PATH_MAX];
    enum status status;

    if (!copy->finished || !copy->made) {
        return STATUS_OK;
    }
    status = copy->name_unsynced ? STATUS_IO : copy_retire_source(copy);
    if (status == STATUS_OK && path_join(copy->directory, LOG_MOVED_NAME, path) == STATUS_OK) {
        (void)!disk_remove(copy->disk, path); /* after a failure the next start removes it */
    }
    return status;
}

const char *log_copy_retired(const struct log_copy *copy)
{
    return copy->retired;
}
