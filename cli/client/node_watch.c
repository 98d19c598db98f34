/* See node_watch.h. */
#include "cli/client/node_watch.h"

#include "common/base/memory.h"
#include "common/client/call.h"
#include "wire/metadata.h"

/* The node that is asked may be the one that hangs; then the next question goes to another. A slow link costs no more
 * than that. */
#define QUESTION_TIMEOUT_MS 1500

struct node_watch {
    struct kafka_client *watched;
    struct kafka_client client;
    struct kafka_call call;
    struct metadata_request request;
    bool asking;
    uint64_t next_ns;
    size_t missing; /* how many of the watched client's nodes the last response did not list */
};

static bool is_listed(const struct metadata_response *body, int32_t id)
{
    for (int32_t i = 0; i < body->brokers_count; i++) {
        if (body->brokers[i].node_id == id) {
            return true;
        }
    }
    return false;
}

/* An attempt to connect is left to its timeout: if it were closed, a waiting call would start another. */
static void close_if_open(struct kafka_server *server)
{
    if (rpc_channel_is_open(&server->channel)) {
        rpc_channel_close(&server->channel);
    }
}

static void close_unlisted(struct node_watch *watch, const struct metadata_response *body)
{
    const size_t missing_before = watch->missing;

    watch->missing = 0;
    LIST_EACH(link, &watch->watched->servers)
    {
        struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (!server->controller && server->id >= 0 && !is_listed(body, server->id)) {
            watch->missing++;
            close_if_open(server);
        }
    }
    /* A bootstrap address that no node advertises may lead to the node that has just gone. It is closed only once,
     * because it may as well lead to a healthy node that needs time for a request. */
    LIST_EACH(link, &watch->watched->servers)
    {
        struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (server->bootstrap && server->id < 0 && watch->missing > missing_before) {
            close_if_open(server);
        }
    }
}

static void question_done(struct kafka_call *call)
{
    struct node_watch *watch = call->context;
    const struct metadata_response *body = call->response;

    if (body != NULL && body->brokers_count > 0) {
        close_unlisted(watch, body);
    }
    /* A node that is cut off from its cluster keeps listing itself, so the open connections take turns. */
    if (call->server != NULL) {
        kafka_server_demote(call->server);
    }
    kafka_call_deinit(call);
    watch->asking = false;
}

void node_watch_await(struct node_watch *watch, uint64_t due_ns)
{
    const uint64_t now_ns = env_now_ns(watch->client.env);

    if (now_ns < due_ns + NODE_WATCH_LATE_NS || watch->asking || now_ns < watch->next_ns) {
        return;
    }
    LIST_EACH(link, &watch->watched->servers)
    {
        const struct kafka_server *server = LIST_ENTRY(link, struct kafka_server, link);

        if (!server->controller && server->id >= 0) {
            kafka_client_bootstrap(&watch->client, string_of(server->host), server->port);
        }
    }
    watch->asking = true;
    watch->next_ns = now_ns + NODE_WATCH_PAUSE_NS;
    watch->call = (struct kafka_call){.key = API_METADATA,
                                      .version_min = METADATA_REQUEST_VERSION_MIN,
                                      .version_max = INT16_MAX,
                                      .request = &watch->request,
                                      .timeout_ms = QUESTION_TIMEOUT_MS,
                                      .done = question_done,
                                      .context = watch};
    kafka_call_start(&watch->client, &watch->call);
}

struct node_watch *node_watch_create(struct kafka_client *watched)
{
    struct node_watch *watch = memory_alloc_zero(1, sizeof(*watch));
    const struct kafka_client_options options = {.connection = watched->options.connection,
                                                 .reconnect_ms = watched->options.reconnect_ms};

    watch->watched = watched;
    kafka_client_init(&watch->client, watched->env, &options);
    return watch;
}

void node_watch_stop(struct node_watch *watch)
{
    if (watch != NULL) {
        kafka_call_deinit(&watch->call);
        kafka_client_stop(&watch->client);
    }
}

void node_watch_destroy(struct node_watch *watch)
{
    if (watch != NULL) {
        kafka_client_deinit(&watch->client);
        memory_free(watch);
    }
}
