/* The scheduler of a log directory's device (docs/decisions/0099-disk-queue.md). No I/O.
 *
 * A device serves requests in their order of arrival, so a light writer waits for all that is in flight there. Bulk
 * work therefore waits here, and only a *window* of bytes is in flight. The window follows the measured duration of
 * writes, so that the device stays busy with a short queue. Light writers do not come here at all.
 *
 *     disk_queue_wait --> [ in order within each class ] --> `start` --> disk_queue_begin ... disk_queue_end
 *
 * The classes that have work share the window equally, except that commits may use all of it in addition. The loops
 * share a class's part by their numbers of requests. A loop may always have one request of each class in flight. So no
 * class and no loop can starve or block another, and loops need not wake each other. Each loop has its own
 * `struct disk_queue`, whose functions belong to that loop. */
#ifndef ENV_DISK_QUEUE_H
#define ENV_DISK_QUEUE_H

#include "common/base/list.h"

#include <stdbool.h>
#include <stdint.h>

enum disk_class {
    DISK_CLASS_COMMIT,     /* large writes that an acknowledgement waits for */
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
    /* The turn has come and has left the queue. The owner calls disk_queue_begin, unless it has no work any more. */
    void (*start)(struct disk_turn *turn);
    enum disk_class class;
};

/* One request in flight. Zeroed: none. */
struct disk_grant {
    struct disk_queue *queue;
    enum disk_class class;
    uint32_t bytes;
    bool limited; /* the window held other work back */
};

/* `peer` is another loop's queue for the same device, or NULL for the first. One thread creates all of them. */
struct disk_queue *disk_queue_create(const struct disk_queue *peer);
/* The queues of a device may be destroyed in any order, on any thread. Turns that still wait are not started. */
void disk_queue_destroy(struct disk_queue *queue);

/* Whether a request may begin now, without waiting for a turn. */
bool disk_queue_admits(const struct disk_queue *queue, enum disk_class class);
/* The same for a sync of at most one slice. Syncs that start together share a commit of the file system's journal,
 * which can be as large as a slice. So they need room in the window only while the device has a light writer. */
bool disk_queue_admits_sync(const struct disk_queue *queue, enum disk_class class, uint64_t now_ns);
/* Call if it may not. `start` is called by a later disk_queue_end. */
void disk_queue_wait(struct disk_queue *queue, struct disk_turn *turn, enum disk_class class);
/* Call before a request ends: its owner's next turn comes before those that wait. */
void disk_queue_keep_turn(struct disk_grant grant, struct disk_turn *turn);
/* Does nothing if the turn does not wait. */
void disk_queue_leave(struct disk_queue *queue, struct disk_turn *turn);
/* The most bytes that a request should have if its work can be divided. A power of two, as folios are. */
uint32_t disk_queue_slice(const struct disk_queue *queue, enum disk_class class);
/* Begins a request for the next `bytes` of work of which `left` remain afterwards. */
struct disk_grant disk_queue_begin(struct disk_queue *queue, enum disk_class class, uint32_t bytes, uint64_t left);
/* Ends it and starts waiting turns. `write_ns` is how long the device took, if the request was a single write without
 * metadata; otherwise 0. Does nothing with a zeroed grant. */
void disk_queue_end(struct disk_grant grant, uint64_t write_ns);

/* A light writer has written to the device. All loops remember that for some seconds. */
void disk_queue_note_light_write(struct disk_queue *queue, uint64_t now_ns);
/* A write to the device has become durable after waiting so long. */
void disk_queue_note_durable(struct disk_queue *queue, uint64_t waited_ns, uint64_t now_ns);
/* The longest such wait of all loops in the recent past. It fades, and is at most DISK_ROUND_MAX_NS. */
uint64_t disk_queue_round_ns(const struct disk_queue *queue, uint64_t now_ns);
#define DISK_ROUND_MAX_NS UINT64_C(100000000)

#endif
