/* See state_events.h. */
#include "common/events/state_events.h"

#include "common/base/ids.h"

static const struct {
    const char *kind;
    const char *one;
    const char *many;
    bool warning;
} partition_wordings[PARTITION_EVENTS] = {
    [PARTITION_BEGAN_MOVE] = {"reassignment_began", "began a reassignment", "began a reassignment", false},
    [PARTITION_REPLICAS_CHANGED] = {"replicas_changed", "has a new replication factor", "have a new replication factor",
                                    false},
    [PARTITION_ISR_SHRANK] = {"isr_shrank", "lost an in-sync replica", "lost an in-sync replica", true},
    [PARTITION_ISR_GREW] = {"isr_grew", "gained an in-sync replica", "gained an in-sync replica", false},
    [PARTITION_LEADER_CHANGED] = {"leader_changed", "has a new leader", "have a new leader", false},
    [PARTITION_LEADER_LOST] = {"leader_lost", "lost its leader", "lost their leader", true},
    [PARTITION_FINISHED_MOVE] = {"reassignment_finished", "finished its reassignment", "finished their reassignment",
                                 false},
    [PARTITION_STOPPED_MOVE] = {"reassignment_stopped", "stopped its reassignment", "stopped their reassignment",
                                false},
};

static void tally(struct state_comparison *comparison, enum partition_event event, struct string topic,
                  int32_t partition)
{
    struct partition_tally *counted = &comparison->tallies[event];

    counted->topic = counted->count++ == 0 || string_equal(counted->topic, topic) ? topic : STRING("");
    counted->partition = partition;
}

/* A replica that is no longer assigned was removed on purpose. */
static bool has_lost_in_sync_replica(const struct partition_image *was, const struct partition_image *is)
{
    int assigned = 0;

    for (int16_t i = 0; i < was->isr_count; i++) {
        assigned += ids_have(is->replicas, is->replica_count, was->isr[i]) ? 1 : 0;
    }
    return is->isr_count < assigned;
}

/* A finished reassignment has kept the replicas that it added, and dropped those that it removed. */
static enum partition_event end_of_move(const struct partition_image *was, const struct partition_image *is)
{
    const bool finished = was->adding_count > 0 ? ids_have(is->replicas, is->replica_count, was->adding[0])
                                                : !ids_have(is->replicas, is->replica_count, was->removing[0]);

    return finished ? PARTITION_FINISHED_MOVE : PARTITION_STOPPED_MOVE;
}

static void partition_changed(void *context, const struct topic_image *topic, int32_t index)
{
    struct state_comparison *comparison = context;
    const struct topic_image *earlier = image_topic_by_id(comparison->images.before, topic_image_id(topic));
    const struct string name = topic_image_name(topic);
    struct partition_image was;
    struct partition_image is;

    if (earlier == NULL || !topic_image_partition(topic, index, &is) || !topic_image_partition(earlier, index, &was)) {
        return;
    }
    const bool was_moving = was.adding_count + was.removing_count > 0;
    const bool is_moving = is.adding_count + is.removing_count > 0;

    if (was_moving != is_moving) {
        tally(comparison, is_moving ? PARTITION_BEGAN_MOVE : end_of_move(&was, &is), name, index);
    } else if (has_lost_in_sync_replica(&was, &is)) {
        tally(comparison, PARTITION_ISR_SHRANK, name, index);
    } else if (!is_moving && is.replica_count != was.replica_count) {
        tally(comparison, PARTITION_REPLICAS_CHANGED, name, index);
    } else if (is.isr_count > was.isr_count) {
        tally(comparison, PARTITION_ISR_GREW, name, index);
    }
    if (is.leader != was.leader) {
        tally(comparison, is.leader < 0 ? PARTITION_LEADER_LOST : PARTITION_LEADER_CHANGED, name, index);
    }
}

static void broker_changed(void *context, int32_t id)
{
    const struct state_comparison *comparison = context;
    const struct broker_image *was = image_broker(comparison->images.before, id);
    const struct broker_image *is = image_broker(comparison->images.after, id);
    const bool was_up = was != NULL && !was->fenced;
    const bool is_up = is != NULL && !is->fenced;

    if (is != NULL && (was_up != is_up || (is_up && was->epoch != is->epoch))) {
        struct cluster_event *event =
            event_list_add(comparison->list, is_up ? "node_online" : EVENT_NODE_FENCED, comparison->time_ms);

        event->text = arena_format(comparison->list->arena, "node %d %s", id, is_up ? "came online" : "was fenced");
        event->warning = !is_up;
        event->of_cluster = true;
        event->node = id;
    }
}

static void ignore_topic(void *context, const struct topic_image *topic)
{
    (void)context;
    (void)topic;
}

static void ignore_config(void *context, enum config_resource type, struct string resource)
{
    (void)context;
    (void)type;
    (void)resource;
}

/* The number of replicas that all partitions of the topic have; 0: they differ, or there is no such topic. */
static int replication_factor(const struct image *image, struct string name)
{
    const struct topic_image *topic = image_topic_by_name(image, name);
    struct partition_image row;
    int factor = 0;

    for (int32_t i = 0; topic != NULL && topic_image_partition(topic, i, &row); i++) {
        if (i > 0 && row.replica_count != factor) {
            return 0;
        }
        factor = row.replica_count;
    }
    return factor;
}

static void add_tally(const struct state_comparison *comparison, enum partition_event which)
{
    const struct partition_tally *counted = &comparison->tallies[which];
    const struct string topic = counted->topic;
    const int factor = which == PARTITION_REPLICAS_CHANGED ? replication_factor(comparison->images.after, topic) : 0;
    struct arena *arena = comparison->list->arena;
    struct cluster_event *event = event_list_add(comparison->list, partition_wordings[which].kind, comparison->time_ms);

    if (factor > 0) {
        event->text =
            arena_format(arena, "%.*s now has %d replica%s", STRING_ARGS(topic), factor, factor == 1 ? "" : "s");
    } else if (counted->count == 1) {
        event->text = arena_format(arena, "partition %d of %.*s %s", counted->partition, STRING_ARGS(topic),
                                   partition_wordings[which].one);
    } else {
        event->text = arena_format(arena, "%zu partitions%s%.*s %s", counted->count, topic.size > 0 ? " of " : "",
                                   STRING_ARGS(topic), partition_wordings[which].many);
    }
    event->warning = partition_wordings[which].warning;
    event->topic = arena_copy_string(arena, topic);
    event->of_cluster = topic.size == 0;
}

void state_events_begin(struct state_comparison *comparison, const struct image *before, const struct image *after,
                        int64_t time_ms, struct event_list *list)
{
    static const struct image_changes changes = {ignore_topic, ignore_topic, partition_changed, ignore_config,
                                                 broker_changed};

    *comparison = (struct state_comparison){.list = list, .time_ms = time_ms};
    image_comparison_begin(&comparison->images, before, after, &changes, comparison);
}

bool state_events_continue(struct state_comparison *comparison, size_t partitions)
{
    if (image_comparison_continue(&comparison->images, partitions)) {
        return true;
    }
    for (int which = 0; which < PARTITION_EVENTS; which++) {
        if (comparison->tallies[which].count > 0) {
            add_tally(comparison, (enum partition_event)which);
        }
    }
    return false;
}
