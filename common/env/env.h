/* The world as pure code sees it. Everything that is not computation comes in through here: time, timers, randomness,
 * disk, network, worker threads, other loops. There are two implementations: common/runtime on libuv and the system's
 * calls, tests/sim on virtual time. Programs are built by the same constructors on either.
 *
 * One `struct env` is one event loop on one thread. Unless a comment says otherwise a function may only be called on
 * the loop's own thread, and callbacks arrive on it, never inside the call that caused them.
 *
 * A loop runs in turns:
 *
 *     1. collect what is ready: sockets, messages from other loops, finished jobs, due timers
 *     2. call the handlers
 *     3. run the turn-end hooks (env_at_turn_end): coalesced log writes happen here; hooks queued by them run too
 *     4. send: everything queued on a stream in this turn leaves in one vectored write
 *     5. sleep until something is ready
 *
 * See env/disk.h for files and env/net.h for streams. */
#ifndef ENV_ENV_H
#define ENV_ENV_H

#include "common/base/attributes.h"
#include "common/base/heap.h"
#include "common/base/list.h"
#include "common/base/status.h"
#include "common/base/threshold.h"

#include <stdbool.h>
#include <stdint.h>

struct agreed_time;
struct env;
struct disk;
struct disk_queue;
struct net;

/* A one-shot timer, embedded in its owner. It must be stopped before the owner goes away. */
struct env_timer {
    struct heap_node node; /* key: deadline in ns of env_now_ns */
    void (*fire)(void *context);
    void *context;
};

/* Work for the end of the current turn. Embedded in its owner. */
struct env_hook {
    struct list link;
    void (*run)(void *context);
    void *context;
};

/* What one of many may cost within a turn, so that the turn stays short: about a fifth of a millisecond. Work is
 * counted in microseconds, roughly, by its kind. It is not measured: a simulated run is the same every time. */
#define ENV_TURN_PART 200

/* What somebody has done in a turn. Zeroed at first; each turn begins it anew. */
struct env_budget {
    uint64_t turn;
    uint32_t spent;
};

/* A part of long work on the loop: of all that wait one is run in each turn, in the order in which they came. So a
 * turn gets longer by one step, however many have much to do; and steps rest as long as they work, which leaves
 * processors to others. `run` tells env_step_spend after each piece of the work, and returns when that says so.
 * Embedded in its owner, who initialises the link. */
struct env_step {
    struct list link;
    void (*run)(struct env_step *step);
    struct env_budget budget;
};

/* Which worker queue a job waits in. Each lane has its own threads, so cold reads do not wait behind fsyncs. */
enum env_lane {
    ENV_LANE_SYNC,       /* fdatasync and other short durability work */
    ENV_LANE_READ,       /* reads that may miss the page cache */
    ENV_LANE_WRITE,      /* writes to disks that make their writers wait */
    ENV_LANE_COMPUTE,    /* compression: work for the processor that a client waits for */
    ENV_LANE_BACKGROUND, /* recovery, retention, snapshots */
    ENV_LANE_LOOKUP,     /* host names: a link to a controller must not wait for thousands of logs */
    ENV_LANE_REQUESTS,   /* requests about thousands of things: behind whatever else wants to run */
    ENV_LANE_COMPACTION, /* reads and writes gigabytes, and nobody waits for it: what others leave */
    ENV_LANE_HANDSHAKE,  /* private keys: who they are that come, before they are listened to */
    ENV_LANE_STORE_READ,  /* downloads from the object store (env/store.h) that a client waits for */
    ENV_LANE_STORE_WRITE, /* uploads, listings and removals in the object store */
    ENV_LANE_PROBE,       /* measurements of a disk, which must not wait for a thread */
    ENV_LANE_COUNT
};

/* A process's disks are numbered from 1 to this; 0 stands for none, or several. */
#define ENV_DRIVES_MAX 64

/* Blocking work on a worker thread. `work` sees only what the job carries, which nobody else may touch until `done`
 * runs on the loop that submitted it. `done` may be NULL only if the job's memory needs no owner. Embedded in its
 * owner. */
struct env_job {
    struct list link;
    struct env *env; /* set by env_submit, ... */
    uint16_t drive;  /* ... as is this */
    void (*work)(struct env_job *job);
    void (*done)(struct env_job *job);
};

/* A message to another loop of the same process, embedded in its owner. `deliver` runs on the receiving loop. */
struct env_message {
    struct list link;
    void (*deliver)(struct env_message *message);
};

/* The longest that one turn has kept a loop from other work. The two may be of different turns. */
struct env_stall {
    uint64_t elapsed_ns; /* includes blocking calls and waiting for a processor */
    uint64_t cpu_ns;
};

struct env_ops {
    uint64_t (*now_ns)(struct env *env);
    int64_t (*wall_ms)(struct env *env);
    uint64_t (*random)(struct env *env);
    void (*submit)(struct env *env, enum env_lane lane, struct env_job *job);
    void (*post)(struct env *env, struct env_message *message);
    void (*stop)(struct env *env);
    bool (*is_asleep)(struct env *env); /* NULL: it never is */
    /* For measuring only; NULL where nothing is measured. */
    uint64_t (*clock_ns)(struct env *env);
    uint64_t (*idle_ns)(struct env *env);
    struct env_stall (*longest_stall)(struct env *env);
    void (*give_way)(struct env *env); /* NULL: nobody ever waits for a processor */
};

struct env {
    const struct env_ops *ops;
    struct disk *disk;
    struct net *net;
    struct heap timers;      /* of struct env_timer */
    struct list turn_hooks;  /* of struct env_hook */
    struct list steps;       /* of struct env_step */
    uint64_t turn;           /* its number, for budgets */
    bool stepping; /* the message is on its way, or the timer runs */
    struct env_message step_message;
    struct env_timer step_timer;
    uint64_t stepped_ns; /* the turn in which the last one ran, or something began that goes on in steps */
    struct disk_queue *disk_queues[ENV_DRIVES_MAX + 1]; /* owned; by drive */
    const struct agreed_time *agreed_time; /* borrowed from the storage node on this loop; else NULL */
};

/* For implementations: sets up what both share. `deinit` expects no timers or hooks of interest. */
void env_init(struct env *env, const struct env_ops *ops, struct disk *disk, struct net *net);
void env_deinit(struct env *env);
/* For implementations: fires every timer due at `now_ns`; timers that the handlers start for now wait for the next
 * turn. */
void env_fire_timers(struct env *env, uint64_t now_ns);
/* For implementations: runs the turn-end hooks until there are none. */
void env_run_hooks(struct env *env);
/* For implementations: the next deadline in ns, or UINT64_MAX. */
uint64_t env_next_deadline(const struct env *env);

/* Monotonic time in nanoseconds; does not change within a turn. Only this clock may drive safety. */
static inline uint64_t env_now_ns(struct env *env)
{
    return env->ops->now_ns(env);
}

/* The same clock as it is now, within a turn too: for measuring how long things took. Nothing may be decided by it. */
static inline uint64_t env_clock_ns(struct env *env)
{
    return env->ops->clock_ns != NULL ? env->ops->clock_ns(env) : env_now_ns(env);
}

/* For how long the loop had nothing to do, since it began. */
static inline uint64_t env_idle_ns(struct env *env)
{
    return env->ops->idle_ns != NULL ? env->ops->idle_ns(env) : 0;
}

/* Of the turns that ended in this minute of the clock or the one before. */
static inline struct env_stall env_longest_stall(struct env *env)
{
    return env->ops->longest_stall != NULL ? env->ops->longest_stall(env) : (struct env_stall){0};
}

/* Wall clock in milliseconds since 1970: for timestamps. It may jump from one turn to the next, and be wrong, so data
 * expires by env/agreed_time.h instead. */
static inline int64_t env_wall_ms(struct env *env)
{
    const int64_t now_ms = env->ops->wall_ms(env);

    /* A clock that is set to before 1970 stands at 1970: a negative time means other things (none, latest). */
    return now_ms > 0 ? now_ms : 0;
}

static inline uint64_t env_random(struct env *env)
{
    return env->ops->random(env);
}

/* `timer` must not be started. */
void env_timer_init(struct env_timer *timer, void (*fire)(void *context), void *context);
/* Starts or restarts: fires once, `delay_ns` from now. */
void env_timer_start(struct env *env, struct env_timer *timer, uint64_t delay_ns);
/* Stopping a timer that does not run is allowed. */
void env_timer_stop(struct env *env, struct env_timer *timer);
bool env_timer_active(const struct env_timer *timer);

void env_hook_init(struct env_hook *hook, void (*run)(void *context), void *context);
/* Runs the hook once at the end of this turn; queueing it again before that does nothing. */
void env_at_turn_end(struct env *env, struct env_hook *hook);
void env_hook_cancel(struct env_hook *hook);

/* Counts work of the present turn. */
static inline void env_spend(const struct env *env, struct env_budget *budget, uint32_t cost)
{
    if (budget->turn != env->turn) {
        *budget = (struct env_budget){.turn = env->turn};
    }
    budget->spent += cost * THRESHOLD("turn.cost_factor", 1U, 10, 200);
}

/* How much that was up to now. */
static inline uint32_t env_spent(const struct env *env, const struct env_budget *budget)
{
    return budget->turn == env->turn ? budget->spent : 0;
}

/* Runs the step in a later turn; asking for it again before that does nothing. */
void env_step_later(struct env *env, struct env_step *step);
/* Counts what a piece of the step's work has cost. True: that is enough for this turn, and the step goes on in a later
 * one. */
bool env_step_spend(struct env *env, struct env_step *step, uint32_t cost);
void env_step_cancel(struct env_step *step); /* does nothing if it does not wait */

/* Hands `job`, which may wait for the disk `drive`, to a worker. Each drive has lanes of its own: one that is slow, or
 * hangs, takes no thread from another. Jobs of one lane start in order, but may finish in any. */
static inline void env_submit_to(struct env *env, enum env_lane lane, uint16_t drive, struct env_job *job)
{
    job->env = env;
    job->drive = drive;
    env->ops->submit(env, lane, job);
}

/* The same for a job that is no single drive's. */
static inline void env_submit(struct env *env, enum env_lane lane, struct env_job *job)
{
    env_submit_to(env, lane, 0, job);
}

/* Gives the loop its part of a drive's scheduler (env/disk_queue.h). `peer` is the loop that gets its part first.
 * One thread calls it for all loops, before they run. */
void env_add_disk_queue(struct env *env, uint16_t drive, const struct env *peer);

/* NULL if the drive has none. */
static inline struct disk_queue *env_disk_queue(const struct env *env, uint16_t drive)
{
    return env->disk_queues[drive];
}

/* From within a job that nobody waits for, every few hundred microseconds: whoever wants the processor has it first.
 * The system by itself would let the job finish its time slice, of milliseconds, whatever its priority. */
static inline void env_give_way(struct env *env)
{
    if (env->ops->give_way != NULL) {
        env->ops->give_way(env);
    }
}

/* May be called from any thread of the process: `message` is delivered on `env`. Messages from one sender to
 * one receiver arrive in order. Shares `message` until it is delivered. */
static inline void env_post(struct env *env, struct env_message *message)
{
    env->ops->post(env, message);
}

/* May be called from any thread of the process: whether the loop waits for work at this moment. */
static inline bool env_is_asleep(struct env *env)
{
    return env->ops->is_asleep != NULL && env->ops->is_asleep(env);
}

/* The loop ends after this turn. */
static inline void env_stop(struct env *env)
{
    env->ops->stop(env);
}

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_SECOND UINT64_C(1000000000)

/* A moment so much earlier or later, held within int64: spans come from configurations, which may say "never" by the
 * largest number there is. `span_ms` is not negative. */
static inline int64_t time_ms_before(int64_t time_ms, int64_t span_ms)
{
    return time_ms < INT64_MIN + span_ms ? INT64_MIN : time_ms - span_ms;
}

static inline int64_t time_ms_after(int64_t time_ms, int64_t span_ms)
{
    return time_ms > INT64_MAX - span_ms ? INT64_MAX : time_ms + span_ms;
}

#endif
