/* millrace dev run: a temporary cluster for the tests of applications. The parent process holds the other end of
 * the command's standard input. The cluster is removed when that input closes or the command ends, even if either
 * process is killed.
 *
 * Many may start at the same time: each port is bound here before its member is configured with it, and stays bound,
 * without listening, so that no other process gets it while the member is down. */
#include "cli/dev/dev_commands.h"
#include "cli/dev/dev_control.h"
#include "cli/dev/dev_create.h"
#include "cli/dev/dev_files.h"
#include "cli/dev/dev_outlive.h"
#include "cli/dev/dev_registry.h"
#include "cli/dev/dev_report.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* A directory in memory, where syncs cost nothing, is used if it has MEMORY_BYTES_MIN free. */
#define MEMORY_FOLDER "/dev/shm"
#define MEMORY_BYTES_MIN ((uint64_t)1 << 30)
#define KILL_TIMEOUT_MS 30000

/* A small cluster. */
static const struct dev_default run_defaults[] = {
    {DEV_NODE, "num.loops", "1"},
    {DEV_NODE, "http.port", "0"},
    {DEV_CONTROLLER, "http.port", "0"},
};

/* Whether the end of standard input means anything: that of /dev/null or a file is there from the beginning. */
static bool input_counts(void)
{
    struct stat info;

    return isatty(STDIN_FILENO) ||
           (fstat(STDIN_FILENO, &info) == 0 && (S_ISFIFO(info.st_mode) || S_ISSOCK(info.st_mode)));
}

/* Waits until the command ends or is signalled, or its standard input closes. */
static void await_end(int command)
{
    struct pollfd watched[2] = {{.fd = command, .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    const nfds_t count = input_counts() ? 2 : 1;

    for (;;) {
        char bytes[256];

        (void)poll(watched, count, -1);
        if (watched[0].revents != 0 || (watched[1].revents != 0 && read(STDIN_FILENO, bytes, sizeof(bytes)) <= 0)) {
            return;
        }
    }
}

/* A free port, or 0 after an error line. The socket that reserves it stays open until the process exits. */
static uint16_t reserve_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    const int reuse = 1;
    const int holder = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    /* A server can listen on a port that is bound without listening, if both sockets set SO_REUSEADDR. */
    if (holder < 0 || setsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse)) != 0 ||
        bind(holder, (const struct sockaddr *)&address, size) != 0 ||
        getsockname(holder, (struct sockaddr *)&address, &size) != 0) {
        cli_error("cannot allocate a port: %s", strerror(errno));
        if (holder >= 0) {
            close(holder);
        }
        return 0;
    }
    return ntohs(address.sin_port);
}

static bool add_member(struct dev_cluster *cluster, enum dev_role role, int id)
{
    const uint16_t port = reserve_port();

    cluster->members[cluster->member_count++] = (struct dev_member){.role = role, .id = id, .port = port};
    return port != 0;
}

static bool add_members(const struct cli *cli, struct dev_cluster *cluster)
{
    int64_t controllers;
    int64_t nodes;
    bool ok = cli_option_integer(cli, "controllers", 1, 9, 1, &controllers) &&
              cli_option_integer(cli, "nodes", 1, 20, 1, &nodes);

    for (int i = 0; ok && i < controllers; i++) {
        ok = add_member(cluster, DEV_CONTROLLER, DEV_CONTROLLER_ID_MIN + i);
    }
    for (int i = 0; ok && i < nodes; i++) {
        ok = add_member(cluster, DEV_NODE, i + 1);
    }
    return ok;
}

/* Sets cluster->directory and option: that of --dir, else a new one in memory or for temporary files. */
static bool make_directory(const struct cli *cli, struct dev_cluster *cluster)
{
    const char *given = arguments_value(&cli->arguments, "dir");
    const char *temporary = getenv("TMPDIR");
    char made[PATH_MAX];
    char absolute[PATH_MAX];
    struct statvfs space;

    if (given == NULL) {
        if (statvfs(MEMORY_FOLDER, &space) == 0 && (uint64_t)space.f_bavail * space.f_frsize >= MEMORY_BYTES_MIN &&
            access(MEMORY_FOLDER, W_OK) == 0) {
            temporary = MEMORY_FOLDER;
        }
        snprintf(made, sizeof(made), "%s/millrace-XXXXXX", temporary != NULL ? temporary : "/tmp");
        if (mkdtemp(made) == NULL) {
            cli_error("cannot create the temporary directory %s: %s", made, strerror(errno));
            return false;
        }
    } else if (!dev_make_directory(given)) {
        return false;
    }
    if (realpath(given != NULL ? given : made, absolute) == NULL || strlen(absolute) > DEV_PATH_MAX - 64) {
        cli_error("cannot use the directory %s", given != NULL ? given : made);
        return false;
    }
    memcpy(cluster->directory, absolute, strlen(absolute) + 1);
    dev_set_option(cluster, absolute);
    return true;
}

/* Kills all members at once: their data is no longer needed. */
static bool kill_all(const struct dev_cluster *cluster)
{
    struct process_id ids[DEV_MEMBERS_MAX];
    bool ok = true;

    for (size_t i = 0; i < cluster->member_count; i++) {
        if (dev_member_process(cluster, &cluster->members[i], &ids[i])) {
            (void)!process_signal(ids[i], SIGKILL);
        } else {
            ids[i] = (struct process_id){0};
        }
    }
    for (size_t i = 0; i < cluster->member_count; i++) {
        ok = process_wait(ids[i], KILL_TIMEOUT_MS) && ok;
    }
    return ok;
}

int dev_run_command(struct cli *cli)
{
    const uint64_t began_ms = dev_now_ms();
    struct dev_cluster cluster = {.member_count = 0};
    bool ok;
    int code;

    /* Continue in a child process, which cleans up even if the command is killed. */
    const int command = dev_outlive(&code);

    if (command < 0) {
        return code;
    }
    if (!add_members(cli, &cluster) || !make_directory(cli, &cluster)) {
        return EXIT_FAILED;
    }
    const int lock = dev_lock(&cluster);

    if (lock < 0) {
        return EXIT_FAILED;
    }
    ok = dev_create(cli, &cluster, run_defaults, ARRAY_COUNT(run_defaults));
    if (ok) {
        for (size_t i = 0; i < cluster.member_count && ok && arguments_has(&cli->arguments, "registry"); i++) {
            char url[DEV_URL_SIZE];

            ok = cluster.members[i].role != DEV_NODE || dev_registry_url(&cluster, &cluster.members[i], url) ||
                 dev_registry_set(&cluster, &cluster.members[i], reserve_port());
        }
        ok = ok && dev_start_all(cli, &cluster);
        if (ok) {
            dev_report(cli, &cluster, dev_now_ms() - began_ms, true);
            /* Others may stop and start its members. */
            close(lock);
            await_end(command);
        }
        ok = kill_all(&cluster) && dev_files_remove(&cluster) && ok;
    }
    dev_files_leave(&cluster);
    return ok ? EXIT_DONE : EXIT_FAILED;
}
