/* One round of owner.h's requests to the store, on a worker. */
#ifndef CONTROLLER_STORE_OWNER_CHECK_H
#define CONTROLLER_STORE_OWNER_CHECK_H

#include "common/metadata/topic_partition.h"
#include "common/tier/ownership.h"

/* A partition of which the folder has objects from its present leader epoch or a later one. */
struct used_epoch {
    struct topic_partition partition;
    int32_t epoch; /* the highest */
};

/* The caller zeroes it and sets the input. */
struct owner_check {
    /* Input. */
    struct uuid cluster_id;
    struct image *image; /* committed; owned */
    struct tier_ownership ownership;
    bool suspect;    /* the cluster is restored or moved: it stores no claim, and looks for backups too */
    bool fresh;      /* this process has drawn the claim; another is stored only if no rival is found first */
    bool takes_over; /* list the whole folder */
    bool proven;     /* an earlier check of this term has confirmed the owner */

    /* Output. */
    bool marker_restored; /* after it was lost */
    bool full;            /* the store has no room for the claim, so the others were only listed */
    struct store_claims claims; /* where none are made, a backup that is ahead of the image counts as a foreign one */
    int64_t newest_backup; /* the number in its name; 0: there is none */
    struct buffer epochs;  /* of struct used_epoch, one for each partition */
};

/* Blocks. Fails unless the store has the marker in the end. */
MUST_USE enum status owner_check_run(struct owner_check *check, struct store *store, struct store_call *call);
/* Leaves it zeroed. */
void owner_check_deinit(struct owner_check *check);

#endif
