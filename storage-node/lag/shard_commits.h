/* What the groups of one loop have committed, gathered there for the loop of the lag service: a part in each turn. */
#ifndef LAG_SHARD_COMMITS_H
#define LAG_SHARD_COMMITS_H

#include "storage-node/lag/lag_table.h"
#include "storage-node/server/shard/shard.h"

struct shard_commits {
    struct shard *shard;
    struct env *asker;
    void (*gathered)(struct shard_commits *share); /* on the asker's loop */
    void *context;
    /* The asker's when it was gathered. */
    struct arena arena;  /* names */
    struct lag_row *rows;
    size_t count;
    struct image *image; /* as the loop sees the cluster; a reference */
    /* Private. */
    size_t room;
    struct env_message message;
    struct env_step step;
    struct group_coordinator *groups; /* at which it is; NULL: the next one's turn is to come */
    size_t coordinator;
    size_t group;
};

/* Borrows the shard; `gathered` and `context` are set by the caller. */
void shard_commits_init(struct shard_commits *share, struct shard *shard, struct env *asker);
/* Not while it is asked. */
void shard_commits_deinit(struct shard_commits *share);
/* On the asker's loop. Not again before it was gathered. */
void shard_commits_gather(struct shard_commits *share);

#endif
