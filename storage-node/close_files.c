/* See close_files.h. */
#include "storage-node/close_files.h"

#include "common/config/node_config.h"
#include "common/runtime/permissions.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_directory.h"

#include <stdio.h>
#include <string.h>

static void close_partition(void *directory, const struct log_directory_entry *entry)
{
    if (entry->item != LOG_DIRECTORY_OTHER || strstr(entry->name, PARTITION_DIRECTORY_STRAY) != NULL) {
        permissions_close_subdirectory(directory, entry->name);
    }
}

void node_close_files(struct disk *disk, const struct config *config)
{
    size_t count;
    const struct string *directories = node_config_log_dirs(config, &count);

    for (size_t i = 0; i < count; i++) {
        char path[DISK_PATH_MAX];

        (void)snprintf(path, sizeof(path), "%.*s", STRING_ARGS(directories[i]));
        if (!permissions_close_directory(path)) {
            (void)!log_directory_list(disk, path, close_partition, path);
        }
    }
    permissions_close_audit_log(config_string(config, "audit.log.file"), config_int32(config, "audit.log.backups"));
}
