/* The goals that need no load data: healing and racks. See goals.h. */
#include "common/balance/planner.h"

static const struct {
    const char *name;
    const char *text;
} REASONS[BALANCE_REASONS] = {
    [BALANCE_HEAL] = {"heal", "the node is dead"},
    [BALANCE_RETURN] = {"return", "the dead node is back in sync, so its replacement is dropped"},
    [BALANCE_RACK] = {"rack", "another replica is in the same rack"},
    [BALANCE_DISK_FULL] = {"disk_full", "its log directory exceeds balance.disk.max.percent"},
    [BALANCE_LEADER] = {"leader", "the leader's node has more load than the follower's"},
    [BALANCE_LOAD] = {"load", "the node has more load than the target"},
    [BALANCE_DISK] = {"disk", "the node stores more for the size of its disks than the target"},
    [BALANCE_COUNT] = {"count", "the node has more replicas than the target"},
};

const char *balance_reason_name(enum balance_reason reason)
{
    return REASONS[reason].name;
}

const char *balance_reason_text(enum balance_reason reason)
{
    return REASONS[reason].text;
}

enum balance_reason balance_reason_parse(struct string name)
{
    for (int reason = 0; reason < BALANCE_REASONS; reason++) {
        if (string_is(name, REASONS[reason].name)) {
            return (enum balance_reason)reason;
        }
    }
    return BALANCE_HEAL;
}

double balance_replica_load(const struct reassignment_row *row, bool leads)
{
    return leads ? (double)row->bytes_in * row->count + (double)row->bytes_out : (double)row->bytes_in;
}

void planner_step(struct planner *planner, struct reassignment_row *row, int32_t at, struct reassignment_node *to,
                  enum balance_reason reason)
{
    struct balance_step step = {.row = (size_t)(row - planner->plan->rows), .from = row->replicas[at], .to = to->id,
                                .reason = reason};

    if (reason == BALANCE_LEADER) {
        for (int32_t i = row->count - 1; i > 0; i--) {
            if (row->replicas[i] == step.to) {
                reassignment_prefer(planner->plan, row, i);
            }
        }
    } else {
        reassignment_replace(planner->plan, row, at, to);
    }
    /* In a small cluster, one node is the only spare for all that the dead one has led. */
    if (reason == BALANCE_HEAL && at == 0) {
        (void)reassignment_pass_leadership(planner->plan, row);
    }
    step.leader = row->replicas[0];
    buffer_append(&planner->outcome->steps, &step, sizeof(step));
    planner->outcome->step_count++;
    planner->outcome->planned |= BALANCE_GOAL(reason);
}

/* Returns the number of replicas that are not dead, and sets *first to the position of the first dead one. */
static int32_t count_live(const struct reassignment_plan *plan, const struct reassignment_row *row, int32_t *first)
{
    int32_t live = 0;

    for (int32_t i = row->count - 1; i >= 0; i--) {
        const struct reassignment_node *node = reassignment_plan_node(plan, row->replicas[i]);

        if (node != NULL && node->dead) {
            *first = i;
        } else {
            live++;
        }
    }
    return live;
}

static bool has_spare_node(const struct reassignment_plan *plan, const struct reassignment_row *row)
{
    for (size_t i = 0; i < plan->node_count; i++) {
        if (reassignment_node_is_spare(&plan->nodes[i], row)) {
            return true;
        }
    }
    return false;
}

/* The internal topics alone have enough partitions to fill a list, so the users' topics are named before them. */
static void leave_unhealed(struct planner *planner, const struct reassignment_row *row, int32_t at,
                           enum balance_obstacle obstacle)
{
    struct balance_unhealed *named = planner->outcome->named[obstacle];
    const size_t count = planner->outcome->unhealed[obstacle]++;
    const bool internal = row->topic.size >= 2 && memcmp(row->topic.data, "__", 2) == 0;
    const int32_t rank = (2 * count_live(planner->plan, row, &at)) + (internal ? 1 : 0);
    size_t index = count < BALANCE_UNHEALED_NAMED ? count : BALANCE_UNHEALED_NAMED;

    for (; index > 0 && named[index - 1].rank > rank; index--) {
        if (index < BALANCE_UNHEALED_NAMED) {
            named[index] = named[index - 1];
        }
    }
    if (index < BALANCE_UNHEALED_NAMED) {
        named[index] = (struct balance_unhealed){
            .row = (uint32_t)(row - planner->plan->rows), .node = row->replicas[at], .rank = rank};
    }
}

static void heal_row(struct planner *planner, struct reassignment_row *row, int32_t at)
{
    const struct reassignment_plan *plan = planner->plan;
    struct reassignment_node *to = row->may_heal ? reassignment_choose_node(plan, row, at) : NULL;

    if (!row->may_heal) {
        leave_unhealed(planner, row, at, BALANCE_UNTOUCHABLE);
    } else if (to == NULL && has_spare_node(plan, row)) {
        leave_unhealed(planner, row, at, BALANCE_WITHOUT_SPACE);
    } else if (to == NULL) {
        leave_unhealed(planner, row, at, BALANCE_WITHOUT_NODE);
    } else if (row->unsized) {
        leave_unhealed(planner, row, at, BALANCE_WITHOUT_SIZE);
    } else if (row->may_wait && reassignment_rack_taken(plan, row, at, to) &&
               reassignment_rack_expected(plan, row, at)) {
        leave_unhealed(planner, row, at, BALANCE_WITHOUT_RACK);
    } else {
        planner_step(planner, row, at, to, BALANCE_HEAL);
    }
}

/* One pass over the rows for each number of live replicas that occurs among the damaged ones, in ascending order. */
static void heal(struct planner *planner)
{
    const struct reassignment_plan *plan = planner->plan;
    int32_t wanted = 0;

    while (wanted < INT32_MAX) {
        int32_t next = INT32_MAX;

        for (size_t i = 0; i < plan->row_count && planner_wants(planner, BALANCE_HEAL); i++) {
            struct reassignment_row *row = &plan->rows[i];
            int32_t at = -1;
            const int32_t live = count_live(plan, row, &at);

            if (at < 0 || row->changed) {
                continue;
            }
            if (live == wanted) {
                heal_row(planner, row, at);
            } else if (live > wanted && live < next) {
                next = live;
            }
        }
        wanted = next;
    }
}

static void spread_row(struct planner *planner, struct reassignment_row *row)
{
    int32_t at;
    struct reassignment_node *to = row->changed ? NULL : reassignment_find_rack(planner->plan, row, &at);

    if (to != NULL) {
        planner_step(planner, row, at, to, BALANCE_RACK);
    }
}

void balance_plan(struct reassignment_plan *plan, const struct balance_options *options,
                  struct balance_outcome *outcome)
{
    struct planner planner = {plan, options, outcome};

    *outcome = (struct balance_outcome){.step_count = 0};
    buffer_init(&outcome->steps);
    heal(&planner);
    for (size_t i = 0; i < plan->row_count && planner_wants(&planner, BALANCE_RACK); i++) {
        if (plan->rows[i].may_spread) {
            spread_row(&planner, &plan->rows[i]);
        }
    }
    planner_even_out(&planner);
}
