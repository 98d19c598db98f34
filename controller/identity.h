/* Whose directory it is: meta.properties, as Kafka's tools and ours write and read it. */
#ifndef CONTROLLER_IDENTITY_H
#define CONTROLLER_IDENTITY_H

#include "common/base/uuid.h"
#include "common/config/config_definition.h"
#include "common/env/env.h"

/* Holds the quorum's log and snapshots, in metadata.log.dir. */
#define IDENTITY_LOG_FOLDER "quorum"

struct identity {
    int32_t node_id;
    struct uuid cluster_id;
    struct uuid directory_id; /* tells this disk from another one of the same controller (KIP-853) */
};

/* Finds out which cluster the directory belongs to, or makes it one of identity->cluster_id. A zero cluster id takes
 * what is found; where nothing is, it is made up if `sole_voter`, else refused. Sets the directory id, which is made up
 * and stored if the directory has none, or has no log. STATUS_INVALID if the directory is another node's or cluster's;
 * all failures set `problem`. */
MUST_USE enum status identity_settle(struct env *env, const char *directory, bool sole_voter, struct identity *identity,
                                     struct config_problem *problem);

#endif
