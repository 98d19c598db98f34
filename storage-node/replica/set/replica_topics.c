/* Finds the partitions of a shard, and the state that those of one topic share: its name and effective config. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/memory.h"
#include "common/metadata/topic_partition.h"

#include <inttypes.h>
#include <stdio.h>

static bool topic_state_is(const void *value, const void *key)
{
    return uuid_equal(((const struct topic_state *)value)->id, *(const struct uuid *)key);
}

static struct topic_state *replica_set_topic(const struct replica_set *set, struct uuid topic_id)
{
    return map_find(&set->topics, hash_bytes(topic_id.data, sizeof(topic_id.data)), topic_state_is, &topic_id);
}

/* The digest is stored in the metadata, so it must be the same on every machine. */
static int64_t policy_of(const struct log_config *log)
{
    char text[128];
    const int size = snprintf(text, sizeof(text), "%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64,
                              log->delete_old ? log->retention_ms : -1, log->delete_old ? log->retention_bytes : -1,
                              log->compact ? log->min_compaction_lag_ms : -1,
                              log->compact ? log->delete_retention_ms : -1);

    return (int64_t)(hash_bytes(text, (size_t)size) >> 32) + 1;
}

struct topic_state *replica_set_topic_acquire(struct replica_set *set, const struct replica_options *options)
{
    struct topic_state *topic = replica_set_topic(set, options->topic_id);

    if (topic == NULL) {
        topic = memory_alloc_zero(1, sizeof(*topic));
        topic->id = options->topic_id;
        topic->name = memory_copy_text(options->topic.data, options->topic.size);
        topic->config = *options->config;
        topic->log = *options->log;
        topic->first_policy = topic->policy = policy_of(options->log);
        set->validating_topics += topic_config_validates_schemas(&topic->config);
        map_insert(&set->topics, hash_bytes(topic->id.data, sizeof(topic->id.data)), topic);
    }
    topic->references++;
    return topic;
}

void replica_set_topic_release(struct replica_set *set, struct topic_state *topic)
{
    topic->references--;
    if (topic->references == 0) {
        set->validating_topics -= topic_config_validates_schemas(&topic->config);
        map_remove(&set->topics, hash_bytes(topic->id.data, sizeof(topic->id.data)), topic);
        memory_free(topic->name);
        memory_free(topic);
    }
}

void replica_set_configure(struct replica_set *set, struct uuid topic_id, int32_t partition_count,
                           const struct topic_config *config, const struct log_config *log)
{
    struct topic_state *topic = replica_set_topic(set, topic_id);

    if (topic == NULL) {
        return;
    }
    set->validating_topics -= topic_config_validates_schemas(&topic->config);
    set->validating_topics += topic_config_validates_schemas(config);
    topic->config = *config;
    topic->log = *log;
    topic->policy = policy_of(log);
    for (int32_t i = 0; i < partition_count; i++) {
        struct partition *partition = replica_set_find(set, topic_id, i);

        if (partition != NULL && partition->state == PARTITION_ONLINE) {
            partition_log_configure(partition->log, log);
            /* A weaker durability class or a lower min.insync.replicas may commit records that are waiting. */
            replica_set_mark_dirty(partition, true);
        }
    }
}

bool partition_has_key(const void *value, const void *key)
{
    const struct partition *partition = value;
    const struct topic_partition *wanted = key;

    return partition->index == wanted->index && uuid_equal(partition->topic->id, wanted->topic_id);
}

struct partition *replica_set_find(const struct replica_set *set, struct uuid topic_id, int32_t partition)
{
    const struct topic_partition key = {topic_id, partition};

    return map_find(&set->partitions, topic_partition_hash(topic_id, partition), partition_has_key, &key);
}
