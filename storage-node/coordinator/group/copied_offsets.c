/* See copied_offsets.h. */
#include "storage-node/coordinator/group/copied_offsets.h"

#include "common/base/assert.h"
#include "common/env/env.h"
#include "common/mirror/mirror.h"
#include "common/wire/error.h"

int32_t copied_offsets_origin(const struct image *image, struct string topic)
{
    struct mirror_topic mirror;

    return mirror_topic_count(image) > 0 && mirror_topic_find(image, topic, &mirror) && mirror.cut_epoch > 0
               ? mirror.cut_epoch
               : 0;
}

bool copied_offsets_is_own(const struct image *image, struct string topic, const struct committed_offset *offset)
{
    const struct topic_image *present = image_topic_by_name(image, topic);

    if (offset->origin == OFFSET_ORIGIN_COPY || present == NULL ||
        mirror_topic_state(image, topic) == MIRROR_NONE || !committed_offset_is_for(offset, topic_image_id(present))) {
        return false;
    }
    /* The record of a commit with its own retention time cannot store an origin. */
    return offset->expire_ms >= 0 || offset->origin >= copied_offsets_origin(image, topic);
}

bool copied_offsets_any_own(const struct image *image, const struct group_offsets *offsets)
{
    size_t at = 0;

    for (const struct committed_topic *topic; (topic = map_next(&offsets->topics, &at)) != NULL;) {
        size_t next = 0;

        for (const struct committed_offset *offset; (offset = map_next(&topic->partitions, &next)) != NULL;) {
            if (offset->origin != OFFSET_ORIGIN_COPY && copied_offsets_is_own(image, topic->name, offset)) {
                return true;
            }
        }
    }
    return false;
}

static const struct committed_offset *replaced_offset(const struct group_offsets *offsets, struct string topic,
                                                      int32_t partition)
{
    const struct committed_topic *row = group_offsets_topic(offsets, topic);

    return row != NULL ? committed_topic_find(row, partition) : NULL;
}

bool copied_offsets_may_replace(const struct image *image, const struct group_offsets *offsets, struct string topic,
                                int32_t partition, int64_t expected)
{
    const struct committed_offset *stored = replaced_offset(offsets, topic, partition);
    const struct topic_image *present = image_topic_by_name(image, topic);

    if (present == NULL || !mirror_topic_is_read_only(image, topic)) {
        return false;
    }
    if (stored == NULL || stored->offset < 0 || !committed_offset_is_for(stored, topic_image_id(present))) {
        return expected == 0;
    }
    return (uint64_t)stored->offset + 1 == (uint64_t)expected;
}

int32_t copied_offsets_copy_origin(const struct image *image, const struct group_offsets *offsets, struct string topic,
                                   int32_t partition, int64_t offset)
{
    const struct committed_offset *stored = replaced_offset(offsets, topic, partition);
    struct mirror_partition mirror;

    /* The group has no own offset, or it would take no copy. */
    ASSERT(stored == NULL || !copied_offsets_is_own(image, topic, stored));
    return stored != NULL && stored->offset > offset && stored->origin < copied_offsets_origin(image, topic) &&
                   mirror_partition_find(image, topic, partition, &mirror) && mirror.cut_offset == offset
               ? stored->origin
               : OFFSET_ORIGIN_COPY;
}

bool copied_offsets_are_kept(const struct image *image, struct string topic, const struct committed_offset *offset,
                             int64_t wall_ms, int64_t retention_ms)
{
    struct mirror_topic mirror;

    return offset->origin == OFFSET_ORIGIN_COPY && mirror_topic_find(image, topic, &mirror) &&
           committed_offset_is_for(offset, mirror.id) &&
           (mirror_is_read_only(mirror.state) || mirror.changed_ms > time_ms_before(wall_ms, retention_ms));
}

int16_t copied_offsets_stranger_error(const struct image *image)
{
    return (int16_t)(image != NULL && mirror_topic_count(image) > 0 ? ERROR_UNKNOWN_MEMBER_ID
                                                                    : ERROR_GROUP_ID_NOT_FOUND);
}
