/* What removed records wait for, and how the leader gets it (docs/decisions/0098-undoing-mistakes.md).
 *
 *     what removes them             until a checked backup has them
 *     DeleteRecords, a mirror       they are hidden
 *     a changed retention           they are hidden
 *     compaction after a change     it waits
 *     the reversal of a mirror      it waits, or sets them aside
 *     the deletion of the topic     it waits, or fails */
#include "common/base/integers.h"
#include "storage-node/backup/copy_target.h"

/* A deletion gives open transactions so long to end. Those of Kafka Streams take a tenth of a second. */
#define TRANSACTION_WAIT_MS 2000
/* For so long, a repeated deletion relies on the backup of an earlier attempt. */
#define CHECK_LASTS_NS (300 * NS_PER_SECOND)
/* After so long a changed policy counts as intended, and what it removes is ordinary expiry. */
#define POLICY_WATCH_MS THRESHOLD("backup.policy_watch_ms", INT64_C(3600000), 5000, 60000)

/* Whether so much time has passed since a moment on a controller's clock. A wrong clock only shortens a wait. */
static bool has_passed(const struct shard *shard, int64_t since_ms, int64_t duration_ms)
{
    const int64_t elapsed_ms = env_wall_ms(shard->env) - since_ms;

    return elapsed_ms >= duration_ms || elapsed_ms <= -duration_ms;
}

static struct topic_partition key_of(const struct partition *partition)
{
    return (struct topic_partition){partition->topic->id, partition->index};
}

int64_t copy_removals_covered_end(const struct shard *shard, const struct partition *partition, bool urgent_only)
{
    const int64_t unstable = partition_log_first_unstable(partition->log, partition->high_watermark);
    struct removal held;
    int64_t end = 0;

    for (size_t i = 0; tier_removal_at(shard->image, key_of(partition), REMOVALS_HELD, i, &held); i++) {
        if ((unstable < 0 || held.end <= unstable) && (held.urgent || !urgent_only)) {
            end = int64_max(end, held.end);
        }
    }
    return end;
}

bool copy_target_is_awaited(const struct copy_target *target, const struct shard *shard,
                            const struct partition *partition)
{
    const struct copy_extent *last = &target->extent;
    const bool urgent_only = !partition_hidden(partition)->blocks_mirror;

    return target->deletion > target->request ||
           copy_removals_covered_end(shard, partition, urgent_only) > last->covered_end ||
           (last->policy != partition->topic->policy &&
            tier_copy_list(shard->image, target->key).policy != partition->topic->policy) ||
           (partition_has_doomed_tail(partition) && last->cut_epoch == 0);
}

/* A backup that cannot begin, for example because a follower is down, does not hold up the way back for long. */
static enum tail_backup tail_backup_of(const struct copy_target *target, const struct shard *shard,
                                       const struct partition *partition)
{
    const uint64_t idle_ns = env_now_ns(shard->env) - (target->finished ? target->ended_ns : target->whole_ns);
    const bool doomed = partition_has_doomed_tail(partition);
    struct removal listed;

    if (!doomed && partition_start_is_uncommitted(partition)) {
        return TAIL_AWAITS_BACKUP;
    }
    for (size_t i = 0; tier_removal_at(shard->image, target->key, REMOVALS_LISTED, i, &listed); i++) {
        if (doomed && listed.cut_epoch == partition->role.mirror.cut_epoch && !listed.gone) {
            return listed.end >= partition_log_end_offset(partition->log) ? TAIL_BACKED_UP : TAIL_WITHOUT_BACKUP;
        }
    }
    return target->failing || backups_obstacle(shard) != NULL ||
                   (!target->running && idle_ns > BACKUP_WAIT_MS * NS_PER_MS)
               ? TAIL_WITHOUT_BACKUP
               : TAIL_AWAITS_BACKUP;
}

struct backup_cover backups_cover(struct backups *backups, const struct partition *partition)
{
    const struct shard *shard = backups->shard;

    if (!tier_backup_is_enabled(shard->image, string_of(partition->topic->name)) ||
        !tier_was_used(shard->image, partition->topic->id) || partition_remote(partition) != NULL) {
        return (struct backup_cover){0};
    }
    const struct copy_list list = tier_copy_list(shard->image, key_of(partition));
    /* Before the first backup, the metadata has no policy that would reveal a change. */
    const bool changed = list.policy != partition->topic->policy;
    struct backup_cover cover = {
        .enabled = true,
        .watched = changed || (list.policy_ms != 0 && !has_passed(shard, list.policy_ms, POLICY_WATCH_MS)),
        .end = changed ? 0 : list.end_offset,
        .interval_ms = (int64_t)(backups->schedules[1].interval_ns / NS_PER_MS),
        .needs_room = backups->needs_room(shard, partition),
        .tail = TAIL_AWAITS_BACKUP};

    if (partition->role.leader && !backups->stopping) {
        struct copy_schedule *schedule = &backups->schedules[1];
        struct copy_target *target = copy_target_of(schedule, partition, false);

        if (copy_target_is_awaited(target, shard, partition) ||
            (cover.needs_room && copy_removals_covered_end(shard, partition, false) > target->extent.covered_end)) {
            copy_target_queue(schedule, target);
        }
        copy_target_report(schedule, target, partition);
        /* A backup from before a reversal has other records after the cut. */
        if (partition->role.mirror.cut_epoch > 0) {
            const int64_t since_cut = target->listed.cut_epoch == 0 ? target->listed.end : 0;

            cover.end = int64_min(cover.end, int64_max(since_cut, partition->role.mirror.cut_offset));
        }
        if (partition_has_doomed_tail(partition) || partition_hidden(partition)->blocks_mirror) {
            cover.tail = tail_backup_of(target, shard, partition);
        }
    }
    return cover;
}

/* A deletion that has run out of time is repeated. It would never succeed if each attempt checked every partition. */
static bool was_checked_for_deletion(const struct copy_target *target, const struct shard *shard,
                                     const struct partition *partition)
{
    return target->finished && !target->running && target->deletion > 0 && target->request >= target->deletion &&
           target->extent.end == partition->high_watermark &&
           env_now_ns(shard->env) - target->ended_ns < CHECK_LASTS_NS;
}

/* Whether the store's newest backup has records that the log has lost, and nothing was written since. An undelete then
 * is the way to get them back. */
static bool backup_exceeds_log(const struct copy_target *target, const struct partition *partition)
{
    const int64_t end = partition_log_end_offset(partition->log);

    return target->loss_ns > 0 && (end == partition_log_start_offset(partition->log) ||
                                   partition_log_epoch_of(partition->log, end - 1) <= target->loss_epoch);
}

/* `paused` means that the partition takes no writes, so a backup can catch up with it. */
static struct backup_progress back_up_for_deletion(struct backups *backups, const struct partition *partition,
                                                   struct backup_request request, bool paused)
{
    struct copy_schedule *schedule = &backups->schedules[1];
    struct copy_target *target = copy_target_of(schedule, partition, false);
    const bool open = partition_log_first_unstable(partition->log, partition->high_watermark) >= 0;

    if (backup_exceeds_log(target, partition) || copy_awaits_recopy(partition)) {
        return (struct backup_progress){.stored = true, .held_back = true};
    }
    if (!open && was_checked_for_deletion(target, backups->shard, partition)) {
        return (struct backup_progress){.stored = true};
    }
    if (!open || has_passed(backups->shard, request.requested_ms, TRANSACTION_WAIT_MS)) {
        target->deletion = request.offset;
    }
    /* Writes that were in flight, and transaction markers, can be committed after the backup has begun. */
    const bool outdated = paused && target->request >= request.offset && target->extent.end < partition->high_watermark;

    if (target->request < target->deletion || ((!target->finished || outdated) && !copy_target_has_failed(target))) {
        copy_target_queue(schedule, target);
    }
    struct backup_progress progress = backups_progress(backups, partition, request.offset);

    progress.stored &= !paused || (!outdated && !target->running && target->finished);
    progress.held_back = open;
    return progress;
}

enum backup_outcome copy_removals_before_deletion(struct backups *backups, const struct partition *partition,
                                                  struct backup_request request)
{
    const bool paused = shard_awaits_deletion(backups->shard, partition);
    struct backup_progress progress = {0};

    if (partition_is_tiered(partition)) {
        progress = backups_progress(backups, partition, request.offset);
        /* Otherwise an open transaction holds records back. */
        progress.stored &= !progress.held_back || partition->topic->config.remote_copy_disable ||
                           partition_has_doomed_tail(partition);
    } else if (tier_backup_is_enabled(backups->shard->image, string_of(partition->topic->name))) {
        progress = back_up_for_deletion(backups, partition, request, paused);
    }
    /* A record that is not committed yet can still be acknowledged. */
    if (progress.stored && (!paused || partition->high_watermark == partition_log_end_offset(partition->log))) {
        return progress.held_back ? BACKUP_HELD_BACK : BACKUP_STORED;
    }
    if (backups->needs_room(backups->shard, partition) &&
        (progress.failed || has_passed(backups->shard, request.requested_ms, BACKUP_ROOM_WAIT_MS))) {
        return BACKUP_NEEDS_ROOM;
    }
    return progress.failed ? BACKUP_FAILED : BACKUP_PENDING;
}
