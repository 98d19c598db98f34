/* The write-ahead log that the partitions of one loop and one log directory share, so that one sync makes the writes of
 * all of them durable. The segments are written as ever, and synced later by a checkpoint.
 *
 *     add, add, add --end of the turn--> [ one frame in flight; later entries wait for the next ] --> `logged`
 *
 * Two files take turns. When the current one has reached its size limit, and every half minute, frames go to the other
 * one, and a checkpoint syncs the segments, which stay open until then (wal_pins.h): one at a time, or with the whole
 * file system if time is short. The first file is then free to be written over. An idle log removes its files.
 *
 * The log may refuse any entry, and its caller then syncs the segment itself. Unless a comment says otherwise, all
 * functions belong to the loop. wal_format.h has the layout, recovery/wal_replay.h the replay. */
#ifndef LOG_SHARED_WAL_H
#define LOG_SHARED_WAL_H

#include "common/env/env.h"
#include "storage-node/log/wal/wal_format.h"
#include "storage-node/log/wal/wal_pins.h"

struct shared_wal;

/* A partition log's place in a frame. */
struct wal_wait {
    struct list link;
    int64_t end; /* the offset after its last entry there */
};

/* A partition log as the write-ahead log sees it. Embedded in its owner. */
struct wal_client {
    struct wal_wait next;
    struct wal_wait in_flight;
    struct wal_pin_owner pin;
    /* Its entries up to `end` are durable, or with another status are not. After STATUS_NO_SPACE and
     * STATUS_NO_DESCRIPTORS the disk is still usable. */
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
    const char *directory; /* the log directory; copied */
    uint16_t drive;        /* for env_submit_to */
    uint64_t file_bytes;   /* log.wal.file.bytes; a file may reach twice that while a checkpoint is slow */
    struct file_cache *files; /* borrowed; that of the loop, to which the pinned segments are charged */
    struct shared_wal_counts *counts; /* borrowed; the logs of a loop may add to the same */
    /* A sync or a write has failed, so the directory must go offline. The files stay, for the next start to replay. */
    void (*failed)(void *context, uint16_t drive, enum status status);
    /* A checkpoint has succeeded although the file system reported a failed write: it was not that of a segment with
     * entries. May be NULL. */
    void (*foreign_error)(void *context, uint16_t drive);
    void *context;
};

/* Call before the first write to the directory, since checkpoints learn of failed writes only from then on. May be
 * called before the loop runs. The log refuses entries until shared_wal_enable, and for ever unless it is available. */
struct shared_wal *shared_wal_create(const struct shared_wal_options *options);
/* It must be idle, and have no clients that wait. */
void shared_wal_destroy(struct shared_wal *wal);
/* False: the directory's file system is not known to support checkpoints, or the directory could not be opened. The
 * result never changes, so any thread may ask. */
bool shared_wal_available(const struct shared_wal *wal);
/* Disabling it starts a checkpoint. */
void shared_wal_enable(struct shared_wal *wal, bool enabled);
/* From now on files get a witness (wal_witness.h). An earlier release would remove the files and leave those. */
void shared_wal_use_witnesses(struct shared_wal *wal);

void wal_client_init(struct wal_client *client, void (*logged)(struct wal_client *, int64_t, enum status),
                     void (*released)(struct wal_pin_owner *));
bool wal_client_waits(const struct wal_client *client);
/* The client is not called for the entries that it has added. If it has a pin, a checkpoint begins soon. */
void shared_wal_leave(struct shared_wal *wal, struct wal_client *client);

/* Whether an entry with `size` bytes of data for this segment would be accepted now. */
bool shared_wal_accepts(const struct shared_wal *wal, const struct wal_client *client, const struct file *segment,
                        size_t size);
/* Copies an entry that is accepted, with its data in `parts`, which were written through `segment` already. */
void shared_wal_add(struct shared_wal *wal, struct wal_client *client, struct file *segment, int64_t end,
                    const struct wal_entry *entry, const struct bytes *parts, size_t count);
/* The disk makes its writers wait, so the frame of the entry that was just added is written by a worker. */
void shared_wal_note_slow_disk(struct shared_wal *wal);
/* Has a worker start the writeback of a segment's first `size` bytes, which the next checkpoint would otherwise do in
 * one piece, while the log's syncs wait. False: try again later, because it spaces them out. */
bool shared_wal_write_back(struct shared_wal *wal, struct file *segment, uint64_t size);

/* For a clean shutdown, in this order: no further checkpoint starts or continues; wait until it is idle; ... */
void shared_wal_stop(struct shared_wal *wal);
bool shared_wal_idle(const struct shared_wal *wal);
/* ... run the last checkpoint and remove the files. Blocks; may run on a worker. IO: a segment is not durable. */
MUST_USE enum status shared_wal_shutdown(struct shared_wal *wal);

#endif
