/* The program millrace-controller: configuration, log, loop, signals; everything else is controller.c's. */
#include "common/base/buffer.h"
#include "common/base/memory.h"
#include "common/base/version.h"
#include "common/config/addresses.h"
#include "common/config/controller_config.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/crash/crash.h"
#include "common/runtime/download.h"
#include "common/runtime/file_system.h"
#include "common/runtime/permissions.h"
#include "common/runtime/runtime.h"
#include "common/runtime/schema/process.h"
#include "common/runtime/service.h"
#include "common/runtime/store/open.h"
#include "common/trace/trace.h"
#include "controller/console/console.h"
#include "controller/controller.h"
#include "controller/controller_monitor.h"
#include "controller/restore.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Fewer descriptors than this and a handful of nodes would use them up. */
#define DESCRIPTORS_MIN 256
/* Of the descriptors, kept back for the log, snapshots and connections to the other controllers. */
#define DESCRIPTORS_OWN 96
#define EXIT_USAGE 2
#define ARGUMENTS_USAGE                                                                                                \
    "usage: millrace-controller --config FILE [--set KEY=VALUE]... [--check-config] "                                  \
    "[--recover | --restore BACKUP | --restore-from-store [CLUSTER-ID] [--nodes N]] [--yes]"
#define SETTINGS_MAX 128

extern char **environ;

struct arguments {
    const char *config; /* NULL: everything comes from the environment and --set */
    const char *settings[SETTINGS_MAX];
    size_t setting_count;
    bool check; /* print the configuration instead of running */
    bool recover;       /* restore the metadata of its own directory instead of running */
    const char *backup; /* or that of this file */
    bool from_store;    /* or a cluster in the store */
    const char *source; /* ... with this id; NULL: the only one */
    int64_t nodes;      /* ... for so many nodes; 0: as many as it had */
    bool confirmed;
};

struct program {
    uint64_t descriptor_limit;
    struct runtime_workers *workers;
    struct runtime_loop *loop;
    struct config *config;
    struct controller *controller;
    struct service_watch *watch;
    bool stopping;
};

/* A thread writes the log, so its lines could otherwise follow the reason for the exit and hide it. */
static int complain(const char *text, int code)
{
    (void)trace_flush();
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

/* Closes what the controller has found at its start to other accounts, once it has accepted the directory. */
static void close_files(const struct controller_options *options)
{
    if (!permissions_close_directory(options->directory)) {
        permissions_close_subdirectory(options->directory, "quorum");
    }
    permissions_close_audit_log(config_string(options->config, "audit.log.file"),
                                config_int32(options->config, "audit.log.backups"));
}

/* Runs until a signal. A controller that cannot listen is closed as orderly as any other. */
static int serve(struct program *program, struct controller_options *options, struct config_problem *problem)
{
    const uint64_t descriptors = program->descriptor_limit;
    const uint64_t for_console = console_descriptors(program->config, descriptors);
    struct controller_monitor *monitor;
    enum status status;

    runtime_fill_random(options->secret, sizeof(options->secret));
    options->download = runtime_download;
    options->fatal = on_fatal;
    if (descriptors < DESCRIPTORS_MIN) {
        return complain("the open file limit is below 256: raise it (ulimit -n, LimitNOFILE)", EXIT_FAILURE);
    }
    if (options->connections_max > descriptors - DESCRIPTORS_OWN - for_console) {
        options->connections_max = (uint32_t)(descriptors - DESCRIPTORS_OWN - for_console);
        options->connections_limit = "the open file limit (ulimit -n, LimitNOFILE)";
    }
    if (controller_create(runtime_loop_env(program->loop), options, &program->controller, problem) != STATUS_OK) {
        return complain(problem->text, EXIT_FAILURE);
    }
    close_files(options);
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
    monitor =
        controller_monitor_start(runtime_loop_env(program->loop), program->controller, program->config, for_console);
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

    for (size_t i = 0; i < config_warning_count(config); i++) {
        fprintf(stderr, "millrace-controller: warning: %s\n", config_warning_at(config, i));
    }
    buffer_init(&text);
    config_print(config, &text);
    const int code = print(buffer_bytes(&text));

    buffer_deinit(&text);
    return code;
}

static int restore(struct env *env, const struct controller_options *options, const struct arguments *arguments)
{
    struct config_problem problem;
    struct buffer report = {0};
    uint8_t *file = NULL;
    size_t size = 0;
    enum status status =
        arguments->recover ? STATUS_OK : disk_read_file(env->disk, arguments->backup, BACKUP_BYTES_MAX, &file, &size);
    int code;

    if (status != STATUS_OK) {
        config_problem_set(&problem, "cannot read %s: %s", arguments->backup, status_text(status));
        return complain(problem.text, EXIT_FAILURE);
    }
    const struct bytes backup = arguments->recover ? BYTES_NULL : bytes_of(size > 0 ? (const void *)file : "", size);

    status = controller_restore(env, options, backup, arguments->confirmed, &report, &problem);
    buffer_append_format(&report, "\n%s\n",
                         arguments->confirmed ? "Done. Start this controller, then restart every node."
                                              : "The metadata is unchanged. To go ahead, repeat with --yes.");
    code = status == STATUS_OK ? print(buffer_bytes(&report)) : complain(problem.text, EXIT_FAILURE);
    buffer_deinit(&report);
    memory_free(file);
    return code;
}

static int restore_from_store(struct env *env, const struct controller_options *options,
                              const struct arguments *arguments)
{
    const struct store_restore request = {
        .source = arguments->source, .nodes = (int32_t)arguments->nodes, .confirmed = arguments->confirmed};
    struct config_problem problem;
    struct buffer report = {0};
    const enum status status = controller_restore_from_store(env, options, &request, &report, &problem);

    if (status == STATUS_OK) {
        buffer_append_format(&report, "\n%s\n",
                             arguments->confirmed ? "Done. Start this controller, then the nodes."
                                                  : "Nothing was changed. To go ahead, repeat with --yes.");
    }
    const int code = print(buffer_bytes(&report));

    buffer_deinit(&report);
    return status == STATUS_OK ? code : complain(problem.text, EXIT_FAILURE);
}

/* A restore with sudo leaves files that the service cannot open. That is no reason to refuse it: the controller itself
 * may run as root. */
static int restore_offline(struct env *env, const struct controller_options *options, const struct arguments *arguments)
{
    const long long owner = file_system_owner(options->directory);
    const int code = (arguments->from_store ? restore_from_store : restore)(env, options, arguments);

    if (geteuid() == 0 && owner > 0 && (arguments->confirmed || !arguments->from_store)) {
        fprintf(stderr,
                "millrace-controller: warning: any files that this command has created belong to root; if the "
                "controller runs as user %lld, run chown -R %lld on %s before you start it\n",
                owner, owner, options->directory);
    }
    return code;
}

static void report_problem(void *context, const char *problem)
{
    (void)context;
    (void)complain(problem, EXIT_FAILURE);
}

/* Installs the process's log on standard error, and writes the warnings of the configuration into it. `from` receives
 * the name on its lines, and must outlive it. */
static struct trace *start_log(const struct config *config, char *from, size_t from_size)
{
    struct trace_options options = trace_options_stderr();
    struct trace *trace;

    /* Words that the schema does not allow cannot be in there; the defaults would stand. */
    (void)!trace_level_parse(string_of(config_string(config, "log.level")), &options.level);
    (void)!trace_format_parse(string_of(config_string(config, "log.format")), &options.format);
    snprintf(from, from_size, "controller-%d", (int)config_int32(config, "node.id"));
    options.from = from;
    crash_set_log(options.format, from);
    trace = trace_create(&options);
    trace_install(trace);
    for (size_t i = 0; i < config_warning_count(config); i++) {
        trace_warn("config", T_TEXT("warning", config_warning_at(config, i)));
    }
    return trace;
}

static int start(struct program *program, const struct arguments *arguments)
{
    char host_name[RUNTIME_HOST_MAX];
    const struct config_inputs inputs = {.disk = runtime_loop_env(program->loop)->disk,
                                         .path = arguments->config,
                                         .environment = environ,
                                         .settings = arguments->settings,
                                         .setting_count = arguments->setting_count,
                                         .open_keys = arguments->check,
                                         .machine = {runtime_host_name(host_name), runtime_memory_limit()},
                                         .report = report_problem};
    struct controller_options options = {0};
    struct config_problem problem;
    struct arena arena;
    int code;

    if (config_read(controller_config_schema(), &inputs, &program->config, &problem) != STATUS_OK) {
        return EXIT_FAILURE;
    }
    const struct runtime_store_options store = {.config = program->config,
                                                .environment = environ,
                                                .workers = program->workers,
                                                .check_folder = arguments->check,
                                                .offline = arguments->from_store};

    arena_init(&arena, SIZE_MAX / 2);
    if (controller_options_read(program->config, &arena, &options, &problem) != STATUS_OK ||
        controller_options_check_address(&options, inputs.disk, &problem) != STATUS_OK ||
        runtime_store_open(&store, &options.store, &problem) != STATUS_OK) {
        code = complain(problem.text, EXIT_FAILURE);
    } else if (arguments->check) {
        code = check_config(program->config);
    } else if (arguments->from_store || arguments->recover || arguments->backup != NULL) {
        code = restore_offline(runtime_loop_env(program->loop), &options, arguments);
    } else {
        char from[32];
        struct trace *trace = start_log(program->config, from, sizeof(from));

        code = serve(program, &options, &problem);
        trace_install(NULL);
        trace_destroy(trace);
    }
    runtime_store_close(options.store);
    arena_deinit(&arena);
    config_destroy(program->config);
    return code;
}

/* Borrows `texts`, of which the first is the program's name. False if they are not understood. */
static bool arguments_parse(struct arguments *arguments, int count, char **texts)
{
    *arguments = (struct arguments){0};
    for (int i = 1; i < count; i++) {
        const bool more = i + 1 < count;

        if (strcmp(texts[i], "--config") == 0 && more) {
            arguments->config = texts[++i];
        } else if (strcmp(texts[i], "--set") == 0 && more && arguments->setting_count < SETTINGS_MAX) {
            arguments->settings[arguments->setting_count++] = texts[++i];
        } else if (strcmp(texts[i], "--check-config") == 0) {
            arguments->check = true;
        } else if (strcmp(texts[i], "--recover") == 0) {
            arguments->recover = true;
        } else if (strcmp(texts[i], "--restore") == 0 && more) {
            arguments->backup = texts[++i];
        } else if (strcmp(texts[i], "--restore-from-store") == 0) {
            arguments->from_store = true;
            arguments->source = more && strncmp(texts[i + 1], "--", 2) != 0 ? texts[++i] : NULL;
        } else if (strcmp(texts[i], "--nodes") == 0 && more) {
            if (!config_read_number(string_of(texts[++i]), INT32_MAX, &arguments->nodes) || arguments->nodes == 0) {
                return false;
            }
        } else if (strcmp(texts[i], "--yes") == 0) {
            arguments->confirmed = true;
        } else {
            return false;
        }
    }
    const int actions = arguments->recover + (arguments->backup != NULL) + arguments->from_store;

    return actions + arguments->check <= 1 && actions >= arguments->confirmed &&
           (arguments->nodes == 0 || arguments->from_store);
}

int main(int count, char **texts)
{
    struct program program = {0};
    struct arguments arguments;
    int code;

    if (count == 2 && strcmp(texts[1], SCHEMA_PROCESS_OPTION) == 0) {
        return schema_process_main();
    }
    if (count == 2 && strcmp(texts[1], "--version") == 0) {
        return print(bytes_of_string(STRING("millrace-controller " MILLRACE_VERSION "\n")));
    }
    if (count == 2 && strcmp(texts[1], "--help") == 0) {
        return print(bytes_of_string(STRING(ARGUMENTS_USAGE "\n")));
    }
    if (!arguments_parse(&arguments, count, texts)) {
        return complain(ARGUMENTS_USAGE, EXIT_USAGE);
    }
    crash_install("controller");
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
