/* Facts from loops to another thread: see snapshot_handoff.h. */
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

void handouts_init(struct handouts *handouts)
{
    handouts->count = 0;
    ASSERT(sem_init(&handouts->given_any, 0, 0) == 0);
}

void handouts_add(struct handouts *handouts, struct handout *handout)
{
    ASSERT(handouts->count < HANDOUTS_MAX);
    handout->given_any = &handouts->given_any;
    handout->taken = true;
    atomic_init(&handout->away, false);
    handouts->each[handouts->count++] = handout;
}

void handouts_deinit(struct handouts *handouts)
{
    sem_destroy(&handouts->given_any);
}

static void handout_asked(struct env_message *message)
{
    struct handout *handout = CONTAINER_OF(message, struct handout, message);

    handout->gather(handout);
}

void handout_give(struct handout *handout)
{
    sem_t *given_any = handout->given_any;

    atomic_store(&handout->away, false);
    sem_post(given_any);
}

static bool handout_has(const struct handout *handout)
{
    return !atomic_load(&handout->away);
}

bool handout_take(struct handout *handout)
{
    if (handout->taken || !handout_has(handout)) {
        return false;
    }
    handout->taken = true;
    return true;
}

uint64_t handout_owes_ns(const struct handout *handout)
{
    const uint64_t now_ns = clock_ns();

    return handout_has(handout) || now_ns <= handout->asked_ns ? 0 : now_ns - handout->asked_ns;
}

static bool handouts_have_all(const struct handouts *handouts)
{
    for (uint32_t i = 0; i < handouts->count; i++) {
        if (!handout_has(handouts->each[i])) {
            return false;
        }
    }
    return true;
}

void handouts_ask(struct handouts *handouts, uint64_t patience_ns)
{
    const uint64_t now_ns = clock_ns();
    const uint64_t end_ns = now_ns + patience_ns;
    const struct timespec end = {.tv_sec = (time_t)(end_ns / NS_PER_SECOND), .tv_nsec = (long)(end_ns % NS_PER_SECOND)};

    for (uint32_t i = 0; i < handouts->count; i++) {
        struct handout *handout = handouts->each[i];

        if (handout_has(handout)) {
            handout->asked_ns = now_ns;
            handout->taken = false;
            handout->message = (struct env_message){.deliver = handout_asked};
            atomic_store(&handout->away, true);
            env_post(handout->env, &handout->message);
        }
    }
    /* Of those who gave late last time a post may be left: it only costs a look. */
    while (!handouts_have_all(handouts)) {
        if (sem_clockwait(&handouts->given_any, CLOCK_MONOTONIC, &end) != 0 && errno == ETIMEDOUT) {
            return;
        }
    }
}
