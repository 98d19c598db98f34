/* The answering side of the Kafka protocol on one loop: connections, frames, requests in order, answers in order.
 *
 *     bytes -> block -> frame -> header -> route -> decode -> handle ... rpc_request_complete -> encode -> send
 *
 * Requests that name thousands of things, and large answers, are decoded and encoded on a worker, so that the loop goes
 * on with other clients meanwhile.
 *
 * A connection's requests are started in the order they came, as many as are in the buffer, unless one of them holds
 * back the others; handlers may finish in any order, later; answers leave in the order of the requests. Handlers never
 * see reader or writer. Decoded requests borrow from the receive block: record batches are stored from where the socket
 * put them.
 *
 * Back-pressure: a connection with `requests_in_flight_max` unanswered requests, or with a megabyte of answers that its
 * client does not take, or a server whose receive memory is used up, stops reading; nothing is dropped. */
#ifndef RPC_SERVER_H
#define RPC_SERVER_H

#include "common/acl/acl.h"
#include "common/base/arena.h"
#include "common/base/list.h"
#include "common/base/status.h"
#include "common/env/env.h"
#include "common/env/net.h"
#include "common/env/security.h"
#include "common/metadata/topic_pins.h"
#include "common/rpc/server/quota/connection_limiter.h"
#include "common/rpc/server/request_counters.h"
#include "common/rpc/server/route.h"
#include "common/sasl/membership.h"
#include "common/wire/api.h"

struct rpc_server;
struct rpc_connection;
struct rpc_block;
struct rpc_rights;
struct audit_log;
struct image;
struct loop_budget;
struct quota_ledger;
struct sasl_rules;

/* Logins are not to wait behind large requests, nor for each other's hashes where they need none. */
enum rpc_authenticator_work { RPC_LOGIN_NONE, RPC_LOGIN_PROVES, RPC_LOGIN_HASHES };

/* One request in flight. Owned by its connection's pipeline; valid for the handler until it completes it. */
struct rpc_request {
    const struct api *api;
    const struct rpc_route *route;
    int16_t version;
    bool version_unknown; /* only ApiVersions: the client asked for a version we do not know; answer in version 0 */
    int32_t correlation_id;
    struct string client_id; /* null if none; borrowed from the frame */
    struct arena arena;      /* the request's memory, for handlers too; lives until the answer is encoded, or sent */
    void *body;              /* the decoded request */
    void *response;          /* initialised response of api->response, for the handler to fill */
    void *service;           /* of the server's options */
    struct env *env;         /* of the connection's loop */
    uint64_t received_ns;
    size_t frame_size;       /* bytes of the request on the wire */
    uint32_t listener;       /* of the connection, as given to rpc_server_adopt */
    enum security_protocol protocol; /* of that listener */
    struct string principal; /* who sent it, "User:alice"; RPC_ANONYMOUS if its connection has not signed in */
    enum caller_role role;   /* of `principal` */
    struct string groups;    /* of its OAuth token, as in common/acl/groups.h */
    struct string address;   /* the sender's, without port (common/acl/ip_address.h); empty if it is not known */
    bool by_token;           /* the sender has authenticated with a delegation token */
    bool by_credential;      /* the sender has authenticated with a SCRAM credential in the metadata */
    struct rpc_rights *rights; /* of the sender, see authorizer.h; NULL: unrestricted */
    bool enveloped;          /* a member forwarded it: the fields from `principal` are its sender's */
    struct topic_pins pins;  /* from its Envelope or its handler; an Envelope carries them on, and back */
    uint32_t named;          /* topics, partitions, settings... that the request names, together */
    /* Called once when nothing of the response is needed any more: the answer's last byte has been taken by the system,
     * or the connection is gone, or the answer is encoded and has no records. The place to release files that the
     * response shows. May be NULL. */
    void (*release)(struct rpc_request *request);
    void *release_context;
    size_t borrowed; /* bytes that the response has beside `arena`, or will have, where they may be many */
    /* Called once if the connection closes while the handler still has the request, if requests that wait hold too much
     * memory, or if it holds back others for longer than a connection may be idle: the handler must complete it soon,
     * with what it has. */
    void (*cancel)(struct rpc_request *request);
    /* Where a handler's callbacks find its state; NULL at first, and rpc never touches it. A mechanism that moves the
     * request between loops takes it over and offers a `context` of its own. */
    void *handler_state;

    /* Private to rpc. */
    struct rpc_counters *tally;
    int32_t envelope_correlation_id;
    bool audited;                 /* an administrative change whose outcome is yet to be recorded (audit.h) */
    bool logged;                  /* the audit log has admitted the change, and not only the history wants it */
    void *completion;             /* audit.c's, while it describes the change */
    bool untried;                 /* the handler has not begun the change, so no error leaves its outcome unknown */
    bool restricted_by_forwarder; /* the forwarder applies ACLs to the sender */
    struct rpc_groups *held_groups;   /* the connection's when the request arrived; may be NULL */
    struct string envelope_client_id; /* the sender's, borrowed from the frame; null if the forwarder did not tell */
    bool metered;                     /* quotas apply, and rpc_throttle_end is still to come */
    int32_t throttle_ms;              /* for the response */
    uint64_t withheld_ns;             /* a fetch gets no records, and its client must wait this long for some */
    uint32_t holder;                  /* of the connection when the request came (connection_limiter.h) */
    struct env_message message;
    struct env_step step;
    struct env_job job;
    struct list work_link; /* in connection->works[...].requests, while it waits */
    bool dropped;          /* set for a worker: nobody wants it any more */
    struct env *at; /* the loop whose handler has it; NULL: a worker. Nobody else looks at it */
    bool away;      /* home's: it is on another loop, at a worker, or on its way */
    void (*run)(struct rpc_request *request);
    void *aside;    /* for rpc's own work on a worker */
    void (*forget)(struct rpc_request *request); /* gives back what `aside` holds if `run` is never called, or NULL */
    struct list link;
    size_t held;    /* of the server's held_bytes */
    bool answering; /* `held` is its answer's */
    bool large;     /* it begins at a worker when there is room for it: it takes much memory, or will */
    bool begun;
    bool worked;    /* it was at a worker before */
    struct rpc_connection *connection;
    struct rpc_block *block;
    const uint8_t *frame; /* after its size; in `block` or `arena` */
    struct writer writer;
    struct send send;
    bool holds_back; /* what comes behind it, until it is answered */
    bool watches_client;
    bool cancelled;  /* `cancel` was called */
    bool completed;
    bool encoded;
    bool silent;
    bool close_after;
    enum rpc_authenticator_work login; /* what a worker has to do with it */
    bool bare; /* neither it nor its answer has a header: a message of SASL as such */
};

/* Of connections that have shown neither certificate nor credentials. */
#define RPC_ANONYMOUS PRINCIPAL_ANONYMOUS

#define RPC_PREFACE_SIZE 8

/* A connection that starts with `preface` is not Kafka's protocol: its bytes go elsewhere (raft peers on a controller's
 * port), and do not wait for receive memory. Whoever takes them also bounds what he keeps of them and ends the
 * connections that are of no use: it is never closed as idle. */
struct rpc_upgrade {
    struct bytes preface; /* RPC_PREFACE_SIZE; impossible as the start of a Kafka frame */
    /* Called for members only; NULL: refuse. `principal`: who the connection is, null if its membership is merely
     * presumed; borrowed for the call. */
    void *(*open)(void *service, struct string principal, void (*close)(void *connection), void *connection);
    bool (*bytes)(void *upgraded, struct bytes data);                                /* false: close */
    void (*closed)(void *upgraded);
};

struct rpc_server_options {
    const struct rpc_route *routes; /* ascending by key; borrowed */
    size_t route_count;
    void *service;
    /* Of the listeners, by the numbers that rpc_server_adopt gets; borrowed. Those behind the last are PLAINTEXT. */
    const enum security_protocol *protocols;
    size_t protocol_count;
    /* Of the same listeners: who is a member; borrowed. Those behind the last presume that everybody is. */
    const struct membership *members;
    /* Whether `subject` is that of this server's certificate on the listener, or of another voter's. May be NULL. */
    bool (*is_server_certificate)(void *service, uint32_t listener, struct string subject);
    /* Of the same listeners: who may sign in; borrowed. Needed for those with SASL, and then `image`, too. */
    const struct sasl_rules *const *logins;
    const struct image *(*image)(void *service); /* the metadata as it is now, with the users; borrowed */
    struct acl_settings acls;                    /* if they are enabled, `image` is needed */
    struct string token_key;                     /* borrowed; empty: delegation tokens are disabled */
    /* Whether `image` has caught up since the start, so that its users and ACLs may be used. NULL: always. */
    bool (*has_caught_up)(void *service);
    struct audit_log *audit;                     /* borrowed; NULL: none */
    /* Gets the audit log's description of each change that this server has made itself, for the cluster's history. It
     * is called on any loop or worker, and borrows the description for the call. `note` may be NULL. */
    struct rpc_change_sink {
        void (*note)(void *context, struct string description, int64_t time_ms);
        void *context;
    } changes;
    /* The client ids with which members call client APIs of this server for their own purposes; unused ones NULL. */
    const char *member_client_ids[2];
    /* Shared by the servers of a process; borrowed. NULL: no quotas apply. Otherwise `image` is needed. */
    struct quota_ledger *quotas;
    bool throttles_traffic; /* quotas on request time and fetched bytes apply */
    /* Client ids, up to a NULL, that exempt a presumed member from quotas; borrowed. May be NULL. */
    const char *const *unthrottled_client_ids;
    uint32_t frame_size_max;         /* socket.request.max.bytes */
    uint32_t requests_in_flight_max; /* per connection */
    size_t receive_bytes_max;        /* of all connections' blocks together */
    size_t held_bytes_max;           /* of requests that wait, beside blocks; 0: as the blocks, but 32 MiB at least */
    /* With these, the servers of a process share the two limits above; borrowed. May be NULL. */
    struct loop_budget *receive_budget;
    struct loop_budget *held_budget;
    uint64_t idle_ns_max;            /* connections.max.idle.ms; 0: never */
    /* The order in the APIs' rows does not apply, and a request at a worker does not hold back what comes behind it. */
    bool side_by_side;
    /* The latter only if this is true of the request: its connection has those of many clients. NULL: always. */
    bool (*is_shared)(const struct rpc_request *request);
    const struct rpc_upgrade *upgrade; /* NULL: none */
};

struct rpc_server *rpc_server_create(struct env *env, const struct rpc_server_options *options);
/* Marks the present connections: their clients may have metadata that names a node which no longer responds. */
void rpc_server_mark_metadata_stale(struct rpc_server *server);
/* Whether the request's connection has that mark, which this call removes. If so, *software is the name that the client
 * has given in ApiVersions (KIP-511), borrowed from the connection. On the connection's loop. */
bool rpc_request_take_stale_mark(const struct rpc_request *request, struct string *software);
/* True for the first request of a connection for which it is called. On the connection's loop. */
bool rpc_request_is_first_commit(const struct rpc_request *request);
/* Closes all connections; `done` is called when the last is gone and every handler has completed its requests. */
void rpc_server_stop(struct rpc_server *server, void (*done)(void *context), void *context);
/* After `done`. */
void rpc_server_destroy(struct rpc_server *server);
/* Makes an accepted connection one of this server's; on the server's loop. `listener`: the number that its requests
 * will carry. Takes `place`, and leaves it when the connection is gone; NULL: the connection is not counted. Returns
 * NULL if the connection was refused. */
struct rpc_connection *rpc_server_adopt(struct rpc_server *server, struct net_accepted *accepted, uint32_t listener,
                                        struct rpc_place *place);

/* All places are taken (rpc_gate_wants_room): closes some connections that have been idle for ten seconds, and from
 * then on those that must give way to a connection on trial. Kafka lets a newcomer wait instead (KIP-402). */
void rpc_server_make_room(struct rpc_server *server);

void rpc_server_stats_get(const struct rpc_server *server, struct rpc_server_stats *stats);
/* One for each route, in their order. Borrowed for the turn. */
const struct rpc_counters *rpc_server_tallies(const struct rpc_server *server);
const struct rpc_route *rpc_server_routes(const struct rpc_server *server, size_t *count);

/* Continues the request on another loop: `run` is called there with it, and may complete it there; answer and release
 * happen at home. The handler must not touch the request afterwards. On its own loop `run` is called at once. */
void rpc_request_run_on(struct rpc_request *request, struct env *env, void (*run)(struct rpc_request *request));
/* Continues it on the same loop in a later turn, as a step of long work (env.h). */
void rpc_request_run_later(struct rpc_request *request, void (*run)(struct rpc_request *request));
/* Continues it on a worker: long work that needs nothing of a loop. `run` sees only what the request carries and what
 * nobody changes; it ends with rpc_request_complete, which encodes the answer there, or with rpc_request_run_on for the
 * request's own loop. To be called on that loop. What comes behind the request in its connection is not started
 * meanwhile, unless the server does them side by side. A loop has one request for records at a worker, and one of any
 * other API; its connections take turns. If the client goes before `run` began, the request ends without it, unless it
 * has a `cancel` or was cancelled: then there is something to bring to an end. */
void rpc_request_run_aside(struct rpc_request *request, void (*run)(struct rpc_request *request));
/* For a request that may wait for long, or is worked on in several turns: until it is answered, nothing that comes
 * behind it in its connection is started, as Kafka has it for all requests. To be called on its own loop before
 * anything else could have been started. */
void rpc_request_hold_back(struct rpc_request *request);
/* Encodes request->response and sends it when its turn comes. The handler must not touch the request afterwards. May be
 * called inside the handler, on any loop, and on a worker. */
void rpc_request_complete(struct rpc_request *request);
/* Finishes without an answer (Produce with acks=0). */
void rpc_request_complete_silently(struct rpc_request *request);
/* Sends the answer as rpc_request_complete does, and then closes the connection; what came behind the request is not
 * read. On the request's own loop, after rpc_request_hold_back. */
void rpc_request_complete_and_close(struct rpc_request *request);
/* Finishes by closing the connection once the answers before it are sent, as Kafka does where there is no way to
 * answer. */
void rpc_request_complete_by_closing(struct rpc_request *request);
/* After rpc_request_hold_back, the connection does not read, and so cannot notice that its client has gone. From this
 * call on it does, unless the client has sent more. On the request's own loop. */
void rpc_request_watch_client(struct rpc_request *request);
/* Its client has gone: for a request that comes back from a worker, where it could not be cancelled. */
bool rpc_request_is_deserted(const struct rpc_request *request);
/* The client id of whoever sent the request first, also if it was forwarded. */
static inline struct string rpc_request_sender_client_id(const struct rpc_request *request)
{
    return request->envelope_client_id.data != NULL ? request->envelope_client_id : request->client_id;
}
/* Whether the request's principal may act as a member. On any loop, and on workers. */
static inline bool rpc_request_is_from_member(const struct rpc_request *request)
{
    return request->role >= CALLER_PRESUMED_MEMBER;
}
static inline bool rpc_is_restricted(const struct rpc_request *request)
{
    return request->rights != NULL;
}
/* The access rule that applies to the decoded request on this server. On the connection's loop. */
static inline struct rpc_rule rpc_request_rule(const struct rpc_request *request)
{
    return (request->route->access != NULL ? request->route->access : request->route->api->access)(request);
}
/* "address:port" of the client. */
const char *rpc_request_peer(const struct rpc_request *request);
/* The server numbers its connections from 1, in the order in which it accepts them. */
uint64_t rpc_request_connection_serial(const struct rpc_request *request);
/* From now on the connection is `principal`, "User:alice"; the request itself, too. Once: false if it is somebody else
 * already. On the request's own loop. */
bool rpc_request_sign_in(struct rpc_request *request, struct string principal);
/* Who is at the other end of a session. Only a server's connection may use the reserves of memory. */
enum rpc_session_peer { RPC_SESSION_CLIENT, RPC_SESSION_SERVER };
/* A place for a service to keep what belongs to a connection, NULL at first; `gone` is called when it closes,
 * or when the place is asked for with another `gone`. */
void **rpc_request_session(struct rpc_request *request, enum rpc_session_peer peer, void (*gone)(void *session));

#endif
