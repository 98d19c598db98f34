/* Planning of reassignments: see plan.h. */
#include "common/balance/plan.h"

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
                                       .rows = memory_alloc_zero(partitions_max + 1, sizeof(*plan->rows)),
                                       .disk_limit = 1};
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

bool reassignment_node_accepts(const struct reassignment_node *node, const struct reassignment_row *row, double limit)
{
    return node->usable && !ids_have(row->replicas, row->count, node->id) &&
           (node->disk_total == 0 || (double)(node->disk_used + row->size) <= limit * (double)node->disk_total);
}

struct reassignment_node *reassignment_choose_node(const struct reassignment_plan *plan,
                                                   const struct reassignment_row *row, int32_t at)
{
    struct reassignment_node *best = NULL;
    bool best_taken = false;

    for (size_t i = 0; i < plan->node_count; i++) {
        struct reassignment_node *node = &plan->nodes[i];
        const bool emptier = best == NULL || node->replicas < best->replicas;
        bool taken;

        if (!(emptier || best_taken) || !reassignment_node_accepts(node, row, plan->disk_limit)) {
            continue;
        }
        taken = reassignment_rack_taken(plan, row, at, node);
        if (best == NULL || taken < best_taken || (taken == best_taken && emptier)) {
            best = node;
            best_taken = taken;
        }
    }
    return best;
}

void reassignment_replace(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at,
                          struct reassignment_node *node)
{
    struct reassignment_node *before = reassignment_plan_node(plan, row->replicas[at]);

    if (before != NULL) {
        before->replicas--;
        before->disk_used -= row->size;
    }
    row->replicas[at] = node->id;
    row->changed = true;
    node->replicas++;
    node->disk_used += row->size;
}

bool reassignment_plan_empty(struct reassignment_plan *plan, int32_t id)
{
    struct reassignment_node *emptied = reassignment_plan_node(plan, id);
    bool complete = true;

    if (emptied != NULL) {
        emptied->usable = false;
    }
    for (size_t i = 0; i < plan->row_count; i++) {
        struct reassignment_row *row = &plan->rows[i];

        for (int32_t j = 0; j < row->count; j++) {
            struct reassignment_node *node = row->replicas[j] == id ? reassignment_choose_node(plan, row, j) : NULL;

            if (node != NULL) {
                reassignment_replace(plan, row, j, node);
            } else if (row->replicas[j] == id) {
                complete = false;
            }
        }
    }
    return complete;
}

/* The replica to give up: one on a node that is not there, else one on the fullest; the preferred leader stays. */
static int32_t choose_surplus(const struct reassignment_plan *plan, const struct reassignment_row *row)
{
    int32_t worst = row->count - 1;
    int64_t most = -1;

    for (int32_t i = 1; i < row->count; i++) {
        const struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[i]);
        const int64_t replicas = node != NULL && node->usable ? node->replicas : INT64_MAX;

        if (replicas > most) {
            most = replicas;
            worst = i;
        }
    }
    return worst;
}

static void drop(const struct reassignment_plan *plan, struct reassignment_row *row, int32_t at)
{
    struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[at]);

    if (node != NULL) {
        node->replicas--;
    }
    row->count--;
    memmove(&row->replicas[at], &row->replicas[at + 1], (size_t)(row->count - at) * sizeof(row->replicas[0]));
    row->changed = true;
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

static int compare_rows(const void *left, const void *right)
{
    const struct reassignment_row *a = *(const struct reassignment_row *const *)left;
    const struct reassignment_row *b = *(const struct reassignment_row *const *)right;

    if (a->partition != b->partition) {
        return a->partition < b->partition ? -1 : 1;
    }
    return string_compare(a->topic, b->topic);
}

void reassignment_plan_assume_finished(struct reassignment_plan *plan, const struct reassignment_in_progress *running,
                                       size_t count)
{
    struct reassignment_row **sorted = memory_alloc_zero(plan->row_count + 1, sizeof(struct reassignment_row *));

    for (size_t i = 0; i < plan->row_count; i++) {
        sorted[i] = &plan->rows[i];
    }
    qsort(sorted, plan->row_count, sizeof(struct reassignment_row *), compare_rows);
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
    bool complete = true;

    for (size_t i = 0; i < plan->row_count; i++) {
        struct reassignment_row *row = &plan->rows[i];

        while (row->count > count) {
            drop(plan, row, choose_surplus(plan, row));
        }
        while (row->count < count && row->count < REASSIGNMENT_REPLICAS_MAX) {
            struct reassignment_node *node = reassignment_choose_node(plan, row, -1);

            if (node == NULL) {
                complete = false;
                break;
            }
            row->replicas[row->count++] = node->id;
            row->changed = true;
            node->replicas++;
        }
    }
    return complete;
}

void reassignment_plan_balance(struct reassignment_plan *plan)
{
    bool moved = true;

    /* Each move brings two nodes nearer to each other, so this ends. */
    while (moved) {
        moved = false;
        for (size_t i = 0; i < plan->row_count; i++) {
            struct reassignment_row *row = &plan->rows[i];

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
}

size_t reassignment_plan_changes(const struct reassignment_plan *plan)
{
    size_t changes = 0;

    for (size_t i = 0; i < plan->row_count; i++) {
        changes += plan->rows[i].changed;
    }
    return changes;
}
