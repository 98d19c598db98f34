/* The hosts that the folder has, and those that the command line adds: see setup.h. */
#include "cli/setup/setup.h"

#include <ctype.h>
#include <dirent.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define HOST_NAME_LENGTH_MAX 253
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

const char *const SETUP_ROLE_NAMES[SETUP_ROLES] = {"controller", "node"};

/* Such a name needs no escapes in a path, a properties file, a certificate or a shell. */
static bool is_plain_name(const char *name)
{
    const size_t size = strspn(name, NAME_CHARACTERS);

    return isalnum((unsigned char)name[0]) && name[size] == '\0' && size <= HOST_NAME_LENGTH_MAX;
}

static bool append_host(struct setup *setup, struct setup_host host)
{
    if (setup->host_count == SETUP_HOSTS_MAX) {
        cli_error("a cluster's folder holds at most %d hosts", SETUP_HOSTS_MAX);
        return false;
    }
    setup->hosts[setup->host_count++] = host;
    return true;
}

/* A folder without properties is that of a removed host, or of an addition that was interrupted. */
static bool read_host(struct setup *setup, const char *name, int32_t *last_id)
{
    struct setup_host host = {.name = SETUP_TEXT(setup, "%s", name)};

    for (enum setup_role role = 0; role < SETUP_ROLES; role++) {
        const char *file = SETUP_TEXT(setup, "hosts/%s/%s.properties", name, SETUP_ROLE_NAMES[role]);

        if (!setup_read(setup, file, false, &host.properties[role])) {
            return false;
        }
        const int32_t id = setup_number(setup, host.properties[role], "node.id", -1);

        if (host.properties[role] != NULL && id < 0) {
            cli_error("%s/%s has no valid node.id", setup->folder, file);
            return false;
        }
        host.id = id >= 0 ? id : host.id;
        *last_id = id > *last_id ? id : *last_id;
    }
    host.rack = setup_property(setup, host.properties[SETUP_NODE], "broker.rack");
    return (host.properties[SETUP_NODE] == NULL && host.properties[SETUP_CONTROLLER] == NULL) ||
           append_host(setup, host);
}

static int compare_host_ids(const void *a, const void *b)
{
    return ((const struct setup_host *)a)->id - ((const struct setup_host *)b)->id;
}

static bool read_hosts(struct setup *setup, int32_t *last_id)
{
    DIR *directory = opendir(SETUP_TEXT(setup, "%s/hosts", setup->folder));
    bool done = true;

    if (directory != NULL) {
        for (const struct dirent *entry = readdir(directory); done && entry != NULL; entry = readdir(directory)) {
            done = !is_plain_name(entry->d_name) || read_host(setup, entry->d_name, last_id);
        }
        (void)closedir(directory);
    }
    qsort(setup->hosts, setup->host_count, sizeof(*setup->hosts), compare_host_ids);
    setup->old_count = setup->host_count;
    if (done && setup_first_node(setup) == NULL && access(setup->folder, F_OK) == 0) {
        cli_error("%s exists, but has no readable hosts/HOST/node.properties", setup->folder);
        cli_hint("for a new cluster, name a folder that does not exist: --dir FOLDER");
        return false;
    }
    return done;
}

/* A host that the folder has needs no rack. */
static bool take_host(struct setup *setup, const char *word, int32_t *last_id)
{
    const size_t size = strcspn(word, ":");
    const char *name = SETUP_TEXT(setup, "%.*s", (int)size, word);
    const char *rack = word[size] == ':' ? word + size + 1 : NULL;

    for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (strcasecmp(host->name, name) != 0) {
            continue;
        }
        if (host->named) {
            cli_error("%s is listed twice", name);
            return false;
        }
        if (rack != NULL && host->rack != NULL && strcmp(rack, host->rack) != 0) {
            cli_error("%s is in the rack %s; to move it, edit its node.properties", name, host->rack);
            return false;
        }
        host->named = true;
        return true;
    }
    /* A long number is probably meant as a port. */
    if (rack == NULL || !is_plain_name(name) || !is_plain_name(rack) ||
        (strlen(rack) > 3 && rack[strspn(rack, "0123456789")] == '\0')) {
        cli_error("\"%s\" is not HOST:RACK", word);
        cli_hint("give a DNS name or IPv4 address, no port, and its rack or zone, such as m1.example:rack-a");
        return false;
    }
    return append_host(setup,
                       (struct setup_host){.name = name, .rack = rack, .id = ++*last_id, .added = true, .named = true});
}

bool setup_find_hosts(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    int32_t last_id = 0;
    bool done = read_hosts(setup, &last_id);

    for (int i = 0; done && i < arguments->value_count; i++) {
        done = take_host(setup, arguments->values[i], &last_id);
    }
    if (done && setup->old_count == 0 && (setup->host_count == 0 || arguments_has(arguments, "renew"))) {
        cli_error("there is no cluster in %s", setup->folder);
        cli_hint("name its folder with --dir, or create one: millrace generate cluster HOST:RACK...");
        return false;
    }
    return done;
}
