/* What a loop fetches from the leaders of its partitions, as Kafka's followers do (KIP-227 sessions, KIP-320 epochs,
 * KIP-903 replica state): a connection for each node that leads any of them and each log directory that they lie in,
 * with a few fetches on their way. Those of a directory whose disk is far behind rest.
 *
 *     due --named in a fetch--> named --answered--> keeping --written, or synced--> due
 *                                 |                                                  ^
 *                                 |-- the logs differ --> cut, by a worker ----------|
 *                                 '-- an error ---------> a pause, longer each time -'
 *
 * A partition that is named says by it that everything in front of its offset is kept, and is answered once. So one
 * whose disk is slow is not named for a while, and holds up no other. Batches are stored as the leader has them. */
#ifndef FETCHER_REPLICA_FETCHER_H
#define FETCHER_REPLICA_FETCHER_H

#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/peer/disconnected_nodes.h"
#include "storage-node/peer/peer_endpoint.h"
#include "storage-node/replica/replica_set.h"
#include "storage-node/replica/throttle.h"

struct replica_fetchers;

struct replica_fetchers_options {
    struct env *env;
    struct replica_set *replicas;
    struct throttle *throttle;       /* of what the node fetches; shared */
    struct disconnected_nodes *lost; /* gets the leaders whose connection breaks; shared */
    int32_t node_id;
    struct uuid incarnation_id;      /* with which this process registers: it fetches when the metadata has that */
    struct peer_settings way;
    uint32_t wait_ms;                /* replica.fetch.wait.max.ms */
    uint32_t timeout_ms;             /* replica.socket.timeout.ms */
    uint32_t backoff_ms;             /* replica.fetch.backoff.ms: the longest pause */
    int32_t partition_bytes_max;     /* replica.fetch.max.bytes */
    int32_t response_bytes_max;      /* replica.fetch.response.max.bytes, of all leaders together */
    uint32_t batch_bytes_max;        /* no batch is larger: one that exceeds the two above arrives all the same */
};

/* For one loop; the partitions are those of `replicas`. */
struct replica_fetchers *replica_fetchers_create(const struct replica_fetchers_options *options);
/* Follows no more, and closes the connections: ... */
void replica_fetchers_stop(struct replica_fetchers *fetchers);
/* ... until nothing of them is left. */
bool replica_fetchers_idle(const struct replica_fetchers *fetchers);
/* After that, before the replica set goes. */
void replica_fetchers_destroy(struct replica_fetchers *fetchers);

/* A partition was opened or has another role: follows its leader, if there is one and it is not this node. */
void replica_fetchers_on_role_change(struct replica_fetchers *fetchers, struct partition *partition);
/* Where the nodes are reached. */
void replica_fetchers_set_image(struct replica_fetchers *fetchers, const struct image *image);

#endif
