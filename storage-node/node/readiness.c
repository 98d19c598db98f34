/* Whether another node may be taken down as far as this one is concerned: the conditions of /readyz that go beyond
 * having started. */
#include "storage-node/node/node_private.h"

/* The session timeout is a setting of the controllers. By default it is four and a half heartbeats long. */
#define UNHEARD_HEARTBEATS 4
/* Long enough for the controllers to elect another active one. */
#define UNHEARD_MIN_NS (3 * NS_PER_SECOND)

bool node_is_unheard(const struct node *node, uint64_t now_ns)
{
    const uint64_t silent_ns = now_ns - controller_link_heard_ns(node->service.link);

    return silent_ns > UNHEARD_MIN_NS && silent_ns > node->link_options.heartbeat_ms * NS_PER_MS * UNHEARD_HEARTBEATS;
}

static bool has_id(const int32_t *ids, int16_t count, int32_t id)
{
    for (int16_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

size_t node_replicas_out_of_sync(const struct image *image, int32_t node_id)
{
    size_t count = 0;

    for (size_t i = 0; i < image_held_topic_count(image, node_id); i++) {
        const struct topic_image *topic = image_held_topic_at(image, node_id, i);
        struct partition_image row;

        /* A partition without a leader waits for another node, which may only be started once this one is ready. A
         * replica that a reassignment adds is one more than the partition had, and may be throttled for hours. */
        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            count += row.leader >= 0 && has_id(row.replicas, row.replica_count, node_id) &&
                     !has_id(row.isr, row.isr_count, node_id) && !has_id(row.adding, row.adding_count, node_id);
        }
    }
    return count;
}
