/* The partitions of one loop: found by topic id and index, written together at the end of a turn, cared for
 * periodically.
 *
 * Opening a log blocks, so it runs as a job; the partition is there at once, in state PARTITION_LOADING, and answers
 * "not yet" (a retriable error) until it is online. A new one has nothing to open. */
#ifndef REPLICA_REPLICA_SET_H
#define REPLICA_REPLICA_SET_H

#include "common/base/assert.h"
#include "common/base/map.h"
#include "common/env/env.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/producers/producer_state.h"
#include "storage-node/log/segment/file_cache.h"
#include "storage-node/replica/discard_rules.h"
#include "storage-node/replica/partition.h"
#include "storage-node/replica/set/replica_repair.h"
#include "storage-node/replica/set/replica_walk.h"
#include "storage-node/replica/throttle.h"

#define REPLICA_DIRECTORIES_MAX 64
#define REPLICA_LOOPS_MAX 64
/* Idempotent producers that a node with one loop remembers if its memory is unknown, one that writes to several
 * partitions counted in each: some 60 MB. A node with more loops remembers twice as many. */
#define REPLICA_PRODUCERS_MAX (1U << 18)
/* After so long a partition waits `late` for the name of its directory. */
#define REPLICA_NAME_LATE_NS (5 * NS_PER_SECOND)

/* What compaction may take. The first loop sets it, all read it. */
struct compaction_limits {
    struct throttle throttle; /* log.cleaner.io.max.bytes.per.second, of all loops together */
    size_t map_size;          /* atomic: one compaction's share of log.cleaner.dedupe.buffer.size */
    int64_t pause_ms;         /* atomic: log.cleaner.backoff.ms */
    /* Only a loop that has a permit compacts. All loops write these. */
    _Atomic uint32_t permits_taken;
    struct replica_set *_Atomic waiting[REPLICA_LOOPS_MAX]; /* by loop; NULL: it does not wait for a permit */
};

/* What the backups of a partition mean for the removal of its records. All zero: it gets none. */
struct backup_cover {
    bool enabled;
    bool watched;    /* its retention or compaction has changed lately, so what they remove needs a backup */
    bool needs_room; /* the disk of one of its replicas cannot wait for that */
    int64_t end;     /* a backup from after that change has the records below this offset */
    int64_t interval_ms; /* between periodic backups */
    enum tail_backup tail; /* for a leader: of its doomed tail, or else of hidden records that block its mirror */
};

struct replica_set_options {
    struct env *env;
    uint32_t index;                 /* of the loop */
    size_t files_open_max;          /* descriptors of segment files */
    uint64_t check_interval_ns;     /* log.retention.check.interval.ms */
    struct compaction_limits *compaction; /* shared by the node's loops */
    int32_t node_id;
    uint64_t replica_lag_ns;        /* replica.lag.time.max.ms */
    bool no_end_markers;            /* log.end.marker.enable is false */
    size_t producers_max;           /* idempotent ones to remember; 0: REPLICA_PRODUCERS_MAX */
    struct loop_budget *producer_budget; /* shared by the node's loops; may be NULL */
    /* A directory's disk failed under partition `partition`; called once or more. */
    void (*directory_failed)(void *context, uint16_t directory, enum status status);
    /* A partition came online or could not be opened (state PARTITION_OFFLINE). */
    void (*opened)(void *context, struct partition *partition, enum status status);
    /* A partition waits for the directory `path`, which is another topic's or nobody's; `late`: for
     * REPLICA_NAME_LATE_NS. Comes again while it waits. May be NULL. */
    void (*name_taken)(void *context, const char *path, bool late);
    /* A partition was closed while it waited for the directory `path`, which is still there. May be NULL. */
    void (*name_abandoned)(void *context, const char *path);
    /* The log of `partition` lacks records that it had (D13 of the design): the controllers have to know before it is
     * online, which it is after replica_set_loss_told. With `refusable`, the log still has the records and asks to
     * discard them. NULL: nobody can be told. */
    void (*records_lost)(void *context, struct partition *partition, bool refusable);
    /* A log directory has gained a directory of tail_directory.h. May be NULL. */
    void (*set_aside)(void *context);
    /* The log of `partition` is damaged or not open, so it should leave the ISR in its present leader epoch. Repeated
     * while that holds. Must not change the set. NULL: nobody can be told. */
    void (*resign)(void *context, struct partition *partition);
    /* Appends the producers below the remote end of a partition whose pointer has some. False: not available now. */
    bool (*remote_producers)(void *context, const struct partition *partition, struct buffer *out);
    /* Asks the controllers to elect this follower (fetcher/takeover.h). The request may be dropped. May be NULL. */
    void (*take_over)(void *context, struct partition *partition);
    /* This leader serves although no complete replica has confirmed its log after a power failure. May be NULL. */
    void (*wait_expired)(void *context, struct partition *partition);
    /* The partition lies in another log directory now. Unless `retired`, its old copy may still be in log directory
     * `source`. May be NULL. */
    void (*moved)(void *context, struct partition *partition, uint16_t source, bool retired);
    /* `partition` asks for another ISR: itself and these. Tells what came of it by partition_set_role or
     * partition_isr_answered. NULL: nobody can be asked. */
    void (*isr_proposed)(void *context, struct partition *partition, const struct isr_member *isr, size_t count);
    /* Whether follower `id` is on an impaired log directory, and the ISR does not need it. May be NULL. */
    bool (*is_dispensable)(void *context, const struct partition *partition, int32_t id);
    /* Records of the online partition are about to be removed, or wait for their backup, which this call starts. It is
     * repeated every second while they wait. NULL: no topic is backed up. */
    struct backup_cover (*backup_cover)(void *context, const struct partition *partition);
    /* Records of a topic with delivery headers have expired by retention.ms. True: they stay, except for those that a
     * later replica_set_expire_below releases. May be NULL. */
    bool (*holds_expiry)(void *context, const struct partition *partition);
    struct throttle *move_throttle; /* of moves between log directories; NULL: none. Shared */
    void *context;
};

/* Each part has one writing file, named beside it. replica_set.c creates and destroys all of them. */
struct replica_set {
    struct replica_set_options options; /* replica_set.c */
    struct env *env;
    struct partition_host host;
    struct file_cache *files;
    struct producer_room producers;                  /* lent to the logs */
    struct disk_pace paces[REPLICA_DIRECTORIES_MAX]; /* likewise, one for each log directory */
    struct env_timer stop_timer;
    bool stopping;
    /* The roles come from metadata that does not have this process's registration yet. After a power cut they may name
     * this node as the leader in an epoch whose last records it has lost, and it must not replace them. */
    bool unregistered; /* set by the node */
    uint64_t outdated; /* the directories that replica_set_note_outdated has dealt with */

    /* replica_open.c; replica_shutdown.c adds to the three masks while the loop leaves the set alone. */
    struct map partitions; /* by topic id and index */
    struct list all;       /* the same partitions, in the order in which they came */
    uint64_t numbers;      /* of partitions that came */
    size_t loading;        /* partitions whose open job is under way */
    struct map closing;    /* partitions that have left `partitions` and may still use their directories */
    struct file *held[REPLICA_DIRECTORIES_MAX]; /* directories that partitions were opened in, see disk_hold */
    uint64_t failed;  /* a bit for each directory that is out of service */
    uint64_t unclean; /* ... in which a partition could not be opened or shut: its stop is not a clean one */
    uint64_t dropped; /* ... whose disk has told a stop of lost pages, which the system tells once */

    struct replica_writes {  /* replica_writes.c */
        struct list dirty;   /* logs to write at the turn's end */
        struct list backlog; /* ... and later, a part in each turn */
        struct env_hook flush_hook;
        struct env_step backlog_step;
        uint32_t bulk_syncs; /* partitions of the backlog that are written and wait for their sync */
    } writes;
    struct replica_care {   /* replica_care.c */
        struct list active; /* logs that maintenance should look at soon */
        struct list due;    /* ... and now, a part in each turn */
        struct env_step care_step;
        struct env_timer care_timer;  /* soon: partitions with recent appends */
        struct env_timer check_timer; /* rarely: all partitions */
        struct replica_walk check;
        struct replica_walk sweep;  /* for idle producers */
        int64_t producers_swept_ms; /* wall clock: when the idle ones were last told to make room */
    } care;
    struct compaction_slot compaction; /* replica_compaction.c, which lends it to one job at a time */
    bool compaction_permit;
    struct list compaction_queue;      /* ... partitions that are due for compaction, longest waiting first */
    struct map topics;                 /* replica_topics.c: struct topic_state by id */
    size_t validating_topics;          /* ... how many of them have schema validation */
    struct list walks;                 /* replica_walk.c: over all partitions, in progress */
    struct map unopened;               /* replica_unopened.c, with its timer */
    struct env_timer unopened_timer;
    struct list repairs; /* replica_repair.c, with its counters */
    struct repair_counts repair_counts;
    struct list recovered_tails; /* replica_discard.c */
    struct list stalls;          /* replica_stalls.c */
    struct list power_losses;    /* replica_power_loss.c */
    struct map removals; /* replica_directories.c: by path, directories that workers delete */
    size_t moving;       /* replica_move.c: its jobs */
    size_t reserving;                                          /* replica_reserve.c: its jobs */
    struct reserve_keeper *reserves[REPLICA_DIRECTORIES_MAX];  /* ... NULL: this loop does not keep it */
    size_t journaling;                                         /* replica_journal.c: its jobs */
    struct replica_journal *journals[REPLICA_DIRECTORIES_MAX]; /* ... NULL: nothing was written there */
    struct shared_wal *wals[REPLICA_DIRECTORIES_MAX];          /* replica_wal.c; NULL: the directory has none */
};

_Static_assert(REPLICA_DIRECTORIES_MAX <= 64, "a bit for each directory");
_Static_assert(REPLICA_DIRECTORIES_MAX <= ENV_DRIVES_MAX, "a drive for each directory");

/* Whose workers wait for a log directory: env_submit_to. */
static inline uint16_t replica_drive(uint16_t directory)
{
    return (uint16_t)(directory + 1);
}

static inline uint64_t directory_bit(uint16_t directory)
{
    ASSERT(directory < REPLICA_DIRECTORIES_MAX);
    return UINT64_C(1) << directory;
}

/* What replica_set_open needs to know of a partition. Borrowed for the call. */
struct replica_options {
    struct uuid topic_id;
    struct string topic;
    const struct topic_config *config;
    const struct log_config *log;
    int32_t partition;
    struct partition_role role;
    uint16_t directory;
    const char *path; /* of the partition's directory */
    int64_t recovery_point;
    int64_t log_start_offset;
    int64_t high_watermark; /* as written down before; of one with several replicas */
    int64_t known_end;      /* its log had all below, wherever it lay */
    bool uncommitted;       /* as in struct directory_place */
    bool clean;
    bool kept;  /* not clean, but no more than the process has died */
    bool taken; /* what lies there is another's, unless it says otherwise */
    bool exists; /* the start found its directory */
    bool fresh; /* nothing lies there: the partition is online at once, and takes nothing of the disk before its first
                   record */
    bool unsynced;  /* whatever its class is now, the log may have been written without syncs */
    bool successor; /* as in partition_log_options; the log is opened on a worker even if it is `fresh` */
    const struct log_journal_entry *producers; /* as in partition_log_options */
};

/* How many idempotent producers each of `loops` may remember where the process has `memory` bytes; 0: unknown. */
size_t replica_producers_max(uint64_t memory, uint32_t loops);

void replica_set_init(struct replica_set *set, const struct replica_set_options *options);
/* After replica_set_stop, settled, and shutdown; closes the logs. */
void replica_set_deinit(struct replica_set *set);

/* The map_equal of `partitions` and `closing`; `key` is a struct topic_partition. */
bool partition_has_key(const void *value, const void *key);
struct partition *replica_set_find(const struct replica_set *set, struct uuid topic_id, int32_t partition);
/* Starts opening; the partition must not be in the set. If an earlier replica of it is still closing, it stays in
 * PARTITION_LOADING until that one has left its directory. */
struct partition *replica_set_open(struct replica_set *set, const struct replica_options *options);
/* The controllers' answer to options.records_lost. `noted`: the partition comes online when its role says so too. Else
 * there is nobody who has more, or the controllers refuse the cut: it does now. */
void replica_set_loss_told(struct replica_set *set, struct partition *partition, bool noted);
/* For the stop: a partition that waits for that answer goes offline. */
void replica_set_abandon_gap(struct partition *partition);
/* For replica_set_deinit: frees a partition whose log is closed. */
void partition_free(struct replica_set *set, struct partition *partition);
enum status replica_set_hold(struct replica_set *set, uint16_t directory, const char *partition_path);
/* The role of a partition that waits for that answer has changed. */
void replica_set_look_at_gap(struct partition *partition);
/* Where the log of a follower is to end, since its leader's is another one from there on; or to begin anew. */
struct replica_cut {
    enum discard_reason reason; /* DISCARD_NOTHING alone closes the log and opens it again, a leader's too */
    int64_t offset;
    bool restart;
    int64_t purged_end; /* with `restart`: inherited from the leader of `purged_epoch` (replica_purge.h); 0: none */
    int32_t purged_epoch;
    int32_t recopy_epoch; /* inherited with purged_end */
    bool drops_head;      /* with `restart`: the mirror's source has never had the log's first records */
    /* For the log to adopt or recall (earlier_producers.h); size 0: none. Borrowed for the call. */
    struct bytes producers;
    int64_t compacted_end; /* with DISCARD_NOTHING: it is enough to inherit this from the leader; 0: none */
    bool reindex;          /* with DISCARD_NOTHING: rebuilding the log's damaged indexes is enough */
    struct log_copy *copy; /* with DISCARD_NOTHING: the log moves to where this was made; or NULL */
};
/* Has a worker do that to the log of an online partition, which is loading meanwhile. If the controllers refuse, it
 * comes back unchanged. False: the log is busy or replica_discard_action says to wait; try again later. */
bool replica_set_cut(struct replica_set *set, struct partition *partition, const struct replica_cut *cut);
/* replica_discard.c. What replica_set_cut would do to the online partition. */
enum discard_action replica_discard_action(const struct partition *partition, const struct replica_cut *cut);
/* Logs that records were set aside in the directory `path`, and has `status` show it. */
void replica_set_report_aside(struct replica_set *set, const char *path, const char *why);
/* Takes over `path`, in which the recovery of the partition has set records aside. */
void replica_set_add_recovered_tail(const struct partition *partition, char *path);
/* Deletes those of these directories that are redundant, and reports the others. Call when `unregistered` ends. */
void replica_set_review_recovered_tails(struct replica_set *set);
/* Whether retention may delete records by this node's time and settings (G4 of discard_rules.h). */
bool replica_may_expire(const struct partition *partition);
/* Asks options.backup_cover. */
struct backup_cover replica_backup_cover(const struct partition *partition);
/* Leading: removes the records below `offset`, which is above partition_start_offset and at most the high watermark.
 * Those of a backed-up topic are only hidden (G6 of discard_rules.h). Otherwise it is partition_delete_before.
 * `time_ms` is that of a manual removal's name. */
MUST_USE enum status replica_remove_before(struct partition *partition, int64_t offset, enum removal_cause cause,
                                           int64_t time_ms);
/* For maintenance of an online partition: has its hidden records backed up, or deletes those that cannot wait. Returns
 * whether the call is to be repeated. */
bool replica_review_hidden(struct partition *partition);
/* Takes the partition out: waiters end, the log closes as soon as no sync is in flight. If `remove`, its directory is
 * retired and its files are removed on a worker. */
void replica_set_close(struct replica_set *set, struct partition *partition, bool remove);
/* The same for a topic that still exists: waiting writers get CLOSED instead of NOT_FOUND, and look for the leader. */
void replica_set_close_reassigned(struct replica_set *set, struct partition *partition, bool remove);
/* Retires the directory `path`, in which no partition of this or another loop is open: renamed now, so that its name is
 * free, removed on a worker. */
void replica_set_remove_directory(struct replica_set *set, const char *path);
/* Whether a worker of this loop is deleting the directory `path` under that name, since it could not be renamed. */
bool replica_set_removes(const struct replica_set *set, const char *path);
/* Whether a replica of this partition is still closing: it, or its job, goes on using the name of its directory.
 * `topic_id` is zero if it is not known; then any topic called `topic` counts. */
bool replica_set_closes(const struct replica_set *set, struct uuid topic_id, struct string topic, int32_t partition);
/* For replica_set_stop: removals go on without pauses. */
void replica_set_finish_removals(struct replica_set *set);
/* For replica_set_deinit: removals under way end without the set. */
void replica_set_end_removals(struct replica_set *set);
/* Deletes, on a worker, a directory that has been renamed already. */
void replica_set_remove_retired(struct replica_set *set, const char *path);
/* The same of one that nobody can say the topic of: it is renamed, and left to the operator. */
void replica_set_keep_directory(struct replica_set *set, const char *path);
/* replica_move.c: moves the partition's files to the log directory of this path and index, while it is in use. Another
 * move of it ends; to where it lies already is none. False: it arrives elsewhere just now, ask again. */
bool replica_set_move(struct replica_set *set, struct partition *partition, uint16_t directory, const char *path);
/* The same of one that was on its way when the node stopped, and left the name with `unique` there. */
void replica_set_move_on(struct replica_set *set, struct partition *partition, uint16_t directory, const char *path,
                         struct uuid unique);
/* A worker had the log for the last part of it, which was at `path`; it still is there if `status` is not OK.
 * `settled` is the result of log_copy_retire. */
void replica_move_finished(struct partition *partition, const char *path, enum status status, enum status settled);
/* The log is cut: what was copied is worth nothing. */
void replica_move_again(struct partition *partition);
/* Holds new batches back, so that the log becomes idle for replica_set_cut, or lets them go on. */
void replica_hold_batches(struct partition *partition, bool held);
/* The partition goes. */
void replica_move_end(struct partition *partition);
/* A log directory has failed. */
void replica_move_leave(struct partition *partition, uint16_t directory);
struct replica_move_progress {
    uint16_t directory; /* it goes there */
    uint64_t size;      /* bytes that are there */
    int64_t lag;        /* offsets that are to follow */
};
/* False: the partition is not moved. */
bool replica_move_progress(const struct partition *partition, struct replica_move_progress *progress);
/* replica_topics.c. Returns the state of the topic that `options` names, with one more reference. */
struct topic_state *replica_set_topic_acquire(struct replica_set *set, const struct replica_options *options);
/* Frees the state with its last reference. */
void replica_set_topic_release(struct replica_set *set, struct topic_state *topic);
/* The new effective config of a topic, for those of its `partition_count` partitions that are here. */
void replica_set_configure(struct replica_set *set, struct uuid topic_id, int32_t partition_count,
                           const struct topic_config *config, const struct log_config *log);
/* Takes every partition of a failed directory offline. */
void replica_set_fail_directory(struct replica_set *set, uint16_t directory);
/* For a clean stop, in this order: no more periodic care and no more opening... */
void replica_set_stop(struct replica_set *set);
/* ... wait until no job of the set is under way ... */
bool replica_set_settled(const struct replica_set *set);
/* ... take the logs from the loop, on the loop ... */
void replica_set_detach(struct replica_set *set);
/* ... then flush, sync and close every log; blocking, in a job while the loop leaves the set alone. */
void replica_set_shutdown(struct replica_set *set);
/* After that: whether all that was opened in this directory was shut well. */
bool replica_set_left_clean(const struct replica_set *set, uint16_t directory);

/* Ends `unregistered`, and resumes what has waited for that. Call it once the partitions have their current roles. */
void replica_set_note_registered(struct replica_set *set);

/* replica_writes.c. The partition's log is to be written: at the end of this turn, or, as one of a `bulk`, soon. */
void replica_set_mark_dirty(struct partition *partition, bool bulk);
/* Call before the partition asks its log for a sync. */
void replica_set_begin_sync(struct partition *partition);
/* The sync is back. */
void replica_set_end_sync(struct partition *partition);
/* The estimate of a log directory's disk, which all loops share. The loop must have the disk's scheduler. Any thread
 * may ask. */
struct disk_estimate *replica_set_estimate(const struct replica_set *set, size_t directory);
/* Writes all that wait for it. */
void replica_set_flush(struct replica_set *set);
void replica_set_init_writes(struct replica_set *set);
/* replica_care.c. Something is to be done for the partition soon, though not at the end of this turn. */
void replica_set_activate(struct partition *partition);
/* Applies retention to the online partition now; retention.ms only to the records below `end`. */
void replica_set_expire_below(struct partition *partition, int64_t end);
/* Updates what replica_stalls.h and replica_power_loss.h report. Call it after a change of the partition's role. */
void replica_set_inspect(struct partition *partition);
void replica_set_init_care(struct replica_set *set);
/* replica_compaction.c. replica_set_compact queues the partition's log for compaction if that is due; true: look again
 * soon. */
void replica_set_init_compaction(struct replica_set *set);
void compaction_limits_set(struct compaction_limits *limits, const struct topic_config_sources *sources,
                           uint32_t loops);
bool replica_set_compact(struct replica_set *set, struct partition *partition);
void replica_set_end_care(struct replica_set *set);
/* replica_wal.c. Gives the set a write-ahead log in the log directory at `path`, before any partition is opened.
 * Directories must be added in the order of their indexes, from 0. */
void replica_set_add_wal(struct replica_set *set, uint16_t directory, const char *path, uint64_t file_bytes,
                         const struct replica_set *join); /* whose log it shares; NULL: a new one */
/* Calls `call`, a function of shared_wal.h, for each of them. */
void replica_set_each_wal(const struct replica_set *set, void (*call)(struct shared_wal *wal));
bool replica_set_wals_idle(const struct replica_set *set);
/* Blocks. Returns a bit for each directory whose last checkpoint has failed. */
uint64_t replica_set_shut_wals(struct replica_set *set);
/* replica_unopened.c, which calls options.resign. */
void replica_set_init_unopened(struct replica_set *set);
/* A worker gets the partition's log. */
void replica_unopened_begin(struct partition *partition);
/* An attempt to open it has failed. */
void replica_unopened_fail(const struct partition *partition);
/* A replica whose log has failed to open although its log directory works; NULL: none. */
const struct partition *replica_set_find_unopened(const struct replica_set *set);
/* The partition is online or closing, or the set stops. */
void replica_unopened_end(const struct partition *partition);
/* replica_reserve.c. Keeps the space reserve of the log directory at `path` complete until the set stops. Only the set
 * of the first loop does; for the others the call has no effect. */
void replica_set_keep_reserve(struct replica_set *set, uint16_t directory, const char *path);
void replica_set_stop_reserves(struct replica_set *set);
void replica_set_free_reserves(struct replica_set *set);
/* replica_journal.c: adds the producers of a partition that is online to those that the next call writes down, if that
 * is due. False: it is, but has to wait. */
bool replica_journal_add(struct replica_set *set, struct partition *partition);
void replica_journal_write(struct replica_set *set);
/* For a clean stop: entries of all logs at their ends, made durable if `sync`; blocking. What fails costs the next
 * start time only. */
void replica_journal_close(struct replica_set *set, bool sync);
void replica_journal_free(struct replica_set *set);
/* The partition thought that nothing lay where it was to be made, and something does: it is opened as others are. Its
 * log is new and empty, and nobody waits. */
void replica_set_reopen(struct partition *partition);

#endif
