/* Collects the committed offsets of one shard's groups for the lag service. The scan runs on the shard's loop, a part
 * in each loop iteration, so that it does not delay requests. */
#ifndef LAG_SHARD_COMMITS_H
#define LAG_SHARD_COMMITS_H

#include "storage-node/lag/lag_table.h"
#include "storage-node/server/shard/shard.h"

struct shard_commits {
    struct shard *shard;
    struct env *asker;
    void (*gathered)(struct shard_commits *share); /* called on the loop `asker` */
    void *context;
    atomic_size_t *uncommitted; /* counts the rows without a commit, of all shards; zeroed before they scan */
    /* The result. The loop `asker` owns it from `gathered` until the next shard_commits_gather. */
    struct arena arena; /* holds the rows' group and topic names */
    struct lag_row *rows;
    size_t count;
    struct buffer groups; /* of struct members_row */
    struct buffer queues; /* of struct queue_row */
    struct image *image; /* a reference to the shard's metadata image */
    /* Private. */
    size_t capacity;
    size_t share_cursor; /* for coordinators_next */
    bool abandoned;      /* of the topic that is being scanned */
    struct env_message message;
    struct env_step step;
};

/* Borrows the shard. The caller sets `gathered`, `context` and `uncommitted` afterwards. */
void shard_commits_init(struct shard_commits *share, struct shard *shard, struct env *asker);
/* No scan may be in flight. */
void shard_commits_deinit(struct shard_commits *share);
/* Starts a scan and discards the previous result. Call on the loop `asker`, and not again before `gathered`. */
void shard_commits_gather(struct shard_commits *share);
/* Frees the result, except for its image. */
void shard_commits_free_rows(struct shard_commits *share);

#endif
