/* A queue that crosses with the application: at each site a client that sends jobs to JOBS_TOPIC, some scheduled, and
 * takes them in a share group, while its site is the source.
 *
 *     M11 every acknowledged job is delivered at one of the sites, unless a failover has lost it
 *     M12 no job is delivered before it is due by a clock of the delivering cluster
 *     M13 after `promote`, no job below the group's start offset is delivered again
 *     M24 the mirror comes to have the group's configs, and `promote` brings all changes from before it began
 *     M25 after the cut-over, the link changes none of them */
#ifndef SIM_JOBS_H
#define SIM_JOBS_H

#include "tests/sim/clients/caller.h"
#include "tests/sim/mirror/pair.h"

#define JOBS_MAX 1024
#define JOBS_RANGES_MAX 16
#define JOBS_MEMBER_SIZE 24

struct jobs;

struct job {
    int64_t due_ms; /* 0: at once */
    int64_t offset; /* -1: it was not acknowledged, or is lost */
    unsigned site;  /* that it was sent to */
    bool delivered;
};

struct job_worker {
    struct jobs *jobs;
    unsigned site;
    struct caller caller;
    unsigned era; /* of its membership */
    char member[JOBS_MEMBER_SIZE];
    int32_t member_epoch;
    bool assigned;         /* before that, the coordinator may initialize the partition's state again */
    uint64_t heartbeat_ns; /* when the next is due */
    int32_t session_node;
    int32_t session_epoch;
    uint32_t number; /* of the job in flight */
    struct job_range {
        int64_t first;
        int64_t last;
    } held[JOBS_RANGES_MAX]; /* acquired, and accepted by the next fetch */
    int32_t held_count;
};

struct jobs {
    struct pair *pair;
    struct job_worker workers[SITES];
    unsigned era; /* rises with each cut-over */
    bool finishing; /* jobs are still taken at the source, although the application has stopped */
    bool resting; /* no more jobs are sent */
    struct job rows[JOBS_MAX];
    uint32_t count;
    bool accepted[JOBS_MAX]; /* by offset */
    int64_t finished;        /* all offsets below it were accepted before the last cut-over */
    bool started;            /* the group has fetched at the present source, so it has a position there */
    int32_t revision;        /* the last value of a config that rises with each jobs_configure */
    int32_t first_revision;  /* that the present source has got from an operator; 0: none yet */
};

void jobs_init(struct jobs *jobs, struct pair *pair);
/* Creates the topic and configures the group. */
bool jobs_install(struct jobs *jobs);
/* Changes the group's configs at the source, after checking M25. These two do nothing without plan.queue. */
bool jobs_configure(struct jobs *jobs);
/* Whether M24 holds at the other site now, or is not owed. Both sites must have an active controller. */
bool jobs_configs_are_copied(const struct jobs *jobs);
/* The application has crossed to the pair's new source. A failover has lost the offsets from `end` on; -1: it was
 * `promote`. */
void jobs_cross(struct jobs *jobs, int64_t end);
/* Without faults: waits for M11. */
bool jobs_audit(struct jobs *jobs);

#endif
