/* Connects the node to the states of log directories (decision 96): what its watch measures, which followers its
 * leaders keep out of the ISR, whether removed records can wait for a backup, and what it reports to `status`. */
#include "common/rpc/directory_problems.h"
#include "storage-node/backup/backups.h"
#include "storage-node/cluster/directory_watch.h"
#include "storage-node/cluster/stall_watch.h"
#include "storage-node/node/node_private.h"
#include "wire/broker_heartbeat.h"

static const struct disk_queue *node_directory_queue(void *context, size_t directory)
{
    const struct service *service = context;

    return env_disk_queue(service->shards[0].env, replica_drive((uint16_t)directory));
}

static struct directory_activity node_directory_activity(void *context, size_t directory)
{
    const struct service *service = context;
    struct directory_activity sum = {0};

    for (uint32_t i = 0; i < service->shard_count; i++) {
        const struct disk_load *load = &service->shards[i].replicas.paces[directory].load;
        const uint64_t awaited_ns = load->awaited_ns;

        if (awaited_ns != 0 && (sum.awaited_ns == 0 || awaited_ns < sum.awaited_ns)) {
            sum.awaited_ns = awaited_ns;
        }
        sum.written += load->written;
        sum.syncs += load->syncs;
        sum.refusals += load->refusals;
    }
    return sum;
}

static void node_directory_hangs(void *context)
{
    stall_watch_report_hang(CONTAINER_OF((struct service *)context, struct node, service)->stall_watch);
}

void node_watch_directories(struct node *node)
{
    node->directory_watch =
        directory_watch_start(&(struct directory_watch_options){.env = node->options.watch_env,
                                                                .directories = node->service.directories,
                                                                .activity = node_directory_activity,
                                                                .queue = node_directory_queue,
                                                                .hangs = node_directory_hangs,
                                                                .context = &node->service});
}

bool shard_follower_is_dispensable(void *context, const struct partition *partition, int32_t id)
{
    const struct shard *shard = context;
    const struct image *image = shard->image;
    const bool any = image_impaired_count(image) > 0;
    const struct topic_image *topic = any ? image_topic_by_id(image, partition->topic->id) : NULL;
    enum directory_state states[METADATA_REPLICAS_MAX];
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, partition->index, &row) ||
        !image_replica_states(image, &row, states)) {
        return false;
    }
    row.isr = partition->role.isr; /* the response to a proposal can precede the metadata */
    row.isr_count = partition->role.isr_count;
    for (int16_t i = 0; i < row.replica_count; i++) {
        if (row.replicas[i] == id) {
            return replica_is_dispensable(&row, states, i, partition->topic->config.min_insync_replicas);
        }
    }
    return false;
}

bool shard_partition_needs_room(const struct shard *shard, const struct partition *partition)
{
    const struct directory_watch *watch = node_of_shard(shard)->directory_watch;
    const struct topic_image *topic = image_topic_by_id(shard->image, partition->topic->id);
    enum directory_state states[METADATA_REPLICAS_MAX];
    struct partition_image row;
    bool lacks = watch != NULL && directory_watch_lacks_space(watch, partition->directory);

    if (topic != NULL && topic_image_partition(topic, partition->index, &row) &&
        image_replica_states(shard->image, &row, states)) {
        for (int16_t i = 0; i < row.replica_count; i++) {
            lacks |= states[i] == DIRECTORY_FULL;
        }
    }
    return lacks;
}

struct backup_cover shard_backup_cover(void *context, const struct partition *partition)
{
    const struct shard *shard = context;

    return shard->image != NULL ? backups_cover(shard->backups, partition) : (struct backup_cover){0};
}

/* The metadata records neither state for the only node's disk, nor a hang of all disks. */
void node_check_own_directories(const struct node *node, const struct image *image, struct problems *problems)
{
    struct broker_heartbeat_request report;

    if (node->directory_watch == NULL) {
        return;
    }
    directory_watch_report(node->directory_watch, problems->arena, &report);
    for (const struct broker_heartbeat_request_disks *disk = report.disks; disk < report.disks + report.disks_count;
         disk++) {
        const enum directory_state state = (enum directory_state)disk->state;

        if (state >= DIRECTORY_FULL && (image == NULL || image_directory_state(image, node->id, disk->id) != state)) {
            problems_add_directory(problems, (struct problem_subject){node->id, disk->path, disk->id}, state);
        }
    }
}

void node_check_directories(const struct node *node, struct problems *problems)
{
    problems_add_directories(problems, node->image);
    node_check_own_directories(node, node->image, problems);
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        if (directories_failed(node->service.directories, i)) {
            problems_add_offline_directory(problems, node->id,
                                           string_of(directories_path(node->service.directories, i)));
        }
    }
}
