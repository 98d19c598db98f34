/* See flooder.h. */
#include "tests/sim/access/flooder.h"

#include "tests/sim/access/tenant.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/layout.h"
#include "wire/produce.h"

#include <inttypes.h>

#define PACE_MOST_NS (20 * NS_PER_MS)
#define BYTES_MOST 4000
#define PRODUCE_VERSION 9
/* A node's clock may run faster than the world's. */
#define CLOCK_MARGIN 1.1

SITUATIONS("flooder is throttled");

static void flood_done(void *context, const void *message)
{
    struct flooder *flooder = context;
    const struct produce_response *response = message;
    struct flooded_connection *connection = &flooder->connections[flooder->node];
    const struct scene *scene = flooder->caller.options.scene;
    double seconds;

    if (response == NULL) {
        return;
    }
    /* Correlation ids start again on a new connection. */
    if (flooder->caller.call.correlation_id != connection->correlation_id + 1 || connection->bytes == 0) {
        *connection = (struct flooded_connection){.begin_ns = flooder->caller.sent_ns};
    }
    seconds = (double)(sim_now_ns(scene->world) - connection->begin_ns) / (double)NS_PER_SECOND;
    if ((double)connection->bytes > flooder->rate * (seconds + 1) * CLOCK_MARGIN) {
        sim_fail(scene->world, "%s has served %" PRId64 " bytes in %.3f s under a quota of %d bytes per second",
                 scene->hosts[flooder->node], connection->bytes, seconds, flooder->rate);
    }
    connection->correlation_id = flooder->caller.call.correlation_id;
    connection->bytes += flooder->size;
    if (response->throttle_time_ms > 0) {
        flooder->throttled = true;
        sim_reached(scene->world, "flooder is throttled");
    }
}

static void flooder_act(void *context)
{
    static const uint8_t zeros[BYTES_MOST];
    struct flooder *flooder = context;
    struct caller *caller = &flooder->caller;
    const struct scene *scene = caller->options.scene;
    struct produce_request_topic_data_partition_data partition = {0};
    struct produce_request_topic_data topic = {
        .name = STRING("flooded"), .partition_data = &partition, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = 1, .timeout_ms = AGENT_TIMEOUT_MS, .topic_data = &topic, .topic_data_count = 1};
    struct rpc_client *rpc;

    if (flooder->resting) {
        return;
    }
    if (caller_chance(caller, 20)) {
        flooder->node = (unsigned)caller_draw(caller, 0, (int32_t)scene->shape.nodes - 1);
    }
    rpc = agent_reach(&caller->agent, string_of(scene->hosts[flooder->node]), CLUSTER_TENANT_PORT);
    if (rpc != NULL) {
        flooder->size = caller_draw(caller, 1, BYTES_MOST);
        partition.records = (struct records){.data = zeros, .size = (size_t)flooder->size};
        caller_send(caller, rpc, API_PRODUCE, PRODUCE_VERSION, &request, flood_done);
    }
}

void flooder_add(struct flooder *flooder, struct scene *scene)
{
    const struct caller_options options = {.scene = scene,
                                           .pace_most_ns = PACE_MOST_NS,
                                           .identity = &flooder->identity,
                                           .act = flooder_act,
                                           .context = flooder};

    *flooder = (struct flooder){.identity = tenant_identity(FLOODER_USER)};
    caller_add(&flooder->caller, "flooder", 1, &options);
    /* With one request per long round trip it would stay within its quota. */
    layout_place_everywhere(flooder->caller.process);
    flooder->rate = caller_draw(&flooder->caller, BYTES_MOST / 2, BYTES_MOST * 5);
}
