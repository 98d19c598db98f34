/* Turns queued steps into reassignments. A step was planned on an older image, so each is checked against the present
 * one first; one that no longer applies is dropped, and the next survey plans what is needed instead. */
#include "controller/balancer/balancer_private.h"

#include "common/base/ids.h"
#include "common/metadata/move_marks.h"
#include "common/trace/trace.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/partition_table.h"

/* These two bound the time of one tick. */
#define MOVES_AT_ONCE 256
#define CHECKS_AT_ONCE 2048
/* Healing a small replica takes round trips and hardly any bandwidth, so such copies have slots of their own: this many
 * for each of balance.moves.per.node. */
#define SMALL_REPLICA_BYTES THRESHOLD("balancer.small_replica_bytes", 1 << 20, 0, 2000)
#define SMALL_SLOTS_FACTOR 32
/* Each tick reviews all running moves. With so many, that factor no longer applies. */
#define SMALL_RUNNING_MAX 4096

struct batch {
    struct balancer *balancer;
    const struct decision *decision;
    struct partition_move *moves;
    size_t count;
    size_t limit;
    int32_t small_slots;
    struct capacity *capacity; /* NULL until a step needs it */
};

static bool is_moving(const struct partition_image *partition)
{
    return partition->adding_count > 0 || partition->removing_count > 0;
}

static bool find_partition(const struct image *image, struct topic_partition key, struct partition_image *partition)
{
    const struct topic_image *topic = image_topic_by_id(image, key.topic_id);

    return topic != NULL && topic_image_partition(topic, key.index, partition);
}

bool balancer_find_moving(const struct image *image, struct topic_partition key, struct partition_image *partition)
{
    return find_partition(image, key, partition) && is_moving(partition);
}

static bool batch_has(const struct batch *batch, struct topic_partition key)
{
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->moves[i].partition == key.index && uuid_equal(batch->moves[i].topic_id, key.topic_id)) {
            return true;
        }
    }
    return false;
}

/* The preferred leader that the partition's running move replaces; -1: none. */
static int32_t replaced_leader(const struct batch *batch, struct topic_partition key,
                               const struct partition_image *partition)
{
    return is_moving(partition) ? move_mark_leader(move_mark(batch->decision->image, key.topic_id, key.index)) : -1;
}

/* Healing may give the first place to a surviving replica. The mark keeps who had it, in case that node returns. */
static struct string mark_of(const struct batch *batch, const struct survey_step *step,
                             const struct partition_image *partition)
{
    /* After a return, the partition may have a second dead node that can return. */
    const enum balance_reason reason = step->reason == BALANCE_RETURN ? BALANCE_HEAL : step->reason;
    int32_t leader = replaced_leader(batch, step->partition, partition);

    if (leader < 0 && step->reason == BALANCE_HEAL && step->from == partition->replicas[0]) {
        leader = step->from;
    }
    return leader < 0 ? string_of(balance_reason_name(reason))
                      : arena_format(batch->decision->arena, "%s %d", balance_reason_name(reason), leader);
}

/* Puts `to` in the place of `from` in the partition's target, and `from` in that of `to` if it has one. `directory`
 * is where a new replica goes; zero: any. */
static void batch_add(struct batch *batch, const struct survey_step *step, const struct partition_image *partition,
                      struct uuid directory)
{
    struct partition_move *move = &batch->moves[batch->count++];

    move->topic_id = step->partition.topic_id;
    move->partition = step->partition.index;
    move->directory = directory;
    move->count = replicas_target(partition, move->replicas);
    move->reason = mark_of(batch, step, partition);
    for (int32_t i = 0; i < move->count; i++) {
        if (move->replicas[i] == step->from || move->replicas[i] == step->to) {
            move->replicas[i] = move->replicas[i] == step->from ? step->to : step->from;
        }
    }
    for (int32_t i = 1; i < move->count; i++) {
        if (move->replicas[i] == step->leader) {
            move->replicas[i] = move->replicas[0];
            move->replicas[0] = step->leader;
        }
    }
    trace_info("balancer_move",
               T_STRING("topic", topic_image_name(image_topic_by_id(batch->decision->image, move->topic_id))),
               T_INT("partition", move->partition), T_INT("from_node", step->from), T_INT("to_node", step->to),
               T_TEXT("reason", balance_reason_name(step->reason)), T_INT("bytes", step->size));
}

/* The first of the nodes that is, or is not, in the partition's ISR; -1: none. */
static int32_t first_by_isr(const struct partition_image *partition, const int32_t *ids, int16_t count, bool in_sync)
{
    for (int16_t i = 0; i < count; i++) {
        if (ids_have(partition->isr, partition->isr_count, ids[i]) == in_sync) {
            return ids[i];
        }
    }
    return -1;
}

/* If a node that is being replaced has caught up before its replacement, it keeps the replica, and its place
 * as the preferred leader if it had that. */
static void undo_needless_healing(struct batch *batch, struct topic_partition key,
                                  const struct partition_image *partition)
{
    const struct survey_step step = {
        .partition = key,
        .from = first_by_isr(partition, partition->adding, partition->adding_count, false),
        .to = first_by_isr(partition, partition->removing, partition->removing_count, true),
        .leader = replaced_leader(batch, key, partition),
        .reason = BALANCE_RETURN,
    };
    const struct roster_node *back = roster_find(&batch->balancer->term.roster, step.to);

    if (step.from >= 0 && back != NULL && back->state == ROSTER_UP && batch->count < batch->limit) {
        batch_add(batch, &step, partition, UUID_ZERO);
    }
}

static bool is_small_copy(const struct batch *batch, struct topic_partition key, enum balance_reason reason)
{
    const int64_t size = space_ledger_size(&batch->balancer->term.space, key);

    return reason == BALANCE_HEAL && size >= 0 && size < SMALL_REPLICA_BYTES;
}

static void take_slots(struct roster_node *to, struct roster_node *leader, bool small)
{
    if (small) {
        to->small_copies_in++;
        leader->small_copies_out++;
    } else {
        to->copies_in++;
        leader->copies_out++;
    }
}

/* A copy to a node that is down, or into a failed log directory, takes no slot. It makes no progress, and would block
 * other steps for as long, including those that replace that node. */
static void count_copies(const struct roster *roster, const struct image *image,
                         const struct partition_image *partition, bool small)
{
    struct roster_node *leader = roster_find(roster, partition->leader);
    struct partition_next next;

    partition_next_init(&next, partition);
    const struct partition_rules rules = {.active = election_active(image, NULL, &next)};

    for (int16_t i = 0; leader != NULL && i < partition->adding_count; i++) {
        struct roster_node *node = roster_find(roster, partition->adding[i]);

        if (node != NULL && partition_next_active(&next, &rules, node->id) &&
            !ids_have(partition->isr, partition->isr_count, node->id)) {
            take_slots(node, leader, small);
        }
    }
}

static void review_running(struct batch *batch)
{
    const struct balancer_settings *settings = &batch->balancer->settings;
    const struct roster *roster = &batch->balancer->term.roster;
    const struct image *image = batch->decision->image;

    for (size_t i = 0; i < roster->count; i++) {
        roster->nodes[i].copies_in = 0;
        roster->nodes[i].copies_out = 0;
        roster->nodes[i].small_copies_in = 0;
        roster->nodes[i].small_copies_out = 0;
    }
    for (size_t i = 0; i < move_mark_count(image); i++) {
        struct config_image mark;
        const struct topic_partition key = move_mark_at(image, i, &mark);
        struct partition_image partition;

        if (!balancer_find_moving(image, key, &partition)) {
            continue;
        }
        count_copies(roster, image, &partition, is_small_copy(batch, key, balance_reason_parse(mark.value)));
        if (balance_reason_parse(mark.value) == BALANCE_HEAL && settings->mode != BALANCER_OFF && !settings->paused) {
            undo_needless_healing(batch, key, &partition);
        }
    }
}

/* Whether the partition is as the step expects it. Only healing changes a reassignment in progress, and only one of the
 * balancer's. */
static bool still_applies(const struct batch *batch, const struct survey_step *step, struct partition_image *partition)
{
    const struct image *image = batch->decision->image;
    const struct roster_node *from = roster_find(&batch->balancer->term.roster, step->from);
    int32_t target[METADATA_REPLICAS_MAX];

    if (from == NULL || !find_partition(image, step->partition, partition) || partition->leader < 0 ||
        replicas_hash(target, replicas_target(partition, target)) != step->target ||
        batch_has(batch, step->partition)) {
        return false;
    }
    if (step->reason != BALANCE_HEAL) {
        return from->state == ROSTER_UP && !is_moving(partition) && survey_is_in_sync(image, partition);
    }
    return from->state == ROSTER_DEAD &&
           (!is_moving(partition) || move_mark(image, step->partition.topic_id, step->partition.index).data != NULL);
}

/* Reserves room for the step's new replica, and sets *id to its directory. False: it no longer fits. A step may wait in
 * the queue for a whole interval, while disks fill and operators start moves of their own. */
static bool reserve_room(struct batch *batch, const struct survey_step *step, struct uuid *id)
{
    struct balancer_term *term = &batch->balancer->term;
    const int64_t reported = space_ledger_size(&term->space, step->partition);
    const int64_t size = reported > step->size ? reported : step->size;

    if (batch->capacity == NULL) {
        batch->capacity =
            capacity_create(batch->decision->arena, batch->balancer->settings.disk_percent, CAPACITY_AUTOMATIC);
        space_ledger_fill(&term->space, batch->decision->image, &term->roster, batch->capacity);
    }
    const struct capacity_node *disks = capacity_node(batch->capacity, step->to);
    struct capacity_directory *directory = capacity_choose(disks, size);

    if (capacity_node_room(disks, 0) < size) {
        return false;
    }
    if (directory != NULL) {
        capacity_reserve(directory, size);
        *id = directory->id;
    }
    return true;
}

/* False: the step stays in the queue. */
static bool try_step(struct batch *batch, const struct survey_step *step, size_t *checks)
{
    const struct roster *roster = &batch->balancer->term.roster;
    const bool small = is_small_copy(batch, step->partition, step->reason);
    const int32_t slots = small ? batch->small_slots : batch->balancer->settings.moves_per_node;
    const bool copies = step->reason != BALANCE_LEADER;
    struct roster_node *to = roster_find(roster, step->to);
    struct roster_node *leader;
    struct partition_image partition;
    struct uuid directory = UUID_ZERO;

    if (to == NULL || to->state != ROSTER_UP) {
        return true;
    }
    if (copies && (small ? to->small_copies_in : to->copies_in) >= slots) {
        return false;
    }
    (*checks)++;
    if (!still_applies(batch, step, &partition) || (leader = roster_find(roster, partition.leader)) == NULL) {
        return true;
    }
    if (copies && (small ? leader->small_copies_out : leader->copies_out) >= slots) {
        return false;
    }
    if (copies && !reserve_room(batch, step, &directory)) {
        return true;
    }
    if (copies) {
        take_slots(to, leader, small);
    }
    batch_add(batch, step, &partition, directory);
    return true;
}

static void start_steps(struct batch *batch)
{
    struct survey_plan *plan = &batch->balancer->term.plan;
    size_t checks = 0;
    size_t kept = 0;

    for (size_t i = 0; i < plan->count; i++) {
        if (batch->count == batch->limit || checks == CHECKS_AT_ONCE || !try_step(batch, &plan->steps[i], &checks)) {
            plan->steps[kept++] = plan->steps[i];
        }
    }
    plan->count = kept;
}

static void remove_old_marks(const struct batch *batch)
{
    const struct decision *decision = batch->decision;
    const size_t records_max = decision->records->count + batch->limit;

    for (size_t i = 0; i < move_mark_count(decision->image) && decision->records->count < records_max; i++) {
        struct config_image mark;
        const struct topic_partition key = move_mark_at(decision->image, i, &mark);
        struct partition_image partition;

        if (!balancer_find_moving(decision->image, key, &partition) && !batch_has(batch, key)) {
            decision_set_config(decision, CONFIG_BROKER, MOVE_MARK_RESOURCE, mark.name, STRING_NULL);
        }
    }
}

static void remove_old_order_marks(const struct batch *batch)
{
    const struct decision *decision = batch->decision;

    for (size_t i = 0; i < order_mark_count(decision->image) && decision->records->count < batch->limit; i++) {
        struct config_image mark;
        struct partition_image partition;

        if (!balancer_find_moving(decision->image, order_mark_at(decision->image, i, &mark), &partition)) {
            decision_set_config(decision, CONFIG_BROKER, ORDER_MARK_RESOURCE, mark.name, STRING_NULL);
        }
    }
}

/* Rack marks can stay for long, so a tick checks only some of them. */
static void remove_rack_marks_of_deleted_topics(const struct batch *batch)
{
    const struct decision *decision = batch->decision;
    const size_t count = rack_mark_count(decision->image);

    for (size_t i = 0; i < count && i < batch->limit; i++) {
        struct config_image mark;
        struct partition_image partition;
        const struct topic_partition key =
            rack_mark_at(decision->image, batch->balancer->rack_mark_cursor++ % count, &mark);

        if (!find_partition(decision->image, key, &partition)) {
            decision_set_config(decision, CONFIG_BROKER, RACK_MARK_RESOURCE, mark.name, STRING_NULL);
        }
    }
}

void balancer_decide_moves(struct balancer *balancer, const struct decision *decision)
{
    const size_t fitting = (decision->elections_max + 4) / 5; /* a move, its two marks, and the removal of two */
    struct batch batch = {.balancer = balancer,
                          .decision = decision,
                          .moves = arena_need(decision->arena, MOVES_AT_ONCE, sizeof(struct partition_move)),
                          .limit = fitting < MOVES_AT_ONCE ? fitting : MOVES_AT_ONCE};

    batch.small_slots = balancer->settings.moves_per_node *
                        (move_mark_count(decision->image) < SMALL_RUNNING_MAX ? SMALL_SLOTS_FACTOR : 1);
    buffer_clear(&balancer->written);
    review_running(&batch);
    start_steps(&batch);
    if (batch.count > 0) {
        partition_table_move(decision, batch.moves, batch.count);
    }
    for (size_t i = 0; i < batch.count; i++) {
        const struct partition_move *move = &batch.moves[i];
        const struct survey_change change = {{move->topic_id, move->partition},
                                             replicas_hash(move->replicas, move->count)};

        if (move->started) {
            buffer_append(&balancer->written, &change, sizeof(change));
        }
    }
    remove_old_marks(&batch);
    remove_old_order_marks(&batch);
    remove_rack_marks_of_deleted_topics(&batch);
}
