/* millrace generate prometheus: where Prometheus finds the metrics of this cluster's members. Their labels are also
 * those that Strimzi's dashboards choose by. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/text/text.h"
#include "cli/tools/tools_commands.h"

#include <stdio.h>

#define HTTP_PORT 9644
/* Short, because controllers are often out of a client's reach. */
#define PORT_PROBE_MS 1000
/* From a member's port to its HTTP port, where several are on one machine: as `dev up` has it. */
#define HTTP_PORT_ABOVE (HTTP_PORT - 9092)

struct member {
    const char *role;
    int32_t id;
    struct string host;
    int64_t http_port;
};

/* The configuration being written. Prometheus reads JSON as YAML and rejects unknown members, so the JSON form has no
 * "_command" and "_version". */
struct output {
    struct buffer *text;
    struct json_writer *json; /* writes to `text`; NULL for YAML */
    const char *cluster;
};

static int64_t http_port_beside(int32_t port)
{
    return port > UINT16_MAX - HTTP_PORT_ABOVE ? port - HTTP_PORT_ABOVE : port + HTTP_PORT_ABOVE;
}

/* A guess for a node that does not respond. Nodes that share a host cannot all have the default port. */
static int64_t assumed_http_port(const struct describe_cluster_response *nodes,
                                 const struct describe_cluster_response_brokers *node)
{
    for (int32_t i = 0; i < nodes->brokers_count; i++) {
        if (&nodes->brokers[i] != node && string_equal(nodes->brokers[i].host, node->host)) {
            return http_port_beside(node->port);
        }
    }
    return HTTP_PORT;
}

/* Takes the port, and says what the jobs need for a protected listener: those files are on Prometheus's machine. */
static void read_http_settings(const struct describe_configs_response_results *result, int32_t node, int64_t *port)
{
    char text[16];

    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct string value = result->configs[i].value;

        if (string_is(result->configs[i].name, "http.port")) {
            snprintf(text, sizeof(text), "%.*s", STRING_ARGS(value));
            (void)integer_parse(text, port);
        } else if (string_is(value, "true")) {
            cli_note("node %d uses TLS: add scheme: https and tls_config to each job", node);
        } else if (string_is(value, "basic")) {
            cli_note("node %d requires a password: add basic_auth to each job", node);
        }
    }
}

/* The port on which the server says that it listens, which differs from the default if that was in use. */
static int64_t reported_http_port(struct server *server, int8_t role, int64_t otherwise)
{
    const struct describe_cluster_request request = {.endpoint_type = role, .include_self = true};
    struct reply reply = {.done = false};
    const struct describe_cluster_response *body =
        server_wait(server, PORT_PROBE_MS) ? server_query(server, API_DESCRIBE_CLUSTER, &request, &reply) : NULL;
    const int64_t port = body != NULL && body->self_count > 0 ? body->self->http_port : 0;

    reply_deinit(&reply);
    return port > 0 ? port : otherwise;
}

/* The node's http.port; 0: it has no HTTP listener. A guess if the node does not report it. */
static int64_t node_http_port(struct session *session, const struct describe_cluster_response *nodes,
                              const struct describe_cluster_response_brokers *node)
{
    struct server *server = server_at_host(session, node->host, node->port);
    struct string keys[] = {STRING("http.port"), STRING("http.ssl.enable"), STRING("http.authentication")};
    const struct describe_configs_response_results *result = NULL;
    struct reply reply = {.done = false};
    int64_t port = HTTP_PORT;
    char name[16];

    snprintf(name, sizeof(name), "%d", node->broker_id);
    if (server_wait(server, session->cli->timeout_ms)) {
        result = configs_describe(server, RESOURCE_NODE, string_of(name), keys, ARRAY_COUNT(keys), &reply);
    }
    if (!reply.done || reply.call.status != STATUS_OK) {
        port = assumed_http_port(nodes, node);
        cli_note("node %d did not report its http.port; assuming %d", node->broker_id, (int)port);
    } else if (result != NULL) {
        read_http_settings(result, node->broker_id, &port);
        port = reported_http_port(server, CLUSTER_NODES, port);
    }
    reply_deinit(&reply);
    return port;
}

/* A guess for a controller that does not report it: derived from its port if a node shares its host. */
static int64_t controller_http_port(const struct describe_cluster_response *nodes, struct string host, uint16_t port)
{
    for (int32_t i = 0; i < nodes->brokers_count; i++) {
        if (string_equal(nodes->brokers[i].host, host)) {
            return http_port_beside(port);
        }
    }
    return HTTP_PORT;
}

static void write_member_json(struct json_writer *json, const char *cluster, const struct member *member,
                              const char *pod)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    json_begin_object(json);
    json_name(json, "targets");
    json_begin_array(json);
    json_string(json, arena_format(&arena, "%.*s:%d", STRING_ARGS(member->host), (int)member->http_port));
    json_end_array(json);
    json_name(json, "labels");
    json_begin_object(json);
    json_member_text(json, "role", member->role);
    json_member_string(json, "id", arena_format(&arena, "%d", member->id));
    json_member_text(json, "namespace", cluster);
    json_member_text(json, "strimzi_io_cluster", cluster);
    json_member_string(json, "strimzi_io_name", arena_format(&arena, "%s-kafka", cluster));
    json_member_string(json, "kubernetes_pod_name", arena_format(&arena, "%s-%s%d", cluster, pod, member->id));
    json_member_text(json, "container", "kafka");
    json_end_object(json);
    json_end_object(json);
    arena_deinit(&arena);
}

static void write_member(const struct output *out, const struct member *member)
{
    const char *pod = member->role[0] == 'n' ? "kafka-" : "controller-kafka-";
    const char *cluster = out->cluster;

    if (member->http_port <= 0) {
        cli_note("%s %d has no metrics: its http.port is 0", member->role, member->id);
        return;
    }
    if (out->json != NULL) {
        write_member_json(out->json, cluster, member, pod);
        return;
    }
    buffer_append_format(out->text,
                         "      - targets: ['%.*s:%d']\n"
                         "        labels: {role: %s, id: '%d', namespace: '%s', strimzi_io_cluster: '%s',\n"
                         "                 strimzi_io_name: '%s-kafka', kubernetes_pod_name: '%s-%s%d', "
                         "container: kafka}\n",
                         STRING_ARGS(member->host), (int)member->http_port, member->role, member->id, cluster, cluster,
                         cluster, cluster, pod, member->id);
}

static void write_nodes(struct session *session, const struct describe_cluster_response *nodes,
                        const struct output *out)
{
    for (int32_t i = 0; i < nodes->brokers_count; i++) {
        const struct member member = {"node", nodes->brokers[i].broker_id, nodes->brokers[i].host,
                                      node_http_port(session, nodes, &nodes->brokers[i])};

        write_member(out, &member);
    }
}

/* Lists the controllers with DescribeQuorum, which nodes serve too: clients may be unable to reach controllers. */
static void write_controllers(struct server *server, const struct describe_cluster_response *nodes,
                              const struct output *out)
{
    struct reply reply;
    const struct describe_quorum_response *body =
        server_query(server, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);

    if (body == NULL || body->nodes_count <= 0) {
        cli_note("%s did not list the controllers; add them manually", server->name);
    }
    for (int32_t i = 0; body != NULL && i < body->nodes_count; i++) {
        const struct describe_quorum_response_nodes *node = &body->nodes[i];

        if (node->listeners_count > 0) {
            const struct string host = node->listeners[0].host;
            struct server *controller = server_at_host(server->session, host, node->listeners[0].port);
            const int64_t guess = controller_http_port(nodes, host, node->listeners[0].port);
            const struct member member = {"controller", node->node_id, host,
                                          reported_http_port(controller, CLUSTER_CONTROLLERS, guess)};

            write_member(out, &member);
        }
    }
    reply_deinit(&reply);
}

static void write_yaml(struct server *server, const struct describe_cluster_response *nodes, bool partitions,
                       const struct output *out)
{
    buffer_append_format(out->text, "# Prometheus configuration, generated by millrace generate prometheus.\n"
                                    "global:\n  scrape_interval: 15s\n"
                                    "# rule_files: [alerts.yml]   # millrace generate alerts > alerts.yml\n"
                                    "scrape_configs:\n  - job_name: millrace\n    static_configs:\n");
    write_nodes(server->session, nodes, out);
    write_controllers(server, nodes, out);
    if (partitions) {
        buffer_append_format(out->text, "  # One series per partition in each metric family.\n"
                                        "  - job_name: millrace-partitions\n    metrics_path: /metrics/partitions\n"
                                        "    scrape_interval: 60s\n    static_configs:\n");
        write_nodes(server->session, nodes, out);
    }
}

static void write_json(struct server *server, const struct describe_cluster_response *nodes, bool partitions,
                       const struct output *out)
{
    struct json_writer *json = out->json;

    json_writer_init(json, out->text);
    json_begin_object(json);
    json_name(json, "global");
    json_begin_object(json);
    json_member_text(json, "scrape_interval", "15s");
    json_end_object(json);
    json_name(json, "scrape_configs");
    json_begin_array(json);
    json_begin_object(json);
    json_member_text(json, "job_name", "millrace");
    json_name(json, "static_configs");
    json_begin_array(json);
    write_nodes(server->session, nodes, out);
    write_controllers(server, nodes, out);
    json_end_array(json);
    json_end_object(json);
    if (partitions) {
        json_begin_object(json);
        json_member_text(json, "job_name", "millrace-partitions");
        json_member_text(json, "metrics_path", "/metrics/partitions");
        json_member_text(json, "scrape_interval", "60s");
        json_name(json, "static_configs");
        json_begin_array(json);
        write_nodes(server->session, nodes, out);
        json_end_array(json);
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
    buffer_append(out->text, "\n", 1);
}

/* Letters, digits and what names of clusters have beside them: it goes into quotes, and into regular expressions. */
static bool name_fits(const char *name)
{
    const size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");

    return size > 0 && name[size] == '\0';
}

int generate_prometheus_command(struct cli *cli)
{
    const char *given = arguments_value(&cli->arguments, "name");
    const char *cluster = given != NULL ? given : "millrace";
    const struct describe_cluster_response *nodes;
    struct reply reply = {.done = false};
    struct server *server;
    bool done = false;

    if (!name_fits(cluster)) {
        cli_error("invalid cluster name \"%s\" for metric labels", cluster);
        cli_hint("use letters, digits, - and _");
        return EXIT_USAGE;
    }
    server = cli_node(cli);
    if (server == NULL) {
        return EXIT_FAILED;
    }
    nodes = cluster_nodes_or_complain(server, "find the cluster's nodes", &reply);
    if (nodes != NULL) {
        const struct output out = {&cli->text, cli->json ? &cli->writer : NULL, cluster};

        (cli->json ? write_json : write_yaml)(server, nodes, arguments_has(&cli->arguments, "partitions"), &out);
        done = cli_print(buffer_bytes(&cli->text));
    }
    reply_deinit(&reply);
    return done ? EXIT_DONE : EXIT_FAILED;
}
