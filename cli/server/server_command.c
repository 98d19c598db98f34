/* millrace server: collects the settings, divides them between the roles and runs the programs. */
#include "cli/client/profiles.h"
#include "cli/server/server_commands.h"
#include "cli/server/server_processes.h"
#include "cli/server/server_volume.h"

#include <stdio.h>
#include <unistd.h>

/* Where the image apache/kafka looks for a configuration file. */
#define CONTAINER_CONFIG "/mnt/shared/config/server.properties"
/* Each module of Testcontainers waits for one of the two texts that Kafka logs when a broker has started. */
#define CONTAINER_READY \
    "millrace: the node serves clients (in Kafka's words: Transitioning from RECOVERY to RUNNING), Kafka Server started"

static bool add_file(struct server_settings *settings, const char *path)
{
    struct property_options file;

    property_options_init(&file);
    const bool ok = property_options_add_file(&file, "", path);

    for (size_t i = 0; i < file.count; i++) {
        server_settings_set(settings, string_of(file.items[i].name), string_of(file.items[i].value));
    }
    property_options_deinit(&file);
    return ok;
}

static bool add_environment(struct server_settings *settings, const struct server_environment *environment)
{
    struct config_problem problem;
    struct buffer unknown;

    buffer_init(&unknown);
    const bool ok = server_settings_add_environment(settings, environment, &unknown, &problem) == STATUS_OK;

    if (unknown.size > 0) {
        cli_line("millrace: ignored variables that match no setting: ",
                 (struct string){(const char *)unknown.data, unknown.size});
    }
    if (!ok) {
        cli_error("%s", problem.text);
    }
    buffer_deinit(&unknown);
    return ok;
}

static bool add_flags(struct server_settings *settings, const struct arguments *arguments)
{
    size_t at = 0;

    for (const char *flag = arguments_next(arguments, "set", &at); flag != NULL;
         flag = arguments_next(arguments, "set", &at)) {
        const char *equals = strchr(flag, '=');

        if (equals == NULL) {
            cli_error("--set: \"%s\" is not KEY=VALUE", flag);
            return false;
        }
        server_settings_set(settings, (struct string){flag, (size_t)(equals - flag)}, string_of(equals + 1));
    }
    return true;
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

static void print_notes(const char *notes)
{
    while (notes != NULL && notes[0] != '\0') {
        const size_t size = strcspn(notes, "\n");

        cli_line("millrace: ", (struct string){notes, size});
        notes += size + 1;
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

static int run(const struct cli *cli, struct arena *arena)
{
    const bool container = arguments_has(&cli->arguments, "container");
    const char *path = arguments_value(&cli->arguments, "config");
    const struct server_environment environment = {environ, property_file_read};
    struct server_settings settings = {.arena = arena};
    struct config_problem problem;
    struct server_roles roles;

    if (path == NULL && container && access(CONTAINER_CONFIG, F_OK) == 0) {
        path = CONTAINER_CONFIG;
    }
    if (!actions_fit(&cli->arguments) || (path != NULL && !add_file(&settings, path)) ||
        !add_environment(&settings, &environment) || !add_flags(&settings, &cli->arguments)) {
        return EXIT_USAGE;
    }
    if (container) {
        server_volume_choose(&settings, &environment);
    }
    const enum status status = server_roles_divide(&settings, container, &roles, &problem);

    print_notes(settings.notes);
    if (status != STATUS_OK) {
        cli_error("%s", problem.text);
        return EXIT_USAGE;
    }
    if (path != NULL && !container) {
        place_links(&roles.settings[SERVER_NODE], path);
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
    if (arguments_has(&cli->arguments, "check-config")) {
        return server_processes_check(&roles);
    }
    if (container) {
        publish_addresses(roles.addresses);
    }
    return server_processes_run(&roles, container ? CONTAINER_READY : NULL);
}

int server_command(struct cli *cli)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2); /* the file, the environment and the command line are each bounded */
    const int code = run(cli, &arena);

    arena_deinit(&arena);
    return code;
}
