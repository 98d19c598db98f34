/* Whether a replica can rely on the end of its log after a start (docs/decisions/0073-lost-tails.md). The states are
 * those of enum tail_state. tests/search explores these rules exhaustively. */
#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/trace/trace.h"
#include "storage-node/replica/partition.h"

/* Followers that are running fetch from a new leader within this time. */
#define FIRST_FETCH_NS NS_PER_SECOND

static bool tail_is_in_isr(const struct partition *partition)
{
    return ids_have(partition->role.isr, partition->role.isr_count, partition->host->node_id);
}

bool partition_tail_is_in_doubt(const struct partition *partition)
{
    const enum tail_state state = partition->tail.state;

    return state == TAIL_DOUBTED || state == TAIL_AWAITED || state == TAIL_CAUGHT_UP;
}

void partition_tail_recovered(struct partition *partition)
{
    if (partition->tail.state == TAIL_UNOPENED) {
        partition->tail.state = TAIL_RECOVERED;
    }
}

void partition_tail_note_role(struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const bool electable = role_is_electable(role, partition->host->node_id);

    /* Any other replica leads only after it has caught up, or by an election that accepts a loss. The only replica has
     * nobody to wait for, and a mirror copies a lost tail from its source again. */
    if (partition_tail_is_in_doubt(partition) && (!electable || role->mirror.active)) {
        partition->tail.state = TAIL_TRUSTED;
    }
}

void partition_tail_opened(struct partition *partition)
{
    struct partition_tail *tail = &partition->tail;

    if (tail->state == TAIL_UNOPENED || tail->state == TAIL_RECOVERED) {
        tail->opened_end = partition_log_end_offset(partition->log);
        tail->state = tail->state == TAIL_RECOVERED ? TAIL_DOUBTED : TAIL_TRUSTED;
    }
    if (tail->state == TAIL_TRUSTED && partition_log_tail_is_doubtful(partition->log)) {
        tail->state = TAIL_DOUBTED;
    }
    partition_tail_note_role(partition);
}

void partition_tail_followed(struct partition *partition, int64_t leader_watermark)
{
    const struct partition_log *log = partition->log;

    if (partition_is_confirmed(partition) || partition_log_end_offset(log) < leader_watermark) {
        return;
    }
    /* Until the leader commits a record of its own, its high watermark may be that of an old checkpoint. Then only
     * joining the ISR proves that this log has all that the leader was elected with. */
    if (leader_watermark > partition_log_start_offset(log) &&
        partition_log_epoch_of(log, leader_watermark - 1) == partition->role.leader_epoch) {
        partition->tail.state = TAIL_CONFIRMED;
    } else if (partition_tail_is_in_doubt(partition) && !tail_is_in_isr(partition)) {
        partition->tail.state = TAIL_CAUGHT_UP;
    }
}

/* How long the leader waits for absent followers. One that was allowed to commit alone, and has no electable follower,
 * cannot expect any of them to be complete. Unless its log shows signs of a loss, it hears only those that run. */
static uint64_t tail_absence_limit_ns(const struct partition *partition)
{
    const bool alone = partition_min_isr(partition) <= 1 && partition->role.isr_count == 1 &&
                       !partition->role.has_eligible;

    return alone && !partition_log_tail_is_doubtful(partition->log) ? FIRST_FETCH_NS : partition->host->replica_lag_ns;
}

/* A follower in the ISR or the ELR has all committed records, so its fetch settles whether the leader has them too.
 * Without one, any follower may have the longest log. */
static enum tail_wait tail_wait_for(const struct partition *partition, uint64_t waited_ns)
{
    const struct followers *followers = partition->followers;
    const uint64_t lag_ns = partition->host->replica_lag_ns;
    bool all_fetched = true;
    bool complete_fetched = false;
    bool takeover = false;

    for (uint16_t i = 0; i < followers->count; i++) {
        const struct follower *follower = &followers->list[i];
        const bool fetched = follower->durable_end >= 0;
        /* A damaged follower fetches from before its damage, which says nothing about its tail. */
        const bool complete = fetched && !follower->unable && (follower->in_sync || follower->eligible);
        /* The election of one that has joined needs only the controllers, and nothing can be committed before that. */
        const bool has_time =
            follower->source == NULL ? waited_ns < lag_ns : follower->in_sync || waited_ns / 2 < lag_ns;

        if (complete && !follower->takes_over) {
            return TAIL_WAIT_NONE;
        }
        all_fetched = all_fetched && fetched;
        complete_fetched |= complete;
        takeover |= follower->takes_over && has_time;
    }
    if (!all_fetched && !complete_fetched && waited_ns < tail_absence_limit_ns(partition)) {
        return TAIL_WAIT_FETCHES;
    }
    return takeover ? TAIL_WAIT_TAKEOVER : TAIL_WAIT_NONE;
}

/* A wait that expires ends the doubt too, so that it is not repeated after the next election or restart. */
static void tail_await_followers(struct partition *partition)
{
    struct followers *followers = partition->followers;
    const uint64_t waited_ns = env_now_ns(partition->host->env) - followers->epoch_ns;

    followers->tail_wait = tail_wait_for(partition, waited_ns);
    if (followers->tail_wait == TAIL_WAIT_NONE) {
        partition->tail.state = TAIL_TRUSTED;
        if (partition->host->wait_expired != NULL && tail_wait_for(partition, 0) != TAIL_WAIT_NONE) {
            partition->host->wait_expired(partition->host->context, partition);
        }
    } else if (waited_ns >= FIRST_FETCH_NS && partition->tail.state != TAIL_AWAITED) {
        /* After a power failure every leader waits for a moment, which is not worth a line for each. */
        partition->tail.state = TAIL_AWAITED;
        trace_info("leader_awaits_replicas", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("end", partition_log_end_offset(partition->log)));
    } else if (partition->tail.state == TAIL_CAUGHT_UP) {
        partition->tail.state = TAIL_DOUBTED; /* it has entered the ISR by its election, which proves nothing */
    }
}

void partition_tail_review(struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    struct partition_tail *tail = &partition->tail;

    if (partition->followers != NULL && partition_tail_is_in_doubt(partition)) {
        tail_await_followers(partition);
    } else if (partition->followers != NULL) {
        partition->followers->tail_wait = TAIL_WAIT_NONE;
    } else if (tail->state == TAIL_CAUGHT_UP && tail_is_in_isr(partition)) {
        tail->state = TAIL_TRUSTED;
    }
    if (tail->state == TAIL_TRUSTED && role->leader && partition->high_watermark > tail->opened_end &&
        partition_log_epoch_of(partition->log, partition->high_watermark - 1) == role->leader_epoch) {
        tail->state = TAIL_CONFIRMED;
    }
    if (!partition_tail_is_in_doubt(partition) && partition_log_tail_is_doubtful(partition->log)) {
        partition_log_trust_tail(partition->log);
    }
    ASSERT(partition->followers == NULL || partition_awaits_tail(partition) == partition_tail_is_in_doubt(partition));
}
