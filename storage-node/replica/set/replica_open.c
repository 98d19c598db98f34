/* A partition's life cycle: opening, truncating and reopening its log on a worker, going offline, and closing. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/topic_partition.h"
#include "common/trace/trace.h"
#include "storage-node/log/compacted_end.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/earlier_producers.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/replica/set/replica_power_loss.h"
#include "storage-node/replica/set/replica_stalls.h"
#include "storage-node/replica/shared_loss.h"

#include <stdio.h>

/* A topic that was deleted and made anew finds its old directory still there until that one's last sync is back; if
 * that happened while the node was away, until the node has caught up with the metadata, which the controllers may take
 * their time for. */
#define OPEN_RETRY_NS (20 * NS_PER_MS)
#define OPEN_TRIES_SOON ((int)(REPLICA_NAME_LATE_NS / OPEN_RETRY_NS))
#define OPEN_RETRY_LATER_NS NS_PER_SECOND
#define OPEN_TRIES_MAX (OPEN_TRIES_SOON + 600)
#define NOT_REOPENED INT32_MIN

/* An open, cut or remove job; owns its strings. */
struct replica_job {
    struct env_job job;
    struct disk *disk;
    struct replica_set *set;
    struct partition *partition; /* of an open */
    struct partition_log *log; /* opened; or, before its work is done, to be cut */
    struct replica_cut cut;
    enum discard_action action;  /* for `cut` */
    struct tail_directory aside; /* what the cut or the recovery has saved */
    int64_t aside_offset; /* with DISCARD_SET_ASIDE: the first record to save */
    struct buffer adopted; /* a copy of cut.producers */
    enum status moved;   /* what came of cut.copy */
    enum status settled; /* of retiring the old directory after a move */
    struct partition_log_options options;
    char *path;
    char *topic;
    struct log_journal_entry producers; /* its bytes are the next */
    uint8_t *entry;
    enum status status;
    enum env_lane lane;
    struct env_timer retry;
    int tries;
    int64_t known_end; /* of an open: the log once had all below */
    bool ownerless;    /* the directory that has its name does not say whose it is */
    bool crashed;      /* the log exists, and has been through a power failure */
    bool unpowered;    /* a power failure has taken what was not synced */
    bool syncs;        /* the durability class is fsync */
    bool excused;      /* the class allows the loss that `known_end` stands for, so it is not damage */
    bool noted;        /* ... and if it has not, the controllers know */
    bool admitted;     /* ... and so do we, who have the metadata that says so */
    int32_t source_epoch; /* the leader epoch when the job took an open log, or NOT_REOPENED */
};

/* Holds the log directory around a partition's, before the first write below it: a stop will ask about all since then.
 * Each set holds it for itself, since the system tells whoever holds it of a failure once. */
enum status replica_set_hold(struct replica_set *set, uint16_t directory, const char *partition_path)
{
    char path[DISK_PATH_MAX];
    const char *slash = strrchr(partition_path, '/');
    struct file *held;
    enum status status;

    if (set->held[directory] != NULL) {
        return STATUS_OK;
    }
    if (slash == NULL || slash == partition_path || (size_t)(slash - partition_path) >= sizeof(path)) {
        return STATUS_INVALID;
    }
    memcpy(path, partition_path, (size_t)(slash - partition_path));
    path[slash - partition_path] = '\0';
    status = disk_hold(set->env->disk, path, &held);
    set->held[directory] = status == STATUS_OK ? held : NULL;
    return status;
}

/* Whether `value` is an earlier replica of the same partition as `key`; both are a struct partition. */
static bool partition_precedes(const void *value, const void *key)
{
    const struct partition *later = key;

    return ((const struct partition *)value)->number < later->number &&
           partition_has_key(value, &(struct topic_partition){later->topic->id, later->index});
}

/* A replica that is removed and assigned again has the same topic ID, so nothing on the disk tells the two apart: the
 * new one would open the directory that the old one is about to delete. */
static bool partition_awaits_predecessor(const struct partition *partition)
{
    return map_find(&partition->set->closing, topic_partition_hash(partition->topic->id, partition->index),
                    partition_precedes, partition) != NULL;
}

void partition_free(struct replica_set *set, struct partition *partition)
{
    ASSERT(list_empty(&partition->waits.appends));
    ASSERT(partition->waits.loads == NULL);
    ASSERT(list_empty(&partition->waits.readers));
    (void)map_remove(&set->closing, topic_partition_hash(partition->topic->id, partition->index), partition);
    list_remove(&partition->writes.dirty_link);
    list_remove(&partition->active_link);
    list_remove(&partition->compaction_link);
    list_remove(&partition->missing_link);
    list_remove(&partition->unacked_link);
    list_remove(&partition->handover.resigned_link);
    env_hook_cancel(&partition->opening.close_hook);
    replica_repair_end(partition);
    replica_stalls_forget(partition);
    replica_power_loss_forget(partition);
    replica_set_topic_release(set, partition->topic);
    followers_free(partition->followers);
    partition_drop_role(partition);
    memory_free(partition);
}

static void replica_job_free(struct replica_job *job)
{
    memory_free(job->path);
    memory_free(job->topic);
    memory_free(job->entry);
    buffer_deinit(&job->adopted);
    memory_free(job);
}

static void partition_log_failed(void *context, enum status status)
{
    struct partition *partition = context;

    partition->set->options.directory_failed(partition->set->options.context, partition->directory, status);
}

/* What was neither stopped cleanly nor only killed is read from end to end, which a stop does not wait for: the next
 * start does that just as well. */
static bool replica_open_is_late(const struct replica_job *job)
{
    return __atomic_load_n(&job->set->stopping, __ATOMIC_RELAXED) && !job->options.clean && !job->options.kept;
}

static void replica_job_reopen(struct replica_job *job)
{
    job->status = partition_log_sync_logged(job->log);
    partition_log_close(job->log);
    job->log = NULL;
    job->status = job->status == STATUS_OK ? partition_log_open(job->disk, &job->options, &job->log) : job->status;
}

/* Whether the log still has the records whose loss the job reports to the controllers. */
static bool replica_job_announces_cut(const struct replica_job *job)
{
    return job->action == DISCARD_REPORT_LOSS || job->action == DISCARD_ASK;
}

static enum status replica_job_cut(struct replica_job *job)
{
    const struct replica_cut *cut = &job->cut;
    enum status status = job->action == DISCARD_SET_ASIDE
                             ? partition_log_set_aside(job->log, job->aside_offset, &job->aside)
                             : STATUS_OK;

    /* A mirror's leader has nobody to tell it the purged end again after a crash. The recopy epoch must wait until
     * the old records are gone. */
    if (status == STATUS_OK && cut->reason == DISCARD_REVERSED && cut->purged_end > 0) {
        status = partition_log_inherit_purge(job->log, cut->purged_end, cut->purged_epoch, 0);
    }
    status = status == STATUS_OK ? partition_log_cut(job->log, cut->offset, cut->restart, job->options.now_ms) : status;
    if (status == STATUS_OK) {
        ASSERT(partition_log_end_offset(job->log) <= cut->offset);
        job->known_end = 0; /* a batch that contains the offset is cut whole */
    }
    return status;
}

/* A log that could not be cut is opened anew, as it lies there by now: its next fetch tells whether it must be cut. */
static void replica_cut_work(struct replica_job *job)
{
    if (job->cut.copy != NULL) {
        job->moved = log_copy_finish(job->cut.copy, job->log);
        if (job->moved == STATUS_OK) {
            job->settled = log_copy_retire(job->cut.copy);
            return;
        }
    }
    if (job->cut.reindex) {
        job->status = partition_log_reindex(job->log);
    } else if (job->cut.compacted_end > 0) {
        job->status = partition_log_inherit_compaction(job->log, job->cut.compacted_end);
    } else if (job->cut.reason == DISCARD_NOTHING && job->adopted.size == 0) {
        replica_job_reopen(job);
        return;
    } else {
        job->status = replica_job_cut(job);
    }
    if (job->status == STATUS_CORRUPT || (job->cut.reindex && job->status != STATUS_OK && job->status != STATUS_IO)) {
        replica_job_reopen(job); /* which verifies what the work has met */
        return;
    }
    if (job->status == STATUS_OK && job->adopted.size > 0 && partition_log_lacks_producers(job->log)) {
        job->status = partition_log_adopt_producers(job->log, buffer_bytes(&job->adopted));
    } else if (job->status == STATUS_OK && job->adopted.size > 0 && partition_log_forgot_producers(job->log)) {
        partition_log_recall_producers(job->log, buffer_bytes(&job->adopted));
    }
    if (job->status == STATUS_OK && (job->cut.purged_end > 0 || job->cut.reason == DISCARD_PURGED)) {
        job->status =
            partition_log_inherit_purge(job->log, job->cut.purged_end, job->cut.purged_epoch, job->cut.recopy_epoch);
    }
    if (job->status != STATUS_OK) {
        const bool taken = job->status == STATUS_BUSY && !partition_log_made(job->log);

        partition_log_close(job->log);
        job->log = NULL;
        /* Another directory has the name of this new log: wait for the name, as an open does. */
        job->status = taken ? STATUS_EXISTS : job->status;
    }
}

/* Whose the directory is, as it says itself; `topic_id` is set if it does. */
static enum partition_owner replica_job_owner(const struct replica_job *job, struct uuid *topic_id)
{
    struct partition_identity identity;
    char path[DISK_PATH_MAX];

    if (snprintf(path, sizeof(path), "%s/%s", job->path, PARTITION_METADATA_NAME) >= (int)sizeof(path) ||
        partition_metadata_read(job->disk, path, job->options.topic_id, &identity) != STATUS_OK) {
        return OWNER_UNKNOWN;
    }
    *topic_id = identity.topic_id;
    return identity.owner;
}

static void replica_open_work(struct env_job *base)
{
    struct replica_job *job = CONTAINER_OF(base, struct replica_job, job);

    if (job->log != NULL) {
        replica_cut_work(job);
        return;
    }
    if (replica_open_is_late(job)) {
        job->status = STATUS_CLOSED;
        return;
    }
    job->status = partition_log_open(job->disk, &job->options, &job->log);
    if (job->status != STATUS_EXISTS || job->tries > 0) {
        return;
    }
    struct uuid topic_id;
    const enum partition_owner owner = replica_job_owner(job, &topic_id);

    job->ownerless = owner == OWNER_NOBODY || owner == OWNER_UNKNOWN;
    if (job->known_end == 0) {
        /* Nobody can say that it was not ours. It will be set aside. But where power was lost, what does not say so at
         * all was never synced: nothing in there was promised. */
        job->excused = owner == OWNER_NOBODY && job->unpowered;
        job->known_end = (owner == OWNER_NOBODY && !(job->unpowered && job->syncs)) || owner == OWNER_UNKNOWN ? 1 : 0;
    }
}

static void replica_open_again(void *context)
{
    struct replica_job *job = context;

    env_submit(job->set->env, job->lane, &job->job);
}

static void partition_take_log(struct partition *partition, struct partition_log *log)
{
    struct replica_set *set = partition->set;

    replica_unopened_end(partition);
    partition->log = log;
    partition_log_attach(log, set->env, set->files, partition_log_failed, partition);
    partition_log_accept_loss(log);
    partition_log_set_drive(log, replica_drive(partition->directory));
    partition_log_share_room(log, &set->producers);
    partition_log_share_wal(log, set->wals[partition->directory]);
    partition_log_write_aside(log, &set->paces[partition->directory], partition_written);
    partition_log_configure(log, &partition->topic->log);
    partition_log_watch_damage(log, replica_repair_on_damage);
    partition->state = PARTITION_ONLINE;
    partition_go_online(partition);
    replica_repair_on_damage(partition);
    replica_stalls_forget(partition);
    replica_set_inspect(partition);
}

/* Causes that pass by themselves: a full disk becomes less full. */
static bool replica_open_waits(enum status status)
{
    return status == STATUS_NO_SPACE || status == STATUS_NO_DESCRIPTORS;
}

static bool replica_open_may_succeed(const struct replica_job *job)
{
    /* A directory without an owner gives up its name only after a checkpoint, which waits while the disk is full. */
    return !job->set->stopping && (replica_open_waits(job->status) ||
                                   (job->status == STATUS_EXISTS && (job->ownerless || job->tries < OPEN_TRIES_MAX)));
}

static void replica_open_later(struct replica_job *job)
{
    struct replica_set *set = job->set;
    const bool soon = job->status == STATUS_EXISTS && job->tries < OPEN_TRIES_SOON;

    if (job->tries == 0 && replica_open_waits(job->status)) {
        trace_warn("partition_open_waits", T_TEXT("path", job->path), T_STATUS("why", job->status));
    }
    if (!soon) {
        replica_unopened_fail(job->partition);
    }
    job->tries++;
    if (job->status == STATUS_EXISTS) {
        /* The name is still another topic's: so is what the checkpoints said of it. */
        job->options.recovery_point = 0;
        job->options.log_start_offset = 0;
        job->options.clean = false;
        job->options.producers = NULL;
        job->partition->recovery_point = 0;
        job->partition->log_start_offset = 0;
        /* Nor is what a removal leaves of the other one ours, should it not say whose it was any more. */
        job->options.taken = true;
        /* Soon, but not at every of many tries: the node may not know yet which topics there are. */
        if (set->options.name_taken != NULL && (!soon || (job->tries & (job->tries - 1)) == 0)) {
            set->options.name_taken(set->options.context, job->path, !soon);
        }
    }
    set->loading++;
    env_timer_init(&job->retry, replica_open_again, job);
    env_timer_start(set->env, &job->retry, soon ? OPEN_RETRY_NS : OPEN_RETRY_LATER_NS);
}

/* Whether the directory is this topic's. What could not be opened may be another's, of a newer topic of that name even:
 * then the file in it has to say so. */
static bool replica_job_owns_directory(const struct replica_job *job)
{
    struct uuid topic_id;
    enum partition_owner owner;

    if (job->status == STATUS_OK && partition_log_made(job->log)) {
        return true;
    }
    owner = replica_job_owner(job, &topic_id);
    return (owner == OWNER_PROVEN || owner == OWNER_CLAIMED) && uuid_equal(topic_id, job->options.topic_id);
}

/* The log goes unused: the next start opens it. */
static void replica_job_drop_log(struct replica_job *job, enum status why)
{
    partition_log_attach(job->log, job->set->env, job->set->files, partition_log_failed, job->partition);
    partition_log_close(job->log);
    job->status = why;
}

/* True if the log lacks records that it had, and others may have them: then the partition stays as it is until the
 * controllers know, so that it does not lead with what is left. */
static bool replica_open_lacks(struct replica_job *job)
{
    struct replica_set *set = job->set;
    struct partition *partition = job->partition;
    const int64_t end = job->status == STATUS_OK ? partition_log_end_offset(job->log) : INT64_MAX;

    if (job->admitted ||
        (end >= job->known_end && (job->status != STATUS_OK || !partition_log_may_lack_records(job->log)))) {
        return false;
    }
    if (!job->excused) {
        trace_error("records_lost", T_TEXT("path", job->path), T_INT("end", end), T_INT("had", job->known_end));
        replica_repair_note_loss(partition, end, job->known_end);
    }
    /* Without a directory, an end of 1 only says that the log had records. */
    if (end < job->known_end && (job->known_end > 1 || partition_log_made(job->log))) {
        shared_loss_set_end(partition, job->known_end);
    }
    if (partition->role.replica_count <= 1 || set->options.records_lost == NULL) {
        return false;
    }
    /* For checkpoints: the next start has to find it too, if nobody has heard of it by then. */
    partition->lacks = true;
    if (job->source_epoch == NOT_REOPENED) {
        partition->high_watermark = job->known_end;
    }
    if (set->stopping) {
        replica_job_drop_log(job, STATUS_CLOSED);
        return false;
    }
    partition->opening.gap = job;
    set->options.records_lost(set->options.context, partition, false);
    return true;
}

/* The old directory goes, or the new one. */
static void replica_job_end_move(struct replica_job *job)
{
    char *path = job->path;

    if (job->moved == STATUS_OK) {
        job->path = partition_log_copy_directory(job->log);
    }
    replica_move_finished(job->partition, path, job->moved, job->settled);
    if (path != job->path) {
        memory_free(path);
    }
    job->cut.copy = NULL; /* an open may have to be tried again */
}

static void replica_job_report_aside(struct replica_job *job)
{
    if (job->aside.incomplete) {
        trace_warn("records_not_set_aside", T_TEXT("path", job->path));
    }
    if (job->aside.path != NULL && job->action == DISCARD_SET_ASIDE) {
        replica_set_report_aside(job->set, job->aside.path,
                                 job->cut.reason == DISCARD_DIVERGED
                                     ? "they may be committed, and the leader does not have them"
                                     : "a mirror has discarded them, and no backup has them");
        memory_free(job->aside.path);
    } else if (job->aside.path != NULL && job->aside.put_back) {
        replica_set_report_aside(job->set, job->aside.path, "they were put back after the log gave up their offsets");
        memory_free(job->aside.path);
    } else if (job->aside.path != NULL) {
        replica_set_add_recovered_tail(job->partition, job->aside.path);
    }
    job->aside = (struct tail_directory){.now_ms = job->aside.now_ms};
}

static void replica_open_done(struct env_job *base)
{
    struct replica_job *job = CONTAINER_OF(base, struct replica_job, job);
    struct replica_set *set = job->set;
    struct partition *partition = job->partition;

    set->loading--;
    replica_job_report_aside(job);
    if (job->cut.copy != NULL) {
        replica_job_end_move(job);
    }
    if (partition->state == PARTITION_CLOSING) {
        const bool remove = partition->opening.remove && replica_job_owns_directory(job);

        if (job->status == STATUS_OK) {
            replica_job_drop_log(job, STATUS_CLOSED);
        }
        partition_free(set, partition);
        if (remove) {
            replica_set_remove_directory(set, job->path);
        } else if (job->status == STATUS_EXISTS && set->options.name_abandoned != NULL) {
            set->options.name_abandoned(set->options.context, job->path);
        }
        replica_job_free(job);
        return;
    }
    if (replica_open_may_succeed(job)) {
        replica_open_later(job);
        return;
    }
    if (job->status == STATUS_OK && (set->failed & directory_bit(partition->directory)) != 0) {
        /* The directory went out of service while the log was being opened. */
        replica_job_drop_log(job, STATUS_IO);
    }
    if (replica_open_lacks(job)) {
        return;
    }
    if (job->status == STATUS_OK) {
        if (job->crashed) {
            partition_tail_recovered(partition);
        }
        if (job->crashed && !job->syncs) {
            replica_power_loss_begin(partition, partition_log_end_offset(job->log));
        }
        partition_take_log(partition, job->log);
    } else {
        partition->state = PARTITION_OFFLINE;
        set->unclean |= directory_bit(partition->directory);
        replica_unopened_fail(partition);
        partition_fail_waiters(partition, job->status);
    }
    set->options.opened(set->options.context, partition, job->status);
    replica_job_free(job);
}

/* Hands the log to a worker. The checkpoints must not claim the records that it discards. */
static void replica_job_start_cut(struct replica_job *job)
{
    struct partition *partition = job->partition;
    const struct replica_cut *cut = &job->cut;

    if (cut->reason != DISCARD_NOTHING) {
        job->known_end = cut->restart ? 0 : int64_min(job->known_end, cut->offset);
        partition->recovery_point = cut->restart ? cut->offset : int64_min(partition->recovery_point, cut->offset);
    }
    if (cut->restart) {
        partition->log_start_offset = cut->offset;
        partition->high_watermark = int64_min(partition->high_watermark, cut->offset);
    }
    job->options.recovery_point = partition->recovery_point;
    job->options.log_start_offset = partition->log_start_offset;
    env_submit_to(job->set->env, ENV_LANE_SYNC, replica_drive(partition->directory), &job->job);
}

/* What follows when the log of a partition that waits for the controllers may be used, or is not needed any more. */
static void replica_gap_end(struct partition *partition)
{
    struct replica_job *job = partition->opening.gap;

    partition->opening.gap = NULL;
    partition->lacks = partition->set->stopping && !replica_job_announces_cut(job);
    partition->set->loading++;
    job->admitted = true;
    /* The records are discarded only while the replica that has them still leads. */
    if (replica_job_announces_cut(job) && job->noted && job->source_epoch == partition->role.leader_epoch &&
        partition->state == PARTITION_LOADING && !partition->set->stopping) {
        ASSERT(partition->role.lost && !partition->role.leader);
        if (job->cut.reason == DISCARD_DAMAGED) {
            trace_warn("replica_repair_started", T_TEXT("path", job->path), T_INT("from", job->cut.offset),
                       T_INT("leader", partition->role.leader_id));
            replica_repair_note_loss(partition, job->cut.offset, partition->high_watermark);
        } else {
            trace_info("replica_copies_again", T_TEXT("path", job->path),
                       T_TEXT("why", discard_reason_name(job->cut.reason)));
        }
        replica_job_start_cut(job);
        return;
    }
    replica_open_done(&job->job);
}

void replica_set_abandon_gap(struct partition *partition)
{
    if (partition->opening.gap != NULL) {
        if (!replica_job_announces_cut(partition->opening.gap)) {
            replica_job_drop_log(partition->opening.gap, STATUS_CLOSED);
        }
        replica_gap_end(partition);
    }
}

void replica_set_look_at_gap(struct partition *partition)
{
    if (partition->opening.gap != NULL && partition->opening.gap->noted && partition->role.lost) {
        replica_gap_end(partition);
    }
}

void replica_set_loss_told(struct replica_set *set, struct partition *partition, bool noted)
{
    if (partition->opening.gap == NULL || set->stopping) {
        return;
    }
    partition->opening.gap->noted = noted;
    if (noted) {
        replica_set_look_at_gap(partition);
    } else {
        replica_gap_end(partition);
    }
}

static void replica_set_finish_closing(void *context)
{
    struct partition *partition = context;
    struct replica_set *set = partition->set;
    const bool remove = partition->opening.remove && partition_log_made(partition->log);
    char *path;

    if (!partition_log_idle(partition->log)) {
        /* It has failed and will say so at this turn's end, to us who must still be there. */
        env_at_turn_end(set->env, &partition->opening.close_hook);
        return;
    }
    path = remove ? partition_log_copy_directory(partition->log) : NULL;
    partition_log_close(partition->log);
    partition_free(set, partition);
    if (remove) {
        replica_set_remove_directory(set, path);
        memory_free(path);
    }
}

static struct partition_log_options replica_log_options(struct replica_set *set, const struct replica_options *options)
{
    return (struct partition_log_options){
        .directory = options->path,
        .topic = options->topic,
        .topic_id = options->topic_id,
        .partition = options->partition,
        .config = *options->log,
        .recovery_point = options->recovery_point,
        .log_start_offset = options->log_start_offset,
        .clean = options->clean,
        .kept = options->kept,
        .taken = options->taken,
        .fresh = options->fresh && !options->successor,
        .successor = options->successor,
        .now_ms = env_wall_ms(set->env),
    };
}

/* What the log must have, or records are lost that may have been promised. */
static int64_t replica_known_end(const struct replica_options *options)
{
    const struct mirror_role *mirror = &options->role.mirror;

    if (!options->clean && !options->kept && options->log->durability != DURABILITY_FSYNC) {
        return 0; /* a power cut could take what was kept, as the controllers know by now of the whole node */
    }
    if (options->role.replica_count > 1 && options->uncommitted) {
        return 0; /* nothing of it was committed: a new leader may have had it cut since */
    }
    if (mirror->active && mirror->cut_epoch > 0 && options->known_end > mirror->cut_offset &&
        options->known_end <= mirror->cut_end) {
        return mirror->cut_offset; /* the checkpoint may be from before the cut of a reversal */
    }
    return options->known_end;
}

static struct replica_job *replica_job_create(struct replica_set *set, struct partition *partition,
                                              const struct replica_options *options)
{
    struct replica_job *job = memory_alloc_zero(1, sizeof(*job));

    set->loading++;
    replica_unopened_begin(partition);
    job->set = set;
    job->source_epoch = NOT_REOPENED;
    job->disk = set->env->disk;
    job->partition = partition;
    job->path = memory_copy_text(options->path, strlen(options->path));
    job->topic = memory_copy_text(options->topic.data, options->topic.size);
    job->options = replica_log_options(set, options);
    job->known_end = options->fresh ? 0 : replica_known_end(options);
    job->crashed = options->exists && !options->clean && !options->kept;
    job->unpowered = !options->clean && !options->kept;
    job->syncs = options->log->durability == DURABILITY_FSYNC;
    if (job->unpowered && job->syncs && options->unsynced) {
        /* The class was raised shortly before the power failure, so recovery must not rely on what fsync guarantees.
         * The controllers have taken the replica out of the ISR. The log gets its real class when it is open. */
        job->options.config.durability = DURABILITY_MEMORY;
    }
    job->options.mirrored = partition->role.mirror.active || partition->role.mirror.first_own_epoch > 0;
    job->aside.now_ms = job->options.now_ms;
    job->options.aside = &job->aside;
    job->options.directory = job->path;
    job->options.topic = string_of(job->topic);
    if (options->producers != NULL) {
        job->producers = *options->producers;
        job->entry = memory_alloc(log_journal_entry_room(&job->producers));
        log_journal_entry_move(&job->producers, job->entry);
        job->options.producers = &job->producers;
    }
    job->job.work = replica_open_work;
    job->job.done = replica_open_done;
    /* Those that will wait for the disk go where more threads do. */
    job->lane = options->kept && options->log->durability == DURABILITY_FSYNC ? ENV_LANE_SYNC : ENV_LANE_BACKGROUND;
    return job;
}

static void replica_open_start(void *context)
{
    struct replica_job *job = context;

    if (partition_awaits_predecessor(job->partition)) {
        env_timer_init(&job->retry, replica_open_start, job);
        env_timer_start(job->set->env, &job->retry, OPEN_RETRY_NS);
        return;
    }
    env_submit_to(job->set->env, job->lane, replica_drive(job->partition->directory), &job->job);
}

struct partition *replica_set_open(struct replica_set *set, const struct replica_options *options)
{
    struct partition *partition = memory_alloc_zero(1, sizeof(*partition));

    /* What fails is tried again by a stop. */
    (void)!replica_set_hold(set, options->directory, options->path);
    partition->set = set;
    partition->host = &set->host;
    partition->topic = replica_set_topic_acquire(set, options);
    partition->index = options->partition;
    partition_set_role(partition, &options->role);
    partition->elected_ns = 0; /* if it leads, it goes on where it stopped */
    partition->directory = options->directory;
    partition->state = PARTITION_LOADING;
    partition->number = set->numbers++;
    list_append(&set->all, &partition->set_link);
    list_init(&partition->writes.dirty_link);
    list_init(&partition->active_link);
    list_init(&partition->compaction_link);
    list_init(&partition->missing_link);
    list_init(&partition->unacked_link);
    list_init(&partition->handover.resigned_link);
    list_init(&partition->waits.appends);
    list_init(&partition->waits.watches);
    list_init(&partition->waits.readers);
    list_init(&partition->progress.sync.link);
    env_hook_init(&partition->opening.close_hook, replica_set_finish_closing, partition);
    partition->recovery_point = options->recovery_point;
    partition->log_start_offset = options->log_start_offset;
    partition->high_watermark = options->high_watermark;
    map_insert(&set->partitions, topic_partition_hash(options->topic_id, options->partition), partition);
    if (options->fresh && !options->successor && !partition_awaits_predecessor(partition)) {
        /* Nothing of it is on the disk, so there is nothing to wait for. */
        const struct partition_log_options log_options = replica_log_options(set, options);
        struct partition_log *log;
        const enum status status = partition_log_open(set->env->disk, &log_options, &log);

        ASSERT(status == STATUS_OK);
        partition_take_log(partition, log);
        set->options.opened(set->options.context, partition, STATUS_OK);
    } else {
        replica_open_start(replica_job_create(set, partition, options));
    }
    return partition;
}

/* Takes the log from an online partition, and returns the job that opens it again with `options`. */
static struct replica_job *replica_job_take_log(struct partition *partition, struct replica_options options)
{
    char *path = partition_log_copy_directory(partition->log);
    struct replica_job *job;

    options.topic_id = partition->topic->id;
    options.topic = string_of(partition->topic->name);
    options.log = &partition->topic->log;
    options.partition = partition->index;
    options.path = path;
    job = replica_job_create(partition->set, partition, &options);
    memory_free(path);
    partition->log = NULL;
    partition->state = PARTITION_LOADING;
    return job;
}

void replica_set_reopen(struct partition *partition)
{
    struct partition_log *log = partition->log;
    struct replica_job *job;

    ASSERT(!partition_log_made(log) && list_empty(&partition->waits.appends));
    job = replica_job_take_log(partition, (struct replica_options){.taken = true});
    partition_log_close(log);
    replica_open_start(job);
}

bool replica_set_cut(struct replica_set *set, struct partition *partition, const struct replica_cut *cut)
{
    struct partition_log *log = partition->log;
    struct replica_job *job;

    ASSERT(partition->state == PARTITION_ONLINE);
    ASSERT(cut->reason == DISCARD_NOTHING || !partition->role.leader || partition->role.mirror.active);
    ASSERT(cut->reason == DISCARD_NOTHING ? !cut->restart : cut->copy == NULL && !cut->reindex);
    partition_flush(partition);
    const enum discard_action action =
        partition->state == PARTITION_ONLINE ? replica_discard_action(partition, cut) : DISCARD_WAIT;

    if (action == DISCARD_WAIT || action == DISCARD_REPAIR_FIRST) {
        return false;
    }
    if (cut->reason != DISCARD_NOTHING) {
        partition_fail_appends(partition, APPENDS_ALL, cut->restart ? INT64_MIN : cut->offset, STATUS_NOT_LEADER);
    }
    if (partition_log_cancel_compaction(log, cut->restart ? 0 : cut->offset) || partition->progress.syncing ||
        !partition_log_idle(log) || partition_log_syncing(log) || set->stopping) {
        return false;
    }
    partition->recovery_point = partition_log_durable_end(log);
    partition->log_start_offset = partition_log_start_offset(log);
    if (cut->copy == NULL) {
        replica_move_again(partition);
    }
    /* A reversal may also empty the log, in order to copy a compacted one again. */
    const int64_t unique_offset =
        partition_has_doomed_tail(partition) && !cut->drops_head ? partition->role.mirror.cut_offset : 0;

    /* A log that is opened again may turn out shorter. That is a loss, as it is at a start. */
    job = replica_job_take_log(partition,
                               (struct replica_options){.known_end = partition_kept_end(partition), .kept = true});
    partition_log_detach(log);
    job->log = log;
    job->options.reopened = true;
    job->action = action;
    job->aside_offset = cut->reason == DISCARD_DIVERGED ? cut->offset : unique_offset;
    job->source_epoch = partition->role.leader_epoch;
    job->cut = *cut;
    job->cut.producers = BYTES_NULL;
    if (cut->producers.size > 0) {
        buffer_append(&job->adopted, cut->producers.data, cut->producers.size);
    }
    if (replica_job_announces_cut(job)) {
        set->loading--; /* until replica_gap_end */
        partition->opening.gap = job;
        set->options.records_lost(set->options.context, partition, action == DISCARD_ASK);
    } else {
        replica_job_start_cut(job);
    }
    return true;
}

static void replica_close(struct replica_set *set, struct partition *partition, bool remove, enum status why)
{
    const bool loading = partition->state == PARTITION_LOADING;
    const bool removed =
        map_remove(&set->partitions, topic_partition_hash(partition->topic->id, partition->index), partition);

    ASSERT(removed);
    replica_walk_leave(set, partition);
    replica_unopened_end(partition);
    replica_move_end(partition);
    replica_repair_end(partition);
    partition->state = PARTITION_CLOSING;
    partition_fail_waiters(partition, why);
    partition->opening.remove = remove;
    list_remove(&partition->active_link);
    list_remove(&partition->writes.dirty_link);
    map_insert(&set->closing, topic_partition_hash(partition->topic->id, partition->index), partition);
    if (partition->progress.syncing) {
        /* A full disk may have stopped the sync, and nobody would try it again. */
        partition_log_give_up(partition->log);
    }
    if (partition->opening.gap != NULL) {
        replica_gap_end(partition);
        return;
    }
    if (loading || partition->progress.syncing) {
        return;
    }
    if (partition->log == NULL) {
        partition_free(set, partition);
        return;
    }
    replica_set_finish_closing(partition);
}

void replica_set_close(struct replica_set *set, struct partition *partition, bool remove)
{
    replica_close(set, partition, remove, STATUS_NOT_FOUND);
}

void replica_set_close_reassigned(struct replica_set *set, struct partition *partition, bool remove)
{
    replica_close(set, partition, remove, STATUS_CLOSED);
}

void replica_set_fail_directory(struct replica_set *set, uint16_t directory)
{
    struct partition *partition;
    size_t at = 0;

    set->failed |= directory_bit(directory);
    while ((partition = map_next(&set->partitions, &at)) != NULL) {
        replica_move_leave(partition, directory);
        if (partition->directory == directory && partition->state == PARTITION_ONLINE) {
            partition->state = PARTITION_OFFLINE;
            partition_fail_waiters(partition, STATUS_IO);
        }
    }
}
