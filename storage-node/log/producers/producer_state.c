/* The rules, of KIP-98 and KIP-360:
 *
 *   - an unknown producer may begin with any sequence: it was forgotten, or its records or its topic were deleted
 *   - a known producer with a larger epoch begins at sequence 0
 *   - within an epoch sequences follow each other, 2^31 - 1 is followed by 0
 *   - a batch equal in epoch and sequences to one of the last five is the same batch sent again
 *   - a smaller epoch is a zombie's
 *
 * One rule is ours: a new producer is refused when no more can be remembered, because a retry of its batch would be
 * stored twice. */
#include "storage-node/log/producers/producer_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

/* How a producer was before the turn touched it first. */
struct producer_undo {
    struct producer before;
    bool known;
};

void producer_state_init(struct producer_state *state)
{
    *state = (struct producer_state){.turn = 1};
    map_init(&state->producers);
}

static void room_set_count(struct producer_room *room, size_t count)
{
    room->count = count;
    room->max = loop_loan_update(&room->loan, count, room->max);
}

static void producer_leave_reserve(struct producer_state *state, struct producer *producer)
{
    if (producer->reserve_user != 0) {
        fair_limit_remove(&state->room->reserve, producer->reserve_user, 1, NULL);
        producer->reserve_user = 0;
        state->reserved--;
    }
}

void producer_state_clear(struct producer_state *state)
{
    struct producer *producer;
    size_t at = 0;

    while ((producer = map_next(&state->producers, &at)) != NULL) {
        producer_leave_reserve(state, producer);
        memory_free(producer);
    }
    if (state->room != NULL) {
        room_set_count(state->room, state->room->count - state->producers.count);
    }
    map_deinit(&state->producers);
    state->first_open = NULL;
    state->last_open = NULL;
    state->undo_count = 0;
    state->expiry_at = 0;
}

void producer_state_use_room(struct producer_state *state, struct producer_room *room)
{
    for (size_t at = 0; state->reserved > 0;) {
        producer_leave_reserve(state, map_next(&state->producers, &at));
    }
    if (state->room != NULL) {
        room_set_count(state->room, state->room->count - state->producers.count);
    }
    state->room = room;
    if (room != NULL) {
        room_set_count(room, room->count + state->producers.count);
    }
}

void producer_state_deinit(struct producer_state *state)
{
    producer_state_clear(state);
    memory_free(state->undo);
    state->undo = NULL;
}

/* Ids are whatever a client writes into its batches. */
static uint64_t producer_hash(int64_t id)
{
    return hash_keyed(&id, sizeof(id));
}

static bool producer_has_id(const void *value, const void *key)
{
    return ((const struct producer *)value)->id == *(const int64_t *)key;
}

static struct producer *producer_find(const struct producer_state *state, int64_t id)
{
    return map_find(&state->producers, producer_hash(id), producer_has_id, &id);
}

static bool room_admits(struct producer_room *room)
{
    if (room != NULL) {
        room_set_count(room, room->count); /* other loops may have returned their loans */
    }
    return room == NULL || room->count < room->max ||
           (room->sender.data != NULL &&
            fair_limit_reserve_admits(&room->reserve, fair_user_id(room->sender), room->reserve_size));
}

static void producer_enter_room(struct producer_state *state, struct producer *producer)
{
    struct producer_room *room = state->room;

    if (room->count >= room->max && room->sender.data != NULL) {
        producer->reserve_user = fair_user_id(room->sender);
        fair_limit_add(&room->reserve, producer->reserve_user, 1, NULL);
        state->reserved++;
    }
    room_set_count(room, room->count + 1);
}

static struct producer *producer_add(struct producer_state *state, int64_t id)
{
    struct producer *producer = memory_alloc_zero(1, sizeof(*producer));

    producer->id = id;
    producer->epoch = PRODUCER_EPOCH_NONE;
    producer->txn_first_offset = OFFSET_NONE;
    producer->last_marker = OFFSET_NONE;
    producer->decision_offset = OFFSET_NONE;
    producer->last_timestamp = TIMESTAMP_NONE;
    producer->coordinator_epoch = -1;
    map_insert(&state->producers, producer_hash(id), producer);
    if (state->room != NULL) {
        producer_enter_room(state, producer);
    }
    return producer;
}

/* Its transaction begins at `offset`: behind those that are open, unless a snapshot or an undone turn tells of it. */
static void producer_open(struct producer_state *state, struct producer *producer, int64_t offset)
{
    struct producer *before = state->last_open;

    while (before != NULL && before->txn_first_offset > offset) {
        before = before->opened_before;
    }
    producer->txn_first_offset = offset;
    producer->opened_before = before;
    producer->opened_after = before != NULL ? before->opened_after : state->first_open;
    *(before != NULL ? &before->opened_after : &state->first_open) = producer;
    *(producer->opened_after != NULL ? &producer->opened_after->opened_before : &state->last_open) = producer;
}

/* It has no open transaction any more, if it had one. */
static void producer_end(struct producer_state *state, struct producer *producer)
{
    if (producer->txn_first_offset == OFFSET_NONE) {
        return;
    }
    *(producer->opened_before != NULL ? &producer->opened_before->opened_after : &state->first_open) =
        producer->opened_after;
    *(producer->opened_after != NULL ? &producer->opened_after->opened_before : &state->last_open) =
        producer->opened_before;
    producer->txn_first_offset = OFFSET_NONE;
}

static void producer_remove(struct producer_state *state, struct producer *producer)
{
    const bool found = map_remove(&state->producers, producer_hash(producer->id), producer);

    ASSERT(found);
    producer_leave_reserve(state, producer);
    if (state->room != NULL) {
        room_set_count(state->room, state->room->count - 1);
    }
    memory_free(producer);
}

static int32_t producer_next_sequence(const struct producer *producer)
{
    return producer->batch_count > 0 ? sequence_add(producer->batches[producer->batch_count - 1].last_sequence, 1) : 0;
}

int32_t producer_state_next_sequence(const struct producer_state *state, const struct batch_header *header)
{
    const struct producer *producer = producer_find(state, header->producer_id);

    if (producer == NULL || producer->epoch == PRODUCER_EPOCH_NONE) {
        return SEQUENCE_NONE;
    }
    if (header->producer_epoch != producer->epoch) {
        return header->producer_epoch > producer->epoch ? 0 : header->base_sequence;
    }
    return producer_next_sequence(producer);
}

enum append_verdict producer_state_check(const struct producer_state *state, const struct batch_header *header,
                                         struct producer_batch *duplicate)
{
    const struct producer *producer = producer_find(state, header->producer_id);

    if (producer == NULL) {
        return header->control || room_admits(state->room) ? APPEND_OK : APPEND_FAILED;
    }
    if (producer->epoch == PRODUCER_EPOCH_NONE) {
        return APPEND_OK;
    }
    if (header->producer_epoch < producer->epoch) {
        return APPEND_STALE_EPOCH;
    }
    if (header->control) {
        return APPEND_OK;
    }
    if (header->producer_epoch > producer->epoch) {
        if (producer->txn_first_offset != OFFSET_NONE && !header->transactional) {
            return APPEND_IN_TRANSACTION; /* the new epoch would fence the marker of the open transaction */
        }
        return header->base_sequence == 0 ? APPEND_OK : APPEND_OUT_OF_ORDER;
    }
    for (uint8_t i = 0; i < producer->batch_count; i++) {
        const struct producer_batch *batch = &producer->batches[i];

        if (batch->last_sequence == batch_last_sequence(header) && batch->offset_delta == header->last_offset_delta) {
            *duplicate = *batch;
            return APPEND_DUPLICATE;
        }
    }
    if (header->base_sequence != producer_next_sequence(producer)) {
        return APPEND_OUT_OF_ORDER;
    }
    return producer->txn_first_offset != OFFSET_NONE && !header->transactional ? APPEND_IN_TRANSACTION : APPEND_OK;
}

enum append_verdict producer_state_check_epoch(const struct producer_state *state, const struct batch_header *header)
{
    const struct producer *producer = producer_find(state, header->producer_id);

    return producer != NULL && header->producer_epoch < producer->epoch ? APPEND_STALE_EPOCH : APPEND_OK;
}

/* The producer, made if unknown; how it was before goes aside if this is the turn's first change. */
static struct producer *producer_touch(struct producer_state *state, int64_t id)
{
    struct producer *producer = producer_find(state, id);

    if (producer != NULL && producer->touched_turn == state->turn) {
        return producer;
    }
    MEMORY_GROW(state->undo, state->undo_capacity, state->undo_count + 1);
    if (producer != NULL) {
        state->undo[state->undo_count++] = (struct producer_undo){.before = *producer, .known = true};
    } else {
        state->undo[state->undo_count++] = (struct producer_undo){.before = {.id = id}, .known = false};
        producer = producer_add(state, id);
    }
    producer->touched_turn = state->turn;
    return producer;
}

/* A new epoch forgets the window: sequences start again. */
static void producer_set_epoch(struct producer *producer, int16_t epoch)
{
    if (producer->epoch != epoch) {
        producer->epoch = epoch;
        producer->batch_count = 0;
    }
}

static void producer_push(struct producer *producer, struct producer_batch batch)
{
    if (producer->batch_count == PRODUCER_WINDOW) {
        memmove(&producer->batches[0], &producer->batches[1], (PRODUCER_WINDOW - 1) * sizeof(batch));
        producer->batch_count--;
    }
    producer->batches[producer->batch_count++] = batch;
}

void producer_state_note(struct producer_state *state, const struct batch_header *header, int64_t base_offset,
                         int64_t clock_ms)
{
    struct producer *producer = producer_touch(state, header->producer_id);

    ASSERT(!header->control);
    producer_set_epoch(producer, header->producer_epoch);
    producer_push(producer, (struct producer_batch){.last_offset = base_offset + header->last_offset_delta,
                                                    .timestamp = header->max_timestamp,
                                                    .last_sequence = batch_last_sequence(header),
                                                    .offset_delta = header->last_offset_delta});
    producer->last_timestamp = header->max_timestamp;
    producer->seen_ms = clock_ms;
    if (header->transactional && producer->txn_first_offset == OFFSET_NONE) {
        producer_open(state, producer, base_offset);
    }
}

bool producer_state_note_marker(struct producer_state *state, const struct batch_header *header, int64_t offset,
                                enum marker_kind kind, int32_t coordinator_epoch, int64_t clock_ms,
                                struct completed_transaction *completed)
{
    struct producer *producer = producer_touch(state, header->producer_id);
    const bool open = producer->txn_first_offset != OFFSET_NONE;

    if (open) {
        *completed = (struct completed_transaction){.producer_id = producer->id,
                                                    .first_offset = producer->txn_first_offset,
                                                    .marker_offset = offset,
                                                    .aborted = kind == MARKER_ABORT};
    }
    producer_set_epoch(producer, header->producer_epoch);
    producer_end(state, producer);
    if (producer->coordinator_epoch != coordinator_epoch) {
        producer->decision_offset = OFFSET_NONE; /* an unclean election may have reused the offsets */
    }
    producer->coordinator_epoch = coordinator_epoch;
    producer->last_marker = offset;
    producer->last_timestamp = header->max_timestamp;
    producer->seen_ms = clock_ms;
    return open;
}

enum marker_verdict producer_state_check_marker(const struct producer_state *state,
                                                const struct transaction_marker *marker, struct marker_origin origin)
{
    const struct producer *producer = producer_find(state, marker->producer_id);

    if (producer == NULL) {
        return origin.from_client ? MARKER_DUPLICATE : MARKER_ACCEPTED; /* a client has nothing to abort here */
    }
    /* Greater epochs would fence the real coordinator, whose markers could then never end a transaction here. Kafka's
     * tools send coordinator epoch 0 if the partition has seen none. */
    if (origin.from_client && marker->coordinator_epoch > 0 &&
        marker->coordinator_epoch > producer->coordinator_epoch) {
        return MARKER_STALE_COORDINATOR;
    }
    if (origin.from_client && marker->producer_epoch > producer->epoch) {
        return MARKER_STALE_EPOCH;
    }
    if (marker->coordinator_epoch < producer->coordinator_epoch) {
        return MARKER_STALE_COORDINATOR;
    }
    if (marker->coordinator_epoch == producer->coordinator_epoch && origin.decision_offset >= 0 &&
        origin.decision_offset <= producer->decision_offset) {
        return MARKER_DUPLICATE;
    }
    if (marker->producer_epoch < producer->epoch) {
        return MARKER_STALE_EPOCH;
    }
    /* KIP-1228: a version 2 marker carries the epoch of the producer's next transaction, so a transaction that is open
     * in this epoch is that next one. With none open the marker is a retry, and is appended again because the first
     * copy may not be committed. Nothing follows INT16_MAX: a transaction in that epoch is ended by the same one. */
    return origin.transaction_version >= 2 && marker->producer_epoch == producer->epoch &&
                   producer->txn_first_offset != OFFSET_NONE && producer->epoch < INT16_MAX
               ? MARKER_STALE_EPOCH
               : MARKER_ACCEPTED;
}

void producer_state_marker_committed(struct producer_state *state, const struct transaction_marker *marker,
                                     struct marker_origin origin)
{
    struct producer *producer = producer_find(state, marker->producer_id);

    if (producer != NULL && producer->coordinator_epoch == marker->coordinator_epoch &&
        producer->decision_offset < origin.decision_offset) {
        producer->decision_offset = origin.decision_offset;
    }
}

int64_t producer_state_last_offset(const struct producer_state *state, int64_t producer_id)
{
    const struct producer *producer = producer_find(state, producer_id);

    return producer != NULL && producer->batch_count > 0 ? producer->batches[producer->batch_count - 1].last_offset
                                                         : OFFSET_NONE;
}

int64_t producer_state_last_marker(const struct producer_state *state, int64_t producer_id)
{
    const struct producer *producer = producer_find(state, producer_id);

    return producer != NULL ? producer->last_marker : OFFSET_NONE;
}

void producer_state_commit(struct producer_state *state)
{
    state->undo_count = 0;
    state->turn++;
}

void producer_state_rollback(struct producer_state *state)
{
    for (uint32_t i = 0; i < state->undo_count; i++) {
        const struct producer_undo *undo = &state->undo[i];
        struct producer *producer = producer_find(state, undo->before.id);

        ASSERT(producer != NULL);
        producer_end(state, producer);
        if (undo->known) {
            const uint64_t reserve_user = producer->reserve_user; /* the state may have left the room since */

            *producer = undo->before;
            producer->reserve_user = reserve_user;
            producer->txn_first_offset = OFFSET_NONE;
            if (undo->before.txn_first_offset != OFFSET_NONE) {
                producer_open(state, producer, undo->before.txn_first_offset);
            }
        } else {
            producer_remove(state, producer);
        }
    }
    producer_state_commit(state);
}

size_t producer_state_expire(struct producer_state *state, int64_t clock_ms, int64_t expiry_ms)
{
    struct producer *producer;
    size_t at = state->expiry_at; /* the table may have grown since: who is missed is met at the next sweep */
    size_t looked = 0;

    ASSERT(state->undo_count == 0);
    while (looked < PRODUCERS_PER_STEP && (producer = map_next(&state->producers, &at)) != NULL) {
        looked++;
        producer->seen_ms = producer->seen_ms == PRODUCER_UNSEEN ? clock_ms : producer->seen_ms;
        if (producer->txn_first_offset == OFFSET_NONE && clock_ms - producer->seen_ms >= expiry_ms) {
            producer_remove(state, producer);
            /* Removal moves entries back over the hole: look at this place again. One that wrapped around to the
             * table's end is met at the next sweep. */
            at--;
        }
    }
    if (looked == PRODUCERS_PER_STEP) {
        state->expiry_at = (uint32_t)at;
        return looked;
    }
    state->expiry_at = 0;
    if (state->producers.count == 0) {
        map_deinit(&state->producers);
        memory_free(state->undo);
        state->undo = NULL;
        state->undo_capacity = 0;
    }
    map_fit(&state->producers);
    return looked;
}

static bool producer_has_had_transaction(const struct producer *producer)
{
    return producer->txn_first_offset != OFFSET_NONE || producer->coordinator_epoch >= 0;
}

/* Returns whether anything is left of the producer. The markers that abort copied transactions have no coordinator
 * epoch, so they count as copied although they lie above `copied_end`. */
static bool producer_forget_copied(struct producer *producer, int64_t copied_end)
{
    uint8_t copied = 0;

    while (copied < producer->batch_count && producer->batches[copied].last_offset < copied_end) {
        copied++;
    }
    producer->batch_count = (uint8_t)(producer->batch_count - copied);
    memmove(producer->batches, producer->batches + copied, producer->batch_count * sizeof(producer->batches[0]));
    if (producer->last_marker < copied_end) {
        producer->coordinator_epoch = -1;
    }
    return producer->batch_count > 0 || producer_has_had_transaction(producer);
}

void producer_state_forget_idempotent(struct producer_state *state, int64_t offset)
{
    struct producer *producer;
    size_t at = 0;

    while ((producer = map_next(&state->producers, &at)) != NULL) {
        if (!producer_has_had_transaction(producer) && producer->touched_turn != state->turn &&
            producer_state_last_offset(state, producer->id) < offset) {
            producer_remove(state, producer);
            at--; /* removal moves later entries back over the hole */
        }
    }
}

void producer_state_end_transactions_before(struct producer_state *state, int64_t offset)
{
    for (struct producer *producer = state->first_open, *next; producer != NULL; producer = next) {
        next = producer->opened_after;
        if (producer->txn_first_offset < offset && producer_state_last_offset(state, producer->id) < offset) {
            producer_end(state, producer);
        }
    }
}

void producer_state_forget_copied(struct producer_state *state, int64_t copied_end, int64_t ids_end)
{
    struct producer *producer;
    size_t at = 0;

    ASSERT(state->undo_count == 0);
    while ((producer = map_next(&state->producers, &at)) != NULL) {
        if (producer->id < ids_end && !producer_forget_copied(producer, copied_end)) {
            producer_remove(state, producer);
            at--; /* removal moves later entries back over the hole */
        }
    }
}

bool producer_state_in_transaction(const struct producer_state *state, int64_t producer_id, int16_t producer_epoch)
{
    const struct producer *producer = producer_find(state, producer_id);

    return producer != NULL && producer->txn_first_offset != OFFSET_NONE && producer->epoch == producer_epoch;
}

bool producer_state_superseded_transaction(const struct producer_state *state, int64_t producer_id, int32_t epoch,
                                           struct transaction_marker *marker)
{
    const struct producer *producer = state->first_open != NULL ? producer_find(state, producer_id) : NULL;

    if (producer == NULL || producer->txn_first_offset == OFFSET_NONE || producer->epoch == PRODUCER_EPOCH_NONE ||
        producer->epoch >= epoch) {
        return false;
    }
    *marker = (struct transaction_marker){.producer_id = producer->id,
                                          .producer_epoch = producer->epoch,
                                          .coordinator_epoch = producer->coordinator_epoch};
    return true;
}

int64_t producer_state_first_open(const struct producer_state *state)
{
    return state->first_open != NULL ? state->first_open->txn_first_offset : OFFSET_NONE;
}

void producer_state_restore(struct producer_state *state, const struct producer *restored)
{
    struct producer *producer = producer_find(state, restored->id);

    if (producer == NULL) {
        producer = producer_add(state, restored->id);
    }
    producer_end(state, producer);
    producer_set_epoch(producer, restored->epoch);
    if (restored->batch_count > 0) {
        producer_push(producer, restored->batches[0]);
    }
    producer->last_timestamp = restored->last_timestamp;
    producer->seen_ms = restored->seen_ms;
    producer->coordinator_epoch = restored->coordinator_epoch;
    producer->last_marker = restored->last_marker;
    if (restored->txn_first_offset != OFFSET_NONE) {
        producer_open(state, producer, restored->txn_first_offset);
    }
}

static void producer_prepend(struct producer *producer, const struct producer_batch *batch)
{
    const struct producer_batch *oldest = &producer->batches[0];

    if (producer->batch_count == 0 ||
        (producer->batch_count < PRODUCER_WINDOW && batch->last_offset < oldest->last_offset &&
         batch->last_sequence == sequence_add(oldest->last_sequence, -oldest->offset_delta - 1))) {
        memmove(producer->batches + 1, producer->batches, producer->batch_count * sizeof(*batch));
        producer->batches[0] = *batch;
        producer->batch_count++;
    }
}

void producer_state_prepend(struct producer_state *state, const struct producer_state *earlier, int64_t offset)
{
    const struct producer *source;

    for (size_t at = 0; (source = map_next(&earlier->producers, &at)) != NULL;) {
        if (source->batch_count == 0 || source->batches[0].last_offset >= offset) {
            continue;
        }
        if (producer_find(state, source->id) == NULL) {
            struct producer bare = *source;

            bare.batch_count = 0;
            bare.txn_first_offset = OFFSET_NONE;
            bare.last_marker = OFFSET_NONE - offset; /* as from a snapshot at `offset` */
            producer_state_restore(state, &bare);
        }
        struct producer *producer = producer_find(state, source->id);

        for (int i = source->batch_count - 1; i >= 0 && producer->epoch == source->epoch; i--) {
            if (source->batches[i].last_offset < offset) {
                producer_prepend(producer, &source->batches[i]);
            }
        }
    }
}
