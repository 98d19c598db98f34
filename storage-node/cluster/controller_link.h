/* A storage node's tie to the controllers, on its first loop: registration, heartbeats, producer id blocks, requests
 * passed on, and the metadata log, followed by fetching (KIP-631, KIP-595).
 *
 * Three connections go to one controller, because responses arrive in order and a heartbeat's must not wait: `control`
 * for registration and heartbeats, `feed` for the metadata fetcher's long polls, and `forwarding` for client requests,
 * which may take seconds. ISR changes have a fourth (alter_partition_sender.h). When one of the first two fails, or the
 * controller is not the active one, the next controller is tried. If only a connection broke, the same controller is
 * tried first, because the next may be unreachable without refusing the connection.
 *
 *     CONNECT -> (cluster id unknown: DescribeCluster) -> REGISTER -> heartbeats: fenced -> caught up -> unfenced
 */
#ifndef CLUSTER_CONTROLLER_LINK_H
#define CLUSTER_CONTROLLER_LINK_H

#include "common/config/config.h"
#include "common/env/security.h"
#include "common/metadata/image.h"
#include "common/rpc/client/client.h"
#include "storage-node/cluster/log_end_reports.h"

struct broker_heartbeat_response;
struct controller_link;

struct controller_link_listener {
    struct string name;
    struct string host;
    uint16_t port;
    enum security_protocol protocol;
    const struct sasl_identity *identity; /* as whom to sign in there; NULL: not at all */
    struct tls *tls; /* of connections to it; NULL: plain */
};

/* For the `address` callback of a channel to this controller. Returns true. */
static inline bool controller_address(const struct controller_link_listener *controller,
                                      struct rpc_client_options *client)
{
    client->host = controller->host.data;
    client->port = controller->port;
    client->tls = controller->tls;
    client->identity = controller->identity;
    return true;
}

/* Everything is borrowed for the link's life. */
struct controller_link_options {
    struct env *env;
    int32_t node_id;
    const struct config *config; /* the registration reports some of its settings; NULL: it reports none */
    const struct controller_link_listener *controllers; /* name unused */
    size_t controller_count;
    const char *directory;    /* for the files of controller_list.h and known_history.h; NULL: there are none */
    struct string cluster_id; /* null: learn it */
    struct uuid incarnation_id;
    const char *rack; /* NULL: none */
    const struct controller_link_listener *listeners; /* advertised */
    size_t listener_count;
    const struct uuid *log_dirs;
    const int64_t *log_dir_epochs; /* incarnation.directory_epochs, which `registered` updates; NULL: unknown */
    size_t log_dir_count;
    int64_t previous_broker_epoch; /* of a clean stop, -1: none */
    int64_t restored_offset;       /* of the newest restore of the metadata before this process; -1: none */
    uint32_t heartbeat_ms;
    bool probes; /* the handler has `is_silent`, and brief heartbeats are added at the pace that the controller wants */
    uint32_t request_timeout_ms; /* of one request to a controller; then another controller is tried */
    uint32_t retry_backoff_ms;   /* before the first repetition; it grows up to ten times that */
    uint32_t partitions_at_once; /* for metadata_fetcher_create */
    const struct rpc_feature *features;
    size_t feature_count;
    struct agreed_time *agreed_time; /* receives the time that the heartbeat responses report; may be NULL */
};

struct controller_link_handler {
    /* The cluster's id, when it was not known. STATUS other than OK: refuse it, the node stops. */
    enum status (*cluster_id)(void *context, struct string cluster_id);
    /* The metadata moved on: `image` is borrowed for the call, take a reference to keep it. */
    void (*image)(void *context, struct image *image);
    /* The node is registered under this epoch. */
    void (*registered)(void *context, int64_t broker_epoch);
    /* The active controller is working on the registration, which needs another attempt. May be NULL. */
    void (*registering)(void *context);
    /* Fenced or not, as the last heartbeat said. */
    void (*fenced)(void *context, bool fenced);
    /* The controllers agree that the node may stop. */
    void (*may_stop)(void *context);
    /* The cluster refuses this node for good: wrong cluster id, id taken... `why` is a sentence. */
    void (*refused)(void *context, const char *why);
    /* Adds the node's load to a heartbeat; what it points to is borrowed until the request is encoded. May be NULL. */
    void (*report)(void *context, struct broker_heartbeat_request *request);
    /* Adds the state of the disks to a heartbeat of any kind, with memory from `arena`. May be NULL. */
    void (*report_disks)(void *context, struct arena *arena, struct broker_heartbeat_request *request);
    /* Sets `want_fence`, `address_pending` and `machine_name` in a heartbeat of any kind. May be NULL. */
    void (*report_address)(void *context, struct broker_heartbeat_request *request);
    /* The controller has accepted a heartbeat that `report` was called for. May be NULL. */
    void (*accepted)(void *context, const struct broker_heartbeat_response *response);
    /* Whether another node, which the controller misses, is silent. Called for each heartbeat while that lasts. */
    bool (*is_silent)(void *context, int32_t id);
    /* The controller has accepted a heartbeat of any kind. `stalled_nodes` is the only valid list. May be NULL. */
    void (*heard)(void *context, const struct broker_heartbeat_response *response);
    /* The link gives its controller up and tries the next. May be NULL. */
    void (*left)(void *context);
    /* Before `registered`: this log directory is an older copy. May be NULL. */
    void (*outdated)(void *context, struct uuid directory_id);
    /* Another process has shut down under this incarnation, which can never serve again. May be NULL. */
    void (*retired)(void *context);
};

struct controller_link *controller_link_create(const struct controller_link_options *options,
                                               const struct controller_link_handler *handler, void *context);
/* Closes the connections; callbacks end here. `done` is called when nothing is left. */
void controller_link_stop(struct controller_link *link, void (*done)(void *context), void *context);
void controller_link_destroy(struct controller_link *link); /* after done */
/* From now on heartbeats ask for leave to stop. */
void controller_link_want_stop(struct controller_link *link);
/* The log directories that failed so far, told with the next heartbeat, which goes out at once. */
void controller_link_offline_dirs(struct controller_link *link, const struct uuid *dirs, size_t count);
/* How long the log of a replica is that nobody leads, likewise. */
void controller_link_tell_end(struct controller_link *link, const struct log_end_report *end);
/* The partitions on the node's disks that the metadata does not assign to it, for the heartbeats until the elections
 * after a restore have ended. Takes the array, which is not NULL. */
struct broker_heartbeat_request_strays;
void controller_link_tell_strays(struct controller_link *link, struct broker_heartbeat_request_strays *strays,
                                 int32_t count);
/* Heartbeats from now on confirm this unsynced mark (common/config/cluster/reported_settings.h). */
void controller_link_synced(struct controller_link *link, int64_t mark);
/* Sends a heartbeat now, unless one is in flight. The node thereby learns whether its controller is still active. */
void controller_link_hurry(struct controller_link *link);
/* The open connection for requests on behalf of clients; NULL until the controller has shown the node's history. */
struct rpc_client *controller_link_client(struct controller_link *link);
/* The controller that takes our heartbeats: the active one. NULL: none does now. */
const struct controller_link_listener *controller_link_active(const struct controller_link *link);
/* The env time at which a controller last accepted a heartbeat; 0: never. */
uint64_t controller_link_heard_ns(const struct controller_link *link);
/* True while the controllers refuse the node because it has followed metadata that they do not have. */
bool controller_link_history_differs(const struct controller_link *link);
int64_t controller_link_broker_epoch(const struct controller_link *link);

#endif
