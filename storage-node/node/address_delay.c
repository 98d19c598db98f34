/* See address_delay.h. */
#include "storage-node/node/address_delay.h"

#include "common/base/ids.h"
#include "common/config/cluster/topic_config.h"
#include "common/env/env.h"
#include "common/metadata/restore.h"
#include "common/rpc/cluster_rules.h"
#include "common/trace/trace.h"

void address_delay_init(struct address_delay *delay, const struct config *config, uint64_t now_ns)
{
    const int32_t delay_ms = config_int32(config, "advertised.listeners.delay.ms");

    *delay = (struct address_delay){.checked_offset = -1};
    if (delay_ms > 0) {
        delay->end_ns = now_ns + (uint64_t)delay_ms * NS_PER_MS;
        delay->held = true;
        trace_info("address_delay_started", T_INT("ms", delay_ms));
    }
}

bool address_delay_is_pending(const struct address_delay *delay, uint64_t now_ns)
{
    return now_ns < delay->end_ns;
}

int32_t address_delay_left_ms(const struct address_delay *delay, uint64_t now_ns)
{
    return now_ns < delay->end_ns ? (int32_t)((delay->end_ns - now_ns + NS_PER_MS - 1) / NS_PER_MS) : 0;
}

static bool another_node_serves(const struct image *image, int32_t node_id)
{
    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (broker->id != node_id && !broker->fenced && !broker->in_controlled_shutdown) {
            return true;
        }
    }
    return false;
}

/* Whether a partition of the topic with a replica on the node has no leader, or too few replicas to accept writes. */
static bool topic_needs_node(const struct address_delay_view *view, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {
        .image = view->image, .config = view->config, .broker_id = -1, .topic = topic_image_name(topic)};
    const int32_t min_isr = topic_config_min_isr(&sources);
    struct partition_image row;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        if (ids_have(row.replicas, row.replica_count, view->node_id) &&
            partition_health_of(&row, min_isr) >= PARTITION_HEALTH_UNDER_MIN_ISR) {
            return true;
        }
    }
    return false;
}

/* Why the node must not wait; NULL: it may. */
static const char *find_need(const struct address_delay_view *view)
{
    if (!another_node_serves(view->image, view->node_id)) {
        return "no other node is in service";
    }
    if (image_held_topic_count(view->image, view->node_id) == 0) {
        return "the node has no replicas, and new topics should not pass it over";
    }
    if (image_restore_is_pending(view->image)) {
        return "a restore waits for all nodes";
    }
    for (size_t i = 0; i < image_held_topic_count(view->image, view->node_id); i++) {
        if (topic_needs_node(view, image_held_topic_at(view->image, view->node_id, i))) {
            return "a partition has no leader or too few in-sync replicas";
        }
    }
    return NULL;
}

bool address_delay_holds(struct address_delay *delay, const struct address_delay_view *view)
{
    if (!delay->held) {
        return false;
    }
    const struct broker_image *self = view->image != NULL ? image_broker(view->image, view->node_id) : NULL;
    const char *why = address_delay_is_pending(delay, view->now_ns) ? NULL : "the delay has passed";

    /* An image without this registration is old, and may show an outage that has ended. */
    if (why == NULL && self != NULL && self->epoch == view->broker_epoch &&
        image_offset(view->image) != delay->checked_offset) {
        delay->checked_offset = image_offset(view->image);
        why = find_need(view);
    }
    if (why != NULL) {
        delay->held = false;
        trace_info("address_delay_ended", T_TEXT("why", why));
    }
    return delay->held;
}
