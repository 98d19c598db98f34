/* The topology of a Kafka Streams application (KIP-1071), and the plan that derives its internal topics and tasks from
 * the cluster's topics. Pure: the request handler creates the topics that a plan lists.
 *
 * A subtopology ("part") reads some topics, and its task N processes partition N of each. Repartition topics connect
 * subtopologies, and changelog topics back state stores. Both are internal topics, which are created for the
 * application with the partition counts that the plan derives. */
#ifndef COORDINATOR_STREAMS_TOPOLOGY_H
#define COORDINATOR_STREAMS_TOPOLOGY_H

#include "common/base/buffer.h"
#include "common/metadata/image.h"

#include "wire/create_topics.h"
#include "wire/streams_group_records.h"

/* The most subtopologies and topic names in a topology, together. Planning iterates over them repeatedly on the loop;
 * real applications have a few dozen. */
#define STREAMS_NAMES_MAX 2000
/* The most bytes in a subtopology id, which must fit into a struct uuid with its length. Kafka Streams uses numbers. */
#define STREAMS_ID_MAX 15

/* The status codes of a heartbeat response, which tell a member why the group is not making progress. */
enum streams_status {
    STREAMS_STATUS_STALE_TOPOLOGY = 0,
    STREAMS_STATUS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_STATUS_INCORRECTLY_PARTITIONED = 2,
    STREAMS_STATUS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_STATUS_SHUTDOWN = 4,
    STREAMS_STATUS_ASSIGNMENT_DELAYED = 5,
};

struct streams_topology {
    struct buffer encoded; /* the value of its record, without the version */
    struct arena arena;
    struct streams_group_topology_value value; /* borrows from `encoded` and `arena` */
};

/* Validates a topology that a member sent. Returns an error message, static or in `arena`, or null if it is valid. */
struct string streams_topology_problem(const struct streams_group_topology_value *sent, struct arena *arena);
/* Copies a validated topology. */
struct streams_topology *streams_topology_make(const struct streams_group_topology_value *sent);
/* Copies and decodes a record's value, without the version. Returns NULL if it is malformed. */
struct streams_topology *streams_topology_read(struct bytes encoded);
void streams_topology_destroy(struct streams_topology *topology); /* NULL is allowed */
bool streams_topology_same(const struct streams_topology *a, const struct streams_topology *b);
/* The input topics of a subtopology: its source topics, then its repartition source topics. */
int32_t streams_part_input_count(const struct streams_group_topology_value_subtopologies *part);
struct string streams_part_input(const struct streams_group_topology_value_subtopologies *part, int32_t index);
/* Whether the topology, or one subtopology, has the topic as a source or repartition source. */
bool streams_topology_reads(const struct streams_topology *topology, struct string topic);
bool streams_part_reads(const struct streams_group_topology_value_subtopologies *part, struct string topic);

/* Packs a subtopology id into a topic id, for struct member_assignment. Returns false if it is empty or too long. */
bool streams_id_pack(struct string text, struct uuid *id);
/* Unpacks a subtopology id. The result borrows from `*id`. */
struct string streams_id_text(const struct uuid *id);

/* A topology evaluated against the existing topics. It borrows names from the topology. */
struct streams_plan {
    struct arena arena;
    int32_t *tasks;       /* by subtopology: the number of tasks; NULL: they cannot be assigned yet */
    int status;           /* enum streams_status, explained in `detail`; -1: none */
    struct string detail;
    int16_t error;        /* not 0: the topology cannot work with any topics; explained in `detail` */
    int32_t missing_count;
    struct create_topics_request_topics *missing; /* the internal topics to create */
};

struct streams_plan *streams_plan_make(const struct streams_topology *topology, const struct image *image);
void streams_plan_destroy(struct streams_plan *plan); /* NULL is allowed */
/* A hash of the ids and partition counts of the topology's existing topics, to detect an outdated plan. */
uint64_t streams_topics_hash(const struct streams_topology *topology, const struct image *image);

#endif
