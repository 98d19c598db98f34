/* Closes the files that a node finds at its start to other accounts. Those that it creates are closed anyway. */
#ifndef STORAGE_NODE_CLOSE_FILES_H
#define STORAGE_NODE_CLOSE_FILES_H

#include "common/config/config.h"
#include "common/env/disk.h"

/* Closes the audit log and each log directory, or else the partitions in it. Call it once the node has locked the
 * directories and accepted them as its own. Blocks, and never fails. */
void node_close_files(struct disk *disk, const struct config *config);

#endif
