/* Offline: finds what the store holds of an old cluster, for `millrace-controller --restore-from-store`. The functions
 * block, only read the store, and set `problem` when they fail. The store retries (struct store_offline). */
#ifndef CONTROLLER_STORE_SURVEY_H
#define CONTROLLER_STORE_SURVEY_H

#include "common/config/config.h"
#include "common/env/store.h"
#include "common/metadata/restore.h"

/* Loads the newest backup of the metadata of `source`, which is "CLUSTER-ID" or "CLUSTER-ID/HISTORY", or NULL for any
 * cluster. Unless that leaves exactly one with topics, or only one at all, it fails and lists the store's clusters in
 * `report`. On success the caller owns backup->image. */
MUST_USE enum status survey_choose(struct store *store, const char *source, struct backup *backup,
                                   struct buffer *report, struct config_problem *problem);

/* Fails if a cluster with this id has a backup in the store. A restored cluster would overwrite or delete what that one
 * needs. */
MUST_USE enum status survey_check_new_id(struct store *store, struct uuid cluster_id, struct config_problem *problem);

/* Applies restore_detach (state/restore.h) to backup->image, with the newest manifest or whole copy of each partition.
 * Appends to `report` what is restored and what is missing. `nodes` 0: as many as the old cluster had. */
MUST_USE enum status survey_partitions(struct store *store, struct backup *backup, struct uuid store_id, int32_t nodes,
                                       struct buffer *report, struct config_problem *problem);

#define SURVEY_TIME_SIZE 64

/* Formats a wall-clock time for a report. Returns `text`. */
const char *survey_time(int64_t time_ms, char text[SURVEY_TIME_SIZE]);

#endif
