/* Compares committed offsets with the logs. Each partition is asked for once however many groups read it, and each
 * request to a leader covers many partitions and topics. */
#ifndef CLI_GROUP_MEASURE_H
#define CLI_GROUP_MEASURE_H

#include "cli/client/groups.h"

/* Fills start, end and lag in the rows of `count` groups, and with `times` lag_ms. They stay unknown where no leader
 * responds. False after an error line: no node gives the metadata. */
bool group_positions_measure(struct session *session, struct group_positions *groups, size_t count, bool times);

#endif
