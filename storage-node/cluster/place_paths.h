/* Names and markers of partition directories, for directories.c. */
#ifndef CLUSTER_PLACE_PATHS_H
#define CLUSTER_PLACE_PATHS_H

#include "common/base/bytes.h"
#include "common/env/disk.h"

/* The name of a partition's directory, "TOPIC-N", in `text`. A topic may have ten thousand partitions: this is what
 * placing them all takes longest for. */
struct string place_name(char text[DISK_PATH_MAX], struct string topic, int32_t partition);
/* A partition was moved to another directory, and the process ended before the old one had gone. True if `path` is the
 * new one. */
bool directory_was_moved_to(struct disk *disk, const char *path);

#endif
