/* The free space of the nodes' log directories and the sizes of their replicas, as the nodes report them now
 * (DescribeLogDirs), and the check of a whole plan against them before any of it starts. The rule is that of
 * common/balance/capacity.h, which the controller also applies, but to each partition separately. */
#ifndef CLI_REASSIGNMENT_SPACE_H
#define CLI_REASSIGNMENT_SPACE_H

#include "cli/reassignment/log_dirs.h"
#include "common/balance/plan.h"

struct cluster_space {
    struct arena arena;
    struct capacity *capacity; /* NULL: the cluster could not be asked */
    struct map partitions;
    bool checked; /* cluster_space_check knew every size that it needed */
};

/* Asks the open `server` for the nodes, the reassignments in progress and the limit, and each running node for its log
 * directories. Prints nothing: whatever is not reported stays unknown. */
void cluster_space_init(struct cluster_space *space, struct server *server);
void cluster_space_deinit(struct cluster_space *space);
/* Gives the nodes of a plan without changes their disks, and its rows their sizes. The plan borrows from `space`. */
void cluster_space_attach(const struct cluster_space *space, struct reassignment_plan *plan);

/* Sets the directory of each replica that the changed rows add: the one that `moves` names, or that the planner has
 * chosen, or else one with room. Also counts the `moves` of existing replicas; all are in the order of the rows and
 * their replicas. Prints a warning for what is unknown, and a line for each volume that would exceed its limit: an
 * error if `refuses`, otherwise a warning. False: there is such a volume. Call it once. */
bool cluster_space_check(struct cluster_space *space, struct reassignment_row *rows, size_t row_count,
                         const struct log_dir_move *moves, size_t move_count, bool refuses);
/* The id of the directory that was set for the replica at `at`; zero if there is none. */
struct uuid cluster_space_directory(const struct cluster_space *space, const struct reassignment_row *row, int32_t at);

#endif
