/* millrace dev: a local cluster of plain processes. See dev_cluster.h for its files and dev_process.h for how a process
 * is found again.
 *
 *     up       plan (first time) -> write properties -> start what does not run -> wait until all nodes are listed
 *     restart  SIGTERM, wait, start, wait until the node is back
 *     kill     SIGKILL, as a power cut would                     down  SIGTERM to all, wait, report */
#include "cli/client/confirm.h"
#include "cli/client/voters.h"
#include "cli/dev/dev_commands.h"
#include "cli/dev/dev_control.h"
#include "cli/dev/dev_create.h"
#include "cli/dev/dev_files.h"
#include "cli/dev/dev_registry.h"
#include "cli/dev/dev_report.h"
#include "cli/dev/dev_restore.h"
#include "cli/text/text.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define KILL_TIMEOUT_MS 30000

/* Sets cluster->directory and option; false after an error line. */
static bool find_directory(const struct cli *cli, struct dev_cluster *cluster, bool make)
{
    const char *path = arguments_value(&cli->arguments, "dir");
    char absolute[PATH_MAX];

    dev_set_option(cluster, path);
    path = path != NULL ? path : DEV_DIRECTORY_DEFAULT;
    if (make && !dev_make_directory(path)) {
        return false;
    }
    /* Room for the longest name below it. */
    if (realpath(path, absolute) == NULL || strlen(absolute) > DEV_PATH_MAX - 64) {
        cli_error("no local cluster in %s", path);
        cli_hint("start one: millrace dev up%s; or specify its directory with --dir", cluster->option);
        return false;
    }
    memcpy(cluster->directory, absolute, strlen(absolute) + 1);
    return true;
}

/* For commands that need a cluster that exists. */
static bool open_cluster(const struct cli *cli, struct dev_cluster *cluster)
{
    if (!find_directory(cli, cluster, false)) {
        return false;
    }
    const enum status status = dev_cluster_load(cluster);

    if (status == STATUS_NOT_FOUND) {
        cli_error("no local cluster in %s", cluster->directory);
        cli_hint("start one: millrace dev up%s; or specify its directory with --dir", cluster->option);
    }
    return status == STATUS_OK;
}

static bool plan_cluster(const struct cli *cli, struct dev_cluster *cluster)
{
    const char *old_id = arguments_value(&cli->arguments, "restore-from-store");
    int64_t controllers;
    int64_t nodes;
    int64_t port;

    if (!cli_option_integer(cli, "controllers", 1, 9, old_id != NULL ? 1 : 3, &controllers) ||
        !cli_option_integer(cli, "nodes", 1, 20, 3, &nodes) ||
        !cli_option_integer(cli, "port", 1024, 60000, 9092, &port)) {
        return false;
    }
    if (old_id != NULL && (controllers != 1 || !arguments_has(&cli->arguments, "store"))) {
        cli_error("--restore-from-store needs --store, and begins with one controller");
        cli_hint("add more controllers afterwards: millrace dev add controller%s", cluster->option);
        return false;
    }
    const struct dev_layout layout = {(int)controllers, (int)nodes, (uint16_t)port};

    if (dev_cluster_plan(cluster, &layout, dev_port_busy, NULL) != STATUS_OK) {
        cli_error("not enough free ports starting at %u", layout.port);
        cli_hint("choose other ports with --port, or start fewer nodes or controllers");
        return false;
    }
    dev_report_ports(cluster, &layout);
    if (!dev_create(cli, cluster, NULL, 0)) {
        return false;
    }
    if (old_id != NULL && !dev_restore(cluster, old_id)) {
        (void)dev_files_remove(cluster);
        return false;
    }
    return true;
}

/* An existing cluster keeps its size; asking for another one is an error rather than a surprise. */
static bool sizes_fit(const struct cli *cli, const struct dev_cluster *cluster)
{
    const char *const options[2] = {"controllers", "nodes"};
    int64_t counts[2] = {0, 0};

    for (size_t i = 0; i < cluster->member_count; i++) {
        counts[cluster->members[i].role]++;
    }
    for (int role = 0; role < 2; role++) {
        int64_t asked;

        if (!cli_option_integer(cli, options[role], 1, 100, counts[role], &asked)) {
            return false;
        }
        if (asked != counts[role]) {
            cli_error("the cluster in %s has %d %s, not %d", cluster->directory, (int)counts[role], options[role],
                      (int)asked);
            cli_hint("choose another directory with --dir; or remove this cluster first: millrace dev down --purge%s",
                     cluster->option);
            return false;
        }
    }
    if (arguments_has(&cli->arguments, "restore-from-store")) {
        cli_error("a restore creates a new cluster, but %s has one already", cluster->directory);
        cli_hint("choose another directory with --dir");
        return false;
    }
    const bool lacks_secure = arguments_has(&cli->arguments, "secure") && !cluster->secure;

    if (lacks_secure || (dev_asks_for_store(cli) && !cluster->tiered)) {
        cli_error("the cluster in %s was created without --%s", cluster->directory, lacks_secure ? "secure" : "tiered");
        cli_hint("choose another directory with --dir; or remove this cluster first: millrace dev down --purge%s",
                 cluster->option);
        return false;
    }
    dev_report_ignored(cli, cluster);
    return true;
}

static bool restart_member(struct cli *cli, const struct dev_cluster *cluster, const struct dev_member *member,
                           enum dev_presence *presence)
{
    presence[member - cluster->members] = DEV_STARTED;
    (void)dev_ask_stop(cluster, member);
    return dev_await_end(cluster, member) && dev_start(cluster, member) && dev_wait_ready(cli, cluster, presence);
}

/* Applies --registry to the nodes that are stopped, or to those that are `running`, which restart one at a time. */
static bool add_registry(struct cli *cli, const struct dev_cluster *cluster, bool running)
{
    enum dev_presence presence[DEV_MEMBERS_MAX];
    char url[DEV_URL_SIZE];
    bool ok = true;

    if (!arguments_has(&cli->arguments, "registry")) {
        return true;
    }
    dev_find_members(cluster, presence);
    for (size_t i = 0; i < cluster->member_count && ok; i++) {
        const struct dev_member *node = &cluster->members[i];

        if (node->role != DEV_NODE || (!running && presence[i] != DEV_DOWN) || dev_registry_url(cluster, node, url)) {
            continue;
        }
        ok = dev_registry_set(cluster, node, dev_registry_port(cluster, node));
        if (ok && running) {
            cli_note("restarting node %d with the registry", node->id);
            ok = restart_member(cli, cluster, node, presence);
        }
    }
    return ok;
}

int dev_up_command(struct cli *cli)
{
    const uint64_t began_ms = dev_now_ms();
    struct dev_cluster cluster;
    bool ok = false;

    if (!find_directory(cli, &cluster, true)) {
        return EXIT_FAILED;
    }
    const int lock = dev_lock(&cluster);

    if (lock < 0) {
        return EXIT_FAILED;
    }
    const enum status status = dev_cluster_load(&cluster);

    if (status == STATUS_NOT_FOUND) {
        ok = plan_cluster(cli, &cluster);
    } else if (status == STATUS_OK) {
        ok = !dev_report_moved(&cluster) && sizes_fit(cli, &cluster) && dev_files_mend(&cluster);
    }
    if (!ok && status != STATUS_OK) {
        dev_files_leave(&cluster);
    }
    ok = ok && add_registry(cli, &cluster, false) && dev_start_all(cli, &cluster) && add_registry(cli, &cluster, true);
    if (ok) {
        dev_report(cli, &cluster, dev_now_ms() - began_ms, false);
    }
    close(lock);
    return ok ? EXIT_DONE : EXIT_FAILED;
}

int dev_down_command(struct cli *cli)
{
    struct dev_cluster cluster;
    size_t stopped = 0;
    bool ok = true;

    if (!open_cluster(cli, &cluster)) {
        return EXIT_FAILED;
    }
    const bool purge = arguments_has(&cli->arguments, "purge");

    if (purge && !confirm_if_asked(cli, "stop the cluster in %s and remove all its data", cluster.directory)) {
        return EXIT_FAILED;
    }
    const int lock = dev_lock(&cluster);

    if (lock < 0) {
        return EXIT_FAILED;
    }
    /* Nodes before controllers: a node that leaves in order tells them. All nodes are told at once. */
    for (int role = DEV_NODE; role >= DEV_CONTROLLER; role--) {
        for (size_t i = 0; i < cluster.member_count; i++) {
            if ((int)cluster.members[i].role == role && dev_ask_stop(&cluster, &cluster.members[i])) {
                stopped++;
            }
        }
        for (size_t i = 0; i < cluster.member_count; i++) {
            if ((int)cluster.members[i].role == role) {
                ok = dev_await_end(&cluster, &cluster.members[i]) && ok;
            }
        }
    }
    const bool remove_all = ok && purge;

    if (remove_all) {
        ok = dev_files_remove(&cluster);
        if (ok) {
            dev_files_leave(&cluster);
        }
    }
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_number(json, "stopped", (int64_t)stopped);
        json_member_bool(json, "purged", remove_all && ok);
        cli_json_end(cli);
    } else {
        cli_note("%zu of %zu processes stopped", stopped, cluster.member_count);
        if (remove_all && ok) {
            cli_note("removed the data in %s", cluster.directory);
        } else if (ok) {
            cli_note("the data in %s is kept; to remove it: millrace dev down --purge%s", cluster.directory,
                     cluster.option);
        }
    }
    close(lock);
    return ok ? EXIT_DONE : EXIT_FAILED;
}

int dev_status_command(struct cli *cli)
{
    struct dev_cluster cluster;
    struct table table;
    struct json_writer *json = NULL;
    char url[DEV_URL_SIZE];
    bool all = true;

    if (!open_cluster(cli, &cluster)) {
        return EXIT_FAILED;
    }
    const bool registry = dev_registry_first_url(&cluster, url);

    table_init(&table, registry ? "ROLE ID> STATE PID> ADDRESS REGISTRY LOG" : "ROLE ID> STATE PID> ADDRESS LOG");
    if (cli->json) {
        json = cli_json_begin(cli);
        json_member_text(json, "cluster_id", cluster.cluster_id);
        json_name(json, "members");
        json_begin_array(json);
    }
    for (size_t i = 0; i < cluster.member_count; i++) {
        const struct dev_member *member = &cluster.members[i];
        struct process_id id;
        const bool runs = dev_member_process(&cluster, member, &id);
        const bool paused = runs && process_is_paused(id);
        const char *state = runs ? "running" : "stopped";
        char log[DEV_PATH_MAX];

        all = all && runs && !paused;
        dev_member_path(&cluster, member, ".log", log);
        if (json != NULL) {
            json_begin_object(json);
            json_member_text(json, "role", dev_role_name(member->role));
            json_member_number(json, "id", member->id);
            json_member_bool(json, "running", runs);
            json_member_known(json, "pid", runs ? id.pid : -1);
            json_member_number(json, "port", member->port);
            json_member_text(json, "log", log);
            json_member_bool(json, "paused", paused);
            if (dev_registry_url(&cluster, member, url)) {
                json_member_text(json, "registry", url);
            }
            json_end_object(json);
        }
        table_cell(&table, "%s", dev_role_name(member->role));
        table_cell(&table, "%d", member->id);
        table_cell(&table, "%s", paused ? "paused" : state);
        table_cell(&table, runs ? "%d" : "-", runs ? id.pid : 0);
        table_cell(&table, DEV_HOST ":%u", member->port);
        if (registry) {
            table_cell(&table, "%s", dev_registry_url(&cluster, member, url) ? url : "-");
        }
        table_cell(&table, "%s", log);
    }
    cli_rows_end(cli, &table, true);
    return all ? EXIT_DONE : EXIT_FAILED;
}

/* The member that arguments [0] and [1] name: "node 2"; NULL after an error line. */
static const struct dev_member *named_member(const struct cli *cli, const struct dev_cluster *cluster)
{
    const char *role = cli->arguments.values[0];
    int64_t id;

    if (!integer_parse(cli->arguments.values[1], &id)) {
        id = -1;
    }
    for (size_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].id == id && strcmp(dev_role_name(cluster->members[i].role), role) == 0) {
            return &cluster->members[i];
        }
    }
    cli_error("the cluster has no %s %s", role, cli->arguments.values[1]);
    cli_hint("list its members: millrace dev status%s", cluster->option);
    return NULL;
}

int dev_kill_command(struct cli *cli)
{
    struct dev_cluster cluster;
    struct process_id id;
    char name[32];

    if (!open_cluster(cli, &cluster)) {
        return EXIT_FAILED;
    }
    const struct dev_member *member = named_member(cli, &cluster);

    if (member == NULL) {
        return EXIT_USAGE;
    }
    dev_member_name(member, name);
    if (!dev_member_process(&cluster, member, &id)) {
        cli_error("%s is not running", name);
        cli_hint("start it: millrace dev restart %s%s", name, cluster.option);
        return EXIT_FAILED;
    }
    if (process_signal(id, SIGKILL) != STATUS_OK || !process_wait(id, KILL_TIMEOUT_MS)) {
        cli_error("cannot kill %s (process %d)", name, id.pid);
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_text(cli_json_begin(cli), "role", dev_role_name(member->role));
        json_member_number(&cli->writer, "id", member->id);
        json_member_number(&cli->writer, "pid", id.pid);
        cli_json_end(cli);
    }
    cli_note("%s (process %d) killed; check the cluster: millrace dev status%s; restart it: millrace dev restart %s%s",
             name, id.pid, cluster.option, name, cluster.option);
    return EXIT_DONE;
}

int dev_restart_command(struct cli *cli)
{
    struct dev_cluster cluster;
    const struct dev_member *member = NULL;
    enum dev_presence presence[DEV_MEMBERS_MAX];
    char name[32];
    bool ok = true;

    if (!open_cluster(cli, &cluster)) {
        return EXIT_FAILED;
    }
    if (cli->arguments.value_count == 1) {
        cli_error("dev restart needs ROLE ID, or no arguments to restart all members");
        return EXIT_USAGE;
    }
    if (cli->arguments.value_count == 2) {
        member = named_member(cli, &cluster);
        if (member == NULL) {
            return EXIT_USAGE;
        }
    }
    const int lock = dev_lock(&cluster);

    if (lock < 0) {
        return EXIT_FAILED;
    }
    dev_find_members(&cluster, presence);
    /* One after the other, as in an upgrade: the cluster stays up. */
    for (size_t i = 0; i < cluster.member_count && ok; i++) {
        if (member == NULL || member == &cluster.members[i]) {
            ok = restart_member(cli, &cluster, &cluster.members[i], presence);
        }
    }
    close(lock);
    if (ok && cli->json) {
        json_member_number(cli_json_begin(cli), "restarted", member != NULL ? 1 : (int64_t)cluster.member_count);
        cli_json_end(cli);
    } else if (ok) {
        cli_note("%s restarted", member != NULL ? dev_member_name(member, name) : "all members");
    }
    return ok ? EXIT_DONE : EXIT_FAILED;
}

/* Starts the new member, and waits for it and for the others that run. NULL after an error line. */
static const struct dev_member *add_member(struct cli *cli, struct dev_cluster *cluster, enum dev_role role)
{
    const struct dev_member *member = dev_cluster_add(cluster, role);
    enum dev_presence presence[DEV_MEMBERS_MAX];

    if (member == NULL) {
        cli_error("the cluster in %s has no room or no free port for another %s", cluster->directory,
                  dev_role_name(role));
        return NULL;
    }
    dev_find_members(cluster, presence);
    presence[member - cluster->members] = DEV_STARTED;
    if (!dev_files_add(cluster, member) || !dev_start(cluster, member) || !dev_wait_ready(cli, cluster, presence)) {
        return NULL;
    }
    if (role == DEV_CONTROLLER && !dev_files_drop_voters(cluster)) {
        return NULL;
    }
    /* The new controller forwards the request. */
    return role == DEV_NODE || arguments_has(&cli->arguments, "observer") ||
                   voters_add(server_at_host(cli->session, STRING(DEV_HOST), member->port), member->id)
               ? member
               : NULL;
}

int dev_add_command(struct cli *cli)
{
    const enum dev_role role = strcmp(cli->arguments.values[0], "node") == 0 ? DEV_NODE : DEV_CONTROLLER;
    struct dev_cluster cluster;

    if (strcmp(cli->arguments.values[0], dev_role_name(role)) != 0) {
        cli_error("only a node or a controller can be added to a local cluster");
        cli_hint("usage: millrace dev add node|controller");
        return EXIT_USAGE;
    }
    const int lock = open_cluster(cli, &cluster) ? dev_lock(&cluster) : -1;

    if (lock < 0) {
        return EXIT_FAILED;
    }
    /* Another command may have added a member before this one got the lock. */
    const struct dev_member *member =
        dev_cluster_load(&cluster) == STATUS_OK ? add_member(cli, &cluster, role) : NULL;

    close(lock);
    if (member == NULL) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        json_member_number(cli_json_begin(cli), "id", member->id);
        json_member_number(&cli->writer, "port", member->port);
        cli_json_end(cli);
    }
    cli_note("%s %d added at " DEV_HOST ":%u; %s", dev_role_name(role), member->id, member->port,
             role == DEV_NODE ? "see what would move to it: millrace balance plan" : "see the voters: millrace quorum");
    return EXIT_DONE;
}

/* Writes the last `lines` of a file as strings, except empty ones; nothing if the file is missing. */
static void write_tail_json(struct json_writer *json, const char *path, int64_t lines)
{
    FILE *file = dev_open_tail(path, lines);
    struct buffer line;

    if (file == NULL) {
        return;
    }
    buffer_init(&line);
    for (int next = 0; next != EOF;) {
        next = getc(file);
        if (next != '\n' && next != EOF) {
            buffer_append(&line, &(char){(char)next}, 1);
        } else if (line.size > 0) {
            json_string(json, (struct string){(const char *)line.data, line.size});
            buffer_clear(&line);
        }
    }
    buffer_deinit(&line);
    (void)fclose(file);
}

/* Prints the last `lines` of the log of `only`, or of every member if it is NULL. */
static void print_logs_json(struct cli *cli, const struct dev_cluster *cluster, const struct dev_member *only,
                            int64_t lines)
{
    struct json_writer *json = &cli->writer;

    cli_list_begin(cli, "members");
    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct dev_member *member = &cluster->members[i];
        char log[DEV_PATH_MAX];

        if (only != NULL && only != member) {
            continue;
        }
        dev_member_path(cluster, member, ".log", log);
        json_begin_object(json);
        json_member_text(json, "role", dev_role_name(member->role));
        json_member_number(json, "id", member->id);
        json_member_text(json, "log", log);
        json_name(json, "lines");
        json_begin_array(json);
        write_tail_json(json, log, lines);
        json_end_array(json);
        json_end_object(json);
    }
    cli_list_end(cli);
}

int dev_logs_command(struct cli *cli)
{
    struct dev_cluster cluster;
    const struct dev_member *member = NULL;
    int64_t lines;

    if (!open_cluster(cli, &cluster)) {
        return EXIT_FAILED;
    }
    if (cli->arguments.value_count == 1 || !cli_option_integer(cli, "lines", 1, 1000000, LOG_LINES_DEFAULT, &lines)) {
        cli_hint("usage: millrace dev logs [ROLE ID] [--lines N]");
        return EXIT_USAGE;
    }
    if (cli->arguments.value_count == 2) {
        member = named_member(cli, &cluster);
        if (member == NULL) {
            return EXIT_USAGE;
        }
    }
    if (cli->json) {
        print_logs_json(cli, &cluster, member, lines);
        return EXIT_DONE;
    }
    for (size_t i = 0; i < cluster.member_count; i++) {
        if (member == NULL || member == &cluster.members[i]) {
            char log[DEV_PATH_MAX];
            char name[32];
            char prefix[40];

            dev_member_path(&cluster, &cluster.members[i], ".log", log);
            snprintf(prefix, sizeof(prefix), "%s | ", dev_member_name(&cluster.members[i], name));
            dev_print_tail(log, prefix, lines, stdout);
            if (ferror(stdout)) {
                return cli_output_failed(errno) ? EXIT_DONE : EXIT_FAILED;
            }
        }
    }
    return EXIT_DONE;
}
