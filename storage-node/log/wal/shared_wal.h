/* The write-ahead log that the partitions of several loops share in one log directory, so that one sync makes the
 * writes of all of them durable. The segments are written as ever, and synced later by a checkpoint. Each loop has its
 * own `struct shared_wal` for the log.
 *
 *     add, add, add --end of the turn--> [ one frame in flight; later entries wait for the next ] --> `logged`
 *
 * Two files take turns. When the current one has reached its size limit, and every half minute, frames go to the other
 * one, and a checkpoint syncs the segments, which stay open until then (wal_pins.h): a few at a time, or with the whole
 * file system if time is short. The first file is then free to be written over. An idle log removes its files.
 *
 * The log may refuse any entry, and its caller then syncs the segment itself. Unless a comment says otherwise, all
 * functions belong to the loop. wal_format.h has the layout, recovery/wal_replay.h the replay. */
#ifndef LOG_SHARED_WAL_H
#define LOG_SHARED_WAL_H

#include "common/env/env.h"
#include "storage-node/log/wal/disk_load.h"
#include "storage-node/log/wal/wal_format.h"
#include "storage-node/log/wal/wal_pins.h"

/* One thread at a time copies, checksums and writes for all loops of a log. */
#define SHARED_WAL_LOOPS_MAX 16
/* A loop's entries are in at most so many frames: the next, the one in flight, and one whose result is on its way. */
#define WAL_BATCHES 3

struct shared_wal;

/* A partition log's place in a frame. */
struct wal_wait {
    struct list link;
    int64_t end; /* the offset after its last entry there */
};

/* A partition log as the write-ahead log sees it. Embedded in its owner. */
struct wal_client {
    struct wal_wait waits[WAL_BATCHES];
    struct wal_pin_owner pin;
    /* Its entries up to `end` are durable, or with another status are not. After STATUS_NO_SPACE and
     * STATUS_NO_DESCRIPTORS the disk is still usable, and a later success covers only the entries since. */
    void (*logged)(struct wal_client *client, int64_t end, enum status status);
};

/* Totals since the start. */
struct shared_wal_counts {
    uint64_t syncs;
    uint64_t entries;
    uint64_t bytes; /* of the entries */
    uint64_t checkpoints;
};

struct shared_wal_options {
    struct env *env;
    const struct shared_wal *join; /* another loop's, whose log and `file_bytes` this one shares; NULL: a new log */
    const char *directory; /* the log directory; copied */
    uint16_t drive;        /* for env_submit_to */
    uint64_t file_bytes;   /* log.wal.file.bytes; a file may reach twice that while a checkpoint is slow */
    struct file_cache *files; /* borrowed; that of the loop, to which the pinned segments are charged */
    struct shared_wal_counts *counts; /* borrowed; the logs of a loop may add to the same */
    struct disk_load *load;           /* borrowed; that of the loop and the directory, or NULL */
    /* A sync or a write has failed, so the directory must go offline. The files stay, for the next start to replay.
     * Only one of the loops is told, as of a foreign error. */
    void (*failed)(void *context, uint16_t drive, enum status status);
    /* A checkpoint has succeeded although the file system reported a failed write: it was not that of a segment with
     * entries. May be NULL. */
    void (*foreign_error)(void *context, uint16_t drive);
    void *context;
};

/* Call before the first write to the directory, since checkpoints learn of failed writes only from then on. One
 * thread creates the parts of all loops, before any of them is used. The log refuses entries unless it is available,
 * and file_bytes is above 0. */
struct shared_wal *shared_wal_create(const struct shared_wal_options *options);
/* It must be idle or unused. One thread destroys the parts of all loops, in any order. */
void shared_wal_destroy(struct shared_wal *wal);
/* False: the directory's file system is not known to support checkpoints, or the directory could not be opened. The
 * result never changes, so any thread may ask. */
bool shared_wal_available(const struct shared_wal *wal);

void wal_client_init(struct wal_client *client, void (*logged)(struct wal_client *, int64_t, enum status),
                     void (*released)(struct wal_pin_owner *));
bool wal_client_waits(const struct wal_client *client);
/* The client is not called for the entries that it has added. If it has a pin, a checkpoint begins soon. */
void shared_wal_leave(struct shared_wal *wal, struct wal_client *client);

/* Whether an entry with `size` bytes of data for this segment would be accepted now. */
bool shared_wal_accepts(const struct shared_wal *wal, const struct wal_client *client, const struct file *segment,
                        size_t size);
/* Copies an entry that is accepted, with its data in `parts`, which were written through `segment` already.
 * `slow_disk`: the disk makes its writers wait, so a worker must write the frame. */
void shared_wal_add(struct shared_wal *wal, struct wal_client *client, struct file *segment, int64_t end,
                    const struct wal_entry *entry, const struct bytes *parts, size_t count, bool slow_disk);
/* Has a worker start the writeback of a segment's first `size` bytes, which the next checkpoint would otherwise do in
 * one piece, while the log's syncs wait. False: try again later, because it spaces them out. */
bool shared_wal_write_back(struct shared_wal *wal, struct file *segment, uint64_t size);

/* For a clean shutdown, each loop takes three steps. It stops entries and checkpoints; ... */
void shared_wal_stop(struct shared_wal *wal);
/* ... waits until all loops have done so and nothing is in flight, which is final; ... */
bool shared_wal_idle(const struct shared_wal *wal);
/* ... and calls this once. The last call runs the last checkpoint and removes the files, so the segments are durable
 * only if all calls succeed. Blocks; may run on a worker. IO: a segment is not durable. */
MUST_USE enum status shared_wal_shutdown(struct shared_wal *wal);

#endif
