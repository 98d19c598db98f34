/* Reports a partition's backups and removals to the controllers until the metadata shows them; see copy_target.h. */
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/backup/copy_target.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/tier/tier.h"

/* The metadata has a list if it has that list's time, so each one gets a later time than the one before. */
static void target_set_list(struct copy_target *target, const struct copy_list *list, int64_t current_ms)
{
    const int64_t previous_ms = target->list != NULL ? target->list->current_ms : 0;

    target->list = target->list != NULL ? target->list : memory_alloc(sizeof(*target->list));
    *target->list = *list;
    target->list->current_ms = int64_max(current_ms, previous_ms + 1);
}

static void target_report_now(const struct copy_schedule *schedule, struct copy_target *target)
{
    const struct partition *partition =
        replica_set_find(&schedule->backups->shard->replicas, target->key.topic_id, target->key.index);

    if (partition != NULL && partition->state == PARTITION_ONLINE && partition->role.leader) {
        copy_target_report(schedule, target, partition);
    }
}

void copy_target_note_backups(const struct copy_schedule *schedule, struct copy_target *target,
                              const struct copy_list *list)
{
    const struct shard *shard = schedule->backups->shard;
    const int64_t age_ms = (int64_t)((env_now_ns(shard->env) - target->whole_ns) / NS_PER_MS);

    if (!schedule->internal && (!target->erase || tier_copy_list(shard->image, target->key).own_count > 0)) {
        target_set_list(target, list, env_wall_ms(shard->env) - age_ms);
        target->list->policy = target->erase ? 0 : target->extent.policy;
        target->listed = target->extent;
    }
    target_report_now(schedule, target);
}

void copy_target_note_loss(const struct copy_schedule *schedule, struct copy_target *target,
                           const struct copy_list *list)
{
    const struct copy_list known = tier_copy_list(schedule->backups->shard->image, target->key);

    target->found_damage = true;
    if (!schedule->internal) {
        target_set_list(target, list, known.current_ms + 1);
        target->list->policy = known.policy;
        target->listed = (struct copy_extent){0};
    }
    target_report_now(schedule, target);
}

/* Whether the log was cut within the held removals, before this leader has set a log start offset of its own. */
static bool lacks_held_records(const struct shard *shard, const struct copy_target *target,
                               const struct partition *partition)
{
    struct removal held = {0};

    if (!partition->role.holds_removed || partition->role.log_start.leader_epoch >= partition->role.leader_epoch) {
        return false;
    }
    for (size_t i = 0; tier_removal_at(shard->image, target->key, REMOVALS_HELD, i, &held); i++) {
        if (held.end > partition_removed_end(partition)) {
            return true;
        }
    }
    return false;
}

/* Whether compaction is about to follow changed settings, although no backup has the records from before the change. */
static bool compacts_early(const struct copy_schedule *schedule, const struct copy_target *target,
                           const struct partition *partition)
{
    const struct shard *shard = schedule->backups->shard;
    const struct string topic = string_of(partition->topic->name);

    return partition->topic->log.compact && schedule->backups->needs_room(shard, partition) &&
           tier_policy_changed(shard->image, target->key, partition->topic->first_policy, partition->topic->policy) &&
           tier_notice_of(shard->image, NOTICE_GIVEN_UP, topic, partition->index).data == NULL &&
           partition_log_compaction_need(partition->log, env_wall_ms(shard->env), partition->high_watermark) ==
               COMPACTION_NOW;
}

void copy_target_report(const struct copy_schedule *schedule, struct copy_target *target,
                        const struct partition *partition)
{
    const struct shard *shard = schedule->backups->shard;
    const struct copy_list *list = target->list;
    const struct partition_hidden *hidden = partition_hidden(partition);
    struct tier_backup_report report = {.topic_id = target->key.topic_id,
                                        .partition_index = target->key.index,
                                        .leader_epoch = target->leader_epoch,
                                        .request = -1,
                                        .was_cut = lacks_held_records(shard, target, partition),
                                        .compacts_early = compacts_early(schedule, target, partition),
                                        .local_start = partition_log_start_offset(partition->log)};

    target->found_damage = target->found_damage && tier_notice_of(shard->image, NOTICE_DAMAGED,
                                                                  string_of(partition->topic->name),
                                                                  partition->index).data == NULL;
    report.found_damage = target->found_damage;
    report.removed_end = report.was_cut ? partition_removed_end(partition) : 0;
    if (partition_start_is_uncommitted(partition)) {
        report.log_start = hidden->end;
        report.removed_from = hidden->start;
        report.cause = (int8_t)hidden->cause;
        report.time_ms = hidden->time_ms;
    }
    if (list != NULL && tier_reported_copy_ms(shard->image, target->key) != list->current_ms) {
        report.request = 0;
        report.current_ms = list->current_ms;
        report.oldest_ms = list->oldest_ms;
        report.copies = target->list->copies;
        report.copies_count = list->count;
        report.policy = list->policy;
        report.first_policy = partition->topic->first_policy;
        report.end_offset = list->end_offset;
        report.covered_end = target->listed.covered_end;
        report.compacts = partition->topic->log.compact;
        report.cut_epoch = target->listed.cut_epoch;
        report.cut_offset = partition->role.mirror.cut_offset;
    }
    if (report.request == 0 || report.found_damage || report.log_start > 0 || report.was_cut || report.compacts_early ||
        (partition->role.holds_removed && (target->erase || partition->role.held_start < report.local_start))) {
        tier_send_backup_report(shard, &report);
    }
}
