/* The log start offset that clients see, and the deletion of the records below it; see partition.h. */
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "storage-node/replica/partition.h"
#include "storage-node/replica/remote_log.h"

/* The offset below which the metadata says that this log's records are removed: by DeleteRecords, or by the retention
 * of a tiered topic. */
static int64_t partition_recorded_start(const struct partition *partition)
{
    const struct remote_log *remote = partition_remote(partition);
    const struct log_start start = partition->role.log_start;
    const int64_t expired = remote != NULL && !remote->stale ? remote->pointer.start_offset : 0;
    int64_t deleted = 0;
    int32_t epoch;

    if (start.offset > partition_log_start_offset(partition->log)) {
        partition_log_epoch_end(partition->log, start.leader_epoch, &epoch, &deleted);
        deleted = int64_min(start.offset, deleted);
    }
    return int64_max(deleted, expired);
}

/* The log start offset that the controllers have committed in the present leader epoch; 0: none. */
static int64_t partition_committed_start(const struct partition *partition)
{
    const struct log_start committed = partition->role.log_start;

    return committed.leader_epoch == partition->role.leader_epoch ? committed.offset : 0;
}

/* A follower's log may differ from its leader's above the high watermark, and is left alone there. */
int64_t partition_apply_log_start(struct partition *partition)
{
    const int64_t local_start = partition_log_start_offset(partition->log);
    struct partition_hidden *hidden = &partition->hidden;
    const bool same_epoch = hidden->leader_epoch == partition->role.leader_epoch;

    hidden->shortage_ns = partition->role.leader ? hidden->shortage_ns : 0;
    hidden->end = same_epoch ? int64_min(hidden->end, partition_log_written_end(partition->log)) : 0;
    /* A mirror's log has its source's epochs, which may be later than that of the recorded start. */
    const int64_t recorded =
        int64_max(partition_recorded_start(partition), int64_min(hidden->end, partition_committed_start(partition)));
    const int64_t end = partition->role.leader ? partition_log_written_end(partition->log) : partition->high_watermark;
    const int64_t start = int64_min(recorded, end);
    const int64_t deletable = partition->role.holds_removed ? int64_min(start, partition->role.held_start) : start;

    if (start <= local_start) {
        return 0;
    }
    if (deletable > local_start) {
        hidden->shortage_ns = 0;
        /* The start moves even if the files cannot be deleted now, unless the log is offline. */
        (void)!partition_log_delete_before(partition->log, deletable, deletable);
    }
    partition->host->activate(partition); /* maintenance removes the files, or asks for their backup */
    return start;
}

int64_t partition_start_offset(const struct partition *partition)
{
    const int64_t local_start = partition_log_start_offset(partition->log);
    const int64_t hidden_end = partition->role.holds_removed || partition->hidden.end > local_start
                                   ? int64_max(partition->hidden.end, partition_recorded_start(partition))
                                   : 0;
    const int64_t start = int64_min(hidden_end, partition->high_watermark);

    /* A topic can become tiered while it has hidden records. */
    if (start > local_start) {
        return start;
    }
    return remote_log_start_offset(partition->role.remote, partition->role.log_start, local_start);
}

bool partition_may_delete_before(const struct partition *partition, int64_t offset)
{
    return !partition_is_tiered(partition) || offset <= partition_committed_start(partition);
}

enum status partition_delete_before(struct partition *partition, int64_t offset)
{
    ASSERT(partition_may_delete_before(partition, offset));
    const enum status status = partition_log_delete_before(partition->log, offset, partition->high_watermark);

    partition_advance(partition);
    partition->host->activate(partition); /* maintenance removes the files */
    return status;
}

bool partition_start_is_uncommitted(const struct partition *partition)
{
    return partition->hidden.end > partition_committed_start(partition);
}

uint64_t partition_time_shortage(struct partition *partition, bool needs_room)
{
    const uint64_t now_ns = env_now_ns(partition->host->env);
    struct partition_hidden *hidden = &partition->hidden;

    if (!needs_room) {
        hidden->shortage_ns = 0;
        return 0;
    }
    hidden->shortage_ns = hidden->shortage_ns > 0 ? hidden->shortage_ns : now_ns;
    return now_ns - hidden->shortage_ns;
}

int64_t partition_removed_end(const struct partition *partition)
{
    return int64_max(partition_recorded_start(partition), partition_log_start_offset(partition->log));
}

void partition_hasten_backup(struct partition *partition)
{
    partition->hidden.blocks_mirror = partition_hides_records(partition);
}

void partition_hide_before(struct partition *partition, int64_t offset, enum removal_cause cause, int64_t time_ms)
{
    struct partition_hidden *hidden = &partition->hidden;
    const int64_t start = partition_start_offset(partition);
    const bool continues = partition_start_is_uncommitted(partition);

    ASSERT(partition_remote(partition) == NULL && offset > start && offset <= partition->high_watermark);
    if (!partition_hides_records(partition)) {
        hidden->shortage_ns = 0;
        hidden->blocks_mirror = false;
    }
    /* The controllers learn of an uncommitted removal together with this one, so ordinary expiry takes on its cause. */
    if (!continues || cause != REMOVAL_EXPIRY) {
        hidden->cause = cause;
        hidden->time_ms = time_ms;
    }
    hidden->start = continues ? hidden->start : start;
    hidden->end = offset;
    hidden->leader_epoch = partition->role.leader_epoch;
    partition_advance(partition);
    partition->host->activate(partition); /* maintenance has the removal committed and backed up */
}
