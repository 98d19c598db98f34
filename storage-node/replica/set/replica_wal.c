/* The write-ahead logs that a loop uses, one for each log directory. */
#include "storage-node/replica/set/replica_set.h"

#include "common/trace/trace.h"

static void wal_failed(void *context, uint16_t drive, enum status status)
{
    struct replica_set *set = context;

    set->options.directory_failed(set->options.context, (uint16_t)(drive - replica_drive(0)), status);
}

static void wal_saw_foreign_error(void *context, uint16_t drive)
{
    (void)context;
    trace_warn("file_system_write_error", T_UINT("directory", (uint16_t)(drive - replica_drive(0))),
               T_TEXT("why", "a write to some file of this file system has failed; the segments in the write-ahead "
                             "log were synced one by one and are intact"));
}

void replica_set_add_wal(struct replica_set *set, uint16_t directory, const char *path, uint64_t file_bytes,
                         const struct replica_set *join)
{
    const struct shared_wal *joined = join != NULL ? join->wals[directory] : NULL;

    set->wals[directory] = shared_wal_create(&(struct shared_wal_options){.env = set->env,
                                                                          .join = joined,
                                                                          .directory = path,
                                                                          .drive = replica_drive(directory),
                                                                          .file_bytes = file_bytes,
                                                                          .files = set->files,
                                                                          .counts = &set->host.tally.wal,
                                                                          .load = &set->paces[directory].load,
                                                                          .failed = wal_failed,
                                                                          .foreign_error = wal_saw_foreign_error,
                                                                          .context = set});
}

void replica_set_each_wal(const struct replica_set *set, void (*call)(struct shared_wal *wal))
{
    for (size_t i = 0; i < REPLICA_DIRECTORIES_MAX && set->wals[i] != NULL; i++) {
        call(set->wals[i]);
    }
}

bool replica_set_wals_idle(const struct replica_set *set)
{
    for (size_t i = 0; i < REPLICA_DIRECTORIES_MAX && set->wals[i] != NULL; i++) {
        if (!shared_wal_idle(set->wals[i])) {
            return false;
        }
    }
    return true;
}

uint64_t replica_set_shut_wals(struct replica_set *set)
{
    uint64_t failed = 0;

    for (size_t i = 0; i < REPLICA_DIRECTORIES_MAX && set->wals[i] != NULL; i++) {
        const enum status status = shared_wal_shutdown(set->wals[i]);

        if (status != STATUS_OK) {
            failed |= UINT64_C(1) << i;
            trace_error("directory_sync_failed", T_UINT("directory", i), T_STATUS("why", status));
        }
    }
    return failed;
}
