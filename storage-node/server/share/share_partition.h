/* A share-partition: one share group's use of one partition, on the loop that leads it, for one leader epoch. It
 * connects the rules (window/share_window.h) to the log, the share coordinator and the requests that wait.
 *
 * It is loaded by the first fetch, and closed when it is idle, fenced or deposed. One state write is in flight at a
 * time; all that changes meanwhile shares the next. Writes are numbered, and whoever depends on a change holds the
 * number of the write that will contain it, a ticket. An acknowledgement is answered when its ticket is committed.
 * So are acquired records, whose ticket is a write that began after their fetch arrived. A deposed leader cannot
 * commit such a write, so it delivers nothing that its successor had finished before the fetch was sent.
 *
 * Every event ends in share_partition_wake, and all work that is possible then is started at the end of the turn. */
#ifndef SERVER_SHARE_PARTITION_H
#define SERVER_SHARE_PARTITION_H

#include "common/metadata/topic_partition.h"
#include "storage-node/coordinator/share/share_state_client.h"
#include "storage-node/log/log_due.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/server/shard/scatter.h"
#include "storage-node/server/share/share_service.h"
#include "wire/share_acknowledge.h"

#define share_counts share_acknowledge_response_responses_partitions_counts

struct dead_letter_job;
struct handout;
struct share_item;

/* What the partitions of one request have in common. Other shards change only the atomic fields. */
struct share_demand {
    struct string group_id;
    struct read_owner owner; /* of a ShareFetch: its principal and the group */
    uint64_t session;
    int32_t max_records;
    int32_t min_bytes;
    atomic_llong records_left;
    atomic_llong bytes_left;
    atomic_llong work_ns; /* with pacing: how much of the budget is spent (window/share_pace.h); starts at 0 */
    bool strict; /* KIP-1206: never exceed max_records */
    bool renews;
    bool describes;
    /* Called on an item's shard when it has got records or an error, or has stopped being busy. It must not call into
     * the share-partition. */
    void (*changed)(struct share_item *item);
};

/* What a request for the counts learns about a seek (seek_preview.h). */
struct share_preview {
    enum { PREVIEW_NONE, PREVIEW_WANTED, PREVIEW_COUNTING, PREVIEW_KNOWN } state; /* NONE also after a failure */
    struct share_seek seek;
    int64_t dropped;
};

/* One partition of a request. It starts zeroed, but for the fields up to `fetches` and the two links. */
struct share_item {
    struct scatter_link link;
    struct share_demand *demand;
    struct topic_partition id;
    const struct share_acknowledgement_batch *batches;
    int32_t batch_count;
    bool named; /* by the request, and not only by its session */
    bool fetches;
    /* For the request's use. */
    bool queued;  /* it has waited for records */
    bool awaited; /* its part waits until it is not busy */
    struct scatter_part *part;
    /* Results. */
    int16_t error;
    int16_t acknowledge_error;
    int32_t lock_duration_ms; /* 0: unknown */
    bool delivers;            /* `handout` is to be sent, unless its locks expire first */
    struct handout *handout;  /* the request frees it; NULL: none */
    struct share_counts *counts; /* the request allocates it, if it describes */
    struct share_preview preview;
    /* Private. */
    struct share_partition *partition; /* valid while a link is in its list */
    struct list waiting_link;
    struct list commit_link;
    uint64_t arrival; /* the writes that had begun */
    uint64_t acknowledge_ticket;
    uint64_t ticket;
    bool preparing; /* a worker has `handout` */
    bool impatient; /* min_bytes does not apply any more */
};

struct share_partition {
    struct share_service *service;
    struct shard *shard;
    struct list link;
    struct share_key key;        /* owns the group id */
    struct partition *partition; /* NULL once closed. Its log may be used only while it is online */
    struct partition_wait reader;
    int32_t leader_epoch;
    int32_t awaited_epoch; /* not loaded: the stored state's writer, whose end the store must tell first; else -1 */
    struct share_config config; /* owns the name of the dead-letter topic */
    int64_t config_offset;      /* of the image that `config` is from */
    bool ordered;               /* as the window was built; when the config differs, it drains and closes */
    bool committed_only;        /* likewise. Reads obey these two, because the config may change back */
    bool fetched_early; /* the last fetch ended without records while the state or the log was being read */
    bool loaded;
    bool full; /* counted in the tally's full_windows */
    struct share_window window;
    struct share_time time; /* of the current event */
    struct env_hook hook;
    struct env_timer timer;
    uint64_t used_ns;
    uint32_t jobs; /* callbacks to come, which keep a closed share-partition in memory */
    /* The sessions that have fetched lately, which share the locks. */
    struct map members;
    struct list members_by_age;
    struct list waiting;    /* of items that want records or counts, in order of arrival */
    struct list committing; /* of items whose ticket is not committed, or that are preparing */
    struct share_state_call call;
    uint64_t writes_begun;
    uint64_t writes_committed;
    uint64_t written_ns;
    bool write_wanted; /* even if nothing has changed */
    /* handout.c */
    bool suspects_wait; /* the last hand-out was of suspect records, so the others go first */
    /* share_read.c */
    struct cold_reads cold; /* what the read of `cold_offset` has missed; a worker has it while `prefetching` */
    int64_t cold_offset;
    struct partition_wait download; /* wakes the share-partition when the download that it last missed has ended */
    struct read_owner owner;        /* of the last fetch */
    bool prefetching;
    /* read_ahead.c */
    bool scanning;
    bool recount;       /* a request for the counts has arrived since the pending records were last counted */
    int64_t reset_from; /* for a start by time: no record below it qualifies */
    struct due_query query;
    uint64_t read_pause_ns; /* after an error, nothing is read ahead before this time */
    int64_t furthest_start; /* as in struct share_progress */
    struct share_admission {
        int64_t end;        /* with key order, only the records below it may be admitted */
        int64_t next_end;   /* becomes `end` when the due cursor has passed ... */
        int64_t next_at_ms; /* ... the time at which the log was readable up to there */
    } admission;
    /* seek_preview.c */
    struct due_query preview_query;
    bool previewing; /* that query is in flight */
    /* dead_letters.c */
    struct dead_letter_job *letters; /* NULL: none are under way */
    uint64_t letter_pause_ns;
    uint64_t letter_backoff_ns;
};

/* --- for requests, on the shard that owns the item's partition --- */

/* Applies the item's acknowledgements. */
void share_item_acknowledge(struct shard *shard, struct share_item *item);
/* Hands the item records, or its counts, now or as soon as there are any. Does nothing if it has a result or waits. */
void share_item_wait(struct shard *shard, struct share_item *item);
/* Makes a last attempt to hand the item records, and ends its wait. */
void share_item_stop_waiting(struct shard *shard, struct share_item *item);
/* Stops waiting for anything but a worker. Records go back, and an uncommitted acknowledgement times out. */
void share_item_abandon(struct share_item *item);
/* Whether the share-partition or a worker still uses the item. */
static inline bool share_item_is_busy(const struct share_item *item)
{
    return item->preparing || !list_empty(&item->waiting_link) || !list_empty(&item->commit_link);
}
/* Releases the locks of a session that has ended, in all of the shard's share-partitions. */
void share_partitions_end_session(struct share_service *service, uint64_t session);

/* --- for the files of this folder --- */

/* NULL if it is not open. */
struct share_partition *share_partition_find(const struct share_service *service, const struct share_key *key);
/* Fails all waiting items with `error`, which may be NONE, and frees the share-partition in a later turn. */
void share_partition_close(struct share_partition *share, int16_t error);
void share_partition_wake(struct share_partition *share);
/* For a callback that was counted in `jobs`. Returns whether the share-partition is still open. */
bool share_partition_job_done(struct share_partition *share);
/* Called when the worker has finished the item's hand-out. The share-partition may be gone by then. */
void share_item_prepared(struct share_item *item);
/* The number of a write that contains all changes so far, and is not among the first `after`. */
uint64_t share_partition_ticket(struct share_partition *share, uint64_t after);
/* The offset below which the group may see records. */
int64_t share_partition_readable_end(const struct share_partition *share);
/* Whether records must be inspected before they are delivered. */
bool share_partition_inspects(const struct share_partition *share);

#endif
