/* What the files of this folder share: backups.c is the component, copy_schedule.c decides when a partition is copied,
 * copy_removals.c asks for the copies of removed records, copy_upload.c makes one copy, copy_download.c restores
 * partitions, backup_requests.c answers the deletions that wait for a backup, and backup_report.c reports what is
 * late or damaged. */
#ifndef BACKUP_BACKUPS_PRIVATE_H
#define BACKUP_BACKUPS_PRIVATE_H

#include "common/base/assert.h"
#include "common/metadata/topic_partition.h"
#include "common/store/manifest.h"
#include "common/store/task.h"
#include "common/tier/backup_state.h"
#include "common/tier/copies.h"
#include "common/tier/earlier_copies.h"
#include "storage-node/backup/backups.h"
#include "storage-node/backup/copy_history.h"
#include "storage-node/backup/worker_share.h"
#include "storage-node/replica/partition_read.h"

/* One copy of a partition that the shard leads. Zero it first; it can be used again once it has ended. */
struct copy_upload {
    /* Set by the owner. */
    struct shard *shard;
    struct topic_partition partition;
    int32_t leader_epoch;
    struct copy_history *history; /* borrowed until `done`, and used on a worker */
    bool erase; /* remove the partition's copies instead */
    bool accepts_loss; /* go on despite `lacks_records` */
    bool prunes_before; /* it removes what is no longer needed before the copy, and not only afterwards */
    bool checks_only;   /* the newest copy is up to date, so no new one is made unless a part of it is lost */
    int64_t retention_ms; /* for how long a copy stays after the next one was written */
    int64_t damaged_object; /* tier_damaged_object: if the previous copy has it, none of its objects is reused */
    /* Called once, never inside copy_upload_start. CLOSED: the shard stops, has lost the leadership, or has truncated
     * the log. Otherwise `task.call.problem` explains a failure. */
    void (*done)(struct copy_upload *upload, enum status status);
    /* Called after a transient failure of the store, likewise explained, which the copy outlasts. */
    void (*delayed)(struct copy_upload *upload);
    /* Called when a copy turns out to be lost, before a new one is made. `kept` has those that remain. */
    void (*found_loss)(struct copy_upload *upload);
    /* Called when the object that begins at `offset` is in the store. */
    void (*advanced)(struct copy_upload *upload, int64_t offset);

    struct store_task task;
    bool running;
    bool confirmed;      /* after a success: `checks_only` has found the newest copy whole */
    bool lacks_records;  /* the newest copy has records that the log has lost */
    bool cleanup_failed; /* the copy is stored, but older ones are not deleted; `task.call.problem` says why */
    int32_t lacked_epoch;  /* with `lacks_records`: the leader epoch of that copy's last record */
    struct copy_list kept; /* after a success, without `current_ms` and the policy */

    /* Private. */
    struct buffer inherited; /* of struct store_name: the folders of former ids and clusters that may be erased */
    struct store_location location;
    struct copy_list listed; /* in the metadata */
    bool was_restored;       /* the cluster, from the store */
    bool lost;               /* the store lacks a part of a copy that is listed or remembered */
    struct manifest previous; /* the newest complete copy; empty if there is none */
    int32_t previous_epoch;   /* of its writer; -1 without one, or if its records may have been replaced */
    struct manifest next;
    int64_t purged_end; /* of the log, when `next` was begun */
    struct cold_reads cold;
    struct log_slice slice;    /* being stored as ... */
    struct object_entry entry; /* ... this object */
    bool damaged;              /* the slice has bad bytes, or cannot be read */
    bool last;                 /* the slice reaches the high watermark */
    bool before_cut;           /* the log had records that a reversal discards, when `next` was begun */
    bool distrusts;            /* `previous` has `damaged_object` */
    bool in_grace;             /* of a takeover: see struct tier_ownership */
    bool pinned;               /* a restore is reading the topic's copies */
    int64_t expired_ms;        /* copies that were replaced before this time go, except for the newest ones */
    int64_t may_be_gone_ms;    /* the latest `expired_ms` that an earlier leader can have had */
    struct store_name name;    /* of `next`; empty until its objects are stored */
};

/* Whether the topic's leaders may erase the copies that they do not renew. */
bool copies_may_be_erased(const struct image *image, struct uuid topic_id);
/* Whether a reversed mirror is still copying records again that its last backup has. No backup replaces that one. */
bool copy_awaits_recopy(const struct partition *partition);
/* The shard must have a verified store. */
void copy_upload_start(struct copy_upload *upload);

/* Copies the partitions of one kind of topic. A pass queues them all every few seconds, and each one that is due when
 * its turn comes gets a job, as far as worker_share.h allows. There is one schedule for the internal topics and one for
 * the others, so that large topics do not delay the group offsets. */
struct copy_schedule {
    struct backups *backups;
    bool internal;
    uint64_t interval_ns;
    struct map targets; /* of struct copy_target */
    struct env_timer timer; /* begins the next pass */
    struct env_step step;   /* a pass queues every partition of the node's topics in `image` */
    struct image *image;    /* NULL between passes */
    size_t topic_at;
    int32_t partition_at;
    uint64_t pass;
    int64_t request; /* the offset of the last request for a backup that `image` has or had */
    uint64_t gained_ns; /* when a leader's first copy of a partition last advanced; 0: never */
    struct list queue;  /* of the targets that wait for their turn */
    struct list urgent; /* of those that a removal of records waits for, which go first */
    struct list jobs;   /* of struct copy_job, in copy_schedule.c */
    struct env_step dispatch; /* serves the two queues */
    _Atomic uint32_t failing; /* targets */
    _Atomic uint32_t stored;  /* this and the next are for backups_stored */
    _Atomic uint64_t stored_ns;
    char error[STORE_PROBLEM_MAX];
};

void copy_schedule_init(struct copy_schedule *schedule, struct backups *backups, bool internal);
/* Starts the timer, on the loop, if the node has a store and no pass runs. */
void copy_schedule_begin(struct copy_schedule *schedule);
void copy_schedule_stop(struct copy_schedule *schedule);
void copy_schedule_deinit(struct copy_schedule *schedule);
bool copy_schedule_is_idle(const struct copy_schedule *schedule);
/* Has an online partition that the shard leads backed up for the deletion of its topic. Repeat the call while the
 * result is BACKUP_PENDING. */
enum backup_outcome copy_removals_before_deletion(struct backups *backups, const struct partition *partition,
                                                  struct backup_request request);
/* Includes the schedule's partitions in `copy_age_ms`, `unconfirmed` and `overdue`. */
void copy_schedule_measure(const struct copy_schedule *schedule, struct backups_status *status);
struct backup_progress copy_schedule_progress(const struct copy_schedule *schedule, const struct partition *partition,
                                              int64_t request);

struct copy_downloads {
    struct map all;      /* of struct copy_download */
    struct list waiting; /* those that have not begun, or have failed */
    struct buffer restarted; /* of struct restarted_log, in copy_download.c */
    struct env_timer timer;
    _Atomic uint64_t bytes;   /* this and the next are for backups_downloads */
    _Atomic uint32_t failing;
    char error[STORE_PROBLEM_MAX];
};

void copy_downloads_init(struct backups *backups);
void copy_downloads_stop(struct backups *backups);
/* Starts the partition's download, unless it runs. False if its log needs none. */
bool copy_downloads_add(struct backups *backups, const struct partition *partition);

struct backups {
    struct shard *shard;
    void (*report_end)(struct shard *shard, const struct partition *partition);
    bool (*needs_room)(const struct shard *shard, const struct partition *partition);
    struct buffer deferred; /* of struct topic_partition: reports that wait for the next image */
    struct copy_schedule schedules[2];
    struct copy_downloads downloads;
    struct worker_share share;
    struct env_timer request_timer; /* runs while the shard owes an answer to a topic's request for a backup */
    int64_t next_sequence; /* above that of every manifest that the shard has tried to store, for any partition */
    uint64_t failures;
    uint64_t damaged; /* as in struct backups_status */
    bool stopping;

    struct metadata_watch {
        bool expected;         /* the shard's image is one in which backups are made */
        bool inherited;        /* the node has seen no new backup since that began */
        int64_t stored_offset; /* of the newest backup */
        uint64_t since_ns;     /* when the node learned of it */
    } metadata;
};

/* Call for each image. */
void backups_watch_metadata(struct backups *backups);
/* Counts and logs that an object of one of the partition's backups is missing or damaged. */
void backups_note_damage(struct backups *backups, const struct partition *partition);
/* The callback of `request_timer`; `context` is the struct backups. */
void backups_serve_requests(void *context);
/* Why the shard can store nothing at all; NULL: it knows of no reason. */
const char *backups_obstacle(const struct shard *shard);

#endif
