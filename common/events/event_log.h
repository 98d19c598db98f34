/* The cluster's history of changes, in the metadata (docs/decisions/0114-events.md).
 *
 * Each event is the one config of a broker logger, which every metadata.version can replay and no request reads. The
 * resource is "event/ORIGIN/ID", where the id is the offset of the event's record. The config's name is "TIME POSITION"
 * and its value is the event (event.h). The position is the sum of the sizes of the origin's earlier events, so that
 * the size of all that are kept is a subtraction. */
#ifndef EVENTS_EVENT_LOG_H
#define EVENTS_EVENT_LOG_H

#include "common/events/event.h"
#include "common/metadata/records.h"

#define EVENT_RETENTION_KEY "event.retention.ms"

/* Each origin has a size limit of its own, so that frequent events do not displace rare ones. */
enum event_origin {
    EVENTS_OF_CONTROLLERS, /* changes of the metadata that somebody has asked for */
    EVENTS_OF_NODES,       /* changes that a node makes, such as resets of offsets */
    EVENTS_OF_STATE,       /* what has happened to servers and partitions */
    EVENT_ORIGINS
};

/* A metadata batch that is being decided on `image`. */
struct event_batch {
    const struct image *image;
    struct record_list *records;
    int64_t now_ms;
    int64_t retention_ms; /* 0: no event is kept */
};

/* Adds the records that store the events, and those that remove the origin's events which have expired or exceed its
 * limit. `count` may be 0. At most one call for an origin in a batch. */
void event_log_append(const struct event_batch *batch, enum event_origin origin, const struct cluster_event *events,
                      size_t count);
/* The number of events at the start of `events` that the origin already has at its end, as after a repeated request. */
size_t event_log_count_stored(const struct image *image, enum event_origin origin, const struct cluster_event *events,
                              size_t count);
/* The time of the event that expires next; INT64_MAX if there is none. */
int64_t event_log_oldest_ms(const struct image *image);
/* The time before which events may have given way to newer ones; 0 if none have. */
int64_t event_log_complete_since_ms(const struct image *image);

/* Reads events, the newest first. It borrows the image, and needs no release. */
struct event_cursor {
    const struct image *image;
    int64_t from_ms;
    size_t first[EVENT_ORIGINS]; /* indexes of the image's configs; these two delimit what is unread */
    size_t end[EVENT_ORIGINS];
};

/* For the events with an id below `before_id`, from the time `from_ms` on. */
struct event_cursor event_cursor_begin(const struct image *image, int64_t before_id, int64_t from_ms);
/* Leaves out the events of the other origins. */
void event_cursor_restrict(struct event_cursor *cursor, enum event_origin origin);
/* The event borrows the image and `arena`. False: there are no more. */
bool event_cursor_next(struct event_cursor *cursor, struct arena *arena, struct cluster_event *event);

/* One response's part of the events that a user with `rights` may read, in `arena`. `*before_id` is as for a cursor,
 * and becomes that of the next part, or 0 if there is none. Returns the count. */
int32_t event_log_read_page(const struct image *image, const struct acl_view *rights, int64_t from_ms,
                            int64_t *before_id, struct arena *arena, struct cluster_event **events);

#endif
