/* Goes over the groups of a cluster, for the commands that concern all. */
#ifndef CLI_GROUP_LIST_H
#define CLI_GROUP_LIST_H

#include "cli/client/session.h"
#include "wire/list_groups.h"

/* Whether every partition of __consumer_offsets has a leader, as `node` knows. False after an error line: groups_each
 * misses the groups of the others. */
bool groups_all_coordinated(struct server *node);
/* Asks every node for its groups. False after an error line. */
bool groups_each(struct cli *cli,
                 void (*each)(void *context, const struct list_groups_response_groups *group, int32_t node_id),
                 void *context);

#endif
