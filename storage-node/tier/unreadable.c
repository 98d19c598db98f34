/* See unreadable.h. */
#include "storage-node/tier/unreadable.h"

#include "common/env/disk.h"
#include "storage-node/tier/tier_private.h"

bool unreadable_needs_store(const struct partition *partition, int64_t offset)
{
    return partition->state == PARTITION_ONLINE && partition_remote(partition) != NULL &&
           offset < partition_log_start_offset(partition->log) &&
           partition_start_offset(partition) < partition_log_start_offset(partition->log);
}

/* NULL if the shard no longer serves the records from the store. */
static const struct partition *unreadable_partition(const struct shard *shard, const struct unreadable_read *failed)
{
    const struct partition *partition =
        replica_set_find(&shard->replicas, failed->partition.topic_id, failed->partition.index);

    return partition != NULL && unreadable_needs_store(partition, failed->read.offset) ? partition : NULL;
}

void unreadable_note(const struct shard *shard, const struct partition *partition, const struct partition_read *read)
{
    struct unreadable_reads *all = shard->tier != NULL ? &shard->tier->unreadable : NULL;

    if (all == NULL || all->repeating || all->count == UNREADABLE_MAX) {
        return;
    }
    for (size_t i = 0; i < all->count; i++) {
        if (all->reads[i].read.offset == read->offset && unreadable_partition(shard, &all->reads[i]) == partition) {
            return;
        }
    }
    all->reads[all->count++] = (struct unreadable_read){
        .partition = {partition->topic->id, partition->index},
        .read = {.kind = read->kind, .offset = read->offset, .timestamp_ms = read->timestamp_ms}};
}

/* False if it can be forgotten. The read's `end` is 0, so it finds its batch but returns no records. */
static bool unreadable_persists(const struct shard *shard, struct unreadable_read *failed)
{
    const struct partition *partition = unreadable_partition(shard, failed);
    struct remote_reader *reader = shard->replicas.host.remote;
    struct cold_reads cold = {0};
    struct log_slice slice = {0};

    if (partition == NULL) {
        return false;
    }
    if (failed->read.offset < partition_start_offset(partition)) {
        /* The new start may be inside the same damaged object. */
        failed->read.offset = partition_start_offset(partition);
    }
    const enum status status = reader->read(reader, partition, &failed->read, &cold, &slice);

    file_unref(slice.file);
    cold_reads_clear(&cold);
    if (status == STATUS_IO) {
        failed->due_ns = env_now_ns(shard->env) + store_backoff_ns(++failed->failures, env_random(shard->env));
    } else if (status != STATUS_PENDING) {
        partition_note_position(partition, failed->read.owner, INT64_MAX); /* releases the chunk */
    }
    return status == STATUS_IO || status == STATUS_PENDING;
}

void unreadable_repeat(const struct shard *shard)
{
    if (shard->tier == NULL || shard->replicas.stopping) {
        return;
    }
    struct unreadable_reads *all = &shard->tier->unreadable;

    all->repeating = true;
    for (size_t i = all->count; i > 0; i--) {
        if (env_now_ns(shard->env) >= all->reads[i - 1].due_ns && !unreadable_persists(shard, &all->reads[i - 1])) {
            all->reads[i - 1] = all->reads[--all->count];
        }
    }
    all->repeating = false;
}

/* One failure is not enough: it may come from metadata that lags for a moment. */
const struct partition *unreadable_find(const struct shard *shard, const struct partition *only, int64_t *offset)
{
    for (size_t i = 0; shard->tier != NULL && i < shard->tier->unreadable.count; i++) {
        const struct unreadable_read *failed = &shard->tier->unreadable.reads[i];
        const struct partition *partition = unreadable_partition(shard, failed);

        if (partition != NULL && failed->failures > 0 && (only == NULL || partition == only)) {
            *offset = failed->read.offset;
            return partition;
        }
    }
    return NULL;
}
