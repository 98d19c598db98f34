/* An incremental scan of all committed offsets, from which consumer lag is computed. */
#include "storage-node/coordinator/group/group_coordinator_private.h"

static size_t scan_group(const struct group *group, const struct offset_scan *scan)
{
    const struct committed_topic *topic;
    size_t topic_at = 0;

    while ((topic = map_next(&group->offsets.topics, &topic_at)) != NULL) {
        const struct committed_offset *offset;
        size_t at = 0;

        while ((offset = map_next(&topic->partitions, &at)) != NULL) {
            scan->offset(scan->context, group->id, topic, offset);
        }
    }
    return 1 + group->offsets.count;
}

bool group_coordinator_scan_offsets(const struct group_coordinator *groups, const struct offset_scan *scan,
                                    size_t *at, size_t count)
{
    const struct group *group;
    size_t done = 0;

    while (done < count && (group = map_next(&groups->table.groups, at)) != NULL) {
        done += scan_group(group, scan);
    }
    return done >= count;
}
