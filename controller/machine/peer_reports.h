/* Asks other controllers for their release and their problems. A connection is opened by the first
 * question. Questions to one controller share the call that is in flight.
 * Everything happens on the controller's loop. */
#ifndef MACHINE_PEER_REPORTS_H
#define MACHINE_PEER_REPORTS_H

#include "common/rpc/client/channel.h"
#include "controller/quorum/quorum.h"

struct describe_cluster_response;

/* Belongs to the caller, which keeps it until `answered`. */
struct peer_question {
    struct list link;
    /* `response` is borrowed for the call. NULL: the controller has not responded in time, or has refused. */
    void (*answered)(struct peer_question *question, const struct describe_cluster_response *response);
};

/* The members are private. */
struct peer_reports {
    struct quorum *const *quorum;
    struct peer_report_link {
        struct peer_reports *reports;
        int32_t id;
        struct rpc_channel channel;
        struct rpc_call call;
        bool calling;
        struct list waiting; /* of struct peer_question */
    } links[QUORUM_MEMBERS_MAX];
    int stopping; /* channels that have not ended yet */
    void (*closed)(void *context);
    void *closed_context;
};

/* `quorum` knows the addresses, and is borrowed until peer_reports_close. */
void peer_reports_init(struct peer_reports *reports, struct env *env, struct quorum *const *quorum);
/* `answered` may be called at once. */
void peer_reports_ask(struct peer_reports *reports, int32_t id, struct peer_question *question);
/* All questions fail; `closed` follows, perhaps at once, when the connections are gone. */
void peer_reports_close(struct peer_reports *reports, void (*closed)(void *context), void *context);

#endif
