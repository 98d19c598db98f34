/* Woken fetches take turns: see wakeups.h. */
#include "storage-node/server/fetch/wakeups.h"

#include "common/base/assert.h"

static void wakes_go_on(void *context)
{
    struct wakes *wakes = context;

    while (env_spent(wakes->env, &wakes->budget) < WAKES_TURN_COST && !list_empty(&wakes->waiting)) {
        struct wake *wake = LIST_ENTRY(list_take_first(&wakes->waiting), struct wake, link);

        env_spend(wakes->env, &wakes->budget, 1 + (uint32_t)(wake->partitions / WAKES_PER_COST));
        wake->look(wake);
    }
    if (!list_empty(&wakes->waiting)) {
        /* Not 0: that would be this turn. */
        env_timer_start(wakes->env, &wakes->next, 1);
    }
}

void wakes_init(struct wakes *wakes, struct env *env)
{
    *wakes = (struct wakes){.env = env};
    list_init(&wakes->waiting);
    env_timer_init(&wakes->next, wakes_go_on, wakes);
}

void wakes_deinit(struct wakes *wakes)
{
    ASSERT(list_empty(&wakes->waiting));
    env_timer_stop(wakes->env, &wakes->next);
}

void wakes_add(struct wakes *wakes, struct wake *wake)
{
    list_append(&wakes->waiting, &wake->link);
    if (!env_timer_active(&wakes->next)) {
        wakes_go_on(wakes);
    }
}
