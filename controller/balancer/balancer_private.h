/* The balancer's state, shared by balancer.c (scheduling), moves.c (starting steps) and status.c (describing it). */
#ifndef BALANCER_BALANCER_PRIVATE_H
#define BALANCER_BALANCER_PRIVATE_H

#include "controller/balancer/balancer.h"
#include "controller/balancer/roster.h"
#include "controller/balancer/space.h"
#include "controller/balancer/survey.h"

#define BALANCER_SUMMARY_SIZE 256

/* What is forgotten when this controller stops being the active one. */
struct balancer_term {
    uint64_t number; /* the quorum's term; 0: this controller is not active */
    struct roster roster;
    struct roster_verdict verdict;
    struct space_ledger space;
    struct survey_racks racks;
    unsigned allowed;        /* the goals that the settings and the verdict allow */
    struct buffer samples;   /* for the next survey */
    struct buffer changes;   /* for the next survey */
    uint64_t surveyed_ns;    /* when the last survey began; 0: the next one is due at once */
    struct survey_plan plan; /* steps leave it when they start or become obsolete */
    uint64_t uneven_ns[BALANCE_REASONS]; /* since when the nodes have been uneven for each goal; 0: they are not */
    unsigned evening;                    /* the goals for which that has lasted long enough */
    struct survey_plan preview;
    uint64_t previewed_ns; /* when it was complete; 0: there is none */
    bool preview_wanted;
    const char *logged; /* the state in the last balancer_state event; NULL: none */
};

struct balancer {
    struct machine *machine;
    struct env_timer timer;
    struct balancer_settings settings; /* as of the last balancer_assess */
    struct balancer_term term;
    struct growth_space growth_space;
    struct map history; /* the worker's while `surveying` */
    struct env_job job;
    struct survey survey;
    struct arena survey_arena;    /* holds the survey's capacity while `surveying` */
    struct image *surveyed_image; /* a reference while `surveying` */
    bool surveying;
    bool survey_stale; /* the term has changed since it began */
    struct machine_write write;
    struct buffer written; /* of struct survey_change: the moves of `write` */
    bool writing;
    uint64_t moves_started;
    size_t rack_mark_cursor; /* the next rack mark to check for a deleted topic */
    void (*stopped)(void *context); /* not NULL: stopping */
    void *stopped_context;
};

/* balancer.c: brings settings, roster and verdict up to date. Only if machine_is_active. */
void balancer_assess(struct balancer *balancer);
/* Runs the next tick in the next turn. */
void balancer_hurry(struct balancer *balancer);

/* moves.c: adds the records that start the next steps, undo needless healing and remove old marks. Lists the moves in
 * balancer->written. */
void balancer_decide_moves(struct balancer *balancer, const struct decision *decision);
/* False if the partition does not exist or is not being reassigned. */
bool balancer_find_moving(const struct image *image, struct topic_partition key, struct partition_image *partition);

/* status.c: the state as in DescribeQuorum, a static word, and the clause that explains it. */
const char *balancer_state(const struct balancer *balancer, char summary[BALANCER_SUMMARY_SIZE]);
/* The message of the problem replicas_share_rack, in `arena`; empty if there is none. */
struct string balancer_rack_notice(const struct balancer *balancer, struct arena *arena);

#endif
