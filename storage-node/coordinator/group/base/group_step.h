/* What the rules of groups know of the world, and what they want of it: an event comes with a step, which says the time
 * and collects the effects. Whoever calls a rule carries them out afterwards. */
#ifndef COORDINATOR_GROUP_STEP_H
#define COORDINATOR_GROUP_STEP_H

#include "common/base/arena.h"
#include "common/base/list.h"
#include "common/base/uuid.h"

struct consumer_limits;
struct image;

/* A request that a group answers, at once or later. Embedded in its owner, which keeps it until `answered`. */
struct group_wait {
    struct list link;
    struct arena *arena; /* of the answer; what it shows is copied there */
    void *response;      /* e.g. a struct join_group_response, to be filled */
    int16_t version;     /* of the request */
    int16_t *error_code; /* of the response, where it has one for all; else NULL */
    void (*answered)(struct group_wait *wait); /* never called by the rules */
    /* TxnOffsetCommit only: called before each batch is appended; returns the error that ends the request, or 0. */
    int16_t (*check_write)(struct group_wait *wait);
};

struct group_step {
    int64_t now_ms;     /* monotonic */
    int64_t wall_ms;    /* since 1970, for records */
    struct uuid unique; /* of this step alone: what the id of a new member is made of */
    const struct image *image; /* the cluster's topics; for consumer groups, as the next */
    const struct consumer_limits *consumer;
    /* Effects. */
    struct list answered; /* of struct group_wait: the response is complete */
    bool store;           /* the group's metadata have to be written down; classic_group_stored tells the outcome */
};

/* No deadline. */
#define GROUP_NEVER INT64_MAX

static inline void group_step_respond(struct group_step *step, struct group_wait *wait)
{
    list_remove(&wait->link);
    list_append(&step->answered, &wait->link);
}

#endif
