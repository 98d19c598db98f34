/* What the log remembers of each producer (KIP-98): its epoch, the last five batches, an open transaction. Rebuilt from
 * .snapshot files and batch headers, so it is a pure function of the log.
 *
 * A turn may be undone: changes since producer_state_commit are kept aside until the turn's write has succeeded. */
#ifndef LOG_PRODUCER_STATE_H
#define LOG_PRODUCER_STATE_H

#include "common/base/fair_limit.h"
#include "common/base/loop_budget.h"
#include "common/base/map.h"
#include "common/batch/control_record.h"
#include "common/batch/record_batch.h"
#include "storage-node/log/producers/producer_view.h"

/* Batches that an idempotent producer may have in flight, and so may send again: Kafka's clients keep at most five. */
#define PRODUCER_WINDOW 5
#define PRODUCER_EPOCH_NONE (-1)
#define SEQUENCE_NONE (-1)
#define OFFSET_NONE INT64_C(-1)
/* Of a producer that appended nothing since the log was opened: expiry counts from its first look at him. */
#define PRODUCER_UNSEEN INT64_MAX

/* Whether `sequence` comes before `other`. Sequences wrap, so the shorter distance decides. */
static inline bool sequence_precedes(int32_t sequence, int32_t other)
{
    return sequence != other && (((uint32_t)other - (uint32_t)sequence) & INT32_MAX) <= INT32_MAX / 2;
}

struct producer_batch {
    int64_t last_offset;
    int64_t timestamp; /* the batch's largest */
    int32_t last_sequence;
    int32_t offset_delta; /* records - 1: last - first, of offsets as of sequences */
};

struct producer {
    int64_t id;
    int64_t last_timestamp;   /* of the last batch or marker, by the records' clock */
    int64_t seen_ms;          /* monotonic clock of the last append here: what expiry goes by. Or PRODUCER_UNSEEN */
    int64_t txn_first_offset; /* OFFSET_NONE: no open transaction */
    int64_t last_marker;      /* see partition_log_last_marker */
    int64_t decision_offset;  /* greatest of a committed marker of `coordinator_epoch`, or OFFSET_NONE; not stored */
    struct producer *opened_before; /* those of the state whose transactions are open, by first offset */
    struct producer *opened_after;
    uint64_t touched_turn;    /* the last turn that changed it, for undo */
    uint64_t reserve_user;    /* whose part of the room's reserve it takes; 0: none. Not stored */
    int32_t coordinator_epoch;
    int16_t epoch;
    uint8_t batch_count; /* used entries of `batches` */
    struct producer_batch batches[PRODUCER_WINDOW]; /* oldest first */
};

/* The end of a transaction, as a marker in the log tells it. */
struct completed_transaction {
    int64_t producer_id;
    int64_t first_offset;
    int64_t marker_offset;
    int64_t last_stable_offset; /* with the marker in place */
    bool aborted;
};

/* How many producers the logs of a loop may remember together: their ids are whatever clients make up. A
 * producer cannot be forgotten early, so users get their fair parts from a reserve beyond `max`. */
struct producer_room {
    size_t count;
    size_t max;
    struct loop_loan loan; /* adjusts `max` */
    size_t reserve_size;
    struct fair_limit reserve; /* the producers that were admitted while `count` was at `max` or above */
    struct string sender;      /* the principal whose batch is being appended; null: the batch is not a client's */
};

struct producer_undo;

struct producer_state {
    struct map producers;  /* by id, of struct producer */
    uint64_t turn;         /* counts commits and rollbacks */
    struct producer *first_open; /* of those with an open transaction; NULL: there is none */
    struct producer *last_open;
    uint32_t undo_count;
    uint32_t undo_capacity;
    uint32_t expiry_at; /* the place in `producers` where producer_state_expire goes on; 0: it came to the end */
    uint32_t reserved;  /* producers with a `reserve_user` */
    struct producer_undo *undo;
    struct producer_room *room; /* shared with the other logs of the loop; NULL: nobody counts */
};

void producer_state_init(struct producer_state *state);
void producer_state_deinit(struct producer_state *state);
/* Forgets everyone. */
void producer_state_clear(struct producer_state *state);
/* From now on the state's producers count in `room`, and no more in the one before; NULL: in none. */
void producer_state_use_room(struct producer_state *state, struct producer_room *room);

/* Judges a batch whose header was validated and whose producer id is not PRODUCER_ID_NONE. With APPEND_DUPLICATE
 * *duplicate is what the window knows of it. APPEND_FAILED: the producer is new, and the room has no
 * space for its sender. */
MUST_USE enum append_verdict producer_state_check(const struct producer_state *state, const struct batch_header *header,
                                                  struct producer_batch *duplicate);
/* Judges its epoch only. */
MUST_USE enum append_verdict producer_state_check_epoch(const struct producer_state *state,
                                                        const struct batch_header *header);
/* See partition_log_next_sequence. */
int32_t producer_state_next_sequence(const struct producer_state *state, const struct batch_header *header);
/* Takes note of a batch at its final offset, whatever the check says: replicas follow their leader (KAFKA-6003). */
void producer_state_note(struct producer_state *state, const struct batch_header *header, int64_t base_offset,
                         int64_t clock_ms);

enum marker_kind { MARKER_ABORT = 0, MARKER_COMMIT = 1 };
/* Takes note of a transaction marker. True if it ended an open transaction, which `completed` then describes. */
bool producer_state_note_marker(struct producer_state *state, const struct batch_header *header, int64_t offset,
                                enum marker_kind kind, int32_t coordinator_epoch, int64_t clock_ms,
                                struct completed_transaction *completed);

/* See partition_log_check_marker, partition_log_marker_committed and partition_log_last_marker in log/markers.h. */
enum marker_verdict producer_state_check_marker(const struct producer_state *state,
                                                const struct transaction_marker *marker, struct marker_origin origin);
void producer_state_marker_committed(struct producer_state *state, const struct transaction_marker *marker,
                                     struct marker_origin origin);
int64_t producer_state_last_marker(const struct producer_state *state, int64_t producer_id);
int64_t producer_state_last_offset(const struct producer_state *state, int64_t producer_id);

/* Changes since the last commit stay, or are undone. */
void producer_state_commit(struct producer_state *state);
void producer_state_rollback(struct producer_state *state);

/* Forgets producers without a transaction that appended nothing for `expiry_ms`. Looks at PRODUCERS_PER_STEP of them at
 * most, the next call at those behind them, and returns at how many. */
size_t producer_state_expire(struct producer_state *state, int64_t clock_ms, int64_t expiry_ms);
/* Forgets every producer that has had no transaction here, and no batch from `offset` on, so that its next batch may
 * have any sequence. A producer with uncommitted changes stays. */
void producer_state_forget_idempotent(struct producer_state *state, int64_t offset);
/* Ends, without an outcome, each open transaction that has no batch at or after `offset`. */
void producer_state_end_transactions_before(struct producer_state *state, int64_t offset);
/* See partition_log_forget_copied in log/markers.h. */
void producer_state_forget_copied(struct producer_state *state, int64_t copied_end, int64_t ids_end);
/* Whether the producer has a transaction open in this epoch. */
bool producer_state_in_transaction(const struct producer_state *state, int64_t producer_id, int16_t producer_epoch);
/* See partition_log_superseded_transaction in log/markers.h. */
bool producer_state_superseded_transaction(const struct producer_state *state, int64_t producer_id, int32_t epoch,
                                           struct transaction_marker *marker);
/* The first offset of the oldest open transaction; OFFSET_NONE if there is none. */
int64_t producer_state_first_open(const struct producer_state *state);

/* Adds an entry from a snapshot; several of one producer come oldest first. */
void producer_state_restore(struct producer_state *state, const struct producer *producer);
/* Adds the batches of `earlier` that end below `offset`, if their producer is unknown or they directly precede its
 * window. Changes no known producer's epoch or transaction. */
void producer_state_prepend(struct producer_state *state, const struct producer_state *earlier, int64_t offset);

#endif
