/* `millrace consume --group`: reads the partitions that the group assigns, from its committed offsets. */
#ifndef CLI_CONSUME_GROUP_H
#define CLI_CONSUME_GROUP_H

#include "cli/consume/consume.h"

struct consume_group;

/* Joins the group and waits for the rebalance. consume->partitions then holds the assigned partitions, possibly none,
 * without offsets. False after an error line. */
bool consume_group_join(struct consume *consume, const char *name);
/* Positions each partition at the group's committed offset, if it has one. */
bool consume_group_resume(struct consume *consume);
/* Call periodically: commits offsets and sends heartbeats when they are due. False: the group is rebalancing, and the
 * caller must rejoin with consume_group_join. */
bool consume_group_tend(struct consume *consume);
/* Commits, and leaves the group. */
void consume_group_leave(struct consume *consume);

#endif
