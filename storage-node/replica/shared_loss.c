/* See shared_loss.h. */
#include "storage-node/replica/shared_loss.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/trace/trace.h"
#include "storage-node/log/lost_records.h"
#include "storage-node/log/markers.h"
#include "storage-node/replica/remote_log.h"

#define LOSS_ABORTS_PER_WRITE 64

static void loss_report(const struct partition *partition, int64_t from, int64_t to)
{
    trace_warn("lost_records_skipped", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
               T_INT("from", from), T_INT("to", to));
}

int64_t shared_loss_first_offset(const struct followers *followers, int64_t first_present)
{
    for (uint16_t i = 0; followers != NULL && i < followers->count; i++) {
        const struct follower *follower = &followers->list[i];

        if (follower->source == NULL) {
            return 0;
        }
        /* An empty log has nothing to offer. A damaged one may fetch at offset 0 whatever it has. */
        if (follower->unable || follower->fetch_offset != follower->log_start) {
            first_present = int64_min(first_present, follower->log_start);
        }
    }
    return first_present;
}

/* The high watermark is no limit, because after a crash it can stay too low until the followers are intact again. */
static bool loss_move_start(struct partition *partition, int64_t offset)
{
    ASSERT(offset <= partition_log_first_present(partition->log)); /* no record is discarded */
    if (offset <= partition_log_start_offset(partition->log)) {
        return false;
    }
    (void)!partition_log_delete_before(partition->log, offset, offset); /* maintenance deletes what is left */
    const bool moved = partition_log_start_offset(partition->log) == offset;

    partition->host->activate(partition);
    partition_advance(partition);
    return moved;
}

int64_t shared_loss_skip_head(struct partition *partition)
{
    const struct remote_log *remote = partition_remote(partition);
    const int64_t lost =
        int64_max(partition_log_start_offset(partition->log), remote != NULL ? remote->pointer.end_offset : 0);
    const int64_t first = shared_loss_first_offset(partition->followers, partition_log_first_present(partition->log));

    ASSERT(partition->role.leader && (partition->followers != NULL || partition->role.replica_count <= 1));
    if (partition_log_checks_suspect(partition->log) || !loss_move_start(partition, first) || first <= lost) {
        return -1;
    }
    loss_report(partition, lost, first);
    return lost;
}

void shared_loss_follow_head(struct partition *partition, int64_t leader_start)
{
    (void)loss_move_start(partition, int64_min(leader_start, partition_log_first_present(partition->log)));
}

void shared_loss_set_end(struct partition *partition, int64_t end)
{
    partition->lost_end = partition->role.mirror.active ? 0 : end; /* a mirror copies a lost end again */
}

/* A producer's next commit marker would otherwise reveal records whose abort marker is lost. */
static bool loss_abort_open(struct partition *partition)
{
    struct transaction_marker markers[LOSS_ABORTS_PER_WRITE];
    size_t count;

    do {
        count = partition_log_copied_transactions(partition->log, INT64_MAX, markers, ARRAY_COUNT(markers));
    } while (count > 0 && partition_write_markers(partition, markers, count));
    return count == 0;
}

/* A coordinator begins a transaction only when the markers of the previous one are committed. So this log has lost
 * one without a trace, and perhaps records too, as in a backup of a running node or an unclean election. */
bool shared_loss_find_superseded(const struct partition *partition, int64_t producer_id, int32_t epoch,
                                 struct transaction_marker *marker)
{
    if (!partition_log_superseded_transaction(partition->log, producer_id, epoch, marker)) {
        return false;
    }
    marker->timestamp = env_wall_ms(partition->host->env);
    trace_warn("transaction_marker_lost", T_TEXT("topic", partition->topic->name),
               T_INT("partition", partition->index), T_INT("producer_id", producer_id));
    return true;
}

bool shared_loss_abort_superseded(struct partition *partition, struct bytes batch)
{
    struct transaction_marker marker;
    struct batch_header header;

    if (batch_header_read(batch, &header) != STATUS_OK || !header.transactional || header.control ||
        !shared_loss_find_superseded(partition, header.producer_id, header.producer_epoch, &marker)) {
        return true;
    }
    return !partition->held && partition_write_markers(partition, &marker, 1);
}

/* The no-op marker shows every replica that the leader epoch begins before the gap, and not after it. */
static void loss_write_gap(struct partition *partition)
{
    uint8_t marker[TRANSACTION_MARKER_SIZE];
    struct partition_log *log = partition->log;
    const int32_t epoch = partition->role.leader_epoch;
    struct append_result result;

    noop_marker_write(env_wall_ms(partition->host->env), marker);
    if (partition_log_append_own(log, (struct space){marker, sizeof(marker)}, epoch, &result) == APPEND_OK &&
        partition_log_end_offset(log) < partition->lost_end) {
        (void)!partition_log_skip_to(log, partition->lost_end, epoch);
    }
    partition_flush(partition); /* the log borrows the marker until then */
}

void shared_loss_skip_end(struct partition *partition)
{
    const int64_t end = partition_log_end_offset(partition->log);

    shared_loss_set_end(partition, partition->lost_end); /* the topic may have become a mirror */
    if (!shared_loss_is_pending(partition) || partition->held || partition_awaits_tail(partition) ||
        partition_lacks_markers(partition) || !loss_abort_open(partition)) {
        return;
    }
    if (partition_log_end_offset(partition->log) < partition->lost_end) {
        loss_write_gap(partition);
    }
    if (partition->state != PARTITION_ONLINE || partition_log_end_offset(partition->log) < partition->lost_end) {
        return;
    }
    if (end < partition->lost_end) {
        loss_report(partition, end, partition->lost_end);
    }
    /* A worker that writes the batches may still fail. */
    if (partition_log_written_end(partition->log) == partition_log_end_offset(partition->log)) {
        partition->lost_end = 0;
        partition_advance(partition);
    }
}
