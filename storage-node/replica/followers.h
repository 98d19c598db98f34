/* The commit rule of a partition with several replicas, as its leader applies it: how far each follower has kept the
 * log, what of it is committed, and who should be in sync. A pure step: positions and times come in, the high watermark
 * and wishes for another set of in-sync replicas (ISR) go out.
 *
 * Invariants:
 *   F1 the high watermark passes nothing that a member of the ISR has not kept, be it the committed ISR or the one that
 *      was asked for and may be committed by now (the maximal ISR of KIP-497)
 *   F2 with fewer members than min.insync.replicas it does not move at all (KIP-966), nor while a replica outside the
 *      ISR is an eligible leader: after the minimum is raised, the new ISR can reach the leader before the new minimum
 *   F3 who is asked to join has everything below the high watermark, and below the start of the leader's epoch
 *
 * Under load one that is a little slower than the others would always be a little behind the high watermark, and never
 * join. So that waits a moment for one that has come near. */
#ifndef REPLICA_FOLLOWERS_H
#define REPLICA_FOLLOWERS_H

#include "storage-node/replica/partition_role.h"

#include <stddef.h>

struct follower {
    int32_t id;
    const void *source;   /* the session in which it follows; NULL: it does not now, ... */
    uint64_t gone_ns;     /* ... since this time; 0: it was not heard in this leader epoch */
    int64_t broker_epoch; /* that it fetches with; -1: it has not fetched in this leader epoch */
    int64_t durable_end;  /* it has kept all below; -1: likewise */
    int64_t log_start;    /* it has deleted what is below */
    int64_t mark_end;     /* the leader's log ended here ... */
    uint64_t mark_ns;     /* ... at this time: it lags by as long as that is ago, until it has come there */
    uint64_t awaited_ns;  /* the high watermark waits for it up to this time; 0: it never did */
    bool in_sync;         /* as committed */
    bool asked;           /* a member of the ISR that was asked for */
};

struct followers {
    int32_t leader_epoch;
    int32_t partition_epoch; /* of the ISR as committed; what was asked for builds on it, or is void */
    int64_t epoch_start;  /* where the leader's log ended when that began */
    bool asking;          /* for another ISR; the answer is to come */
    bool uncertain;       /* one that was asked for may have been committed: only another answer tells */
    bool apart;           /* one was refused, perhaps because of one follower: from now on they join one by one */
    bool has_eligible;    /* as in struct partition_role */
    uint16_t turn;        /* whose turn that is; the next one's who may join */
    uint64_t patience_ns; /* not to be asked again before this time */
    int16_t isr_count;    /* as committed, with the leader */
    int16_t adding_count; /* replicas that join: a topic stays writable while it gets more */
    uint16_t count;
    struct follower list[];
};

/* A follower that should be in sync. */
struct isr_member {
    int32_t id;
    int64_t broker_epoch; /* that it fetched with last; -1: it has not fetched in this leader epoch */
};

/* What became of an ISR that was asked for, if it was not committed. */
enum isr_result {
    ISR_REFUSED,  /* it never will be */
    ISR_UNCHANGED, /* the controller tells that the ISR is as we know it, whatever was asked for before */
    ISR_UNKNOWN   /* it may have been: there was no answer */
};

/* The followers of `leader_id` in a role with more than one replica, whose epoch began where the log ended at
 * `epoch_start`. `before` is what was known of them, and is freed: in the same leader epoch it is still true. NULL:
 * nothing. */
struct followers *followers_take_role(struct followers *before, const struct partition_role *role, int32_t leader_id,
                                      int64_t epoch_start, int64_t leader_end, uint64_t now_ns);
void followers_free(struct followers *followers); /* NULL is allowed */

/* The leader's log, as of now. */
struct leader_state {
    int64_t end;
    int64_t durable_end;
    int64_t high_watermark;
    int32_t min_isr; /* min.insync.replicas */
    uint64_t now_ns;
};

/* Who has closed its connection and is not back after this time is waited for no longer, if enough others are in sync:
 * it is most probably dead, and the controllers take longer to be sure. */
#define FOLLOWER_GONE_NS UINT64_C(15000000)

/* What a follower says of itself. */
struct follower_state {
    int32_t id;
    int64_t broker_epoch;
    int64_t durable_end; /* it has kept all below */
    int64_t log_start;   /* it has deleted what is below */
    const void *source;  /* its session */
};

/* False: it is none of this partition. A state with a lower broker epoch than the last one is ignored. */
bool followers_update(struct followers *followers, const struct follower_state *state,
                      const struct leader_state *leader);
/* The session has ended, or does not follow the partition any more, because its disk has failed: nobody asks for it to
 * be in sync before it is heard again. False: it follows in another one. */
bool followers_disconnected(struct followers *followers, int32_t id, const void *source, uint64_t now_ns);
/* Whether the high watermark or the ISR may change within milliseconds without any fetch: the wait for a follower that
 * is about to join runs out, or that for one in the ISR whose connection has closed. */
bool followers_have_deadline(const struct followers *followers, uint64_t now_ns);
/* Whether somebody in sync is gone. */
bool followers_miss(const struct followers *followers);

/* The leader, whose log begins at `start`, and everybody who follows or is in sync has deleted what is below: whoever
 * leads next does not show it again. */
int64_t followers_low_watermark(const struct followers *followers, int64_t start);
/* Whether the follower with that id has said that its log starts after `offset`. */
bool followers_starts_after(const struct followers *followers, int32_t id, int64_t offset);

/* The new high watermark. */
int64_t followers_committed(const struct followers *followers, const struct leader_state *leader);
/* Whether fewer replicas are in sync than a write with acks=all needs: of min.insync.replicas as many as there are
 * replicas, but for those that are being added. Also true while there are eligible leaders outside the ISR. */
bool followers_lack(const struct followers *followers, int32_t min_isr);

/* Whether another ISR is to be asked for: without those who lag for longer than `lag_max_ns`, with those who have
 * caught up. Then `isr`, with room for all followers, gets its members beside the leader, and nothing more is asked
 * before followers_proposal_failed or another role. */
bool followers_propose_isr(struct followers *followers, const struct leader_state *leader, uint64_t lag_max_ns,
                           struct isr_member *isr, size_t *isr_count);
/* Nothing came of it, as far as known; not again before the time `patience_ns`. */
void followers_proposal_failed(struct followers *followers, enum isr_result answer, uint64_t patience_ns);
/* Whether followers_propose_isr may have something to say soon although nothing is heard. */
bool followers_need_check(const struct followers *followers, int64_t leader_end);

#endif
