/* Backs up what the deletion of a topic waits for (docs/decisions/0098-undoing-mistakes.md). The request for
 * a backup is in the metadata, and so is each partition's answer: the shard works and reports until it sees its own. */
#include "storage-node/backup/backups_private.h"
#include "storage-node/tier/tier.h"

#define REQUEST_POLL_NS (20 * NS_PER_MS)

/* Returns whether the metadata lacks an answer of this node. A partition that it is about to open or lead counts. */
static bool request_serve(struct backups *backups, const struct topic_image *topic, bool may_report)
{
    struct shard *shard = backups->shard;
    struct topic_partition key = {topic_image_id(topic), 0};
    const struct backup_request request = tier_backup_request_of(shard->image, key.topic_id);
    struct partition_image row;
    bool owed = false;

    for (; topic_image_partition(topic, key.index, &row); key.index++) {
        if (row.leader != shard->node_id || tier_backup_outcome(shard->image, key, request.offset) != BACKUP_PENDING) {
            continue;
        }
        const struct partition *partition = replica_set_find(&shard->replicas, key.topic_id, key.index);

        owed = true;
        if (partition == NULL || partition->state != PARTITION_ONLINE || !partition->role.leader) {
            continue;
        }
        if (partition_is_tiered(partition)) {
            tier_upload_now(partition);
        }
        const struct tier_backup_report report = {
            .topic_id = key.topic_id,
            .partition_index = key.index,
            .leader_epoch = partition->role.leader_epoch,
            .request = request.offset,
            .outcome = (int8_t)copy_removals_before_deletion(backups, partition, request)};

        if (report.outcome != BACKUP_PENDING && may_report) {
            tier_send_backup_report(shard, &report);
        }
    }
    return owed;
}

void backups_serve_requests(void *context)
{
    struct backups *backups = context;
    const struct image *image = backups->shard->image;
    const bool may_report = !tier_is_reporting(backups->shard); /* or the same answers would pile up */
    bool owed = false;
    struct uuid id;

    for (size_t i = 0; !uuid_is_zero(id = tier_backup_requested_at(image, i)); i++) {
        const struct topic_image *topic = image_topic_by_id(image, id);

        /* A deletion may have been abandoned, and the setting turned off since. */
        if (topic != NULL && (tier_is_enabled(image, topic_image_name(topic)) ||
                              tier_backup_is_enabled(image, topic_image_name(topic)))) {
            owed |= request_serve(backups, topic, may_report);
        }
    }
    if (owed) {
        env_timer_start(backups->shard->env, &backups->request_timer, REQUEST_POLL_NS);
    }
}
