/* prometheus/prometheus.yml: see setup.h. Teams edit this file, and each release generates it differently, so it is
 * written whole only once. Later runs change single entries, and leave every other byte alone. */
#include "cli/setup/setup.h"
#include "cli/tools/monitoring_files.h"
#include "common/base/version.h"
#include "common/config/monitoring_config.h"

#include <string.h>

#define CONFIG_FILE "prometheus/prometheus.yml"
#define ALERTS_FILE "prometheus/alerts.yml"
#define ALERTS_MARK "# For Millrace " MILLRACE_VERSION ". Another release's generate cluster replaces this file.\n"
#define ALERTMANAGER_PORT 9093

static struct scrape_target target_of(struct setup *setup, const struct setup_host *host, enum setup_role role)
{
    static const int32_t ports[SETUP_ROLES] = {SETUP_CONTROLLER_HTTP_PORT, SETUP_NODE_HTTP_PORT};
    const char *file = host->leaves ? host->before[role] : host->properties[role];

    return (struct scrape_target){SETUP_ROLE_NAMES[role], host->name, setup_server_id(setup, host, role),
                                  setup_number(setup, file, "http.port", ports[role])};
}

static const char *new_config(struct setup *setup)
{
    struct scrape_target *targets = arena_need(&setup->arena, SETUP_ROLES * setup->host_count + 1, sizeof(*targets));
    const struct setup_host *model = setup_model(setup, SETUP_NODE);
    const char *name =
        model != NULL ? setup_property(setup, model->before[SETUP_NODE], "cluster.name") : setup->new_name;
    struct buffer text = {0};
    size_t count = 0;

    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        for (enum setup_role role = 0; role < SETUP_ROLES; role++) {
            if (host->properties[role] != NULL) {
                targets[count++] = target_of(setup, host, role);
            }
        }
    }
    monitoring_append_config(&text, name != NULL && cluster_name_is_valid(string_of(name)) ? name : UNNAMED_CLUSTER,
                             targets, count);
    return setup_take_text(setup, &text);
}

/* How the entry of the host's server begins, after its indentation. */
static const char *entry_start(struct setup *setup, const struct setup_host *host, enum setup_role role)
{
    const struct scrape_target target = target_of(setup, host, role);

    return SETUP_TEXT(setup, "- targets: ['%s:%d']", target.host, target.http_port);
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* The first line from `line` on that begins with `start` after its indentation, or NULL. */
static const char *find_entry(const char *line, const char *start)
{
    while (*line != '\0' && strncmp(line + strspn(line, " "), start, strlen(start)) != 0) {
        line = next_line(line);
    }
    return *line != '\0' ? line : NULL;
}

/* An entry continues while its lines are indented further than its first. */
static const char *entry_end(const char *entry)
{
    const char *line = next_line(entry);

    while (strspn(line, " ") > strspn(entry, " ")) {
        line = next_line(line);
    }
    return line;
}

/* The cluster's name in the labels of an entry. An added server must get the same, whatever cluster.name is now. */
static const char *labelled_name(struct setup *setup, const char *entry)
{
    static const char label[] = "kafka_cluster: '";
    const char *found = strstr(entry, label);

    if (found == NULL || found >= entry_end(entry)) {
        return UNNAMED_CLUSTER;
    }
    found += strlen(label);
    const struct string name = {found, strcspn(found, "'")};

    return cluster_name_is_valid(name) ? arena_copy_string(&setup->arena, name).data : UNNAMED_CLUSTER;
}

/* Inserts the host's server after each entry of the last such server that has one: there may be several jobs. False
 * if none has an entry. */
static bool insert_server(struct setup *setup, const struct setup_host *host, enum setup_role role, const char **config)
{
    const struct scrape_target target = target_of(setup, host, role);
    const char *rest = *config;
    const char *start = NULL;
    const char *entry = NULL;
    struct buffer text = {0};

    for (const struct setup_host *model = setup->hosts + setup->host_count; entry == NULL && model > setup->hosts;) {
        start = entry_start(setup, --model, role);
        entry = find_entry(rest, start);
    }
    if (entry == NULL) {
        return false;
    }
    for (; entry != NULL; entry = find_entry(rest, start)) {
        const char *end = entry_end(entry);

        buffer_append_format(&text, "%.*s%s", (int)(end - rest), rest, end[-1] == '\n' ? "" : "\n");
        monitoring_append_target(&text, (int)strspn(entry, " "), labelled_name(setup, entry), &target);
        rest = end;
    }
    buffer_append(&text, rest, strlen(rest));
    *config = setup_take_text(setup, &text);
    return true;
}

static void delete_server(struct setup *setup, const struct setup_host *host, enum setup_role role, const char **config)
{
    const char *start = entry_start(setup, host, role);
    const char *address = SETUP_TEXT(setup, "%s:%d", host->name, target_of(setup, host, role).http_port);

    for (const char *entry = find_entry(*config, start); entry != NULL; entry = find_entry(*config, start)) {
        *config = SETUP_TEXT(setup, "%.*s%s", (int)(entry - *config), *config, entry_end(entry));
    }
    for (const char *at = strstr(*config, address); at != NULL; at = strstr(at + 1, address)) {
        if (at > *config && strchr("'\"[, ", at[-1]) != NULL) {
            cli_note("warning: " CONFIG_FILE " still names %s, in an entry that was not generated", address);
            return;
        }
    }
}

/* Inserts before it deletes, because a server that leaves may be the only model. */
static void update_targets(struct setup *setup, enum setup_role role, const char **config)
{
    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (host->properties[role] != NULL && host->before[role] == NULL &&
            find_entry(*config, entry_start(setup, host, role)) == NULL && !insert_server(setup, host, role, config)) {
            cli_note("warning: " CONFIG_FILE " lists no %s as it was generated, so it stays; add %s to it, or remove "
                     "it and run millrace generate cluster", SETUP_ROLE_NAMES[role], host->name);
        }
    }
    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (host->leaves && host->before[role] != NULL) {
            delete_server(setup, host, role, config);
        }
    }
}

/* "'a:9093', 'b:9093'", or NULL after an error line. */
static const char *alertmanager_targets(struct setup *setup, const char *given)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:[], ";
    struct address_list list;
    char address[ADDRESS_TEXT_MAX];
    const char *targets = "";

    if (given[strspn(given, allowed)] != '\0' ||
        address_list_parse(string_of(given), ALERTMANAGER_PORT, &list) != STATUS_OK) {
        cli_error("--alertmanager: \"%s\" is not HOST:PORT, or several with commas between them", given);
        return NULL;
    }
    for (size_t i = 0; i < list.count; i++) {
        targets = SETUP_TEXT(setup, "%s%s'%s'", targets, i > 0 ? ", " : "", address_print(&list.items[i], address));
    }
    return targets;
}

/* The end of the top-level key whose line is `line`. Empty lines and comments do not end it. */
static const char *section_end(const char *line)
{
    do {
        line = next_line(line);
    } while (*line != '\0' && strchr(" #\r\n", *line) != NULL);
    return line;
}

/* Appends the section `alerting`, or replaces the targets in it if it has one list of them, on one line. */
static bool set_alertmanager(struct setup *setup, const char *targets, const char **config)
{
    const char *section = find_entry(*config, "alerting:");

    if (section == NULL && find_entry(*config, "scrape_configs:") != NULL) {
        *config = SETUP_TEXT(setup, "%s%salerting:\n  alertmanagers:\n    - static_configs:\n        - targets: [%s]\n",
                             *config, (*config)[strlen(*config) - 1] == '\n' ? "" : "\n", targets);
        return true;
    }
    const char *entry = section != NULL ? find_entry(section, "- targets: [") : NULL;

    if (entry != NULL && entry < section_end(section)) {
        const char *other = find_entry(next_line(entry), "- targets:");
        const char *open = strchr(entry, '[');
        const char *close = memrchr(open, ']', strcspn(open, "#\n"));

        if (close != NULL && (other == NULL || other >= section_end(section))) {
            *config = SETUP_TEXT(setup, "%.*s[%s%s", (int)(open - *config), *config, targets, close);
            return true;
        }
    }
    cli_error("%s/" CONFIG_FILE " has a form in which --alertmanager finds no single list of targets", setup->folder);
    cli_hint("edit the file, or remove it and repeat the command");
    return false;
}

/* Teams edit the alerts too, so those of this release stay, and those of another are kept beside the new ones. */
static bool plan_alerts(struct setup *setup)
{
    struct buffer alerts = {0};
    const char *present = NULL;

    if (!setup_read(setup, ALERTS_FILE, false, &present)) {
        return false;
    }
    if (present == NULL || strstr(present, ALERTS_MARK) == NULL) {
        buffer_append_format(&alerts, "%s", ALERTS_MARK);
        monitoring_append_alerts(&alerts);
        if (present != NULL) {
            setup_plan(setup, "prometheus/alerts.previous.yml", present);
        }
        setup_plan(setup, ALERTS_FILE, setup_take_text(setup, &alerts));
    }
    return true;
}

/* Only a new cluster gets this file. */
static bool plan_password(struct setup *setup)
{
    const char *password = NULL;

    if (!setup_read(setup, "prometheus.password", true, &password)) {
        return false;
    }
    setup_plan(setup, "prometheus/" PASSWORD_FILE, password);
    return true;
}

bool setup_plan_scraping(struct setup *setup)
{
    const char *alertmanager = arguments_value(&setup->cli->arguments, "alertmanager");
    const char *authority = NULL;
    const char *config = NULL;

    if (!setup_read(setup, "authority.pem", true, &authority) || !setup_read(setup, CONFIG_FILE, false, &config) ||
        !plan_alerts(setup) || (setup->old_count == 0 && !plan_password(setup))) {
        return false;
    }
    setup_plan(setup, "prometheus/" CA_FILE, authority);
    if (config == NULL) {
        config = new_config(setup);
    }
    for (enum setup_role role = 0; role < SETUP_ROLES; role++) {
        update_targets(setup, role, &config);
    }
    if (alertmanager != NULL) {
        const char *targets = alertmanager_targets(setup, alertmanager);

        if (targets == NULL || !set_alertmanager(setup, targets, &config)) {
            return false;
        }
    }
    setup_plan(setup, CONFIG_FILE, config);
    return true;
}
