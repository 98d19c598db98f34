/* Retires the directories of removed partitions: each is renamed at once, then deleted by a worker or left as a stray
 * for the operator. */
#include "storage-node/replica/replica_set.h"

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/partition_directory.h"

struct removal {
    struct env_job job;
    struct disk *disk;
    char *path;
    enum status status;
};

static void replica_remove_work(struct env_job *job)
{
    struct removal *removal = CONTAINER_OF(job, struct removal, job);

    removal->status = partition_directory_remove(removal->disk, removal->path);
}

static void replica_remove_done(struct env_job *job)
{
    struct removal *removal = CONTAINER_OF(job, struct removal, job);

    if (removal->status != STATUS_OK && removal->status != STATUS_NOT_FOUND) {
        trace_warn("partition_remove_failed", T_TEXT("path", removal->path), T_STATUS("why", removal->status));
    }
    memory_free(removal->path);
    memory_free(removal);
}

/* The rename can fail: on a full disk the longer name may need another block in the parent directory, and an overlay
 * file system cannot rename a directory of a lower layer. A deleted partition's directory is then removed under its own
 * name, which stays taken until the removal ends. */
static bool replica_removes_in_place(enum status renamed, const char *ending)
{
    return (renamed == STATUS_NO_SPACE || renamed == STATUS_UNSUPPORTED) &&
           strcmp(ending, PARTITION_DIRECTORY_DELETE) == 0;
}

static enum status replica_set_retire(struct replica_set *set, const char *path, const char *ending,
                                      char renamed[DISK_PATH_MAX])
{
    struct uuid unique;
    uint64_t bits[2] = {env_random(set->env), env_random(set->env)};
    enum status status;

    memcpy(unique.data, bits, sizeof(unique.data));
    status = partition_directory_retire(set->env->disk, path, unique, ending, renamed);
    if (status != STATUS_OK && !replica_removes_in_place(status, ending)) {
        trace_warn("partition_retire_failed", T_TEXT("path", path), T_STATUS("why", status));
    }
    return status;
}

void replica_set_remove_retired(struct replica_set *set, const char *path)
{
    struct removal *removal = memory_alloc_zero(1, sizeof(*removal));

    removal->path = memory_copy_text(path, strlen(path));
    removal->disk = set->env->disk;
    removal->job.work = replica_remove_work;
    removal->job.done = replica_remove_done;
    env_submit(set->env, ENV_LANE_BACKGROUND, &removal->job);
}

/* Renames the directory now, so that its name is free, and removes it on a worker. */
void replica_set_remove_directory(struct replica_set *set, const char *path)
{
    char renamed[DISK_PATH_MAX];
    const enum status status = replica_set_retire(set, path, PARTITION_DIRECTORY_DELETE, renamed);

    if (status == STATUS_OK) {
        replica_set_remove_retired(set, renamed);
    } else if (replica_removes_in_place(status, PARTITION_DIRECTORY_DELETE)) {
        replica_set_remove_retired(set, path);
    }
}

void replica_set_keep_directory(struct replica_set *set, const char *path)
{
    char renamed[DISK_PATH_MAX];

    if (replica_set_retire(set, path, PARTITION_DIRECTORY_STRAY, renamed) == STATUS_OK) {
        trace_warn("partition_set_aside", T_TEXT("path", path), T_TEXT("now", renamed),
                   T_TEXT("why", "the directory does not identify a topic that exists in the metadata"),
                   T_TEXT("to_take_it_back", "stop the node, restore the directory's name, and write its "
                                             "partition.metadata"));
    }
}
