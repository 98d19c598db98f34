/* See file_system.h. */
#include "common/runtime/file_system.h"

#include "common/env/env.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#define ERRORS_SINCE_MAJOR 5
#define ERRORS_SINCE_MINOR 8

/* The other entries only give a name to the operator. */
static const struct {
    const char *name;
    uint32_t type;
    bool syncs_below;
} TYPES[] = {
    {"ext4", 0xef53, true},       {"xfs", 0x58465342, true},    {"btrfs", 0x9123683e, false},
    {"zfs", 0x2fc12fc1, false},   {"f2fs", 0xf2f52010, false},  {"tmpfs", 0x01021994, false},
    {"fuse", 0x65735546, false},  {"overlay", 0x794c7630, false}, {"nfs", 0x6969, false},
    {"cifs", 0xff534d42, false},  {"smb2", 0xfe534d42, false},  {"ceph", 0x00c36400, false},
    {"9p", 0x01021997, false},
};

static bool kernel_reports_errors(const char *release)
{
    char *rest;
    const long major = strtol(release, &rest, 10);
    const long minor = *rest == '.' ? strtol(rest + 1, NULL, 10) : 0;

    return major > ERRORS_SINCE_MAJOR || (major == ERRORS_SINCE_MAJOR && minor >= ERRORS_SINCE_MINOR);
}

struct file_system file_system_classify(uint32_t type, const char *release)
{
    struct file_system found = {.sync_below = SYNC_BELOW_UNKNOWN};

    (void)snprintf(found.name, sizeof(found.name), "0x%" PRIx32, type);
    for (size_t i = 0; i < ARRAY_COUNT(TYPES); i++) {
        if (TYPES[i].type != type) {
            continue;
        }
        (void)snprintf(found.name, sizeof(found.name), "%s", TYPES[i].name);
        if (TYPES[i].syncs_below) {
            found.sync_below = kernel_reports_errors(release) ? SYNC_BELOW_WORKS : SYNC_BELOW_HIDES_ERRORS;
        }
    }
    return found;
}

bool file_system_sysfs_path(dev_t device, const char *kind, const char *file, char path[PATH_MAX])
{
    char target[PATH_MAX] = "";

    (void)snprintf(path, PATH_MAX, "/sys/dev/block/%u:%u", major(device), minor(device));
    const char *name = readlink(path, target, sizeof(target) - 1) > 0 ? strrchr(target, '/') : NULL;

    return name != NULL && snprintf(path, PATH_MAX, "/sys/fs/%s%s/%s", kind, name, file) < PATH_MAX;
}

/* ext4 names its journal's thread there, or writes "<none>". */
static bool ext4_lacks_journal(const char *path)
{
    char entry[PATH_MAX];
    struct stat facts;

    if (stat(path, &facts) != 0 || !file_system_sysfs_path(facts.st_dev, "ext4", "journal_task", entry)) {
        return false;
    }
    FILE *file = fopen(entry, "re");

    if (file == NULL) {
        return false;
    }
    const bool lacks = fgetc(file) == '<';

    (void)fclose(file);
    return lacks;
}

enum status file_system_of_path(struct disk *disk, const char *path, struct file_system *file_system)
{
    struct statfs facts;
    struct utsname kernel;

    (void)disk;
    if (statfs(path, &facts) != 0 || uname(&kernel) != 0) {
        return status_from_errno(errno);
    }
    *file_system = file_system_classify((uint32_t)facts.f_type, kernel.release);
    file_system->lacks_journal = facts.f_type == EXT4_SUPER_MAGIC && ext4_lacks_journal(path);
    return STATUS_OK;
}

int64_t file_system_owner(const char *path)
{
    char copy[DISK_PATH_MAX];
    char *nearest = copy;
    struct stat facts;

    (void)snprintf(copy, sizeof(copy), "%s", path);
    while (stat(nearest, &facts) != 0) {
        if (errno != ENOENT || strcmp(nearest, ".") == 0) {
            return -1;
        }
        nearest = dirname(nearest);
    }
    return facts.st_uid;
}
