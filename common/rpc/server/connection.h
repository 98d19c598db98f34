/* One client's connection: bytes to frames to requests, and answers in order. Internal to rpc. */
#ifndef RPC_CONNECTION_H
#define RPC_CONNECTION_H

#include "common/acl/ip_address.h"
#include "common/base/threshold.h"
#include "common/rpc/server/auth/server_authenticator.h"
#include "common/rpc/server/connection_usage.h"
#include "common/rpc/server/muted_input.h"
#include "common/rpc/server/quota/throttling.h"
#include "common/rpc/server/receive_block.h"
#include "common/rpc/server/server.h"

/* With others waiting for receive memory, a half frame that keeps some of it must grow within this time, and all in all
 * come in at this rate. */
#define RPC_STALL_NS (3 * NS_PER_SECOND)
#define RPC_STALL_BYTES_PER_SECOND (32 * 1024)
/* How often that is looked at. */
#define RPC_STALL_LOOK_NS NS_PER_SECOND
/* How soon those are tried who were not resumed when memory came back. */
#define RPC_RETRY_NS (10 * NS_PER_MS)
/* Large receive blocks that are not used for so long are given back. */
#define RPC_TRIM_NS NS_PER_SECOND
/* What unfinished requests may hold beside receive memory: as much as that, but at least this. */
#define RPC_HELD_MIN (32 * 1024 * 1024)
/* An answer on its way keeps so much of its request's memory; what is more is given back before. */
#define RPC_HELD_SMALL (4 * 1024)
/* So many requests of one connection may wait without being the first to be hurried. */
#define RPC_HELD_FAIR 4
/* What is started within a turn is counted (env_spend) by received bytes and by what requests take and name; a small
 * one costs two or three. A connection has ENV_TURN_PART; all together have so much, of which half is for those that
 * are still busy with what came in earlier turns. Whoever comes when it is used up has the least. So a connection that
 * asks little is served in the turn in which it asks, and a turn stays short, however much others ask. */
#define RPC_TURN_ALL (2 * ENV_TURN_PART)
#define RPC_TURN_LEAST 8
/* When so much was started nobody begins a large frame any more: each of many connections may have one that takes a
 * tenth of a second, and all of them may be complete in the same turn. Thousands with ordinary requests do not come
 * near. */
#define RPC_TURN_MOST (64 * RPC_TURN_ALL)
/* Bytes of an arena and received bytes that cost 1. */
#define RPC_COST_BYTES 1024
#define RPC_COST_RECEIVED (16 * 1024)
/* Request objects kept for reuse. */
#define RPC_REQUESTS_KEPT THRESHOLD("rpc.requests_kept", 64, 0, 2)

/* What a worker may be wanted for: there can be room for the one and not for the other. */
enum rpc_work {
    RPC_WORK_BEGIN, /* a large request */
    RPC_WORK_GO_ON,
    RPC_WORK_BEGIN_RECORDS, /* the same two for requests that write or read records */
    RPC_WORK_GO_ON_RECORDS,
    RPC_WORK_PROVE, /* a login that takes microseconds */
    RPC_WORK_HASH,  /* one that takes milliseconds */
    RPC_WORK_KINDS
};

/* Who does it: large requests wait for each other, but neither records nor logins wait for the other APIs. */
enum rpc_worker { RPC_WORKER_REQUESTS, RPC_WORKER_RECORDS, RPC_WORKER_PROVES, RPC_WORKER_HASHES, RPC_WORKERS };

/* A connection's requests that want a worker for the same. */
struct rpc_works {
    struct list link;     /* in server->works, while there are any */
    struct list requests; /* by `work_link` */
    uint64_t turn;        /* the lowest of the server's is next */
};

static inline uint32_t rpc_listener_place(uint32_t listener)
{
    return listener < RPC_LISTENERS ? listener : RPC_LISTENERS - 1;
}

/* A listener's member user with the cluster's salt; see login_session.c. */
struct rpc_salted_member {
    const struct sasl_member *source; /* NULL: not made yet */
    struct sasl_member member;
};

struct rpc_server {
    struct env *env;
    struct rpc_server_options options;
    struct rpc_block_pool blocks;
    struct list connections; /* of struct rpc_connection */
    struct list starved;     /* connections that wait for receive memory */
    struct list postponed;   /* connections that go on in a later turn, in the order of their last one */
    struct list trials;      /* connections on trial that have not authenticated, oldest first */
    struct rpc_gate *gate;   /* that its connections came through; NULL: none has */
    struct env_timer crowding_timer;
    struct list requests_free;
    size_t requests_free_count;
    const struct rpc_route *route_of_key[API_KEY_MAX + 1]; /* NULL: not offered */
    struct rpc_counters *tallies; /* one for each route */
    struct rpc_server_stats stats; /* but for `receive_bytes`, which `blocks` counts */
    uint64_t last_serial;
    struct env_timer idle_timer;
    struct env_timer stall_timer; /* runs while connections starve */
    struct env_timer retry_timer; /* some starve after others were resumed */
    struct env_timer trim_timer;  /* runs while large receive blocks are kept */
    struct env_hook resume_hook;  /* wakes starved connections once memory came back */
    struct env_hook reclaim_hook; /* takes unused blocks back from connections */
    struct env_hook hurry_hook;   /* too much is held */
    bool hurried_in_vain;         /* nobody could give anything back: who asks next is the retry timer */
    struct env_hook turn_hook;    /* the turn in which connections were postponed ends */
    struct env_message turn_next; /* the next one begins */
    bool turn_next_posted;
    uint32_t turn_share;          /* of one connection, while those that were postponed go on; else 0 */
    struct env_budget budget;     /* of all connections */
    size_t held_bytes;            /* by requests that were not finished at once, and by large answers on their way */
    size_t answer_bytes;          /* the part of the latter */
    struct list works[RPC_WORK_KINDS]; /* of struct rpc_works, in turn */
    uint64_t works_turn;          /* of the one that came last */
    struct rpc_request *working[RPC_WORKERS]; /* the one that has it; NULL: none */
    uint32_t large_count;         /* large requests that were begun and have not gone */
    struct rpc_salted_member members[RPC_LISTENERS]; /* belongs to the worker RPC_WORKER_PROVES */
    int64_t revocation_mark;      /* of the image that login sessions were last checked against */
    void (*stopped)(void *context);
    void *stopped_context;
    bool stopping;
    struct loop_loan held_loan;   /* adjusts options.held_bytes_max */
    size_t held_by[RPC_HOLDERS];  /* `held_bytes` by holder */
};

struct rpc_connection {
    struct list link;         /* in server->connections */
    struct list starved_link; /* in server->starved */
    struct list postponed_link; /* in server->postponed */
    struct list trial_link;   /* in server->trials */
    struct rpc_server *server;
    struct stream *stream;    /* NULL once closed */
    struct rpc_request *ahead; /* nothing behind it is started before it is answered; NULL: none */
    struct rpc_works works[RPC_WORK_KINDS];
    struct rpc_block *block;  /* where bytes go now; NULL at rest */
    struct list pipeline;     /* of struct rpc_request, oldest first */
    struct env_hook resume_hook; /* continues after back-pressure, outside of whatever ended it */
    struct rpc_place *place;  /* NULL: not counted */
    uint32_t holder;          /* whose part of the shared limits it uses (connection_limiter.h) */
    uint64_t serial;          /* rpc_request_connection_serial */
    uint32_t listener;
    enum security_protocol protocol;
    struct rpc_authenticator *login; /* NULL: nobody has to sign in */
    struct string principal;  /* who it is; null: nobody that is known. Stays what it is, in memory of its own */
    enum caller_role role;    /* of `principal` */
    struct rpc_groups *groups; /* of its latest OAuth token; NULL: none */
    bool by_token;            /* `principal` has authenticated with a delegation token */
    bool by_credential;       /* ... with a SCRAM credential in the metadata */
    struct rpc_login_session *login_session; /* NULL: nothing in the metadata ends the session */
    struct rpc_rights *rights; /* of `principal`, as of its last request; NULL: none yet, or unrestricted */
    char address[IP_ADDRESS_TEXT_MAX]; /* the peer's, without port; never changes, so any thread may read it */
    uint32_t in_flight;
    size_t frame_last;        /* size of the last whole frame with its length: the next one most likely is alike */
    struct env_budget budget;
    uint64_t active_ns;       /* last bytes or answer */
    uint64_t frame_ns;        /* since when `block` ends with a half frame */
    size_t unsent_seen;       /* at the last look for idle connections: a slow reader that reads is not idle */
    size_t untaken;           /* the same at the last look for those that take no answers while memory is short */
    uint64_t taken_ns;        /* when that had changed */
    uint8_t first[RPC_PREFACE_SIZE]; /* of its bytes, until they have told the protocol and there is a block for them */
    uint8_t first_size;
    bool started;             /* it is known which protocol this is */
    bool greeted;             /* bytes have come */
    bool closing;
    bool evicted;             /* closed for its place alone, so what it has sent still counts */
    bool lingering;           /* closed, and `block` has requests that are yet to be started (muted_input.h) */
    bool parsing;             /* handlers are being called: requests stay in the pipeline until that is over */
    bool blocked;             /* no more is read or parsed before an answer has left */
    bool server_session;      /* `session` is a server's, so the connection may use the reserves of memory */
    bool has_committed;       /* see rpc_request_is_first_commit */
    bool stale_metadata;      /* see rpc_server_mark_metadata_stale */
    void *upgraded;           /* not Kafka's protocol: see struct rpc_upgrade */
    void *session;
    void (*session_gone)(void *session);
    struct rpc_usage usage;
    struct rpc_throttle throttle;
    struct rpc_muted_input input;
};

/* Whether the connection is among those that must cut back because waiting requests hold too much memory. */
static inline bool rpc_connection_holds_too_much(const struct rpc_connection *connection)
{
    const struct rpc_server *server = connection->server;
    const size_t limit = server->options.held_bytes_max;
    const size_t reserve = limit / RPC_RESERVE_PART;

    return server->held_bytes > limit &&
           (server->held_by[connection->holder] > reserve / 2 || server->held_bytes - limit > reserve);
}

static inline bool rpc_server_has_quotas(const struct rpc_server *server)
{
    return server->options.quotas != NULL && image_quota_count(server->options.image(server->options.service)) > 0;
}

/* For how much longer a quota keeps the connection from being read. */
static inline uint64_t rpc_connection_muted_ns(const struct rpc_connection *connection)
{
    const uint64_t now_ns = env_now_ns(connection->server->env);

    return connection->throttle.muted_until_ns > now_ns ? connection->throttle.muted_until_ns - now_ns : 0;
}

/* Who is at the other end is known from now on; false if somebody else was. */
bool rpc_connection_sign_in(struct rpc_connection *connection, struct string principal);

/* For server.c. */
struct rpc_connection *rpc_connection_open(struct rpc_server *server, struct net_accepted *accepted, uint32_t listener,
                                           struct rpc_place *place);
void rpc_connection_close(struct rpc_connection *connection);
/* Takes the principal from the peer's certificate, if it has shown one. False if the listener's mapping rules refuse
 * the certificate, which has been logged. */
bool rpc_connection_admit_certificate(struct rpc_connection *connection);
/* Counts what the connection does in this turn. */
void rpc_connection_spend(struct rpc_connection *connection, size_t cost);
/* True if the connection has had its share of this turn. */
bool rpc_connection_has_had_its_share(const struct rpc_connection *connection);
/* Takes back a block that nothing came into; true if there was one. */
bool rpc_connection_reclaim(struct rpc_connection *connection);
/* Continues after back-pressure: parses what is there, reads on. */
void rpc_connection_resume(struct rpc_connection *connection);

/* Lets go of receive memory, and tells who waits for some. */
void rpc_server_unref_block(struct rpc_server *server, struct rpc_block *block);

/* For connection.c and offload.c, in request.c. */

/* A request object from the server's pool. */
struct rpc_request *rpc_request_acquire(struct rpc_connection *connection);
/* Lets go of block, files and memory; the object returns to the pool. */
void rpc_request_release(struct rpc_request *request);
/* Sends every finished answer at the head of the pipeline. */
void rpc_pipeline_drain(struct rpc_connection *connection);
/* The request was not finished at once: from now on its memory counts. */
void rpc_request_hold(struct rpc_request *request);
/* Counts the request's memory as it is now. */
void rpc_request_count(struct rpc_request *request);
/* What requests hold that wait and could finish with what they have. */
size_t rpc_connection_waiting_bytes(const struct rpc_connection *connection);
/* Tells the connection's waiting requests to finish with what they have; how much memory they hold. */
size_t rpc_connection_hurry(struct rpc_connection *connection);
/* A connection without stream and requests goes away. */
void rpc_connection_reap(struct rpc_connection *connection);

/* Requests that want a worker, in offload.c. */

/* Hands the next one to it, if there is room for what comes of it. */
void rpc_server_work(struct rpc_server *server);
/* The client has gone: those that want a worker only for its sake end. */
void rpc_connection_drop_works(struct rpc_connection *connection);

#endif
