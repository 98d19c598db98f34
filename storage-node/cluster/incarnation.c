/* See incarnation.h. */
#include "storage-node/cluster/incarnation.h"

#include "common/trace/trace.h"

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
    for (size_t i = 0; i < directories_count(directories); i++) {
        incarnation->directory_epochs[i] = log_directory_epoch_read(disk, directories_path(directories, i));
        /* Without an epoch, a copy from before the first registration could never be found outdated. A directory that
         * is added to intact ones gets none, because a successor would take the difference for a loss. */
        if (epoch < 0 && directories_is_new(directories, i) && !directories_failed(directories, i)) {
            (void)!log_directory_epoch_write(disk, directories_path(directories, i), 0);
        }
    }
    /* If all directories have a newer epoch, the pending registration or a later one has completed, and it is
     * outdated. That does not hold for one that reports a loss: the epoch may then be left from before the power cut,
     * and the directories count as intact as soon as the process that found the loss has recovered them. */
    if (has_pending && directories_intact(directories, found.previous_epoch) && epoch <= found.previous_epoch) {
        incarnation->registration = found;
        incarnation->inherited = true;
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

static void write_epochs(struct incarnation *incarnation, int64_t broker_epoch)
{
    for (size_t i = 0; i < directories_count(incarnation->directories); i++) {
        const char *path = directories_path(incarnation->directories, i);
        int64_t *epoch = &incarnation->directory_epochs[i];

        /* A node registers again after each reconnect. A kill during a rewrite would leave the file empty, and the next
         * start would count as one after a power failure. What a predecessor wrote may not be durable yet. */
        if (directories_failed(incarnation->directories, i)) {
            *epoch = -1;
        } else if (!incarnation->registered || *epoch != broker_epoch) {
            const enum status status = log_directory_epoch_write(incarnation->disk, path, broker_epoch);

            *epoch = status == STATUS_OK ? broker_epoch : -1;
            if (status != STATUS_OK) {
                trace_warn("broker_epoch_not_noted", T_TEXT("path", path), T_STATUS("why", status));
            }
        }
    }
    incarnation->registered = true;
}

enum status incarnation_registered(struct incarnation *incarnation, int64_t broker_epoch)
{
    struct directories *directories = incarnation->directories;
    /* The file may stay in a failed directory: a successor will not find the directories intact, and will ignore it. */
    const bool removes = incarnation->pending && !directories_failed(directories, 0);

    write_epochs(incarnation, broker_epoch);
    incarnation->pending = false;
    incarnation->inherited = false;
    return removes ? log_directory_registration_remove(incarnation->disk, directories_path(directories, 0)) : STATUS_OK;
}

enum status incarnation_abandon(struct incarnation *incarnation)
{
    const char *path = directories_path(incarnation->directories, 0);

    /* A completed registration has given the copy the current epoch, with which it would pass for the original. */
    return incarnation->registered ? log_directory_epoch_write(incarnation->disk, path, 0)
                                   : log_directory_registration_remove(incarnation->disk, path);
}
