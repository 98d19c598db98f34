/* What a schedule knows of one partition that the shard leads. copy_schedule.c makes its backups, copy_removals.c asks
 * for those that removed records wait for, and copy_report.c tells the controllers. */
#ifndef BACKUP_COPY_TARGET_H
#define BACKUP_COPY_TARGET_H

#include "storage-node/backup/backups_private.h"

/* The state of a log when a backup was begun. */
struct copy_extent {
    int64_t start;
    int64_t end; /* the high watermark */
    uint64_t bytes;
    int64_t covered_end; /* copy_removals_covered_end */
    int64_t policy;
    int32_t cut_epoch; /* of the reversal whose tail the log still has; 0: none */
};

struct copy_target {
    struct topic_partition key;
    int32_t leader_epoch;
    int32_t generation; /* of the store: after a repair or a takeover, its copy may be gone */
    bool erase;    /* its topic is no longer copied */
    bool finished; /* its last copy, or the erasing, has succeeded */
    bool stored;   /* any of its copies has */
    bool running;  /* a job has it */
    struct list queue_link;
    struct list urgent_link;
    bool failing;
    bool cleanup_failing;
    bool awaits_recopy; /* see copy_awaits_recopy; as of the last pass */
    bool loss_accepted; /* by a repair after `loss_ns`: an earlier one was meant for another loss */
    bool found_damage;  /* the metadata does not show that yet */
    uint64_t loss_ns;   /* when its log was found to lack records of its newest copy; 0: it was not */
    int32_t loss_epoch; /* of that copy's last record */
    uint32_t skips;
    uint64_t pass;    /* the last one that saw it */
    uint64_t due_ns;
    uint64_t backoff_ns;
    uint64_t ended_ns; /* of the last attempt */
    uint64_t whole_ns; /* the store has everything that was committed then; at first, when the target was found */
    struct copy_extent extent; /* at the last attempt */
    int64_t request;           /* the schedule's or `deletion`, at the last attempt */
    int64_t stored_request;    /* likewise at `whole_ns` */
    int64_t deletion;          /* the offset of the last request for a backup before the topic's deletion */
    int64_t damaged_object;    /* tier_damaged_object, when the last attempt began */
    struct copy_list *list;    /* of its backups; NULL: unknown */
    struct copy_extent listed; /* when the newest of those was made or checked */
    struct copy_history history; /* the job's, while `running` */
};

/* Finds or creates the target of a partition that the shard leads. One that is running may still be that of an earlier
 * leader epoch. */
struct copy_target *copy_target_of(struct copy_schedule *schedule, const struct partition *partition, bool erase);
/* Has the target copied as soon as a job is free, unless it is running. Repeat the call while the copy is needed. */
void copy_target_queue(struct copy_schedule *schedule, struct copy_target *target);

static inline bool copy_target_has_failed(const struct copy_target *target)
{
    return !target->running && target->backoff_ns > 0;
}

/* Whether removed records wait for a backup that has not been attempted. The partition must be online. */
bool copy_target_is_awaited(const struct copy_target *target, const struct shard *shard,
                            const struct partition *partition);
/* The end of the last held removal, or of the last urgent one, whose transactions have all ended; 0: there is none. */
int64_t copy_removals_covered_end(const struct shard *shard, const struct partition *partition, bool urgent_only);

/* The store has these backups, of which the newest is that of `extent` and `whole_ns`. */
void copy_target_note_backups(const struct copy_schedule *schedule, struct copy_target *target,
                              const struct copy_list *list);
/* The store has lost a backup, and these remain. */
void copy_target_note_loss(const struct copy_schedule *schedule, struct copy_target *target,
                           const struct copy_list *list);
/* Tells the controllers what the metadata lacks of the target, if anything. Repeat the call, because a report can be
 * lost. */
void copy_target_report(const struct copy_schedule *schedule, struct copy_target *target,
                        const struct partition *partition);

#endif
