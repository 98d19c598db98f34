/* One loop of a storage node: the partitions it owns, the connections it serves, the metadata it sees. Nothing here is
 * shared with another loop; what concerns another loop's partition goes there as a message.
 *
 * A connection stays on the loop that adopted it (its home). A request that names partitions of several loops is split:
 * each loop does its share and reports back home, where the answer is put together. */
#ifndef SERVER_SHARD_H
#define SERVER_SHARD_H

#include "common/metadata/image.h"
#include "common/rpc/server/apis/api_versions.h"
#include "common/rpc/server/auth/authorizer.h"
#include "storage-node/coordinator/group/group_coordinator.h"
#include "storage-node/coordinator/share/share_coordinator.h"
#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/replica/set/replica_set.h"
#include "storage-node/server/shard/deleted_topics.h"
#include "storage-node/server/shard/traffic.h"
#include "storage-node/server/shard/transaction_verifier.h"

struct backups;
struct conversions;
struct fetch_session_cache;
struct key_sampler;
struct replica_fetchers;
struct marker_sender;
struct mirror_agents;
struct mirror_copier;
struct produce_relay;
struct refused_batches;
struct schema_reader;
struct schema_view;
struct scrub;
struct service;
struct share_service;
struct broadcast_call;
struct tier;
struct wakes;

struct shard {
    struct service *service;
    struct env *env;
    uint32_t index;
    uint32_t count; /* of all shards */
    int32_t node_id;
    struct image *image;  /* one reference; never NULL */
    struct replica_set replicas;
    struct replica_fetchers *fetchers; /* of partitions that others lead */
    struct mirror_copier *copier;      /* of the mirror partitions that this shard leads */
    struct mirror_agents *mirror_agents;
    struct tier *tier;       /* NULL without a store, like the next */
    struct backups *backups;
    bool has_backup_requests; /* `image` has one for some topic; spares each write the search */
    struct rpc_server *server;
    struct fetch_session_cache *sessions;
    struct conversions *conversions;
    struct refused_batches *refused;
    struct schema_reader *schema_reader; /* NULL except on the first shard */
    struct schema_view *schemas;
    struct scrub *scrub; /* NULL except on the first shard */
    struct wakes *wakes;
    struct traffic traffic;
    struct key_sampler *keys; /* of produced batches */
    uint32_t warmings; /* under way, for record_time */
    struct share_state_client *share_state;
    struct share_service *shares;
    struct share_coordinators share_coordinators;
    struct group_service groups;
    struct marker_sender *markers;
    struct transaction_service transactions;
    struct transaction_verifier gate;
    struct produce_relay *relay;
    struct broadcast_call *blocking; /* the broadcast that blocks later ones, which are linked to it; NULL: none */
    struct producer_id_block {
        int64_t next; /* first unused id */
        int64_t end;
        struct list waiting; /* of struct producer_id_request, for a new block */
        bool asking;
    } producer_ids;
    struct deleted_topics deleted_topics;
};

/* The loop that owns a partition, on every node that hosts it. */
uint32_t shard_of(const struct shard *shard, struct uuid topic_id, int32_t partition);
/* The shard with this index of the same node. */
struct shard *shard_at(const struct shard *shard, uint32_t index);

static inline struct shard *shard_of_request(const struct rpc_request *request)
{
    return request->service;
}

/* How long a request waits for its partition to be opened: as long as its client would wait if it were sent away, which
 * would also make it ask for metadata that does not help. */
#define SHARD_LOAD_PATIENCE_NS (100 * NS_PER_MS)

/* What a request's topic and partition are: a topic of `image`, the partition's row and whether we lead it. Error
 * codes as produce and fetch give them: UNKNOWN_TOPIC_OR_PARTITION or UNKNOWN_TOPIC_ID, NOT_LEADER_OR_FOLLOWER. `name`
 * null: by id. */
int16_t shard_resolve(const struct shard *shard, const struct image *image, struct string name, struct uuid topic_id,
                      int32_t partition, const struct topic_image **topic, struct partition_image *row);
/* The same for a client's request, whose sender needs `operation` on the topic. TOPIC_AUTHORIZATION_FAILED, with *topic
 * NULL, comes before any error that would show whether a topic of this name exists. */
int16_t shard_resolve_for(const struct rpc_request *request, enum acl_operation operation, const struct image *image,
                          struct string name, struct uuid topic_id, int32_t partition,
                          const struct topic_image **topic, struct partition_image *row);
/* Checks the epoch that a client believes in (KIP-320): FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH or 0. -1: it does not
 * say. */
int16_t shard_check_epoch(const struct partition *partition, int32_t current_leader_epoch);
/* The partition that this shard owns if it is online and leads; else an error code: NOT_LEADER_OR_FOLLOWER while it is
 * loading or gone, KAFKA_STORAGE_ERROR if its directory failed. */
int16_t shard_partition(const struct shard *shard, struct uuid topic_id, int32_t index, struct partition **partition);
/* Like shard_partition, for a response that depends on the whole log: also NOT_LEADER_OR_FOLLOWER while
 * partition_awaits_tail. */
int16_t shard_complete_partition(const struct shard *shard, struct uuid topic_id, int32_t index,
                                 struct partition **partition);
/* The partition that this shard owns if it is loading and worth waiting for, else NULL. */
struct partition *shard_partition_loading(const struct shard *shard, struct uuid topic_id, int32_t index);
/* Whether this shard leads a partition of the topic that is still loading. Such a partition of an internal topic has no
 * coordinator yet, so a listing would omit its groups or transactions. */
bool shard_opens_leader(const struct shard *shard, struct string topic_name);
/* Whether clients may write to a partition that shard_partition has returned. A mirror gives POLICY_VIOLATION, or the
 * retriable NOT_ENOUGH_REPLICAS while it is being promoted. `*why` is set with an error, and is static. */
int16_t shard_check_writable(const struct shard *shard, struct partition *partition, const char **why);
/* Whether the partition takes no writes because its topic is about to be deleted, so that its last backup has every
 * acknowledged record. That ends by itself if the backup fails, or after DELETION_PAUSE_MS. A mirror goes on, because
 * its source has the records. */
bool shard_awaits_deletion(const struct shard *shard, const struct partition *partition);
/* Whether DeleteRecords is allowed. A mirror's start follows its source's, and compaction alone keeps every key. */
bool shard_can_trim(const struct partition *partition, const struct log_config *config);
/* The error that a client gets for what happened to its append. */
int16_t shard_error_of(enum status status);

#endif
