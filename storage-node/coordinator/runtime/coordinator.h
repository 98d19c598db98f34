/* Ties a state machine to the partition of an internal topic that it stands on, on the loop that owns the partition.
 * This is the only file that knows both; what a machine decides is in pure files.
 *
 *     decide -> records -> append -> high watermark -> replay -> answer
 *
 * The machine's state changes by replay alone: of the whole log when the node begins to lead the partition, of each
 * batch when it is committed. So a new leader has what the old one had told anybody. What a machine keeps beside that
 * (who waits for what) is lost with the leadership, and those who wait are told.
 *
 * A log is replayed in parts by workers: nobody on the loop waits for it, however large it is.
 *
 * Another kind of coordinator is another struct coordinator_kind. */
#ifndef COORDINATOR_COORDINATOR_H
#define COORDINATOR_COORDINATOR_H

#include "common/batch/control_record.h"
#include "storage-node/replica/replica_set.h"

struct coordinator;

struct coordinator_kind {
    const char *topic; /* whose partitions it stands on */
    /* An empty machine; `context` is that of coordinators_init. */
    void *(*create)(void *context);
    /* Takes in a committed record: on a worker while the log is loaded, `live` on the loop later. */
    void (*replay)(void *machine, const struct record *record, bool live);
    /* The same for a record of a producer's transaction, which counts if that commits; and how it ended. NULL: there
     * are none. */
    void (*replay_pending)(void *machine, int64_t producer_id, const struct record *record);
    void (*replay_end)(void *machine, int64_t producer_id, bool commit, bool live);
    /* Everything was replayed; on a worker. `now_ns` is a recent moment of the loop's clock. */
    void (*loaded)(void *machine, uint64_t now_ns);
    /* On the loop: from now on the machine is asked. */
    void (*serve)(void *machine, struct coordinator *coordinator);
    /* On the loop: the node does not lead any more. Answers all that wait; `destroy` follows. */
    void (*leave)(void *machine);
    void (*destroy)(void *machine); /* also of one that never served, on the loop */
};

/* The coordinators of one kind and one loop. */
struct coordinators {
    const struct coordinator_kind *kind; /* borrowed */
    struct env *env;
    struct replica_set *replicas;
    void *context;
    uint64_t write_ns_max; /* how long a write may wait for the replicas */
    struct map by_partition; /* of struct coordinator */
    size_t jobs; /* under way */
    bool stopping;
};

void coordinators_init(struct coordinators *set, const struct coordinator_kind *kind, struct env *env,
                       struct replica_set *replicas, void *context, uint64_t write_ns_max);
/* After coordinators_stop, when `jobs` is 0. */
void coordinators_deinit(struct coordinators *set);
/* The node stops: everybody who waits is told. */
void coordinators_stop(struct coordinators *set);
/* The partition may be led now: its coordinator begins, unless there is one. */
void coordinators_try_load(struct coordinators *set, struct uuid topic_id, int32_t partition);
/* The same for a partition that came online or has another role, if it is one of the kind's topic. */
void coordinators_on_role_change(struct coordinators *set, const struct partition *partition);
/* The machine of a partition: 0, NOT_COORDINATOR, or COORDINATOR_LOAD_IN_PROGRESS. */
int16_t coordinators_find(struct coordinators *set, struct uuid topic_id, int32_t partition, void **machine);
/* The next of them, `*at` being 0 at first; NULL at the end. One that begins or ends between two calls may be passed
 * over. `*loading` becomes true if one does not serve yet, which is passed over too. */
void *coordinators_next(const struct coordinators *set, size_t *at, bool *loading);

/* One batch on its way into the partition. */
struct coordinator_write;

/* Begins a batch, which ends with coordinator_write_commit, if there is a record in it, or coordinator_write_drop. */
struct coordinator_write *coordinator_write_begin(struct coordinator *coordinator);
/* The same in a producer's transaction. */
struct coordinator_write *coordinator_write_begin_in(struct coordinator *coordinator, int64_t producer_id,
                                                     int16_t producer_epoch);
/* Writes down how a producer's transaction ended; `done` as below. */
void coordinator_write_marker(struct coordinator *coordinator, const struct transaction_marker *marker,
                              void (*done)(void *context, int16_t error), void *context);
/* A null value takes back what the key names. Copies both. */
void coordinator_write_add(struct coordinator_write *write, struct bytes key, struct bytes value);
/* Appends it. `done` is called once, never inside this call: after the replay, or with the error that clients get:
 * COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, UNKNOWN_SERVER_ERROR. After COORDINATOR_NOT_AVAILABLE the records may
 * still come to be committed, and are replayed then. */
void coordinator_write_commit(struct coordinator_write *write, void (*done)(void *context, int16_t error),
                              void *context);

void coordinator_write_drop(struct coordinator_write *write);

struct env *coordinator_env(const struct coordinator *coordinator);
/* The leader epoch in which it serves. */
int32_t coordinator_epoch(const struct coordinator *coordinator);

#endif
