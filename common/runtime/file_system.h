/* Which file systems can be synced as a whole. syncfs succeeds on all of them, but FUSE does not pass it on, overlayfs
 * drops the write errors of its upper layer, and no file system reports them before Linux 5.8. So only those that are
 * known to work are listed. */
#ifndef RUNTIME_FILE_SYSTEM_H
#define RUNTIME_FILE_SYSTEM_H

#include "common/env/disk.h"

#include <limits.h>
#include <sys/types.h>

/* `type` is the f_type of statfs, and `release` the kernel's, as in "6.1.0-18-amd64". */
struct file_system file_system_classify(uint32_t type, const char *release);
/* Sets `path` to `file` in the folder that sysfs has for a mounted file system of this `kind`, such as "ext4", on
 * `device`. `file` may be empty. The path need not exist. False: sysfs does not show the device. */
bool file_system_sysfs_path(dev_t device, const char *kind, const char *file, char path[PATH_MAX]);
/* The runtime's disk_file_system. */
MUST_USE enum status file_system_of_path(struct disk *disk, const char *path, struct file_system *file_system);
/* The user id that owns `path`, or else the nearest directory above it that exists; -1: unknown. */
int64_t file_system_owner(const char *path);

#endif
