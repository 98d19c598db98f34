/* How a loop hands facts to a thread that is none: that thread asks, the loop gathers when its turn comes, in as many
 * turns as it needs, and gives. What is asked for belongs to the loop until then and to the asker afterwards, so
 * nothing is locked and nothing is counted for both.
 *
 *     asker: handouts_ask --message--> loop: gather ... handout_give --semaphore--> asker: handout_take
 *
 * A loop that does not answer in time still has the question; it is not asked again before it has given. */
#ifndef HTTP_SNAPSHOT_HANDOFF_H
#define HTTP_SNAPSHOT_HANDOFF_H

#include "common/env/env.h"

#include <semaphore.h>
#include <stdatomic.h>

struct handout {
    struct env *env;
    /* On the loop. Ends with handout_give, at once or later. */
    void (*gather)(struct handout *handout);
    /* Private. */
    struct env_message message;
    sem_t *given_any;
    uint64_t asked_ns; /* monotonic */
    bool taken;        /* the asker has seen what was given last */
    atomic_bool away;
};

#define HANDOUTS_MAX 65 /* a node's loops, and one beside them */

struct handouts {
    struct handout *each[HANDOUTS_MAX];
    uint32_t count;
    sem_t given_any;
};

void handouts_init(struct handouts *handouts);
/* Borrows it, with `env` and `gather` set. Before the first question. */
void handouts_add(struct handouts *handouts, struct handout *handout);
/* When the loops have ended and delivered their messages. */
void handouts_deinit(struct handouts *handouts);

/* For the asker's thread. Asks all that have no question, then waits until every one has given, `patience_ns` at
 * most. */
void handouts_ask(struct handouts *handouts, uint64_t patience_ns);
/* Whether something was given since the last call that is the asker's now. */
bool handout_take(struct handout *handout);
/* For how long it has owed an answer; 0: it does not. */
uint64_t handout_owes_ns(const struct handout *handout);

/* For the loop. */
void handout_give(struct handout *handout);

#endif
