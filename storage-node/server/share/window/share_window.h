/* The window of one share-partition (KIP-932): which records are unfinished, and who holds them. No I/O.
 *
 *     admit ----------------------------+          acquire
 *                                       v        ----------->
 *     revive, restore --> UNREAD --> [BLOCKED] --> READY          ACQUIRED --accept--> finished
 *                            inspect               ^               |    |
 *                                                  +- [DELAYED] <--+    +--reject, last attempt--> DYING --> finished
 *                                                       release, expired lock
 *
 * Only unfinished records cost memory, as runs of offsets with one state. Records from `end` on are untouched. One
 * below `end` that is in no run is finished, or pending: scheduled for later than `cursor`, and to be revived from the
 * log's due index.
 *
 * Every change takes effect at once and is never rolled back. The owner stores the changes (window_store.h), and shows
 * clients nothing that depends on a change before it is committed. Ranges of offsets are inclusive. */
#ifndef SHARE_WINDOW_H
#define SHARE_WINDOW_H

#include "common/base/heap.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/base/threshold.h"
#include "common/batch/delivery.h"
#include "common/config/cluster/share_config.h"
#include "storage-node/log/due/due_key.h"
#include "wire/share_parts.h"

/* With so many runs, or so many unfinished records, no new records are admitted; redeliveries go on. */
#define SHARE_RUNS_MAX THRESHOLD("share.runs", 10000, 20, 60)
#define SHARE_UNFINISHED_MAX 100000
/* A share-partition may have so many runs even if its loop's budget is spent, so that others cannot starve it. */
#define SHARE_RUNS_GRANTED 16
/* How long after its lock a member may still accept a record: twice the clients' default max.poll.interval.ms. */
#define SHARE_LATE_ACCEPT_MS THRESHOLD("share.late_accept_ms", 600000, 100, 3000)

enum share_run_state {
    SHARE_UNREAD,  /* the records must be inspected first */
    SHARE_BLOCKED, /* an earlier record with the same key is unfinished */
    SHARE_DELAYED,
    SHARE_READY,
    SHARE_SUSPECT, /* like READY, but one of the records may be what makes its consumers fail */
    SHARE_ACQUIRED,
    SHARE_DYING, /* Kafka's Archiving: the dead letters are not written yet */
    SHARE_RUN_STATES
};

/* Why records are given up. The values are stored. */
enum share_cause { SHARE_CAUSE_NONE, SHARE_CAUSE_REJECTED, SHARE_CAUSE_ATTEMPTS, SHARE_CAUSE_EXPIRED };

enum share_ack_type { SHARE_ACK_GAP, SHARE_ACK_ACCEPT, SHARE_ACK_RELEASE, SHARE_ACK_REJECT, SHARE_ACK_RENEW };

struct share_range {
    int64_t first;
    int64_t last;
    int16_t deliveries;
    int8_t cause; /* an enum share_cause */
};

struct share_run {
    struct share_range range;
    enum share_run_state state;
    struct heap_node node; /* in the queue of its state: by deadline if DELAYED or ACQUIRED, else by offset */
    struct list line;      /* a ring of the unfinished records with this key, in the order of delivery */
    uint64_t key;          /* a hash; 0: unordered. A run with a key has one record */
    uint64_t owner;        /* the session that has ACQUIRED it */
    int64_t retry_at_ms;   /* wall clock: the end of the back-off; 0: none */
    struct delivery_times times;
    /* A member has released these records while it accepted others, so they fail without harming the rest of a fetch.
     * Not stored, and unset when a delivery ends without an acknowledgement. */
    bool harmless;
    /* With pacing. */
    bool alone;     /* it was ACQUIRED as the only record of a fetch */
    bool accepted;  /* by an earlier owner, while it is ACQUIRED: stored as finished, and finished when the lock ends */
    uint8_t lapses; /* how often its lock has expired or lost its session, up to a small maximum. Not stored */
};

/* Sums over the share-partitions of one loop. */
struct share_tally {
    uint64_t partitions;
    uint64_t sessions;
    uint64_t runs;
    uint64_t records[SHARE_RUN_STATES]; /* unfinished, by state */
    uint64_t full_windows;              /* share-partitions that admit no records */
    /* Counters of records. */
    uint64_t delivered;
    uint64_t acknowledged[SHARE_ACK_RENEW + 1]; /* by type */
    uint64_t locks_expired;
    uint64_t expired;
    uint64_t dead_lettered;
    uint64_t discarded; /* given up without a dead letter */
    uint64_t deleted;   /* unfinished or untouched when the log start offset passed them */
};

struct share_time {
    uint64_t now_ns; /* monotonic */
    int64_t wall_ms;
    uint64_t random;
    int64_t lead_ms; /* by how much `wall_ms` is ahead of env_earliest_ms */
};

/* What inspection has found of consecutive records that are alike. */
struct share_records {
    int64_t first;
    int64_t last;
    uint64_t key; /* as in struct share_run */
    struct delivery_times times;
};

struct share_window {
    const struct share_config *config; /* borrowed; may change between calls */
    struct share_tally *tally;         /* borrowed */
    size_t tally_runs_max;             /* the budget of the loop */
    struct share_run **runs;           /* ascending and disjoint */
    size_t run_count;
    size_t run_capacity;
    struct heap queues[SHARE_RUN_STATES];
    int64_t records[SHARE_RUN_STATES];
    struct map lines; /* the first run of each key's line */
    int64_t end;      /* -1: the start offset has not been chosen */
    int64_t dead_count;
    int64_t deleted_count;
    uint64_t late_until_ns; /* a late accept is expected until then, and needs this window in memory */
    bool compacted; /* set by the owner: the log may lose records above its start offset */
    struct share_schedule {
        int64_t floor; /* no record below it is pending; -1: none is, and nothing else here is valid */
        struct due_key cursor;
        int64_t pending;      /* how many records are: an estimate */
        int64_t next_due_ms;  /* no pending record is due earlier */
        bool searching;       /* between window_begin_search and its result */
        int64_t searched;     /* `pending` when the search began */
        struct due_key least; /* of the records that became pending during the search */
    } schedule;
    /* What has changed since the last write. */
    bool changed;
    struct share_range *changes;
    size_t change_count;
    size_t change_capacity;
    int64_t written_start;
};

void window_init(struct share_window *window, const struct share_config *config, struct share_tally *tally,
                 size_t tally_runs_max);
void window_deinit(struct share_window *window);
/* Chooses the start offset of a share-partition that has none. */
void window_start_at(struct share_window *window, int64_t offset);
/* Kafka's share-partition start offset: everything below it is finished or pending. */
int64_t window_start(const struct share_window *window);
static inline int64_t window_unfinished(const struct share_window *window)
{
    int64_t sum = 0;

    for (size_t i = 0; i < SHARE_RUN_STATES; i++) {
        sum += window->records[i];
    }
    return sum;
}
/* Gives up the records below the log start offset, except those that are ACQUIRED or DYING. */
void window_drop_below(struct share_window *window, int64_t log_start, const struct share_time *time);
/* Ends the locks and delays whose time has come. */
void window_tick(struct share_window *window, const struct share_time *time);
/* When window_tick has work again, in monotonic ns; UINT64_MAX: never. */
uint64_t window_deadline(const struct share_window *window);

/* --- new records --- */

/* How many more runs may be admitted or revived. */
size_t window_room(const struct share_window *window);
/* Admits the records from `end` to `last`: as UNREAD, or as READY if they need no inspection. */
void window_admit(struct share_window *window, int64_t last, enum share_run_state as);
/* Copies the lowest UNREAD or DYING range, and further ones that lie close to it. Returns their number. */
size_t window_collect(const struct share_window *window, enum share_run_state of, struct share_range *ranges,
                      size_t capacity);
/* The result of reading the log from `first` to `last`: `found` lists, ascending, all records there that the group may
 * see. Other UNREAD offsets in that range are finished. */
void window_inspect(struct share_window *window, int64_t first, int64_t last, const struct share_records *found,
                    size_t count, const struct share_time *time);
/* Finishes offsets that have no records in the log, unless they are ACQUIRED or DYING. `first` is at most `end`. */
void window_skip(struct share_window *window, int64_t first, int64_t last, const struct share_time *time);

/* --- delivery --- */

/* The next READY or SUSPECT records, with the delivery count that they will have, after giving up those that have
 * expired. False: there are none. Records are SUSPECT when they have used up half of their attempts, unless they are
 * harmless. They come in smaller ranges, and singly for the last attempt. They should be delivered without others, so
 * that a record that crashes its consumer does not use up the attempts of others. */
bool window_next(struct share_window *window, enum share_run_state of, const struct share_time *time,
                 struct share_range *next);
/* How many records a fetch may have at most if one is `offset`. Fewer with each lock that has expired on it. */
int64_t window_fetch_limit(const struct share_window *window, int64_t offset);
/* Locks a range of window_next, or its first part, for the session `owner`. `alone`: the fetch has no other record.
 * Otherwise, with pacing, the first expired locks use up no attempt: the member may not have reached the records. */
void window_acquire(struct share_window *window, const struct share_range *range, uint64_t owner, bool alone,
                    const struct share_time *time);
/* Undoes the acquisition of records that were never sent. */
void window_return(struct share_window *window, const struct share_range *range, uint64_t owner,
                   const struct share_time *time);
/* Finishes acquired offsets that have turned out to have no records. */
void window_finish_absent(struct share_window *window, const struct share_range *range, uint64_t owner,
                          const struct share_time *time);
/* Applies all of the acknowledgements, or none: INVALID_REQUEST if they are malformed or renew without `may_renew`,
 * INVALID_RECORD_STATE if `owner` does not hold one of the records, or renews in a group that forbids that.
 *
 * With pacing, an accept is also valid for a record whose lock has expired, unless it is finished or DYING. The valid
 * acknowledgements are then applied even if the result is INVALID_RECORD_STATE because of others. */
int16_t window_acknowledge(struct share_window *window, const struct share_acknowledgement_batch *batches,
                           int32_t count, uint64_t owner, bool may_renew, const struct share_time *time);
/* Releases what a closed session holds, as if its locks had expired, but without back-off. */
void window_release_all(struct share_window *window, uint64_t owner, const struct share_time *time);
/* Finishes the DYING records of the range. `written`: they have dead letters. */
void window_bury(struct share_window *window, int64_t first, int64_t last, bool written,
                 const struct share_time *time);
/* The first record of the longest line of one key, or -1, and how many wait behind it. Visits every run. */
int64_t window_longest_line(const struct share_window *window, int64_t *waiting);

/* --- scheduled delivery --- */

/* Starts or stops obeying due times, for the records from `end` on. Stopping waits until no record is pending. Also
 * moves the cursor up to the clock, if no record is pending before that. */
void window_schedule(struct share_window *window, bool enabled, const struct share_time *time);
/* The owner begins to search the due index for records in [floor, end) after the cursor. */
void window_begin_search(struct share_window *window);
/* The result of that search, as in struct due_result. One that failed has reached the cursor, with next_due_ms 0. */
void window_revive(struct share_window *window, const struct due_key *keys, size_t count, struct due_key reached,
                   int64_t next_due_ms, int64_t remaining);

#endif
