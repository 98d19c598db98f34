/* The cluster's metadata at one offset of the metadata log: what replaying its records gives. Controllers and storage
 * nodes build the same image from the same records.
 *
 * An image is shared by reference count and does not change while more than one holds it. Applying records takes the
 * caller's reference and returns the next image: parts that only this reference sees are changed in place, parts that
 * others share are copied first: of an image that was handed to loops or decisions only what a record touches. Counting
 * is atomic; everything returned is borrowed from the image. */
#ifndef METADATA_IMAGE_H
#define METADATA_IMAGE_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/base/uuid.h"

#define METADATA_REPLICAS_MAX 32     /* replicas of one partition */
#define METADATA_ENDPOINTS_MAX 8     /* listeners of one node */
#define METADATA_LOG_DIRS_MAX 64     /* log directories of one node */
/* The directory, which nobody has, of a replica that has lost records: until its node names another one it cannot lead
 * (Kafka's DirectoryId.LOST). */
#define DIRECTORY_LOST ((struct uuid){{[15] = 2}})
/* In AssignReplicasToDirs only, never in the metadata: the replica has its records but cannot open its log, and leaves
 * the ISR if another replica can lead. The last of the ids that Kafka reserves. */
#define DIRECTORY_RESIGNED ((struct uuid){{[15] = 99}})
/* Likewise: the replica has records that the leader may have lost, and leads if it is in the ISR or the ELR. */
#define DIRECTORY_TAKEOVER ((struct uuid){{[15] = 98}})
/* Likewise: the leader has stopped waiting for replicas that may have more records, so its epoch counts as unclean. */
#define DIRECTORY_UNCLEAN ((struct uuid){{[15] = 96}})

struct image;

struct endpoint_image {
    struct string name; /* of the listener */
    struct string host;
    uint16_t port;
    int16_t security_protocol;
};

/* The levels of a feature that a broker can work with. */
struct feature_range_image {
    struct string name;
    int16_t level_min;
    int16_t level_max;
};

struct broker_image {
    int32_t id;
    int64_t epoch; /* metadata offset of its registration record */
    struct uuid incarnation_id;
    struct string rack; /* null if none */
    bool fenced;
    bool in_controlled_shutdown;
    int32_t endpoint_count;
    struct endpoint_image *endpoints;
    int32_t log_dir_count;
    struct uuid *log_dirs;
    int32_t feature_count;
    struct feature_range_image *features;
};

struct controller_image {
    int32_t id;
    struct uuid incarnation_id;
    int32_t endpoint_count;
    struct endpoint_image *endpoints;
};

struct partition_image {
    int32_t leader;       /* -1: none */
    int32_t leader_epoch;
    int32_t partition_epoch;
    int16_t replica_count;
    int16_t isr_count;
    int16_t elr_count;
    int16_t last_known_elr_count;
    int16_t adding_count;   /* while the partition moves: replicas that join, */
    int16_t removing_count; /* and those that leave when the others are in sync */
    const int32_t *replicas;
    const int32_t *isr;
    const int32_t *elr;
    const int32_t *last_known_elr;
    const int32_t *adding;
    const int32_t *removing;
    const struct uuid *directories; /* replica_count entries, or NULL if unassigned */
};

/* The log directory of replica number `at`; zero if it is unassigned. */
static inline struct uuid partition_image_directory(const struct partition_image *partition, int at)
{
    return partition->directories != NULL ? partition->directories[at] : UUID_ZERO;
}

struct topic_image; /* opaque; ask below */

struct config_image {
    struct string name;
    struct string value;
};

/* Kafka's config resource types, and ours, which no request for configs can name (common/mirror/stored.h,
 * common/tier/stored.h). */
enum config_resource {
    CONFIG_TOPIC = 2,
    CONFIG_BROKER = 4,
    CONFIG_BROKER_LOGGER = 8,
    CONFIG_CLIENT_METRICS = 16,
    CONFIG_GROUP = 32,
    CONFIG_MIRROR_LINK = 100,
    CONFIG_MIRROR_TOPIC = 101,     /* named like the topic, and removed with it */
    CONFIG_MIRROR_PARTITION = 102, /* "TOPIC/PARTITION", likewise */
    CONFIG_TIER_CLUSTER = 103,
    CONFIG_TIER_TOPIC = 104,     /* named by the topic id; it outlives the topic */
    CONFIG_TIER_TOMBSTONE = 105, /* likewise */
    CONFIG_TIER_PARTITION = 106  /* "TOPIC-ID/PARTITION", likewise */
};

/* Every CONFIG_TIER_TOPIC has this key. Its removal removes the resources of the last three types for that topic id. */
#define CONFIG_TIER_TOPIC_KEY "used"

struct feature_image {
    struct string name;
    int16_t level;
};

/* What is kept of a user's password for one SCRAM (common/sasl). */
struct credential_image {
    struct string user;
    int8_t mechanism; /* an enum sasl_mechanism */
    int32_t iterations;
    struct bytes salt;
    struct bytes stored_key; /* as long as the mechanism's keys are */
    struct bytes server_key;
};

/* An empty image at offset -1, with one reference. */
struct image *image_create(void);
/* For the reader of an image that is shared: it does not change. */
struct image *image_ref(const struct image *image);
void image_unref(struct image *image); /* NULL is allowed */

/* Replays one batch of the metadata log (a record batch v2, its base offset set). Takes the reference `*image` and
 * replaces it with the next image. STATUS_CORRUPT if a record cannot be decoded, STATUS_INVALID if one contradicts the
 * image (then the log is not what we wrote: the process must stop). Records between BeginTransaction and EndTransaction
 * are not used by our controllers: a batch is atomic by itself. */
MUST_USE enum status image_apply_batch(struct image **image, struct bytes batch);
/* Writes the whole image as record batches: SnapshotHeader control batch, data batches of at most `batch_bytes_max`,
 * SnapshotFooter. Replaying them into an empty image gives an equal one. */
struct buffer;
void image_write_snapshot(const struct image *image, int64_t now_ms, size_t batch_bytes_max, struct buffer *into);
/* Replaces *image by what a snapshot holds; `offset` and `epoch`: the last record it contains. */
MUST_USE enum status image_load_snapshot(struct image **image, struct bytes snapshot, int64_t offset, int32_t epoch);

int64_t image_offset(const struct image *image); /* of the last record applied, -1 if none */
int32_t image_epoch(const struct image *image);  /* partition leader epoch of the batch that held it */

/* Brokers, ascending by id. */
size_t image_broker_count(const struct image *image);
const struct broker_image *image_broker_at(const struct image *image, size_t index);
const struct broker_image *image_broker(const struct image *image, int32_t id); /* NULL: not registered */
size_t image_controller_count(const struct image *image);
const struct controller_image *image_controller_at(const struct image *image, size_t index);

/* Topics, ascending by name. */
size_t image_topic_count(const struct image *image);
/* A hash of the set of topic names, in constant time. It tells whether two images have the same names; 0: no topics. */
uint64_t image_topic_names_hash(const struct image *image);
const struct topic_image *image_topic_at(const struct image *image, size_t index);
const struct topic_image *image_topic_by_name(const struct image *image, struct string name);
const struct topic_image *image_topic_by_id(const struct image *image, struct uuid id);
/* The index of the first topic whose name is >= `name`. */
size_t image_topic_lower_bound(const struct image *image, struct string name);
size_t image_partition_count(const struct image *image); /* of all topics */

struct string topic_image_name(const struct topic_image *topic);
struct uuid topic_image_id(const struct topic_image *topic);
int32_t topic_image_partition_count(const struct topic_image *topic);
/* False if the index is out of range. */
bool topic_image_partition(const struct topic_image *topic, int32_t index, struct partition_image *partition);
/* Equal pointers mean "nothing in it changed" between two images; a different pointer may still be equal. */

/* What a node holds of the partitions, registered or not. */
struct directory_holdings {
    struct uuid id;
    int32_t replicas;
};

struct holdings_image {
    int32_t id;
    int32_t replicas;  /* partitions that have one on it */
    int32_t preferred; /* of these: it is their first replica, */
    int32_t away;      /* ... but another one leads, */
    int32_t leading;   /* it leads, */
    int32_t in_sync;   /* it is in an ISR with others, */
    int32_t waiting;   /* it has no leader */
    int32_t directory_count;
    struct directory_holdings *directories; /* in no order */
};

/* All zero if it holds nothing. */
const struct holdings_image *image_holdings(const struct image *image, int32_t node);
/* Nodes that hold something, ascending by id. */
size_t image_holder_count(const struct image *image);
const struct holdings_image *image_holder_at(const struct image *image, size_t index);
/* The topics that have a replica on the node, ascending by id. */
size_t image_held_topic_count(const struct image *image, int32_t node);
const struct topic_image *image_held_topic_at(const struct image *image, int32_t node, size_t index);

/* Configs: what was set, not the defaults. `name` "" is the cluster-wide default for brokers. */
/* null: not set */
struct string image_config(const struct image *image, enum config_resource type, struct string resource,
                           struct string key);
size_t image_config_count(const struct image *image, enum config_resource type, struct string resource);
/* ascending by name */
struct config_image image_config_at(const struct image *image, enum config_resource type, struct string resource,
                                    size_t index);
/* Resources of a type that have any config set, ascending. */
size_t image_config_resource_count(const struct image *image, enum config_resource type);
struct string image_config_resource_at(const struct image *image, enum config_resource type, size_t index);
/* The index of the first such resource that does not sort before `name`. */
size_t image_config_resource_lower_bound(const struct image *image, enum config_resource type, struct string name);
/* Whether the node has cordoned.log.dirs set, as `millrace node drain` does, and so gets no new replicas. */
bool image_broker_is_cordoned(const struct image *image, int32_t id);

size_t image_feature_count(const struct image *image);
struct feature_image image_feature_at(const struct image *image, size_t index);
int16_t image_feature(const struct image *image, struct string name); /* 0: not finalized */
/* Whether FEATURE_DEFAULTS is on: in a new cluster at once, in an existing one after `millrace upgrade`. All servers
 * then run a release that has the feature. */
bool image_has_safe_defaults(const struct image *image);
int64_t image_next_producer_id(const struct image *image);

/* Credentials, ascending by user and mechanism. */
size_t image_credential_count(const struct image *image);
const struct credential_image *image_credential_at(const struct image *image, size_t index);
/* NULL: the user has none for this mechanism. */
const struct credential_image *image_credential(const struct image *image, struct string user, int8_t mechanism);

/* What changed between two images of one log, `before` may be NULL (all is new). Calls are made topic by topic; a topic
 * deleted and created again under its name appears as both. */
struct image_changes {
    void (*topic_added)(void *context, const struct topic_image *topic);
    void (*topic_removed)(void *context, const struct topic_image *topic); /* from `before` */
    void (*partition_changed)(void *context, const struct topic_image *topic, int32_t partition); /* new or different */
    void (*config_changed)(void *context, enum config_resource type, struct string resource);
    void (*broker_changed)(void *context, int32_t id);
};
void image_compare(const struct image *before, const struct image *after, const struct image_changes *changes,
                   void *context);

#endif
