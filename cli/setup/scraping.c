/* prometheus/prometheus.yml: see setup.h. Teams edit this file, and each release generates it differently, so it is
 * written whole only once. Later runs insert the targets of added hosts and leave every other byte alone. */
#include "cli/setup/setup.h"
#include "cli/tools/monitoring_files.h"
#include "common/config/monitoring_config.h"

#include <string.h>

#define CONFIG_FILE "prometheus/prometheus.yml"

static struct scrape_target target_of(struct setup *setup, const struct setup_host *host, enum setup_role role)
{
    static const int32_t ports[SETUP_ROLES] = {SETUP_CONTROLLER_HTTP_PORT, SETUP_NODE_HTTP_PORT};
    const char *file = host->properties[role];

    return (struct scrape_target){SETUP_ROLE_NAMES[role], host->name, setup_number(setup, file, "node.id", host->id),
                                  setup_number(setup, file, "http.port", ports[role])};
}

static const char *new_config(struct setup *setup)
{
    struct scrape_target *targets = arena_need(&setup->arena, SETUP_ROLES * setup->host_count + 1, sizeof(*targets));
    const char *name = setup_property(setup, setup_first_node(setup)->properties[SETUP_NODE], "cluster.name");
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

/* How the entry of the host's node begins, after its indentation. */
static const char *entry_start(struct setup *setup, const struct setup_host *host)
{
    const struct scrape_target target = target_of(setup, host, SETUP_NODE);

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

/* The cluster's name in the labels of an entry. An added node must get the same, whatever cluster.name is now. */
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

/* Inserts the host's node after each entry of the last node before it that has one: there may be several jobs.
 * False if no node has an entry. */
static bool insert_node(struct setup *setup, const struct setup_host *host, const char **config)
{
    const struct scrape_target target = target_of(setup, host, SETUP_NODE);
    const char *rest = *config;
    const char *start = NULL;
    const char *entry = NULL;
    struct buffer text = {0};

    for (const struct setup_host *model = host; entry == NULL && model > setup->hosts;) {
        start = entry_start(setup, --model);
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

bool setup_plan_scraping(struct setup *setup)
{
    const char *authority = NULL;
    const char *config = NULL;

    if (!setup_read(setup, "authority.pem", true, &authority) || !setup_read(setup, CONFIG_FILE, false, &config)) {
        return false;
    }
    setup_plan(setup, "prometheus/" CA_FILE, authority);
    if (config == NULL) {
        config = new_config(setup);
    }
    for (const struct setup_host *host = setup->hosts + setup->old_count; host < setup->hosts + setup->host_count;
         host++) {
        if (find_entry(config, entry_start(setup, host)) == NULL && !insert_node(setup, host, &config)) {
            cli_note("warning: " CONFIG_FILE " lists no node as it was generated, so it stays; add %s to it, or remove "
                     "it and repeat the command", host->name);
        }
    }
    setup_plan(setup, CONFIG_FILE, config);
    return true;
}
