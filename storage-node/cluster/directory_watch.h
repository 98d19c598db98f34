/* Probes the node's log directories, and provides their states (directory_health.h) for heartbeats and `status`.
 *
 * The watch runs on a loop that never waits for a disk, because a disk that hangs can block any other loop. Its
 * functions may be called on any loop. */
#ifndef CLUSTER_DIRECTORY_WATCH_H
#define CLUSTER_DIRECTORY_WATCH_H

#include "common/env/disk_queue.h"
#include "common/env/env.h"
#include "storage-node/cluster/directory_health.h"

struct arena;
struct broker_heartbeat_request;
struct directories;
struct directory_watch;

/* All are borrowed until directory_watch_destroy. */
struct directory_watch_options {
    struct env *env; /* the watch's loop */
    const struct directories *directories;
    struct directory_activity (*activity)(void *context, size_t directory); /* called on the watch's loop */
    const struct disk_queue *(*queue)(void *context, size_t directory);     /* of any loop; called once for each */
    void (*hangs)(void *context); /* called on the watch's loop after each sample that finds a hang; may be NULL */
    void *context;
};

struct directory_watch *directory_watch_start(const struct directory_watch_options *options);
/* Ends the probes and reports of a directory that has failed. */
void directory_watch_drop(struct directory_watch *watch, size_t directory);
/* Whether any directory hangs. */
bool directory_watch_finds_hang(const struct directory_watch *watch);
/* Its path if less than DISK_FREE_PERCENT_MIN of a directory's disk is free, but it is not full; else NULL. */
const char *directory_watch_nearly_full(const struct directory_watch *watch, size_t index);
/* Likewise if its file system has used up its inodes. */
const char *directory_watch_without_inodes(const struct directory_watch *watch, size_t index);
/* Whether the directory is full, or has less than a twentieth free. */
bool directory_watch_lacks_space(const struct directory_watch *watch, size_t index);
/* Sets `request->disks`, with memory from `arena`. */
void directory_watch_report(const struct directory_watch *watch, struct arena *arena,
                            struct broker_heartbeat_request *request);
/* Starts no further probe. Call it once, on the loop that has started the watch. */
void directory_watch_stop(struct directory_watch *watch);
/* After directory_watch_stop, when all loops are drained. NULL is allowed. */
void directory_watch_destroy(struct directory_watch *watch);

#endif
