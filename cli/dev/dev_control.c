/* Members of a local cluster, started, watched and stopped: see dev_control.h. */
#include "cli/dev/dev_control.h"

#include "cli/client/cluster.h"
#include "cli/client/programs.h"
#include "cli/dev/dev_secure.h"
#include "common/base/backoff.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/create_topics.h"
#include "wire/describe_cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#define PORT_WAIT_MS 5000
#define PORT_WAIT_STEP_MS 20
/* Between looks, doubled each time. */
#define READY_POLL_MS_MIN 4
#define READY_POLL_MS_MAX 64
/* An ordinary start is over by then. */
#define READY_EXPLAIN_MS 1000
#define STOP_TIMEOUT_MS 30000
#define STATE_SIZE_MAX 65536

int dev_lock(const struct dev_cluster *cluster)
{
    char path[DEV_PATH_MAX + 8];

    snprintf(path, sizeof(path), "%s/lock", cluster->directory);
    const int descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);

    if (descriptor < 0 || flock(descriptor, LOCK_EX | LOCK_NB) != 0) {
        const bool busy = descriptor >= 0 && errno == EWOULDBLOCK;

        cli_error("cannot lock %s: %s", path, busy ? "another dev command is using this directory" : strerror(errno));
        cli_hint("%s",
                 busy ? "wait for that command to finish"
                      : "check the directory's permissions, or choose another with --dir");
        if (descriptor >= 0) {
            close(descriptor);
        }
        return -1;
    }
    return descriptor;
}

/* Reads the state file. NOT_FOUND without an error line; else says what is wrong. */
enum status dev_cluster_load(struct dev_cluster *cluster)
{
    char path[DEV_PATH_MAX + 16];
    char *text;

    snprintf(path, sizeof(path), "%s/cluster", cluster->directory);
    FILE *file = fopen(path, "re");

    if (file == NULL) {
        return STATUS_NOT_FOUND;
    }
    text = memory_alloc(STATE_SIZE_MAX);
    const size_t size = fread(text, 1, STATE_SIZE_MAX, file);

    (void)fclose(file);
    const enum status status = dev_cluster_parse((struct string){text, size}, cluster);

    memory_free(text);
    if (status != STATUS_OK) {
        cli_error("%s does not describe a local cluster: the file is corrupt or belongs to another program", path);
        cli_hint("choose another directory with --dir");
    }
    return status;
}

FILE *dev_open_tail(const char *path, int64_t lines)
{
    FILE *file = fopen(path, "re");
    char piece[1024]; /* of a line, or all of it */
    int64_t count = 0;

    if (file == NULL) {
        return NULL;
    }
    while (fgets(piece, sizeof(piece), file) != NULL) {
        count += strchr(piece, '\n') != NULL;
    }
    rewind(file);
    while (count > lines && fgets(piece, sizeof(piece), file) != NULL) {
        count -= strchr(piece, '\n') != NULL;
    }
    return file;
}

void dev_print_tail(const char *path, const char *prefix, int64_t lines, FILE *out)
{
    FILE *file = dev_open_tail(path, lines);
    char piece[1024]; /* of a line, or all of it */
    bool begins = true;

    if (file == NULL) {
        return;
    }
    while (fgets(piece, sizeof(piece), file) != NULL) {
        fprintf(out, "%s%s", begins ? prefix : "", piece);
        begins = strchr(piece, '\n') != NULL;
    }
    (void)fclose(file);
}

/* A killed process may be gone by all signs while one of its threads still waits for the disk, and with it the
 * socket. */
static bool port_becomes_free(uint16_t port)
{
    for (uint32_t waited_ms = 0; dev_port_busy(NULL, port); waited_ms += PORT_WAIT_STEP_MS) {
        const struct timespec step = {.tv_nsec = PORT_WAIT_STEP_MS * 1000000L};

        if (waited_ms >= PORT_WAIT_MS) {
            return false;
        }
        nanosleep(&step, NULL);
    }
    return true;
}

bool dev_start(const struct dev_cluster *cluster, const struct dev_member *member)
{
    char program[PROGRAM_PATH_MAX];
    char config[DEV_PATH_MAX];
    char log[DEV_PATH_MAX];
    char pid_path[DEV_PATH_MAX];
    char name[32];
    struct process_id id;
    int failed;

    dev_member_name(member, name);
    if (!program_find(dev_role_name(member->role), program)) {
        return false;
    }
    if (!port_becomes_free(member->port)) {
        cli_error("cannot start %s: port %u is in use", name, member->port);
        cli_hint("find the process that listens on it: ss -ltnp 'sport = :%u'", member->port);
        return false;
    }
    dev_member_path(cluster, member, ".properties", config);
    dev_member_path(cluster, member, ".log", log);
    dev_member_path(cluster, member, ".pid", pid_path);
    char option[] = "--config";
    char *argv[] = {program, option, config, NULL};
    enum status status = process_start(program, argv, log, &id, &failed);

    if (status == STATUS_OK) {
        status = process_file_write(pid_path, id);
    }
    if (status != STATUS_OK) {
        cli_error("cannot start %s: %s", name, failed != 0 ? strerror(failed) : status_text(status));
        cli_hint("see its log for details: %s", log);
        dev_print_tail(log, "    ", LOG_LINES_DEFAULT, stderr);
    }
    return status == STATUS_OK;
}

void dev_find_members(const struct dev_cluster *cluster, enum dev_presence *presence)
{
    for (size_t i = 0; i < cluster->member_count; i++) {
        struct process_id id;

        presence[i] = dev_member_process(cluster, &cluster->members[i], &id) ? DEV_FOUND : DEV_DOWN;
    }
}

/* Treats members that have exited as their presence says. False after an error line with the end of a log. */
static bool handle_exits(const struct cli *cli, const struct dev_cluster *cluster, enum dev_presence *presence)
{
    bool alive = true;

    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct dev_member *member = &cluster->members[i];
        struct process_id id;
        char log[DEV_PATH_MAX];
        char name[32];

        if (presence[i] == DEV_DOWN || dev_member_process(cluster, member, &id)) {
            continue;
        }
        if (presence[i] == DEV_FOUND) {
            presence[i] = DEV_DOWN;
            cli_note("%s has exited; start it: millrace dev restart %s%s", dev_member_name(member, name), name,
                     cluster->option);
            continue;
        }
        if (presence[i] == DEV_REQUIRED) {
            presence[i] = DEV_STARTED;
            alive = dev_start(cluster, member) && alive;
            continue;
        }
        alive = false;
        dev_member_path(cluster, member, ".log", log);
        cli_error("%s has exited; the last lines of %s:", dev_member_name(member, name), log);
        dev_print_tail(log, "    ", LOG_LINES_DEFAULT, stderr);
        dev_member_path(cluster, member, ".properties", log);
        if (strcmp(cli->arguments.command->name, "dev run") == 0) { /* which removes the files */
            cli_hint("fix the cause, such as a value of --set or --set-controller, and repeat the command");
        } else {
            cli_hint("fix the cause (its settings are in %s), then run: millrace dev up%s", log, cluster->option);
        }
    }
    return alive;
}

/* How many nodes `member`, a node, lists as alive; -1 if it does not answer yet. */
static int nodes_seen(struct session *session, const struct dev_member *member)
{
    struct server *server = server_at_host(session, STRING(DEV_HOST), member->port);
    struct describe_cluster_request request;
    struct reply reply;

    if (!server_wait(server, 1000)) {
        return -1;
    }
    describe_cluster_request_init(&request);
    const struct describe_cluster_response *body = server_query(server, API_DESCRIBE_CLUSTER, &request, &reply);
    /* Without include_fenced_brokers only nodes that serve are listed. */
    const int seen = body != NULL && body->error_code == ERROR_NONE ? body->brokers_count : -1;

    reply_deinit(&reply);
    return seen;
}

/* True if `member`, a controller, answers, and knows who is active where a majority runs. */
static bool controller_ready(struct session *session, const struct dev_member *member, bool majority)
{
    struct server *server = server_at_host(session, STRING(DEV_HOST), member->port);
    struct reply reply;

    if (!server_wait(server, 1000) || !majority) {
        return server_wait(server, 1000);
    }
    const struct describe_quorum_response *body =
        server_query(server, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);
    const bool ready = body != NULL && body->error_code == ERROR_NONE && body->topics_count == 1 &&
                       body->topics[0].partitions_count == 1 && body->topics[0].partitions[0].error_code == ERROR_NONE;

    reply_deinit(&reply);
    return ready;
}

/* True if the controllers take changes, as far as one that changes nothing can tell. With `tiered`, they must also
 * accept a tiered topic, which they do once they have written to the store. */
static bool changes_taken(struct session *session, const struct dev_member *controller, bool tiered)
{
    struct create_topics_request_topics_configs settings[] = {
        {.name = STRING("remote.storage.enable"), .value = STRING("true")},
        {.name = STRING("cleanup.policy"), .value = STRING("delete")}};
    struct server *server = server_at_host(session, STRING(DEV_HOST), controller->port);
    struct create_topics_request request;
    struct create_topics_request_topics topic;
    struct reply reply;
    bool taken = false;

    create_topics_request_init(&request);
    create_topics_request_topics_init(&topic);
    topic.name = STRING("a-topic");
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    topic.configs = settings;
    topic.configs_count = tiered ? (int32_t)ARRAY_COUNT(settings) : 0;
    request.topics = &topic;
    request.topics_count = 1;
    request.timeout_ms = 1000;
    request.validate_only = true;
    if (!server_wait(server, 1000)) {
        return false;
    }
    if (server_call(server, API_CREATE_TOPICS, VERSION_ANY, &request, &reply) == STATUS_OK) {
        const struct create_topics_response *body = reply_body(&reply);
        const int16_t code = body->topics_count == 1 ? body->topics[0].error_code : (int16_t)ERROR_NONE;

        /* The replication factor is one: without a node to place it on, the active controller has heard of none. */
        taken = !kafka_error_retriable(code) && code != ERROR_INVALID_REPLICATION_FACTOR &&
                !(tiered && code == ERROR_INVALID_CONFIG);
    }
    reply_deinit(&reply);
    return taken;
}

/* The members of a role that are not down; all of them if `presence` is NULL. */
static size_t count_members(const struct dev_cluster *cluster, enum dev_role role, const enum dev_presence *presence)
{
    size_t count = 0;

    for (size_t i = 0; i < cluster->member_count; i++) {
        count += cluster->members[i].role == role && (presence == NULL || presence[i] != DEV_DOWN);
    }
    return count;
}

/* The first expected member that does not do its part yet, and why; NULL if there is none. */
static const struct dev_member *find_unready(struct session *session, const struct dev_cluster *cluster,
                                             const enum dev_presence *presence, const char **why)
{
    const size_t nodes = count_members(cluster, DEV_NODE, presence);
    const bool majority =
        count_members(cluster, DEV_CONTROLLER, presence) * 2 > count_members(cluster, DEV_CONTROLLER, NULL);
    const struct dev_member *controller = NULL;

    for (size_t i = 0; i < cluster->member_count; i++) {
        const struct dev_member *member = &cluster->members[i];

        if (presence[i] == DEV_DOWN) {
            continue;
        }
        if (member->role == DEV_CONTROLLER) {
            *why = "does not respond or has no quorum leader";
            if (!controller_ready(session, member, majority)) {
                return member;
            }
            controller = member;
            continue;
        }
        const int seen = nodes_seen(session, member);

        *why = seen < 0 ? "does not respond" : "does not list all nodes yet";
        if (seen < (int)nodes) {
            return member;
        }
    }
    *why = cluster->tiered ? "does not accept metadata changes yet, or cannot write to the object store"
                           : "does not accept metadata changes yet";
    return controller != NULL && majority && nodes > 0 && !changes_taken(session, controller, cluster->tiered)
               ? controller
               : NULL;
}

/* Says so if a controller reports that a restore of the metadata waits for nodes. Returns whether it has. */
static bool explain_restore(struct session *session, const struct dev_cluster *cluster,
                            const enum dev_presence *presence)
{
    bool told = false;

    for (size_t i = 0; i < cluster->member_count && !told; i++) {
        if (presence[i] == DEV_DOWN || cluster->members[i].role != DEV_CONTROLLER) {
            continue;
        }
        struct server *server = server_at_host(session, STRING(DEV_HOST), cluster->members[i].port);
        struct reply reply = {.done = false};
        const struct string message = cluster_problem(
            server_wait(server, 1000) ? cluster_describe_problems(server, 0, &reply) : NULL, "restore_waits");

        told = message.data != NULL;
        if (told) {
            cli_line("waiting: ", message);
            cli_note("to restart all nodes, interrupt this command and kill each: millrace dev kill node ID%s; "
                     "then start each: millrace dev restart node ID%s", cluster->option, cluster->option);
        }
        reply_deinit(&reply);
    }
    return told;
}

/* Names the expected members that are paused. Returns whether there are any. */
static bool explain_paused(const struct dev_cluster *cluster, const enum dev_presence *presence)
{
    bool told = false;

    for (size_t i = 0; i < cluster->member_count; i++) {
        struct process_id id;
        char name[32];

        if (presence[i] != DEV_DOWN && dev_member_process(cluster, &cluster->members[i], &id) &&
            process_is_paused(id)) {
            cli_note("waiting: %s is paused; to resume it: kill -CONT %d", dev_member_name(&cluster->members[i], name),
                     id.pid);
            told = true;
        }
    }
    return told;
}

uint64_t dev_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

bool dev_wait_ready(struct cli *cli, const struct dev_cluster *cluster, enum dev_presence *presence)
{
    struct session *session;
    const uint64_t deadline = dev_now_ms() + cli->timeout_ms;
    const uint64_t explain_ms = dev_now_ms() + READY_EXPLAIN_MS;
    uint32_t pause_ms = READY_POLL_MS_MIN;
    bool explained = false;
    bool paused_told = false;

    dev_secure_use(cli, cluster);
    session = cli_session(cli);
    if (session == NULL) {
        return false;
    }
    for (;;) {
        const char *why = "";
        const struct dev_member *unready = find_unready(session, cluster, presence, &why);
        char name[32];

        if (unready == NULL) {
            return true;
        }
        if (!handle_exits(cli, cluster, presence)) {
            return false;
        }
        paused_told = paused_told || explain_paused(cluster, presence);
        explained = explained || (dev_now_ms() > explain_ms && explain_restore(session, cluster, presence));
        if (dev_now_ms() > deadline) {
            const enum status refusal = server_at_host(session, STRING(DEV_HOST), unready->port)->peer->why;

            if (refusal == STATUS_LOGIN_REFUSED || refusal == STATUS_LOGIN_UNKNOWN) {
                why = "refuses the user or the SASL mechanism of client.properties";
            }
            cli_error("the cluster is not ready after %u s: %s %s", cli->timeout_ms / 1000,
                      dev_member_name(unready, name), why);
            cli_hint("check the logs: millrace dev logs%s; or wait longer with --timeout", cluster->option);
            return false;
        }
        session_sleep(session, pause_ms);
        pause_ms = (uint32_t)backoff_next(pause_ms, READY_POLL_MS_MIN, READY_POLL_MS_MAX);
    }
}

bool dev_start_all(struct cli *cli, const struct dev_cluster *cluster)
{
    enum dev_presence presence[DEV_MEMBERS_MAX];

    dev_find_members(cluster, presence);
    for (size_t i = 0; i < cluster->member_count; i++) {
        presence[i] = presence[i] == DEV_FOUND ? DEV_REQUIRED : DEV_STARTED;
        if (presence[i] == DEV_STARTED && !dev_start(cluster, &cluster->members[i])) {
            return false;
        }
    }
    return dev_wait_ready(cli, cluster, presence);
}

bool dev_ask_stop(const struct dev_cluster *cluster, const struct dev_member *member)
{
    struct process_id id;

    /* A paused process handles no signal. SIGCONT comes first: at an exit, it would cancel the SIGSTOP with which
     * LeakSanitizer stops the threads, and the process would hang. */
    return dev_member_process(cluster, member, &id) && process_signal(id, SIGCONT) == STATUS_OK &&
           process_signal(id, SIGTERM) == STATUS_OK;
}

bool dev_await_end(const struct dev_cluster *cluster, const struct dev_member *member)
{
    struct process_id id;
    char name[32];

    if (!dev_member_process(cluster, member, &id) || process_wait(id, STOP_TIMEOUT_MS)) {
        return true;
    }
    cli_error("%s (process %d) has not exited %d s after SIGTERM", dev_member_name(member, name), id.pid,
              STOP_TIMEOUT_MS / 1000);
    cli_hint("kill it: millrace dev kill %s%s", name, cluster->option);
    return false;
}
