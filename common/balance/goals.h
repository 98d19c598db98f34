/* The balancer's goals, as steps on a reassignment plan (plan.h). No I/O and no clock, and deterministic.
 *
 * Goals are pursued in the order of enum balance_reason, and a step never pushes a node out of the tolerance of an
 * earlier goal, so repeated planning ends. A row changes at most once per plan, so steps can run in any order.
 *
 * The load of a replica is the bytes per second that it receives and sends. A follower receives what is produced. The
 * first replica counts as the leader, which also sends that to each follower and serves the consumers. */
#ifndef BALANCE_GOALS_H
#define BALANCE_GOALS_H

#include "common/balance/plan.h"
#include "common/base/buffer.h"

/* Nodes are uneven if one is further than this fraction from the mean of the usable nodes. */
#define BALANCE_UNEVEN 0.2
/* Evening out stops when all nodes are within this fraction of the mean. */
#define BALANCE_EVEN 0.1

enum balance_reason {
    BALANCE_HEAL,      /* the replica is on a dead node; partitions with the fewest live replicas come first */
    BALANCE_RETURN,    /* never planned: undoes a healing move whose node has caught up again */
    BALANCE_RACK,      /* it shares a rack with another replica, and need not */
    BALANCE_DISK_FULL, /* its log directory exceeds the limit */
    BALANCE_LEADER,    /* evens out load by reordering the replicas, which copies nothing */
    BALANCE_LOAD,      /* evens out load */
    BALANCE_DISK,      /* evens out the bytes stored, in proportion to the size of the disks */
    BALANCE_COUNT,     /* evens out the number of replicas */
    BALANCE_REASONS
};

#define BALANCE_GOAL(reason) (1U << (reason))
#define BALANCE_ALL_GOALS (BALANCE_GOAL(BALANCE_REASONS) - 1)

struct balance_step {
    size_t row; /* its index in the plan; the row has the replicas after the step */
    int32_t from;
    int32_t to;
    int32_t leader; /* the preferred one after the step */
    enum balance_reason reason;
};

/* Why a partition with a dead replica gets no step. */
enum balance_obstacle {
    BALANCE_WITHOUT_NODE,  /* no usable node is left that lacks the partition */
    BALANCE_WITHOUT_SPACE, /* the disks of those nodes are too full */
    BALANCE_UNTOUCHABLE,   /* the row's may_heal is false */
    BALANCE_WITHOUT_RACK,  /* the row would lose a rack, and may wait for an expected node */
    BALANCE_WITHOUT_SIZE,  /* the row is unsized */
    BALANCE_OBSTACLES
};

/* So many partitions are named for each obstacle. */
#define BALANCE_UNHEALED_NAMED 50

struct balance_unhealed {
    uint32_t row; /* its index in the plan */
    int32_t node; /* of its first dead replica */
    int32_t rank; /* lower with fewer live replicas; among equals, lower for a user's topic than for an internal one */
};

struct balance_options {
    unsigned goals;   /* BALANCE_GOAL bits */
    size_t steps_max; /* planning stops at this many */
    double load_min;  /* a node with at most this many bytes per second never has too much load */
    double bytes_min; /* a node with at most this many bytes never stores too much */
};

struct balance_outcome {
    struct buffer steps; /* of struct balance_step, the most urgent first */
    size_t step_count;
    unsigned uneven;  /* the goals from BALANCE_LEADER on for which the nodes were uneven, wanted or not */
    unsigned planned; /* the goals that have steps */
    size_t unhealed[BALANCE_OBSTACLES]; /* the number of partitions that each obstacle keeps from a step */
    struct balance_unhealed named[BALANCE_OBSTACLES][BALANCE_UNHEALED_NAMED]; /* the most urgent of them */
};

/* Changes the plan's rows, and describes the changes in *outcome. The caller releases outcome->steps. */
void balance_plan(struct reassignment_plan *plan, const struct balance_options *options,
                  struct balance_outcome *outcome);
/* The load of the row's leader or of one of its followers, in bytes per second. */
double balance_replica_load(const struct reassignment_row *row, bool leads);
/* A static word such as "disk_full". */
const char *balance_reason_name(enum balance_reason reason);
/* A static clause for operators, about the node that the step moves away from. */
const char *balance_reason_text(enum balance_reason reason);
/* The inverse of balance_reason_name; BALANCE_HEAL for any other text, such as the mark "heal 5". */
enum balance_reason balance_reason_parse(struct string name);

#endif
