/* The conditions of /readyz beyond having started. They tell a rolling restart whether it may stop the next node. */
#include "common/base/ids.h"
#include "storage-node/node/node_private.h"
#include "wire/broker_heartbeat.h"

/* The node does not know the session timeout, a setting of the controllers. The default is 4.5 heartbeat intervals. */
#define UNHEARD_HEARTBEATS 4
/* Long enough for the controllers to elect a new active controller. */
#define UNHEARD_MIN_NS (3 * NS_PER_SECOND)

bool node_is_unheard(const struct node *node, uint64_t now_ns)
{
    const uint64_t silent_ns = now_ns - controller_link_heard_ns(node->service.link);

    return silent_ns > UNHEARD_MIN_NS && silent_ns > node->link_options.heartbeat_ms * NS_PER_MS * UNHEARD_HEARTBEATS;
}

bool node_is_held(struct node *node, const struct image *image)
{
    const struct address_delay_view view = {.image = image,
                                            .config = node->options.config,
                                            .node_id = node->id,
                                            .broker_epoch = controller_link_broker_epoch(node->service.link),
                                            .now_ns = env_now_ns(node->env)};

    return address_delay_holds(&node->address_delay, &view);
}

void node_report_address(void *context, struct broker_heartbeat_request *request)
{
    struct node *node = context;
    const char *machine = config_string(node->options.config, MACHINE_NAME_KEY);

    request->want_fence = node_is_held(node, node->image);
    request->address_delay_ms = address_delay_left_ms(&node->address_delay, env_now_ns(node->env));
    request->address_pending = request->address_delay_ms > 0;
    if (machine != NULL && !request->brief) {
        request->machine_name = string_of(machine);
    }
}

size_t node_replicas_out_of_sync(const struct image *image, int32_t node_id)
{
    size_t count = 0;

    for (size_t i = 0; i < image_held_topic_count(image, node_id); i++) {
        const struct topic_image *topic = image_held_topic_at(image, node_id, i);
        struct partition_image row;

        /* Two kinds of replica do not count. A partition without a leader waits for another node, which may only be
         * started once this one is ready. A replica that a reassignment is adding is an extra one, and may be throttled
         * for hours. */
        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            count += row.leader >= 0 && ids_have(row.replicas, row.replica_count, node_id) &&
                     !ids_have(row.isr, row.isr_count, node_id) &&
                     !ids_have(row.adding, row.adding_count, node_id);
        }
    }
    return count;
}
