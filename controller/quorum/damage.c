/* Replaces a damaged directory by an empty one, which the leader fills like a new disk (core_fresh.c).
 *
 *     DIRECTORY.damaged    the damaged files; while it exists, the controller is being refilled
 *     DIRECTORY.old        the same after the refill; nothing reads it, and the next one replaces it
 *
 * Each step is one rename, so a crash never leaves a part of a log that could pass for a whole one. */
#include "controller/quorum/quorum_state.h"

#include "common/base/memory.h"
#include "common/trace/trace.h"
#include "controller/quorum/wal_record.h"

#include <stdio.h>

#define CONFIRMATIONS_MAX 3

const char *refill_damaged_path(const struct quorum *quorum, char path[DISK_PATH_MAX])
{
    (void)snprintf(path, DISK_PATH_MAX, "%s.damaged", quorum->options.directory);
    return path;
}

static void append_name(void *names, const char *name, enum disk_kind kind)
{
    (void)kind;
    buffer_append(names, name, strlen(name) + 1);
}

enum status refill_detect(struct quorum *quorum)
{
    char path[DISK_PATH_MAX];
    struct buffer names = {0};
    const enum status status = disk_list(quorum->env->disk, refill_damaged_path(quorum, path), append_name, &names);

    quorum->refilling = names.size > 0;
    buffer_deinit(&names);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Deletes `to` first, if it exists. */
static enum status move_directory(struct disk *disk, const char *from, const char *to)
{
    struct buffer names = {0};
    enum status status = disk_list(disk, to, append_name, &names);

    for (size_t at = 0; at < names.size && status == STATUS_OK;) {
        const char *name = (const char *)names.data + at;
        char path[DISK_PATH_MAX];

        status = snprintf(path, sizeof(path), "%s/%s", to, name) < (int)sizeof(path) ? disk_remove(disk, path)
                                                                                     : STATUS_TOO_LARGE;
        at += strlen(name) + 1;
    }
    buffer_deinit(&names);
    status = status == STATUS_OK ? disk_remove_directory(disk, to) : status;
    status = status == STATUS_OK || status == STATUS_NOT_FOUND ? disk_rename(disk, from, to) : status;
    return status == STATUS_OK ? disk_sync_parent(disk, to) : status;
}

static enum status move_aside(struct quorum *quorum, const char *from, const char *suffix)
{
    char to[DISK_PATH_MAX];

    (void)snprintf(to, sizeof(to), "%s%s", quorum->options.directory, suffix);
    const enum status status = move_directory(quorum->env->disk, from, to);

    if (status != STATUS_OK) {
        (void)snprintf(quorum->error, sizeof(quorum->error), "cannot rename %.200s to %.200s: %s", from, to,
                       status_text(status));
    }
    return status;
}

/* The log must be closed. */
static enum status open_again(struct quorum *quorum, struct wal_load *load)
{
    snapshot_unref(quorum->snapshot);
    quorum->snapshot = NULL;
    file_unref(quorum->lock);
    quorum->lock = NULL;
    return quorum_open_directory(quorum, load);
}

/* A bit may flip on its way from the disk, and an intact log must not be given up for that. Returns CORRUPT only if two
 * reads in a row find the same fault, and IO if the faults keep changing. */
static enum status confirm_damage(struct quorum *quorum, struct wal_load *load)
{
    char before[sizeof(quorum->error)];

    for (int i = 0; i < CONFIRMATIONS_MAX; i++) {
        memcpy(before, quorum->error, sizeof(before));
        const enum status status = open_again(quorum, load);

        if (status != STATUS_CORRUPT || strcmp(before, quorum->error) == 0) {
            return status;
        }
    }
    return STATUS_IO;
}

enum status refill_begin(struct quorum *quorum, struct wal_load *load)
{
    /* An unfinished refill that is damaged in turn must not replace the original files. */
    const enum status status = move_aside(quorum, quorum->options.directory, quorum->refilling ? ".old" : ".damaged");

    return status == STATUS_OK ? open_again(quorum, load) : status;
}

enum status refill_end(struct quorum *quorum)
{
    char path[DISK_PATH_MAX];
    const enum status status = move_aside(quorum, refill_damaged_path(quorum, path), ".old");

    quorum->refilling = status != STATUS_OK;
    return status;
}

enum status refill_if_damaged(struct quorum *quorum, enum status opened, struct wal_load *load)
{
    const struct quorum_options *options = &quorum->options;
    const bool alone = options->voter_count == 1 || options->voter_count + options->bootstrap_count == 0;
    enum status status = opened == STATUS_CORRUPT ? confirm_damage(quorum, load) : opened;

    if (status == STATUS_OK && quorum->refilling && alone) {
        (void)snprintf(quorum->error, sizeof(quorum->error), "the log is in %.400s.damaged", options->directory);
        log_deinit(&load->log);
        wal_close(&quorum->wal);
        status = STATUS_CORRUPT;
    }
    char *advice = quorum->error + strlen(quorum->error);
    const size_t capacity = sizeof(quorum->error) - strlen(quorum->error);

    if (alone && (status == STATUS_CORRUPT || status == STATUS_IO)) {
        (void)snprintf(advice, capacity,
                       "; no other controller is configured to copy the log from: to continue with what is intact, "
                       "run this command again with --recover");
    } else if (status == STATUS_IO) {
        /* An I/O error may be temporary and hit all controllers at once, so it does not give up a log by itself. */
        (void)snprintf(advice, capacity,
                       "; if this persists, have the other controllers refill this one: mv -T '%s' '%s.damaged'",
                       options->directory, options->directory);
    } else if (status == STATUS_CORRUPT) {
        trace_error("controller_damaged", T_TEXT("path", options->directory), T_TEXT("why", quorum->error));
        status = refill_begin(quorum, load);
    }
    return status;
}

void refill_tend(struct quorum *quorum)
{
    if (quorum->refilling && !quorum->fresh && quorum->wal.durable_ticket >= quorum->hard_ticket &&
        refill_end(quorum) == STATUS_OK) {
        trace_info("controller_refilled", T_TEXT("path", quorum->options.directory));
    }
}

/* Reading what is intact: the identity in the log, and the state for quorum_rebuild. */

/* Appends up to `size_max` bytes of a segment, with zeros in place of unreadable blocks. */
static enum status read_segment(const struct wal *wal, uint64_t number, size_t size_max, struct buffer *into)
{
    char path[DISK_PATH_MAX];
    struct file *file = NULL;
    uint64_t size = 0;

    wal_segment_path(wal, number, path);
    enum status status = disk_open(wal->options.env->disk, path, FILE_READ, &file);

    status = status == STATUS_OK ? file_size(file, &size) : status;
    for (uint64_t at = 0; status == STATUS_OK && at < size && at < size_max; at += WAL_ALIGNMENT) {
        uint8_t *block = buffer_reserve(into, WAL_ALIGNMENT);
        size_t got;

        if (file_read(file, at, block, WAL_ALIGNMENT, &got) != STATUS_OK) {
            got = 0;
        }
        memset(block + got, 0, WAL_ALIGNMENT - got);
        into->size += WAL_ALIGNMENT;
    }
    file_unref(file);
    return status;
}

bool quorum_stored_cluster(struct env *env, const char *directory, int32_t id, struct uuid *cluster_id)
{
    struct wal wal = {.options = {.env = env, .directory = directory}};
    struct edge_identity identity = {.id = id};
    struct buffer data = {0};
    struct wal_record record;
    bool found = wal_list(&wal) == STATUS_OK && wal.segment_count > 0 &&
                 read_segment(&wal, wal.segments[0].number, WAL_ALIGNMENT, &data) == STATUS_OK && data.size > 0;

    if (found) {
        memcpy(&identity.cluster_id, data.data + WAL_HEADER_SIZE + 2 * sizeof(uint64_t), sizeof(identity.cluster_id));
        found = wal_record_decode(buffer_bytes(&data), wal_identity(identity), wal.segments[0].number, &record) ==
                STATUS_OK;
        *cluster_id = identity.cluster_id;
    }
    buffer_deinit(&data);
    memory_free(wal.segments);
    return found;
}

/* Whether the log ended at or before `index` when this segment began. */
static bool segment_begins_by(const struct wal *wal, uint64_t number, uint32_t identity, uint64_t index)
{
    struct buffer data = {0};
    struct wal_record record;
    const bool begins = read_segment(wal, number, WAL_ALIGNMENT, &data) == STATUS_OK &&
                        wal_record_decode(buffer_bytes(&data), identity, number, &record) == STATUS_OK &&
                        record.kind == WAL_SEGMENT && record.index <= index;

    buffer_deinit(&data);
    return begins;
}

bool quorum_remove_covered(const struct quorum *quorum)
{
    const uint32_t identity = wal_identity(quorum->core.options.identity);
    struct wal wal = {.options = {.env = quorum->env, .directory = quorum->options.directory}};
    struct disk *disk = quorum->env->disk;
    struct snapshot *snapshot = NULL;
    char path[DISK_PATH_MAX];
    uint64_t older_index;
    size_t covered = 0;
    int damaged;
    enum status status = snapshot_load(disk, wal.options.directory, identity, quorum->options.snapshot_bytes_max,
                                       &snapshot, &older_index, &damaged);

    status = status == STATUS_OK ? wal_list(&wal) : status;
    for (size_t i = 1; status == STATUS_OK && snapshot != NULL && i < wal.segment_count; i++) {
        covered = segment_begins_by(&wal, wal.segments[i].number, identity, snapshot->about.index) ? i : covered;
    }
    /* A killed process may have left the snapshot's name and the first remaining segment in the page cache only. */
    if (covered > 0) {
        wal_segment_path(&wal, wal.segments[covered].number, path);
        status = disk_sync_file(disk, path);
        status = status == STATUS_OK ? disk_sync_parent(disk, path) : status;
    }
    for (size_t i = 0; i < covered && status == STATUS_OK; i++) {
        wal_segment_path(&wal, wal.segments[i].number, path);
        status = disk_remove(disk, path);
    }
    snapshot_unref(snapshot);
    memory_free(wal.segments);
    return covered > 0 && status == STATUS_OK;
}

/* An entry counts if it continues the log by Raft's rule, so damage to a record that the snapshot covers, or to one
 * that is no entry, loses nothing. */
static void take_record(const struct wal_record *record, struct log *log)
{
    if ((record->kind == WAL_ENTRY || record->kind == WAL_RESET) && record->index <= log->base) {
        log_truncate(log, log->base + 1);
    } else if (record->kind == WAL_ENTRY && record->index <= log_last(log) + 1 &&
               record->previous_term == log_term(log, record->index - 1)) {
        log_truncate(log, record->index);
        log_append(log, log_entry_create(record->term, record->entry_kind, record->body));
    }
}

static enum status take_segment(const struct wal *wal, uint64_t number, uint32_t identity, struct log *log)
{
    struct buffer data = {0};
    const enum status status = read_segment(wal, number, WAL_SEGMENT_READ_MAX, &data);

    for (size_t at = 0; at < data.size;) {
        struct wal_record record;

        if (wal_record_decode(bytes_of(data.data + at, data.size - at), identity, number, &record) == STATUS_OK) {
            take_record(&record, log);
            at += record.size;
        } else {
            at += sizeof(uint64_t); /* the alignment of records */
        }
    }
    buffer_deinit(&data);
    return status;
}

enum status quorum_salvage(struct quorum *quorum, const char *directory, struct log *log)
{
    const uint32_t identity = wal_identity(quorum->core.options.identity);
    struct wal wal = {.options = {.env = quorum->env, .directory = directory}};
    int damaged;

    snapshot_unref(quorum->snapshot);
    enum status status = snapshot_load(quorum->env->disk, directory, identity, quorum->options.snapshot_bytes_max,
                                       &quorum->snapshot, &quorum->older_index, &damaged);

    if (quorum->snapshot != NULL) {
        log_reset(log, quorum->snapshot->about.index, quorum->snapshot->about.term);
    }
    status = status == STATUS_OK || damaged > 0 ? wal_list(&wal) : status;
    for (size_t i = 0; i < wal.segment_count && status == STATUS_OK; i++) {
        status = take_segment(&wal, wal.segments[i].number, identity, log);
    }
    memory_free(wal.segments);
    if (status != STATUS_OK) {
        (void)snprintf(quorum->error, sizeof(quorum->error), "cannot read %.400s: %s", directory, status_text(status));
        return status;
    }
    return peers_find_own_address(quorum, log);
}
