/* DescribeCluster (KIP-700, KIP-919): who is in the cluster, as a node sees it. */
#include "storage-node/registry/service.h"
#include "storage-node/server/admin/admin_handlers.h"

#include "common/config/monitoring_config.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/apis/event_report.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/connection_usage.h"
#include "common/rpc/server/error_response.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "storage-node/scrub/damage_report.h"
#include "storage-node/server/admin/shard_problems.h"
#include "storage-node/server/shard/describe.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/report.h"
#include "wire/describe_cluster.h"

#define ENDPOINT_BROKERS 1

/* On the first loop, which owns the state that the checks read. */
static void add_node_state(struct rpc_request *request)
{
    const struct describe_cluster_request *body = request->body;
    struct service *service = shard_of_request(request)->service;
    struct problems problems = {.arena = &request->arena, .response = request->response};

    if (body->include_problems) {
        service->find_problems(service, &problems);
        rpc_audit_find_problems(request, &problems);
    }
    if (body->include_self) {
        service->report_self(service, request);
    }
    if (body->include_problems) {
        damage_report_complete(request);
        return;
    }
    rpc_request_complete(request);
}

/* On each loop in turn; `handler_state` is its shard. */
static void add_connections(struct rpc_request *request)
{
    struct shard *shard = request->handler_state;

    rpc_server_list_connections(shard->server, request);
    if (shard->index + 1 < shard->count) {
        request->handler_state = shard_at(shard, shard->index + 1);
        rpc_request_run_on(request, shard_at(shard, shard->index + 1)->env, add_connections);
        return;
    }
    rpc_request_complete(request);
}

/* Like add_connections, and then the other problems. */
static void add_shard_problems(struct rpc_request *request)
{
    struct shard *shard = request->handler_state;
    struct shard *next = shard_at(shard, (shard->index + 1) % shard->count);

    shard_find_problems(shard, &(struct problems){.arena = &request->arena, .response = request->response});
    request->handler_state = next;
    rpc_request_run_on(request, next->env, next->index > 0 ? add_shard_problems : add_node_state);
}

/* Like add_connections. */
static void add_traffic(struct rpc_request *request)
{
    struct shard *shard = request->handler_state;
    struct describe_cluster_response_traffic *sum = ((struct describe_cluster_response *)request->response)->traffic;
    const struct histogram *produce = &rpc_server_tallies(shard->server)[0].latency; /* routes ascend by key */
    struct rpc_server_stats stats;

    rpc_server_stats_get(shard->server, &stats);
    sum->connections += stats.connections;
    for (size_t i = 0; i < shard->traffic.count; i++) {
        const struct topic_traffic *topic = shard->traffic.each[i];

        sum->bytes_in += (int64_t)topic->bytes_in;
        sum->bytes_out += (int64_t)topic->bytes_out;
        sum->records_in += (int64_t)topic->records_in;
        sum->failures += (int64_t)topic->errors;
    }
    for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        sum->produce_latency[i] += (int64_t)produce->counts[i];
    }
    if (shard->index + 1 < shard->count) {
        request->handler_state = shard_at(shard, shard->index + 1);
        rpc_request_run_on(request, shard_at(shard, shard->index + 1)->env, add_traffic);
        return;
    }
    rpc_request_complete(request);
}

static void visit_shards(struct rpc_request *request, void (*add)(struct rpc_request *request))
{
    const struct rpc_need need = {ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME};
    struct shard *first = shard_at(shard_of_request(request), 0);

    if (!rpc_authorize(request, need.operation, need.type, need.name)) {
        (void)rpc_answer_failure(request, acl_denial_error(need.type), rpc_denial_text(request, &need).data);
        rpc_request_complete(request);
        return;
    }
    rpc_request_hold_back(request); /* so that one connection has one such list in memory at a time */
    request->handler_state = first;
    rpc_request_run_on(request, first->env, add);
}

static void list_brokers(struct rpc_request *request)
{
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request->response;
    struct shard *shard = shard_of_request(request);
    const size_t count = image_broker_count(shard->image);

    response->controller_id = -1;
    response->brokers = arena_need(&request->arena, count, sizeof(*response->brokers));
    for (size_t i = 0; i < count; i++) {
        const struct broker_image *broker = image_broker_at(shard->image, i);
        const struct endpoint_image *endpoint = describe_endpoint(shard, broker, request->listener);
        const bool in_service = describe_in_service(shard, shard->image, broker);

        if (endpoint == NULL || (!in_service && !body->include_fenced_brokers)) {
            continue;
        }
        response->brokers[response->brokers_count++] =
            (struct describe_cluster_response_brokers){.broker_id = broker->id,
                                                       .host = endpoint->host,
                                                       .port = endpoint->port,
                                                       .rack = broker->rack,
                                                       .is_fenced = broker->fenced};
        if (in_service && (response->controller_id < 0 || broker->id == shard->node_id)) {
            response->controller_id = broker->id;
        }
    }
}

/* A Metadata response shows neither min.insync.replicas nor which replicas a reassignment is adding. */
static void count_partitions(struct rpc_request *request, const struct shard *shard)
{
    struct describe_cluster_response *response = request->response;
    struct partition_counts counts = {0};

    for (size_t i = 0; i < image_topic_count(shard->image); i++) {
        const struct topic_image *topic = image_topic_at(shard->image, i);

        if (rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic_image_name(topic))) {
            partition_counts_add_topic(&counts, shard->image, shard->service->config, topic);
        }
    }
    response->partition_counts_count = 1;
    response->partition_counts = arena_need(&request->arena, 1, sizeof(*response->partition_counts));
    *response->partition_counts = (struct describe_cluster_response_partition_counts){
        .under_replicated = counts.under_replicated,
        .under_min_isr = counts.under_min_isr,
        .adding = counts.adding,
        .restoring = counts.restoring};
}

void handle_describe_cluster(struct rpc_request *request)
{
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request->response;
    struct shard *shard = shard_of_request(request);

    response->endpoint_type = body->endpoint_type;
    if (body->include_cluster_authorized_operations) {
        response->cluster_authorized_operations = rpc_authorized_operations(request, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
    if (body->endpoint_type != ENDPOINT_BROKERS) {
        response->error_code = ERROR_MISMATCHED_ENDPOINT_TYPE;
        response->error_message = STRING("This is a storage node; send requests for controller endpoints to a "
                                         "controller's listener.");
        rpc_request_complete(request);
        return;
    }
    response->cluster_id = string_of(shard->service->cluster_id);
    response->cluster_name = monitoring_config_cluster_name(shard->service->config);
    if (body->registry_count > 0 && shard->service->registry != NULL) {
        registry_handle_request(request);
        return;
    }
    describe_hold_image(shard->image, request);
    list_brokers(request);
    if (body->include_partition_counts) {
        count_partitions(request, shard);
    }
    rpc_report_events(request, shard->image);
    if (body->include_deleted_topics) {
        response->deleted_topics_count =
            tier_tombstones_list(shard->image, rpc_acl_view(request), &request->arena, &response->deleted_topics);
    }
    if (body->mirror_query_count > 0 && shard->service->report_mirrors != NULL) {
        shard->service->report_mirrors(request);
        return;
    }
    if (body->tier_query_count > 0) {
        describe_tiering(request);
        return;
    }
    if (body->include_connections) {
        visit_shards(request, add_connections);
        return;
    }
    if (body->include_traffic) {
        response->traffic_count = 1;
        response->traffic = arena_need(&request->arena, 1, sizeof(*response->traffic));
        response->traffic->produce_latency_count = HISTOGRAM_BUCKETS;
        response->traffic->produce_latency = arena_need(&request->arena, HISTOGRAM_BUCKETS, sizeof(int64_t));
        visit_shards(request, add_traffic);
        return;
    }
    if (body->hot_partitions > 0) {
        visit_shards(request, describe_hot_partitions);
        return;
    }
    if ((body->include_problems || body->include_self) && shard->service->find_problems != NULL) {
        if (body->include_log) {
            rpc_request_hold_back(request);
        }
        request->handler_state = shard_at(shard, 0);
        rpc_request_run_on(request, shard_at(shard, 0)->env,
                           body->include_problems ? add_shard_problems : add_node_state);
        return;
    }
    rpc_request_complete(request);
}
