/* Whether a replica can rely on the end of its log after a start (docs/decisions/0073-lost-tails.md). */
#include "common/base/ids.h"
#include "common/trace/trace.h"
#include "storage-node/replica/partition.h"

void partition_tail_recovered(struct partition *partition)
{
    partition->tail.crashed |= !partition->tail.opened;
}

void partition_tail_note_role(struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const int32_t self = partition->host->node_id;
    bool electable = ids_have(role->isr, role->isr_count, self);

    for (int16_t i = 0; i < role->replica_count; i++) {
        electable = electable || (role->replicas[i] == self && (role->eligible >> i & 1U) != 0);
    }
    /* Any other replica leads only after it has caught up, or by an election that accepts a loss. The only replica has
     * nobody to wait for, and a mirror copies a lost tail from its source again. */
    partition->tail.cleared |= !electable || role->mirror.active;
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
        partition->tail.cleared = true;
        /* Only joining the ISR proves that the log has all that the leader was elected with. */
        partition->tail.caught_up |= !ids_have(partition->role.isr, partition->role.isr_count, self);
        /* Until the leader commits a record of its own, its high watermark may be that of an old checkpoint. */
        partition->tail.confirmed = leader_watermark > partition_log_start_offset(log) &&
                                    partition_log_epoch_of(log, leader_watermark - 1) == partition->role.leader_epoch;
    }
}

/* A follower in the ISR or the ELR has all committed records, so its fetch settles whether the leader has them too.
 * Without one, any follower may have the longest log. */
static enum tail_wait tail_wait_for(const struct followers *followers)
{
    bool all_fetched = true;
    bool complete_fetched = false;
    bool takeover = false;

    for (uint16_t i = 0; i < followers->count; i++) {
        const struct follower *follower = &followers->list[i];
        const bool fetched = follower->durable_end >= 0;

        all_fetched = all_fetched && fetched;
        /* A damaged follower fetches from before its damage, which says nothing about its tail. */
        complete_fetched |= fetched && !follower->unable && (follower->in_sync || follower->eligible);
        takeover = takeover || follower->takes_over;
    }
    if (!all_fetched && !complete_fetched) {
        return TAIL_WAIT_FETCHES;
    }
    return takeover ? TAIL_WAIT_TAKEOVER : TAIL_WAIT_NONE;
}

/* What is left of a wait once the absent followers have had their time: a takeover by one that is present. */
static enum tail_wait tail_wait_overdue(const struct followers *followers, bool may_join)
{
    for (uint16_t i = 0; i < followers->count; i++) {
        const struct follower *follower = &followers->list[i];

        /* The election of one that has joined needs only the controllers, and nothing can be committed before that. */
        if (follower->takes_over && follower->source != NULL && (follower->in_sync || may_join)) {
            return TAIL_WAIT_TAKEOVER;
        }
    }
    return TAIL_WAIT_NONE;
}

/* Returns whether the followers have accepted the end of the leader's log. */
static bool tail_await_followers(struct partition *partition)
{
    struct followers *followers = partition->followers;
    const uint64_t waited_ns = env_now_ns(partition->host->env) - followers->epoch_ns;
    const uint64_t limit_ns = partition->host->replica_lag_ns;
    const enum tail_wait wanted = tail_wait_for(followers);
    const enum tail_wait wait = waited_ns < limit_ns ? wanted : tail_wait_overdue(followers, waited_ns / 2 < limit_ns);

    /* After a power failure every leader waits for a moment, which is not worth a line for each. */
    if (wait != TAIL_WAIT_NONE && waited_ns >= NS_PER_SECOND && !partition->tail.reported) {
        partition->tail.reported = true;
        trace_info("leader_awaits_replicas", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("end", partition_log_end_offset(partition->log)));
    }
    followers->tail_wait = wait;
    return wanted == TAIL_WAIT_NONE;
}

bool partition_tail_is_in_doubt(const struct partition *partition)
{
    return partition_log_tail_is_doubtful(partition->log) || (partition->tail.crashed && !partition->tail.cleared);
}

static bool tail_is_settled(struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const bool rejoined =
        !role->leader && partition->tail.caught_up && ids_have(role->isr, role->isr_count, partition->host->node_id);

    return partition->tail.confirmed || rejoined || (partition->followers != NULL && tail_await_followers(partition));
}

void partition_tail_review(struct partition *partition)
{
    const struct partition_role *role = &partition->role;

    if (!partition->tail.confirmed && role->leader && partition->high_watermark > partition->tail.opened_end) {
        partition->tail.confirmed =
            partition_log_epoch_of(partition->log, partition->high_watermark - 1) == role->leader_epoch;
    }
    if (partition_tail_is_in_doubt(partition) && tail_is_settled(partition)) {
        partition->tail.cleared = true;
        if (partition_log_tail_is_doubtful(partition->log)) {
            partition_log_trust_tail(partition->log);
        }
    }
    if (partition->followers != NULL && !partition_tail_is_in_doubt(partition)) {
        partition->followers->tail_wait = TAIL_WAIT_NONE;
    }
}
