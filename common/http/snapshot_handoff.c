/* Passes snapshots from event loops to another thread; see snapshot_handoff.h. */
#include "common/http/snapshot_handoff.h"

#include "common/base/assert.h"

#include <errno.h>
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
    ASSERT(sem_init(&handoffs->given_any, 0, 0) == 0);
}

void handoffs_add(struct handoffs *handoffs, struct handoff *handoff)
{
    ASSERT(handoffs->count < HANDOFFS_MAX);
    handoff->given_any = &handoffs->given_any;
    handoff->taken = true;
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
    return true;
}

uint64_t handoff_pending_ns(const struct handoff *handoff)
{
    const uint64_t now_ns = clock_ns();

    return handoff_has(handoff) || now_ns <= handoff->asked_ns ? 0 : now_ns - handoff->asked_ns;
}

static bool handoffs_have_all(const struct handoffs *handoffs)
{
    for (uint32_t i = 0; i < handoffs->count; i++) {
        if (!handoff_has(handoffs->each[i])) {
            return false;
        }
    }
    return true;
}

void handoffs_request(struct handoffs *handoffs, uint64_t timeout_ns)
{
    const uint64_t now_ns = clock_ns();
    const uint64_t end_ns = now_ns + timeout_ns;
    const struct timespec end = {.tv_sec = (time_t)(end_ns / NS_PER_SECOND), .tv_nsec = (long)(end_ns % NS_PER_SECOND)};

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
    /* A snapshot that came late last time may have left a post on the semaphore; that only costs one more check. */
    while (!handoffs_have_all(handoffs)) {
        if (sem_clockwait(&handoffs->given_any, CLOCK_MONOTONIC, &end) != 0 && errno == ETIMEDOUT) {
            return;
        }
    }
}
