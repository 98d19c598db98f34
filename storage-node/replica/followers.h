/* The leader's view of the followers of one partition: how far each has replicated the log, which records are
 * committed, and which replicas belong in the in-sync replica set (ISR). The module does no I/O. partition_commit.c
 * passes in offsets and times, and gets back the high watermark and ISR change proposals. "Durable" means stored as the
 * topic's durability class requires. Times are monotonic.
 *
 * Invariants:
 *   F1 The high watermark never passes the durable end of a member of the maximal ISR (KIP-497): the committed ISR
 *      plus every proposed member, because the controller may have committed a proposal whose response is in flight.
 *   F2 The high watermark does not advance while the ISR is smaller than min.insync.replicas (KIP-966), or while a
 *      replica outside the ISR is an eligible leader. The controllers keep a replica eligible when they remove it
 *      from the ISR, because this leader may have failed at the same moment. If the ISR is large enough, any accepted
 *      proposal releases the eligible replicas, so the leader makes one as soon as it has something to commit.
 *   F3 A follower is proposed for the ISR only if it has every record below the high watermark and below the start
 *      of the leader's epoch.
 *
 * A follower's progress is measured against a mark: the leader's log end offset when it reached the previous mark. The
 * time that it takes to reach one is a lap. Under load, a slower follower would always trail the high watermark and
 * never satisfy F3, so the high watermark waits about two laps for one that has no backlog (decision 74). */
#ifndef REPLICA_FOLLOWERS_H
#define REPLICA_FOLLOWERS_H

#include "storage-node/replica/partition_role.h"

#include <stddef.h>

struct follower {
    int32_t id;
    const void *source;   /* its fetch session; NULL: it is not fetching */
    uint64_t gone_ns;     /* when its session ended; 0: it is fetching, or has not fetched in this leader epoch */
    uint64_t grace_ns;    /* how long after that it counts as lost */
    int64_t broker_epoch; /* in its last fetch; -1: it has not fetched in this leader epoch */
    int64_t durable_end;  /* records below are durable on the follower; -1: it has not fetched in this leader epoch */
    int64_t fetch_offset; /* in its last fetch */
    int32_t last_epoch;   /* of the record before that */
    int64_t log_start;    /* its log start offset */
    int64_t mark_end;     /* the leader's log end offset at mark_ns */
    uint64_t mark_ns;     /* until durable_end reaches mark_end, the follower's lag is the time since this moment */
    uint64_t awaited_ns;  /* the high watermark waits for the follower until this time; 0: it does not */
    uint64_t lap_ns;      /* outside the ISR: its last lap, if it had no backlog then; else 0 */
    uint32_t lap_fetches; /* the fetches of the current lap that have ended below the mark */
    bool unable;          /* as in struct follower_state; only counts while it lacks records */
    bool takes_over;      /* as in struct follower_state */
    bool stalled;         /* it left the ISR short of its mark, and has not reached it since */
    bool dispensable;     /* it stays out of the ISR because of its disk; set before followers_propose_isr */
    bool in_sync;         /* a member of the committed ISR */
    bool eligible;        /* an eligible leader replica */
    bool asked;           /* a member of a proposed ISR that may be committed */
    bool overdue;         /* it lacked records at the last followers_poll, and has not fetched since */
    bool silent;          /* it was overdue, and its node gave no sign of life; only counts while it lacks records */
    bool suspect;         /* with `silent`: the controller misses its node too */
};

/* What a leader waits for while its log is in doubt. Meanwhile the ISR counts as too small. */
enum tail_wait {
    TAIL_WAIT_NONE,
    TAIL_WAIT_FETCHES, /* a fetch of a complete follower, or of all; none joins the ISR and becomes electable */
    TAIL_WAIT_TAKEOVER /* only the longest logs join */
};

struct followers {
    int32_t leader_epoch;
    int32_t partition_epoch; /* of the committed ISR; a proposal is valid only in this epoch */
    int32_t accepted_epoch;  /* the partition epoch that the controller gave to the last proposal that it committed */
    int64_t epoch_start;  /* the leader's log end offset when leader_epoch began */
    uint64_t epoch_ns;    /* when it began on this node */
    uint64_t isr_ns;      /* when partition_epoch began on this node */
    bool asking;          /* a proposal is in flight */
    bool uncertain;       /* an earlier proposal may have been committed; only another response can settle that */
    bool apart;           /* a proposal was rejected, perhaps because of one follower: they now join one at a time */
    /* The next proposal is made even if the ISR is unchanged. It adds no follower, because the controller would reject
     * it for a fenced one, unless the previous proposal was such a one too: the ISR must be able to grow. */
    bool repeat;
    bool was_bare;        /* the previous proposal added no follower because of `repeat` or F2 */
    bool has_eligible;    /* see struct partition_role */
    uint16_t turn;        /* with `apart`: index in `list` at which the search for the next candidate starts */
    uint64_t retry_ns;    /* no proposal is made before this time */
    uint64_t review_ns;   /* partition_commit.c: when the partition is due, while it is in the list `missing` */
    enum tail_wait tail_wait; /* set by partition_tail.c */
    int16_t isr_count;    /* size of the committed ISR, including the leader */
    int16_t adding_count; /* replicas that a reassignment is adding; they do not raise the minimum ISR size */
    uint16_t count;
    struct follower list[];
};

/* A follower in a proposed ISR. */
struct isr_member {
    int32_t id;
    int64_t broker_epoch; /* in its last fetch; -1: it has not fetched in this leader epoch */
};

/* The outcome of an ISR proposal that is not known to be committed. */
enum isr_result {
    ISR_REFUSED,  /* this proposal will never be committed */
    ISR_UNKNOWN   /* the proposal may have been committed, for example if no response arrived */
};

/* Creates the follower state of `leader_id` for a role with more than one replica. `epoch_start` is the offset at which
 * the leader epoch began, `leader_end` the log end offset. Frees `before`, the previous state or NULL; the followers'
 * progress carries over from it if the leader epoch is unchanged. */
struct followers *followers_take_role(struct followers *before, const struct partition_role *role, int32_t leader_id,
                                      int64_t epoch_start, int64_t leader_end, uint64_t now_ns);
void followers_free(struct followers *followers); /* NULL is allowed */

/* The current state of the leader's log. */
struct leader_state {
    int64_t end;
    int64_t durable_end;
    int64_t high_watermark;
    int32_t min_isr; /* min.insync.replicas */
    uint64_t lag_max_ns; /* replica.lag.time.max.ms */
    uint64_t now_ns;
};

/* A follower is lost when its connection has been closed for this long, and for as long as it needs to reconnect. Its
 * node has most likely died, and the controllers take longer to detect that. */
#define FOLLOWER_GONE_NS UINT64_C(15000000)

/* A leader with nothing to commit releases the eligible replicas after this time. Until then, nodes that stop one after
 * the other all stay eligible. Afterwards, the next write does not depend on the controllers. */
#define FOLLOWERS_RELEASE_NS UINT64_C(10000000000)

/* What a follower reports in a fetch request. */
struct follower_state {
    int32_t id;
    int64_t broker_epoch;
    int64_t durable_end; /* records below are durable on the follower */
    int64_t log_start;   /* its log start offset */
    const void *source;  /* its fetch session; only compared, never dereferenced */
    int64_t fetch_offset;
    int32_t last_epoch;    /* of the record before that */
    uint64_t reconnect_ns; /* how long it may need to replace its connection */
    bool unable;           /* it cannot store records now: its disk is full, or its log is damaged */
    bool ineligible;       /* the controllers would refuse it: its node is fenced or shuts down */
    bool takes_over;       /* it keeps records that the leader lacks: fetcher/takeover.h */
};

/* Records a follower's fetch. False: the node is not a follower of this partition. A fetch with a lower broker epoch
 * than the previous one is ignored. */
bool followers_update(struct followers *followers, const struct follower_state *state,
                      const struct leader_state *leader);
/* The fetch session `source` has ended, or has dropped the partition, as after a disk failure. The follower cannot join
 * the ISR until it fetches again. False: the follower is unknown or has a different session, and nothing changes. */
bool followers_disconnected(struct followers *followers, int32_t id, const void *source, uint64_t now_ns);
/* The next time after `now_ns` at which the high watermark or the ISR may change without a fetch, because the wait for
 * a follower that is about to join, or for a disconnected ISR member, expires. UINT64_MAX: there is none. */
uint64_t followers_deadline(const struct followers *followers, uint64_t now_ns);
/* Whether a member of the ISR is disconnected. */
bool followers_any_gone(const struct followers *followers);

enum node_silence {
    NODE_RESPONDS,
    NODE_SILENT,         /* to this node */
    NODE_SILENT_SUSPECT, /* ... and to the controller */
};

/* Whether a member of the ISR lacks records below `leader_end`. */
bool followers_any_behind(const struct followers *followers, int64_t leader_end);
/* Call periodically while followers_any_behind. Asks `silence_of` about each member of the ISR that has lacked records
 * since the previous call without fetching. A silent follower stays so, and out of the ISR, until it fetches or a later
 * call gets another answer. Returns how many followers have become silent. */
uint32_t followers_poll(struct followers *followers, int64_t leader_end,
                        enum node_silence (*silence_of)(void *context, int32_t id), void *context);

/* The low watermark: the smallest log start offset of the leader (`start`) and of all followers that are in sync, in a
 * proposed ISR, or fetching and neither fenced nor dispensable. Deleted records below it do not reappear when one of
 * these replicas becomes the leader. */
int64_t followers_low_watermark(const struct followers *followers, int64_t start,
                                bool (*is_fenced)(const void *context, int32_t id), const void *context);
/* Whether follower `id` has reported a log start offset above `offset`. */
bool followers_starts_after(const struct followers *followers, int32_t id, int64_t offset);

/* The new high watermark; never below the current one. */
int64_t followers_committed(const struct followers *followers, const struct leader_state *leader);
/* Whether the ISR is too small for a write with acks=all. The minimum is `min_isr`, capped at the number of replicas
 * without those that a reassignment is adding. Also true if the controllers have not released the eligible replicas. */
bool followers_under_min(const struct followers *followers, int32_t min_isr);

/* Returns true if a new ISR should be proposed: one without the followers that have lagged for longer than `lag_max_ns`
 * or are lost, silent or unable to store records, and with those that have caught up. `isr`, which needs capacity for
 * all followers, then receives the members other than the leader. No further proposal is made until
 * followers_proposal_failed is called or the role has a new epoch. */
bool followers_propose_isr(struct followers *followers, const struct leader_state *leader, struct isr_member *isr,
                           size_t *isr_count);
/* Ends the proposal in flight, which is not known to be committed. The next is not made before the time
 * `retry_ns`. */
void followers_proposal_failed(struct followers *followers, enum isr_result answer, uint64_t retry_ns);
/* The lowest `accepted_epoch` that only a proposal made after this call can bring about. */
int32_t followers_next_accepted_epoch(const struct followers *followers);
/* Whether followers_propose_isr should be called again soon, even if no fetch arrives. */
bool followers_need_check(const struct followers *followers, int64_t leader_end);
/* Whether only the eligible replicas keep the leader from committing (F2). A proposal then becomes due with time. */
bool followers_may_release(const struct followers *followers, int32_t min_isr);
/* Whether the high watermark waits for `id`, which has run two laps without a backlog. `followers` may be NULL. */
bool followers_is_joining(struct followers *followers, int32_t id, uint64_t now_ns);
/* Whether `id` is a replica with a fetch session. */
bool followers_is_connected(struct followers *followers, int32_t id);

#endif
