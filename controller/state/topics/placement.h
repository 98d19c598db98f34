/* Choosing nodes and directories for new replicas, for one request. Deterministic: image and seed decide.
 *
 * The partitions of one topic are dealt out evenly over the active nodes, the less loaded nodes first; the replicas of
 * one partition go to different racks as long as there are any. (Load comes second, so that a node that joined empty
 * does not get a whole new topic, and its traffic, alone.) On each node the directory with the fewest replicas is
 * taken, but one that is full or impaired only if all are. A node with only impaired directories is chosen last.
 *
 * A node that is fenced or shutting down never gets the first replica, and gets another one only if the partition
 * would otherwise lack a replica or a rack. Ties are broken at random, so the partitions of one leader have different
 * followers and its failure spreads over the cluster. */
#ifndef STATE_PLACEMENT_H
#define STATE_PLACEMENT_H

#include "common/base/arena.h"
#include "common/base/prng.h"
#include "common/metadata/image.h"

struct capacity;

struct placement_node {
    int32_t id;
    struct string rack; /* null if none */
    bool active;        /* neither fenced nor shutting down */
    bool returning;     /* it waits until others can reach it, so it gets its share although it cannot lead yet */
    bool cordoned;      /* gets nothing that could go elsewhere (KIP-1066) */
    uint32_t leaders;
    uint32_t replicas;
    uint32_t topic_leaders; /* of the topic being placed */
    uint32_t topic_replicas;
    int32_t log_dir_count;
    const struct uuid *log_dirs; /* borrowed from the image */
    uint32_t *log_dir_replicas;
    uint64_t full_log_dirs; /* a bit for each that exceeds balance.disk.max.percent */
    uint64_t impaired_log_dirs; /* a bit for each that the metadata records as slow, full or hung */
};

struct placement {
    size_t node_count;
    struct placement_node *nodes;
    struct prng prng;
    int32_t partitions_left; /* of the topic, still to be chosen; the caller may set it. 0: few or unknown */
    /* The caller may set these two: only nodes that have room for so many bytes are chosen. */
    const struct capacity *capacity;
    int64_t replica_bytes;
};

/* Finds the registered nodes of the image, which is borrowed, and what they hold. Memory is the arena's. */
void placement_init(struct placement *placement, const struct image *image, uint64_t seed, struct arena *arena);
/* Notes which directories are full. `capacity` may be NULL. */
void placement_note_space(struct placement *placement, const struct capacity *capacity);
/* Notes the nodes whose advertised.listeners.delay.ms has not passed. */
void placement_note_returning(struct placement *placement, const int32_t *ids, int32_t count);
/* The next partitions belong to `topic`, or to a new topic if NULL. */
void placement_begin_topic(struct placement *placement, const struct topic_image *topic);
/* Chooses `count` different nodes, the preferred leader first, and a directory on each, and counts them. False if
 * placement_open_count is less. The directory is zero on a node that is not active. */
bool placement_choose(struct placement *placement, int16_t count, int32_t *replicas, struct uuid *directories);
/* Chooses one more follower, on an active node, for a partition with `count` replicas, and stores it at index `count`
 * of both arrays. False if there is no such node. */
bool placement_add(struct placement *placement, int16_t count, int32_t *replicas, struct uuid *directories);
/* Counts replicas that somebody else chose: gives their directories (zero on nodes that are not active). */
void placement_assign(struct placement *placement, int16_t count, const int32_t *replicas, struct uuid *directories);
/* How many nodes may be given partitions; 0 if none of them is active. */
size_t placement_open_count(const struct placement *placement);
/* True if the node is active. */
bool placement_has_node(const struct placement *placement, int32_t id);

#endif
