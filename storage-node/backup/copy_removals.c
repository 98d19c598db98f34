/* Has a partition backed up before records leave its log (docs/decisions/0098-undoing-mistakes.md).
 *
 *     what removes them                  waits for a copy                 for at most
 *     the deletion of the topic          always                           half of the request's timeout
 *     DeleteRecords                      unless it is routine             likewise
 *     retention and compaction           after a change of their policy,  POLICY_WATCH_MS
 *                                        and before the first copy */
#include "common/base/integers.h"
#include "common/config/cluster/topic_config.h"
#include "common/trace/trace.h"
#include "storage-node/backup/copy_target.h"
#include "storage-node/server/shard/service.h"

/* The copies that DeleteRecords of other clients than ours may cause between two periodic ones. */
#define TRIM_COPIES_MAX 3
/* A deletion gives open transactions so long to end. Those of Kafka Streams take a tenth of a second. */
#define TRANSACTION_WAIT_NS (2 * NS_PER_SECOND)
/* After so long a changed policy counts as intended, and what it removes is ordinary expiry. */
#define POLICY_WATCH_MS THRESHOLD("backup.policy_watch_ms", INT64_C(3600000), 5000, 60000)
/* Until then, the pause between two copies equals the age of the change, within these bounds. The second copy lacks
 * records, so the lower bound lets a restarted leader make its first one before (tier_awaits_confirmation). The upper
 * one is less than the default interval of the retention check, which is therefore not delayed. */
#define POLICY_PAUSE_MIN_MS INT64_C(40000)
#define POLICY_PAUSE_MAX_MS INT64_C(240000)
/* A copy that has failed and then stored nothing for so long no longer holds a removal back. */
#define OUTAGE_MS THRESHOLD("backup.outage_ms", INT64_C(120000), 2000, 20000)
/* A follower cannot see whether its leader's copy is failing, so it postpones compaction for a shorter time. */
#define FOLLOWER_WAIT_MS (POLICY_WATCH_MS / 6)

static int64_t elapsed_ms(const struct shard *shard, uint64_t since_ns)
{
    return (int64_t)((env_now_ns(shard->env) - since_ns) / NS_PER_MS);
}

/* The metadata tells a new leader the policy of the last copy, so a restart or an election hides no change. */
void copy_target_note_policy(struct copy_target *target, const struct shard *shard, const struct partition *partition)
{
    const struct topic_state *topic = partition->topic;

    if (target->policy == 0) {
        const struct copy_list list = tier_copy_list(shard->image, target->key);

        target->policy = list.policy != 0 || topic->policy_changed ? list.policy : topic->policy;
        target->policy_ms = list.policy_ms;
    }
    if (target->policy != topic->policy) {
        target->policy = topic->policy;
        target->policy_ms = env_wall_ms(shard->env);
        target->due_ns = 0;
    }
}

bool copy_target_is_decided(const struct copy_target *target, const struct partition *partition)
{
    if (target->cut_end == 0 || partition->state != PARTITION_ONLINE) {
        return false;
    }
    const int64_t first = partition_log_first_unstable(partition->log, partition->high_watermark);

    return first < 0 || first >= target->cut_end;
}

struct backup_progress copy_removals_before_deletion(struct copy_schedule *schedule, const struct partition *partition,
                                                     int64_t request)
{
    struct copy_target *target = copy_target_of(schedule, partition, false);

    if (target->request < request || (!target->finished && !copy_target_has_failed(target)) ||
        (copy_target_is_decided(target, partition) && !copy_target_has_failed(target))) {
        copy_target_queue(schedule, target);
    }
    struct backup_progress progress = copy_schedule_progress(schedule, partition, request);

    if (progress.stored && target->cut_end > 0) {
        const bool waited = env_now_ns(schedule->backups->shard->env) - target->request_ns >= TRANSACTION_WAIT_NS;

        progress.stored = progress.held_back = waited && !target->running;
    }
    return progress;
}

static int64_t kept_until_ms(const struct shard *shard, const struct partition *partition)
{
    const struct topic_config_sources sources = {.image = shard->image,
                                                 .config = shard->service->config,
                                                 .broker_id = shard->node_id,
                                                 .topic = string_of(partition->topic->name)};

    return time_ms_after(env_wall_ms(shard->env), topic_config_backup_retention_ms(&sources));
}

enum backup_outcome backups_before_trim(struct backups *backups, const struct partition *partition,
                                        struct trim_backup *trim)
{
    ASSERT(partition->state == PARTITION_ONLINE && partition->role.leader && trim->end <= partition->high_watermark);
    if (backups->stopping || backups_obstacle(backups->shard) != NULL) {
        return BACKUP_FAILED;
    }
    struct copy_schedule *schedule = &backups->schedules[1];
    struct copy_target *target = copy_target_of(schedule, partition, false);
    const uint64_t now_ns = env_now_ns(backups->shard->env);
    const bool first = trim->since_ns == 0;

    trim->since_ns = first ? now_ns : trim->since_ns;
    if (target->stored && target->whole.end >= trim->end && target->whole.covered_end >= trim->offset &&
        target->copies.size > 0 && target->leader_epoch == partition->role.leader_epoch) {
        trim->copied_ms = ((const struct tier_copy *)(const void *)target->copies.data)->written_ms;
        trim->kept_ms = kept_until_ms(backups->shard, partition);
        /* One time restores all partitions only if none is copied without its records before the others are copied. */
        if (trim->manual && target->finished && target->due_ns < now_ns + schedule->interval_ns / 4) {
            target->due_ns = target->whole_ns + schedule->interval_ns + (schedule->interval_ns / 4);
        }
        return BACKUP_STORED;
    }
    if (copy_target_has_failed(target) && target->begun_ns >= trim->since_ns) {
        return BACKUP_FAILED;
    }
    if (first && !trim->manual && target->trim_copies++ >= TRIM_COPIES_MAX) {
        return BACKUP_HELD_BACK;
    }
    target->removal_end = int64_max(target->removal_end, trim->offset);
    copy_target_queue(schedule, target);
    return BACKUP_PENDING;
}

/* A follower compacts its own log, and may be the next leader. */
static bool follower_waits(const struct shard *shard, const struct partition *partition)
{
    const struct topic_state *topic = partition->topic;

    if (elapsed_ms(shard, topic->policy_ns) >= FOLLOWER_WAIT_MS) {
        return false;
    }
    const int64_t copied = tier_copy_list(shard->image, (struct topic_partition){topic->id, partition->index}).policy;

    return copied != 0 ? copied != topic->policy : topic->policy_changed;
}

static bool gives_up(const struct copy_target *target, const struct shard *shard, bool lacks_space)
{
    const int64_t held_ms = elapsed_ms(shard, target->held_ns);

    if (lacks_space || target->awaits_recopy) {
        return held_ms >= BACKUP_WAIT_MS;
    }
    return held_ms >= OUTAGE_MS && (backups_obstacle(shard) != NULL ||
                                    (target->stuck_ns > 0 && elapsed_ms(shard, target->stuck_ns) >= OUTAGE_MS));
}

int64_t backups_removable_end(struct backups *backups, const struct partition *partition, int64_t end, bool lacks_space)
{
    const struct shard *shard = backups->shard;
    struct copy_schedule *schedule = &backups->schedules[1];

    if (backups->stopping || !tier_backup_is_enabled(shard->image, string_of(partition->topic->name))) {
        return INT64_MAX;
    }
    if (!partition->role.leader) {
        return !lacks_space && follower_waits(shard, partition) ? 0 : INT64_MAX;
    }
    struct copy_target *target = copy_target_of(schedule, partition, false);

    copy_target_note_policy(target, shard, partition);
    const int64_t age_ms = env_wall_ms(shard->env) - target->policy_ms;
    /* An earlier copy does not count, so that one copy has all records from the time of the change. */
    const bool current = target->leader_epoch == partition->role.leader_epoch && target->whole.policy == target->policy;
    const int64_t covered_end = current ? target->whole.covered_end : 0;

    /* The time may be that of another node's clock. */
    const bool watched = target->policy_ms != 0 && age_ms < POLICY_WATCH_MS && age_ms > -POLICY_WATCH_MS;

    /* Until the first copy, the metadata has no policy that would reveal a change. */
    if (!watched && (target->stored || tier_copy_list(shard->image, target->key).count > 0)) {
        return INT64_MAX;
    }
    if (end <= covered_end) {
        target->held_ns = 0;
        target->gave_up = false;
        return covered_end;
    }
    target->held_ns = target->held_ns > 0 ? target->held_ns : env_now_ns(shard->env);
    if (gives_up(target, shard, lacks_space)) {
        if (!target->gave_up) {
            trace_warn("removed_without_backup", T_TEXT("topic", partition->topic->name),
                       T_INT("partition", partition->index), T_INT("offset", covered_end));
        }
        target->gave_up = true;
        return INT64_MAX;
    }
    const int64_t pause_ms = int64_min(elapsed_ms(shard, target->begun_ns), elapsed_ms(shard, target->whole_ns));
    const int64_t wanted_ms = int64_min(int64_max(age_ms - pause_ms, POLICY_PAUSE_MIN_MS), POLICY_PAUSE_MAX_MS);

    /* The first copy after the change, or after an election, does not wait. */
    if (target->extent.policy != target->policy || pause_ms >= wanted_ms) {
        copy_target_queue(schedule, target);
    }
    return covered_end;
}
