/* millrace bundle: one file for a bug report, with a JSON document per line. Most lines are the output of other
 * commands, which run in this process. Only what is listed here is collected, and no client property is. Whatever fails
 * is noted in the file, because a bundle is wanted most when the cluster is broken. */
#include "cli/client/configs.h"
#include "cli/diagnose/diagnose_commands.h"
#include "cli/diagnose/inventory.h"
#include "cli/diagnose/metrics_page.h"
#include "cli/diagnose/redact.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

/* For each request, unless --timeout is given. */
#define TIMEOUT_DEFAULT_MS 5000
#define TOPICS_DESCRIBED_MAX 200
#define WORDS_MAX 3
#define SOURCE_FILE 4
#define SOURCE_DEFAULT 5

struct bundle {
    struct cli *cli;
    struct buffer lines;
    struct inventory inventory;
    int missing; /* parts that could not be collected */
};

/* Opens a line of the bundle's own; cli_json_end closes it. */
static struct json_writer *begin_part(struct bundle *bundle, const char *part)
{
    json_member_text(cli_json_begin(bundle->cli), "part", part);
    return &bundle->cli->writer;
}

static void note_missing(struct bundle *bundle, const char *what, const char *whose, const char *why)
{
    struct json_writer *json = begin_part(bundle, "missing");

    json_member_text(json, "what", what);
    json_member_text(json, "of", whose);
    json_member_text(json, "why", why);
    cli_json_end(bundle->cli);
    bundle->missing++;
}

/* `words` begins with the program's name. */
static void add_command(struct bundle *bundle, const char *const *words, int count)
{
    struct cli *cli = bundle->cli;
    const struct arguments own = cli->arguments;
    const size_t before = bundle->lines.size;
    const char *name;
    struct buffer error;
    enum status status;

    buffer_init(&error);
    status = arguments_parse(cli->table, count, (char *const *)words, &cli->arguments, &error);
    ASSERT(status == STATUS_OK);
    name = cli->arguments.command->name;
    (void)cli->arguments.command->run(cli);
    arguments_deinit(&cli->arguments);
    cli->arguments = own;
    buffer_deinit(&error);
    if (bundle->lines.size == before) {
        note_missing(bundle, name, NULL, "the command failed");
    }
}

static void add_commands(struct bundle *bundle, const char *const (*commands)[WORDS_MAX], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *words[WORDS_MAX + 1] = {"millrace"};
        int used = 1;

        for (; used <= WORDS_MAX && commands[i][used - 1] != NULL; used++) {
            words[used] = commands[i][used - 1];
        }
        add_command(bundle, words, used);
    }
}

static void write_redacted(struct json_writer *json, struct string text)
{
    struct buffer clean;

    buffer_init(&clean);
    redact_urls(text, &clean);
    json_string(json, clean.size > 0 ? (struct string){(const char *)clean.data, clean.size} : text);
    buffer_deinit(&clean);
}

/* An array of the lines of `text`. */
static void write_lines(struct json_writer *json, const char *name, struct bytes text)
{
    json_name(json, name);
    json_begin_array(json);
    for (size_t at = 0; at < text.size;) {
        const uint8_t *end = memchr(text.data + at, '\n', text.size - at);
        const size_t size = end != NULL ? (size_t)(end - text.data) - at : text.size - at;

        write_redacted(json, (struct string){(const char *)text.data + at, size});
        at += size + 1;
    }
    json_end_array(json);
}

static void add_metrics(struct bundle *bundle, const struct member *member, int32_t port,
                        const struct setup_listener *http)
{
    char problem[DOWNLOAD_PROBLEM_MAX];
    struct buffer page;

    buffer_init(&page);
    if (metrics_page_fetch(member->server, (uint16_t)port, http, &page, problem)) {
        json_member_text(begin_part(bundle, "metrics"), "server", member->name);
        write_lines(&bundle->cli->writer, "lines", buffer_bytes(&page));
        cli_json_end(bundle->cli);
    } else {
        note_missing(bundle, "metrics", member->name, problem);
    }
    buffer_deinit(&page);
}

static void add_server(struct bundle *bundle, const struct member *member)
{
    const struct describe_cluster_response *body = NULL;
    struct describe_cluster_request request;
    struct reply reply = {.call.status = STATUS_UNSUPPORTED};

    describe_cluster_request_init(&request);
    request.endpoint_type = member->role;
    request.include_self = true;
    request.include_log = true;
    if (!server_wait(member->server, bundle->cli->timeout_ms)) {
        reply.call.status = server_why(member->server);
    } else if (server_version(member->server, API_DESCRIBE_CLUSTER) >= 1) {
        body = server_query(member->server, API_DESCRIBE_CLUSTER, &request, &reply);
    }
    if (body == NULL || body->self_count == 0) {
        note_missing(bundle, "settings and log", member->name,
                     body == NULL                     ? status_text(reply.call.status)
                     : body->error_code != ERROR_NONE ? kafka_error_name(body->error_code)
                                                      : "it is not Millrace");
    } else {
        struct json_writer *json = begin_part(bundle, "server");

        json_member_text(json, "server", member->name);
        json_member_string(json, "version", body->self->version);
        json_member_number(json, "time_ms", body->self->now_ms);
        write_lines(json, "settings", body->self->settings);
        write_lines(json, "log", body->self->log);
        cli_json_end(bundle->cli);
        if (body->self->http_port > 0) {
            add_metrics(bundle, member, body->self->http_port,
                        body->self->setup_count > 0 ? &body->self->setup->http : NULL);
        }
    }
    reply_deinit(&reply);
}

static void write_dynamic_settings(struct json_writer *json, const struct describe_configs_response_results *result)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_results_configs *config = &result->configs[i];
        /* A topic's or a node's result also has what it inherits. */
        const bool inherited = config->config_source == SOURCE_FILE || config->config_source == SOURCE_DEFAULT;

        if (!inherited) {
            json_begin_object(json);
            json_member_text(json, "type", result->resource_type == RESOURCE_TOPIC ? "topic" : "node");
            json_member_string(json, "name", result->resource_name);
            json_member_string(json, "key", config->name);
            json_name(json, "value");
            write_redacted(json, config->is_sensitive || redact_is_secret_setting(config->name) ? STRING(REDACTED)
                                                                                                : config->value);
            json_end_object(json);
        }
    }
}

/* What was set at run time for the cluster, its nodes and its topics. */
static void add_dynamic_settings(struct bundle *bundle, struct server *server, const struct metadata_response *topics,
                                 struct arena *arena)
{
    struct describe_configs_request request = {.resources_count = 1 + topics->brokers_count + topics->topics_count};
    const struct describe_configs_response *body;
    struct reply reply;
    bool refused = false;

    request.resources = arena_need(arena, (size_t)request.resources_count, sizeof(*request.resources));
    for (int32_t i = 0; i < request.resources_count; i++) {
        const int32_t topic = i - 1 - topics->brokers_count;

        request.resources[i] = (struct describe_configs_request_resources){
            .resource_type = topic >= 0 ? RESOURCE_TOPIC : RESOURCE_NODE,
            .resource_name = topic >= 0 ? topics->topics[topic].name
                             : i > 0    ? arena_format(arena, "%d", topics->brokers[i - 1].node_id)
                                        : STRING(""),
            .configuration_keys_count = -1};
    }
    body = server_query(server, API_DESCRIBE_CONFIGS, &request, &reply);
    if (body != NULL) {
        struct json_writer *json = begin_part(bundle, "dynamic_settings");

        json_name(json, "settings");
        json_begin_array(json);
        for (int32_t i = 0; i < body->results_count; i++) {
            write_dynamic_settings(json, &body->results[i]);
            refused = refused || body->results[i].error_code != ERROR_NONE;
        }
        cli_list_end(bundle->cli);
    }
    if (body == NULL || refused) {
        note_missing(bundle, "dynamic settings", NULL, refused ? "some are refused" : status_text(reply.call.status));
    }
    reply_deinit(&reply);
}

/* In a large cluster, only topics with a leaderless or under-replicated partition are described. */
static void add_topics(struct bundle *bundle, struct server *server)
{
    const char *words[4 + TOPICS_DESCRIBED_MAX] = {"millrace", "topic", "describe", "--"};
    struct reply reply;
    const struct metadata_response *topics = cluster_topics(server, NULL, 0, &reply);
    struct arena arena;
    int count = 4;

    arena_init(&arena, SIZE_MAX / 2);
    for (int32_t i = 0; topics != NULL && i < topics->topics_count && count < (int)ARRAY_COUNT(words); i++) {
        struct partition_totals totals = {0};

        partition_totals_add(&totals, &topics->topics[i]);
        if (topics->topics[i].name.size > 0 &&
            (topics->topics_count <= TOPICS_DESCRIBED_MAX || totals.leaderless + totals.under_replicated > 0)) {
            words[count++] = arena_copy_string(&arena, topics->topics[i].name).data;
        }
    }
    if (count > 4) {
        add_command(bundle, words, count);
    }
    if (topics != NULL && topics->topics_count > TOPICS_DESCRIBED_MAX) {
        note_missing(bundle, "topic descriptions", NULL,
                     arena_format(&arena, "of %d topics, only unhealthy ones are described, and at most %d",
                                  topics->topics_count, TOPICS_DESCRIBED_MAX).data);
    }
    if (topics != NULL) {
        add_dynamic_settings(bundle, server, topics, &arena);
    } else {
        note_missing(bundle, "topics", NULL, status_text(reply.call.status));
    }
    arena_deinit(&arena);
    reply_deinit(&reply);
}

static void collect(struct bundle *bundle)
{
    static const char *const always[][WORDS_MAX] = {{"version"}, {"doctor"}, {"status"}};
    static const char *const of_nodes[][WORDS_MAX] = {
        {"quorum"}, {"node", "ls"}, {"disk"}, {"topic", "ls", "--internal"}, {"group", "ls"}, {"group", "lag"},
        {"txn", "ls"}, {"move", "status"}, {"client", "ls"}, {"quota", "ls"}, {"upgrade", "--dry-run"},
        {"top", "--no-keys"}};
    struct cli *cli = bundle->cli;
    struct server *node = NULL;

    json_member_number(begin_part(bundle, "start"), "time_ms", env_wall_ms(cli->session->env));
    cli_json_end(cli);
    if (inventory_find(&bundle->inventory, cli->session, CLUSTER_NODES)) {
        node = session_find_node(cli->session);
    }
    if (cli->controllers.count == 0 || !inventory_find(&bundle->inventory, cli->session, CLUSTER_CONTROLLERS)) {
        note_missing(bundle, "controllers", NULL, cli->controllers.count == 0 ? "none is given" : "none responds");
    }
    /* First, before the other commands add lines to the logs. */
    for (size_t i = 0; i < bundle->inventory.count; i++) {
        add_server(bundle, &bundle->inventory.members[i]);
    }
    add_commands(bundle, always, ARRAY_COUNT(always));
    if (node == NULL) {
        note_missing(bundle, "nodes", NULL, "none responds");
        return;
    }
    add_commands(bundle, of_nodes, ARRAY_COUNT(of_nodes));
    add_topics(bundle, node);
}

/* Never replaces a file, and only its owner can read it. NULL after an error line. */
static FILE *create_file(const char *path)
{
    const int descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = descriptor >= 0 ? fdopen(descriptor, "w") : NULL;

    if (file == NULL) {
        cli_error("cannot create %s: %s", path, strerror(errno));
        cli_hint("choose another name: --file FILE");
    }
    return file;
}

static int finish(const struct bundle *bundle, FILE *file, const char *path)
{
    struct cli *cli = bundle->cli;
    bool written = fwrite(bundle->lines.data, 1, bundle->lines.size, file) == bundle->lines.size;

    written = fclose(file) == 0 && written;
    if (!written) {
        cli_error("cannot write %s: %s", path, strerror(errno));
        (void)unlink(path);
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_text(cli_json_begin(cli), "file", path);
        json_member_number(&cli->writer, "bytes", (int64_t)bundle->lines.size);
        json_member_number(&cli->writer, "missing", bundle->missing);
        cli_json_end(cli);
    } else {
        cli_note("wrote %s (%zu KiB)", path, bundle->lines.size / 1024 + 1);
        if (bundle->missing > 0) {
            cli_note("%d part%s missing, see its lines with \"part\":\"missing\"", bundle->missing,
                     bundle->missing == 1 ? " is" : "s are");
        }
        cli_note("it names hosts, topics, groups and users: read it before you send it");
    }
    return EXIT_DONE;
}

int bundle_command(struct cli *cli)
{
    const char *path = arguments_value(&cli->arguments, "file");
    const bool json = cli->json;
    const time_t now = time(NULL);
    struct bundle bundle = {.cli = cli};
    char name[64];
    struct tm utc;
    FILE *file;
    int code = EXIT_DONE;

    if (path == NULL) {
        (void)strftime(name, sizeof(name), "millrace-bundle-%Y%m%dT%H%M%SZ.jsonl", gmtime_r(&now, &utc));
        path = name;
    }
    if (cli_session(cli) == NULL) {
        return EXIT_FAILED;
    }
    file = strcmp(path, "-") == 0 ? stdout : create_file(path);
    if (file == NULL) {
        return EXIT_FAILED;
    }
    if (arguments_global(&cli->arguments, "timeout") == NULL) {
        cli->timeout_ms = TIMEOUT_DEFAULT_MS;
    }
    buffer_init(&bundle.lines);
    cli->json = true;
    cli->captured = &bundle.lines;
    collect(&bundle);
    cli->captured = NULL;
    cli->json = json;
    if (file == stdout) {
        (void)cli_print(buffer_bytes(&bundle.lines));
    } else {
        code = finish(&bundle, file, path);
    }
    inventory_deinit(&bundle.inventory);
    buffer_deinit(&bundle.lines);
    return code;
}
