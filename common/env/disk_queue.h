/* The scheduler of a log directory's disk (docs/decisions/0099-disk-queue.md). No I/O.
 *
 * A disk serves requests in their order of arrival, so a light writer waits for all that is in flight there. Bulk work
 * therefore waits here, and only a *window* of bytes is in flight: what the disk writes in twice its latency, by its
 * estimate. Light writers do not come here at all.
 *
 *     disk_queue_wait --> [ in order within each class ] --> `start` --> disk_queue_begin ... disk_queue_end
 *
 * The classes that have work share the window equally, except that commits and floods may each use all of it. The loops
 * share a class's part by their numbers of requests. A loop may always have one request of each class in flight. So no
 * class and no loop can starve or block another, and loops need not wake each other. Each loop has its own
 * `struct disk_queue`, whose functions belong to that loop. */
#ifndef ENV_DISK_QUEUE_H
#define ENV_DISK_QUEUE_H

#include "common/base/list.h"
#include "common/base/threshold.h"
#include "common/env/disk_estimate.h"

#include <stdbool.h>
#include <stdint.h>

/* A smaller request would use up a cloud disk's operations before its bandwidth. */
#define DISK_SLICE_MIN THRESHOLD("disk_queue.slice_bytes", 128U << 10, 200, 8000)

enum disk_class {
    DISK_CLASS_COMMIT,     /* syncs of segments that an acknowledgement waits for */
    DISK_CLASS_FLOOD,      /* the largest of those */
    DISK_CLASS_CATCH_UP,   /* other large writes, mainly of replicas that are behind */
    DISK_CLASS_CHECKPOINT, /* of the write-ahead log */
    DISK_CLASS_READ,       /* of records that are not cached: for consumers, followers and the object store */
    DISK_CLASS_MOVE,       /* copies from another log directory */
    DISK_CLASS_COMPACTION,
    DISK_CLASS_SCRUB,
    DISK_CLASS_COUNT
};

struct disk_queue;

/* A place in the queue. Embedded in its owner, which initialises `link` and sets `start`. */
struct disk_turn {
    struct list link;
    /* The turn has come and has left the queue. The owner calls disk_queue_begin. */
    void (*start)(struct disk_turn *turn);
};

/* One request in flight. */
struct disk_grant {
    struct disk_queue *queue;
    enum disk_class class;
    uint32_t bytes;
};

/* `peer` is another loop's queue for the same disk, or NULL for the first. One thread creates all of them. */
struct disk_queue *disk_queue_create(const struct disk_queue *peer);
/* The queues of a disk may be destroyed in any order, on any thread. Turns that still wait are not started. */
void disk_queue_destroy(struct disk_queue *queue);
/* The estimate that all queues of the disk share. It lives as long as any of them, and any thread may ask for it. */
struct disk_estimate *disk_queue_estimate(const struct disk_queue *queue);

/* Whether a request may begin now, without waiting for a turn. */
bool disk_queue_admits(const struct disk_queue *queue, enum disk_class class);
/* Call if it may not. `start` is called by a later disk_queue_end. */
void disk_queue_wait(struct disk_queue *queue, struct disk_turn *turn, enum disk_class class);
/* The bytes that this loop may have in flight for a class, if it begins one more request. At least DISK_SLICE_MIN. */
uint32_t disk_queue_share(const struct disk_queue *queue, enum disk_class class);
/* Begins a request that keeps `bytes` in flight. */
struct disk_grant disk_queue_begin(struct disk_queue *queue, enum disk_class class, uint32_t bytes);
/* Ends it, and starts waiting turns. */
void disk_queue_end(struct disk_grant grant);

/* A light writer has written to the disk. All loops remember that for up to two seconds. */
void disk_queue_note_light_write(struct disk_queue *queue, uint64_t now_ns);
/* The same for a round of class COMMIT, which is a light writer to all other classes. */
void disk_queue_note_commit(struct disk_queue *queue, uint64_t now_ns);
/* Whether the disk has a light writer, or work of another class. If not, the class need not keep to the window. */
bool disk_queue_is_shared(const struct disk_queue *queue, enum disk_class class, uint64_t now_ns);
/* Whether any loop has a request of the class, waiting or in flight. */
bool disk_queue_has_requests(const struct disk_queue *queue, enum disk_class class);
/* Counts syncs of a round that begin (1) or end (-1). They have no place in the window. */
void disk_queue_count_syncs(struct disk_queue *queue, int change);
/* Whether no loop has bulk work or such syncs for the disk. Any thread may ask. */
bool disk_queue_is_empty(const struct disk_queue *queue);

#endif
