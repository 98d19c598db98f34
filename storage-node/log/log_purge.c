/* The log's record of how far it is compacted and purged, kept true across restarts, truncation and recopying. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/env/disk.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/directory/join_file.h"

/* Makes `state` the log's, durably. */
static enum status log_store_compaction(struct partition_log *log, const struct compaction_state *state)
{
    const enum status status = compaction_file_write(&log->files, state);

    if (status == STATUS_OK) {
        log->compacted.state = *state;
    }
    return status;
}

enum status log_load_compaction(struct partition_log *log, int64_t now_ms)
{
    const int32_t epoch = epoch_cache_latest(&log->epochs);
    struct compaction_state *state = &log->compacted.state;
    enum compaction_file_kind kind;
    const enum status status = compaction_file_read(&log->files, state, &kind);

    if (status != STATUS_OK) {
        return status;
    }
    if (kind == COMPACTION_FILE_OFFSET_ONLY && state->compacted_end <= log->log_end) {
        /* An earlier release may have purged, or set a delete horizon, anywhere in the compacted range. */
        state->purged_end = state->compacted_end;
        state->purged_epoch = epoch > 0 ? epoch : 0;
        state->purge_due_ms = time_ms_after(now_ms, log->config.delete_retention_ms);
    }
    return state->compacted_end > log->log_end && state->compacted_end != COMPACTED_END_DISCARDED
               ? log_uncompact_from(log, 0)
               : STATUS_OK;
}

enum status log_discard_compacted(struct partition_log *log, int64_t offset)
{
    struct compaction_state state = log->compacted.state;

    if (partition_log_compacted_end(log) <= offset) {
        return STATUS_OK;
    }
    state.compacted_end = COMPACTED_END_DISCARDED;
    state.begun_end = log->compacted.state.begun_end = 0;
    const enum status status = log_store_compaction(log, &state);

    return status == STATUS_NO_SPACE ? STATUS_OK : status; /* the restart may be what frees the disk */
}

void log_note_compacted(struct partition_log *log, const struct compaction_state *state, bool joined)
{
    log->compacted.state = *state;
    log->compacted.joined = joined;
}

int64_t partition_log_compacted_end(const struct partition_log *log)
{
    return int64_max(log->compacted.state.compacted_end, log->compacted.state.begun_end);
}

enum status partition_log_inherit_compaction(struct partition_log *log, int64_t compacted_end)
{
    ASSERT(log->env == NULL && compacted_end > partition_log_compacted_end(log));
    log->compacted.state.begun_end = compacted_end;
    log->files.cache = file_cache_create(log->files.disk, 1);
    enum status status = log_make(log);

    log_destroy_cache(log);
    status = status == STATUS_OK ? compaction_file_write(&log->files, &log->compacted.state) : status;
    return log_failure_passes(status) ? STATUS_OK : status;
}

void log_note_empty_batches(struct partition_log *log, int64_t end)
{
    log->compacted.empty_batches_end = end > log->compacted.empty_batches_end ? end : log->compacted.empty_batches_end;
}

enum status log_end_join(struct partition_log *log)
{
    const enum status status = log->compacted.joined ? join_file_end(&log->files, NULL, 0) : STATUS_OK;

    log->compacted.joined = status != STATUS_OK;
    return status;
}

enum status log_uncompact_from(struct partition_log *log, int64_t offset)
{
    struct compaction_state state = log->compacted.state;
    enum status status;

    if (state.compacted_end <= offset) {
        return STATUS_OK;
    }
    state.compacted_end = offset;
    state.held_end = state.held_end < offset ? state.held_end : offset;
    status = log_store_compaction(log, &state);
    if (status != STATUS_NO_SPACE) {
        return status;
    }
    /* A full disk must not prevent a truncation. Without the file, the next start compacts the whole log again. */
    log->compacted.state = state;
    status = log_file_remove(&log->files, COMPACTED_FILE_NAME);
    return status == STATUS_OK ? disk_sync_directory(log->files.disk, log->files.directory) : status;
}

/* After an unclean election, a later epoch can begin below the recorded offset. Nothing was purged from that epoch, and
 * followers that are in sync with it must not be told otherwise. */
int64_t partition_log_purged_end(const struct partition_log *log)
{
    const struct compaction_state *state = &log->compacted.state;
    struct epoch_start end;

    if (state->purged_end > 0 && epoch_cache_latest(&log->epochs) > state->purged_epoch &&
        epoch_cache_end(&log->epochs, state->purged_epoch, log->log_end, &end) &&
        end.offset < state->purged_end) {
        return end.offset;
    }
    return state->purged_end;
}

int32_t partition_log_recopy_epoch(const struct partition_log *log)
{
    return log->compacted.state.recopy_epoch;
}

enum status partition_log_inherit_purge(struct partition_log *log, int64_t purged_end, int32_t leader_epoch,
                                        int32_t recopy_epoch)
{
    struct compaction_state state = log->compacted.state;
    enum status status;

    state.purged_end = purged_end;
    state.purged_epoch = leader_epoch;
    state.recopy_epoch = recopy_epoch;
    status = log_store_compaction(log, &state);
    return log_failure_passes(status) ? STATUS_OK : status;
}

bool partition_log_is_blank(const struct partition_log *log)
{
    return log->log_start == log->log_end && producer_state_first_open(&log->producers) == OFFSET_NONE;
}
