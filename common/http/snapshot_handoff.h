/* How a loop hands facts to a thread that is none: that thread asks, the loop gathers when its turn comes, in as many
 * turns as it needs, and gives. What is asked for belongs to the loop until then and to the asker afterwards, so
 * nothing is locked and nothing is counted for both.
 *
 *     asker: handoffs_request --message--> loop: gather ... handoff_give --semaphore--> asker: handoff_take
 *
 * A loop that does not answer in time still has the question; it is not asked again before it has given. */
#ifndef HTTP_SNAPSHOT_HANDOFF_H
#define HTTP_SNAPSHOT_HANDOFF_H

#include "common/env/env.h"

#include <semaphore.h>
#include <stdatomic.h>

struct handoff {
    struct env *env;
    /* On the loop. Ends with handoff_give, at once or later. */
    void (*gather)(struct handoff *handoff);
    /* Private. */
    struct env_message message;
    sem_t *given_any;
    uint64_t asked_ns; /* monotonic */
    bool taken;        /* the asker has seen what was given last */
    atomic_bool pending;
};

#define HANDOFFS_MAX 65 /* a node's loops, and one beside them */

struct handoffs {
    struct handoff *each[HANDOFFS_MAX];
    uint32_t count;
    sem_t given_any;
};

void handoffs_init(struct handoffs *handoffs);
/* Borrows it, with `env` and `gather` set. Before the first question. */
void handoffs_add(struct handoffs *handoffs, struct handoff *handoff);
/* When the loops have ended and delivered their messages. */
void handoffs_deinit(struct handoffs *handoffs);

/* For the asker's thread. Asks all that have no question, then waits until every one has given, `timeout_ns` at
 * most. */
void handoffs_request(struct handoffs *handoffs, uint64_t timeout_ns);
/* Whether something was given since the last call that is the asker's now. */
bool handoff_take(struct handoff *handoff);
/* For how long it has owed an answer; 0: it does not. */
uint64_t handoff_pending_ns(const struct handoff *handoff);

/* For the loop. */
void handoff_give(struct handoff *handoff);

#endif
