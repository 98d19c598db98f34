/* The balancer's schedule. A tick either starts a survey or starts moves, and neither while the other is in flight: a
 * survey then sees every move that was started, and the queue is never older than the moves that it competes with. */
#include "controller/balancer/balancer_private.h"

#include "common/base/memory.h"
#include "common/metadata/directory_states.h"
#include "common/metadata/move_marks.h"
#include "common/trace/trace.h"

#define TICK_IDLE_NS NS_PER_SECOND
#define TICK_BUSY_NS (200 * NS_PER_MS)
/* After moves have started while others wait for their slots. */
#define TICK_MOVING_NS (50 * NS_PER_MS)
/* So many bytes of samples bring the next survey forward. Beyond twice as many, samples are dropped. */
#define SAMPLE_BYTES_DUE ((size_t)4 << 20)
/* Bounds what a node may report for a partition, so that sums cannot overflow. */
#define PARTITION_BYTES_MAX CAPACITY_REPLICA_MAX
/* The least time between a survey and one that changed partitions or newly reported sizes bring forward. */
#define RESURVEY_NS (2 * NS_PER_SECOND)

#define HEALING BALANCE_GOAL(BALANCE_HEAL)
#define IMMEDIATE_GOALS (HEALING | BALANCE_GOAL(BALANCE_RACK) | BALANCE_GOAL(BALANCE_DISK_FULL))

static void drop_plan(struct survey_plan *plan)
{
    memory_free(plan->steps);
    *plan = (struct survey_plan){.count = 0};
}

/* Forgets everything if the controller has lost or regained the active role. */
static void follow_term(struct balancer *balancer)
{
    const struct machine *machine = balancer->machine;
    const uint64_t number = machine->active ? machine->term : 0;
    struct balancer_term *term = &balancer->term;

    if (number == term->number) {
        return;
    }
    roster_deinit(&term->roster);
    space_ledger_deinit(&term->space);
    buffer_deinit(&term->samples);
    buffer_deinit(&term->changes);
    drop_plan(&term->plan);
    drop_plan(&term->preview);
    *term = (struct balancer_term){.number = number, .roster.started_ns = env_now_ns(machine->env)};
    balancer->settings = balancer_settings_read(machine->image, machine->options.config);
    balancer->survey_stale = balancer->surveying;
    if (!balancer->surveying) {
        survey_forget(&balancer->history);
    }
}

static unsigned allowed_goals(const struct balancer *balancer)
{
    const struct roster_verdict *verdict = &balancer->term.verdict;

    if (balancer->settings.mode == BALANCER_OFF || balancer->settings.paused || verdict->hold >= HOLD_RESTART) {
        return 0;
    }
    if (balancer->settings.mode == BALANCER_FULL && verdict->hold == HOLD_NONE) {
        return BALANCE_ALL_GOALS;
    }
    const bool restores_racks = verdict->hold == HOLD_NONE && rack_mark_count(machine_newest(balancer->machine)) > 0;

    return (verdict->dead > 0 ? HEALING : 0) | (restores_racks ? BALANCE_GOAL(BALANCE_RACK) : 0);
}

void balancer_assess(struct balancer *balancer)
{
    const struct machine *machine = balancer->machine;
    struct balancer_term *term = &balancer->term;

    follow_term(balancer);
    const struct roster_verdict before = term->verdict;

    balancer->settings = balancer_settings_read(machine_newest(machine), machine->options.config);
    term->verdict = roster_assess(&term->roster, machine_newest(machine), machine->options.config, &balancer->settings,
                                  env_now_ns(machine->env));
    if (allowed_goals(balancer) != term->allowed || term->verdict.dead != before.dead ||
        term->verdict.signature != before.signature) {
        if (before.dead > 0 && term->verdict.dead == before.dead && allowed_goals(balancer) != 0) {
            /* Only the steps are dropped. The status keeps naming the unhealed partitions until the next survey. */
            term->plan.count = 0;
        } else {
            drop_plan(&term->plan);
        }
        term->allowed = allowed_goals(balancer);
        term->surveyed_ns = 0;
        term->evening = 0;
        memset(term->uneven_ns, 0, sizeof(term->uneven_ns));
    }
}

struct capacity *balancer_capacity(struct balancer *balancer, struct arena *arena, enum capacity_rule rule)
{
    const struct machine *machine = balancer->machine;
    const struct image *image = machine_newest(machine);
    struct capacity *capacity =
        capacity_create(arena, balancer_settings_read(image, machine->options.config).disk_percent, rule);

    follow_term(balancer);
    space_ledger_fill(&balancer->term.space, image, &balancer->term.roster, capacity);
    return capacity;
}

int64_t balancer_partition_size(const struct balancer *balancer, struct uuid topic_id, int32_t index)
{
    return space_ledger_size(&balancer->term.space, (struct topic_partition){topic_id, index});
}

/* A topic with too few replicas must also grow on a disk that other files have filled beyond the limit. */
static struct capacity *growth_capacity(void *balancer, struct arena *arena)
{
    return balancer_capacity(balancer, arena, CAPACITY_MANUAL);
}

static int64_t growth_partition_bytes(void *balancer, struct uuid topic_id, int32_t index)
{
    return balancer_partition_size(balancer, topic_id, index);
}

const struct growth_space *balancer_space(struct balancer *balancer)
{
    balancer->growth_space = (struct growth_space){growth_capacity, growth_partition_bytes, balancer};
    return &balancer->growth_space;
}

void balancer_hurry(struct balancer *balancer)
{
    env_timer_start(balancer->machine->env, &balancer->timer, 0);
}

/* True if the balancer is stopping; then it may be gone. */
static bool check_stopped(struct balancer *balancer)
{
    const bool stopping = balancer->stopped != NULL;

    if (stopping && !balancer->surveying && !balancer->writing) {
        balancer->stopped(balancer->stopped_context);
    }
    return stopping;
}

/* --- surveys --- */

/* A goal is pursued once the nodes have been uneven for a whole window, and until no step is left for it. */
static void note_unevenness(struct balancer *balancer)
{
    struct balancer_term *term = &balancer->term;
    const struct balance_outcome *outcome = &term->plan.outcome;
    const uint64_t now_ns = balancer->survey.now_ns;

    for (int reason = BALANCE_LEADER; reason < BALANCE_REASONS; reason++) {
        const unsigned goal = BALANCE_GOAL(reason);

        if ((outcome->uneven & goal) == 0) {
            term->uneven_ns[reason] = 0;
            term->evening &= (outcome->planned & goal) != 0 ? ~0U : ~goal;
        } else if (term->uneven_ns[reason] == 0) {
            term->uneven_ns[reason] = now_ns;
        } else if (now_ns - term->uneven_ns[reason] >= balancer->settings.window_ns && (term->evening & goal) == 0) {
            term->evening |= goal;
            term->surveyed_ns = 0;
        }
    }
}

static void take_survey(struct balancer *balancer)
{
    struct survey *survey = &balancer->survey;
    struct balancer_term *term = &balancer->term;

    for (size_t i = 0; i < survey->node_count; i++) {
        struct roster_node *node = roster_find(&term->roster, survey->nodes[i].id);

        if (node != NULL) {
            node->load = (int64_t)survey->nodes[i].load;
        }
    }
    term->racks = survey->racks;
    survey->plan.goals = survey->goals;
    if (survey->preview) {
        drop_plan(&term->preview);
        term->preview = survey->plan;
        term->previewed_ns = env_now_ns(balancer->machine->env);
        term->preview_wanted = false;
    } else if (term->surveyed_ns == 0) {
        /* The goals or the nodes have changed while the worker was planning. */
        if (survey->plan.count > 0) {
            trace_info("balancer_plan_outdated", T_INT("steps", (int64_t)survey->plan.count));
        }
        drop_plan(&survey->plan);
    } else {
        drop_plan(&term->plan);
        term->plan = survey->plan;
        if (term->allowed == BALANCE_ALL_GOALS) {
            note_unevenness(balancer);
        }
    }
}

/* The planner counts the first replica as the leader. After a restart or a healing move another replica may lead, and
 * the nodes would not have the planned load until the next periodic election. */
static void prefer_leaders(struct balancer *balancer)
{
    const struct balancer_term *term = &balancer->term;

    if (term->allowed == BALANCE_ALL_GOALS && term->plan.manual == 0 && term->plan.displaced > 0) {
        machine_prefer_leaders(balancer->machine);
    }
}

static void survey_work(struct env_job *job)
{
    survey_run(&CONTAINER_OF(job, struct balancer, job)->survey);
}

static void start_moves(struct balancer *balancer);

static void survey_done(struct env_job *job)
{
    struct balancer *balancer = CONTAINER_OF(job, struct balancer, job);
    struct survey *survey = &balancer->survey;

    follow_term(balancer);
    if (machine_is_active(balancer->machine)) {
        balancer_assess(balancer);
    }
    if (balancer->survey_stale) {
        drop_plan(&survey->plan);
        survey_forget(&balancer->history);
    } else {
        take_survey(balancer);
    }
    image_unref(balancer->surveyed_image);
    buffer_deinit(&survey->samples);
    buffer_deinit(&survey->changes);
    memory_free(survey->nodes);
    arena_deinit(&balancer->survey_arena);
    balancer->surveying = false;
    /* At once, so that moves start even if every tick finds the next survey due. */
    if (!check_stopped(balancer) && machine_is_active(balancer->machine)) {
        prefer_leaders(balancer);
        start_moves(balancer);
    }
}

/* A node that has not measured its disks yet gets no replica until it has, nor does one whose disk is slow or hangs.
 * The planner knows of full disks by their free space. */
static struct survey_node survey_node_of(const struct image *image, const struct roster_node *node, bool preview)
{
    const enum directory_state disks = image_node_state(image, node->id);
    const bool usable =
        node->state == ROSTER_UP && node->directory_count > 0 && disks != DIRECTORY_SLOW && disks != DIRECTORY_HUNG;
    const bool dead = node->state == ROSTER_DEAD || (preview && node->state == ROSTER_DOWN);

    return (struct survey_node){.id = node->id,
                                .usable = usable,
                                .dead = dead,
                                .overdue = node->overdue,
                                .expected = !usable && !dead && node->state != ROSTER_DRAINED,
                                .drained = node->state == ROSTER_DRAINED};
}

static void start_survey(struct balancer *balancer, bool preview)
{
    struct machine *machine = balancer->machine;
    struct balancer_term *term = &balancer->term;
    struct survey *survey = &balancer->survey;

    balancer->surveyed_image = image_ref(machine_newest(machine));
    arena_init(&balancer->survey_arena, SIZE_MAX / 2);
    *survey = (struct survey){
        .history = &balancer->history,
        .image = balancer->surveyed_image,
        .config = machine->options.config,
        .settings = balancer->settings,
        .now_ns = env_now_ns(machine->env),
        .goals = preview ? BALANCE_ALL_GOALS : term->allowed & (IMMEDIATE_GOALS | term->evening),
        .preview = preview,
        .samples = term->samples,
        .changes = term->changes,
        .nodes = memory_alloc_zero(term->roster.count + 1, sizeof(*survey->nodes)),
        .node_count = term->roster.count,
        .capacity = balancer_capacity(balancer, &balancer->survey_arena, CAPACITY_AUTOMATIC),
    };
    buffer_init(&term->samples);
    buffer_init(&term->changes);
    for (size_t i = 0; i < term->roster.count; i++) {
        survey->nodes[i] = survey_node_of(survey->image, &term->roster.nodes[i], preview);
    }
    term->space.changed = false;
    term->surveyed_ns = preview ? term->surveyed_ns : survey->now_ns;
    balancer->surveying = true;
    balancer->survey_stale = false;
    balancer->job = (struct env_job){.work = survey_work, .done = survey_done};
    env_submit(machine->env, ENV_LANE_BACKGROUND, &balancer->job);
}

/* --- moves --- */

static void moves_written(struct machine_write *write, enum status status)
{
    struct balancer *balancer = write->context;

    follow_term(balancer);
    if (status == STATUS_OK && balancer->written.size > 0 && balancer->term.number != 0) {
        balancer->moves_started += balancer->written.size / sizeof(struct survey_change);
        buffer_append(&balancer->term.changes, balancer->written.data, balancer->written.size);
        if (balancer->term.plan.count > 0 && balancer->stopped == NULL) {
            env_timer_start(balancer->machine->env, &balancer->timer, TICK_MOVING_NS);
        }
    }
    balancer->writing = false;
    (void)check_stopped(balancer);
}

static void start_moves(struct balancer *balancer)
{
    struct arena arena;
    struct record_list records;
    struct decision decision;
    const struct image *image = machine_newest(balancer->machine);

    if (balancer->term.plan.count == 0 && move_mark_count(image) == 0 && rack_mark_count(image) == 0 &&
        order_mark_count(image) == 0) {
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(balancer->machine, &arena, &records, &decision);
    balancer_decide_moves(balancer, &decision);
    if (records.count > 0) {
        balancer->writing = true;
        balancer->write = (struct machine_write){.done = moves_written, .context = balancer};
        machine_propose(balancer->machine, &decision, &balancer->write);
    }
    arena_deinit(&arena);
}

/* --- the tick --- */

static void log_state(struct balancer *balancer)
{
    char summary[BALANCER_SUMMARY_SIZE];
    const char *state = balancer_state(balancer, summary);

    if (balancer->term.logged == NULL || strcmp(state, balancer->term.logged) != 0) {
        if (strcmp(state, "blocked") == 0) {
            trace_warn("healing_blocked", T_TEXT("why", summary));
        } else if (balancer->term.logged != NULL) {
            trace_info("balancer_state", T_TEXT("state", state), T_TEXT("why", summary));
        }
    }
    balancer->term.logged = state;
}

static bool has_racks(const struct image *image)
{
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (image_broker_at(image, i)->rack.size > 0) {
            return true;
        }
    }
    return false;
}

/* While no step is queued, a survey comes early for the rest of a truncated plan, for the sizes that healing waits for,
 * and to keep the report about racks current. */
static bool survey_is_due(const struct balancer *balancer)
{
    const struct balancer_term *term = &balancer->term;
    const uint64_t age_ns = env_now_ns(balancer->machine->env) - term->surveyed_ns;

    if (term->surveyed_ns == 0 || age_ns >= balancer->settings.interval_ns || term->samples.size >= SAMPLE_BYTES_DUE) {
        return true;
    }
    return age_ns >= RESURVEY_NS && term->plan.count == 0 &&
           (term->plan.truncated || (term->plan.outcome.unhealed[BALANCE_WITHOUT_SIZE] > 0 && term->samples.size > 0) ||
            (term->space.changed && has_racks(machine_newest(balancer->machine))));
}

static void tick(void *context)
{
    struct balancer *balancer = context;
    struct machine *machine = balancer->machine;
    struct balancer_term *term = &balancer->term;

    follow_term(balancer);
    if (machine_is_active(machine) && !balancer->surveying && !balancer->writing) {
        balancer_assess(balancer);
        log_state(balancer);
        space_ledger_follow(&term->space, machine_newest(machine), &term->roster);
        if (survey_is_due(balancer)) {
            start_survey(balancer, false);
        } else if (term->preview_wanted) {
            start_survey(balancer, true);
        } else {
            start_moves(balancer);
        }
    }
    const bool busy = machine->active && (term->plan.count > 0 || term->preview_wanted || term->surveyed_ns == 0 ||
                                          move_mark_count(machine->image) > 0 ||
                                          balancer->settings.interval_ns < 2 * TICK_IDLE_NS);

    env_timer_start(machine->env, &balancer->timer, busy ? TICK_BUSY_NS : TICK_IDLE_NS);
}

/* -1: no node is active. */
static int32_t first_active_node(const struct roster *roster)
{
    for (size_t i = 0; i < roster->count; i++) {
        if (roster->nodes[i].active) {
            return roster->nodes[i].id;
        }
    }
    return -1;
}

void balancer_hear(struct balancer *balancer, const struct broker_heartbeat_request *request, struct arena *arena,
                   struct broker_heartbeat_response *response)
{
    struct balancer_term *term = &balancer->term;
    const struct image *image = machine_newest(balancer->machine);
    const uint64_t now_ns = env_now_ns(balancer->machine->env);

    follow_term(balancer);
    response->move_rate = roster_hear(&term->roster, image, &balancer->settings, request, now_ns);
    /* A controller that has just become active knows no sizes, and asks for them at once. */
    const bool urgent = !roster_find(&term->roster, request->broker_id)->listed &&
                        image_holdings(image, request->broker_id)->leading > 0;

    response->load_interval_ms = urgent ? 1 : (int32_t)(balancer->settings.interval_ns / 2 / NS_PER_MS);
    if (request->broker_id == first_active_node(&term->roster)) {
        response->rack_notice = balancer_rack_notice(balancer, arena);
    }
    for (int32_t i = 0; i < request->partition_loads_count; i++) {
        const struct broker_heartbeat_request_partition_loads *load = &request->partition_loads[i];
        const struct survey_sample sample = {{load->topic_id, load->partition}, (float)load->bytes_in,
                                             (float)load->bytes_out, load->size, now_ns};

        if (load->size < 0 || load->bytes_out < 0 || load->size >= PARTITION_BYTES_MAX ||
            load->bytes_in >= PARTITION_BYTES_MAX || load->bytes_out >= PARTITION_BYTES_MAX) {
            continue;
        }
        space_ledger_set_size(&term->space, image, sample.partition, load->size);
        if (term->samples.size < 2 * SAMPLE_BYTES_DUE) {
            buffer_append(&term->samples, &sample, sizeof(sample));
        }
    }
}

struct balancer *balancer_create(struct machine *machine)
{
    struct balancer *balancer = memory_alloc_zero(1, sizeof(*balancer));

    balancer->machine = machine;
    map_init(&balancer->history);
    env_timer_init(&balancer->timer, tick, balancer);
    env_timer_start(machine->env, &balancer->timer, TICK_IDLE_NS);
    return balancer;
}

void balancer_stop(struct balancer *balancer, void (*done)(void *context), void *context)
{
    env_timer_stop(balancer->machine->env, &balancer->timer);
    balancer->stopped = done;
    balancer->stopped_context = context;
    (void)check_stopped(balancer);
}

void balancer_destroy(struct balancer *balancer)
{
    env_timer_stop(balancer->machine->env, &balancer->timer);
    follow_term(balancer); /* the machine is closed, so this releases the term */
    survey_forget(&balancer->history);
    buffer_deinit(&balancer->written);
    memory_free(balancer);
}
