/* Whether a replica can rely on the end of its log after a start (docs/decisions/0073-lost-tails.md). */
#include "common/base/ids.h"
#include "common/trace/trace.h"
#include "storage-node/replica/partition.h"

void partition_tail_recovered(struct partition *partition)
{
    if (!partition->tail.opened) {
        partition->tail.unproven_until_ns = env_now_ns(partition->host->env) + partition->host->replica_lag_ns;
    }
}

void partition_tail_opened(struct partition *partition)
{
    if (!partition->tail.opened) {
        partition->tail.opened = true;
        partition->tail.opened_end = partition_log_end_offset(partition->log);
    }
}

void partition_tail_followed(struct partition *partition, int64_t leader_watermark)
{
    const struct partition_log *log = partition->log;
    const int32_t self = partition->host->node_id;

    if (!partition->tail.confirmed && partition_log_end_offset(log) >= leader_watermark) {
        partition->tail.unproven_until_ns = 0;
        /* Only joining the ISR proves that the log has all that the leader was elected with. */
        partition->tail.caught_up |= !ids_have(partition->role.isr, partition->role.isr_count, self);
        /* Until the leader commits a record of its own, its high watermark may be that of an old checkpoint. */
        partition->tail.confirmed = leader_watermark > partition_log_start_offset(log) &&
                                    partition_log_epoch_of(log, leader_watermark - 1) == partition->role.leader_epoch;
    }
}

/* Returns whether all followers have accepted the end of the leader's log. */
static bool tail_await_followers(struct partition *partition)
{
    struct followers *followers = partition->followers;
    bool in_time = env_now_ns(partition->host->env) - followers->epoch_ns < partition->host->replica_lag_ns;
    enum tail_wait wait = TAIL_WAIT_NONE;

    for (uint16_t i = 0; i < followers->count; i++) {
        const struct follower *follower = &followers->list[i];

        /* Its election needs only the controllers, and nothing can be committed before that. */
        in_time = in_time || (follower->takes_over && follower->in_sync && follower->source != NULL);
        if (follower->durable_end < 0) {
            wait = TAIL_WAIT_FETCHES;
        } else if (follower->takes_over && wait == TAIL_WAIT_NONE) {
            wait = TAIL_WAIT_TAKEOVER;
        }
    }
    if (in_time && wait != TAIL_WAIT_NONE && followers->tail_wait == TAIL_WAIT_NONE) {
        trace_info("leader_awaits_replicas", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("end", partition_log_end_offset(partition->log)));
    }
    followers->tail_wait = in_time ? wait : TAIL_WAIT_NONE;
    return wait == TAIL_WAIT_NONE;
}

static bool tail_is_settled(struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const bool rejoined =
        !role->leader && partition->tail.caught_up && ids_have(role->isr, role->isr_count, partition->host->node_id);

    return partition->tail.confirmed || rejoined || (partition->followers != NULL && tail_await_followers(partition));
}

/* Whether a follower has fetched, and none has records that the leader lacks. */
static bool tail_is_accepted(const struct followers *followers)
{
    bool fetched = false;

    for (uint16_t i = 0; followers != NULL && i < followers->count; i++) {
        if (followers->list[i].takes_over) {
            return false;
        }
        fetched = fetched || followers->list[i].durable_end >= 0;
    }
    return fetched;
}

/* Its first write rules out a takeover, so waiting for a follower would protect little. */
static bool leader_commits_alone(const struct partition *partition)
{
    return partition->followers != NULL && partition->followers->isr_count == 1 && !partition_lacks_replicas(partition);
}

void partition_tail_review(struct partition *partition)
{
    const struct partition_role *role = &partition->role;

    if (!partition->tail.confirmed && role->leader && partition->high_watermark > partition->tail.opened_end) {
        partition->tail.confirmed =
            partition_log_epoch_of(partition->log, partition->high_watermark - 1) == role->leader_epoch;
    }
    if (partition->tail.unproven_until_ns != 0 &&
        (partition->tail.confirmed || tail_is_accepted(partition->followers) || leader_commits_alone(partition) ||
         env_now_ns(partition->host->env) >= partition->tail.unproven_until_ns)) {
        partition->tail.unproven_until_ns = 0;
    }
    if (partition_log_tail_is_doubtful(partition->log) && tail_is_settled(partition)) {
        partition_log_trust_tail(partition->log);
    }
    if (partition->followers != NULL && !partition_log_tail_is_doubtful(partition->log)) {
        partition->followers->tail_wait = TAIL_WAIT_NONE;
    }
}
