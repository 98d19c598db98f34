/* See task.h. */
#include "common/store/task.h"

#include "common/base/assert.h"

static void task_end(struct store_task *task)
{
    ASSERT(task->running && !env_timer_active(&task->timer));
    if (task->status != STATUS_OK && store_call_is_cancelled(&task->call)) {
        task->status = store_fail(&task->call, STATUS_CLOSED, "the request to the store was cancelled");
    }
    task->running = false;
    task->done(task, task->status);
}

static void task_work(struct env_job *job)
{
    struct store_task *task = CONTAINER_OF(job, struct store_task, job);

    task->call.problem[0] = '\0';
    task->status = store_call_is_cancelled(&task->call) ? STATUS_CLOSED : task->work(task);
    if (task->status != STATUS_OK && task->call.problem[0] == '\0') {
        (void)store_fail(&task->call, task->status, "%s", status_text(task->status));
    }
}

static void task_returned(struct env_job *job)
{
    struct store_task *task = CONTAINER_OF(job, struct store_task, job);

    if (!store_status_is_transient(task->status) || store_call_is_cancelled(&task->call) ||
        task->attempts == task->attempts_max) {
        task_end(task);
        return;
    }
    env_timer_start(task->env, &task->timer, store_backoff_ns(task->attempts, env_random(task->env)));
    if (task->retrying != NULL) {
        task->retrying(task, task->status);
    }
}

static void task_attempt(void *context)
{
    struct store_task *task = context;

    ASSERT(task->running && (task->attempts_max == 0 || task->attempts < task->attempts_max));
    task->attempts++;
    task->job = (struct env_job){.work = task_work, .done = task_returned};
    env_submit(task->env, task->lane, &task->job);
}

void store_task_start(struct store_task *task, struct env *env, struct store *store, enum env_lane lane)
{
    ASSERT(!task->running);
    ASSERT(store != NULL && store->offline.back_off == NULL);
    ASSERT(lane == ENV_LANE_STORE_READ || lane == ENV_LANE_STORE_WRITE);
    task->store = store;
    task->env = env;
    task->lane = lane;
    task->call.cancelled = false;
    task->attempts = 0;
    task->running = true;
    env_timer_init(&task->timer, task_attempt, task);
    task_attempt(task);
}

static void task_deliver_end(struct env_message *message)
{
    task_end(CONTAINER_OF(message, struct store_task, message));
}

void store_task_cancel(struct store_task *task)
{
    if (!task->running) {
        return;
    }
    __atomic_store_n(&task->call.cancelled, true, __ATOMIC_RELAXED);
    if (env_timer_active(&task->timer)) {
        env_timer_stop(task->env, &task->timer);
        task->message.deliver = task_deliver_end;
        env_post(task->env, &task->message);
    }
}

struct shared_work {
    enum status (*work)(void *context, size_t index, struct store_call *call);
    void *context;
    size_t count;
    size_t next; /* atomic */
    bool failed; /* atomic; the thread that sets it writes the next two */
    enum status status;
    struct store_call *call;
};

static void *shared_work_run(void *context)
{
    struct shared_work *shared = context;
    size_t index;

    while (!__atomic_load_n(&shared->failed, __ATOMIC_RELAXED) &&
           (index = __atomic_fetch_add(&shared->next, 1, __ATOMIC_RELAXED)) < shared->count) {
        struct store_call call = {0};
        const enum status status = shared->work(shared->context, index, &call);

        if (status != STATUS_OK && !__atomic_exchange_n(&shared->failed, true, __ATOMIC_RELAXED)) {
            shared->status = store_fail(shared->call, status, "%s", call.problem);
        }
    }
    return NULL;
}

enum status store_for_each(struct store *store, struct store_call *call, size_t count,
                           enum status (*work)(void *context, size_t index, struct store_call *call), void *context)
{
    struct shared_work shared = {.work = work, .context = context, .count = count, .status = STATUS_OK, .call = call};

    if (store->offline.run != NULL) {
        store->offline.run(store->offline.threads, shared_work_run, &shared);
    } else {
        (void)shared_work_run(&shared);
    }
    ASSERT(shared.failed || shared.next >= count);
    return shared.status;
}
