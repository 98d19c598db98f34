/* A command's client of the cluster (common/client) and its loop. Administration is sequential: a call runs the loop
 * until its response is there. Produce and consume are driven by events and share the same connections. */
#ifndef CLI_SESSION_H
#define CLI_SESSION_H

#include "cli/client/address.h"
#include "cli/client/cli.h"
#include "common/client/call.h"

struct client_security;
struct node_watch;

/* A server of the client, with the name that messages use. Lives as long as the session. */
struct server {
    struct kafka_server *peer;
    struct session *session;
    struct address address;
    char name[ADDRESS_TEXT_MAX];
};

struct session {
    struct cli *cli;
    bool controllers_deny; /* they want a certificate that we have not presented, or a right that we lack */
    bool interrupted;      /* see session_interrupt */
    bool throttle_told;
    uint64_t throttled_until_ns; /* see server_observe; 0: no response had a throttle time */
    struct runtime_workers *workers;
    struct runtime_loop *loop;
    struct env *env;
    const struct sasl_identity *identity; /* as whom they sign in; NULL: not at all */
    struct client_security *security;     /* owns both */
    struct tls *tls; /* of its connections; NULL: they are plain */
    struct kafka_client client; /* start calls and queries through session_client */
    struct kafka_call *running; /* in session_call; NULL: none */
    struct node_watch *watch;   /* from routes_learn on, else NULL; session_call reports late responses to it */
    /* Called after a server has opened or closed; NULL: nobody cares. */
    void (*changed)(void *context, struct server *server);
    void *context;
    bool defaults_checked; /* session_check_default_controller has run */
    bool checked; /* the servers are of the profile's cluster */
};

/* The session of this command, made if need be. NULL, after an error line, if the system refuses a loop. */
struct session *cli_session(struct cli *cli);
void session_destroy(struct session *session);

/* The connection to `address`: starts connecting unless it is open or under way. Never NULL. */
struct server *server_at(struct session *session, const struct address *address);
struct server *server_at_host(struct session *session, struct string host, int32_t port);
/* NULL for NULL. Does not connect. */
struct server *server_of(struct kafka_server *peer);

static inline bool server_is_open(const struct server *server)
{
    return rpc_channel_is_open(&server->peer->channel);
}

/* Why a server is not open. */
static inline enum status server_why(const struct server *server)
{
    return server->peer->channel.state == RPC_CHANNEL_CONNECTING ? STATUS_TIMEOUT : server->peer->why;
}

/* The client, ready for a call or query to start. */
struct kafka_client *session_client(struct session *session);

/* What session_wait or session_await waits for, if a callback has nothing else to do. */
struct session_flag {
    struct env *env;
    bool set;
};

/* A callback whose context is a struct session_flag: sets it and stops the loop. */
void session_flag_set(void *context);
/* Runs the loop until *flag is true; false if that took longer than timeout_ms. */
bool session_wait(struct session *session, const bool *flag, uint32_t timeout_ms);
/* Runs the loop until a call or query, which has its own deadline, sets *flag. False if it was given up after an
 * interrupt. */
bool session_await(struct session *session, const bool *flag);
/* For a command that handles a signal in order to clean up: from now on nothing is retried, and each request gets only
 * a short time. */
void session_interrupt(struct session *session);
/* Whether a loop that retries until `deadline_ns` must end. */
bool session_is_past(const struct session *session, uint64_t deadline_ns);
/* Runs the loop for `ms` milliseconds. */
void session_sleep(struct session *session, uint32_t ms);
/* Waits until the server is open; else false, with the cause in server_why. */
bool server_wait(struct server *server, uint32_t timeout_ms);

/* The newest version of `key` that both sides have; -1 if the server does not offer it. The server must be open. */
int16_t server_version(const struct server *server, int16_t key);

/* Whether an open server is a controller: people mix up the ports. */
bool server_is_controller(const struct server *server);

/* A call and its answer. */
struct reply {
    struct kafka_call call;
    bool done;
};

/* Runs `call`, which needs no `done`, and by default has the command's timeout. The result is in reply->call, and
 * reply_deinit must follow. Returns the status. */
enum status session_call(struct session *session, struct kafka_call call, struct reply *reply);

/* The two halves of session_call, for asking several servers side by side. The reply must not move, and the request
 * must live, until reply_await or reply_deinit. reply_await returns the response, or NULL with the cause in
 * reply->call.status. */
void session_start(struct session *session, struct kafka_call call, struct reply *reply);
const void *reply_await(struct session *session, struct reply *reply);
/* session_start of a request to `server`, in its newest version from `version_min` on. */
void server_start(struct server *server, int16_t key, int16_t version_min, const void *request, struct reply *reply);

/* Calls API `key` at the newest version that both sides have, at most `version_max`, and waits. STATUS_UNSUPPORTED: the
 * server does not offer it. On STATUS_OK reply_body is the decoded answer until reply_deinit, which must follow in any
 * case; reply->call.status is what was returned. */
MUST_USE enum status server_call(struct server *server, int16_t key, int16_t version_max, const void *request,
                                 struct reply *reply);
#define VERSION_ANY INT16_MAX
static inline const void *reply_body(const struct reply *reply)
{
    return reply->call.response;
}
void reply_deinit(struct reply *reply);
/* server_call at any version. Returns the decoded response, or NULL with the cause in reply->call.status. */
MUST_USE const void *server_query(struct server *server, int16_t key, const void *request, struct reply *reply);

/* For a request that has ended: prints the line of --trace, extends `throttled_until_ns` by its throttle time, and
 * reports the first long one. session_call does this itself. */
void server_observe(const struct server *server, const struct rpc_call *call, uint64_t sent_ns);

/* The first server of `list` that is open, in its order; waits while none is and some may still open. All are tried at
 * the same time, so that one that drops packets delays nobody. NULL if none opens. */
struct server *session_first_open(struct session *session, const struct address_list *list);
/* The active controller of those that are known; a node that answers, asking controllers where nodes are if none is
 * known. Both wait for the command's timeout at most, print no error, and return NULL if there is none. Without an
 * active controller, another one is used, with a warning. A command outlives its bootstrap nodes: any node that a
 * Metadata response has named will do then. */
struct server *session_find_controller(struct session *session);
struct server *session_find_node(struct session *session);
/* For when none of the known controllers responds: they may all have been replaced. Asks a node for the present ones,
 * and makes them the known ones if one responds, which is returned. */
struct server *session_ask_for_controllers(struct session *session);
/* The default address of the controller is a guess: the port may be closed, or a client listener. In that case the
 * known controllers become those that the local node names, or none if they cannot be reached from here, so that the
 * node serves the administration. Call it before reading cli->controllers. Does nothing if the user named servers. */
void session_check_default_controller(struct session *session);
/* After a search has found none: "HOST:PORT connection refused, ..." */
void session_tell_why(struct session *session, const struct address_list *list, struct buffer *out);
/* The server for administration: the active controller if controllers are known, else a node. NULL after an error
 * line that names every server tried. */
struct server *session_admin(struct session *session);
/* session_find_node; NULL as above. */
struct server *session_node(struct session *session);
/* session_admin and session_node of the command's session, which they create if need be. */
struct server *cli_admin(struct cli *cli);
struct server *cli_node(struct cli *cli);

/* A server that answers Metadata: the controller if it does, else a node. NULL as above. */
struct server *session_metadata(struct session *session);

/* Error line: "cannot WHAT: SERVER does not offer KEY", which is what server_version -1 means. */
void server_complain_missing(const struct server *server, const char *what, int16_t key);
/* Error line: "cannot WHAT: SERVER: cause", for a call that ended with `status`. */
void server_complain(const struct server *server, const char *what, enum status status);
/* Whichever of the two fits a call of API `key` that has failed. */
void server_complain_call(const struct server *server, const char *what, int16_t key, const struct reply *reply);
/* server_query that has printed its error line, "cannot WHAT: ...", when it returns NULL. */
MUST_USE const void *server_call_or_complain(struct server *server, const char *what, int16_t key, const void *request,
                                             struct reply *reply);
/* Whether `code`, from a response of `server`, is ERROR_NONE. False after an error line "cannot WHAT: ...". */
bool server_check(const struct server *server, const char *what, int16_t code, struct string message);

#endif
