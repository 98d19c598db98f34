/* `millrace consume --group`: the partitions are those that a group gives us, and begin where it has committed. */
#ifndef CLI_CONSUME_GROUP_H
#define CLI_CONSUME_GROUP_H

#include "cli/consume/consume.h"

struct consume_group;

/* Joins the group, and waits until it has dealt out the partitions: they are consume->partitions then, without offsets.
 * There may be none. False after an error line. */
bool consume_group_join(struct consume *consume, const char *name);
/* Has the partitions go on where the group has committed, if it has. */
bool consume_group_resume(struct consume *consume);
/* To be called now and then: tells the group that we live and how far we have come. False: the group meets again, and
 * partitions have to be asked for anew with consume_group_join. */
bool consume_group_tend(struct consume *consume);
/* Commits, and leaves the group. */
void consume_group_leave(struct consume *consume);

#endif
