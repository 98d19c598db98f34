/* See partition_paths.h. */
#include "storage-node/log_dirs/partition_paths.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/crc32c.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/space_reserve.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/log/segment/batch_cursor.h"
#include "storage-node/log/segment/segment_name.h"
#include "storage-node/log_dirs/directory_start.h"

#include <inttypes.h>
#include <stdio.h>

#define NOTE_PREFIX ".millrace_obsolete."
#define NOTE_SIZE_MAX 255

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
    snprintf(path, DISK_PATH_MAX, "%s/" NOTE_PREFIX "%08" PRIx32 "%08" PRIx32, log_directory,
             crc32c(other_id.data, sizeof(other_id.data)), crc32c(name, strlen(name)));
}

void obsolete_copy_note(struct disk *disk, const char *log_directory, struct uuid other_id, const char *name)
{
    char path[DISK_PATH_MAX];
    enum status status;

    obsolete_note_path(path, log_directory, other_id, name);
    do {
        status = disk_write_file(disk, path, FILE_WRITE | FILE_CREATE, bytes_of(name, strlen(name)));
    } while (status == STATUS_NO_SPACE && space_reserve_release(disk, log_directory));
    if (status == STATUS_OK) {
        status = disk_sync_parent(disk, path);
    }
    if (status != STATUS_OK) {
        trace_warn("partition_retire_failed", T_TEXT("path", path), T_STATUS("why", status));
    }
}

static void collect_note(void *context, const char *name, enum disk_kind kind)
{
    if (kind == DISK_FILE && strncmp(name, NOTE_PREFIX, strlen(NOTE_PREFIX)) == 0) {
        buffer_append(context, name, strlen(name) + 1);
    }
}

/* Deletes the note at `path` in `own`, about the partition `name`, if the copy that it speaks of is durably gone. */
static void note_expire(struct disk *disk, const char *path, const char *own, const char *name,
                        const struct copy_location *other)
{
    char expected[DISK_PATH_MAX];
    char copy[DISK_PATH_MAX];
    bool is_partition;

    obsolete_note_path(expected, own, other->id, name);
    if (strcmp(expected, path) == 0 && path_join(other->path, name, copy) == STATUS_OK &&
        log_directory_check_partition(disk, copy, &is_partition) == STATUS_NOT_FOUND &&
        disk_sync_directory(disk, other->path) == STATUS_OK) {
        (void)!disk_remove(disk, path); /* after a failure the next start tries again */
    }
}

void obsolete_notes_expire(struct disk *disk, const char *const *paths, const struct uuid *ids, size_t count)
{
    struct buffer notes;

    buffer_init(&notes);
    for (size_t own = 0; count > 1 && own < count; own++) {
        buffer_clear(&notes);
        (void)!disk_list(disk, paths[own], collect_note, &notes);
        for (size_t at = 0; at < notes.size; at += strlen((const char *)notes.data + at) + 1) {
            char path[DISK_PATH_MAX];
            uint8_t *name;
            size_t size;

            if (path_join(paths[own], (const char *)notes.data + at, path) != STATUS_OK ||
                disk_read_file(disk, path, NOTE_SIZE_MAX, &name, &size) != STATUS_OK) {
                continue;
            }
            for (size_t other = 0; other < count; other++) {
                note_expire(disk, path, paths[own], (const char *)name,
                            &(struct copy_location){paths[other], ids[other]});
            }
            memory_free(name);
        }
    }
    buffer_deinit(&notes);
}

/* Whether the partition directory `path` has the marker of a move, and when that was written. */
static bool directory_was_moved_to(struct disk *disk, const char *path, int64_t *written_ms)
{
    char marker[DISK_PATH_MAX];

    return path_join(path, LOG_MOVED_NAME, marker) == STATUS_OK &&
           disk_file_time(disk, marker, written_ms) == STATUS_OK;
}

void moved_copy_note(struct disk *disk, const char *log_directory, struct uuid other_id, const char *name)
{
    char path[DISK_PATH_MAX];
    int64_t written_ms;

    snprintf(path, sizeof(path), "%s/%s", log_directory, name);
    if (directory_was_moved_to(disk, path, &written_ms)) {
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
               T_TEXT("why", "the replica continued in another log directory before this log was deleted"));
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

/* One of two copies of a partition, and its claims to be the current one. */
struct claim {
    char path[DISK_PATH_MAX];
    char note[DISK_PATH_MAX];
    bool moved;         /* it has the marker of a move */
    bool noted;         /* its log directory has a note that the other copy is obsolete */
    int64_t claimed_ms; /* wall clock: when the later of the two was written; INT64_MIN: it has neither */
};

static void claim_read(struct disk *disk, const struct copy_location *own, struct uuid other_id, const char *name,
                       struct claim *claim)
{
    int64_t written_ms = INT64_MIN;

    snprintf(claim->path, sizeof(claim->path), "%s/%s", own->path, name);
    obsolete_note_path(claim->note, own->path, other_id, name);
    claim->moved = directory_was_moved_to(disk, claim->path, &written_ms);
    claim->claimed_ms = claim->moved ? written_ms : INT64_MIN;
    claim->noted = disk_file_time(disk, claim->note, &written_ms) == STATUS_OK;
    if (claim->noted && written_ms > claim->claimed_ms) {
        claim->claimed_ms = written_ms;
    }
}

static bool claim_is_made(const struct claim *claim)
{
    return claim->moved || claim->noted;
}

/* The index of the later claim, or -1. At equal times a note wins, because it names the copy that it is about. */
static int claims_compare(const struct claim claims[2])
{
    if (claims[0].claimed_ms != claims[1].claimed_ms) {
        return claims[0].claimed_ms > claims[1].claimed_ms ? 0 : 1;
    }
    if (claims[0].noted != claims[1].noted) {
        return claims[0].noted ? 0 : 1;
    }
    if (claims[0].moved != claims[1].moved || (claims[0].moved && !claims[0].noted)) {
        return claims[0].moved ? 0 : 1;
    }
    return -1;
}

/* Finds the base offset of the last segment in the partition directory `path`, or -1, and the name of its file. */
static enum status last_segment_find(struct disk *disk, char *path, int64_t *last, char file[DISK_PATH_MAX])
{
    enum status status;

    *last = -1;
    status = disk_list(disk, path, last_segment_note, last);
    if (*last >= 0) {
        segment_path(&(struct log_files){.directory = path}, *last, SEGMENT_LOG, "", file);
    }
    return status;
}

/* Finds out whether the source of a move has records after the end of its copy. The copy was complete when it got its
 * marker, so the node has then run without the copy's log directory and appended to the source. Sizes do not tell: the
 * source may end with zero padding. */
static enum status source_has_grown(struct disk *disk, char *source, char *copy, bool *grown)
{
    static const uint8_t padding[RECORD_BATCH_HEADER_SIZE];
    uint8_t next[RECORD_BATCH_HEADER_SIZE];
    char source_file[DISK_PATH_MAX];
    char copy_file[DISK_PATH_MAX];
    int64_t source_last;
    int64_t copy_last = -1;
    struct file *file;
    uint64_t end;
    size_t got;
    enum status status = last_segment_find(disk, source, &source_last, source_file);

    status = status == STATUS_OK ? last_segment_find(disk, copy, &copy_last, copy_file) : status;
    *grown = source_last > copy_last;
    if (status != STATUS_OK || source_last != copy_last || source_last < 0) {
        return status;
    }
    status = disk_file_size(disk, copy_file, &end);
    status = status == STATUS_OK ? disk_open(disk, source_file, FILE_READ, &file) : status;
    if (status == STATUS_OK) {
        status = file_read(file, end, next, sizeof(next), &got);
        *grown = status == STATUS_OK && memcmp(next, padding, got) != 0;
        file_unref(file);
    }
    return status;
}

/* Where the records of a copy end. */
struct copy_end {
    int32_t epoch; /* of the last batch; -1: the last segment has none */
    int64_t offset;
};

static enum status copy_end_read(struct disk *disk, char *path, struct copy_end *end)
{
    uint8_t buffer[CURSOR_BUFFER_SMALL];
    char segment[DISK_PATH_MAX];
    struct batch_cursor cursor;
    struct batch_header header;
    struct file *file;
    uint64_t size;
    enum status status = last_segment_find(disk, path, &end->offset, segment);

    end->epoch = -1;
    if (status != STATUS_OK || end->offset < 0) {
        return status;
    }
    status = disk_file_size(disk, segment, &size);
    status = status == STATUS_OK ? disk_open(disk, segment, FILE_READ, &file) : status;
    if (status != STATUS_OK) {
        return status;
    }
    batch_cursor_init(&cursor, file, (struct space){buffer, sizeof(buffer)}, 0, size);
    /* A reused file has batches with lower offsets after the end of the log. */
    while ((status = batch_cursor_next(&cursor, &header)) == STATUS_OK && header.base_offset >= end->offset &&
           (status = batch_cursor_check(&cursor, &header)) == STATUS_OK) {
        *end = (struct copy_end){header.partition_leader_epoch, batch_last_offset(&header) + 1};
    }
    file_unref(file);
    return status == STATUS_IO ? STATUS_IO : STATUS_OK;
}

/* Both copies claim to be current, because markers and notes can outlive the move that they were written for. File
 * times would tell which claim is the later one only if the clock was never set back and the files were never copied.
 * So the records decide, as in an election: the later leader epoch wins, then the longer log. */
static int claims_contest(struct disk *disk, const struct copy_location copies[2], const char *name,
                          struct claim claims[2])
{
    struct copy_end ends[2];
    struct uuid owners[2];

    if (partition_owner_read(disk, copies[0].path, name, &owners[0]) &&
        partition_owner_read(disk, copies[1].path, name, &owners[1]) && !uuid_equal(owners[0], owners[1])) {
        /* A move stays within one topic, so only a note can be about the other copy. */
        return claims[0].noted == claims[1].noted ? -1 : claims[1].noted;
    }
    if (copy_end_read(disk, claims[0].path, &ends[0]) != STATUS_OK ||
        copy_end_read(disk, claims[1].path, &ends[1]) != STATUS_OK) {
        return -1;
    }
    if (ends[0].epoch >= 0 && ends[1].epoch >= 0 && ends[0].epoch != ends[1].epoch) {
        return ends[1].epoch > ends[0].epoch;
    }
    return ends[0].offset != ends[1].offset ? ends[1].offset > ends[0].offset : claims_compare(claims);
}

/* Neither copy has a claim. One without a segment is what a failed creation has left, and is deleted. */
static int discard_failed_creation(struct disk *disk, struct claim claims[2])
{
    for (int i = 1; i >= 0; i--) {
        char segment[DISK_PATH_MAX];
        bool is_partition;
        int64_t last;

        if (last_segment_find(disk, claims[i].path, &last, segment) == STATUS_OK && last < 0 &&
            log_directory_check_partition(disk, claims[i].path, &is_partition) == STATUS_OK && is_partition) {
            return partition_directory_remove(disk, claims[i].path) == STATUS_OK ? 1 - i : -1;
        }
    }
    return -1;
}

/* Deletes the source of a completed move. Another copy may hold records that `current` lacks, so it is set aside. */
static enum status copy_discard(struct disk *disk, const struct claim *current, const struct claim *other,
                                struct uuid unique)
{
    enum status status;

    if (!current->moved || (other->moved && current->noted) || other->noted) {
        return obsolete_copy_set_aside(disk, other->path, unique);
    }
    status = partition_directory_remove(disk, other->path);
    /* The note is deleted next. */
    return status == STATUS_OK && current->noted ? disk_sync_parent(disk, other->path) : status;
}

int duplicate_resolve(struct disk *disk, const struct copy_location copies[2], const char *name)
{
    struct claim claims[2];
    bool grown = false;
    bool contested;
    int current;

    for (int i = 0; i < 2; i++) {
        claim_read(disk, &copies[i], copies[1 - i].id, name, &claims[i]);
    }
    if (!claim_is_made(&claims[0]) && !claim_is_made(&claims[1])) {
        return discard_failed_creation(disk, claims);
    }
    contested = claim_is_made(&claims[0]) && claim_is_made(&claims[1]);
    current = contested ? claims_contest(disk, copies, name, claims) : claim_is_made(&claims[1]);
    /* A marker without a note is of a move that was interrupted before the log went on in the target. */
    if (current < 0 || (!contested && !claims[current].noted &&
                        source_has_grown(disk, claims[1 - current].path, claims[current].path, &grown) != STATUS_OK)) {
        return -1;
    }
    current = grown ? 1 - current : current;
    if (copy_discard(disk, &claims[current], &claims[1 - current], copies[current].id) != STATUS_OK) {
        return -1;
    }
    for (int i = 0; i < 2; i++) {
        if (claims[i].noted) {
            (void)!disk_remove(disk, claims[i].note); /* it has no effect without a second copy */
        }
    }
    return current;
}
