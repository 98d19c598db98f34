/* The open descriptors of segments whose newest bytes are durable only in a write-ahead log.
 *
 * Linux reports a failed writeback to every descriptor that was open at the time. One that is opened later misses it if
 * another program has synced the file, or if the inode was evicted. So a segment stays open, *pinned*, from its first
 * entry until it is synced or a checkpoint has covered its last one. The pins also tell whether an error that the file
 * system reports to a checkpoint is that of a segment or of some other file.
 *
 * Unless a comment says otherwise, all functions belong to the loop. */
#ifndef LOG_WAL_PINS_H
#define LOG_WAL_PINS_H

#include "common/base/buffer.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/file_cache.h"

struct wal_pin;

/* A partition log, which has at most one pin. Embedded in it. */
struct wal_pin_owner {
    struct wal_pin *pin; /* NULL: none */
    /* A checkpoint has made all entries of the pinned segment durable there, and the pin is gone. */
    void (*released)(struct wal_pin_owner *owner);
};

struct wal_pins {
    struct file_cache *cache; /* borrowed; each pin takes one of its descriptors */
    struct list all;          /* of struct wal_pin */
    size_t count;             /* in `all` */
    struct buffer covered;    /* struct file *, one reference each; belongs to the checkpoint in flight */
    /* The previous checkpoint's sync of the directory failed. That error is reported only once, and may be that of a
     * segment which was pinned after the checkpoint began. Belongs to the checkpoint in flight. */
    bool error_consumed;
};

void wal_pins_init(struct wal_pins *pins, struct file_cache *cache);
/* Drops all pins without calling their owners. A checkpoint in flight keeps its references. */
void wal_pins_clear(struct wal_pins *pins);
/* No worker may use it. Abandons an unfinished checkpoint. */
void wal_pins_deinit(struct wal_pins *pins);

/* Whether `segment` is the owner's pin already, or a descriptor is left for it. */
bool wal_pins_accept(const struct wal_pins *pins, const struct wal_pin_owner *owner, const struct file *segment);
/* Notes an entry of a segment that is accepted. Takes a reference to it. */
void wal_pins_add(struct wal_pins *pins, struct wal_pin_owner *owner, struct file *segment);
/* The owner leaves. Its pin, if any, stays until the next checkpoint. */
void wal_pin_disown(struct wal_pin_owner *owner);
/* The owner has synced the segment itself: drops its pin, if any. */
void wal_pin_drop(struct wal_pin_owner *owner);

/* A checkpoint takes these three steps. The first notes which segments it covers, ... */
void wal_pins_begin_checkpoint(struct wal_pins *pins);
/* ... (a checkpoint of several loops moves them to one loop's pins, and takes the second step only there) ... */
void wal_pins_move_covered(struct wal_pins *to, struct wal_pins *from);
/* ... the second makes them durable. Its calls block, and may run on a worker. Any number of segments are first synced
 * in steps of `count`, which share a commit of the file system's journal, while wal_pins_left has so many. IO ends the
 * checkpoint. ... */
size_t wal_pins_left(const struct wal_pins *pins);
MUST_USE enum status wal_pins_sync_some(struct wal_pins *pins, size_t count);
/* ... The rest, if any, are made durable by a sync of `directory` (disk_hold). If that sync fails, or the previous one
 * did, each of them is synced: IO if one fails. *foreign_error is set if only the directory's sync fails. ... */
MUST_USE enum status wal_pins_sync(struct wal_pins *pins, struct file *directory, bool *foreign_error);
/* ... and the third, after a success, releases those that have had no entry since the first. */
void wal_pins_end_checkpoint(struct wal_pins *pins);

#endif
