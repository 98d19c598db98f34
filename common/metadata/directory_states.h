/* Whether each log directory can store records (decision 96). Nodes measure, and the active controller records the
 * directories that are impaired. Elections, leaders and `status` read only that record.
 *
 * The states are ConfigRecords of type BROKER, which every release can replay, on a resource that no request can name.
 * A key is "NODE/DIRECTORY_ID" and its value is "STATE PATH". A healthy directory has no key. */
#ifndef METADATA_DIRECTORY_STATES_H
#define METADATA_DIRECTORY_STATES_H

#include "common/metadata/image.h"

#define DIRECTORY_STATES_RESOURCE STRING("reported/directories")
#define DIRECTORY_STATE_KEY_SIZE (sizeof("-2147483648/") + UUID_TEXT_SIZE)

/* A sync of one block that takes this long is slow. */
#define DIRECTORY_SLOW_US 250000
/* Fewer bytes per second than this cannot explain why a disk is slow. */
#define DIRECTORY_LIGHT_LOAD (INT64_C(4) << 20)

/* The values are part of BrokerHeartbeat. */
enum directory_state {
    DIRECTORY_HEALTHY,
    DIRECTORY_RECOVERING, /* it works again, but not for long enough to be relied on */
    DIRECTORY_SLOW,
    DIRECTORY_FULL,
    DIRECTORY_HUNG,
    DIRECTORY_STATE_COUNT
};

/* The strings are borrowed from the image. */
struct impaired_directory {
    struct string key;
    int32_t node;
    enum directory_state state; /* DIRECTORY_HEALTHY for a state of a later release */
    struct string path;
};

/* A static word such as "hung". */
const char *directory_state_name(enum directory_state state);
/* The result points into `text`. */
struct string directory_state_key(int32_t node, struct uuid directory, char text[DIRECTORY_STATE_KEY_SIZE]);

size_t image_impaired_count(const struct image *image);
struct impaired_directory image_impaired_at(const struct image *image, size_t index);
/* A zero `directory` is unassigned, and stands for the node's only one. */
enum directory_state image_directory_state(const struct image *image, int32_t node, struct uuid directory);
/* The worst state of the node's directories. */
enum directory_state image_node_state(const struct image *image, int32_t node);
/* Sets the state of each replica, in the order of the replica list. False: all are healthy. */
bool image_replica_states(const struct image *image, const struct partition_image *partition,
                          enum directory_state states[METADATA_REPLICAS_MAX]);

/* The replicas that are better able to store than replica number `at`, with a bit for each position. */
uint32_t replicas_fitter_than(const struct partition_image *partition, const enum directory_state *states, int16_t at);
/* Whether replica number `at` is impaired and the ISR has enough fitter members: `min_isr` of them, and at least two
 * unless the replica cannot store at all. The controllers remove such a replica and leaders do not add it. Both must
 * use this rule, or they would undo each other's changes. */
bool replica_is_dispensable(const struct partition_image *partition, const enum directory_state *states, int16_t at,
                            int32_t min_isr);

#endif
