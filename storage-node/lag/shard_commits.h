/* Collects the committed offsets of one shard's groups for the lag service: all of them, or those of the groups that
 * have committed since the previous scan. The scan runs on the shard's loop, a part in each loop iteration, so that it
 * does not delay requests. */
#ifndef LAG_SHARD_COMMITS_H
#define LAG_SHARD_COMMITS_H

#include "storage-node/lag/lag_table.h"
#include "storage-node/server/shard/shard.h"

struct shard_commits {
    struct shard *shard;
    struct env *asker;
    void (*gathered)(struct shard_commits *share); /* called on the loop `asker` */
    void *context;
    /* The result. The loop `asker` owns it from `gathered` until the next shard_commits_gather. */
    struct arena arena; /* holds the rows' group and topic names */
    struct lag_row *rows;
    size_t count;
    struct image *image; /* a reference to the shard's metadata image */
    bool removed;        /* offsets may have been removed since the last complete scan began */
    /* Private. */
    size_t capacity;
    struct env_message message;
    struct env_step step;
    bool complete;
    uint64_t removals; /* the group service's `offset_removals` when the last complete scan began */
};

/* Borrows the shard. The caller sets `gathered` and `context` afterwards. */
void shard_commits_init(struct shard_commits *share, struct shard *shard, struct env *asker);
/* No scan may be in flight. */
void shard_commits_deinit(struct shard_commits *share);
/* Starts a scan and discards the previous result. Call on the loop `asker`, and not again before `gathered`. */
void shard_commits_gather(struct shard_commits *share, bool complete);

#endif
