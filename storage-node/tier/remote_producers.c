/* See remote_producers.h. */
#include "storage-node/tier/remote_producers.h"

#include "storage-node/log/earlier_producers.h"
#include "storage-node/log/producers/producer_snapshot.h"
#include "storage-node/tier/tier_private.h"

bool remote_producers_are_kept(const struct partition *partition)
{
    /* A mirror is undeleted as an ordinary topic, whose producers may have the same ids as those of the source. */
    return !partition_has_source_producers(partition);
}

void remote_producers_capture(const struct partition *partition, struct buffer *out)
{
    if (remote_producers_are_kept(partition) && partition_log_producer_count(partition->log) > 0) {
        /* Up to the log end, because only the worker learns where the upload ends. */
        partition_log_encode_earlier_producers(partition->log, partition_log_end_offset(partition->log), SIZE_MAX, out);
    }
}

bool remote_producers_load(struct shard *shard, const struct partition *partition, struct buffer *out)
{
    const struct remote_log *remote = partition->role.remote;
    const int64_t end = remote->pointer.end_offset;
    const struct manifest *manifest;
    struct producer_state state;
    struct producer *producer;
    struct tier_leader *leader = tier_leader_find(partition);
    const enum status status = tier_manifest(shard, &remote->manifest, NULL, &manifest);

    if (leader != NULL && status != STATUS_PENDING) {
        leader->recall_failed = status != STATUS_OK;
    }
    if (status != STATUS_OK) {
        return false;
    }
    producer_state_init(&state);
    /* The manifest is intact, so another attempt would not help. After a failure no producer is known. */
    (void)!producer_snapshot_decode(buffer_bytes(&manifest->producers), INT64_MAX, &state);
    /* The batches above the end are lost, and must leave no trace: their epoch would fence a restored marker. */
    for (size_t at = 0; (producer = map_next(&state.producers, &at)) != NULL;) {
        while (producer->batch_count > 0 && producer->batches[producer->batch_count - 1].last_offset >= end) {
            producer->batch_count--;
        }
    }
    producer_snapshot_encode_before(&state, end, PRODUCER_SNAPSHOT_SIZE_MAX, out);
    producer_state_deinit(&state);
    return true;
}
