/* See batch_order.h. */
#include "storage-node/server/produce/batch_order.h"

#include "common/batch/record_batch.h"
#include "common/mirror/mirror.h"
#include "common/wire/error.h"
#include "storage-node/log/markers.h"
#include "storage-node/server/produce/handover.h"
#include "storage-node/server/produce/refused_batches.h"

/* False unless the batch, which may not have been validated, is an idempotent producer's. */
static bool read_producer(struct bytes batch, struct batch_header *header)
{
    return batch_header_read(batch, header) == STATUS_OK && batch_has_producer(header) &&
           header->producer_epoch >= 0 && header->base_sequence >= 0;
}

static struct bytes batch_of(const struct produce_item *item)
{
    return bytes_of(item->batch.data, item->batch.size);
}

static struct producer_batch_id batch_id(const struct produce_item *item, const struct batch_header *header)
{
    return (struct producer_batch_id){.partition = {item->topic_id, item->answer->index},
                                      .producer_id = header->producer_id,
                                      .producer_epoch = header->producer_epoch,
                                      .base_sequence = header->base_sequence};
}

/* All idempotent batches of a client's request have the same producer id, so one of them stands for all. */
void batch_order_note_unrouted(struct produce *produce, struct bytes batch, int16_t error)
{
    struct batch_header header;

    if (produce->unrouted_id == PRODUCER_ID_NONE && kafka_error_retriable(error) && read_producer(batch, &header)) {
        produce->unrouted_id = header.producer_id;
    }
}

/* The batches behind an unrouted one arrive on the same connection, and so pass the same home shard. */
void batch_order_begin(struct produce *produce)
{
    const struct shard *home = produce->scatter.home;
    const struct produce_part *parts = produce->scatter.parts;
    const uint64_t now_ns = env_now_ns(home->env);
    struct batch_header header;

    for (uint32_t i = 0; i < home->count && !refused_batches_empty(home->refused, now_ns); i++) {
        if (parts[i].base.first != NULL && read_producer(batch_of(parts[i].base.first), &header)) {
            produce->follows_unrouted = refused_batches_have_producer(home->refused, header.producer_id, now_ns);
            break;
        }
    }
    if (produce->unrouted_id != PRODUCER_ID_NONE) {
        refused_batches_note_producer(home->refused, produce->unrouted_id, now_ns);
    }
}

void batch_order_note_failure(const struct produce_item *item)
{
    const struct shard *shard = item->part->shard;
    const int16_t error = item->answer->error_code;
    struct batch_header header;

    /* The header of a corrupt batch may name any producer. */
    if (kafka_error_retriable(error) && error != ERROR_CORRUPT_MESSAGE && read_producer(batch_of(item), &header)) {
        const struct producer_batch_id batch = batch_id(item, &header);

        refused_batches_note(shard->refused, &batch, error, env_now_ns(shard->env));
    }
}

/* Whether the item's predecessor may have been refused where this shard does not see it: by a home shard, by the former
 * leader, or by any node while the topic was being created (KAFKA-14359). */
static bool may_follow_unseen_refusal(const struct produce_item *item, const struct partition *partition)
{
    return item->part->produce->follows_unrouted || partition_leads_newly(partition) ||
           partition_log_end_offset(partition->log) == 0;
}

/* Whether another node may have led the partition. A producer's first batch may then be in flight to that node for a
 * whole request timeout, and the log would take the second one for the first. */
static bool may_have_had_other_leader(const struct partition *partition)
{
    return partition->elected_ns > 0 || (partition->role.leader_epoch > 0 && partition->role.replica_count > 1);
}

/* Whether the local log has only a marker of the batch's producer and epoch, because the batches before it are in the
 * store or were lost. The log would expect sequence 0, and that error is fatal to librdkafka. Such a producer counts as
 * unknown. One that `joins` its transactions begins each of them at 0. */
static bool knows_only_marker(const struct produce_item *item, const struct partition *partition)
{
    struct batch_header header;

    return partition_is_tiered(partition) && partition_log_start_offset(partition->log) > 0 &&
           read_producer(batch_of(item), &header) && header.transactional && !item->visitor.joins &&
           sequence_precedes(0, header.base_sequence) && partition_log_next_sequence(partition->log, &header) == 0 &&
           partition_log_fences_producer(partition->log, header.producer_id, (int16_t)(header.producer_epoch - 1));
}

/* Whether the batch skips sequence numbers that a failover may have lost: the producer has written nothing here since
 * then. The lost batches were acknowledged and will never be sent again, so such a producer counts as unknown too.
 * After a failback, the failover lies at the reversal's cut. */
static bool skips_lost_batches(const struct produce_item *item, const struct partition *partition)
{
    const struct mirror_role *role = &partition->role.mirror;
    struct batch_header header;
    struct mirror_topic topic;

    if (role->first_own_epoch == 0 || !read_producer(batch_of(item), &header) || header.transactional) {
        return false;
    }
    const int32_t expected = partition_log_next_sequence(partition->log, &header);

    if (expected == SEQUENCE_NONE || !sequence_precedes(expected, header.base_sequence)) {
        return false;
    }
    const int64_t last = partition_log_producer_offset(partition->log, header.producer_id);

    (void)mirror_topic_find(item->part->shard->image, string_of(partition->topic->name), &topic);
    return last >= 0 && (topic.planned ? last < role->cut_offset && role->cut_offset < role->cut_end
                                       : last < partition_copied_end(partition));
}

bool batch_order_holds_back(struct produce_item *item, const struct partition *partition)
{
    const struct shard *shard = item->part->shard;
    const uint64_t now_ns = env_now_ns(shard->env);
    const bool had_other_leader = may_have_had_other_leader(partition);
    bool unsure = may_follow_unseen_refusal(item, partition);
    struct producer_batch_id batch;
    struct batch_header header;
    int32_t next_sequence;

    item->wait.own = knows_only_marker(item, partition) || skips_lost_batches(item, partition);
    if ((!unsure && !had_other_leader && refused_batches_empty(shard->refused, now_ns)) ||
        !read_producer(batch_of(item), &header)) {
        return false;
    }
    next_sequence = item->wait.own ? SEQUENCE_NONE : partition_log_next_sequence(partition->log, &header);
    if (next_sequence != SEQUENCE_NONE && sequence_precedes(next_sequence, header.base_sequence) &&
        handover_await_gap(item, partition)) {
        return true;
    }
    unsure = unsure || (had_other_leader && next_sequence == SEQUENCE_NONE);
    batch = batch_id(item, &header);
    item->answer->error_code = refused_batches_check(shard->refused, &batch, next_sequence, unsure, now_ns);
    if (item->answer->error_code == ERROR_NONE) {
        return false;
    }
    item->answer->error_message = STRING("an earlier batch of this producer has to be sent again first");
    return true;
}
