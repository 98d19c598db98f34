/* One .log file of a partition with its indexes.
 *
 *     base_offset                              end_offset
 *        | batch | batch | batch | ... | batch |            .log, `size` bytes
 *                  ^               ^
 *                  index entries point at batches
 *
 * Only the log's last segment is appended to. A sealed segment has both index files complete on disk (not yet
 * synced). */
#ifndef LOG_SEGMENT_H
#define LOG_SEGMENT_H

#include "storage-node/log/segment/batch_cursor.h"
#include "storage-node/log/segment/offset_index.h"
#include "storage-node/log/segment/segment_damage.h"
#include "storage-node/log/segment/time_index.h"
#include "storage-node/log/segment/txn_index.h"
#include "storage-node/log/segment/verified_bytes.h"

/* Positions in a segment are kept in 31 bits, on disk too. */
#define SEGMENT_SIZE_MAX INT32_MAX
#define TIMESTAMP_UNSEEN INT64_MIN

struct segment {
    int64_t base_offset;
    int64_t end_offset;           /* behind the last batch; base_offset if empty */
    int64_t max_timestamp;        /* TIMESTAMP_NONE: none */
    int64_t max_timestamp_offset; /* last offset of the batch that has it */
    int64_t first_timestamp;      /* the first batch's largest timestamp; TIMESTAMP_UNSEEN: nobody looked */
    int64_t created_ms;           /* wall clock; after a restart the best guess */
    int64_t latest_due_ms;        /* of the records that the due index has read (log_due.c); 0: none */
    uint32_t size;                /* bytes of batches in the file */
    uint32_t file_end;            /* the file goes on behind `size` up to here, see recycle.c; 0: it ends with `size` */
    uint32_t unindexed;           /* bytes since the last index entry */
    uint32_t first_crc;           /* in the name of its first mark (first_mark.h); 0: it has none */
    struct file_slot slot;        /* of the .log */
    struct file *pinned;          /* keeps the descriptor through which unsynced bytes were written; may be NULL */
    uint32_t dirty;                  /* the last bytes, whose writeback the log has not begun: segment_dirty_bytes */
    uint32_t lent;                   /* slices that are not taken back yet */
    uint32_t sent_end;               /* position after the last byte handed to a consumer since the log was opened */
    bool sent;                       /* somebody may have a slice: sockets hold pages of it for as long as they like */
    bool retired;                    /* truncated under a response in flight: the next batch starts a new segment */
    bool reindexed;                  /* a look-up found the indexes wrong, and they were made anew if that could help */
    struct offset_index offsets;
    struct time_index times;
    struct txn_index aborted;
    struct segment_damage damage;
    struct verified_bytes verified;
    uint64_t check_id; /* identifies these contents to a verification in steps (log_damage.c); 0: none has begun */
};

/* A truncation leaves `dirty` as it is. */
static inline uint32_t segment_dirty_bytes(const struct segment *segment)
{
    return segment->dirty < segment->size ? segment->dirty : segment->size;
}

/* Where a batch lies and what the segment must know of it. */
struct batch_place {
    int64_t base_offset;
    int64_t last_offset;
    int64_t max_timestamp;
    uint32_t position;
    uint32_t size;
};

/* Nothing on disk is touched: segment_open makes the file. Destroyed with segment_destroy. */
struct segment *segment_create(int64_t base_offset, int64_t now_ms);
/* Closes the files and frees; they stay on disk. */
void segment_destroy(struct log_files *files, struct segment *segment);
/* The .log, open with `flags` of enum file_flags. For writing only to write: in an overlay that copies the whole file.
 * Borrowed for the turn. If the file has been lost, a read fails with CORRUPT and a write continues in a new one. */
MUST_USE enum status segment_open(struct log_files *files, struct segment *segment, unsigned flags, struct file **file);
/* Opens the .log for reading and starts `cursor` before the batch at `position`. The cursor borrows `buffer` and the
 * file, and follows files->cold. */
MUST_USE enum status segment_cursor(struct log_files *files, struct segment *segment, struct space buffer,
                                    uint32_t position, struct batch_cursor *cursor);
/* Reads only the header of the batch at `position`. Fails as batch_cursor_next does. */
MUST_USE enum status segment_read_header(struct log_files *files, struct segment *segment, uint32_t position,
                                         struct batch_header *header);

/* Takes note of a batch that is in the file at the end: sizes, largest timestamp, index entries. The caller wrote
 * it. Entries are written when `waiting_max` wait: INDEX_WAITING_DUE, or INDEX_WAITING_MAX while workers write. */
MUST_USE enum status segment_note(struct log_files *files, struct segment *segment, const struct batch_place *place,
                                  uint32_t index_interval, uint16_t waiting_max);
/* Whether so many entries of one of its indexes are not in their file. */
bool segment_entries_wait(const struct segment *segment, uint16_t count);
/* Adds the largest timestamp up to now to the time index, unless that has it. */
MUST_USE enum status segment_index_largest_time(struct log_files *files, struct segment *segment);
/* Cuts off what lies behind the batches in the .log, if there is something. */
MUST_USE enum status segment_trim(struct log_files *files, struct segment *segment);
/* The same in any case: also blocks that were only reserved. */
MUST_USE enum status segment_cut(struct log_files *files, struct segment *segment);
/* Completes the indexes on disk and cuts off what lies behind the batches when no batch will follow, at a roll or a
 * stop. */
MUST_USE enum status segment_seal(struct log_files *files, struct segment *segment);
/* The same without new disk blocks, for a segment that is about to be deleted. Index entries that wait are dropped,
 * which leaves the indexes sparser, and the time index possibly without the largest timestamp. */
MUST_USE enum status segment_seal_expired(struct log_files *files, struct segment *segment);
/* Makes the empty files of both indexes now instead of with their first entries. In a directory that is being synced a
 * new name waits for the disk, and in that of a busy log a sync follows soon, see recycle.c. */
void segment_make_indexes(struct log_files *files, struct segment *segment);
/* Makes files for a new segment beside those of its name: the .log with `ending`, which its owner renames, and indexes
 * for segment_replace_indexes. The second closes and removes them again, and frees the segment. */
MUST_USE enum status segment_begin_beside(struct log_files *files, struct segment *segment, const char *ending);
void segment_drop_beside(struct log_files *files, struct segment *segment, const char *ending);
/* Indexes that were made anew take the places of the old ones, for which they have to be whole. */
MUST_USE enum status segment_replace_indexes(struct log_files *files, struct segment *segment);
/* Writes index entries that still wait; files are made only if there are any. */
MUST_USE enum status segment_write_waiting(struct log_files *files, struct segment *segment);
/* Makes a file's bytes durable. IO whatever it failed for, a full disk too: the system takes the pages for clean from
 * then on, and trying again would believe in them. */
MUST_USE enum status segment_sync_file(struct file *file);
/* Makes .log and both index files durable. */
MUST_USE enum status segment_sync(struct log_files *files, struct segment *segment);
/* Closes what is open; what waits in the indexes must have been written. */
void segment_rest(struct log_files *files, struct segment *segment);

/* A place to start walking from, at or before the batch that holds `offset`: from the index, and checked against the
 * segment, so a wrong index costs time only, once: it is made anew. */
MUST_USE enum status segment_seek(struct log_files *files, struct segment *segment, int64_t offset, uint32_t *position);
/* The place of the batch that a time index entry speaks of, or the segment's start if that batch says otherwise. */
MUST_USE enum status segment_seek_time(struct log_files *files, struct segment *segment,
                                       const struct time_entry *entry, uint32_t *position);
/* The same, but the batch at that place was read: *place, of size 0 if there is none but the segment's start. It
 * begins at `position_max` at most. `near` as for offset_index_find. */
MUST_USE enum status segment_seek_batch(struct log_files *files, struct segment *segment, int64_t offset,
                                        uint32_t position_max, uint32_t *near, struct batch_place *place);
/* The batch that has `header` and begins at `position`. */
struct batch_place batch_place_of(uint64_t position, const struct batch_header *header);
/* The first batch that ends at or behind `offset`. NOT_FOUND: none does. */
MUST_USE enum status segment_find(struct log_files *files, struct segment *segment, int64_t offset,
                                  struct batch_place *place);
/* The same, walking from the batch at `position`, which must not lie behind the one that is looked for. NOT_FOUND. */
MUST_USE enum status segment_find_from(struct log_files *files, struct segment *segment, uint32_t position,
                                       int64_t offset, struct batch_place *place);
/* Drops all batches from the one at `position`, whose base offset is `offset`, from .log and indexes and finds the
 * largest timestamp of what is left. Not synced. */
MUST_USE enum status segment_truncate(struct log_files *files, struct segment *segment, uint32_t position,
                                      int64_t offset);
/* Copies [*position, end) to the same position of `to`; stops at the end of `from`. *position advances only over what
 * was written, so the copy can resume there after an error. Blocking.
 * In `to`, each byte lies `shift` bytes earlier. */
MUST_USE enum status segment_copy_bytes(struct file *from, struct file *to, uint64_t *position, uint64_t end,
                                        uint64_t shift);
/* Replaces the .log with a synced copy of its first `size` bytes; descriptors that are open keep the old contents.
 * Blocking. segment_truncate must follow, and the directory is not synced. On failure the .log is unchanged. */
MUST_USE enum status segment_replace_with_prefix(struct log_files *files, struct segment *segment, uint32_t size);
/* As if the segment were empty, the .log's bytes left as they are: its indexes will be made anew. */
MUST_USE enum status segment_reset(struct log_files *files, struct segment *segment);
/* The largest timestamp that the time index knows below `offset_end`, TIMESTAMP_NONE without any entry. CORRUPT if its
 * last one makes no sense, or the batch itself says something else. `end_offset` becomes `offset_end`. */
MUST_USE enum status segment_load_max_timestamp(struct log_files *files, struct segment *segment, int64_t offset_end);
/* Adopts what the file of a sealed segment holds, which ends where the next begins, trusting its indexes. CORRUPT: they
 * are not as a roll leaves them, or the batches end elsewhere. */
MUST_USE enum status segment_load_sealed(struct log_files *files, struct segment *segment, int64_t end_offset);
/* Reads the first batch's timestamp if nobody did. */
MUST_USE enum status segment_load_first_timestamp(struct log_files *files, struct segment *segment);

#endif
