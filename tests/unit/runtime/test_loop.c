/* Turns, timers, hooks, jobs, messages between loops, signals. */
#include "tests/unit/runtime/world.h"

#include "common/runtime/loop.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define SENDERS 2
#define MESSAGES 100000
#define JOBS 1000

struct alarm {
    struct env_timer timer;
    struct world *world;
    char *log;
    char name;
    uint64_t fired_ns;
    uint64_t again_ns; /* restart with this delay once; 0: no */
    bool stop;
};

static void alarm_fire(void *context)
{
    struct alarm *alarm = context;
    const size_t used = strlen(alarm->log);

    alarm->log[used] = alarm->name;
    alarm->log[used + 1] = '\0';
    alarm->fired_ns = env_now_ns(alarm->world->env);
    if (alarm->again_ns > 0) {
        env_timer_start(alarm->world->env, &alarm->timer, alarm->again_ns);
        alarm->again_ns = 0;
    }
    if (alarm->stop) {
        env_stop(alarm->world->env);
    }
}

static void alarm_start(struct alarm *alarm, struct world *world, char *log, char name, uint64_t delay_ns)
{
    *alarm = (struct alarm){.world = world, .log = log, .name = name};
    env_timer_init(&alarm->timer, alarm_fire, alarm);
    env_timer_start(world->env, &alarm->timer, delay_ns);
}

static void timers_fire_in_order_and_not_early(void **state)
{
    struct world *world = *state;
    const uint64_t start_ns = env_now_ns(world->env);
    struct alarm alarms[5];
    char log[16] = "";

    alarm_start(&alarms[0], world, log, 'd', 30 * NS_PER_MS);
    alarm_start(&alarms[1], world, log, 'b', 300000);
    alarm_start(&alarms[2], world, log, 'c', 5 * NS_PER_MS);
    alarm_start(&alarms[3], world, log, 'a', 0);
    alarm_start(&alarms[4], world, log, 'x', NS_PER_MS);
    env_timer_stop(world->env, &alarms[4].timer);
    alarms[0].stop = true;
    world_run(world);
    assert_string_equal(log, "abcd");
    assert_true(alarms[0].fired_ns - start_ns >= 30 * NS_PER_MS);
    assert_true(alarms[1].fired_ns - start_ns >= 300000);
    assert_true(alarms[2].fired_ns - start_ns >= 5 * NS_PER_MS);
}

static void a_timer_does_not_count_what_blocked_before_the_loop_runs(void **state)
{
    struct world *world = *state;
    const uint64_t start_ns = env_now_ns(world->env);
    struct alarm alarm;
    char log[16] = "";

    usleep(20000);
    alarm_start(&alarm, world, log, 'a', 10 * NS_PER_MS);
    alarm.stop = true;
    assert_true(env_next_deadline(world->env) - start_ns >= 30 * NS_PER_MS);
    world_run(world);
}

static void a_timer_can_be_restarted_also_from_its_callback(void **state)
{
    struct world *world = *state;
    const uint64_t start_ns = env_now_ns(world->env);
    struct alarm first;
    struct alarm last;
    char log[16] = "";

    alarm_start(&first, world, log, 'f', NS_PER_MS);
    first.again_ns = 3 * NS_PER_MS;
    alarm_start(&last, world, log, 'l', NS_PER_MS);
    env_timer_start(world->env, &last.timer, 20 * NS_PER_MS);
    while (env_timer_active(&first.timer) || env_timer_active(&last.timer)) {
        world_run_for(world, NS_PER_MS);
    }
    /* The second order is that of a loop whose first turn comes late. */
    assert_true(strcmp(log, "ffl") == 0 || strcmp(log, "flf") == 0);
    assert_true(first.fired_ns - start_ns >= 4 * NS_PER_MS);
    assert_true(last.fired_ns - start_ns >= 20 * NS_PER_MS);
}

static void compute_and_block(void *context)
{
    struct alarm *alarm = context;
    struct timespec began;
    struct timespec now;

    env_timer_start(alarm->world->env, &alarm->timer, 0);
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &began);
    do {
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    } while ((now.tv_sec - began.tv_sec) * 1000000000 + now.tv_nsec - began.tv_nsec < 5000000);
    usleep(30000);
}

static void a_stall_is_measured_with_its_cpu_time(void **state)
{
    struct world *world = *state;
    struct env_hook hook;
    struct alarm alarm;
    char log[16] = "";

    env_hook_init(&hook, compute_and_block, &alarm);
    env_at_turn_end(world->env, &hook);
    alarm_start(&alarm, world, log, 'a', 60 * NS_PER_SECOND);
    alarm.stop = true;
    world_run(world);
    const struct env_stall stall = env_longest_stall(world->env);

    assert_true(stall.cpu_ns >= 5 * NS_PER_MS);
    assert_true(stall.elapsed_ns >= stall.cpu_ns + 20 * NS_PER_MS);
}

static void idle_time_is_no_stall_and_old_ones_expire(void **state)
{
    struct stall_meter meter;

    (void)state;
    stall_meter_start(&meter, 0, 0);
    stall_meter_turn(&meter, 50 * NS_PER_SECOND, 47 * NS_PER_SECOND);
    stall_meter_turn(&meter, 110 * NS_PER_SECOND, 106 * NS_PER_SECOND);
    assert_int_equal(stall_meter_longest(&meter).elapsed_ns, 3 * NS_PER_SECOND);
    stall_meter_turn(&meter, 130 * NS_PER_SECOND, 126 * NS_PER_SECOND);
    assert_int_equal(stall_meter_longest(&meter).elapsed_ns, NS_PER_SECOND);
}

static void short_sleeps_are_precise(void **state)
{
    struct world *world = *state;
    uint64_t late_ns = UINT64_MAX;

    /* One precise sleep is enough: a busy machine delays many, a loop that sleeps in whole milliseconds all. */
    for (int i = 0; i < 10000 && late_ns > 500000; i++) {
        char log[2] = "";
        struct alarm alarm;
        uint64_t deadline_ns;

        world_run_for(world, 1);
        alarm_start(&alarm, world, log, '.', 200000);
        deadline_ns = alarm.timer.node.key;
        alarm.stop = true;
        world_run(world);
        late_ns = alarm.fired_ns - deadline_ns;
    }
    assert_in_range(late_ns, 0, 500000);
}

/* The next sleep of this thread's loop begins so much later, as if the thread had lost its processor. */
static _Thread_local unsigned sleep_delay_us;

int __real_uv_run(uv_loop_t *loop, uv_run_mode mode);
int __wrap_uv_run(uv_loop_t *loop, uv_run_mode mode);

int __wrap_uv_run(uv_loop_t *loop, uv_run_mode mode)
{
    if (mode == UV_RUN_ONCE && sleep_delay_us > 0) {
        usleep(sleep_delay_us);
        sleep_delay_us = 0;
    }
    return __real_uv_run(loop, mode);
}

static void a_timer_fires_that_became_due_just_before_the_sleep(void **state)
{
    struct world *world = *state;

    /* A loop that sleeps for ever does not fire the guard timer of the world either. */
    alarm(WORLD_PATIENCE_NS / NS_PER_SECOND);
    sleep_delay_us = 30000;
    /* On a busy machine, the timer may be due before the loop decides to sleep. */
    while (sleep_delay_us > 0) {
        struct alarm timer;
        char log[2] = "";

        alarm_start(&timer, world, log, 'a', 10 * NS_PER_MS);
        timer.stop = true;
        world_run(world);
        assert_string_equal(log, "a");
    }
    alarm(0);
}

struct chain {
    struct env_hook hook;
    struct world *world;
    uint64_t now_ns;
    unsigned runs;
};

static void chain_run(void *context)
{
    struct chain *chain = context;

    if (chain->runs == 0) {
        chain->now_ns = env_now_ns(chain->world->env);
    }
    assert_int_equal(env_now_ns(chain->world->env), chain->now_ns);
    chain->runs++;
    if (chain->runs < 5) {
        env_at_turn_end(chain->world->env, &chain->hook);
    } else {
        env_stop(chain->world->env);
    }
}

static void hooks_queued_by_hooks_run_in_the_same_turn(void **state)
{
    struct world *world = *state;
    struct chain chain = {.world = world};

    env_hook_init(&chain.hook, chain_run, &chain);
    env_at_turn_end(world->env, &chain.hook);
    world_run(world);
    assert_int_equal(chain.runs, 5);
}

struct work {
    struct env_step step;
    struct env_hook hook; /* at the end of each turn that had a step */
    struct world *world;
    char *log;
    char name;
    int again; /* so many more steps after this one */
};

static void work_turn_ended(void *context)
{
    const struct work *work = context;

    work->log[strlen(work->log)] = '|';
}

static void work_run(struct env_step *step)
{
    struct work *work = CONTAINER_OF(step, struct work, step);

    work->log[strlen(work->log)] = work->name;
    env_at_turn_end(work->world->env, &work->hook);
    if (work->again > 0) {
        work->again--;
        env_step_later(work->world->env, &work->step);
    } else if (work->name == 'c') {
        env_stop(work->world->env);
    }
}

static void work_start(struct work *work, struct world *world, char *log, char name, int again)
{
    *work = (struct work){.world = world, .log = log, .name = name, .again = again, .step.run = work_run};
    list_init(&work->step.link);
    env_hook_init(&work->hook, work_turn_ended, work);
    env_step_later(world->env, &work->step);
}

static void steps_have_a_turn_each_in_the_order_in_which_they_came(void **state)
{
    struct world *world = *state;
    struct work works[3];
    char log[32] = "";

    work_start(&works[0], world, log, 'a', 1);
    work_start(&works[1], world, log, 'b', 0);
    work_start(&works[2], world, log, 'c', 2);
    assert_string_equal(log, "");
    world_run(world);
    assert_string_equal(log, "a|b|c|a|c|c|");
    /* There were none for a while. */
    memset(log, 0, sizeof(log));
    work_start(&works[2], world, log, 'c', 1);
    world_run(world);
    assert_string_equal(log, "c|c|");
}

static void a_cancelled_step_is_not_missed(void **state)
{
    struct world *world = *state;
    struct work works[3];
    char log[32] = "";

    work_start(&works[0], world, log, 'a', 0);
    env_step_cancel(&works[0].step);
    work_start(&works[1], world, log, 'b', 1);
    work_start(&works[0], world, log, 'a', 0);
    env_step_cancel(&works[0].step);
    work_start(&works[2], world, log, 'c', 0);
    world_run(world);
    assert_string_equal(log, "b|c|");
    /* The other part of b was on its way. */
    env_step_cancel(&works[1].step);
    env_step_cancel(&works[1].step);
    memset(log, 0, sizeof(log));
    work_start(&works[2], world, log, 'c', 1);
    world_run(world);
    assert_string_equal(log, "c|c|");
}

struct spender {
    struct env_step step;
    struct env *env;
    uint32_t pieces[4]; /* done in each turn */
    uint32_t turn;
    uint32_t left;
};

/* Each piece costs a quarter of what a step has. */
static void spender_run(struct env_step *step)
{
    struct spender *spender = CONTAINER_OF(step, struct spender, step);

    while (spender->left > 0) {
        spender->left--;
        spender->pieces[spender->turn]++;
        if (env_step_spend(spender->env, step, ENV_TURN_PART / 4)) {
            spender->turn++;
            return;
        }
    }
    env_stop(spender->env);
}

static void a_step_rests_when_it_has_had_its_part_of_the_turn(void **state)
{
    struct world *world = *state;
    struct spender spender = {.step.run = spender_run, .env = world->env, .left = 10};

    list_init(&spender.step.link);
    env_step_later(world->env, &spender.step);
    env_step_later(world->env, &spender.step); /* once is enough */
    world_run(world);
    assert_int_equal(spender.pieces[0], 4);
    assert_int_equal(spender.pieces[1], 4);
    assert_int_equal(spender.pieces[2], 2);
    assert_true(list_empty(&spender.step.link));
}

static void a_budget_begins_anew_with_each_turn(void **state)
{
    struct world *world = *state;
    struct env_budget budget = {0};

    env_spend(world->env, &budget, 3);
    env_spend(world->env, &budget, 4);
    assert_int_equal(env_spent(world->env, &budget), 7);
    env_run_hooks(world->env); /* the turn ends */
    assert_int_equal(env_spent(world->env, &budget), 0);
    env_spend(world->env, &budget, 5);
    assert_int_equal(env_spent(world->env, &budget), 5);
}

static void clocks_and_randomness_are_the_systems(void **state)
{
    struct world *world = *state;
    void *other_state;
    struct world *other;
    const time_t before = time(NULL);
    const int64_t wall_ms = env_wall_ms(world->env);

    assert_in_range(wall_ms / 1000, before - 1, time(NULL) + 1);
    assert_true(env_random(world->env) != env_random(world->env));
    world_open(&other_state);
    other = other_state;
    assert_true(env_random(world->env) != env_random(other->env));
    world_close(&other_state);
}

struct task {
    struct env_job job;
    struct world *world;
    pthread_t worker;
    pthread_t *loop_thread;
    unsigned *done;
    unsigned stop_at;
    unsigned input;
    unsigned output;
};

static void task_work(struct env_job *job)
{
    struct task *task = CONTAINER_OF(job, struct task, job);

    task->worker = pthread_self();
    task->output = task->input * 2;
}

static void task_done(struct env_job *job)
{
    struct task *task = CONTAINER_OF(job, struct task, job);

    assert_true(pthread_equal(pthread_self(), *task->loop_thread));
    assert_false(pthread_equal(task->worker, *task->loop_thread));
    assert_int_equal(task->output, task->input * 2);
    if (++*task->done == task->stop_at) {
        env_stop(task->world->env);
    }
}

static void jobs_work_on_workers_and_are_done_on_the_loop(void **state)
{
    struct world *world = *state;
    struct task *tasks = memory_alloc_zero(JOBS, sizeof(*tasks));
    pthread_t self = pthread_self();
    unsigned done = 0;

    for (unsigned i = 0; i < JOBS; i++) {
        tasks[i] = (struct task){.job = {.work = task_work, .done = task_done},
                                 .world = world,
                                 .loop_thread = &self,
                                 .done = &done,
                                 .stop_at = JOBS,
                                 .input = i};
        env_submit(world->env, (enum env_lane)(i % ENV_LANE_COUNT), &tasks[i].job);
    }
    assert_int_equal(done, 0);
    world_run(world);
    assert_int_equal(done, JOBS);
    memory_free(tasks);
}

/* Jobs that end once all of them run, or after a minute. */
struct meeting {
    struct env_job job;
    struct world *world;
    unsigned *present;
    unsigned *most;
    unsigned *done;
};

#define MEETING_SIZE 5

static void meeting_work(struct env_job *job)
{
    const struct meeting *meeting = CONTAINER_OF(job, struct meeting, job);
    unsigned seen = __atomic_add_fetch(meeting->present, 1, __ATOMIC_SEQ_CST);

    for (int i = 0; i < 60000 && seen < MEETING_SIZE; i++) {
        usleep(1000);
        seen = __atomic_load_n(meeting->present, __ATOMIC_SEQ_CST);
    }
    __atomic_store_n(meeting->most, seen, __ATOMIC_SEQ_CST);
}

static void meeting_done(struct env_job *job)
{
    const struct meeting *meeting = CONTAINER_OF(job, struct meeting, job);

    if (++*meeting->done == MEETING_SIZE) {
        env_stop(meeting->world->env);
    }
}

/* Asserts that all jobs run at once; the first is for drive 0, each next one for `drive_step` more. */
static void meet(struct world *world, uint16_t drive_step)
{
    struct meeting meetings[MEETING_SIZE];
    unsigned present = 0;
    unsigned most = 0;
    unsigned done = 0;

    for (unsigned i = 0; i < MEETING_SIZE; i++) {
        meetings[i] = (struct meeting){.job = {.work = meeting_work, .done = meeting_done},
                                       .world = world,
                                       .present = &present,
                                       .most = &most,
                                       .done = &done};
        env_submit_to(world->env, ENV_LANE_BACKGROUND, (uint16_t)(i * drive_step), &meetings[i].job);
    }
    world_run(world);
    assert_int_equal(most, MEETING_SIZE);
}

static void a_lane_has_as_many_threads_as_it_was_given(void **state)
{
    struct world *world = *state;

    runtime_workers_limit(world->workers, ENV_LANE_BACKGROUND, MEETING_SIZE);
    meet(world, 0);
}

static void no_drive_waits_for_the_threads_of_another(void **state)
{
    struct world *world = *state;

    runtime_workers_limit(world->workers, ENV_LANE_BACKGROUND, 1);
    runtime_workers_add_drives(world->workers, MEETING_SIZE - 1);
    meet(world, 1);
}

struct niceness {
    struct env_job job;
    int nice;
};

static void niceness_work(struct env_job *job)
{
    CONTAINER_OF(job, struct niceness, job)->nice = getpriority(PRIO_PROCESS, 0);
}

static void niceness_done(struct env_job *job)
{
    env_stop(job->env);
}

static void *niceness_of_lanes(void *context)
{
    static const enum env_lane lanes[] = {ENV_LANE_SYNC, ENV_LANE_WRITE, ENV_LANE_COMPACTION};
    struct runtime_workers *workers = runtime_workers_create(NULL);
    struct runtime_loop *loop = runtime_loop_create(&(struct runtime_options){.workers = workers});
    int *nices = context;

    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + 7);
    nices[0] = getpriority(PRIO_PROCESS, 0);
    for (size_t i = 0; i < ARRAY_COUNT(lanes); i++) {
        struct niceness asked = {.job = {.work = niceness_work, .done = niceness_done}};

        env_submit(runtime_loop_env(loop), lanes[i], &asked.job);
        runtime_loop_run(loop);
        nices[i + 1] = asked.nice;
    }
    runtime_loop_destroy(loop);
    runtime_workers_destroy(workers);
    return NULL;
}

/* Whatever priority the process was given. On a thread of its own, which cannot have its priority back. */
static void workers_that_can_wait_are_nicer_than_their_loop(void **state)
{
    pthread_t thread;
    int nices[4];

    (void)state;
    assert_int_equal(pthread_create(&thread, NULL, niceness_of_lanes, nices), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(nices[1], nices[0]);
    assert_int_equal(nices[2], nices[0] + 5 < 19 ? nices[0] + 5 : 19);
    assert_int_equal(nices[3], 19);
}

static void task_work_slowly(struct env_job *job)
{
    usleep(20000);
    task_work(job);
}

static void drain_waits_for_jobs(void **state)
{
    struct world *world = *state;
    pthread_t self = pthread_self();
    unsigned done = 0;
    struct task tasks[6];

    for (unsigned i = 0; i < ARRAY_COUNT(tasks); i++) {
        tasks[i] = (struct task){.job = {.work = task_work_slowly, .done = task_done},
                                 .world = world,
                                 .loop_thread = &self,
                                 .done = &done,
                                 .input = i};
        env_submit(world->env, ENV_LANE_READ, &tasks[i].job);
    }
    runtime_loop_drain(world->loop);
    assert_int_equal(done, ARRAY_COUNT(tasks));
}

/* As the system has it, but a wake-up takes a while if a test says so: its thread may be put aside in the middle. */
static unsigned wake_us;
static unsigned wake_hold_ms; /* before the wake-up returns; setting it to 0 ends the wait */
static unsigned wakes_under_way;
static unsigned wakes_returned;

ssize_t __real_write(int descriptor, const void *data, size_t size);
ssize_t __wrap_write(int descriptor, const void *data, size_t size);

ssize_t __wrap_write(int descriptor, const void *data, size_t size)
{
    ssize_t result;

    __atomic_add_fetch(&wakes_under_way, 1, __ATOMIC_SEQ_CST);
    usleep(__atomic_load_n(&wake_us, __ATOMIC_SEQ_CST));
    result = __real_write(descriptor, data, size);
    for (unsigned ms = 0; ms < __atomic_load_n(&wake_hold_ms, __ATOMIC_SEQ_CST); ms++) {
        usleep(1000);
    }
    __atomic_add_fetch(&wakes_returned, 1, __ATOMIC_SEQ_CST);
    __atomic_sub_fetch(&wakes_under_way, 1, __ATOMIC_SEQ_CST);
    return result;
}

static void a_loop_does_not_wait_for_who_woke_it(void **state)
{
    struct world *world = *state;
    pthread_t self = pthread_self();
    unsigned done = 0;
    struct task task = {.job = {.work = task_work_slowly, .done = task_done},
                        .world = world,
                        .loop_thread = &self,
                        .done = &done,
                        .stop_at = 1};

    __atomic_store_n(&wakes_returned, 0, __ATOMIC_SEQ_CST);
    __atomic_store_n(&wake_hold_ms, 60000, __ATOMIC_SEQ_CST);
    /* A loop that was not asleep yet when the job ended needs no wake-up: then the job runs again. */
    while (__atomic_load_n(&wakes_under_way, __ATOMIC_SEQ_CST) == 0) {
        done = 0;
        env_submit(world->env, ENV_LANE_COMPACTION, &task.job);
        world_run(world);
        assert_int_equal(done, 1);
        assert_int_equal(__atomic_load_n(&wakes_returned, __ATOMIC_SEQ_CST), 0);
    }
    __atomic_store_n(&wake_hold_ms, 0, __ATOMIC_SEQ_CST);
}

static void a_loop_stays_until_no_worker_is_at_it(void **state)
{
    struct world *world = *state;
    struct world short_lived = {.loop = runtime_loop_create(&(struct runtime_options){.workers = world->workers})};
    pthread_t self = pthread_self();
    unsigned done = 0;
    struct alarm alarm;
    char log[4] = "";
    struct task task = {.job = {.work = task_work_slowly, .done = task_done},
                        .world = &short_lived,
                        .loop_thread = &self,
                        .done = &done,
                        .stop_at = 1};

    short_lived.env = runtime_loop_env(short_lived.loop);
    __atomic_store_n(&wake_us, 200000, __ATOMIC_SEQ_CST);
    env_submit(short_lived.env, ENV_LANE_SYNC, &task.job);
    /* The loop is awake, has the job back and ends before the worker has woken it. */
    alarm_start(&alarm, &short_lived, log, '.', 100 * NS_PER_MS);
    runtime_loop_run(short_lived.loop);
    env_timer_stop(short_lived.env, &alarm.timer);
    assert_int_equal(done, 1);
    runtime_loop_destroy(short_lived.loop);
    assert_int_equal(__atomic_load_n(&wakes_under_way, __ATOMIC_SEQ_CST), 0);
    __atomic_store_n(&wake_us, 0, __ATOMIC_SEQ_CST);
}

static void task_work_alone(struct env_job *job)
{
    memory_free(CONTAINER_OF(job, struct task, job));
}

static void a_job_without_done_may_free_itself(void **state)
{
    struct world *world = *state;

    for (int i = 0; i < 100; i++) {
        struct task *task = memory_alloc_zero(1, sizeof(*task));

        task->job.work = task_work_alone;
        env_submit(world->env, ENV_LANE_BACKGROUND, &task->job);
    }
    /* The leak check of the sanitizer is the assertion: closing the workers waits for all of them. */
}

/* One of several threads that post to the loop of the test. */
struct sender {
    struct world *world;       /* with a loop of its own */
    struct receiver *receiver;
    struct note *notes;
    unsigned next;             /* the receiver expects this one */
    struct env_timer start;
};

struct receiver {
    struct world *world;
    unsigned senders_left;
    unsigned out_of_order;
};

struct note {
    struct env_message message;
    struct sender *sender;
    unsigned number;
};

static void note_deliver(struct env_message *message)
{
    struct note *note = CONTAINER_OF(message, struct note, message);
    struct sender *sender = note->sender;
    struct receiver *receiver = sender->receiver;

    receiver->out_of_order += note->number != sender->next;
    sender->next++;
    if (sender->next == MESSAGES && --receiver->senders_left == 0) {
        env_stop(receiver->world->env);
    }
}

/* Posts everything, with pauses now and then so that the receiver falls asleep in between. */
static void sender_post_all(void *context)
{
    struct sender *sender = context;

    for (unsigned i = 0; i < MESSAGES; i++) {
        sender->notes[i] = (struct note){.message.deliver = note_deliver, .sender = sender, .number = i};
        env_post(sender->receiver->world->env, &sender->notes[i].message);
        if (i % 10000 == 0) {
            usleep(2000);
        }
        if (i % 500 == 0) {
            usleep(1); /* not sched_yield, which costs a whole time slice on a busy machine */
        }
    }
    env_stop(sender->world->env);
}

static void messages_between_loops_arrive_once_and_in_order(void **state)
{
    struct world *world = *state;
    struct receiver receiver = {.world = world, .senders_left = SENDERS};
    struct sender senders[SENDERS];
    struct world worlds[SENDERS];

    for (int i = 0; i < SENDERS; i++) {
        /* One of them polls busily. */
        const struct runtime_options options = {.workers = world->workers, .busy_poll_us = i == 0 ? 0 : 50};

        worlds[i] = (struct world){.loop = runtime_loop_create(&options)};
        worlds[i].env = runtime_loop_env(worlds[i].loop);
        senders[i] = (struct sender){.world = &worlds[i],
                                     .receiver = &receiver,
                                     .notes = memory_alloc_zero(MESSAGES, sizeof(struct note))};
        env_timer_init(&senders[i].start, sender_post_all, &senders[i]);
        env_timer_start(worlds[i].env, &senders[i].start, NS_PER_MS);
    }
    for (int i = 0; i < SENDERS; i++) {
        assert_int_equal(runtime_thread_start(worlds[i].loop), STATUS_OK);
    }
    world_run(world);
    assert_int_equal(receiver.out_of_order, 0);
    for (int i = 0; i < SENDERS; i++) {
        assert_int_equal(senders[i].next, MESSAGES);
        runtime_thread_join(worlds[i].loop);
        runtime_loop_destroy(worlds[i].loop);
        memory_free(senders[i].notes);
    }
}

/* A message that two loops throw at each other. */
struct ball {
    struct env_message message;
    struct world *at;
    struct world *to;
    struct world *guarded; /* its patience is for one throw, not for all */
    unsigned throws_left;
};

/* A message that ends a loop. */
struct whistle {
    struct env_message message;
    struct world *world;
};

static void whistle_deliver(struct env_message *message)
{
    env_stop(CONTAINER_OF(message, struct whistle, message)->world->env);
}

static void ball_deliver(struct env_message *message)
{
    struct ball *ball = CONTAINER_OF(message, struct ball, message);
    struct world *here = ball->to;

    if (ball->throws_left == 0) {
        env_stop(here->env);
        return;
    }
    if (here == ball->guarded) {
        env_timer_start(here->env, &here->guard, WORLD_PATIENCE_NS);
    }
    ball->throws_left--;
    ball->to = ball->at;
    ball->at = here;
    env_post(ball->to->env, &ball->message);
}

static void no_wake_up_is_lost(void **state)
{
    static const uint32_t polls_us[] = {0, 20};
    struct world *world = *state;

    for (size_t i = 0; i < ARRAY_COUNT(polls_us); i++) {
        const struct runtime_options options = {.workers = world->workers, .busy_poll_us = polls_us[i]};
        struct world other = {.loop = runtime_loop_create(&options)};
        struct whistle whistle = {.message.deliver = whistle_deliver, .world = &other};
        /* An odd number of throws after the first ends here. */
        struct ball ball = {
            .message.deliver = ball_deliver, .at = world, .to = &other, .guarded = world, .throws_left = 20001};

        other.env = runtime_loop_env(other.loop);
        assert_int_equal(runtime_thread_start(other.loop), STATUS_OK);
        env_post(other.env, &ball.message);
        world_run(world);
        assert_int_equal(ball.throws_left, 0);
        env_post(other.env, &whistle.message);
        runtime_thread_join(other.loop);
        runtime_loop_destroy(other.loop);
    }
}

struct signals {
    struct world *world;
    unsigned hangups;
    unsigned terminations;
};

static void on_hangup(void *context)
{
    struct signals *signals = context;

    signals->hangups++;
    kill(getpid(), SIGTERM);
}

static void on_termination(void *context)
{
    struct signals *signals = context;

    signals->terminations++;
    env_stop(signals->world->env);
}

static void signals_arrive_on_the_loop(void **state)
{
    struct world *world = *state;
    struct signals signals = {.world = world};

    assert_int_equal(runtime_on_signal(world->loop, SIGHUP, on_hangup, &signals), STATUS_OK);
    assert_int_equal(runtime_on_signal(world->loop, SIGTERM, on_termination, &signals), STATUS_OK);
    assert_int_equal(runtime_on_signal(world->loop, 0, on_termination, &signals), STATUS_INVALID);
    kill(getpid(), SIGHUP);
    world_run(world);
    assert_int_equal(signals.hangups, 1);
    assert_int_equal(signals.terminations, 1);
}

static uint64_t cpu_time_us(void)
{
    struct rusage usage;

    assert_int_equal(getrusage(RUSAGE_SELF, &usage), 0);
    return (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000 +
           (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

static void an_idle_loop_costs_nothing_even_if_it_may_poll(void **state)
{
    struct world *world = *state;
    struct world busy = {.loop = runtime_loop_create(
                             &(struct runtime_options){.workers = world->workers, .busy_poll_us = 1000000})};
    struct alarm alarms[20];
    char log[32] = "";
    uint64_t busy_us;

    busy.env = runtime_loop_env(busy.loop);
    for (int i = 0; i < 20; i++) {
        alarm_start(&alarms[i], &busy, log, '.', 10 * NS_PER_MS * (uint64_t)(i + 1));
    }
    alarms[19].stop = true;
    busy_us = cpu_time_us();
    runtime_loop_run(busy.loop);
    busy_us = cpu_time_us() - busy_us;
    assert_int_equal(strlen(log), 20);
    assert_in_range(busy_us, 0, 50000);
    runtime_loop_destroy(busy.loop);
}

static void the_descriptor_limit_is_raised_to_the_hard_one(void **state)
{
    struct rlimit before;
    struct rlimit low;

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    low = (struct rlimit){.rlim_cur = 100, .rlim_max = before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
    assert_int_equal(runtime_raise_descriptor_limit(), before.rlim_max);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &low), 0);
    assert_int_equal(low.rlim_cur, before.rlim_max);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(timers_fire_in_order_and_not_early, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_timer_can_be_restarted_also_from_its_callback, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_timer_does_not_count_what_blocked_before_the_loop_runs, world_open,
                                        world_close),
        cmocka_unit_test_setup_teardown(a_stall_is_measured_with_its_cpu_time, world_open, world_close),
        cmocka_unit_test_setup_teardown(idle_time_is_no_stall_and_old_ones_expire, world_open, world_close),
        cmocka_unit_test_setup_teardown(short_sleeps_are_precise, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_timer_fires_that_became_due_just_before_the_sleep, world_open, world_close),
        cmocka_unit_test_setup_teardown(hooks_queued_by_hooks_run_in_the_same_turn, world_open, world_close),
        cmocka_unit_test_setup_teardown(steps_have_a_turn_each_in_the_order_in_which_they_came, world_open,
                                        world_close),
        cmocka_unit_test_setup_teardown(a_cancelled_step_is_not_missed, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_step_rests_when_it_has_had_its_part_of_the_turn, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_budget_begins_anew_with_each_turn, world_open, world_close),
        cmocka_unit_test_setup_teardown(clocks_and_randomness_are_the_systems, world_open, world_close),
        cmocka_unit_test_setup_teardown(jobs_work_on_workers_and_are_done_on_the_loop, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_lane_has_as_many_threads_as_it_was_given, world_open, world_close),
        cmocka_unit_test_setup_teardown(no_drive_waits_for_the_threads_of_another, world_open, world_close),
        cmocka_unit_test(workers_that_can_wait_are_nicer_than_their_loop),
        cmocka_unit_test_setup_teardown(drain_waits_for_jobs, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_loop_does_not_wait_for_who_woke_it, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_loop_stays_until_no_worker_is_at_it, world_open, world_close),
        cmocka_unit_test_setup_teardown(a_job_without_done_may_free_itself, world_open, world_close),
        cmocka_unit_test_setup_teardown(messages_between_loops_arrive_once_and_in_order, world_open, world_close),
        cmocka_unit_test_setup_teardown(no_wake_up_is_lost, world_open, world_close),
        cmocka_unit_test_setup_teardown(signals_arrive_on_the_loop, world_open, world_close),
        cmocka_unit_test_setup_teardown(an_idle_loop_costs_nothing_even_if_it_may_poll, world_open, world_close),
        cmocka_unit_test_setup_teardown(the_descriptor_limit_is_raised_to_the_hard_one, world_open, world_close),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
