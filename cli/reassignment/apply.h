/* Moves as the controllers know them: begun by a plan, listed, taken back. */
#ifndef CLI_REASSIGNMENT_APPLY_H
#define CLI_REASSIGNMENT_APPLY_H

#include "cli/client/session.h"
#include "common/balance/plan.h"
#include "wire/describe_cluster.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"

/* Asks for the changed rows of a plan, or to go back to what was before for rows with no replicas. Says on standard
 * error what was refused. Returns how many were accepted, -1 if the server did not answer. */
int64_t reassignments_apply(const struct cli *cli, struct server *server, const struct reassignment_row *rows,
                            size_t count);
/* The moves under way, or NULL after an error line. The reply is for reply_deinit in any case. */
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
/* Tells a new plan what Metadata does not show: nodes that are drained get no replicas, and partitions that are being
 * moved count with their target replicas. False after an error line. */
bool reassignments_prepare_plan(const struct cli *cli, struct server *server,
                                const struct describe_cluster_response *cluster, struct reassignment_plan *plan);

#endif
