/* See cluster.h. */
#include "cli/client/cluster.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/metadata/records.h"
#include "common/metadata/image.h"
#include "common/wire/error.h"

#include <inttypes.h>
#include <stdio.h>

#define SETTLE_MS 2000
#define SETTLE_POLL_MS 20
/* For each step of connecting: this time, plus so many of the longest round trip that the session has measured. */
#define SETTLE_CONNECT_MS 200
#define SETTLE_CONNECT_ROUND_TRIPS 3

static const struct describe_quorum_request_topics_partitions quorum_partition = {.partition_index = 0};
static const struct describe_quorum_request_topics quorum_topic = {
    .topic_name = {CLUSTER_METADATA_TOPIC, sizeof(CLUSTER_METADATA_TOPIC) - 1},
    .partitions_count = 1,
    .partitions = (void *)&quorum_partition};
const struct describe_quorum_request cluster_quorum_request = {.topics_count = 1, .topics = (void *)&quorum_topic};

struct describe_cluster_request cluster_request(const struct server *server, int8_t endpoint_type)
{
    struct describe_cluster_request request;
    const int16_t version = server_version(server, API_DESCRIBE_CLUSTER);

    describe_cluster_request_init(&request);
    if (version >= 1) {
        request.endpoint_type = endpoint_type;
    }
    if (version >= 2 && endpoint_type == CLUSTER_NODES) {
        request.include_fenced_brokers = true;
    }
    return request;
}

const struct describe_cluster_response *cluster_describe(struct server *server, int8_t endpoint_type,
                                                         struct reply *reply)
{
    const struct describe_cluster_request request = cluster_request(server, endpoint_type);

    return server_query(server, API_DESCRIBE_CLUSTER, &request, reply);
}

const struct describe_cluster_response *cluster_describe_problems(struct server *server, uint32_t timeout_ms,
                                                                  struct reply *reply)
{
    const struct describe_cluster_request request = {.endpoint_type = CLUSTER_NODES, .include_problems = true};
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .server = server->peer},
                                    .key = API_DESCRIBE_CLUSTER,
                                    .version_max = VERSION_ANY,
                                    .request = &request,
                                    .timeout_ms = timeout_ms};

    return session_call(server->session, call, reply) == STATUS_OK ? reply_body(reply) : NULL;
}

struct string cluster_problem(const struct describe_cluster_response *response, const char *name)
{
    for (int32_t i = 0; response != NULL && i < response->problems_count; i++) {
        if (string_is(response->problems[i].name, name)) {
            return response->problems[i].message;
        }
    }
    return STRING_NULL;
}

const struct describe_cluster_response_self *cluster_describe_self(struct server *server, int8_t endpoint_type,
                                                                   struct reply *reply)
{
    const struct describe_cluster_request request = {.endpoint_type = endpoint_type, .include_self = true};
    const struct describe_cluster_response *body = server_query(server, API_DESCRIBE_CLUSTER, &request, reply);

    return body != NULL && body->self_count > 0 ? body->self : NULL;
}

const struct describe_cluster_response *cluster_nodes_or_complain(struct server *server, const char *what,
                                                                  struct reply *reply)
{
    const struct describe_cluster_response *body = cluster_describe(server, CLUSTER_NODES, reply);

    if (body == NULL && server_version(server, API_DESCRIBE_CLUSTER) < 0 && server_is_open(server)) {
        cli_error("cannot %s: %s does not support DescribeCluster", what, server->name);
        cli_hint("list the APIs it supports: millrace api %s", server->name);
    } else if (body == NULL) {
        server_complain(server, what, reply->call.status);
    } else if (!server_check(server, what, body->error_code, body->error_message)) {
        body = NULL;
    }
    return body;
}

bool cluster_each_node(struct cli *cli, const char *things, struct kafka_call call, cluster_visit visit, void *context)
{
    struct server *server = cli_node(cli);
    struct reply reply;
    char what[64];

    if (server == NULL) {
        return false;
    }
    snprintf(what, sizeof(what), "list %s", things);
    const struct describe_cluster_response *cluster = cluster_nodes_or_complain(server, what, &reply);
    const size_t count = cluster != NULL ? (size_t)cluster->brokers_count : 0;
    struct reply *replies = memory_alloc_zero(count + 1, sizeof(*replies));
    bool done = cluster != NULL;

    call.route.kind = KAFKA_TO_SERVER;
    call.version_max = VERSION_ANY;
    for (size_t i = 0; i < count; i++) {
        if (!cluster->brokers[i].is_fenced) { /* what a fenced node coordinated has moved */
            call.route.server = server_at_host(cli->session, cluster->brokers[i].host, cluster->brokers[i].port)->peer;
            session_start(cli->session, call, &replies[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct server *node = done ? server_of(replies[i].call.route.server) : NULL;

        if (node != NULL && !server_wait(node, cli->timeout_ms) && !replies[i].call.sent) {
            cli_error("cannot list the %s of node %d: it does not respond", things, cluster->brokers[i].broker_id);
            done = false;
        } else if (node != NULL && reply_await(cli->session, &replies[i]) == NULL) {
            server_complain_call(node, what, call.key, &replies[i]);
            done = false;
        } else if (node != NULL) {
            done = visit(context, node, cluster->brokers[i].broker_id, reply_body(&replies[i]));
        }
        reply_deinit(&replies[i]);
    }
    memory_free(replies);
    reply_deinit(&reply);
    return done;
}

bool cluster_all_coordinated(struct server *node, const char *what, const char *topic)
{
    struct reply reply;
    const struct metadata_response *body = cluster_topics(node, &topic, 1, &reply);
    struct partition_totals totals = {0};

    if (body != NULL && body->topics_count == 1) {
        partition_totals_add(&totals, &body->topics[0]);
    }
    if (body == NULL) {
        server_complain(node, what, reply.call.status);
    } else if (totals.leaderless > 0) {
        cli_error("cannot %s: no coordinator for %" PRId64 " of the %" PRId64 " partitions of %s", what,
                  totals.leaderless, totals.partitions, topic);
        cli_hint("check the cluster: millrace status");
    }
    reply_deinit(&reply);
    return body != NULL && totals.leaderless == 0;
}

const struct metadata_response *cluster_topics(struct server *server, const char *const *names, int count,
                                               struct reply *reply)
{
    struct metadata_request request;
    const int16_t version = server_version(server, API_METADATA);

    metadata_request_init(&request);
    request.allow_auto_topic_creation = version < 4;
    request.topics_count = names != NULL ? count : version == 0 ? 0 : -1;
    request.topics = memory_alloc_zero((size_t)count + 1, sizeof(*request.topics));
    for (int i = 0; names != NULL && i < count; i++) {
        metadata_request_topics_init(&request.topics[i]);
        request.topics[i].name = string_of(names[i]);
    }
    const struct metadata_response *body = server_query(server, API_METADATA, &request, reply);

    memory_free(request.topics);
    return body;
}

const struct metadata_response *cluster_existing_topics(struct server *server, const char *const *names, int count,
                                                        const char *what, struct reply *reply)
{
    const struct metadata_response *topics = cluster_topics(server, count > 0 ? names : NULL, count, reply);
    bool exist = true;

    if (topics == NULL) {
        cli_error("cannot %s: %s did not list its topics", what, server->name);
        return NULL;
    }
    for (int32_t i = 0; count > 0 && i < topics->topics_count; i++) {
        if (topics->topics[i].partitions_count == 0) {
            char action[100];

            snprintf(action, sizeof(action), "%s of", what);
            cli_topic_error(action, topics->topics[i].name, server->name, topics->topics[i].error_code, STRING_NULL);
            exist = false;
        }
    }
    return exist ? topics : NULL;
}

const struct metadata_response *cluster_argument_topics(const struct cli *cli, struct server *server, const char *what,
                                                        struct reply *reply)
{
    return cluster_existing_topics(server, cli->arguments.values, cli->arguments.value_count, what, reply);
}

static bool topic_settled(const struct metadata_response_topics *topic, bool present)
{
    struct partition_totals totals = {0};

    if (topic->error_code == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        return true; /* Create does not imply Describe, and waiting would not tell more */
    }
    partition_totals_add(&totals, topic);
    if (present) {
        return topic->error_code == ERROR_NONE && totals.leaderless == 0;
    }
    return topic->error_code == ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

struct awaited_topics {
    const char *const *names;
    int count;
    bool present;
};

static bool topics_settled(const void *context, struct server *server)
{
    const struct awaited_topics *awaited = context;
    struct reply reply;
    bool settled = true;
    const struct metadata_response *body = cluster_topics(server, awaited->names, awaited->count, &reply);

    for (int32_t i = 0; body != NULL && i < body->topics_count; i++) {
        settled = settled && topic_settled(&body->topics[i], awaited->present);
    }
    reply_deinit(&reply);
    return settled;
}

static uint32_t settle_connect_ms(const struct session *session)
{
    uint64_t longest_ns = 0;

    LIST_EACH(link, &session->client.servers)
    {
        const struct rpc_channel *channel = &LIST_ENTRY(link, struct kafka_server, link)->channel;

        if (rpc_channel_is_open(channel) && rpc_client_round_trip_ns(channel->client) > longest_ns) {
            longest_ns = rpc_client_round_trip_ns(channel->client);
        }
    }
    return SETTLE_CONNECT_MS + (uint32_t)(SETTLE_CONNECT_ROUND_TRIPS * longest_ns / NS_PER_MS);
}

/* A node that does not answer keeps nobody waiting. */
static void await_node(struct server *node, uint64_t deadline, cluster_agrees agrees, const void *context)
{
    while (server_wait(node, settle_connect_ms(node->session)) && !agrees(context, node) &&
           env_now_ns(node->session->env) <= deadline) {
        session_sleep(node->session, SETTLE_POLL_MS);
    }
}

void cluster_settle(struct session *session, const char *const *names, int count, bool present)
{
    const struct awaited_topics awaited = {names, count, present};
    const uint64_t deadline = env_now_ns(session->env) + SETTLE_MS * NS_PER_MS;
    const struct address_list *nodes = &session->cli->nodes;

    for (size_t i = 0; i < nodes->count; i++) {
        (void)server_at(session, &nodes->items[i]);
    }
    for (size_t i = 0; i < nodes->count; i++) {
        await_node(server_at(session, &nodes->items[i]), deadline, topics_settled, &awaited);
    }
}

void cluster_settle_all(struct session *session, cluster_agrees agrees, const void *context)
{
    struct server *server = session_find_node(session);
    struct reply reply;

    if (server == NULL) {
        return;
    }
    const struct describe_cluster_response *body = cluster_describe(server, CLUSTER_NODES, &reply);
    const uint64_t deadline = env_now_ns(session->env) + SETTLE_MS * NS_PER_MS;

    for (int32_t i = 0; body != NULL && i < body->brokers_count; i++) {
        (void)server_at_host(session, body->brokers[i].host, body->brokers[i].port);
    }
    for (int32_t i = 0; body != NULL && i < body->brokers_count; i++) {
        if (!body->brokers[i].is_fenced) {
            await_node(server_at_host(session, body->brokers[i].host, body->brokers[i].port), deadline, agrees,
                       context);
        }
    }
    reply_deinit(&reply);
}

void partition_totals_add(struct partition_totals *totals, const struct metadata_response_topics *topic)
{
    totals->topics++;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct metadata_response_topics_partitions *partition = &topic->partitions[i];

        totals->partitions++;
        totals->replicas += partition->replica_nodes_count;
        totals->leaderless += partition->leader_id < 0;
        totals->under_replicated += partition->isr_nodes_count < partition->replica_nodes_count;
    }
}

struct partition_counts cluster_partition_counts(struct server *node, const struct metadata_response *topics)
{
    static const struct describe_cluster_request request = {.endpoint_type = CLUSTER_NODES,
                                                            .include_partition_counts = true};
    struct partition_counts counts = {0};
    struct reply reply;

    for (int32_t t = 0; t < topics->topics_count; t++) {
        for (int32_t p = 0; p < topics->topics[t].partitions_count; p++) {
            const struct metadata_response_topics_partitions *partition = &topics->topics[t].partitions[p];
            const struct partition_image row = {.leader = partition->leader_id,
                                                .replica_count = (int16_t)partition->replica_nodes_count,
                                                .isr_count = (int16_t)partition->isr_nodes_count};

            partition_counts_add(&counts, partition_health_of(&row, 0));
        }
    }
    if (counts.under_replicated == 0 && counts.offline == 0) {
        return counts;
    }
    const struct describe_cluster_response *body = server_query(node, API_DESCRIBE_CLUSTER, &request, &reply);

    if (body != NULL && body->partition_counts_count > 0) {
        counts.under_replicated = body->partition_counts->under_replicated;
        counts.under_min_isr = body->partition_counts->under_min_isr;
        counts.adding = body->partition_counts->adding;
        counts.restoring = int64_min(body->partition_counts->restoring, counts.offline);
        counts.offline -= counts.restoring;
    }
    reply_deinit(&reply);
    return counts;
}

struct node_load cluster_node_load(const struct metadata_response *topics, int32_t node_id)
{
    struct node_load load = {0};

    for (int32_t t = 0; topics != NULL && t < topics->topics_count; t++) {
        for (int32_t p = 0; p < topics->topics[t].partitions_count; p++) {
            const struct metadata_response_topics_partitions *partition = &topics->topics[t].partitions[p];

            load.leads += partition->leader_id == node_id;
            for (int32_t r = 0; r < partition->replica_nodes_count; r++) {
                load.holds += partition->replica_nodes[r] == node_id;
            }
        }
    }
    return load;
}

static void id_list_format(const int32_t *ids, int32_t count, struct buffer *out)
{
    for (int32_t i = 0; i < count; i++) {
        buffer_append_format(out, "%s%d", i > 0 ? "," : "", ids[i]);
    }
}

void partition_list_append(struct buffer *out, const char *prefix, struct string topic, const int32_t *partitions,
                           int32_t count)
{
    buffer_append_format(out, "%s%s%.*s/", out->size > 0 ? " " : "", prefix, STRING_ARGS(topic));
    id_list_format(partitions, count, out);
}

void table_known(struct table *table, int64_t value)
{
    if (value < 0) {
        table_string(table, STRING("-"));
    } else {
        table_cell(table, "%" PRId64, value);
    }
}

void id_list_cell(struct table *table, const int32_t *ids, int32_t count)
{
    struct buffer text;

    buffer_init(&text);
    id_list_format(ids, count, &text);
    table_string(table, text.size > 0 ? (struct string){(const char *)text.data, text.size} : STRING("-"));
    buffer_deinit(&text);
}
