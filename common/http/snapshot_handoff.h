/* Passes a snapshot from an event loop to a thread that is not a loop. The thread requests it, and the loop collects
 * it, over several iterations if necessary. The snapshot belongs to the loop until handoff_give and to the requester
 * afterwards, so it needs neither a lock nor a reference count.
 *
 *     requester: handoffs_request --message--> loop: gather ... handoff_give --semaphore--> requester: handoff_take
 *
 * If a loop does not deliver in time, its request stays pending, and it gets no new one until it has delivered. */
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
    uint64_t taken_ns; /* when the snapshot that the requester has was requested */
    bool taken;        /* the requester has taken the last snapshot */
    atomic_bool pending;
};

#define HANDOFFS_MAX 65 /* a node's loops, and one beside them */

struct handoffs {
    struct handoff *each[HANDOFFS_MAX];
    uint32_t count;
    sem_t given_any;
    atomic_bool cancelled;
};

void handoffs_init(struct handoffs *handoffs);
/* Borrows `handoff`, whose `env` and `gather` must be set. Call before the first request. */
void handoffs_add(struct handoffs *handoffs, struct handoff *handoff);
/* When the loops have ended and delivered their messages. */
void handoffs_deinit(struct handoffs *handoffs);

/* On the requester's thread. Sends a request to each loop that has none pending, then waits until all have delivered,
 * but for no loop beyond `timeout_ns` after its request. A loop that hangs therefore delays only one call. */
void handoffs_request(struct handoffs *handoffs, uint64_t timeout_ns);
/* On any thread, when the loops have ended: handoffs_request stops waiting, now and in future. */
void handoffs_cancel(struct handoffs *handoffs);
/* 0 if the snapshots of all requests have been taken; otherwise the age of the oldest that stands in for one. */
uint64_t handoffs_stale_ns(const struct handoffs *handoffs);
/* Whether a snapshot was delivered since the last call; the requester now owns it. */
bool handoff_take(struct handoff *handoff);
bool handoff_is_pending(const struct handoff *handoff);
/* How long the request has been pending; 0: none is. */
uint64_t handoff_pending_ns(const struct handoff *handoff);

/* On the loop: delivers the snapshot. */
void handoff_give(struct handoff *handoff);

#endif
