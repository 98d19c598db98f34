/* The log of one partition: an ordered run of segments in a directory `TOPIC-N`, in Kafka's on-disk format.
 *
 *     log_start_offset          durable_end            written_end == log_end_offset (when written)
 *            |                       |                        |
 *     [ segment 0 ][ segment 1 ][ active segment ..............]
 *
 * Invariants:
 *   L1 log_start_offset <= durable_end <= written_end <= log_end_offset
 *   L2 offsets of batches in a segment ascend without overlap; every batch was checked before it was appended
 *   L3 an index entry never points behind what the segment file holds; indexes can be rebuilt from the segment alone
 *   L4 bytes on disk are the producer's, except base offset and partition leader epoch (outside the CRC)
 *   L5 after partition_log_open every batch below log_end_offset is whole: a torn tail was cut, also when the indexes
 *      claim more
 *
 * Life: partition_log_open and partition_log_destroy_files block and run in a job; everything else belongs to the loop
 * that partition_log_attach names. Appends of a turn are queued and written by one vectored write in
 * partition_log_flush, which the owner calls at the end of the turn or, if it has very much to write, later. */
#ifndef LOG_PARTITION_LOG_H
#define LOG_PARTITION_LOG_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/list.h"
#include "common/base/status.h"
#include "common/base/uuid.h"
#include "storage-node/log/log_config.h"
#include "storage-node/log/producers/producer_view.h"
#include "storage-node/log/segment/log_slice.h"
#include "storage-node/log/wal/disk_load.h"

struct batch_header;
struct buffer;
struct cold_reads;
struct env;
struct disk;
struct file;
struct file_cache;
struct partition_log;
struct log_journal_entry;
struct producer_room;
struct shared_wal;
struct tail_directory;
struct txn_index_entry;

struct partition_log_options {
    const char *directory;   /* of the partition; made if missing. Borrowed for the call */
    struct string topic;     /* borrowed for the call */
    /* Written to partition.metadata. On open it must match: EXISTS if it does not, or if the directory has records and
     * does not say whose they are. */
    struct uuid topic_id;
    int32_t partition;
    struct log_config config;
    int64_t recovery_point;   /* from recovery-point-offset-checkpoint: below it everything is synced. 0 if unknown */
    int64_t log_start_offset; /* from log-start-offset-checkpoint, 0 if none */
    bool clean;               /* the directory was shut down cleanly: nothing to scan */
    bool kept;                /* else: what was written is there, durable or not; only the writing process has died */
    bool reopened;            /* this process has had the log open, so log_start_offset is exact */
    bool taken;               /* a directory that does not say whose it is, empty or not, is somebody else's: EXISTS */
    bool fresh;               /* nothing of this name is on the disk: the call makes and reads nothing */
    /* The checkpoints on the disk may describe an earlier log of this partition, which was deleted. The open creates
     * the directory and marks it, so that no recovery applies that log's recovery point to this one. Not `fresh`. */
    bool successor;
    bool mirrored;  /* it has or had a source in another cluster, whose offsets may have gaps */
    int64_t now_ms; /* wall clock */
    /* What the log journal says of the log, if it was stopped `clean` or is `kept`; NULL: nothing. Borrowed for
     * the call. */
    const struct log_journal_entry *producers;
    /* Receives the intact batches that recovery cuts off after a bad one, and segments that were put back too late.
     * Borrowed for the call. NULL: they are deleted. */
    struct tail_directory *aside;
};

/* Opens or creates, recovering what a crash left: segments at or behind the recovery point are scanned batch by batch,
 * a torn write is cut and damage is recorded (log_damage.h), wrong indexes are rebuilt, producers are restored from
 * the newest usable .snapshot and the batches behind it. If what was written is `kept`, it is as after a clean stop,
 * but for the end that the last write may have left torn; what was not durable before is not made so, except for logs
 * of class fsync. STATUS_EXISTS (the directory is of another topic id), STATUS_UNSUPPORTED (it has messages of a format
 * from before Kafka 0.11, which stay as they are), STATUS_IO, STATUS_NO_SPACE... */
MUST_USE enum status partition_log_open(struct disk *disk, const struct partition_log_options *options,
                                        struct partition_log **log);
/* Gives the log to a loop. Shares env and cache for the log's life. `failed` is called (once, later) when a write or
 * sync has failed: the directory must be taken offline, the log refuses everything from then on. */
void partition_log_attach(struct partition_log *log, struct env *env, struct file_cache *cache,
                          void (*failed)(void *context, enum status status), void *context);
/* From now on, until the log is detached or closed, its producers count in `room`, which new ones are refused for when
 * it is full. Otherwise there may be any number. */
void partition_log_share_room(struct partition_log *log, struct producer_room *room);
/* From now on, until the log is detached or closed, small writes of class fsync become durable through `wal`, which
 * must be that of the log's loop and log directory. The log cannot be truncated or restarted meanwhile. */
void partition_log_share_wal(struct partition_log *log, struct shared_wal *wal);
/* Syncs the bytes that are durable only in the write-ahead log. Call before a detached log is closed to be opened
 * again, since new descriptors could miss a failed writeback. Blocks. IO: the directory must go offline. */
MUST_USE enum status partition_log_sync_logged(struct partition_log *log);
/* Whether all that is written becomes durable through that write-ahead log, without a sync of the log's own. */
bool partition_log_is_logged(const struct partition_log *log);
/* A stop is near: retention ends with the segment that it is at, the next start goes on with those behind it. */
void partition_log_prepare_stop(struct partition_log *log);
/* Takes the log from its loop, on that loop: partition_log_shutdown may then run in a job. It must be idle, and no sync
 * under way. */
void partition_log_detach(struct partition_log *log);
/* Frees the object; files stay. Nothing may be queued and no partition_log_sync unanswered; a sync that a roll has
 * started goes on without the log, a failure that was not told yet never is. */
void partition_log_close(struct partition_log *log);
/* Nothing queued, no partition_log_sync unanswered, a failure told. */
bool partition_log_idle(const struct partition_log *log);
bool partition_log_syncing(const struct partition_log *log); /* a job is under way for it, or about to start */
bool partition_log_made(const struct partition_log *log);    /* false: never written to, it has no directory */

struct append_result {
    int64_t base_offset;
    int64_t last_offset;
    /* -1 unless message.timestamp.type is LogAppendTime (set by the caller in the batch before) */
    int64_t append_time_ms;
};

/* Checks and appends one validated batch in one step: sequence check, offsets assigned and patched into the bytes with
 * `leader_epoch`, roll if the segment is full, queue for the turn's write. Borrows `batch` until
 * partition_log_flush. */
MUST_USE enum append_verdict partition_log_append(struct partition_log *log, struct space batch, int32_t leader_epoch,
                                                  struct append_result *result);
/* The same for a batch that a coordinator writes in a producer's transaction: of the producer only the epoch is
 * checked. / */
MUST_USE enum append_verdict partition_log_append_own(struct partition_log *log, struct space batch,
                                                      int32_t leader_epoch, struct append_result *result);
/* The log's jobs, and those that read its slices, are for the workers of this drive from now on: env_submit_to. */
void partition_log_set_drive(struct partition_log *log, uint16_t drive);
/* `behind`: this is a follower's log that is catching up, so no acknowledgement waits for its syncs. */
void partition_log_set_behind(struct partition_log *log, bool behind);
/* This follower's log is about to join the ISR. If it has recent records, bulk work keeps to its window for a while. */
void partition_log_expect_light_writes(const struct partition_log *log);
/* `wide`: the log's last write came in a request for many logs, whose small syncs must not delay those of others. */
void partition_log_set_wide(struct partition_log *log, bool wide);
/* What the logs of one loop share in one log directory. Starts zeroed. The first fields tell whether the disk takes
 * writes at once. */
struct disk_pace {
    uint64_t busy_until_ns;    /* monotonic: until then workers write */
    uint64_t busy_ns;          /* ... after a write that was slow */
    uint64_t suspect_until_ns; /* a write was slow: until then it is looked whether the next one sleeps */
    uint64_t grown;            /* bytes by which files have become longer since ... */
    uint64_t growing_ns;       /* ... this moment */
    struct disk_load load;
    /* These belong to log_round.c. */
    struct log_round *rounds[3]; /* by enum disk_class; NULL: none is in progress */
    uint64_t round_ns[3];        /* the duration of the last one */
    unsigned unchained_rounds;   /* so many more have no chain, because syncs did not share a commit */
    unsigned unchained_next;     /* the same after the next chain, if that breaks */
};
/* From now on partition_log_flush leaves a write to a worker while the disk is busy, and copies what is to be written.
 * Shares `pace` for the log's life. `written` is called with the context of partition_log_attach when written_end has
 * moved, not inside another call; or if a write has failed: what was appended behind written_end is gone then, and
 * partition_log_stale is true unless the log is offline. */
void partition_log_write_aside(struct partition_log *log, struct disk_pace *pace,
                               void (*written)(void *context, enum status status));
/* The log takes no appends any more, and has to be closed and opened anew: a disk that was full while workers wrote. */
bool partition_log_stale(const struct partition_log *log);

/* The base sequence that would continue the producer of `header` without a gap; the header's own if its epoch is
 * fenced. SEQUENCE_NONE: the log does not know the producer, and accepts any. */
int32_t partition_log_next_sequence(const struct partition_log *log, const struct batch_header *header);
/* Whether the producer has records of an open transaction in the log, of this epoch. */
bool partition_log_in_transaction(const struct partition_log *log, int64_t producer_id, int16_t producer_epoch);
/* For followers: appends one batch as the leader has it, with offsets and epoch. Producers are noted, never judged
 * (KAFKA-6003). Borrows `batch` until partition_log_flush. OUT_OF_RANGE: it begins before log_end_offset. */
MUST_USE enum status partition_log_append_copy(struct partition_log *log, struct bytes batch);
/* Writes everything queued and updates indexes. On failure what was queued is gone and the log end offset is back at
 * written_end: STATUS_NO_SPACE leaves the log online (the file is cut back, the next append may succeed), so does
 * STATUS_BUSY: a new log could not make its directory, because one of that name is there; any other failure takes it
 * offline. */
MUST_USE enum status partition_log_flush(struct partition_log *log);
/* something is queued, or a failed append is still to be told */
bool partition_log_dirty(const struct partition_log *log);
/* What partition_log_flush would take now, roughly in microseconds. */
uint32_t partition_log_flush_cost(const struct partition_log *log);

/* Asks for durability of all that is written, and waits for it up to `offset` (exclusive). One sync is in flight per
 * log; whatever was written meanwhile shares the next one.
 * `done` runs on the loop, at the end of a turn: STATUS_IO if the log went offline,
 * STATUS_OUT_OF_RANGE if the offset was cut away by partition_log_truncate. */
struct log_sync {
    struct list link;
    int64_t offset;
    void (*done)(struct log_sync *sync, enum status status);
};
void partition_log_sync(struct partition_log *log, struct log_sync *sync);
/* The log is to be closed and removed: syncs that wait end with CLOSED as soon as none is under way, also those that a
 * full disk holds up, and none begins any more. */
void partition_log_give_up(struct partition_log *log);

/* The look-ups that follow do not wait for the disk: they end with COLD instead (segment/cold_read.h). Borrows `cold`
 * until the next call; NULL: they may wait again. Outside log/ and replica/, look-ups go through partition_read. */
void partition_log_avoid_disk(struct partition_log *log, struct cold_reads *cold);

/* What such a look-up does about batches that may have come from the device and are not verified yet. */
enum read_verification {
    VERIFY_ON_WORKER, /* it ends with COLD */
    VERIFY_AT_ONCE,   /* it verifies them itself if they are cached: for a reader that cannot repeat the look-up */
    VERIFY_NOTHING,   /* for estimates from a header or a position; the slice must not be sent */
};
void partition_log_verify_reads(struct partition_log *log, enum read_verification verification);

/* Batches from the one that holds `offset` on, as many as end at or below `offset_max` (exclusive) and fit into
 * `size_max` bytes; if `first_whole` the first batch is given even if it alone is larger. Empty slice at offset_max.
 * STATUS_OUT_OF_RANGE: offset < log_start_offset or > log_end_offset. STATUS_CORRUPT: see log_damage.h. */
MUST_USE enum status partition_log_read(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                                        bool first_whole, struct log_slice *slice);
/* partition_log_read for consumers, with the first batch whole: the slice never has two empty batches in a row, and
 * starts with one only if that is all it holds, so that the consumer still advances. */
MUST_USE enum status partition_log_read_records(struct partition_log *log, int64_t offset, int64_t offset_max,
                                                size_t size_max, struct log_slice *slice);
/* The header of the first batch of a slice that a look-up has just returned. */
MUST_USE enum status partition_log_read_header(struct partition_log *log, const struct log_slice *slice,
                                               struct batch_header *header);
/* partition_log_read with `first_whole` for a reader that confirms when it has the whole slice. A segment is not
 * overwritten while it is lent, or after any other read. */
MUST_USE enum status partition_log_lend(struct partition_log *log, int64_t offset, int64_t offset_max, size_t size_max,
                                        struct log_slice *slice);
/* The slice that began at `first_offset` is in nobody's hands any more, no socket's either. Only in the leader
 * epoch in which it was lent: later the offset may be that of other records. */
void partition_log_take_back(struct partition_log *log, int64_t first_offset);
/* For a follower that has just appended `size` bytes from offset `from` on. Returns whether it is far behind the
 * leader's `high_watermark`; what it has copied then leaves the page cache (segment/backfill.h). */
bool partition_log_note_copied(struct partition_log *log, int64_t from, size_t size, int64_t high_watermark);
/* The bytes that are written from the first batch of `slice` on, which a look-up has just returned and is not empty. */
uint64_t partition_log_bytes_from(const struct partition_log *log, const struct log_slice *slice);
/* The age that retention.ms is compared with for the segment of a local offset; 0 if it is not known. No I/O. */
int64_t partition_log_retention_age_ms(const struct partition_log *log, int64_t offset, int64_t now_ms);
/* Bytes readable between two offsets, an upper estimate good enough for min_bytes. */
uint64_t partition_log_bytes_between(const struct partition_log *log, int64_t from, int64_t to);

/* The first batch from offset_min on, and below offset_max, that may hold a record with a timestamp >= `timestamp_ms`.
 * The caller looks into its records (batches may be compressed); if none is there it goes on behind the batch.
 * STATUS_NOT_FOUND: there is none. STATUS_BUSY: not so far, but the indexes were no help and many batches were looked
 * at; another call goes on from slice->next_offset. */
MUST_USE enum status partition_log_find_time(struct partition_log *log, int64_t timestamp_ms, int64_t offset_min,
                                             int64_t offset_max, struct log_slice *slice);

/* The progress of a search for the largest timestamp. It begins with all fields 0, or with next_offset alone set. */
struct max_time_search {
    int64_t next_offset;    /* the batches below it have been examined */
    int64_t best_end;       /* the offset after the best of them; 0: none has a timestamp */
    int64_t best_timestamp; /* of that batch */
};

/* The first batch with the largest timestamp below offset_max (ListOffsets' max timestamp). STATUS_NOT_FOUND if no
 * batch has a timestamp. STATUS_BUSY: a larger timestamp was deleted or is beyond offset_max, so the indexes were no
 * help, and many batches were examined; another call with the same `search` continues. */
MUST_USE enum status partition_log_find_max_time(struct partition_log *log, int64_t offset_max,
                                                 struct max_time_search *search, struct log_slice *slice);

/* Leader epochs (KIP-101, KIP-320). */
void partition_log_start_epoch(struct partition_log *log, int32_t leader_epoch); /* epoch begins at log_end_offset */
int32_t partition_log_latest_epoch(const struct partition_log *log);             /* -1: none */
/* The largest epoch <= `leader_epoch` that the log has, and the offset where it ended; if the log only has later ones,
 * `leader_epoch` itself and where the first of them begins. (-1, -1) if it has none. */
void partition_log_epoch_end(const struct partition_log *log, int32_t leader_epoch, int32_t *epoch,
                             int64_t *end_offset);
int32_t partition_log_epoch_of(const struct partition_log *log, int64_t offset); /* -1: unknown */

/* The local start offset: the first one in this replica's files. It is for replication, checkpoints and retention; what
 * clients see is partition_start_offset (replica/partition.h). */
int64_t partition_log_start_offset(const struct partition_log *log);
/* Whether the log may have lost its first segments, nothing of which was ever synced: a power cut can leave the name of
 * a later file alone. It looks the same when retention had deleted them. A follower asks its leader. */
bool partition_log_head_is_doubtful(const struct partition_log *log);
void partition_log_trust_head(struct partition_log *log);
/* Whether a damaged write-ahead log may have taken records that were durable. Every open says so, until the second
 * call, which blocks to remove a file. */
bool partition_log_may_lack_records(const struct partition_log *log);
void partition_log_accept_loss(struct partition_log *log);
/* Whether a recovery has cut intact batches after a bad or missing one. A torn write can leave that, but so can damage
 * to committed records. Also true after partition_log_doubt_tail. It stays true, across restarts, until
 * partition_log_trust_tail. */
bool partition_log_tail_is_doubtful(const struct partition_log *log);
/* Before partition_log_shutdown: makes the tail doubtful for the next open. Blocks. Returns whether that succeeded. */
MUST_USE bool partition_log_doubt_tail(struct partition_log *log);
void partition_log_trust_tail(struct partition_log *log);
int64_t partition_log_end_offset(const struct partition_log *log);     /* next offset to be assigned */
int64_t partition_log_written_end(const struct partition_log *log);    /* below: in the page cache, readable */
int64_t partition_log_durable_end(const struct partition_log *log);    /* below: survives a power failure */
uint64_t partition_log_cut_bytes(const struct partition_log *log); /* of batches that partition_log_open cut off */
enum status partition_log_failure(const struct partition_log *log); /* STATUS_OK unless the log is offline */
uint64_t partition_log_size(const struct partition_log *log);          /* bytes of all segment files */
/* The path of the partition's directory, for the caller to free with memory_free. */
char *partition_log_copy_directory(const struct partition_log *log);
size_t partition_log_segment_count(const struct partition_log *log);

/* Moves the log start forward (DeleteRecords, retention). STATUS_OUT_OF_RANGE behind `high_watermark`. Segments wholly
 * below are deleted (renamed to .deleted, removed after file_delete_delay_ms). The owner checkpoints the new start. */
MUST_USE enum status partition_log_delete_before(struct partition_log *log, int64_t offset, int64_t high_watermark);
/* Cuts everything at and behind `offset` (followers, recovery tools), in the middle of a batch that batch too. A gap
 * that compaction left in front of it is filled with an empty batch. Blocks and syncs. Where that ends below
 * log_start_offset it is partition_log_restart. While the recovery point on the disk is above the new end a file beside
 * the log says so: partition_log_checkpoint. Slices that were handed out never show the batches appended later. */
MUST_USE enum status partition_log_truncate(struct partition_log *log, int64_t offset);
/* Deletes everything; the log is empty and begins at `offset`: for a follower whose leader has nothing that old.
 * OUT_OF_RANGE: behind LOG_OFFSET_MAX. */
MUST_USE enum status partition_log_restart(struct partition_log *log, int64_t offset);

/* What the checkpoint `number`, the first is 1, is to have as recovery point. `written`: the last one that is on the
 * disk. */
int64_t partition_log_checkpoint(struct partition_log *log, uint64_t number, uint64_t written);
/* On a worker, of a detached log: partition_log_truncate, or partition_log_restart if `restart`. If that went well the
 * log can be attached again; otherwise it can only be closed, and opened anew. */
MUST_USE enum status partition_log_cut(struct partition_log *log, int64_t offset, bool restart, int64_t now_ms);
/* The first step of a partition_log_cut that saves the records from `offset` on, of which there must be some. The cut
 * must follow. After a failure, such as NO_SPACE, the log can only be closed and opened again; no record is lost. */
MUST_USE enum status partition_log_set_aside(struct partition_log *log, int64_t offset, struct tail_directory *aside);
/* A leader's epoch that has no records is forgotten: the log is to follow another leader, whose epochs count. */
void partition_log_drop_empty_epoch(struct partition_log *log);

/* Periodic care, to be called about once a second or less often, cheap when there is nothing to do: time-based roll,
 * segments below the log's start, interval flush, removal of .deleted files. True if log_start_offset moved. */
bool partition_log_maintain(struct partition_log *log, int64_t now_ms, int64_t high_watermark);
/* What retention has let go of. */
struct log_expired {
    size_t segments;
    uint64_t bytes;
    bool old;       /* by retention.ms; else all by retention.bytes */
    bool scheduled; /* retention.bytes took records that were not due yet */
};
/* Moves the log start offset to the high watermark if that lies inside a segment that has expired by retention.ms. A
 * follower with a full disk holds the high watermark there, and can then delete its copy. True if the offset moved. */
bool partition_log_expire_committed(struct partition_log *log, int64_t now_ms, int64_t high_watermark);
/* Retention by time and size, to be called as often as log.retention.check.interval.ms says: nothing above
 * high_watermark goes. True if log_start_offset moved. */
bool partition_log_retain(struct partition_log *log, int64_t now_ms, int64_t high_watermark,
                          struct log_expired *expired);
/* The offset to which those two would move the log start offset at most. */
int64_t partition_log_retention_end(const struct partition_log *log, int64_t now_ms, int64_t high_watermark);
/* The base offset of the active segment, which compaction leaves alone. */
int64_t partition_log_active_base(const struct partition_log *log);
/* Limits in the place of retention.ms and retention.bytes, whatever the cleanup policy is. -1: none. */
struct retention_limits {
    int64_t ms;
    int64_t bytes;
    bool deletes; /* the records are gone afterwards, and not just in the store, so they age from their append */
};
/* partition_log_retain with these limits. No record at or above `bound` goes. */
bool partition_log_retain_by(struct partition_log *log, struct retention_limits limits, int64_t now_ms, int64_t bound,
                             struct log_expired *expired);
/* The offset to which that would move the log start offset, even while deletion is paused. */
int64_t partition_log_expired_end(const struct partition_log *log, struct retention_limits limits, int64_t now_ms,
                                  int64_t bound);
/* True if maintenance has nothing to do before the next append but what a rare check finds in time (retention): no
 * unsynced data of an interval class, no files waiting for removal, no open segment that segment.ms will roll soon. */
bool partition_log_quiet(const struct partition_log *log);
/* Forgets producers without a transaction that appended nothing for `idle_ms`, however long the configuration would
 * keep them; nothing while something is queued. Returns how many it has looked at: of PRODUCERS_PER_STEP there may be
 * more, which the next call looks at. */
size_t partition_log_forget_producers(struct partition_log *log, int64_t idle_ms);
/* The same for as long as the configuration says, to be called as often as partition_log_maintain. */
size_t partition_log_expire_producers(struct partition_log *log);
void partition_log_configure(struct partition_log *log, const struct log_config *config);
const struct log_config *partition_log_config(const struct partition_log *log);

/* Transactions (KIP-98). The first offset that read_committed must not pass: of the oldest transaction that is open, or
 * whose marker is not below `high_watermark`. -1: none; the last stable offset is then the high watermark. */
int64_t partition_log_first_unstable(const struct partition_log *log, int64_t high_watermark);
/* Transactions whose markers are below `high_watermark` hold nothing back any more. To be called when it moves. */
void partition_log_settle_transactions(struct partition_log *log, int64_t high_watermark);
/* The aborted transactions that have records in [from, to). COLD as for look-ups: then some may have been told of. */
MUST_USE enum status partition_log_aborted(struct partition_log *log, int64_t from, int64_t to,
                                           void (*each)(void *context, int64_t producer_id, int64_t first_offset),
                                           void *context);

/* The same with the offsets of their markers. It treats `cold` as partition_log_avoid_disk does. */
MUST_USE enum status partition_log_aborted_spans(struct partition_log *log, int64_t from, int64_t to,
                                                 struct cold_reads *cold,
                                                 void (*each)(void *context, const struct txn_index_entry *entry),
                                                 void *context);

/* For a clean stop: flush, and sync of all that is not synced; blocking. In a job only after partition_log_detach.
 * STATUS_BUSY: a sync in flight holds the epoch file; again when it is done, or the stop is not a clean one. Without
 * `sync` everything is written only: then the caller makes the whole log directory durable, once for all logs in it,
 * and says so to each with partition_log_settle. */
MUST_USE enum status partition_log_shutdown(struct partition_log *log, bool sync);
void partition_log_settle(struct partition_log *log);
/* Of a detached log: partition_log_shutdown has something to sync. */
bool partition_log_unsettled(const struct partition_log *log);
/* Of a detached log, before partition_log_shutdown: without an entry in the log journal the next start would have
 * to look into the log's files. */
bool partition_log_ends_unsaved(const struct partition_log *log);
/* Adds that entry. Its loss costs time only. */
void partition_log_save_end(struct partition_log *log, struct buffer *out);

/* So much was written since the producers were written down last that they should be, for a start after a kill. */
bool partition_log_unsaved(const struct partition_log *log);
/* Adds an entry for the log journal if that is so, or if one was added before and no snapshot since and `again`.
 * Its loss costs time only. */
void partition_log_save_producers(struct partition_log *log, bool again, struct buffer *out);

/* Active producers. */
size_t partition_log_producer_count(const struct partition_log *log);
/* Tells of up to `count` of them, from `*at` on, which is 0 at first, and moves `*at`; false: that was the last. Those
 * that come or go between two calls may be told twice or not at all. */
bool partition_log_producers(const struct partition_log *log, size_t *at, size_t count,
                             void (*each)(void *context, const struct producer_view *producer), void *context);
/* Visits up to `count` of the producers that have an open transaction, oldest first, and returns how many it has
 * visited. `each` may be NULL. */
size_t partition_log_open_producers(const struct partition_log *log, size_t count,
                                    void (*each)(void *context, const struct producer_view *producer), void *context);

/* --- purging tombstones and transaction markers: log_purge.c --- */

/* Every tombstone and marker that was purged from this log, or from a log that it was copied from, lies below this
 * offset. 0: none was. */
int64_t partition_log_purged_end(const struct partition_log *log);
/* The leader epoch in which a mirror's leader emptied its log to copy it again, if this log descends from that one and
 * nothing was purged on the way. Otherwise 0. Of two logs with the same value, the shorter can continue the other. */
int32_t partition_log_recopy_epoch(const struct partition_log *log);
/* Records durably that this log, which is blank, is about to be copied from the leader of `leader_epoch`, which has
 * purged up to `purged_end`. Blocks. A full disk is no error: partition_log_purged_end then stays as it was. */
MUST_USE enum status partition_log_inherit_purge(struct partition_log *log, int64_t purged_end, int32_t leader_epoch,
                                                 int32_t recopy_epoch);
/* Whether the log has neither records nor an open transaction, so that it depends on no tombstone or marker. */
bool partition_log_is_blank(const struct partition_log *log);

#endif
