/* The program millrace-controller: configuration, log, loop, signals; everything else is controller.c's. */
#include "common/base/buffer.h"
#include "common/base/version.h"
#include "common/config/controller_config.h"
#include "common/runtime/runtime.h"
#include "common/runtime/service.h"
#include "common/trace/trace.h"
#include "controller/arguments.h"
#include "controller/controller.h"
#include "controller/controller_monitor.h"
#include "controller/process_log.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

/* Fewer descriptors than this and a handful of nodes would use them up. */
#define DESCRIPTORS_MIN 256
/* Of the descriptors, kept back for the log, snapshots and connections to the other controllers. */
#define DESCRIPTORS_OWN 96
#define EXIT_USAGE 2

extern char **environ;

struct program {
    uint64_t descriptor_limit;
    struct runtime_workers *workers;
    struct runtime_loop *loop;
    struct config *config;
    struct controller *controller;
    struct service_watch *watch;
    bool stopping;
};

static int complain(const char *text, int code)
{
    fprintf(stderr, "millrace-controller: %s\n", text);
    return code;
}

static void on_stopped(void *context)
{
    struct program *program = context;

    env_stop(runtime_loop_env(program->loop));
}

static void on_signal(void *context)
{
    struct program *program = context;

    if (!program->stopping) {
        program->stopping = true;
        controller_stop(program->controller, on_stopped, program);
    }
}

/* A controller has started when it listens: the others may have to start yet before there is an active one. */
static struct service_report on_report(void *context)
{
    const struct program *program = context;
    struct quorum_status status;

    if (program->stopping) {
        return (struct service_report){SERVICE_STOPPING, "stopping"};
    }
    controller_quorum_status(program->controller, &status);
    return (struct service_report){SERVICE_READY, controller_is_active(program->controller) ? "the active controller"
                                                  : status.leader_id != QUORUM_ID_UNKNOWN
                                                      ? "following the active controller"
                                                      : "waiting for a majority of the controllers"};
}

static void on_reload(void *context)
{
    const struct program *program = context;

    controller_reload(program->controller);
}

/* Nothing may be written or answered from here on, so the process goes without tidying up. */
static void on_fatal(void *context, const char *what, enum status why)
{
    (void)context;
    trace_error("controller_failed", T_TEXT("what", what), T_STATUS("why", why));
    (void)trace_flush();
    _Exit(EXIT_FAILURE);
}

/* Runs until a signal. A controller that cannot listen is closed as orderly as any other. */
static int serve(struct program *program, struct controller_options *options, struct config_problem *problem)
{
    const uint64_t descriptors = program->descriptor_limit;
    struct controller_monitor *monitor;
    enum status status;

    runtime_fill_random(options->secret, sizeof(options->secret));
    options->fatal = on_fatal;
    if (descriptors < DESCRIPTORS_MIN) {
        return complain("the open file limit is below 256: raise it (ulimit -n, LimitNOFILE)", EXIT_FAILURE);
    }
    if (options->connections_max > descriptors - DESCRIPTORS_OWN) {
        options->connections_max = (uint32_t)(descriptors - DESCRIPTORS_OWN);
        options->connections_limit = "the open file limit (ulimit -n, LimitNOFILE)";
    }
    if (controller_create(runtime_loop_env(program->loop), options, &program->controller, problem) != STATUS_OK) {
        return complain(problem->text, EXIT_FAILURE);
    }
    status = controller_start(program->controller, problem);
    if (status == STATUS_OK && (runtime_on_signal(program->loop, SIGTERM, on_signal, program) != STATUS_OK ||
                                runtime_on_signal(program->loop, SIGINT, on_signal, program) != STATUS_OK ||
                                runtime_on_signal(program->loop, SIGHUP, on_reload, program) != STATUS_OK)) {
        config_problem_set(problem, "cannot wait for signals");
        status = STATUS_NO_DESCRIPTORS;
    }
    if (status != STATUS_OK) {
        on_signal(program);
    } else {
        program->watch = service_watch_create(&program->loop, 1, on_report, program);
    }
    monitor = controller_monitor_start(runtime_loop_env(program->loop), program->controller, program->config);
    runtime_loop_run(program->loop);
    controller_monitor_stop(monitor);
    runtime_loop_drain(program->loop);
    controller_monitor_destroy(monitor);
    controller_destroy(program->controller);
    return status == STATUS_OK ? EXIT_SUCCESS : complain(problem->text, EXIT_FAILURE);
}

/* To standard output; the exit code. */
static int print(struct bytes text)
{
    if (fwrite(text.data, 1, text.size, stdout) == text.size && fflush(stdout) == 0) {
        return EXIT_SUCCESS;
    }
    fprintf(stderr, "millrace-controller: cannot write to standard output: %s\n", strerror(errno));
    return EXIT_FAILURE;
}

static int check_config(const struct config *config)
{
    struct buffer text;

    buffer_init(&text);
    config_print(config, &text);
    const int code = print(buffer_bytes(&text));

    buffer_deinit(&text);
    return code;
}

static void report_problem(void *context, const char *problem)
{
    (void)context;
    (void)complain(problem, EXIT_FAILURE);
}

static int start(struct program *program, const struct arguments *arguments)
{
    const struct config_inputs inputs = {.disk = runtime_loop_env(program->loop)->disk,
                                         .path = arguments->config,
                                         .environment = environ,
                                         .settings = arguments->settings,
                                         .setting_count = arguments->setting_count,
                                         .open_keys = arguments->check,
                                         .report = report_problem};
    struct controller_options options;
    struct config_problem problem;
    struct arena arena;
    struct process_log log;
    int code;

    if (config_read(controller_config_schema(), &inputs, &program->config, &problem) != STATUS_OK) {
        return EXIT_FAILURE;
    }
    arena_init(&arena, SIZE_MAX / 2);
    if (controller_options_read(program->config, &arena, &options, &problem) != STATUS_OK) {
        code = complain(problem.text, EXIT_FAILURE);
    } else if (arguments->check) {
        code = check_config(program->config);
    } else {
        process_log_start(&log, program->config, "controller");
        code = serve(program, &options, &problem);
        process_log_stop(&log);
    }
    arena_deinit(&arena);
    config_destroy(program->config);
    return code;
}

int main(int count, char **texts)
{
    struct program program = {0};
    struct arguments arguments;
    int code;

    if (count == 2 && strcmp(texts[1], "--version") == 0) {
        return print(bytes_of_string(STRING("millrace-controller " MILLRACE_VERSION "\n")));
    }
    if (count == 2 && strcmp(texts[1], "--help") == 0) {
        return print(bytes_of_string(STRING(ARGUMENTS_USAGE "\n")));
    }
    if (!arguments_parse(&arguments, count, texts)) {
        return complain(ARGUMENTS_USAGE, EXIT_USAGE);
    }
    runtime_draw_secret();
    program.descriptor_limit = runtime_raise_descriptor_limit();
    quorum_use_memory();
    program.workers = runtime_workers_create(NULL);
    program.loop = runtime_loop_create(&(struct runtime_options){.workers = program.workers});
    if (program.loop == NULL) {
        return complain("cannot create an event loop: out of file descriptors", EXIT_FAILURE);
    }
    code = start(&program, &arguments);
    runtime_loop_destroy(program.loop);
    service_watch_destroy(program.watch);
    runtime_workers_destroy(program.workers);
    return code;
}
