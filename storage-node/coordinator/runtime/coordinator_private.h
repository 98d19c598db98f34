/* A coordinator, for the two files that make it. */
#ifndef COORDINATOR_COORDINATOR_PRIVATE_H
#define COORDINATOR_COORDINATOR_PRIVATE_H

#include "storage-node/coordinator/runtime/coordinator.h"

enum coordinator_state {
    COORDINATOR_LOADING, /* its log is replayed; the machine may be a worker's */
    COORDINATOR_SERVING,
    COORDINATOR_LEFT, /* only a job or a write still knows it */
};

struct coordinator {
    struct coordinators *set;
    struct uuid topic_id;
    int32_t index;
    enum coordinator_state state;
    struct partition *partition; /* unless it has left */
    void *machine;
    uint32_t references; /* the set's, one for the job, one for each write */
    struct fetch_watch role;
    bool loading;        /* a job is under way */
    int64_t loaded;      /* below: replayed */
    int64_t load_end;    /* where the log ended when the node began to lead */
    struct list writes;  /* of struct coordinator_write, as in the log */
    struct list failed;  /* of those that were not appended and have not been told */
    struct env_hook failed_hook;
    struct env_timer timer; /* of the oldest write */
};

/* Wakes it when the partition's role or state changes, or when its high watermark passes `offset`. */
void coordinator_watch(struct coordinator *coordinator, int64_t offset);
void coordinator_release(struct coordinator *coordinator);
/* Everything is replayed. */
void coordinator_serve(struct coordinator *coordinator);
/* coordinator_load.c: replays the records of a batch from `start` on. CORRUPT: not all of them. */
enum status coordinator_replay(const struct coordinator_kind *kind, void *machine, const struct batch_header *header,
                               struct bytes records, int64_t start, bool live);
/* coordinator_load.c: goes on with the log. No job is under way. */
void coordinator_load(struct coordinator *coordinator);

#endif
