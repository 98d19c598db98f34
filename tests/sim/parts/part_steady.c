/* Part `steady`: the ISR under steady writes, before any fault. A topic has one partition per node, and the first gets
 * a record every few milliseconds, so a distant or slow follower never has the leader's whole log. The load is light:
 * every replica can keep up. The bounds grow with the layout (sim_bound_ns).
 *
 *     I1 a follower that has restarted is in every ISR within JOIN_NS of being ready
 *     I2 no other replica leaves an ISR and no other node is fenced: not during that restart, not by the elections in
 *        the other partitions, not when the connections between two servers are reset, and not as time passes
 *     I3 meanwhile the high watermark never stands still for longer than STALL_NS */
#include "common/base/ids.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/caller.h"
#include "tests/sim/clients/producer.h"
#include "tests/sim/situations.h"
#include "tests/sim/thresholds.h"
#include "tests/sim/world/layout.h"
#include "tests/sim/world/world.h"
#include "wire/create_topics.h"
#include "wire/elect_leaders.h"
#include "wire/produce.h"

SITUATIONS("distant follower joined under load", "slow follower joined under load", "reset without a change of ISR");

#define TOPIC LEDGER_FOREIGN_PREFIX "steady"
#define NODES 3
#define NOBODY (-1)
#define PACE_MOST_NS (30 * NS_PER_MS)
#define JOIN_NS (3 * NS_PER_SECOND)
#define STALL_NS (1500 * NS_PER_MS)
#define LAG_MS 2000
#define DOWN_MOST_NS NS_PER_SECOND
#define NOTABLE_NS (15 * NS_PER_MS)

struct steady {
    struct scene *scene;
    struct caller writer;
    struct caller admin;
    struct uuid topic_id;
    int32_t leader; /* of the first partition */
    int32_t absent; /* the node that restarts, or NOBODY */
    bool joined[NODES]; /* by partition: `absent` has returned to its ISR */
    bool returning;     /* `absent` has left every ISR and was started again */
    bool writing;
    int64_t high_watermark;
    uint64_t advanced_ns; /* when it last changed */
};

static struct sim_process *node_process(const struct steady *part, int32_t id)
{
    return cluster_node(part->scene->cluster, (unsigned)(id - CLUSTER_NODE_ID_FIRST));
}

/* With acks=1 the pace does not depend on the followers, as with many producers. */
static void write_record(void *context)
{
    struct steady *part = context;
    const struct batch_options options = batch_options_default();
    const struct record_draft draft = {.timestamp = TIMESTAMP_NONE, .value = bytes_of("value", 5)};
    struct produce_request_topic_data_partition_data partition = {.index = 0};
    struct produce_request_topic_data topic = {
        .name = STRING(TOPIC), .partition_data = &partition, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = 1, .timeout_ms = AGENT_TIMEOUT_MS, .topic_data = &topic, .topic_data_count = 1};
    const char *host = sim_process_name(node_process(part, part->leader));
    struct rpc_client *rpc = agent_reach(&part->writer.agent, string_of(host), CLUSTER_NODE_PORT);
    struct batch_builder builder;

    if (rpc == NULL) {
        return;
    }
    batch_builder_init(&builder, &options);
    (void)!batch_builder_append(&builder, &draft);
    const struct space batch = batch_builder_finish(&builder);

    partition.records = (struct records){.data = batch.data, .size = batch.size};
    caller_send(&part->writer, rpc, API_PRODUCE, 9, &request, NULL);
    batch_builder_deinit(&builder);
}

static void stay_idle(void *context)
{
    (void)context;
}

static void check_isr(struct steady *part, int32_t index, const struct partition_image *row)
{
    for (int32_t id = CLUSTER_NODE_ID_FIRST; id < CLUSTER_NODE_ID_FIRST + NODES; id++) {
        const bool in_sync = ids_have(row->isr, row->isr_count, id);

        if (id == part->absent && !part->joined[index]) {
            part->joined[index] = part->returning && in_sync;
        } else if (!in_sync) {
            sim_fail(part->scene->world, "healthy node %d %s the ISR of " TOPIC "-%d", id,
                     image_broker(peek_image(part->scene->cluster), id)->fenced ? "is fenced and has left" : "has left",
                     index);
        }
    }
}

/* An observer, because a near follower can leave and return within milliseconds. */
static void check(void *context, const struct sim_process *process)
{
    struct steady *part = context;
    struct sim_world *world = part->scene->world;
    struct partition_image row;

    if (!part->writing) {
        return;
    }
    for (int32_t i = 0; i < NODES && peek_row(part->scene->cluster, part->topic_id, i, &row); i++) {
        check_isr(part, i, &row);
    }
    if (process != node_process(part, part->leader)) {
        return;
    }
    const struct partition *leader = peek_replica(part->scene->cluster, part->leader, part->topic_id, 0);

    if (leader != NULL && leader->high_watermark > part->high_watermark) {
        part->high_watermark = leader->high_watermark;
        part->advanced_ns = sim_now_ns(world);
    } else if (sim_now_ns(world) - part->advanced_ns > sim_bound_ns(world, STALL_NS)) {
        sim_fail(world, TOPIC "-0 commits nothing under steady writes");
    }
}

/* --- conditions, as sim_run_until takes them --- */

static bool topic_is_online(void *context)
{
    struct steady *part = context;
    const struct image *image = peek_image(part->scene->cluster);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, STRING(TOPIC)) : NULL;
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, 0, &row)) {
        return false;
    }
    part->topic_id = topic_image_id(topic);
    part->leader = row.leader;
    for (int32_t i = 0; i < NODES * NODES; i++) {
        if (peek_replica(part->scene->cluster, CLUSTER_NODE_ID_FIRST + i / NODES, part->topic_id, i % NODES) == NULL) {
            return false;
        }
    }
    return true;
}

static bool absent_has_left(void *context)
{
    const struct steady *part = context;
    struct partition_image row;

    for (int32_t i = 0; i < NODES; i++) {
        if (!peek_row(part->scene->cluster, part->topic_id, i, &row) ||
            ids_have(row.isr, row.isr_count, part->absent)) {
            return false;
        }
    }
    return !sim_process_running(node_process(part, part->absent));
}

static bool absent_has_joined(void *context)
{
    const struct steady *part = context;

    return memchr(part->joined, false, sizeof(part->joined)) == NULL;
}

/* --- steps; each returns false if the world has failed --- */

static bool ask(struct steady *part, int16_t key, int16_t version, const void *request)
{
    return caller_ask(&part->admin, part->scene->hosts[part->leader - CLUSTER_NODE_ID_FIRST], CLUSTER_NODE_PORT, key,
                      version, request, NULL) != NULL;
}

static bool run_for_half_the_lag_limit(const struct steady *part)
{
    sim_run_for(part->scene->world, sim_bound_ns(part->scene->world, LAG_MS * NS_PER_MS) / 2);
    return sim_failure(part->scene->world) == NULL;
}

static bool begin_writes(struct steady *part)
{
    struct create_topics_request_topics topic = {
        .name = STRING(TOPIC), .num_partitions = NODES, .replication_factor = NODES};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = AGENT_TIMEOUT_MS};

    sim_process_start(part->admin.process);
    if (!caller_take_over(&part->admin) || !ask(part, API_CREATE_TOPICS, 7, &request) ||
        !scene_wait(part->scene, topic_is_online, part, "the replicas of a new topic are online")) {
        return false;
    }
    sim_process_start(part->writer.process);
    part->writing = true;
    part->advanced_ns = sim_now_ns(part->scene->world);
    return run_for_half_the_lag_limit(part);
}

static bool restart_follower(struct steady *part)
{
    struct scene *scene = part->scene;
    const int32_t index = (part->leader - CLUSTER_NODE_ID_FIRST + caller_draw(&part->admin, 1, NODES - 1)) % NODES;
    struct sim_process *follower = cluster_node(scene->cluster, (unsigned)index);

    part->absent = CLUSTER_NODE_ID_FIRST + index;
    if (caller_chance(&part->admin, 2)) {
        cluster_stop(scene->cluster, follower);
    } else {
        sim_process_crash(follower, SIM_KILL);
    }
    if (!scene_wait(scene, absent_has_left, part, "a node that is down leaves every ISR")) {
        return false;
    }
    sim_run_for(scene->world, sim_between(scene->world, 0, DOWN_MOST_NS));
    sim_process_start(follower);
    part->returning = true;
    if (layout_distance_ns(follower, node_process(part, part->leader)) > NOTABLE_NS) {
        sim_reached(scene->world, "distant follower joined under load");
    }
    if (layout_sync_ns(follower) > NOTABLE_NS) {
        sim_reached(scene->world, "slow follower joined under load");
    }
    return scene_wait(scene, cluster_ready, scene->cluster, "a restarted node is ready") &&
           scene_wait_within(scene, JOIN_NS, absent_has_joined, part,
                             "a follower that keeps up joins the ISR under steady writes");
}

static bool elect_preferred_leaders(struct steady *part)
{
    const struct elect_leaders_request request = {.topic_partitions_count = -1, .timeout_ms = AGENT_TIMEOUT_MS};

    return ask(part, API_ELECT_LEADERS, 2, &request) && run_for_half_the_lag_limit(part);
}

/* Between two nodes, and then between one of them and the controllers. */
static bool reset_connections(struct steady *part)
{
    const struct cluster *cluster = part->scene->cluster;
    const unsigned index = (unsigned)caller_draw(&part->admin, 0, NODES - 1);

    /* A follower that is descheduled for 15 ms while it reconnects may leave the ISR (decision 74). */
    part->scene->world->punctual = true;
    sim_reset_connections(cluster_node(cluster, index), cluster_node(cluster, (index + 1) % NODES));
    if (!run_for_half_the_lag_limit(part)) {
        return false;
    }
    part->scene->world->punctual = false;
    for (unsigned i = 0; i < cluster_controller_count(cluster); i++) {
        sim_reset_connections(cluster_node(cluster, index), cluster_controller(cluster, i));
    }
    sim_reached(part->scene->world, "reset without a change of ISR");
    return run_for_half_the_lag_limit(part);
}

/* --- hooks --- */

static void steady_shape(struct scene *scene, void *state)
{
    (void)state;
    layout_draw(scene->world, LAYOUT_FAR_ODDS);
    scene->shape.nodes = NODES;
    scene->replicas = NODES;
}

static bool steady_configure(struct scene *scene, void *state)
{
    (void)state;
    thresholds_keep_handshakes_quick();
    scene_set(&scene->node_settings, "replica.lag.time.max.ms=%d", sim_bound_ms(scene->world, LAG_MS));
    return true;
}

static void steady_open(struct scene *scene, void *state)
{
    struct steady *part = state;
    const struct caller_options writer = {
        .scene = scene, .pace_most_ns = PACE_MOST_NS, .act = write_record, .context = part};
    const struct caller_options admin = {.scene = scene, .pace_most_ns = NS_PER_SECOND, .act = stay_idle};

    *part = (struct steady){.scene = scene, .leader = CLUSTER_NODE_ID_FIRST, .absent = NOBODY};
    caller_add(&part->writer, "steady-producer", 1, &writer);
    caller_add(&part->admin, "steady-admin", 1, &admin);
    layout_place_everywhere(part->writer.process);
    sim_observer_add(scene->world, check, part);
}

static bool steady_prepare(struct scene *scene, void *state)
{
    struct steady *part = state;
    const bool well =
        begin_writes(part) && restart_follower(part) && elect_preferred_leaders(part) && reset_connections(part);

    (void)scene;
    part->writing = false;
    part->writer.dead = true;
    part->admin.dead = true;
    sim_process_crash(part->writer.process, SIM_KILL);
    sim_process_crash(part->admin.process, SIM_KILL);
    return well;
}

const struct scene_part part_steady = {.name = "steady",
                                       .percent = 4,
                                       .alone = true,
                                       .size = sizeof(struct steady),
                                       .shape = steady_shape,
                                       .configure = steady_configure,
                                       .open = steady_open,
                                       .prepare = steady_prepare};
