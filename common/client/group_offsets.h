/* Reads the committed offsets of groups, or the start offsets of share groups, in one form for all versions. */
#ifndef KAFKA_GROUP_OFFSETS_H
#define KAFKA_GROUP_OFFSETS_H

#include "common/client/call.h"

/* Versions of OffsetFetch. */
#define OFFSET_FETCH_ALL_TOPICS 2
#define OFFSET_FETCH_ONE_GROUP 7 /* the last, and the first with `stable` */
#define OFFSET_FETCH_MANY_GROUPS 8
#define OFFSET_FETCH_TOPIC_NAMES 9 /* the last */

struct kafka_group_query {
    const struct string *groups; /* only one, unless they are share groups or the version takes many */
    size_t count;
    bool share;      /* the rest is then ignored */
    int16_t version; /* the highest to use */
    bool stable;     /* an offset that an open transaction may change is an error, if `version` can ask for that */
    bool wants_own;
};

/* The fields are explained in offset_fetch.kmsg and describe_share_group_offsets.kmsg. */
struct kafka_group_offset {
    struct string topic;
    int32_t partition;
    int32_t epoch;  /* -1: none */
    int64_t offset; /* -1: none */
    struct string metadata;
    int16_t error;
    bool own;
    bool outdated;
    bool share; /* the rest is set */
    int64_t lag;
    int64_t schedule_floor;
    int64_t due_ms;
    int64_t due_offset;
};

/* The offset's strings are borrowed from the response. */
typedef void (*kafka_group_visit)(void *context, const struct kafka_group_offset *offset);

/* A call for all offsets of the groups. It is routed to the coordinator of the first, and its error is that of the
 * first in the response. The request lives in `arena`, and borrows the names. */
struct kafka_call kafka_group_offsets_call(struct arena *arena, struct kafka_group_query query);
/* When that call is done: returns Kafka's error code for one of its groups, and without one visits its offsets. */
int16_t kafka_group_offsets_read(const struct kafka_call *call, struct string group, kafka_group_visit visit,
                                 void *context);

#endif
