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

struct leader_feeds;

struct leader_feeds_options {
    struct env *env;
    struct replica_set *replicas;
    struct throttle *throttle;   /* of what the node fetches; shared */
    struct lost_nodes *lost;     /* gets the leaders whose connection breaks; shared */
    int32_t node_id;
    struct uuid incarnation_id;  /* with which this process registers: it fetches when the metadata has that */
    struct peer_way way;
    uint32_t wait_ms;            /* replica.fetch.wait.max.ms */
    uint32_t timeout_ms;         /* replica.socket.timeout.ms */
    uint32_t backoff_ms;         /* replica.fetch.backoff.ms: the longest pause */
    int32_t partition_bytes_max; /* replica.fetch.max.bytes */
    int32_t answer_bytes_max;    /* replica.fetch.response.max.bytes, of all leaders together */
    uint32_t batch_bytes_max;    /* no batch is larger: one that exceeds the two above arrives all the same */
};

/* For one loop; the partitions are those of `replicas`. */
struct leader_feeds *leader_feeds_create(const struct leader_feeds_options *options);
/* Follows no more, and closes the connections: ... */
void leader_feeds_stop(struct leader_feeds *feeds);
/* ... until nothing of them is left. */
bool leader_feeds_idle(const struct leader_feeds *feeds);
/* After that, before the replica set goes. */
void leader_feeds_destroy(struct leader_feeds *feeds);

/* A partition was opened or has another role: follows its leader, if there is one and it is not this node. */
void leader_feeds_look(struct leader_feeds *feeds, struct partition *partition);
/* Where the nodes are reached. */
void leader_feeds_set_image(struct leader_feeds *feeds, const struct image *image);

#endif
