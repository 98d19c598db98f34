/* millrace server: collects the settings, divides them between the roles and runs the programs. */
#include "cli/client/profiles.h"
#include "cli/server/server_check.h"
#include "cli/server/server_commands.h"
#include "cli/server/server_jaas.h"
#include "cli/server/server_processes.h"
#include "cli/server/server_volume.h"
#include "common/config/properties.h"
#include "common/env/env.h"
#include "common/runtime/runtime.h"

#include <stdio.h>
#include <unistd.h>

/* Where the image apache/kafka looks for a configuration file. */
#define CONTAINER_CONFIG "/mnt/shared/config/server.properties"
/* Each module of Testcontainers waits for one of the two texts that Kafka logs when a broker has started. */
#define CONTAINER_READY \
    "millrace: the node serves clients (in Kafka's words: Transitioning from RECOVERY to RUNNING), Kafka Server started"

static void add_file(struct server_settings *settings, const struct server_environment *environment, const char *path)
{
    const struct string text = server_settings_read_file(settings, environment, "--config", path);
    struct config_problem problem;
    struct properties file;

    if (text.data == NULL) {
        return;
    }
    if (properties_parse(bytes_of_string(text), settings->arena, &file, &problem) != STATUS_OK) {
        server_settings_fail(settings, "%s: %s", path, problem.text);
        return;
    }
    const char *warning = properties_warning(&file, path, settings->arena);
    bool has_password = false;

    if (warning != NULL) {
        server_settings_note(settings, string_of(warning));
    }
    for (const struct property *property = file.items; property < file.items + file.count; property++) {
        server_settings_give(settings, property_setting(property, path, settings->arena));
        has_password = has_password || property_file_check_mode(path, property->key.data, property->value.data);
    }
}

static void add_environment(struct server_settings *settings, const struct server_environment *environment)
{
    struct buffer unknown;

    buffer_init(&unknown);
    server_settings_add_environment(settings, environment, &unknown);
    server_jaas_add(settings, environment);
    if (unknown.size > 0) {
        cli_line("millrace: ignored variables that match no setting: ",
                 (struct string){(const char *)unknown.data, unknown.size});
    }
    buffer_deinit(&unknown);
}

static void add_flags(struct server_settings *settings, const struct arguments *arguments)
{
    size_t at = 0;

    for (const char *flag = arguments_next(arguments, "set", &at); flag != NULL;
         flag = arguments_next(arguments, "set", &at)) {
        const struct string key = {flag, strcspn(flag, "=")};

        if (flag[key.size] == '\0') {
            server_settings_fail(settings, "--set: \"%s\" is not KEY=VALUE", flag);
            continue;
        }
        server_settings_give(settings, (struct config_setting){arena_copy_string(settings->arena, key).data,
                                                               flag + key.size + 1, "--set",
                                                               .source = CONFIG_SOURCE_FLAG});
    }
}

/* server_roles_check with this machine's files and facts. The runtime's threads end before any program is started. */
static bool check_on_machine(struct server_settings *settings, struct server_roles *roles, struct buffer *listing)
{
    struct runtime_workers *workers = runtime_workers_create(NULL);
    struct runtime_loop *loop = runtime_loop_create(&(struct runtime_options){.workers = workers});
    char host_name[RUNTIME_HOST_MAX];
    bool valid = false;

    if (loop == NULL) {
        server_settings_fail(settings, "cannot create an event loop: too many open files");
    } else {
        const struct config_inputs machine = {.disk = runtime_loop_env(loop)->disk,
                                              .open_keys = true,
                                              .machine = {runtime_host_name(host_name), runtime_memory_limit()}};

        valid = server_roles_check(settings, roles, machine, listing);
        runtime_loop_destroy(loop);
    }
    runtime_workers_destroy(workers);
    return valid;
}

/* A broker that has run with ZooKeeper has no metadata log, and version 0 of meta.properties. */
static bool is_zookeeper_brokers(const char *directory, struct arena *arena)
{
    struct buffer text;

    buffer_init(&text);
    const bool found = property_file_read(arena_format(arena, "%s/meta.properties", directory).data, &text) == 0 &&
                       string_is(properties_find((struct string){(const char *)text.data, text.size}, "version"), "0");

    buffer_deinit(&text);
    /* One flipped bit gives a node's own file that version. The node repairs it from this copy. */
    return found && access(arena_format(arena, "%s/.millrace_identity", directory).data, F_OK) != 0;
}

/* Starting on a broker's volume would show an empty cluster, and leave files there that Kafka does not start with. */
static bool is_kafkas_directory(const char *directory, struct arena *arena)
{
    if (directory == NULL || (access(arena_format(arena, "%s/__cluster_metadata-0", directory).data, F_OK) != 0 &&
                              !is_zookeeper_brokers(directory, arena))) {
        return false;
    }
    cli_error("%s holds the data of Apache Kafka, which Millrace cannot take over; nothing was changed", directory);
    cli_hint("use an empty directory or volume, and copy the topics from the running Kafka: millrace mirror add");
    return true;
}

static void print_lines(const char *lines)
{
    while (lines != NULL && lines[0] != '\0') {
        const size_t size = strcspn(lines, "\n");

        cli_line("millrace: ", (struct string){lines, size});
        lines += size + (lines[size] != '\0');
    }
}

static int restore_count(const struct arguments *arguments)
{
    return arguments_has(arguments, "recover") + arguments_has(arguments, "restore") +
           arguments_has(arguments, "restore-from-store");
}

/* False after an error line. */
static bool actions_fit(const struct arguments *arguments)
{
    const int restores = restore_count(arguments);

    if (!arguments_has(arguments, "restore-from-store") &&
        (arguments->value_count > 0 || arguments_has(arguments, "nodes"))) {
        cli_error("a cluster id and --nodes need --restore-from-store");
        return false;
    }
    if (restores + arguments_has(arguments, "check-config") > 1) {
        cli_error("--restore-from-store, --recover, --restore and --check-config exclude each other");
        return false;
    }
    if (restores == 0 && arguments_has(arguments, "yes")) {
        cli_error("--yes needs --recover or --restore, or --restore-from-store");
        return false;
    }
    return true;
}

static int restore(const struct server_roles *roles, const struct arguments *arguments)
{
    if (!roles->runs[SERVER_CONTROLLER]) {
        cli_error("only a controller can restore the metadata, and process.roles does not include it");
        return EXIT_USAGE;
    }
    if (arguments_has(arguments, "restore-from-store")) {
        return server_processes_restore_from_store(roles, arguments->value_count > 0 ? arguments->values[0] : NULL,
                                                   arguments_value(arguments, "nodes"),
                                                   arguments_has(arguments, "yes"));
    }
    return server_processes_restore(roles, arguments_value(arguments, "restore"), arguments_has(arguments, "yes"));
}

/* Link files belong beside the configuration file, as they do in the packages' /etc/millrace. */
static void place_links(struct server_settings *node, const char *config_path)
{
    const char *slash = strrchr(config_path, '/');
    const int directory_size = slash != NULL ? (int)(slash + 1 - config_path) : 0;

    if (!server_settings_has(node, "mirror.links.dir")) {
        server_settings_set(node, STRING("mirror.links.dir"),
                            arena_format(node->arena, "%.*slinks", directory_size, config_path));
    }
}

/* This fails outside the image, where commands keep their own defaults. */
static void publish_addresses(const char *addresses)
{
    FILE *file = fopen(CLI_CONTAINER_SERVERS, "we");

    if (file != NULL) {
        (void)fputs(addresses != NULL ? addresses : "", file);
        (void)fclose(file);
    }
}

static int run(const struct cli *cli, struct arena *arena, struct buffer *listing)
{
    const bool container = arguments_has(&cli->arguments, "container");
    const bool only_check = arguments_has(&cli->arguments, "check-config");
    const char *path = arguments_value(&cli->arguments, "config");
    const struct server_environment environment = {environ, property_file_read};
    const struct placeholder_sources sources = property_sources();
    struct server_settings settings = {.arena = arena};
    struct server_roles roles;

    if (!actions_fit(&cli->arguments)) {
        return EXIT_USAGE;
    }
    if (path == NULL && container && access(CONTAINER_CONFIG, F_OK) == 0) {
        path = CONTAINER_CONFIG;
    }
    if (path != NULL) {
        add_file(&settings, &environment, path);
    }
    add_environment(&settings, &environment);
    add_flags(&settings, &cli->arguments);
    server_settings_fill(&settings, &sources);
    if (container) {
        server_volume_choose(&settings, &environment);
    }
    server_roles_divide(&settings, container, &roles);
    if (path != NULL && !container) {
        place_links(&roles.settings[SERVER_NODE], path);
    }
    const bool valid = only_check ? check_on_machine(&settings, &roles, listing)
                                  : server_roles_check(&settings, &roles, (struct config_inputs){}, NULL);

    print_lines(settings.notes);
    print_lines(settings.problems);
    if (!valid) {
        return EXIT_USAGE;
    }
    if (roles.unused[0] != '\0') {
        cli_line("millrace: ignored settings of a role that does not run here: ", string_of(roles.unused));
    }
    if (is_kafkas_directory(roles.directory, arena)) {
        return EXIT_FAILED;
    }
    if (restore_count(&cli->arguments) > 0) {
        return restore(&roles, &cli->arguments);
    }
    if (only_check) {
        return server_processes_check(&roles);
    }
    if (container) {
        publish_addresses(roles.addresses);
    }
    return server_processes_run(&roles, container ? CONTAINER_READY : NULL);
}

int server_command(struct cli *cli)
{
    struct buffer listing = {};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2); /* the file, the environment and the command line are each bounded */
    const int code = run(cli, &arena, &listing);

    if (code == EXIT_DONE) {
        (void)fwrite(buffer_bytes(&listing).data, 1, listing.size, stdout);
    }
    buffer_deinit(&listing);
    arena_deinit(&arena);
    return code;
}
