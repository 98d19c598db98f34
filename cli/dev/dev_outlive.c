/* See dev_outlive.h. */
#include "cli/dev/dev_outlive.h"

#include "cli/client/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

/* Waits for the other process and returns its exit code. On a signal, closes the pipe so that it exits. */
static int wait_for(pid_t other, int pipe_end, const sigset_t *signals)
{
    int status;
    int number;

    while ((number = sigwaitinfo(signals, NULL)) != SIGCHLD || waitpid(other, &status, WNOHANG) != other) {
        if (number > 0 && number != SIGCHLD && pipe_end >= 0) {
            close(pipe_end);
            pipe_end = -1;
        }
    }
    if (pipe_end >= 0) {
        close(pipe_end);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILED;
}

int dev_outlive(int *code)
{
    sigset_t signals;
    int ends[2];

    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGHUP);
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    signal(SIGCHLD, SIG_DFL);
    fflush(NULL);
    const pid_t other = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;

    if (other < 0) {
        cli_error("cannot start a process: %s", strerror(errno));
        *code = EXIT_FAILED;
        return -1;
    }
    if (other == 0) {
        close(ends[1]);
        setsid();
        return ends[0];
    }
    close(ends[0]);
    *code = wait_for(other, ends[1], &signals);
    return -1;
}
