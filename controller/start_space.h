/* The disk space that a controller needs to start, and a reserve that provides it on a full disk. A node that shares
 * the disk can apply retention only once a controller runs (docs/decisions/0041-full-disks.md). */
#ifndef CONTROLLER_START_SPACE_H
#define CONTROLLER_START_SPACE_H

#include "common/config/config_definition.h"
#include "common/env/disk.h"

/* Call with `directory` locked. Refills the reserve if there is plenty of space, and releases a piece of it if there is
 * too little. STATUS_NO_SPACE, with `problem` set: less than 64 MiB are free and there is no reserve. Blocks. */
MUST_USE enum status start_space_provide(struct disk *disk, const char *directory, struct config_problem *problem);

#endif
