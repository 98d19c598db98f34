/* Who holds the downloads of one pool, and whose turn it is (docs/decisions/0066-reading-from-the-store.md). Pure. */
#ifndef TIER_CACHE_HOLDERS_H
#define TIER_CACHE_HOLDERS_H

#include "common/base/fair_limit.h"
#include "storage-node/replica/partition_read.h"

/* A reader that has claims. It is freed with its last one. */
struct holder {
    struct read_owner owner;
    struct list queued; /* of struct claim, the oldest first */
    struct list held;   /* of struct claim: CLAIM_LOADING and CLAIM_READY */
    uint32_t claims;
    uint32_t loads;
    uint32_t held_count;
    uint64_t held_bytes;

    /* Private. */
    struct list turn; /* in `turns` or `passed`, while it has queued claims */
    bool passed;
    uint64_t asked_ns;   /* when it last asked in vain; 0: it has made progress since */
    uint64_t stalled_ns; /* for how long it has done so */
    uint64_t patience_ns;
    uint64_t given_up; /* identifies a chunk that it was taken to have given up */
    uint64_t given_up_used_ns;
};

enum claim_state { CLAIM_NONE, CLAIM_AHEAD, CLAIM_QUEUED, CLAIM_LOADING, CLAIM_READY };

/* Ties a download to its reader. Zero it, then set `size`. */
struct claim {
    uint64_t size; /* the bytes that it counts for in its pool */
    enum claim_state state;
    struct holder *holder; /* NULL with CLAIM_NONE */
    struct list link;
};

struct holders {
    struct fair_limit users; /* the number of held claims */
    uint64_t held_bytes;

    /* Private. */
    struct map all;
    struct fair_limit turns; /* of struct holder */
    struct list passed;      /* of struct holder */
};

void holders_init(struct holders *holders);
/* No claim may be left. */
void holders_deinit(struct holders *holders);
/* NULL: it has no claim. */
struct holder *holders_find(const struct holders *holders, struct read_owner owner);
void holders_set_claim(struct holders *holders, struct claim *claim, struct read_owner owner, enum claim_state state);

/* The holder whose oldest queued claim is next: users take turns, and so do the readers of a user. It gets no further
 * turn before that claim changes, or before holders_end_turns. NULL: there is none. */
struct holder *holders_next_turn(struct holders *holders);
void holders_end_turns(struct holders *holders);

/* The reader can use a chunk that it holds. */
void holder_note_progress(struct holder *holder);
/* It has asked for a chunk that is still queued. True if it has done nothing else for so long that it seems to have
 * given up the chunks that it holds. */
bool holder_note_stall(struct holder *holder, uint64_t now_ns);
/* It loses a chunk for that reason, which it had last used at `used_ns`. */
void holder_note_given_up(struct holder *holder, uint64_t chunk, uint64_t used_ns);
/* It asks for a chunk. If it had not given that one up after all, it gets more time from now on. */
void holder_note_request(struct holder *holder, uint64_t chunk, uint64_t now_ns);

#endif
