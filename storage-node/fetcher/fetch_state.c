/* One partition that follows its leader. */
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "wire/fetch.h"

#define FOLLOW_PAUSE_MIN_MS 10
/* One in this many consecutive rejections is logged; with the default backoff the first after about ten seconds. */
#define FOLLOW_REJECTIONS_PER_WARNING 16
/* A log that is to be cut may have a sync under way. */
#define FOLLOW_CUT_RETRY_NS (2 * NS_PER_MS)

static void follow_go_on(struct follow *follow);

/* --- pauses --- */

static void follow_cut_now(struct follow *follow);

static void follow_time_is_up(void *context)
{
    struct follow *follow = context;

    if (follow->state == FOLLOW_CUTTING) {
        follow_cut_now(follow);
    } else {
        follow_go_on(follow);
    }
}

/* Each is twice as long as the one before, until something went well. */
static void follow_pause(struct follow *follow)
{
    const uint32_t longest = follow->feeds->options.backoff_ms;

    follow->pause_ms = follow->pause_ms > 0 ? follow->pause_ms * 2 : FOLLOW_PAUSE_MIN_MS;
    follow->pause_ms = follow->pause_ms < longest ? follow->pause_ms : longest;
    follow->state = FOLLOW_PAUSED;
    env_timer_start(follow->feeds->options.env, &follow->timer, follow->pause_ms * NS_PER_MS);
}

static void follow_complain(const struct follow *follow, const char *why)
{
    trace_warn("fetch_from_leader_failed", T_TEXT("topic", follow->partition->topic->name),
               T_INT("partition", follow->partition->index), T_INT("leader", follow->partition->role.leader_id),
               T_TEXT("why", why));
}

/* --- throttles (KIP-73) --- */

/* Who is in sync is never held back. */
static bool follow_is_throttled(const struct follow *follow)
{
    const struct leader_feeds *feeds = follow->feeds;
    const struct partition_role *role = &follow->partition->role;

    if (!throttle_is_set(feeds->options.throttle) || feeds->image == NULL) {
        return false;
    }
    for (int16_t i = 0; i < role->isr_count; i++) {
        if (role->isr[i] == feeds->options.node_id) {
            return false;
        }
    }
    return throttle_names(image_config(feeds->image, CONFIG_TOPIC, string_of(follow->partition->topic->name),
                                       STRING("follower.replication.throttled.replicas")),
                          follow->partition->index, feeds->options.node_id);
}

/* Waits until what the node has fetched is paid for. */
static bool follow_wait_for_throttle(struct follow *follow)
{
    struct env *env = follow->feeds->options.env;
    const uint64_t wait_ns =
        follow_is_throttled(follow) ? throttle_wait(follow->feeds->options.throttle, env_now_ns(env)) : 0;

    if (wait_ns > 0) {
        follow->state = FOLLOW_PAUSED;
        env_timer_start(env, &follow->timer, wait_ns);
    }
    return wait_ns > 0;
}

/* --- cutting --- */

static void follow_cut_now(struct follow *follow)
{
    struct partition *partition = follow->partition;

    if (partition->state == PARTITION_ONLINE &&
        !replica_set_cut(follow->feeds->options.replicas, partition, &follow->cut)) {
        env_timer_start(follow->feeds->options.env, &follow->timer, FOLLOW_CUT_RETRY_NS);
        return;
    }
    follow_go_on(follow);
}

/* The log ends at `offset` from now on, or begins there anew. */
static void follow_cut(struct follow *follow, int64_t offset, bool restart)
{
    const struct partition *partition = follow->partition;

    if (offset < partition->high_watermark) {
        trace_warn("committed_records_cut", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("from", offset),
                   T_INT("high_watermark", partition->high_watermark),
                   T_TEXT("why", "the leader does not have these records: it deleted them, or a leader election was "
                                 "unclean"));
    } else {
        trace_info("log_cut", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("from", offset), T_INT("end", partition_log_end_offset(partition->log)));
    }
    follow->inner_start = 0;
    follow->cut = (struct replica_cut){.offset = offset, .restart = restart};
    follow->state = FOLLOW_CUTTING;
    follow_cut_now(follow);
}

/* KIP-595: the leader's log has `epoch` up to `end_offset`, and ours another one behind that. */
static void follow_diverged(struct follow *follow, int32_t epoch, int64_t end_offset)
{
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
    if (cut >= partition_log_end_offset(log)) {
        follow_complain(follow, "the leader reported a diverging log without a valid offset to truncate to");
        follow_pause(follow);
        return;
    }
    follow_cut(follow, cut, false);
}

/* --- records --- */

static void follow_kept(struct append_wait *wait, enum status status)
{
    struct follow *follow = CONTAINER_OF(wait, struct follow, wait);

    feeds_keep(follow->feeds, follow->keeping_in, -(int64_t)follow->keeping);
    follow->keeping = 0;
    if (status == STATUS_OK && !follow->trouble) {
        follow->pause_ms = 0;
        follow->state = FOLLOW_IDLE;
        follow_go_on(follow);
        return;
    }
    follow->trouble = false;
    if (follow->partition->state == PARTITION_ONLINE && !follow->feeds->stopping) {
        follow_pause(follow);
    } else {
        follow->state = FOLLOW_IDLE;
    }
}

/* Stores one batch as it is. `*epoch` is the leader epoch of the previous batch of the response, and is updated.
 *
 * When the leader served the fetch, its log had no epoch above `epoch_max` and its epochs ascended. A batch that
 * breaks either rule was read after the leader resigned, truncated its log and refilled it (KAFKA-18723). Appended
 * after batches of the old log, it would hide the divergence from the next leader, which compares only the last
 * epoch. */
static enum status follow_store(struct follow *follow, struct bytes batch, int32_t epoch_max, int32_t *epoch)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct batch_header header;
    const enum batch_error error = batch_validate(batch, &limits, &header);

    if (error != BATCH_ERROR_NONE) {
        follow_complain(follow, batch_error_text(error));
        return STATUS_CORRUPT;
    }
    if (header.partition_leader_epoch > epoch_max || header.partition_leader_epoch < *epoch) {
        follow_complain(follow, "a fetched batch has a leader epoch outside the range that is valid for this fetch");
        return STATUS_INVALID;
    }
    *epoch = header.partition_leader_epoch;
    return partition_append_copy(follow->partition, batch, NULL);
}

/* The leader's log begins within a batch, whose first records were deleted: so must ours, which is empty. */
static bool follow_begins_earlier(const struct follow *follow, struct bytes records, int64_t *offset)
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

/* Goes on when all of the log is kept; `size`: bytes of it that came from the leader now. */
static void follow_keep(struct follow *follow, size_t size)
{
    follow->state = FOLLOW_KEEPING;
    follow->keeping = size;
    follow->keeping_in = follow->feed->directory;
    feeds_keep(follow->feeds, follow->keeping_in, (int64_t)size);
    follow->wait = (struct append_wait){.kept = true, .done = follow_kept};
    list_init(&follow->wait.link);
    partition_await(follow->partition, partition_log_end_offset(follow->partition->log), &follow->wait);
    /* Schedules the sync also for batches that no append of this loop wrote, such as one that a truncation added. */
    replica_set_mark_dirty(follow->partition->set, follow->partition, false);
}

/* `first_epoch` is above the epoch of the fetch if the leader has confirmed that its log has such batches. */
static void follow_take(struct follow *follow, struct bytes records, int32_t first_epoch)
{
    const int32_t epoch_max = first_epoch > follow->fetch_epoch ? first_epoch : follow->fetch_epoch;
    struct partition *partition = follow->partition;
    const int64_t end = partition_log_end_offset(partition->log);
    enum status status = STATUS_OK;
    struct bytes batch;
    const size_t size = records.size;
    int32_t epoch = INT32_MIN;
    int64_t offset;

    if (follow_begins_earlier(follow, records, &offset)) {
        follow_cut(follow, offset, true);
        follow->inner_start = follow->leader_start;
        return;
    }
    while (status == STATUS_OK && (status = batch_next(&records, &batch)) == STATUS_OK) {
        status = follow_store(follow, batch, epoch_max, &epoch);
    }
    if (partition_log_end_offset(partition->log) == end) {
        follow_complain(follow, status_text(status));
        follow_pause(follow);
        return;
    }
    /* The last of several batches may have been cut off, and comes again. */
    follow->trouble = status != STATUS_END && status != STATUS_TRUNCATED;
    follow_keep(follow, size);
}

/* --- answers --- */

/* Handles the response to a probe for the leader's log start offset; its records are ignored. */
static void follow_judge_head(struct follow *follow)
{
    struct partition_log *log = follow->partition->log;

    if (follow->leader_start >= 0 && follow->leader_start < partition_log_start_offset(log)) {
        follow_cut(follow, follow->leader_start, true);
        return;
    }
    partition_log_trust_head(log);
    follow_go_on(follow);
}

static void follow_failed(struct follow *follow, int16_t error, int64_t leader_start)
{
    switch (error) {
    case ERROR_OFFSET_OUT_OF_RANGE:
        if (leader_start >= 0 && partition_log_head_is_doubtful(follow->partition->log)) {
            /* The fetch offset was a probe, not the end of this log, which may hold committed records. */
            follow->leader_start = leader_start;
            follow_judge_head(follow);
            return;
        }
        if (leader_start >= 0) {
            follow_cut(follow, leader_start, true);
            return;
        }
        break;
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_FENCED_LEADER_EPOCH:
    case ERROR_UNKNOWN_LEADER_EPOCH:
    case ERROR_UNKNOWN_TOPIC_ID:
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
        /* One of both nodes does not have the newest metadata yet. If that lasts, one is cut off from the controllers,
         * or the leader advertises the address of another node. */
        if (++follow->rejections % FOLLOW_REJECTIONS_PER_WARNING == 0) {
            break;
        }
        follow_pause(follow);
        return;
    default:
        break;
    }
    follow_complain(follow, kafka_error_name(error));
    follow_pause(follow);
}

/* Records that were deleted at the leader go here too, once they are committed. */
static void follow_move_start(struct follow *follow)
{
    struct partition *partition = follow->partition;

    if (follow->leader_start <= partition_log_start_offset(partition->log) ||
        follow->leader_start > partition->high_watermark) {
        return;
    }
    if (partition_log_delete_before(partition->log, follow->leader_start, partition->high_watermark) != STATUS_OK) {
        follow_complain(follow, "old segments cannot be deleted");
    }
    replica_set_activate(partition->set, partition); /* maintenance removes the files */
}

/* Restarts the log at the leader's start, because the leader has purged tombstones or markers beyond our end. */
static void follow_recopy(struct follow *follow, int64_t purged_end)
{
    follow->inner_start = 0;
    follow->cut = (struct replica_cut){.offset = follow->leader_start,
                                       .restart = true,
                                       .purged_end = purged_end,
                                       .purged_epoch = follow->partition->role.leader_epoch};
    follow->state = FOLLOW_CUTTING;
    follow->pause_ms = follow->pause_ms > 0 ? follow->feeds->options.backoff_ms : FOLLOW_PAUSE_MIN_MS;
    /* Delayed, so that a full disk, on which the restart has to be repeated, does not cause a busy loop. */
    env_timer_start(follow->feeds->options.env, &follow->timer, follow->pause_ms * NS_PER_MS);
}

void follow_answered(struct follow *follow, const struct fetch_response_responses_partitions *answer)
{
    struct partition *partition = follow->partition;

    if (follow->state != FOLLOW_NAMED) {
        return;
    }
    if (partition->state != PARTITION_ONLINE) {
        follow_go_on(follow);
        return;
    }
    if (answer->error_code != ERROR_NONE) {
        follow_failed(follow, answer->error_code, answer->log_start_offset);
        return;
    }
    follow->rejections = 0;
    if (answer->diverging_epoch.end_offset >= 0) {
        follow_diverged(follow, answer->diverging_epoch.epoch, answer->diverging_epoch.end_offset);
        return;
    }
    follow->leader_start = answer->log_start_offset;
    if (partition_log_head_is_doubtful(partition->log)) {
        follow_judge_head(follow);
        return;
    }
    partition->replicated_end = answer->replicated_end;
    if (follow->leader_start >= 0 && partition_must_recopy(partition, answer->purged_end, &follow->baseline)) {
        follow_recopy(follow, answer->purged_end);
        return;
    }
    if (answer->records.size > 0) {
        if (follow_is_throttled(follow)) {
            throttle_take(follow->feeds->options.throttle, answer->records.size,
                          env_now_ns(follow->feeds->options.env));
        }
        follow_take(follow, bytes_of(answer->records.data, answer->records.size), answer->first_batch_epoch);
    }
    /* Without records that was news of the high watermark alone, and the leader still owes an answer; unless it has
     * deleted records: then it waits to hear that we have. */
    if (partition->state == PARTITION_ONLINE) {
        partition_follow(partition, answer->high_watermark);
        if (follow->state == FOLLOW_NAMED) {
            follow_move_start(follow);
            if (answer->log_start_offset > follow->said_start) {
                feed_add_due(follow);
            }
        }
    }
}

int64_t follow_offset(struct follow *follow)
{
    struct partition *partition = follow->partition;
    struct partition_log *log = partition->log;
    const int64_t kept = partition_kept_end(partition);

    partition_log_drop_empty_epoch(log); /* of the time when this node led */
    if (partition_log_head_is_doubtful(log)) {
        /* A probe for the leader's log start offset. Any higher fetch offset would acknowledge the records that may be
         * missing here, and let the leader commit them. */
        return 0;
    }
    if (partition_log_start_offset(log) == partition_log_end_offset(log)) {
        /* The fetch offset may exceed the log end offset only within the first batch. Otherwise the replica could join
         * the ISR with an end below the high watermark, and as the leader assign offsets a second time. */
        return kept > follow->inner_start ? kept : follow->inner_start;
    }
    follow_move_start(follow);
    return kept;
}

/* --- roles --- */

static void follow_loaded(struct load_watch *watch)
{
    follow_go_on(CONTAINER_OF(watch, struct follow, load));
}

/* Does what comes next: nothing of an answer is left. */
static void follow_go_on(struct follow *follow)
{
    struct partition *partition = follow->partition;

    follow->state = FOLLOW_IDLE;
    if (follow->feeds->stopping || follow->feed == NULL) {
        return;
    }
    if (partition->state == PARTITION_LOADING) {
        follow->state = FOLLOW_LOADING;
        follow->load = (struct load_watch){.loaded = follow_loaded};
        list_init(&follow->load.link);
        partition_watch_load(partition, &follow->load);
    } else if (partition->state == PARTITION_ONLINE &&
               partition_kept_end(partition) < partition_log_end_offset(partition->log)) {
        /* Of the time when this node led. The leader judges only what is kept, and would have us commit the rest. */
        follow_keep(follow, 0);
    } else if (partition->state == PARTITION_ONLINE && !follow_wait_for_throttle(follow)) {
        feed_add_due(follow);
    }
}

void follow_lost(struct follow *follow)
{
    if (follow->state == FOLLOW_NAMED) {
        follow_go_on(follow);
    }
}

void follow_look(struct follow *follow)
{
    struct partition *partition = follow->partition;
    const struct partition_role *role = &partition->role;
    const int32_t leader = role->leader || role->replica_count <= 1 ? -1 : role->leader_id;
    const bool moved = (follow->feed != NULL ? follow->feed->node_id : -1) != leader;

    if (!moved && follow->leader_epoch == role->leader_epoch) {
        return;
    }
    follow->leader_epoch = role->leader_epoch;
    follow->pause_ms = 0;
    follow->rejections = 0;
    if (moved) {
        feed_leave(follow);
        follow->leader_start = -1;
        follow->inner_start = 0;
        if (leader >= 0) {
            feed_join(follow->feeds, leader, follow);
        }
    }
    env_timer_stop(follow->feeds->options.env, &follow->timer);
    if (follow->state == FOLLOW_PAUSED || follow->state == FOLLOW_CUTTING ||
        (moved && follow->state != FOLLOW_KEEPING && follow->state != FOLLOW_LOADING)) {
        follow_go_on(follow);
    }
}

static void follow_news(struct partition_reader *reader)
{
    struct follow *follow = CONTAINER_OF(reader, struct follow, reader);

    if (follow->partition->state == PARTITION_CLOSING) {
        follow_free(follow);
    } else if (follow->partition->state == PARTITION_OFFLINE) {
        /* Its leader has to know that it does not follow any more. */
        feed_leave(follow);
        follow->state = FOLLOW_IDLE;
    } else if (follow->state == FOLLOW_NAMED && follow->feed != NULL && follow->partition->log != NULL &&
               partition_log_start_offset(follow->partition->log) > follow->said_start) {
        /* Retention has run here. The leader must not send consumers here for what is gone. */
        feed_add_due(follow);
    }
}

struct follow *follow_create(struct leader_feeds *feeds, struct partition *partition)
{
    struct follow *follow = memory_alloc_zero(1, sizeof(*follow));

    follow->feeds = feeds;
    follow->partition = partition;
    follow->leader_epoch = -1;
    follow->leader_start = -1;
    follow->reader.news = follow_news;
    list_init(&follow->reader.link);
    list_append(&partition->readers, &follow->reader.link);
    list_init(&follow->wait.link);
    list_init(&follow->load.link);
    env_timer_init(&follow->timer, follow_time_is_up, follow);
    list_init(&follow->link);
    list_append(&feeds->idle, &follow->link);
    return follow;
}

void follow_free(struct follow *follow)
{
    feed_leave(follow);
    feeds_keep(follow->feeds, follow->keeping_in, -(int64_t)follow->keeping);
    env_timer_stop(follow->feeds->options.env, &follow->timer);
    list_remove(&follow->link);
    list_remove(&follow->wait.link);
    list_remove(&follow->load.link);
    list_remove(&follow->reader.link);
    memory_free(follow);
}

struct follow *follow_find(const struct partition *partition)
{
    LIST_EACH(link, &partition->readers)
    {
        struct partition_reader *reader = LIST_ENTRY(link, struct partition_reader, link);

        if (reader->news == follow_news) {
            return CONTAINER_OF(reader, struct follow, reader);
        }
    }
    return NULL;
}
