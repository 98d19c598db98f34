/* Runs a request's work on the shards that own its partitions. The handler adds one item for each partition and calls
 * shard_scatter. The owner is decided once, when the item is added: other shards may have older or newer metadata, and
 * if each decided for itself, all might leave a partition to the others. Everything lives in the request's arena.
 *
 * Parallel (scatter_init): the request stays on its home shard, and every shard with items gets one shard_call. Those
 * shards must not allocate from the request's arena, and write only to their own part and its items' results.
 *
 * Serial (scatter_create_serial, shard_scatter_all): the request itself moves to every shard in turn, home first. That
 * is slower, but only one shard has the request at a time, so it may use the arena and share state with the others. */
#ifndef SERVER_SCATTER_H
#define SERVER_SCATTER_H

#include "storage-node/server/shard/call.h"

struct scatter;

/* The first member of every item. */
struct scatter_link {
    void *next; /* the shard's next item, in the order of adding; NULL: none */
};

/* One shard's items. In a parallel scatter it is the first member of the handler's own structure. */
struct scatter_part {
    struct shard_call call;
    struct scatter *scatter;
    void *first; /* NULL: the shard has no items */
    struct scatter_link *last;
    void *next;             /* the first item that has not been started; `first` on arrival */
    struct env_step step;   /* parallel: calls `run` again in a later loop iteration */
    struct env_timer timer; /* parallel: the handler may start it to get `timeout` */
    uint32_t pending;       /* parallel: 1 on arrival; the handler adds 1 for everything that it waits for */
};

struct scatter_parallel {
    size_t part_size; /* of the handler's structure, which starts zeroed */
    bool direct;      /* see struct shard_call */
    /* Called on the part's shard. Starts the items from part->next on, then calls scatter_part_release. */
    void (*run)(struct scatter_part *part);
    void (*timeout)(void *part);
    void (*leave)(struct scatter_part *part); /* called on its shard just before the part returns home; may be NULL */
};

/* An item of a serial scatter. */
struct scatter_item {
    struct scatter_link link;
    struct uuid topic_id;
    const void *wanted; /* the partition's entry in the request */
    void *answer;       /* the partition's entry in the response */
    /* Set by a visit that has not finished, to be repeated before the next item's: in the next loop iteration, or after
     * a delay. Both are reset before each visit. */
    bool again;
    uint64_t retry_ns;
};

typedef void (*scatter_visit)(struct shard *shard, struct scatter *scatter);
typedef void (*scatter_item_visit)(struct shard *shard, struct scatter *scatter, struct scatter_item *item);

struct scatter {
    struct rpc_request *request;
    struct shard *home;
    void *context; /* for the handler's use */
    /* Called when all shards have finished: on the home shard if parallel, else on any. NULL: complete the request. */
    void (*finish)(struct scatter *scatter);
    void *parts; /* an array with one part for each shard, used or not */
    void *rest;  /* as given to scatter_pause */
    /* Private. */
    const struct scatter_parallel *parallel; /* NULL: serial */
    uint32_t pending;                        /* shards that have not finished */
    scatter_visit visit;
    scatter_visit resume;
    scatter_item_visit visit_item;
};

/* A scatter is created and filled on the home shard, or on a worker that has the request. A serial one may be started
 * there too, and takes over request->handler_state. A parallel one is started on the home shard only; its `finish` may
 * start it again. `finish` may run inside this function. */
void shard_scatter(struct rpc_request *request, struct scatter *scatter);

/* --- parallel --- */

void scatter_init(struct scatter *scatter, struct rpc_request *request, const struct scatter_parallel *parallel);
/* Appends an item to the part of the shard that owns the partition, and returns that part. */
void *scatter_add(struct scatter *scatter, struct scatter_link *item, struct uuid topic_id, int32_t partition);
/* Subtracts 1 from part->pending. At 0 the timer stops and the part returns home: do not touch it afterwards. */
void scatter_part_release(struct scatter_part *part);

/* --- serial --- */

/* `visit` is called for each item, on its shard. */
struct scatter *scatter_create_serial(struct rpc_request *request, scatter_item_visit visit);
/* Adds a partition, whether this node leads it or not. */
void scatter_add_replica(struct scatter *scatter, struct uuid topic_id, int32_t partition, const void *wanted,
                         void *answer);
/* Adds a partition that this node leads according to `image`, or returns the error of shard_resolve_for. */
int16_t scatter_add_leader(struct scatter *scatter, enum acl_operation operation, const struct image *image,
                           struct string topic, int32_t partition, const void *wanted, void *answer);
/* Starts a scatter without items. `visit` is called on each shard, which calls scatter_next at once or later. */
void shard_scatter_all(struct rpc_request *request, scatter_visit visit, void (*finish)(struct scatter *scatter),
                       void *context);
void scatter_next(struct scatter *scatter);
/* The shard that has the request now. */
struct shard *scatter_shard(const struct scatter *scatter);
/* Charges a visit's cost (env_spend): a request may name a hundred thousand partitions. Each item costs 1 by itself. */
void scatter_spend(struct scatter *scatter, uint32_t cost);
/* Whether the request has used up its budget for this loop iteration. */
bool scatter_budget_spent(const struct scatter *scatter);
/* Continues the visit with `resume` in the next loop iteration. */
void scatter_pause(struct scatter *scatter, scatter_visit resume, void *rest);

#endif
