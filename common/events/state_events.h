/* Events about nodes and partitions, derived from the difference between two images. Changes that somebody has asked
 * for, such as those of topics and configs, have their own events (change_events.h). */
#ifndef EVENTS_STATE_EVENTS_H
#define EVENTS_STATE_EVENTS_H

#include "common/events/event.h"
#include "common/metadata/compare.h"

enum partition_event {
    PARTITION_BEGAN_MOVE,
    PARTITION_REPLICAS_CHANGED,
    PARTITION_ISR_SHRANK,
    PARTITION_ISR_GREW,
    PARTITION_LEADER_CHANGED,
    PARTITION_LEADER_LOST,
    PARTITION_FINISHED_MOVE,
    PARTITION_STOPPED_MOVE,
    PARTITION_EVENTS
};

/* Must not be moved. It borrows the images and the list, and needs no release. */
struct state_comparison {
    struct image_comparison images;
    struct event_list *list;
    int64_t time_ms;
    struct partition_tally {
        size_t count;
        struct string topic; /* empty if there are several */
        int32_t partition;
    } tallies[PARTITION_EVENTS];
};

/* Appends an event for each node that has changed. */
void state_events_begin(struct state_comparison *comparison, const struct image *before, const struct image *after,
                        int64_t time_ms, struct event_list *list);
/* Compares about `partitions` more partitions. False: that was the last step, which has appended one event for each
 * kind of change to partitions. */
bool state_events_continue(struct state_comparison *comparison, size_t partitions);

#endif
