/* Starts, lists and cancels partition reassignments at the controllers. */
#ifndef CLI_REASSIGNMENT_APPLY_H
#define CLI_REASSIGNMENT_APPLY_H

#include "cli/client/session.h"
#include "common/balance/plan.h"
#include "wire/describe_cluster.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"

/* Starts a reassignment for each changed row of a plan; a row without replicas cancels one. Prints rejections to
 * standard error. Returns how many were accepted, or -1 if the server did not respond. */
int64_t reassignments_apply(const struct cli *cli, struct server *server, const struct reassignment_row *rows,
                            size_t count);
/* The reassignments in progress, or NULL after an error line. Always release the reply with reply_deinit. */
const struct list_partition_reassignments_response *reassignments_list(const struct cli *cli, struct server *server,
                                                                       struct reply *reply);
/* Cancels the moves that `selects` is true for, and sets *count to their number. Returns as reassignments_apply. */
int64_t reassignments_cancel(const struct cli *cli, struct server *server,
                             bool (*selects)(const void *context, struct string topic,
                                             const struct list_partition_reassignments_response_topics_partitions *row),
                             const void *context, size_t *count);
/* Starts a plan from the cluster's assignment; fenced nodes get no replicas. The plan borrows from both responses. */
void reassignments_init_plan(struct reassignment_plan *plan, const struct describe_cluster_response *cluster,
                             const struct metadata_response *topics);
/* Adds to a new plan what Metadata does not show: drained nodes get no replicas, and partitions that are being
 * reassigned count with their target replicas. `earlier` must have been listed before that Metadata request: a
 * reassignment that ends just after it would otherwise pass for a higher replication factor. False after an error
 * line. */
bool reassignments_prepare_plan(const struct cli *cli, struct server *server,
                                const struct describe_cluster_response *cluster,
                                const struct list_partition_reassignments_response *earlier,
                                struct reassignment_plan *plan);

#endif
