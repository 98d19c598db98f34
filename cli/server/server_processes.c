/* See server_processes.h. */
#include "cli/server/server_processes.h"

#include "cli/client/cli.h"
#include "cli/client/programs.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_SIGNALLED 128

/* The arguments that make a program do something other than serve; those after the last are NULL. */
struct task {
    const char *words[5]; /* NULL after the last one */
    bool quiet;           /* its standard output is discarded */
};

struct supervisor {
    pid_t pids[SERVER_ROLES]; /* 0: does not run */
    bool stopping;
    int code;
};

/* The settings hold passwords and the root may be read-only, so they are passed in an anonymous file. -1 with errno. */
static int settings_file(const struct server_settings *settings)
{
    const int file = memfd_create("settings", 0);
    struct buffer text;

    buffer_init(&text);
    server_settings_write(settings, &text);
    const bool written = file >= 0 && write(file, text.data, text.size) == (ssize_t)text.size;

    buffer_deinit(&text);
    return written ? file : -1;
}

/* The program would prefer MILLRACE_* variables to its share of the settings, which already includes them. */
static void forget_setting_variables(void)
{
    char **kept = environ;

    for (char **variable = environ; *variable != NULL; variable++) {
        if (strncmp(*variable, "MILLRACE_", strlen("MILLRACE_")) != 0) {
            *kept++ = *variable;
        }
    }
    *kept = NULL;
}

/* In the child. Without a task it serves, and gets a process group of its own, so that a terminal's Ctrl-C reaches it
 * only through the parent. */
NO_RETURN static void become(const char *program, const struct server_settings *settings, struct task task,
                             pid_t parent)
{
    const int file = settings_file(settings);
    char path[32];
    sigset_t none;

    snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
    sigemptyset(&none);
    forget_setting_variables();
    if (file >= 0 && (task.words[0] != NULL || setpgid(0, 0) == 0) && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
        getppid() == parent && sigprocmask(SIG_SETMASK, &none, NULL) == 0 &&
        (!task.quiet || freopen("/dev/null", "w", stdout) != NULL)) {
        execl(program, program, "--config", path, task.words[0], task.words[1], task.words[2], task.words[3],
              task.words[4], (char *)NULL);
    }
    cli_error("cannot start %s: %s", program, strerror(errno));
    _exit(EXIT_FAILED);
}

/* The process id; 0 after an error line. */
static pid_t start(const struct server_roles *roles, enum server_role role, struct task task)
{
    const pid_t parent = getpid();
    char program[PROGRAM_PATH_MAX];

    if (!program_find(server_role_name(role), program)) {
        return 0;
    }
    const pid_t pid = fork();

    if (pid == 0) {
        become(program, &roles->settings[role], task, parent);
    }
    if (pid < 0) {
        cli_error("cannot start %s: %s", program, strerror(errno));
    }
    return pid > 0 ? pid : 0;
}

static int exit_code(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNALLED + WTERMSIG(status);
}

static int run_task(const struct server_roles *roles, enum server_role role, struct task task)
{
    int status;

    (void)signal(SIGCHLD, SIG_DFL); /* with an inherited SIG_IGN the exit code would be lost */
    const pid_t pid = start(roles, role, task);

    return pid != 0 && waitpid(pid, &status, 0) == pid ? exit_code(status) : EXIT_FAILED;
}

int server_processes_restore(const struct server_roles *roles, const char *backup, bool confirmed)
{
    const char *yes = confirmed ? "--yes" : NULL;

    return run_task(roles, SERVER_CONTROLLER,
                    backup != NULL ? (struct task){.words = {"--restore", backup, yes}}
                                   : (struct task){.words = {"--recover", yes}});
}

int server_processes_restore_from_store(const struct server_roles *roles, const char *source, const char *nodes,
                                        bool confirmed)
{
    struct task task = {.words = {"--restore-from-store"}};
    size_t count = 1;

    if (source != NULL) {
        task.words[count++] = source;
    }
    if (nodes != NULL) {
        task.words[count++] = "--nodes";
        task.words[count++] = nodes;
    }
    task.words[count] = confirmed ? "--yes" : NULL;
    return run_task(roles, SERVER_CONTROLLER, task);
}

int server_processes_check(const struct server_roles *roles)
{
    int code = EXIT_DONE;

    for (enum server_role role = 0; role < SERVER_ROLES; role++) {
        const int own = roles->runs[role] ? run_task(roles, role, (struct task){{"--check-config"}, true}) : EXIT_DONE;

        code = code != EXIT_DONE ? code : own;
    }
    return code;
}

/* Signals the node, or the controller once the node has ended. A second signal makes a node skip its handover. */
static void stop_next(struct supervisor *supervisor)
{
    const pid_t pid = supervisor->pids[supervisor->pids[SERVER_NODE] != 0 ? SERVER_NODE : SERVER_CONTROLLER];

    supervisor->stopping = true;
    if (pid != 0) {
        (void)kill(pid, SIGTERM);
    }
}

static void on_ended(struct supervisor *supervisor, enum server_role role, int status)
{
    /* A program that has not installed its handlers yet is killed by the signal that asks it to stop. */
    const bool asked = supervisor->stopping && WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM;
    const int code = asked ? EXIT_DONE : exit_code(status);

    if (WIFSIGNALED(status) && !asked) {
        cli_error("millrace-%s was killed by signal %d", server_role_name(role), WTERMSIG(status));
    }
    supervisor->code = supervisor->code != EXIT_DONE ? supervisor->code : code;
    supervisor->pids[role] = 0;
    stop_next(supervisor);
}

/* Process 1 also inherits the orphans of commands that were run in the container. */
static void reap(struct supervisor *supervisor)
{
    int status;

    for (pid_t pid = waitpid(-1, &status, WNOHANG); pid > 0; pid = waitpid(-1, &status, WNOHANG)) {
        for (enum server_role role = 0; role < SERVER_ROLES; role++) {
            if (supervisor->pids[role] == pid) {
                on_ended(supervisor, role, status);
            }
        }
    }
}

static void on_signal(struct supervisor *supervisor, uint32_t number)
{
    if (number == SIGCHLD) {
        reap(supervisor);
    } else if (number != SIGHUP) {
        stop_next(supervisor);
    }
    for (enum server_role role = 0; role < SERVER_ROLES && number == SIGHUP; role++) {
        if (supervisor->pids[role] != 0) {
            (void)kill(supervisor->pids[role], SIGHUP);
        }
    }
}

/* Makes this process the service manager (common/runtime/service.h) of the programs that it starts from now on.
 * Returns the socket, or -1. */
static int open_notifications(void)
{
    const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t size = sizeof(address);

    /* Binding without a name makes the kernel choose an abstract one. */
    if (descriptor >= 0 && bind(descriptor, (struct sockaddr *)&address, sizeof(address.sun_family)) == 0 &&
        getsockname(descriptor, (struct sockaddr *)&address, &size) == 0) {
        address.sun_path[0] = '@';
        (void)setenv("NOTIFY_SOCKET", address.sun_path, 1);
    }
    return descriptor;
}

static void supervise(struct supervisor *supervisor, int signals, int notifications, const char *ready_line)
{
    struct pollfd watched[] = {{.fd = signals, .events = POLLIN}, {.fd = notifications, .events = POLLIN}};
    struct signalfd_siginfo signal;
    char text[sizeof("READY=1") - 1];

    while (supervisor->pids[SERVER_CONTROLLER] != 0 || supervisor->pids[SERVER_NODE] != 0) {
        (void)poll(watched, ARRAY_COUNT(watched), -1);
        if (read(signals, &signal, sizeof(signal)) == sizeof(signal)) {
            on_signal(supervisor, signal.ssi_signo);
        }
        if (notifications >= 0 && recv(notifications, text, sizeof(text), 0) == sizeof(text) && ready_line != NULL &&
            memcmp(text, "READY=1", sizeof(text)) == 0) {
            cli_note("%s", ready_line);
            ready_line = NULL;
        }
    }
}

int server_processes_run(const struct server_roles *roles, const char *ready_line)
{
    struct supervisor supervisor = {.code = EXIT_DONE};
    int notifications = -1;
    sigset_t handled;

    sigemptyset(&handled);
    sigaddset(&handled, SIGTERM);
    sigaddset(&handled, SIGINT);
    sigaddset(&handled, SIGHUP);
    sigaddset(&handled, SIGCHLD);
    /* An inherited SIG_IGN would make the kernel discard the children's exit codes. */
    (void)signal(SIGCHLD, SIG_DFL);
    (void)sigprocmask(SIG_BLOCK, &handled, NULL);
    const int signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);

    if (signals < 0) {
        cli_error("cannot wait for signals: %s", strerror(errno));
        return EXIT_FAILED;
    }
    for (enum server_role role = 0; role < SERVER_ROLES && !supervisor.stopping; role++) {
        if (roles->runs[role] && role == SERVER_NODE && ready_line != NULL) {
            notifications = open_notifications();
        }
        supervisor.pids[role] = roles->runs[role] ? start(roles, role, (struct task){0}) : 0;
        if (roles->runs[role] && supervisor.pids[role] == 0) {
            supervisor.code = EXIT_FAILED;
            stop_next(&supervisor);
        }
    }
    supervise(&supervisor, signals, notifications, ready_line);
    (void)close(signals);
    if (notifications >= 0) {
        (void)close(notifications);
    }
    return supervisor.code;
}
