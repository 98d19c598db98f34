/* The hosts that the folder has, and those that the command line adds, replaces or removes: see setup.h. */
#include "cli/setup/setup.h"

#include "common/base/integers.h"
#include "common/metadata/min_isr.h"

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

const struct setup_host *setup_model(const struct setup *setup, enum setup_role role)
{
    const struct setup_host *model = NULL;

    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->old_count; host++) {
        if (host->before[role] != NULL && (model == NULL || (model->leaves && !host->leaves))) {
            model = host;
        }
    }
    return model;
}

size_t setup_count(const struct setup *setup, enum setup_role role)
{
    size_t count = 0;

    for (size_t i = 0; i < setup->host_count; i++) {
        count += setup->hosts[i].properties[role] != NULL;
    }
    return count;
}

int32_t setup_server_id(struct setup *setup, const struct setup_host *host, enum setup_role role)
{
    return setup_number(setup, host->leaves ? host->before[role] : host->properties[role], "node.id", host->id);
}

static struct setup_host *find_host(struct setup *setup, const char *name)
{
    for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (strcasecmp(host->name, name) == 0) {
            return host;
        }
    }
    return NULL;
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
static bool read_host(struct setup *setup, const char *name)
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
        host.before[role] = host.properties[role];
        host.id = id >= 0 ? id : host.id;
        setup->last_id = id > setup->last_id ? id : setup->last_id;
    }
    host.rack = setup_property(setup, host.properties[SETUP_NODE], "broker.rack");
    return (host.properties[SETUP_NODE] == NULL && host.properties[SETUP_CONTROLLER] == NULL) ||
           append_host(setup, host);
}

static int compare_host_ids(const void *a, const void *b)
{
    return ((const struct setup_host *)a)->id - ((const struct setup_host *)b)->id;
}

/* The cluster may still know a removed host's id: the commands that complete a removal can come much later. */
static void skip_removed_ids(struct setup *setup)
{
    DIR *directory = opendir(SETUP_TEXT(setup, "%s/removed", setup->folder));

    if (directory == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(directory); entry != NULL; entry = readdir(directory)) {
        const long id = strtol(entry->d_name, NULL, 10);

        if (id > setup->last_id && id <= INT32_MAX - SETUP_HOSTS_MAX) {
            setup->last_id = (int32_t)id;
        }
    }
    (void)closedir(directory);
}

static bool read_hosts(struct setup *setup)
{
    DIR *directory = opendir(SETUP_TEXT(setup, "%s/hosts", setup->folder));
    bool done = true;

    if (directory != NULL) {
        for (const struct dirent *entry = readdir(directory); done && entry != NULL; entry = readdir(directory)) {
            done = !is_plain_name(entry->d_name) || read_host(setup, entry->d_name);
        }
        (void)closedir(directory);
    }
    qsort(setup->hosts, setup->host_count, sizeof(*setup->hosts), compare_host_ids);
    setup->old_count = setup->host_count;
    skip_removed_ids(setup);
    if (done && setup_model(setup, SETUP_NODE) == NULL && access(setup->folder, F_OK) == 0) {
        cli_error("%s exists, but has no readable hosts/HOST/node.properties", setup->folder);
        cli_hint("for a new cluster, name a folder that does not exist: --dir FOLDER");
        return false;
    }
    return done;
}

/* A host needs no rack if the folder has it, or if it replaces another. */
static bool take_host(struct setup *setup, const char *word)
{
    const size_t size = strcspn(word, ":");
    const char *name = SETUP_TEXT(setup, "%.*s", (int)size, word);
    const char *rack = word[size] == ':' ? word + size + 1 : NULL;
    struct setup_host *host = find_host(setup, name);

    if (host != NULL) {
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
    if (rack == NULL && setup->change == SETUP_REPLACE) {
        rack = setup->subject->rack;
    }
    /* A long number is probably meant as a port. */
    if (rack == NULL || !is_plain_name(name) || !is_plain_name(rack) ||
        (strlen(rack) > 3 && rack[strspn(rack, "0123456789")] == '\0')) {
        cli_error("\"%s\" is not HOST:RACK", word);
        cli_hint("give a DNS name or IPv4 address, no port, and its rack or zone, such as m1.example:rack-a");
        return false;
    }
    return append_host(
        setup, (struct setup_host){.name = name, .rack = rack, .id = ++setup->last_id, .added = true, .named = true});
}

static void remove_host(struct setup_host *host)
{
    host->leaves = true;
    host->properties[SETUP_CONTROLLER] = NULL;
    host->properties[SETUP_NODE] = NULL;
}

static bool find_subject(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const char *name = arguments_value(arguments, setup->change == SETUP_REPLACE ? "replace" : "remove");

    setup->subject = find_host(setup, name);
    if (setup->subject == NULL) {
        cli_error("%s/hosts has no host \"%s\"", setup->folder, name);
        cli_hint("if an earlier run has removed it, the remaining commands are in next-steps.txt");
        return false;
    }
    if (arguments->value_count > (setup->change == SETUP_REPLACE)) {
        cli_error("--%s", setup->change == SETUP_REPLACE ? "replace takes one new host" : "remove takes no other host");
        cli_hint("to exchange a host: millrace generate cluster NEW-HOST --replace %s", name);
        return false;
    }
    return true;
}

static bool replace_subject(struct setup *setup)
{
    struct setup_host *old = setup->subject;

    if (setup->host_count > setup->old_count) {
        remove_host(old);
        return true;
    }
    if (setup->cli->arguments.value_count > 0 && !old->named) {
        cli_error("%s is already in the cluster", setup->cli->arguments.values[0]);
        cli_hint("to go on without %s: millrace generate cluster --remove %s", old->name, old->name);
        return false;
    }
    if (old->before[SETUP_CONTROLLER] != NULL && setup_count(setup, SETUP_CONTROLLER) < SETUP_CONTROLLERS) {
        cli_error("without the disk of %s, the controllers have no majority", old->name);
        cli_hint("to restore the cluster from its store: millrace generate cluster --restore");
        return false;
    }
    old->emptied = true;
    return true;
}

static bool remove_subject(struct setup *setup)
{
    const char *node = setup->subject->before[SETUP_NODE];
    const int32_t replicas = setup_number(setup, node, "default.replication.factor",
                                          (int32_t)uint64_min(setup_count(setup, SETUP_NODE), SAFE_REPLICAS));

    remove_host(setup->subject);
    const size_t remaining = setup_count(setup, SETUP_NODE);

    if (node != NULL && (remaining == 0 || remaining < (size_t)replicas)) {
        cli_error("without %s, too few nodes remain for topics with %d replica%s", setup->subject->name, replicas,
                  replicas == 1 ? "" : "s");
        cli_hint("replace it instead: millrace generate cluster NEW-HOST --replace %s", setup->subject->name);
        return false;
    }
    return true;
}

/* The restored cluster has the named hosts, or else the same as before. */
static bool choose_restored_hosts(struct setup *setup)
{
    for (struct setup_host *host = setup->hosts; host < setup->hosts + setup->old_count; host++) {
        if (host->named || setup->cli->arguments.value_count == 0) {
            host->emptied = true;
        } else {
            remove_host(host);
        }
    }
    if (setup->host_count == setup->old_count && setup_count(setup, SETUP_NODE) == 0) {
        cli_error("none of these hosts has a node");
        return false;
    }
    return true;
}

bool setup_find_hosts(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const enum setup_change change = setup->change;

    if (!read_hosts(setup)) {
        return false;
    }
    if (setup->old_count == 0 && (arguments->value_count == 0 || arguments_has(arguments, "renew") ||
                                  change != SETUP_KEEP || setup->ca_step != SETUP_CA_NONE)) {
        cli_error("there is no cluster in %s", setup->folder);
        cli_hint("name its folder with --dir, or create one: millrace generate cluster HOST:RACK...");
        return false;
    }
    bool done = (change != SETUP_REPLACE && change != SETUP_REMOVE) || find_subject(setup);

    for (int i = 0; done && i < arguments->value_count; i++) {
        done = take_host(setup, arguments->values[i]);
    }
    return done && (change != SETUP_REPLACE || replace_subject(setup)) &&
           (change != SETUP_REMOVE || remove_subject(setup)) &&
           (change != SETUP_RESTORE || choose_restored_hosts(setup));
}
