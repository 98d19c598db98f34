/* Takes a log directory whose disk has failed out of service. */
#include "common/base/memory.h"
#include "common/trace/trace.h"
#include "storage-node/cluster/directory_watch.h"
#include "storage-node/node/node_private.h"

/* A directory failed under a partition of some loop: every loop takes it out of service. */
struct directory_failure {
    struct env_message message;
    struct node *node;
    uint16_t directory;
    enum status status;
};

static void shard_fail_directory(struct shard *shard, struct broadcast *broadcast)
{
    const struct directory_failure *failure = broadcast->context;

    replica_set_fail_directory(&shard->replicas, failure->directory);
    broadcast_done(shard, broadcast);
}

static void directory_failure_finish(struct broadcast *broadcast)
{
    memory_free(broadcast->context);
    broadcast_destroy(broadcast);
}

static void node_directory_failed(struct env_message *message)
{
    struct directory_failure *failure = CONTAINER_OF(message, struct directory_failure, message);
    struct node *node = failure->node;
    struct uuid failed[DIRECTORIES_MAX];
    size_t count = 0;

    if (!directories_fail(node->service.directories, failure->directory)) {
        memory_free(failure);
        return;
    }
    trace_error("log_directory_failed", T_TEXT("path", directories_path(node->service.directories, failure->directory)),
                T_STATUS("why", failure->status));
    if (directories_working(node->service.directories) == 0) {
        memory_free(failure);
        node->options.fatal(node->options.context,
                            "all log directories have failed: check the disks and log.dirs; after a failed write, "
                            "unmount and mount the file system, or reboot, before the next start");
        return;
    }
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        if (directories_failed(node->service.directories, i)) {
            failed[count++] = directories_id(node->service.directories, i);
        }
    }
    if (node->directory_watch != NULL) {
        directory_watch_drop(node->directory_watch, failure->directory);
    }
    controller_link_offline_dirs(node->service.link, failed, count);
    shard_broadcast(&node->service, shard_fail_directory, directory_failure_finish, failure);
}

void shard_directory_failed(void *context, uint16_t directory, enum status status)
{
    struct shard *shard = context;
    struct node *node = node_of_shard(shard);
    struct directory_failure *failure = memory_alloc_zero(1, sizeof(*failure));

    failure->node = node;
    failure->directory = directory;
    failure->status = status;
    failure->message.deliver = node_directory_failed;
    env_post(node->env, &failure->message);
}
