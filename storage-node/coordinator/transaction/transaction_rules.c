/* See transaction_rules.h. */
#include "storage-node/coordinator/transaction/transaction_rules.h"

#include "common/base/threshold.h"
#include "common/wire/error.h"

#include <stdlib.h>

/* The highest epoch that a producer gets; the next bump gives it a new id. INT16_MAX is reserved for fencing. */
#define EPOCH_LAST (INT16_MAX - 1)
/* The epoch of a new transactional id. The simulator starts near exhaustion, which it would never reach otherwise. */
#define EPOCH_FIRST THRESHOLD("transaction.first_epoch", 0, EPOCH_LAST - 12, EPOCH_LAST)
#define EPOCH_NONE (-1)
#define ID_NONE INT64_C(-1)

const char *transaction_state_name(int8_t state)
{
    static const char *const NAMES[] = {"Empty",         "Ongoing",        "PrepareCommit",
                                        "PrepareAbort",  "CompleteCommit", "CompleteAbort",
                                        "Dead",          "PrepareEpochFence"};

    return state >= 0 && state < (int8_t)ARRAY_COUNT(NAMES) ? NAMES[state] : "Unknown";
}

/* The epoch of the markers that end a transaction and fence its epoch. Earlier releases gave INT16_MAX to producers. */
static int16_t epoch_after(int16_t epoch)
{
    return epoch < INT16_MAX ? (int16_t)(epoch + 1) : epoch;
}

/* Starts the next value as a copy of the present one. */
static struct transaction_log_value *step_write(struct transaction_step *step, const struct transaction_view *present)
{
    step->write = true;
    step->next = *present;
    step->next.busy = false;
    step->next.value.transaction_last_update_timestamp_ms = step->wall_ms;
    return &step->next.value;
}

/* --- producers --- */

/* Resets the state to EMPTY, dropping what remains of the previous transaction. */
static struct transaction_log_value *step_begin(struct transaction_step *step, const struct transaction_view *present,
                                                int32_t timeout_ms)
{
    struct transaction_log_value *next = step_write(step, present);

    next->transaction_status = TRANSACTION_EMPTY;
    next->transaction_timeout_ms = timeout_ms;
    next->transaction_partitions = NULL;
    next->transaction_partitions_count = -1;
    next->transaction_start_timestamp_ms = -1;
    return next;
}

static int16_t begin_with_fresh_id(const struct transaction_view *present, int16_t expected, int32_t timeout_ms,
                                   struct transaction_step *step)
{
    struct transaction_log_value *next;

    if (step->fresh_id < 0) {
        step->lacks_id = true;
        return ERROR_NONE;
    }
    next = step_begin(step, present, timeout_ms);
    next->previous_producer_id = present->value.producer_id;
    next->producer_id = step->fresh_id;
    next->producer_epoch = (int16_t)(present->value.producer_id == ID_NONE ? EPOCH_FIRST : 0);
    next->last_producer_epoch = expected;
    return ERROR_NONE;
}

static int16_t begin_unknown(int32_t timeout_ms, struct transaction_step *step)
{
    struct transaction_view none = {0};

    transaction_log_value_init(&none.value);
    none.value.producer_id = ID_NONE;
    return begin_with_fresh_id(&none, EPOCH_NONE, timeout_ms, step);
}

/* Bumps the epoch, or switches to a new producer id when the epochs are exhausted. */
static int16_t begin_next_epoch(const struct transaction_view *present, int16_t expected, int32_t timeout_ms,
                                struct transaction_step *step)
{
    const int16_t epoch = present->value.producer_epoch;
    struct transaction_log_value *next;

    if (expected != EPOCH_NONE && expected != epoch) {
        if (expected != present->value.last_producer_epoch) {
            return ERROR_PRODUCER_FENCED;
        }
        /* No other producer has initialized since. This is a retry after a lost response, or else the end of a
         * transaction has bumped the epoch, whose markers carry the present one. */
        if (present->value.transaction_status == TRANSACTION_EMPTY) {
            return ERROR_NONE;
        }
    }
    if (epoch >= EPOCH_LAST) {
        return begin_with_fresh_id(present, expected, timeout_ms, step);
    }
    next = step_begin(step, present, timeout_ms);
    next->producer_epoch = (int16_t)(epoch + 1);
    next->last_producer_epoch = expected;
    return ERROR_NONE;
}

int16_t transaction_begin_producer(const struct transaction_view *present, struct transaction_producer producer,
                                   int32_t timeout_ms, struct transaction_step *step)
{
    if (present == NULL) {
        return begin_unknown(timeout_ms, step);
    }
    if (present->busy || transaction_is_ending(&present->value)) {
        return ERROR_CONCURRENT_TRANSACTIONS;
    }
    if (producer.epoch != EPOCH_NONE && producer.id != present->value.producer_id) {
        /* Accept a retry whose lost response replaced an exhausted producer id, unless another producer has initialized
         * or a transaction has begun since. */
        return producer.id == present->value.previous_producer_id && producer.epoch >= EPOCH_LAST &&
                       producer.epoch == present->value.last_producer_epoch
                   ? ERROR_NONE
                   : ERROR_PRODUCER_FENCED;
    }
    if (present->value.transaction_status == TRANSACTION_ONGOING) {
        if (producer.epoch != EPOCH_NONE && producer.epoch != present->value.producer_epoch) {
            return ERROR_PRODUCER_FENCED;
        }
        transaction_fence(present, producer.epoch == EPOCH_NONE, step);
        return ERROR_CONCURRENT_TRANSACTIONS;
    }
    return begin_next_epoch(present, producer.epoch, timeout_ms, step);
}

/* --- partitions --- */

struct place {
    struct string topic;
    int32_t partition;
};

static int place_compare(const void *a, const void *b)
{
    const struct place *left = a;
    const struct place *right = b;
    const int names = string_compare(left->topic, right->topic);

    return names != 0 ? names : (left->partition > right->partition) - (left->partition < right->partition);
}

static size_t places_count(const struct transaction_topic *topics, int32_t count)
{
    size_t places = 0;

    for (int32_t i = 0; i < count; i++) {
        places += (size_t)topics[i].partition_ids_count;
    }
    return places;
}

static struct place *places_add(struct place *at, const struct transaction_topic *topics, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        for (int32_t j = 0; j < topics[i].partition_ids_count; j++) {
            *at++ = (struct place){topics[i].topic, topics[i].partition_ids[j]};
        }
    }
    return at;
}

/* Sorts and removes duplicates; returns the new count. */
static size_t places_settle(struct place *places, size_t count)
{
    size_t kept = 0;

    qsort(places, count, sizeof(*places), place_compare);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || place_compare(&places[kept - 1], &places[i]) != 0) {
            places[kept++] = places[i];
        }
    }
    return kept;
}

static void places_write(const struct place *places, size_t count, struct arena *arena,
                         struct transaction_log_value *value)
{
    int32_t *ids = arena_need(arena, count, sizeof(*ids));
    struct transaction_topic *topic = NULL;

    value->transaction_partitions = arena_need(arena, count, sizeof(*value->transaction_partitions));
    value->transaction_partitions_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (topic == NULL || !string_equal(topic->topic, places[i].topic)) {
            topic = &value->transaction_partitions[value->transaction_partitions_count++];
            transaction_log_value_transaction_partitions_init(topic);
            topic->topic = places[i].topic;
            topic->partition_ids = &ids[i];
        }
        topic->partition_ids_count++;
        ids[i] = places[i].partition;
    }
}

/* Returns 0 if the producer may act on its transaction now, else the error for it. */
static int16_t check_producer(const struct transaction_view *present, struct transaction_producer producer)
{
    if (present == NULL) {
        return ERROR_INVALID_PRODUCER_ID_MAPPING;
    }
    if (present->busy || transaction_is_ending(&present->value)) {
        return ERROR_CONCURRENT_TRANSACTIONS; /* before the id check: a new id applies only on completion */
    }
    if (present->value.producer_id != producer.id) {
        return ERROR_INVALID_PRODUCER_ID_MAPPING;
    }
    return present->value.producer_epoch != producer.epoch ? ERROR_PRODUCER_FENCED : ERROR_NONE;
}

int16_t transaction_join(const struct transaction_view *present, struct transaction_producer producer,
                         const struct transaction_topic *topics, int32_t count, int16_t version,
                         struct transaction_step *step)
{
    const int16_t error = check_producer(present, producer);
    const struct transaction_topic *old;
    struct transaction_log_value *next;
    struct place *places;
    size_t before;
    size_t after;
    int32_t topics_before;

    if (error != ERROR_NONE) {
        return error;
    }
    if (producer.epoch > EPOCH_LAST && present->value.transaction_status != TRANSACTION_ONGOING) {
        return ERROR_PRODUCER_FENCED; /* no epoch is left for its markers; an abort gives a new producer id */
    }
    topics_before = present->value.transaction_status == TRANSACTION_ONGOING
                        ? present->value.transaction_partitions_count
                        : 0;
    old = present->value.transaction_partitions;
    before = places_count(old, topics_before);
    places = arena_need(step->arena, before + places_count(topics, count), sizeof(*places));
    after = (size_t)(places_add(places_add(places, old, topics_before), topics, count) - places);
    after = places_settle(places, after);
    if (after == before && topics_before > 0) {
        return ERROR_NONE;
    }
    next = step_write(step, present);
    places_write(places, after, step->arena, next);
    if (next->transaction_status != TRANSACTION_ONGOING) {
        next->transaction_start_timestamp_ms = step->wall_ms;
    }
    next->transaction_status = TRANSACTION_ONGOING;
    next->client_transaction_version = version;
    next->last_producer_epoch = EPOCH_NONE; /* a delayed InitProducerId must not take the epoch that is in use */
    return ERROR_NONE;
}

static bool value_has(const struct transaction_log_value *value, struct string topic, int32_t partition)
{
    for (int32_t i = 0; i < value->transaction_partitions_count; i++) {
        const struct transaction_topic *row = &value->transaction_partitions[i];

        for (int32_t j = 0; string_equal(row->topic, topic) && j < row->partition_ids_count; j++) {
            if (row->partition_ids[j] == partition) {
                return true;
            }
        }
    }
    return false;
}

int16_t transaction_verify(const struct transaction_view *present, struct transaction_producer producer,
                           const struct transaction_topic *topics, int32_t count)
{
    const int16_t error = check_producer(present, producer);

    for (int32_t i = 0; i < count && error == ERROR_NONE; i++) {
        for (int32_t j = 0; j < topics[i].partition_ids_count; j++) {
            if (!value_has(&present->value, topics[i].topic, topics[i].partition_ids[j])) {
                return ERROR_TRANSACTION_ABORTABLE;
            }
        }
    }
    return error;
}

/* --- ending a transaction --- */

static struct transaction_log_value *step_prepare(const struct transaction_view *present, bool commit,
                                                  struct transaction_step *step)
{
    struct transaction_log_value *next = step_write(step, present);

    next->transaction_status = commit ? TRANSACTION_PREPARE_COMMIT : TRANSACTION_PREPARE_ABORT;
    return next;
}

void transaction_fence(const struct transaction_view *present, bool replaced, struct transaction_step *step)
{
    struct transaction_log_value *next = step_prepare(present, false, step);

    next->producer_epoch = epoch_after(next->producer_epoch);
    next->last_producer_epoch = (int16_t)(replaced ? EPOCH_NONE : present->value.producer_epoch);
}

/* EndTxn without an ongoing transaction succeeds only if it repeats the outcome of the last one. */
static int16_t end_again(int8_t state, bool commit)
{
    return state == (commit ? TRANSACTION_COMPLETE_COMMIT : TRANSACTION_COMPLETE_ABORT) ? ERROR_NONE
                                                                                        : ERROR_INVALID_TXN_STATE;
}

/* Whether a version 2 EndTxn is a retry after a lost response: the first attempt bumped the epoch or replaced the id. A
 * transaction that ended with version 1 bumped nothing, so a higher epoch then belongs to a newer producer. */
static bool is_sent_again(const struct transaction_log_value *value, struct transaction_producer producer)
{
    if (value->client_transaction_version < 2 || (value->transaction_status != TRANSACTION_COMPLETE_COMMIT &&
                                                  value->transaction_status != TRANSACTION_COMPLETE_ABORT)) {
        return false;
    }
    return value->producer_id == producer.id
               ? value->producer_epoch == producer.epoch + 1
               : value->previous_producer_id == producer.id && producer.epoch >= EPOCH_LAST &&
                     value->producer_epoch == 0;
}

struct transaction_producer transaction_next_producer(const struct transaction_log_value *value)
{
    return value->next_producer_id != ID_NONE
               ? (struct transaction_producer){.id = value->next_producer_id, .epoch = 0}
               : (struct transaction_producer){.id = value->producer_id, .epoch = value->producer_epoch};
}

/* Transaction version 2: every EndTxn bumps the epoch, even an abort without an ongoing transaction. */
static int16_t end_with_next_epoch(const struct transaction_view *present, bool commit, struct transaction_step *step)
{
    const bool exhausted = present->value.producer_epoch >= EPOCH_LAST;
    struct transaction_log_value *next;

    if (exhausted && step->fresh_id < 0) {
        step->lacks_id = true;
        return ERROR_NONE;
    }
    next = step_prepare(present, commit, step);
    if (present->value.transaction_status != TRANSACTION_ONGOING) {
        next->transaction_start_timestamp_ms = step->wall_ms;
        next->transaction_partitions_count = 0;
    }
    next->next_producer_id = exhausted ? step->fresh_id : ID_NONE;
    next->producer_epoch = epoch_after(next->producer_epoch);
    next->client_transaction_version = 2;
    next->last_producer_epoch = present->value.producer_epoch;
    return ERROR_NONE;
}

/* A timeout or another producer has aborted the transaction at the last epoch, and now its producer aborts too. The
 * response tells it how to go on, which cannot be with the epoch that fenced it: it gets a new id. */
static void end_with_fresh_id(const struct transaction_view *present, struct transaction_step *step)
{
    struct transaction_log_value *next;

    if (step->fresh_id < 0) {
        step->lacks_id = true;
        return;
    }
    next = step_write(step, present);
    next->previous_producer_id = next->producer_id;
    next->producer_id = step->fresh_id;
    next->producer_epoch = 0;
    next->last_producer_epoch = EPOCH_LAST;
}

static int16_t end_of_version_2(const struct transaction_view *present, struct transaction_producer producer,
                                bool commit, struct transaction_step *step)
{
    int16_t error;

    if (!present->busy && is_sent_again(&present->value, producer)) {
        /* A retry repeats its outcome, so it is the coordinator that has aborted this transaction. */
        if (commit && present->value.transaction_status == TRANSACTION_COMPLETE_ABORT) {
            return ERROR_PRODUCER_FENCED;
        }
        error = end_again(present->value.transaction_status, commit);
        if (error == ERROR_NONE && present->value.producer_epoch > EPOCH_LAST) {
            end_with_fresh_id(present, step);
        }
        return error;
    }
    error = check_producer(present, producer);
    if (error != ERROR_NONE) {
        return error;
    }
    if (present->value.transaction_status != TRANSACTION_ONGOING && commit) {
        return ERROR_INVALID_TXN_STATE;
    }
    return end_with_next_epoch(present, commit, step);
}

int16_t transaction_end(const struct transaction_view *present, struct transaction_producer producer, bool commit,
                        int16_t version, struct transaction_step *step)
{
    int16_t error;

    if (version >= 2 && present != NULL) {
        return end_of_version_2(present, producer, commit, step);
    }
    error = check_producer(present, producer);
    if (error != ERROR_NONE) {
        return error;
    }
    if (present->value.transaction_status != TRANSACTION_ONGOING) {
        return end_again(present->value.transaction_status, commit);
    }
    /* The epoch stays, however the partitions were added: their leaders would refuse it in a version 2 marker. */
    step_prepare(present, commit, step)->client_transaction_version = 1;
    return ERROR_NONE;
}

void transaction_complete(const struct transaction_view *present, struct transaction_step *step)
{
    struct transaction_log_value *next = step_write(step, present);

    next->transaction_status = present->value.transaction_status == TRANSACTION_PREPARE_COMMIT
                                   ? TRANSACTION_COMPLETE_COMMIT
                                   : TRANSACTION_COMPLETE_ABORT;
    next->transaction_partitions = NULL;
    next->transaction_partitions_count = 0;
    if (next->next_producer_id != ID_NONE) {
        next->previous_producer_id = next->producer_id;
        next->producer_id = next->next_producer_id;
        next->producer_epoch = 0;
        next->next_producer_id = ID_NONE;
    }
}
