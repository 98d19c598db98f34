/* millrace profile add, ls, use, rm. None of them contacts a server. */
#include "cli/access/access_commands.h"
#include "cli/client/confirm.h"
#include "cli/client/password.h"
#include "cli/client/profiles.h"
#include "cli/client/properties.h"
#include "common/client/security.h"
#include "common/base/encoding.h"
#include "common/sasl/jaas.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>


static void print_name(struct cli *cli, const char *name)
{
    json_member_text(cli_json_begin(cli), "profile", name);
    cli_json_end(cli);
}

static void append_addresses(struct buffer *out, const char *key, const struct address_list *list)
{
    char text[ADDRESS_TEXT_MAX];

    for (size_t i = 0; i < list->count; i++) {
        buffer_append_format(out, "%s%s%s%s", i == 0 ? key : "", i == 0 ? "=" : ",",
                             address_print(&list->items[i], text), i + 1 == list->count ? "\n" : "");
    }
}

/* Whether the property is saved. Servers have their own keys, and --user replaces the credentials. */
static bool is_saved(const struct cli *cli, const struct config_setting *property)
{
    const char *name = property->name;
    const bool credential = strcmp(name, "sasl.jaas.config") == 0 || strcmp(name, "sasl.username") == 0 ||
                            strcmp(name, "sasl.password") == 0;

    return property_options_get(&cli->given, name) == property->value && strcmp(name, "bootstrap.servers") != 0 &&
           strcmp(name, "metadata.broker.list") != 0 && !(credential && arguments_has(&cli->arguments, "user"));
}

/* Paths become absolute, since the profile is used from any directory. Links stay: they may be how files rotate.
 * Placeholders stay too, so that the profile does not get the secrets that they keep out of files. */
static bool append_properties(struct cli *cli, struct buffer *out)
{
    char here[PATH_MAX];

    for (size_t i = 0; i < cli->given.count; i++) {
        const struct config_setting *property = &cli->given.items[i];
        const char *last = strrchr(property->name, '.');
        const char *value = config_setting_shown(property);

        if (!is_saved(cli, property)) {
            continue;
        }
        if (last != NULL && strcmp(last, ".location") == 0 && value[0] != '\0' && property->written == NULL) {
            if (access(value, R_OK) != 0 || getcwd(here, sizeof(here)) == NULL) {
                cli_error("%s: cannot read %s: %s", property->name, value, strerror(errno));
                return false;
            }
            value = value[0] == '/' ? value : arena_format(&cli->given.arena, "%s/%s", here, value).data;
        }
        if (!utf8_valid(bytes_of_string(string_of(value)))) {
            cli_error("%s: the value is not UTF-8", property->name);
            return false;
        }
        profile_append_property(out, property->name, value);
    }
    return true;
}

static bool append_user(struct cli *cli, const char *user, struct buffer *out)
{
    enum security_protocol protocol;
    char password[PASSWORD_MAX];
    struct config_problem problem;

    if (client_security_protocol(&cli->given, &protocol, &problem) != STATUS_OK) {
        cli_error("%s", problem.text);
        return false;
    }
    if (property_options_get(&cli->given, "security.protocol") == NULL) {
        profile_append_property(out, "security.protocol", "SASL_SSL");
    } else if (!security_needs_sasl(protocol)) {
        cli_error("--user needs security.protocol SASL_SSL or SASL_PLAINTEXT");
        return false;
    }
    const bool read = password_read(cli, user, password);

    if (read) {
        profile_append_property(out, "sasl.username", placeholders_escape(user, &cli->given.arena));
        profile_append_property(out, "sasl.password", placeholders_escape(password, &cli->given.arena));
    }
    explicit_bzero(password, sizeof(password));
    return read;
}

static bool check_new(const struct cli *cli, const char *name)
{
    char path[PROFILE_PATH_MAX];
    struct client_properties properties;

    if (!profile_path(name, path) || !client_properties_read(cli, &properties)) {
        return false;
    }
    if (strcmp(cli->servers_from, CLI_DEFAULT_SERVERS) == 0) {
        cli_error("profile add needs the cluster's addresses");
        cli_hint("specify them: --bootstrap HOST:PORT");
        return false;
    }
    if (arguments_has(&cli->arguments, "password-file") && !arguments_has(&cli->arguments, "user")) {
        cli_error("--password-file needs --user");
        return false;
    }
    return true;
}

int profile_add_command(struct cli *cli)
{
    const char *name = cli->arguments.values[0];
    const char *user = arguments_value(&cli->arguments, "user");
    char path[PROFILE_PATH_MAX];
    struct buffer text;

    if (!check_new(cli, name) || !profile_path(name, path)) {
        return EXIT_USAGE;
    }
    if (access(path, F_OK) == 0 && !arguments_has(&cli->arguments, "force")) {
        cli_error("the profile %s already exists", name);
        cli_hint("add --force to replace it");
        return EXIT_FAILED;
    }
    buffer_init(&text);
    append_addresses(&text, "bootstrap", &cli->nodes);
    append_addresses(&text, "controllers", &cli->controllers);
    if (cli->cluster_id[0] != '\0') {
        profile_append_property(&text, "cluster.id", cli->cluster_id);
    }
    const bool done =
        append_properties(cli, &text) && (user == NULL || append_user(cli, user, &text)) && profile_write(name, &text);

    buffer_deinit(&text);
    if (done && cli->json) {
        print_name(cli, name);
    } else if (done) {
        cli_note("profile %s saved in %s, with the servers from %s", name, path, cli->servers_from);
        cli_note("use it with --profile %s, or select it: millrace profile use %s", name, name);
    }
    return done ? EXIT_DONE : EXIT_FAILED;
}

/* The SASL user; null: none. */
static struct string user_of(struct property_options *properties)
{
    const char *name = property_options_get(properties, "sasl.username");
    const char *text = property_options_get(properties, "sasl.jaas.config");
    struct jaas jaas = {0};
    const char *why;

    if (name == NULL && text != NULL && jaas_read(string_of(text), &properties->arena, &jaas, &why) == STATUS_OK) {
        return jaas.username;
    }
    return string_of(name);
}

static bool profile_row(struct cli *cli, struct table *table, const char *name, bool selected)
{
    struct property_options properties;
    const bool read = profile_read(name, &properties);
    const char *nodes = property_options_get(&properties, "bootstrap");
    const char *controllers = property_options_get(&properties, "controllers");
    const char *given_protocol = property_options_get(&properties, "security.protocol");
    const char *protocol = given_protocol != NULL ? given_protocol : "PLAINTEXT";
    const char *servers = nodes != NULL ? nodes : controllers;
    const struct string user = user_of(&properties);
    struct json_writer *json = &cli->writer;

    if (read && cli->json) {
        json_begin_object(json);
        json_member_text(json, "name", name);
        json_member_bool(json, "selected", selected);
        json_member_text(json, "bootstrap", nodes);
        json_member_text(json, "controllers", controllers);
        json_member_text(json, "protocol", protocol);
        json_member_string(json, "user", user);
        json_end_object(json);
    } else if (read) {
        table_cell(table, "%s", name);
        table_cell(table, "%s", selected ? "yes" : "no");
        table_cell(table, "%s", protocol);
        table_string(table, user.size > 0 ? user : STRING("-"));
        table_cell(table, "%s", servers != NULL ? servers : "-");
    }
    property_options_deinit(&properties);
    return read;
}

int profile_ls_command(struct cli *cli)
{
    char selected[PROFILE_NAME_MAX + 1];
    struct buffer names;
    struct table table;

    buffer_init(&names);
    if (!profile_read_names(&names)) {
        return EXIT_FAILED;
    }
    bool done = profile_selected(selected);

    cli_rows_begin(cli, "profiles", "NAME SELECTED PROTOCOL USER SERVERS", &table);
    for (size_t at = 0; at < names.size; at += PROFILE_NAME_SIZE) {
        const char *name = (const char *)names.data + at;

        done = profile_row(cli, &table, name, strcmp(name, selected) == 0) && done;
    }
    cli_rows_end(cli, &table, cli->json || names.size > 0);
    if (!cli->json && names.size == 0) {
        cli_note("no profiles exist; add one: millrace profile add NAME --bootstrap HOST:PORT");
    }
    buffer_deinit(&names);
    return done ? EXIT_DONE : EXIT_FAILED;
}

/* What cli_find_servers prefers to the selected profile, here and now; NULL: nothing. */
static const char *preferred_source(void)
{
    static const char *const variables[] = {"MILLRACE_BOOTSTRAP", "MILLRACE_CONTROLLERS", "MILLRACE_PROFILE"};

    for (size_t i = 0; i < ARRAY_COUNT(variables); i++) {
        if (getenv(variables[i]) != NULL) {
            return variables[i];
        }
    }
    return access(CLI_LOCAL_PROFILE, F_OK) == 0 ? CLI_LOCAL_PROFILE : NULL;
}

int profile_use_command(struct cli *cli)
{
    const char *name = cli->arguments.value_count > 0 ? cli->arguments.values[0] : NULL;
    const char *preferred = preferred_source();
    char path[PROFILE_PATH_MAX];

    if ((name == NULL) != arguments_has(&cli->arguments, "none")) {
        cli_error("profile use needs either NAME or --none");
        return EXIT_USAGE;
    }
    if ((name != NULL && !profile_find(name, path)) || !profile_select(name)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        print_name(cli, name);
    } else if (name != NULL) {
        cli_note("profile %s is selected", name);
    } else {
        cli_note("no profile is selected");
    }
    if (name != NULL && preferred != NULL) {
        cli_note("%s takes precedence here; to override it, add --profile %s", preferred, name);
    }
    return EXIT_DONE;
}

int profile_rm_command(struct cli *cli)
{
    const char *name = cli->arguments.values[0];
    char selected[PROFILE_NAME_MAX + 1];
    char path[PROFILE_PATH_MAX];

    if (!profile_find(name, path) || !profile_selected(selected) ||
        !confirm_if_asked(cli, "remove the profile %s with its credentials", name)) {
        return EXIT_FAILED;
    }
    if (unlink(path) != 0) {
        cli_error("cannot remove %s: %s", path, strerror(errno));
        return EXIT_FAILED;
    }
    const bool was_selected = strcmp(selected, name) == 0;

    if (was_selected && !profile_select(NULL)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        print_name(cli, name);
    } else {
        cli_note("profile %s removed%s", name, was_selected ? "; no profile is selected now" : "");
    }
    return EXIT_DONE;
}
