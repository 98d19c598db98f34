/* What handlers of one loop have in common. */
#include "storage-node/server/shard/shard.h"

#include "common/base/assert.h"
#include "common/mirror/mirror.h"
#include "common/tier/backup_state.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"

/* Three keeps the spread exact for the most common cluster: three nodes with a power of two of loops. */
#define SHARD_ROUNDS_PER_SKIP 3

uint32_t shard_of(const struct shard *shard, struct uuid topic_id, int32_t partition)
{
    /* Partitions go to the loops round-robin. Each of N nodes leads every Nth partition, so if N and the number of
     * loops had a common divisor, some loops would never lead. Therefore one loop is skipped after every few rounds,
     * and when the skips have gone around once, counting restarts at a pseudo-random loop, so that no N is in step with
     * the skips either. N itself cannot be used: it changes while a partition keeps its loop. */
    const uint64_t index = (uint32_t)partition;
    const uint64_t skips = index / ((uint64_t)SHARD_ROUNDS_PER_SKIP * shard->count);
    const uint64_t first = hash_bytes(topic_id.data, sizeof(topic_id.data)) + hash_u64(skips / shard->count);

    return (uint32_t)((first % shard->count + index + skips) % shard->count);
}

struct shard *shard_at(const struct shard *shard, uint32_t index)
{
    ASSERT(index < shard->service->shard_count);
    return &shard->service->shards[index];
}

int16_t shard_resolve(const struct shard *shard, const struct image *image, struct string name, struct uuid topic_id,
                      int32_t partition, const struct topic_image **topic, struct partition_image *row)
{
    *topic = name.data != NULL ? image_topic_by_name(image, name) : image_topic_by_id(image, topic_id);
    if (*topic == NULL) {
        return name.data != NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_UNKNOWN_TOPIC_ID;
    }
    if (!topic_image_partition(*topic, partition, row)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return row->leader == shard->node_id ? ERROR_NONE : ERROR_NOT_LEADER_OR_FOLLOWER;
}

int16_t shard_resolve_for(const struct rpc_request *request, enum acl_operation operation, const struct image *image,
                          struct string name, struct uuid topic_id, int32_t partition,
                          const struct topic_image **topic, struct partition_image *row)
{
    const int16_t error = shard_resolve(shard_of_request(request), image, name, topic_id, partition, topic, row);

    if (rpc_is_restricted(request) && error != ERROR_UNKNOWN_TOPIC_ID &&
        !(*topic != NULL ? rpc_authorize_topic(request, operation, *topic)
                         : rpc_authorize(request, operation, ACL_TOPIC, name))) {
        *topic = NULL;
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    return error;
}

int16_t shard_check_epoch(const struct partition *partition, int32_t current_leader_epoch)
{
    if (current_leader_epoch < 0 || current_leader_epoch == partition->role.leader_epoch) {
        return ERROR_NONE;
    }
    return current_leader_epoch < partition->role.leader_epoch ? ERROR_FENCED_LEADER_EPOCH : ERROR_UNKNOWN_LEADER_EPOCH;
}

int16_t shard_partition(const struct shard *shard, struct uuid topic_id, int32_t index, struct partition **partition)
{
    *partition = replica_set_find(&shard->replicas, topic_id, index);
    /* While the node stops a worker may have the logs. */
    if (*partition == NULL || shard->replicas.stopping || (*partition)->state == PARTITION_LOADING ||
        (*partition)->state == PARTITION_CLOSING) {
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if ((*partition)->state == PARTITION_OFFLINE) {
        return ERROR_KAFKA_STORAGE_ERROR;
    }
    return (*partition)->role.leader ? ERROR_NONE : ERROR_NOT_LEADER_OR_FOLLOWER;
}

int16_t shard_complete_partition(const struct shard *shard, struct uuid topic_id, int32_t index,
                                 struct partition **partition)
{
    const int16_t error = shard_partition(shard, topic_id, index, partition);

    if (error == ERROR_NONE && partition_awaits_tail(*partition)) {
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    return error;
}

struct partition *shard_partition_loading(const struct shard *shard, struct uuid topic_id, int32_t index)
{
    struct partition *partition = replica_set_find(&shard->replicas, topic_id, index);

    return partition != NULL && partition->state == PARTITION_LOADING && !shard->replicas.stopping ? partition : NULL;
}

bool shard_opens_leader(const struct shard *shard, struct string topic_name)
{
    const struct topic_image *topic = image_topic_by_name(shard->image, topic_name);

    for (int32_t i = 0; topic != NULL && i < topic_image_partition_count(topic); i++) {
        const struct partition *partition = shard_partition_loading(shard, topic_image_id(topic), i);

        if (partition != NULL && partition->role.leader) {
            return true;
        }
    }
    return false;
}

int16_t shard_check_writable(const struct shard *shard, struct partition *partition, const char **why)
{
    if (!partition->role.mirror.active && partition_adopt_copy(partition)) {
        return ERROR_NONE;
    }
    if (!partition->role.mirror.active) {
        *why = "the transactions that were open in the mirror are not aborted yet";
        return ERROR_KAFKA_STORAGE_ERROR;
    }
    if (mirror_awaits_promotion(shard->image, string_of(partition->topic->name), env_wall_ms(shard->env))) {
        *why = "the topic is a mirror whose promotion is not complete";
        return ERROR_NOT_ENOUGH_REPLICAS;
    }
    *why = "the topic is a mirror of another cluster's topic, and is read-only until it is promoted";
    return ERROR_POLICY_VIOLATION;
}

bool shard_awaits_deletion(const struct shard *shard, const struct partition *partition)
{
    if (!shard->has_backup_requests || partition->role.mirror.active) {
        return false;
    }
    const struct topic_partition key = {partition->topic->id, partition->index};
    const struct backup_request request = tier_backup_request_of(shard->image, key.topic_id);
    const int64_t age_ms = env_wall_ms(shard->env) - request.requested_ms;

    /* Producers notice the pause, so an existing cluster gets it with the other changed defaults. */
    return request.offset > 0 && age_ms < DELETION_PAUSE_MS && age_ms > -DELETION_PAUSE_MS &&
           image_has_safe_defaults(shard->image) &&
           tier_backup_outcome(shard->image, key, request.offset) != BACKUP_FAILED;
}

bool shard_can_trim(const struct partition *partition, const struct log_config *config)
{
    return !partition->role.mirror.active && (!config->compact || config->delete_old);
}

int16_t shard_error_of(enum status status)
{
    switch (status) {
    case STATUS_OK:
        return ERROR_NONE;
    case STATUS_TIMEOUT:
        return ERROR_REQUEST_TIMED_OUT;
    case STATUS_NOT_LEADER:
    case STATUS_CLOSED:
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    case STATUS_NOT_FOUND:
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    case STATUS_OUT_OF_RANGE:
        return ERROR_OFFSET_OUT_OF_RANGE;
    case STATUS_CORRUPT: /* clients give up on CORRUPT_MESSAGE, but another replica is about to take over */
    case STATUS_TRUNCATED:
    case STATUS_IO:
    case STATUS_NO_SPACE:
    case STATUS_NO_DESCRIPTORS:
    case STATUS_DENIED:
        return ERROR_KAFKA_STORAGE_ERROR;
    default:
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
}
