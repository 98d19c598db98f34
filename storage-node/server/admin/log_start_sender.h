/* Has the active controller commit the log start offsets that a DeleteRecords request has set, so that every later
 * leader applies them (docs/decisions/0044-log-start-in-the-metadata.md). They travel in AlterPartition requests. */
#ifndef SERVER_LOG_START_SENDER_H
#define SERVER_LOG_START_SENDER_H

#include "common/metadata/log_starts.h"
#include "common/rpc/server/server.h"
#include "common/tier/removals.h"

struct log_start_change {
    struct log_start_change *next; /* NULL: the last one */
    struct topic_partition partition;
    struct log_start start; /* with the epoch in which this node leads */
    int64_t removed_from;   /* this and the next two are those of a struct removal */
    enum removal_cause cause;
    int64_t time_ms;
    int16_t error; /* the result, for the client; 0: committed */
};

/* Sends `changes`, a list in the request's arena, from the first shard. It tries at least once, and repeats until the
 * monotonic time `deadline_ns`. Then `done` is called there. Takes over request->handler_state. */
void log_starts_send(struct rpc_request *request, struct log_start_change *changes, uint64_t deadline_ns,
                     void (*done)(struct rpc_request *request, struct log_start_change *changes));

#endif
