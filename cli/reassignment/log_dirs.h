/* The part of a reassignment plan that nodes carry out, not controllers: moves between log directories (KIP-113). */
#ifndef CLI_REASSIGNMENT_LOG_DIRS_H
#define CLI_REASSIGNMENT_LOG_DIRS_H

#include "cli/client/session.h"

/* The strings are borrowed from the plan. */
struct log_dir_move {
    struct string topic;
    struct string path;
    int32_t partition;
    int32_t node;
};

/* Sends AlterReplicaLogDirs to the nodes, whose addresses `server` provides. A replica that a reassignment has yet to
 * create is retried until the command's timeout. Prints an error line for each failure, and returns the number of moves
 * that were accepted. Overwrites the contents of `moves`. */
size_t reassignments_apply_log_dirs(struct cli *cli, struct server *server, struct log_dir_move *moves, size_t count);

#endif
