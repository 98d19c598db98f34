/* A storage node: how its parts are put together, started and stopped.
 *
 *     NEW --node_start--> STARTING --caught up, unfenced--> RUNNING --node_stop--> STOPPING --> STOPPED
 *
 * Listeners are bound at once, so that a taken port fails the start. Connections are served only when the metadata
 * includes this node: before that it would answer that nothing exists, and some clients never ask again. */
#include "storage-node/node/node.h"

#include "common/audit/audit_log.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"
#include "common/config/node_config.h"
#include "common/config/token_keys.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/server/quota/quota_ledger.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"
#include "common/trace/trace.h"
#include "storage-node/cluster/alter_partition_sender.h"
#include "storage-node/cluster/directory_assignments.h"
#include "storage-node/cluster/event_reports.h"
#include "storage-node/cluster/directory_watch.h"
#include "storage-node/cluster/stall_watch.h"
#include "storage-node/fetcher/replica_fetcher.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/node/components.h"
#include "storage-node/node/node_private.h"
#include "storage-node/peer/peer_probe.h"
#include "storage-node/node/sync_method.h"
#include "storage-node/server/admin/features.h"
#include "storage-node/server/produce/produce_relay.h"
#include "storage-node/server/routes.h"
#include "storage-node/server/shard/auto_topic_creation.h"
#include "storage-node/registry/service.h"
#include "storage-node/server/share/unfinished_jobs.h"

#include <stdio.h>

_Static_assert(NODE_LOG_DIRS_MAX <= DIRECTORIES_MAX, "the node must be able to open every configured log directory");

/* Descriptors kept for sockets and the like; the rest may hold segment files. */
#define NODE_DESCRIPTORS_FOR_FILES_PERCENT 40
#define NODE_REQUESTS_IN_FLIGHT THRESHOLD("node.requests_in_flight", 128, 4, 8)
#define NODE_CONNECTIONS_WAITING_MAX 1024
/* How long a clean stop waits for the controllers' leave. */
#define NODE_STOP_PATIENCE_NS (5 * NS_PER_SECOND)

struct waiting_connection {
    struct list link;
    struct env_message message;
    struct net_accepted *accepted;
    struct rpc_place *place;
    struct shard *shard;
    uint32_t listener;
};

uint64_t node_random(void *context)
{
    return env_random(context);
}

/* --- connections --- */

static void node_adopt(struct env_message *message)
{
    struct waiting_connection *waiting = CONTAINER_OF(message, struct waiting_connection, message);

    rpc_server_adopt(waiting->shard->server, waiting->accepted, waiting->listener,
                     waiting->place);
    memory_free(waiting);
}

static void node_hand_over(struct node *node, struct waiting_connection *waiting)
{
    waiting->shard = &node->service.shards[node->next_shard];
    node->next_shard = (node->next_shard + 1) % node->service.shard_count;
    waiting->message.deliver = node_adopt;
    env_post(waiting->shard->env, &waiting->message);
}

static void shard_make_room(struct shard *shard, struct broadcast *broadcast)
{
    rpc_server_make_room(shard->server);
    broadcast_done(shard, broadcast);
}

static void node_accepted(void *context, struct net_accepted *accepted)
{
    struct node_listener *listener = context;
    struct node *node = listener->node;
    struct waiting_connection *waiting;
    struct rpc_place *place = NULL;

    if (node->state <= NODE_RUNNING && !node_is_blocked(node) &&
        (node->ready || node->waiting_count < NODE_CONNECTIONS_WAITING_MAX)) {
        place = rpc_gate_enter(&node->gate, accepted, node_expects(node, accepted));
    }
    if ((place == NULL || rpc_place_is_on_trial(place)) && node->state == NODE_RUNNING &&
        rpc_gate_wants_room(&node->gate)) {
        shard_broadcast(&node->service, shard_make_room, broadcast_destroy, NULL);
    }
    if (place == NULL) {
        net_refuse(node->env->net, accepted);
        return;
    }
    waiting = memory_alloc_zero(1, sizeof(*waiting));
    waiting->place = place;
    waiting->accepted = accepted;
    waiting->listener = listener->index;
    list_init(&waiting->link);
    if (node->ready) {
        node_hand_over(node, waiting);
        return;
    }
    list_append(&node->waiting_connections, &waiting->link);
    node->waiting_count++;
}

/* An earlier registration of the node may be in the metadata, too. A node that keeps itself fenced serves connections
 * as soon as the controller would unfence it, because a load balancer may send clients there to bootstrap. */
static bool node_is_in(struct node *node, const struct image *image)
{
    const struct broker_image *self = image_broker(image, node->id);

    return self != NULL && self->epoch == controller_link_broker_epoch(node->service.link) &&
           (!self->fenced || (image_holdings(image, node->id)->leading == 0 && node_is_held(node, image)));
}

void node_published(struct node *node, const struct image *image)
{
    struct list *link;

    if (node->ready || node->state != NODE_STARTING || !node_is_in(node, image)) {
        return;
    }
    node->ready = true;
    node->state = NODE_RUNNING;
    trace_info("node_ready", T_INT("node", node->id), T_STRING("cluster", string_of(node->service.cluster_id)),
               T_UINT("partitions", image_partition_count(node->image)));
    registry_service_open(node->service.registry);
    directories_caught_up(node->service.directories);
    node_remove_strays(node);
    node_tell_strays(node);
    node_tell_losses(node);
    while ((link = list_take_first(&node->waiting_connections)) != NULL) {
        node_hand_over(node, LIST_ENTRY(link, struct waiting_connection, link));
    }
    node->waiting_count = 0;
}

/* --- the controllers' word --- */

static enum status node_learned_cluster(void *context, struct string cluster_id)
{
    struct node *node = context;

    if (cluster_id.size > SERVICE_CLUSTER_ID_MAX) {
        return STATUS_INVALID;
    }
    memcpy(node->service.cluster_id, cluster_id.data, cluster_id.size);
    node->service.cluster_id[cluster_id.size] = '\0';
    return directories_set_cluster_id(node->service.directories, cluster_id);
}

static void node_got_image(void *context, struct image *image)
{
    struct node *node = context;

    /* Also while it waits for the controllers' leave to stop: who writes here has to hear that others lead now. */
    if (!node->stop_round_started && node_handle_restore(node, image)) {
        node_publish(node, image);
    }
}

/* The number of attempts grows with the node's partitions, so the timeout applies to each. */
static void node_registering(void *context)
{
    struct node *node = context;
    const int64_t timeout_ms = config_int64(node->options.config, "initial.broker.registration.timeout.ms");

    if (env_timer_active(&node->registration_timer)) {
        env_timer_start(node->env, &node->registration_timer, (uint64_t)timeout_ms * NS_PER_MS);
    }
}

static void node_registered(void *context, int64_t broker_epoch)
{
    struct node *node = context;

    env_timer_stop(node->env, &node->registration_timer);
    if (incarnation_registered(&node->incarnation, broker_epoch) != STATUS_OK) {
        node->options.fatal(node->options.context, "cannot write to the first log directory: check its disk");
        return;
    }
    trace_info("node_registered", T_INT("node", node->id), T_INT("broker_epoch", broker_epoch));
    /* The image with the registration may have come first, and no other follows while the node keeps itself fenced. */
    if (node->address_delay.held && node->state == NODE_STARTING && node->next_image == NULL &&
        node_is_in(node, node->image)) {
        node_publish(node, node->image);
    }
}

static void node_fenced(void *context, bool fenced)
{
    struct node *node = context;

    node->fenced = fenced;
    trace_info(fenced ? "node_fenced" : "node_unfenced", T_INT("node", node->id));
}

static void node_stop_shards(void *context);

static void node_registration_timeout(void *context)
{
    struct node *node = context;

    node->options.fatal(node->options.context,
                        "the node could not register within initial.broker.registration.timeout.ms: check that a "
                        "majority of the controllers is running, and check controller.quorum.voters");
}

static void node_refused(void *context, const char *why)
{
    struct node *node = context;

    node->options.fatal(node->options.context, why);
}

static const struct controller_link_handler NODE_LINK_HANDLER = {
    .cluster_id = node_learned_cluster,
    .image = node_got_image,
    .registered = node_registered,
    .registering = node_registering,
    .outdated = node_note_outdated,
    .retired = node_abandon_incarnation,
    .fenced = node_fenced,
    .may_stop = node_stop_shards,
    .refused = node_refused,
    .report = node_report_load,
    .report_disks = node_report_disks,
    .report_address = node_report_address,
    .accepted = node_follow_balancer,
    .is_silent = node_probe,
    .heard = node_heard_controller,
    .left = node_left_controller,
};

/* --- building --- */

static void shard_partition_opened(void *context, struct partition *partition, enum status status)
{
    struct shard *shard = context;

    shard_components_on_partition(shard, partition, PARTITION_EVENT_OPENED);
    if (status == STATUS_OK && partition->role.lost) {
        shard_tell_place(shard, partition);
    } else if (status == STATUS_OK) {
        shard_tell_end(shard, partition);
    }
    /* CLOSED: the node stops before the partition's turn has come. */
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        trace_error("partition_open_failed", T_TEXT("topic", partition->topic->name), T_INT("partition",
                                                                                            partition->index),
                    T_STATUS("why", status));
        if (status == STATUS_UNSUPPORTED) {
            trace_error("partition_too_old", T_TEXT("topic", partition->topic->name),
                        T_INT("partition", partition->index),
                        T_TEXT("why", "the log has messages in the format of Kafka before 0.11; its files are left "
                                      "unchanged"),
                        T_TEXT("to_have_them", "consume the messages with Kafka and produce them to this topic again"));
        }
        if (status == STATUS_IO || status == STATUS_DENIED) {
            shard_directory_failed(shard, partition->directory, status);
        }
    }
}

/* A directory whose name a partition of some loop waits for. */
struct taken_name {
    struct env_message message;
    struct node *node;
    enum name_event { NAME_WANTED, NAME_WANTED_LATE, NAME_ABANDONED } event;
    char path[];
};

static void node_name_event(struct env_message *message)
{
    struct taken_name *taken = CONTAINER_OF(message, struct taken_name, message);

    if (taken->event == NAME_ABANDONED && !taken->node->stop_round_started) {
        node_judge_abandoned(taken->node, taken->path);
    } else if (taken->event != NAME_ABANDONED && taken->node->state == NODE_RUNNING) {
        node_free_name(taken->node, taken->path, taken->event == NAME_WANTED_LATE);
    }
    memory_free(taken);
}

static void shard_post_name(const struct shard *shard, const char *path, enum name_event event)
{
    const size_t size = strlen(path) + 1;
    struct taken_name *taken = memory_alloc_zero(1, sizeof(*taken) + size);

    taken->node = node_of_shard(shard);
    taken->event = event;
    memcpy(taken->path, path, size);
    taken->message.deliver = node_name_event;
    env_post(taken->node->env, &taken->message);
}

static void shard_name_taken(void *context, const char *path, bool late)
{
    shard_post_name(context, path, late ? NAME_WANTED_LATE : NAME_WANTED);
}

static void shard_name_abandoned(void *context, const char *path)
{
    shard_post_name(context, path, NAME_ABANDONED);
}

void shard_create_replicas(struct shard *shard)
{
    const struct node *node = node_of_shard(shard);
    const struct config *config = node->options.config;
    const uint64_t files = node->options.descriptor_limit * NODE_DESCRIPTORS_FOR_FILES_PERCENT / 100;
    const struct replica_set_options options = {
        .env = shard->env, .index = shard->index,
        .files_open_max = (size_t)(files / shard->count) + 1,
        .check_interval_ns = (uint64_t)config_int64(config, "log.retention.check.interval.ms") * NS_PER_MS,
        .compaction = &shard->service->compaction,
        .node_id = node->id,
        .replica_lag_ns = (uint64_t)config_int64(config, "replica.lag.time.max.ms") * NS_PER_MS,
        .no_end_markers = !config_boolean(config, "log.end.marker.enable"),
        .isr_proposed = shard_isr_proposed,
        .is_dispensable = shard_follower_is_dispensable,
        .backup_cover = shard_backup_cover,
        .holds_expiry = unfinished_jobs_hold_expiry,
        .records_lost = shard_records_lost,
        .set_aside = shard_records_set_aside,
        .wait_expired = shard_wait_expired,
        .resign = shard_replica_resigns,
        .remote_producers = shard_remote_producers,
        .take_over = shard_replica_takes_over,
        .moved = shard_replica_moved,
        .move_throttle = &shard->service->move_throttle,
        .producers_max = replica_producers_max(node->options.memory_limit, shard->count),
        .producer_budget = &shard->service->budgets.producers,
        .directory_failed = shard_directory_failed,
        .opened = shard_partition_opened,
        .name_taken = shard_name_taken,
        .name_abandoned = shard_name_abandoned,
        .context = shard,
    };

    shard->env->agreed_time = &node->agreed_time;
    replica_set_init(&shard->replicas, &options);
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        env_add_disk_queue(shard->env, replica_drive((uint16_t)i), node->service.shards[0].env);
        sync_method_add_wal(shard, i);
        replica_set_keep_reserve(&shard->replicas, (uint16_t)i, directories_path(node->service.directories, i));
    }
}

static const struct image *shard_image(void *service)
{
    const struct shard *shard = service;

    return shard->image;
}

static struct rpc_server *node_create_server(struct node *node, struct shard *shard)
{
    static const char *const unthrottled[] = {FETCHER_CLIENT_ID, LAG_CLIENT_ID, RELAY_CLIENT_ID, PEER_PROBE_CLIENT_ID,
                                              DEAD_LETTER_CLIENT_ID, SHARE_STATE_CLIENT_ID, NULL};
    const struct config *config = node->options.config;
    const int64_t idle_ms = config_int64(config, "connections.max.idle.ms");
    struct rpc_server_options options = {
        .service = shard,
        .members = credentials_members(node->logins),
        .is_server_certificate = node_is_server_certificate,
        .logins = credentials_rules(node->logins),
        .image = shard_image,
        .acls = members_acl_settings(config),
        .audit = node->audit,
        .changes = {event_reports_add, node->event_reports},
        .token_key = config_token_key(config),
        .member_client_ids = {LAG_CLIENT_ID, DEAD_LETTER_CLIENT_ID},
        .quotas = node->gate.quotas,
        .throttles_traffic = true,
        .unthrottled_client_ids = unthrottled,
        .frame_size_max = (uint32_t)config_int64(config, "socket.request.max.bytes"),
        .requests_in_flight_max = NODE_REQUESTS_IN_FLIGHT,
        .receive_bytes_max = (size_t)config_int64(config, "queued.max.request.bytes") / shard->count,
        .held_bytes_max = node_held_bytes_per_loop(node),
        .receive_budget = &node->service.budgets.received,
        .held_budget = &node->service.budgets.held,
        .idle_ns_max = idle_ms > 0 ? (uint64_t)idle_ms * NS_PER_MS : 0,
    };

    options.routes = node_routes(&options.route_count);
    options.protocols = server_config_protocols(config, &node->arena, &options.protocol_count);
    return rpc_server_create(shard->env, &options);
}

static void node_create_shard(struct node *node, uint32_t index)
{
    struct shard *shard = &node->service.shards[index];

    *shard = (struct shard){.service = &node->service,
                            .env = node->options.envs[index],
                            .index = index,
                            .count = node->service.shard_count,
                            .node_id = node->id,
                            .image = image_create()};
    node->service.audit = node->audit;
    shard_components_create(shard);
    shard->server = node_create_server(node, shard);
}

static enum status node_open_directories(struct node *node, char problem[NODE_PROBLEM_MAX])
{
    const struct config *config = node->options.config;
    struct directories_options options = {
        .disk = node->env->disk,
        .node_id = node->id,
        .cluster_id = string_of(config_string(config, "cluster.id")),
        .random = node_random,
        .random_context = node->env,
    };
    struct string known;
    enum status status;

    options.paths = node_config_log_dirs(config, &options.count);
    status = directories_open(&options, &node->service.directories, problem);
    if (status != STATUS_OK) {
        return status;
    }
    known = directories_cluster_id(node->service.directories);
    if (known.size > SERVICE_CLUSTER_ID_MAX) {
        snprintf(problem, NODE_PROBLEM_MAX, "cluster.id is longer than %d characters", SERVICE_CLUSTER_ID_MAX);
        return STATUS_INVALID;
    }
    if (known.data != NULL) {
        memcpy(node->service.cluster_id, known.data, known.size);
    }
    status = incarnation_begin(&node->incarnation, options.disk, node->service.directories,
                               uuid_random(node_random, node->env));
    if (status != STATUS_OK) {
        snprintf(problem, NODE_PROBLEM_MAX, "cannot write to a log directory: %s", status_text(status));
        directories_close(node->service.directories);
    }
    return status;
}

static enum status node_read_credentials(struct node *node, char problem[NODE_PROBLEM_MAX])
{
    struct config_problem reason;
    enum status status = keystore_create(node->env, node->options.config, &node->security, &reason);

    if (status == STATUS_OK) {
        status = monitoring_config_open_audit(node->options.config, "node", node->env, &node->audit, &reason);
    }
    if (status == STATUS_OK) {
        status = credentials_start(node->logins, node->env, node->options.download, &reason);
    }
    if (status != STATUS_OK) {
        snprintf(problem, NODE_PROBLEM_MAX, "%s", reason.text);
    }
    node->service.network = (struct peer_settings){
        .listener = node_config_inter_broker(node->options.config), .security = node->security, .logins = node->logins};
    return status;
}

void node_reload(struct node *node)
{
    keystore_reload(node->security);
    credentials_reload(node->logins);
}

enum status node_create(const struct node_options *options, struct node **out, char problem[NODE_PROBLEM_MAX])
{
    struct node *node = memory_alloc_zero(1, sizeof(*node));
    enum status status;

    ASSERT(options->env_count > 0);
    ASSERT(options->env_count <= NODE_LOOPS_MAX);
    node->options = *options;
    if (options->partitions_at_once == 0) {
        node->options.partitions_at_once = NODE_PARTITIONS_AT_ONCE;
    }
    node->env = options->envs[0];
    node->id = config_int32(options->config, "node.id");
    node->service.shard_count = options->env_count;
    node->service.auto_create = config_boolean(options->config, "auto.create.topics.enable");
    node->service.nearest = config_string(options->config, "replica.selector.class") != NULL;
    node->service.fetch_bytes_max = config_int32(options->config, "fetch.max.bytes");
    for (size_t i = 0; i < ARRAY_COUNT(node->service.full_in_ms); i++) {
        node->service.full_in_ms[i] = -1;
    }
    node->image = image_create();
    node_publish_init(node);
    list_init(&node->waiting_connections);
    list_init(&node->losses);
    list_init(&node->strays);
    map_init(&node->service.topics_asked);
    node->service.node_id = node->id;
    node->service.config = options->config;
    node->service.store = options->store;
    node->service.find_problems = node_find_problems;
    node->service.report_self = node_report_self;
    arena_init(&node->arena, SIZE_MAX / 2);
    env_timer_init(&node->registration_timer, node_registration_timeout, node);
    rpc_gate_init(&node->gate, node->env, 0, 0);
    node_tune_gate(node, config_int32(options->config, "max.connections"),
                   config_int32(options->config, "max.connections.per.ip"));
    node->logins = credentials_create(options->config, options->secret);
    status = node_read_credentials(node, problem);
    if (status == STATUS_OK) {
        status = node_open_directories(node, problem);
    }
    if (status != STATUS_OK) {
        audit_log_destroy(node->audit);
        credentials_destroy(node->logins);
        keystore_destroy(node->security);
        image_unref(node->image);
        rpc_gate_deinit(&node->gate);
        arena_deinit(&node->arena);
        memory_free(node);
        return status;
    }
    node->gate.quotas = quota_ledger_create();
    node->gate.image = &node->image;
    node_init_budgets(node);
    node->event_reports = event_reports_create(node->env);
    node->service.shards = memory_alloc_zero(node->service.shard_count, sizeof(*node->service.shards));
    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        node_create_shard(node, i);
    }
    node_checkpoint_init(node);
    *out = node;
    return STATUS_OK;
}

static enum status node_listen(struct node *node, char problem[NODE_PROBLEM_MAX])
{
    const struct config_listener *wanted =
        server_config_listeners(node->options.config, &node->arena, &node->service.listener_count);

    struct listener_options sockets = server_config_sockets(node->options.config);
    struct string *names = arena_need(&node->arena, node->service.listener_count, sizeof(*names));

    node->listeners = arena_need(&node->arena, node->service.listener_count, sizeof(*node->listeners));
    node->service.listener_names = names;
    for (size_t i = 0; i < node->service.listener_count; i++) {
        struct node_listener *listener = &node->listeners[i];
        enum status status;

        listener->node = node;
        listener->index = (uint32_t)i;
        names[i] = wanted[i].name;
        status = net_listen(node->env->net, wanted[i].address.host.data, wanted[i].address.port, node_accepted,
                            listener,
                            &listener->listener);
        if (status != STATUS_OK) {
            snprintf(problem, NODE_PROBLEM_MAX, "cannot listen on %.*s port %u: %s; %s",
                     STRING_ARGS(wanted[i].address.host),
                     wanted[i].address.port, status_text(status),
                     status == STATUS_ADDRESS_IN_USE ? "stop the process that uses the port, or change `listeners`"
                                                     : "check `listeners`");
            return status;
        }
        sockets.tls = keystore_of_listener(node->security, wanted[i].name);
        listener_tune(listener->listener, &sockets);
    }
    return STATUS_OK;
}

/* The host that clients are told of a listener on every interface. */
static struct string node_advertise(const struct node *node, const struct config_listener *listener)
{
    const char *host = node->options.host != NULL ? node->options.host : "localhost";

    trace_info("advertised_host", T_STRING("listener", listener->name), T_TEXT("host", host),
               T_TEXT("why", node->options.host != NULL ? "the listener binds to all interfaces, and this is the "
                                                          "machine's address"
                                                        : "the machine has no externally reachable address"),
               T_TEXT("to_change", "set advertised.listeners"));
    return string_of(host);
}

static void node_describe_listeners(struct node *node)
{
    size_t count;
    const struct config_listener *advertised =
        server_config_advertised(node->options.config, &node->arena, &count);
    struct controller_link_listener *listeners = arena_need(&node->arena, count, sizeof(*listeners));

    for (size_t i = 0; i < count; i++) {
        listeners[i].name = advertised[i].name;
        listeners[i].protocol = advertised[i].protocol;
        listeners[i].host =
            advertised[i].address.host.size > 0 ? advertised[i].address.host : node_advertise(node, &advertised[i]);
        listeners[i].port = advertised[i].address.port;
        for (size_t j = 0; j < node->service.listener_count && listeners[i].port == 0; j++) {
            if (string_equal(node->service.listener_names[j], listeners[i].name)) {
                listeners[i].port = listener_port(node->listeners[j].listener);
            }
        }
    }
    node->link_options.listeners = listeners;
    node->link_options.listener_count = count;
}

static void node_describe_controllers(struct node *node)
{
    size_t count;
    const struct config_address *addresses = server_config_controllers(node->options.config, &node->arena, &count);
    struct controller_link_listener *controllers = arena_need(&node->arena, count, sizeof(*controllers));

    for (size_t i = 0; i < count; i++) {
        controllers[i].host = addresses[i].host;
        controllers[i].port = addresses[i].port;
        controllers[i].tls = keystore_of_controllers(node->security);
        controllers[i].identity = credentials_to_controllers(node->logins);
    }
    node->link_options.controllers = controllers;
    node->link_options.controller_count = count;
}

/* The failure of a directory is delivered in the next turn, and so before any metadata. */
static void node_begin_wals(struct node *node)
{
    struct shard *first = &node->service.shards[0];

    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        const enum status status = directories_wal_status(node->service.directories, i);

        if (status == STATUS_OK) {
            sync_method_log(node, i);
        } else {
            shard_directory_failed(first, (uint16_t)i, status);
        }
    }
}

enum status node_start(struct node *node, char problem[NODE_PROBLEM_MAX])
{
    const struct config *config = node->options.config;
    enum status status = node_listen(node, problem);

    if (status != STATUS_OK) {
        return status;
    }
    node_read_restore_marks(node);
    node->link_options = (struct controller_link_options){
        .env = node->env,
        .node_id = node->id,
        .config = config,
        .directory = directories_path(node->service.directories, 0),
        .cluster_id = node->service.cluster_id[0] != '\0' ? string_of(node->service.cluster_id) : STRING_NULL,
        .incarnation_id = node->incarnation.registration.incarnation_id,
        .rack = config_string(config, "broker.rack"),
        .log_dirs = directories_ids(node->service.directories),
        .log_dir_epochs = node->incarnation.directory_epochs,
        .log_dir_count = directories_count(node->service.directories),
        .previous_broker_epoch = node->incarnation.registration.previous_epoch,
        .restored_offset = node->restore_seen,
        .heartbeat_ms = (uint32_t)config_int64(config, "broker.heartbeat.interval.ms"),
        .probes = config_int32(config, "broker.silence.timeout.ms") > 0,
        .request_timeout_ms = (uint32_t)config_int64(config, "controller.quorum.request.timeout.ms"),
        .retry_backoff_ms = (uint32_t)config_int64(config, "controller.quorum.retry.backoff.ms"),
        .partitions_at_once = node->options.partitions_at_once,
        .agreed_time = &node->agreed_time,
    };
    node->link_options.features = node_features(&node->link_options.feature_count);
    node_describe_listeners(node);
    node_describe_controllers(node);
    status = directories_begin(node->service.directories);
    if (status != STATUS_OK) {
        snprintf(problem, NODE_PROBLEM_MAX, "cannot write to a log directory: %s", status_text(status));
        return status;
    }
    node_begin_wals(node);
    node->state = NODE_STARTING;
    env_timer_start(node->env, &node->registration_timer,
                    (uint64_t)config_int64(config, "initial.broker.registration.timeout.ms") * NS_PER_MS);
    node_create_watch(node);
    address_delay_init(&node->address_delay, config, env_now_ns(node->env));
    node->service.link = controller_link_create(&node->link_options, &NODE_LINK_HANDLER, node);
    event_reports_start(node->event_reports, node->service.link, node->link_options.request_timeout_ms);
    node->alter_partition_sender =
        alter_partition_sender_create(node->env, node->id, node->service.link, node->link_options.request_timeout_ms);
    node->place_reports = directory_assignments_create(
        &(struct directory_assignments_options){.env = node->env,
                                                .node_id = node->id,
                                                .link = node->service.link,
                                                .controller = node->alter_partition_sender,
                                                .timeout_ms = node->link_options.request_timeout_ms,
                                                .lost = node_loss_told,
                                                .context = node});
    return STATUS_OK;
}

/* --- stopping --- */

static void node_finish_stop(void *context)
{
    struct node *node = context;

    node->state = NODE_STOPPED;
    trace_info("node_stopped", T_INT("node", node->id));
    node->stopped(node->stopped_context);
}

/* A mark would keep the next start from repairing what it covers: every partition there must be in order. */
static bool node_left_clean(const struct node *node, size_t directory)
{
    bool clean = !directories_failed(node->service.directories, directory) &&
                 directories_may_be_clean(node->service.directories, directory);

    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        clean = clean && replica_set_left_clean(&node->service.shards[i].replicas, (uint16_t)directory);
    }
    return clean;
}

/* True if a loop could not make durable what it had written there. The directory is out of service then: what the
 * system still shows of its files may be gone when they are read again, so the next start must not believe that a
 * killed process has left them. Only now, since the last checkpoint may say that it has. */
static bool node_lost_directory(struct node *node, size_t directory)
{
    bool lost = false;

    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        lost = lost || (node->service.shards[i].replicas.failed >> directory & 1) != 0;
    }
    if (lost) {
        (void)directories_fail(node->service.directories, directory);
    }
    return lost;
}

static void node_stop_watch(void *context)
{
    struct node *node = context;

    if (node->stall_watch != NULL) {
        directory_watch_stop(node->directory_watch);
        stall_watch_stop(node->stall_watch, node_finish_stop, node);
    } else {
        node_finish_stop(node);
    }
}

static void node_leave_cluster(void *context)
{
    struct node *node = context;

    directory_assignments_destroy(node->place_reports);
    node->place_reports = NULL;
    alter_partition_sender_destroy(node->alter_partition_sender);
    node->alter_partition_sender = NULL;
    event_reports_stop(node->event_reports);
    controller_link_stop(node->service.link, node_stop_watch, node);
}

static void node_mark_clean(struct node *node)
{
    const int64_t epoch = controller_link_broker_epoch(node->service.link);

    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        enum status status;

        if (node_lost_directory(node, i) || !node_left_clean(node, i)) {
            continue;
        }
        status = log_directory_clean_write(node->env->disk, directories_path(node->service.directories, i), epoch);
        if (status != STATUS_OK) {
            trace_error("clean_mark_failed", T_TEXT("path", directories_path(node->service.directories, i)),
                        T_STATUS("why", status));
        }
    }
    directory_assignments_stop(node->place_reports);
    alter_partition_sender_stop(node->alter_partition_sender, node_leave_cluster, node);
}

/* A loop's share of the stop: its server first, then its logs. */
struct shard_stop {
    struct env_job job;
    struct shard *shard;
    struct broadcast *broadcast;
    struct env_timer timer;
};

static void shard_stop_done(struct env_job *job)
{
    struct shard_stop *stop = CONTAINER_OF(job, struct shard_stop, job);
    struct shard *shard = stop->shard;
    struct broadcast *broadcast = stop->broadcast;

    memory_free(stop);
    broadcast_done(shard, broadcast);
}

static void shard_shut_logs(struct env_job *job)
{
    struct shard_stop *stop = CONTAINER_OF(job, struct shard_stop, job);

    /* The loop waits for this job and touches none of its logs meanwhile. */
    replica_set_shutdown(&stop->shard->replicas);
}

static void shard_wait_for_logs(void *context)
{
    struct shard_stop *stop = context;

    if (!shard_components_idle(stop->shard) || (stop->shard->index == 0 && node_of_shard(stop->shard)->load.sampling)) {
        env_timer_start(stop->shard->env, &stop->timer, 5 * NS_PER_MS);
        return;
    }
    replica_set_detach(&stop->shard->replicas);
    stop->job.work = shard_shut_logs;
    stop->job.done = shard_stop_done;
    env_submit(stop->shard->env, ENV_LANE_BACKGROUND, &stop->job);
}

static void shard_server_stopped(void *context)
{
    struct shard_stop *stop = context;

    env_timer_init(&stop->timer, shard_wait_for_logs, stop);
    env_timer_start(stop->shard->env, &stop->timer, 0);
}

static void shard_stop(struct shard *shard, struct broadcast *broadcast)
{
    struct shard_stop *stop = memory_alloc_zero(1, sizeof(*stop));

    stop->shard = shard;
    stop->broadcast = broadcast;
    shard_components_stop(shard);
    rpc_server_stop(shard->server, shard_server_stopped, stop);
}

/* One loop hears of lost pages, and the syncs of the others succeed without them: their recovery points must not be
 * written down. */
static void node_note_dropped(struct node *node)
{
    uint64_t dropped = 0;

    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        dropped |= node->service.shards[i].replicas.dropped;
    }
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        if ((dropped >> i & 1) != 0) {
            (void)directories_fail(node->service.directories, i);
        }
    }
}

static void node_shards_stopped(struct broadcast *broadcast)
{
    struct node *node = CONTAINER_OF(broadcast->service, struct node, service);

    broadcast_destroy(broadcast);
    node_note_dropped(node);
    node_checkpoint_start(node, node_mark_clean);
}

static void node_stop_shards(void *context)
{
    struct node *node = context;
    struct list *link;

    if (node->stop_round_started) {
        return;
    }
    node->stop_round_started = true;
    env_timer_stop(node->env, &node->stop_timer);
    env_timer_stop(node->env, &node->checkpoint_timer);
    node_publish_end(node);
    node_tell_losses(node);
    for (size_t i = 0; i < node->service.listener_count; i++) {
        listener_close(node->listeners[i].listener);
    }
    while ((link = list_take_first(&node->waiting_connections)) != NULL) {
        struct waiting_connection *waiting = LIST_ENTRY(link, struct waiting_connection, link);

        net_refuse(node->env->net, waiting->accepted);
        rpc_place_leave(waiting->place, node->env);
        memory_free(waiting);
    }
    shard_broadcast(&node->service, shard_stop, node_shards_stopped, NULL);
}

void node_stop(struct node *node, void (*done)(void *context), void *context)
{
    ASSERT(node->state == NODE_STARTING || node->state == NODE_RUNNING);
    trace_info("node_stopping", T_INT("node", node->id));
    node->state = NODE_STOPPING;
    keystore_stop(node->security);
    credentials_stop(node->logins);
    node->stopped = done;
    node->stopped_context = context;
    env_timer_stop(node->env, &node->registration_timer);
    env_timer_init(&node->stop_timer, node_stop_shards, node);
    if (!node->ready || !config_boolean(node->options.config, "controlled.shutdown.enable")) {
        node_stop_shards(node);
        return;
    }
    env_timer_start(node->env, &node->stop_timer, NODE_STOP_PATIENCE_NS);
    controller_link_want_stop(node->service.link);
}

void node_stop_now(struct node *node)
{
    if (node->state == NODE_STOPPING) {
        node_stop_shards(node);
    }
}

void node_destroy(struct node *node)
{
    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        struct shard *shard = &node->service.shards[i];

        rpc_server_destroy(shard->server);
        shard_components_destroy(shard);
        image_unref(shard->image);
    }
    memory_free(node->service.shards);
    if (node->service.link != NULL) {
        controller_link_destroy(node->service.link);
    }
    event_reports_destroy(node->event_reports);
    stall_watch_destroy(node->stall_watch);
    directory_watch_destroy(node->directory_watch);
    node_drop_strays(node);
    buffer_deinit(&node->load.loads);
    buffer_deinit(&node->load.moving);
    buffer_deinit(&node->load.directories);
    directories_close(node->service.directories);
    audit_log_destroy(node->audit);
    credentials_destroy(node->logins);
    keystore_destroy(node->security);
    image_unref(node->image);
    topic_wishes_free(&node->service);
    quota_ledger_destroy(node->gate.quotas);
    rpc_gate_deinit(&node->gate);
    arena_deinit(&node->arena);
    memory_free(node);
}

/* --- questions --- */

bool node_ready(const struct node *node)
{
    return node->ready;
}

const char *node_doing(const struct node *node)
{
    if (node->state >= NODE_STOPPING) {
        return node->stop_round_started ? "flushing its logs" : "transferring leadership to other nodes";
    }
    if (node->ready) {
        return "serving clients";
    }
    return env_timer_active(&node->registration_timer) ? "looking for the active controller"
                                                       : "catching up with the cluster's metadata";
}
