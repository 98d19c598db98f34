/* See link.h. The link's loop runs only while its thread waits. */
#include "controller/console/sample/link.h"

#include "common/base/memory.h"
#include "common/rpc/client_ids.h"
#include "common/rpc/server/auth/access.h"
#include "common/runtime/runtime.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"
#include "common/wire/error.h"

#include <stdio.h>

/* How often a wait looks at `stopping`. */
#define SLICE_NS (50 * NS_PER_MS)
/* Longer than any request or survey: calls have their own timeouts, and link_begin ends the pauses. */
#define LONG_MS 60000
#define LOOP_DESCRIPTORS 6

struct link {
    struct link_settings *settings;
    struct runtime_loop *loop;  /* NULL until the first call */
    struct kafka_client client; /* valid with `loop` */
    const struct image *image;
    const struct rpc_request *sender;
    struct arena arena; /* of the calls */
    struct list pending;
    struct list finished;
    size_t running; /* calls and queries */
    bool fresh;     /* the client was not used since link_begin */
    uint32_t throttle_ms;
    long descriptors; /* that it has taken from the settings' budget */
};

struct link *link_create(struct link_settings *settings)
{
    struct link *link = memory_alloc_zero(1, sizeof(*link));

    link->settings = settings;
    arena_init(&link->arena, SIZE_MAX / 2);
    list_init(&link->pending);
    list_init(&link->finished);
    return link;
}

static bool take_descriptors(struct link *link, long count)
{
    if (atomic_fetch_sub(&link->settings->descriptors, count) >= count) {
        link->descriptors += count;
        return true;
    }
    atomic_fetch_add(&link->settings->descriptors, count);
    return false;
}

static void return_descriptors(struct link *link, long count)
{
    link->descriptors -= count;
    atomic_fetch_add(&link->settings->descriptors, count);
}

const struct endpoint_image *link_endpoint(const struct link_settings *settings, const struct broker_image *node)
{
    const bool named = settings->node_listener.size > 0;

    for (int32_t i = 0; i < node->endpoint_count; i++) {
        if (named ? string_equal(node->endpoints[i].name, settings->node_listener)
                  : node->endpoints[i].security_protocol == (int16_t)settings->protocol) {
            return &node->endpoints[i];
        }
    }
    return named || node->endpoint_count == 0 ? NULL : node->endpoints;
}

/* `options` has the credentials for controllers, which nodes accept too if they have the same members. */
static enum status aim_at_node(const struct link *link, int32_t id, char host[NET_HOST_MAX + 1],
                               struct rpc_client_options *options)
{
    const struct endpoint_image *endpoint = link_endpoint(link->settings, image_broker(link->image, id));

    if (endpoint == NULL) {
        return STATUS_LOGIN_REFUSED;
    }
    const bool encrypted = security_is_encrypted((enum security_protocol)endpoint->security_protocol);
    const bool sasl = security_needs_sasl((enum security_protocol)endpoint->security_protocol);

    if ((encrypted && options->tls == NULL) || (sasl && options->identity == NULL)) {
        return STATUS_LOGIN_REFUSED;
    }
    (void)snprintf(host, NET_HOST_MAX + 1, "%.*s", STRING_ARGS(endpoint->host));
    options->port = endpoint->port;
    options->tls = encrypted ? options->tls : NULL;
    options->identity = sasl ? options->identity : NULL;
    return STATUS_OK;
}

struct quorum_members link_members(const struct link *link)
{
    struct quorum_members members;

    pthread_mutex_lock(&link->settings->members_lock);
    members = link->settings->members;
    pthread_mutex_unlock(&link->settings->members_lock);
    return members;
}

static enum status find_address(void *context, const struct kafka_server *server, char host[NET_HOST_MAX + 1],
                                struct rpc_client_options *options)
{
    struct link *link = context;
    /* The ids by which a listener that only presumes membership recognizes a member's own requests. */
    const char *own_id = server->controller ? RPC_FORWARD_NODE_CLIENT_ID : LAG_CLIENT_ID;
    const struct quorum_members members = link_members(link);
    const struct quorum_member *member = server->controller ? members_find(&members, server->id) : NULL;

    options->tls = keystore_of_controllers(link->settings->keystore);
    options->identity = credentials_to_controllers(link->settings->credentials);
    options->client_id = link->sender != NULL ? CONSOLE_CLIENT_ID : own_id;
    enum status status = server->controller ? STATUS_UNREACHABLE : aim_at_node(link, server->id, host, options);

    if (member != NULL) {
        (void)snprintf(host, NET_HOST_MAX + 1, "%s", member->host);
        options->port = member->port;
        status = STATUS_OK;
    }
    return status == STATUS_OK && !take_descriptors(link, 1) ? STATUS_NO_DESCRIPTORS : status;
}

static bool node_is_up(const struct link *link, int32_t id)
{
    const struct broker_image *node = image_broker(link->image, id);

    return node != NULL && !node->fenced;
}

static int32_t find_leader(void *context, struct string name, int32_t index)
{
    const struct link *link = context;
    const struct topic_image *topic = image_topic_by_name(link->image, name);
    struct partition_image partition;

    return topic != NULL && topic_image_partition(topic, index, &partition) && node_is_up(link, partition.leader)
               ? partition.leader
               : -1;
}

static void on_changed(void *context, struct kafka_server *server)
{
    return_descriptors(context, server->channel.client == NULL ? 1 : 0);
}

static void on_observed(void *context, const struct kafka_server *server UNUSED, const struct rpc_call *rpc,
                        uint64_t sent_ns UNUSED)
{
    struct link *link = context;
    const uint32_t throttle_ms = rpc->status == STATUS_OK ? rpc_call_throttle_ms(rpc) : 0;

    link->throttle_ms = throttle_ms > link->throttle_ms ? throttle_ms : link->throttle_ms;
}

static void on_done(void *context)
{
    struct link *link = context;

    link->running--;
    env_stop(link->client.env);
}

static void on_call_done(struct kafka_call *kafka)
{
    struct call *call = CONTAINER_OF(kafka, struct call, kafka);

    call->status = kafka->status;
    call->response = kafka->response;
    on_done(kafka->context);
}

static void stop_loop(void *env)
{
    env_stop(env);
}

/* Runs the loop until something has happened, for at most `ns`. */
static void link_run(const struct link *link, uint64_t ns)
{
    struct env *env = runtime_loop_env(link->loop);
    struct env_timer timer;

    env_timer_init(&timer, stop_loop, env);
    env_timer_start(env, &timer, ns);
    runtime_loop_run(link->loop);
    env_timer_stop(env, &timer);
}

static void link_await_closing(const struct link *link)
{
    LIST_EACH(at, &link->client.servers)
    {
        while (LIST_ENTRY(at, struct kafka_server, link)->channel.state == RPC_CHANNEL_CLOSING) {
            link_run(link, NS_PER_MS);
        }
    }
}

/* False if the console is stopping: the caller must then cancel what it has started. */
static bool link_await(struct link *link)
{
    while (link->running > 0 && !atomic_load(&link->settings->stopping)) {
        link_run(link, SLICE_NS);
    }
    const bool done = link->running == 0;

    link->running = 0;
    if (done) {
        kafka_client_drop_stalled(&link->client);
        link_await_closing(link);
    }
    return done;
}

/* Prepares the client for a call or a query. False if there are no descriptors for its loop. */
static bool link_open(struct link *link)
{
    static const struct kafka_directory DIRECTORY = {find_address, find_leader};

    if (link->loop == NULL && take_descriptors(link, LOOP_DESCRIPTORS)) {
        const struct kafka_client_options options = {
            .connection = {.connect_timeout_ms = LONG_MS, .response_size_max = LINK_RESPONSE_MAX},
            .directory = &DIRECTORY,
            .reconnect_ms = LONG_MS,
            .changed = on_changed,
            .observed = on_observed,
            .context = link};

        link->loop = runtime_loop_create(&(struct runtime_options){.workers = link->settings->workers});
        if (link->loop == NULL) {
            return_descriptors(link, LOOP_DESCRIPTORS);
            return false;
        }
        kafka_client_init(&link->client, runtime_loop_env(link->loop), &options);
    }
    if (link->loop != NULL) {
        /* Timers count from the loop's last turn, so the loop must turn before one starts. After link_begin it also
         * notices the connections that servers have closed meanwhile, which is no failure of this request. */
        link_run(link, 0);
        if (link->fresh) {
            link_run(link, 0);
            kafka_client_forget_failures(&link->client);
        }
        link->client.sender = link->sender;
        link->fresh = false;
    }
    return link->loop != NULL;
}

void link_begin(struct link *link, const struct image *image, const struct rpc_request *sender)
{
    link->image = image;
    link->sender = sender;
    link->fresh = true;
}

const struct image *link_image(const struct link *link)
{
    return link->image;
}

struct call *link_add(struct link *link, struct server_id server, int16_t key, int16_t version, const void *request)
{
    struct call *call = arena_need(&link->arena, 1, sizeof(*call));

    *call = (struct call){.server = server,
                          .status = STATUS_TIMEOUT,
                          .kafka = {.route.kind = KAFKA_TO_SERVER,
                                    .key = key,
                                    .version_min = version,
                                    .version_max = version,
                                    .request = request,
                                    .done = on_call_done,
                                    .context = link}};
    list_append(&link->pending, &call->link);
    return call;
}

void link_wait(struct link *link, uint32_t timeout_ms)
{
    const bool open = !list_empty(&link->pending) && link_open(link);

    for (struct list *at; (at = list_take_first(&link->pending)) != NULL;) {
        struct call *call = LIST_ENTRY(at, struct call, link);

        list_append(&link->finished, at);
        if (!open || (call->server.controller ? call->server.id < 0 : !node_is_up(link, call->server.id))) {
            call->status = open ? STATUS_UNREACHABLE : STATUS_NO_DESCRIPTORS;
            continue;
        }
        call->kafka.route.server = kafka_server_of(&link->client, call->server.id, call->server.controller);
        call->kafka.timeout_ms = timeout_ms;
        link->running++;
        kafka_call_start(&link->client, &call->kafka);
    }
    if (open && !link_await(link)) {
        LIST_EACH(at, &link->finished)
        {
            struct call *call = LIST_ENTRY(at, struct call, link);

            if (call->response == NULL) {
                kafka_call_deinit(&call->kafka);
            }
        }
    }
}

struct call **link_ask_nodes(struct link *link, int16_t key, int16_t version, const void *request, uint32_t timeout_ms)
{
    const size_t count = image_broker_count(link->image);
    struct call **calls = arena_need(&link->arena, count + 1, sizeof(struct call *));

    for (size_t i = 0; i < count; i++) {
        calls[i] = link_add(link, node_server(image_broker_at(link->image, i)->id), key, version, request);
    }
    link_wait(link, timeout_ms);
    return calls;
}

static void on_own_call_done(struct kafka_call *call)
{
    on_done(call->context);
}

void link_call(struct link *link, struct kafka_call *calls, size_t count, uint32_t timeout_ms)
{
    const bool open = link_open(link);

    for (struct kafka_call *call = calls; call < calls + count; call++) {
        const bool to_node = call->route.kind == KAFKA_TO_SERVER;

        if (!open || (to_node && !node_is_up(link, call->route.id))) {
            call->status = open ? STATUS_UNREACHABLE : STATUS_NO_DESCRIPTORS;
            continue;
        }
        call->route.server = to_node ? kafka_server_of(&link->client, call->route.id, false) : NULL;
        call->timeout_ms = timeout_ms;
        call->done = on_own_call_done;
        call->context = link;
        link->running++;
        kafka_call_start(&link->client, call);
    }
    if (open && !link_await(link)) {
        for (struct kafka_call *call = calls; call < calls + count; call++) {
            kafka_call_deinit(call);
            call->status = STATUS_TIMEOUT;
        }
    }
}

void link_offsets(struct link *link, struct offsets_options options, struct partition_offsets *rows, size_t count)
{
    struct offsets_query query = {options, rows, count, .done = on_done, .context = link};

    if (!link_open(link)) {
        for (size_t i = 0; i < count; i++) {
            rows[i].start = rows[i].end = rows[i].at_time = KAFKA_UNKNOWN;
            rows[i].error = ERROR_NETWORK_EXCEPTION;
        }
        return;
    }
    link->running++;
    offsets_query_start(&link->client, &query);
    (void)link_await(link);
    offsets_query_cancel(&query);
}

void link_lag(struct link *link, struct offsets_options options, struct lag_position *positions, size_t count)
{
    struct lag_query query = {options, true, positions, count, .done = on_done, .context = link};

    if (count > 0 && link_open(link)) {
        link->running++;
        lag_query_start(&link->client, &query);
        (void)link_await(link);
        lag_query_cancel(&query);
    }
}

void call_release(struct call *call)
{
    kafka_call_deinit(&call->kafka);
    list_remove(&call->link);
    call->response = NULL;
}

uint32_t link_take_throttle_ms(struct link *link)
{
    const uint32_t throttle_ms = link->throttle_ms;

    link->throttle_ms = 0;
    return throttle_ms;
}

void link_end(struct link *link)
{
    while (!list_empty(&link->finished)) {
        call_release(LIST_ENTRY(link->finished.next, struct call, link));
    }
    arena_reset(&link->arena);
}

void link_destroy(struct link *link)
{
    if (link->loop != NULL) {
        kafka_client_stop(&link->client);
        link_await_closing(link);
        kafka_client_deinit(&link->client);
        runtime_loop_destroy(link->loop);
    }
    return_descriptors(link, link->descriptors);
    arena_deinit(&link->arena);
    memory_free(link);
}
