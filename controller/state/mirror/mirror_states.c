/* The states of a mirror, the epochs of its partitions, and their stops. */
#include "controller/state/mirror/mirror_decision.h"

#include "common/base/ids.h"
#include "common/base/integers.h"

/* Leaves room for the jumps of later restores. */
#define OWN_EPOCH_MAX (INT32_MAX - 200 * MIRROR_PROMOTION_EPOCH_JUMP)

void mirror_enter_state(const struct decision *decision, struct mirror_topic *topic, enum mirror_state state)
{
    if (state == MIRROR_PROMOTED) {
        topic->interrupted_ms = -1;
    } else if (topic->state == MIRROR_PROMOTING && state != MIRROR_PROMOTING) {
        topic->interrupted_ms = decision->now_ms;
    }
    topic->state = (int8_t)state;
    topic->generation++;
    /* A promotion keeps both times of its request: the agent waits for their difference, and clocks can jump. */
    if (state != MIRROR_PROMOTING) {
        topic->changed_ms = decision->now_ms;
        topic->deadline_ms = -1;
    }
    mirror_topic_store(decision->records, decision->image, topic);
}

static bool fail_in_state(struct mirror_decision *step, enum kafka_error error, const char *advice)
{
    return mirror_fail(step, error, "Topic '%.*s' is %s%s.", STRING_ARGS(step->topic.name),
                       mirror_state_name(step->topic.state), advice);
}

/* --- epochs --- */

static bool read_row(const struct mirror_decision *step, int32_t index, struct partition_image *row)
{
    return topic_image_partition(image_topic_by_id(step->decision.image, step->topic.id), index, row);
}

static int32_t highest_epoch(const struct mirror_decision *step)
{
    struct partition_image row;
    int32_t highest = 0;

    for (int32_t i = 0; read_row(step, i, &row); i++) {
        highest = row.leader_epoch > highest ? row.leader_epoch : highest;
    }
    return highest;
}

/* A PartitionChangeRecord can only add 1 to the leader epoch, so the partition is replaced. */
static void set_leader_epoch(const struct mirror_decision *step, int32_t index, struct partition_image row,
                             int32_t epoch)
{
    struct arena *arena = step->decision.arena;
    const size_t directories_size = (size_t)row.replica_count * sizeof(struct uuid);

    row.leader_epoch = epoch;
    row.partition_epoch++;
    row.replicas = ids_copy(arena, row.replicas, row.replica_count);
    row.isr = ids_copy(arena, row.isr, row.isr_count);
    row.elr = ids_copy(arena, row.elr, row.elr_count);
    row.last_known_elr = ids_copy(arena, row.last_known_elr, row.last_known_elr_count);
    row.adding = ids_copy(arena, row.adding, row.adding_count);
    row.removing = ids_copy(arena, row.removing, row.removing_count);
    if (row.directories != NULL) {
        row.directories = memcpy(arena_need(arena, 1, directories_size), row.directories, directories_size);
    }
    record_list_add_partition(step->decision.records, step->topic.id, index, &row);
}

static void set_all_epochs(const struct mirror_decision *step, int32_t epoch)
{
    struct partition_image row;

    for (int32_t i = 0; read_row(step, i, &row); i++) {
        set_leader_epoch(step, i, row, epoch);
    }
}

static bool fail_without_partition(struct mirror_decision *step)
{
    return mirror_fail(step, ERROR_UNKNOWN_TOPIC_OR_PARTITION, "Topic '%.*s' has no partition %d.",
                       STRING_ARGS(step->topic.name), step->change->partition.index);
}

bool mirror_decide_raise(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    const int32_t index = change->partition.index;
    struct partition_image row;

    if (index < -1 || index >= step->topic.partition_count) {
        return fail_without_partition(step);
    }
    for (int32_t i = index < 0 ? 0 : index; (index < 0 || i == index) && read_row(step, i, &row); i++) {
        if (mirror_epoch_is_low(row.leader_epoch, change->source_epoch)) {
            set_leader_epoch(step, i, row, change->source_epoch + MIRROR_EPOCH_LEAD);
        }
    }
    return true;
}

/* --- pausing --- */

bool mirror_decide_pause(struct mirror_decision *step)
{
    if (step->topic.state == MIRROR_PROMOTED) {
        return fail_in_state(step, ERROR_INVALID_UPDATE_VERSION, ", and no longer follows its source");
    }
    if (step->topic.state != MIRROR_PAUSED) {
        mirror_enter_state(&step->decision, &step->topic, MIRROR_PAUSED);
    }
    return true;
}

static void clear_stop(struct mirror_partition *partition)
{
    partition->stop = MIRROR_STOP_NONE;
    partition->stop_offset = -1;
    partition->stop_detail = STRING("");
}

static bool compaction_has_stopped(const struct mirror_decision *step)
{
    struct mirror_partition partition;

    for (int32_t i = 0; i < step->topic.partition_count; i++) {
        if (mirror_partition_find(step->decision.image, step->topic.name, i, &partition) &&
            partition.stop == MIRROR_STOP_COMPACTED) {
            return true;
        }
    }
    return false;
}

/* A stop for compaction rests on what the source may have done in the past, so a retry could not find it again. A stop
 * for a deleted topic ends by MIRROR_FOLLOW. Were it cleared while the source is down, the mirror would count as
 * stalled, and raise an alert for a topic that nobody needs. */
bool mirror_decide_resume(struct mirror_decision *step)
{
    const struct decision *decision = &step->decision;
    struct mirror_partition partition;
    bool changed = step->topic.state != MIRROR_COPYING;
    /* For the whole topic, whose other partitions would otherwise stop one by one as they reach a gap. */
    const bool accepts_risk = step->change->force && compaction_has_stopped(step);
    int32_t still_stopped = -1;

    if (step->topic.state == MIRROR_PROMOTED) {
        return fail_in_state(step, ERROR_INVALID_UPDATE_VERSION, "; only `millrace mirror reverse` makes it a mirror");
    }
    for (int32_t i = 0; i < step->topic.partition_count; i++) {
        if (!mirror_partition_find(decision->image, step->topic.name, i, &partition) ||
            partition.stop == MIRROR_STOP_DELETED || (partition.stop == MIRROR_STOP_NONE && !accepts_risk)) {
            continue;
        }
        if (partition.stop == MIRROR_STOP_COMPACTED && !step->change->force) {
            still_stopped = i;
            continue;
        }
        if (accepts_risk) {
            partition.synced_ms = decision->now_ms;
            partition.synced_end = -1;
        }
        clear_stop(&partition);
        mirror_partition_store(decision->records, decision->image, step->topic.name, &partition);
        changed = true;
    }
    if (changed) {
        mirror_enter_state(decision, &step->topic, MIRROR_COPYING);
    }
    return changed || still_stopped < 0 ||
           mirror_fail(step, ERROR_POLICY_VIOLATION, "Partition %d of '%.*s' stays stopped, because %s: %s.",
                       still_stopped, STRING_ARGS(step->topic.name), mirror_stop_text(MIRROR_STOP_COMPACTED),
                       mirror_stop_remedy(MIRROR_STOP_COMPACTED));
}

/* The leaders verify their last batches again, so a topic that has come back with fewer records stops as diverged. */
bool mirror_decide_follow(struct mirror_decision *step)
{
    const struct decision *decision = &step->decision;
    const bool continues = !uuid_is_zero(step->change->source_id);
    struct mirror_partition partition;

    for (int32_t i = 0; i < step->topic.partition_count; i++) {
        if (mirror_partition_find(decision->image, step->topic.name, i, &partition) &&
            mirror_stop_is_of_topic(partition.stop)) {
            partition.stop = MIRROR_STOP_RECREATED;
            if (continues) {
                clear_stop(&partition);
            }
            mirror_partition_store(decision->records, decision->image, step->topic.name, &partition);
        }
    }
    if (continues) {
        step->topic.source_id = step->change->source_id;
        mirror_enter_state(decision, &step->topic, (enum mirror_state)step->topic.state);
    }
    return true;
}

/* --- promotion --- */

bool mirror_decide_promote(struct mirror_decision *step)
{
    const int32_t timeout_ms = step->change->timeout_ms;
    struct mirror_topic *topic = &step->topic;
    struct mirror_partition stopped;

    if (timeout_ms < 1 || timeout_ms > MIRROR_PROMOTE_TIMEOUT_MAX_MS) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "The timeout of a promotion must be between 1 ms and 1 day.");
    }
    if (topic->state == MIRROR_PROMOTED) {
        return true;
    }
    if (topic->state == MIRROR_PAUSED) {
        return fail_in_state(step, ERROR_POLICY_VIOLATION, "; resume it first, or fail it over");
    }
    if (mirror_stopped_count(step->decision.image, topic, &stopped) > 0) {
        return mirror_fail(step, ERROR_POLICY_VIOLATION, "Partition %d of '%.*s' is stopped, because %s: %s.",
                           stopped.index, STRING_ARGS(topic->name), mirror_stop_text(stopped.stop),
                           mirror_stop_remedy(stopped.stop));
    }
    /* Also if it is promoting already: what was drained before this request says nothing about later writes. */
    topic->changed_ms = step->decision.now_ms;
    topic->deadline_ms = topic->changed_ms + timeout_ms;
    mirror_enter_state(&step->decision, topic, MIRROR_PROMOTING);
    return true;
}

/* A leader copies no batch above its own epoch, so the highest of them bounds all copies. */
static bool make_writable(struct mirror_decision *step, bool planned)
{
    const int32_t highest = highest_epoch(step);

    if (highest > OWN_EPOCH_MAX - MIRROR_PROMOTION_EPOCH_JUMP) {
        return mirror_fail(step, ERROR_POLICY_VIOLATION, "The leader epochs of '%.*s' are too high to be raised.",
                           STRING_ARGS(step->topic.name));
    }
    step->topic.own_epoch = highest + MIRROR_PROMOTION_EPOCH_JUMP;
    step->topic.planned = planned;
    step->topic.past_cut_epoch = step->topic.cut_epoch;
    step->topic.cut_epoch = -1;
    mirror_enter_state(&step->decision, &step->topic, MIRROR_PROMOTED);
    set_all_epochs(step, step->topic.own_epoch);
    return true;
}

bool mirror_decide_failover(struct mirror_decision *step)
{
    return step->topic.state == MIRROR_PROMOTED || make_writable(step, false);
}

bool mirror_decide_complete(struct mirror_decision *step)
{
    const struct mirror_topic *topic = &step->topic;
    const bool same_topic = uuid_equal(step->change->topic_id, topic->id);

    if (same_topic && topic->state == MIRROR_PROMOTED && topic->planned &&
        step->change->generation == topic->generation - 1) {
        return true;
    }
    if (!same_topic || topic->state != MIRROR_PROMOTING || step->change->generation != topic->generation) {
        return fail_in_state(step, ERROR_INVALID_UPDATE_VERSION, ", and that attempt to promote it has ended");
    }
    return make_writable(step, true);
}

bool mirror_decide_cancel(struct mirror_decision *step)
{
    if (step->topic.state != MIRROR_PROMOTING) {
        return fail_in_state(step, ERROR_INVALID_UPDATE_VERSION, ", not promoting");
    }
    mirror_enter_state(&step->decision, &step->topic, MIRROR_COPYING);
    return true;
}

/* --- reversal --- */

static bool check_cuts(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    const struct mirror_topic *topic = &step->topic;
    const int64_t loss = mirror_cuts_loss(change->cuts, change->cuts_count);

    if (change->cuts_count != topic->partition_count || topic->partition_count > MIRROR_PARTITIONS_MAX) {
        return mirror_fail(step, ERROR_INVALID_PARTITIONS,
                           "Topic '%.*s' has %d partitions, but the plan has %d; a mirror can have %d.",
                           STRING_ARGS(topic->name), topic->partition_count, change->cuts_count, MIRROR_PARTITIONS_MAX);
    }
    for (int32_t i = 0; i < change->cuts_count; i++) {
        if (change->cuts[i].index != i || change->cuts[i].cut_offset < 0 || change->cuts[i].cut_end < 0) {
            return mirror_fail(step, ERROR_INVALID_REQUEST, "The plan lacks the offsets of partition %d.", i);
        }
    }
    return loss == 0 || change->force ||
           mirror_fail(step, ERROR_POLICY_VIOLATION,
                       "Reversing '%.*s' discards %lld offsets that the new source lacks, and must be confirmed.",
                       STRING_ARGS(topic->name), (long long)loss);
}

static bool check_reversal(struct mirror_decision *step)
{
    const struct mirror_change *change = step->change;
    const struct mirror_topic *topic = &step->topic;

    if (uuid_is_zero(change->topic_id) || uuid_is_zero(change->source_id) || change->source_cluster_id.size == 0 ||
        change->cut_epoch < 1 || change->cut_epoch > change->source_epoch) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "A reversal needs the ids and epochs of its plan.");
    }
    if (mirror_topic_is_internal(topic->name)) {
        return mirror_fail(step, ERROR_INVALID_TOPIC_EXCEPTION, "An internal topic cannot be a mirror.");
    }
    if (mirror_is_read_only(topic->state)) {
        if (!string_equal(topic->link, change->link) || topic->cut_epoch != change->cut_epoch ||
            !uuid_equal(topic->source_id, change->source_id)) {
            return mirror_fail(step, ERROR_POLICY_VIOLATION, "Topic '%.*s' is a mirror of link %.*s already.",
                               STRING_ARGS(topic->name), STRING_ARGS(topic->link));
        }
    } else if (highest_epoch(step) >= change->cut_epoch) {
        /* Also a plan that is repeated after the topic was promoted again ends here. */
        return mirror_fail(step, ERROR_POLICY_VIOLATION,
                           "The leader epochs of '%.*s' have passed those of the new source, as after a restore, so "
                           "their records cannot be told apart. Delete the topic and add it as a new mirror.",
                           STRING_ARGS(topic->name));
    }
    return check_cuts(step) && mirror_adopt_source(step, true);
}

bool mirror_decide_reverse(struct mirror_decision *step)
{
    const struct decision *decision = &step->decision;
    const struct mirror_change *change = step->change;
    struct mirror_topic *topic = &step->topic;
    const bool repeated = mirror_is_read_only(topic->state);
    struct mirror_partition partition;

    if (!check_reversal(step)) {
        return false;
    }
    mirror_store_owned_link(step);
    for (int32_t i = 0; i < change->cuts_count; i++) {
        mirror_partition_init(&partition);
        partition.index = i;
        if (repeated && mirror_partition_find(decision->image, topic->name, i, &partition) &&
            partition.stop == MIRROR_STOP_UNCONFIRMED_CUT) {
            clear_stop(&partition);
        }
        partition.start_offset = int64_min(change->cuts[i].start_offset, change->cuts[i].cut_offset);
        partition.cut_offset = change->cuts[i].cut_offset;
        partition.cut_end = change->cuts[i].cut_end;
        mirror_partition_store(decision->records, decision->image, topic->name, &partition);
    }
    topic->link = change->link;
    topic->source_id = change->source_id;
    topic->from_ms = -1;
    topic->own_epoch = -1;
    topic->planned = false;
    topic->cut_epoch = change->cut_epoch;
    mirror_enter_state(decision, topic, MIRROR_COPYING);
    if (!repeated) {
        set_all_epochs(step, change->source_epoch + MIRROR_EPOCH_LEAD);
    }
    if (!repeated && change->acls == 1) {
        mirror_adopt_grants(step);
    }
    return true;
}

/* --- what leaders have found --- */

static bool read_led_partition(struct mirror_decision *step, struct mirror_partition *partition)
{
    const struct mirror_change *change = step->change;
    struct partition_image row;

    (void)mirror_partition_find(step->decision.image, step->topic.name, change->partition.index, partition);
    if (!read_row(step, change->partition.index, &row)) {
        return fail_without_partition(step);
    }
    return row.leader_epoch == change->leader_epoch ||
           mirror_fail(step, ERROR_FENCED_LEADER_EPOCH, "The partition's leader epoch is %d, not %d.", row.leader_epoch,
                       change->leader_epoch);
}

bool mirror_decide_stop(struct mirror_decision *step)
{
    const struct mirror_partition *wanted = &step->change->partition;
    struct mirror_partition partition;

    if (wanted->stop <= MIRROR_STOP_NONE) {
        return mirror_fail(step, ERROR_INVALID_REQUEST, "A stop needs a reason.");
    }
    if (!read_led_partition(step, &partition)) {
        return false;
    }
    if (partition.stop != MIRROR_STOP_NONE) {
        return true;
    }
    partition.stop = wanted->stop;
    partition.stop_offset = wanted->stop_offset;
    partition.stop_detail = wanted->stop_detail;
    if (partition.stop_detail.size > MIRROR_DETAIL_MAX) {
        partition.stop_detail.size = MIRROR_DETAIL_MAX;
    }
    mirror_partition_store(step->decision.records, step->decision.image, step->topic.name, &partition);
    if (step->topic.state == MIRROR_PROMOTING) {
        mirror_enter_state(&step->decision, &step->topic, MIRROR_COPYING);
    }
    return true;
}

static void advance(int64_t *stored, int64_t noted)
{
    *stored = noted > *stored ? noted : *stored;
}

bool mirror_decide_note(struct mirror_decision *step)
{
    const struct mirror_partition *noted = &step->change->partition;
    struct mirror_partition partition;

    if (!read_led_partition(step, &partition)) {
        return false;
    }
    if (step->topic.state == MIRROR_PROMOTED && step->change->force) {
        partition.stranded_end = noted->stranded_end;
    } else if (step->topic.state == MIRROR_PROMOTED) {
        (void)mirror_own_offset_update(&partition, noted->own_offset, noted->own_exact);
    } else {
        /* A leader with older metadata must not raise the start of an added partition, which is copied whole. */
        if (partition.start_offset < 0) {
            advance(&partition.start_offset, noted->start_offset);
        }
        advance(&partition.synced_ms, noted->synced_ms);
        advance(&partition.synced_end, noted->synced_end);
        advance(&partition.lost_records, noted->lost_records);
        if (noted->raised_epoch > partition.raised_epoch) {
            partition.raised_epoch = noted->raised_epoch;
        }
    }
    if (step->topic.state == MIRROR_PROMOTING && step->change->force) {
        mirror_enter_state(&step->decision, &step->topic, MIRROR_PROMOTING);
    }
    mirror_partition_store(step->decision.records, step->decision.image, step->topic.name, &partition);
    return true;
}
