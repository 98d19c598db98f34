/* A request that concerns partitions of several loops and is not worth splitting: it visits every loop in turn, its
 * home first, and at each one `visit` does that loop's share. Only the loop that has the request touches it, so visits
 * may use its arena. */
#ifndef SERVER_SERIAL_VISIT_H
#define SERVER_SERIAL_VISIT_H

#include "storage-node/server/shard/shard.h"

struct tour;

/* Does `shard`'s share, then calls tour_next: at once, or later from the same loop. */
typedef void (*tour_visit)(struct shard *shard, struct tour *tour);

struct tour {
    struct rpc_request *request;
    struct shard *home;
    void *context; /* the handler's */
    tour_visit visit;
    void (*finish)(struct tour *tour); /* completes the request; may run on any loop */
    uint32_t visited;
    tour_visit go_on; /* after a pause */
    void *rest;       /* what is left of the share then */
};

/* A partition that a request names, and what to do there. Which loop owns it is said once, by the home: another loop
 * may have older or newer metadata, and then everybody would leave the partition to the others. */
struct tour_stop {
    struct tour_stop *next;
    struct uuid topic_id;
    uint32_t shard;
    const void *wanted; /* of the request */
    void *answer;       /* of the response */
    bool again;         /* set by a visit that has more to do there in the next turn */
    bool held;          /* ... or that waits for something: tour_revisit goes on */
};

struct tour_stops {
    struct tour_stop *first;
    struct tour_stop **last;
    /* Answers for one partition, on its loop. */
    void (*visit)(struct shard *shard, struct tour *tour, struct tour_stop *stop);
    void (*finish)(struct tour *tour); /* completes the request, or goes on with it; on any loop */
    void *context;                     /* the handler's */
};

/* A plan is made by the request's handler, or for it on a worker (rpc_request_look). In the request's arena. */
struct tour_stops *tour_plan(struct rpc_request *request,
                             void (*visit)(struct shard *shard, struct tour *tour, struct tour_stop *stop));
/* Adds a partition of `image`; or returns the error that it gets at once. */
int16_t tour_add(struct rpc_request *request, const struct image *image, struct tour_stops *stops, struct string topic,
                 int32_t partition, const void *wanted, void *answer);
/* The same for a partition whether we lead it or not. */
void tour_add_known(struct rpc_request *request, struct tour_stops *stops, struct uuid topic_id, int32_t partition,
                    const void *wanted, void *answer);
/* Visits a stop that was held once more, then those behind it. On the loop of the stop. */
void tour_revisit(struct tour *tour, struct tour_stop *stop);
/* Visits them, then completes the request, unless the plan has another end. The plan must not be touched afterwards. */
void tour_begin(struct rpc_request *request, struct tour_stops *stops);

/* Starts, on the request's own loop; the tour lives in the request's arena. */
void tour_start(struct rpc_request *request, tour_visit visit, void (*finish)(struct tour *tour), void *context);
void tour_next(struct tour *tour);
/* The loop that it visits now. */
struct shard *tour_shard(const struct tour *tour);
/* Counts what a visit has cost (env_spend): a request may name a hundred thousand partitions. A stop costs 1 by
 * itself. */
void tour_spend(struct tour *tour, uint32_t cost);
bool tour_has_had_its_turn(const struct tour *tour);
/* For a visit that has done enough for one turn: `go_on` is called in the loop's next one, with `rest` in the tour. */
void tour_pause(struct tour *tour, tour_visit go_on, void *rest);

#endif
