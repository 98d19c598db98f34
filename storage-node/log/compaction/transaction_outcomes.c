/* A sorted list of aborted transactions, and a set of producers. */
#include "storage-node/log/compaction/transaction_outcomes.h"

#include "common/base/memory.h"

#include <stdlib.h>

void transaction_outcomes_init(struct transaction_outcomes *outcomes)
{
    *outcomes = (struct transaction_outcomes){.known_end = INT64_MAX};
    map_init(&outcomes->left);
}

void transaction_outcomes_deinit(struct transaction_outcomes *outcomes)
{
    size_t at = 0;
    void *producer;

    while ((producer = map_next(&outcomes->left, &at)) != NULL) {
        memory_free(producer);
    }
    map_deinit(&outcomes->left);
    memory_free(outcomes->aborted);
}

bool transaction_outcomes_add(struct transaction_outcomes *outcomes, const struct txn_index_entry *entries,
                              size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (outcomes->count == TRANSACTION_OUTCOMES_MAX && outcomes->known_end == INT64_MAX) {
            outcomes->known_end = outcomes->aborted[outcomes->count - 1].last_offset + 1;
        }
        if (entries[i].first_offset >= outcomes->known_end) {
            if (entries[i].last_stable_offset >= outcomes->known_end) {
                return false; /* every transaction that began below known_end has ended */
            }
            continue;
        }
        MEMORY_GROW(outcomes->aborted, outcomes->capacity, outcomes->count + 1);
        outcomes->aborted[outcomes->count++] = (struct aborted_records){.producer_id = entries[i].producer_id,
                                                                        .first_offset = entries[i].first_offset,
                                                                        .last_offset = entries[i].last_offset};
    }
    return true;
}

static int aborted_compare(const void *left, const void *right)
{
    const struct aborted_records *a = left;
    const struct aborted_records *b = right;

    if (a->producer_id != b->producer_id) {
        return a->producer_id < b->producer_id ? -1 : 1;
    }
    return a->first_offset < b->first_offset ? -1 : a->first_offset > b->first_offset;
}

void transaction_outcomes_sort(struct transaction_outcomes *outcomes)
{
    if (outcomes->count > 0) {
        qsort(outcomes->aborted, outcomes->count, sizeof(*outcomes->aborted), aborted_compare);
    }
}

/* The producer's last aborted transaction that begins at or before `offset`; NULL if there is none. */
static struct aborted_records *aborted_before(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                              int64_t offset)
{
    const struct aborted_records wanted = {.producer_id = producer_id, .first_offset = offset};
    size_t low = 0;
    size_t high = outcomes->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (aborted_compare(&outcomes->aborted[middle], &wanted) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low > 0 && outcomes->aborted[low - 1].producer_id == producer_id ? &outcomes->aborted[low - 1] : NULL;
}

enum transaction_outcome transaction_outcomes_find(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                                   int64_t offset)
{
    const struct aborted_records *aborted = aborted_before(outcomes, producer_id, offset);

    if (offset >= outcomes->known_end) {
        return TRANSACTION_UNKNOWN;
    }
    return aborted != NULL && aborted->last_offset > offset ? TRANSACTION_ABORTED : TRANSACTION_COMMITTED;
}

bool transaction_outcomes_forget(struct transaction_outcomes *outcomes, int64_t producer_id, int64_t marker_offset)
{
    struct aborted_records *aborted = aborted_before(outcomes, producer_id, marker_offset);

    if (aborted != NULL && aborted->last_offset == marker_offset) {
        aborted->first_offset = marker_offset;
        return true;
    }
    return marker_offset >= outcomes->known_end;
}

bool transaction_outcomes_forgotten(const struct transaction_outcomes *outcomes, int64_t producer_id,
                                    int64_t marker_offset)
{
    const struct aborted_records *aborted = aborted_before(outcomes, producer_id, marker_offset);

    return aborted != NULL && aborted->first_offset == marker_offset;
}

static bool is_producer(const void *value, const void *key)
{
    return *(const int64_t *)value == *(const int64_t *)key;
}

void transaction_outcomes_pass_records(struct transaction_outcomes *outcomes, int64_t producer_id)
{
    const uint64_t hash = hash_u64((uint64_t)producer_id);

    if (map_find(&outcomes->left, hash, is_producer, &producer_id) == NULL) {
        int64_t *producer = memory_alloc(sizeof(*producer));

        *producer = producer_id;
        map_insert(&outcomes->left, hash, producer);
    }
}

bool transaction_outcomes_pass_marker(struct transaction_outcomes *outcomes, int64_t producer_id)
{
    const uint64_t hash = hash_u64((uint64_t)producer_id);
    int64_t *producer = map_find(&outcomes->left, hash, is_producer, &producer_id);

    if (producer == NULL) {
        return false;
    }
    (void)map_remove(&outcomes->left, hash, producer);
    memory_free(producer);
    return true;
}
