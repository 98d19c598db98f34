/* See takeover.h. */
#include "storage-node/fetcher/takeover.h"

#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/trace/trace.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/replica/remote_log.h"
#include "wire/fetch.h"

static bool in_progress(const struct fetch_state *follow)
{
    return follow->takeover.active && follow->takeover.leader_epoch == follow->leader_epoch;
}

/* A mirror truncates on purpose and copies a lost tail again. After its promotion nothing does, so copied records are
 * taken over while the leader is `unconfirmed` (partition_is_confirmed), as it usually is until it commits a record of
 * its own. */
static bool is_possible(const struct fetch_state *follow, int64_t cut, bool unconfirmed)
{
    const struct partition *partition = follow->partition;

    return partition->set->options.take_over != NULL && cut < partition_log_end_offset(partition->log) &&
           !partition_log_head_is_doubtful(partition->log) && !partition->role.mirror.active &&
           (unconfirmed || partition_log_latest_epoch(partition->log) >= partition->role.mirror.first_own_epoch) &&
           !remote_log_contradicts(partition->role.remote, partition->log);
}

static bool is_electable(const struct fetch_state *follow)
{
    const struct partition *partition = follow->partition;
    const struct topic_image *topic = image_topic_by_id(follow->fetchers->image, partition->topic->id);
    const int32_t id = follow->fetchers->options.node_id;
    struct partition_image row;

    return topic != NULL && topic_image_partition(topic, partition->index, &row) &&
           (ids_have(row.isr, row.isr_count, id) || ids_have(row.elr, row.elr_count, id));
}

/* A leader confirms any epoch below its log start offset, so the tail could be a remnant of another history. In a
 * tiered partition the store knows the epoch, which is_possible has compared. */
static bool is_comparable(const struct partition *partition, int64_t cut, int64_t leader_start)
{
    const struct remote_log *remote = partition_remote(partition);

    return cut > leader_start || cut == 0 || (remote != NULL && remote->pointer.end_offset == cut);
}

bool takeover_keeps_tail(struct fetch_state *follow, const struct fetch_response_responses_partitions *result,
                         int64_t cut, bool same_epoch)
{
    struct partition *partition = follow->partition;
    const int64_t required = result->diverging_epoch.required_offset;
    const uint64_t now_ns = env_now_ns(partition->host->env);
    const bool continues = in_progress(follow);
    const uint64_t since_ns = continues ? follow->takeover.since_ns : now_ns;

    follow->takeover.active = false;
    if (partition_tail_is_discarded(partition, cut)) {
        return false;
    }
    /* This may be the only intact copy. A damaged leader resigns by itself once the ISR has another member. */
    if (result->source_verdict == SOURCE_DAMAGED && cut < partition->high_watermark &&
        !partition_log_head_is_doubtful(partition->log)) {
        const int64_t matched = int64_min(partition->high_watermark, result->diverging_epoch.end_offset);

        follow->takeover = (struct takeover){.since_ns = since_ns,
                                             .matched_offset = matched >= required ? matched : -1,
                                             .leader_epoch = follow->fetch_epoch,
                                             .active = true};
        return true;
    }
    if (partition_tail_may_be_discarded(partition, cut, result->log_start_offset)) {
        return false;
    }
    /* Records that the leader has committed beyond `cut` outrank those of this log. */
    if (required < 0 || result->high_watermark > cut ||
        !is_possible(follow, cut, result->diverging_epoch.unconfirmed)) {
        return false;
    }
    const bool committed = cut < partition->high_watermark;
    const bool electable = is_electable(follow);
    /* After a crash the high watermark is that of the last checkpoint, so later records may be committed too. An
     * electable replica needs no comparison, because its election is clean whatever the leader has. A log that the
     * leader could not fetch is not longer: this replica would resign to the leader and take over again for ever. */
    const bool longer = result->diverging_epoch.unconfirmed && cut == result->diverging_epoch.end_offset &&
                        !partition_log_damage_stops_follower(partition->log, cut) &&
                        (electable || is_comparable(partition, cut, result->log_start_offset));
    const bool joins = same_epoch && cut >= required && (committed || longer || continues);
    /* Catching up would end the eligibility of a replica that can take over. That one may never return. */
    const bool waits = partition->role.has_eligible && now_ns - since_ns < partition->host->replica_lag_ns;

    if (!joins && !((committed || (longer && same_epoch)) && (electable || waits))) {
        return false;
    }
    if (!continues && committed) {
        trace_warn("leader_lacks_records", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("leader", partition->role.leader_id),
                   T_INT("from", cut), T_INT("high_watermark", partition->high_watermark));
    } else if (!continues) {
        trace_info("longer_log_takes_over", T_TEXT("topic", partition->topic->name),
                   T_INT("partition", partition->index), T_INT("leader", partition->role.leader_id),
                   T_INT("from", cut), T_INT("end", partition_log_end_offset(partition->log)));
    }
    follow->takeover = (struct takeover){
        .since_ns = since_ns, .matched_offset = joins ? cut : -1, .leader_epoch = follow->fetch_epoch, .active = true};
    if (electable) {
        partition->set->options.take_over(partition->set->options.context, partition);
    }
    return true;
}

int64_t takeover_matched_offset(const struct fetch_state *follow)
{
    return in_progress(follow) ? follow->takeover.matched_offset : -1;
}
