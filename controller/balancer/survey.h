/* One round of planning: updates the history of every partition from the nodes' reports and the image, and runs the
 * planner. Its cost grows with the number of partitions, so it runs on a worker; it touches nothing but its struct
 * survey and the history. No I/O. */
#ifndef BALANCER_SURVEY_H
#define BALANCER_SURVEY_H

#include "common/balance/goals.h"
#include "common/metadata/topic_partition.h"
#include "controller/balancer/settings.h"

/* What a partition's leader has reported. */
struct survey_sample {
    struct topic_partition partition;
    float bytes_in; /* negative: only the size is known */
    float bytes_out;
    int64_t size;
    uint64_t at_ns;
};

/* A change of a partition's replicas by the balancer. Any other change is an operator's. */
struct survey_change {
    struct topic_partition partition;
    uint32_t target; /* replicas_hash of the result */
};

struct survey_node {
    int32_t id;
    bool usable;
    bool dead;
    bool overdue;  /* dead for so long that healing does not wait for a rack */
    bool expected; /* not usable now, but probably will be again */
    bool drained;
    /* Results: its totals once the running reassignments are complete. */
    double load;
};

struct survey_step {
    struct topic_partition partition;
    uint32_t target; /* replicas_hash of the partition's target when the step was planned */
    int32_t from;
    int32_t to;
    int32_t leader; /* the preferred one after the step; -1: whichever is first then */
    enum balance_reason reason;
    int64_t size; /* bytes to copy */
};

struct survey_plan {
    struct survey_step *steps; /* the most urgent first; for memory_free */
    size_t count;
    unsigned goals;                 /* the BALANCE_GOAL bits that were planned for; nothing is known about others */
    bool truncated;                 /* planning stopped at the limit */
    size_t manual;                  /* reassignments in progress that are not the balancer's */
    size_t cooling;                 /* partitions that were reassigned within balance.cooldown.ms */
    size_t displaced;               /* partitions whose preferred leader is in sync but does not lead */
    struct balance_outcome outcome; /* without its steps */
    struct topic_partition unhealed[BALANCE_OBSTACLES][BALANCE_UNHEALED_NAMED]; /* the rows of outcome.named */
};

/* The partitions whose targets are in fewer racks than their replicas and the racks of the undrained nodes allow. */
struct survey_racks {
    size_t count;
    size_t unmarked;                /* of those, the ones without a rack mark, which only mode full repairs */
    struct topic_partition example; /* an unmarked one if there is one */
};

struct survey {
    struct map *history; /* begins as an empty map; release it with survey_forget */
    const struct image *image;
    const struct config *config;
    struct balancer_settings settings;
    uint64_t now_ns;
    unsigned goals;        /* BALANCE_GOAL bits; 0: only the history and the nodes' totals are updated */
    bool preview;          /* plan all goals side by side, also while healing or an operator's reassignment goes on */
    struct buffer samples; /* of struct survey_sample, oldest first */
    struct buffer changes; /* of struct survey_change, oldest first */
    struct survey_node *nodes;
    size_t node_count;
    struct capacity *capacity; /* changed by the survey; NULL: disks and sizes play no part */
    struct survey_plan plan;   /* the results */
    struct survey_racks racks;
};

void survey_run(struct survey *survey);
/* Empties a history and releases its memory. */
void survey_forget(struct map *history);

/* Stores the replicas that the partition will have once its reassignment, if any, is complete; returns their number. */
int32_t replicas_target(const struct partition_image *partition, int32_t replicas[METADATA_REPLICAS_MAX]);
/* Depends on the order of the replicas. Never 0. */
uint32_t replicas_hash(const int32_t *replicas, int32_t count);
/* Whether all replicas are in sync, apart from one that may lack disk space, which moves are to free. */
bool survey_is_in_sync(const struct image *image, const struct partition_image *partition);

#endif
