/* What the members of one group know between them, outside of all processes. Every answer of a coordinator is held
 * against it:
 *
 *     G1 in a generation a partition has one owner
 *     G2 an offset that a group committed is there, or a later one, whoever coordinates it now; and it is one that a
 *        member has read up to, or the start of an added partition. One that was added after the group's first
 *        acknowledged commit always has an offset
 *     G3 who was fenced, because a newer generation is at work or a static member's process was replaced, commits
 *        nothing; who is no member is none
 *     G4 once nobody disturbs, all members are soon in one generation, which covers all partitions
 *     G5 and none is removed before its session timeout (session_proof.h)
 *
 * A generation is at work, and a static member's new id is its id, when a member was told its assignment: by then both
 * are written down, and no coordinator may forget them. */
#ifndef SIM_ROSTER_H
#define SIM_ROSTER_H

#include "tests/sim/checkers/ledger.h"

#define ROSTER_MEMBERS_MAX 4
#define ROSTER_GENERATIONS_MAX 512
#define ROSTER_ID_SIZE 64
#define ROSTER_TOPIC "storm"

/* As whom a member speaks. */
struct roster_identity {
    char member_id[ROSTER_ID_SIZE]; /* "": none yet */
    int32_t generation;
};

struct roster_member {
    struct roster_identity settled; /* when it was told an assignment last */
    uint32_t owned;                 /* then: a bit for each partition */
    uint64_t heard_ns;              /* when a coordinator last knew it so */
    bool fixed;                     /* a static member */
};

struct roster_partition {
    int64_t committed;       /* acknowledged last */
    int32_t generation;      /* ... to a member of this one */
    int64_t open;            /* the least that may have been committed later: it was not answered */
    int32_t open_generation; /* newest of those */
    int64_t most;            /* that a member wanted to commit */
};

struct roster {
    struct sim_world *world;
    struct ledger *ledger;
    unsigned member_count;
    struct roster_member members[ROSTER_MEMBERS_MAX];
    struct roster_partition partitions[LEDGER_PARTITIONS_MAX];
    int32_t generation; /* newest that is at work */
    int32_t first_added; /* the most partitions that the topic can have had at that commit; 0: there was none */
    uint64_t calm_ns;   /* since when nobody disturbs; 0: not yet */
    uint8_t owners[ROSTER_GENERATIONS_MAX][LEDGER_PARTITIONS_MAX]; /* number of the member, plus 1; 0: nobody */
    uint64_t generations;
    uint64_t commits;
    uint64_t fetched;
    uint64_t refused; /* commits of those who were fenced */
};

void roster_init(struct roster *roster, struct ledger *ledger, unsigned members);
/* The member was told what it owns. */
void roster_settle(struct roster *roster, unsigned member, const struct roster_identity *identity, uint32_t owned);
/* Nobody may take anything from this one any more. */
bool roster_fenced(const struct roster *roster, unsigned member, const struct roster_identity *identity);

/* What is certain of a committed offset when a request for it goes out: -1 if nothing is. */
int64_t roster_floor(const struct roster *roster, int32_t partition);
/* That request was answered with `offset`, -1: none. */
void roster_fetched(struct roster *roster, int32_t partition, int64_t floor, int64_t offset);
/* A member goes to commit `offset`. */
void roster_try(struct roster *roster, int32_t partition, int64_t offset);
/* It was done; or nobody knows whether it was. */
void roster_committed(struct roster *roster, int32_t partition, int32_t generation, int64_t offset);
void roster_unanswered(struct roster *roster, int32_t partition, int32_t generation, int64_t offset);

/* The storm is over. */
void roster_rest(struct roster *roster);
/* G4, as sim_run_until takes it. */
bool roster_converged(void *roster);

#endif
