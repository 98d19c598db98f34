/* The runtime's state of one coordinator, shared by the files of this folder. */
#ifndef COORDINATOR_COORDINATOR_PRIVATE_H
#define COORDINATOR_COORDINATOR_PRIVATE_H

#include "storage-node/coordinator/runtime/coordinator.h"
#include "storage-node/replica/partition_read.h"

enum coordinator_state {
    COORDINATOR_LOADING, /* the log is being replayed; a worker may own the machine */
    COORDINATOR_SERVING,
    COORDINATOR_LEFT, /* ended; only a job or a write still refers to it */
};

/* The state of coordinator_confirm.c. One round runs at a time, for the waiters that came before it began. */
struct confirmation {
    struct list round;      /* of struct confirm_wait; empty: no round is running */
    struct list next;       /* those that came during the round */
    struct env_timer timer; /* when to ask the controller, or to look for its response */
    uint64_t deadline_ns;
    int32_t accepted_epoch; /* the controller has confirmed the round once followers.accepted_epoch is at least this */
    bool writing;           /* a no-op marker is in flight, possibly of an earlier round */
    bool written;           /* this round has begun its own */
};

struct coordinator {
    struct coordinators *set;
    struct uuid topic_id;
    int32_t index;
    enum coordinator_state state;
    struct partition *partition; /* invalid in COORDINATOR_LEFT */
    void *machine;
    uint32_t references; /* one for the set, one for the job, one for each write */
    struct partition_wait role;
    struct cold_reads cold; /* of the look-up of the next part to load */
    bool loading;       /* a load job is in flight */
    int64_t loaded;     /* the next offset to replay */
    int64_t load_end;   /* the log end offset when loading began */
    struct load_failure {
        enum status why;   /* STATUS_OK: no attempt to load has failed */
        int64_t offset;    /* `loaded` at that time; the failure is over once that has moved */
        uint64_t since_ns; /* of the first failure at this offset */
    } failure;
    struct list writes; /* of struct coordinator_write, in log order */
    struct list failed; /* writes that were not appended and whose `done` is still to be called */
    struct env_hook failed_hook;
    struct env_timer timer; /* timeout of the oldest write, or the next attempt to load */
    struct confirmation confirmation;
};

/* Wakes the coordinator when its partition changes role or state, or when the high watermark passes `offset`. Pass
 * INT64_MAX to wait for role and state only. */
void coordinator_watch(struct coordinator *coordinator, int64_t offset);
void coordinator_release(struct coordinator *coordinator);
/* Starts serving requests, once the log has been replayed. */
void coordinator_serve(struct coordinator *coordinator);
/* Appends a no-op marker. `done` is called as for coordinator_write_commit. */
void coordinator_write_noop(struct coordinator *coordinator, void (*done)(void *context, int16_t error), void *context);
/* coordinator_confirm.c. The second fails all waiters when the coordinator ends. */
void coordinator_confirm_init(struct coordinator *coordinator);
void coordinator_confirm_end(struct coordinator *coordinator);
/* coordinator_load.c: replays a batch's records from offset `start` on. STATUS_CORRUPT: some could not be read. */
enum status coordinator_replay(const struct coordinator_kind *kind, void *machine, const struct batch_header *header,
                               struct bytes records, int64_t start, bool live);
/* coordinator_load.c: starts or continues loading. No load job may be in flight. */
void coordinator_load(struct coordinator *coordinator);

#endif
