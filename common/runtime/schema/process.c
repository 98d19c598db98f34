/* The parent's side of a schema process. See process.h, and messages.h for what crosses the socket. */
#include "common/runtime/schema/process.h"

#include "common/base/memory.h"
#include "common/runtime/schema/messages.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

/* A message takes no further record once it has so many, or so many bytes. */
#define CHUNK_RECORDS 4096
#define CHUNK_BYTES (1U << 20)
/* Bytes of JSON in the response to one message. */
#define CHUNK_JSON_MAX (PROCESS_MESSAGE_MAX / 2)
#define LOOKUP_ARENA_MAX (8 * (size_t)SCHEMA_TEXT_MAX)

struct schema_process {
    struct schema_process_options options;
    struct search *search; /* for the records that need no child */
    struct writer out;
    struct buffer in;
    uint64_t deadline_ns; /* of the current call */
    size_t chunk[CHUNK_RECORDS]; /* the positions of the records that the current message holds */
    size_t chunk_count;
    pid_t pid; /* 0: there is no child */
    int socket;
};

static void stop_child(struct schema_process *process)
{
    if (process->pid == 0) {
        return;
    }
    /* If SIGCHLD is ignored, a child that has ended is gone at once, and another process may have its id. */
    if (waitpid(process->pid, NULL, WNOHANG) == 0) {
        (void)kill(process->pid, SIGKILL);
        while (waitpid(process->pid, NULL, 0) < 0 && errno == EINTR) {
        }
    }
    (void)close(process->socket);
    process->pid = 0;
}

static enum status fail_child(struct schema_process *process, enum status status, struct schema_problem *problem)
{
    stop_child(process);
    if (status == STATUS_TIMEOUT) {
        return schema_fail(problem, status, "decoding or encoding took longer than %lld ms",
                           (long long)process->options.timeout_ms);
    }
    if (status == STATUS_TOO_LARGE) {
        return schema_fail(problem, status, "a record or schema is too large to decode or encode");
    }
    return schema_fail(problem, STATUS_CLOSED,
                       "the process that decodes and encodes records ended: it was killed, or a schema or record "
                       "needed more than %u MiB",
                       SCHEMA_PROCESS_MEMORY_MAX >> 20);
}

/* The loader's path is the only variable that is passed on, because the program may not start without it. Returns an
 * errno value. */
static int spawn_child(int socket, pid_t *pid)
{
    char sanitizer[64];
    char name[] = SCHEMA_PROCESS_NAME;
    char option[] = SCHEMA_PROCESS_OPTION;
    char *arguments[] = {name, option, NULL};
    char *variables[] = {sanitizer, NULL, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;

    snprintf(sanitizer, sizeof(sanitizer), "ASAN_OPTIONS=hard_rss_limit_mb=%u", 4 * (SCHEMA_PROCESS_MEMORY_MAX >> 20));
    for (char **variable = environ; *variable != NULL; variable++) {
        if (string_starts_with(string_of(*variable), STRING("LD_LIBRARY_PATH="))) {
            variables[1] = *variable;
        }
    }
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_init(&actions);
    int error = posix_spawn_file_actions_adddup2(&actions, socket, STDIN_FILENO);

    /* What a library prints must not reach the server's log, but a sanitizer's report should. */
    for (int output = STDOUT_FILENO; output <= (HAS_SANITIZER ? STDOUT_FILENO : STDERR_FILENO); output++) {
        error = error != 0 ? error : posix_spawn_file_actions_addopen(&actions, output, "/dev/null", O_WRONLY, 0);
    }
    error = error != 0 ? error : posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    /* This path names the running program even after an upgrade has replaced its file. */
    error = error != 0 ? error : posix_spawn(pid, "/proc/self/exe", &actions, &attributes, arguments, variables);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

/* Puts the response to a FIND into process->out. */
static void look_up(struct schema_process *process, const struct schema_key *key)
{
    struct schema_source *source = process->options.codec.source;
    const uint64_t start_ns = uv_hrtime();
    struct schema_definition definition = {0};
    struct schema_problem problem = {0};
    struct buffer text = {0};
    struct arena arena;

    arena_init(&arena, LOOKUP_ARENA_MAX);
    const enum status status = source->find(source, key, &arena, &definition, &problem);

    process_result_begin(&process->out, status, &problem);
    if (status == STATUS_OK) {
        schema_definition_write(&definition, &text);
        write_bytes(&process->out, buffer_bytes(&text), false);
    }
    buffer_deinit(&text);
    arena_deinit(&arena);
    process->deadline_ns += uv_hrtime() - start_ns;
}

/* Sends process->out, serves the child's lookups, and returns the status of its result, whose rest is left in `in`. */
static enum status exchange(struct schema_process *process, struct reader *in, struct schema_problem *problem)
{
    for (;;) {
        enum process_message kind = PROCESS_RESULT;
        enum status status = process_message_send(process->socket, &process->out, process->deadline_ns);
        struct schema_key key;

        if (status == STATUS_OK) {
            status = process_message_receive(process->socket, &process->in, process->deadline_ns, &kind, in);
        }
        if (status != STATUS_OK) {
            return fail_child(process, status, problem);
        }
        if (kind == PROCESS_RESULT) {
            status = process_result_read(in, problem);
            return reader_ok(in) ? status : fail_child(process, STATUS_CORRUPT, problem);
        }
        process_read_key(in, &key);
        if (kind != PROCESS_FIND || !reader_done(in) || process->options.codec.source == NULL) {
            return fail_child(process, STATUS_CORRUPT, problem);
        }
        if (uv_hrtime() > process->deadline_ns) {
            return fail_child(process, STATUS_TIMEOUT, problem);
        }
        look_up(process, &key);
    }
}

/* Overwrites process->out unless the child runs already. */
static enum status start_child(struct schema_process *process, struct schema_problem *problem)
{
    struct reader in;
    pid_t pid = 0;
    int ends[2];

    if (process->pid != 0) {
        return STATUS_OK;
    }
    const bool paired = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0;
    const int error = paired ? spawn_child(ends[1], &pid) : errno;

    if (paired) {
        (void)close(ends[1]);
    }
    if (!paired || error != 0) {
        if (paired) {
            (void)close(ends[0]);
        }
        return schema_fail(problem, STATUS_IO, "the process that decodes and encodes records cannot be started: %s",
                           uv_strerror(-error));
    }
    process->pid = pid;
    process->socket = ends[0];
    process_message_begin(&process->out, PROCESS_SETUP);
    process_write_options(&process->out, &process->options);
    const enum status status = exchange(process, &in, problem);

    if (status != STATUS_OK) {
        stop_child(process);
    }
    return status;
}

static void begin_call(struct schema_process *process)
{
    process->deadline_ns = uv_hrtime() + (uint64_t)process->options.timeout_ms * 1000000;
    process->chunk_count = 0;
}

static bool is_given(const struct schema_process *process, enum record_part part)
{
    return process->options.codec.given[part].file_count > 0;
}

enum status schema_process_create(const struct schema_process_options *options, struct schema_process **process,
                                  struct schema_problem *problem)
{
    struct schema_process *made = memory_alloc_zero(1, sizeof(*made));
    enum status status = search_create(&options->terms, &made->search, problem);

    made->options = *options;
    if (status == STATUS_OK && (is_given(made, RECORD_KEY) || is_given(made, RECORD_VALUE))) {
        begin_call(made);
        status = start_child(made, problem);
    }
    if (status != STATUS_OK) {
        schema_process_destroy(made);
        made = NULL;
    }
    *process = made;
    return status;
}

void schema_process_destroy(struct schema_process *process)
{
    if (process != NULL) {
        stop_child(process);
        search_destroy(process->search);
        writer_deinit(&process->out);
        buffer_deinit(&process->in);
        memory_free(process);
    }
}

struct filter *schema_process_filter(const struct schema_process *process)
{
    return search_filter(process->search);
}

static bool needs_child(const struct schema_process *process, const struct record *record, enum record_part part)
{
    return is_given(process, part) || codec_is_needed(record, part);
}

/* One call of schema_process_search or schema_process_decode. */
struct process_call {
    enum process_message kind;
    enum search_verdict *verdicts;
    struct decoded *decoded;
    struct arena *arena;
    size_t json_max;
};

/* False if the record needs the child. */
static bool handle_here(struct schema_process *process, const struct process_call *call, const struct record *record,
                        size_t position)
{
    for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
        if ((call->kind == PROCESS_DECODE || search_examines(process->search, part)) &&
            needs_child(process, record, part)) {
            return false;
        }
    }
    if (call->kind == PROCESS_SEARCH) {
        call->verdicts[position] = search_test(process->search, NULL, record);
    } else {
        call->decoded[RECORD_PARTS * position + RECORD_KEY] = (struct decoded){.type = SCHEMA_UNKNOWN};
        call->decoded[RECORD_PARTS * position + RECORD_VALUE] = (struct decoded){.type = SCHEMA_UNKNOWN};
    }
    return true;
}

/* Moves a view of the last message into `arena`. */
static bool keep_bytes(struct bytes *bytes, struct arena *arena)
{
    if (bytes->data == NULL) {
        return true;
    }
    void *copy = arena_alloc(arena, bytes->size + 1);

    bytes->data = copy != NULL ? memcpy(copy, bytes->data, bytes->size) : NULL;
    return copy != NULL;
}

static bool keep_text(struct string *text, struct arena *arena)
{
    struct bytes bytes = bytes_of_string(*text);
    const bool kept = keep_bytes(&bytes, arena);

    text->data = (const char *)bytes.data;
    return kept;
}

static enum status begin_chunk(struct schema_process *process, const struct process_call *call,
                               struct schema_problem *problem)
{
    const enum status status = start_child(process, problem);

    process_message_begin(&process->out, call->kind);
    if (call->kind == PROCESS_DECODE) {
        const size_t room = call->arena->limit - arena_used(call->arena);

        write_uint32(&process->out, (uint32_t)(call->json_max < CHUNK_JSON_MAX ? call->json_max : CHUNK_JSON_MAX));
        write_uint32(&process->out, (uint32_t)(room < CHUNK_JSON_MAX ? room : CHUNK_JSON_MAX));
    }
    return status;
}

static enum status finish_chunk(struct schema_process *process, const struct process_call *call,
                                struct schema_problem *problem)
{
    struct reader in;
    const enum status status = exchange(process, &in, problem);

    if (status != STATUS_OK) {
        return status;
    }
    for (size_t i = 0; i < process->chunk_count; i++) {
        if (call->kind == PROCESS_SEARCH) {
            call->verdicts[process->chunk[i]] = (enum search_verdict)process_read_enum(&in, SEARCH_UNDECODED);
            continue;
        }
        for (size_t part = 0; part < RECORD_PARTS; part++) {
            struct decoded *decoded = &call->decoded[RECORD_PARTS * process->chunk[i] + part];

            process_read_decoded(&in, decoded);
            if (!keep_text(&decoded->json, call->arena) || !keep_text(&decoded->name, call->arena) ||
                !keep_text(&decoded->problem, call->arena) || !keep_text(&decoded->doubt, call->arena)) {
                process_omit_json(decoded);
            }
        }
    }
    uint32_t *findings = NULL;
    const size_t count = call->kind == PROCESS_SEARCH ? filter_findings(schema_process_filter(process), &findings) : 0;

    for (size_t i = 0; i < count; i++) {
        findings[i] |= read_uint32(&in);
    }
    process->chunk_count = 0;
    return reader_done(&in) ? STATUS_OK : fail_child(process, STATUS_CORRUPT, problem);
}

static enum status handle_records(struct schema_process *process, const struct process_call *call,
                                  const struct record *records, size_t count, struct schema_problem *problem)
{
    enum status status = STATUS_OK;

    begin_call(process);
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        if (handle_here(process, call, &records[i], i)) {
            continue;
        }
        if (process->chunk_count == 0) {
            status = begin_chunk(process, call, problem);
        }
        process_write_record(&process->out, &records[i]);
        process->chunk[process->chunk_count++] = i;
        if (status == STATUS_OK &&
            (process->chunk_count == CHUNK_RECORDS || writer_size(&process->out) >= CHUNK_BYTES)) {
            status = finish_chunk(process, call, problem);
        }
    }
    return status == STATUS_OK && process->chunk_count > 0 ? finish_chunk(process, call, problem) : status;
}

enum status schema_process_search(struct schema_process *process, const struct record *records, size_t count,
                                  enum search_verdict *verdicts, struct schema_problem *problem)
{
    return handle_records(process, &(struct process_call){.kind = PROCESS_SEARCH, .verdicts = verdicts}, records, count,
                          problem);
}

enum status schema_process_decode(struct schema_process *process, const struct record *records, size_t count,
                                  size_t json_max, struct arena *arena, struct decoded *decoded,
                                  struct schema_problem *problem)
{
    const struct process_call call = {.kind = PROCESS_DECODE, .decoded = decoded, .arena = arena, .json_max = json_max};

    return handle_records(process, &call, records, count, problem);
}

enum status schema_process_encode(struct schema_process *process, const struct encode_request *request,
                                  struct arena *arena, struct encoded *encoded, struct schema_problem *problem)
{
    struct reader in;

    begin_call(process);
    enum status status = start_child(process, problem);

    if (status != STATUS_OK) {
        return status;
    }
    process_message_begin(&process->out, PROCESS_ENCODE);
    process_write_request(&process->out, request);
    status = exchange(process, &in, problem);
    if (status != STATUS_OK) {
        return status;
    }
    encoded->data = read_bytes(&in, false);
    encoded->header = read_nullable_bytes(&in, false);
    encoded->id = read_int32(&in);
    if (!reader_done(&in)) {
        return fail_child(process, STATUS_CORRUPT, problem);
    }
    if (!keep_bytes(&encoded->data, arena) || !keep_bytes(&encoded->header, arena)) {
        return schema_fail(problem, STATUS_TOO_LARGE, "the encoded record is too large");
    }
    return STATUS_OK;
}

enum status schema_process_analyze(struct schema_process *process, struct bytes task, struct bytes *result,
                                   struct schema_problem *problem)
{
    struct pollfd idle = {.fd = process->socket, .events = POLLIN};
    struct reader in;

    /* A child that has ended between two calls says nothing about this task. */
    if (process->pid != 0 && poll(&idle, 1, 0) > 0) {
        stop_child(process);
    }
    begin_call(process);
    enum status status = start_child(process, problem);

    if (status == STATUS_OK) {
        process_message_begin(&process->out, PROCESS_ANALYZE);
        write_bytes(&process->out, task, false);
        status = exchange(process, &in, problem);
    }
    if (status == STATUS_OK) {
        *result = bytes_of(in.at, reader_left(&in));
    } else if (status != STATUS_IO) {
        schema_fail(problem, status, "its parser was stopped, or needed more than %lld ms or %u MiB",
                    (long long)process->options.timeout_ms, SCHEMA_PROCESS_MEMORY_MAX >> 20);
    }
    return status;
}
