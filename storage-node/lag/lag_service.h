/* How far the groups of this node are behind, known anew each second, on a loop of its own that serves nobody: a
 * hundred thousand offsets delay no client.
 *
 *     loops: what groups have committed --shard_commits--> order --lag_ask--> leaders: where logs end --> table
 */
#ifndef LAG_LAG_SERVICE_H
#define LAG_LAG_SERVICE_H

#include "common/http/snapshot_handoff.h"
#include "storage-node/lag/end_offset_client.h"
#include "storage-node/lag/shard_commits.h"

struct lag_service {
    struct handoff handoff; /* gives `shown` */
    struct lag_table *shown; /* or NULL; the asker's who has taken the handout */
    /* Private. */
    struct env *env;
    struct shard_commits *shares;
    uint32_t share_count;
    uint32_t pending;        /* shares */
    struct end_offset_client asker;
    struct lag_table *last;  /* the newest that is complete; or NULL */
    struct lag_table *draft; /* in the making; or NULL */
    struct env_timer timer;
    struct env_message start;
    struct env_message stop;
    void (*stopped)(void *context);
    void *stopped_context;
    bool stopping;
};

/* Begins when the loop `env` does. Borrows the service of the node's loops. */
void lag_service_init(struct lag_service *lag, struct env *env, const struct service *service);
/* From any thread; `stopped` on the lag's own loop, which may end then. */
void lag_service_stop(struct lag_service *lag, void (*stopped)(void *context), void *context);
/* When all loops are drained. */
void lag_service_deinit(struct lag_service *lag);

#endif
