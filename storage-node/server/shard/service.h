/* What the loops of a storage node share: facts that do not change while clients are served, and what belongs to the
 * first loop. Filled by node.c, read by the handlers. */
#ifndef SERVER_SERVICE_H
#define SERVER_SERVICE_H

#include "common/base/loop_budget.h"
#include "common/base/map.h"
#include "common/config/config.h"
#include "storage-node/peer/disconnected_nodes.h"
#include "storage-node/peer/peer_endpoint.h"
#include "storage-node/peer/peer_probe.h"
#include "storage-node/replica/throttle.h"
#include "storage-node/server/shard/shard.h"

#define SERVICE_CLUSTER_ID_MAX 64

struct audit_log;
struct controller_link;
struct directories;
struct problems;
struct registry_service;
struct store;
struct topic_listings;

struct service {
    /* For every loop. */
    struct shard *shards;
    uint32_t shard_count;
    int32_t node_id;
    char cluster_id[SERVICE_CLUSTER_ID_MAX + 1]; /* written once, before any loop serves clients */
    const struct config *config;
    struct peer_settings network; /* to other nodes */
    const struct string *listener_names; /* by the number that requests carry */
    size_t listener_count;
    bool auto_create; /* auto.create.topics.enable */
    bool nearest;     /* replica.selector.class: consumers may read from followers in their rack */
    int32_t fetch_bytes_max; /* fetch.max.bytes */
    struct throttle fetch_throttle; /* of replicas that are being moved: what they fetch ... */
    struct throttle send_throttle;  /* ... and are sent */
    struct throttle move_throttle;  /* ... and are copied between log directories */
    struct throttle balance_throttle; /* of what is fetched for the balancer's moves */
    struct store *store;               /* of tiered storage; NULL: none is configured */
    struct throttle upload_throttle;   /* remote.log.manager.copy.max.bytes.per.second */
    struct throttle download_throttle; /* remote.log.manager.fetch.max.bytes.per.second */
    struct compaction_limits compaction;
    struct service_budgets {
        struct loop_budget received;           /* bytes of requests that are read or handled */
        struct loop_budget held;               /* bytes of waiting requests, and of responses in transit */
        struct loop_budget session_slots;      /* consumers' fetch sessions ... */
        struct loop_budget session_partitions; /* ... and their partitions */
        struct loop_budget producers;          /* pairs of idempotent producer and partition */
        struct loop_budget remote_cache;       /* bytes of downloaded chunks */
    } budgets;
    struct audit_log *audit;           /* NULL: there is no audit log */
    struct registry_service *registry; /* NULL: the schema registry is off */
    struct disconnected_nodes lost;
    struct topic_listings *listings; /* for Metadata responses */
    struct peer_suspects suspects;
    _Atomic uint64_t controller_heard_ns; /* when a heartbeat was last accepted; 0: never */
    _Atomic uint64_t outdated_directories; /* a directory_bit for each that was an older copy at the start */
    _Atomic uint32_t failed_creations; /* counts automatic topic creations that were refused or not sent */
    /* By log directory, as in struct disk_forecast; -1: unknown. Written by the first loop. */
    _Atomic int64_t full_in_ms[REPLICA_DIRECTORIES_MAX];
    /* On any loop: whether a pause has just ended in which others may have become leaders. May be NULL. */
    bool (*paused_lately)(const struct service *service, uint64_t now_ns);
    /* Adds what the node finds wrong, for `millrace status`; to be called on the first loop. NULL: no checks. */
    void (*find_problems)(struct service *service, struct problems *problems);
    /* Calls rpc_report_self, on the first loop. Set together with `find_problems`. */
    void (*report_self)(struct service *service, struct rpc_request *request);
    /* Complete a DescribeCluster with a mirror_query, and an IncrementalAlterConfigs with a mirror_task. Both are
     * called on the request's own loop. NULL: the node has no mirroring. */
    void (*report_mirrors)(struct rpc_request *request);
    void (*run_mirror_task)(struct rpc_request *request);
    /* For the first loop only. */
    struct controller_link *link;    /* NULL before the node starts */
    struct directories *directories;
    struct map topics_asked; /* struct topic_wish under way, by name */
    struct forwards {
        struct fair_limit *waiting; /* the requests that wait for their turn; NULL: none */
        uint32_t count;             /* at the controllers */
    } forwards;
};

#endif
