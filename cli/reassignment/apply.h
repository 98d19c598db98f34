/* Starts, lists and cancels partition reassignments at the controllers. */
#ifndef CLI_REASSIGNMENT_APPLY_H
#define CLI_REASSIGNMENT_APPLY_H

#include "cli/client/session.h"
#include "cli/reassignment/space.h"
#include "common/balance/plan.h"
#include "wire/describe_cluster.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"

/* Starts a reassignment for each changed row of a plan; a row without replicas cancels one. Prints rejections to
 * standard error. Returns how many were accepted, or -1 if the server did not respond. `space` has checked the
 * rows, or is NULL. Unless that check was complete or `forced` is true, the controller checks each row itself. */
int64_t reassignments_apply(const struct cli *cli, struct server *server, const struct reassignment_row *rows,
                            size_t count, const struct cluster_space *space, bool forced);
/* The request for all reassignments in progress. */
struct list_partition_reassignments_request reassignments_list_request(const struct cli *cli);
/* The reassignments in progress, or NULL after an error line. Always release the reply with reply_deinit. */
const struct list_partition_reassignments_response *reassignments_list(const struct cli *cli, struct server *server,
                                                                       struct reply *reply);
/* Cancels the moves that `selects` is true for, and sets *count to their number. Returns as reassignments_apply. */
int64_t reassignments_cancel(const struct cli *cli, struct server *server,
                             bool (*selects)(const void *context, struct string topic,
                                             const struct list_partition_reassignments_response_topics_partitions *row),
                             const void *context, size_t *count);

/* A plan without changes yet, and the responses that it borrows names from. */
struct reassignment_draft {
    struct reassignment_plan plan;
    struct cluster_space space; /* attached to the plan */
    struct reply cluster_reply;
    struct reply topics_reply;
};

/* Starts a plan from the cluster's assignment of the `count` topics in `names`, or of all topics if `count` is 0.
 * Fenced and drained nodes get no replicas; partitions that are being reassigned count with their target replicas.
 * `admin` lists the reassignments; `what` names the purpose in errors. False after an error line, with nothing to
 * release. */
MUST_USE bool reassignment_draft_init(struct reassignment_draft *draft, const struct cli *cli, struct server *admin,
                                      struct server *metadata, const char *const *names, int count, const char *what);
void reassignment_draft_deinit(struct reassignment_draft *draft);
/* After reassignment_plan_empty: warns if partitions lose a rack with the node. If `refuses`, the node is running and a
 * node that is down could keep them in as many racks, it prints an error instead and returns false. */
bool reassignment_draft_check_racks(const struct reassignment_draft *draft, int32_t emptied, bool refuses);

#endif
