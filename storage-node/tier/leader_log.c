/* What a leader's work needs of the local log, and local retention. */
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/batch/control_record.h"
#include "common/batch/record_batch.h"
#include "common/env/agreed_time.h"
#include "common/env/disk.h"
#include "common/tier/backup_state.h"
#include "common/trace/trace.h"
#include "storage-node/log/aging/log_append_times.h"
#include "storage-node/log/segment/txn_index.h"
#include "storage-node/tier/tier_private.h"

/* A backlog of small objects is uploaded with one manifest for so many objects, or bytes. */
#define GATHER_OBJECTS_MAX THRESHOLD("tier.objects_at_once", UINT64_C(64), 1, 4)
#define GATHER_BYTES_MAX (UINT64_C(128) << 20)

static void leader_cold_loaded(void *context)
{
    struct tier_leader *leader = context;

    leader->cold_wait = false;
    if (leader->partition == NULL) {
        tier_leader_retire(leader);
    } else {
        tier_leader_visit(leader);
    }
}

/* Passes the status of a look-up on. */
static enum status leader_await_disk(struct tier_leader *leader, enum status status)
{
    if (status == STATUS_COLD) {
        leader->cold_wait = true;
        partition_read_wait(leader->tier->env, &leader->cold, leader_cold_loaded, leader);
    } else {
        cold_reads_clear(&leader->cold);
    }
    return status;
}

/* --- what is pending --- */

int64_t tier_leader_pending_from(const struct tier_leader *leader)
{
    const struct remote_log *remote = partition_remote(leader->partition);
    const int64_t start = partition_log_start_offset(leader->partition->log);

    return remote != NULL && remote->pointer.end_offset > start ? remote->pointer.end_offset : start;
}

static bool leader_lags(const struct tier_leader *leader)
{
    const struct topic_config *config = &leader->partition->topic->config;

    return config->remote_copy_lag_ms != 0 && config->remote_copy_lag_bytes != 0;
}

/* The log cannot tell the position of an offset without a look-up, so that is made once for each remote end. */
static void leader_measure(struct tier_leader *leader, int64_t from)
{
    struct partition *partition = leader->partition;
    const bool inherited = from < leader->inherited_end;
    struct batch_header header = {.max_timestamp = TIMESTAMP_NONE};
    /* Any read but a lent one keeps its segment from being recycled. */
    const struct partition_read read = {.kind = inherited ? READ_BATCHES : READ_LENT,
                                        .offset = from,
                                        .end = partition_log_written_end(partition->log),
                                        .header = inherited ? &header : NULL,
                                        .verification = VERIFY_NOTHING};
    struct log_slice slice;
    const enum status status = leader_await_disk(leader, partition_read(partition, &read, &leader->cold, &slice));

    if (status == STATUS_OK) {
        leader->measured_from = from; /* batches that are queued now are not counted */
        leader->measured_bytes = slice.size > 0 ? partition_log_bytes_from(partition->log, &slice) : 0;
        leader->measured_appended = partition->bytes_appended;
        leader->inherited_ms = header.max_timestamp;
    }
    if (slice.size > 0 && !inherited) {
        partition_log_take_back(partition->log, slice.first_offset);
    }
    file_unref(slice.file);
}

/* Uploads gain when a late backlog reaches a new minimum, or when the last inherited record is uploaded. Neither can
 * go on for ever, so uploads that are slower than the producers still become overdue. */
static void leader_watch_backlog(struct tier_leader *leader)
{
    struct tier *tier = leader->tier;
    const int64_t bytes = tier_leader_pending_bytes(leader);
    const bool inherited = tier_leader_pending_from(leader) < leader->inherited_end;
    bool gained = leader->backlog_inherited && !inherited;

    if (tier_leader_pending_age_ms(leader, false) <= (int64_t)(tier->settings.upload_ns / NS_PER_MS)) {
        leader->least_backlog = INT64_MAX;
    } else if (bytes >= 0 && bytes < leader->least_backlog) {
        gained |= leader->least_backlog < INT64_MAX;
        leader->least_backlog = bytes;
    }
    leader->backlog_inherited = inherited;
    tier->gained_ns = gained ? env_now_ns(tier->env) : tier->gained_ns;
}

void tier_leader_observe(struct tier_leader *leader)
{
    struct partition *partition = leader->partition;
    const struct topic_config *config = &partition->topic->config;
    const int64_t from = tier_leader_pending_from(leader);
    const int64_t stable = partition_stable_end(partition);
    const int64_t final_request = tier_backup_request_of(leader->tier->shard->image, partition->topic->id).offset;
    const int64_t request = int64_max(tier_backup_state_of(leader->tier->shard->image).request_offset, final_request);
    int64_t end = stable;

    if (leader->inherited_end < 0) {
        leader->inherited_end = partition_log_end_offset(partition->log);
    }
    if ((final_request > leader->backup_request || shard_awaits_deletion(leader->tier->shard, partition)) &&
        partition_end_is_known(partition)) {
        leader->final_end = partition->high_watermark;
    }
    if (config->remote_copy_disable || partition_has_doomed_tail(partition)) {
        end = 0;
    } else if (leader_lags(leader)) {
        const struct retention_limits lag = {.ms = config->remote_copy_lag_ms, .bytes = config->remote_copy_lag_bytes};

        end = partition_log_expired_end(partition->log, lag, env_wall_ms(leader->tier->env), stable);
        end = int64_max(end, leader->final_end);
    }
    end = end > from ? end : from; /* local retention needs the arrival of the uploaded records too */
    leader->eligible_end = end < stable ? end : stable;
    if ((request > leader->backup_request || leader->backup_end > leader->eligible_end) &&
        partition_end_is_known(partition)) {
        leader->backup_request = request;
        leader->backup_end = leader->eligible_end;
        leader->backup_held = leader->eligible_end < partition->high_watermark;
    } else if (leader->backup_end < leader->final_end) {
        /* A deletion also waits for the records that an open transaction has held back. */
        leader->backup_end = leader->eligible_end;
        leader->backup_held = leader->eligible_end < leader->final_end;
    }
    arrivals_note(&leader->arrivals, leader->eligible_end, env_now_ns(leader->tier->env));
    if (leader->measured_from != from && !leader->cold_wait) {
        leader_measure(leader, from);
    }
    leader_watch_backlog(leader);
}

int64_t tier_leader_pending_bytes(const struct tier_leader *leader)
{
    return leader->measured_from == tier_leader_pending_from(leader)
               ? (int64_t)(leader->measured_bytes + leader->partition->bytes_appended - leader->measured_appended)
               : -1;
}

int64_t tier_leader_pending_age_ms(const struct tier_leader *leader, bool inherited)
{
    const int64_t from = tier_leader_pending_from(leader);
    const uint64_t own_ns = arrivals_age_ns(&leader->arrivals, from, env_now_ns(leader->tier->env));
    const int64_t own_ms = (int64_t)(own_ns / NS_PER_MS);
    const int64_t lag_ms = leader->partition->topic->config.remote_copy_lag_ms;
    const int64_t now_ms = env_wall_ms(leader->tier->env);

    if (leader->inherited_end < 0) {
        return -1;
    }
    if (leader->eligible_end <= from) {
        return from >= leader->inherited_end || partition_end_is_known(leader->partition) ? 0 : -1;
    }
    if (!inherited || from >= leader->inherited_end) {
        return own_ms;
    }
    if (leader->measured_from != from || leader->inherited_ms < 0 || leader->inherited_ms > now_ms) {
        return -1;
    }
    const int64_t age_ms = now_ms - leader->inherited_ms - (leader_lags(leader) && lag_ms > 0 ? lag_ms : 0);

    return age_ms > own_ms ? age_ms : own_ms;
}

bool tier_leader_must_flush(const struct tier_leader *leader)
{
    const int64_t age_ms = tier_leader_pending_age_ms(leader, true);

    /* With a lag, whole segments become due, and may leave the disk only when they are uploaded. */
    return leader_lags(leader) || age_ms < 0 || (uint64_t)age_ms >= leader->tier->settings.upload_ns / NS_PER_MS ||
           tier_leader_pending_from(leader) < leader->backup_end;
}

/* --- slices for an upload --- */

void tier_leader_release_slices(struct tier_leader *leader)
{
    const struct partition *partition = leader->partition;
    struct revision *revision = &leader->work->revision;
    const bool lent = !leader->work->abandoned && partition != NULL && partition->state == PARTITION_ONLINE;

    for (uint32_t i = 0; i < revision->slice_count; i++) {
        if (lent) {
            partition_log_take_back(partition->log, revision->slices[i].first_offset);
        }
        file_unref(revision->slices[i].file);
    }
    revision->slice_count = 0;
}

static enum status leader_gather_slices(struct tier_leader *leader)
{
    const uint64_t object_bytes = leader->tier->settings.object_bytes;
    const uint64_t fitting = object_bytes < GATHER_BYTES_MAX ? GATHER_BYTES_MAX / object_bytes : 1;
    const uint64_t limit = (fitting < GATHER_OBJECTS_MAX ? fitting : GATHER_OBJECTS_MAX) * object_bytes;
    struct revision *revision = &leader->work->revision;
    struct partition_read read = {
        .kind = READ_LENT, .offset = tier_leader_pending_from(leader), .end = leader->work->gather_end};
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < revision->slice_count; i++) {
        bytes += revision->slices[i].size;
        read.offset = revision->slices[i].next_offset;
    }
    while (read.offset < read.end && bytes < limit && revision->slice_count < REVISION_SLICES_MAX) {
        struct log_slice slice;

        read.bytes_max = (size_t)(limit - bytes);
        const enum status status =
            leader_await_disk(leader, partition_read(leader->partition, &read, &leader->cold, &slice));

        if (status != STATUS_OK || slice.size == 0) {
            return status;
        }
        if (bytes > 0 && slice.size > read.bytes_max) {
            partition_log_take_back(leader->partition->log, slice.first_offset);
            file_unref(slice.file);
            revision->flush = false;
            return STATUS_OK;
        }
        revision->slices[revision->slice_count++] = slice;
        bytes += slice.size;
        read.offset = slice.next_offset;
    }
    if (read.offset < read.end) {
        revision->flush = false; /* the rest of a backlog joins the next upload */
    } else if (!revision->flush && bytes < object_bytes / 2) {
        /* Most of the pending bytes are in open transactions, or not committed. */
        leader->sparse_end = read.end;
        tier_leader_release_slices(leader);
    }
    return STATUS_OK;
}

static void leader_add_aborted(void *context, const struct txn_index_entry *entry)
{
    const struct object_aborted aborted = {
        .producer_id = entry->producer_id, .first_offset = entry->first_offset, .last_offset = entry->last_offset};

    buffer_append(context, &aborted, sizeof(aborted));
}

static void leader_gather_epochs(const struct partition_log *log, int64_t from, int64_t end, struct buffer *epochs)
{
    while (from < end) {
        const struct manifest_epoch start = {.epoch = partition_log_epoch_of(log, from), .start_offset = from};
        int64_t next;
        int32_t epoch;

        if (start.epoch >= 0) {
            buffer_append(epochs, &start, sizeof(start));
        }
        partition_log_epoch_end(log, start.epoch, &epoch, &next);
        from = next > from ? next : end;
    }
}

enum status tier_leader_gather(struct tier_leader *leader)
{
    struct partition_log *log = leader->partition->log;
    struct tier_work *work = leader->work;
    struct revision *revision = &work->revision;
    enum status status = work->gather_end > 0 ? leader_gather_slices(leader) : STATUS_OK;

    if (status != STATUS_OK || revision->slice_count == 0) {
        return status;
    }
    const int64_t from = tier_leader_pending_from(leader);
    const int64_t end = revision->slices[revision->slice_count - 1].next_offset;

    work->gather_end = 0;
    revision->appended_ms = partition_log_appended_ms(log, end);
    buffer_clear(&revision->aborted);
    status = leader_await_disk(
        leader, partition_log_aborted_spans(log, from, end, &leader->cold, leader_add_aborted, &revision->aborted));
    if (status == STATUS_OK) {
        leader_gather_epochs(log, from, end, &revision->epochs);
    }
    return status;
}

/* --- lost markers --- */

/* A mirror needs the markers. Consumers do not, because the footers list the aborted transactions. */
void tier_leader_restore_markers(struct tier_leader *leader)
{
    struct partition *partition = leader->partition;
    const struct manifest *manifest;

    ASSERT(partition->role.leader && partition_lacks_markers(partition));
    if (partition->held || *partition->host->stopping ||
        tier_manifest(leader->tier->shard, &partition->role.remote->manifest, NULL, &manifest) != STATUS_OK) {
        return;
    }
    const uint32_t count = manifest->open_count;
    struct transaction_marker *markers = memory_alloc_zero(count, sizeof(*markers));

    for (uint32_t i = 0; i < count; i++) {
        markers[i] = (struct transaction_marker){.commit = !manifest->open[i].aborted,
                                                 .producer_id = manifest->open[i].producer_id,
                                                 .producer_epoch = manifest->open[i].producer_epoch,
                                                 .coordinator_epoch = -1};
    }
    if (partition_write_markers(partition, markers, count)) {
        trace_info("transaction_markers_restored", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_UINT("count", count));
    }
    memory_free(markers);
}

/* --- local retention --- */

/* The followers delete what the leader has deleted. A replica that starts at the leader's local start then gets every
 * open transaction whole. */
void tier_leader_retain_local(struct tier_leader *leader)
{
    struct partition *partition = leader->partition;
    const struct tier *tier = leader->tier;
    const struct remote_log *remote = partition_remote(partition);
    const struct retention_limits limits = {.ms = partition->topic->config.local_retention_ms,
                                         .bytes = partition->topic->config.local_retention_bytes};
    struct log_expired expired;

    if (remote == NULL || tier_readable_store(tier->shard) == NULL) {
        return;
    }
    /* A mirror compares its last batch with the source's before it continues. */
    const int64_t last = partition_log_end_offset(partition->log) - (partition->role.mirror.active ? 1 : 0);
    const int64_t stable = partition_stable_end(partition) < last ? partition_stable_end(partition) : last;
    const int64_t bound =
        arrivals_aged_end(&leader->arrivals, remote->pointer.end_offset < stable ? remote->pointer.end_offset : stable,
                          tier->settings.keep_ns, env_now_ns(tier->env));

    ASSERT(partition->role.leader && bound <= remote->pointer.end_offset);
    if (partition_is_dirty(partition)) {
        partition_flush(partition); /* retention leaves a log with a queue alone */
    }
    if (partition->state == PARTITION_ONLINE &&
        partition_log_retain_by(partition->log, limits, env_earliest_ms(tier->env), bound, &expired)) {
        trace_info("segments_expired", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_UINT("segments", expired.segments), T_UINT("bytes", expired.bytes),
                   T_INT("log_start_offset", partition_log_start_offset(partition->log)),
                   T_TEXT("why", expired.old ? "local.retention.ms" : "local.retention.bytes"));
        partition_advance(partition);
        replica_set_activate(partition); /* maintenance removes the files */
    }
}
