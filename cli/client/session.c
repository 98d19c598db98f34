/* Connections and waiting calls: see session.h. */
#include "cli/client/session.h"

#include "cli/client/cluster.h"
#include "cli/client/node_watch.h"
#include "common/base/memory.h"
#include "common/client/security.h"
#include "common/runtime/runtime.h"
#include "common/wire/error.h"

#include <stdio.h>

#define THROTTLE_TOLD_MS 3000
#define CONNECT_TIMEOUT_MS 5000
/* How long a request may take after an interrupt. */
#define GRACE_MS 2000
/* How long one of several servers is waited for before another is looked at. */
#define OPEN_SLICE_MS 20
#define RECONNECT_MS 100
#define RESPONSE_SIZE_MAX (128u << 20)
/* While controllers elect, how often they are asked again. */
#define ELECTION_POLL_MS 100
/* How long a node may need to find the active controller after a change. */
#define NODE_SEARCH_MS 2000
/* How long a server at a default address, which is on this machine, may take to show its role. */
#define DEFAULT_PROBE_MS 2000

static void peer_changed(void *context, struct kafka_server *peer)
{
    struct session *session = context;

    if (session->changed != NULL) {
        session->changed(session->context, server_of(peer));
    }
}

static void peer_observed(void *context, const struct kafka_server *peer, const struct rpc_call *rpc, uint64_t sent_ns)
{
    (void)context;
    server_observe(server_of(kafka_server_at(peer->client, string_of(peer->host), peer->port)), rpc, sent_ns);
}

static void client_init(struct session *session)
{
    const char *client_id = property_options_get(&session->cli->given, "client.id");
    const struct kafka_client_options options = {
        .connection = {.tls = session->tls,
                       .identity = session->identity,
                       .client_id = client_id != NULL ? client_id : "millrace",
                       .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                       .throttled = true,
                       .response_size_max = RESPONSE_SIZE_MAX},
        .reconnect_ms = RECONNECT_MS,
        .changed = peer_changed,
        .observed = peer_observed,
        .context = session};

    kafka_client_init(&session->client, session->env, &options);
}

static void free_security(struct session *session)
{
    client_security_deinit(session->security);
    memory_free(session->security);
}

/* False after an error line. */
static bool read_security(struct session *session)
{
    struct client_security *security = memory_alloc(sizeof(*security));
    uint8_t secret[SASL_SECRET_SIZE];
    struct config_problem problem;

    runtime_fill_random(secret, sizeof(secret));
    session->security = security;
    if (client_security_init(security, &session->cli->given, session->env->disk, secret, &problem) == STATUS_OK) {
        session->tls = security->tls;
        session->identity = security->identity;
        return true;
    }
    cli_error("%s", problem.text);
    if (security->hint != NULL) {
        cli_hint("%s", security->hint);
    }
    free_security(session);
    return false;
}

struct session *cli_session(struct cli *cli)
{
    struct session *session = cli->session;

    if (session != NULL) {
        return session;
    }
    session = memory_alloc_zero(1, sizeof(*session));
    session->cli = cli;
    session->workers = runtime_workers_create(NULL);
    session->loop = runtime_loop_create(&(struct runtime_options){.workers = session->workers});
    if (session->loop == NULL) {
        cli_error("cannot create an event loop: too many open files");
        cli_hint("raise the limit: ulimit -n 4096");
        runtime_workers_destroy(session->workers);
        memory_free(session);
        return NULL;
    }
    session->env = runtime_loop_env(session->loop);
    if (!read_security(session)) {
        runtime_loop_destroy(session->loop);
        runtime_workers_destroy(session->workers);
        memory_free(session);
        return NULL;
    }
    client_init(session);
    cli->session = session;
    return session;
}

struct server *server_of(struct kafka_server *peer)
{
    if (peer != NULL && peer->owner == NULL) {
        struct server *server = memory_alloc(sizeof(*server));

        *server = (struct server){.peer = peer, .session = peer->client->options.context, .address.port = peer->port};
        (void)snprintf(server->address.host, sizeof(server->address.host), "%.*s", ADDRESS_HOST_MAX, peer->host);
        address_print(&server->address, server->name);
        peer->owner = server;
    }
    return peer != NULL ? peer->owner : NULL;
}

static struct server *server_find(struct session *session, const struct address *address)
{
    return server_of(kafka_server_at(&session->client, string_of(address->host), address->port));
}

struct server *server_at_host(struct session *session, struct string host, int32_t port)
{
    struct kafka_server *peer = kafka_server_at(&session->client, host, port);

    kafka_client_forget_failures(&session->client);
    (void)kafka_server_connect(peer);
    return server_of(peer);
}

struct server *server_at(struct session *session, const struct address *address)
{
    return server_at_host(session, string_of(address->host), address->port);
}

struct kafka_client *session_client(struct session *session)
{
    const struct address_list *nodes = &session->cli->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        kafka_client_bootstrap(&session->client, string_of(nodes->items[i].host), nodes->items[i].port);
    }
    /* The clock stands still while the loop does not run, as at a prompt, and a deadline must not lie in the past. */
    session_sleep(session, 0);
    return &session->client;
}

void session_flag_set(void *context)
{
    struct session_flag *flag = context;

    flag->set = true;
    env_stop(flag->env);
}

/* A callback that may end a wait stops the loop; it runs on unless that callback has set the flag. */
bool session_wait(struct session *session, const bool *flag, uint32_t timeout_ms)
{
    struct session_flag expired = {.env = session->env};
    struct env_timer timer;

    env_timer_init(&timer, session_flag_set, &expired);
    env_timer_start(session->env, &timer, (uint64_t)timeout_ms * NS_PER_MS);
    while (!*flag && !expired.set) {
        runtime_loop_run(session->loop);
    }
    env_timer_stop(session->env, &timer);
    return *flag;
}

bool session_await(struct session *session, const bool *flag)
{
    while (!*flag && !session->interrupted) {
        runtime_loop_run(session->loop);
    }
    return session_wait(session, flag, GRACE_MS);
}

void session_interrupt(struct session *session)
{
    session->interrupted = true;
    if (session->running != NULL) {
        session->running->retry = KAFKA_RETRY_NEVER;
    }
    env_stop(session->env);
}

bool session_is_past(const struct session *session, uint64_t deadline_ns)
{
    return session->interrupted || env_now_ns(session->env) > deadline_ns;
}

void session_sleep(struct session *session, uint32_t ms)
{
    const bool never = false;

    (void)session_wait(session, &never, ms);
}

bool server_wait(struct server *server, uint32_t timeout_ms)
{
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .server = server->peer},
                                    .timeout_ms = timeout_ms};
    struct reply reply;

    if (server->peer->channel.state == RPC_CHANNEL_CONNECTING) {
        (void)session_call(server->session, call, &reply);
        reply_deinit(&reply);
    }
    return server_is_open(server);
}

static void trace_call(const struct server *server, const struct rpc_call *call, uint64_t sent_ns)
{
    const struct api *api = api_find(call->key);
    struct buffer text;

    if (!server->session->cli->trace || api == NULL) {
        return;
    }
    buffer_init(&text);
    if (call->status == STATUS_OK && call->response != NULL) {
        api->response.dump(call->response, &text);
    } else {
        buffer_append_format(&text, "%s", status_text(call->status));
    }
    cli_note("trace: %s %s v%d, %.2f ms: %.*s", server->name, api->name, call->version,
             (double)(env_now_ns(server->session->env) - sent_ns) / 1e6, (int)text.size, (const char *)text.data);
    buffer_deinit(&text);
}

void server_observe(const struct server *server, const struct rpc_call *call, uint64_t sent_ns)
{
    struct session *session = server->session;
    const uint32_t throttle_ms = rpc_call_throttle_ms(call);
    const uint64_t until_ns = env_now_ns(session->env) + throttle_ms * NS_PER_MS;

    trace_call(server, call, sent_ns);
    if (throttle_ms > 0 && until_ns > session->throttled_until_ns) {
        session->throttled_until_ns = until_ns;
    }
    if (throttle_ms >= THROTTLE_TOLD_MS && !session->throttle_told) {
        session->throttle_told = true;
        cli_note("a quota slows this command down; the next request waits for %u s", throttle_ms / 1000);
    }
}

int16_t server_version(const struct server *server, int16_t key)
{
    return kafka_server_version(server->peer, key);
}

static void reply_done(struct kafka_call *call)
{
    CONTAINER_OF(call, struct reply, call)->done = true;
    env_stop(call->context);
}

/* Reports a call to the session's watch for as long as it runs. */
struct watched_call {
    struct session *session;
    struct env_timer timer;
    uint64_t began_ns;
};

static void call_is_late(void *context)
{
    struct watched_call *watched = context;

    node_watch_await(watched->session->watch, watched->began_ns);
    env_timer_start(watched->session->env, &watched->timer, NODE_WATCH_PAUSE_NS);
}

void session_start(struct session *session, struct kafka_call call, struct reply *reply)
{
    *reply = (struct reply){.call = call};
    reply->call.timeout_ms = call.timeout_ms > 0 ? call.timeout_ms : session->cli->timeout_ms;
    reply->call.done = reply_done;
    reply->call.context = session->env;
    kafka_call_start(session_client(session), &reply->call);
}

const void *reply_await(struct session *session, struct reply *reply)
{
    struct watched_call watched = {.session = session};

    reply->call.retry = session->interrupted ? KAFKA_RETRY_NEVER : reply->call.retry;
    session->running = &reply->call;
    watched.began_ns = env_now_ns(session->env);
    env_timer_init(&watched.timer, call_is_late, &watched);
    if (session->watch != NULL) {
        env_timer_start(session->env, &watched.timer, NODE_WATCH_LATE_NS);
    }
    if (!session_await(session, &reply->done)) {
        kafka_call_deinit(&reply->call);
        reply->call.status = STATUS_TIMEOUT;
        reply->call.error = ERROR_NONE;
    }
    env_timer_stop(session->env, &watched.timer);
    session->running = NULL;
    return reply_body(reply);
}

enum status session_call(struct session *session, struct kafka_call call, struct reply *reply)
{
    session_start(session, call, reply);
    (void)reply_await(session, reply);
    return reply->call.status;
}

void server_start(struct server *server, int16_t key, int16_t version_min, const void *request, struct reply *reply)
{
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .server = server->peer},
                                    .key = key,
                                    .version_min = version_min,
                                    .version_max = VERSION_ANY,
                                    .request = request};

    session_start(server->session, call, reply);
}

enum status server_call(struct server *server, int16_t key, int16_t version_max, const void *request,
                        struct reply *reply)
{
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .server = server->peer},
                                    .key = key,
                                    .version_max = version_max,
                                    .request = request};

    kafka_client_forget_failures(&server->session->client);
    return session_call(server->session, call, reply);
}

void reply_deinit(struct reply *reply)
{
    kafka_call_deinit(&reply->call);
}

const void *server_query(struct server *server, int16_t key, const void *request, struct reply *reply)
{
    return server_call(server, key, VERSION_ANY, request, reply) == STATUS_OK ? reply_body(reply) : NULL;
}

bool server_is_controller(const struct server *server)
{
    return server_version(server, API_PRODUCE) < 0 && server_version(server, API_DESCRIBE_QUORUM) >= 0;
}

void server_complain_missing(const struct server *server, const char *what, int16_t key)
{
    cli_error("cannot %s: %s supports no compatible version of %s", what, server->name, api_find(key)->name);
    cli_hint("list the APIs it supports: millrace api %s; or choose another server with --controllers or --bootstrap",
             server->name);
}

void server_complain(const struct server *server, const char *what, enum status status)
{
    cli_error("cannot %s: %s: %s", what, server->name, status_text(status));
    if (status == STATUS_CLOSED && server->session->identity == NULL) {
        /* A listener with SASL answers nothing else before somebody has signed in. */
        cli_hint("if the listener requires authentication, use -X security.protocol=sasl_ssl (or sasl_plaintext) and "
                 "-X @FILE with sasl.username and sasl.password");
    } else if (status == STATUS_TIMEOUT) {
        cli_hint("try a longer --timeout, or check the cluster: millrace status");
    } else if (status == STATUS_REFUSED || status == STATUS_UNREACHABLE) {
        cli_hint("check the address and that the server is running: millrace status");
    } else {
        cli_hint("check the connection settings, the server's log and the cluster: millrace status");
    }
}

void server_complain_call(const struct server *server, const char *what, int16_t key, const struct reply *reply)
{
    if (reply->call.status == STATUS_UNSUPPORTED) {
        server_complain_missing(server, what, key);
    } else {
        server_complain(server, what, reply->call.status);
    }
}

const void *server_call_or_complain(struct server *server, const char *what, int16_t key, const void *request,
                                    struct reply *reply)
{
    if (server_query(server, key, request, reply) == NULL) {
        server_complain_call(server, what, key, reply);
    }
    return reply_body(reply);
}

bool server_check(const struct server *server, const char *what, int16_t code, struct string message)
{
    char text[320];

    if (code != ERROR_NONE) {
        snprintf(text, sizeof(text), "cannot %s", what);
        cli_server_error(text, server->name, code, message);
    }
    return code == ERROR_NONE;
}

struct server *session_first_open(struct session *session, const struct address_list *list)
{
    const uint64_t deadline = env_now_ns(session->env) + session->cli->timeout_ms * NS_PER_MS;
    bool connecting = true;

    for (size_t i = 0; i < list->count; i++) {
        (void)server_at(session, &list->items[i]);
    }
    /* After an interrupt, one round finds a server that is open. */
    for (bool first = true; connecting && (first || !session_is_past(session, deadline)); first = false) {
        connecting = false;
        for (size_t i = 0; i < list->count; i++) {
            struct server *server = server_find(session, &list->items[i]);

            if (server_wait(server, OPEN_SLICE_MS)) {
                return server;
            }
            connecting = connecting || server->peer->channel.state == RPC_CHANNEL_CONNECTING;
        }
    }
    return NULL;
}

void session_tell_why(struct session *session, const struct address_list *list, struct buffer *out)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct server *server = server_find(session, &list->items[i]);
        const enum status why = server_why(server);

        buffer_append_format(out, "%s%s %s", i > 0 ? ", " : "", server->name,
                             why != STATUS_CLOSED && why != STATUS_END ? status_text(why)
                             : session->tls != NULL ? "closed the connection (see its log)"
                                                    : "closed the connection (it may require TLS: "
                                                      "-X security.protocol=ssl; see its log)");
    }
}

static void complain_unreachable(struct session *session, const char *kind, const struct address_list *list)
{
    struct buffer text;

    buffer_init(&text);
    session_tell_why(session, list, &text);
    cli_error("cannot reach a %s: %.*s (addresses from %s)", kind, (int)text.size, (const char *)text.data,
              session->cli->servers_from);
    buffer_deinit(&text);
    for (size_t i = 0; i < list->count; i++) {
        const enum status why = server_why(server_find(session, &list->items[i]));

        if (why == STATUS_LOGIN_REFUSED || why == STATUS_LOGIN_UNKNOWN) {
            cli_hint(session->identity != NULL && session->identity->mechanism == SASL_OAUTHBEARER
                         ? "check the bearer token and sasl.mechanism; the server logs why it refuses a token"
                         : "check sasl.username, sasl.password and sasl.mechanism");
            return;
        }
    }
    cli_hint("check that the cluster is running%s; or specify another: %s HOST:PORT",
             strcmp(session->cli->servers_from, CLI_LOCAL_PROFILE) == 0 ? ": millrace dev status" : "",
             list == &session->cli->controllers ? "--controllers" : "--bootstrap");
}

/* The active controller as `any` knows it, or `any` itself where that question is not understood. */
static struct server *active_controller(struct session *session, struct server *any, bool *elected)
{
    struct server *active = any;
    struct reply reply = {.done = false};
    const struct describe_cluster_response *body =
        server_version(any, API_DESCRIBE_CLUSTER) >= 1 ? cluster_describe(any, CLUSTER_CONTROLLERS, &reply) : NULL;

    *elected = true;
    if (body != NULL) {
        *elected = body->error_code != ERROR_NONE || body->controller_id >= 0;
        session->controllers_deny = body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED;
        for (int32_t i = 0; body->error_code == ERROR_NONE && i < body->brokers_count; i++) {
            if (body->brokers[i].broker_id == body->controller_id) {
                active = server_at_host(session, body->brokers[i].host, body->brokers[i].port);
            }
        }
    }
    reply_deinit(&reply);
    return active;
}

/* Empty if the node cannot describe the quorum. */
static void controllers_of_node(struct server *node, struct address_list *found)
{
    struct reply reply = {.done = false};
    const struct describe_quorum_response *body =
        server_query(node, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);

    found->count = 0;
    for (int32_t i = 0; body != NULL && i < body->nodes_count && found->count < ADDRESSES_MAX; i++) {
        if (body->nodes[i].listeners_count > 0) {
            struct address *address = &found->items[found->count++];

            snprintf(address->host, sizeof(address->host), "%.*s", STRING_ARGS(body->nodes[i].listeners[0].host));
            address->port = body->nodes[i].listeners[0].port;
        }
    }
    reply_deinit(&reply);
}

/* Makes `found` the known controllers if one of them responds, which is returned. */
static struct server *adopt_controllers(struct session *session, const struct address_list *found)
{
    struct server *controller = session_first_open(session, found);

    if (controller == NULL || !server_is_controller(controller)) {
        return NULL;
    }
    session->cli->controllers = *found;
    return controller;
}

void session_check_default_controller(struct session *session)
{
    struct cli *cli = session->cli;
    struct address_list found;

    if (session->defaults_checked || cli->controllers.count == 0 ||
        strcmp(cli->servers_from, CLI_DEFAULT_SERVERS) != 0) {
        return;
    }
    session->defaults_checked = true;
    struct server *guess = server_at(session, &cli->controllers.items[0]);
    const bool is_node = server_wait(guess, DEFAULT_PROBE_MS) && !server_is_controller(guess);
    struct server *node = is_node || guess->peer->channel.client == NULL ? session_first_open(session, &cli->nodes)
                                                                        : NULL;

    if (node == NULL && is_node) {
        node = guess;
    }
    if (node == NULL) {
        return;
    }
    controllers_of_node(node, &found);
    /* If the port is closed and the node knows no quorum either, the controller is probably down: errors name it. */
    if (adopt_controllers(session, &found) == NULL && (is_node || found.count > 0)) {
        cli->controllers.count = 0;
    }
}

struct server *session_ask_for_controllers(struct session *session)
{
    const uint64_t half_ms = session->cli->timeout_ms / 2;
    const uint64_t deadline =
        env_now_ns(session->env) + (half_ms < NODE_SEARCH_MS ? half_ms : NODE_SEARCH_MS) * NS_PER_MS;

    for (;;) {
        struct server *node = session_first_open(session, &session->cli->nodes);
        struct address_list found;

        if (node == NULL) {
            return NULL;
        }
        controllers_of_node(node, &found);
        struct server *controller = adopt_controllers(session, &found);

        if (controller != NULL || session_is_past(session, deadline)) {
            return controller;
        }
        session_sleep(session, ELECTION_POLL_MS);
    }
}

struct server *session_find_controller(struct session *session)
{
    const struct cli *cli = session->cli;
    const uint64_t deadline = env_now_ns(session->env) + cli->timeout_ms * NS_PER_MS;

    session_check_default_controller(session);
    for (;;) {
        bool elected;
        struct server *any = session_first_open(session, &cli->controllers);

        any = any != NULL || cli->controllers.count == 0 ? any : session_ask_for_controllers(session);
        if (any == NULL) {
            return NULL;
        }
        struct server *active = active_controller(session, any, &elected);

        if (elected && server_wait(active, cli->timeout_ms)) {
            return active;
        }
        if (session_is_past(session, deadline)) {
            if (!server_is_open(any)) {
                return NULL;
            }
            cli_note("warning: no active controller responds, so %s is asked, whose data may be outdated", any->name);
            return any;
        }
        session_sleep(session, ELECTION_POLL_MS);
    }
}

/* Whether `server` belongs to the cluster that the profile was written for: ports of one that was stopped may be
 * another one's now. False after an error line. */
static bool right_cluster(struct session *session, struct server *server)
{
    const struct cli *cli = session->cli;
    struct reply reply;
    bool right = true;

    if (session->checked || cli->cluster_id[0] == '\0' || server_version(server, API_DESCRIBE_CLUSTER) < 0) {
        return true;
    }
    const struct describe_cluster_response *body =
        cluster_describe(server, server_version(server, API_PRODUCE) < 0 ? CLUSTER_CONTROLLERS : CLUSTER_NODES, &reply);

    if (body != NULL) {
        right = body->error_code != ERROR_NONE || string_is(body->cluster_id, cli->cluster_id);
        if (!right) {
            cli_error("%s now belongs to cluster %.*s, not to cluster %s named in %s", server->name,
                      STRING_ARGS(body->cluster_id), cli->cluster_id,
                      cli->has_profile ? "the profile" : cli->servers_from);
            cli_hint("%s; or select the other one: --bootstrap HOST:PORT",
                     cli->has_profile ? "after a restore, change cluster.id in ~/.config/millrace/profiles/NAME"
                                      : "restart your cluster: millrace dev up");
        }
    }
    reply_deinit(&reply);
    session->checked = right;
    return right;
}

struct server *session_admin(struct session *session)
{
    session_check_default_controller(session);
    if (session->cli->controllers.count == 0) {
        return session_node(session);
    }
    struct server *server = session_find_controller(session);

    if (server == NULL) {
        complain_unreachable(session, "controller", &session->cli->controllers);
    } else if (session->controllers_deny) {
        return session_node(session); /* nodes may admit clients without a certificate, and forward for them */
    }
    return server != NULL && right_cluster(session, server) ? server : NULL;
}

/* Asks a controller for the nodes' addresses. */
static void learn_nodes(struct session *session, struct address_list *nodes)
{
    struct server *controller = session_find_controller(session);
    struct describe_cluster_request request;
    struct reply reply;

    if (controller == NULL) {
        return;
    }
    describe_cluster_request_init(&request);
    const struct describe_cluster_response *body = server_query(controller, API_DESCRIBE_CLUSTER, &request, &reply);

    for (int32_t i = 0; body != NULL && i < body->brokers_count && nodes->count < ADDRESSES_MAX; i++) {
        struct address *address = &nodes->items[nodes->count++];

        snprintf(address->host, sizeof(address->host), "%.*s", STRING_ARGS(body->brokers[i].host));
        address->port = (uint16_t)body->brokers[i].port;
    }
    reply_deinit(&reply);
}

/* Whether the session has learned of nodes, and has no connection to a bootstrap address any more. */
static bool has_lost_bootstrap(const struct session *session)
{
    bool learned = false;

    LIST_EACH(link, &session->client.servers)
    {
        const struct kafka_server *peer = LIST_ENTRY(link, struct kafka_server, link);

        if (peer->bootstrap && rpc_channel_is_open(&peer->channel)) {
            return false;
        }
        learned = learned || (!peer->controller && peer->id >= 0);
    }
    return learned;
}

static struct server *any_known_node(struct session *session)
{
    struct reply reply;

    kafka_client_forget_failures(&session->client);
    const enum status status = session_call(session, (struct kafka_call){.route.kind = KAFKA_TO_ANY_NODE}, &reply);
    struct server *server = status == STATUS_OK ? server_of(reply.call.server) : NULL;

    reply_deinit(&reply);
    return server;
}

struct server *session_find_node(struct session *session)
{
    struct address_list *nodes = &session->cli->nodes;

    if (nodes->count > 0 && has_lost_bootstrap(session)) {
        return any_known_node(session);
    }
    if (nodes->count == 0) {
        learn_nodes(session, nodes);
    }
    return session_first_open(session, nodes);
}

struct server *session_node(struct session *session)
{
    const struct cli *cli = session->cli;
    struct server *server = session_find_node(session);

    if (server == NULL && cli->nodes.count == 0 && session->controllers_deny) {
        cli_error("the controllers require a client certificate or an administrator's rights (addresses from %s)",
                  cli->servers_from);
        cli_hint("connect to a node: --bootstrap HOST:PORT; or present a certificate: -X ssl.keystore.location=FILE");
    } else if (server == NULL && cli->nodes.count == 0) {
        complain_unreachable(session, "controller that knows a node", &cli->controllers);
    } else if (server == NULL) {
        complain_unreachable(session, "storage node", &cli->nodes);
    } else if (server_is_controller(server)) {
        cli_error("%s is a controller, not a storage node (addresses from %s)", server->name, cli->servers_from);
        cli_hint("specify storage nodes with --bootstrap and controllers with --controllers");
        return NULL;
    }
    return server != NULL && right_cluster(session, server) ? server : NULL;
}

struct server *cli_admin(struct cli *cli)
{
    return cli_session(cli) != NULL ? session_admin(cli->session) : NULL;
}

struct server *cli_node(struct cli *cli)
{
    return cli_session(cli) != NULL ? session_node(cli->session) : NULL;
}

struct server *session_metadata(struct session *session)
{
    struct server *server = session->cli->nodes.count == 0 ? session_admin(session) : NULL;

    return server != NULL && server_version(server, API_METADATA) >= 0 ? server : session_node(session);
}

void session_destroy(struct session *session)
{
    node_watch_stop(session->watch);
    kafka_client_stop(&session->client);
    runtime_loop_drain(session->loop);
    node_watch_destroy(session->watch);
    LIST_EACH(link, &session->client.servers)
    {
        memory_free(LIST_ENTRY(link, struct kafka_server, link)->owner);
    }
    kafka_client_deinit(&session->client);
    runtime_loop_destroy(session->loop);
    runtime_workers_destroy(session->workers);
    free_security(session);
    session->cli->session = NULL;
    memory_free(session);
}
