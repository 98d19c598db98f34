/* Finds a command's servers in, by precedence: options, --profile, environment, the local cluster's profile, the
 * selected profile, the unnamed profile, localhost. The first source that names any server is the only one used: nodes
 * and controllers must belong to one cluster, and falling back after an error could make the command change another
 * cluster. Servers that the options or the environment name get the properties of --profile, or those of the default
 * profile if it lists them. */
#include "cli/client/cli.h"
#include "cli/client/profiles.h"
#include "cli/text/text_file.h"
#include "common/config/members.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#define PORT_NODE 9092
#define PORT_CONTROLLER 9093
#define PROFILE_SIZE_MAX 65536
#define FROM_OPTIONS "the options"
#define FROM_ENVIRONMENT "the environment"
#define FROM_PROFILE "the profile "
#define FROM_HOME "~/.config/millrace/profile"

/* Address lists as text; null: not given. */
struct server_names {
    struct string nodes;
    struct string controllers;
};

/* The whole of a profile as UTF-8; `shown` is how messages name it. NOT_FOUND: there is none. INVALID: there is one
 * that cannot be read, after an error line. */
static enum status read_profile(const char *path, const char *shown, struct buffer *text)
{
    const int failed = text_file_read_path(path, PROFILE_SIZE_MAX, text);
    struct stat link;

    /* A dangling symbolic link is an unusable profile, not a missing one. */
    if ((failed == ENOENT || failed == ENOTDIR) && lstat(path, &link) != 0) {
        return STATUS_NOT_FOUND;
    }
    if (failed != 0) {
        cli_error("cannot read the profile %s: %s", shown, text_file_error(failed));
        cli_hint("correct or remove the profile, or specify the servers: --bootstrap HOST:PORT");
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* Without the quotes that some write around it. */
static struct string unquote(struct string value)
{
    if (value.size >= 2 && (value.data[0] == '"' || value.data[0] == '\'') &&
        value.data[value.size - 1] == value.data[0]) {
        value = (struct string){value.data + 1, value.size - 2};
    }
    return value.size > 0 ? value : STRING_NULL;
}

/* The property of a profile that counts, in any letter case; NULL if there is none. */
static const struct config_setting *profile_property(const struct property_options *profile, const char *key)
{
    for (size_t i = profile->count; i-- > 0;) {
        if (strcasecmp(profile->items[i].name, key) == 0) {
            return &profile->items[i];
        }
    }
    return NULL;
}

/* Its value without quotes, in `arena`; null if it is missing or empty. */
static struct string profile_value(const struct property_options *profile, const char *key, struct arena *arena)
{
    const struct config_setting *property = profile_property(profile, key);

    return property != NULL ? arena_copy_string(arena, unquote(string_of(property->value))) : STRING_NULL;
}

static struct server_names profile_names(const struct property_options *profile, struct arena *arena)
{
    return (struct server_names){profile_value(profile, "bootstrap", arena),
                                 profile_value(profile, "controllers", arena)};
}

static void take_cluster_id(struct cli *cli, const struct property_options *profile)
{
    const struct config_setting *id = profile_property(profile, "cluster.id");

    snprintf(cli->cluster_id, sizeof(cli->cluster_id), "%s", id != NULL ? id->value : "");
}

static bool names_any(const struct server_names *names)
{
    return names->nodes.data != NULL || names->controllers.data != NULL;
}

/* Takes the client properties of a profile, unless -X sets them. */
static void take_properties(struct cli *cli, const struct property_options *profile, const char *from)
{
    /* sasl.username and sasl.password would otherwise win over the user that -X names. */
    const bool other_user = property_options_get(&cli->given, "sasl.jaas.config") != NULL;

    for (size_t i = profile->count; i-- > 0;) {
        const struct config_setting *property = &profile->items[i];
        const char *key = property->name;

        if (!profile_key_names_cluster(key) && property->problem == NULL &&
            !(other_user && (strcmp(key, "sasl.username") == 0 || strcmp(key, "sasl.password") == 0))) {
            property_options_inherit(&cli->given, property, from);
        }
    }
}

/* Takes the servers and the TLS and SASL properties of the local cluster's profile or the unnamed one, whose keys may
 * have any letter case. Results as for read_profile. */
static enum status take_unnamed_profile(struct cli *cli, const char *path, struct server_names *names)
{
    static const char *const keys[] = {
        "security.protocol", "ssl.truststore.location", "ssl.ca.location", "ssl.keystore.location",
        "ssl.certificate.location", "ssl.key.location", "ssl.key.password", "ssl.endpoint.identification.algorithm",
        "sasl.mechanism", "sasl.username", "sasl.password", "sasl.jaas.config",
        "sasl.oauthbearer.token", "sasl.oauthbearer.token.endpoint.url",
    };
    struct property_options profile;
    struct buffer text = {0};
    enum status status = read_profile(path, cli->servers_from, &text);

    property_options_init(&profile);
    if (status == STATUS_OK && (!property_options_add_contents(&profile, "profile ", path, buffer_bytes(&text)) ||
                                !property_options_resolve(&profile, &cli->given))) {
        status = STATUS_INVALID;
    }
    *names = profile_names(&profile, &cli->given.arena);
    if (status == STATUS_OK && !names_any(names)) {
        cli_error("the profile %s names no servers", cli->servers_from);
        cli_hint("add a line like bootstrap=localhost:9092 or controllers=localhost:9093, or remove the profile");
        status = STATUS_INVALID;
    }
    for (size_t i = 0; i < ARRAY_COUNT(keys) && status == STATUS_OK; i++) {
        const struct config_setting *found = profile_property(&profile, keys[i]);

        if (found != NULL && found->value[0] != '\0' && found->problem == NULL) {
            const struct config_setting property = {keys[i], found->value, .written = found->written};

            property_options_inherit(&cli->given, &property, cli->servers_from);
        }
    }
    take_cluster_id(cli, &profile);
    property_options_deinit(&profile);
    buffer_deinit(&text);
    return status;
}

/* Also takes the profile's servers, unless `names` has some. INVALID after an error line. */
static enum status take_named_profile(struct cli *cli, const char *name, struct server_names *names)
{
    struct arena *arena = &cli->given.arena;
    const char *from = arena_format(arena, FROM_PROFILE "%s", name).data;
    struct property_options profile;
    bool ok = profile_read(name, &profile) && property_options_resolve(&profile, &cli->given);

    if (ok && !names_any(names)) {
        *names = profile_names(&profile, arena);
        cli->servers_from = from;
        const struct string known = profile_value(&profile, PROFILE_KNOWN_CONTROLLERS, arena);

        if (known.data == NULL || address_list_parse(known, PORT_CONTROLLER, &cli->known_controllers) != STATUS_OK) {
            cli->known_controllers.count = 0;
        }
    }
    if (ok && !names_any(names)) {
        cli_error("%s names no servers", from);
        cli_hint("save it again: millrace profile add %s --force --bootstrap HOST:PORT", name);
        ok = false;
    }
    if (ok) {
        take_properties(cli, &profile, from);
        cli->has_profile = true;
        take_cluster_id(cli, &profile);
    }
    property_options_deinit(&profile);
    return ok ? STATUS_OK : STATUS_INVALID;
}

static enum status find_profile(struct cli *cli, struct server_names *names)
{
    const char *home = getenv("HOME");
    const char *named = getenv("MILLRACE_PROFILE");
    char selected[PROFILE_NAME_MAX + 1] = "";
    char path[4096];
    enum status status;

    if (named != NULL) {
        return take_named_profile(cli, named, names);
    }
    cli->servers_from = CLI_LOCAL_PROFILE;
    status = take_unnamed_profile(cli, CLI_LOCAL_PROFILE, names);
    if (status == STATUS_NOT_FOUND && !profile_selected(selected)) {
        return STATUS_INVALID;
    }
    if (selected[0] != '\0') {
        return take_named_profile(cli, selected, names);
    }
    if (status == STATUS_NOT_FOUND && home != NULL) {
        cli->servers_from = FROM_HOME;
        snprintf(path, sizeof(path), "%s/.config/millrace/profile", home);
        status = take_unnamed_profile(cli, path, names);
    }
    return status;
}

/* Adds the properties of a file that the command only consults, and for which it reports nothing. */
static void peek_properties(struct property_options *properties, const struct buffer *text)
{
    const struct placeholder_sources sources = property_sources();
    struct config_problem problem;

    property_options_init(properties);
    if (property_options_add_text(properties, "", buffer_bytes(text), &problem) == STATUS_OK) {
        property_options_fill(properties, &sources);
    }
}

/* The names live in `arena`. */
static struct server_names default_names(struct arena *arena)
{
    struct server_names names = {STRING("localhost"), STRING("localhost")};
    struct buffer text = {0};

    if (property_file_read(CLI_CONTAINER_SERVERS, &text) == 0 && text.size > 0) {
        struct property_options published;

        peek_properties(&published, &text);
        names = profile_names(&published, arena);
        property_options_deinit(&published);
    }
    buffer_deinit(&text);
    return names;
}

static bool take_list(struct string text, uint16_t port, const char *from, struct address_list *list)
{
    const enum status status = text.data != NULL ? address_list_parse(text, port, list) : STATUS_OK;

    if (status == STATUS_OK) {
        return true;
    }
    cli_error("%s: \"%.*s\" is not a list of HOST:PORT: %s", from, STRING_ARGS(text), status_text(status));
    cli_hint("for example: localhost:9092,localhost:10092");
    return false;
}

/* Whether the address list `text` has all of `wanted`. A loopback address never counts, because tunnels and local
 * clusters take turns at it. */
static bool lists_all(struct string text, uint16_t port, const struct address_list *wanted)
{
    struct address_list listed;

    if (text.data == NULL || address_list_parse(text, port, &listed) != STATUS_OK) {
        listed.count = 0;
    }
    for (const struct address *one = wanted->items; one < wanted->items + wanted->count; one++) {
        bool found = false;

        for (size_t i = 0; i < listed.count; i++) {
            found |= listed.items[i].port == one->port && strcasecmp(listed.items[i].host, one->host) == 0;
        }
        if (!found || members_host_is_loopback(string_of(one->host))) {
            return false;
        }
    }
    return true;
}

/* A command that describes a client of its own, and one that saves a profile, must not act as the default's user. */
static bool may_inherit_security(const struct cli *cli)
{
    for (size_t i = 0; i < cli->given.count; i++) {
        const struct string key = string_of(cli->given.items[i].name);

        if (string_is(key, "security.protocol") || string_starts_with(key, STRING("sasl.")) ||
            string_starts_with(key, STRING("ssl.")) || string_is(key, "bootstrap.servers") ||
            string_is(key, "metadata.broker.list")) {
            return false;
        }
    }
    return !string_starts_with(string_of(cli->arguments.command->name), STRING("profile "));
}

/* Applies the default profile if it says that the command's servers need TLS or SASL. An address that it does not
 * list may belong to another cluster, which must not get its password. False after an error line. */
static bool take_default_profile_if_listed(struct cli *cli, struct server_names *names)
{
    char name[PROFILE_NAME_MAX + 1];
    struct buffer text = {0};
    bool applies = may_inherit_security(cli) && profile_peek_default(name, &text) && text.size > 0;

    if (applies) {
        struct property_options profile;

        peek_properties(&profile, &text);
        const struct string protocol = profile_value(&profile, "security.protocol", &profile.arena);
        const struct server_names listed = profile_names(&profile, &profile.arena);
        const struct string controllers = listed.controllers.data != NULL
                                              ? listed.controllers
                                              : profile_value(&profile, PROFILE_KNOWN_CONTROLLERS, &profile.arena);

        applies = protocol.size > 0 && strncasecmp(protocol.data, "PLAINTEXT", protocol.size) != 0 &&
                  lists_all(listed.nodes, PORT_NODE, &cli->nodes) &&
                  lists_all(controllers, PORT_CONTROLLER, &cli->controllers);
        property_options_deinit(&profile);
    }
    buffer_deinit(&text);
    if (!applies) {
        return true;
    }
    cli_note("using the TLS and SASL settings of the profile %s", name);
    const bool taken = take_named_profile(cli, name, names) == STATUS_OK;

    cli->cluster_id[0] = '\0'; /* the command asks for whichever cluster is at its addresses */
    return taken;
}

bool cli_find_servers(struct cli *cli)
{
    struct server_names names = {string_of(arguments_global(&cli->arguments, "bootstrap")),
                                 string_of(arguments_global(&cli->arguments, "controllers"))};
    const char *property = property_options_get(&cli->given, "bootstrap.servers");
    const char *named = arguments_global(&cli->arguments, "profile");
    enum status status = STATUS_OK;

    cli->servers_from = FROM_OPTIONS;
    if (!names_any(&names)) {
        names.nodes =
            string_of(property != NULL ? property : property_options_get(&cli->given, "metadata.broker.list"));
    }
    if (named != NULL) {
        status = take_named_profile(cli, named, &names);
    } else if (!names_any(&names)) {
        names = (struct server_names){string_of(getenv("MILLRACE_BOOTSTRAP")),
                                      string_of(getenv("MILLRACE_CONTROLLERS"))};
        cli->servers_from = FROM_ENVIRONMENT;
    }
    const bool only_addresses = named == NULL && names_any(&names);

    if (named == NULL && !names_any(&names)) {
        status = find_profile(cli, &names);
    }
    if (status == STATUS_NOT_FOUND) {
        names = default_names(&cli->given.arena);
        cli->servers_from = CLI_DEFAULT_SERVERS;
        status = STATUS_OK;
    }
    return status == STATUS_OK && take_list(names.nodes, PORT_NODE, cli->servers_from, &cli->nodes) &&
           take_list(names.controllers, PORT_CONTROLLER, cli->servers_from, &cli->controllers) &&
           (!only_addresses || take_default_profile_if_listed(cli, &names));
}

void profile_note_if_overridden(const struct cli *cli)
{
    const struct string from = string_of(cli->servers_from);
    char name[PROFILE_NAME_MAX + 1];
    struct buffer text = {0};

    if (!cli->has_profile && (string_is(from, FROM_OPTIONS) || string_is(from, FROM_ENVIRONMENT)) &&
        profile_peek_default(name, &text)) {
        cli_note("the profile %s and its TLS and SASL settings were not used, because the servers come from %s; if "
                 "they belong to its cluster, add --profile %s", name, cli->servers_from, name);
    }
    buffer_deinit(&text);
}

bool profile_is_implied(const struct cli *cli)
{
    const struct string from = string_of(cli->servers_from);

    return arguments_global(&cli->arguments, "profile") == NULL &&
           (string_starts_with(from, STRING(FROM_PROFILE)) || string_is(from, FROM_HOME));
}
