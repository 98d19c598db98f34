/* One replica of a partition on the loop that owns it: its role, its high watermark, and who waits for it to move.
 *
 *     append -> (turn end) written -> synced -> high watermark moves -> acks=all answered, fetches woken
 *                             \-> followers fetch -> have kept it ---/
 *
 * Of a request for very many partitions some are written later than at the turn's end: replica_writes.c.
 *
 * What every member of the in-sync replicas has kept is committed (followers.h); a single replica is the whole ISR.
 * What "kept" means is the topic's durability class: synced (fsync), or written to the page cache (interval, memory).
 *
 * Invariants:
 *   P1 high_watermark <= log end, never goes back in a process; after a crash that of a single replica starts where
 *      recovery ended, and with the fsync class that is never below what was shown to a consumer
 *   P2 only a leader appends; the leader epoch in each batch is the one of the role
 *   P3 waiters are called in the order of their offsets, each exactly once */
#ifndef REPLICA_PARTITION_H
#define REPLICA_PARTITION_H

#include "common/base/bytes.h"
#include "common/base/list.h"
#include "common/base/status.h"
#include "common/base/uuid.h"
#include "common/config/cluster/topic_config.h"
#include "common/env/env.h"
#include "common/tier/removals.h"
#include "storage-node/log/partition_log.h"
#include "storage-node/log/wal/shared_wal.h"
#include "storage-node/replica/byte_rate.h"
#include "storage-node/replica/disk_forecast.h"
#include "storage-node/replica/followers.h"
#include "storage-node/replica/partition_role.h"
#include "storage-node/replica/refused_writes.h"

struct image;
struct peer_probes;
struct power_loss;
struct remote_reader;
struct replica_job;
struct replica_move;
struct replica_set;
struct replica_stall;
struct transaction_marker;

/* What the partitions of a topic on one loop share. */
struct topic_state {
    struct uuid id;
    char *name;
    struct topic_config config; /* what handlers look at */
    struct log_config log;      /* what its logs do, from the same values */
    uint32_t references;        /* partitions */
    int64_t policy;             /* a digest of the settings by which records are removed; never 0 */
    int64_t first_policy;       /* when the loop opened the topic */
};

enum partition_state {
    PARTITION_LOADING, /* its log is being opened on a worker */
    PARTITION_ONLINE,
    PARTITION_OFFLINE, /* its directory failed */
    PARTITION_CLOSING  /* deleted or moved; goes away when its last sync is back */
};

/* What a replica knows about the end of its log. A leader in one of the three states of doubt serves no client. */
enum tail_state {
    TAIL_UNOPENED,
    TAIL_RECOVERED, /* about to be opened for the first time after a power failure */
    TAIL_DOUBTED,   /* in doubt: it is electable, but may have lost committed records without a trace */
    TAIL_AWAITED,   /* in doubt, and it has logged that it waits for its followers */
    TAIL_CAUGHT_UP, /* in doubt until it joins the ISR: it has reached a leader's high watermark from outside */
    TAIL_TRUSTED,   /* it leads without a wait, but a follower with a longer log still takes over */
    TAIL_CONFIRMED  /* see partition_is_confirmed */
};

enum wait_event {
    WAIT_WRITTEN,   /* the log is written up to `offset` (acks=1) */
    WAIT_DURABLE,   /* this replica has kept it up to `offset` */
    WAIT_COMMITTED, /* the high watermark has reached `offset` (acks=all) */
    /* The high watermark is above `offset` and bytes_appended has reached `bytes`, or the state or role has changed.
     * To wait for N more readable bytes, ask for bytes_readable + N: the call may come early, never late. */
    WAIT_READABLE,
    /* The partition is online, offline or gone, or the set stops. Only while partition_is_awaited or it does not lead.
     * Waiters are called in order of arrival; `bytes` is the size of the batch that will be appended, or 0. */
    WAIT_LOADED,
    /* More is written, or the high watermark or role has changed. Repeats until cancelled. `done` must not touch the
     * partition or its waiters, except that it must cancel itself when the partition is PARTITION_CLOSING. */
    WAIT_CHANGES
};

/* To wait on a partition: embed this struct, set `event`, `done` and what the event names, and pass it to
 * partition_wait or partition_append. `done` is called later, never inside that call. list_remove on `link` cancels.
 * Only the first three events can fail; the others report STATUS_OK, and the waiter inspects the partition again. */
struct partition_wait {
    struct list link;
    void (*done)(struct partition_wait *wait, enum status status);
    int64_t offset;
    uint64_t bytes;
    enum wait_event event;
    bool bulk;    /* an append that is one of very many: written incrementally, not at the end of the iteration */
    bool own;     /* sequence numbers are not checked: a coordinator's append, or see produce/batch_order.c */
    bool lasting; /* WAIT_COMMITTED: a commit by the next leader counts too */
    bool seen;    /* private: WAIT_READABLE was checked, and not due */
};

/* Those who wait for one partition; there while anybody does. */
struct load_queue {
    struct partition *partition;
    struct list watches;  /* of struct partition_wait, in the order in which they came */
    struct env_step step; /* tells them that it is online, a part of them in each turn */
    bool calling;         /* a waiter's callback is running, and the next waiter must not overtake it */
};

/* What the partitions of a shard share, and how they request work from set/, which lies above them and fills this. */
struct partition_host {
    struct env *env;
    int32_t node_id; /* this and the next five are as in struct replica_set_options */
    uint64_t replica_lag_ns;
    void (*isr_proposed)(void *context, struct partition *partition, const struct isr_member *isr, size_t count);
    void (*wait_expired)(void *context, struct partition *partition);
    bool (*is_dispensable)(void *context, const struct partition *partition, int32_t id);
    void *context;
    const bool *stopping; /* these three point into the replica set */
    const bool *unregistered;
    struct disk_pace *paces;
    void (*mark_dirty)(struct partition *partition, bool bulk); /* set/replica_set.h describes these six */
    void (*begin_sync)(struct partition *partition);
    void (*end_sync)(struct partition *partition);
    void (*activate)(struct partition *partition);
    void (*reopen)(struct partition *partition);
    void (*role_changed_in_gap)(struct partition *partition);
    struct list missing; /* partition_commit.c: partitions that wait for a follower, until the timer fires */
    struct env_timer missing_timer;
    struct peer_probes *probes; /* set by the shard; NULL: no follower is ever found silent */
    struct remote_reader *remote; /* set by the shard; NULL without a store: partition_read.h */
    struct list unacked;        /* partition_commit.c: partitions with records that an in-sync follower lacks */
    struct list unacked_due;    /* those of them that the current poll has yet to visit */
    struct env_timer unacked_timer;
    struct list resigned; /* partition_handover.c: partitions with `lasting` appends, until the timer fires */
    struct env_timer resigned_timer;
    struct refused_writes refusals; /* partition.c, like the next and the counters */
    uint64_t producer_refused_ns;   /* when a log last failed an append, as for lack of producer state; 0: never */
    struct replica_tally {
        uint64_t isr_shrinks; /* of partitions that this node leads */
        uint64_t isr_expands;
        uint64_t silent_followers;    /* partition_commit.c: counted once for each partition that they held up */
        uint64_t bytes_copied;        /* from leaders */
        uint64_t remote_restarts;     /* set/replica_care.c: see partition_must_restart */
        struct shared_wal_counts wal; /* lent to the write-ahead logs */
    } tally;
};

/* Each part has one writing file, named above it; tests/lint/tidy.py checks that. set/replica_open.c also gives the
 * parts their initial values, and any file in replica/ may unlink a partition from a queue. Code outside replica/
 * writes nothing, and reads the nested structs through accessors only. */
struct partition {
    /* set/replica_open.c */
    struct replica_set *set;
    struct partition_host *host;
    struct topic_state *topic;
    struct partition_log *log; /* NULL while loading */
    struct list set_link;      /* in the set's list of all */
    uint64_t number;           /* ... which is ordered by it */
    int32_t index;
    enum partition_state state;
    uint16_t directory; /* index of its log directory; a finished move changes it */
    int64_t recovery_point;   /* what the next checkpoint says while the log is not open */
    int64_t log_start_offset; /* likewise */
    bool lacks;               /* its log has lost records, which the controllers do not know yet */
    struct partition_opening {
        struct replica_job *gap; /* loading: its log is open, but lacks records, and the controllers must know first */
        struct env_hook close_hook; /* closing: waits until the log has told all that it has to tell */
        bool remove;                /* closing: its files go too */
    } opening;

    /* partition.c */
    struct partition_role role;  /* its lists are the partition's own */
    struct followers *followers; /* NULL: it does not lead, or is the only replica */
    int64_t high_watermark;      /* until the log is open, set/replica_open.c keeps the checkpoint's value here */
    uint64_t elected_ns;         /* since when it leads what another one led before; 0: it does not */
    uint64_t bytes_appended;     /* since the partition is here; batches that were not kept count too */
    uint64_t bytes_readable;     /* what bytes_appended was when last all of it was below the high watermark */
    struct byte_rate produced;   /* batches that this replica appended as the leader */
    struct byte_rate consumed;   /* records read for consumers, including a few that a full response left out */
    int64_t lent_end;            /* this node has sent no follower a record from this offset on */
    struct partition_progress {
        struct log_sync sync;
        int64_t leader_watermark; /* as the leader told it: a follower's own is that as far as its log reaches */
        int64_t told_end;         /* the log was written so far when readers were told last, ... */
        uint64_t told_starts;     /* ... and this was the sum of its local and its first offset */
        bool told_unknown;        /* ... and partition_end_is_known was false */
        bool yielding;            /* see partition_is_elected */
        bool syncing;
        bool adopting;  /* partition_adopt_copy has work to do */
        bool caught_up; /* see partition_has_caught_up */
    } progress;

    struct partition_waits {      /* partition_wait.c */
        struct list appends;      /* WAIT_WRITTEN, WAIT_DURABLE and WAIT_COMMITTED, by offset */
        struct list watches;      /* WAIT_READABLE */
        struct list readers;      /* WAIT_CHANGES */
        struct load_queue *loads; /* WAIT_LOADED; NULL: nobody waits */
        uint64_t watched_least;   /* with fewer bytes appended none of `watches` that was `seen` is due */
        bool watch_due;           /* a watch began behind the high watermark: the turn's end wakes it */
    } waits;
    struct partition_handover {    /* partition_handover.c */
        struct list resigned_link; /* in host->resigned */
        uint64_t resigned_ns;      /* since when another one leads that it led before; 0: it did not */
    } handover;
    struct partition_hidden { /* partition_start.c: the leader's last removal of a backed-up topic's records */
        int64_t start;        /* of what the controllers had yet to commit */
        int64_t end;          /* 0: there was none in this leader epoch */
        int64_t time_ms;
        uint64_t shortage_ns; /* when the wait of partition_time_shortage began; 0: there is none */
        int32_t leader_epoch;
        enum removal_cause cause;
        bool blocks_mirror; /* see partition_hasten_backup */
    } hidden;
    struct partition_tail { /* partition_tail.c */
        int64_t opened_end; /* the log end offset when this process first opened the log */
        enum tail_state state;
    } tail;
    struct partition_purge {    /* replica_purge.c */
        int64_t replicated_end; /* compacted topics: every assigned replica has all below */
        int64_t granted_end;    /* leading: followers may purge below */
        uint64_t settled_ns;    /* leading: when replicated_end may rise again; 0: a follower is not fetching */
    } purge;
    struct partition_writes {   /* set/replica_writes.c */
        struct list dirty_link; /* in one of the set's lists of logs to write */
        bool bulk;              /* what came last was one of very many: its sync may wait */
        bool syncs_in_bulk;     /* the present one counts as such */
    } writes;
    struct partition_repair {         /* set/replica_repair.c */
        struct replica_repair *own;   /* NULL: the replica is neither damaged nor being repaired */
        struct repair_source *source; /* the last verification for a damaged follower; NULL: none */
    } repair;
    struct size_history sizes;     /* set/replica_growth.c */
    struct replica_stall *stall;   /* set/replica_stalls.c: NULL unless it holds up clients */
    struct power_loss *power_loss; /* set/replica_power_loss.c: NULL unless it may have lost unsynced records */

    struct list missing_link;    /* partition_commit.c: in host->missing */
    struct list unacked_link;    /* partition_commit.c: in host->unacked or host->unacked_due */
    struct list active_link;     /* set/replica_care.c: in a list of logs that need maintenance soon */
    struct list compaction_link; /* set/replica_compaction.c: in the queue of logs to compact */
    int64_t last_record_epochs;  /* set/replica_last_record.c: nothing is left to do in the leader epochs below */
    int64_t lost_end;            /* shared_loss.c: see shared_loss_set_end */
    struct replica_move *move;   /* set/replica_move.c: to another log directory; NULL: none */
    bool held;                   /* set/replica_move.c: its log is about to leave the loop, so new batches wait */
    bool shut;                   /* set/replica_shutdown.c: its files have everything that was in memory */
};

/* What it costs to append a batch (env_spend): those that became ready together are appended by and by. */
static inline uint32_t append_cost(size_t size)
{
    return 3 + (uint32_t)(size / 4096);
}

/* Registers `wait`, which must be in no list. */
void partition_wait(struct partition *partition, struct partition_wait *wait);
/* Whether the event of `wait`, which must be one with an offset, has occurred. */
bool partition_wait_is_due(const struct partition *partition, const struct partition_wait *wait);
/* For partition.c: call the appends that are due; the watches that are, or `all`; those due since they began. */
void partition_finish_appends(struct partition *partition);
void partition_wake_watches(struct partition *partition, bool all);
void partition_wake_overdue(struct partition *partition);
/* The waiters for WAIT_READABLE, WAIT_CHANGES or (if there is one) WAIT_LOADED, oldest first, for finding one's own. */
static inline const struct list *partition_waiters(const struct partition *partition, enum wait_event event)
{
    const struct partition_waits *waits = &partition->waits;

    return event == WAIT_LOADED ? &waits->loads->watches : event == WAIT_CHANGES ? &waits->readers : &waits->watches;
}
/* Ends all waiters with `status`, e.g. when the partition goes away or offline. */
void partition_fail_waiters(struct partition *partition, enum status status);
enum append_kind { APPENDS_ALL, APPENDS_LASTING, APPENDS_OTHERS };
/* Ends with `status` those whose appends are of that kind and end behind `offset`. */
void partition_fail_appends(struct partition *partition, enum append_kind kind, int64_t offset, enum status status);
/* Has all others look again, who wait for records or for the partition. */
void partition_send_away(struct partition *partition);
/* The role as the metadata says, whose lists are copied. Taken up when the partition is online. One that is older than
 * what is known already is ignored. */
void partition_set_role(struct partition *partition, const struct partition_role *role);
/* Called by the set when the partition comes online and when it goes away. */
void partition_go_online(struct partition *partition);
void partition_drop_role(struct partition *partition);
/* Appends one validated batch; borrowed until it is written: to the end of the turn, of a bulk until `wait` is called.
 * On APPEND_OK and APPEND_DUPLICATE `wait`, if not NULL, is called later, never inside this call. APPEND_FAILED once
 * the set is stopping, on a mirror, and while partition_adopt_copy fails. */
enum append_verdict partition_append(struct partition *partition, struct space batch, struct partition_wait *wait,
                                     struct append_result *result);
/* Writes what was appended. Called by the set at the turn's end, or later for a bulk; may be called before. */
void partition_flush(struct partition *partition);
/* Whether appended batches are not written yet. False while a worker has the log, although appends may still wait. */
bool partition_is_dirty(const struct partition *partition);
/* As partition_log_write_aside has it; `context` is the partition. */
void partition_written(void *context, enum status status);
/* What that would take now, roughly in microseconds. */
uint32_t partition_flush_cost(const struct partition *partition);
/* Whether a batch has to wait for WAIT_LOADED, so as not to overtake another. */
static inline bool partition_is_awaited(const struct partition *partition)
{
    return partition->state == PARTITION_LOADING || partition->held || partition->waits.loads != NULL;
}
/* Called by the set when the partition is online. */
void partition_tell_loaded(struct partition *partition);
/* Somebody gave up waiting for that. */
void partition_end_loads(struct partition *partition);
/* After periodic care: what retention moved may concern watchers, what an interval flush kept may move the high
 * watermark. */
void partition_advance(struct partition *partition);

/* The partition's first offset, wherever its records are stored: the log start offset of clients, DeleteRecords, share
 * groups and metrics. It is below partition_log_start_offset while records are only in the store, and above it while
 * removed records wait for their backup. */
int64_t partition_start_offset(const struct partition *partition);
static inline bool partition_hides_records(const struct partition *partition)
{
    return partition_start_offset(partition) > partition_log_start_offset(partition->log);
}
/* For partition.c: deletes the records that the role says are removed, unless they are held. This replica still has
 * them if it was down then, or has crashed before its next checkpoint. Returns an offset below which all is
 * committed. */
int64_t partition_apply_log_start(struct partition *partition);
/* Leading: moves partition_start_offset up to `offset`, at most the high watermark, and keeps the files. */
void partition_hide_before(struct partition *partition, int64_t offset, enum removal_cause cause, int64_t time_ms);
/* Leading: for how many nanoseconds a disk has needed the room of hidden records, without a backup releasing any. */
uint64_t partition_time_shortage(struct partition *partition, bool needs_room);
/* The end of the removed records that this log has or had. It is below the log start offset of the metadata if the log
 * was cut since, as by an unclean election or a reversal: the later offsets then belong to other records. */
int64_t partition_removed_end(const struct partition *partition);
/* Leading: the mirror must empty its log, so its hidden records cannot wait for the periodic backup. */
void partition_hasten_backup(struct partition *partition);
static inline const struct partition_hidden *partition_hidden(const struct partition *partition)
{
    return &partition->hidden;
}
/* Whether the metadata lacks that removal. */
bool partition_start_is_uncommitted(const struct partition *partition);
/* The last stable offset (KIP-98): below it every transaction is decided, and the decision committed. It lies between
 * the log start offset and the high watermark. */
int64_t partition_stable_end(const struct partition *partition);

/* Leading: false until the metadata has `offset` as the log start of a tiered partition, in this leader epoch. To the
 * next leader a local deletion alone looks like local retention: it would serve the uploaded records, then a gap. */
bool partition_may_delete_before(const struct partition *partition, int64_t offset);
/* Requires that. Statuses as partition_log_delete_before. The start moves even if no file can be deleted now. */
MUST_USE enum status partition_delete_before(struct partition *partition, int64_t offset);

/* --- tiered storage: remote_log.h --- */

/* Whether the topic has remote.storage.enable. Its retention is then applied by the leader's storage-node/tier. */
bool partition_is_tiered(const struct partition *partition);
/* What the store holds of the partition, on followers too; NULL: nothing. Borrowed until the role changes. */
const struct remote_log *partition_remote(const struct partition *partition);
/* Whether the log's producers may still be those of a mirror's source. */
static inline bool partition_has_source_producers(const struct partition *partition)
{
    return partition->role.mirror.active || partition->progress.adopting;
}
/* Whether the metadata names this node as the leader. It yields, and acts as a replica of a partition without a leader,
 * while its log must restart or its remote log `blocks`: it could otherwise assign an uploaded offset again. */
static inline bool partition_is_elected(const struct partition *partition)
{
    return partition->role.leader || partition->progress.yielding;
}
/* Whether the partition is online and elected, and its log does not continue the uploaded records. The store wins:
 * maintenance restarts the log at the remote end. One that has only forgotten producers gets those, and is kept. */
bool partition_must_restart(const struct partition *partition);
/* Leading: whether uploaded transactions have lost their markers with the log after the remote end. Appends fail until
 * storage-node/tier has written them again, because a producer's next marker would otherwise decide them. */
bool partition_lacks_markers(const struct partition *partition);
/* Leading, and not held: sets the markers' timestamps, appends and writes them. Returns whether that succeeded. */
bool partition_write_markers(struct partition *partition, struct transaction_marker *markers, size_t count);

/* --- mirrors --- */

/* Whether a reversed partition is online and still has records that its source never got. The leader cuts them. */
bool partition_has_doomed_tail(const struct partition *partition);
/* Whether a follower whose log differs from its leader's from `diverging_offset` on has records that a reversal has
 * discarded. The follower may have been absent until after the next promotion. */
bool partition_tail_is_discarded(const struct partition *partition, int64_t diverging_offset);
/* Whether a follower may hold a discarded tail that partition_tail_is_discarded cannot recognize: the leader has
 * deleted the records at the cut, or the stored promotion lacks the cut's epoch. */
bool partition_tail_may_be_discarded(const struct partition *partition, int64_t diverging_offset, int64_t leader_start);
/* Whether a reversal has discarded the marker of a transaction that compaction has already passed. The new source
 * aborts that transaction, but here its records may have replaced earlier ones. The partition must be online. */
bool partition_lost_compacted_marker(const struct partition *partition);
/* Whether an online follower has to record its leader's `compacted_end` before it appends that leader's records. It may
 * lead when a reversal discards the records that have replaced those which it never got. */
bool partition_must_inherit_compaction(const struct partition *partition, int64_t compacted_end);
/* Whether the partition is a reversed, compacted mirror that has committed nothing beyond the cut. Its leader may have
 * emptied its log in order to copy it again (copy_rules.h, M3). */
bool partition_may_be_recopied(const struct partition *partition);
/* The offset below which an online partition has only copied records. At least the log start offset. */
int64_t partition_copied_end(const struct partition *partition);
/* What every leader of a promoted mirror does before it accepts a write: it aborts the transactions that were open in
 * the copy, and forgets the copied producers whose ids may collide. False: not done yet, as on a full disk. Maintenance
 * calls it too. Cheap for all other online partitions. */
bool partition_adopt_copy(struct partition *partition);

/* --- another leader: partition_handover.c --- */

/* Another one leads what this node has led. Appends that are `lasting` wait on: the next leader commits them, or has
 * them cut off, which ends them with STATUS_NOT_LEADER. After a moment of neither they end with STATUS_CLOSED. */
void partition_resign(struct partition *partition);
/* Whether there are such. What comes behind them may wait by WAIT_LOADED, too. */
bool partition_awaits_successor(const struct partition *partition);
/* Whether another one leads what this node led a moment ago: not all producers know that yet. */
bool partition_led_lately(const struct partition *partition);
/* Whether this node leads what another one led a moment ago: not everything that was sent there has come here. */
bool partition_leads_newly(const struct partition *partition);
/* Whether it may be about to lead: it could, and somebody believes that it does. The others in the cluster hear of an
 * election a few milliseconds earlier or later. Then, too, WAIT_LOADED is allowed. */
bool partition_may_lead_soon(const struct partition *partition);

/* --- replicas: partition_commit.c --- */

/* All below is kept by this replica. */
int64_t partition_kept_end(const struct partition *partition);
struct leader_state partition_leader_state(const struct partition *partition);
/* Leading: whether a write with acks=all has to be refused because too few replicas are in sync. */
bool partition_lacks_replicas(const struct partition *partition);
/* Leading: whether followers have fetched so far that the high watermark is not behind what leaders before have shown.
 * Until then it is told to nobody: it would seem to go back. */
bool partition_end_is_known(const struct partition *partition);
/* Leading and online: whether written records, which may be acknowledged, are unreadable only until this node has
 * synced them. Kafka would show them at once, so a reader waits. */
static inline bool partition_awaits_own_sync(const struct partition *partition)
{
    return partition->role.leader && partition->role.isr_count <= 1 && !partition_lacks_replicas(partition) &&
           !partition->role.mirror.active && partition->high_watermark < partition_log_written_end(partition->log);
}
/* Leading: how far a follower is, whose log must be the beginning of ours. False: it is no replica. */
bool partition_heard(struct partition *partition, const struct follower_state *state);
/* Leading: while an in-sync follower lacks records, checks periodically whether its node is silent. */
void partition_await_followers(struct partition *partition);
/* It follows no more in this session. */
void partition_follower_gone(struct partition *partition, int32_t id, const void *source);
/* Leading: see followers_low_watermark. `image` says which nodes are fenced. */
int64_t partition_low_watermark(const struct partition *partition, const struct image *image);
/* Asks for another ISR if that is due. True: something about it may have to be done soon. */
bool partition_review_isr(struct partition *partition);
/* What came of that, if nothing was committed; `partition_epoch` is the one that the wish was built on. */
void partition_isr_answered(struct partition *partition, int32_t partition_epoch, enum isr_result answer);
/* The controller has committed this ISR, the leader among them. `has_eligible`: as in struct partition_role. */
void partition_isr_committed(struct partition *partition, int32_t leader_epoch, int32_t partition_epoch,
                             const struct isr_member *isr, int16_t count, bool has_eligible);
/* Following: the leader's answer said so. */
void partition_follow(struct partition *partition, int64_t leader_watermark);
/* Whether the log has reached the high watermark of another leader in this process. */
static inline bool partition_has_caught_up(const struct partition *partition)
{
    return partition->progress.caught_up;
}
/* Following, or leading a mirror: appends one batch as the leader or the source has it, like partition_append. */
MUST_USE enum status partition_append_copy(struct partition *partition, struct bytes batch);
/* Whether consumers may read from this follower: it is in the ISR, or no leader commits anything without it. Any other
 * follower may stop advancing, and its consumers could not tell that from an idle partition. */
bool partition_follows_in_sync(const struct partition *partition);
/* Tells the readers of news. */
void partition_tell_readers(struct partition *partition);
/* What a leader sends as the replicated end: see replica_purge.h. */
static inline int64_t partition_replicated_end(const struct partition *partition)
{
    return partition->purge.granted_end;
}
/* Call before partition_tail_opened if the log was recovered after a power failure. */
void partition_tail_recovered(struct partition *partition);
/* For partition.c, on an online partition: its log is open; its leader has responded; anything else has changed. */
void partition_tail_opened(struct partition *partition);
void partition_tail_followed(struct partition *partition, int64_t leader_watermark);
void partition_tail_note_role(struct partition *partition); /* in any state */
void partition_tail_review(struct partition *partition);
/* Whether the online log may have lost its end, and no other replica has settled that yet. */
bool partition_tail_is_in_doubt(const struct partition *partition);
/* Whether that doubt has kept it from serving as the leader for more than a moment. */
static inline bool partition_tail_is_awaited(const struct partition *partition)
{
    return partition->tail.state == TAIL_AWAITED;
}
/* Whether the leader serves no client yet, because a follower may have committed records that it lost in a crash. */
static inline bool partition_awaits_tail(const struct partition *partition)
{
    return partition->followers != NULL && partition->followers->tail_wait != TAIL_WAIT_NONE;
}
/* The log end offset when this process first opened the log; 0 before that. */
static inline int64_t partition_opened_end(const struct partition *partition)
{
    return partition->tail.opened_end;
}
/* Whether this process has seen a leader commit a record of its own epoch, and has that record. If not, the log may
 * lack a committed tail. */
static inline bool partition_is_confirmed(const struct partition *partition)
{
    return partition->tail.state == TAIL_CONFIRMED;
}
/* Counts bytes that were read for a consumer. */
static inline int32_t partition_min_isr(const struct partition *partition)
{
    return min_isr_for(partition->topic->config.min_insync_replicas,
                       partition->role.replica_count - partition->role.adding_count);
}

static inline void partition_count_consumed(struct partition *partition, size_t size, uint64_t now_ns)
{
    byte_rate_add(&partition->consumed, size, now_ns);
}
/* Leading: records were read for a follower. */
static inline void partition_note_lent(struct partition *partition)
{
    partition->lent_end = partition_log_end_offset(partition->log);
}
/* The callbacks of the host's timers; `context` is the host. */
void partition_review_missing(void *context);
void partition_poll_unacked(void *context);
void partition_review_resigned(void *context);

#endif
