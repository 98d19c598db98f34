/* millrace generate prometheus: where Prometheus finds the metrics of this cluster's members. Their labels are also
 * those that Strimzi's dashboards choose by. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/tools/monitoring_files.h"
#include "cli/tools/tools_commands.h"
#include "common/base/memory.h"
#include "common/config/http_access.h"
#include "common/config/members.h"
#include "common/config/monitoring_config.h"

#include <stdio.h>

#define HTTP_PORT 9644
/* Short, because controllers are often out of a client's reach. */
#define PORT_PROBE_MS 1000
/* From a member's port to its HTTP port, where several are on one machine: as `dev up` has it. */
#define HTTP_PORT_ABOVE (HTTP_PORT - 9092)
#define TARGET_INDENT 6

struct member {
    const char *role;
    int32_t id;
    struct string host;
    int64_t http_port; /* 0: it has no HTTP listener */
    bool described;    /* false: the rest is unknown */
    bool loopback;
    bool tls;
    bool password;
};

/* The configuration being written. Prometheus reads JSON as YAML and rejects unknown members, so the JSON form has no
 * "_command" and "_version". */
struct output {
    struct buffer *text;
    struct json_writer *json; /* writes to `text`; NULL for YAML */
    const char *cluster;
    struct member *members; /* the nodes, then the controllers */
    size_t count;
    size_t node_count;
    bool tls; /* some member needs it */
    bool password;
    bool alerts; /* alerts.yml exists */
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

/* The port on which the server says that it listens differs from the default if that was in use. */
static void ask_member(struct server *server, int8_t role, struct member *member)
{
    struct reply reply = {.done = false};
    const struct describe_cluster_response_self *self =
        server_wait(server, PORT_PROBE_MS) ? cluster_describe_self(server, role, &reply) : NULL;

    if (self != NULL && (self->http_port > 0 || self->setup_count > 0)) {
        member->http_port = self->http_port;
    }
    if (self != NULL && self->setup_count > 0) {
        member->described = true;
        member->loopback = self->setup->http.loopback;
        member->tls = self->setup->http.encrypted;
        member->password = !self->setup->http.anonymous;
    }
    reply_deinit(&reply);
}

/* Reads the settings first, because a Kafka broker reports no setup. */
static struct member find_node(struct session *session, const struct describe_cluster_response *nodes,
                               const struct describe_cluster_response_brokers *node)
{
    struct server *server = server_at_host(session, node->host, node->port);
    struct string keys[] = {STRING("http.port"), STRING("http.host"), STRING("http.ssl.enable"),
                            STRING("http.authentication")};
    const struct describe_configs_response_results *result = NULL;
    struct member member = {.role = "node", .id = node->broker_id, .host = node->host, .http_port = HTTP_PORT};
    struct reply reply = {.done = false};
    char name[16];

    snprintf(name, sizeof(name), "%d", node->broker_id);
    if (server_wait(server, session->cli->timeout_ms)) {
        result = configs_describe(server, RESOURCE_NODE, string_of(name), keys, ARRAY_COUNT(keys), &reply);
    }
    if (!reply.done || reply.call.status != STATUS_OK) {
        member.http_port = assumed_http_port(nodes, node);
        cli_note("node %d did not report its http.port; assuming %d", node->broker_id, (int)member.http_port);
    } else if (result != NULL) {
        int64_t port;

        member.described = config_read_number(configs_value(result, "http.port"), UINT16_MAX, &port);
        member.http_port = member.described ? port : HTTP_PORT;
        member.loopback = members_host_is_loopback(configs_value(result, "http.host"));
        member.tls = string_is(configs_value(result, "http.ssl.enable"), "true");
        member.password = string_is(configs_value(result, "http.authentication"), "basic");
        ask_member(server, CLUSTER_NODES, &member);
    }
    reply_deinit(&reply);
    return member;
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

/* Returns `text`. An IPv6 address gets brackets. */
static const char *member_target(const struct member *member, char text[ADDRESS_TEXT_MAX])
{
    struct address address = {.port = (uint16_t)member->http_port};

    (void)snprintf(address.host, sizeof(address.host), "%.*s", STRING_ARGS(member->host));
    return address_print(&address, text);
}

static void write_member_json(struct json_writer *json, const char *cluster, const struct member *member,
                              const char *pod)
{
    char target[ADDRESS_TEXT_MAX];
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    json_begin_object(json);
    json_name(json, "targets");
    json_begin_array(json);
    json_string(json, string_of(member_target(member, target)));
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
    json_member_text(json, "kafka_cluster", cluster);
    json_member_text(json, "env", cluster);
    json_end_object(json);
    json_end_object(json);
    arena_deinit(&arena);
}

static void write_member(const struct output *out, const struct member *member, int indent)
{
    const char *pod = member->role[0] == 'n' ? "kafka-" : "controller-kafka-";
    const char *cluster = out->cluster;
    char target[ADDRESS_TEXT_MAX];

    if (member->http_port <= 0) {
        return;
    }
    if (out->json != NULL) {
        write_member_json(out->json, cluster, member, pod);
        return;
    }
    buffer_append_format(out->text,
                         "%*s- targets: ['%s']\n"
                         "%*s  labels: {role: %s, id: '%d', namespace: '%s', strimzi_io_cluster: '%s',\n"
                         "%*s           strimzi_io_name: '%s-kafka', kubernetes_pod_name: '%s-%s%d', "
                         "container: kafka,\n%*s           kafka_cluster: '%s', env: '%s'}\n",
                         indent, "", member_target(member, target), indent, "", member->role, member->id, cluster,
                         cluster, indent, "", cluster, cluster, pod, member->id, indent, "", cluster, cluster);
}

/* Lists the controllers with DescribeQuorum, which nodes serve too: clients may be unable to reach controllers. The
 * caller frees out->members, which borrow from `nodes` and the session. */
static void find_members(struct server *server, const struct describe_cluster_response *nodes, struct output *out)
{
    struct reply reply;
    const struct describe_quorum_response *body =
        server_query(server, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);
    const size_t controllers = body != NULL && body->nodes_count > 0 ? (size_t)body->nodes_count : 0;

    out->node_count = (size_t)nodes->brokers_count;
    out->members = memory_alloc_zero(out->node_count + controllers + 1, sizeof(*out->members));
    for (size_t i = 0; i < out->node_count; i++) {
        out->members[out->count++] = find_node(server->session, nodes, &nodes->brokers[i]);
    }
    if (controllers == 0) {
        cli_note("%s did not list the controllers; add them manually", server->name);
    }
    for (size_t i = 0; i < controllers; i++) {
        const struct describe_quorum_response_nodes *node = &body->nodes[i];

        if (node->listeners_count > 0) {
            struct server *controller = server_at_host(server->session, node->listeners->host, node->listeners->port);
            struct member *member = &out->members[out->count++];

            member->role = "controller";
            member->id = node->node_id;
            member->host = string_of(controller->address.host);
            member->http_port = controller_http_port(nodes, member->host, controller->address.port);
            ask_member(controller, CLUSTER_CONTROLLERS, member);
        }
    }
    for (size_t i = 0; i < out->count; i++) {
        out->tls |= out->members[i].tls;
        out->password |= out->members[i].password;
    }
    reply_deinit(&reply);
}

/* Says what else Prometheus needs, and which targets it may be unable to scrape. */
static void print_notes(const struct output *out)
{
    for (const struct member *member = out->members; member < out->members + out->count; member++) {
        if (member->http_port <= 0) {
            cli_note("%s %d has no metrics: its http.port is 0 or was in use", member->role, member->id);
        } else if (!member->described) {
            cli_note("%s %d did not describe its HTTP listener: check its target", member->role, member->id);
        } else if (member->loopback) {
            cli_note("%s %d serves metrics on loopback only: set http.host, or no other machine can scrape it",
                     member->role, member->id);
        }
        if (member->http_port > 0 && member->described && member->tls != out->tls) {
            cli_note("%s %d cannot be scraped by HTTPS like the others: set http.ssl.enable=true", member->role,
                     member->id);
        }
    }
    if (out->tls) {
        cli_note("for scheme: https, put the servers' CA certificate into " CA_FILE " beside this configuration");
    }
    if (out->password) {
        cli_note("for basic_auth, put http.metrics.password, or the password of the user " HTTP_METRICS_USER
                 ", into " PASSWORD_FILE " beside this configuration");
    }
}

/* The rest of a job that scrapes the first `count` members. */
static void write_job_yaml(const struct output *out, size_t count)
{
    if (out->tls) {
        buffer_append_format(out->text, "    scheme: https\n    tls_config: {ca_file: " CA_FILE "}\n");
    }
    if (out->password) {
        buffer_append_format(out->text,
                             "    basic_auth: {username: " HTTP_METRICS_USER ", password_file: " PASSWORD_FILE "}\n");
    }
    buffer_append_format(out->text, "    static_configs:\n");
    for (size_t i = 0; i < count; i++) {
        write_member(out, &out->members[i], TARGET_INDENT);
    }
}

static void write_yaml(const struct output *out, bool partitions)
{
    buffer_append_format(out->text, "# Prometheus configuration, generated by millrace generate prometheus.\n"
                                    "global:\n  scrape_interval: 15s\n  evaluation_interval: 15s\n"
                                    "%srule_files: [alerts.yml]   # millrace generate alerts > alerts.yml\n"
                                    "scrape_configs:\n  - job_name: millrace\n", out->alerts ? "" : "# ");
    write_job_yaml(out, out->count);
    if (partitions) {
        buffer_append_format(out->text, "  # One series per partition in each metric family.\n"
                                        "  - job_name: millrace-partitions\n    metrics_path: /metrics/partitions\n"
                                        "    scrape_interval: 60s\n");
        write_job_yaml(out, out->node_count);
    }
}

static struct member member_of_target(const struct scrape_target *target)
{
    return (struct member){
        .role = target->role, .id = target->id, .host = string_of(target->host), .http_port = target->http_port};
}

void monitoring_append_target(struct buffer *text, int indent, const char *cluster, const struct scrape_target *target)
{
    const struct member member = member_of_target(target);

    write_member(&(struct output){.text = text, .cluster = cluster}, &member, indent);
}

void monitoring_append_config(struct buffer *text, const char *cluster, const struct scrape_target *targets,
                              size_t count)
{
    struct output out = {.text = text, .cluster = cluster, .tls = true, .password = true, .alerts = true};

    out.members = memory_alloc_zero(count + 1, sizeof(*out.members));
    for (const struct scrape_target *next = targets; next < targets + count; next++) {
        out.members[out.count++] = member_of_target(next);
    }
    write_yaml(&out, false);
    memory_free(out.members);
}

/* Like write_job_yaml. */
static void write_job_json(const struct output *out, size_t count)
{
    struct json_writer *json = out->json;

    if (out->tls) {
        json_member_text(json, "scheme", "https");
        json_name(json, "tls_config");
        json_begin_object(json);
        json_member_text(json, "ca_file", CA_FILE);
        json_end_object(json);
    }
    if (out->password) {
        json_name(json, "basic_auth");
        json_begin_object(json);
        json_member_text(json, "username", HTTP_METRICS_USER);
        json_member_text(json, "password_file", PASSWORD_FILE);
        json_end_object(json);
    }
    json_name(json, "static_configs");
    json_begin_array(json);
    for (size_t i = 0; i < count; i++) {
        write_member(out, &out->members[i], 0);
    }
    json_end_array(json);
    json_end_object(json);
}

static void write_json(const struct output *out, bool partitions)
{
    struct json_writer *json = out->json;

    json_writer_init(json, out->text);
    json_begin_object(json);
    json_name(json, "global");
    json_begin_object(json);
    json_member_text(json, "scrape_interval", "15s");
    json_member_text(json, "evaluation_interval", "15s");
    json_end_object(json);
    json_name(json, "scrape_configs");
    json_begin_array(json);
    json_begin_object(json);
    json_member_text(json, "job_name", "millrace");
    write_job_json(out, out->count);
    if (partitions) {
        json_begin_object(json);
        json_member_text(json, "job_name", "millrace-partitions");
        json_member_text(json, "metrics_path", "/metrics/partitions");
        json_member_text(json, "scrape_interval", "60s");
        write_job_json(out, out->node_count);
    }
    json_end_array(json);
    json_end_object(json);
    buffer_append(out->text, "\n", 1);
}

int generate_prometheus_command(struct cli *cli)
{
    const char *given = arguments_value(&cli->arguments, "name");
    char reported[CLUSTER_NAME_MAX + 1] = UNNAMED_CLUSTER;
    const char *cluster = given != NULL ? given : reported;
    const struct describe_cluster_response *nodes;
    struct reply reply = {.done = false};
    struct server *server;
    bool done = false;

    if (!cluster_name_is_valid(string_of(cluster))) {
        cli_error("invalid cluster name \"%s\" for metric labels", cluster);
        cli_hint("use " CLUSTER_NAME_RULE);
        return EXIT_USAGE;
    }
    server = cli_node(cli);
    if (server == NULL) {
        return EXIT_FAILED;
    }
    nodes = cluster_nodes_or_complain(server, "find the cluster's nodes", &reply);
    if (nodes != NULL) {
        struct output out = {.text = &cli->text, .json = cli->json ? &cli->writer : NULL, .cluster = cluster};

        if (cluster_name_is_valid(nodes->cluster_name)) {
            (void)snprintf(reported, sizeof(reported), "%.*s", STRING_ARGS(nodes->cluster_name));
        }
        find_members(server, nodes, &out);
        print_notes(&out);
        (cli->json ? write_json : write_yaml)(&out, arguments_has(&cli->arguments, "partitions"));
        memory_free(out.members);
        done = cli_print(buffer_bytes(&cli->text));
    }
    reply_deinit(&reply);
    return done ? EXIT_DONE : EXIT_FAILED;
}
