/* What transactions were promised, whoever made them. A transfer is one transaction: a few batches with its number in
 * some partitions of a topic that is theirs alone, and perhaps an offset of a group.
 *
 *     T1  one that was committed is seen in all its partitions, each batch once and in order
 *     T2  one that was aborted is seen in none
 *     T3  one whose end nobody knows is seen in all or in none
 *     T4  what a reader of committed data was shown stays
 *     T5  whoever was fenced commits nothing any more
 *     T6  a batch is not out of order when all earlier batches of its producer were acknowledged
 *     T7  compaction keeps the last committed record of each key
 *     T8  exactly once: the transfers that took effect have read their input without a gap or an overlap, and the
 *         group's offset is the end of the last one
 *     T9  an offset counts if and only if its transaction commits, and then stays until it is deleted or expires
 *     T10 a producer that has its transactional id to itself is not fenced early in a transaction
 *     T11 a stable offset is not older than the last acknowledged commit, whichever node returns it
 *
 * Where disks rot none of this holds: Kafka's index of aborted transactions has no checksum. */
#ifndef SIM_TRANSFERS_H
#define SIM_TRANSFERS_H

#include "tests/sim/checkers/ledger.h"

#define TRANSFERS_TOPIC "transfers"
/* Joins some transactions and is deleted before they end. The ledger ignores names of this length. */
#define TRANSFERS_SCRAP_TOPIC "deleted-while-it-is-in-a-transaction"
#define TRANSFERS_PARTITIONS 3
#define TRANSFERS_BATCHES_MAX 3 /* of a transfer in one partition */
#define TRANSFERS_IDS 2
#define TRANSFERS_SHARED_KEYS 4
#define TRANSFERS_VALUE_SIZE 9 /* the transfer's number, then that of the batch */
#define TRANSFERS_GROUP_SIZE 32
/* What a bookmark's group commits: before the transaction, for partition 0 with a short retention; in it, for all. */
#define BOOKMARK_BEFORE 1
#define BOOKMARK_INSIDE 2

#define transfers_fail(transfers, ...)                         \
    do {                                                       \
        if (!(transfers)->ledger->rot) {                       \
            sim_fail((transfers)->ledger->world, __VA_ARGS__); \
        }                                                      \
    } while (0)

/* What the transactions of one run are like. */
struct transfers_style {
    int32_t timeout_ms;
    uint8_t batches_most; /* in one partition, all in flight at once */
    bool compacted;       /* each batch also has a record with one of the shared keys */
    bool recompressed;    /* the topic has a codec of its own, so workers validate its batches */
    bool offsets;         /* transfers have an input or a bookmark */
    bool impatient;       /* producers sometimes abort while batches are in flight */
    bool slow;            /* producers sometimes let a transaction time out */
    bool alternating;     /* long transfers in all partitions, committed and aborted in turn */
    bool scrap;           /* TRANSFERS_SCRAP_TOPIC is used */
    bool ids_expire;      /* within the run */
    bool offsets_expire;  /* the coordinators look for expired offsets within the run */
};

enum transfer_end { TRANSFER_OPEN, TRANSFER_COMMITTED, TRANSFER_ABORTED };

enum transfer_kind {
    TRANSFER_PLAIN,
    TRANSFER_FLEETING, /* has only shared keys, so compaction may remove all of it: T7 stands for T1, T3 and T4 */
    TRANSFER_INPUT,    /* reads a partition of the topic, and commits the offset in the group of its transactional id */
    TRANSFER_BOOKMARK, /* commits an offset in a group of its own, whose older offset expires or is deleted meanwhile */
};

struct transfer {
    uint8_t partitions; /* a bit for each */
    uint8_t batches;    /* in each of them */
    uint8_t id;         /* of the transactional id */
    uint8_t kind;
    uint8_t end;        /* as was answered; OPEN: nobody knows */
    uint16_t seen;      /* by anybody; bit batch * TRANSFERS_PARTITIONS + partition */
    uint16_t read;      /* in the last reading of all */
    int64_t written[TRANSFERS_PARTITIONS]; /* base offset of the last acknowledged batch */
    /* TRANSFER_INPUT: the offsets [from, to) of partition `input`. */
    int32_t input;
    int64_t from;
    int64_t to;
    /* TRANSFER_BOOKMARK. */
    bool erased;   /* the deletion of the offset was asked for while the transaction was open */
    bool doubtful; /* a commit or deletion outside the transaction failed, and may still take effect */
    bool shown;    /* OffsetFetch has returned BOOKMARK_INSIDE */
};

/* What is counted for the tally. */
enum transfers_event {
    TRANSFERS_COMMITTED,
    TRANSFERS_ABORTED,
    TRANSFERS_FENCED,
    TRANSFERS_INPUT_COMMITTED,
    TRANSFERS_UNSTABLE,
    TRANSFERS_OUTLIVED,
    TRANSFERS_ERASED,
    TRANSFERS_ABORTED_IN_FLIGHT,
    TRANSFERS_SCRAPPED,
    TRANSFERS_ABANDONED,
    TRANSFERS_LAST_EPOCH_TIMEOUT,
    TRANSFERS_ID_EXHAUSTED,
    TRANSFERS_COMPACTED,
    TRANSFERS_DESCRIBED_ONGOING,
    TRANSFERS_EXPIRED,
    TRANSFERS_EVENTS
};

struct transfers {
    const struct ledger *ledger;
    struct transfers_style style;
    struct ledger_topic *topic; /* not one of the ledger's */
    struct transfer *rows;      /* by number */
    uint64_t count;
    uint64_t capacity;
    /* The newest result of InitProducerId, by transactional id: responses may come in another order. */
    struct transfers_owner {
        int64_t producer_id; /* -1: none yet */
        int16_t epoch;
        uint64_t asked_ns; /* when the request was sent */
    } owners[TRANSFERS_IDS];
    /* In the last reading: the offset after the last record of each shared key, or 0. */
    int64_t shared_ends[TRANSFERS_PARTITIONS][TRANSFERS_SHARED_KEYS];
    uint64_t events[TRANSFERS_EVENTS];
    bool resting; /* no new ones */
    /* By transactional id: InitProducerId requests without a response. One may arrive at any time, and fences. */
    unsigned unanswered_begins[TRANSFERS_IDS];
    bool shared_id; /* the producers fence each other */
    /* A number that changes when a transaction coordinator moves; takes `ended_context`. -1: a producer may be fenced
     * at any time, because a deposed coordinator is still running or a wall clock has jumped. */
    int64_t (*era)(void *context);
    /* The host of a node that still takes itself for the coordinator of `key` although it has been replaced, or NULL.
     * `key_type` is that of FindCoordinator. Takes `ended_context`. */
    const char *(*deposed)(void *context, int8_t key_type, struct string key);
    /* Called when an end was answered, with the partition's leader, as far as is known: he has the marker, or gets it
     * now. May be NULL. */
    void (*ended)(void *context, int32_t leader);
    void *ended_context;
};

/* `ledger` learns from metadata who leads the topic's partitions. */
void transfers_init(struct transfers *transfers, struct ledger *ledger, const struct transfers_style *style);
void transfers_deinit(struct transfers *transfers);
void transfers_count(struct transfers *transfers, enum transfers_event event);
const char *transfers_event_name(enum transfers_event event);

/* For an ending: the producers of part `transactions` work again. NULL if the seed lacks the part, or if their ids
 * expire within a second by now. */
struct scene;
struct transfers *transfers_resume(const struct scene *scene);

struct string transfers_transactional_id(unsigned id);
/* The group of that transfer's offset, written to `name`, which has TRANSFERS_GROUP_SIZE bytes. */
struct string transfers_group(const struct transfers *transfers, uint64_t number, char *name);
static inline uint8_t transfers_shared_key(uint64_t number)
{
    return (uint8_t)(number % TRANSFERS_SHARED_KEYS);
}

/* A new one, a copy of `transfer`; its number. Rows may move. */
uint64_t transfers_begin(struct transfers *transfers, const struct transfer *transfer);
/* It was answered that it has ended so. */
void transfers_end(struct transfers *transfers, uint64_t number, enum transfer_end end);
/* A reader of committed data was shown that record; in the last reading of all if `last`. */
void transfers_see(struct transfers *transfers, struct bytes key, struct bytes value, int32_t partition, int64_t offset,
                   bool last);
/* When everything was read. */
void transfers_audit(struct transfers *transfers);
/* After transfers_audit: the group of that transfer has this stable offset for the transfer's partition; -1: none. */
void transfers_audit_offset(struct transfers *transfers, uint64_t number, int64_t offset);

#endif
