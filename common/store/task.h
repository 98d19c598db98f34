/* Work with the object store, started from a loop: runs on a worker, and again after a transient failure. The
 * back-off is a timer on the loop, so it occupies no thread. store_backoff_ns has its length. */
#ifndef STORE_TASK_H
#define STORE_TASK_H

#include "common/env/env.h"
#include "common/env/store.h"

/* The `attempts_max` of a task whose owner reports a failure, and tries again later. */
#define STORE_ATTEMPTS 3

/* Embedded in its owner, who zeroes it and sets the first four fields. It may be started again from `done` on. */
struct store_task {
    /* On a worker: any number of calls with `task->store` and `&task->call`, and what belongs to them, such as
     * decoding. It is repeated if its result is transient (store_status_is_transient), so it must be idempotent. */
    enum status (*work)(struct store_task *task);
    /* On the loop, exactly once for each start, and never inside a call. It may free the task. After a failure
     * `call.problem` is set. */
    void (*done)(struct store_task *task, enum status status);
    /* On the loop, when a back-off begins: for reporting `call.problem`, which is the worker's at other times. It may
     * cancel the task. May be NULL. */
    void (*retrying)(struct store_task *task, enum status status);
    uint32_t attempts_max; /* 0: until it succeeds, fails for good or is cancelled */

    struct store *store;
    struct store_call call;
    uint32_t attempts; /* so far; for the loop */
    bool running;      /* between the start and `done` */

    /* Private. */
    struct env *env;
    enum env_lane lane;
    enum status status;
    struct env_job job;
    struct env_timer timer;
    struct env_message message;
};

/* `lane` is ENV_LANE_STORE_READ or ENV_LANE_STORE_WRITE. The task must not be running. */
void store_task_start(struct store_task *task, struct env *env, struct store *store, enum env_lane lane);
/* Makes `done` come soon: with CLOSED, unless the present attempt succeeds. Does nothing unless the task is running.
 * An owner that stops must cancel its tasks, because timers do not fire while a loop drains. */
void store_task_cancel(struct store_task *task);

/* For an offline command: calls `work` for each index below `count`, on several threads, and waits. After the first
 * failure no more work begins; that failure is returned, with its problem in `call`. */
MUST_USE enum status store_for_each(struct store *store, struct store_call *call, size_t count,
                                    enum status (*work)(void *context, size_t index, struct store_call *call),
                                    void *context);

#endif
