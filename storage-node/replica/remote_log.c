/* See remote_log.h. */
#include "storage-node/replica/remote_log.h"

#include "common/base/memory.h"
#include "common/metadata/restore.h"
#include "storage-node/log/earlier_producers.h"
#include "storage-node/log/partition_log.h"

bool remote_log_find(const struct image *image, const struct topic_image *topic, int32_t partition,
                     struct remote_log *remote)
{
    const struct uuid topic_id = topic_image_id(topic);
    struct store_key key;

    if (!tier_was_used(image, topic_id)) {
        return false;
    }
    *remote = (struct remote_log){.writer_epoch = -1, .enabled = tier_is_enabled(image, topic_image_name(topic))};
    if (tier_pointer_find(image, (struct topic_partition){topic_id, partition}, &remote->pointer)) {
        if (store_name_parse(remote->pointer.manifest, &key)) {
            remote->manifest = store_name_format(&key);
            remote->writer_epoch = key.epoch;
        } else {
            remote->manifest = (struct store_name){"unknown"}; /* reads fail, and do not find the store empty */
        }
    }
    remote->pointer.manifest = string_of(remote->manifest.text);
    remote->stale = remote->enabled && remote->pointer.restore_offset != image_restored_offset(image);
    /* Without a manifest it is most likely a topic that was tiered long after the restore, which must not depend on the
     * store. A restore pauses deletion until the operator has checked the topics. */
    remote->blocks = remote->stale && (remote_log_exists(remote) || image_deletion_is_paused(image));
    return true;
}

struct remote_log *remote_log_copy(const struct remote_log *remote)
{
    struct remote_log *copy = remote != NULL ? memory_copy(remote, sizeof(*remote)) : NULL;

    if (copy != NULL) {
        copy->pointer.manifest = string_of(copy->manifest.text);
    }
    return copy;
}

int64_t remote_log_start_offset(const struct remote_log *remote, struct log_start recorded, int64_t local_start)
{
    if (!remote_log_exists(remote)) {
        return local_start;
    }
    int64_t start = remote->pointer.start_offset;

    /* A manifest of a later epoch includes the deletion. After an unclean election it may also have other records at
     * the deleted offsets. */
    if (recorded.leader_epoch >= remote->writer_epoch && recorded.offset > start) {
        start = recorded.offset;
    }
    return start < remote->pointer.end_offset && start < local_start ? start : local_start;
}

bool remote_log_contradicts(const struct remote_log *remote, const struct partition_log *log)
{
    if (!remote_log_exists(remote)) {
        return false;
    }
    const int64_t end = remote->pointer.end_offset;

    if (partition_log_end_offset(log) < end) {
        return true;
    }
    /* A crash or a full disk has interrupted the restart, or the log was restarted as a follower's. */
    if (remote->pointer.has_producers && partition_log_end_offset(log) == end && partition_log_lacks_producers(log)) {
        return true;
    }
    const int32_t epoch = partition_log_start_offset(log) < end ? partition_log_epoch_of(log, end - 1) : -1;

    return epoch >= 0 && remote->pointer.last_epoch >= 0 && epoch != remote->pointer.last_epoch;
}

bool remote_log_has_forgotten_producers(const struct remote_log *remote, const struct partition_log *log)
{
    return remote_log_exists(remote) && remote->pointer.has_producers && partition_log_forgot_producers(log);
}
