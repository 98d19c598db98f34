/* The one way to find a partition's records, for every kind of reader. It runs on the loop that owns the partition and
 * does not wait: a read whose data is not here or not verified yet returns STATUS_COLD, and the reader calls
 * partition_read_wait and then repeats it.
 *
 * Records below the local start come from the object store (storage-node/tier/cache). While they are downloaded, which
 * may take long, a read returns STATUS_PENDING, and the download goes on whether or not the reader waits. Every failure
 * of the store is STATUS_IO: it is never OUT_OF_RANGE, NOT_FOUND or an empty slice, on which readers skip records. */
#ifndef REPLICA_PARTITION_READ_H
#define REPLICA_PARTITION_READ_H

#include "storage-node/log/segment/cold_read.h"
#include "storage-node/replica/partition.h"

struct manifest;

/* The function of log/partition_log.h whose results and errors a read has. The first batch is always whole. */
enum read_kind {
    READ_BATCHES, /* partition_log_read */
    READ_RECORDS, /* partition_log_read_records */
    READ_LENT,    /* partition_log_lend; not with `header` or `aborted` */
    READ_BY_TIME, /* partition_log_find_time */
    READ_MAX_TIME /* partition_log_find_max_time */
};

/* To whom the downloads of a read belong. All zero: to the node itself. */
struct read_owner {
    uint64_t user;   /* a fair_user_id */
    uint64_t reader; /* tells that user's connections and share groups apart */
};

struct partition_read {
    enum read_kind kind;
    int64_t offset;      /* for a search by time: the batches that end below it do not count */
    int64_t end;         /* the reader's bound, exclusive */
    int64_t offset_stop; /* if positive, the slice ends with the batch that holds the offset before it */
    size_t bytes_max;
    int64_t timestamp_ms;            /* for READ_BY_TIME */
    struct max_time_search *largest; /* for READ_MAX_TIME */
    struct batch_header *header;     /* if not NULL, receives the header of the slice's first batch */
    /* If not NULL, is called after that with each aborted transaction that overlaps the slice. A read that then fails
     * may have reported some. */
    void (*aborted)(void *context, int64_t producer_id, int64_t first_offset);
    void *context;
    enum read_verification verification;
    bool remote; /* the log begins at partition_start_offset, not at the local start; not with READ_LENT */
    /* If not NULL, STATUS_PENDING moves its `link`, which must be initialized, to the download. `done` is called once
     * when that has ended, or with STATUS_PENDING while it is still queued, and the reader repeats the read.
     * list_remove cancels. No other field is used. */
    struct partition_wait *download;
    struct read_owner owner;
};

/* The source of the records below the local start. */
struct remote_reader {
    /* As partition_read, for a partition that has a partition_remote and `read->offset` among those records. NOT_FOUND:
     * the result is not among them. READ_MAX_TIME finds only a timestamp of at least `timestamp_ms`. */
    enum status (*read)(struct remote_reader *reader, const struct partition *partition,
                        const struct partition_read *read, struct cold_reads *cold, struct log_slice *slice);
    void (*note_position)(struct remote_reader *reader, const struct partition *partition, struct read_owner owner,
                          int64_t offset);
    /* OK, PENDING, IO or CLOSED. The result is borrowed until the caller returns to the loop. */
    enum status (*manifest)(struct remote_reader *reader, const struct partition *partition,
                            struct partition_wait *download, const struct manifest **manifest);
    /* The same without a download. NULL: it is not in memory. */
    const struct manifest *(*peek_manifest)(struct remote_reader *reader, const struct partition *partition);
    int64_t (*estimate_time)(struct remote_reader *reader, const struct partition *partition, int64_t offset);
};

/* The partition must have its log. `*slice` has a file only with STATUS_OK. `cold` belongs to the reader, which passes
 * it to each repetition, or clears it to give up; any result but STATUS_COLD clears it. */
MUST_USE enum status partition_read(const struct partition *partition, const struct partition_read *read,
                                    struct cold_reads *cold, struct log_slice *slice);
/* Has a worker load what the read missed, and then calls `done` on this loop. It cannot be cancelled, and borrows
 * `cold` until then. The partition may have been truncated or closed meanwhile. */
void partition_read_wait(struct env *env, struct cold_reads *cold, void (*done)(void *context), void *context);

/* A consumer continues at `offset`, whether or not it reads now. Its downloads below that may go; the others stay. */
void partition_note_position(const struct partition *partition, struct read_owner owner, int64_t offset);
/* Whether this follower's log begins above `offset` and its metadata does not have that offset in the store. The upload
 * may be newer than the metadata, so only the leader can tell whether the offset is out of range. */
bool partition_lags_store(const struct partition *partition, int64_t offset);
/* For a follower, whose metadata may be older than remote.storage.enable: true on every node that has a store. */
bool partition_may_be_tiered(const struct partition *partition);
/* For an offset that is only in the store: its timestamp, interpolated between the first and the greatest one of its
 * object. Downloads no records. -1: unknown, or not yet known. */
int64_t partition_estimate_time(const struct partition *partition, int64_t offset);

/* The leader epochs as clients see them: those of log/partition_log.h, and those that are only in the store. */

struct epoch_end {
    int32_t epoch;
    int64_t offset;
};

/* As partition_log_epoch_end. PENDING and `download` as for a read; IO; CLOSED. */
MUST_USE enum status partition_epoch_end(const struct partition *partition, int32_t leader_epoch,
                                         struct partition_wait *download, struct epoch_end *end);
/* -1: unknown, as when the manifest is needed and not in memory. Starts no download. */
int32_t partition_epoch_of(const struct partition *partition, int64_t offset);
int32_t partition_latest_epoch(const struct partition *partition); /* -1: none */

#endif
