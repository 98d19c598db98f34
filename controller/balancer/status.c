/* Describes the balancer for DescribeQuorum, the metrics and the log. */
#include "controller/balancer/balancer_private.h"

#include "common/base/format.h"
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/metadata/move_marks.h"
#include "common/metadata/restore.h"
#include "wire/describe_quorum.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define STEPS_SHOWN_MAX 1000
/* A preview answers the requests of this long after it is complete. */
#define PREVIEW_LIFE_NS NS_PER_SECOND

/* The work that is left. If `answer` is not NULL, its steps are listed there, in `arena`. */
struct tally {
    const struct balancer *balancer;
    struct arena *arena;
    struct describe_quorum_response_balancer *answer;
    int64_t *node_bytes; /* still to be copied to each node of the roster */
    size_t running;
    int64_t bytes;
    int64_t seconds; /* of the node that needs longest */
};

static const char *say(char summary[BALANCER_SUMMARY_SIZE], const char *state, const char *format, ...)
    PRINTF_LIKE(3, 4);

static const char *say(char summary[BALANCER_SUMMARY_SIZE], const char *state, const char *format, ...)
{
    va_list list;

    va_start(list, format);
    format_message(summary, BALANCER_SUMMARY_SIZE, format, list);
    va_end(list);
    return state;
}

/* --- the state --- */

static uint64_t seconds_until(const struct balancer *balancer, uint64_t due_ns)
{
    const uint64_t now_ns = env_now_ns(balancer->machine->env);

    return due_ns > now_ns ? (due_ns - now_ns) / NS_PER_SECOND + 1 : 0;
}

/* The state if the verdict holds up what the mode would do; else NULL. */
static const char *held_state(const struct balancer *balancer, char summary[BALANCER_SUMMARY_SIZE])
{
    const struct roster_verdict *verdict = &balancer->term.verdict;

    /* The nodes that seem to be down may be placeholders, and none of them is to be drained. */
    if (verdict->hold == HOLD_MANY_DOWN && image_restore_is_pending(machine_newest(balancer->machine))) {
        return say(summary, "waiting", "a restore is in progress");
    }
    if (verdict->hold == HOLD_MANY_DOWN) {
        return say(summary, "blocked", "%d of %d nodes are fenced, more than a third: bring them back, or replace "
                   "their replicas with millrace node drain", verdict->absent, verdict->nodes);
    }
    if (verdict->hold == HOLD_RACK_DOWN) {
        return say(summary, "blocked", "the whole rack of node %d is fenced: bring it back, or replace its replicas "
                   "with millrace node drain", verdict->node);
    }
    if (verdict->dead == 0 && verdict->next >= 0) {
        return say(summary, "waiting", "node %d is fenced: healing starts in %" PRIu64 " s unless it returns",
                   verdict->next, seconds_until(balancer, verdict->next_ns));
    }
    if (verdict->hold == HOLD_RESTART && (verdict->dead > 0 || balancer->settings.mode == BALANCER_FULL)) {
        return say(summary, "waiting", "node %d has stopped or restarted recently: nothing is moved during a rolling "
                   "restart", verdict->node);
    }
    return NULL;
}

static const char *partitions_have(size_t count)
{
    return count == 1 ? "partition has" : "partitions have";
}

static const char *unhealed_state(const struct balancer *balancer, char summary[BALANCER_SUMMARY_SIZE])
{
    const size_t *unhealed = balancer->term.plan.outcome.unhealed;
    int obstacle = 0;

    if (balancer->term.plan.goals == 0) {
        return say(summary, "waiting", "planning how to replace the replicas of dead nodes");
    }
    while (obstacle < BALANCE_OBSTACLES && unhealed[obstacle] == 0) {
        obstacle++;
    }
    const size_t count = obstacle < BALANCE_OBSTACLES ? unhealed[obstacle] : 0;
    const char *have = partitions_have(count);

    if (obstacle == BALANCE_WITHOUT_NODE) {
        return say(summary, "blocked", "%zu %s a dead replica, and every available node has %s already: add a node",
                   count, have, count == 1 ? "it" : "them");
    }
    if (obstacle == BALANCE_WITHOUT_SPACE) {
        return say(summary, "blocked", "%zu %s a dead replica, and the other nodes' log directories would be more "
                   "than %d %% full: add a node, or raise balance.disk.max.percent", count, have,
                   balancer->settings.disk_percent);
    }
    if (obstacle == BALANCE_UNTOUCHABLE) {
        return say(summary, "blocked", "%zu %s a dead replica, but %s no leader to copy from or %s recently "
                   "reassigned by an operator: see millrace topic ls --internal --under-replicated", count, have,
                   count == 1 ? "has" : "have", count == 1 ? "was" : "were");
    }
    if (obstacle == BALANCE_WITHOUT_RACK) {
        return say(summary, "waiting", "%zu %s a dead replica, and would lose a rack: healing waits for a node that is "
                   "down or in maintenance, for four times balance.heal.delay.ms at most", count, have);
    }
    if (obstacle == BALANCE_WITHOUT_SIZE) {
        return say(summary, "waiting", "%zu %s a dead replica, and no leader has reported the size yet", count, have);
    }
    return say(summary, "healing", "replacing the replicas of dead nodes");
}

/* The most urgent of these BALANCE_GOAL bits, of which at least one is set. */
static enum balance_reason first_goal(unsigned goals)
{
    return (enum balance_reason)__builtin_ctz(goals);
}

static const char *quantity_of(enum balance_reason goal)
{
    return goal == BALANCE_COUNT ? "replica counts" : goal == BALANCE_DISK ? "stored bytes" : "load";
}

static const char *resting_state(const struct balancer *balancer, char summary[BALANCER_SUMMARY_SIZE])
{
    const struct balancer_term *term = &balancer->term;
    const unsigned uneven = term->plan.outcome.uneven;
    const bool surveyed = term->plan.goals != 0 && (term->evening & ~term->plan.goals) == 0;

    if (term->verdict.hold == HOLD_NODE_DOWN) {
        return say(summary, "waiting", "node %d is in maintenance", term->verdict.node);
    }
    if (balancer->settings.mode != BALANCER_FULL) {
        return say(summary, "idle", "no replica is on a dead node");
    }
    /* A plan that had steps describes the nodes as they were before those steps. */
    if (term->verdict.hold == HOLD_STARTING || !surveyed || term->plan.outcome.planned != 0) {
        return say(summary, "waiting", "collecting the nodes' load");
    }
    if (term->plan.manual > 0) {
        return say(summary, "waiting", "%zu other reassignments are in progress", term->plan.manual);
    }
    if ((uneven & ~term->evening) != 0) {
        const enum balance_reason goal = first_goal(uneven & ~term->evening);
        const uint64_t due_ns = term->uneven_ns[goal] + balancer->settings.window_ns;

        return say(summary, "waiting", "the nodes are uneven: moves start if that lasts for %" PRIu64 " s (%s)",
                   seconds_until(balancer, due_ns), quantity_of(goal));
    }
    if (term->plan.displaced > 0 &&
        config_boolean(balancer->machine->options.config, "auto.leader.rebalance.enable")) {
        return say(summary, "balancing", "electing the preferred leaders");
    }
    if (term->plan.displaced > 0) {
        return say(summary, "idle", "not all preferred leaders lead, so the load may be uneven: run millrace leader "
                   "prefer");
    }
    if (uneven != 0) {
        return say(summary, "idle", "the nodes are uneven, but no permitted move improves that (%s)%s",
                   quantity_of(first_goal(uneven)),
                   term->plan.cooling > 0 ? "; recently moved partitions wait for balance.cooldown.ms" : "");
    }
    return say(summary, "idle", "the nodes are even");
}

/* The BALANCE_GOAL bits of the running moves. */
static unsigned running_goals(const struct image *image)
{
    unsigned goals = 0;

    for (size_t i = 0; i < move_mark_count(image); i++) {
        struct config_image mark;
        struct partition_image partition;

        if (balancer_find_moving(image, move_mark_at(image, i, &mark), &partition)) {
            goals |= BALANCE_GOAL(balance_reason_parse(mark.value));
        }
    }
    return goals;
}

const char *balancer_state(const struct balancer *balancer, char summary[BALANCER_SUMMARY_SIZE])
{
    const struct balancer_term *term = &balancer->term;
    const unsigned goals = running_goals(machine_newest(balancer->machine)) |
                           (term->plan.count > 0 ? BALANCE_GOAL(term->plan.steps[0].reason) : 0);
    const char *held;

    if (balancer->settings.mode == BALANCER_OFF) {
        return say(summary, "off", "dead nodes are not replaced");
    }
    if (balancer->settings.paused) {
        return say(summary, "paused", "no move starts, not even for healing, until millrace balance resume");
    }
    held = held_state(balancer, summary);
    if (held != NULL) {
        return held;
    }
    if ((goals & BALANCE_GOAL(BALANCE_HEAL)) != 0) {
        return say(summary, "healing", "replacing the replicas of dead nodes");
    }
    if (term->verdict.dead > 0) {
        return unhealed_state(balancer, summary);
    }
    if (goals == BALANCE_GOAL(BALANCE_RACK)) {
        return say(summary, "balancing", "moving replicas into the racks that their partitions lack");
    }
    return goals != 0 ? say(summary, "balancing", "evening out the nodes") : resting_state(balancer, summary);
}

/* --- steps --- */

/* Returns the seconds that the node needs for so many bytes. */
static int64_t tally_bytes(struct tally *tally, int32_t id, int64_t bytes)
{
    const struct roster *roster = &tally->balancer->term.roster;
    const struct roster_node *node = roster_find(roster, id);

    if (node == NULL) {
        return 0;
    }
    const int64_t rate = roster_copy_rate(node, &tally->balancer->settings);
    const int64_t seconds = ((tally->node_bytes[node - roster->nodes] += bytes) + rate - 1) / rate;

    tally->bytes += bytes;
    tally->seconds = seconds > tally->seconds ? seconds : tally->seconds;
    return (bytes * (node->copies_in > 1 ? node->copies_in : 1) + rate - 1) / rate;
}

/* NULL: the step is not listed. */
static struct describe_quorum_response_balancer_steps *list_step(const struct tally *tally, struct topic_partition key,
                                                                 enum balance_reason reason)
{
    const struct topic_image *topic = tally->answer != NULL && tally->answer->steps_count < STEPS_SHOWN_MAX
                                          ? image_topic_by_id(machine_newest(tally->balancer->machine), key.topic_id)
                                          : NULL;
    struct describe_quorum_response_balancer_steps *row;

    if (topic == NULL) {
        return NULL;
    }
    row = &tally->answer->steps[tally->answer->steps_count++];
    describe_quorum_response_balancer_steps_init(row);
    row->topic = arena_copy_string(tally->arena, topic_image_name(topic));
    row->partition = key.index;
    row->reason = string_of(balance_reason_name(reason));
    row->explanation = string_of(balance_reason_text(reason));
    row->seconds_left = -1;
    return row;
}

static int64_t reported_size(const struct tally *tally, int32_t id, struct topic_partition key)
{
    const struct broker_heartbeat_request_partition_loads *load =
        roster_moving(roster_find(&tally->balancer->term.roster, id), key.topic_id, key.index);

    return load != NULL ? load->size : 0;
}

static void tally_running(struct tally *tally, struct topic_partition key, const struct partition_image *partition,
                          enum balance_reason reason)
{
    struct describe_quorum_response_balancer_steps unlisted = {.seconds_left = 0};
    struct describe_quorum_response_balancer_steps *row =
        list_step(tally, key, partition->adding_count > 0 ? reason : BALANCE_RETURN);
    const int64_t size = reported_size(tally, partition->leader, key);

    if (row != NULL) {
        row->running = true;
        row->seconds_left = 0;
        row->from_nodes_count = partition->removing_count;
        row->from_nodes = ids_copy(tally->arena, partition->removing, partition->removing_count);
        row->to_nodes_count = partition->adding_count;
        row->to_nodes = ids_copy(tally->arena, partition->adding, partition->adding_count);
    } else {
        row = &unlisted;
    }
    tally->running++;
    for (int16_t i = 0; i < partition->adding_count; i++) {
        const int32_t id = partition->adding[i];
        const int64_t own = ids_have(partition->isr, partition->isr_count, id) ? size : reported_size(tally, id, key);
        const int64_t copied = own < size ? own : size;
        const int64_t seconds = tally_bytes(tally, id, size - copied);

        row->bytes += size;
        row->copied += copied;
        row->seconds_left = seconds > row->seconds_left ? seconds : row->seconds_left;
    }
}

static void tally_steps(struct tally *tally, const struct survey_plan *plan, bool with_running)
{
    const struct image *image = machine_newest(tally->balancer->machine);

    tally->node_bytes = memory_alloc_zero(tally->balancer->term.roster.count + 1, sizeof(*tally->node_bytes));
    for (size_t i = 0; with_running && i < move_mark_count(image); i++) {
        struct config_image mark;
        const struct topic_partition key = move_mark_at(image, i, &mark);
        struct partition_image partition;

        if (balancer_find_moving(image, key, &partition)) {
            tally_running(tally, key, &partition, balance_reason_parse(mark.value));
        }
    }
    for (size_t i = 0; i < plan->count; i++) {
        const struct survey_step *step = &plan->steps[i];
        struct describe_quorum_response_balancer_steps *row = list_step(tally, step->partition, step->reason);

        (void)tally_bytes(tally, step->to, step->size);
        if (row != NULL) {
            row->from_nodes_count = 1;
            row->from_nodes = ids_copy(tally->arena, &step->from, 1);
            row->to_nodes_count = 1;
            row->to_nodes = ids_copy(tally->arena, &step->to, 1);
            row->bytes = step->size;
        }
    }
    memory_free(tally->node_bytes);
}

/* -1: no size is known. */
static int32_t fullest_percent(const struct roster_node *node)
{
    int64_t most = -1;

    for (int32_t i = 0; node->active && i < node->directory_count; i++) {
        const struct broker_heartbeat_request_directories *directory = &node->directories[i];
        const int64_t used = directory->used < directory->total ? directory->used : directory->total;

        if (directory->total > 0 && used * 100 / directory->total > most) {
            most = used * 100 / directory->total;
        }
    }
    return (int32_t)most;
}

static void list_nodes(const struct roster *roster, const struct image *image, struct arena *arena,
                       struct describe_quorum_response_balancer *answer)
{
    static const char *const states[] = {[ROSTER_UP] = "up",
                                         [ROSTER_DRAINED] = "drained",
                                         [ROSTER_MAINTENANCE] = "maintenance",
                                         [ROSTER_DOWN] = "down",
                                         [ROSTER_DEAD] = "dead"};

    answer->nodes_count = (int32_t)roster->count;
    answer->nodes = arena_need(arena, roster->count, sizeof(*answer->nodes));
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_node *node = &roster->nodes[i];
        struct describe_quorum_response_balancer_nodes *row = &answer->nodes[i];

        describe_quorum_response_balancer_nodes_init(row);
        row->node_id = node->id;
        row->state = string_of(states[node->state]);
        row->replicas = (int32_t)image_holdings(image, node->id)->replicas;
        row->load = node->active ? node->load : 0;
        row->disk_percent = fullest_percent(node);
    }
}

static void list_unhealed(const struct survey_plan *plan, const struct image *image, struct arena *arena,
                          struct describe_quorum_response_balancer *answer)
{
    static const struct obstacle_text {
        const char *name;
        const char *text;
    } texts[BALANCE_OBSTACLES] = {
        [BALANCE_WITHOUT_NODE] = {"no_node", "every available node has a replica already: add a node"},
        [BALANCE_WITHOUT_SPACE] = {"no_space", "no other node has room: add a node, or raise balance.disk.max.percent"},
        [BALANCE_UNTOUCHABLE] = {"reassigned", "an operator has reassigned it within balance.heal.delay.ms"},
        [BALANCE_WITHOUT_RACK] = {"rack", "it would lose a rack, and waits for a node that is down or in maintenance"},
        [BALANCE_WITHOUT_SIZE] = {"size", "its leader has not reported its size yet"},
    };
    static const struct obstacle_text leaderless = {"no_leader", "it has no leader to copy from: bring a replica back"};
    /* Partitions without a leader are offline, so they come first. */
    static const enum balance_obstacle order[BALANCE_OBSTACLES] = {
        BALANCE_UNTOUCHABLE, BALANCE_WITHOUT_NODE, BALANCE_WITHOUT_SPACE, BALANCE_WITHOUT_RACK, BALANCE_WITHOUT_SIZE};

    answer->unhealed = arena_need(arena, (size_t)BALANCE_OBSTACLES * BALANCE_UNHEALED_NAMED, sizeof(*answer->unhealed));
    answer->unhealed_count = 0;
    answer->unhealed_total = 0;
    for (size_t next = 0; next < ARRAY_COUNT(order); next++) {
        const enum balance_obstacle obstacle = order[next];

        answer->unhealed_total += (int32_t)plan->outcome.unhealed[obstacle];
        for (size_t i = 0; i < plan->outcome.unhealed[obstacle] && i < BALANCE_UNHEALED_NAMED; i++) {
            const struct topic_partition key = plan->unhealed[obstacle][i];
            const struct topic_image *topic = image_topic_by_id(image, key.topic_id);
            struct partition_image partition;

            if (topic == NULL || !topic_image_partition(topic, key.index, &partition)) {
                answer->unhealed_total--;
                continue;
            }
            const struct obstacle_text *why = partition.leader < 0 ? &leaderless : &texts[obstacle];

            answer->unhealed[answer->unhealed_count++] = (struct describe_quorum_response_balancer_unhealed){
                .topic = arena_copy_string(arena, topic_image_name(topic)),
                .partition = key.index,
                .node_id = plan->outcome.named[obstacle][i].node,
                .reason = string_of(why->name),
                .explanation = string_of(why->text)};
        }
    }
}

void balancer_describe(struct balancer *balancer, enum balancer_view view, struct arena *arena,
                       struct describe_quorum_response *response)
{
    static const char *const modes[] = {[BALANCER_OFF] = "off", [BALANCER_HEAL] = "heal", [BALANCER_FULL] = "full"};
    struct balancer_term *term = &balancer->term;
    struct describe_quorum_response_balancer *answer = arena_need(arena, 1, sizeof(*answer));
    const bool preview = view == BALANCER_VIEW_PREVIEW;
    const struct survey_plan *plan = preview ? &term->preview : &term->plan;
    struct tally tally = {.balancer = balancer, .arena = arena};
    char summary[BALANCER_SUMMARY_SIZE];

    balancer_assess(balancer);
    response->balancer_count = 1;
    response->balancer = answer;
    describe_quorum_response_balancer_init(answer);
    answer->mode = string_of(modes[balancer->settings.mode]);
    answer->disk_max_percent = balancer->settings.disk_percent;
    answer->state = string_of(balancer_state(balancer, summary));
    answer->summary = arena_copy_string(arena, string_of(summary));
    if (preview && (term->previewed_ns == 0 ||
                    env_now_ns(balancer->machine->env) - term->previewed_ns > PREVIEW_LIFE_NS)) {
        answer->state = STRING("planning");
        term->preview_wanted = true;
        balancer_hurry(balancer);
        return;
    }
    if (view != BALANCER_VIEW_SUMMARY) {
        tally.answer = answer;
        answer->steps = arena_need(arena, STEPS_SHOWN_MAX, sizeof(*answer->steps));
        list_nodes(&term->roster, machine_newest(balancer->machine), arena, answer);
    }
    /* While the balancer is off, paused, held up or making its first plan, it does not know what it could heal. */
    if (view != BALANCER_VIEW_SUMMARY && (term->verdict.dead == 0 || plan->goals != 0)) {
        list_unhealed(plan, machine_newest(balancer->machine), arena, answer);
    }
    tally_steps(&tally, plan, !preview);
    answer->state = preview ? STRING("planned") : answer->state;
    answer->steps_left = (int32_t)(tally.running + plan->count);
    answer->truncated = plan->truncated;
    answer->bytes_left = tally.bytes;
    answer->seconds_left = tally.seconds;
}

struct string balancer_rack_notice(const struct balancer *balancer, struct arena *arena)
{
    const struct survey_racks *racks = &balancer->term.racks;
    const bool active = balancer->machine->active && balancer->term.number == balancer->machine->term;
    const struct topic_image *topic =
        active && racks->count > 0 ? image_topic_by_id(balancer->machine->image, racks->example.topic_id) : NULL;
    const enum balancer_mode mode = balancer->settings.mode;

    if (topic == NULL) {
        return STRING("");
    }
    return arena_format(arena, "%zu %s several replicas in one rack and none in another, such as %.*s-%d, so the loss "
                        "of one rack can stop writes: %s", racks->count, partitions_have(racks->count),
                        STRING_ARGS(topic_image_name(topic)), racks->example.index,
                        mode == BALANCER_FULL || (mode == BALANCER_HEAL && racks->unmarked == 0)
                            ? "the balancer repairs that when a node of the other rack is available and has room"
                            : "repair that with millrace move plan | millrace move apply -, or set balance.mode=full");
}

void balancer_find_problems(const struct balancer *balancer, struct problems *problems)
{
    const struct string notice = balancer_rack_notice(balancer, problems->arena);

    if (notice.size > 0) {
        problems_add(problems, PROBLEM_REPLICAS_SHARE_RACK, "%.*s", STRING_ARGS(notice));
    }
}

struct balancer_metrics balancer_measure(const struct balancer *balancer)
{
    struct balancer_metrics metrics = {.moves_started = balancer->moves_started};
    struct tally tally = {.balancer = balancer};
    char summary[BALANCER_SUMMARY_SIZE];

    if (balancer->machine->active && balancer->term.number == balancer->machine->term) {
        tally_steps(&tally, &balancer->term.plan, true);
        metrics.moves_running = tally.running;
        metrics.moves_queued = balancer->term.plan.count;
        metrics.bytes_left = (uint64_t)tally.bytes;
        metrics.dead_nodes = (uint64_t)balancer->term.verdict.dead;
        metrics.blocked = strcmp(balancer_state(balancer, summary), "blocked") == 0;
    }
    return metrics;
}
