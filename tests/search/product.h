/* Applies the product's own rules to the model: each function fills the product's structs, calls a rule file, and
 * stores the result. Sets of replicas are bit masks. */
#ifndef SEARCH_PRODUCT_H
#define SEARCH_PRODUCT_H

#include "storage-node/replica/discard_rules.h"
#include "tests/search/model.h"

struct change {
    unsigned isr;        /* as the cause of the change wants it */
    unsigned candidates; /* that may lead */
    unsigned lost;       /* at most one replica, which gives up its records */
    bool proposed;       /* by the leader */
    bool orderly;        /* caused by a controlled shutdown */
};

/* Where the logs of a follower and its leader part. */
struct divergence {
    int epoch; /* the leader's last one that is not above the follower's */
    int end;   /* of that epoch in the leader's log */
    int cut;   /* the follower's log would be truncated to this offset */
    bool same_epoch;
};

/* partition_change.c. Returns whether a new leader epoch begins. */
bool product_change(struct model *model, struct change change);
/* resignation.c. One of the replicas whose disks hang steps back, if it may. Returns as product_change does. A full or
 * slow disk leads to the same change in fewer states. */
bool product_step_back(struct model *model, unsigned hung);
/* Whether the controllers refuse to let the replica discard its records. */
bool product_needs_copy(const struct model *model, int id);

/* discard_rules.c. What the replica does in order to truncate its log to `offset`. */
enum discard_action product_discard(const struct replica *replica, enum discard_reason reason, int offset);

/* followers.c. The ISR that the leader proposes, or 0. `idle`: the present one has lasted for a long time. */
unsigned product_propose(struct model *model, bool idle);
/* Whether the leader accepts writes with acks=all. */
bool product_accepts_writes(struct model *model);

/* partition_tail.c. A new process opens the log. */
void product_open(struct model *model, int id, bool power_failed);
/* The follower has got records or a high watermark. */
void product_followed(struct model *model, int id);
/* The replica reacts to the present metadata, and a leader advances its high watermark. */
void product_advance(struct model *model, int id);

/* takeover.c. Whether the follower keeps its log. */
bool product_keeps_tail(struct model *model, int id, struct divergence divergence);

#endif
