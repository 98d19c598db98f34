/* What the files of this folder know of each other's loop. Private to common/runtime.
 *
 * libuv collects, we handle: callbacks of libuv only queue a turn event on `ready`; users' handlers run after
 * uv_run has returned, when the time of the turn is fixed. So a handler may close anything without pulling it away
 * under libuv. */
#ifndef RUNTIME_LOOP_H
#define RUNTIME_LOOP_H

#include "common/base/list.h"
#include "common/base/prng.h"
#include "common/env/disk.h"
#include "common/env/env.h"
#include "common/env/net.h"
#include "common/runtime/address.h"
#include "common/runtime/stall_meter.h"

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

struct host_cache;
struct ring;
struct runtime_workers;
struct secure_desk;

/* Something to do in a turn. Embedded in its owner; `handle` may free it. */
struct turn_event {
    struct list link;
    void (*handle)(struct turn_event *event);
};

/* Links pushed by any thread, taken all at once by the loop (Treiber stack; `next` is the only field used in here). */
struct inbox {
    _Atomic(struct list *) last;
};

struct runtime_loop {
    struct env env;
    struct net net;
    struct disk disk;

    uv_loop_t uv;
    /* An eventfd, and libuv's eye on it. uv_async_t would have the loop spin until whoever woke it has come back from
     * that: one of the least priority may not get a processor for seconds. */
    int wake_descriptor;
    uv_poll_t wake;
    uv_timer_t alarm;  /* ends a sleep at the next deadline of env.timers */
    bool running;
    bool stopping;
    bool draining;     /* `running` within runtime_loop_drain */
    bool threaded;     /* `thread` is to be joined */
    pthread_t owner;   /* the thread inside runtime_loop_run, if running */
    pthread_t thread;

    uint64_t now_ns;
    int64_t wall_ms; /* of this turn, if known */
    bool wall_known;
    struct prng prng;

    struct env_budget received; /* bytes in this turn, of all streams */
    struct env_budget sent;     /* likewise */
    struct list ready;     /* turn events: for the handlers' phase of the next turn */
    struct list flush;     /* turn events: for the sending phase of this turn */
    struct list deferred;  /* turn events: the first of the next sending phase */
    struct list streams;   /* all of this loop, for drain */
    struct list listeners;
    struct list signals;
    struct lost_peer {
        char text[ADDRESS_TEXT_MAX];
        uint64_t until_ns;
    } lost_peers[16];      /* a ring, for connect_note_lost */
    size_t lost_count;

    atomic_bool unsynced_told; /* that a directory cannot be synced; by any thread */
    struct runtime_workers *workers;
    size_t jobs;           /* submitted with `done`, not called back yet */
    struct ring *ring;     /* NULL: none is open */
    bool ring_refused;     /* the system does not offer io_uring */

    uint64_t idle_ns;      /* spent waiting for work */
    struct stall_meter stalls;
    struct secure_desk *desk; /* NULL: no stream had TLS yet */
    size_t shake_steps;       /* of handshakes, that workers have or that are in `hellos` */
    struct list hellos;       /* accepted TLS streams whose first step waits for a worker, oldest first */
    size_t first_steps;       /* taken from `hellos`, and still at a worker */

    uint64_t busy_poll_ns;
    uint64_t worked_ns;    /* time of the last turn that had work */
    bool lively;           /* work came twice within a millisecond: polling is worth it */

    /* Written by other threads: kept off the cache lines above. */
    char padding[64];
    struct inbox messages;
    struct inbox finished; /* jobs */
    /* Workers that hand a job back and have not let go of the loop yet: it must not be freed under them. */
    atomic_uint returning;
    /* The loop sleeps or is about to: who pushes now must wake it. See message.c. */
    atomic_bool sleeping;
};

static inline struct runtime_loop *loop_of_env(struct env *env)
{
    return CONTAINER_OF(env, struct runtime_loop, env);
}

static inline struct runtime_loop *loop_of_net(struct net *net)
{
    return CONTAINER_OF(net, struct runtime_loop, net);
}

/* Asserts that the caller may touch the loop: it is on its thread, or the loop is not running. */
void loop_assert_owned(const struct runtime_loop *loop);

static inline void turn_event_init(struct turn_event *event, void (*handle)(struct turn_event *event))
{
    list_init(&event->link);
    event->handle = handle;
}

/* Queues `event` at `list` (ready or flush); doing it twice is doing it once. */
static inline void turn_event_queue(struct list *list, struct turn_event *event)
{
    if (list_empty(&event->link)) {
        list_append(list, &event->link);
    }
}

static inline void turn_event_cancel(struct turn_event *event)
{
    list_remove(&event->link);
}

/* message.c */
void inbox_init(struct inbox *inbox);
/* Any thread. Wakes `loop` if it sleeps. */
void inbox_push(struct runtime_loop *loop, struct inbox *inbox, struct list *link);
bool inbox_empty(struct inbox *inbox);
/* Makes `batch` a list of all that was pushed, oldest first. */
void inbox_take(struct inbox *inbox, struct list *batch);
/* Announces sleep; false if there is mail, then the loop must not sleep. */
bool inbox_sleep_begin(struct runtime_loop *loop);
void inbox_sleep_end(struct runtime_loop *loop);
void message_post(struct env *env, struct env_message *message);
/* Delivers what has arrived up to now; true if there was any. */
bool message_deliver_all(struct runtime_loop *loop);

/* workers.c */
void workers_submit(struct env *env, enum env_lane lane, struct env_job *job);
/* Hands a job that is submitted already to a thread of its lane. */
void workers_queue(struct runtime_loop *loop, enum env_lane lane, struct env_job *job);
/* Whether fewer jobs wait in the lane of no drive than it may have threads. */
bool workers_have_room(struct runtime_workers *workers, enum env_lane lane);
/* How many threads each lane may have by default. */
void workers_default_threads(unsigned processors, unsigned threads[ENV_LANE_COUNT]);
void workers_give_way(struct env *env);
/* What the lookup workers have resolved; lives as long as `workers`. */
struct host_cache *workers_host_cache(struct runtime_workers *workers);
/* Calls `done` of what has finished up to now; true if there was any. */
bool workers_finish_all(struct runtime_loop *loop);

/* disk.c */
extern const struct disk_ops runtime_disk_ops;
/* The descriptor of a file that this folder opened. */
int disk_file_descriptor(const struct file *file);
/* Whether its writes bypass the page cache. */
bool disk_file_is_direct(struct file *file);

/* control_groups.c */
/* By the quota of the groups that the file `groups` names, as /proc/self/cgroup does, below `mount`; UINT_MAX: all. */
unsigned processors_of_groups(const char *groups, const char *mount);
/* Likewise, in bytes; UINT64_MAX: all. */
uint64_t memory_of_groups(const char *groups, const char *mount);

/* stream.c, listener.c, signal.c */
extern const struct net_ops runtime_net_ops;
void stream_close_all(struct runtime_loop *loop);
void listener_close_all(struct runtime_loop *loop);
void signal_close_all(struct runtime_loop *loop);

/* Chance from the system. */
uint64_t runtime_seed(void);

#endif
