/* What the handlers for groups and for their offsets share. */
#ifndef CONSOLE_GROUPS_H
#define CONSOLE_GROUPS_H

#include "common/client/group_members.h"
#include "common/client/reset.h"
#include "controller/console/api/request.h"
#include "controller/console/sample/positions.h"

/* The group that the query names. */
struct named_group {
    struct group_row row;
    struct string assignor;
    struct member_list members;
    bool exists;
    bool share;
    bool unstarted;   /* group_positions includes the partitions from which a share group has not fetched yet */
    bool unavailable; /* and those whose offsets cannot be found now */
    int16_t describe_key;
    const void *description; /* the response of that API */
};

/* Finds the coordinator and describes the group. False if the request has failed; a missing group is no failure. */
bool group_find(struct request *request, struct named_group *group);
/* The same, and fails if the group is missing. */
bool group_need(struct request *request, struct named_group *group);
/* The same, and fails unless it is a share group. */
bool queue_need(struct request *request, struct named_group *group);
/* The start and end offsets of each partition of a dead-letter topic, as far as its leaders tell the caller. */
struct partition_offsets *queue_dead_letters(struct request *request, const struct topic_image *topic);
/* The same for the group's dead-letter topic, and all known. NULL if the request has failed. */
struct partition_offsets *queue_find_letters(struct request *request, struct string group, size_t *count);

/* Dead letters that a request is returning or discarding. Only this controller knows of it. */
struct letters_claim {
    struct letters_claim *next;
    struct string topic; /* that holds them; a redrive also moves the letters of other queues in it */
    int32_t partition;   /* UNKNOWN: all letters of the topic */
    int64_t offset;
};

/* Borrows `claim` until the release. Fails the request if another one has claimed any of these letters. */
bool queue_claim_letters(struct request *request, struct letters_claim *claim);
/* Does nothing if the claim was not made. */
void queue_release_letters(struct request *request, const struct letters_claim *claim);
/* The positions that the caller may see, which include subscribed partitions if the group has a `description`: sorted,
 * in the request's arena and not measured. NULL if the request has failed. */
struct lag_position *group_positions(struct request *request, struct named_group *group, size_t *count);
/* Asks the leaders how many unfinished records a share group would drop by the plans for its sorted positions, and sets
 * `skipped` in the plans for which they tell. */
void queue_preview_reset(struct request *request, const struct named_group *group, const struct lag_position *positions,
                         struct reset_plan *plans, size_t count, bool drop_scheduled);

#endif
