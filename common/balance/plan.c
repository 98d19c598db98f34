/* Planning of reassignments: see plan.h. */
#include "common/balance/plan.h"

#include "common/balance/racks.h"
#include "common/base/ids.h"
#include "common/base/memory.h"

#include <stdlib.h>

static bool node_has_id(const void *value, const void *key)
{
    return ((const struct reassignment_node *)value)->id == *(const int32_t *)key;
}

struct reassignment_node *reassignment_plan_node(const struct reassignment_plan *plan, int32_t id)
{
    return map_find(&plan->nodes_by_id, hash_u64((uint32_t)id), node_has_id, &id);
}

void reassignment_plan_init(struct reassignment_plan *plan, size_t nodes_max, size_t partitions_max)
{
    *plan = (struct reassignment_plan){.nodes = memory_alloc_zero(nodes_max + 1, sizeof(*plan->nodes)),
                                       .rows = memory_alloc_zero(partitions_max + 1, sizeof(*plan->rows))};
    map_init(&plan->nodes_by_id);
}

void reassignment_plan_add_node(struct reassignment_plan *plan, int32_t id, struct string rack, bool usable)
{
    struct reassignment_node *node = &plan->nodes[plan->node_count++];

    *node = (struct reassignment_node){.id = id, .rack = rack, .usable = usable};
    if (reassignment_plan_node(plan, id) == NULL) {
        map_insert(&plan->nodes_by_id, hash_u64((uint32_t)id), node);
    }
}

void reassignment_plan_add_partition(struct reassignment_plan *plan, struct string topic, int32_t partition,
                                     const int32_t *replicas, int32_t count)
{
    struct reassignment_row *row = &plan->rows[plan->row_count++];

    row->topic = topic;
    row->partition = partition;
    for (int32_t i = 0; i < count && i < REASSIGNMENT_REPLICAS_MAX; i++) {
        struct reassignment_node *node = reassignment_plan_node(plan, replicas[i]);

        row->replicas[row->count++] = replicas[i];
        if (node != NULL) {
            node->replicas++;
            node->leaders += i == 0;
        }
    }
}

void reassignment_plan_deinit(struct reassignment_plan *plan)
{
    memory_free(plan->nodes);
    memory_free(plan->rows);
    map_deinit(&plan->nodes_by_id);
    *plan = (struct reassignment_plan){0};
}

bool reassignment_plan_knows(const struct reassignment_plan *plan, int32_t node)
{
    for (size_t i = 0; i < plan->row_count; i++) {
        if (ids_have(plan->rows[i].replicas, plan->rows[i].count, node)) {
            return true;
        }
    }
    return reassignment_plan_node(plan, node) != NULL;
}

bool reassignment_rack_taken(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t at,
                             const struct reassignment_node *node)
{
    for (int32_t i = 0; node->rack.size > 0 && i < row->count; i++) {
        const struct reassignment_node *other = i != at ? reassignment_plan_node(plan, row->replicas[i]) : NULL;

        if (other != NULL && string_equal(other->rack, node->rack)) {
            return true;
        }
    }
    return false;
}

static bool shares_rack(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t at)
{
    const struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[at]);

    return node != NULL && reassignment_rack_taken(plan, row, at, node);
}

int32_t reassignment_rack_count(const struct reassignment_plan *plan, const struct reassignment_row *row)
{
    struct string racks[REASSIGNMENT_REPLICAS_MAX];

    for (int32_t i = 0; i < row->count; i++) {
        const struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[i]);

        racks[i] = node != NULL ? node->rack : STRING_NULL;
    }
    return racks_count(racks, row->count);
}

bool reassignment_rack_expected(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t at)
{
    for (size_t i = 0; i < plan->node_count; i++) {
        const struct reassignment_node *node = &plan->nodes[i];

        if (node->expected && !ids_have(row->replicas, row->count, node->id) &&
            !reassignment_rack_taken(plan, row, at, node)) {
            return true;
        }
    }
    return false;
}

bool reassignment_node_is_spare(const struct reassignment_node *node, const struct reassignment_row *row)
{
    return node->usable && !ids_have(row->replicas, row->count, node->id);
}

bool reassignment_node_accepts(const struct reassignment_node *node, const struct reassignment_row *row, double margin)
{
    return reassignment_node_is_spare(node, row) && capacity_node_room(node->disks, margin) >= row->size;
}

struct capacity_directory *reassignment_directory(const struct reassignment_plan *plan,
                                                  const struct reassignment_row *row, int32_t at)
{
    const uint8_t directory = row->storage[at].directory;

    return directory > 0 ? &reassignment_plan_node(plan, row->replicas[at])->disks->directories[directory - 1] : NULL;
}

struct reassignment_storage reassignment_storage_in(const struct capacity_node *disks,
                                                    const struct capacity_directory *directory, bool added)
{
    return (struct reassignment_storage){directory != NULL ? (uint8_t)(directory - disks->directories + 1) : 0, added};
}

/* How well a node suits a new replica; the members are in the order of their priority, and less is better. */
struct suitability {
    bool rack_taken;
    int64_t shortfall; /* bytes of room that it lacks */
    int64_t replicas;
};

static bool suits_better(struct suitability a, struct suitability b)
{
    if (a.rack_taken != b.rack_taken) {
        return b.rack_taken;
    }
    return a.shortfall != b.shortfall ? a.shortfall < b.shortfall : a.replicas < b.replicas;
}

/* `at` is -1 for an additional replica. `overfills`: a node without room may be chosen. */
static struct reassignment_node *choose_node(const struct reassignment_plan *plan, const struct reassignment_row *row,
                                             int32_t at, bool overfills)
{
    struct reassignment_node *best = NULL;
    struct suitability best_suits = {false, 0, 0};

    for (size_t i = 0; i < plan->node_count; i++) {
        struct reassignment_node *node = &plan->nodes[i];
        struct suitability suits = {.replicas = node->replicas};

        /* Most nodes cannot win even with a free rack and enough room, which cost more to find out. */
        if ((best != NULL && !suits_better(suits, best_suits)) || !reassignment_node_is_spare(node, row)) {
            continue;
        }
        const int64_t room = capacity_node_room(node->disks, 0);

        suits.shortfall = room < row->size ? row->size - room : 0;
        suits.rack_taken = reassignment_rack_taken(plan, row, at, node);
        if ((overfills || suits.shortfall == 0) && (best == NULL || suits_better(suits, best_suits))) {
            best = node;
            best_suits = suits;
        }
    }
    return best;
}

struct reassignment_node *reassignment_choose_node(const struct reassignment_plan *plan,
                                                   const struct reassignment_row *row, int32_t at)
{
    return choose_node(plan, row, at, false);
}

/* Takes the replica at `at` out of the totals of its node and its directory. */
static void vacate(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t at)
{
    struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[at]);
    struct capacity_directory *directory = reassignment_directory(plan, row, at);

    if (node != NULL) {
        node->replicas--;
        node->leaders -= at == 0;
    }
    if (directory != NULL && row->storage[at].added) {
        capacity_release(directory, row->size);
    } else if (directory != NULL) {
        directory->volume->leaving += row->size;
    }
}

static void occupy(struct reassignment_row *row, int32_t at, struct reassignment_node *node)
{
    struct capacity_directory *directory = capacity_choose(node->disks, row->size);

    if (directory != NULL) {
        capacity_reserve(directory, row->size);
    }
    row->replicas[at] = node->id;
    row->storage[at] = reassignment_storage_in(node->disks, directory, true);
    row->changed = true;
    node->replicas++;
    node->leaders += at == 0;
}

void reassignment_replace(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at,
                          struct reassignment_node *node)
{
    vacate(plan, row, at);
    occupy(row, at, node);
}

/* The addresses of the plan's rows in the order of `compare`, for memory_free. */
static struct reassignment_row **sort_rows(const struct reassignment_plan *plan,
                                           int (*compare)(const void *left, const void *right))
{
    struct reassignment_row **sorted = memory_alloc_zero(plan->row_count + 1, sizeof(struct reassignment_row *));

    for (size_t i = 0; i < plan->row_count; i++) {
        sorted[i] = &plan->rows[i];
    }
    qsort(sorted, plan->row_count, sizeof(struct reassignment_row *), compare);
    return sorted;
}

/* Large replicas are placed first, while there is still room for them in one piece. */
static int largest_first(const void *left, const void *right)
{
    const struct reassignment_row *a = *(const struct reassignment_row *const *)left;
    const struct reassignment_row *b = *(const struct reassignment_row *const *)right;

    if (a->size != b->size) {
        return a->size > b->size ? -1 : 1;
    }
    return (a > b) - (a < b);
}

static int compare_rows(const void *left, const void *right)
{
    const struct reassignment_row *a = *(const struct reassignment_row *const *)left;
    const struct reassignment_row *b = *(const struct reassignment_row *const *)right;
    const int order = string_compare(a->topic, b->topic);

    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int compare_positions(const void *left, const void *right)
{
    const struct reassignment_row *a = *(const struct reassignment_row *const *)left;
    const struct reassignment_row *b = *(const struct reassignment_row *const *)right;
    const int order = (a->position > b->position) - (a->position < b->position);

    return order != 0 ? order : compare_rows(left, right);
}

/* Like sort_rows, in an order that spreads each topic over the whole list. Steps that end once the nodes are even then
 * touch the same share of each topic, however many partitions it has. */
static struct reassignment_row **interleave_rows(const struct reassignment_plan *plan)
{
    struct reassignment_row **sorted = sort_rows(plan, compare_rows);

    for (size_t first = 0, end = 0; first < plan->row_count; first = end) {
        while (end < plan->row_count && string_equal(sorted[end]->topic, sorted[first]->topic)) {
            end++;
        }
        for (size_t i = first; i < end; i++) {
            sorted[i]->position = ((float)(i - first) + 0.5F) / (float)(end - first);
        }
    }
    qsort(sorted, plan->row_count, sizeof(struct reassignment_row *), compare_positions);
    return sorted;
}

void reassignment_prefer(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at)
{
    struct reassignment_node *from = reassignment_plan_node(plan, row->replicas[0]);
    struct reassignment_node *to = reassignment_plan_node(plan, row->replicas[at]);
    const struct reassignment_storage storage = row->storage[0];

    row->replicas[0] = to->id;
    row->replicas[at] = from->id;
    row->storage[0] = row->storage[at];
    row->storage[at] = storage;
    row->changed = true;
    from->leaders--;
    to->leaders++;
}

bool reassignment_pass_leadership(const struct reassignment_plan *plan, struct reassignment_row *row)
{
    const struct reassignment_node *from = reassignment_plan_node(plan, row->replicas[0]);
    int64_t fewest = from != NULL && from->usable ? from->leaders - 1 : 0;
    int32_t best = 0;

    for (int32_t at = 1; at < row->count; at++) {
        const struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[at]);

        if (node != NULL && node->usable && node->leaders < fewest) {
            fewest = node->leaders;
            best = at;
        }
    }
    if (best > 0) {
        reassignment_prefer(plan, row, best);
    }
    return best > 0;
}

/* Reorders the replicas of the changed rows, or of `all`. Each step brings two nodes nearer to each other, so this
 * ends. */
static void even_out_leaders(struct reassignment_plan *plan, bool all)
{
    struct reassignment_row **sorted = interleave_rows(plan);

    for (bool passed = true; passed;) {
        passed = false;
        for (size_t i = 0; i < plan->row_count; i++) {
            passed |= (all || sorted[i]->changed) && reassignment_pass_leadership(plan, sorted[i]);
        }
    }
    memory_free(sorted);
}

bool reassignment_plan_empty(struct reassignment_plan *plan, int32_t id)
{
    struct reassignment_node *emptied = reassignment_plan_node(plan, id);
    struct reassignment_row **sorted = sort_rows(plan, largest_first);
    bool complete = true;

    if (emptied != NULL) {
        emptied->usable = false;
        emptied->expected = false;
    }
    for (size_t i = 0; i < plan->row_count; i++) {
        struct reassignment_row *row = sorted[i];

        for (int32_t j = 0; j < row->count; j++) {
            struct reassignment_node *node = row->replicas[j] == id ? choose_node(plan, row, j, true) : NULL;

            if (node != NULL) {
                reassignment_replace(plan, row, j, node);
            } else if (row->replicas[j] == id) {
                complete = false;
            }
        }
    }
    memory_free(sorted);
    even_out_leaders(plan, false);
    return complete;
}

/* The replica to give up: one on a node that is not usable, else one that shares its rack, and among those the one on
 * the fullest node. The preferred leader stays. */
static int32_t choose_surplus(const struct reassignment_plan *plan, const struct reassignment_row *row)
{
    const int64_t shared = INT64_MAX / 4;
    int32_t worst = row->count - 1;
    int64_t most = -1;

    for (int32_t i = 1; i < row->count; i++) {
        const struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[i]);
        const int64_t surplus =
            (node != NULL && node->usable ? node->replicas : 2 * shared) + (shares_rack(plan, row, i) ? shared : 0);

        if (surplus > most) {
            most = surplus;
            worst = i;
        }
    }
    return worst;
}

static void drop(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at)
{
    vacate(plan, row, at);
    row->count--;
    memmove(&row->replicas[at], &row->replicas[at + 1], (size_t)(row->count - at) * sizeof(row->replicas[0]));
    memmove(&row->storage[at], &row->storage[at + 1], (size_t)(row->count - at) * sizeof(row->storage[0]));
    row->changed = true;
    struct reassignment_node *next = at == 0 && row->count > 0 ? reassignment_plan_node(plan, row->replicas[0]) : NULL;

    if (next != NULL) {
        next->leaders++;
    }
}

static void drop_leaving(const struct reassignment_plan *plan, struct reassignment_row *row,
                         const struct reassignment_in_progress *running)
{
    for (int32_t i = 0; i < running->removing_count; i++) {
        for (int32_t at = row->count - 1; at >= 0 && row->count > 1; at--) {
            if (row->replicas[at] == running->removing[i]) {
                drop(plan, row, at);
            }
        }
    }
    row->changed = false;
}

void reassignment_plan_assume_finished(struct reassignment_plan *plan, const struct reassignment_in_progress *running,
                                       size_t count)
{
    struct reassignment_row **sorted = sort_rows(plan, compare_rows);

    for (size_t i = 0; i < count; i++) {
        const struct reassignment_row wanted = {.topic = running[i].topic, .partition = running[i].partition};
        const struct reassignment_row *key = &wanted;
        struct reassignment_row **found =
            bsearch(&key, sorted, plan->row_count, sizeof(struct reassignment_row *), compare_rows);

        if (found != NULL && (*found)->count == running[i].replica_count) {
            drop_leaving(plan, *found, &running[i]);
        }
    }
    memory_free(sorted);
}

bool reassignment_plan_replicas(struct reassignment_plan *plan, int32_t count)
{
    struct reassignment_row **sorted = sort_rows(plan, largest_first);
    bool complete = true;

    for (size_t i = 0; i < plan->row_count; i++) {
        struct reassignment_row *row = sorted[i];

        while (row->count > count) {
            drop(plan, row, choose_surplus(plan, row));
        }
        while (row->count < count && row->count < REASSIGNMENT_REPLICAS_MAX) {
            struct reassignment_node *node = choose_node(plan, row, -1, true);

            if (node == NULL) {
                complete = false;
                break;
            }
            occupy(row, row->count++, node);
        }
    }
    memory_free(sorted);
    return complete;
}

struct reassignment_node *reassignment_find_rack(const struct reassignment_plan *plan,
                                                 const struct reassignment_row *row, int32_t *at)
{
    /* Later replicas move first, so that the preferred leader stays. */
    for (*at = row->count - 1; *at > 0; (*at)--) {
        const struct reassignment_node *from = reassignment_plan_node(plan, row->replicas[*at]);
        struct reassignment_node *to = from != NULL && from->usable && reassignment_rack_taken(plan, row, *at, from)
                                           ? reassignment_choose_node(plan, row, *at)
                                           : NULL;

        if (to != NULL && to->rack.size > 0 && !reassignment_rack_taken(plan, row, *at, to)) {
            return to;
        }
    }
    return NULL;
}

void reassignment_plan_balance(struct reassignment_plan *plan)
{
    struct reassignment_row **sorted = interleave_rows(plan);
    bool moved = true;

    for (size_t i = 0; i < plan->row_count; i++) {
        int32_t at;

        for (struct reassignment_node *to; (to = reassignment_find_rack(plan, &plan->rows[i], &at)) != NULL;) {
            reassignment_replace(plan, &plan->rows[i], at, to);
        }
    }
    /* Each move brings two nodes nearer to each other, so this ends. */
    while (moved) {
        moved = false;
        for (size_t i = 0; i < plan->row_count; i++) {
            struct reassignment_row *row = sorted[i];

            for (int32_t j = 0; j < row->count; j++) {
                const struct reassignment_node *from = reassignment_plan_node(plan, row->replicas[j]);
                struct reassignment_node *to = reassignment_choose_node(plan, row, j);

                if (from != NULL && from->usable && to != NULL && from->replicas > to->replicas + 1 &&
                    (!reassignment_rack_taken(plan, row, j, to) || reassignment_rack_taken(plan, row, j, from))) {
                    reassignment_replace(plan, row, j, to);
                    moved = true;
                }
            }
        }
    }
    memory_free(sorted);
    even_out_leaders(plan, false);
    even_out_leaders(plan, true);
}

size_t reassignment_plan_changes(const struct reassignment_plan *plan)
{
    size_t changes = 0;

    for (size_t i = 0; i < plan->row_count; i++) {
        changes += plan->rows[i].changed;
    }
    return changes;
}
