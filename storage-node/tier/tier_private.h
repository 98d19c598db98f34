/* What the files of this folder share.
 *
 *     tier.c         the component, its timer, and the checks of the store's marker and owner
 *     manifests.c    the cache of manifests and pages
 *     leader.c       a partition that the shard leads: which work is due
 *     leader_log.c   what that work needs of the local log, and local retention
 *     leader_work.c  runs a revision, a repair or a sweep, and proposes the resulting pointer
 *     proposals.c    sends the proposals to the active controller
 *     eraser.c       erases deleted topics */
#ifndef NODE_TIER_PRIVATE_H
#define NODE_TIER_PRIVATE_H

#include "common/rpc/client/client.h"
#include "common/store/task.h"
#include "common/tier/ownership.h"
#include "storage-node/replica/partition_read.h"
#include "storage-node/server/shard/call.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/arrivals.h"
#include "storage-node/tier/repair.h"
#include "storage-node/tier/sweep.h"
#include "storage-node/tier/tier.h"
#include "storage-node/tier/unreadable.h"

#define TIER_CALL_TIMEOUT_MS 5000

struct tier {
    struct shard *shard;
    struct env *env;
    bool stopping;
    uint64_t created_ns;
    uint64_t gained_ns; /* when uploads last gained on a leader's backlog; 0: never */
    struct tier_settings {
        uint64_t object_bytes;
        uint64_t upload_ns;
        uint64_t keep_ns;
        uint64_t check_ns;
        uint64_t orphan_ns;
        int64_t delete_delay_ms;
    } settings;
    struct tier_counters counters;
    struct env_timer timer;
    struct env_timer throttle_timer; /* begins a round early, when the rate limit allows the next upload */

    struct tier_marker {
        struct store_task task;
        struct uuid cluster;
        struct uuid id;    /* that the task looks for */
        struct uuid found; /* zero: none */
        struct store_name claims;
        struct store_claim claim; /* that the task looks for too; zero: none */
        uint32_t address;         /* the store_address of the controller that has made it */
        bool marked;              /* the task has found the marker, ... */
        bool claimed;             /* ... and that claim or a later one; if it pings, an answer */
        bool same;                /* the store has had a claim that is newer than this process, so it is no copy */
        bool differs;             /* it lacks the recent claims, or the controller does not see its pings */
        int64_t ping_token;       /* for the task; -1: it need not ping */
        uint64_t pinged_ns;       /* when the checks began to succeed without an answer; 0: they have not */
        uint64_t due_ns;
        uint32_t failures; /* in a row */
        uint64_t problem_ns; /* since when there has been a `problem` */
        char problem[STORE_PROBLEM_MAX]; /* empty: the last check has succeeded */
    } marker;

    struct tier_ownership ownership; /* of the shard's image */
    uint64_t claimed_ns;             /* when its claim last changed */
    uint64_t renewed_ns;             /* the same without the confirmations of a full store */
    bool claim_expired;
    bool owns; /* see tier_store */

    struct tier_manifests {
        struct map entries; /* by name */
        struct list loaded; /* the least recently used first */
        struct list loading;
        size_t bytes; /* of `loaded` */
    } manifests;

    struct list leaders; /* those that the present round has visited, ... */
    struct list due;     /* ... and has yet to visit */
    struct env_step step;
    struct list waiting; /* the leaders that wait for `working` to fall, oldest first */
    struct env_hook waiting_hook;
    uint32_t working; /* leaders that have a struct tier_work */
    uint32_t retired; /* leaders without a partition, which wait for a worker */

    struct tier_proposals {
        struct list queue;  /* of leaders with a pointer to propose */
        struct list starts; /* of leaders with a log start to propose */
        struct list reports; /* of struct queued_report */
        size_t report_count; /* those, and the ones in flight */
        struct env_hook hook;
        struct proposal_call *call; /* NULL: none is in flight */
    } proposals;
    struct unreadable_reads unreadable;
    struct tier_eraser *eraser; /* NULL on all but the first shard */
};

enum tier_work_kind { WORK_NONE, WORK_REVISE, WORK_RECOVER, WORK_REPAIR, WORK_TRUNCATE, WORK_FENCE, WORK_SWEEP };

struct tier_work {
    struct store_task task;
    struct tier_leader *leader;
    enum tier_work_kind kind;
    bool abandoned;     /* the log was reopened, so the slices mean nothing any more */
    bool needed;        /* the revision is due even without slices */
    int64_t gather_end; /* the slices end here at most; 0: they are complete */
    int64_t truncate_to;
    struct revision revision;
    struct sweep sweep;
    struct repair repair;
};

/* A partition that the shard leads, in one leader epoch, and while remote.storage.enable keeps its value. It does one
 * piece of work at a time, and begins the next only when the pointer of the last is committed or refused. */
struct tier_leader {
    struct tier *tier;
    struct partition *partition; /* NULL: retired */
    struct partition_wait changes;
    struct list link;
    struct list waiting_link;
    int32_t epoch;
    int32_t generation; /* of the ownership, in which its work has begun */
    bool enabled;

    /* leader_log.c */
    struct arrivals arrivals; /* of `eligible_end` */
    int64_t eligible_end;     /* the records below may be uploaded */
    int64_t sparse_end;       /* an `eligible_end` below which too few bytes were found for an object */
    int64_t inherited_end;    /* the records below were there before this leader; -1: not known yet */
    int64_t inherited_ms;     /* the timestamp of the first of them that is not uploaded; -1: unknown */
    int64_t backup_request;   /* the offset of the last request for a backup that it has seen, ... */
    int64_t backup_end;       /* ... and `eligible_end` at that time */
    bool backup_held;         /* committed records lay beyond that */
    int64_t final_end;        /* the topic's deletion has asked for the records below, whatever remote.copy.lag.* is */
    bool backlog_inherited;   /* records below `inherited_end` are pending */
    int64_t least_backlog;    /* the fewest pending bytes since its uploads have been late */
    int64_t measured_from;    /* the offset from which `measured_bytes` were written; -1: not measured */
    uint64_t measured_bytes;
    uint64_t measured_appended; /* partition->bytes_appended at that time */
    struct cold_reads cold;
    bool cold_wait;

    /* leader.c */
    bool check_due;
    uint64_t check_ns; /* when retention is due */
    uint64_t sweep_ns;
    int64_t proposed_start; /* of tier_propose_start */
    struct list start_link;
    int64_t truncate_to;       /* of tier_truncate, ... */
    int64_t truncate_sequence; /* ... for the pointer with this sequence; -1: none */

    /* leader_work.c */
    struct tier_work *work; /* NULL: none */
    uint64_t retry_ns;
    uint32_t failures; /* in a row */
    bool fenced;        /* the committed pointer is its own last proposal */
    bool recall_failed; /* the manifest with the producers that its log needs could not be loaded */
    char *error;        /* NULL: the last work has succeeded */
    int64_t number;     /* of the last manifest that it has tried to store */
    struct first_object {
        int64_t start_offset; /* of the pointer that this describes; -1: none */
        int64_t time_ms;
        uint64_t bytes;
    } first;
    struct remote_log *proposal; /* NULL: none; only `pointer` and `manifest` are set */
    struct store_name replaced;  /* the manifest that leaves the cache when the proposal is committed */
    struct list proposal_link;
    uint64_t resend_ns; /* UINT64_MAX while it is queued or in flight */
};

/* tier.c. Whether tier_store has a result, and the store has responded to the last check. */
bool tier_is_usable(const struct tier *tier);
/* The store for a leader's work, which a guest does in its own folder. NULL: none may begin. */
struct store *tier_leader_store(const struct tier *tier);
/* Work has failed, so the marker is checked now. While the store is down no leader then reads its log in vain. */
void tier_doubt_store(struct tier *tier);
/* Sets the clusters and topic ids. */
void tier_prepare_sweep(const struct tier *tier, struct uuid topic_id, struct sweep *sweep);

/* manifests.c */
void tier_manifests_init(struct tier *tier);
void tier_manifests_stop(struct tier *tier);
void tier_manifests_deinit(struct tier *tier);
/* Evicts what is beyond the cache's limit. */
void tier_manifests_trim(struct tier *tier);
/* Takes the contents of `manifest`, and leaves it zeroed. */
void tier_manifests_add(struct tier *tier, const struct store_name *name, struct manifest *manifest);
void tier_manifests_forget(struct tier *tier, const struct store_name *name);

/* leader.c */
struct tier_leader *tier_leader_find(const struct partition *partition);
/* Creates, updates or retires the partition's leader. `opened` as for tier_on_partition. */
void tier_leader_update(struct tier *tier, struct partition *partition, bool opened);
/* Does what is due. Allowed at any time. */
void tier_leader_visit(struct tier_leader *leader);
/* Detaches the leader from its partition. It is freed now, or by the next call when its worker is back. */
void tier_leader_retire(struct tier_leader *leader);
/* The callback of `waiting_hook`; `context` is the tier. */
void tier_leaders_resume(void *context);

/* leader_log.c. The partition must be online, and lead. */
void tier_leader_observe(struct tier_leader *leader);
void tier_leader_retain_local(struct tier_leader *leader);
/* Requires partition_lacks_markers. Writes them if the manifest is in memory, and otherwise starts to load it. */
void tier_leader_restore_markers(struct tier_leader *leader);
/* The first offset that is neither uploaded nor deleted. */
int64_t tier_leader_pending_from(const struct tier_leader *leader);
/* These two are as in struct tier_progress. With `inherited`, the time before this leader counts too. */
int64_t tier_leader_pending_bytes(const struct tier_leader *leader);
int64_t tier_leader_pending_age_ms(const struct tier_leader *leader, bool inherited);
/* Whether the pending records are to be uploaded however few they are. */
bool tier_leader_must_flush(const struct tier_leader *leader);
/* Adds slices up to work->gather_end to the revision, with their epochs and aborted transactions. COLD: the leader is
 * visited again when it can continue. */
MUST_USE enum status tier_leader_gather(struct tier_leader *leader);
/* Releases the revision's slices; the partition may be in any state. */
void tier_leader_release_slices(struct tier_leader *leader);

/* leader_work.c. `upload` applies to WORK_REVISE. */
void tier_work_start(struct tier_leader *leader, enum tier_work_kind kind, bool upload);
/* Continues work that has waited for the disk. */
void tier_work_continue(struct tier_leader *leader);
/* Ends the work now, or when its worker is back. */
void tier_work_abandon(struct tier_leader *leader);
/* The partition has a new role, which may have the proposed pointer. */
void tier_work_review_proposal(struct tier_leader *leader);
/* The controller's response to the proposal; NOT_CONTROLLER: the outcome is unknown. */
void tier_work_answered(struct tier_leader *leader, int16_t error);

/* proposals.c */
void tier_proposals_init(struct tier *tier);
/* Drops what is queued. */
void tier_proposals_stop(struct tier *tier);
void tier_proposals_add(struct tier_leader *leader);
/* Sends `proposed_start` once. Only the metadata shows the result. */
void tier_proposals_add_start(struct tier_leader *leader);

/* eraser.c */
struct tier_eraser *tier_eraser_create(struct tier *tier);
/* Does what is due. */
void tier_eraser_visit(struct tier_eraser *eraser);
void tier_eraser_stop(struct tier_eraser *eraser);
bool tier_eraser_idle(const struct tier_eraser *eraser);
void tier_eraser_destroy(struct tier_eraser *eraser);

#endif
