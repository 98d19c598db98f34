/* The goals that even out a quantity among the usable nodes: load, stored bytes and replica counts. See goals.h.
 *
 * All of them use one greedy loop. It takes the node that is furthest from the mean and a partner from the other end,
 * and moves the replica that best closes the gap. Each node's replicas are sorted by weight, so a step costs a binary
 * search and a pass over the nodes, whatever the number of partitions. */
#include "common/balance/planner.h"

#include "common/base/ids.h"
#include "common/base/memory.h"

#include <stdlib.h>

/* A step may shift at most this fraction of the gap between its two nodes. Both then end strictly between their old
 * levels, by a margin that noise in the measurements does not reverse. */
#define GAP_SHARE_MAX 0.6
/* A later goal keeps an earlier quantity this close to the mean. It is less than BALANCE_EVEN, where the earlier goal
 * acts: otherwise noise in the measurements would make the two goals move replicas back and forth. */
#define LATER_GOAL_TOLERANCE (BALANCE_EVEN / 2)
/* A replica that weighs less than this fraction of the average one is not worth a move. */
#define WEIGHT_MIN 0.1
/* Replicas that are tried for one pair of nodes before the pair is given up. */
#define TRIES_MAX 1024

/* In the order of their priority. */
enum quantity { QUANTITY_LOAD, QUANTITY_BYTES, QUANTITY_COUNT, QUANTITIES };

struct candidate {
    double weight;
    uint32_t row;
    int32_t at;
};

/* A usable node. */
struct member {
    struct reassignment_node *node;
    int64_t disk_total;           /* 0: unknown */
    double level[QUANTITIES];     /* the sum of its replicas' weights, multiplied by `scale` */
    double scale[QUANTITIES];     /* 1, except that a byte counts more on a smaller disk */
    struct candidate *candidates; /* the replicas that the present goal may move, heaviest first */
    size_t candidate_count;
    bool exhausted; /* the present goal has found no step with any partner */
};

struct evening {
    struct planner *planner;
    struct member *members; /* parallel to the plan's nodes; `node` is NULL for one that is not usable */
    struct member **order;  /* the usable ones, ascending by the level of the present goal */
    size_t count;
    double mean[QUANTITIES];
    double minimum[QUANTITIES]; /* a level up to this is never too high */
    struct candidate *candidates;
    bool *given_up; /* for each pair of the plan's nodes */
    enum balance_reason reason;
    enum quantity quantity;
    const struct capacity_volume *relieved; /* for BALANCE_DISK_FULL */
};

static double weight_of(const struct reassignment_row *row, int32_t at, enum quantity quantity)
{
    if (quantity == QUANTITY_LOAD) {
        return balance_replica_load(row, at == 0);
    }
    return quantity == QUANTITY_BYTES ? (double)row->size : 1;
}

/* How much of a quantity a step of the present goal shifts. */
static double shifted(const struct evening *evening, const struct reassignment_row *row, int32_t at,
                      enum quantity quantity)
{
    return weight_of(row, at, quantity) - (evening->reason == BALANCE_LEADER ? weight_of(row, 1, quantity) : 0);
}

static struct member *member_of(const struct evening *evening, int32_t id)
{
    const struct reassignment_node *node = reassignment_plan_node(evening->planner->plan, id);

    return node != NULL && node->usable ? &evening->members[node - evening->planner->plan->nodes] : NULL;
}

/* --- measuring --- */

/* Disk sizes count only if all are known. */
static void add_members(struct evening *evening)
{
    const struct reassignment_plan *plan = evening->planner->plan;
    double disks = 0;
    bool known = true;
    int64_t used;

    for (size_t i = 0; i < plan->node_count; i++) {
        if (plan->nodes[i].usable) {
            evening->members[i] = (struct member){.node = &plan->nodes[i], .scale = {1, 1, 1}};
            evening->order[evening->count++] = &evening->members[i];
            capacity_node_totals(plan->nodes[i].disks, &evening->members[i].disk_total, &used);
            disks += (double)evening->members[i].disk_total;
            known = known && evening->members[i].disk_total > 0;
        }
    }
    for (size_t i = 0; known && i < evening->count; i++) {
        struct member *member = evening->order[i];

        member->scale[QUANTITY_BYTES] = disks / (double)evening->count / (double)member->disk_total;
    }
}

static void measure_levels(struct evening *evening)
{
    const struct reassignment_plan *plan = evening->planner->plan;

    for (size_t i = 0; i < plan->row_count; i++) {
        for (int32_t at = 0; at < plan->rows[i].count; at++) {
            struct member *member = member_of(evening, plan->rows[i].replicas[at]);

            for (int quantity = 0; member != NULL && quantity < QUANTITIES; quantity++) {
                const double weight = weight_of(&plan->rows[i], at, (enum quantity)quantity);

                member->level[quantity] += weight * member->scale[quantity];
                evening->mean[quantity] += weight / (double)evening->count;
            }
        }
    }
}

static double lesser(double a, double b)
{
    return a < b ? a : b;
}

static double greater(double a, double b)
{
    return a > b ? a : b;
}

/* By how much a level is too high or too low; not positive if it is within the tolerance, a fraction of the mean. No
 * level is too low while the mean is under the minimum. No move changes a bound, or moves could form a cycle. */
static double too_high(const struct evening *evening, enum quantity quantity, double level, double tolerance)
{
    return level - greater((1 + tolerance) * evening->mean[quantity], evening->minimum[quantity]);
}

static double too_low(const struct evening *evening, enum quantity quantity, double level, double tolerance)
{
    return evening->mean[quantity] > evening->minimum[quantity] ? (1 - tolerance) * evening->mean[quantity] - level : 0;
}

static double deviation(const struct evening *evening, const struct member *member, enum quantity quantity,
                        double tolerance)
{
    return greater(too_high(evening, quantity, member->level[quantity], tolerance),
                   too_low(evening, quantity, member->level[quantity], tolerance));
}

static void judge_levels(const struct evening *evening)
{
    static const unsigned goals[QUANTITIES] = {BALANCE_GOAL(BALANCE_LEADER) | BALANCE_GOAL(BALANCE_LOAD),
                                               BALANCE_GOAL(BALANCE_DISK), BALANCE_GOAL(BALANCE_COUNT)};

    for (int quantity = 0; quantity < QUANTITIES; quantity++) {
        for (size_t i = 0; i < evening->count; i++) {
            if (deviation(evening, evening->order[i], (enum quantity)quantity, BALANCE_UNEVEN) > 0) {
                evening->planner->outcome->uneven |= goals[quantity];
            }
        }
    }
}

/* --- the candidates of a goal --- */

/* Equal weights are ordered by a hash, so that a run of steps takes replicas of many topics. */
static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;

    if (a->weight > b->weight || a->weight < b->weight) {
        return a->weight > b->weight ? -1 : 1;
    }
    return (hash_u64(a->row) > hash_u64(b->row)) - (hash_u64(a->row) < hash_u64(b->row));
}

static void list_candidates(struct evening *evening)
{
    const struct reassignment_plan *plan = evening->planner->plan;
    const double average = evening->mean[evening->quantity] / evening->mean[QUANTITY_COUNT];
    const double least = evening->reason == BALANCE_DISK_FULL ? 0 : WEIGHT_MIN * average;
    struct candidate *next = evening->candidates;

    for (size_t i = 0; i < evening->count; i++) {
        evening->order[i]->candidates = next;
        evening->order[i]->candidate_count = 0;
        evening->order[i]->exhausted = false;
        next += evening->order[i]->node->replicas;
    }
    for (size_t i = 0; i < plan->row_count; i++) {
        const struct reassignment_row *row = &plan->rows[i];
        const int32_t positions = evening->reason == BALANCE_LEADER ? row->count > 1 : row->count;

        for (int32_t at = 0; row->may_balance && !row->changed && at < positions; at++) {
            struct member *member = member_of(evening, row->replicas[at]);
            const double weight = shifted(evening, row, at, evening->quantity);

            if (member != NULL && weight > least) {
                member->candidates[member->candidate_count++] = (struct candidate){weight, (uint32_t)i, at};
            }
        }
    }
    for (size_t i = 0; i < evening->count; i++) {
        const struct member *member = evening->order[i];

        qsort(member->candidates, member->candidate_count, sizeof(*member->candidates), compare_candidates);
    }
}

/* An insertion sort, because a step displaces only two members. */
static void sort_members(struct evening *evening)
{
    for (size_t i = 1; i < evening->count; i++) {
        struct member *member = evening->order[i];
        size_t at = i;

        for (; at > 0 && evening->order[at - 1]->level[evening->quantity] > member->level[evening->quantity]; at--) {
            evening->order[at] = evening->order[at - 1];
        }
        evening->order[at] = member;
    }
}

static void begin_goal(struct evening *evening, enum balance_reason reason, enum quantity quantity)
{
    const size_t nodes = evening->planner->plan->node_count;

    evening->reason = reason;
    evening->quantity = quantity;
    memset(evening->given_up, 0, nodes * nodes * sizeof(*evening->given_up));
    list_candidates(evening);
    sort_members(evening);
}

/* --- steps --- */

/* Whether shifting `weight` takes either node out of LATER_GOAL_TOLERANCE, or further out. */
static bool harms(const struct evening *evening, enum quantity quantity, const struct member *from,
                  const struct member *to, double weight)
{
    const double raised = to->level[quantity] + weight * to->scale[quantity];
    const double lowered = from->level[quantity] - weight * from->scale[quantity];

    return weight > 0 && (too_high(evening, quantity, raised, LATER_GOAL_TOLERANCE) > 0 ||
                          too_low(evening, quantity, lowered, LATER_GOAL_TOLERANCE) > 0);
}

static bool is_allowed(const struct evening *evening, const struct candidate *candidate, const struct member *from,
                       const struct member *to)
{
    const struct reassignment_plan *plan = evening->planner->plan;
    const struct reassignment_row *row = &plan->rows[candidate->row];

    if (evening->reason == BALANCE_LEADER) {
        return ids_have(row->replicas, row->count, to->node->id);
    }
    if (!reassignment_node_accepts(to->node, row, PLANNER_DISK_MARGIN)) {
        return false;
    }
    for (int earlier = 0; evening->reason != BALANCE_DISK_FULL && earlier < (int)evening->quantity; earlier++) {
        if (harms(evening, (enum quantity)earlier, from, to, weight_of(row, candidate->at, (enum quantity)earlier))) {
            return false;
        }
    }
    return string_equal(from->node->rack, to->node->rack) ||
           !reassignment_rack_taken(plan, row, candidate->at, to->node);
}

/* Only the replicas on a full volume relieve it. */
static bool serves_goal(const struct evening *evening, const struct candidate *candidate)
{
    const struct reassignment_plan *plan = evening->planner->plan;

    if (evening->reason != BALANCE_DISK_FULL) {
        return true;
    }
    const struct capacity_directory *directory =
        reassignment_directory(plan, &plan->rows[candidate->row], candidate->at);

    return directory != NULL && directory->volume == evening->relieved;
}

/* The index of the first candidate that weighs at most `weight`. */
static size_t first_within(const struct member *member, double weight)
{
    size_t low = 0;
    size_t high = member->candidate_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (member->candidates[middle].weight > weight) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void take_step(struct evening *evening, const struct candidate *candidate, struct member *from,
                      struct member *to)
{
    struct reassignment_row *row = &evening->planner->plan->rows[candidate->row];

    for (int quantity = 0; quantity < QUANTITIES; quantity++) {
        const double weight = shifted(evening, row, candidate->at, (enum quantity)quantity);

        from->level[quantity] -= weight * from->scale[quantity];
        to->level[quantity] += weight * to->scale[quantity];
    }
    planner_step(evening->planner, row, candidate->at, to->node, evening->reason);
    sort_members(evening);
}

/* Moves the heaviest replica that weighs at most `wanted`, or else the lightest that weighs at most `limit`. False:
 * none may move, and the pair is not tried again for this goal. */
static bool shift(struct evening *evening, struct member *from, struct member *to, double wanted, double limit)
{
    const struct reassignment_plan *plan = evening->planner->plan;
    bool *given_up =
        &evening->given_up[(size_t)(from - evening->members) * plan->node_count + (size_t)(to - evening->members)];
    const size_t start = *given_up ? 0 : first_within(from, wanted);
    const size_t lighter = from->candidate_count - start;
    size_t tries = 0;

    for (size_t i = 0; !*given_up && i < from->candidate_count && tries < TRIES_MAX; i++) {
        const struct candidate *candidate = &from->candidates[i < lighter ? start + i : from->candidate_count - 1 - i];

        if (candidate->weight > limit) {
            break;
        }
        if (plan->rows[candidate->row].changed || !serves_goal(evening, candidate)) {
            continue;
        }
        if (is_allowed(evening, candidate, from, to)) {
            take_step(evening, candidate, from, to);
            return true;
        }
        tries++;
    }
    *given_up = true;
    return false;
}

/* Aims to bring the nearer of the two nodes to the mean, so that neither needs a second step in the other direction. A
 * node that also lacks replicas gets its share in as many pieces as it lacks: a few heavy replicas would leave it no
 * room for the later goals. For the same reason it gets no leadership while it lacks many. */
static bool narrow_gap(struct evening *evening, struct member *from, struct member *to)
{
    const enum quantity quantity = evening->quantity;
    const double mean = evening->mean[quantity];
    const double gap = from->level[quantity] - to->level[quantity];
    const double scale = greater(from->scale[quantity], to->scale[quantity]);
    const double to_mean = lesser(from->level[quantity] - mean, mean - to->level[quantity]);
    double wanted = lesser(greater(to_mean, BALANCE_EVEN * mean), gap / 2);

    if (evening->reason == BALANCE_LEADER &&
        too_low(evening, QUANTITY_COUNT, to->level[QUANTITY_COUNT], BALANCE_UNEVEN) > 0) {
        return false;
    }
    if (evening->reason != BALANCE_LEADER && to->level[quantity] < mean &&
        too_low(evening, QUANTITY_COUNT, to->level[QUANTITY_COUNT], BALANCE_EVEN) > 0) {
        wanted = lesser(wanted, (mean - to->level[quantity]) /
                                    (evening->mean[QUANTITY_COUNT] - to->level[QUANTITY_COUNT]));
    }
    return gap > BALANCE_EVEN * mean && shift(evening, from, to, wanted / scale, GAP_SHARE_MAX * gap / scale);
}

/* NULL: every node is within the tolerance or exhausted. */
static struct member *furthest_member(const struct evening *evening)
{
    struct member *furthest = NULL;
    double distance = 0;

    for (size_t i = 0; i < evening->count; i++) {
        const double own = deviation(evening, evening->order[i], evening->quantity, BALANCE_EVEN);

        if (!evening->order[i]->exhausted && own > distance) {
            furthest = evening->order[i];
            distance = own;
        }
    }
    return furthest;
}

static void even_out(struct evening *evening, enum balance_reason reason, enum quantity quantity)
{
    struct member *member;

    evening->quantity = quantity;
    for (size_t i = 0; i < evening->count; i++) {
        evening->order[i]->exhausted = false;
    }
    if (!planner_wants(evening->planner, reason) || furthest_member(evening) == NULL) {
        return;
    }
    begin_goal(evening, reason, quantity);
    while (planner_wants(evening->planner, reason) && (member = furthest_member(evening)) != NULL) {
        const bool above = member->level[quantity] > evening->mean[quantity];
        bool moved = false;

        for (size_t i = 0; i < evening->count && !moved; i++) {
            moved = above ? narrow_gap(evening, member, evening->order[i])
                          : narrow_gap(evening, evening->order[evening->count - 1 - i], member);
        }
        member->exhausted = !moved;
    }
}

/* The bytes by which the volume will exceed its limit, less the margin, once all moves are complete; not positive if it
 * will not. */
static double disk_excess(const struct capacity_volume *volume, double margin)
{
    return (double)(-capacity_room(volume, margin) - volume->leaving);
}

static void relieve_volume(struct evening *evening, struct member *from, const struct capacity_volume *volume)
{
    const size_t nodes = evening->planner->plan->node_count;
    bool moved = true;

    evening->relieved = volume;
    memset(&evening->given_up[(size_t)(from - evening->members) * nodes], 0, nodes * sizeof(*evening->given_up));
    while (moved && planner_wants(evening->planner, BALANCE_DISK_FULL) &&
           disk_excess(volume, PLANNER_DISK_MARGIN) > 0) {
        moved = false;
        for (size_t i = 0; i < evening->count && !moved; i++) {
            struct member *to = evening->order[i];
            const double room = (double)capacity_node_room(to->node->disks, PLANNER_DISK_MARGIN);

            moved = to != from && room > 0 &&
                    shift(evening, from, to, lesser(disk_excess(volume, PLANNER_DISK_MARGIN), room), room);
        }
    }
}

static void relieve_disks(struct evening *evening)
{
    const struct reassignment_plan *plan = evening->planner->plan;

    for (size_t i = 0; i < plan->node_count && planner_wants(evening->planner, BALANCE_DISK_FULL); i++) {
        const struct capacity_node *disks = plan->nodes[i].usable ? plan->nodes[i].disks : NULL;

        for (int32_t j = 0; disks != NULL && j < disks->count; j++) {
            if (disk_excess(disks->directories[j].volume, 0) <= 0) {
                continue;
            }
            if (evening->reason != BALANCE_DISK_FULL) {
                begin_goal(evening, BALANCE_DISK_FULL, QUANTITY_BYTES);
            }
            relieve_volume(evening, &evening->members[i], disks->directories[j].volume);
        }
    }
}

void planner_even_out(struct planner *planner)
{
    const size_t nodes = planner->plan->node_count;
    struct evening evening = {.planner = planner,
                              .members = memory_alloc_zero(nodes + 1, sizeof(struct member)),
                              .order = memory_alloc_zero(nodes + 1, sizeof(struct member *)),
                              .minimum = {planner->options->load_min, planner->options->bytes_min, 1},
                              .given_up = memory_alloc_zero(nodes * nodes + 1, sizeof(bool))};
    size_t replicas = 0;

    add_members(&evening);
    measure_levels(&evening);
    judge_levels(&evening);
    for (size_t i = 0; i < evening.count; i++) {
        replicas += (size_t)evening.order[i]->node->replicas;
    }
    evening.candidates = memory_alloc((replicas + 1) * sizeof(*evening.candidates));
    if (replicas > 0) {
        relieve_disks(&evening);
        even_out(&evening, BALANCE_LEADER, QUANTITY_LOAD);
        even_out(&evening, BALANCE_LOAD, QUANTITY_LOAD);
        even_out(&evening, BALANCE_DISK, QUANTITY_BYTES);
        even_out(&evening, BALANCE_COUNT, QUANTITY_COUNT);
    }
    memory_free(evening.candidates);
    memory_free(evening.given_up);
    memory_free(evening.order);
    memory_free(evening.members);
}
