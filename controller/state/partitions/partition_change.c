/* See partition_change.h. */
#include "common/base/ids.h"
#include "common/metadata/log_starts.h"
#include "common/metadata/min_isr.h"
#include "controller/state/partitions/partition_change.h"


static int16_t copy_ids(int32_t *copy, const int32_t *ids, int16_t count)
{
    if (count > 0) {
        memcpy(copy, ids, (size_t)count * sizeof(*copy));
    }
    return count;
}

void partition_next_init(struct partition_next *next, const struct partition_image *partition)
{
    next->leader = partition->leader;
    next->unclean = false;
    next->new_leader = false;
    next->new_epoch = false;
    next->replica_count = copy_ids(next->replicas, partition->replicas, partition->replica_count);
    next->isr_count = copy_ids(next->isr, partition->isr, partition->isr_count);
    next->elr_count = copy_ids(next->elr, partition->elr, partition->elr_count);
    next->last_known_elr_count =
        copy_ids(next->last_known_elr, partition->last_known_elr, partition->last_known_elr_count);
    next->adding_count = copy_ids(next->adding, partition->adding, partition->adding_count);
    next->removing_count = copy_ids(next->removing, partition->removing, partition->removing_count);
    for (int16_t i = 0; i < partition->replica_count; i++) {
        next->directories[i] = partition_image_directory(partition, i);
    }
}

bool partition_next_active(const struct partition_next *next, const struct partition_rules *rules, int32_t id)
{
    for (int16_t i = 0; i < next->replica_count; i++) {
        if (next->replicas[i] == id) {
            return (rules->active >> i & 1) != 0;
        }
    }
    return false;
}

int32_t partition_next_min_isr(const struct partition_next *next, const struct partition_rules *rules)
{
    return min_isr_for(rules->min_isr, next->replica_count - next->adding_count);
}

/* Removes the members of `others` from `ids` and returns the new count. */
static int16_t subtract(int32_t *ids, int16_t count, const int32_t *others, int16_t other_count)
{
    int16_t remaining = 0;

    for (int16_t i = 0; i < count; i++) {
        if (!ids_have(others, other_count, ids[i])) {
            ids[remaining++] = ids[i];
        }
    }
    return remaining;
}

static bool all_in(const int32_t *ids, int16_t count, const int32_t *others, int16_t other_count)
{
    for (int16_t i = 0; i < count; i++) {
        if (!ids_have(others, other_count, ids[i])) {
            return false;
        }
    }
    return true;
}

/* A reassignment is complete when all added replicas are in sync. If it lowers the replication factor, all remaining
 * replicas must be in sync too; otherwise the partition could end up with fewer in-sync replicas than it has now. */
static bool reassignment_is_complete(const struct partition_next *next)
{
    struct partition_next after = *next;

    if (next->adding_count == 0 && next->removing_count == 0) {
        return false;
    }
    after.isr_count = subtract(after.isr, after.isr_count, next->removing, next->removing_count);
    after.replica_count = subtract(after.replicas, after.replica_count, next->removing, next->removing_count);
    return after.isr_count > 0 && all_in(next->adding, next->adding_count, after.isr, after.isr_count) &&
           (next->adding_count >= next->removing_count ||
            all_in(after.replicas, after.replica_count, after.isr, after.isr_count));
}

bool partition_loses_needed_copy(const struct partition_image *partition, const struct partition_rules *rules,
                                 const struct partition_next *next, const int32_t *dropped, int16_t dropped_count)
{
    int32_t kept = 0;
    bool loses = false;

    for (int16_t i = 0; i < next->replica_count; i++) {
        const int32_t id = next->replicas[i];
        const bool complete = id != rules->lost && (ids_have(next->isr, next->isr_count, id) ||
                                                    ids_have(partition->isr, partition->isr_count, id) ||
                                                    ids_have(partition->elr, partition->elr_count, id));

        loses = loses || (complete && ids_have(dropped, dropped_count, id));
        kept += complete && !ids_have(dropped, dropped_count, id) ? 1 : 0;
    }
    return loses && kept < partition_next_min_isr(next, rules) && kept < next->replica_count - dropped_count;
}

bool partition_needs_copy(const struct partition_image *partition, const struct partition_rules *rules, int32_t id)
{
    struct partition_next next;
    bool replaceable = false;

    if (partition->leader < 0 || partition->leader == id) {
        return true;
    }
    partition_next_init(&next, partition);
    for (int16_t i = 0; i < next.replica_count; i++) {
        replaceable |= (rules->active >> i & 1) != 0 && !ids_have(next.isr, next.isr_count, next.replicas[i]) &&
                       !ids_have(next.elr, next.elr_count, next.replicas[i]);
    }
    /* An eligible replica is a copy, but writes need replicas that are in sync. */
    if (ids_have(next.isr, next.isr_count, id)) {
        return next.isr_count <= partition_next_min_isr(&next, rules) && next.isr_count < next.replica_count;
    }
    return replaceable && partition_loses_needed_copy(partition, rules, &next, &id, 1);
}

/* Drops the removed replicas of a complete reassignment, keeping the `active` bits and the directories aligned. */
static void complete_reassignment(const struct partition_image *partition, struct partition_next *next,
                                  struct partition_rules *rules)
{
    const uint32_t active = rules->active;
    int16_t remaining = 0;

    if (!reassignment_is_complete(next) ||
        partition_loses_needed_copy(partition, rules, next, next->removing, next->removing_count)) {
        return;
    }
    rules->active = 0;
    for (int16_t i = 0; i < next->replica_count; i++) {
        if (!ids_have(next->removing, next->removing_count, next->replicas[i])) {
            rules->active |= (active >> i & 1) << remaining;
            next->directories[remaining] = next->directories[i];
            next->replicas[remaining++] = next->replicas[i];
        }
    }
    next->replica_count = remaining;
    next->isr_count = subtract(next->isr, next->isr_count, next->removing, next->removing_count);
    next->adding_count = 0;
    next->removing_count = 0;
}

static void choose_isr(const struct partition_image *partition, const struct partition_rules *rules,
                       struct partition_next *next)
{
    next->isr_count = ids_without(next->isr, next->isr_count, rules->lost);
    if (next->isr_count == 0 && !rules->eligible) {
        next->isr_count = copy_ids(next->isr, partition->isr, partition->isr_count);
    }
}

/* The effective minimum ISR size. It must match the leader's (followers.c) exactly: an eligible replica has all
 * committed records only because the leader commits nothing below this size. Replicas that are being added do not raise
 * it, so that a topic stays writable while its replication factor grows. */
static int32_t minimum_of(const struct partition_rules *rules, const struct partition_next *next)
{
    const int32_t settled = next->replica_count - next->adding_count;
    const int32_t minimum = partition_next_min_isr(next, rules);

    return minimum < settled ? minimum : settled;
}

/* Whether the leader commits nothing without the replicas that have left the ISR. */
static bool keeps_eligible(const struct partition_rules *rules, const struct partition_next *next)
{
    return rules->eligible && (rules->until_released || next->isr_count < minimum_of(rules, next));
}

/* The controllers may be the next to stop, so an orderly shutdown releases its replica without the leader's proposal.
 * At least half of the replicas must stay in sync: when a whole cluster is stopped, every majority of the replicas then
 * still has one that can lead. */
static bool shutdown_releases(const struct partition_image *partition, const struct partition_rules *rules,
                              const struct partition_next *next)
{
    return rules->orderly && partition->elr_count == 0 &&
           2 * next->isr_count >= next->replica_count - next->adding_count;
}

/* While nothing is committed without them, replicas that leave the ISR become eligible and eligible ones stay so. */
static void choose_elr(const struct partition_image *partition, const struct partition_rules *rules,
                       struct partition_next *next)
{
    next->elr_count = 0;
    if (!keeps_eligible(rules, next)) {
        return;
    }
    for (int16_t i = 0; i < next->replica_count; i++) {
        const int32_t id = next->replicas[i];

        if (id != rules->lost && !ids_have(next->isr, next->isr_count, id) &&
            (ids_have(partition->isr, partition->isr_count, id) ||
             ids_have(partition->elr, partition->elr_count, id))) {
            next->elr[next->elr_count++] = id;
        }
    }
}

/* Whether the replica has all committed records and is available. */
static bool can_lead(const struct partition_rules *rules, const struct partition_next *next, int32_t id)
{
    return (ids_have(next->isr, next->isr_count, id) ||
            (next->isr_count == 0 && ids_have(next->elr, next->elr_count, id))) &&
           partition_next_active(next, rules, id);
}

/* If no replica is known to have all committed records, the last leader is the best guess. With a minimum of 1, a
 * topic accepts the losses of its last leader, so that one does not wait for absent replicas. -1: not applicable. */
static int32_t last_known_leader(const struct partition_image *partition, const struct partition_rules *rules,
                                 const struct partition_next *next)
{
    return rules->eligible && next->isr_count == 0 &&
                   (next->elr_count == 0 || partition_next_min_isr(next, rules) <= 1) &&
                   partition->last_known_elr_count == 1 &&
                   partition_next_active(next, rules, partition->last_known_elr[0])
               ? partition->last_known_elr[0]
               : -1;
}

static void choose_leader(const struct partition_image *partition, const struct partition_rules *rules,
                          struct partition_next *next)
{
    const bool preferred = rules->election == ELECTION_PREFERRED && can_lead(rules, next, next->replicas[0]);

    if (!preferred && partition->leader >= 0 && can_lead(rules, next, partition->leader)) {
        return;
    }
    for (int16_t i = 0; i < next->replica_count; i++) {
        if (can_lead(rules, next, next->replicas[i])) {
            next->leader = next->replicas[i];
            return;
        }
    }
    next->leader = rules->election == ELECTION_UNCLEAN && partition_next_active(next, rules, rules->longest)
                       ? rules->longest
                       : last_known_leader(partition, rules, next);
    for (int16_t i = 0; next->leader < 0 && rules->election == ELECTION_UNCLEAN && i < next->replica_count; i++) {
        if ((rules->active >> i & 1) != 0) {
            next->leader = next->replicas[i];
        }
    }
    next->unclean = next->leader >= 0;
}

/* Puts a leader that was elected from outside the ISR into it. The other eligible replicas stay eligible only if the
 * election was clean and the leader cannot commit alone. */
static void admit_leader(const struct partition_rules *rules, struct partition_next *next)
{
    if (next->leader < 0 || ids_have(next->isr, next->isr_count, next->leader)) {
        return;
    }
    next->isr[0] = next->leader;
    next->isr_count = 1;
    next->elr_count =
        next->unclean || !keeps_eligible(rules, next) ? 0 : ids_without(next->elr, next->elr_count, next->leader);
}

/* While the partition has no leader, last_known_elr holds its last leader, or all replicas after
 * partition_next_distrust. */
static void choose_last_known(const struct partition_image *partition, const struct partition_rules *rules,
                              struct partition_next *next)
{
    next->last_known_elr_count = 0;
    if (!rules->eligible || next->leader >= 0) {
        return;
    }
    if (partition->last_known_elr_count > 0) {
        next->last_known_elr_count =
            copy_ids(next->last_known_elr, partition->last_known_elr, partition->last_known_elr_count);
    } else if (partition->leader >= 0) {
        next->last_known_elr[next->last_known_elr_count++] = partition->leader;
    }
}

void partition_change(const struct partition_image *partition, const struct partition_rules *given,
                      struct partition_next *next)
{
    struct partition_rules rules = *given;

    complete_reassignment(partition, next, &rules);
    choose_isr(partition, &rules, next);
    rules.until_released = rules.until_released && !shutdown_releases(partition, &rules, next);
    choose_elr(partition, &rules, next);
    choose_leader(partition, &rules, next);
    admit_leader(&rules, next);
    choose_last_known(partition, &rules, next);
    next->new_leader = next->leader != partition->leader || !all_in(partition->replicas, partition->replica_count,
                                                                    next->replicas, next->replica_count);
}

void partition_next_distrust(struct partition_next *next, int32_t id)
{
    if (next->last_known_elr_count == 1 && next->last_known_elr[0] == id) {
        next->last_known_elr_count = copy_ids(next->last_known_elr, next->replicas, next->replica_count);
    }
}

/* A copy of the list for the record, or NULL if it is unchanged. */
static int32_t *changed_ids(const struct decision *decision, const int32_t *now, int16_t now_count,
                            const int32_t *before, int16_t before_count, int32_t *count)
{
    if (ids_equal(now, now_count, before, before_count)) {
        return NULL;
    }
    *count = now_count;
    return ids_copy(decision->arena, now, now_count);
}

/* Sets the record's replicas and directories if they change. */
static void set_replicas(const struct decision *decision, const struct partition_image *partition,
                         const struct partition_next *next, struct partition_change_record *record)
{
    const size_t count = (size_t)next->replica_count;
    bool same = next->replica_count == partition->replica_count;

    record->replicas = changed_ids(decision, next->replicas, next->replica_count, partition->replicas,
                                   partition->replica_count, &record->replicas_count);
    /* Replay refuses new replicas without their directories, even if that list is the same as before. */
    same = same && (record->replicas == NULL || partition->directories == NULL);
    for (size_t i = 0; i < count && same; i++) {
        same = uuid_equal(next->directories[i], partition_image_directory(partition, (int)i));
    }
    if (!same) {
        record->directories_count = next->replica_count;
        record->directories = arena_need(decision->arena, count, sizeof(*record->directories));
        memcpy(record->directories, next->directories, count * sizeof(*record->directories));
    }
}

bool partition_change_add(const struct decision *decision, struct uuid topic, int32_t index,
                          const struct partition_image *partition, const struct partition_next *next)
{
    const size_t before = decision->records->count;

    if (next->unclean && next->replica_count > 1) {
        record_list_add_unclean_epoch(decision->records, decision->arena, (struct topic_partition){topic, index},
                                      partition->leader_epoch + 1);
    }
    struct partition_change_record *record = record_list_add(decision->records, METADATA_PARTITION_CHANGE_RECORD);

    record->topic_id = topic;
    record->partition_id = index;
    if (next->new_leader) {
        record->leader = next->leader;
    }
    set_replicas(decision, partition, next, record);
    record->isr = changed_ids(decision, next->isr, next->isr_count, partition->isr, partition->isr_count,
                              &record->isr_count);
    record->eligible_leader_replicas = changed_ids(decision, next->elr, next->elr_count, partition->elr,
                                                   partition->elr_count, &record->eligible_leader_replicas_count);
    record->last_known_elr = changed_ids(decision, next->last_known_elr, next->last_known_elr_count,
                                         partition->last_known_elr, partition->last_known_elr_count,
                                         &record->last_known_elr_count);
    record->adding_replicas = changed_ids(decision, next->adding, next->adding_count, partition->adding,
                                          partition->adding_count, &record->adding_replicas_count);
    record->removing_replicas = changed_ids(decision, next->removing, next->removing_count, partition->removing,
                                            partition->removing_count, &record->removing_replicas_count);
    if (!next->new_leader && !next->new_epoch && record->replicas_count < 0 && record->directories_count < 0 &&
        record->isr_count < 0 && record->eligible_leader_replicas_count < 0 && record->last_known_elr_count < 0 &&
        record->adding_replicas_count < 0 && record->removing_replicas_count < 0) {
        record_list_truncate(decision->records, before);
        return false;
    }
    decision->records->elections += next->new_leader && next->leader >= 0 ? 1 : 0;
    decision->records->unclean += next->unclean ? 1 : 0;
    decision->records->leaderless += next->new_leader && next->leader < 0 ? 1 : 0;
    return true;
}
