/* The balancer's goals. The large cluster has 30 nodes and 20,000 partitions, or with BALANCE_SCALE=full in the
 * environment 300 and 200,000. */
#include "common/balance/goals.h"

#include "common/base/ids.h"
#include "common/base/prng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#define ROUNDS_MAX 40
#define GIB (INT64_C(1) << 30)

static const char *const RACKS[] = {"a", "b", "c", "d"};
static const struct balance_options ALL = {BALANCE_ALL_GOALS, 10000, 1e6, 1e9};

static struct arena arena;
static struct capacity *capacity; /* of the present plan, with a limit of 80 % */

/* Nodes have the ids 0, 1, ... */
static void add_nodes(struct reassignment_plan *plan, int32_t nodes, size_t partitions, int32_t racks)
{
    arena_reset(&arena);
    capacity = capacity_create(&arena, 80, CAPACITY_AUTOMATIC);
    reassignment_plan_init(plan, (size_t)nodes, partitions);
    for (int32_t i = 0; i < nodes; i++) {
        reassignment_plan_add_node(plan, i, racks > 0 ? string_of(RACKS[i % racks]) : STRING_NULL, true);
    }
}

static struct reassignment_row *add_row(struct reassignment_plan *plan, const int32_t *replicas, int32_t count,
                                        float bytes_in, int64_t size)
{
    struct reassignment_row *row = &plan->rows[plan->row_count];

    reassignment_plan_add_partition(plan, STRING("t"), (int32_t)plan->row_count, replicas, count);
    row->may_heal = true;
    row->may_balance = true;
    row->may_spread = true;
    row->bytes_in = bytes_in;
    row->size = size;
    return row;
}

/* Gives the node one directory, which holds its replicas and `other` bytes, and has `free` bytes left. */
static const struct capacity_volume *add_disk(struct reassignment_plan *plan, int32_t id, int64_t other, int64_t free)
{
    struct capacity_report report = {.used = other};

    for (size_t i = 0; i < plan->row_count; i++) {
        for (int32_t at = 0; at < plan->rows[i].count; at++) {
            if (plan->rows[i].replicas[at] == id) {
                plan->rows[i].storage[at].directory = 1;
                report.used += plan->rows[i].size;
            }
        }
    }
    report.total = report.used + free;
    plan->nodes[id].disks = capacity_add_node(capacity, id, &report, 1);
    return plan->nodes[id].disks->directories->volume;
}

/* The planned moves are complete. */
static void settle_disks(struct reassignment_plan *plan)
{
    for (size_t i = 0; i < plan->node_count; i++) {
        for (int32_t j = 0; plan->nodes[i].disks != NULL && j < plan->nodes[i].disks->count; j++) {
            struct capacity_volume *volume = plan->nodes[i].disks->directories[j].volume;

            volume->used += volume->planned - volume->leaving;
            volume->planned = 0;
            volume->leaving = 0;
        }
    }
    for (size_t i = 0; i < plan->row_count; i++) {
        for (int32_t at = 0; at < plan->rows[i].count; at++) {
            plan->rows[i].storage[at].added = false;
        }
    }
}

static void kill_node(struct reassignment_plan *plan, int32_t id)
{
    plan->nodes[id].dead = true;
    plan->nodes[id].usable = false;
}

static int32_t rack_conflicts(const struct reassignment_plan *plan, const struct reassignment_row *row)
{
    int32_t conflicts = 0;

    for (int32_t i = 0; i < row->count; i++) {
        conflicts += reassignment_rack_taken(plan, row, i, &plan->nodes[row->replicas[i]]) ? 1 : 0;
    }
    return conflicts;
}

static void check_step(const struct reassignment_plan *plan, const struct balance_step *step)
{
    const struct reassignment_row *row = &plan->rows[step->row];

    assert_true(row->changed); /* and the caller resets that, so no row has two steps */
    assert_true(step->reason == BALANCE_HEAL ? row->may_heal && plan->nodes[step->from].dead
                                             : row->may_balance && plan->nodes[step->from].usable);
    assert_true(plan->nodes[step->to].usable);
    assert_true(ids_have(row->replicas, row->count, step->to));
    assert_int_equal(ids_have(row->replicas, row->count, step->from), step->reason == BALANCE_LEADER);
    for (int32_t i = 0; i < row->count; i++) {
        assert_false(ids_have(row->replicas, i, row->replicas[i]));
    }
}

/* Plans once, and counts the plan as carried out. Adds its steps to `counts`, by reason, and returns their number. */
static size_t plan_once(struct reassignment_plan *plan, size_t counts[BALANCE_REASONS])
{
    struct balance_outcome outcome;

    balance_plan(plan, &ALL, &outcome);
    const struct balance_step *steps = (const void *)outcome.steps.data;

    for (size_t i = 0; i < outcome.step_count; i++) {
        check_step(plan, &steps[i]);
        assert_true(i == 0 || steps[i - 1].reason <= steps[i].reason);
        plan->rows[steps[i].row].changed = false;
        counts[steps[i].reason]++;
    }
    assert_int_equal(reassignment_plan_changes(plan), 0);
    settle_disks(plan);
    buffer_deinit(&outcome.steps);
    return outcome.step_count;
}

/* Returns the number of steps that copy a replica. */
static size_t converge(struct reassignment_plan *plan, size_t counts[BALANCE_REASONS])
{
    size_t steps = 0;
    size_t more;

    memset(counts, 0, BALANCE_REASONS * sizeof(*counts));
    for (int round = 0; (more = plan_once(plan, counts)) > 0; round++) {
        assert_true(round < ROUNDS_MAX);
        steps += more;
    }
    return steps - counts[BALANCE_LEADER];
}

static struct balance_outcome outcome_of(struct reassignment_plan *plan, unsigned goals)
{
    struct balance_options options = ALL;
    struct balance_outcome outcome;

    options.goals = goals;
    balance_plan(plan, &options, &outcome);
    buffer_deinit(&outcome.steps);
    return outcome;
}

static void the_fewest_copies_are_healed_first(void **state)
{
    struct reassignment_plan plan;
    struct balance_outcome outcome;

    (void)state;
    add_nodes(&plan, 6, 3, 3);
    add_row(&plan, (int32_t[]){0, 4, 5}, 3, 0, 0);
    add_row(&plan, (int32_t[]){0, 1, 2}, 3, 0, 0);
    add_row(&plan, (int32_t[]){3, 4, 5}, 3, 0, 0);
    kill_node(&plan, 0);
    kill_node(&plan, 1);
    balance_plan(&plan, &(struct balance_options){.goals = BALANCE_GOAL(BALANCE_HEAL), .steps_max = 9}, &outcome);
    const struct balance_step *steps = (const void *)outcome.steps.data;

    assert_int_equal(outcome.step_count, 2);
    assert_int_equal(steps[0].row, 1);
    assert_int_equal(steps[1].row, 0);
    assert_int_equal(steps[1].to, 3); /* the only node of the dead one's rack, although others are emptier */
    buffer_deinit(&outcome.steps);
    reassignment_plan_deinit(&plan);
}

static void what_cannot_be_healed_is_counted_by_its_cause(void **state)
{
    struct reassignment_plan plan;
    struct balance_outcome outcome;

    (void)state;
    add_nodes(&plan, 3, 4, 0);
    add_row(&plan, (int32_t[]){0, 1, 2}, 3, 0, 0);
    add_row(&plan, (int32_t[]){0, 1}, 2, 0, 81);
    add_row(&plan, (int32_t[]){0, 1}, 2, 0, 0)->may_heal = false;
    add_row(&plan, (int32_t[]){0, 1}, 2, 0, 0)->unsized = true;
    (void)add_disk(&plan, 2, 0, 100);
    kill_node(&plan, 0);
    outcome = outcome_of(&plan, BALANCE_GOAL(BALANCE_HEAL));
    assert_int_equal(outcome.step_count, 0);
    assert_int_equal(outcome.unhealed[BALANCE_WITHOUT_NODE], 1);
    assert_int_equal(outcome.unhealed[BALANCE_WITHOUT_SPACE], 1);
    assert_int_equal(outcome.unhealed[BALANCE_UNTOUCHABLE], 1);
    assert_int_equal(outcome.unhealed[BALANCE_WITHOUT_SIZE], 1);
    assert_int_equal(outcome.named[BALANCE_WITHOUT_SPACE][0].row, 1);
    assert_int_equal(outcome.named[BALANCE_UNTOUCHABLE][0].row, 2);
    assert_int_equal(outcome.named[BALANCE_WITHOUT_SIZE][0].row, 3);
    reassignment_plan_deinit(&plan);
}

static void the_most_urgent_unhealed_partitions_are_named(void **state)
{
    struct reassignment_plan plan;

    (void)state;
    add_nodes(&plan, 3, BALANCE_UNHEALED_NAMED + 2, 0);
    for (int i = 0; i <= BALANCE_UNHEALED_NAMED; i++) {
        add_row(&plan, (int32_t[]){0, 1, 2}, 3, 0, 0)->may_heal = false;
        plan.rows[i].topic = i < BALANCE_UNHEALED_NAMED ? STRING("__consumer_offsets") : STRING("orders");
    }
    add_row(&plan, (int32_t[]){1, 2}, 2, 0, 0)->may_heal = false;
    kill_node(&plan, 2);
    const struct balance_outcome outcome = outcome_of(&plan, BALANCE_GOAL(BALANCE_HEAL));

    assert_int_equal(outcome.unhealed[BALANCE_UNTOUCHABLE], BALANCE_UNHEALED_NAMED + 2);
    assert_int_equal(outcome.named[BALANCE_UNTOUCHABLE][0].row, BALANCE_UNHEALED_NAMED + 1);
    assert_int_equal(outcome.named[BALANCE_UNTOUCHABLE][0].node, 2);
    assert_int_equal(outcome.named[BALANCE_UNTOUCHABLE][1].row, BALANCE_UNHEALED_NAMED);
    assert_int_equal(outcome.named[BALANCE_UNTOUCHABLE][2].row, 0);
    assert_int_equal(outcome.named[BALANCE_WITHOUT_RACK][0].node, 0); /* the next list is untouched */
    reassignment_plan_deinit(&plan);
}

static void leaders_move_before_data(void **state)
{
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];

    (void)state;
    add_nodes(&plan, 3, 30, 0);
    for (int i = 0; i < 30; i++) {
        add_row(&plan, (int32_t[]){0, 1, 2}, 3, 1e6F, GIB);
    }
    assert_int_equal(outcome_of(&plan, 0).uneven, BALANCE_GOAL(BALANCE_LEADER) | BALANCE_GOAL(BALANCE_LOAD));
    assert_int_equal(converge(&plan, counts), 0);
    assert_in_range(counts[BALANCE_LEADER], 17, 20);
    assert_int_equal(outcome_of(&plan, 0).uneven, 0);
    reassignment_plan_deinit(&plan);
}

/* Node 0 has one busy replica, and the others have 96 quiet ones each. */
static size_t count_moves_to_a_busy_node(float its_load)
{
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];

    add_nodes(&plan, 3, 193, 0);
    add_row(&plan, (int32_t[]){0}, 1, its_load, 0);
    for (int32_t i = 0; i < 192; i++) {
        add_row(&plan, (int32_t[]){1 + i % 2}, 1, 1e6F, 0);
    }
    const size_t moves = converge(&plan, counts);

    assert_int_equal(moves, counts[BALANCE_COUNT]);
    reassignment_plan_deinit(&plan);
    return moves;
}

static void a_later_goal_stays_clear_of_where_an_earlier_one_acts(void **state)
{
    (void)state;
    assert_int_equal(count_moves_to_a_busy_node(98e6F), 3);
    assert_int_equal(count_moves_to_a_busy_node(107e6F), 0); /* 7 % above the mean */
}

static void little_load_is_ignored(void **state)
{
    struct reassignment_plan plan;

    (void)state;
    add_nodes(&plan, 3, 30, 0);
    for (int i = 0; i < 30; i++) {
        add_row(&plan, (int32_t[]){0, 1, 2}, 3, 100, 1000);
    }
    assert_int_equal(outcome_of(&plan, BALANCE_ALL_GOALS).step_count, 0);
    reassignment_plan_deinit(&plan);
}

static void a_hot_partition_stays_and_its_neighbours_leave(void **state)
{
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];

    (void)state;
    add_nodes(&plan, 3, 31, 0);
    add_row(&plan, (int32_t[]){0}, 1, 1e8F, 0);
    for (int32_t i = 0; i < 30; i++) {
        add_row(&plan, (int32_t[]){i % 3}, 1, 1e6F, 0);
    }
    assert_int_equal(converge(&plan, counts), 10);
    assert_int_equal(plan.rows[0].replicas[0], 0);
    assert_int_equal(plan.nodes[0].replicas, 1);
    reassignment_plan_deinit(&plan);
}

static void a_full_disk_is_relieved_and_no_other_is_filled(void **state)
{
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];

    (void)state;
    add_nodes(&plan, 3, 30, 0);
    for (int32_t i = 0; i < 30; i++) {
        add_row(&plan, (int32_t[]){i % 3}, 1, 0, 1000);
    }
    const struct capacity_volume *full = add_disk(&plan, 0, 71000, 19000);
    const struct capacity_volume *nearly_full = add_disk(&plan, 1, 64500, 25500);

    (void)add_disk(&plan, 2, 0, 90000);
    (void)converge(&plan, counts);
    assert_int_equal(counts[BALANCE_DISK_FULL], 6);
    assert_true(full->used <= 75000 && nearly_full->used <= 75000);
    reassignment_plan_deinit(&plan);
}

static void only_the_replicas_of_a_full_directory_relieve_it(void **state)
{
    const struct capacity_report disks[] = {{.total = 1000, .used = 100}, {.total = 1000, .used = 850}};
    struct reassignment_plan plan;

    (void)state;
    add_nodes(&plan, 2, 2, 0);
    plan.nodes[0].disks = capacity_add_node(capacity, 0, disks, 2);
    add_row(&plan, (int32_t[]){0}, 1, 0, 100)->storage[0].directory = 1;
    add_row(&plan, (int32_t[]){0}, 1, 0, 200)->storage[0].directory = 2;
    assert_int_equal(outcome_of(&plan, BALANCE_GOAL(BALANCE_DISK_FULL)).step_count, 1);
    assert_true(plan.rows[1].changed);
    reassignment_plan_deinit(&plan);
}

/* Heals five replicas of 20 bytes onto nodes 1 and 2, and returns how many of them fit. */
static size_t heal_onto(const struct capacity_report *first, int32_t count, struct capacity_report second)
{
    struct reassignment_plan plan;

    add_nodes(&plan, 3, 5, 0);
    plan.nodes[1].disks = capacity_add_node(capacity, 1, first, count);
    plan.nodes[2].disks = capacity_add_node(capacity, 2, &second, 1);
    for (int i = 0; i < 5; i++) {
        add_row(&plan, (int32_t[]){0}, 1, 0, 20);
    }
    kill_node(&plan, 0);
    const size_t steps = outcome_of(&plan, BALANCE_GOAL(BALANCE_HEAL)).step_count;

    for (int32_t i = 0; i < count; i++) {
        assert_false(capacity_exceeded(plan.nodes[1].disks->directories[i].volume));
    }
    reassignment_plan_deinit(&plan);
    return steps;
}

static void healing_counts_each_file_system_once(void **state)
{
    const struct capacity_report full = {.total = 100, .used = 80};
    const struct capacity_report shared = {.volume = 7, .total = 100, .used = 40};

    (void)state;
    assert_int_equal(heal_onto((struct capacity_report[]){{.total = 100, .used = 70}, {.total = 100}}, 2, full), 4);
    assert_int_equal(heal_onto((struct capacity_report[]){shared, shared}, 2, full), 2);
    assert_int_equal(heal_onto(&shared, 1, shared), 2);
}

/* Node 2 is dead. Node 5, the other one of its rack, is not usable. */
static struct balance_outcome heal_without_rack(bool expected, bool may_wait)
{
    struct reassignment_plan plan;

    add_nodes(&plan, 6, 1, 3);
    add_row(&plan, (int32_t[]){0, 1, 2}, 3, 0, 0)->may_wait = may_wait;
    kill_node(&plan, 2);
    plan.nodes[5].usable = false;
    plan.nodes[5].expected = expected;
    const struct balance_outcome outcome = outcome_of(&plan, BALANCE_GOAL(BALANCE_HEAL));

    reassignment_plan_deinit(&plan);
    return outcome;
}

static void healing_waits_for_a_rack_only_if_that_is_safe_and_can_help(void **state)
{
    (void)state;
    assert_int_equal(heal_without_rack(true, true).unhealed[BALANCE_WITHOUT_RACK], 1);
    assert_int_equal(heal_without_rack(true, true).step_count, 0);
    assert_int_equal(heal_without_rack(true, false).step_count, 1);
    assert_int_equal(heal_without_rack(false, true).step_count, 1);
}

static void a_drain_places_large_replicas_first_and_shows_what_does_not_fit(void **state)
{
    (void)state;
    for (int64_t largest = 80; largest <= 81; largest++) {
        struct reassignment_plan plan;

        add_nodes(&plan, 3, 3, 0);
        add_row(&plan, (int32_t[]){0}, 1, 0, 40);
        add_row(&plan, (int32_t[]){0}, 1, 0, 40);
        add_row(&plan, (int32_t[]){0}, 1, 0, largest);
        const struct capacity_volume *first = add_disk(&plan, 1, 0, 100);
        const struct capacity_volume *second = add_disk(&plan, 2, 0, 100);

        assert_true(reassignment_plan_empty(&plan, 0));
        assert_int_equal(capacity_exceeded(first), largest > 80);
        assert_false(capacity_exceeded(second));
        reassignment_plan_deinit(&plan);
    }
}

static void manual_plans_keep_and_restore_racks(void **state)
{
    struct reassignment_plan plan;

    (void)state;
    add_nodes(&plan, 6, 2, 3);
    const struct reassignment_row *row = add_row(&plan, (int32_t[]){0, 3, 1}, 3, 0, 0);

    reassignment_plan_balance(&plan);
    assert_int_equal(reassignment_rack_count(&plan, row), 3);
    row = add_row(&plan, (int32_t[]){0, 1, 3}, 3, 0, 0);
    assert_true(reassignment_plan_replicas(&plan, 2));
    assert_int_equal(reassignment_rack_count(&plan, row), 2);
    reassignment_plan_deinit(&plan);
}

/* 48 partitions of three replicas lie evenly on the first `used` nodes. */
static void add_even_rows(struct reassignment_plan *plan, int32_t nodes, int32_t used, float bytes_in)
{
    add_nodes(plan, nodes, 48, 0);
    for (int32_t i = 0; i < 48; i++) {
        (void)add_row(plan, (const int32_t[]){i % used, (i + 1) % used, (i + 2) % used}, 3, bytes_in, 0);
    }
}

/* Ends the plan. */
static void expect_leaders_up_to(struct reassignment_plan *plan, int most)
{
    for (size_t node = 0; node < plan->node_count; node++) {
        int count = 0;

        for (size_t i = 0; i < plan->row_count; i++) {
            count += plan->rows[i].replicas[0] == (int32_t)node;
        }
        assert_in_range(count, 0, most);
    }
    reassignment_plan_deinit(plan);
}

static void no_plan_gathers_the_leaders_on_one_node(void **state)
{
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];

    (void)state;
    add_even_rows(&plan, 4, 3, 0);
    reassignment_plan_balance(&plan);
    expect_leaders_up_to(&plan, 12);
    add_even_rows(&plan, 4, 4, 0);
    assert_true(reassignment_plan_empty(&plan, 0));
    expect_leaders_up_to(&plan, 16);
    for (int32_t replicas = 1; replicas <= 4; replicas++) {
        add_even_rows(&plan, 4, 4, 0);
        assert_true(reassignment_plan_replicas(&plan, replicas));
        expect_leaders_up_to(&plan, 12);
    }
    for (int busy = 0; busy < 2; busy++) {
        add_even_rows(&plan, 4, 3, busy ? 1e6F : 0);
        (void)converge(&plan, counts);
        expect_leaders_up_to(&plan, 16);
        add_even_rows(&plan, 4, 4, busy ? 1e6F : 0);
        kill_node(&plan, 0);
        (void)converge(&plan, counts);
        expect_leaders_up_to(&plan, 18);
    }
}

static void a_new_node_leads_some_of_each_topic(void **state)
{
    static const char *const topics[] = {"a", "b", "c", "d"};
    struct reassignment_plan plan;
    int led[4] = {0};

    (void)state;
    add_nodes(&plan, 4, 48, 0);
    for (int32_t i = 0; i < 48; i++) {
        reassignment_plan_add_partition(&plan, string_of(topics[i / 12]), i % 12,
                                        (const int32_t[]){i % 3, (i + 1) % 3, (i + 2) % 3}, 3);
    }
    reassignment_plan_balance(&plan);
    for (size_t i = 0; i < 48; i++) {
        led[i / 12] += plan.rows[i].replicas[0] == 3;
    }
    for (size_t i = 0; i < 4; i++) {
        assert_in_range(led[i], 2, 4);
    }
    reassignment_plan_deinit(&plan);
}

/* The topic of the group offsets has many partitions and almost no data. */
static void a_new_node_gets_the_same_share_of_small_and_large_topics(void **state)
{
    struct reassignment_plan plan;
    int held[2] = {0};

    (void)state;
    add_nodes(&plan, 5, 58, 0);
    for (int32_t i = 0; i < 58; i++) {
        reassignment_plan_add_partition(&plan, string_of(i < 50 ? "__consumer_offsets" : "orders"), i % 50,
                                        (const int32_t[]){i % 4, (i + 1) % 4, (i + 2) % 4}, 3);
    }
    reassignment_plan_balance(&plan);
    for (size_t i = 0; i < 58; i++) {
        held[i / 50] += ids_have(plan.rows[i].replicas, 3, 4);
    }
    assert_in_range(held[0], 28, 32);
    assert_in_range(held[1], 4, 6);
    reassignment_plan_deinit(&plan);
}

static void a_larger_disk_gets_more(void **state)
{
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];

    (void)state;
    add_nodes(&plan, 2, 100, 0);
    for (int32_t i = 0; i < 100; i++) {
        add_row(&plan, (int32_t[]){i % 2}, 1, 0, GIB);
    }
    (void)add_disk(&plan, 0, 0, 950 * GIB);
    (void)add_disk(&plan, 1, 0, 2950 * GIB);
    (void)converge(&plan, counts);
    assert_in_range(plan.nodes[0].replicas, 23, 27);
    reassignment_plan_deinit(&plan);
}

/* Mostly quiet partitions, and a few that are a hundred times as busy. */
static float draw_rate(struct prng *prng)
{
    return 2e6F / (float)(1 + prng_below(prng, 100));
}

/* Three replicas in different racks, on the first `nodes` nodes, of which there are a multiple of three. */
static void add_spread_rows(struct reassignment_plan *plan, struct prng *prng, int32_t nodes, size_t partitions)
{
    for (size_t i = 0; i < partitions; i++) {
        const float rate = draw_rate(prng);
        int32_t replicas[3];

        for (size_t j = 0; j < 3; j++) {
            replicas[j] = (int32_t)(3 * prng_below(prng, (uint64_t)nodes / 3) + (i + j) % 3);
        }
        add_row(plan, replicas, 3, rate, (int64_t)rate * 3600)->bytes_out = rate * (float)prng_below(prng, 3);
    }
}

static void a_large_cluster_converges_with_few_moves_and_then_rests(void **state)
{
    const int32_t nodes = getenv("BALANCE_SCALE") != NULL && strcmp(getenv("BALANCE_SCALE"), "full") == 0 ? 300 : 30;
    const size_t partitions = (size_t)nodes * 2000 / 3;
    const int32_t added = nodes / 10;
    /* Each new node has to reach the lower end of the tolerance. */
    const size_t least = (size_t)((1 - BALANCE_EVEN) * 2000 * added);
    struct reassignment_plan plan;
    size_t counts[BALANCE_REASONS];
    struct prng prng;

    (void)state;
    prng_init(&prng, 1);
    add_nodes(&plan, nodes, partitions, 3);
    add_spread_rows(&plan, &prng, nodes - added, partitions);
    const clock_t began = clock();
    const size_t moves = converge(&plan, counts);

    print_message("%d nodes, %zu partitions: %zu moves, of at least %zu, and %zu leader changes in %.2f s of CPU\n",
                  nodes, partitions, moves, least, counts[BALANCE_LEADER], (double)(clock() - began) / CLOCKS_PER_SEC);
    assert_true(moves <= 2 * least);
    assert_int_equal(outcome_of(&plan, 0).uneven, 0);

    /* Steady load with noise in its measurement starts nothing. */
    for (size_t i = 0; i < partitions; i++) {
        assert_int_equal(rack_conflicts(&plan, &plan.rows[i]), 0);
        plan.rows[i].bytes_in *= 0.8F + (float)prng_below(&prng, 41) / 100;
    }
    assert_int_equal(outcome_of(&plan, 0).uneven, 0);

    /* Healing moves exactly the dead node's replicas. */
    const int64_t lost = plan.nodes[0].replicas;

    kill_node(&plan, 0);
    assert_int_equal(outcome_of(&plan, BALANCE_GOAL(BALANCE_HEAL)).step_count, lost);
    assert_int_equal(plan.nodes[0].replicas, 0);
    reassignment_plan_deinit(&plan);
}

static void draw_cluster(struct reassignment_plan *plan, struct prng *prng)
{
    const int32_t nodes = 1 + (int32_t)prng_below(prng, 12);
    const int32_t holders = 1 + (int32_t)prng_below(prng, (uint64_t)nodes);
    const size_t partitions = prng_below(prng, 150);

    add_nodes(plan, nodes, partitions, (int32_t)prng_below(prng, ARRAY_COUNT(RACKS) + 1));
    for (size_t i = 0; i < partitions; i++) {
        const int32_t count = 1 + (int32_t)prng_below(prng, holders < 4 ? (uint64_t)holders : 4);
        int32_t replicas[4];
        struct reassignment_row *row;

        for (int32_t j = 0; j < count; j++) {
            do {
                replicas[j] = (int32_t)prng_below(prng, (uint64_t)holders);
            } while (ids_have(replicas, j, replicas[j]));
        }
        row = add_row(plan, replicas, count, draw_rate(prng), (int64_t)draw_rate(prng) * 1000);
        row->may_balance = prng_below(prng, 10) != 0;
        row->may_spread = row->may_balance;
        row->may_heal = prng_below(prng, 10) != 0;
    }
    for (int32_t i = 0; i < nodes; i++) {
        (void)add_disk(plan, i, 0, (1 + (int64_t)prng_below(prng, 20)) * GIB);
        plan->nodes[i].usable = prng_below(prng, 10) != 0;
        plan->nodes[i].dead = !plan->nodes[i].usable && prng_below(prng, 3) != 0;
    }
}

/* check_step has the properties of single steps. */
static void any_cluster_converges_within_its_limits(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct reassignment_plan plan;
        size_t counts[BALANCE_REASONS];
        int64_t used[12];
        size_t replicas = 0;
        struct prng prng;

        prng_init(&prng, seed);
        draw_cluster(&plan, &prng);
        for (size_t i = 0; i < plan.node_count; i++) {
            used[i] = plan.nodes[i].disks->directories->volume->used;
            replicas += (size_t)plan.nodes[i].replicas;
        }
        assert_true(converge(&plan, counts) <= 2 * replicas);
        for (size_t i = 0; i < plan.node_count; i++) {
            const struct reassignment_node *node = &plan.nodes[i];
            const struct capacity_volume *volume = node->disks->directories->volume;

            assert_true(volume->used <= used[i] || (double)volume->used <= 0.8 * (double)volume->total);
            replicas -= (size_t)node->replicas;
        }
        assert_int_equal(replicas, 0);
        reassignment_plan_deinit(&plan);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_fewest_copies_are_healed_first),
        cmocka_unit_test(what_cannot_be_healed_is_counted_by_its_cause),
        cmocka_unit_test(the_most_urgent_unhealed_partitions_are_named),
        cmocka_unit_test(leaders_move_before_data),
        cmocka_unit_test(a_later_goal_stays_clear_of_where_an_earlier_one_acts),
        cmocka_unit_test(little_load_is_ignored),
        cmocka_unit_test(a_hot_partition_stays_and_its_neighbours_leave),
        cmocka_unit_test(a_full_disk_is_relieved_and_no_other_is_filled),
        cmocka_unit_test(only_the_replicas_of_a_full_directory_relieve_it),
        cmocka_unit_test(healing_counts_each_file_system_once),
        cmocka_unit_test(healing_waits_for_a_rack_only_if_that_is_safe_and_can_help),
        cmocka_unit_test(a_drain_places_large_replicas_first_and_shows_what_does_not_fit),
        cmocka_unit_test(manual_plans_keep_and_restore_racks),
        cmocka_unit_test(no_plan_gathers_the_leaders_on_one_node),
        cmocka_unit_test(a_new_node_leads_some_of_each_topic),
        cmocka_unit_test(a_new_node_gets_the_same_share_of_small_and_large_topics),
        cmocka_unit_test(a_larger_disk_gets_more),
        cmocka_unit_test(a_large_cluster_converges_with_few_moves_and_then_rests),
        cmocka_unit_test(any_cluster_converges_within_its_limits),
    };

    arena_init(&arena, SIZE_MAX / 2);
    const int failed = cmocka_run_group_tests_name("balancer goals", tests, NULL, NULL);

    arena_deinit(&arena);
    return failed;
}
