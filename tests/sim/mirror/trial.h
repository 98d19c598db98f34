/* One run of workload `mirror`: the pair, its clients, and the steps of the run that have files of their own. Each
 * function runs the world, and returns false if that has failed. */
#ifndef SIM_TRIAL_H
#define SIM_TRIAL_H

#include "common/base/buffer.h"
#include "tests/sim/mirror/ambush.h"
#include "tests/sim/mirror/application.h"
#include "tests/sim/mirror/deeds.h"
#include "tests/sim/mirror/jobs.h"
#include "tests/sim/mirror/links.h"
#include "tests/sim/mirror/request_faults.h"
#include "tests/sim/mirror/visitors.h"
#include "tests/sim/tier/undo.h"

struct trial {
    struct pair pair;
    struct orders orders;
    struct links links;
    struct application application;
    struct visitors visitors;
    struct jobs jobs;
    struct model model;
    struct undo undo; /* if the sites have stores */
    struct request_faults request_faults;
    struct ambush ambushes[PAIR_LEGS_MAX];
    struct buffer backup;    /* of the mirror's metadata; empty: there is none */
    unsigned backup_repairs; /* links.repairs when it was taken */
    int32_t backup_partitions; /* how many of STORM_TOPIC it has */
};

/* catch_up.c */

/* Without faults or writers: waits until the mirror equals the source, except where it has stopped with a cause. */
bool catch_up_audit(struct trial *trial);
/* After that: a group with a member moves to the mirror, and its offset is copied back. */
bool catch_up_return_group(struct trial *trial);

/* cut_over.c */

/* Stops the application, promotes the mirror or fails over, and starts the application there. */
bool cut_over(struct trial *trial);

#endif
