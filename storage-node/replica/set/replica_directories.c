/* Retires the directories of removed partitions: each is renamed at once, then deleted by a worker or left as a stray
 * for the operator.
 *
 * A file system that is mounted with `discard` tells the device of freed blocks while it commits its journal, and other
 * syncs wait for that. So large directories are deleted in steps with pauses, unless the space is needed. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/topic_partition.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/partition_directory.h"

/* A pause lasts this many times as long as its step took, for each of the loop's removals. */
#define PAUSE_FACTOR 4
/* Also bounds how long a removal overlooks that its disk has become short of space. */
#define PAUSE_MAX_NS NS_PER_SECOND
/* Before the first truncation, for fetch responses that are still being sent from the files. */
#define READERS_NS (2 * NS_PER_SECOND)
/* With less than this fraction of the disk free, nothing is paced. */
#define FREE_FRACTION_MIN 5

struct directory_removal {
    struct env_job job;
    struct env_timer pause;
    struct disk *disk;
    struct replica_set *set; /* has it in `removals`; NULL: the set is gone */
    char *path;
    bool paced;
    bool begun;       /* the directory's name is durable */
    bool may_truncate;
    bool more;        /* the last step has left something */
    uint64_t step_ns; /* what it took */
    enum status status;
};

/* The hash is keyed because clients choose topic names. */
static uint64_t removal_hash(const char *path)
{
    return hash_keyed(path, strlen(path));
}

static bool removal_is(const void *value, const void *key)
{
    return strcmp(((const struct directory_removal *)value)->path, key) == 0;
}

bool replica_set_removes(const struct replica_set *set, const char *path)
{
    return map_find(&set->removals, removal_hash(path), removal_is, path) != NULL;
}

bool replica_set_closes(const struct replica_set *set, struct uuid topic_id, struct string topic, int32_t partition)
{
    const struct topic_partition key = {topic_id, partition};
    const struct partition *closing;
    size_t at = 0;

    if (!uuid_is_zero(topic_id)) {
        return map_find(&set->closing, topic_partition_hash(topic_id, partition), partition_has_key, &key) != NULL;
    }
    while ((closing = map_next(&set->closing, &at)) != NULL) {
        if (closing->index == partition && string_is(topic, closing->topic->name)) {
            return true;
        }
    }
    return false;
}

void replica_set_end_removals(struct replica_set *set)
{
    struct directory_removal *removal;
    size_t at = 0;

    while ((removal = map_next(&set->removals, &at)) != NULL) {
        removal->set = NULL;
    }
    map_deinit(&set->removals);
}

/* False: the rest is to be deleted at once, which is also the response to any failure. */
static bool removal_step(struct directory_removal *removal)
{
    struct disk_space space;
    uint64_t began_ns;

    if (disk_space(removal->disk, removal->path, &space) != STATUS_OK ||
        space.usable < space.total / FREE_FRACTION_MIN ||
        (!removal->begun && disk_sync_parent(removal->disk, removal->path) != STATUS_OK)) {
        return false;
    }
    removal->begun = true;
    began_ns = disk_clock_ns(removal->disk);
    if (partition_directory_shrink(removal->disk, removal->path, removal->may_truncate) != STATUS_OK) {
        return false;
    }
    removal->step_ns = disk_clock_ns(removal->disk) - began_ns;
    return true;
}

static void replica_remove_work(struct env_job *job)
{
    struct directory_removal *removal = CONTAINER_OF(job, struct directory_removal, job);

    removal->more = removal->paced && removal_step(removal);
    if (!removal->more) {
        removal->status = partition_directory_remove(removal->disk, removal->path);
    }
}

static void removal_continue(void *context)
{
    struct directory_removal *removal = context;

    removal->paced = !removal->set->stopping;
    removal->may_truncate = true;
    env_submit(removal->job.env, ENV_LANE_BACKGROUND, &removal->job);
}

void replica_set_finish_removals(struct replica_set *set)
{
    struct directory_removal *removal;
    size_t at = 0;

    while ((removal = map_next(&set->removals, &at)) != NULL) {
        if (env_timer_active(&removal->pause)) {
            env_timer_stop(set->env, &removal->pause);
            removal_continue(removal);
        }
    }
}

static void removal_pause(struct directory_removal *removal)
{
    struct replica_set *set = removal->set;
    uint64_t pause_ns;

    if (set->stopping) {
        removal_continue(removal);
        return;
    }
    pause_ns = removal->step_ns * PAUSE_FACTOR * set->removals.count;
    pause_ns = pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS;
    env_timer_start(set->env, &removal->pause, removal->may_truncate ? pause_ns : READERS_NS);
}

static void replica_remove_done(struct env_job *job)
{
    struct directory_removal *removal = CONTAINER_OF(job, struct directory_removal, job);

    if (removal->more && removal->set != NULL) { /* otherwise the next start deletes the rest */
        removal_pause(removal);
        return;
    }
    if (removal->status != STATUS_OK && removal->status != STATUS_NOT_FOUND) {
        trace_warn("partition_remove_failed", T_TEXT("path", removal->path), T_STATUS("why", removal->status));
    }
    if (removal->set != NULL) {
        (void)map_remove(&removal->set->removals, removal_hash(removal->path), removal);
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
    uint64_t bits[2];
    enum status status;

    /* The worker deletes by name: it would delete the files of the next partition that gets the name. */
    if (replica_set_removes(set, path)) {
        return STATUS_BUSY;
    }
    bits[0] = env_random(set->env);
    bits[1] = env_random(set->env);
    memcpy(unique.data, bits, sizeof(unique.data));
    status = partition_directory_retire(set->env->disk, path, unique, ending, renamed);
    if (status != STATUS_OK && !replica_removes_in_place(status, ending)) {
        trace_warn("partition_retire_failed", T_TEXT("path", path), T_STATUS("why", status));
    }
    return status;
}

static void replica_set_start_removal(struct replica_set *set, const char *path, bool in_place)
{
    struct directory_removal *removal = memory_alloc_zero(1, sizeof(*removal));

    removal->path = memory_copy_text(path, strlen(path));
    removal->disk = set->env->disk;
    removal->job.work = replica_remove_work;
    removal->job.done = replica_remove_done;
    removal->set = set;
    removal->paced = !in_place && !set->stopping; /* a partition may be waiting for the name */
    env_timer_init(&removal->pause, removal_continue, removal);
    map_insert(&set->removals, removal_hash(path), removal);
    env_submit(set->env, ENV_LANE_BACKGROUND, &removal->job);
}

void replica_set_remove_retired(struct replica_set *set, const char *path)
{
    replica_set_start_removal(set, path, false);
}

/* Renames the directory now, so that its name is free, and removes it on a worker. */
void replica_set_remove_directory(struct replica_set *set, const char *path)
{
    char renamed[DISK_PATH_MAX];
    const enum status status = replica_set_retire(set, path, PARTITION_DIRECTORY_DELETE, renamed);

    if (status == STATUS_OK) {
        replica_set_remove_retired(set, renamed);
    } else if (replica_removes_in_place(status, PARTITION_DIRECTORY_DELETE)) {
        replica_set_start_removal(set, path, true);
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
