/* A client that produces numbered records to every partition there is, with acks=all, and tells the ledger what it was
 * promised. Two kinds:
 *
 *     plain         a batch whose outcome is unknown is not sent again: it may turn up once or never
 *     idempotent    up to `window` batches of a partition under way at once; what was not acknowledged is sent again,
 *                   in order, until it is; a crash of the process ends its session, the next one has a new producer id
 *
 * Some idempotent ones begin just below the largest sequence, so that it wraps. */
#ifndef SIM_PRODUCER_H
#define SIM_PRODUCER_H

#include "common/batch/batch_builder.h"
#include "tests/sim/clients/agent.h"

#define PRODUCER_WINDOW_MAX 5

struct producer_options {
    struct ledger *ledger;
    const char *const *hosts; /* nodes, NULL at the end */
    uint16_t port;
    bool idempotent;
    unsigned window;          /* 1 to PRODUCER_WINDOW_MAX; plain: 1 */
    uint64_t pace_most_ns;    /* between two batches */
};

struct producer {
    struct sim_program program; /* for sim_process_add; one loop */
    struct producer_options options;
    struct agent *agent; /* of the running process */
    bool finishing;
    bool finished;
    uint64_t acknowledged;      /* batches */
    uint64_t refused;           /* answered with an error */
    uint64_t unanswered;
    uint64_t acknowledged_again; /* of them, sent more than once */
};

void producer_open(struct producer *producer, const struct producer_options *options);
/* From now on: what is under way, and one more batch to each partition of a topic that nobody deletes; then it is
 * finished. Its process must run. */
void producer_finish(struct producer *producer);
/* Whether a batch is acknowledged while an earlier one is still to be retried. Its process must run. */
bool producer_retries_out_of_turn(const struct producer *producer);
/* As sim_run_until takes it. */
bool producer_is_finished(void *producer);

/* For all clients that produce the ledger's records. */

/* A producer id and the request for it. Begins zeroed, with an id of -1. */
struct producer_identity {
    int64_t id; /* -1: not known yet */
    int16_t epoch;
    struct agent *agent;
    struct rpc_call call;
    bool pending;
};

/* Whether the id is known. If not, asks for one. */
bool producer_identify(struct producer_identity *identity, struct agent *agent);
/* A batch of `count` records that were announced to the ledger, from `number` on. The first has a header of `padding`
 * incompressible bytes. The caller frees the data with memory_free. */
struct space producer_batch(const struct ledger *ledger, const struct batch_options *options, uint64_t number,
                            int32_t count, size_t padding);

#endif
