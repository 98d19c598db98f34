/* The background scrub: verifies all records of each log directory once in log.scrub.interval.ms.
 *
 * The first shard drives one pass for each directory, and has the partitions' shards run partition_log_check, one step
 * at a time. The logs record and report what that finds (log/log_damage.h). Between passes only a timer runs. A pass
 * reads at the rate that ends it within the interval, at 1 MiB/s at least and log.scrub.max.bytes.per.second at most.
 *
 * Functions that take a struct scrub belong to the first shard. */
#ifndef SCRUB_SCRUB_H
#define SCRUB_SCRUB_H

#include "storage-node/server/shard/shard.h"

/* The hooks of node/components.h. Only the first shard gets a shard->scrub; creating it reads the saved progress. */
void scrub_create(struct shard *shard);
void scrub_stop(struct shard *shard);
void scrub_destroy(struct shard *shard);
bool scrub_idle(const struct shard *shard);
void scrub_on_image(struct shard *shard);

/* Call when every shard has its partitions: an earlier pass would take the directories for empty. May be repeated. */
void scrub_start(struct scrub *scrub);
/* Begins a pass at the maximum rate in every directory, even if the scrub is turned off. It replaces a background pass.
 * Returns false if a requested pass was running already in some directory, which then continues. */
bool scrub_request(struct scrub *scrub);

/* Of one log directory. */
struct scrub_status {
    int64_t age_ms; /* since the end of the last complete pass; -1: none is known */
    uint64_t bytes; /* read since the process started */
    bool enabled;
    bool requested;  /* a requested pass is running */
    bool incomplete; /* the directory is offline, or its last pass has left out a replica */
    bool overdue;    /* no pass has been completed for two intervals */
};

struct scrub_status scrub_status(const struct scrub *scrub, size_t index);

#endif
