/* See log_append_times.h, and directory/append_marks.h for the marks.
 *
 * A new mark lies a little in the future, so that it also covers the appends that follow soon. Its file is created
 * before the batch is written, and the sync that makes the batch durable includes the name. */
#include "storage-node/log/aging/log_append_times.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "storage-node/log/directory/append_marks.h"
#include "storage-node/log/log_state.h"

/* The precision of append times is this part of retention.ms, within the two limits. */
#define PRECISION_DIVISOR 16
#define PRECISION_MIN_MS INT64_C(100)
#define PRECISION_MAX_MS INT64_C(60000)

struct append_times {
    struct append_marks marks;
    struct buffer files; /* of struct append_mark: the marks that the directory has */
    bool unsaved;        /* the two may differ */
};

static int64_t precision_ms(const struct partition_log *log)
{
    const int64_t part_ms = log->config.retention_ms >= 0 ? log->config.retention_ms / PRECISION_DIVISOR : INT64_MAX;

    return int64_max(int64_min(part_ms, PRECISION_MAX_MS), PRECISION_MIN_MS);
}

/* Such a time comes from a clock that was ahead, or from before retention.ms was lowered. */
static bool is_far_ahead(const struct partition_log *log, int64_t time_ms)
{
    return time_ms > env_latest_ms(log->env) + (2 * precision_ms(log));
}

static struct append_times *times_to_change(struct partition_log *log)
{
    if (log->append_times == NULL) {
        log->append_times = memory_alloc_zero(1, sizeof(*log->append_times));
    }
    log->append_times->unsaved = true;
    return log->append_times;
}

static bool file_exists(const struct append_times *times, struct append_mark mark)
{
    for (size_t at = 0; at < times->files.size; at += sizeof(mark)) {
        if (memcmp(times->files.data + at, &mark, sizeof(mark)) == 0) {
            return true;
        }
    }
    return false;
}

static bool files_create(struct partition_log *log, struct append_times *times)
{
    UNINITIALIZED char path[DISK_PATH_MAX];
    char name[SEGMENT_NAME_ROOM];

    for (uint32_t i = 0; i < times->marks.count; i++) {
        const struct append_mark mark = times->marks.marks[i];

        if (file_exists(times, mark)) {
            continue;
        }
        append_mark_name(mark, name);
        log_file_path(&log->files, name, path);
        if (path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE) != STATUS_OK) {
            return false;
        }
        buffer_append(&times->files, &mark, sizeof(mark));
        log_mark_dirty(log, DIRTY_NAMES | DIRTY_SINCE_OPEN);
    }
    return true;
}

/* A file that cannot be removed is found again by the next open, and does no harm. */
static void files_remove_obsolete(struct partition_log *log, struct append_times *times)
{
    struct append_mark *files = (void *)times->files.data;
    char name[SEGMENT_NAME_ROOM];
    size_t kept = 0;

    for (size_t i = 0; i < times->files.size / sizeof(*files); i++) {
        if (append_marks_have(&times->marks, files[i])) {
            files[kept++] = files[i];
        } else {
            append_mark_name(files[i], name);
            (void)!log_file_remove(&log->files, name);
        }
    }
    times->files.size = kept * sizeof(*files);
}

void log_append_times_save(struct partition_log *log)
{
    struct append_times *times = log->append_times;

    if (times != NULL && times->unsaved && log->made.segment && files_create(log, times)) {
        files_remove_obsolete(log, times);
        times->unsaved = false;
    }
}

void log_append_times_load(struct partition_log *log, struct append_mark mark)
{
    struct append_times *times = times_to_change(log);

    append_marks_add(&times->marks, mark);
    buffer_append(&times->files, &mark, sizeof(mark));
}

void log_append_times_free(struct partition_log *log)
{
    if (log->append_times != NULL) {
        buffer_deinit(&log->append_times->files);
        memory_free(log->append_times);
    }
}

void log_append_times_maintain(struct partition_log *log)
{
    struct append_times *times = log->append_times;

    if (times == NULL || log->env == NULL) {
        return;
    }
    const uint32_t count = times->marks.count;

    append_marks_trim(&times->marks, log->log_start);
    times->unsaved |= times->marks.count != count;
    /* Until the clocks have been compared, it may be ours that is behind. */
    if (env_earliest_ms(log->env) > 0 && is_far_ahead(log, append_marks_time(&times->marks, INT64_MAX))) {
        append_marks_limit(&times->marks, env_latest_ms(log->env));
        times->unsaved = true;
    }
    log_append_times_save(log);
}

int64_t partition_log_appended_ms(const struct partition_log *log, int64_t end_offset)
{
    return log->append_times != NULL ? append_marks_time(&log->append_times->marks, end_offset) : 0;
}

int64_t partition_log_appended_since(const struct partition_log *log, int64_t time_ms)
{
    for (uint32_t i = 0; log->append_times != NULL && i < log->append_times->marks.count; i++) {
        const struct append_mark mark = log->append_times->marks.marks[i];

        if (mark.time_ms - precision_ms(log) >= time_ms) {
            return mark.offset;
        }
    }
    return -1;
}

static void log_add_append_mark(struct partition_log *log, int64_t time_ms)
{
    if (partition_log_appended_ms(log, log->log_end + 1) < time_ms) {
        append_marks_add(&times_to_change(log)->marks, (struct append_mark){log->log_end, time_ms});
        log_append_times_save(log);
    }
}

void partition_log_date_append(struct partition_log *log, int64_t max_timestamp)
{
    if (log->env == NULL) {
        return;
    }
    const int64_t now_ms = env_latest_ms(log->env);
    /* A segment whose timestamps are in the future ages by its file's time, which is that of this machine's clock. */
    const int64_t dated_ms = int64_min(max_timestamp, env_wall_ms(log->env));

    if (dated_ms < now_ms - precision_ms(log) && partition_log_appended_ms(log, log->log_end + 1) < now_ms) {
        log_add_append_mark(log, now_ms + precision_ms(log));
    }
}

void partition_log_inherit_append_time(struct partition_log *log, int64_t appended_ms)
{
    if (is_far_ahead(log, appended_ms)) {
        partition_log_date_append(log, TIMESTAMP_NONE);
    } else {
        log_add_append_mark(log, appended_ms);
    }
}
