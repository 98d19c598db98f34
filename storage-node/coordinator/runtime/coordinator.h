/* The coordinator runtime, shared by the group, share and transaction coordinators. It binds a state machine to one
 * partition of an internal topic and runs on the loop that owns that partition. The machine makes the decisions; the
 * runtime appends and replays its records.
 *
 *     decide -> records -> append -> high watermark -> replay -> respond
 *
 * The machine's persistent state changes only by replay: of the whole log when this node becomes the partition's
 * leader, and of each batch when it is committed. A new leader therefore has everything that the previous one
 * acknowledged. Other state, such as waiting requests, is lost with the leadership, and those requests fail.
 *
 * A coordinator that is cut off from the cluster does not know that it has been replaced. It cannot commit a write, but
 * it can read its old state. A response that must not be stale and writes nothing waits for coordinator_confirm.
 *
 * Workers replay the log in parts, so loading never blocks the loop, however large the log is.
 *
 * To add a kind of coordinator, define another struct coordinator_kind. */
#ifndef COORDINATOR_COORDINATOR_H
#define COORDINATOR_COORDINATOR_H

#include "common/batch/control_record.h"
#include "storage-node/replica/set/replica_set.h"

struct coordinator;

struct coordinator_kind {
    const char *topic; /* the internal topic that stores the state */
    /* Creates an empty machine. `context` is the one passed to coordinators_init. */
    void *(*create)(void *context);
    /* Applies a committed record: on a worker while the log is loaded, afterwards on the loop with `live` set. */
    void (*replay)(void *machine, const struct record *record, bool live);
    /* replay_pending applies a transactional record, which takes effect only if the transaction commits; replay_end
     * applies the transaction's marker. Both are NULL if the kind has no transactional records. */
    void (*replay_pending)(void *machine, int64_t producer_id, const struct record *record);
    void (*replay_end)(void *machine, int64_t producer_id, bool commit);
    /* Called on a worker after the log has been replayed; not called for an empty log. `now_ns` is a recent reading of
     * the loop's clock. */
    void (*loaded)(void *machine, uint64_t now_ns);
    /* Called on the loop when the machine starts to receive requests. */
    void (*serve)(void *machine, struct coordinator *coordinator);
    /* Called on the loop when a serving machine loses the leadership or the node stops. Must complete all waiting
     * requests; `destroy` follows. */
    void (*leave)(void *machine);
    void (*destroy)(void *machine); /* on the loop; also for a machine that never served */
};

/* All coordinators of one kind on one loop. */
struct coordinators {
    const struct coordinator_kind *kind; /* borrowed */
    struct env *env;
    struct replica_set *replicas;
    void *context;
    uint64_t write_ns_max;   /* how long a write may wait for replication */
    struct map by_partition; /* of struct coordinator */
    size_t jobs;             /* load jobs in flight */
    bool stopping;
};

void coordinators_init(struct coordinators *set, const struct coordinator_kind *kind, struct env *env,
                       struct replica_set *replicas, void *context, uint64_t write_ns_max);
/* Call after coordinators_stop, once `jobs` is 0. */
void coordinators_deinit(struct coordinators *set);
/* Ends all coordinators at shutdown. Waiting writes fail with NOT_COORDINATOR. */
void coordinators_stop(struct coordinators *set);
/* Call when any partition comes online or changes its role. Starts loading if it belongs to the kind's topic and this
 * node leads it. */
void coordinators_on_role_change(struct coordinators *set, const struct partition *partition);
/* Finds the machine of a partition, and starts loading it if necessary. Returns 0, NOT_COORDINATOR or
 * COORDINATOR_LOAD_IN_PROGRESS; `*machine` may be used only after 0. */
int16_t coordinators_find(struct coordinators *set, struct uuid topic_id, int32_t partition, void **machine);
/* Iterates over the serving machines: start with `*at` = 0; returns NULL at the end. A coordinator that starts or ends
 * between two calls may be skipped. One that is still loading is skipped and sets `*loading`. */
void *coordinators_next(const struct coordinators *set, size_t *at, bool *loading);
/* Finds a coordinator that has been unable to load one part of its log for `duration_ns`, and returns why, with the
 * partition and the part's first offset. STATUS_OK: there is none. */
enum status coordinators_find_failing(const struct coordinators *set, uint64_t duration_ns, int32_t *partition,
                                      int64_t *offset);

/* One record batch that is being built or awaits its commit. */
struct coordinator_write;

/* Begins a batch. Finish it with coordinator_write_commit, which needs at least one record, or
 * coordinator_write_drop. */
struct coordinator_write *coordinator_write_begin(struct coordinator *coordinator);
/* Like coordinator_write_begin, for a batch that belongs to a producer's transaction. */
struct coordinator_write *coordinator_write_begin_in(struct coordinator *coordinator, int64_t producer_id,
                                                     int16_t producer_epoch);
/* Appends a transaction marker. `done` is called as for coordinator_write_commit. */
void coordinator_write_marker(struct coordinator *coordinator, const struct transaction_marker *marker,
                              void (*done)(void *context, int16_t error), void *context);
/* Adds a record, copying key and value. A null value makes it a tombstone. */
void coordinator_write_add(struct coordinator_write *write, struct bytes key, struct bytes value);
/* Appends the batch and takes ownership of `write`. `done` is called once, never inside this call: with 0 after the
 * batch has been committed and replayed, or with the error for the client: COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR,
 * INVALID_PRODUCER_EPOCH (the producer is fenced) or UNKNOWN_SERVER_ERROR (the batch is too large). After
 * COORDINATOR_NOT_AVAILABLE the records may still be committed later, and are replayed then. */
void coordinator_write_commit(struct coordinator_write *write, void (*done)(void *context, int16_t error),
                              void *context);

void coordinator_write_drop(struct coordinator_write *write);

/* Waits for coordinator_confirm. Embedded in its owner, which sets `done`. */
struct confirm_wait {
    struct list link;
    void (*done)(struct confirm_wait *wait, int16_t error);
};

/* Confirms that no other node had taken over the partition at the time of this call, so that the machine's state at
 * that time held everything that any coordinator had acknowledged. All waiters share one write, which the machine does
 * not notice. `done` is called once, possibly inside this call: with 0, NOT_COORDINATOR or, after at most six seconds,
 * COORDINATOR_NOT_AVAILABLE. The coordinator must be serving. */
void coordinator_confirm(struct coordinator *coordinator, struct confirm_wait *wait);

/* Moves the log start up to `offset`, which must be committed, for a kind whose topic is not compacted. Does nothing if
 * that is not possible now. Do not call from a callback of the runtime. */
void coordinator_delete_before(struct coordinator *coordinator, int64_t offset);

/* The coordinator epoch, which is the leader epoch of the partition. */
int32_t coordinator_epoch(const struct coordinator *coordinator);

#endif
