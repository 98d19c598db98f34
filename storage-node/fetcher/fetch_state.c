/* The follower's state machine for one partition: chooses the fetch offset, appends the fetched batches, truncates the
 * log where it diverges from the leader's, and backs off after errors. replica_fetcher.h has the diagram. */
#include "common/base/backoff.h"
#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/record_batch.h"
#include "common/metadata/move_marks.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "storage-node/log/aging/log_append_times.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/earlier_producers.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/replica/shared_loss.h"
#include "wire/fetch.h"

#define FETCH_STATE_PAUSE_MIN_MS 10
/* One in this many consecutive rejections is logged; with the default backoff the first after about ten seconds. */
#define FETCH_STATE_REJECTIONS_PER_WARNING 16
/* The retry interval of a truncation, which cannot start while a write or sync of the log is in flight. */
#define FETCH_STATE_TRUNCATE_RETRY_NS (2 * NS_PER_MS)

/* To list a partition before its sync has ended costs a second request and response. That pays if the sync or the
 * transfer takes long. Otherwise waiting is cheaper, and lets the leader gather more records for the next response. */
#define PIPELINE_BYTES_MIN THRESHOLD("fetcher.pipeline_bytes", (size_t)64 << 10, 1, 1000)
#define PIPELINE_SYNC_MIN_NS (2 * NS_PER_MS)
#define SYNC_AVERAGE_WEIGHT 16

/* --- back-off --- */

static void fetch_state_truncate_now(struct fetch_state *follow);

static void fetch_state_on_timer(void *context)
{
    struct fetch_state *follow = context;

    if (follow->state == FETCH_STATE_TRUNCATING) {
        fetch_state_truncate_now(follow);
    } else {
        fetch_state_continue(follow);
    }
}

/* Pauses the partition. The pause doubles, up to replica.fetch.backoff.ms, until a fetch succeeds. */
static void fetch_state_pause(struct fetch_state *follow)
{
    const uint32_t longest = follow->fetchers->options.backoff_ms;

    follow->pause_ms = (uint32_t)backoff_next(follow->pause_ms, FETCH_STATE_PAUSE_MIN_MS, longest);
    follow->state = FETCH_STATE_PAUSED;
    env_timer_start(follow->fetchers->options.env, &follow->timer, follow->pause_ms * NS_PER_MS);
}

static void fetch_state_warn(const struct fetch_state *follow, const char *why)
{
    trace_warn("fetch_from_leader_failed", T_TEXT("topic", follow->partition->topic->name),
               T_INT("partition", follow->partition->index), T_INT("leader", follow->partition->role.leader_id),
               T_TEXT("why", why));
}

static bool fetch_state_is_in_sync(const struct fetch_state *follow)
{
    const struct partition_role *role = &follow->partition->role;

    return ids_have(role->isr, role->isr_count, follow->fetchers->options.node_id);
}

/* Whether no commit waits for this replica. Reaching the high watermark is not enough: the backlog may not be durable
 * yet, and its sync would delay those of the partitions that have already joined the ISR. */
static bool fetch_state_is_behind(const struct fetch_state *follow)
{
    return !follow->joining && !fetch_state_is_in_sync(follow);
}

/* --- throttles (KIP-73) --- */

/* The throttle that applies to the replica, or NULL. A member of the ISR is never throttled. An operator's throttle
 * takes precedence over the balancer's, which covers only the replicas that the balancer's own moves are adding. */
static struct throttle *fetch_state_throttle(const struct fetch_state *follow)
{
    const struct replica_fetchers *fetchers = follow->fetchers;
    const struct partition *partition = follow->partition;
    const int32_t node_id = fetchers->options.node_id;
    const struct topic_image *topic;
    struct partition_image row;

    if (fetchers->image == NULL || fetch_state_is_in_sync(follow)) {
        return NULL;
    }
    if (throttle_is_set(fetchers->options.throttle) &&
        throttle_list_has(image_config(fetchers->image, CONFIG_TOPIC, string_of(partition->topic->name),
                                       STRING("follower.replication.throttled.replicas")),
                          partition->index, node_id)) {
        return fetchers->options.throttle;
    }
    topic = partition->role.adding_count > 0 ? image_topic_by_id(fetchers->image, partition->topic->id) : NULL;
    return topic != NULL && topic_image_partition(topic, partition->index, &row) &&
                   ids_have(row.adding, row.adding_count, node_id) &&
                   move_mark(fetchers->image, partition->topic->id, partition->index).data != NULL
               ? fetchers->options.balance_throttle
               : NULL;
}

/* Pauses a throttled replica until the node's fetches are within the rate again. False: no pause is needed. A replica
 * that has caught up is not paused, because the leader may be holding up commits to let it join the ISR. */
static bool fetch_state_wait_for_throttle(struct fetch_state *follow)
{
    struct env *env = follow->fetchers->options.env;
    const struct throttle *throttle = follow->caught_up ? NULL : fetch_state_throttle(follow);
    const struct rpc_channel *channel = &follow->fetcher->channel;
    /* Bytes are charged when they arrive, so the round trip is part of the pause. */
    const uint64_t arrival_ns =
        env_now_ns(env) + (channel->state == RPC_CHANNEL_OPEN ? rpc_client_round_trip_ns(channel->client) : 0);
    const uint64_t wait_ns = throttle != NULL ? throttle_wait(throttle, arrival_ns) : 0;

    if (wait_ns > 0) {
        follow->state = FETCH_STATE_PAUSED;
        env_timer_start(env, &follow->timer, wait_ns);
    }
    return wait_ns > 0;
}

/* --- truncation --- */

static void fetch_state_truncate_now(struct fetch_state *follow)
{
    struct partition *partition = follow->partition;

    if (partition->state != PARTITION_ONLINE) {
        fetch_state_continue(follow);
        return;
    }
    ASSERT(follow->state == FETCH_STATE_TRUNCATING && !partition->role.leader);
    const enum discard_action action = replica_discard_action(partition, &follow->cut);

    if (action == DISCARD_REPAIR_FIRST) {
        replica_repair_demand(partition);
    }
    if (action == DISCARD_REPAIR_FIRST || action == DISCARD_WAIT) {
        fetch_state_pause(follow);
    } else if (replica_set_cut(follow->fetchers->options.replicas, partition, &follow->cut)) {
        fetch_state_continue(follow);
    } else {
        env_timer_start(follow->fetchers->options.env, &follow->timer, FETCH_STATE_TRUNCATE_RETRY_NS);
    }
}

/* A response does not name its fetch offset, and the leader may still answer a fetch from the log's old end. Those
 * records would begin the emptied log after a gap, as compaction leaves one. A new session drops that response. */
static void fetch_state_set_cut(struct fetch_state *follow, struct replica_cut cut)
{
    follow->inner_start = 0;
    follow->cannot_write = false; /* the leader may have deleted the records that did not fit */
    follow->takeover.active = false;
    follow->cut = cut;
    follow->fetcher->must_restart |= cut.restart && follow->sent_offset > cut.offset;
}

/* Discards records that the leader does not have. Truncates the log to `offset`, or with `restart` deletes all records
 * and starts an empty log there. */
static void fetch_state_truncate(struct fetch_state *follow, enum discard_reason reason, int64_t offset, bool restart)
{
    const struct partition *partition = follow->partition;

    /* A high watermark at the log start offset covers no record. */
    if (offset < partition->high_watermark && partition_log_start_offset(partition->log) < partition->high_watermark) {
        trace_warn("committed_records_cut", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("from", offset),
                   T_INT("high_watermark", partition->high_watermark),
                   T_TEXT("why", "the leader does not have these records: its election was unclean, or a mirror was "
                                 "reversed"));
    } else {
        trace_info("log_cut", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("from", offset), T_INT("end", partition_log_end_offset(partition->log)));
    }
    fetch_state_set_cut(follow, (struct replica_cut){.reason = reason, .offset = offset, .restart = restart});
    follow->state = FETCH_STATE_TRUNCATING;
    fetch_state_truncate_now(follow);
}

/* Discards records in order to fetch them again. The cut is delayed, so that it causes no busy loop when the
 * controllers refuse it or a full disk makes it fail. */
static void fetch_state_refetch(struct fetch_state *follow, struct replica_cut cut)
{
    fetch_state_set_cut(follow, cut);
    fetch_state_pause(follow);
    follow->state = FETCH_STATE_TRUNCATING;
}

static void fetch_state_refetch_compacted(struct fetch_state *follow)
{
    const int64_t start = partition_log_start_offset(follow->partition->log);

    fetch_state_refetch(follow, (struct replica_cut){.reason = DISCARD_COMPACTED, .offset = start, .restart = true});
}

/* Why the leader lacks this log's records from `offset` on. */
static enum discard_reason fetch_state_reason(const struct partition *partition, int64_t offset, int64_t leader_start)
{
    if (offset >= partition_log_end_offset(partition->log)) {
        return DISCARD_DELETED;
    }
    return partition_tail_is_discarded(partition, offset) || partition_may_be_recopied(partition) ||
                   partition_tail_may_be_discarded(partition, offset, leader_start)
               ? DISCARD_REVERSED
               : DISCARD_DIVERGED;
}

static void fetch_state_restart(struct fetch_state *follow, int64_t leader_start)
{
    fetch_state_truncate(follow, fetch_state_reason(follow->partition, leader_start, leader_start), leader_start, true);
}

/* A response does not name its fetch offset. After a request has crossed a response, the leader may reject a position
 * that this replica has passed since, with records that it has acknowledged. So a session that has brought records
 * discards none from `offset` on. True: a new session asks again. */
static bool fetch_state_doubts_rejection(struct fetch_state *follow, int64_t offset)
{
    if (follow->appended_in != follow->fetcher->generation ||
        offset >= partition_log_end_offset(follow->partition->log)) {
        return false;
    }
    follow->fetcher->must_restart = true;
    fetcher_add_due(follow);
    return true;
}

/* Deletes the records below `offset`, which the leader has deleted, once the high watermark has reached it. */
static void fetch_state_delete_before(struct fetch_state *follow, int64_t offset)
{
    struct partition *partition = follow->partition;

    if (offset <= partition_log_start_offset(partition->log) || offset > partition->high_watermark) {
        return;
    }
    if (partition_log_delete_before(partition->log, offset, partition->high_watermark) != STATUS_OK) {
        fetch_state_warn(follow, "old segments cannot be deleted");
    }
    replica_set_activate(partition); /* maintenance removes the files */
}

/* Handles a diverging epoch (KIP-595): `epoch` ends at `end_offset` in the leader's log. The two logs can agree only up
 * to the smaller of their end offsets for that epoch, so this one is truncated there. */
static void fetch_state_diverged(struct fetch_state *follow, const struct fetch_response_responses_partitions *result)
{
    const int32_t epoch = result->diverging_epoch.epoch;
    const int64_t end_offset = result->diverging_epoch.end_offset;
    const int64_t leader_start = result->log_start_offset;
    const struct partition_log *log = follow->partition->log;
    int64_t cut = partition_log_end_offset(log);
    int32_t own_epoch;
    int64_t own_end;

    partition_log_epoch_end(log, epoch, &own_epoch, &own_end);
    if (own_end >= 0 && own_end < cut) {
        cut = own_end;
    }
    if (end_offset < cut) {
        cut = end_offset;
    }
    if (fetch_state_doubts_rejection(follow, cut)) {
        return;
    }
    if (takeover_keeps_tail(follow, result, cut, own_epoch == epoch)) {
        follow->leader_start = leader_start;
        fetch_state_pause(follow);
        return;
    }
    /* The leader does not know where an epoch ended below its local start, so the logs may differ below `cut` too.
     * Those offsets are still valid in a tiered partition. */
    if (partition_may_be_tiered(follow->partition) && cut <= leader_start) {
        fetch_state_restart(follow, leader_start);
        return;
    }
    if (cut >= partition_log_end_offset(log)) {
        fetch_state_warn(follow, "the leader reported a diverging log without a valid offset to truncate to");
        fetch_state_pause(follow);
        return;
    }
    /* The tail that a reversal discards may have replaced earlier records here, which the leader still has. */
    if (partition_tail_is_discarded(follow->partition, cut) && partition_log_compacted_end(log) > cut) {
        fetch_state_refetch_compacted(follow);
    } else {
        /* The truncation may wait for disk space, which only the leader's start offset frees. One record stays, so that
         * the next fetch has an epoch to compare. */
        fetch_state_delete_before(follow,
                                  int64_min(int64_min(leader_start, cut - 1), follow->partition->high_watermark));
        fetch_state_truncate(follow, fetch_state_reason(follow->partition, cut, leader_start), cut, false);
    }
}

/* --- records --- */

static bool fetch_state_has_unsynced_tail(const struct fetch_state *follow)
{
    const struct partition *partition = follow->partition;

    return partition->state == PARTITION_ONLINE &&
           partition_kept_end(partition) < partition_log_end_offset(partition->log);
}

static void fetch_state_await_durable(struct fetch_state *follow)
{
    struct partition *partition = follow->partition;
    const int64_t durable_end = partition_kept_end(partition);
    const int64_t end = partition_log_end_offset(partition->log);

    if (follow->awaited == 0) {
        follow->awaited = follow->unpersisted;
        follow->awaited_end = end;
        follow->awaited_ns = env_now_ns(follow->fetchers->options.env);
    }
    if (list_empty(&follow->durable.link)) {
        follow->durable.offset = durable_end < end ? durable_end + 1 : end;
        partition_wait(partition, &follow->durable);
    }
}

/* Takes `size` bytes, which include the awaited ones, off the log directory's backlog. */
static void fetch_state_release(struct fetch_state *follow, size_t size)
{
    struct replica_fetcher *fetcher = follow->fetcher;
    const uint64_t waited_ns = env_now_ns(follow->fetchers->options.env) - follow->awaited_ns;
    /* Capped, so that one stall does not make the disk count as slow. */
    const uint64_t took_ns = waited_ns < 2 * PIPELINE_SYNC_MIN_NS ? waited_ns : 2 * PIPELINE_SYNC_MIN_NS;

    ASSERT(size <= follow->unpersisted);
    fetchers_add_unpersisted(follow->fetchers, follow->unpersisted_in, -(int64_t)size);
    follow->unpersisted -= size;
    follow->awaited = 0;
    if (fetcher != NULL) {
        fetcher->sync_ns = (fetcher->sync_ns * (SYNC_AVERAGE_WEIGHT - 1) + took_ns) / SYNC_AVERAGE_WEIGHT;
        fetcher->last_sync_ns = waited_ns;
    }
}

static void fetch_state_on_durable(struct partition_wait *wait, enum status status)
{
    struct fetch_state *follow = CONTAINER_OF(wait, struct fetch_state, durable);

    if (follow->state == FETCH_STATE_REQUESTED && follow->fetcher != NULL) {
        fetcher_add_report(follow);
    }
    if (status != STATUS_OK || !fetch_state_has_unsynced_tail(follow)) {
        fetch_state_release(follow, follow->unpersisted);
        return;
    }
    if (partition_kept_end(follow->partition) >= follow->awaited_end) {
        fetch_state_release(follow, follow->awaited);
    }
    fetch_state_await_durable(follow);
}

static bool lacks_resources(enum status status)
{
    return status == STATUS_NO_SPACE || status == STATUS_NO_DESCRIPTORS;
}

static void fetch_state_persisted(struct partition_wait *wait, enum status status)
{
    struct fetch_state *follow = CONTAINER_OF(wait, struct fetch_state, wait);

    follow->cannot_write = lacks_resources(status);
    if (status == STATUS_OK && !follow->rejected_batch) {
        follow->pause_ms = 0;
        follow->state = FETCH_STATE_IDLE;
        fetch_state_continue(follow);
        return;
    }
    follow->rejected_batch = false;
    if (follow->partition->state == PARTITION_ONLINE && !follow->fetchers->stopping) {
        fetch_state_pause(follow);
    } else {
        follow->state = FETCH_STATE_IDLE;
    }
}

/* Stores one batch as it is. `*epoch` is the leader epoch of the previous batch of the response, and is updated.
 *
 * When the leader served the fetch, its log had no epoch above `epoch_max` and its epochs ascended. A batch that
 * breaks either rule was read after the leader resigned, truncated its log and refilled it (KAFKA-18723). Appended
 * after batches of the old log, it would hide the divergence from the next leader, which compares only the last
 * epoch. */
static enum status fetch_state_store(struct fetch_state *follow, struct bytes batch, int32_t epoch_max, int32_t *epoch)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct batch_header header;
    const enum batch_error error = batch_validate(batch, &limits, &header);

    if (error != BATCH_ERROR_NONE) {
        fetch_state_warn(follow, batch_error_text(error));
        return STATUS_CORRUPT;
    }
    if (header.partition_leader_epoch > epoch_max || header.partition_leader_epoch < *epoch) {
        fetch_state_warn(follow,
                         "a fetched batch has a leader epoch outside the range that is valid for this fetch");
        return STATUS_INVALID;
    }
    *epoch = header.partition_leader_epoch;
    return partition_append_copy(follow->partition, batch);
}

/* No checksum covers the base offset, so a batch after a gap counts only if the next one, which `rest` begins with,
 * confirms its offsets. The leader makes that check for the first batch of a response. */
static bool fetch_state_gap_is_unconfirmed(const struct fetch_state *follow, struct bytes batch, struct bytes rest)
{
    struct batch_header header;
    struct batch_header next;

    return batch_header_read(batch, &header) == STATUS_OK &&
           header.base_offset > partition_log_end_offset(follow->partition->log) &&
           (batch_header_read(rest, &next) != STATUS_OK || next.base_offset <= header.base_offset ||
            next.base_offset - header.base_offset <= header.last_offset_delta);
}

/* Whether this log is empty and starts inside the first fetched batch, which happens when the leader's log start offset
 * lies within a batch. Batches are stored whole, so the log must restart at the batch's base offset, *offset. */
static bool fetch_state_begins_earlier(const struct fetch_state *follow, struct bytes records, int64_t *offset)
{
    const struct partition_log *log = follow->partition->log;
    const int64_t end = partition_log_end_offset(log);
    struct batch_header header;

    if (partition_log_start_offset(log) != end || batch_header_read(records, &header) != STATUS_OK ||
        header.base_offset < 0 || header.base_offset >= end || batch_last_offset(&header) < end) {
        return false;
    }
    *offset = header.base_offset;
    return true;
}

/* Whether the next fetch is to overlap the sync of the `size` bytes just fetched. A move between log directories needs
 * a moment without a sync, and one partition must not fill the backlog that stops its directory's fetchers. */
static bool fetch_state_overlaps(const struct fetch_state *follow, size_t size)
{
    return size > 0 && !follow->partition->held &&
           follow->unpersisted < (size_t)follow->fetchers->options.partition_bytes_max &&
           (size >= PIPELINE_BYTES_MIN || follow->fetcher->sync_ns >= PIPELINE_SYNC_MIN_NS);
}

/* Continues once the whole log is written, and durable unless the next fetch is to overlap the sync. `size` is the
 * number of bytes that were just fetched. */
static void fetch_state_persist(struct fetch_state *follow, size_t size)
{
    const bool pipelined = fetch_state_overlaps(follow, size);

    follow->state = FETCH_STATE_PERSISTING;
    if (follow->unpersisted == 0) {
        follow->unpersisted_in = follow->fetcher->directory;
    }
    follow->unpersisted += size;
    fetchers_add_unpersisted(follow->fetchers, follow->unpersisted_in, (int64_t)size);
    fetch_state_await_durable(follow);
    follow->wait = (struct partition_wait){.event = pipelined ? WAIT_WRITTEN : WAIT_DURABLE,
                                           .offset = partition_log_end_offset(follow->partition->log),
                                           .done = fetch_state_persisted};
    partition_wait(follow->partition, &follow->wait);
    /* Schedules the sync also for batches that no append of this loop wrote, such as one that a truncation added. */
    replica_set_mark_dirty(follow->partition, false);
}

/* Appends the batches of a response. `first_epoch` exceeds the epoch of the fetch if the leader has confirmed that its
 * log has batches of that later epoch. */
static void fetch_state_append(struct fetch_state *follow, struct bytes records, int32_t first_epoch)
{
    const int32_t epoch_max = first_epoch > follow->fetch_epoch ? first_epoch : follow->fetch_epoch;
    struct partition *partition = follow->partition;
    const int64_t end = partition_log_end_offset(partition->log);
    enum status status = STATUS_OK;
    struct bytes batch;
    const size_t size = records.size;
    int32_t epoch = INT32_MIN;
    int64_t offset;

    ASSERT(!partition->role.leader && follow->repair_offset < 0 && partition->high_watermark <= end);
    if (fetch_state_begins_earlier(follow, records, &offset)) {
        fetch_state_truncate(follow, DISCARD_DELETED, offset, true);
        follow->inner_start = follow->leader_start;
        return;
    }
    while (status == STATUS_OK && (status = batch_next(&records, &batch)) == STATUS_OK) {
        const bool first = partition_log_end_offset(partition->log) == end;

        status = !first && fetch_state_gap_is_unconfirmed(follow, batch, records)
                     ? STATUS_END
                     : fetch_state_store(follow, batch, epoch_max, &epoch);
    }
    if (partition_log_end_offset(partition->log) == end) {
        /* A request that only reports a new log start offset may cross a response, and gets its batches again. */
        const bool duplicate = status == STATUS_OUT_OF_RANGE && follow->pause_ms == 0;

        follow->cannot_write = lacks_resources(status);
        follow->bad_batch = !follow->cannot_write && status != STATUS_BUSY && !duplicate;
        if (!duplicate) {
            fetch_state_warn(follow, status_text(status));
        }
        fetch_state_pause(follow);
        return;
    }
    /* The size limit may leave the last batch incomplete. That is no error: the next fetch returns it again. */
    follow->rejected_batch = status != STATUS_END && status != STATUS_TRUNCATED;
    fetch_state_persist(follow, size);
}

/* --- responses --- */

/* Whether the log may have missed a reversal's cut. It has no epoch that would show the divergence, and would never
 * get the records that the leader has copied below its start. */
static bool fetch_state_is_empty_beyond_cut(const struct fetch_state *follow)
{
    const struct mirror_role *mirror = &follow->partition->role.mirror;
    const int64_t end = partition_log_end_offset(follow->partition->log);

    return end > mirror->cut_offset && end <= mirror->cut_end && follow->leader_start >= 0 &&
           follow->leader_start < end && partition_log_start_offset(follow->partition->log) == end;
}

/* Handles the response to a probe for the leader's log start offset; its records are ignored. */
static void fetch_state_check_head(struct fetch_state *follow)
{
    struct partition_log *log = follow->partition->log;

    if (follow->leader_start >= 0 && follow->leader_start < partition_log_start_offset(log)) {
        fetch_state_refetch(
            follow, (struct replica_cut){.reason = DISCARD_HEAD_LOST, .offset = follow->leader_start, .restart = true});
        return;
    }
    partition_log_trust_head(log);
    fetch_state_continue(follow);
}

static void fetch_state_failed(struct fetch_state *follow, int16_t error, int64_t leader_start)
{
    switch (error) {
    case ERROR_OFFSET_OUT_OF_RANGE:
        if (leader_start >= 0 && partition_log_head_is_doubtful(follow->partition->log)) {
            /* The fetch offset was a probe, not the end of this log, which may hold committed records. */
            follow->leader_start = leader_start;
            fetch_state_check_head(follow);
            return;
        }
        if (leader_start >= 0) {
            if (!fetch_state_doubts_rejection(follow, leader_start)) {
                fetch_state_restart(follow, leader_start);
            }
            return;
        }
        break;
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_FENCED_LEADER_EPOCH:
    case ERROR_UNKNOWN_LEADER_EPOCH:
    case ERROR_UNKNOWN_TOPIC_ID:
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
        /* One of the two nodes has stale metadata. If that persists, one of them cannot reach the controllers, or the
         * leader advertises the address of another node. */
        if (++follow->rejections % FETCH_STATE_REJECTIONS_PER_WARNING == 0) {
            break;
        }
        fetch_state_pause(follow);
        return;
    default:
        break;
    }
    fetch_state_warn(follow, kafka_error_name(error));
    fetch_state_pause(follow);
}

/* Advances the log start offset to the leader's, once this replica's high watermark has reached it. */
static void fetch_state_move_start(struct fetch_state *follow)
{
    fetch_state_delete_before(follow, follow->leader_start);
}

/* Restarts the log at the leader's start, because the leader has purged tombstones or markers beyond our end. */
static void fetch_state_recopy(struct fetch_state *follow, int64_t purged_end, int32_t recopy_epoch)
{
    fetch_state_refetch(follow, (struct replica_cut){.reason = DISCARD_PURGED,
                                                     .offset = follow->leader_start,
                                                     .restart = true,
                                                     .purged_end = purged_end,
                                                     .recopy_epoch = recopy_epoch,
                                                     .purged_epoch = follow->partition->role.leader_epoch});
}

bool fetch_state_wants_producers(const struct fetch_state *follow)
{
    const struct partition_log *log = follow->partition->log;

    return partition_may_be_tiered(follow->partition) &&
           (partition_log_lacks_producers(log) || partition_log_forgot_producers(log)) &&
           !partition_log_head_is_doubtful(log);
}

/* Has a worker store the producers that the leader has sent. If that cannot start or fails, the next fetch asks for
 * them again; the pause keeps a full disk from causing a busy loop. */
static void fetch_state_adopt_producers(struct fetch_state *follow, struct bytes producers)
{
    struct partition *partition = follow->partition;
    const bool empty = partition_log_lacks_producers(partition->log);
    const struct replica_cut cut = {.reason = empty ? DISCARD_DELETED : DISCARD_NOTHING,
                                    .offset = partition_log_end_offset(partition->log),
                                    .restart = empty,
                                    .producers = producers};

    fetch_state_pause(follow);
    if (fetch_state_wants_producers(follow)) {
        (void)replica_set_cut(follow->fetchers->options.replicas, partition, &cut);
    }
}

/* Returns whether compaction, here or at the leader, requires a job on the log before a response's records can be
 * appended. They are then fetched again. Call only if the leader has sent records: before that it may have lost the
 * same marker, which a copy of its log would no longer show. */
static bool fetch_state_defers_records(struct fetch_state *follow, int64_t compacted_end)
{
    if (partition_lost_compacted_marker(follow->partition)) {
        fetch_state_refetch_compacted(follow);
        return true;
    }
    if (!partition_must_inherit_compaction(follow->partition, compacted_end)) {
        return false;
    }
    fetch_state_pause(follow);
    /* If the job cannot start now, the next response leads here again. */
    (void)replica_set_cut(follow->fetchers->options.replicas, follow->partition,
                          &(struct replica_cut){.reason = DISCARD_NOTHING, .compacted_end = compacted_end});
    return true;
}

/* Handles a response for a log whose repair is due, or was when the request was sent: replica_repair.h. */
static void fetch_state_repair(struct fetch_state *follow, const struct fetch_response_responses_partitions *result)
{
    struct partition *partition = follow->partition;

    if (follow->repair_offset >= 0 && result->error_code == ERROR_NONE) {
        /* DeleteRecords waits for this replica too, and may delete the damaged records. */
        partition_log_keep_producers(partition->log, result->tiered);
        follow->leader_start = result->log_start_offset;
        fetch_state_move_start(follow);
        shared_loss_follow_head(partition, follow->leader_start);
    }
    if (follow->repair_offset < 0 || follow->fetch_epoch != follow->leader_epoch ||
        result->error_code != ERROR_NONE || !partition_log_damage(partition->log, NULL) ||
        partition_log_repair_offset(partition->log) < follow->repair_offset ||
        !replica_repair_may_discard(partition, (enum source_verdict)result->source_verdict)) {
        fetch_state_pause(follow);
        return;
    }
    follow->inner_start = 0;
    follow->takeover.active = false; /* the records that it was to save are discarded too */
    follow->cut =
        (struct replica_cut){.reason = DISCARD_DAMAGED, .offset = partition_log_repair_offset(partition->log)};
    follow->state = FETCH_STATE_TRUNCATING;
    fetch_state_truncate_now(follow);
}

static void fetch_state_take_records(struct fetch_state *follow,
                                     const struct fetch_response_responses_partitions *result)
{
    struct partition *partition = follow->partition;
    const int64_t end = partition_log_end_offset(partition->log);
    struct throttle *throttle = fetch_state_throttle(follow);

    if (throttle != NULL) {
        throttle_take(throttle, result->records.size, env_now_ns(follow->fetchers->options.env));
    }
    follow->fetched = result->records.size;
    follow->appended_in = follow->fetcher->generation;
    partition_log_inherit_append_time(partition->log, result->appended_ms);
    fetch_state_append(follow, bytes_of(result->records.data, result->records.size), result->first_batch_epoch);
    follow->backfilling =
        partition->state == PARTITION_ONLINE &&
        partition_log_note_copied(partition->log, end, result->records.size, result->high_watermark);
}

void fetch_state_on_response(struct fetch_state *follow, const struct fetch_response_responses_partitions *result)
{
    struct partition *partition = follow->partition;

    if (follow->state != FETCH_STATE_REQUESTED) {
        return;
    }
    if (partition->state != PARTITION_ONLINE) {
        fetch_state_continue(follow);
        return;
    }
    if (follow->repair_offset >= 0 || replica_repair_is_due(partition)) {
        fetch_state_repair(follow, result);
        return;
    }
    if (result->error_code != ERROR_NONE) {
        fetch_state_failed(follow, result->error_code, result->log_start_offset);
        return;
    }
    follow->rejections = 0;
    if (result->diverging_epoch.end_offset >= 0) {
        fetch_state_diverged(follow, result);
        return;
    }
    follow->leader_start = result->log_start_offset;
    partition_log_keep_producers(partition->log, result->tiered);
    if (result->producers.size > 0) {
        fetch_state_adopt_producers(follow, result->producers);
        return;
    }
    if (partition_log_head_is_doubtful(partition->log) || fetch_state_is_empty_beyond_cut(follow)) {
        fetch_state_check_head(follow);
        return;
    }
    partition_follow_replicated_end(partition, result->replicated_end);
    if (follow->leader_start >= 0 &&
        partition_must_recopy(partition, result->purged_end, result->recopy_epoch, &follow->baseline)) {
        fetch_state_recopy(follow, result->purged_end, result->recopy_epoch);
        return;
    }
    if (result->records.size > 0) {
        if (fetch_state_defers_records(follow, result->compacted_end)) {
            return;
        }
        fetch_state_take_records(follow, result);
    }
    /* A response without records only updates the high watermark, and the partition's fetch stays pending at the
     * leader. If the leader's log start offset has advanced, the partition is requested again anyway: DeleteRecords
     * waits at the leader until the followers report their new log start offsets. */
    if (partition->state == PARTITION_ONLINE) {
        follow->joining = result->joining;
        follow->caught_up = !follow->cannot_write &&
                            (result->joining || partition_log_end_offset(partition->log) >= result->high_watermark);
        partition_log_set_behind(partition->log, fetch_state_is_behind(follow));
        if (follow->caught_up && !fetch_state_is_in_sync(follow)) {
            partition_log_expect_light_writes(partition->log);
        }
        partition_follow(partition, result->high_watermark);
        if (follow->state == FETCH_STATE_REQUESTED) {
            fetch_state_move_start(follow);
            if (result->log_start_offset > follow->sent_start) {
                fetcher_add_due(follow);
            }
        }
    }
}

bool fetch_state_may_list(const struct fetch_state *follow)
{
    const struct partition *partition = follow->partition;

    return !fetch_state_has_unsynced_tail(follow) ||
           (!list_empty(&follow->durable.link) &&
            partition_log_written_end(partition->log) == partition_log_end_offset(partition->log));
}

int64_t fetch_state_offset(struct fetch_state *follow)
{
    struct partition *partition = follow->partition;
    struct partition_log *log = partition->log;
    const int64_t end = partition_log_end_offset(log);

    partition_log_drop_empty_epoch(log); /* one in which this node led but appended nothing */
    follow->repair_offset = replica_repair_is_due(partition) ? partition_log_repair_offset(log) : -1;
    if (partition_log_head_is_doubtful(log) || follow->repair_offset >= 0) {
        /* A probe for the leader's log start offset or verdict. Any higher fetch offset would acknowledge the records
         * that may be missing here, and let the leader commit them. */
        return 0;
    }
    if (partition_log_start_offset(log) == end) {
        /* The fetch offset may exceed the log end offset only within the first batch. Otherwise the replica could join
         * the ISR with an end below the high watermark, and as the leader assign offsets a second time. */
        return end > follow->inner_start ? end : follow->inner_start;
    }
    fetch_state_move_start(follow);
    return end;
}

/* --- role changes --- */

static void fetch_state_loaded(struct partition_wait *watch, enum status status)
{
    (void)status;
    fetch_state_continue(CONTAINER_OF(watch, struct fetch_state, load));
}

void fetch_state_continue(struct fetch_state *follow)
{
    struct partition *partition = follow->partition;

    follow->state = FETCH_STATE_IDLE;
    list_remove(&follow->held_link);
    if (follow->fetchers->stopping || follow->fetcher == NULL) {
        return;
    }
    if (partition->state == PARTITION_LOADING) {
        ASSERT(list_empty(&follow->load.link));
        follow->state = FETCH_STATE_LOADING;
        follow->load = (struct partition_wait){.event = WAIT_LOADED, .done = fetch_state_loaded};
        partition_wait(partition, &follow->load);
    } else if (!fetch_state_may_list(follow)) {
        /* The tail is from this node's time as the leader, from a weaker durability class or from a lost connection. A
         * fetch at the durable end would have the leader check for divergence only up to there, and its high watermark
         * would then commit the unchecked tail here. Make the whole log durable before fetching. */
        fetch_state_persist(follow, 0);
    } else if (partition->state == PARTITION_ONLINE && !fetch_state_wait_for_throttle(follow) &&
               !(follow->fetched >= PIPELINE_BYTES_MIN && fetchers_hold(follow, fetch_state_is_behind(follow)))) {
        fetcher_add_due(follow);
    }
}

void fetch_state_on_disconnect(struct fetch_state *follow)
{
    if (follow->state == FETCH_STATE_REQUESTED) {
        fetch_state_continue(follow);
    }
}

void fetch_state_update(struct fetch_state *follow)
{
    struct partition *partition = follow->partition;
    const struct partition_role *role = &partition->role;
    const int32_t leader = role->leader || role->replica_count <= 1 ? -1 : role->leader_id;
    const bool moved = (follow->fetcher != NULL ? follow->fetcher->node_id : -1) != leader;

    if (!moved && follow->leader_epoch == role->leader_epoch) {
        return;
    }
    follow->leader_epoch = role->leader_epoch;
    follow->pause_ms = 0;
    follow->rejections = 0;
    follow->cannot_write = follow->caught_up = follow->joining = false;
    follow->backfilling = !fetch_state_is_in_sync(follow); /* until a response shows how far behind it is */
    if (partition->log != NULL) {
        partition_log_set_behind(partition->log, false);
    }
    if (moved) {
        fetcher_leave(follow);
        follow->leader_start = -1;
        follow->appended_in = -1;
        follow->inner_start = 0;
        if (leader >= 0) {
            fetcher_join(follow->fetchers, leader, follow);
        }
    }
    env_timer_stop(follow->fetchers->options.env, &follow->timer);
    if (follow->state == FETCH_STATE_PAUSED || follow->state == FETCH_STATE_TRUNCATING ||
        (moved && follow->state != FETCH_STATE_PERSISTING && follow->state != FETCH_STATE_LOADING)) {
        fetch_state_continue(follow);
    }
}

static void fetch_state_on_change(struct partition_wait *reader, enum status status)
{
    struct fetch_state *follow = CONTAINER_OF(reader, struct fetch_state, reader);

    (void)status;
    if (follow->partition->state == PARTITION_CLOSING) {
        fetch_state_free(follow);
    } else if (follow->partition->state == PARTITION_OFFLINE) {
        /* Leave the fetch session, so that the leader learns that this replica has stopped following. */
        fetcher_leave(follow);
        follow->state = FETCH_STATE_IDLE;
    } else if (follow->state == FETCH_STATE_REQUESTED && follow->fetcher != NULL && follow->partition->log != NULL &&
               (partition_log_start_offset(follow->partition->log) > follow->sent_start ||
                (follow->repair_offset < 0 && replica_repair_is_due(follow->partition)))) {
        /* The log start offset has advanced. Report it, so that the leader does not redirect consumers to
         * this replica for deleted records. Or a repair is due, and must not wait for new records. */
        fetcher_add_due(follow);
    }
}

struct fetch_state *fetch_state_create(struct replica_fetchers *fetchers, struct partition *partition)
{
    struct fetch_state *follow = memory_alloc_zero(1, sizeof(*follow));

    follow->fetchers = fetchers;
    follow->partition = partition;
    follow->leader_epoch = -1;
    follow->repair_offset = -1;
    follow->leader_start = -1;
    follow->reader = (struct partition_wait){.event = WAIT_CHANGES, .done = fetch_state_on_change};
    partition_wait(partition, &follow->reader);
    list_init(&follow->wait.link);
    follow->durable = (struct partition_wait){.event = WAIT_DURABLE, .done = fetch_state_on_durable};
    list_init(&follow->durable.link);
    list_init(&follow->report_link);
    list_init(&follow->held_link);
    list_init(&follow->load.link);
    env_timer_init(&follow->timer, fetch_state_on_timer, follow);
    list_append(&fetchers->idle, &follow->link);
    return follow;
}

void fetch_state_free(struct fetch_state *follow)
{
    fetcher_leave(follow);
    fetchers_add_unpersisted(follow->fetchers, follow->unpersisted_in, -(int64_t)follow->unpersisted);
    env_timer_stop(follow->fetchers->options.env, &follow->timer);
    list_remove(&follow->link);
    list_remove(&follow->wait.link);
    list_remove(&follow->durable.link);
    list_remove(&follow->load.link);
    list_remove(&follow->reader.link);
    memory_free(follow);
}

struct fetch_state *fetch_state_find(const struct partition *partition)
{
    LIST_EACH(link, partition_waiters(partition, WAIT_CHANGES))
    {
        struct partition_wait *reader = LIST_ENTRY(link, struct partition_wait, link);

        if (reader->done == fetch_state_on_change) {
            return CONTAINER_OF(reader, struct fetch_state, reader);
        }
    }
    return NULL;
}
