/* A controller put together, and its stopping:
 *
 *     RUNNING --controller_stop--> HANDING_OVER --another one leads, or time is up--> CLOSING --all gone--> done
 *
 * CLOSING ends when the server with its connections and the machine with its way to the active controller are
 * closed. */
#include "controller/controller.h"

#include "common/audit/audit_log.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/config/controller_config.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/token_keys.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/auth/login_session.h"
#include "common/rpc/server/quota/quota_ledger.h"
#include "common/rpc/server/server.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"
#include "common/trace/trace.h"
#include "controller/api/api.h"
#include "controller/balancer/balancer.h"
#include "controller/identity.h"
#include "controller/machine/machine.h"
#include "controller/machine/peer_login.h"
#include "controller/quorum/disk_reserve.h"
#include "controller/store/keeper.h"

#include <stdio.h>

#define REQUESTS_IN_FLIGHT_MAX THRESHOLD("controller.requests_in_flight", 64, 2, 4)
#define FORWARDED_MAX 4096

struct door {
    struct controller *controller;
    uint32_t index;
    struct listener *listener; /* NULL: closed */
};

#define HAND_OVER_POLL_NS (20 * NS_PER_MS)

struct controller {
    struct env *env;
    struct controller_options options;
    struct file *lock;
    struct keystore *security;
    struct credentials *logins;
    struct audit_log *audit; /* NULL: none */
    struct machine *machine;
    struct rpc_server *server;
    struct machine_watch login_watch;
    struct rpc_gate gate;
    struct quota_ledger *quotas;
    struct rpc_upgrade upgrade;
    struct door doors[CONTROLLER_LISTENERS_MAX];
    char quorum_directory[DISK_PATH_MAX];
    struct config_problem *creating; /* while controller_create runs */
    bool stopping;
    bool closing;
    int closing_left;
    struct env_timer hand_over_timer;
    uint64_t hand_over_until_ns;
    struct env_hook close_hook;
    struct env_hook closed_hook;
    void (*stopped)(void *context);
    void *stopped_context;
};

/* The port is shared with the other controllers' quorum traffic. */

static void *raft_open(void *service, struct string principal, void (*close)(void *connection), void *connection)
{
    struct machine *machine = service;
    const struct quorum_voter *voter = &machine->options.quorum.self;

    /* Controllers that speak TLS among themselves know each other by their certificates, or they have signed in. */
    if ((voter->tls != NULL || voter->identity != NULL) && principal.data == NULL) {
        trace_warn("peer_refused", T_TEXT("why", "the peer claims to be a controller but has not authenticated"));
        return NULL;
    }
    if (machine->quorum == NULL) {
        return NULL;
    }
    const bool stored = principal.data != NULL && rpc_login_is_by_credential(connection);
    const char *why = stored ? peer_login_refusal(machine, principal) : NULL;

    if (why != NULL) {
        trace_warn("peer_refused", T_STRING("principal", principal), T_TEXT("why", why));
        return NULL;
    }
    return quorum_inbound_open(machine->quorum, close, connection);
}

static bool raft_bytes(void *upgraded, struct bytes data)
{
    return quorum_inbound_bytes(upgraded, data);
}

static void raft_closed(void *upgraded)
{
    quorum_inbound_closed(upgraded);
}

static void on_fatal(void *context, const char *what, enum status why)
{
    struct controller *controller = context;

    if (controller->creating == NULL) {
        controller->options.fatal(controller->options.context, what, why);
    } else if (strstr(what, controller->quorum_directory) != NULL) {
        config_problem_set(controller->creating, "%s", what);
    } else {
        config_problem_set(controller->creating, "%s: %s", controller->quorum_directory, what);
    }
}

static void on_role(void *context)
{
    struct controller *controller = context;

    if (controller->machine != NULL) {
        store_keeper_activate(controller->machine->keeper);
    }
    /* Not as soon as it steps down: its vote has yet to leave, and the successor needs it while another voter is fresh
     * or down. */
    if (controller->stopping && !controller->closing && !controller->machine->active &&
        controller->machine->leader_id != QUORUM_ID_UNKNOWN) {
        env_at_turn_end(controller->env, &controller->close_hook);
    }
}

static const struct machine_handler MACHINE_HANDLER = {.fatal = on_fatal, .role = on_role};

/* Creating. */

/* A controller continues its log without new space. Only the first start needs some. */
static enum status check_space(const struct controller *controller, struct disk *disk, struct config_problem *problem)
{
    const char *directory = controller->options.directory;
    char log_directory[DISK_PATH_MAX];
    struct disk_space space;

    snprintf(log_directory, sizeof(log_directory), "%.4000s/quorum", directory);
    if (disk_space(disk, directory, &space) != STATUS_OK || space.usable >= DISK_RESERVE_SPACE_MIN ||
        disk_sync_directory(disk, log_directory) != STATUS_NOT_FOUND) {
        disk_reserve_fill(disk, directory);
        return STATUS_OK;
    }
    config_problem_set(problem,
                       "%s has %llu MiB of free disk space, but %llu MiB are required: free some space, or set "
                       "metadata.log.dir to another disk",
                       directory, (unsigned long long)(space.usable >> 20),
                       (unsigned long long)(DISK_RESERVE_SPACE_MIN >> 20));
    return STATUS_NO_SPACE;
}

static enum status open_directory(struct controller *controller, struct config_problem *problem)
{
    const char *directory = controller->options.directory;
    struct disk *disk = controller->env->disk;
    char path[DISK_PATH_MAX];
    enum status status = disk_take_directory(disk, directory);

    if (status != STATUS_OK) {
        config_problem_set(problem,
                           "cannot use the directory %s: %s; set metadata.log.dir to a directory that this user can "
                           "write to",
                           directory, status_text(status));
        return status;
    }
    snprintf(path, sizeof(path), "%s/.lock", directory);
    status = disk_lock(disk, path, &controller->lock);
    if (status == STATUS_LOCKED) {
        config_problem_set(problem, "%s is locked by another process: is this controller already running?", directory);
        return status;
    }
    if (status != STATUS_OK) {
        config_problem_set(problem, "cannot lock %s: %s", path, status_text(status));
        return status;
    }
    return check_space(controller, disk, problem);
}

static void give_credentials(const struct controller *controller, struct quorum_voter *voters, int count)
{
    for (int i = 0; i < count; i++) {
        voters[i].tls = keystore_of_controllers(controller->security);
        voters[i].identity = credentials_to_controllers(controller->logins);
    }
}

static void fill_machine_options(struct controller *controller, struct identity *identity,
                                 struct machine_options *machine)
{
    const struct controller_options *options = &controller->options;
    struct quorum_options *quorum = &machine->quorum;

    *machine = (struct machine_options){
        .config = options->config,
        .keystore = controller->security,
        .credentials = controller->logins,
        .gate = &controller->gate,
        .session_timeout_ns = options->broker_session_timeout_ms * NS_PER_MS,
        .log_bytes_max = options->log_bytes_max,
        .forward_timeout_ms = options->request_timeout_ms,
        .forwarded_max = FORWARDED_MAX,
    };
    uuid_format(options->cluster_id, machine->cluster_id);
    memcpy(machine->listener_name, options->listener_name, sizeof(machine->listener_name));
    memcpy(machine->secret, options->secret, sizeof(machine->secret));
    controller_quorum_options(options, identity, controller->quorum_directory, quorum);
    give_credentials(controller, quorum->voters, quorum->voter_count);
    give_credentials(controller, quorum->bootstrap, quorum->bootstrap_count);
    give_credentials(controller, &quorum->self, 1);
}

static const struct image *machine_image(void *service)
{
    const struct machine *machine = service;

    return machine->image;
}

static bool machine_has_caught_up(void *service)
{
    struct quorum_status status;

    machine_quorum_status(service, &status);
    return status.has_caught_up;
}

static void review_logins(struct machine_watch *watch)
{
    struct controller *controller = CONTAINER_OF(watch, struct controller, login_watch);

    rpc_login_sessions_review(controller->server);
    machine_watch(controller->machine, watch);
}

static void make_server(struct controller *controller)
{
    static const char *const unthrottled[] = {RPC_FORWARD_NODE_CLIENT_ID, NULL};
    const struct controller_options *options = &controller->options;
    struct rpc_server_options server = {
        .unthrottled_client_ids = unthrottled,
        .side_by_side = true, /* nodes' heartbeats share a connection with their clients' administration */
        .is_shared = api_is_shared,
        .service = controller->machine,
        .protocols = options->protocols,
        .members = credentials_members(controller->logins),
        .is_server_certificate = api_is_server_certificate,
        .logins = credentials_rules(controller->logins),
        .image = machine_image,
        .acls = members_acl_settings(options->config),
        .has_caught_up = machine_has_caught_up,
        .audit = controller->audit,
        .token_key = config_token_key(options->config),
        .member_client_ids = {RPC_FORWARD_NODE_CLIENT_ID},
        .protocol_count = options->listener_count,
        .frame_size_max = options->frame_size_max,
        .requests_in_flight_max = REQUESTS_IN_FLIGHT_MAX,
        .receive_bytes_max = options->receive_bytes_max,
        .idle_ns_max = options->idle_ms_max * NS_PER_MS,
        .upgrade = &controller->upgrade,
    };

    controller->upgrade = (struct rpc_upgrade){
        .preface = bytes_of(quorum_preamble, QUORUM_PREAMBLE_SIZE),
        .open = raft_open,
        .bytes = raft_bytes,
        .closed = raft_closed,
    };
    server.quotas = controller->quotas = quota_ledger_create();
    server.routes = api_routes(&server.route_count);
    controller->server = rpc_server_create(controller->env, &server);
    controller->login_watch.wake = review_logins;
    list_init(&controller->login_watch.link);
    machine_watch(controller->machine, &controller->login_watch);
    rpc_gate_init(&controller->gate, controller->env, options->connections_max, options->connections_per_address_max);
    if (options->connections_limit != NULL) {
        controller->gate.places_limit = options->connections_limit;
    }
}

static void close_now(void *context);
static void await_successor(void *context);
static void all_closed(void *context);

enum status controller_create(struct env *env, const struct controller_options *options, struct controller **out,
                              struct config_problem *problem)
{
    struct controller *controller = memory_alloc_zero(1, sizeof(*controller));
    struct machine_options machine;
    struct identity identity = {.node_id = options->id, .cluster_id = options->cluster_id};
    enum status status;

    *out = NULL;
    controller->env = env;
    controller->options = *options;
    controller->creating = problem;
    env_timer_init(&controller->hand_over_timer, await_successor, controller);
    env_hook_init(&controller->close_hook, close_now, controller);
    env_hook_init(&controller->closed_hook, all_closed, controller);
    status = open_directory(controller, problem);
    if (status == STATUS_OK) {
        status = keystore_create(env, options->config, &controller->security, problem);
    }
    if (status == STATUS_OK) {
        status = monitoring_config_open_audit(options->config, "controller", env, &controller->audit, problem);
    }
    controller->logins = credentials_create(options->config, options->secret);
    if (status == STATUS_OK) {
        status = credentials_start(controller->logins, env, options->download, problem);
    }
    if (status == STATUS_OK) {
        status = identity_settle(env, options->directory, options->voter_count == 1, &identity, problem);
    }
    if (status == STATUS_OK) {
        controller->options.cluster_id = identity.cluster_id;
        fill_machine_options(controller, &identity, &machine);
        status = machine_create(env, &machine, &MACHINE_HANDLER, controller, &controller->machine);
    }
    if (status != STATUS_OK) {
        audit_log_destroy(controller->audit);
        credentials_destroy(controller->logins);
        keystore_destroy(controller->security);
        file_unref(controller->lock);
        memory_free(controller);
        return status;
    }
    machine_recover_removals(controller->machine);
    controller->machine->balancer = balancer_create(controller->machine);
    controller->machine->space = balancer_space(controller->machine->balancer);
    controller->machine->keeper = store_keeper_create(controller->machine, options->store, identity.cluster_id);
    make_server(controller);
    controller->creating = NULL;
    *out = controller;
    return STATUS_OK;
}

/* Listening. */

static void on_accepted(void *context, struct net_accepted *accepted)
{
    const struct door *door = context;
    struct controller *controller = door->controller;

    struct rpc_place *place = rpc_gate_enter(&controller->gate, accepted, false);

    if ((place == NULL || rpc_place_is_on_trial(place)) && rpc_gate_wants_room(&controller->gate)) {
        rpc_server_make_room(controller->server);
    }
    if (place == NULL) {
        net_refuse(controller->env->net, accepted);
        return;
    }
    rpc_server_adopt(controller->server, accepted, door->index, place);
}

static void close_listeners(struct controller *controller)
{
    for (size_t i = 0; i < controller->options.listener_count; i++) {
        if (controller->doors[i].listener != NULL) {
            listener_close(controller->doors[i].listener);
            controller->doors[i].listener = NULL;
        }
    }
}

enum status controller_start(struct controller *controller, struct config_problem *problem)
{
    const struct controller_options *options = &controller->options;
    struct listener_options sockets = options->sockets;

    for (size_t i = 0; i < options->listener_count; i++) {
        const struct controller_listener *wanted = &options->listeners[i];
        struct door *door = &controller->doors[i];
        enum status status;

        *door = (struct door){.controller = controller, .index = (uint32_t)i};
        status = net_listen(controller->env->net, wanted->host, wanted->port, on_accepted, door, &door->listener);
        if (status != STATUS_OK) {
            config_problem_set(problem, "cannot listen on %s:%u: %s; %s", wanted->host, (unsigned)wanted->port,
                               status_text(status),
                               status == STATUS_ADDRESS_IN_USE ? "stop that process, or change the port in listeners"
                                                               : "check the host in listeners");
            door->listener = NULL;
            close_listeners(controller);
            return status;
        }
        sockets.tls = keystore_of_listener(controller->security, wanted->name);
        listener_tune(door->listener, &sockets);
    }
    trace_info("controller_started", T_INT("node", options->id), T_UUID("cluster", options->cluster_id),
               T_INT("voters", members_voter_count(machine_members(controller->machine))),
               T_UINT("port", controller_port(controller, 0)),
               T_INT("offset", image_offset(controller->machine->image)));
    return STATUS_OK;
}

/* Stopping. */

static void all_closed(void *context)
{
    struct controller *controller = context;

    trace_info("controller_stopped", T_INT("node", controller->options.id));
    controller->stopped(controller->stopped_context);
}

/* May come from inside of what was closed, so the owner hears of it at the end of the turn. */
static void part_closed(void *context)
{
    struct controller *controller = context;

    ASSERT(controller->closing_left > 0);
    if (--controller->closing_left == 0) {
        env_at_turn_end(controller->env, &controller->closed_hook);
    }
}

static void close_now(void *context)
{
    struct controller *controller = context;

    if (controller->closing) {
        return;
    }
    controller->closing = true;
    controller->closing_left = 3 + (controller->machine->keeper != NULL ? 1 : 0);
    env_timer_stop(controller->env, &controller->hand_over_timer);
    close_listeners(controller);
    machine_close(controller->machine, part_closed, controller);
    balancer_stop(controller->machine->balancer, part_closed, controller);
    store_keeper_stop(controller->machine->keeper, part_closed, controller);
    rpc_server_stop(controller->server, part_closed, controller);
}

/* When a whole cluster stops, the other voters leave too, and none can succeed this one. */
static void await_successor(void *context)
{
    struct controller *controller = context;

    if (env_now_ns(controller->env) >= controller->hand_over_until_ns ||
        !quorum_has_connected_voter(controller->machine->quorum)) {
        close_now(controller);
    } else {
        env_timer_start(controller->env, &controller->hand_over_timer, HAND_OVER_POLL_NS);
    }
}

void controller_stop(struct controller *controller, void (*done)(void *context), void *context)
{
    ASSERT(!controller->stopping);
    controller->stopping = true;
    keystore_stop(controller->security);
    credentials_stop(controller->logins);
    controller->stopped = done;
    controller->stopped_context = context;
    if (controller->machine->active && members_voter_count(machine_members(controller->machine)) > 1) {
        /* The successor needs a few round trips, as in any election. If it is slower, an ordinary one follows. */
        controller->hand_over_until_ns =
            env_now_ns(controller->env) + (controller->machine->options.quorum.election_timeout_ms * NS_PER_MS);
        env_timer_start(controller->env, &controller->hand_over_timer, HAND_OVER_POLL_NS);
        quorum_resign(controller->machine->quorum);
    } else {
        env_at_turn_end(controller->env, &controller->close_hook);
    }
}

void controller_destroy(struct controller *controller)
{
    ASSERT(controller->closing_left == 0);
    env_hook_cancel(&controller->close_hook);
    env_hook_cancel(&controller->closed_hook);
    env_timer_stop(controller->env, &controller->hand_over_timer);
    rpc_server_destroy(controller->server);
    rpc_gate_deinit(&controller->gate);
    quota_ledger_destroy(controller->quotas);
    balancer_destroy(controller->machine->balancer);
    store_keeper_destroy(controller->machine->keeper);
    machine_destroy(controller->machine);
    audit_log_destroy(controller->audit);
    credentials_destroy(controller->logins);
    keystore_destroy(controller->security);
    file_unref(controller->lock);
    memory_free(controller);
}

void controller_reload(struct controller *controller)
{
    keystore_reload(controller->security);
    credentials_reload(controller->logins);
}

/* Queries. */

uint16_t controller_port(const struct controller *controller, size_t index)
{
    ASSERT(index < controller->options.listener_count);
    return listener_port(controller->doors[index].listener);
}

bool controller_is_active(const struct controller *controller)
{
    return machine_is_active(controller->machine);
}

const struct image *controller_image(const struct controller *controller)
{
    return controller->machine->image;
}

void controller_quorum_status(const struct controller *controller, struct quorum_status *status)
{
    machine_quorum_status(controller->machine, status);
}

struct machine *controller_machine(struct controller *controller)
{
    return controller->machine;
}

const struct quorum *controller_quorum(const struct controller *controller)
{
    return controller->machine->quorum;
}

struct quota_ledger *controller_quotas(const struct controller *controller)
{
    return controller->quotas;
}

const struct rpc_server *controller_server(const struct controller *controller)
{
    return controller->server;
}

const struct keystore *controller_security(const struct controller *controller)
{
    return controller->security;
}

const struct credentials *controller_credentials(const struct controller *controller)
{
    return controller->logins;
}

struct audit_log *controller_audit(const struct controller *controller)
{
    return controller->audit;
}
