/* See undeleted_offsets.h. */
#include "storage-node/coordinator/group/undeleted_offsets.h"

#include "common/tier/tier.h"

void topic_fate_find(const struct image *image, struct uuid id, struct topic_fate *fate)
{
    struct tier_tombstone tombstone;

    if (uuid_equal(fate->id, id)) {
        return;
    }
    *fate = (struct topic_fate){.id = id};
    if (uuid_is_zero(id) || uuid_is_zero(tier_store_id(image))) {
        return;
    }
    const struct topic_image *present = image_topic_by_id(image, id);

    if (present != NULL) {
        fate->recoverable = tier_is_enabled(image, topic_image_name(present)) || tier_has_copies(image, present);
    } else if (tier_tombstone_find(image, id, &tombstone)) {
        fate->recoverable = !tombstone.erasing;
    } else {
        const struct uuid successor = tier_successor(image, id);

        fate->successor = image_topic_by_id(image, successor);
        fate->recoverable = tier_tombstone_find(image, successor, &tombstone) && !tombstone.erasing;
    }
}

bool undeleted_offset_waits(const struct image *image, const struct topic_image *successor, int32_t partition)
{
    return successor != NULL &&
           tier_undelete_offset(image, (struct topic_partition){topic_image_id(successor), partition}) < 0;
}

struct committed_offset undeleted_offset(const struct image *image, const struct topic_image *successor,
                                         const struct committed_offset *offset)
{
    const int64_t end =
        tier_undelete_offset(image, (struct topic_partition){topic_image_id(successor), offset->partition});

    return (struct committed_offset){.partition = offset->partition,
                                     .leader_epoch = offset->offset > end ? -1 : offset->leader_epoch,
                                     .offset = offset->offset > end ? end : offset->offset,
                                     .commit_ms = offset->commit_ms,
                                     .expire_ms = -1};
}

bool undeleted_offsets_pending(const struct image *image, const struct group_offsets *offsets)
{
    struct topic_fate fate = {0};
    size_t at = 0;

    if (uuid_is_zero(tier_store_id(image))) {
        return false;
    }
    for (const struct committed_topic *topic; (topic = map_next(&offsets->topics, &at)) != NULL;) {
        size_t next = 0;

        for (const struct committed_offset *offset; (offset = map_next(&topic->partitions, &next)) != NULL;) {
            topic_fate_find(image, offset->topic_id, &fate);
            if (fate.successor != NULL) {
                return true;
            }
        }
    }
    return false;
}
