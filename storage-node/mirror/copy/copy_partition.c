/* Carries out copy_rules.h on one partition. */
#include "common/base/assert.h"
#include "common/base/backoff.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/features.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/on_behalf.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/log/aging/log_append_times.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/mirror/copy/copier_private.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/tier/tier.h"
#include "wire/fetch.h"

#define COPY_BACKOFF_MIN_NS (20 * NS_PER_MS)
#define COPY_BACKOFF_MAX_NS NS_PER_SECOND
/* A log cannot be cut while a write or sync of it is in flight. */
#define CUT_RETRY_NS (2 * NS_PER_MS)
#define BACKUP_POLL_NS (100 * NS_PER_MS)

static const char UNDER_MIN_ISR[] = "the partition has fewer in-sync replicas than min.insync.replicas";

/* Allocated apart from its copy, which may end first. */
struct last_batch_read {
    struct mirror_copier *copier;
    struct copy *copy; /* NULL: it has ended */
    struct cold_reads cold;
    bool waiting; /* for the disk */
    struct partition_wait download;
};

const char *copy_error_text(int16_t error)
{
    switch (error) {
    case ERROR_TOPIC_AUTHORIZATION_FAILED:
        return "the source denies the link's user Read or Describe on the topic";
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERROR_UNKNOWN_TOPIC_ID:
        return "the source does not know the partition";
    case ERROR_LEADER_NOT_AVAILABLE:
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_FENCED_LEADER_EPOCH:
    case ERROR_UNKNOWN_LEADER_EPOCH:
        return "the partition's leader at the source is not available";
    case ERROR_OFFSET_OUT_OF_RANGE:
        return "the source does not have the next offset";
    case ERROR_NONE:
    case ERROR_CORRUPT_MESSAGE:
        return "the source sends a batch that is not valid";
    default:
        return kafka_error_name(error);
    }
}

const char *copy_status_text(enum status status)
{
    switch (status) {
    case STATUS_UNSUPPORTED:
        return "the source is older than Kafka 2.1";
    case STATUS_TIMEOUT:
        return "the source does not respond";
    case STATUS_REFUSED:
    case STATUS_UNREACHABLE:
        return "the source cannot be reached";
    case STATUS_CLOSED:
    case STATUS_END:
        return "the source has closed the connection";
    case STATUS_LOGIN_REFUSED:
        return "the source refuses the link's credentials";
    default:
        return status_text(status);
    }
}

bool copy_read_log(const struct copy *copy, struct copy_log *log)
{
    const struct partition *partition = copy->partition;
    const struct remote_log *remote = partition_remote(partition);

    if (partition->state != PARTITION_ONLINE) {
        return false;
    }
    *log = (struct copy_log){.start = partition_log_start_offset(partition->log),
                             .end = partition_log_end_offset(partition->log),
                             .high_watermark = partition->high_watermark,
                             .compacted_end = partition_log_compacted_end(partition->log),
                             .remote_end = remote != NULL ? remote->pointer.end_offset : 0,
                             .remote_epoch = remote != NULL ? remote->pointer.last_epoch : -1,
                             .leader_epoch = partition->role.leader_epoch,
                             .last_epoch = partition_log_latest_epoch(partition->log),
                             .recopy_epoch = partition_log_recopy_epoch(partition->log),
                             .blank = partition_log_is_blank(partition->log),
                             .unstable = partition_log_first_unstable(partition->log, partition->high_watermark) >= 0,
                             .doomed_tail = partition_has_doomed_tail(partition),
                             .lost_marker = partition_lost_compacted_marker(partition),
                             .compact = partition->topic->log.compact,
                             .delete_retention_ms = partition->topic->log.delete_retention_ms,
                             .batch_bytes_max = copy->copier->batch_bytes_max};
    log->has_remote = partition_start_offset(partition) < log->start;
    return true;
}

/* --- the metadata --- */

static void copy_check_owner(struct copy *copy)
{
    const struct rpc_server *server = copy->copier->shard->server;
    const struct rpc_need need = {ACL_WRITE, ACL_TOPIC, string_of(copy->partition->topic->name)};
    struct audit_actor owner;

    /* Only the first denial is logged and audited. */
    copy->denied = copy_link_owner(copy->link, &owner) &&
                   !(copy->denied ? rpc_user_is_allowed(server, &owner, &need)
                                  : rpc_user_authorize(server, &owner, API_PRODUCE, &need));
}

/* A role arrives before the image that has it, so the image may not know the mirror or an added partition yet.
 * Without its stored start offset, an added partition would skip the records from before the topic's from_ms. */
static void copy_configure(struct copy *copy)
{
    struct mirror_copier *copier = copy->copier;
    const struct partition *partition = copy->partition;
    const struct string name = string_of(partition->topic->name);
    struct mirror_topic topic;

    copy->image_offset = image_offset(copier->image);
    if (!mirror_topic_find(copier->image, name, &topic) || !uuid_equal(topic.id, partition->topic->id) ||
        !mirror_is_read_only(topic.state) || partition->index >= topic.partition_count) {
        copy->rules.config.state = MIRROR_NONE;
        return;
    }
    struct copy_config config = {.state = topic.state,
                                 .generation = topic.generation,
                                 .source_id = topic.source_id,
                                 .from_ms = topic.from_ms,
                                 .cut_epoch = topic.cut_epoch,
                                 .unmigrated =
                                     image_feature(copier->image, STRING(FEATURE_INTEGRITY)) < INTEGRITY_VERSION_MAX};

    (void)mirror_partition_find(copier->image, name, partition->index, &config.partition);
    /* A snapshot can skip a promotion and a reversal, after which the source is another. */
    if (copy->link == NULL || !string_is(topic.link, copy->link->name) ||
        !uuid_equal(topic.source_id, copy->rules.config.source_id) || topic.cut_epoch != copy->rules.config.cut_epoch) {
        fetcher_remove(copy);
        copy->leader = NULL;
        copy->asked = false;
        copy->link = copier_link(copier, topic.link);
        list_remove(&copy->link_link);
        list_append(&copy->link->copies, &copy->link_link);
        copy_rules_init(&copy->rules);
        copy_rules_interrupt(&copy->rules, copier_time(copier));
    }
    copy_rules_configure(&copy->rules, &config);
    copy_check_owner(copy);
}

/* Why this cluster keeps the partition from copying: NULL if it does not, "" if that will pass in a moment. */
static const char *copy_hold(const struct copy *copy)
{
    const struct partition *partition = copy->partition;

    if (partition->state == PARTITION_OFFLINE) {
        return "the partition's log directory is offline";
    }
    if (partition->state != PARTITION_ONLINE || partition->held || partition->set->unregistered ||
        copy->rules.config.state == MIRROR_NONE || !copy->link->source->read) {
        return "";
    }
    if (!copy->link->source->ready) {
        return "the link's file is missing or not valid on the partition's leader";
    }
    if (copy->denied) {
        return "the link's owner may not write to the topic";
    }
    return partition_lacks_replicas(partition) ? UNDER_MIN_ISR : NULL;
}

/* Followers whose disks are full return to the ISR only after the leader has deleted records. So a partition that lacks
 * replicas still fetches if the source's start has moved, to verify its log. It appends nothing. */
static bool copy_may_fetch(const struct copy *copy, const char *hold)
{
    const struct partition *partition = copy->partition;

    return hold == NULL ||
           (hold == UNDER_MIN_ISR &&
            int64_min(copy->listed_start, partition->high_watermark) > partition_start_offset(partition));
}

/* --- the loop's uncommitted bytes --- */

static void copy_release(struct copy *copy, size_t bytes)
{
    struct mirror_copier *copier = copy->copier;
    const bool full = copier->uncommitted > COPY_UNCOMMITTED_BYTES;

    ASSERT(bytes <= copy->uncommitted && copy->uncommitted <= copier->uncommitted);
    copier->uncommitted -= bytes;
    copy->uncommitted -= bytes;
    copy->marked = 0;
    if (full && copier->uncommitted <= COPY_UNCOMMITTED_BYTES) {
        LIST_EACH(each, &copier->links)
        {
            fetchers_resume(LIST_ENTRY(each, struct copy_link, link));
        }
    }
}

/* A partition that is held does not count, so that it cannot stop the others. */
static void copy_account(struct copy *copy, const struct copy_log *log)
{
    if (log == NULL || copy->held != NULL || log->high_watermark >= log->end) {
        copy_release(copy, copy->uncommitted);
        return;
    }
    if (log->high_watermark >= copy->marked_end) {
        copy_release(copy, copy->marked);
    }
    if (copy->marked == 0) {
        copy->marked = copy->uncommitted;
        copy->marked_end = log->end;
    }
}

/* --- failures --- */

static void copy_pause(struct copy *copy, const char *why)
{
    struct env *env = copy->copier->env;

    fetcher_remove(copy);
    copy->failure = why;
    copy->failing_ns = copy->failing_ns > 0 ? copy->failing_ns : env_now_ns(env);
    copy->backoff_ns = backoff_next(copy->backoff_ns, COPY_BACKOFF_MIN_NS, COPY_BACKOFF_MAX_NS);
    env_timer_start(env, &copy->retry, copy->backoff_ns);
}

void copy_fail(struct copy *copy, const char *why)
{
    copy->leader = NULL;
    copy_pause(copy, why);
}

static void copy_retry(void *context)
{
    copy_review(context);
}

/* --- the plan --- */

static void last_batch_loaded(void *context)
{
    struct last_batch_read *read = context;

    read->copier->jobs--;
    read->waiting = false;
    if (read->copy != NULL) {
        copier_wake(read->copy);
    } else {
        cold_reads_clear(&read->cold);
        memory_free(read);
    }
}

/* Ends the pause, because a crowded cache may not keep the download for that long. */
static void last_batch_downloaded(struct partition_wait *download, enum status status)
{
    struct copy *copy = CONTAINER_OF(download, struct last_batch_read, download)->copy;

    (void)status;
    env_timer_start(copy->copier->env, &copy->retry, 0);
}

static void copy_end_read(struct copy *copy)
{
    if (copy->read != NULL) {
        list_remove(&copy->read->download.link);
    }
    if (copy->read != NULL && copy->read->waiting) {
        copy->read->copy = NULL;
    } else if (copy->read != NULL) {
        cold_reads_clear(&copy->read->cold);
        memory_free(copy->read);
    }
    copy->read = NULL;
}

static void copy_read_last(struct copy *copy, int64_t offset)
{
    struct mirror_copier *copier = copy->copier;
    struct batch_header header = {.base_offset = offset, .max_timestamp = TIMESTAMP_NONE};
    struct partition_read wanted = {
        .offset = offset, .end = offset + 1, .header = &header, .remote = partition_remote(copy->partition) != NULL};
    struct log_slice slice;

    if ((copy->read != NULL && copy->read->waiting) || partition_log_written_end(copy->partition->log) <= offset) {
        return; /* the end of that read or write causes another review */
    }
    if (copy->read == NULL) {
        copy->read = memory_alloc(sizeof(*copy->read));
        *copy->read = (struct last_batch_read){.copier = copier, .copy = copy, .download.done = last_batch_downloaded};
        list_init(&copy->read->download.link);
    }
    wanted.download = &copy->read->download;
    const enum status status = partition_read(copy->partition, &wanted, &copy->read->cold, &slice);

    file_unref(slice.file);
    if (status == STATUS_COLD) {
        copy->read->waiting = true;
        copier->jobs++;
        partition_read_wait(copier->env, &copy->read->cold, last_batch_loaded, copy->read);
        return;
    }
    if (status == STATUS_PENDING) {
        copy_pause(copy, "the last mirrored batch is being downloaded from the store");
        return;
    }
    partition_note_position(copy->partition, wanted.owner, offset + 1);
    copy_end_read(copy);
    if (status == STATUS_OK && batch_last_offset(&header) == offset) {
        copy_rules_last_batch(&copy->rules, &header);
        copier_wake(copy);
    } else {
        copy_pause(copy, "the last mirrored batch cannot be read");
    }
}

/* Deletes the records below `offset`. False: a tiered partition has to commit that first, and is reviewed then. */
static bool copy_delete_before(struct partition *partition, int64_t offset)
{
    if (!partition_may_delete_before(partition, offset)) {
        tier_propose_start(partition, offset);
        return false;
    }
    /* The start moves even if the files cannot be deleted now, unless the log is offline. */
    (void)!replica_remove_before(partition, offset, REMOVAL_SOURCE_TRIM, 0);
    return true;
}

/* `start` is from a plan; -1: the log is not verified. */
static void copy_follow_start(struct copy *copy, int64_t start)
{
    if (start >= 0) {
        copy->listed_start = 0;
    }
    if (start > partition_start_offset(copy->partition) && !copy->partition->topic->log.deletion_paused) {
        (void)copy_delete_before(copy->partition, start);
    }
}

/* The followers notice the cut as they notice any leader with another log. */
static void copy_cut(struct copy *copy, const struct copy_plan *plan, const struct copy_log *log)
{
    struct partition *partition = copy->partition;
    const struct replica_cut cut = {.reason = plan->offset > log->end ? DISCARD_DELETED : DISCARD_REVERSED,
                                    .offset = plan->offset,
                                    .restart = plan->action == COPY_RESTART,
                                    .purged_end = plan->purged_end,
                                    .purged_epoch = log->leader_epoch,
                                    .recopy_epoch = log->leader_epoch,
                                    .drops_head = plan->action == COPY_RESTART && log->start < log->end &&
                                                  log->start < copy->rules.config.partition.start_offset &&
                                                  copy_rules_keeps_head(&copy->rules)};
    const bool overtaken = cut.restart && cut.offset > log->end && log->end > 0;
    /* Including an upload that is in flight. A new leader's high watermark may be below the remote end. */
    const int64_t uploaded_end = log->high_watermark > log->remote_end ? log->high_watermark : log->remote_end;

    if (overtaken && partition_is_tiered(partition) && partition_start_offset(partition) < uploaded_end &&
        !copy_delete_before(partition, uploaded_end)) {
        return;
    }
    if (overtaken && replica_backup_cover(partition).enabled) {
        copy_follow_start(copy, log->high_watermark);
    }
    if (cut.restart) {
        partition_hasten_backup(partition);
    }
    const enum discard_action action = replica_discard_action(partition, &cut);

    if (action == DISCARD_WAIT) {
        env_timer_start(copy->copier->env, &copy->retry, BACKUP_POLL_NS);
        return;
    }
    if (action == DISCARD_REPAIR_FIRST) {
        copy_pause(copy, "the log is damaged, and the reversal waits for an intact replica");
        return;
    }
    if (!replica_set_cut(partition->set, partition, &cut)) {
        env_timer_start(copy->copier->env, &copy->retry, CUT_RETRY_NS);
        return;
    }
    copy_rules_cut(&copy->rules);
    copy_end_read(copy);
    if (cut.purged_end > 0) {
        trace_warn("mirror_copies_again", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("from", cut.offset), T_INT("end", log->end));
    } else if (!cut.restart) {
        trace_warn("mirror_log_cut", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("from", cut.offset), T_INT("end", log->end));
    } else if (!log->blank || overtaken) {
        trace_warn("mirror_overtaken", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_INT("end", log->end), T_INT("source_start", cut.offset));
    }
}

static void copy_carry_out(struct copy *copy, const struct copy_plan *plan, const struct copy_log *log)
{
    if (plan->action == COPY_FETCH && copy->leader != NULL) {
        fetcher_want(copy, (struct copy_position){plan->offset, plan->epoch}, log);
    } else {
        fetcher_remove(copy);
    }
    if (plan->action == COPY_READ_LAST) {
        copy_read_last(copy, plan->offset);
    } else if (plan->action == COPY_TRUNCATE_REMOTE) {
        tier_truncate(copy->partition, plan->offset);
        copy_pause(copy, "the reversal waits until the discarded records are removed from tiered storage");
    } else if (plan->action != COPY_TRUNCATE && plan->action != COPY_RESTART) {
        copy_follow_start(copy, plan->start);
    } else if (copy->held == NULL) {
        copy_cut(copy, plan, log);
    } else if (plan->offset > log->end) {
        /* The source has deleted all of the log. A restart would raise the high watermark, which needs the ISR. */
        copy_follow_start(copy, log->high_watermark);
    }
}

void copy_review(struct copy *copy)
{
    struct mirror_copier *copier = copy->copier;
    const struct copy_time time = copier_time(copier);
    struct mirror_change change;
    struct copy_log log;

    list_remove(&copy->due_link);
    if (copy->image_offset != image_offset(copier->image)) {
        copy_configure(copy);
    }
    const bool online = copy_read_log(copy, &log);

    copy->held_ns = copy->held != NULL ? copy->held_ns : copier_time(copy->copier).now_ns;
    copy->held = copy_hold(copy);
    copy_account(copy, online ? &log : NULL);
    if (!online || copy->rules.config.state == MIRROR_NONE || copy->partition->set->unregistered) {
        fetcher_remove(copy);
        return;
    }
    const struct copy_plan plan = copy_rules_plan(&copy->rules, &log, time);

    if (copy_rules_change(&copy->rules, &log, &change)) {
        copy_changes_schedule(copier);
    }
    if (!copy_rules_stopped(&copy->rules) && copy->link->source->ready) {
        lookups_schedule(copy->link, copy->leader == NULL || copy->rules.source.doubt_ns > 0 ||
                                         copy_rules_wants_offsets(&copy->rules, &log, time));
    }
    if (!copy_may_fetch(copy, copy->held)) {
        fetcher_remove(copy);
    } else if (!env_timer_active(&copy->retry)) {
        copy_carry_out(copy, &plan, &log);
    }
}

/* --- responses --- */

/* The log borrows the batches until they are written, and the response may be freed after this. */
static enum status copy_append(struct copy *copy, struct copy_log *log, struct copy_response *response)
{
    const struct copy_time time = copier_time(copy->copier);
    struct partition *partition = copy->partition;
    const int64_t from = log->end;
    enum status status = STATUS_OK;
    uint64_t records = 0;
    size_t bytes = 0;
    struct space batch;

    ASSERT(copy_hold(copy) == NULL);
    while (status == STATUS_OK && copy_rules_next_batch(&copy->rules, log, time, response, &batch)) {
        status = partition_append_copy(partition, bytes_of(batch.data, batch.size));
        records += (uint64_t)copy->rules.last.header.record_count;
        bytes += batch.size;
    }
    if (bytes == 0) {
        return STATUS_OK;
    }
    partition_flush(partition);
    if (status != STATUS_OK || partition->state != PARTITION_ONLINE ||
        partition_log_end_offset(partition->log) != log->end) {
        return status != STATUS_OK ? status : STATUS_NO_SPACE;
    }
    /* A first copy must not push what consumers are reading out of the page cache. Followers would then have to read it
     * from the disk, so only a sole replica does that. */
    if (partition->role.replica_count <= 1) {
        (void)partition_log_note_copied(partition->log, from, bytes, response->high_watermark);
    }
    byte_rate_add(&copy->records, (uint64_t)(log->end - from), time.now_ns);
    copy->link->counters.records += records;
    copy->link->counters.bytes += bytes;
    copy->uncommitted += bytes;
    copy->copier->uncommitted += bytes;
    return STATUS_OK;
}

/* A write that fails ends the verification, without which the start does not move. So a partition that cannot write
 * follows the source's start first, or a full disk would stay full. Returns whether the response may be appended. */
static bool copy_prepare_append(struct copy *copy, const struct copy_log *log)
{
    if (copy->failing_ns > 0 || copy_hold(copy) != NULL) {
        copy_follow_start(copy, copy_rules_plan(&copy->rules, log, copier_time(copy->copier)).start);
    }
    return copy_hold(copy) == NULL;
}

void copy_take(struct copy *copy, const struct fetch_response_responses_partitions *result, struct copy_time asked,
               bool alone, bool by_name)
{
    /* The records lie in the response's frame, which belongs to the fetcher. */
    struct copy_response response = {.offset = copy->sent.offset,
                                     .epoch = copy->sent.epoch,
                                     .asked = asked,
                                     .alone = alone,
                                     .by_name = by_name,
                                     .error = result->error_code,
                                     .redirected = result->preferred_read_replica >= 0,
                                     .high_watermark = result->high_watermark,
                                     .log_start = result->log_start_offset,
                                     .purged_end = result->purged_end,
                                     .diverging_end = result->diverging_epoch.end_offset,
                                     .records = {(uint8_t *)(uintptr_t)result->records.data, result->records.size}};
    struct copy_log log;

    if (!copy_may_fetch(copy, copy_hold(copy)) || !copy_read_log(copy, &log)) {
        fetcher_remove(copy);
    } else if (!copy_rules_response(&copy->rules, &log, copier_time(copy->copier), &response)) {
        copy_fail(copy, response.redirected ? "the source's replica selector does not let the link read from the leader"
                                            : copy_error_text(response.error));
    } else if (response.error != ERROR_KAFKA_STORAGE_ERROR && copy_prepare_append(copy, &log)) {
        const int64_t end = log.end;

        partition_log_inherit_append_time(copy->partition->log, result->appended_ms);
        const enum status status = copy_append(copy, &log, &response);

        if (status == STATUS_OUT_OF_RANGE) {
            copy_rules_stop(&copy->rules, MIRROR_STOP_BAD_BATCH, end, "its offsets are too high");
        } else if (status != STATUS_OK) {
            copy_pause(copy, "the leader cannot write to its log directory, which may be full");
        } else if (alone && log.end == end && !log.compact && result->high_watermark > copy->sent.offset &&
                   copy->sent.offset >= end) {
            copy_pause(copy, "the source returns no records below its end");
        } else if (log.end > end || result->high_watermark <= end) {
            copy->failing_ns = 0;
            copy->backoff_ns = 0;
        }
    }
    copy_review(copy);
}

/* --- life cycle --- */

static void copy_partition_changed(struct partition_wait *wait, enum status status)
{
    struct copy *copy = CONTAINER_OF(wait, struct copy, changes);

    (void)status;
    if (copy->partition->state == PARTITION_CLOSING) {
        copy_destroy(copy);
    } else {
        copier_wake(copy);
    }
}

struct copy *copy_find(const struct partition *partition)
{
    LIST_EACH(link, partition_waiters(partition, WAIT_CHANGES))
    {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        if (wait->done == copy_partition_changed) {
            return CONTAINER_OF(wait, struct copy, changes);
        }
    }
    return NULL;
}

void copy_create(struct mirror_copier *copier, struct partition *partition)
{
    struct copy *copy = memory_alloc_zero(1, sizeof(*copy));

    copy->copier = copier;
    copy->partition = partition;
    copy->image_offset = INT64_MIN;
    copy->end_before_time = -1;
    copy_rules_init(&copy->rules);
    list_init(&copy->due_link);
    list_init(&copy->link_link);
    list_init(&copy->fetcher_link);
    list_init(&copy->lone_link);
    env_timer_init(&copy->retry, copy_retry, copy);
    copy->changes = (struct partition_wait){.event = WAIT_CHANGES, .done = copy_partition_changed};
    partition_wait(partition, &copy->changes);
    list_append(&copier->copies, &copy->all_link);
    copier_wake(copy);
}

void copy_destroy(struct copy *copy)
{
    fetcher_remove(copy);
    copy_end_read(copy);
    copy_release(copy, copy->uncommitted);
    env_timer_stop(copy->copier->env, &copy->retry);
    list_remove(&copy->changes.link);
    list_remove(&copy->all_link);
    list_remove(&copy->due_link);
    list_remove(&copy->link_link);
    memory_free(copy);
}
