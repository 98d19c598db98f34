/* See incarnation.h. */
#include "storage-node/cluster/incarnation.h"

enum status incarnation_begin(struct incarnation *incarnation, struct disk *disk, struct directories *directories,
                              struct uuid fresh_id)
{
    const char *path = directories_path(directories, 0);
    const int64_t epoch = directories_previous_epoch(directories);
    struct pending_registration found;

    *incarnation = (struct incarnation){.registration = {fresh_id, epoch},
                                        .disk = disk,
                                        .directories = directories,
                                        .pending = !directories_failed(directories, 0)};
    /* A newer epoch in all directories is the outcome of that registration, or of a later one. */
    if (log_directory_registration_read(disk, path, &found) && directories_intact(directories, found.previous_epoch) &&
        epoch <= found.previous_epoch) {
        incarnation->registration = found;
        return STATUS_OK;
    }
    if (!incarnation->pending ||
        log_directory_registration_write(disk, path, &incarnation->registration) == STATUS_OK) {
        return STATUS_OK;
    }
    /* A node starts on a full disk too. */
    incarnation->pending = false;
    return log_directory_registration_remove(disk, path);
}

enum status incarnation_registered(struct incarnation *incarnation, int64_t broker_epoch)
{
    struct directories *directories = incarnation->directories;
    /* The successor does not find a failed directory intact. */
    const bool removes = incarnation->pending && !directories_failed(directories, 0);

    directories_set_epoch(directories, broker_epoch);
    incarnation->pending = false;
    return removes ? log_directory_registration_remove(incarnation->disk, directories_path(directories, 0)) : STATUS_OK;
}
