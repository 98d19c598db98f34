/* Where groups stand in their partitions, as their coordinators report it. link_lag measures the positions. */
#ifndef CONSOLE_POSITIONS_H
#define CONSOLE_POSITIONS_H

#include "controller/console/sample/link.h"
#include "controller/console/sample/rows.h"

#define NAMES_PER_REQUEST 200

/* A position that is not measured yet. It borrows the topic's name. */
struct lag_position position_of(const struct topic_image *topic, int32_t partition, int64_t committed);

/* At most NAMES_PER_REQUEST groups of one coordinator, which are of one type. */
struct group_batch {
    struct group_row *groups;
    int32_t count;
    int16_t describe_key;        /* the API that describes groups of this type */
    const void *description;     /* its response for these groups; NULL: only committed offsets are wanted */
    const struct acl_view *acls; /* hides subscribed topics; NULL: none */
    uint32_t timeout_ms;
    bool unstarted;   /* a share group's partitions without a start offset are wanted too */
    bool unavailable; /* and those with a retriable error */
    int16_t error; /* set to the coordinator's error for a group */
};

/* Appends to `found`, group by group and sorted, a struct lag_position for each partition of the link's image that has
 * a committed or start offset, or whose topic a member reads. Sets each group's `partitions` to their number, or to
 * UNKNOWN. Returns the call, which may have failed. */
struct call *positions_fetch(struct link *link, struct group_batch *batch, struct buffer *found);
/* Sets the group's topics and lag from its measured positions, which are sorted. */
void positions_sum(const struct lag_position *positions, size_t count, struct arena *arena, struct group_row *group);

static inline double seconds_of_lag(int64_t ms)
{
    return ms >= 0 ? (double)ms / 1000 : UNKNOWN;
}

#endif
