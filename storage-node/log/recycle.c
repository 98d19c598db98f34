/* Writing expired segments over. A new file costs a page of memory and the file system's bookkeeping for each 4 KiB,
 * and giving them back when it is deleted costs as much again; together that is more than everything else an append
 * does. So a busy partition of class memory keeps an expired .log and makes it its next segment:
 *
 *     7.log --retention--> 7.log.deleted --delay, directory synced--> spare --roll--> 9000.log
 *
 *     9000.log:  [ new batch ][ new batch ][ mark of zeros ][ .... what is left of the old batches .... ]
 *                                          size                                                       file_end
 *
 * Why old batches are never taken for new ones:
 *   - Nobody reads behind `size` while the log is open. A segment that was ever sent is not written over: sendfile
 *     lends its pages to the socket, and a client that is slow to take them would get the new bytes in an old answer.
 *     Only a follower tells when it has them. What was there when the log was opened may have been sent before.
 *   - The file is cut to `size` when the segment is closed, cut or stopped cleanly; only a crash leaves the rest.
 *   - After a crash every batch of a log has to begin at or behind the end of the one before. Old ones have offsets
 *     below the log's start at the time of their deletion, and so below every new segment's base. Cutting a log below
 *     its start drops the spare. So recovery ends at the first old batch, whole or not, wherever the new ones end.
 *   - The old name is gone for good, its directory synced, before the first byte is written over: a power cut cannot
 *     bring it back with new contents.
 * A write ends with the mark of zeros, which the next one covers. After a kill the log ends at the mark, as it does at
 * the zeros with which earlier releases padded segments of class fsync. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"

/* Only partitions that roll as often keep a spare, and none longer: it takes room that retention has promised to give
 * back. A second one is kept where the first has come too late. */
#define SPARE_AGE_MAX_MS 60000
/* A shorter file is not worth keeping: most of the next segment would be new pages anyway. */
#define SPARE_BYTES_MIN(log) THRESHOLD("log.spare_bytes", (log)->config.segment_bytes / 2, 1, 500)

static const uint8_t zeros[SEGMENT_MARK_SIZE];

size_t log_add_mark(const struct segment *segment, uint64_t end, struct bytes *parts, size_t count)
{
    if (segment->file_end > end) {
        parts[count++] = bytes_of(zeros, sizeof(zeros));
    }
    return count;
}

bool segment_is_marked(struct log_files *files, struct segment *segment, uint64_t position)
{
    uint8_t found[SEGMENT_MARK_SIZE];
    struct file *file;
    size_t got;

    return segment_open(files, segment, FILE_READ, &file) == STATUS_OK &&
           file_read(file, position, found, sizeof(found), &got) == STATUS_OK && got == sizeof(found) &&
           memcmp(found, zeros, sizeof(found)) == 0;
}

enum status segment_mark_start(struct file *file)
{
    const struct bytes mark = bytes_of(zeros, SEGMENT_MARK_SIZE);

    return file_write(file, 0, &mark, 1);
}

bool log_is_busy(const struct partition_log *log, int64_t now_ms)
{
    return log->config.durability == DURABILITY_MEMORY && now_ms - log_active(log)->created_ms <= SPARE_AGE_MAX_MS;
}

bool log_spare_candidate(const struct partition_log *log, const struct segment *segment, int64_t now_ms)
{
    if (log->env == NULL || !log_is_busy(log, now_ms) || segment == log_active(log) ||
        segment->size < SPARE_BYTES_MIN(log) || segment->pinned != NULL || segment->slot.file == NULL ||
        segment->slot.outlived || segment->sent || segment->lent > 0 || file_is_shared(segment->slot.file)) {
        return false;
    }
    ASSERT(segment->file_end == 0);
    return true;
}

static size_t log_spares_max(const struct partition_log *log)
{
    return log->config.durability != DURABILITY_MEMORY ? 0 : log->spares.missed ? SPARES_MAX : 1;
}

bool log_spare_wanted(const struct partition_log *log)
{
    return log->deleted.spare_job == NULL && log->spares.count < log_spares_max(log);
}

bool log_spare_wanted_later(const struct partition_log *log)
{
    return log->deleted.spare_job != NULL && log->spares.count + 1U < log_spares_max(log);
}

void log_spare_put(struct partition_log *log, struct file *file, int64_t base_offset)
{
    ASSERT(log->spares.count < SPARES_MAX);
    if (log->spares.files == NULL) {
        log->spares.files = memory_alloc(SPARES_MAX * sizeof(*log->spares.files));
    }
    log->spares.files[log->spares.count++] =
        (struct spare){.file = file, .base_offset = base_offset, .since_ms = log_now(log)};
}

void log_spare_release(struct partition_log *log)
{
    for (size_t i = 0; i < log->spares.count; i++) {
        file_unref(log->spares.files[i].file);
    }
    log->spares.count = 0;
    memory_free(log->spares.files);
    log->spares.files = NULL;
}

void log_spare_drop(struct partition_log *log, int64_t now_ms)
{
    for (size_t i = 0; i < log->spares.count; i++) {
        log_deleted_push(log, log->spares.files[i].base_offset, now_ms, false);
    }
    log_spare_release(log);
    log_deleted_forbid_reuse(log);
    log->spares.missed = false;
}

void log_spare_expire(struct partition_log *log, int64_t now_ms)
{
    if (log->spares.count > 0 && now_ms < log->spares.files[0].since_ms) {
        log->spares.files[0].since_ms = now_ms; /* the clock was put back */
    }
    if (log->spares.count > 0 && (now_ms - log->spares.files[0].since_ms > SPARE_AGE_MAX_MS ||
                                 log->config.durability != DURABILITY_MEMORY)) {
        log_spare_drop(log, now_ms);
    }
}

/* Renames the spare to be the .log of `base_offset`. */
static enum status spare_rename(struct partition_log *log, const struct spare *spare, int64_t base_offset)
{
    UNINITIALIZED char from[DISK_PATH_MAX];
    UNINITIALIZED char to[DISK_PATH_MAX];

    segment_path(&log->files, spare->base_offset, SEGMENT_LOG, SEGMENT_DELETED, from);
    segment_path(&log->files, base_offset, SEGMENT_LOG, "", to);
    return disk_rename(log->files.disk, from, to);
}

/* The sync of the directory that makes a spare may take longer than the log takes to fill a segment. */
static void log_note_miss(struct partition_log *log)
{
    bool under_way = log->deleted.spare_job != NULL;

    for (size_t i = 0; i < log->deleted.count && !under_way; i++) {
        under_way = log->deleted.segments[i].reusable;
    }
    log->spares.missed = log->spares.missed || under_way;
}

bool log_spare_take(struct partition_log *log, struct segment *segment)
{
    struct spare *spare = log->spares.files;
    uint64_t size;

    if (log->spares.count == 0) {
        log_note_miss(log);
        return false;
    }
    if (log->config.durability != DURABILITY_MEMORY || file_is_shared(spare->file)) {
        return false;
    }
    if (file_size(spare->file, &size) != STATUS_OK || size > SEGMENT_SIZE_MAX ||
        spare_rename(log, spare, segment->base_offset) != STATUS_OK) {
        log_spare_drop(log, log_now(log));
        return false;
    }
    file_unref(spare->file);
    log->spares.count--;
    memmove(log->spares.files, log->spares.files + 1, log->spares.count * sizeof(log->spares.files[0]));
    segment->file_end = (uint32_t)size;
    log_mark_dirty(log, DIRTY_SINCE_OPEN);
    return true;
}
