/* One run of workload `mirror`: the pair, its clients, and the steps of the run that have files of their own. Each
 * function runs the world, and returns false if that has failed. */
#ifndef SIM_TRIAL_H
#define SIM_TRIAL_H

#include "common/base/buffer.h"
#include "tests/sim/mirror/ambush.h"
#include "tests/sim/mirror/application.h"
#include "tests/sim/mirror/jobs.h"
#include "tests/sim/mirror/links.h"
#include "tests/sim/mirror/visitors.h"

#define TRIAL_ACLS 4

struct trial {
    struct pair pair;
    struct orders orders;
    struct links links;
    struct application application;
    struct visitors visitors;
    struct jobs jobs;
    struct ambush ambushes[PAIR_LEGS_MAX];
    struct buffer backup;    /* of the mirror's metadata; empty: there is none */
    unsigned backup_repairs; /* links.repairs when it was taken */
    int32_t backup_partitions; /* how many of STORM_TOPIC it has */
};

/* deeds.c: what happens to the sites while one copies the other. */

/* Creates the topics and ACLs that the deeds need. */
bool deeds_install(struct trial *trial);
/* Does the deeds of the plan in a random order, with a look at the status after each. */
bool deeds_do(struct trial *trial);
/* Ends the limits and the revocation again, because a request that began one may have arrived a second time. */
bool deeds_lift(struct trial *trial);
/* The ACLs that come and go at the source; the last is one of the cluster. */
struct acl deeds_acl(unsigned index);

/* catch_up.c */

/* Without faults or writers: waits until the mirror equals the source, except where it has stopped with a cause. */
bool catch_up_audit(struct trial *trial);

/* cut_over.c */

/* Stops the application, promotes the mirror or fails over, and starts the application there. */
bool cut_over(struct trial *trial);

#endif
