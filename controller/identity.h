/* Whose directory it is: meta.properties, as Kafka's tools and ours write and read it. */
#ifndef CONTROLLER_IDENTITY_H
#define CONTROLLER_IDENTITY_H

#include "common/base/uuid.h"
#include "common/config/config_definition.h"
#include "common/env/disk.h"
#include "common/env/env.h"

struct identity {
    int32_t node_id;
    struct uuid cluster_id;
    struct uuid directory_id; /* tells this disk from another one of the same controller (KIP-853) */
    /* Set by identity_settle, for identity_renew. */
    struct env *env;
    char path[DISK_PATH_MAX]; /* of meta.properties */
    bool is_new;              /* this process has made up the directory id */
};

/* Finds out which cluster the directory belongs to, or makes it one of identity->cluster_id. A zero cluster id takes
 * what is found; where nothing is, it is made up if `sole_voter`, else refused. Sets the directory id, which is made up
 * and stored if the directory has none. STATUS_INVALID if the directory is another node's or cluster's; all failures
 * set `problem`. A damaged or missing file is rewritten from the log. */
MUST_USE enum status identity_settle(struct env *env, const char *directory, bool sole_voter, struct identity *identity,
                                     struct config_problem *problem);
/* The quorum's renew_directory_id, with a settled struct identity as its context. Fails with the disk's status. */
MUST_USE enum status identity_renew(void *context, struct uuid *directory_id);

#endif
