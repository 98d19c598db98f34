/* What a Kafka Streams application is made of (KIP-1071), and what it needs of the cluster's topics.
 *
 * A subtopology reads some topics; partition N of all of them makes its task N. Between subtopologies lie repartition
 * topics, behind stores changelogs: those are made for the application, with as many partitions as it turns out to
 * need. */
#ifndef COORDINATOR_STREAMS_TOPOLOGY_H
#define COORDINATOR_STREAMS_TOPOLOGY_H

#include "common/base/buffer.h"
#include "common/metadata/image.h"

#include "wire/create_topics.h"
#include "wire/streams_group_records.h"

/* Subtopologies, and the topics that they name: to find out what they need is to go over them again and again.
 * Applications have a few dozen. */
#define STREAMS_NAMES_MAX 2000
/* Characters of a subtopology's id; Kafka Streams numbers them. */
#define STREAMS_ID_MAX 15

/* As a member is told why the group does not get on; the numbers are the protocol's. */
enum streams_status {
    STREAMS_STATUS_STALE_TOPOLOGY = 0,
    STREAMS_STATUS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_STATUS_INCORRECTLY_PARTITIONED = 2,
    STREAMS_STATUS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_STATUS_SHUTDOWN = 4,
    STREAMS_STATUS_ASSIGNMENT_DELAYED = 5,
};

struct streams_topology {
    struct buffer encoded; /* as in its record, without the version */
    struct arena arena;
    struct streams_group_topology_value value; /* borrows from both */
};

/* What is wrong with a topology that a member tells; null: nothing. In `arena`. */
struct string streams_topology_problem(const struct streams_group_topology_value *told, struct arena *arena);
/* Of one without a problem; copies. */
struct streams_topology *streams_topology_make(const struct streams_group_topology_value *told);
/* From its record; NULL: not understood. */
struct streams_topology *streams_topology_read(struct bytes encoded);
void streams_topology_destroy(struct streams_topology *topology); /* NULL is allowed */
bool streams_topology_same(const struct streams_topology *a, const struct streams_topology *b);
/* Whether the application, or one subtopology, reads the topic. */
bool streams_topology_reads(const struct streams_topology *topology, struct string topic);
bool streams_part_reads(const struct streams_group_topology_value_subtopologies *part, struct string topic);

/* A subtopology's id in the place of a topic's, for struct member_assignment; false: too long. */
bool streams_id_pack(struct string text, struct uuid *id);
/* The text lives in `*id`. */
struct string streams_id_text(const struct uuid *id);

/* What the topology comes to with the topics that there are. */
struct streams_plan {
    struct arena arena;
    int32_t *tasks;       /* by subtopology: how many; NULL: they cannot be dealt out */
    int status;           /* enum streams_status; -1: all is well */
    struct string detail;
    int16_t error;        /* the topology cannot work, whatever topics there are */
    int32_t missing_count;
    struct create_topics_request_topics *missing; /* internal topics that are to be made */
};

struct streams_plan *streams_plan_make(const struct streams_topology *topology, const struct image *image);
void streams_plan_destroy(struct streams_plan *plan); /* NULL is allowed */
/* Of all topics that the topology names, as they are now. */
uint64_t streams_topics_hash(const struct streams_topology *topology, const struct image *image);

#endif
