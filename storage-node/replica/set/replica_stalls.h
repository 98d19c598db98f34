/* Measures how long a partition has held up its clients, whatever the cause.
 *
 * Elections and restarts cause each of these states for a moment, so only the duration tells trouble from routine. No
 * timer runs and the write path does nothing: maintenance and role changes inspect a partition, and the set keeps a
 * list of the few that are in such a state. Durations are therefore lower bounds. They start again when the log is
 * reopened. Everything runs on the set's loop. */
#ifndef REPLICA_REPLICA_STALLS_H
#define REPLICA_REPLICA_STALLS_H

#include "common/env/env.h"

#include <stdbool.h>
#include <stdint.h>

/* The default timeout of a client's request. An election or a restart ends these states much sooner. */
#define STALL_REPORTED_NS (30 * NS_PER_SECOND)

struct partition;
struct replica_set;

/* What a partition that this node leads has been doing, and for how long. 0: it is not in that state. */
struct stall_report {
    const struct partition *partition;
    /* It refuses every write for a reason of its own, which `refusal` gives as a static clause with the remedy. */
    uint64_t refusing_ns;
    const char *refusal;
    /* It has uncommitted records and enough in-sync replicas, but its high watermark does not move. */
    uint64_t uncommitted_ns;
    /* It has open transactions that begin below `transactions_end`. All of them have been open for this long. */
    uint64_t transaction_ns;
    int64_t transactions_end;
};

/* Whether the refusal, or the wait for a commit, has lasted long enough to be a problem. */
bool stall_refuses_writes(const struct stall_report *report);
bool stall_delays_writes(const struct stall_report *report);
/* Whether this node leads the partition, and one of the two holds for it or it waits after a power failure. */
bool replica_stalls_block_writes(struct partition *partition);

/* Starts or stops the partition's clocks. Call it in any state. */
void replica_stalls_inspect(struct partition *partition);
/* Call when the partition's log is replaced, or the partition is freed. */
void replica_stalls_forget(struct partition *partition);
/* Inspects the listed partitions again, and visits those that this node leads. `visit` must not change the set. */
void replica_stalls_each(struct replica_set *set, void (*visit)(void *context, const struct stall_report *report),
                         void *context);

#endif
