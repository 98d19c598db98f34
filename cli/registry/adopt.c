/* millrace schema adopt and release: set and remove the mark that lets the nodes write to _schemas. */
#include "cli/client/cluster.h"
#include "cli/client/configs.h"
#include "cli/client/groups.h"
#include "cli/registry/schema_commands.h"
#include "cli/registry/schema_run.h"
#include "cli/schemas/registry_review.h"
#include "common/config/cluster/topic_config.h"
#include "common/schema/registry/registry.h"
#include "common/wire/error.h"

#define ADOPT "adopt " SCHEMAS_TOPIC
/* The last version in which a missing group is no error. */
#define DESCRIBE_GROUPS_VERSION 5

static bool node_sees_mark(const void *marked, struct server *node)
{
    struct string key = STRING(REGISTRY_MANAGED);
    struct reply reply;
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_TOPIC, STRING(SCHEMAS_TOPIC), &key, 1, &reply);
    const struct string value = result != NULL ? configs_value(result, REGISTRY_MANAGED) : STRING_NULL;
    const bool agrees = value.data == NULL || string_is(value, "true") == *(const bool *)marked;

    reply_deinit(&reply);
    return agrees;
}

static bool set_mark(struct cli *cli, bool marked)
{
    struct incremental_alter_configs_request_resources_configs configs[] = {
        {.name = STRING(REGISTRY_MANAGED),
         .config_operation = marked ? OPERATION_SET : OPERATION_UNSET,
         .value = marked ? STRING("true") : STRING_NULL},
        {.name = STRING("cleanup.policy"), .value = STRING("compact")},
        {.name = STRING("durability"), .value = STRING("fsync")},
        {.name = STRING("unclean.leader.election.enable"), .value = STRING("false")}};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_TOPIC,
        .resource_name = STRING(SCHEMAS_TOPIC),
        .configs = configs,
        .configs_count = marked ? (int32_t)ARRAY_COUNT(configs) : 1};
    struct server *server = cli_admin(cli);

    if (server == NULL || !configs_alter(server, marked ? ADOPT : "release " SCHEMAS_TOPIC, &resource, false)) {
        return false;
    }
    cluster_settle_all(cli->session, node_sees_mark, &marked);
    return true;
}

static int16_t described_group_error(const void *response)
{
    const struct describe_groups_response *body = response;

    if (body->groups_count != 1) {
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
    return body->groups->error_code;
}

static bool old_registry_has_stopped(struct cli *cli, const char *name)
{
    struct string group = string_of(name);
    const struct describe_groups_request request = {.groups = &group, .groups_count = 1};
    struct reply reply;
    bool stopped = group_call(cli->session, group, "tell whether another registry runs", API_DESCRIBE_GROUPS,
                              DESCRIBE_GROUPS_VERSION, &request, described_group_error, &reply);
    const struct describe_groups_response *body = reply_body(&reply);

    if (stopped && body->groups->members_count > 0) {
        cli_error("cannot " ADOPT ": another registry still runs: the group %s has a member at %.*s", group.data,
                  STRING_ARGS(body->groups->members->client_host));
        cli_hint("stop all its instances; one that was killed stays a member until its session ends");
        stopped = false;
    }
    reply_deinit(&reply);
    return stopped;
}

static bool may_adopt(struct schema_run *run, const struct json_value *overview, const char *level)
{
    const struct string read_only = schema_member_text(overview, "read_only");
    /* A trial comes before the old registry is stopped, and before a mirror is promoted. */
    const bool dry = arguments_has(&run->cli->arguments, "dry-run");

    if (!dry && !registry_flag(overview, "adoptable")) {
        cli_error("cannot " ADOPT ": %.*s", STRING_ARGS(read_only));
        return false;
    }
    if (schema_member_int32(overview, "versions_in_contexts") > 0) {
        cli_error("cannot " ADOPT ": it has versions in contexts (%d), which this registry does not serve",
                  schema_member_int32(overview, "versions_in_contexts"));
        cli_hint("delete them permanently in the old registry, or keep using that");
        return false;
    }
    if (dry) {
        return true;
    }
    if (level == NULL && !registry_flag(overview, "compatibility_is_stored")) {
        cli_error("cannot " ADOPT ": it stores no global level of compatibility");
        cli_hint("give the one in the old registry's settings, by default: millrace schema adopt --level BACKWARD");
        return false;
    }
    const char *group = arguments_value(&run->cli->arguments, "group");

    /* The usual group is checked in any case, so that a mistyped name lets nothing pass. */
    if (!old_registry_has_stopped(run->cli, "schema-registry") ||
        (group != NULL && !old_registry_has_stopped(run->cli, group))) {
        return false;
    }
    if (level == NULL) {
        return true;
    }
    /* The registry is still read-only, so this only validates the level and the user's right to set it. */
    const struct registry_reply trial = schema_put_level(run, STRING_NULL, string_of(level));

    return trial.code == REGISTRY_NOT_PERMITTED || schema_require(trial, ADOPT) != NULL;
}

/* Lists the versions that the nodes could not serve in full. They stay stored, so they do not prevent the adoption. */
static bool review_versions(struct schema_run *run, struct registry_review *review)
{
    bool unusable = false;

    *review = registry_review_run(&run->registry.client, false, &run->arena);
    if (review->reply.code == REGISTRY_NO_ROUTE) {
        cli_note("warning: the stored schemas were not checked, because the node is too old for that");
        return true;
    }
    for (const struct reviewed_version *each = review->first; each != NULL; each = each->next) {
        if (each->error.data != NULL) {
            cli_line("warning: ",
                     arena_format(&run->arena, "version %d of %.*s (id %d%s) cannot be served in full: %.*s",
                                  each->version, STRING_ARGS(each->subject), each->id, each->deleted ? ", deleted" : "",
                                  STRING_ARGS(each->error)));
            unusable = true;
        }
    }
    if (unusable) {
        cli_hint("their texts are returned as they are, but their records may not decode, and no new version can be "
                 "compared with them; register a corrected version in the old registry, or under the level NONE");
    }
    return schema_require(review->reply, "check the stored schemas") != NULL;
}

static void print_outcome(struct cli *cli, bool adopted, const struct json_value *overview,
                          const struct registry_review *review)
{
    if (!cli->json) {
        return;
    }
    struct json_writer *json = cli_json_begin(cli);

    json_member_bool(json, "adopted", adopted);
    json_member_number(json, "subjects", schema_member_int32(overview, "total"));
    json_name(json, "problems");
    json_begin_array(json);
    for (const struct reviewed_version *each = review->first; each != NULL; each = each->next) {
        if (each->error.data != NULL) {
            json_begin_object(json);
            json_member_string(json, "subject", each->subject);
            json_member_number(json, "version", each->version);
            json_member_number(json, "id", each->id);
            json_member_string(json, "error", each->error);
            json_end_object(json);
        }
    }
    json_end_array(json);
    cli_json_end(cli);
}

static int run_adopt(struct schema_run *run)
{
    struct cli *cli = run->cli;
    const char *level = arguments_value(&cli->arguments, "level");
    const struct json_value *overview =
        schema_require(schema_get(run, REGISTRY_OVERVIEW, STRING_NULL, "?limit=1"), ADOPT);
    const bool needed = overview != NULL && schema_member_text(overview, "read_only").data != NULL;
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    struct registry_review review = {0};

    if (overview == NULL || ((needed || dry) && !review_versions(run, &review)) ||
        (needed && (!may_adopt(run, overview, level) || (!dry && !set_mark(cli, true))))) {
        return EXIT_FAILED;
    }
    /* Setting the level would create the topic, and so stand in the way of its mirror. */
    if (!needed && schema_member_int32(overview, "total") == 0 && !registry_flag(overview, "compatibility_is_stored")) {
        cli_error("cannot " ADOPT ": this cluster has no such topic from another registry");
        cli_hint("mirror it first, or copy the schemas: millrace schema import URL");
        return EXIT_FAILED;
    }
    if (dry) {
        cli_note("the stored schemas were checked; nothing was changed");
        print_outcome(cli, false, overview, &review);
        return EXIT_DONE;
    }
    cli_note("%s", needed ? SCHEMAS_TOPIC " adopted; only the nodes can write to it now"
                          : "nothing to adopt: " SCHEMAS_TOPIC " belongs to this registry already");
    if (!string_is(schema_member_text(overview, "mode"), "READWRITE")) {
        cli_note("the stored mode is %.*s; to accept new schemas: millrace schema mode --set READWRITE",
                 STRING_ARGS(schema_member_text(overview, "mode")));
    }
    if (level != NULL && !schema_require(schema_put_level(run, STRING_NULL, string_of(level)), "set the level")) {
        cli_hint("set it before producers register schemas: millrace schema level --set %s", level);
        return EXIT_FAILED;
    }
    print_outcome(cli, needed, overview, &review);
    return EXIT_DONE;
}

int schema_adopt_command(struct cli *cli)
{
    return schema_run_command(cli, run_adopt);
}

/* Asks no registry, so it also works after that has been turned off. */
int schema_release_command(struct cli *cli)
{
    if (!set_mark(cli, false)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_bool(cli_json_begin(cli), "released", true);
        cli_json_end(cli);
    }
    cli_note(SCHEMAS_TOPIC " released; the nodes only read it now, and another registry may write to it");
    return EXIT_DONE;
}
