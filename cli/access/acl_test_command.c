/* millrace acl test: decides one operation from a node's settings and ACLs, and names what decided it. */
#include "cli/access/access_commands.h"
#include "cli/access/acl_requests.h"
#include "cli/access/acl_rules.h"
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/text/acl_text.h"
#include "cli/text/text.h"
#include "common/acl/acl_input.h"
#include "common/security/acl_verdict.h"
#include "common/wire/error.h"

#include <strings.h>

#define WHAT "test the ACLs"
/* Not EXIT_FAILED, so that a script can tell a denial from an unreachable cluster. */
#define EXIT_DENIED 3
#define OTHER_HOSTS_MAX 5

static const struct {
    const char *name; /* in JSON */
    const char *text;
} reasons[] = {
    [ACL_REASON_NO_AUTHORIZER] = {"no_authorizer", "because ACLs are off: authorizer.class.name is not set"},
    [ACL_REASON_MEMBER] = {"cluster_members", "by cluster.members"},
    [ACL_REASON_SUPER_USER] = {"super_users", "by super.users"},
    [ACL_REASON_RULE] = {"acl", "by the ACL: "},
    [ACL_REASON_NO_ACL] = {"no_acl_found", "by allow.everyone.if.no.acl.found: no ACL covers the resource"},
    [ACL_REASON_DEFAULT] = {"default", "by default: no ACL allows it"},
};

struct acl_test {
    struct acl question;
    struct acl_settings settings;
    struct string members;
    struct string groups;
    struct acl_list acls; /* its arena holds all strings above */
};

static struct string read_groups(const struct arguments *arguments, struct arena *arena)
{
    struct string groups = STRING("");
    size_t at = 0;

    for (const char *name; (name = arguments_next(arguments, "member-of", &at)) != NULL;) {
        groups = arena_format(arena, "%s%s%s\n", groups.data,
                              acl_names_group(string_of(name)) ? "" : GROUP_PRINCIPAL_PREFIX, name);
    }
    return groups;
}

static bool read_question(const struct arguments *arguments, struct acl_test *test)
{
    const char *host = arguments_value(arguments, "host");
    struct arena *arena = &test->acls.arena;
    struct acl *question = &test->question;

    if (!acl_read_user(arguments->values[0], arena, question) ||
        !acl_read_operation(string_of(arguments->values[1]), question) ||
        !acl_read_resource(arguments->values[2], arena, question) ||
        !acl_read_host(host != NULL ? host : "*", arena, question)) {
        return false;
    }
    const char *problem = acl_question_problem(question);

    /* A wrong operation has a more helpful message of its own. */
    if (problem != NULL && (question->operation < ACL_READ || acl_check_operation(question))) {
        cli_error("%s", problem);
        cli_hint("for example: millrace acl test alice Write topic:orders");
    }
    test->groups = read_groups(arguments, arena);
    return problem == NULL;
}

static void take_setting(struct acl_test *test, const struct describe_configs_response_results_configs *config)
{
    const struct string value = arena_copy_string(&test->acls.arena, config->value);

    if (config->is_sensitive) {
        /* Kafka hides the settings of its authorizer. */
        cli_note("the server hides %.*s, so the result does not consider it", STRING_ARGS(config->name));
    } else if (string_is(config->name, "authorizer.class.name")) {
        test->settings.enabled = value.size > 0;
    } else if (string_is(config->name, "super.users")) {
        test->settings.super_users = value;
    } else if (string_is(config->name, "allow.everyone.if.no.acl.found")) {
        test->settings.allow_if_no_acl = value.size > 0 && strcasecmp(value.data, "true") == 0;
    } else if (string_is(config->name, "cluster.members")) {
        test->members = value;
    }
}

/* The cluster's settings take the place of those in the node's file. Kafka has none. */
static void read_cluster_settings(struct acl_test *test, struct server *node)
{
    struct describe_cluster_request request;
    struct reply reply;

    describe_cluster_request_init(&request);
    request.include_self = true;
    const struct describe_cluster_response *body = server_query(node, API_DESCRIBE_CLUSTER, &request, &reply);

    if (body != NULL && body->self_count > 0 && body->self->super_users.data != NULL) {
        test->settings =
            (struct acl_settings){.super_users = arena_copy_string(&test->acls.arena, body->self->super_users),
                                  .enabled = true,
                                  .allow_if_no_acl = body->self->allow_if_no_acl};
    }
    reply_deinit(&reply);
}

static bool read_node(struct acl_test *test, struct server *node, int32_t node_id)
{
    struct string keys[] = {STRING("authorizer.class.name"), STRING("super.users"),
                            STRING("allow.everyone.if.no.acl.found"), STRING("cluster.members")};
    struct acl filter = ACL_FILTER_ALL;
    struct reply reply;
    const struct describe_configs_response_results *result = configs_describe(
        node, RESOURCE_NODE, arena_format(&test->acls.arena, "%d", node_id), keys, ARRAY_COUNT(keys), &reply);
    const bool done = result != NULL && server_check(node, WHAT, result->error_code, result->error_message);

    if (reply.call.status != STATUS_OK) {
        server_complain_call(node, WHAT, API_DESCRIBE_CONFIGS, &reply);
    } else if (result == NULL) {
        (void)server_check(node, WHAT, ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL);
    }
    for (int32_t i = 0; done && i < result->configs_count; i++) {
        take_setting(test, &result->configs[i]);
    }
    reply_deinit(&reply);
    if (done) {
        read_cluster_settings(test, node);
    }
    filter.resource_type = test->question.resource_type;
    filter.pattern_type = ACL_MATCH;
    filter.name = test->question.name;
    return done && (!test->settings.enabled || acls_describe(node, WHAT, &filter, &test->acls));
}

/* Only a node itself knows the settings of its file, so the first one that responds is asked by its id. */
static bool read_cluster(struct cli *cli, struct acl_test *test)
{
    struct server *server = cli_node(cli);
    struct reply reply;

    if (server == NULL) {
        return false;
    }
    const struct describe_cluster_response *body = cluster_nodes_or_complain(server, WHAT, &reply);
    struct server *node = NULL;
    int32_t node_id = -1;

    for (int32_t i = 0; body != NULL && i < body->brokers_count && node_id < 0; i++) {
        if (!body->brokers[i].is_fenced) {
            node = server_at_host(cli->session, body->brokers[i].host, body->brokers[i].port);
            node_id = server_wait(node, cli->timeout_ms) ? body->brokers[i].broker_id : -1;
        }
    }
    if (body != NULL && node_id < 0) {
        cli_error("cannot " WHAT ": no node responds at its advertised address");
        cli_hint("check the cluster: millrace status");
    }
    reply_deinit(&reply);
    return node_id >= 0 && read_node(test, node, node_id);
}

static struct acl_verdict decide(const struct acl_test *test, struct string host)
{
    struct acl question = test->question;

    question.host = host;
    return acl_decide(&question, test->groups, &test->settings, test->members, test->acls.items, test->acls.count);
}

/* Without --host the verdict holds for addresses that no ACL names; this names some for which it does not. */
static void note_other_hosts(const struct acl_test *test, bool allowed)
{
    int noted = 0;

    for (size_t i = 0; i < test->acls.count; i++) {
        const struct acl *acl = &test->acls.items[i];
        struct acl question = test->question;

        question.host = acl->host;
        /* The ACL alone is tried first, which keeps a long list from taking quadratic time. */
        if (string_equal(acl->host, ACL_WILDCARD) || (acl->permission == ACL_ALLOW) == allowed ||
            acl_decide(&question, test->groups, &test->settings, test->members, acl, 1).rule == NULL) {
            continue;
        }
        if (noted++ == OTHER_HOSTS_MAX) {
            cli_note("the ACLs name further addresses, for which the result may differ; test one with --host");
            return;
        }
        if (decide(test, acl->host).rule == acl) {
            cli_note("from %.*s it is %s; name the client's address with --host", STRING_ARGS(acl->host),
                     allowed ? "denied" : "allowed");
        }
    }
}

static void print_verdict(struct cli *cli, const struct acl_verdict *verdict)
{
    struct buffer line;

    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_bool(json, "allowed", verdict->allowed);
        json_member_text(json, "reason", reasons[verdict->reason].name);
        json_name(json, "acl");
        if (verdict->rule != NULL) {
            acl_write_json(json, verdict->rule, false);
        } else {
            json_null(json);
        }
        cli_json_end(cli);
        return;
    }
    buffer_init(&line);
    buffer_append_format(&line, "%s %s", verdict->allowed ? "Allowed" : "Denied", reasons[verdict->reason].text);
    if (verdict->rule != NULL) {
        acl_append(&line, verdict->rule);
    }
    text_append_shown(&cli->text, (struct string){(const char *)line.data, line.size});
    buffer_append(&cli->text, "\n", 1);
    (void)cli_print(buffer_bytes(&cli->text));
    buffer_deinit(&line);
}

static int run_test(struct cli *cli, struct acl_test *test)
{
    if (!read_question(&cli->arguments, test)) {
        return EXIT_USAGE;
    }
    if (!read_cluster(cli, test)) {
        return EXIT_FAILED;
    }
    if ((test->groups.size > 0 || acl_names_group(test->question.principal)) && !acls_groups_on(cli_node(cli))) {
        cli_note("warning: groups do not count, because the cluster's " GROUPS_CLAIM_KEY " is not set");
        test->groups = STRING_NULL;
        if (acl_names_group(test->question.principal)) {
            test->question.principal = ACL_EVERY_PRINCIPAL;
        }
    }
    acl_list_sort(&test->acls);
    const struct acl_verdict verdict = decide(test, test->question.host);

    print_verdict(cli, &verdict);
    if (!arguments_has(&cli->arguments, "host")) {
        note_other_hosts(test, verdict.allowed);
    }
    return verdict.allowed ? EXIT_DONE : EXIT_DENIED;
}

int acl_test_command(struct cli *cli)
{
    struct acl_test test = {0};

    acl_list_init(&test.acls);
    const int code = run_test(cli, &test);

    acl_list_deinit(&test.acls);
    return code;
}
