/* See directory_watch.h. */
#include "storage-node/cluster/directory_watch.h"

#include "common/base/arena.h"
#include "common/base/memory.h"
#include "common/rpc/problem_table.h"
#include "common/trace/trace.h"
#include "storage-node/log/segment/segment_name.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/replica/set/replica_set.h"
#include "wire/broker_heartbeat.h"

#include <stdatomic.h>

/* With less free space, removed records no longer wait for their backup, so that they never fill a disk. */
#define ROOM_PERCENT_MIN 5

#define PROBE_FILE ".millrace_probe"

struct watched_directory {
    const char *path;
    struct directory_health health;
    const struct disk_queue *queue; /* borrowed */
    uint64_t began_ns;
    bool began_free; /* the disk was idle when the probe began */
    bool began_open; /* its file was open then; otherwise it may have had to create it */
    bool warned; /* the log has a warning that no recovery has followed */
    /* These belong to the worker while a probe is in flight. */
    struct env_job probe;
    struct file *file; /* NULL: not open */
    struct disk_space space;
    /* Copies of `health` for other loops. */
    _Atomic int8_t state;
    _Atomic int64_t latency_us;
    _Atomic int64_t written_per_second;
    atomic_bool low_on_space;
    atomic_bool needs_room;
    atomic_bool nearly_full;
    atomic_bool lacks_inodes;
    atomic_bool dropped;
};

struct directory_watch {
    struct directory_watch_options options;
    struct env_timer timer;
    struct env_message start;
    struct env_message stop;
    size_t count;
    struct watched_directory directories[];
};

/* A direct overwrite needs neither space nor a commit of the file system's journal, so it does not wait for the dirty
 * pages of other files. Errors are left to the writes of records, which decide whether a directory has failed. */
static void probe_work(struct env_job *job)
{
    static _Alignas(FILE_DIRECT_ALIGNMENT) const uint8_t BLOCK[FILE_DIRECT_ALIGNMENT] = {'\n'};
    struct watched_directory *directory = CONTAINER_OF(job, struct watched_directory, probe);
    struct disk *disk = job->env->disk;
    char path[DISK_PATH_MAX];

    if (directory->file == NULL &&
        (path_join(directory->path, PROBE_FILE, path) != STATUS_OK ||
         disk_open(disk, path, FILE_WRITE | FILE_CREATE | FILE_DIRECT, &directory->file) != STATUS_OK)) {
        directory->file = NULL;
    } else if (file_write(directory->file, 0, &(struct bytes){BLOCK, sizeof(BLOCK)}, 1) != STATUS_OK ||
               file_sync(directory->file) != STATUS_OK) {
        file_unref(directory->file);
        directory->file = NULL;
    }
    if (disk_space(disk, directory->path, &directory->space) != STATUS_OK) {
        directory->space = (struct disk_space){0};
    }
}

/* A producer may have nothing to append because it waits for a long sync. */
static bool disk_is_idle(const struct watched_directory *directory)
{
    return directory->health.idle_ms > 0 && disk_queue_is_empty(directory->queue);
}

static void probe_done(struct env_job *job)
{
    struct watched_directory *directory = CONTAINER_OF(job, struct watched_directory, probe);
    const uint64_t now_ns = env_now_ns(job->env);
    const uint64_t took_ns = now_ns - directory->began_ns;

    directory_health_probed(&directory->health, (int64_t)(took_ns / 1000), directory->space);
    /* Topics of class memory have no syncs, so the probes may be the only samples. */
    if (directory->file != NULL) {
        const bool free = directory->began_free && disk_is_idle(directory);

        disk_estimate_note(disk_queue_estimate(directory->queue),
                           (struct disk_sample){.kind = free ? DISK_SAMPLE_FREE : DISK_SAMPLE_DURABLE,
                                                .writes = directory->began_open ? 1 : DISK_SYNC_WRITES,
                                                .took_ns = took_ns,
                                                .covers_ns = NS_PER_SECOND},
                           now_ns);
    }
}

/* A slow disk may only be busy. The controller logs it after comparing it with the others. */
static void watched_publish(struct watched_directory *directory)
{
    const struct directory_health *health = &directory->health;

    atomic_store(&directory->latency_us, health->latency_us);
    atomic_store(&directory->written_per_second, health->written_per_second);
    atomic_store(&directory->low_on_space, health->low_on_space);
    atomic_store(&directory->needs_room,
                 health->low_on_space || health->space.usable < health->space.total / 100 * ROOM_PERCENT_MIN);
    atomic_store(&directory->nearly_full,
                 health->space.usable < health->space.total / 100 * DISK_FREE_PERCENT_MIN);
    atomic_store(&directory->lacks_inodes, health->space.lacks_inodes);
    atomic_store(&directory->state, (int8_t)health->state);
    if (health->state >= DIRECTORY_FULL && !directory->warned) {
        directory->warned = true;
        trace_warn("log_directory_cannot_store", T_TEXT("path", directory->path),
                   T_TEXT("state", directory_state_name(health->state)),
                   T_TEXT("inodes", health->space.lacks_inodes ? "used up" : "free"));
    } else if (health->state == DIRECTORY_HEALTHY && directory->warned) {
        directory->warned = false;
        trace_info("log_directory_recovered", T_TEXT("path", directory->path));
    }
}

static void directory_watch_sample(void *context)
{
    struct directory_watch *watch = context;
    const struct directory_watch_options *options = &watch->options;

    for (size_t i = 0; i < watch->count; i++) {
        struct watched_directory *directory = &watch->directories[i];

        if (atomic_load(&directory->dropped)) {
            continue;
        }
        struct directory_activity activity = options->activity(options->context, i);

        activity.backlog_ns = disk_estimate_backlog_ns(disk_queue_estimate(directory->queue), env_now_ns(options->env));
        if (directory_health_sample(&directory->health, activity)) {
            directory->began_ns = env_now_ns(options->env);
            directory->began_free = disk_is_idle(directory);
            directory->began_open = directory->file != NULL;
            env_submit_to(options->env, ENV_LANE_PROBE, replica_drive((uint16_t)i), &directory->probe);
        }
        watched_publish(directory);
    }
    if (options->hangs != NULL && directory_watch_finds_hang(watch)) {
        options->hangs(options->context);
    }
    env_timer_start(options->env, &watch->timer, DIRECTORY_SAMPLE_MS * NS_PER_MS);
}

static void directory_watch_on_start(struct env_message *message)
{
    directory_watch_sample(CONTAINER_OF(message, struct directory_watch, start));
}

static void directory_watch_on_stop(struct env_message *message)
{
    struct directory_watch *watch = CONTAINER_OF(message, struct directory_watch, stop);

    env_timer_stop(watch->options.env, &watch->timer);
}

struct directory_watch *directory_watch_start(const struct directory_watch_options *options)
{
    const size_t count = directories_count(options->directories);
    struct directory_watch *watch = memory_alloc_zero(1, sizeof(*watch) + (count * sizeof(watch->directories[0])));

    watch->options = *options;
    watch->count = count;
    for (size_t i = 0; i < count; i++) {
        struct watched_directory *directory = &watch->directories[i];

        directory->path = directories_path(options->directories, i);
        directory->queue = options->queue(options->context, i);
        directory->probe = (struct env_job){.work = probe_work, .done = probe_done};
        atomic_store(&directory->dropped, directories_failed(options->directories, i));
        directory_health_init(&directory->health);
        watched_publish(directory);
    }
    env_timer_init(&watch->timer, directory_watch_sample, watch);
    watch->start.deliver = directory_watch_on_start;
    env_post(options->env, &watch->start);
    return watch;
}

void directory_watch_drop(struct directory_watch *watch, size_t directory)
{
    ASSERT(directory < watch->count);
    atomic_store(&watch->directories[directory].dropped, true);
}

bool directory_watch_finds_hang(const struct directory_watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        const struct watched_directory *directory = &watch->directories[i];

        if (atomic_load(&directory->state) == DIRECTORY_HUNG && !atomic_load(&directory->dropped)) {
            return true;
        }
    }
    return false;
}

bool directory_watch_lacks_space(const struct directory_watch *watch, size_t index)
{
    const struct watched_directory *directory = &watch->directories[index];

    ASSERT(index < watch->count);
    return atomic_load(&directory->needs_room) || atomic_load(&directory->state) == DIRECTORY_FULL;
}

const char *directory_watch_nearly_full(const struct directory_watch *watch, size_t index)
{
    const struct watched_directory *directory = &watch->directories[index];

    ASSERT(index < watch->count);
    return atomic_load(&directory->nearly_full) && atomic_load(&directory->state) != DIRECTORY_FULL &&
                   !atomic_load(&directory->dropped)
               ? directory->path
               : NULL;
}

const char *directory_watch_without_inodes(const struct directory_watch *watch, size_t index)
{
    const struct watched_directory *directory = &watch->directories[index];

    ASSERT(index < watch->count);
    return atomic_load(&directory->lacks_inodes) && !atomic_load(&directory->dropped) ? directory->path : NULL;
}

void directory_watch_report(const struct directory_watch *watch, struct arena *arena,
                            struct broker_heartbeat_request *request)
{
    request->disks = arena_need(arena, watch->count, sizeof(*request->disks));
    request->disks_count = 0;
    for (size_t i = 0; i < watch->count; i++) {
        const struct watched_directory *directory = &watch->directories[i];

        if (!atomic_load(&directory->dropped)) {
            struct broker_heartbeat_request_disks *disk = &request->disks[request->disks_count++];

            broker_heartbeat_request_disks_init(disk);
            disk->id = directories_id(watch->options.directories, i);
            disk->state = atomic_load(&directory->state);
            disk->path = string_of(disk->state != DIRECTORY_HEALTHY ? directory->path : "");
            disk->latency_us = atomic_load(&directory->latency_us);
            disk->written_per_second = atomic_load(&directory->written_per_second);
            disk->saturated = disk_queue_estimate(directory->queue)->saturation_percent >= DISK_SATURATED_PERCENT;
            disk->low_on_space = atomic_load(&directory->low_on_space);
        }
    }
}

void directory_watch_stop(struct directory_watch *watch)
{
    watch->stop.deliver = directory_watch_on_stop;
    env_post(watch->options.env, &watch->stop);
}

void directory_watch_destroy(struct directory_watch *watch)
{
    for (size_t i = 0; watch != NULL && i < watch->count; i++) {
        file_unref(watch->directories[i].file);
    }
    memory_free(watch);
}
