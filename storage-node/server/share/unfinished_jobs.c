/* See unfinished_jobs.h. */
#include "storage-node/server/share/unfinished_jobs.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/config/cluster/queue_retention.h"
#include "common/metadata/topic_partition.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/share/share_state_client.h"
#include "storage-node/log/log_due.h"
#include "storage-node/server/share/share_service.h"

/* In service->position_lookups while its call is in flight. */
struct position_lookup {
    struct share_state_call call;
    struct share_service *service;
    struct topic_partition id;
    int32_t leader_epoch;
    char group_id[];
};

static bool lookup_is_for(const void *value, const void *key)
{
    const struct topic_partition *own = &((const struct position_lookup *)value)->id;
    const struct topic_partition *wanted = key;

    return own->index == wanted->index && uuid_equal(own->topic_id, wanted->topic_id);
}

static void lookup_free(struct position_lookup *lookup)
{
    map_remove(&lookup->service->position_lookups, topic_partition_hash(lookup->id.topic_id, lookup->id.index), lookup);
    memory_free(lookup);
}

/* The start offset passes scheduled jobs that are not due yet. They are the ones after the stored cursor. */
static int64_t finished_end(const struct partition *partition, const struct share_state *state)
{
    const struct share_progress *progress = &state->progress;
    const struct due_key cursor = {progress->due_ms, progress->due_offset};
    const int64_t start = int64_max(state->start_offset, 0);

    return progress->schedule_floor >= 0
               ? int64_min(start, partition_log_due_after(partition->log, progress->schedule_floor, cursor))
               : start;
}

/* After an error everything stays until the next check of retention. Without a state, no job is finished. */
static void lookup_done(struct share_state_call *call, int16_t error, const struct share_state *state)
{
    struct position_lookup *lookup = CONTAINER_OF(call, struct position_lookup, call);
    struct shard *shard = lookup->service->shard;
    struct partition *partition = replica_set_find(&shard->replicas, lookup->id.topic_id, lookup->id.index);
    const bool usable = error == ERROR_NONE && partition != NULL && partition->state == PARTITION_ONLINE &&
                        partition->role.leader_epoch == lookup->leader_epoch;

    if (usable) {
        replica_set_expire_below(partition, finished_end(partition, state));
    }
    lookup_free(lookup);
}

bool unfinished_jobs_hold_expiry(void *context, const struct partition *partition)
{
    struct shard *shard = context;
    struct share_service *service = shard->shares;
    const struct string name = string_of(partition->topic->name);
    const struct topic_partition key = {partition->topic->id, partition->index};
    const uint64_t hash = topic_partition_hash(key.topic_id, key.index);

    if (!topic_keeps_unfinished_jobs(shard->image, name)) {
        return false;
    }
    if (!service->stopping && map_find(&service->position_lookups, hash, lookup_is_for, &key) == NULL) {
        struct position_lookup *lookup = memory_alloc_zero(1, sizeof(*lookup) + name.size);

        memcpy(lookup->group_id, name.data, name.size);
        lookup->service = service;
        lookup->id = key;
        lookup->leader_epoch = partition->role.leader_epoch;
        lookup->call = (struct share_state_call){.operation = SHARE_STATE_SUMMARIZE,
                                                 .key = {{lookup->group_id, name.size}, key.topic_id, key.index},
                                                 .state = SHARE_STATE_NONE,
                                                 .done = lookup_done};
        map_insert(&service->position_lookups, hash, lookup);
        share_state_send(shard->share_state, &lookup->call);
    }
    return true;
}

void unfinished_jobs_stop(struct share_service *service)
{
    struct position_lookup *lookup;

    while ((lookup = map_next(&service->position_lookups, &(size_t){0})) != NULL) {
        share_state_cancel(&lookup->call);
        lookup_free(lookup);
    }
}
