/* See refused_batches.h. */
#include "storage-node/server/produce/refused_batches.h"

#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/wire/error.h"
#include "storage-node/log/producers/producer_state.h"

/* For this long after a refusal, any number of batches behind it are refused. */
#define HOLD_NS (10 * NS_PER_SECOND)
/* More than twice the two minutes for which Kafka's clients retry a batch. */
#define FORGET_NS (300 * NS_PER_SECOND)
/* Expired entries that one call frees. More than one, so that the table empties. */
#define FORGOTTEN_PER_CALL 2

/* The partition of the entries of refused_batches_note_producer. */
#define ANY_PARTITION ((struct topic_partition){.index = -1})

/* One producer's refused batches for one partition. */
struct refusal {
    struct list link;
    struct producer_batch_id first; /* the one with the lowest sequence */
    int32_t last_sequence;          /* the highest base sequence */
    int32_t latest_sequence;        /* of the batch that was held back most recently */
    int16_t error;                  /* for the batches behind them */
    int refusals_left;              /* batches to refuse regardless of `hold_ns`: a pause can delay them for long */
    uint64_t noted_ns;
    uint64_t hold_ns; /* until then all batches behind them are refused */
};

void refused_batches_init(struct refused_batches *refused)
{
    *refused = (struct refused_batches){0};
    map_init(&refused->entries);
    list_init(&refused->order);
}

void refused_batches_deinit(struct refused_batches *refused)
{
    struct list *link;

    while ((link = list_take_first(&refused->order)) != NULL) {
        memory_free(LIST_ENTRY(link, struct refusal, link));
    }
    map_deinit(&refused->entries);
}

/* Keyed, because clients choose the producer ids in their batches. */
static uint64_t refusal_hash(const struct producer_batch_id *batch)
{
    return hash_keyed(&batch->producer_id, sizeof(batch->producer_id)) ^
           topic_partition_hash(batch->partition.topic_id, batch->partition.index);
}

static bool refusal_has_key(const void *value, const void *key)
{
    const struct producer_batch_id *first = &((const struct refusal *)value)->first;
    const struct producer_batch_id *batch = key;

    return first->producer_id == batch->producer_id && first->partition.index == batch->partition.index &&
           uuid_equal(first->partition.topic_id, batch->partition.topic_id);
}

static struct refusal *refusal_find(const struct refused_batches *refused, const struct producer_batch_id *batch)
{
    return map_find(&refused->entries, refusal_hash(batch), refusal_has_key, batch);
}

static void refusal_remove(struct refused_batches *refused, struct refusal *refusal)
{
    (void)map_remove(&refused->entries, refusal_hash(&refusal->first), refusal);
    list_remove(&refusal->link);
    memory_free(refusal);
}

static struct refusal *refusal_oldest(const struct refused_batches *refused)
{
    return list_empty(&refused->order) ? NULL : LIST_ENTRY(refused->order.next, struct refusal, link);
}

static void refused_batches_expire(struct refused_batches *refused, uint64_t now_ns)
{
    for (int i = 0; i < FORGOTTEN_PER_CALL; i++) {
        struct refusal *oldest = refusal_oldest(refused);

        if (oldest == NULL || now_ns - oldest->noted_ns < FORGET_NS) {
            return;
        }
        refusal_remove(refused, oldest);
    }
}

static struct refusal *refusal_add(struct refused_batches *refused, const struct producer_batch_id *batch)
{
    struct refusal *refusal = memory_alloc_zero(1, sizeof(*refusal));

    if (refused->entries.count >= (size_t)REFUSED_BATCHES_MAX) {
        struct refusal *oldest = refusal_oldest(refused);

        refused->overflowed_ns = oldest->hold_ns > refused->overflowed_ns ? oldest->hold_ns : refused->overflowed_ns;
        refusal_remove(refused, oldest);
    }
    list_init(&refusal->link);
    refusal->first = *batch;
    refusal->last_sequence = batch->base_sequence;
    map_insert(&refused->entries, refusal_hash(batch), refusal);
    return refusal;
}

static void refusal_include(struct refusal *refusal, int32_t sequence)
{
    if (sequence_precedes(sequence, refusal->first.base_sequence)) {
        refusal->first.base_sequence = sequence;
    } else if (sequence_precedes(refusal->last_sequence, sequence)) {
        refusal->last_sequence = sequence;
    }
}

static void refusal_renew(struct refused_batches *refused, struct refusal *refusal, int16_t error, uint64_t now_ns)
{
    /* These two name the cause. Others would make a client look for another leader, or believe that the batch may have
     * been stored. */
    const bool repeated = error == ERROR_KAFKA_STORAGE_ERROR || error == ERROR_NOT_ENOUGH_REPLICAS;

    refusal->error = (int16_t)(repeated ? error : ERROR_LEADER_NOT_AVAILABLE);
    refusal->refusals_left = PRODUCER_WINDOW;
    refusal->noted_ns = now_ns;
    refusal->hold_ns = now_ns + HOLD_NS;
    list_remove(&refusal->link);
    list_append(&refused->order, &refusal->link);
}

void refused_batches_note(struct refused_batches *refused, const struct producer_batch_id *batch, int16_t error,
                          uint64_t now_ns)
{
    struct refusal *refusal;

    refused_batches_expire(refused, now_ns);
    refusal = refusal_find(refused, batch);
    if (refusal == NULL) {
        refusal = refusal_add(refused, batch);
    } else if (batch->producer_epoch < refusal->first.producer_epoch) {
        return;
    } else if (batch->producer_epoch > refusal->first.producer_epoch) {
        refusal->first = *batch;
        refusal->last_sequence = batch->base_sequence;
    }
    refusal_include(refusal, batch->base_sequence);
    refusal_renew(refused, refusal, error, now_ns);
}

void refused_batches_note_producer(struct refused_batches *refused, int64_t producer_id, uint64_t now_ns)
{
    const struct producer_batch_id any = {.partition = ANY_PARTITION, .producer_id = producer_id};

    refused_batches_note(refused, &any, ERROR_LEADER_NOT_AVAILABLE, now_ns);
}

bool refused_batches_have_producer(struct refused_batches *refused, int64_t producer_id, uint64_t now_ns)
{
    const struct producer_batch_id any = {.partition = ANY_PARTITION, .producer_id = producer_id};
    struct refusal *refusal = refusal_find(refused, &any);

    if (refusal != NULL && refusal->refusals_left > 0) {
        refusal->refusals_left--;
        return true;
    }
    return now_ns < (refusal != NULL ? refusal->hold_ns : refused->overflowed_ns);
}

/* The producer's entry, unless the batch is of another epoch or all refused batches have been stored since. */
static struct refusal *refusal_find_open(struct refused_batches *refused, const struct producer_batch_id *batch,
                                         int32_t next_sequence)
{
    struct refusal *refusal = refusal_find(refused, batch);

    if (refusal != NULL && (refusal->first.producer_epoch != batch->producer_epoch ||
                            (next_sequence != SEQUENCE_NONE &&
                             sequence_precedes(refusal->last_sequence, next_sequence)))) {
        refusal_remove(refused, refusal);
        return NULL;
    }
    return refusal;
}

/* Refuses a batch whose predecessor may have been refused elsewhere. An unknown producer may also begin with this
 * batch, for example after its topic was re-created: it then retries this one first, which is accepted. */
static int16_t refuse_on_suspicion(struct refused_batches *refused, const struct producer_batch_id *batch,
                                   int32_t next_sequence, uint64_t now_ns)
{
    struct refusal *refusal = refusal_add(refused, batch);

    refusal_renew(refused, refusal, ERROR_LEADER_NOT_AVAILABLE, now_ns);
    refusal->refusals_left--;
    if (next_sequence != SEQUENCE_NONE) {
        refusal->hold_ns = now_ns; /* the gap may be real, as after an unclean election */
    }
    return refusal->error;
}

int16_t refused_batches_check(struct refused_batches *refused, const struct producer_batch_id *batch,
                              int32_t next_sequence, bool unsure, uint64_t now_ns)
{
    const bool known = next_sequence != SEQUENCE_NONE;
    struct refusal *refusal;

    refused_batches_expire(refused, now_ns);
    /* Also for a retry: an entry that stayed would hold back the next batch once the log has expired the producer. */
    refusal = refusal_find_open(refused, batch, next_sequence);
    if (known && sequence_precedes(batch->base_sequence, next_sequence)) {
        return ERROR_NONE; /* a retry of a stored batch */
    }
    if (refusal == NULL) {
        return (unsure || now_ns < refused->overflowed_ns) && batch->base_sequence != (known ? next_sequence : 0)
                   ? refuse_on_suspicion(refused, batch, next_sequence, now_ns)
                   : ERROR_NONE;
    }
    if (!sequence_precedes(known ? next_sequence : refusal->first.base_sequence, batch->base_sequence)) {
        if (batch->base_sequence == refusal->last_sequence) {
            refusal_remove(refused, refusal); /* it is noted again if the append fails */
        }
        return ERROR_NONE;
    }
    /* The log takes any batch as an unknown producer's first, so the hold ends only where a round of retries begins. */
    if (refusal->refusals_left == 0 && now_ns >= refusal->hold_ns &&
        (known || !sequence_precedes(refusal->latest_sequence, batch->base_sequence))) {
        return ERROR_NONE;
    }
    refusal->latest_sequence = batch->base_sequence;
    refusal->refusals_left -= refusal->refusals_left > 0 ? 1 : 0;
    refusal_include(refusal, batch->base_sequence);
    return refusal->error;
}
