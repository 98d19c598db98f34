/* See roster.h. */
#include "controller/balancer/roster.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/base/string_list.h"
#include "common/metadata/move_marks.h"

#include <stdio.h>

/* The cluster is calm when no node has stopped or returned for this fraction of the heal delay. */
#define CALM_DIVISOR 3
/* After this many heal delays a dead node is replaced even if the cluster is not calm. Otherwise one node that keeps
 * crashing would prevent healing for ever. */
#define OVERDUE_DELAYS 4

/* Copying starts at a quarter of balance.move.rate, and falls to a sixteenth at most. */
#define SLOWDOWN_FIRST 2
#define SLOWDOWN_MAX 4
/* A node suffers when its produce latency exceeds twice the quiet one by this much. */
#define LATENCY_SLACK_US 500
#define QUIET_SAMPLES 8
/* Bounds what a node may report, so that sums cannot overflow. */
#define REPORTED_MAX (INT64_C(1) << 55)

static int64_t bounded(int64_t value)
{
    return value < 0 ? 0 : value < REPORTED_MAX ? value : REPORTED_MAX;
}

static void node_deinit(struct roster_node *node)
{
    memory_free(node->moving);
    memory_free(node->directories);
}

void roster_deinit(struct roster *roster)
{
    for (size_t i = 0; i < roster->count; i++) {
        node_deinit(&roster->nodes[i]);
    }
    memory_free(roster->nodes);
    *roster = (struct roster){.count = 0};
}

static size_t lower_bound(const struct roster *roster, int32_t id)
{
    size_t low = 0;
    size_t high = roster->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (roster->nodes[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct roster_node *roster_find(const struct roster *roster, int32_t id)
{
    const size_t at = lower_bound(roster, id);

    return at < roster->count && roster->nodes[at].id == id ? &roster->nodes[at] : NULL;
}

static struct roster_node *find_or_add(struct roster *roster, int32_t id, uint64_t now_ns)
{
    const size_t at = lower_bound(roster, id);

    if (at == roster->count || roster->nodes[at].id != id) {
        roster->nodes = memory_resize(roster->nodes, roster->count + 1, sizeof(*roster->nodes));
        memmove(&roster->nodes[at + 1], &roster->nodes[at], (roster->count - at) * sizeof(*roster->nodes));
        roster->nodes[at] =
            (struct roster_node){.id = id, .state = ROSTER_DOWN, .heard_ns = now_ns, .slowdown = SLOWDOWN_FIRST};
        roster->count++;
    }
    return &roster->nodes[at];
}

/* --- states and holds --- */

static void follow_image(struct roster *roster, const struct image *image, uint64_t now_ns)
{
    size_t kept = 0;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        (void)find_or_add(roster, image_broker_at(image, i)->id, now_ns);
    }
    for (size_t i = 0; i < image_holder_count(image); i++) {
        (void)find_or_add(roster, image_holder_at(image, i)->id, now_ns);
    }
    for (size_t i = 0; i < roster->count; i++) {
        struct roster_node *node = &roster->nodes[i];
        const struct broker_image *broker = image_broker(image, node->id);

        node->active = broker != NULL && !broker->fenced && !broker->in_controlled_shutdown;
        node->holds = image_holdings(image, node->id)->replicas > 0;
        if (broker != NULL || node->holds) {
            roster->nodes[kept++] = *node;
        } else {
            node_deinit(node);
        }
    }
    roster->count = kept;
}

static void hold(struct roster_verdict *verdict, enum roster_hold why, int32_t node)
{
    if (why > verdict->hold) {
        verdict->hold = why;
        verdict->node = node;
    }
}

/* A rack of one node is no failure domain of its own. */
static bool rack_is_down(const struct roster *roster, const struct image *image, int32_t id)
{
    const struct broker_image *own = image_broker(image, id);
    int32_t down = 0;

    for (size_t i = 0; own != NULL && own->rack.size > 0 && i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const struct roster_node *node = string_equal(broker->rack, own->rack) ? roster_find(roster, broker->id) : NULL;

        if (node != NULL && node->active) {
            return false;
        }
        down += node != NULL && node->holds ? 1 : 0;
    }
    return down > 1;
}

static void find_outage(struct roster *roster, const struct image *image, uint64_t now_ns,
                        struct roster_verdict *verdict)
{
    for (size_t i = 0; i < roster->count; i++) {
        verdict->nodes += roster->nodes[i].active || roster->nodes[i].holds ? 1 : 0;
        verdict->absent += !roster->nodes[i].active && roster->nodes[i].holds ? 1 : 0;
    }
    if (verdict->absent * 3 > verdict->nodes) {
        hold(verdict, HOLD_MANY_DOWN, -1);
    }
    for (size_t i = 0; i < roster->count && verdict->hold == HOLD_NONE; i++) {
        const struct roster_node *node = &roster->nodes[i];

        if (!node->active && node->holds && rack_is_down(roster, image, node->id)) {
            hold(verdict, HOLD_RACK_DOWN, node->id);
        }
    }
    roster->outage_ns = verdict->hold != HOLD_NONE ? now_ns : roster->outage_ns;
}

/* Silence during a mass failure does not count: the nodes that return last would be replaced as soon as enough others
 * are back. */
static uint64_t silent_since(const struct roster *roster, const struct roster_node *node)
{
    return node->heard_ns > roster->outage_ns ? node->heard_ns : roster->outage_ns;
}

static enum roster_state state_of(const struct roster_node *node, const struct image *image, struct string maintenance,
                                  bool silent)
{
    char text[16];
    const struct string name = {text, (size_t)snprintf(text, sizeof(text), "%d", node->id)};

    if (string_list_has(maintenance, name)) {
        return ROSTER_MAINTENANCE;
    }
    if (!node->active) {
        return silent ? ROSTER_DEAD : ROSTER_DOWN;
    }
    return image_broker_is_cordoned(image, node->id) ? ROSTER_DRAINED : ROSTER_UP;
}

static void judge_node(const struct roster_node *node, uint64_t dead_at_ns, struct roster_verdict *verdict)
{
    if (node->active && (node->sample <= 0 || node->directory_count == 0)) {
        hold(verdict, HOLD_STARTING, node->id);
    }
    if (node->active || !node->holds) {
        return;
    }
    if (node->state == ROSTER_DEAD) {
        verdict->dead++;
        return;
    }
    hold(verdict, HOLD_NODE_DOWN, node->id);
    if (node->state == ROSTER_DOWN && (verdict->next < 0 || dead_at_ns < verdict->next_ns)) {
        verdict->next = node->id;
        verdict->next_ns = dead_at_ns;
    }
}

static uint64_t sign_node(uint64_t signature, const struct roster_node *node, const struct image *image)
{
    const struct broker_image *broker = image_broker(image, node->id);
    const int64_t facts[] = {node->id, node->state, node->overdue, node->directory_count,
                             broker != NULL ? broker->epoch : -1};

    return hash_u64(signature + hash_bytes(facts, sizeof(facts)));
}

struct roster_verdict roster_assess(struct roster *roster, const struct image *image, const struct config *config,
                                    const struct balancer_settings *settings, uint64_t now_ns)
{
    const struct string maintenance = balancer_setting(image, config, "balance.maintenance.nodes");
    const uint64_t calm_ns = settings->heal_delay_ns / CALM_DIVISOR;
    struct roster_verdict verdict = {.hold = HOLD_NONE, .node = -1, .next = -1};
    int32_t restarted = -1;
    bool overdue = false;

    follow_image(roster, image, now_ns);
    find_outage(roster, image, now_ns, &verdict);
    for (size_t i = 0; i < roster->count; i++) {
        struct roster_node *node = &roster->nodes[i];
        const uint64_t silent_ns = now_ns - silent_since(roster, node);
        const uint64_t changed_ns = node->active ? node->returned_ns : node->heard_ns;

        node->state = state_of(node, image, maintenance, silent_ns >= settings->heal_delay_ns);
        judge_node(node, silent_since(roster, node) + settings->heal_delay_ns, &verdict);
        if (node->holds && changed_ns > 0 && now_ns - changed_ns < calm_ns) {
            restarted = node->id;
        }
        node->overdue =
            node->holds && node->state == ROSTER_DEAD && silent_ns >= OVERDUE_DELAYS * settings->heal_delay_ns;
        overdue = overdue || node->overdue;
        verdict.signature = sign_node(verdict.signature, node, image);
    }
    if (restarted >= 0) {
        hold(&verdict, overdue ? HOLD_NODE_DOWN : HOLD_RESTART, restarted);
    }
    if (now_ns - roster->started_ns < calm_ns) {
        hold(&verdict, HOLD_STARTING, -1);
    }
    return verdict;
}

/* --- heartbeats and the move rate --- */

const struct broker_heartbeat_request_partition_loads *roster_moving(const struct roster_node *node,
                                                                     struct uuid topic_id, int32_t partition)
{
    for (int32_t i = 0; node != NULL && i < node->moving_count; i++) {
        if (node->moving[i].partition == partition && uuid_equal(node->moving[i].topic_id, topic_id)) {
            return &node->moving[i];
        }
    }
    return NULL;
}

int64_t roster_copy_rate(const struct roster_node *node, const struct balancer_settings *settings)
{
    return settings->move_rate >> node->slowdown;
}

static void take_directories(struct roster_node *node, const struct broker_heartbeat_request *request)
{
    node->directory_count = request->directories_count > 0 ? request->directories_count : 0;
    node->directories = memory_resize(node->directories, (size_t)node->directory_count + 1, sizeof(*node->directories));
    node->directories_offset = request->directories_offset;
    for (int32_t i = 0; i < node->directory_count; i++) {
        node->directories[i] = request->directories[i];
        node->directories[i].total = bounded(node->directories[i].total);
        node->directories[i].used = bounded(node->directories[i].used);
        node->directories[i].copied = bounded(node->directories[i].copied);
    }
}

static void take_sample(struct roster_node *node, const struct broker_heartbeat_request *request, bool quiet)
{
    const double p99_us = (double)bounded(request->produce_p99_us);

    node->sample = request->load_sample;
    node->moving_count = request->moving_count > 0 ? request->moving_count : 0;
    node->moving = memory_resize(node->moving, (size_t)node->moving_count + 1, sizeof(*node->moving));
    for (int32_t i = 0; i < node->moving_count; i++) {
        node->moving[i] = request->moving[i];
        node->moving[i].size = bounded(node->moving[i].size);
        node->moving[i].bytes_in = bounded(node->moving[i].bytes_in);
    }
    if (quiet && p99_us > 0) {
        node->quiet_p99_us += (p99_us - node->quiet_p99_us) / (node->quiet_p99_us > 0 ? QUIET_SAMPLES : 1);
    }
    node->suffers = node->quiet_p99_us > 0 && p99_us > 2 * node->quiet_p99_us + LATENCY_SLACK_US;
}

int64_t roster_hear(struct roster *roster, const struct image *image, const struct balancer_settings *settings,
                    const struct broker_heartbeat_request *request, uint64_t now_ns)
{
    struct roster_node *node = find_or_add(roster, request->broker_id, now_ns);
    const bool sampled = request->load_sample != node->sample;
    const bool quiet = move_mark_count(image) == 0;
    bool suffering;
    bool copies = false;
    int64_t inflow = 0;

    node->heard_ns = now_ns;
    if (image_broker(image, node->id)->fenced && image_holdings(image, node->id)->replicas > 0) {
        node->returned_ns = now_ns;
    }
    node->listed = node->listed || request->partition_loads_count > 0;
    take_directories(node, request);
    if (sampled) {
        take_sample(node, request, quiet);
    }
    suffering = node->suffers;
    for (int32_t i = 0; i < node->moving_count; i++) {
        const struct broker_heartbeat_request_partition_loads *copy = &node->moving[i];
        const struct topic_image *topic = image_topic_by_id(image, copy->topic_id);
        struct partition_image partition;

        if (topic != NULL && topic_image_partition(topic, copy->partition, &partition) &&
            partition.leader != node->id) {
            const struct roster_node *leader = roster_find(roster, partition.leader);
            const struct broker_heartbeat_request_partition_loads *source =
                roster_moving(leader, copy->topic_id, copy->partition);

            copies = true;
            suffering = suffering || (leader != NULL && leader->suffers);
            inflow += source != NULL ? source->bytes_in : 0;
        }
    }
    if (quiet) {
        node->slowdown = SLOWDOWN_FIRST;
    } else if (sampled && copies) {
        node->slowdown += suffering ? node->slowdown < SLOWDOWN_MAX : -(node->slowdown > 0);
    }
    /* A copy that is not faster than the partition's producers never ends. */
    return roster_copy_rate(node, settings) + inflow + inflow / 4;
}
