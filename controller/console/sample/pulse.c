/* See pulse.h. */
#include "controller/console/sample/pulse.h"

#include "common/client/address.h"
#include "common/config/members.h"
#include "common/metadata/records.h"
#include "common/rpc/cluster_rules.h"
#include "common/wire/error.h"
#include "controller/console/sample/clock.h"
#include "wire/describe_cluster.h"
#include "wire/describe_quorum.h"

#include <stdio.h>

/* Covers one small response, or one step of connecting (call.h). */
#define TIMEOUT_MS 900
#define DESCRIBE_CLUSTER_VERSION 1
#define DESCRIBE_QUORUM_VERSION 1

struct pulse *pulse_create_empty(void)
{
    struct pulse *pulse = dataset_create(sizeof(*pulse), NULL);

    pulse->problems.arena = &pulse->dataset.arena;
    pulse->members = table_create(&pulse->dataset, &voter_rows);
    pulse->high_watermark = UNKNOWN;
    for (int i = 0; i < MEASURES; i++) {
        pulse->measures[i] = UNKNOWN;
    }
    return pulse;
}

const struct node_pulse *pulse_node(const struct pulse *pulse, int32_t id)
{
    for (size_t i = 0; i < pulse->node_count; i++) {
        if (pulse->nodes[i].id == id) {
            return &pulse->nodes[i];
        }
    }
    return NULL;
}

const struct controller_pulse *pulse_controller(const struct pulse *pulse, int32_t id)
{
    for (size_t i = 0; i < pulse->controller_count; i++) {
        if (pulse->controllers[i].id == id) {
            return &pulse->controllers[i];
        }
    }
    return NULL;
}

/* A busy server may miss one timeout. */
static bool is_lasting(enum status silence, int misses)
{
    return misses >= (silence == STATUS_TIMEOUT ? 2 : 1);
}

bool pulse_is_unreachable(const struct node_pulse *node)
{
    return node != NULL && is_lasting(node->silence, node->misses);
}

static double percentile_ms(const struct histogram *histogram, double fraction)
{
    const double wanted = (double)histogram_count(histogram) * fraction;
    uint64_t count = 0;

    for (size_t i = 0; i < HISTOGRAM_BUCKETS && wanted > 0; i++) {
        count += histogram->counts[i];
        if ((double)count >= wanted) {
            return (double)histogram_end_ns(i < HISTOGRAM_BUCKETS - 1 ? i : i - 1) / 1e6;
        }
    }
    return UNKNOWN;
}

static void set_percentiles(double measures[MEASURES], const struct histogram *latency)
{
    measures[MEASURE_PRODUCE_P50] = percentile_ms(latency, 0.5);
    measures[MEASURE_PRODUCE_P99] = percentile_ms(latency, 0.99);
}

static void take_counters(struct node_pulse *node, const struct describe_cluster_response_traffic *traffic)
{
    node->connections = traffic->connections;
    node->counters[MEASURE_BYTES_IN] = traffic->bytes_in;
    node->counters[MEASURE_BYTES_OUT] = traffic->bytes_out;
    node->counters[MEASURE_MESSAGES] = traffic->records_in;
    node->counters[MEASURE_ERRORS] = traffic->failures;
    for (size_t i = 0; i < HISTOGRAM_BUCKETS && (int32_t)i < traffic->produce_latency_count; i++) {
        node->latency.counts[i] = (uint64_t)traffic->produce_latency[i];
    }
}

/* Adds the node's rates to the pulse's, and its recent latencies to `all`. */
static void take_rates(struct pulse *pulse, struct node_pulse *node, const struct node_pulse *before, double seconds,
                       struct histogram *all)
{
    struct histogram recent = {0};

    for (int i = 0; i < MEASURE_PRODUCE_P50; i++) {
        if (node->counters[i] >= before->counters[i]) {
            node->measures[i] = (double)(node->counters[i] - before->counters[i]) / seconds;
            pulse->measures[i] = (pulse->measures[i] > 0 ? pulse->measures[i] : 0) + node->measures[i];
        }
    }
    for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        recent.counts[i] = node->latency.counts[i] - before->latency.counts[i];
    }
    set_percentiles(node->measures, &recent);
    histogram_merge(all, &recent);
}

static void take_integrity(struct node_pulse *node, const struct describe_cluster_response *response)
{
    const bool known = response != NULL && response->integrity_count == 1;

    node->damaged_replicas = known ? response->integrity->damaged : UNKNOWN;
    node->repairs = known ? response->integrity->repaired : UNKNOWN;
    node->scrub_age_ms = known ? response->integrity->scrub_age_ms : UNKNOWN;
}

/* `calls` has each node's request for traffic, and then each node's request for problems. */
static void take_nodes(struct pulse *pulse, struct call *const *calls, const struct pulse *previous)
{
    const double seconds = (double)(pulse->taken_ms - previous->taken_ms) / 1000;
    struct histogram all = {0};

    for (size_t i = 0; i < pulse->node_count; i++) {
        const struct describe_cluster_response *response = calls[i]->response;
        const struct node_pulse *before = pulse_node(previous, calls[i]->server.id);
        const struct broker_image *broker = image_broker_at(pulse->dataset.image, i);
        struct node_pulse *node = &pulse->nodes[i];

        *node = (struct node_pulse){
            .id = broker->id, .silence = calls[i]->status, .connections = UNKNOWN, .epoch = UNKNOWN};
        for (int k = 0; k < MEASURES; k++) {
            node->measures[k] = UNKNOWN;
        }
        take_integrity(node, calls[pulse->node_count + i]->response);
        if (response == NULL) {
            node->misses = broker->fenced ? 0 : (before != NULL ? before->misses : 0) + 1;
        } else if (response->traffic_count == 1) {
            node->epoch = broker->epoch;
            take_counters(node, response->traffic);
            if (before != NULL && before->epoch == node->epoch && seconds > 0) {
                take_rates(pulse, node, before, seconds, &all);
            }
        }
    }
    set_percentiles(pulse->measures, &all);
}

static struct string console_url(struct arena *arena, const struct quorum_member *member,
                                 const struct describe_cluster_response *response)
{
    const struct describe_cluster_response_self *self =
        response != NULL && response->self_count == 1 ? response->self : NULL;

    if (self == NULL || self->http_port <= 0 || self->setup_count != 1 ||
        (self->setup->http.loopback && !members_host_is_loopback(string_of(member->host)))) {
        return STRING_NULL;
    }
    struct address address = {.port = (uint16_t)self->http_port};
    char text[ADDRESS_TEXT_MAX];

    (void)snprintf(address.host, sizeof(address.host), "%s", member->host);
    return arena_format(arena, "%s://%s/", self->setup->http.encrypted ? "https" : "http",
                        address_print(&address, text));
}

/* `calls` has a request for each of the `members`. */
static void take_controllers(struct pulse *pulse, const struct quorum_members *members, struct call *const *calls,
                             const struct pulse *previous)
{
    struct arena *arena = &pulse->dataset.arena;

    pulse->controller_count = (size_t)members->count;
    pulse->controllers = arena_need(arena, pulse->controller_count + 1, sizeof(*pulse->controllers));
    for (int i = 0; i < members->count; i++) {
        const struct quorum_member *member = &members->list[i];
        const struct controller_pulse *before = pulse_controller(previous, member->id);
        const int misses = calls[i]->response != NULL ? 0 : (before != NULL ? before->misses : 0) + 1;

        pulse->controllers[i] = (struct controller_pulse){.id = member->id,
                                                          .responds = !is_lasting(calls[i]->status, misses),
                                                          .misses = misses,
                                                          .console = console_url(arena, member, calls[i]->response)};
    }
}

static struct voter_row member_of(int32_t id, int64_t end, int64_t contact_ms, int64_t caught_up_ms,
                                  int64_t high_watermark, int64_t now_ms)
{
    const int64_t behind_ms = caught_up_ms >= 0 ? now_ms - caught_up_ms : UNKNOWN;
    const int64_t lag = end < high_watermark ? high_watermark - end : 0;

    return (struct voter_row){.id = id,
                              .role = STRING("observer"),
                              .end_offset = end,
                              .lag = end >= 0 ? lag : UNKNOWN,
                              .lag_ms = lag == 0 ? 0 : behind_ms,
                              .last_contact = contact_ms,
                              .online = contact_ms >= now_ms - VOTER_LAG_MAX_MS};
}

static void take_quorum(struct pulse *pulse, const struct describe_quorum_response_topics_partitions *quorum)
{
    int64_t now_ms = 0; /* by the active controller's clock, like all times of the response */

    pulse->high_watermark = quorum->high_watermark;
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        if (quorum->current_voters[i].replica_id == quorum->leader_id) {
            now_ms = quorum->current_voters[i].last_fetch_timestamp;
        }
    }
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        const struct describe_quorum_response_topics_partitions_current_voters *voter = &quorum->current_voters[i];
        struct voter_row row = member_of(voter->replica_id, voter->log_end_offset, voter->last_fetch_timestamp,
                                         voter->last_caught_up_timestamp, quorum->high_watermark, now_ms);

        /* A new leader reports 0 for a voter that it has not heard from. */
        if (!row.online && row.end_offset == 0) {
            row.end_offset = row.lag = row.lag_ms = UNKNOWN;
        }
        row.role = string_of(voter->replica_id == quorum->leader_id ? "leader" : "follower");
        table_add(pulse->members, &row);
    }
    for (int32_t i = 0; i < quorum->observers_count; i++) {
        const struct describe_quorum_response_topics_partitions_observers *observer = &quorum->observers[i];
        const struct broker_image *node = image_broker(pulse->dataset.image, observer->replica_id);
        struct voter_row row = member_of(observer->replica_id, observer->log_end_offset, observer->last_fetch_timestamp,
                                         observer->last_caught_up_timestamp, quorum->high_watermark, now_ms);

        row.online = node != NULL && !node->fenced;
        table_add(pulse->members, &row);
    }
}

static void take_problems(struct pulse *pulse, struct server_id server,
                          const struct describe_cluster_response *response)
{
    const struct problem_reporter reporter = {
        .name = arena_format(&pulse->dataset.arena, "%s %d", server.controller ? "controller" : "node", server.id),
        .node_id = server.controller ? -1 : server.id};

    problem_list_add_response(&pulse->problems, &reporter, response);
}

struct pulse *pulse_take(struct link *link, const struct image *image, int32_t active, const struct pulse *previous)
{
    const struct describe_cluster_request traffic = {.endpoint_type = 1, .include_traffic = true};
    const struct describe_cluster_request problems = {.endpoint_type = 1, .include_problems = true};
    const struct describe_cluster_request self = {.endpoint_type = 1, .include_problems = true, .include_self = true};
    struct describe_quorum_request_topics_partitions partition = {0};
    struct describe_quorum_request_topics topic = {
        .topic_name = STRING(CLUSTER_METADATA_TOPIC), .partitions = &partition, .partitions_count = 1};
    const struct describe_quorum_request quorum = {.topics = &topic, .topics_count = 1};
    const size_t nodes = image_broker_count(image);
    const struct quorum_members members = link_members(link);
    const size_t count = 2 * nodes + (size_t)members.count;
    struct pulse *pulse = pulse_create_empty();
    struct call **calls = arena_need(&pulse->dataset.arena, count, sizeof(struct call *));

    pulse->dataset.image = image_ref(image);
    pulse->taken_ms = clock_now_ms();
    pulse->node_count = nodes;
    pulse->nodes = arena_need(&pulse->dataset.arena, nodes + 1, sizeof(*pulse->nodes));
    link_begin(link, image, NULL);
    for (size_t i = 0; i < count; i++) {
        const size_t node = i < nodes ? i : i - nodes;
        const struct server_id server = i < 2 * nodes ? node_server(image_broker_at(image, node)->id)
                                                      : controller_server_id(members.list[i - 2 * nodes].id);
        const struct describe_cluster_request *of_node = i < nodes ? &traffic : &problems;

        calls[i] =
            link_add(link, server, API_DESCRIBE_CLUSTER, DESCRIBE_CLUSTER_VERSION, server.controller ? &self : of_node);
    }
    const struct call *asked =
        link_add(link, controller_server_id(active), API_DESCRIBE_QUORUM, DESCRIBE_QUORUM_VERSION, &quorum);

    link_wait(link, TIMEOUT_MS);
    const struct describe_quorum_response *state = asked->response;

    take_nodes(pulse, calls, previous);
    take_controllers(pulse, &members, calls + 2 * nodes, previous);
    if (state != NULL && state->topics_count == 1 && state->topics->partitions_count == 1 &&
        state->topics->partitions->error_code == ERROR_NONE) {
        struct problems observed = problem_list_sink(&pulse->problems);

        take_quorum(pulse, state->topics->partitions);
        problems_add_quorum(&observed, state);
    }
    for (size_t i = nodes; i < count; i++) {
        const struct describe_cluster_response *response = calls[i]->response;

        if (response != NULL) {
            take_problems(pulse, calls[i]->server, response);
        }
    }
    link_end(link);
    return pulse;
}
