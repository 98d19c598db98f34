/* See dev_report.h. */
#include "cli/dev/dev_report.h"

#include "cli/dev/dev_files.h"
#include "cli/dev/dev_registry.h"
#include "cli/text/text.h"
#include "common/config/members.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define PROPERTIES_READ_MAX 16384

void dev_report_ports(const struct dev_cluster *cluster, const struct dev_layout *layout)
{
    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct dev_member *member = &cluster->members[i];
        const uint32_t port = dev_layout_port(layout, member->role, member->id);
        char name[32];

        if (member->port != port) {
            cli_note("port %u is in use: %s listens on %u", port, dev_member_name(member, name), member->port);
        }
    }
}

void dev_report_ignored(const struct cli *cli, const struct dev_cluster *cluster)
{
    static const char *const options[2] = {[DEV_CONTROLLER] = "set-controller", [DEV_NODE] = "set"};
    const char *port = arguments_value(&cli->arguments, "port");

    if (arguments_has(&cli->arguments, "store")) {
        cli_note("the cluster keeps the store that it was created with");
    }
    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct dev_member *member = &cluster->members[i];
        size_t at = 0;
        int64_t asked;
        char name[32];
        char path[DEV_PATH_MAX];

        dev_member_name(member, name);
        dev_member_path(cluster, member, ".properties", path);
        for (const char *line; (line = arguments_next(&cli->arguments, options[member->role], &at)) != NULL;) {
            if (!dev_file_has_line(path, line)) {
                cli_note("%s was created without %s; add the setting to %s, then run: millrace dev restart %s%s", name,
                         line, path, name, cluster->option);
            }
        }
        if (member->role == DEV_NODE && member->id == 1 && port != NULL && integer_parse(port, &asked) &&
            asked != member->port) {
            cli_note("the cluster was created with other ports: %s listens on %u", name, member->port);
        }
    }
}

/* Whether the commands that follow, typed here, find the cluster by its profile. */
static bool found_from_here(const struct dev_cluster *cluster)
{
    char here[PATH_MAX];

    return getenv("MILLRACE_BOOTSTRAP") == NULL && getenv("MILLRACE_CONTROLLERS") == NULL &&
           realpath(DEV_DIRECTORY_DEFAULT, here) != NULL && strcmp(here, cluster->directory) == 0;
}

/* Every line below "Next" can be typed as it stands. */
static void report_next(struct cli *cli, const struct dev_cluster *cluster, const struct buffer *nodes,
                        const struct buffer *controllers, bool passing)
{
    struct buffer text;
    struct buffer options;

    buffer_init(&text);
    buffer_init(&options);
    buffer_append_format(&text, "Next\n");
    if (!found_from_here(cluster) && cluster->secure) {
        buffer_append_format(&options, " -X @%s/client.properties", cluster->directory);
    } else if (!found_from_here(cluster)) {
        buffer_append_format(&text, "  export MILLRACE_BOOTSTRAP=%.*s MILLRACE_CONTROLLERS=%.*s\n", (int)nodes->size,
                             (const char *)nodes->data, (int)controllers->size, (const char *)controllers->data);
    }
    buffer_append_format(&text,
                         "  millrace topic create hello --partitions 3%.*s\n"
                         "  echo 'Hello, stream!' | millrace produce hello%.*s\n"
                         "  millrace consume hello --from beginning --exit%.*s\n",
                         (int)options.size, (const char *)options.data, (int)options.size, (const char *)options.data,
                         (int)options.size, (const char *)options.data);
    if (cluster->tiered) {
        buffer_append_format(&text,
                             "  millrace topic set hello remote.storage.enable=true%.*s\n"
                             "  millrace topic describe hello%.*s\n",
                             (int)options.size, (const char *)options.data, (int)options.size,
                             (const char *)options.data);
    }
    buffer_deinit(&options);
    if (passing) {
        buffer_append_format(&text, "Stop and remove all data\n  Ctrl-C, or close standard input\n");
    } else {
        buffer_append_format(&text,
                             "Stop\n  millrace dev down%s\n"
                             "Stop and remove all data\n  millrace dev down --purge%s\n",
                             cluster->option, cluster->option);
    }
    cli_append_commands(&cli->text, (struct string){(const char *)text.data, text.size});
    buffer_deinit(&text);
}

/* The first controller's file, which the user may have changed. Empty if it cannot be read. */
static struct string controller_properties(const struct dev_cluster *cluster, char text[PROPERTIES_READ_MAX])
{
    const struct dev_member *member = cluster->members;
    char path[DEV_PATH_MAX];

    while (member + 1 < cluster->members + cluster->member_count && member->role != DEV_CONTROLLER) {
        member++;
    }
    dev_member_path(cluster, member, ".properties", path);
    FILE *file = fopen(path, "re");
    const struct string lines = {text, file != NULL ? fread(text, 1, PROPERTIES_READ_MAX, file) : 0};

    if (file != NULL) {
        (void)fclose(file);
    }
    return lines;
}

bool dev_report_moved(const struct dev_cluster *cluster)
{
    char text[PROPERTIES_READ_MAX];
    char origin[DEV_PATH_MAX];
    char resolved[PATH_MAX];

    (void)snprintf(origin, sizeof(origin), "%.*s",
                   STRING_ARGS(properties_find(controller_properties(cluster, text), "metadata.log.dir")));
    char *suffix = strstr(origin, "/data/controller-");

    if (suffix == NULL) {
        return false; /* the user has chosen a directory */
    }
    *suffix = '\0';
    if (realpath(origin, resolved) != NULL && strcmp(resolved, cluster->directory) == 0) {
        return false;
    }
    cli_error("the cluster in %s was copied or moved, and would use the data in %s", cluster->directory, origin);
    cli_hint("put it back there, or change the paths in its .properties files");
    return true;
}

/* The address of the console of the controller with these properties; "" if it has none. */
static void console_address(struct string lines, bool secure, char *address, size_t size)
{
    const struct string port = properties_find(lines, "http.port");
    const struct string host = properties_find(lines, "http.host");
    const bool named = host.size > 0 && !string_is(host, "0.0.0.0") && memchr(host.data, ':', host.size) == NULL;
    const struct string tls = properties_find(lines, "http.ssl.enable");
    const bool https =
        tls.data != NULL ? string_is(tls, "true") : secure && host.data != NULL && !members_host_is_loopback(host);

    address[0] = '\0';
    if (port.size > 0 && !string_is(port, "0") && !string_is(properties_find(lines, "console.enable"), "false")) {
        (void)snprintf(address, size, "http%s://%.*s:%.*s/", https ? "s" : "",
                       STRING_ARGS(named ? host : STRING(DEV_HOST)), STRING_ARGS(port));
    }
}

void dev_report(struct cli *cli, const struct dev_cluster *cluster, uint64_t took_ms, bool passing)
{
    struct buffer nodes;
    struct buffer controllers;
    char console[ADDRESS_TEXT_MAX + 16];
    char registry[DEV_URL_SIZE];
    char text[PROPERTIES_READ_MAX];
    const struct string properties = controller_properties(cluster, text);
    const struct string store = properties_find(properties, "remote.storage.url");

    console_address(properties, cluster->secure, console, sizeof(console));
    buffer_init(&nodes);
    buffer_init(&controllers);
    dev_cluster_addresses(cluster, DEV_NODE, &nodes);
    dev_cluster_addresses(cluster, DEV_CONTROLLER, &controllers);
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_string(json, "bootstrap", (struct string){(const char *)nodes.data, nodes.size});
        json_member_string(json, "controllers", (struct string){(const char *)controllers.data, controllers.size});
        json_member_string(json, "console", console[0] != '\0' ? string_of(console) : STRING_NULL);
        json_member_text(json, "cluster_id", cluster->cluster_id);
        json_member_text(json, "directory", cluster->directory);
        if (store.size > 0) {
            json_member_string(json, "store", store);
        }
        if (dev_registry_first_url(cluster, registry)) {
            json_member_text(json, "registry", registry);
        }
        json_member_number(json, "ready_ms", (int64_t)took_ms);
        cli_json_end(cli);
    } else {
        buffer_append_format(&cli->text, "Ready in %.1f s\nClients      %.*s\nControllers  %.*s\nData, logs   %s\n",
                             (double)took_ms / 1000, (int)nodes.size, (const char *)nodes.data, (int)controllers.size,
                             (const char *)controllers.data, cluster->directory);
        if (console[0] != '\0') {
            buffer_append_format(&cli->text, "Console      %s\n", console);
        }
        if (dev_registry_first_url(cluster, registry)) {
            buffer_append_format(&cli->text, "Registry     %s\n", registry);
        }
        if (store.size > 0) {
            buffer_append_format(&cli->text, "Store        %.*s\n", STRING_ARGS(store));
        }
        if (cluster->secure) {
            buffer_append_format(&cli->text, "Credentials  %s/client.properties\n", cluster->directory);
        }
        report_next(cli, cluster, &nodes, &controllers, passing);
        (void)cli_print(buffer_bytes(&cli->text));
    }
    buffer_deinit(&nodes);
    buffer_deinit(&controllers);
}
