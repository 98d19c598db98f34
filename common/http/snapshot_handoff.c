/* Passes snapshots from event loops to another thread; see snapshot_handoff.h. */
#include "common/http/snapshot_handoff.h"

#include "common/base/assert.h"

#include <time.h>

static uint64_t clock_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * NS_PER_SECOND + (uint64_t)now.tv_nsec;
}

void handoffs_init(struct handoffs *handoffs)
{
    handoffs->count = 0;
    atomic_init(&handoffs->cancelled, false);
    ASSERT(sem_init(&handoffs->given_any, 0, 0) == 0);
}

void handoffs_add(struct handoffs *handoffs, struct handoff *handoff)
{
    ASSERT(handoffs->count < HANDOFFS_MAX);
    handoff->given_any = &handoffs->given_any;
    handoff->taken = true;
    handoff->taken_ns = clock_ns();
    atomic_init(&handoff->pending, false);
    handoffs->each[handoffs->count++] = handoff;
}

void handoffs_deinit(struct handoffs *handoffs)
{
    sem_destroy(&handoffs->given_any);
}

static void handoff_requested(struct env_message *message)
{
    struct handoff *handoff = CONTAINER_OF(message, struct handoff, message);

    handoff->gather(handoff);
}

void handoff_give(struct handoff *handoff)
{
    sem_t *given_any = handoff->given_any;

    ASSERT(atomic_load(&handoff->pending));
    atomic_store(&handoff->pending, false);
    sem_post(given_any);
}

static bool handoff_has(const struct handoff *handoff)
{
    return !atomic_load(&handoff->pending);
}

bool handoff_is_pending(const struct handoff *handoff)
{
    return !handoff_has(handoff);
}

bool handoff_take(struct handoff *handoff)
{
    if (handoff->taken || !handoff_has(handoff)) {
        return false;
    }
    handoff->taken = true;
    handoff->taken_ns = handoff->asked_ns;
    return true;
}

uint64_t handoff_pending_ns(const struct handoff *handoff)
{
    const uint64_t now_ns = clock_ns();

    return handoff_has(handoff) || now_ns <= handoff->asked_ns ? 0 : now_ns - handoff->asked_ns;
}

uint64_t handoffs_stale_ns(const struct handoffs *handoffs)
{
    const uint64_t now_ns = clock_ns();
    uint64_t oldest_ns = now_ns;

    for (uint32_t i = 0; i < handoffs->count; i++) {
        if (!handoffs->each[i]->taken && handoffs->each[i]->taken_ns < oldest_ns) {
            oldest_ns = handoffs->each[i]->taken_ns;
        }
    }
    return now_ns - oldest_ns;
}

void handoffs_cancel(struct handoffs *handoffs)
{
    atomic_store(&handoffs->cancelled, true);
    sem_post(&handoffs->given_any);
}

static void handoffs_await(struct handoffs *handoffs, const struct handoff *handoff, uint64_t timeout_ns)
{
    const uint64_t end_ns = handoff->asked_ns + timeout_ns;
    const struct timespec end = {.tv_sec = (time_t)(end_ns / NS_PER_SECOND), .tv_nsec = (long)(end_ns % NS_PER_SECOND)};

    /* The post may be that of another loop or of an earlier snapshot; that only costs one more check. */
    while (!handoff_has(handoff) && !atomic_load(&handoffs->cancelled) && clock_ns() < end_ns) {
        (void)sem_clockwait(&handoffs->given_any, CLOCK_MONOTONIC, &end);
    }
}

void handoffs_request(struct handoffs *handoffs, uint64_t timeout_ns)
{
    const uint64_t now_ns = clock_ns();

    for (uint32_t i = 0; i < handoffs->count; i++) {
        struct handoff *handoff = handoffs->each[i];

        if (handoff_has(handoff)) {
            handoff->asked_ns = now_ns;
            handoff->taken = false;
            handoff->message = (struct env_message){.deliver = handoff_requested};
            atomic_store(&handoff->pending, true);
            env_post(handoff->env, &handoff->message);
        }
    }
    for (uint32_t i = 0; i < handoffs->count; i++) {
        handoffs_await(handoffs, handoffs->each[i], timeout_ns);
    }
}
