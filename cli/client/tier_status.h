/* Asks the nodes for the status of tiered storage (common/tier/status.h). Nothing is printed. */
#ifndef CLI_TIER_STATUS_H
#define CLI_TIER_STATUS_H

#include "cli/client/session.h"
#include "common/tier/status.h"
#include "wire/describe_cluster.h"

/* A zeroed one is empty. */
struct tier_status {
    const struct tier_report *first; /* of the node that was asked first; NULL: it does not know tiered storage */
    struct tier_view view;
    const struct tier_report **reports; /* of the nodes that are not fenced; NULL for one that has not responded */
    size_t call_count;                  /* their number */
    /* Private. */
    struct arena arena;
    struct tier_query query;
    struct describe_cluster_request request;
    struct reply reply;
    struct kafka_call *calls;
    size_t pending;
    bool done;
};

/* Sends `query` to one node. The result, NULL if the node has returned none, lives until reply_deinit. */
const struct tier_report *tier_status_ask(struct server *node, struct tier_query query, uint32_t timeout_ms,
                                          struct reply *reply);
/* Fills an empty `status` with the named topics, or with all if `count` is -1. Asks `node`, and the others only
 * if one of the topics is tiered. One of those that does not respond within two seconds leaves its figures unknown.
 * Call it only if `node` has just answered a query of mirrors.h: otherwise it is down or older than tiered storage. */
void tier_status_fetch(struct server *node, struct string *topics, int32_t count, struct tier_status *status);
/* The two halves of tier_status_fetch. Only the second waits, and it may be left out. */
void tier_status_start(struct server *node, struct string *topics, int32_t count, struct tier_status *status);
void tier_status_await(struct session *session, struct tier_status *status);
/* Fills an empty `status` with every node's report on a query that names no topics. */
void tier_status_ask_all(struct session *session, struct tier_query query, struct tier_status *status);
void tier_status_deinit(struct tier_status *status);

/* Appends "1.2 GiB remote, 80 MiB local, 3 MiB not uploaded (oldest 12 s)". */
void tier_append_figures(struct buffer *out, const struct tier_figures *figures);

#endif
