/* The replica fetchers of one loop: the follower's side of replication, with fetch sessions (KIP-227), leader epochs
 * (KIP-320) and broker epochs (KIP-903). There is one fetcher, with its own connection and a few fetches in flight, for
 * each pair of leader node and local log directory. The fetchers of a directory pause while its disk has a large
 * backlog. Each partition goes through these states:
 *
 *     due --in a fetch--> requested --records--> persisting ------ written -------> due
 *                             |                                                      ^
 *                             |-- the logs diverge --> truncating, on a worker ------|
 *                             '-- an error ----------> paused, longer each time -----'
 *
 * The leader returns records once per listing. A listing also acknowledges the records that are durable, as the topic's
 * durability class defines it. Fetching is pipelined: a partition is listed again while its records are being synced,
 * and the end of the sync is reported by an entry that asks for nothing. Batches are stored exactly as the leader has
 * them. The empty log of a tiered partition first asks for the producers before its start (earlier_producers.h). */
#ifndef FETCHER_REPLICA_FETCHER_H
#define FETCHER_REPLICA_FETCHER_H

#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/peer/disconnected_nodes.h"
#include "storage-node/peer/peer_endpoint.h"
#include "storage-node/replica/set/replica_set.h"
#include "storage-node/replica/throttle.h"

#define FETCHER_CLIENT_ID "replica"

struct replica_fetchers;

struct replica_fetchers_options {
    struct env *env;
    struct replica_set *replicas;
    struct throttle *throttle;       /* limits the bytes that the node fetches; shared by all loops */
    struct throttle *balance_throttle; /* limits them for the balancer's moves instead; shared by all loops */
    struct disconnected_nodes *lost; /* receives the leaders whose connection breaks; shared by all loops */
    int32_t node_id;
    struct uuid incarnation_id;      /* of this process; fetching starts once the metadata has its registration */
    struct peer_settings network;
    uint32_t wait_ms;                /* replica.fetch.wait.max.ms */
    bool wait_fixed;                 /* the operator has set it, so it also holds for an idle fetcher */
    uint32_t timeout_ms;             /* replica.socket.timeout.ms */
    uint32_t backoff_ms;             /* replica.fetch.backoff.ms: the longest back-off */
    int32_t partition_bytes_max;     /* replica.fetch.max.bytes */
    bool partition_bytes_fixed;      /* the operator has set it, so it also holds for a distant leader */
    int32_t response_bytes_max;      /* replica.fetch.response.max.bytes, divided among the loop's fetchers */
    uint32_t batch_bytes_max;        /* the largest possible batch, which is fetched even if it exceeds both limits */
};

/* Copies `options` and borrows what they point to. All other calls must come from the loop of options->env. */
struct replica_fetchers *replica_fetchers_create(const struct replica_fetchers_options *options);
/* Stops fetching and starts to close the connections. */
void replica_fetchers_stop(struct replica_fetchers *fetchers);
/* Whether all fetchers are gone, with their connections and requests. */
bool replica_fetchers_idle(const struct replica_fetchers *fetchers);
/* Call once replica_fetchers_idle is true, and before the replica set is destroyed. */
void replica_fetchers_destroy(struct replica_fetchers *fetchers);

/* Call when a partition was opened or its role has changed. The partition then fetches from its leader, unless it has
 * none or this node leads it. */
void replica_fetchers_on_role_change(struct replica_fetchers *fetchers, struct partition *partition);
/* Takes a reference to the metadata image, which has the nodes' addresses and broker epochs. Returns whether it has
 * the registration of this process. */
bool replica_fetchers_set_image(struct replica_fetchers *fetchers, const struct image *image);

#endif
