/* Applies discard_rules.h to a partition, and reports the records that its log has set aside. */
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/tier/backup_state.h"
#include "common/trace/trace.h"
#include "storage-node/replica/set/replica_set.h"

/* What a recovery has set aside while the node's roles were not current yet. */
struct recovered_tail {
    struct list link; /* in the set's `recovered_tails` */
    struct topic_partition partition;
    char *path;
};

static bool another_is_electable(const struct partition *partition)
{
    const struct partition_role *role = &partition->role;

    for (int16_t i = 0; i < role->replica_count; i++) {
        if (role->replicas[i] != partition->host->node_id && role_is_electable(role, role->replicas[i])) {
            return true;
        }
    }
    return false;
}

/* After a crash the high watermark is that of an old checkpoint. A cleanly elected leader has all committed records, so
 * that matters only for records from before an unclean election. A mirror's epochs are those of its source. */
static int64_t possibly_committed_end(const struct partition *partition)
{
    int64_t end = -1;
    int32_t epoch;

    if (partition->role.unclean_epoch > 0 && !partition->role.mirror.active) {
        partition_log_epoch_end(partition->log, partition->role.unclean_epoch - 1, &epoch, &end);
    }
    /* A log that waits to be reopened after a failed write may still know the epochs of records that it has dropped. */
    return int64_max(int64_min(end, partition_log_end_offset(partition->log)), partition->high_watermark);
}

enum discard_action replica_discard_action(const struct partition *partition, const struct replica_cut *cut)
{
    const enum replica_standing standing =
        role_is_electable(&partition->role, partition->host->node_id) ? STANDING_ELECTABLE : STANDING_OUTSIDE;
    const bool needs_backup =
        cut->reason != DISCARD_NOTHING && partition->role.leader &&
        (partition_has_doomed_tail(partition) || (cut->restart && partition_hides_records(partition)));

    ASSERT(partition->state == PARTITION_ONLINE);
    return discard_decide(&(struct discard_request){
        .needs_backup = needs_backup || cut->drops_head,
        .tail = needs_backup && !cut->drops_head ? replica_backup_cover(partition).tail : TAIL_WITHOUT_BACKUP,
        .reason = cut->reason,
        .offset = cut->offset,
        .standing = partition->role.lost ? STANDING_LOST : standing,
        .start = partition_log_start_offset(partition->log),
        .end = partition_log_end_offset(partition->log),
        .committed_end = possibly_committed_end(partition),
        .meets_damage = !cut->restart && partition_log_truncation_meets_damage(partition->log, cut->offset)});
}

/* Until the node is registered, it may lead only in old metadata. */
bool replica_may_expire(const struct partition *partition)
{
    return partition->role.replica_count <= 1 || (partition->role.leader && !partition->set->unregistered);
}

struct backup_cover replica_backup_cover(const struct partition *partition)
{
    const struct replica_set_options *options = &partition->set->options;

    return options->backup_cover != NULL ? options->backup_cover(options->context, partition)
                                         : (struct backup_cover){0};
}

/* Whether a retention that keeps records for too short a time to be backed up accounts for a mirror's start at
 * `offset`. The size of the rest is an estimate, because the source has other segments, and the mirror may lag. */
static bool retention_explains(const struct partition *partition, int64_t offset, const struct backup_cover *cover)
{
    const struct log_config *config = &partition->topic->log;
    const int64_t end = partition_log_end_offset(partition->log);
    const double share = (double)(end - offset) / (double)(end - partition_log_start_offset(partition->log));

    return config->delete_old && !cover->watched &&
           ((config->retention_ms >= 0 && config->retention_ms <= cover->interval_ms) ||
            (config->retention_bytes >= 0 &&
             2 * share * (double)partition_log_size(partition->log) >= (double)config->retention_bytes));
}

/* Kafka Streams trims a repartition topic in place of a retention. What a backup has already needs no other. */
static bool is_ordinary_expiry(const struct partition *partition, int64_t offset, enum removal_cause cause,
                               const struct backup_cover *cover)
{
    return (!removal_is_manual(cause) && string_ends_with(string_of(partition->topic->name), STRING("-repartition"))) ||
           (cause == REMOVAL_SOURCE_TRIM && (offset <= cover->end || retention_explains(partition, offset, cover)));
}

enum status replica_remove_before(struct partition *partition, int64_t offset, enum removal_cause cause,
                                  int64_t time_ms)
{
    const struct backup_cover cover = replica_backup_cover(partition);

    cause = cover.enabled && is_ordinary_expiry(partition, offset, cause, &cover) ? REMOVAL_EXPIRY : cause;
    if (!cover.enabled || (cause == REMOVAL_EXPIRY && !partition_hides_records(partition))) {
        return partition_delete_before(partition, offset);
    }
    partition_hide_before(partition, offset, cause, time_ms);
    return STATUS_OK;
}

/* Followers delete what their leader does. The controllers see from its next report what it has given up. */
bool replica_review_hidden(struct partition *partition)
{
    if (!partition->role.leader || partition->set->unregistered ||
        (!partition->role.holds_removed && !partition_hides_records(partition) &&
         !partition_start_is_uncommitted(partition))) {
        return partition->role.leader && partition->role.holds_removed;
    }
    const struct backup_cover cover = replica_backup_cover(partition);
    const bool gives_up = partition_time_shortage(partition, cover.needs_room) >= BACKUP_ROOM_WAIT_MS * NS_PER_MS;
    const int64_t start = partition_start_offset(partition);

    if (partition_hides_records(partition) && (gives_up || !cover.enabled) &&
        partition_may_delete_before(partition, start)) {
        if (gives_up) {
            trace_warn("removed_without_backup", T_TEXT("topic", partition->topic->name),
                       T_INT("partition", partition->index),
                       T_INT("offset", partition_log_start_offset(partition->log)));
        }
        (void)!partition_delete_before(partition, start);
    }
    return cover.enabled;
}

void replica_set_report_aside(struct replica_set *set, const char *path, const char *why)
{
    trace_warn("records_set_aside", T_TEXT("path", path), T_TEXT("why", why));
    if (set->options.set_aside != NULL) {
        set->options.set_aside(set->options.context);
    }
}

void replica_set_add_recovered_tail(const struct partition *partition, char *path)
{
    struct replica_set *set = partition->set;
    struct recovered_tail *tail = memory_alloc(sizeof(*tail));

    tail->partition = (struct topic_partition){partition->topic->id, partition->index};
    tail->path = path;
    list_append(&set->recovered_tails, &tail->link);
    if (!set->unregistered) {
        replica_set_review_recovered_tails(set);
    }
}

/* This runs before any follower can have joined the recovered log, so another electable replica has all that was
 * committed before the crash. The tail is then redundant, or the remains of an ordinary torn write. */
void replica_set_review_recovered_tails(struct replica_set *set)
{
    while (!list_empty(&set->recovered_tails)) {
        struct recovered_tail *tail = LIST_ENTRY(list_take_first(&set->recovered_tails), struct recovered_tail, link);
        const struct partition *partition = replica_set_find(set, tail->partition.topic_id, tail->partition.index);

        if (partition != NULL && !set->stopping && another_is_electable(partition)) {
            replica_set_remove_directory(set, tail->path);
        } else {
            replica_set_report_aside(set, tail->path, "they follow a batch that was torn by the crash, or is damaged");
        }
        memory_free(tail->path);
        memory_free(tail);
    }
}
