/* millrace doctor: goes the way of a client, from the bootstrap addresses to each advertised one, and asks each server
 * about itself. findings.c draws the conclusions. */
#include "cli/client/mirrors.h"
#include "cli/client/tier_status.h"
#include "cli/client/voters.h"
#include "cli/diagnose/diagnose_commands.h"
#include "cli/diagnose/findings.h"
#include "cli/diagnose/inventory.h"
#include "cli/diagnose/pinned_settings.h"
#include "cli/diagnose/policy_check.h"
#include "cli/diagnose/production.h"
#include "cli/diagnose/production_rules.h"
#include "cli/diagnose/schema_positions.h"
#include "cli/diagnose/standby_check.h"
#include "cli/text/mirror_text.h"
#include "cli/text/text.h"
#include "common/base/memory.h"
#include "common/rpc/cluster_rules.h"
#include "common/wire/error.h"

/* For each step, unless --timeout is given. It is longer than the session's timeout for connecting. */
#define TIMEOUT_DEFAULT_MS 6000

struct doctor {
    struct cli *cli;
    struct session *session;
    struct findings findings;
    struct inventory inventory;
    struct releases_seen releases;
    bool has_store;  /* a node has settings for one */
    bool sees_setup; /* a node has shown its setup, which needs DescribeConfigs on the cluster */
};

/* A TLS listener just closes a plain connection. This attempt has no credentials, and ends with the handshake unless
 * the system trusts the certificate. */
static bool uses_tls(const struct cli *cli, const struct address *address)
{
    struct cli *other = memory_alloc_zero(1, sizeof(*other));
    bool found = false;

    other->timeout_ms = cli->timeout_ms;
    property_options_init(&other->given);
    property_options_add_weak(&other->given, STRING("security.protocol"), STRING("SSL"), "doctor");
    if (cli_session(other) != NULL) {
        struct server *server = server_at(other->session, address);

        found = server_wait(server, cli->timeout_ms) || server_why(server) == STATUS_UNTRUSTED ||
                server_why(server) == STATUS_EXPIRED || server_why(server) == STATUS_OTHER_HOST ||
                server_why(server) == STATUS_TLS_REFUSED;
        session_destroy(other->session);
    }
    property_options_deinit(&other->given);
    memory_free(other);
    return found;
}

static void report_failure(struct doctor *doctor, const struct server *server, enum status why, bool advertised)
{
    struct failed_connection attempt = {.address = server->name,
                                        .why = why,
                                        .advertised = advertised,
                                        .by_tls = doctor->session->tls != NULL,
                                        .by_sasl = doctor->session->identity != NULL};

    attempt.peer_uses_tls = !attempt.by_tls &&
                            (why == STATUS_CLOSED || why == STATUS_END || why == STATUS_CORRUPT ||
                             why == STATUS_TOO_LARGE) &&
                            uses_tls(doctor->cli, &server->address);
    judge_connection(&doctor->findings, &attempt);
}

/* Connects and asks the server for the members of its role. NULL after a finding. */
static const struct describe_cluster_response *greet(struct doctor *doctor, struct server *server, int8_t role,
                                                     bool advertised, struct reply *reply)
{
    struct findings *findings = &doctor->findings;
    const char *expected =
        doctor->inventory.cluster_id[0] != '\0' ? doctor->inventory.cluster_id : doctor->cli->cluster_id;
    const struct describe_cluster_response *body;

    if (!server_wait(server, doctor->cli->timeout_ms)) {
        report_failure(doctor, server, server_why(server), advertised);
        return NULL;
    }
    if (server_is_controller(server) != (role == CLUSTER_CONTROLLERS)) {
        findings_add(findings, SEVERITY_ERROR, "role",
                     advertised ? "advertise the port of this server's own listener"
                                : "clients and --bootstrap take the ports of nodes, --controllers those of controllers",
                     "%s is not a %s", server->name, role_name(role));
        return NULL;
    }
    body = cluster_describe(server, role, reply);
    if (body == NULL && reply->call.status == STATUS_UNSUPPORTED) {
        findings_add(findings, SEVERITY_ERROR, "protocol", NULL, "%s does not offer DescribeCluster", server->name);
    } else if (body == NULL) {
        report_failure(doctor, server, reply->call.status, advertised);
    } else if (body->error_code != ERROR_NONE) {
        findings_add(findings, SEVERITY_ERROR, "access", NULL, "%s refuses to describe the cluster: %s. %.*s",
                     server->name, kafka_error_name(body->error_code), STRING_ARGS(body->error_message));
    } else if (expected[0] != '\0' && !string_is(body->cluster_id, expected)) {
        findings_add(findings, SEVERITY_ERROR, "cluster_id",
                     advertised ? "set advertised.listeners to an address that leads to this server"
                                : "list the servers of one cluster only",
                     "%s belongs to cluster %.*s, not to %s", server->name, STRING_ARGS(body->cluster_id), expected);
    } else {
        return body;
    }
    return NULL;
}

static void check_disks(struct doctor *doctor, const struct member *member)
{
    struct server *server = member->server;
    const struct describe_log_dirs_request no_partitions = {.topics_count = 0};
    struct reply reply;
    const struct describe_log_dirs_response *body = server_query(server, API_DESCRIBE_LOG_DIRS, &no_partitions, &reply);

    if (body == NULL || body->error_code != ERROR_NONE) {
        findings_add(&doctor->findings, SEVERITY_UNCHECKED, "disk", NULL, "it does not describe its disks: %s",
                     body == NULL ? status_text(reply.call.status) : kafka_error_name(body->error_code));
    }
    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        judge_directory(&doctor->findings, member->id, &body->results[i]);
    }
    reply_deinit(&reply);
}

static bool node_has_store(struct doctor *doctor, struct server *node)
{
    struct reply reply;
    const struct tier_report *report =
        tier_status_ask(node, (struct tier_query){.probe = false}, doctor->cli->timeout_ms, &reply);
    const bool configured = report != NULL && report->configured;

    reply_deinit(&reply);
    doctor->has_store |= configured;
    return configured;
}

/* Asks for the probe only where there is a store, because a denial would be logged. */
static void check_store(struct doctor *doctor, struct server *server)
{
    const uint32_t timeout_ms = doctor->cli->timeout_ms;
    const struct tier_report *report;
    struct reply reply;

    if (server_is_controller(server) ? !doctor->has_store : !node_has_store(doctor, server)) {
        return;
    }
    report = tier_status_ask(server, (struct tier_query){.probe = true}, timeout_ms + TIER_PROBE_MS, &reply);
    const struct describe_cluster_response *body = reply_body(&reply);

    if (report != NULL) {
        judge_store(&doctor->findings, report);
    } else if (body != NULL && body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        findings_add(&doctor->findings, SEVERITY_UNCHECKED, "store", NULL,
                     "its object store is tried only with Alter on the cluster");
    } else if (body != NULL && body->error_code == ERROR_NONE) {
        findings_add(&doctor->findings, SEVERITY_UNCHECKED, "store", NULL, "its release cannot try the object store");
    } else {
        findings_add(&doctor->findings, SEVERITY_ERROR, "store", "check whether the store or its file system hangs",
                     "the test of its object store has not ended: %s",
                     body == NULL ? status_text(reply.call.status) : kafka_error_name(body->error_code));
    }
    reply_deinit(&reply);
}

/* Our fields of DescribeCluster. The problems need Describe on the cluster; without it the rest is still checked. */
static const struct describe_cluster_response *ask_self(const struct member *member, struct reply *reply, bool *denied)
{
    const struct describe_cluster_response *body;
    struct describe_cluster_request request;

    describe_cluster_request_init(&request);
    if (server_version(member->server, API_DESCRIBE_CLUSTER) >= 1) {
        request.endpoint_type = member->role;
    }
    request.include_self = true;
    request.include_problems = true;
    body = server_query(member->server, API_DESCRIBE_CLUSTER, &request, reply);
    *denied = body != NULL && body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED;
    if (*denied) {
        reply_deinit(reply);
        request.include_problems = false;
        body = server_query(member->server, API_DESCRIBE_CLUSTER, &request, reply);
    }
    return body;
}

static void add_reported_problems(struct findings *findings, const struct describe_cluster_response *response)
{
    struct problem_list list = {.arena = &findings->arena};

    problem_list_add_response(&list, &(struct problem_reporter){.name = string_of(findings->subject)}, response);
    findings_add_list(findings, "server_problem", &list);
}

static void check_state(struct doctor *doctor, struct member *member)
{
    struct findings *findings = &doctor->findings;
    const int64_t sent_ms = env_wall_ms(doctor->session->env);
    struct reply reply;
    bool denied;
    const struct describe_cluster_response *body = ask_self(member, &reply, &denied);
    const struct describe_cluster_response_self *self = body != NULL && body->self_count > 0 ? body->self : NULL;

    if (body == NULL) {
        report_failure(doctor, member->server, reply.call.status, true);
    } else if (self != NULL && self->id != member->id) {
        findings_add(findings, SEVERITY_ERROR, "advertised_address",
                     "give each server an address of its own in advertised.listeners, not that of a load balancer",
                     "the advertised address %s leads to %s %d", member->server->name, role_name(member->role),
                     self->id);
    } else {
        member->responds = true;
        findings_add(findings, SEVERITY_OK, "connection", NULL, "it responds at %s", member->server->name);
        if (self != NULL) {
            judge_self(findings, self, sent_ms, env_wall_ms(doctor->session->env));
            releases_seen_add(&doctor->releases, &findings->arena, self->version, string_of(member->name));
            doctor->sees_setup |= self->setup_count > 0;
        } else {
            findings_add(findings, SEVERITY_UNCHECKED, "clock", NULL,
                         "it does not report its clock, certificate and limits: it is not Millrace, or is older");
        }
        if (denied) {
            findings_add(findings, SEVERITY_UNCHECKED, "access", NULL,
                         "its disks, limits and problems are shown only with Describe on the cluster");
        } else {
            if (member->role == CLUSTER_NODES) {
                judge_integrity(findings, body);
                check_disks(doctor, member);
            }
            add_reported_problems(findings, body);
            check_store(doctor, member->server);
        }
    }
    reply_deinit(&reply);
}

static void check_member(struct doctor *doctor, struct member *member, const char *bootstrap_host)
{
    struct reply reply = {.done = false};

    doctor->findings.subject = member->name;
    if (!member->fenced && judge_advertised_host(&doctor->findings, member->server->address.host, bootstrap_host) &&
        greet(doctor, member->server, member->role, true, &reply) != NULL) {
        check_state(doctor, member);
    }
    reply_deinit(&reply);
}

/* After the controllers have reported their problems, which tell a node that waits from a silent one. */
static void check_members_together(struct doctor *doctor)
{
    struct findings *findings = &doctor->findings;
    struct problem_list list = {.arena = &findings->arena};
    struct problems problems = problem_list_sink(&list);

    for (size_t i = 0; i < doctor->inventory.count; i++) {
        const struct member *member = &doctor->inventory.members[i];

        findings->subject = member->name;
        if (member->fenced && findings_have_problem(findings, PROBLEM_NODE_AWAITS_ADDRESS, member->id)) {
            findings_excuse_address(findings, member->server->name, "wait until DNS gives this node's new address");
        } else if (member->fenced) {
            findings_add_problem(findings, PROBLEM_NODE_FENCED, "fenced",
                                 "it is fenced: the controllers receive no heartbeats from it");
        }
    }
    findings->subject = "cluster";
    problems_add_releases(&problems, &doctor->releases);
    findings_add_list(findings, "releases", &list);
}

/* Whether one of the given controllers responds, and `server` is none of the voters that it lists. */
static bool is_outside_quorum(struct doctor *doctor, const struct server *server)
{
    const struct address_list *given = &doctor->cli->controllers;
    bool listed = false;
    bool known = false;

    for (size_t i = 0; i < given->count && !known; i++) {
        struct server *other = server_at(doctor->session, &given->items[i]);
        struct reply reply = {.done = false};
        const struct describe_cluster_response *body =
            other != server && server_wait(other, doctor->cli->timeout_ms) && server_is_controller(other)
                ? cluster_describe(other, CLUSTER_CONTROLLERS, &reply)
                : NULL;

        known = body != NULL && body->error_code == ERROR_NONE && body->brokers_count > 0;
        for (int32_t k = 0; known && k < body->brokers_count; k++) {
            listed = listed || (string_is(body->brokers[k].host, server->address.host) &&
                                body->brokers[k].port == server->address.port);
        }
        reply_deinit(&reply);
    }
    return known && !listed;
}

/* Tries each given address of a role, and then the servers that the first good one lists. */
static void check_role(struct doctor *doctor, const struct address_list *given, int8_t role)
{
    const size_t first = doctor->inventory.count;
    const char *bootstrap_host = NULL;

    for (size_t i = 0; i < given->count; i++) {
        struct server *server = server_at(doctor->session, &given->items[i]);
        struct reply reply = {.done = false};
        const struct describe_cluster_response *body;

        doctor->findings.subject = "bootstrap";
        if (role == CLUSTER_CONTROLLERS && !server_wait(server, doctor->cli->timeout_ms)) {
            const enum status why = server_why(server);

            /* Profiles outlive the removal of a controller. Each voter is still checked at its own address below. */
            if (is_outside_quorum(doctor, server)) {
                findings_add(&doctor->findings, SEVERITY_WARNING, "bootstrap",
                             "if its controller was removed, take it out of --controllers or the profile",
                             "%s: %s; no voter has this address", server->name, status_text(why));
            } else {
                report_failure(doctor, server, why, false);
            }
            continue;
        }
        body = greet(doctor, server, role, false, &reply);
        if (body != NULL) {
            findings_add(&doctor->findings, body->brokers_count > 0 ? SEVERITY_OK : SEVERITY_ERROR, "bootstrap",
                         body->brokers_count > 0 ? NULL : "give the nodes a listener of the same name",
                         "%s lists %d %s%s of cluster %.*s", server->name, body->brokers_count, role_name(role),
                         body->brokers_count == 1 ? "" : "s", STRING_ARGS(body->cluster_id));
        }
        if (body != NULL && bootstrap_host == NULL) {
            bootstrap_host = given->items[i].host;
            inventory_add(&doctor->inventory, doctor->session, role, body);
        }
        reply_deinit(&reply);
    }
    for (size_t i = first; bootstrap_host != NULL && i < doctor->inventory.count; i++) {
        check_member(doctor, &doctor->inventory.members[i], bootstrap_host);
    }
}

/* With single sign-on, only the controllers accept tokens. Nobody has said that they are reachable from here, so
 * nothing else is checked, and one that does not respond is no finding. */
static void check_console_tokens(struct doctor *doctor)
{
    const struct address_list *controllers = &doctor->cli->controllers;

    if (session_ask_for_controllers(doctor->session) == NULL) {
        return;
    }
    for (size_t i = 0; i < controllers->count; i++) {
        const struct member member = {.server = server_at(doctor->session, &controllers->items[i]),
                                      .role = CLUSTER_CONTROLLERS};
        struct reply reply = {.done = false};
        bool denied;
        const struct describe_cluster_response *body =
            server_wait(member.server, doctor->cli->timeout_ms) ? ask_self(&member, &reply, &denied) : NULL;

        if (body != NULL && body->self_count > 0) {
            doctor->findings.subject = arena_format(&doctor->findings.arena, "controller %d", body->self->id).data;
            judge_token_names(&doctor->findings, body->self);
        }
        reply_deinit(&reply);
    }
}

/* NULL if no node has responded. */
static struct server *responsive_node(const struct doctor *doctor)
{
    for (size_t i = 0; i < doctor->inventory.count; i++) {
        const struct member *member = &doctor->inventory.members[i];

        if (member->role == CLUSTER_NODES && server_is_open(member->server)) {
            return member->server;
        }
    }
    return NULL;
}

/* Nobody has said that the controllers are reachable if their address is only the default. */
static bool has_controllers(struct doctor *doctor)
{
    if (strcmp(doctor->cli->servers_from, CLI_DEFAULT_SERVERS) != 0) {
        return doctor->cli->controllers.count > 0;
    }
    struct server *server = session_first_open(doctor->session, &doctor->cli->controllers);
    const char *expected = doctor->inventory.cluster_id;
    struct reply reply = {.done = false};
    const struct describe_cluster_response *body =
        server != NULL && server_is_controller(server) ? cluster_describe(server, CLUSTER_CONTROLLERS, &reply) : NULL;
    const bool found = body != NULL && body->error_code == ERROR_NONE &&
                       (expected[0] == '\0' || string_is(body->cluster_id, expected));

    reply_deinit(&reply);
    return found;
}

static bool controller_has_responded(const struct doctor *doctor, int32_t id)
{
    for (size_t i = 0; i < doctor->inventory.count; i++) {
        const struct member *member = &doctor->inventory.members[i];

        if (member->role == CLUSTER_CONTROLLERS && member->id == id && member->responds) {
            return true;
        }
    }
    return false;
}

/* The problems of the voters that this command has not asked itself. */
static void add_relayed_problems(struct doctor *doctor, const struct describe_quorum_response *response)
{
    struct findings *findings = &doctor->findings;

    for (int32_t i = 0; i < response->reports_count; i++) {
        const struct describe_quorum_response_reports *report = &response->reports[i];
        struct problem_list list = {.arena = &findings->arena};

        if (!controller_has_responded(doctor, report->controller_id)) {
            findings->subject = arena_format(&findings->arena, "controller %d", report->controller_id).data;
            quorum_report_list(report, &list, &doctor->releases);
            findings_add_list(findings, "server_problem", &list);
        }
    }
}

static void check_partitions(struct doctor *doctor, struct server *node)
{
    struct findings *findings = &doctor->findings;
    struct problem_list list = {.arena = &findings->arena};
    struct problems problems = problem_list_sink(&list);
    struct reply reply;
    const struct metadata_response *topics = cluster_topics(node, NULL, 0, &reply);

    findings->subject = "cluster";
    if (topics != NULL) {
        const struct partition_counts counts = cluster_partition_counts(node, topics);

        problems_add_partitions(&problems, &counts);
        findings_add_list(findings, "partitions", &list);
    } else {
        findings_add(findings, SEVERITY_UNCHECKED, "partitions", NULL, "%s did not list the topics (%s)", node->name,
                     status_text(reply.call.status));
    }
    reply_deinit(&reply);
}

/* The voters as the active controller sees them, which needs no connection to a controller. */
static void check_quorum(struct doctor *doctor, struct server *node)
{
    struct findings *findings = &doctor->findings;
    struct problem_list list = {.arena = &findings->arena};
    struct problems problems = problem_list_sink(&list);
    struct describe_quorum_request request = cluster_quorum_request;
    struct reply reply;

    request.include_problems = true;
    server_start(node, API_DESCRIBE_QUORUM, 1, &request, &reply);
    const struct describe_quorum_response *body = reply_await(doctor->session, &reply);
    const struct describe_quorum_response_topics_partitions *quorum = quorum_of(body);

    if (body != NULL) {
        add_relayed_problems(doctor, body);
        problems_add_quorum(&problems, body);
    }
    findings->subject = "controllers";
    if (list.first != NULL) {
        findings_add_list(findings, "quorum", &list);
    } else if (quorum != NULL && quorum->error_code == ERROR_NONE) {
        findings_add(findings, SEVERITY_OK, "quorum", NULL, "%d of %d voters are online",
                     quorum->current_voters_count, quorum->current_voters_count);
    } else {
        findings_add(findings, SEVERITY_UNCHECKED, "quorum", NULL, "%s did not describe the quorum (%s)", node->name,
                     body != NULL ? "that needs Describe on the cluster" : status_text(reply.call.status));
    }
    reply_deinit(&reply);
}

static void check_uploads(struct doctor *doctor, struct server *node)
{
    struct findings *findings = &doctor->findings;
    struct tier_status tiering = {.first = NULL};
    const struct tier_view *view = &tiering.view;
    struct buffer text;

    tier_status_fetch(node, NULL, -1, &tiering);
    const struct string problem = tier_uploads_problem(view->topics, view->topic_count, &findings->arena);

    findings->subject = "tiered storage";
    if (tiering.first == NULL && arguments_has(&doctor->cli->arguments, "production")) {
        findings_add(findings, SEVERITY_UNCHECKED, "uploads", NULL, "%s did not describe the uploads", node->name);
    }
    if (view->topic_count > 0) {
        buffer_init(&text);
        tier_append_figures(&text, &view->figures);
        findings_add(findings, view->figures.pending_bytes >= 0 ? SEVERITY_OK : SEVERITY_UNCHECKED, "uploads", NULL,
                     "%.*s", (int)text.size, (const char *)text.data);
        buffer_deinit(&text);
    }
    if (problem.data != NULL) {
        findings_add(findings, view->figures.overdue > 0 ? SEVERITY_ERROR : SEVERITY_WARNING, "uploads",
                     problem_kind(PROBLEM_UPLOADS_BEHIND)->remedy, "%.*s", STRING_ARGS(problem));
    }
    tier_status_deinit(&tiering);
}

/* A user without Describe on the cluster has got a finding about that. Returns whether the node has answered. */
static bool check_mirrors(struct doctor *doctor, struct server *node)
{
    struct findings *findings = &doctor->findings;
    struct mirror_status_call mirrors = {.live = false};
    struct mirror_remarks remarks;
    const bool answered = mirrors_fetch(node, STRING_NULL, true, &mirrors);

    findings->subject = "mirrors";
    for (size_t i = 0; i < mirrors.view.link_count; i++) {
        const struct mirror_link_view *link = &mirrors.view.links[i];

        if (!mirror_verdict_is_problem(link->figures.verdict)) {
            findings_add(findings, SEVERITY_OK, "mirror", NULL, "link %.*s is %s", STRING_ARGS(link->stored->name),
                         mirror_verdict_text(link->figures.verdict));
        }
    }
    mirror_remarks_collect(&mirrors.view, &findings->arena, &remarks);
    for (size_t i = 0; i < remarks.count; i++) {
        const struct mirror_remark *remark = &remarks.items[i];

        findings_add(findings, remark->problem ? SEVERITY_ERROR : SEVERITY_WARNING, "mirror", remark->remedy,
                     "link %.*s: %.*s", STRING_ARGS(remark->link), STRING_ARGS(remark->message));
    }
    standby_check(node, &mirrors.view, findings);
    pinned_settings_check(node, &mirrors.view, findings);
    mirror_status_deinit(&mirrors);
    return answered;
}

static const char *const SEVERITY_WORDS[SEVERITY_COUNT] = {"ok", "accepted", "unchecked", "warning", "error"};

static void append_finding_text(struct buffer *text, const struct finding *finding, bool production)
{
    buffer_append_format(text, "%-10s ", SEVERITY_WORDS[finding->severity]);
    text_append_shown(text, finding->subject);
    buffer_append(text, ": ", 2);
    text_append_shown(text, finding->message);
    if (production) {
        buffer_append_format(text, " [%s]", finding->check); /* for --accept */
    }
    if (finding->advice != NULL) {
        buffer_append_format(text, "\n%-10s what to do: ", "");
        cli_append_commands(text, string_of(finding->advice));
    }
    buffer_append(text, "\n", 1);
}

/* What needs doing comes last, and the errors at its end, where a terminal still shows them. Of the other findings, the
 * production checklist shows only the failures that --accept covers. */
static void append_findings_text(struct buffer *text, const struct findings *findings)
{
    const char *heading = "What needs doing:\n";

    for (const struct finding *finding = findings->first; finding != NULL; finding = finding->next) {
        if (findings->production ? finding->severity == SEVERITY_ACCEPTED : !finding_needs_action(findings, finding)) {
            append_finding_text(text, finding, findings->production);
            heading = "\nWhat needs doing:\n";
        }
    }
    for (enum severity severity = SEVERITY_UNCHECKED; severity < SEVERITY_COUNT; severity++) {
        for (const struct finding *finding = findings->first; finding != NULL; finding = finding->next) {
            if (finding->severity == severity && finding_needs_action(findings, finding)) {
                buffer_append_format(text, "%s", heading);
                append_finding_text(text, finding, findings->production);
                heading = "";
            }
        }
    }
}

static void print_findings(struct cli *cli, const struct findings *findings, bool production, bool passed)
{
    const size_t errors = findings->counts[SEVERITY_ERROR];
    const size_t warnings = findings->counts[SEVERITY_WARNING];
    struct buffer *text = &cli->text;

    cli_list_begin(cli, "findings");
    for (const struct finding *finding = findings->first; cli->json && finding != NULL; finding = finding->next) {
        json_begin_object(&cli->writer);
        json_member_text(&cli->writer, "severity", SEVERITY_WORDS[finding->severity]);
        json_member_text(&cli->writer, "check", finding->check);
        json_member_string(&cli->writer, "subject", finding->subject);
        json_member_string(&cli->writer, "message", finding->message);
        json_member_text(&cli->writer, "advice", finding->advice);
        json_member_string(&cli->writer, "problem", finding->problem);
        json_end_object(&cli->writer);
    }
    cli_list_end(cli);
    if (!cli->json) {
        append_findings_text(text, findings);
        buffer_append_format(text, "%s%zu error%s, %zu warning%s", text->size > 0 ? "\n" : "", errors,
                             errors == 1 ? "" : "s", warnings, warnings == 1 ? "" : "s");
        if (production) {
            buffer_append_format(text, ", %zu unchecked, %zu accepted, %zu ok: %s for production",
                                 findings->counts[SEVERITY_UNCHECKED], findings->counts[SEVERITY_ACCEPTED],
                                 findings->counts[SEVERITY_OK], passed ? "ready" : "not ready");
        }
        buffer_append(text, "\n", 1);
        (void)cli_print(buffer_bytes(text));
    }
}

int doctor_command(struct cli *cli)
{
    if (!production_options_valid(cli)) {
        return EXIT_USAGE;
    }
    const bool production = arguments_has(&cli->arguments, "production");
    struct doctor doctor = {.cli = cli, .session = cli_session(cli)};

    if (doctor.session == NULL) {
        return EXIT_FAILED;
    }
    if (arguments_global(&cli->arguments, "timeout") == NULL && cli->timeout_ms > TIMEOUT_DEFAULT_MS) {
        cli->timeout_ms = TIMEOUT_DEFAULT_MS;
    }
    findings_init(&doctor.findings);
    doctor.findings.production = production;
    check_role(&doctor, &cli->nodes, CLUSTER_NODES);
    const size_t node_count = doctor.inventory.count;
    const bool controllers_given = has_controllers(&doctor);

    if (controllers_given ||
        ((production || doctor.has_store) && node_count > 0 && session_ask_for_controllers(doctor.session) != NULL)) {
        check_role(&doctor, &cli->controllers, CLUSTER_CONTROLLERS);
    } else if (doctor.has_store && !production) {
        doctor.findings.subject = "controllers";
        findings_add(&doctor.findings, SEVERITY_UNCHECKED, "store", "run this where they can be reached",
                     "none responds, so their access to the object store was not tried");
    } else if (!production && doctor.sees_setup && doctor.session->identity != NULL) {
        check_console_tokens(&doctor);
    }
    struct server *node = responsive_node(&doctor);

    if (node != NULL && check_mirrors(&doctor, node)) {
        /* The checklist has a rule of its own for replicas that are out of sync, which --accept can waive. */
        if (!production) {
            check_partitions(&doctor, node);
        }
        check_uploads(&doctor, node);
        policy_check(node, &doctor.findings);
        schema_positions_check(doctor.session, cli->timeout_ms, &doctor.findings);
        if (production || !controllers_given || doctor.inventory.count == node_count) {
            check_quorum(&doctor, node);
        }
    } else if (production) {
        doctor.findings.subject = "cluster";
        findings_add(&doctor.findings, SEVERITY_UNCHECKED, "production", NULL,
                     "no node has described the quorum, the mirrors and the uploads");
    }
    check_members_together(&doctor);
    if (cli->nodes.count == 0) {
        doctor.findings.subject = "nodes";
        findings_add(&doctor.findings, SEVERITY_UNCHECKED, "bootstrap", "add --bootstrap", "no address is given");
    }
    if (production) {
        production_check(doctor.session, &doctor.inventory, node, &doctor.findings);
    }
    const bool passed =
        doctor.findings.counts[SEVERITY_ERROR] == 0 && (!production || production_unchecked(&doctor.findings) == 0);

    print_findings(cli, &doctor.findings, production, passed);
    inventory_deinit(&doctor.inventory);
    findings_deinit(&doctor.findings);
    return passed ? EXIT_DONE : EXIT_FAILED;
}
