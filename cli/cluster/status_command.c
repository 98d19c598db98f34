/* millrace status: one sentence, then the numbers behind it. This file asks the servers and lists the problems that
 * they report or that it observes; the verdict is that of common/rpc/verdict.h.
 *
 * Each request is sent as soon as its server is known, so the number of round trips does not grow with the cluster. */
#include "cli/client/cluster.h"
#include "cli/client/mirrors.h"
#include "cli/client/tier_status.h"
#include "cli/client/voters.h"
#include "cli/cluster/backup_summary.h"
#include "cli/cluster/balance_command.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/text/integrity_text.h"
#include "cli/text/mirror_text.h"
#include "cli/text/text.h"
#include "common/balance/view.h"
#include "common/base/memory.h"
#include "common/config/monitoring_config.h"
#include "common/rpc/directory_problems.h"
#include "common/rpc/verdict.h"
#include "common/wire/error.h"
#include "wire/describe_acls.h"
#include "wire/describe_log_dirs.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

/* For each step of connecting, which takes two round trips at most. */
#define PROBE_MS 2000
#define WATCH_MS 1000
#define WAIT_POLL_MS 200

struct health {
    struct arena arena;
    struct problem_list problems;
    struct problems observed; /* adds to `problems` */
    int64_t controllers;
    int64_t controllers_up;
    bool voters_listed;               /* a controller has listed the voters, and the two numbers count those */
    int32_t unreached[ADDRESSES_MAX]; /* voters that were not named and do not respond to this command */
    size_t unreached_count;
    int32_t leader; /* of the controllers, -1: none or unknown */
    int64_t nodes;
    int64_t nodes_up;
    bool topics_known; /* a node has returned the metadata behind `totals` */
    bool acls;         /* the cluster has an authorizer */
    bool partial;      /* the user may not describe the cluster */
    struct partition_totals totals;
    struct partition_counts counts;
    struct releases_seen releases;
    int64_t unreported; /* controllers that are online, and whose problems are unknown */
    char cluster_id[64];
    char cluster_name[CLUSTER_NAME_MAX + 1]; /* "": none */
    char balancer[512]; /* "": unknown */
    struct buffer mirrors; /* a summary of each link, separated by "; " */
    struct tier_status tiering;
    struct backup_summary backups;
    struct integrity_totals integrity;
};

/* What every server is asked. */
struct probe {
    struct server *server;
    struct reply problems;
    struct reply details; /* of a controller: its leader; of a node: its log directories */
    bool online;          /* of a controller that was named */
};

/* What one node is asked about the whole cluster. */
struct overview {
    struct server *server; /* NULL: none responds */
    struct describe_cluster_request nodes_request;
    struct metadata_request topics_request;
    struct describe_quorum_request quorum_request;
    struct reply nodes;
    struct reply topics;
    struct reply access;
    struct reply quorum;
    struct reply backups;
    struct mirror_status_call mirrors;
    struct session_flag mirrors_done;
};

static void take_cluster(const struct describe_cluster_response *body, struct health *health)
{
    snprintf(health->cluster_id, sizeof(health->cluster_id), "%.*s", STRING_ARGS(body->cluster_id));
    if (body->cluster_name.size > 0) {
        snprintf(health->cluster_name, sizeof(health->cluster_name), "%.*s", STRING_ARGS(body->cluster_name));
    }
}

static void probe_controller(struct probe *probe, struct server *server)
{
    static const struct describe_cluster_request problems = {
        .endpoint_type = CLUSTER_CONTROLLERS, .include_problems = true, .include_self = true};
    static const struct describe_cluster_request leader = {.endpoint_type = CLUSTER_CONTROLLERS, .include_self = true};

    probe->server = server;
    server_start(server, API_DESCRIBE_CLUSTER, 1, &problems, &probe->problems);
    server_start(server, API_DESCRIBE_CLUSTER, 1, &leader, &probe->details);
}

static struct probe *probe_controllers(struct session *session, const struct address_list *known)
{
    struct probe *probes = memory_alloc_zero(known->count + 1, sizeof(*probes));

    for (size_t i = 0; i < known->count; i++) {
        probe_controller(&probes[i], server_at(session, &known->items[i]));
    }
    return probes;
}

static struct probe *probe_nodes(struct session *session, const struct describe_cluster_response *cluster)
{
    static const struct describe_cluster_request problems = {
        .endpoint_type = CLUSTER_NODES, .include_problems = true, .include_self = true};
    static const struct describe_log_dirs_request directories = {.topics_count = 0}; /* no partitions */
    struct probe *probes = memory_alloc_zero((size_t)cluster->brokers_count + 1, sizeof(*probes));

    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        probes[i].server = server_at_host(session, cluster->brokers[i].host, cluster->brokers[i].port);
        if (!cluster->brokers[i].is_fenced) {
            server_start(probes[i].server, API_DESCRIBE_CLUSTER, 1, &problems, &probes[i].problems);
            server_start(probes[i].server, API_DESCRIBE_LOG_DIRS, 0, &directories, &probes[i].details);
        }
    }
    return probes;
}

/* An array of probes ends with one that has no server. */
static void probes_free(struct probe *probes)
{
    for (struct probe *probe = probes; probe->server != NULL; probe++) {
        reply_deinit(&probe->problems);
        reply_deinit(&probe->details);
    }
    memory_free(probes);
}

/* Whether the connection has opened, even if a request has closed it since. */
static bool probe_connects(const struct probe *probe)
{
    return server_wait(probe->server, PROBE_MS) || probe->problems.call.sent;
}

/* What one server finds wrong. `node_id` is -1 for a controller, which is named by its address. */
static void collect_problems(struct probe *probe, int32_t node_id, struct health *health)
{
    const struct describe_cluster_response *body = reply_await(probe->server->session, &probe->problems);
    const struct problem_reporter reporter = {
        .name = node_id >= 0 ? arena_format(&health->arena, "node %d", node_id)
                             : arena_format(&health->arena, "controller %s", probe->server->name),
        .node_id = node_id};

    if (body != NULL) {
        problem_list_add_response(&health->problems, &reporter, body);
        integrity_totals_add(&health->integrity, body);
        if (body->self_count > 0) {
            releases_seen_add(&health->releases, &health->arena, body->self->version, reporter.name);
        }
    } else if (probe->problems.call.status != STATUS_UNSUPPORTED) {
        problems_add(&health->observed, node_id >= 0 ? PROBLEM_NODE_UNREACHABLE : PROBLEM_CONTROLLER_UNREACHABLE,
                     "%.*s does not report its state (%s)", STRING_ARGS(reporter.name),
                     status_text(probe->problems.call.status));
    }
}

static bool is_sole_voter(const struct describe_cluster_response *body)
{
    return body != NULL && body->brokers_count == 1 && body->self_count > 0 && body->self->id == body->controller_id;
}

/* A restore leaves one voter, which contacts no other controller. So if several were restored, none of them knows. */
static void look_for_second_quorum(struct session *session, struct probe *first, struct health *health)
{
    const struct describe_cluster_response *body = reply_body(&first->details);

    for (struct probe *probe = first + 1; is_sole_voter(body) && probe->server != NULL; probe++) {
        const struct describe_cluster_response *other =
            session_wait(session, &probe->details.done, PROBE_MS) ? reply_body(&probe->details) : NULL;

        if (is_sole_voter(other) && other->controller_id != body->controller_id) {
            problems_add(&health->observed, PROBLEM_SECOND_QUORUM,
                         "controllers %d and %d lead separate quorums (a restore must run on one controller only)",
                         body->controller_id, other->controller_id);
        }
    }
}

/* Replaces the known controllers by the present voters, if those have changed since the cluster began. Returns
 * whether it has. */
static bool follow_voters(struct session *session, struct probe *probe, struct health *health)
{
    struct address_list *known = &session->cli->controllers;

    while (probe->server != NULL && !probe_connects(probe)) {
        probe++;
    }
    if (probe->server == NULL) {
        return known->count > 0 && session_ask_for_controllers(session) != NULL;
    }
    const struct describe_cluster_response *body = reply_await(session, &probe->details);

    look_for_second_quorum(session, probe, health);
    if (body != NULL && body->members_changed && body->controller_id >= 0 && body->brokers_count <= ADDRESSES_MAX) {
        known->count = (size_t)body->brokers_count;
        for (size_t i = 0; i < known->count; i++) {
            snprintf(known->items[i].host, sizeof(known->items[i].host), "%.*s", STRING_ARGS(body->brokers[i].host));
            known->items[i].port = (uint16_t)body->brokers[i].port;
        }
        return true;
    }
    return false;
}

/* The probe that leads to a voter, at its listed address or at another; NULL: none. */
static const struct probe *probe_of_voter(struct probe *probes, const struct server *listed, int32_t id)
{
    for (struct probe *probe = probes; probe->server != NULL; probe++) {
        const struct describe_cluster_response *body =
            probe->online ? reply_await(listed->session, &probe->details) : NULL;

        if (probe->server == listed || (body != NULL && body->self_count > 0 && body->self->id == id)) {
            return probe;
        }
    }
    return NULL;
}

/* Counts the voters of `cluster`, and asks those that `named` lacks. They need not be within this machine's reach, so
 * their silence is left to the active controller to judge. */
static void look_at_voters(struct session *session, const struct describe_cluster_response *cluster,
                           struct probe *named, struct health *health)
{
    struct probe *others = memory_alloc_zero((size_t)cluster->brokers_count + 1, sizeof(*others));
    int32_t ids[ADDRESSES_MAX];
    size_t count = 0;

    health->voters_listed = true;
    health->controllers = cluster->brokers_count;
    health->controllers_up = 0;
    for (int32_t i = 0; i < cluster->brokers_count && count < ADDRESSES_MAX; i++) {
        struct server *server = server_at_host(session, cluster->brokers[i].host, cluster->brokers[i].port);
        const struct probe *probe = probe_of_voter(named, server, cluster->brokers[i].broker_id);

        if (probe == NULL) {
            ids[count] = cluster->brokers[i].broker_id;
            probe_controller(&others[count++], server);
        } else if (probe->online) {
            health->controllers_up++;
        }
    }
    for (size_t i = 0; i < count; i++) {
        const struct describe_cluster_response *body =
            probe_connects(&others[i]) ? reply_await(session, &others[i].details) : NULL;

        if (body == NULL || !string_equal(body->cluster_id, cluster->cluster_id)) {
            health->unreached[health->unreached_count++] = ids[i];
            continue;
        }
        health->controllers_up++;
        collect_problems(&others[i], -1, health);
    }
    probes_free(others);
}

/* Takes the active controller's word for the voters that this command has not reached. `quorum` may be NULL. */
static void count_heard_voters(const struct describe_quorum_response_topics_partitions *quorum, struct health *health)
{
    if (quorum == NULL || quorum->error_code != ERROR_NONE) {
        return;
    }
    for (size_t i = 0; i < health->unreached_count; i++) {
        health->controllers_up += quorum_hears(quorum, health->unreached[i]) ? 1 : 0;
    }
    if (!health->voters_listed) {
        health->leader = quorum->leader_id;
        health->controllers = quorum->current_voters_count;
        health->controllers_up = 0;
        for (int32_t i = 0; i < quorum->current_voters_count; i++) {
            health->controllers_up += quorum_hears(quorum, quorum->current_voters[i].replica_id) ? 1 : 0;
        }
    }
}

/* Controllers as the active one lists them, or those of the command line. */
static void look_at_controllers(struct session *session, struct probe *probes, struct health *health)
{
    const struct describe_cluster_response *cluster = NULL;
    bool responded = false;

    health->leader = -1;
    for (struct probe *probe = probes; probe->server != NULL; probe++) {
        const struct server *server = probe->server;

        health->controllers++;
        if (!probe_connects(probe)) {
            problems_add(&health->observed, PROBLEM_CONTROLLER_UNREACHABLE,
                         "controller %s does not respond (%s)", server->name, status_text(server_why(server)));
            continue;
        }
        if (server_version(server, API_PRODUCE) >= 0) {
            problems_add(&health->observed, PROBLEM_WRONG_SERVER,
                         "%s is a storage node, not a controller", server->name);
            continue;
        }
        health->controllers_up++;
        probe->online = true;
        collect_problems(probe, -1, health);
        if (health->leader >= 0) {
            continue;
        }
        const struct describe_cluster_response *body = reply_await(session, &probe->details);

        responded = responded || body != NULL;
        session->controllers_deny = body != NULL && body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED;
        if (body != NULL && body->error_code == ERROR_NONE) {
            cluster = body;
            health->leader = body->controller_id;
            take_cluster(body, health);
        }
    }
    if (cluster != NULL && cluster->brokers_count > 0) {
        look_at_voters(session, cluster, probes, health);
    }
    /* Controllers that deny us do not name their leader; the nodes report if there is none. */
    if (responded && health->leader < 0 && !session->controllers_deny) {
        problems_add(&health->observed, PROBLEM_NO_CONTROLLER, "the controllers have no leader");
    }
}

static void look_at_node(struct probe *probe, struct health *health,
                         const struct describe_cluster_response_brokers *node)
{
    const struct server *server = probe->server;

    health->nodes++;
    if (node->is_fenced) {
        problems_add_fenced_node(&health->observed, node->broker_id);
        return;
    }
    if (!probe_connects(probe)) {
        problems_add(&health->observed, PROBLEM_NODE_UNREACHABLE, "node %d at %s does not respond (%s)",
                     node->broker_id, server->name, status_text(server_why(server)));
        return;
    }
    health->nodes_up++;
    collect_problems(probe, node->broker_id, health);
    const struct describe_log_dirs_response *directories = reply_await(server->session, &probe->details);

    for (int32_t i = 0; directories != NULL && i < directories->results_count; i++) {
        problems_add_described_directory(&health->observed, node->broker_id, &directories->results[i]);
    }
}

/* A node answers the probes of all whose addresses lead to it, so each of them seems to be online. */
static void look_for_shared_address(const struct probe *probe, const struct describe_cluster_response_brokers *node,
                                    struct health *health)
{
    const struct describe_cluster_response *body = probe->problems.done ? reply_body(&probe->problems) : NULL;

    if (!node->is_fenced && body != NULL && body->self_count > 0 && body->self->id != node->broker_id) {
        problems_add(&health->observed, PROBLEM_ADDRESS_SHARED,
                     "the address of node %d, %s, leads to node %d: correct advertised.listeners", node->broker_id,
                     probe->server->name, body->self->id);
    }
}

static void look_at_topics(const struct server *server, const struct metadata_response *body, struct health *health)
{
    if (body == NULL && server_is_controller(server)) {
        problems_add(&health->observed, PROBLEM_WRONG_SERVER, "%s is a controller, not a storage node", server->name);
    } else if (body == NULL) {
        problems_add(&health->observed, PROBLEM_NODE_UNREACHABLE, "%s did not return topic metadata", server->name);
    } else {
        for (int32_t i = 0; i < body->topics_count; i++) {
            partition_totals_add(&health->totals, &body->topics[i]);
        }
        health->topics_known = true;
        problems_add_partitions(&health->observed, &health->counts);
    }
}

/* A server without an authorizer responds with SECURITY_DISABLED. */
static void look_at_access(const struct describe_acls_response *body, struct health *health)
{
    health->partial = body != NULL && body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED;
    health->acls = health->partial || (body != NULL && body->error_code == ERROR_NONE);
}

/* The voters as the active controller sees them, asked through a node: the command line may name only some
 * controllers, or none. */
static void look_at_quorum(const struct server *server, struct reply *reply, struct health *health)
{
    if (reply_await(server->session, reply) != NULL) {
        problems_add_quorum(&health->observed, reply_body(reply));
    } else if (reply->call.status != STATUS_UNSUPPORTED) {
        problems_add(&health->observed, PROBLEM_NO_CONTROLLER,
                     "%s did not describe the controller quorum (%s)", server->name, status_text(reply->call.status));
    }
}

static bool is_unreached(const struct health *health, int32_t id)
{
    for (size_t i = 0; i < health->unreached_count; i++) {
        if (health->unreached[i] == id) {
            return true;
        }
    }
    return !health->voters_listed;
}

/* Takes the problems of the voters that this command has not reached from the active controller. */
static void look_at_reports(const struct describe_quorum_response *response, struct health *health)
{
    const struct describe_quorum_response_topics_partitions *quorum = quorum_of(response);

    for (int32_t i = 0; quorum != NULL && i < quorum->current_voters_count; i++) {
        const int32_t id = quorum->current_voters[i].replica_id;
        const struct describe_quorum_response_reports *report = quorum_report_of(response, id);

        if (is_unreached(health, id) && report != NULL) {
            quorum_report_list(report, &health->problems, &health->releases);
        } else if (is_unreached(health, id) && quorum_hears(quorum, id)) {
            health->unreported++;
        }
    }
}

/* For a problem that the command finds at something other than a server, which the output names like one. */
static void add_notice_of(struct health *health, struct string place, enum problem_id id, struct string message)
{
    const struct problem_kind *kind = problem_kind(id);

    problem_list_add(&health->problems, &(struct problem_reporter){.name = place, .node_id = -1},
                     &(struct describe_cluster_response_problems){.name = string_of(kind->name),
                                                                  .severity = (int8_t)kind->severity,
                                                                  .message = message,
                                                                  .server_id = -1});
}

/* These notices have the details. The nodes themselves report what makes the cluster Unhealthy.
 * Returns whether the node has answered. */
static bool look_at_mirrors(struct session *session, struct mirror_status_call *mirrors, struct health *health)
{
    struct mirror_remarks remarks;
    const bool answered = mirrors_await(session, mirrors);

    for (size_t i = 0; i < mirrors->view.link_count; i++) {
        buffer_append_format(&health->mirrors, "%s", i > 0 ? "; " : "");
        mirror_append_summary(&health->mirrors, &mirrors->view.links[i]);
    }
    mirror_remarks_collect(&mirrors->view, &health->arena, &remarks);
    for (size_t i = 0; i < remarks.count; i++) {
        const struct mirror_remark *remark = &remarks.items[i];

        if (remark->problem) {
            add_notice_of(health, arena_format(&health->arena, "link %.*s", STRING_ARGS(remark->link)),
                          PROBLEM_MIRROR_PROBLEM, remark->message);
        }
    }
    return answered;
}

/* Only a notice, which names a partition: the nodes themselves report uploads that are overdue. */
static void look_at_tiering(struct server *server, struct health *health)
{
    const struct tier_view *view = &health->tiering.view;

    tier_status_await(server->session, &health->tiering);
    const struct string message = tier_uploads_problem(view->topics, view->topic_count, &health->arena);

    if (message.data != NULL) {
        add_notice_of(health, STRING("tiered storage"), PROBLEM_UPLOADS_BEHIND, message);
    }
}

/* Without a node's address this asks the controllers, and waits only briefly if they were found to have no leader. */
static struct server *find_node(struct session *session, const struct health *health)
{
    struct cli *cli = session->cli;
    const uint32_t timeout_ms = cli->timeout_ms;

    if (cli->nodes.count == 0 && health->controllers_up > 0 && health->leader < 0 && timeout_ms > PROBE_MS) {
        cli->timeout_ms = PROBE_MS;
    }
    struct server *server = session_find_node(session);

    cli->timeout_ms = timeout_ms;
    return server;
}

static void overview_start(struct server *server, struct overview *overview)
{
    static const struct describe_acls_request no_acl = {.resource_type_filter = ACL_CLUSTER,
                                                        .resource_name_filter = {"none", sizeof("none") - 1},
                                                        .pattern_type_filter = ACL_LITERAL,
                                                        .operation = ACL_OPERATION_ANY,
                                                        .permission_type = ACL_PERMISSION_ANY};

    overview->server = server;
    if (server == NULL) {
        return;
    }
    overview->nodes_request = cluster_request(server, CLUSTER_NODES);
    metadata_request_init(&overview->topics_request);
    overview->topics_request.topics_count = -1;
    server_start(server, API_DESCRIBE_CLUSTER, 0, &overview->nodes_request, &overview->nodes);
    server_start(server, API_METADATA, 1, &overview->topics_request, &overview->topics);
    server_start(server, API_DESCRIBE_ACLS, 0, &no_acl, &overview->access);
}

static bool has_observed_problem(const struct health *health)
{
    const struct listed_problem *problem = health->problems.first;

    while (problem != NULL && problem->reporters != NULL) {
        problem = problem->next;
    }
    return problem != NULL;
}

/* Returns whether the node was asked about the quorum. That request goes last, because the node forwards it and holds
 * back later ones meanwhile. */
static bool look_at_listed_nodes(struct session *session, struct overview *overview, struct health *health)
{
    const struct describe_cluster_response *body = reply_await(session, &overview->nodes);
    const bool controllers_failed = has_observed_problem(health);
    const bool may_have_leader = health->leader >= 0 || !controllers_failed;

    if (body == NULL || body->error_code != ERROR_NONE) {
        const bool anonymous = overview->nodes.call.status == STATUS_CLOSED && session->identity == NULL;

        problems_add(&health->observed, PROBLEM_NODE_UNREACHABLE,
                     "%s did not list the cluster's nodes%s", overview->server->name,
                     anonymous ? " (it closed the connection: perhaps it requires SASL, see -X security.protocol)"
                               : "");
        return false;
    }
    struct probe *probes = probe_nodes(session, body);

    if (may_have_leader) {
        overview->quorum_request = cluster_quorum_request;
        overview->quorum_request.include_balancer = BALANCER_VIEW_SUMMARY;
        overview->quorum_request.include_problems = !health->voters_listed || health->unreached_count > 0;
        server_start(overview->server, API_DESCRIBE_QUORUM, 1, &overview->quorum_request, &overview->quorum);
    }
    take_cluster(body, health);
    for (int32_t i = 0; i < body->brokers_count; i++) {
        look_at_node(&probes[i], health, &body->brokers[i]);
        look_for_shared_address(&probes[i], &body->brokers[i], health);
    }
    if (body->brokers_count == 0) {
        problems_add_no_nodes(&health->observed);
    }
    probes_free(probes);
    return may_have_leader;
}

static void look_at_nodes(struct session *session, struct overview *overview, struct health *health)
{
    struct server *server = overview->server;

    if (server == NULL && session->cli->nodes.count == 0 && health->controllers_up > 0) {
        problems_add(&health->observed, PROBLEM_NODE_UNREACHABLE,
                     "no storage node responds (the controllers name none: specify one with --bootstrap)");
        return;
    }
    if (server == NULL) {
        struct buffer why;

        buffer_init(&why);
        session_tell_why(session, &session->cli->nodes, &why);
        health->nodes = (int64_t)session->cli->nodes.count;
        problems_add(&health->observed, PROBLEM_NODE_UNREACHABLE,
                     "no storage node responds (%.*s)", (int)why.size, why.size > 0 ? (const char *)why.data : "");
        buffer_deinit(&why);
        return;
    }
    if (reply_await(session, &overview->topics) != NULL) {
        look_at_access(reply_await(session, &overview->access), health);
        /* Before the request about the quorum, which would hold this one back. */
        health->counts = cluster_partition_counts(server, reply_body(&overview->topics));
    }
    const bool sees_all = reply_body(&overview->topics) != NULL && !health->partial;

    if (sees_all) {
        mirrors_start(server, STRING_NULL, true, &overview->mirrors, &overview->mirrors_done);
        tier_status_start(server, NULL, -1, &health->tiering);
        backup_summary_start(server, &overview->backups);
    }
    const bool quorum_asked = look_at_listed_nodes(session, overview, health);

    look_at_topics(server, reply_body(&overview->topics), health);
    if (sees_all && look_at_mirrors(session, &overview->mirrors, health)) {
        look_at_tiering(server, health);
        health->backups = backup_summary_await(session, &overview->backups);
    }
    /* Not if the verdict stands already: without an active controller the request would wait for its timeout. */
    const bool decided = !problem_list_is_healthy(&health->problems);

    if (quorum_asked && !decided) {
        look_at_quorum(server, &overview->quorum, health);
    }
    if (quorum_asked && sees_all && session_wait(session, &overview->quorum.done, PROBE_MS)) {
        balance_describe_briefly(reply_body(&overview->quorum), health->balancer, sizeof(health->balancer));
        look_at_reports(reply_body(&overview->quorum), health);
        count_heard_voters(quorum_of(reply_body(&overview->quorum)), health);
        /* A voter whose address was given has its reason already. */
        if (decided && health->controllers_up < health->controllers && reply_body(&overview->quorum) != NULL &&
            (session->cli->controllers.count == 0 || health->unreached_count > 0)) {
            problems_add_quorum(&health->observed, reply_body(&overview->quorum));
        }
    }
}

/* The controllers may know why no node responds, as with a hung disk. Their own silence means nothing, because this
 * machine need not reach them. */
static void look_at_known_controllers(struct session *session, struct health *health)
{
    struct probe *probes = probe_controllers(session, &session->cli->known_controllers);
    const uint64_t deadline_ns = env_now_ns(session->env) + PROBE_MS * NS_PER_MS;

    for (struct probe *probe = probes; probe->server != NULL; probe++) {
        const uint64_t now_ns = env_now_ns(session->env);
        const uint32_t left_ms = now_ns < deadline_ns ? (uint32_t)((deadline_ns - now_ns) / NS_PER_MS) : 0;

        if (session_wait(session, &probe->problems.done, left_ms + 1) && reply_body(&probe->problems) != NULL) {
            collect_problems(probe, -1, health);
        }
    }
    probes_free(probes);
}

static void look_at_servers(struct session *session, struct health *health)
{
    const bool knows_nodes = session->cli->nodes.count > 0;
    struct overview overview = {0};

    session_check_default_controller(session);
    struct probe *controllers = probe_controllers(session, &session->cli->controllers);

    if (knows_nodes) {
        overview_start(session_find_node(session), &overview);
    }
    if (follow_voters(session, controllers, health)) {
        probes_free(controllers);
        controllers = probe_controllers(session, &session->cli->controllers);
    }
    look_at_controllers(session, controllers, health);
    if (!knows_nodes) {
        overview_start(find_node(session, health), &overview);
    }
    look_at_nodes(session, &overview, health);
    if (health->nodes_up == 0 && session->cli->controllers.count == 0) {
        look_at_known_controllers(session, health);
    }
    probes_free(controllers);
    reply_deinit(&overview.nodes);
    reply_deinit(&overview.topics);
    reply_deinit(&overview.access);
    reply_deinit(&overview.quorum);
    reply_deinit(&overview.backups);
    mirror_status_deinit(&overview.mirrors);
}

static const char *access_text(const struct cli *cli, const struct health *health)
{
    if (health->partial) {
        return "controlled by ACLs; without Describe on the cluster, disks and the quorum are not checked";
    }
    if (health->acls) {
        return "controlled by ACLs";
    }
    return cli->session->identity != NULL ? "every authenticated client has full access"
                                          : "every client that connects has full access";
}

static void append_status_line(struct buffer *out, const char *label, struct string text)
{
    if (text.size > 0) {
        buffer_append_format(out, "%-14s", label);
        text_append_shown(out, text);
        buffer_append(out, "\n", 1);
    }
}

static bool has_store(const struct tier_status *tiering)
{
    return tiering->first != NULL && (tiering->first->configured || tiering->first->topics_count > 0);
}

static void append_tiering(struct buffer *out, const struct tier_status *tiering, const struct backup_summary *backups)
{
    if (has_store(tiering)) {
        append_status_line(out, "Store", tiering->first->configured ? tiering->first->store : STRING("unknown"));
        if (!tiering->first->enabled) {
            append_status_line(out, "Tiered", STRING("not possible until a controller has written to the store; for "
                                                     "the reason: millrace doctor"));
            return;
        }
        if (tiering->first->topics_count > 0) {
            buffer_append_format(out, "Tiered        %d topic%s: ", tiering->first->topics_count,
                                 plural_s(tiering->first->topics_count));
            tier_append_figures(out, &tiering->view.figures);
            buffer_append(out, "\n", 1);
        }
        buffer_append_format(out, "Backups       ");
        backup_summary_append(out, backups);
        buffer_append(out, "\n", 1);
    }
}

static void json_tiering(struct json_writer *json, const struct tier_status *tiering)
{
    if (has_store(tiering)) {
        json_name(json, "tiering");
        json_begin_object(json);
        json_member_string(json, "store", tiering->first->configured ? tiering->first->store : STRING_NULL);
        json_member_bool(json, "enabled", tiering->first->enabled);
        json_member_number(json, "topics", tiering->first->topics_count);
        tier_figures_json(&tiering->view.figures, json);
        json_end_object(json);
    }
}

static void json_problems(struct json_writer *json, const struct problem_list *list)
{
    json_name(json, "problems");
    json_begin_array(json);
    for (const struct listed_problem *problem = list->first; problem != NULL; problem = problem->next) {
        json_begin_object(json);
        json_member_string(json, "name", problem->name);
        json_member_text(json, "severity", problem_severity_name(problem->severity));
        json_member_string(json, "message", problem->message);
        json_name(json, "servers");
        json_begin_array(json);
        for (const struct problem_reporter *server = problem->reporters; server != NULL; server = server->next) {
            json_string(json, server->name);
        }
        json_end_array(json);
        json_member_text(json, "remedy", problem->kind != NULL ? problem->kind->remedy : NULL);
        json_end_object(json);
    }
    json_end_array(json);
}

static void print_health_json(struct cli *cli, const struct health *health, bool healthy, struct string reasons)
{
    struct json_writer *json = cli_json_begin(cli);

    json_member_bool(json, "healthy", healthy);
    json_member_string(json, "reasons", reasons);
    json_member_text(json, "cluster_id", health->cluster_id);
    json_member_text(json, "cluster_name", health->cluster_name[0] != '\0' ? health->cluster_name : NULL);
    json_member_number(json, "controllers", health->controllers);
    json_member_number(json, "controllers_up", health->controllers_up);
    json_member_number(json, "controllers_unchecked", health->unreported);
    json_member_number(json, "controller_leader", health->leader);
    json_member_number(json, "nodes", health->nodes);
    json_member_number(json, "nodes_up", health->nodes_up);
    json_member_number(json, "topics", health->totals.topics);
    json_member_number(json, "partitions", health->totals.partitions);
    json_member_number(json, "partitions_without_leader", health->totals.leaderless);
    json_member_number(json, "partitions_under_replicated", health->totals.under_replicated);
    json_member_number(json, "partitions_adding_replicas", health->counts.adding);
    json_member_text(json, "access", cli->session->identity != NULL ? "signed_in" : "anybody");
    json_member_bool(json, "acls", health->acls);
    json_member_bool(json, "partial", health->partial);
    json_member_text(json, "balancer", health->balancer);
    json_member_string(json, "mirrors", (struct string){(const char *)health->mirrors.data, health->mirrors.size});
    json_tiering(json, &health->tiering);
    if (has_store(&health->tiering)) {
        backup_summary_json(json, &health->backups);
    }
    integrity_json(json, &health->integrity, health->nodes);
    json_problems(json, &health->problems);
    cli_json_end(cli);
}

static void print_health(struct cli *cli, struct health *health, const struct cluster_verdict *verdict)
{
    const bool healthy = verdict->healthy;
    const struct string reasons = cluster_verdict_reasons(verdict, SIZE_MAX, &health->arena);

    if (cli->json) {
        print_health_json(cli, health, healthy, reasons);
        return;
    }
    buffer_append_format(&cli->text, "%s", healthy ? "Healthy" : "Unhealthy: ");
    text_append_shown(&cli->text, reasons);
    buffer_append_format(&cli->text, "\n\n");
    append_status_line(&cli->text, "Name", string_of(health->cluster_name));
    buffer_append_format(&cli->text, "Cluster       ");
    text_append_shown(&cli->text, string_of(health->cluster_id));
    buffer_append_format(&cli->text, "\n");
    if (health->controllers > 0) {
        buffer_append_format(&cli->text, "Controllers   %" PRId64 " of %" PRId64 " online, leader ",
                             health->controllers_up,
                             health->controllers);
        buffer_append_format(&cli->text, health->leader >= 0 ? "%d\n" : "unknown\n", health->leader);
    }
    buffer_append_format(&cli->text, "Nodes         %" PRId64 " of %" PRId64 " online\n", health->nodes_up,
                         health->nodes);
    if (health->topics_known) {
        const struct string adding =
            health->counts.adding > 0
                ? arena_format(&health->arena, " (%" PRId64 " only by a reassignment)", health->counts.adding)
                : STRING("");

        buffer_append_format(&cli->text,
                             "Topics        %" PRId64 " with %" PRId64 " partition%s, %" PRId64
                             " offline, %" PRId64 " under-replicated%s\nAccess        %s\n",
                             health->totals.topics, health->totals.partitions,
                             health->totals.partitions == 1 ? "" : "s", health->totals.leaderless,
                             health->totals.under_replicated, adding.data, access_text(cli, health));
    } else {
        buffer_append_format(&cli->text, "Topics        unknown\nAccess        unknown\n");
    }
    buffer_append_format(&cli->text, "Integrity     ");
    integrity_append(&cli->text, &health->integrity, health->nodes);
    buffer_append(&cli->text, "\n", 1);
    append_status_line(&cli->text, "Balancer", string_of(health->balancer));
    append_status_line(&cli->text, "Mirrors",
                       (struct string){(const char *)health->mirrors.data, health->mirrors.size});
    append_tiering(&cli->text, &health->tiering, &health->backups);
    if (health->unreported > 0) {
        buffer_append_format(&cli->text, "Unchecked     the own problems of %" PRId64 " controller%s: add "
                                         "--controllers\n", health->unreported, plural_s(health->unreported));
    }
    for (size_t i = 0; i < verdict->notice_count; i++) {
        append_status_line(&cli->text, "Notice", verdict->notices[i].text);
    }
    (void)cli_print(buffer_bytes(&cli->text));
    buffer_clear(&cli->text);
}

enum look_result { LOOK_SETTLED, LOOK_MOVING, LOOK_UNHEALTHY };

/* Asks the servers once. Prints the result if `print` is set, or if `--wait` has nothing left to wait for. */
static enum look_result look(struct cli *cli, struct session *session, bool print)
{
    struct health health = {0};

    arena_init(&health.arena, SIZE_MAX / 2);
    health.problems.arena = &health.arena;
    health.observed = problem_list_sink(&health.problems);
    buffer_init(&health.mirrors);
    look_at_servers(session, &health);
    problems_add_releases(&health.observed, &health.releases);
    if (cli->cluster_id[0] != '\0' && health.cluster_id[0] != '\0' && strcmp(cli->cluster_id, health.cluster_id) != 0) {
        problems_add(&health.observed, PROBLEM_WRONG_SERVER,
                     "the servers do not belong to cluster %s, which %s specifies", cli->cluster_id, cli->servers_from);
    }
    const struct cluster_verdict verdict = cluster_verdict_of(&health.problems);
    const enum look_result result =
        !verdict.healthy ? LOOK_UNHEALTHY : health.counts.adding > 0 ? LOOK_MOVING : LOOK_SETTLED;

    if (print || result == LOOK_SETTLED) {
        print_health(cli, &health, &verdict);
    }
    tier_status_deinit(&health.tiering);
    buffer_deinit(&health.mirrors);
    arena_deinit(&health.arena);
    return result;
}

int status_command(struct cli *cli)
{
    const bool watch = arguments_has(&cli->arguments, "watch");
    const bool wait = arguments_has(&cli->arguments, "wait");
    struct session *session = cli_session(cli);

    if (session == NULL) {
        return EXIT_FAILED;
    }
    if (watch) {
        for (;;) {
            if (isatty(STDOUT_FILENO) && !cli->json) {
                (void)cli_print(bytes_of("\033[H\033[2J", 7));
            }
            (void)look(cli, session, true);
            if (ferror(stdout)) {
                return EXIT_DONE;
            }
            session_sleep(session, WATCH_MS);
        }
    }
    const uint64_t deadline = env_now_ns(session->env) + cli->timeout_ms * NS_PER_MS;

    while (wait && env_now_ns(session->env) < deadline) {
        if (look(cli, session, false) == LOOK_SETTLED) {
            return EXIT_DONE;
        }
        session_sleep(session, WAIT_POLL_MS);
    }
    const enum look_result result = look(cli, session, true);

    /* Scripts rely on `--wait` to outlast reassignments, although those are no problem. */
    if (wait && result == LOOK_MOVING) {
        cli_error("timed out waiting for reassignments to add their replicas");
        return EXIT_FAILED;
    }
    return result == LOOK_UNHEALTHY ? EXIT_FAILED : EXIT_DONE;
}
