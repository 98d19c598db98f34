/* The lists of servers in the files of servers and clients: see setup.h. A team may have added addresses, such as that
 * of a load balancer, and they stay. A restored cluster keeps none, because they could lead to the old one. */
#include "cli/setup/setup.h"

#include <stdio.h>
#include <strings.h>

#define LISTED_MAX 8
#define VOTERS "controller.quorum.voters"
#define BOOTSTRAP_SERVERS "controller.quorum.bootstrap.servers"

static const int PORTS[SETUP_ROLES] = {SETUP_CONTROLLER_PORT, SETUP_NODE_PORT};

static void append_address(struct address_list *list, const char *host, uint16_t port)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcasecmp(list->items[i].host, host) == 0) {
            return;
        }
    }
    if (list->count < LISTED_MAX) {
        list->items[list->count].port = port;
        (void)snprintf(list->items[list->count++].host, sizeof(list->items->host), "%s", host);
    }
}

/* Appends the servers that the list lacks, and prints it. */
static const char *complete_list(struct setup *setup, struct address_list *list, enum setup_role role, uint16_t port)
{
    char address[ADDRESS_TEXT_MAX];
    const char *text = "";

    for (size_t i = 0; i < setup->host_count; i++) {
        if (setup->hosts[i].properties[role] != NULL) {
            append_address(list, setup->hosts[i].name, port);
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        text = SETUP_TEXT(setup, "%s%s%s", text, i > 0 ? "," : "", address_print(&list->items[i], address));
    }
    return text;
}

const char *setup_list_servers(struct setup *setup, enum setup_role role)
{
    struct address_list list = {.count = 0};

    return complete_list(setup, &list, role, (uint16_t)PORTS[role]);
}

static bool is_outdated(const struct setup *setup, const char *name)
{
    for (size_t i = 0; i < setup->old_count; i++) {
        if (setup->hosts[i].leaves && strcasecmp(setup->hosts[i].name, name) == 0) {
            return true;
        }
    }
    return setup->change == SETUP_RESTORE;
}

/* `old` without its outdated addresses, and with the missing ones at the port of its first. *dropped: it had any. */
static const char *renew_list(struct setup *setup, const char *old, enum setup_role role, bool *dropped)
{
    struct address_list list;
    size_t kept = 0;

    if (old == NULL || address_list_parse(string_of(old), (uint16_t)PORTS[role], &list) != STATUS_OK) {
        *dropped = false;
        return setup_list_servers(setup, role);
    }
    const uint16_t port = list.items[0].port;

    for (size_t i = 0; i < list.count; i++) {
        if (!is_outdated(setup, list.items[i].host)) {
            list.items[kept++] = list.items[i];
        }
    }
    *dropped = kept < list.count;
    list.count = kept;
    return complete_list(setup, &list, role, port);
}

void setup_update_list(struct setup *setup, const char **text, const char *key, enum setup_role role)
{
    const char *old = setup_property(setup, *text, key);
    bool dropped;
    const char *list = renew_list(setup, old, role, &dropped);

    if (dropped && strcmp(list, old) != 0) {
        setup_set_property(setup, text, key, list);
    }
}

/* "a:1,b:2" for "1@a:1,2@b:2". */
static const char *addresses_of_voters(struct setup *setup, const char *voters)
{
    const char *addresses = "";

    for (const char *at = strchr(voters, '@'); at != NULL; at = strchr(at + 1, '@')) {
        addresses =
            SETUP_TEXT(setup, "%s%s%.*s", addresses, *addresses != '\0' ? "," : "", (int)strcspn(at + 1, ","), at + 1);
    }
    return addresses;
}

/* Whether the host that leaves has the only controller from which another can learn the metadata. */
static bool last_controller_leaves(const struct setup *setup)
{
    const struct setup_host *model = setup_model(setup, SETUP_CONTROLLER);

    return setup->subject != NULL && model == setup->subject && model->leaves;
}

/* Returns whether the file had a list of voters. */
static bool use_bootstrap_servers(struct setup *setup, const char **text)
{
    const char *voters = setup_property(setup, *text, VOTERS);
    const char *servers = setup_property(setup, *text, BOOTSTRAP_SERVERS);
    const char *old = servers == NULL && voters != NULL ? addresses_of_voters(setup, voters) : servers;
    bool dropped;
    const char *list = renew_list(setup, old, SETUP_CONTROLLER, &dropped);

    if (last_controller_leaves(setup)) {
        list = SETUP_TEXT(setup, "%s,%s%s", list, setup->subject->name, strrchr(list, ':'));
    }
    setup_set_property(setup, text, VOTERS, NULL);
    setup_set_property(setup, text, BOOTSTRAP_SERVERS, list);
    return voters != NULL;
}

/* A list of voters is right only for a cluster's first start: with it, empty controllers can form a second quorum. */
void setup_update_quorum(struct setup *setup)
{
    const struct setup_host *subject = setup->subject;
    const bool voters_change = subject == NULL || (subject->leaves && subject->before[SETUP_CONTROLLER] != NULL);

    for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (host->properties[SETUP_CONTROLLER] != NULL && (voters_change || host->emptied)) {
            /* Until its next start, a controller reports that the voters in its file are outdated. */
            host->restarts[SETUP_CONTROLLER] = use_bootstrap_servers(setup, &host->properties[SETUP_CONTROLLER]);
        }
        if (host->properties[SETUP_NODE] != NULL && voters_change) {
            (void)use_bootstrap_servers(setup, &host->properties[SETUP_NODE]);
        }
    }
}
