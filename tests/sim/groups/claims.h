/* The promises of a group whose members change partitions one by one (KIP-848, KIP-1071). Epochs play no part in
 * them, because they start again when a group changes its protocol.
 *
 * A member *claims* a partition from the response that assigns it until the member releases it. A claim alone proves
 * nothing: the member may have been removed, or have asked a deposed coordinator. An accepted commit *proves* the claim
 * from its beginning to the moment when the commit was sent.
 *
 *     C1 proven claims to a partition do not overlap: it has one owner, and a fenced member commits nothing
 *     C2 a member whose leave was acknowledged commits nothing
 *     C3 within a proven claim, OffsetFetch returns the last acknowledged offset or one whose commit has no known
 *        outcome; once another member has committed, such a commit can no longer move the offset back
 *     C4 a partition that was added after the group's first acknowledged commit in its topic has an offset, its start,
 *        even before a commit of its own; a partition that was not added has none until then */
#ifndef SIM_CLAIMS_H
#define SIM_CLAIMS_H

#include "tests/sim/checkers/ledger.h"

#define CLAIMANT_ID_SIZE 80
#define CLAIMS_OPEN_MAX 32

struct claim {
    uint64_t since_ns;  /* 0: the partition is not claimed */
    uint64_t proven_ns; /* when the last accepted commit was sent; 0: there was none */
    bool resumed;       /* its offset has been fetched */
    bool committed;     /* a commit was sent */
    bool fetched;       /* the next proof holds `offset` against `floor` */
    int64_t offset;
    int64_t floor;
};

/* One member id. */
struct claimant {
    char id[CLAIMANT_ID_SIZE]; /* "": it has none yet */
    unsigned serial;           /* of the id, in the group */
    int32_t epoch;
    bool left;
    struct claim claims[LEDGER_TOPICS_MAX][LEDGER_PARTITIONS_MAX]; /* in the order of the ledger's topics */
};

struct claimed_partition {
    /* The proven claim that reaches furthest. */
    char owner[CLAIMANT_ID_SIZE];
    unsigned serial;
    uint64_t since_ns;
    uint64_t proven_ns;
    /* Offsets grow with every commit that is sent, from 1. */
    int64_t sent;
    int64_t acknowledged;
    struct open_commit {
        unsigned serial;
        int64_t offset; /* the least of that member id */
    } open[CLAIMS_OPEN_MAX];
    int open_count;
};

/* Zeroed at first, but for `ledger`. */
struct claims {
    struct ledger *ledger;
    unsigned serials;
    /* The most partitions that each topic can have had at its first acknowledged commit; 0: there was none. */
    int32_t first_added[LEDGER_TOPICS_MAX];
    struct claimed_partition partitions[LEDGER_TOPICS_MAX][LEDGER_PARTITIONS_MAX];
};

/* The offset that the next commit for the partition carries. */
int64_t claims_next_offset(struct claims *claims, int topic, int32_t partition);
/* That commit, sent at `sent_ns`, was accepted. */
void claims_accepted(struct claims *claims, struct claimant *claimant, int topic, int32_t partition, int64_t offset,
                     uint64_t sent_ns);
/* Its outcome is not known. */
void claims_open(struct claims *claims, const struct claimant *claimant, int topic, int32_t partition, int64_t offset);
/* The least offset that an OffsetFetch that is sent now may return; -1: none. */
int64_t claims_floor(const struct claims *claims, int topic, int32_t partition);

#endif
