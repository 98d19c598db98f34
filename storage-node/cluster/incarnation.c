/* See incarnation.h. */
#include "storage-node/cluster/incarnation.h"

enum status incarnation_begin(struct incarnation *incarnation, struct disk *disk, struct directories *directories,
                              struct uuid fresh_id)
{
    const char *path = directories_path(directories, 0);
    struct pending_registration found;
    const bool has_pending = log_directory_registration_read(disk, path, &found);
    /* A loss that is not reported yet still counts if the directories have changed since, as by a new one. */
    const int64_t epoch = has_pending && found.previous_epoch < 0 ? -1 : directories_previous_epoch(directories);

    *incarnation = (struct incarnation){.registration = {fresh_id, epoch},
                                        .disk = disk,
                                        .directories = directories,
                                        .pending = !directories_failed(directories, 0)};
    /* If all directories have a newer epoch, the pending registration or a later one has completed, and it is
     * outdated. That does not hold for one that reports a loss: the epoch may then be left from before the power cut,
     * and the directories count as intact as soon as the process that found the loss has recovered them. */
    if (has_pending && directories_intact(directories, found.previous_epoch) && epoch <= found.previous_epoch) {
        incarnation->registration = found;
        return STATUS_OK;
    }
    if (!incarnation->pending ||
        log_directory_registration_write(disk, path, &incarnation->registration) == STATUS_OK) {
        return STATUS_OK;
    }
    /* A node must be able to start on a full disk, so continue without the file. After a loss, nothing would then keep
     * a successor from sending the epoch from before it. */
    incarnation->pending = false;
    if (epoch < 0 && log_directory_epoch_remove(disk, path) != STATUS_OK) {
        return STATUS_IO;
    }
    return log_directory_registration_remove(disk, path);
}

enum status incarnation_registered(struct incarnation *incarnation, int64_t broker_epoch)
{
    struct directories *directories = incarnation->directories;
    /* The file may stay in a failed directory: a successor will not find the directories intact, and will ignore it. */
    const bool removes = incarnation->pending && !directories_failed(directories, 0);

    directories_set_epoch(directories, broker_epoch);
    incarnation->pending = false;
    return removes ? log_directory_registration_remove(incarnation->disk, directories_path(directories, 0)) : STATUS_OK;
}
