/* What both implementations of the env share: timers in a heap, turn-end hooks, steps. */
#include "common/env/env.h"

#include "common/base/assert.h"
#include "common/env/disk_queue.h"

/* Steps rest as long as they work: the other half of the time is for the threads of others. */
#define STEP_REST_NS_MAX NS_PER_MS

/* Sees to it that there is another one, if anything waits for it. */
static void env_expect_step(struct env *env)
{
    if (!env->stepping && !list_empty(&env->steps)) {
        env->stepping = true;
        env->stepped_ns = env_now_ns(env); /* what goes on in steps has begun in this turn */
        env_post(env, &env->step_message);
    }
}

static void env_run_step(void *context)
{
    struct env *env = context;
    struct list *link = list_take_first(&env->steps);

    env->stepping = false;
    env_expect_step(env);
    if (link != NULL) {
        struct env_step *step = LIST_ENTRY(link, struct env_step, link);

        step->run(step);
    }
}

/* The turn behind that of a step begins: so long took the other one. */
static void env_next_step(struct env_message *message)
{
    struct env *env = CONTAINER_OF(message, struct env, step_message);
    const uint64_t took_ns = env_now_ns(env) - env->stepped_ns;

    if (took_ns == 0) {
        env_run_step(env);
    } else {
        env_timer_start(env, &env->step_timer, took_ns < STEP_REST_NS_MAX ? took_ns : STEP_REST_NS_MAX);
    }
}

void env_step_later(struct env *env, struct env_step *step)
{
    ASSERT(step->run != NULL);
    if (list_empty(&step->link)) {
        list_append(&env->steps, &step->link);
        env_expect_step(env);
    }
}

bool env_step_spend(struct env *env, struct env_step *step, uint32_t cost)
{
    env_spend(env, &step->budget, cost);
    if (env_spent(env, &step->budget) < ENV_TURN_PART) {
        return false;
    }
    step->budget.spent = 0; /* it comes again when it is due */
    env_step_later(env, step);
    return true;
}

void env_step_cancel(struct env_step *step)
{
    list_remove(&step->link);
}

void env_init(struct env *env, const struct env_ops *ops, struct disk *disk, struct net *net)
{
    *env = (struct env){.ops = ops, .disk = disk, .net = net};
    heap_init(&env->timers);
    list_init(&env->turn_hooks);
    list_init(&env->steps);
    env->step_message.deliver = env_next_step;
    env_timer_init(&env->step_timer, env_run_step, env);
}

void env_deinit(struct env *env)
{
    heap_deinit(&env->timers);
    for (size_t i = 0; i < ARRAY_COUNT(env->disk_queues); i++) {
        if (env->disk_queues[i] != NULL) {
            disk_queue_destroy(env->disk_queues[i]);
            env->disk_queues[i] = NULL;
        }
    }
}

void env_add_disk_queue(struct env *env, uint16_t drive, const struct env *peer)
{
    ASSERT(drive > 0 && drive <= ENV_DRIVES_MAX);
    if (env->disk_queues[drive] == NULL) {
        env->disk_queues[drive] = disk_queue_create(peer->disk_queues[drive]);
    }
}

void env_fire_timers(struct env *env, uint64_t now_ns)
{
    struct heap_node *node;

    /* Ends: a timer started by a handler lies at least 1 ns behind env_now_ns, which stands still within a turn. */
    while ((node = heap_first(&env->timers)) != NULL && node->key <= now_ns) {
        struct env_timer *timer = CONTAINER_OF(node, struct env_timer, node);

        heap_remove(&env->timers, node);
        timer->fire(timer->context);
    }
}

void env_run_hooks(struct env *env)
{
    struct list *link;

    while ((link = list_take_first(&env->turn_hooks)) != NULL) {
        struct env_hook *hook = LIST_ENTRY(link, struct env_hook, link);

        hook->run(hook->context);
    }
    env->turn++;
}

uint64_t env_next_deadline(const struct env *env)
{
    const struct heap_node *node = heap_first(&env->timers);

    return node != NULL ? node->key : UINT64_MAX;
}

void env_timer_init(struct env_timer *timer, void (*fire)(void *context), void *context)
{
    *timer = (struct env_timer){.node.place = HEAP_NOWHERE, .fire = fire, .context = context};
}

void env_timer_start(struct env *env, struct env_timer *timer, uint64_t delay_ns)
{
    env_timer_stop(env, timer);
    /* At least one nanosecond ahead, so that a timer started by a handler never fires in the same turn. */
    timer->node.key = env_now_ns(env) + (delay_ns > 0 ? delay_ns : 1);
    heap_insert(&env->timers, &timer->node);
}

void env_timer_stop(struct env *env, struct env_timer *timer)
{
    if (env_timer_active(timer)) {
        heap_remove(&env->timers, &timer->node);
    }
}

bool env_timer_active(const struct env_timer *timer)
{
    return timer->node.place != HEAP_NOWHERE;
}

void env_hook_init(struct env_hook *hook, void (*run)(void *context), void *context)
{
    *hook = (struct env_hook){.run = run, .context = context};
    list_init(&hook->link);
}

void env_at_turn_end(struct env *env, struct env_hook *hook)
{
    ASSERT(hook->run != NULL);
    if (list_empty(&hook->link)) {
        list_append(&env->turn_hooks, &hook->link);
    }
}

void env_hook_cancel(struct env_hook *hook)
{
    list_remove(&hook->link);
}
