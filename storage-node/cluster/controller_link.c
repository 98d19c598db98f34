/* A storage node's tie to the controllers: connections, registration, heartbeats. The metadata log is
 * metadata_fetcher.c's. */
#include "storage-node/cluster/controller_link.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/sasl_config.h"
#include "common/env/agreed_time.h"
#include "common/metadata/restore.h"
#include "common/rpc/client/channel.h"
#include "common/rpc/release_floor.h"
#include "common/rpc/server/apis/api_versions.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_list.h"
#include "storage-node/cluster/known_history.h"
#include "storage-node/cluster/metadata_fetcher.h"
#include "wire/broker_heartbeat.h"
#include "wire/broker_registration.h"
#include "wire/describe_cluster.h"

#include <stdio.h>

#define LINK_CONNECT_TIMEOUT_MS 3000
/* For a controller that was there a moment ago, in addition to the measured time of a reconnection. */
#define LINK_AGAIN_TIMEOUT_MS 500
#define LINK_PATIENCE_MIN_MS 1000
/* A timeout that is noticed this much too late may be due to a stall of the node itself. */
#define LINK_LATE_NS (100 * NS_PER_MS)
#define LINK_RETRY_GROWTH 10
#define LINK_RESPONSE_MAX (64 * 1024 * 1024)
/* Without a controller: when the log says so first, and how often then. */
#define LINK_COMPLAIN_FIRST_NS (3 * NS_PER_SECOND)
#define LINK_COMPLAIN_AGAIN_NS (30 * NS_PER_SECOND)
/* While fenced, heartbeats follow each other this fast: becoming available should not wait for the ordinary beat. */
#define LINK_EAGER_HEARTBEAT_NS (50 * NS_PER_MS)
#define LINK_ENDPOINT_CONTROLLERS 2
#define LINK_GATHER_NS (2 * NS_PER_MS)
/* A keep-alive may have to wait for forwarded requests that take long. */
#define LINK_KEEPALIVE_TIMEOUT_MS 60000
/* The limit of the heartbeat's lists of suspected, silent and stalled nodes. */
#define LINK_SUSPECTS_MAX 128

struct controller_link {
    struct controller_link_options options;
    const struct controller_link_handler *handler;
    void *context;
    struct env *env;
    struct rpc_channel control;
    uint64_t opened_ns;   /* when `control` last opened */
    int32_t reconnect_ms; /* as in the last heartbeat */
    bool control_open; /* stays set while the connection is closing, except for controller_link_stop */
    bool heard; /* the controller took the last heartbeat: if the connection breaks it most probably is still there */
    bool again; /* so it is tried once more before the next one */
    struct rpc_channel forwarding; /* connected only while `control` is open, so both go to the same controller */
    struct rpc_call keepalive;     /* servers close idle connections, and forwarded requests may be rare */
    struct env_timer keepalive_timer;
    struct controller_list controllers;
    struct controller_link_listener current; /* controllers.current, with the credentials for it */
    bool described;  /* the controller of `control` has told its release, and the cluster's id is known */
    bool registered; /* false from the start of each registration until it succeeds */
    bool calling;
    struct rpc_call call; /* registration or heartbeat, one at a time */
    struct env_timer timer; /* next heartbeat or registration */
    size_t tried; /* controllers in this round, since the last pause */
    uint64_t alone_ns;    /* since when no controller takes us; 0: one does */
    uint64_t complain_ns; /* when the log says so next */
    size_t complaints;    /* made so far in this round: one for each controller, as their causes may differ */
    enum status left;     /* why we close the control connection; STATUS_OK: we do not */
    uint64_t called_ns;   /* the start of the last call on `control` */
    uint64_t deadline_ns; /* of that call */
    uint64_t heard_ns;    /* when a heartbeat was last accepted */
    uint64_t report_ns;   /* when the next heartbeat with a load report is due */
    int32_t suspects[LINK_SUSPECTS_MAX]; /* of the last heartbeat response; `suspect_count` of them */
    char *cluster_id;
    int64_t broker_epoch;
    int64_t told_offset; /* of the metadata, in the last heartbeat */
    int64_t synced_mark; /* the last unsynced mark that the node has dealt with; -1: none */
    struct metadata_fetcher *feed;
    struct uuid *offline_dirs;
    size_t offline_dir_count;
    bool offline_news; /* the controllers have not been told of the last one */
    struct log_end_reports ends;
    struct broker_heartbeat_request_strays *strays; /* NULL: not known yet */
    int32_t stray_count;
    int32_t suspect_count;
    struct known_history history;
    bool history_differs; /* the last active controller lacked metadata that we have */
    bool history_matches; /* the controller of the open control connection is active, and has our metadata */
    bool brief;           /* the heartbeat that is in flight, or next, has no load report */
    bool fenced;
    bool want_stop;
    bool may_stop;
    void (*stopped)(void *context);
    void *stopped_context;
};

/* Copies the field `controllers` of a response. */
#define READ_CONTROLLERS(response, places)                                                                             \
    for (int32_t i_ = 0; i_ < (response)->controllers_count; i_++) {                                                   \
        controller_places_add(places, (response)->controllers[i_].host, (response)->controllers[i_].port);             \
    }

static void link_register(struct controller_link *link);
static void link_heartbeat(struct controller_link *link);

static void link_check_stopped(void *context)
{
    struct controller_link *link = context;

    if (link->stopped != NULL && link->control.client == NULL && link->forwarding.client == NULL &&
        metadata_fetcher_idle(link->feed)) {
        void (*stopped)(void *context) = link->stopped;

        link->stopped = NULL;
        stopped(link->stopped_context);
    }
}

static void link_advance(struct controller_link *link, size_t steps)
{
    controller_list_advance(&link->controllers, steps);
    link->current.host = string_of(link->controllers.current.host);
    link->current.port = link->controllers.current.port;
}

static void link_later(struct controller_link *link, uint64_t delay_ns)
{
    link->brief = false;
    env_timer_start(link->env, &link->timer, delay_ns);
}

/* Soon at first, less often while it keeps failing. */
static uint64_t link_retry_min_ns(const struct controller_link *link)
{
    return link->options.retry_backoff_ms * NS_PER_MS;
}

static uint64_t link_retry_max_ns(const struct controller_link *link)
{
    return link_retry_min_ns(link) * LINK_RETRY_GROWTH;
}

static void link_begin_alone(struct controller_link *link)
{
    link->alone_ns = env_now_ns(link->env);
    link->complain_ns = link->alone_ns + LINK_COMPLAIN_FIRST_NS;
}

/* An operator who sees a node that does nothing looks into its log: there is the cause, within seconds. */
static void link_complain(struct controller_link *link, enum status why)
{
    const struct controller_link_listener *last = &link->current;
    const size_t count = controller_list_count(&link->controllers);
    const uint64_t now_ns = env_now_ns(link->env);
    const char *check = "check that the controllers are running, and check controller.quorum.voters";

    if (link->alone_ns == 0) {
        link_begin_alone(link);
    }
    if (now_ns >= link->complain_ns) {
        trace_warn("no_controller", T_UINT("seconds", (now_ns - link->alone_ns) / NS_PER_SECOND),
                   T_UINT("controllers", count), T_STRING("last", last->host),
                   T_INT("port", last->port),
                   T_TEXT("why", link->history_differs ? "another history of the metadata" : status_text(why)),
                   T_TEXT("to_do", link->history_differs ? "run millrace status with --controllers" : check));
        link->complaints = (link->complaints + 1) % (count > 0 ? count : 1);
        link->complain_ns = link->complaints == 0 ? now_ns + LINK_COMPLAIN_AGAIN_NS : link->complain_ns;
    }
}

static bool link_address(void *context, struct rpc_client_options *client)
{
    const struct controller_link *link = context;
    const uint32_t again_ms = LINK_AGAIN_TIMEOUT_MS + (uint32_t)link->reconnect_ms;

    client->connect_timeout_ms = link->again && again_ms < LINK_CONNECT_TIMEOUT_MS ? again_ms : LINK_CONNECT_TIMEOUT_MS;
    return controller_address(&link->current, client);
}

static void keepalive_schedule(void *context)
{
    struct controller_link *link = context;

    env_timer_start(link->env, &link->keepalive_timer, link->options.heartbeat_ms * NS_PER_MS);
}

static void keepalive_done(struct rpc_call *call)
{
    struct controller_link *link = call->context;

    if (call->status == STATUS_OK && rpc_channel_is_open(&link->forwarding)) {
        keepalive_schedule(link);
    }
    rpc_call_deinit(call);
}

static void keepalive_send(void *context)
{
    struct controller_link *link = context;

    rpc_call_init(&link->keepalive, keepalive_done, link);
    rpc_client_ping(link->forwarding.client, &link->keepalive, LINK_KEEPALIVE_TIMEOUT_MS);
}

/* Without a control connection there is no retry: link_opened connects this channel again. */
static void forwarding_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct controller_link *link = context;

    (void)was;
    (void)why;
    env_timer_stop(link->env, &link->keepalive_timer);
    if (link->control_open) {
        rpc_channel_retry_in(&link->forwarding, link_retry_min_ns(link));
    }
}

static void link_opened(void *context)
{
    struct controller_link *link = context;

    link->opened_ns = env_now_ns(link->env);
    link->control_open = true;
    link->history_matches = false;
    link->described = false;
    link->again = false;
    rpc_channel_connect(&link->forwarding);
    link_register(link);
}

/* After a stall of the node, its overdue timers fire together: a new heartbeat may precede the timeout of a fetch. */
static bool link_controller_is_silent(const struct controller_link *link, enum status why)
{
    const uint64_t now_ns = env_now_ns(link->env);

    return why == STATUS_TIMEOUT && now_ns >= link->called_ns + LINK_LATE_NS &&
           now_ns < link->deadline_ns + LINK_LATE_NS;
}

/* Tries the next controller, soon, or the same one. */
static void link_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct controller_link *link = context;

    (void)was;
    link->control_open = false;
    env_timer_stop(link->env, &link->keepalive_timer);
    rpc_channel_reset(&link->forwarding);
    trace_debug("controller_link_closed", T_STRING("host", link->current.host),
                T_INT("port", link->current.port), T_STATUS("why", why));
    link_complain(link, link->left != STATUS_OK ? link->left : why);
    link->left = STATUS_OK;
    link->again = link->heard && !link_controller_is_silent(link, why);
    link->heard = false;
    if (!link->again) {
        link->controllers.failures++;
        link_advance(link, 1);
        if (link->handler->left != NULL) {
            link->handler->left(link->context);
        }
    }
    metadata_fetcher_pause(link->feed);
    env_timer_stop(link->env, &link->timer);
    if (link->again && env_now_ns(link->env) - link->opened_ns > link_retry_min_ns(link)) {
        link->tried = 0;
        rpc_channel_retry_in(&link->control, 0); /* the controller's grace period leaves no time for a back-off */
    } else if (++link->tried < controller_list_count(&link->controllers)) {
        rpc_channel_retry_in(&link->control, 0); /* one that is gone refuses at once, and the next may be active */
    } else {
        link->tried = 0;
        rpc_channel_retry(&link->control);
    }
}

static void link_init_channels(struct controller_link *link)
{
    struct rpc_channel_options options = {.client_id = RPC_FORWARD_NODE_CLIENT_ID,
                                          .response_size_max = LINK_RESPONSE_MAX,
                                          .backoff_min_ns = link_retry_min_ns(link),
                                          .backoff_max_ns = link_retry_max_ns(link),
                                          .address = link_address, .opened = link_opened, .closed = link_closed};

    rpc_channel_init(&link->control, link->env, &options, link);
    options.opened = keepalive_schedule;
    options.closed = forwarding_closed;
    rpc_channel_init(&link->forwarding, link->env, &options, link);
}

static void link_timer(void *context)
{
    struct controller_link *link = context;

    if (link->control_open && !link->calling) {
        if (link->registered) {
            link_heartbeat(link);
        } else {
            link_register(link);
        }
    }
}

/* This controller cannot help now: to the next one. */
static void link_leave(struct controller_link *link, enum status why)
{
    if (link->control.client != NULL) {
        link->left = why;
        rpc_channel_close(&link->control);
    }
}

/* A controller whose machine has gone resets nothing. A silence of two heartbeats is enough: the next controller must
 * hear of us before our session with it ends, which is a few heartbeats long. */
static uint32_t link_patience_ms(const struct controller_link *link)
{
    const uint64_t patience = 2 * (uint64_t)link->options.heartbeat_ms;
    const uint64_t least = patience > LINK_PATIENCE_MIN_MS ? patience : LINK_PATIENCE_MIN_MS;

    return least < link->options.request_timeout_ms ? (uint32_t)least : link->options.request_timeout_ms;
}

static void link_call_start(struct controller_link *link, void (*done)(struct rpc_call *call), int16_t key,
                            const void *request)
{
    const int16_t version = rpc_client_version(link->control.client, key, INT16_MAX);

    if (version < 0) {
        trace_warn("controller_lacks_api", T_TEXT("api", api_find(key)->name),
                   T_TEXT("peer", rpc_client_peer(link->control.client)));
        link_leave(link, STATUS_UNSUPPORTED);
        return;
    }
    link->calling = true;
    link->called_ns = env_now_ns(link->env);
    link->deadline_ns = link->called_ns + (link_patience_ms(link) * NS_PER_MS);
    rpc_call_init(&link->call, done, link);
    rpc_client_call(link->control.client, &link->call, key, version, request, link_patience_ms(link));
}

/* Whether the response is the active controller's, and its release too old. No other controller registers a node. */
static bool link_refuses_release(const struct controller_link *link, const struct describe_cluster_response *response)
{
    const bool named = response->self_count > 0;
    const struct string version = named ? response->self->version : STRING("");
    char why[256];

    if ((named && response->self->id != response->controller_id) || !release_is_too_old(version)) {
        return false;
    }
    (void)snprintf(why, sizeof(why), "the controllers run release %.*s, which is too old for this node: %s",
                   STRING_ARGS(named ? version : STRING("(unknown)")), RELEASE_FLOOR_REMEDY);
    link->handler->refused(link->context, why);
    return true;
}

static void link_asked_cluster(struct rpc_call *call)
{
    struct controller_link *link = call->context;
    const struct describe_cluster_response *response = call->response;
    const bool described = call->status == STATUS_OK && response->error_code == ERROR_NONE;
    const bool refused = described && link_refuses_release(link, response);

    link->calling = false;
    if (described && !refused && link->cluster_id == NULL && response->cluster_id.size > 0 &&
        link->handler->cluster_id(link->context, response->cluster_id) == STATUS_OK) {
        link->cluster_id = memory_copy_text(response->cluster_id.data, response->cluster_id.size);
    }
    rpc_call_deinit(call);
    if (!link->control_open || refused) {
        return;
    }
    link->described = described && link->cluster_id != NULL;
    if (link->described) {
        link_register(link);
    } else {
        link_complain(link, STATUS_BUSY);
        link_later(link, link->control.backoff_ns);
    }
}

/* The active controller has responded to a registration. Only now is the metadata fetched from it: it is known not to
 * lag, and to continue the log that we have replayed so far. */
static void link_follow(struct controller_link *link, int16_t error)
{
    const bool differs = error == ERROR_OFFSET_OUT_OF_RANGE;

    if (differs && !link->history_differs) {
        trace_error("metadata_lost", T_INT("offset", image_offset(metadata_fetcher_image(link->feed))),
                    T_TEXT("why", "the controllers lack metadata that this node has, so the node does not follow them"),
                    T_TEXT("to_do", "restore the controllers' volumes or the quorum; after a restore, restart the "
                                    "node; to accept the loss, first delete " KNOWN_HISTORY_FILE " in its first log "
                                    "directory"));
    }
    link->history_differs = differs;
    link->history_matches = !differs;
    if (!differs) {
        metadata_fetcher_start(link->feed, &link->current, link->cluster_id);
    }
}

static void link_note_outdated(const struct controller_link *link, const struct broker_registration_response *response)
{
    char id[UUID_TEXT_SIZE + 1];

    for (int32_t i = 0; response->error_code == ERROR_NONE && i < response->outdated_log_dirs_count; i++) {
        trace_error("log_directory_outdated", T_TEXT("directory_id", uuid_format(response->outdated_log_dirs[i], id)),
                    T_TEXT("why", "the log directory is an older copy: replicated partitions fetch what it lacks, and "
                                  "partitions with one replica have lost the records written since"));
        if (link->handler->outdated != NULL) {
            link->handler->outdated(link->context, response->outdated_log_dirs[i]);
        }
    }
}

static void link_registered(struct rpc_call *call)
{
    struct controller_link *link = call->context;
    const struct broker_registration_response *response = call->response;
    const int16_t error = call->status == STATUS_OK ? response->error_code : ERROR_REQUEST_TIMED_OUT;
    const int64_t epoch = call->status == STATUS_OK ? response->broker_epoch : -1;
    const bool responded = call->status == STATUS_OK;
    struct controller_places places = {0};

    link->calling = false;
    if (call->status == STATUS_OK) {
        READ_CONTROLLERS(response, &places)
        link_note_outdated(link, response);
    }
    rpc_call_deinit(call);
    if (!link->control_open) {
        return;
    }
    if (places.count > 0) {
        link->controllers.referred = places;
    }
    if (error != ERROR_NOT_CONTROLLER && error != ERROR_REQUEST_TIMED_OUT) {
        link_follow(link, error);
    }
    switch (error) {
    case ERROR_NONE:
        link->alone_ns = 0;
        link->registered = true;
        link->broker_epoch = epoch;
        link->options.previous_broker_epoch = epoch; /* whatever this process has written is there */
        log_end_reports_resend(&link->ends);
        link->handler->registered(link->context, epoch);
        link_heartbeat(link);
        return;
    case ERROR_INCONSISTENT_CLUSTER_ID:
        link->handler->refused(link->context,
                               "the controllers belong to a different cluster than this node's log directories: check "
                               "controller.quorum.voters and cluster.id; if they have lost their directories, move the "
                               "new ones away and use --restore");
        return;
    case ERROR_OFFSET_OUT_OF_RANGE:
    case ERROR_NOT_CONTROLLER:
        link_leave(link, link->history_differs ? STATUS_OUT_OF_RANGE : STATUS_NOT_LEADER);
        return;
    case ERROR_STALE_BROKER_EPOCH:
        /* Ordinary after a power cut: the controllers wait until the feed has reached the last registration. */
        link_later(link, link_retry_min_ns(link));
        return;
    case ERROR_REQUEST_TIMED_OUT:
        /* A node that has lost records leaves its partitions first, a part of them with each attempt. */
        if (responded && link->handler->registering != NULL) {
            link->handler->registering(link->context);
        }
        link_later(link, link_retry_min_ns(link));
        return;
    default:
        trace_warn("registration_refused", T_TEXT("error", kafka_error_name(error)), T_INT("node",
                                                                                           link->options.node_id));
        link_later(link, link_retry_max_ns(link));
        return;
    }
}

static bool link_dir_failed(const struct controller_link *link, struct uuid dir)
{
    for (size_t i = 0; i < link->offline_dir_count; i++) {
        if (uuid_equal(link->offline_dirs[i], dir)) {
            return true;
        }
    }
    return false;
}

static int64_t link_dir_epoch(const struct controller_link *link, size_t index)
{
    return link->options.log_dir_epochs != NULL ? link->options.log_dir_epochs[index] : -1;
}

static void link_add_directories(const struct controller_link *link, struct arena *arena,
                                 struct broker_registration_request *request)
{
    request->log_dirs = arena_need(arena, link->options.log_dir_count, sizeof(*request->log_dirs));
    request->log_dir_epochs = arena_need(arena, link->options.log_dir_count, sizeof(*request->log_dir_epochs));
    for (size_t i = 0; i < link->options.log_dir_count; i++) {
        /* Another active controller would take a failed one for good, and elect leaders in it, until the heartbeat. */
        if (!link_dir_failed(link, link->options.log_dirs[i])) {
            request->log_dirs[request->log_dirs_count++] = link->options.log_dirs[i];
            request->log_dir_epochs[request->log_dir_epochs_count++] = link_dir_epoch(link, i);
        }
    }
}

static void link_add_settings(const struct config *config, struct arena *arena,
                              struct broker_registration_request *request)
{
    request->settings = arena_need(arena, REPORTED_KEY_COUNT + 1, sizeof(*request->settings));
    request->settings[0].name = STRING(REPORTED_PLAIN_USERS);
    request->settings[0].value = sasl_config_plain_users(config, arena);
    request->settings_count = request->settings[0].value.data != NULL;
    for (size_t i = 0; i < REPORTED_KEY_COUNT; i++) {
        const struct string value = reported_of_file(config, reported_keys[i], arena);

        if (value.data != NULL) {
            request->settings[request->settings_count].name = string_of(reported_keys[i]);
            request->settings[request->settings_count++].value = value;
        }
    }
}

static void link_register(struct controller_link *link)
{
    struct arena arena;
    struct broker_registration_request request;

    link->registered = false;
    link->brief = false; /* the next controller needs a load report first */
    link->suspect_count = 0;
    /* Only before the first registration, so that a change of the active controller takes no further round trip. */
    if (link->broker_epoch < 0 && !link->described) {
        struct describe_cluster_request ask;

        describe_cluster_request_init(&ask);
        ask.endpoint_type = LINK_ENDPOINT_CONTROLLERS;
        ask.include_self = true;
        link_call_start(link, link_asked_cluster, API_DESCRIBE_CLUSTER, &ask);
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    broker_registration_request_init(&request);
    request.broker_id = link->options.node_id;
    request.cluster_id = string_of(link->cluster_id);
    request.incarnation_id = link->options.incarnation_id;
    request.metadata_offset = image_offset(metadata_fetcher_image(link->feed));
    request.metadata_checksum = metadata_fetcher_checksum(link->feed);
    request.restored_offset = image_restored_offset(metadata_fetcher_image(link->feed));
    if (request.restored_offset < link->options.restored_offset) {
        request.restored_offset = link->options.restored_offset;
    }
    request.history_id = (int64_t)link->history.id;
    request.history_restored_offset = link->history.restored_offset;
    request.rack = string_of(link->options.rack);
    request.listeners_count = (int32_t)link->options.listener_count;
    request.listeners = arena_need(&arena, link->options.listener_count, sizeof(*request.listeners));
    for (size_t i = 0; i < link->options.listener_count; i++) {
        request.listeners[i].name = link->options.listeners[i].name;
        request.listeners[i].host = link->options.listeners[i].host;
        request.listeners[i].port = link->options.listeners[i].port;
        request.listeners[i].security_protocol = (int16_t)link->options.listeners[i].protocol;
    }
    request.features_count = (int32_t)link->options.feature_count;
    request.features = arena_need(&arena, link->options.feature_count, sizeof(*request.features));
    for (size_t i = 0; i < link->options.feature_count; i++) {
        request.features[i].name = string_of(link->options.features[i].name);
        request.features[i].min_supported_version = link->options.features[i].level_min;
        request.features[i].max_supported_version = link->options.features[i].level_max;
    }
    link_add_directories(link, &arena, &request);
    request.previous_broker_epoch = link->options.previous_broker_epoch;
    if (link->options.config != NULL) {
        link_add_settings(link->options.config, &arena, &request);
    }
    link_call_start(link, link_registered, API_BROKER_REGISTRATION, &request);
    arena_deinit(&arena);
}

/* Schedules the next heartbeat with a load report, or a brief one if the controller wants one before that. */
static void link_keep_pace(struct controller_link *link, int32_t pace_ms)
{
    const uint64_t now_ns = env_now_ns(link->env);
    const uint64_t pace_ns = pace_ms > 0 ? (uint64_t)pace_ms * NS_PER_MS : UINT64_MAX;

    if (!link->brief) {
        link->report_ns = now_ns + link->options.heartbeat_ms * NS_PER_MS;
    }
    const uint64_t left_ns = link->report_ns > now_ns ? link->report_ns - now_ns : 0;

    link_later(link, pace_ns < left_ns ? pace_ns : left_ns);
    link->brief = pace_ns < left_ns;
}

/* Probes the suspects, and lists the silent ones in `silent`, unless that is NULL. Returns their number. */
static int32_t link_probe_suspects(struct controller_link *link, int32_t *silent)
{
    int32_t count = 0;

    for (int32_t i = 0; link->options.probes && i < link->suspect_count; i++) {
        if (link->handler->is_silent(link->context, link->suspects[i]) && silent != NULL) {
            silent[count++] = link->suspects[i];
        }
    }
    return count;
}

static void link_took_heartbeat(struct controller_link *link, bool fenced, bool should_stop, int32_t pace_ms)
{
    if (fenced != link->fenced) {
        link->fenced = fenced;
        link->handler->fenced(link->context, fenced);
    }
    if (should_stop && !link->want_stop && link->handler->retired != NULL) {
        link->handler->retired(link->context);
        return;
    }
    if (link->want_stop && should_stop && !link->may_stop) {
        link->may_stop = true;
        link->handler->may_stop(link->context);
        return;
    }
    if (link->offline_news || log_end_reports_waiting(&link->ends) ||
        (link->fenced && image_offset(metadata_fetcher_image(link->feed)) > link->told_offset)) {
        /* There was news while this heartbeat was on its way, or more was read: that may be what unfences us. */
        link_later(link, 0);
    } else if (link->fenced || link->want_stop) {
        link_later(link, LINK_EAGER_HEARTBEAT_NS);
    } else {
        link_keep_pace(link, pace_ms);
    }
}

/* Copies a list of nodes that has to outlive its response, and returns its length. */
static int32_t link_copy_ids(int32_t to[LINK_SUSPECTS_MAX], const int32_t *from, int32_t count)
{
    int32_t copied = 0;

    for (; copied < count && copied < LINK_SUSPECTS_MAX; copied++) {
        to[copied] = from[copied];
    }
    return copied;
}

static void link_heard(struct rpc_call *call)
{
    struct controller_link *link = call->context;
    struct broker_heartbeat_response response;
    const bool answered = call->status == STATUS_OK;
    struct controller_places places = {0};
    int32_t stalled[LINK_SUSPECTS_MAX];

    broker_heartbeat_response_init(&response);
    if (answered) {
        response = *(const struct broker_heartbeat_response *)call->response;
        READ_CONTROLLERS(&response, &places)
        link->suspect_count = link_copy_ids(link->suspects, response.suspects, response.suspects_count);
        response.stalled_nodes_count = link_copy_ids(stalled, response.stalled_nodes, response.stalled_nodes_count);
        response.stalled_nodes = stalled;
        response.suspects = link->suspects;
        response.suspects_count = link->suspect_count;
    }
    link->calling = false;
    rpc_call_deinit(call);
    log_end_reports_on_response(&link->ends, answered && response.error_code == ERROR_NONE);
    if (!link->control_open || !answered) {
        return;
    }
    link->heard = response.error_code == ERROR_NONE;
    switch (response.error_code) {
    case ERROR_NONE:
        link->alone_ns = 0;
        link->heard_ns = env_now_ns(link->env);
        rpc_channel_reset_backoff(&link->control);
        if (link->options.agreed_time != NULL) {
            agreed_time_report(link->options.agreed_time, link->env, response.earliest_ms, response.latest_ms);
        }
        if (link->handler->heard != NULL) {
            link->handler->heard(link->context, &response);
        }
        (void)link_probe_suspects(link, NULL); /* new suspects need not wait for the next heartbeat */
        if (link->handler->accepted != NULL && !link->brief) {
            link->handler->accepted(link->context, &response);
        }
        link->controllers.failures = 0;
        controller_list_learn(&link->controllers, &places);
        link_took_heartbeat(link, response.is_fenced, response.should_shut_down, response.pace_ms);
        return;
    case ERROR_STALE_BROKER_EPOCH:
    case ERROR_BROKER_ID_NOT_REGISTERED:
        trace_warn("registration_lost", T_TEXT("error", kafka_error_name(response.error_code)));
        link->registered = false;
        link_later(link, rpc_channel_take_backoff(&link->control));
        return;
    case ERROR_NOT_CONTROLLER:
        link_leave(link, STATUS_NOT_LEADER);
        return;
    default:
        link_later(link, link_retry_max_ns(link));
        return;
    }
}

static void link_heartbeat(struct controller_link *link)
{
    struct broker_heartbeat_request request;
    const int16_t version = rpc_client_version(link->control.client, API_BROKER_HEARTBEAT, INT16_MAX);
    int32_t silent[LINK_SUSPECTS_MAX];
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    broker_heartbeat_request_init(&request);
    request.broker_id = link->options.node_id;
    request.broker_epoch = link->broker_epoch;
    link->told_offset = image_offset(metadata_fetcher_image(link->feed));
    request.current_metadata_offset = link->told_offset;
    request.synced_mark = link->synced_mark;
    request.interval_ms = (int32_t)link->options.heartbeat_ms;
    request.reconnect_ms = link->reconnect_ms = rpc_client_reconnect_ms(link->control.client);
    request.probes = link->options.probes;
    request.suspects_max = LINK_SUSPECTS_MAX;
    request.brief = link->brief;
    request.wall_ms = link->brief ? -1 : env_wall_ms(link->env);
    request.silent_nodes = silent;
    request.silent_nodes_count = link_probe_suspects(link, silent);
    request.want_shut_down = link->want_stop;
    if (version >= 1) {
        request.offline_log_dirs_count = (int32_t)link->offline_dir_count;
        request.offline_log_dirs = link->offline_dirs;
    }
    if (link->strays != NULL && !link->brief && image_restore_is_pending(metadata_fetcher_image(link->feed))) {
        request.strays = link->strays;
        request.strays_count = link->stray_count;
    }
    request.current_log_dirs = arena_need(&arena, link->options.log_dir_count, sizeof(*request.current_log_dirs));
    for (size_t i = 0; i < link->options.log_dir_count; i++) {
        if (link_dir_epoch(link, i) == link->broker_epoch) {
            request.current_log_dirs[request.current_log_dirs_count++] = link->options.log_dirs[i];
        }
    }
    link->offline_news = false;
    log_end_reports_fill(&link->ends, &arena, &request);
    if (link->handler->report != NULL && !link->brief) {
        link->handler->report(link->context, &request);
    }
    if (link->handler->report_address != NULL) {
        link->handler->report_address(link->context, &request);
    }
    if (link->handler->report_disks != NULL) {
        link->handler->report_disks(link->context, &arena, &request);
    }
    link_call_start(link, link_heard, API_BROKER_HEARTBEAT, &request);
    arena_deinit(&arena);
}

void controller_link_hurry(struct controller_link *link)
{
    if (link->registered && link->control_open && !link->calling) {
        link->brief = false;
        link_heartbeat(link);
    }
}

static void link_image(void *context, struct image *image)
{
    struct controller_link *link = context;

    known_history_note(&link->history, image);
    link->handler->image(link->context, image);
    /* Caught up with our own registration: say so at once instead of with the next beat. */
    if (link->fenced) {
        controller_link_hurry(link);
    }
}

static void link_feed_lost(void *context, enum status why)
{
    struct controller_link *link = context;

    link->heard = link->heard && why != STATUS_OK && !link_controller_is_silent(link, why);
    link_leave(link, why != STATUS_OK ? why : STATUS_NOT_LEADER);
}

static const struct metadata_fetcher_handler LINK_FEED_HANDLER = {
    .image = link_image, .lost = link_feed_lost, .idle = link_check_stopped};

struct controller_link *controller_link_create(const struct controller_link_options *options,
                                               const struct controller_link_handler *handler, void *context)
{
    struct controller_link *link = memory_alloc_zero(1, sizeof(*link));

    ASSERT(options->controller_count > 0);
    link->options = *options;
    link->handler = handler;
    link->context = context;
    link->env = options->env;
    link->fenced = true;
    link->broker_epoch = -1;
    link->synced_mark = -1;
    if (options->cluster_id.data != NULL) {
        link->cluster_id = memory_copy_text(options->cluster_id.data, options->cluster_id.size);
    }
    env_timer_init(&link->timer, link_timer, link);
    env_timer_init(&link->keepalive_timer, keepalive_send, link);
    link_init_channels(link);
    link->feed = metadata_fetcher_create(link->env, options->node_id, options->request_timeout_ms,
                                         options->partitions_at_once, &LINK_FEED_HANDLER, link);
    for (size_t i = 0; i < options->controller_count; i++) {
        controller_places_add(&link->controllers.configured, options->controllers[i].host,
                              options->controllers[i].port);
    }
    controller_list_load(&link->controllers, options->directory != NULL ? link->env->disk : NULL, options->directory);
    known_history_load(&link->history, link->env->disk, options->directory);
    link->current = options->controllers[0];
    link_advance(link, (size_t)(env_random(link->env) >> 1));
    link_begin_alone(link);
    rpc_channel_connect(&link->control);
    return link;
}

void controller_link_stop(struct controller_link *link, void (*done)(void *context), void *context)
{
    link->control_open = false;
    env_timer_stop(link->env, &link->timer);
    metadata_fetcher_pause(link->feed);
    env_timer_stop(link->env, &link->keepalive_timer);
    rpc_channel_stop(&link->forwarding, link_check_stopped, link);
    rpc_channel_stop(&link->control, link_check_stopped, link);
    /* Set only now: a channel without a connection calls back at once, and `done` may destroy the link. */
    link->stopped = done;
    link->stopped_context = context;
    link_check_stopped(link);
}

void controller_link_destroy(struct controller_link *link)
{
    ASSERT(link->control.client == NULL && link->forwarding.client == NULL);
    metadata_fetcher_destroy(link->feed);
    log_end_reports_deinit(&link->ends);
    memory_free(link->offline_dirs);
    memory_free(link->strays);
    memory_free(link->cluster_id);
    memory_free(link);
}

void controller_link_want_stop(struct controller_link *link)
{
    link->want_stop = true;
    controller_link_hurry(link);
}

void controller_link_offline_dirs(struct controller_link *link, const struct uuid *dirs, size_t count)
{
    memory_free(link->offline_dirs);
    link->offline_dirs = memory_copy(dirs, count * sizeof(*dirs));
    link->offline_dir_count = count;
    link->offline_news = true;
    controller_link_hurry(link);
}

void controller_link_tell_strays(struct controller_link *link, struct broker_heartbeat_request_strays *strays,
                                 int32_t count)
{
    memory_free(link->strays);
    link->strays = strays;
    link->stray_count = count;
    controller_link_hurry(link);
}

void controller_link_synced(struct controller_link *link, int64_t mark)
{
    link->synced_mark = mark;
    controller_link_hurry(link);
}

void controller_link_tell_end(struct controller_link *link, const struct log_end_report *end)
{
    const struct holdings_image *own = image_holdings(metadata_fetcher_image(link->feed), link->options.node_id);

    log_end_reports_add(&link->ends, end, (size_t)own->replicas);
    if (link->control_open && link->registered && !link->calling) {
        link_later(link, LINK_GATHER_NS); /* a node that is gone leaves many */
    }
}

struct rpc_client *controller_link_client(struct controller_link *link)
{
    return link->history_matches && rpc_channel_is_open(&link->forwarding) ? link->forwarding.client : NULL;
}

const struct controller_link_listener *controller_link_active(const struct controller_link *link)
{
    return link->control_open && link->registered ? &link->current : NULL;
}

uint64_t controller_link_heard_ns(const struct controller_link *link)
{
    return link->heard_ns;
}

bool controller_link_history_differs(const struct controller_link *link)
{
    return link->history_differs;
}

int64_t controller_link_broker_epoch(const struct controller_link *link)
{
    return link->broker_epoch;
}
