/* What a schedule knows of one partition that the shard leads. copy_schedule.c makes its copies, and copy_removals.c
 * asks for those that a removal of records waits for. */
#ifndef BACKUP_COPY_TARGET_H
#define BACKUP_COPY_TARGET_H

#include "storage-node/backup/backups_private.h"

/* The state of a log when a copy was begun. */
struct copy_extent {
    int64_t start;
    int64_t end; /* the high watermark */
    uint64_t bytes;
    /* The records below it may be removed once the copy is stored: it has the outcomes of their transactions, or it
     * will be extended until it has. */
    int64_t covered_end;
    int64_t policy;
};

struct copy_target {
    struct topic_partition key;
    int32_t leader_epoch;
    int32_t generation; /* of the store: after a repair or a takeover, its copy may be gone */
    bool erase;    /* its topic is no longer copied */
    bool finished; /* its last copy, or the erasing, has succeeded */
    bool stored;   /* any of its copies has, and the newest is not known to be lost */
    bool running;  /* a job has it */
    struct list queue_link;
    struct list urgent_link;
    bool failing;
    bool cleanup_failing;
    bool awaits_recopy; /* see copy_awaits_recopy; as of the last pass */
    bool loss_accepted; /* by a repair after `loss_ns`: an earlier one was meant for another loss */
    uint64_t loss_ns;   /* when its log was found to lack records of its newest copy; 0: it was not */
    uint32_t skips;
    uint32_t trim_copies;
    uint64_t pass;    /* the last one that saw it */
    uint64_t due_ns;
    uint64_t backoff_ns;
    uint64_t unpruned_ns; /* when the first copy since the last pruning was begun; 0: there is none */
    uint64_t begun_ns; /* of the last attempt */
    uint64_t whole_ns; /* the store has everything that was committed then; at first, when the target was found */
    struct copy_extent extent; /* at the last attempt */
    struct copy_extent whole;  /* at `whole_ns` */
    int64_t request;           /* the schedule's, at the last attempt */
    int64_t stored_request;    /* likewise at `whole_ns` */
    uint64_t request_ns;       /* when the first attempt for `request` was begun */
    int64_t whole_ms;          /* `whole_ns` by the wall clock */
    int64_t oldest_ms;         /* this and the next are those of a struct copy_list */
    struct buffer copies;
    struct copy_history history; /* the job's, while `running` */

    int64_t removal_end; /* a trim or a deletion of the topic wants the records below it */
    int64_t cut_end;     /* the newest copy lacks the outcome of a transaction with removed records below it; 0: none */
    int64_t policy;      /* this and the next are as in struct copy_list, but up to date */
    int64_t policy_ms;
    uint64_t held_ns; /* since when retention or compaction has waited for a copy; 0: it does not */
    bool gave_up;     /* that wait has ended without a copy */
    uint64_t stuck_ns;      /* the first failure since the last object was stored; 0: there was none */
    int64_t damaged_object; /* tier_damaged_object, when the last attempt began */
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

/* Updates `policy`, and makes a copy due if that has changed. */
void copy_target_note_policy(struct copy_target *target, const struct shard *shard, const struct partition *partition);
/* Whether the transactions that `cut_end` stands for have ended, so that the newest copy is to be extended. */
bool copy_target_is_decided(const struct copy_target *target, const struct partition *partition);

#endif
