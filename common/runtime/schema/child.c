/* The main function of a schema process: limits itself, then serves the messages of messages.h on its standard input.
 * It exits at the first thing that goes wrong with its parent. */
#include "common/runtime/runtime.h"
#include "common/runtime/schema/messages.h"
#include "common/schema/registry/analysis.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

struct schema_child {
    struct schema_source source; /* asks the parent */
    struct codec *codec;
    struct search *search;
    struct buffer request;
    struct writer result;
    /* A lookup happens while a request is being served, so it has buffers of its own. */
    struct writer question;
    struct buffer answer;
};

static enum status ask_parent(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                              struct schema_definition *definition, struct schema_problem *problem)
{
    struct schema_child *child = CONTAINER_OF(source, struct schema_child, source);
    enum process_message kind = PROCESS_RESULT;
    struct json_value *object = NULL;
    size_t error_at = 0;
    struct reader in;

    process_message_begin(&child->question, PROCESS_FIND);
    process_write_key(&child->question, key);
    if (process_message_send(STDIN_FILENO, &child->question, PROCESS_NO_DEADLINE) != STATUS_OK ||
        process_message_receive(STDIN_FILENO, &child->answer, PROCESS_NO_DEADLINE, &kind, &in) != STATUS_OK) {
        _exit(EXIT_FAILURE);
    }
    const enum status status = process_result_read(&in, problem);

    if (status != STATUS_OK) {
        return status;
    }
    if (json_read(process_read_text(&in), arena, &object, &error_at) != STATUS_OK) {
        return schema_fail(problem, STATUS_TOO_LARGE, "the schema has too many references");
    }
    return schema_definition_read(object, arena, definition, problem);
}

static void serve_setup(struct schema_child *child, struct reader *in)
{
    struct schema_process_options options;
    struct schema_problem problem;
    struct arena arena;

    arena_init(&arena, SIZE_MAX);
    in->arena = &arena;
    process_read_options(in, &child->source, &options);
    in->arena = NULL;
    enum status status = search_create(&options.terms, &child->search, &problem);

    status = status == STATUS_OK ? codec_create(&options.codec, &child->codec, &problem) : status;
    process_result_begin(&child->result, status, &problem);
    arena_deinit(&arena);
}

static void serve_search(struct schema_child *child, struct reader *in)
{
    uint32_t *findings = NULL;
    const size_t count = filter_findings(search_filter(child->search), &findings);
    struct record record;

    process_result_begin(&child->result, STATUS_OK, NULL);
    while (reader_ok(in) && reader_left(in) > 0) {
        process_read_record(in, &record);
        write_int8(&child->result, (int8_t)search_test(child->search, child->codec, &record));
    }
    for (size_t i = 0; i < count; i++) {
        write_uint32(&child->result, findings[i]);
    }
}

static void serve_decode(struct schema_child *child, struct reader *in)
{
    const size_t json_max = read_uint32(in);
    size_t room = read_uint32(in);
    struct decoded decoded;
    struct record record;

    process_result_begin(&child->result, STATUS_OK, NULL);
    while (reader_ok(in) && reader_left(in) > 0) {
        process_read_record(in, &record);
        for (enum record_part part = RECORD_KEY; part < RECORD_PARTS; part++) {
            codec_decode(child->codec, &record, part, &decoded);
            if (decoded.json.size > json_max || decoded.json.size > room) {
                process_omit_json(&decoded);
            }
            room -= decoded.json.size;
            process_write_decoded(&child->result, &decoded);
        }
    }
}

static void serve_encode(struct schema_child *child, struct reader *in)
{
    struct encode_request request;
    struct schema_problem problem;
    struct encoded encoded;

    process_read_request(in, &request);
    const enum status status = codec_encode(child->codec, &request, &encoded, &problem);

    process_result_begin(&child->result, status, &problem);
    if (status == STATUS_OK) {
        write_bytes(&child->result, encoded.data, false);
        write_bytes(&child->result, encoded.header, false);
        write_int32(&child->result, encoded.id);
    }
}

/* A limit that is lower already stays. */
static bool lower_limit(int resource, rlim_t value)
{
    struct rlimit limit;

    if (getrlimit(resource, &limit) != 0) {
        return false;
    }
    limit.rlim_cur = limit.rlim_cur < value ? limit.rlim_cur : value;
    limit.rlim_max = limit.rlim_cur;
    return setrlimit(resource, &limit) == 0;
}

static bool confine(void)
{
    /* If the machine runs out of memory, the kernel should kill this process before the server. */
    const int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (score >= 0) {
        UNUSED const ssize_t written = write(score, "1000", 4);

        (void)close(score);
    }
    (void)prctl(PR_SET_NAME, SCHEMA_PROCESS_NAME);
    /* If the parent has ended before this call, the socket is closed, which ends the child too. */
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || !lower_limit(RLIMIT_CORE, 0)) {
        return false;
    }
    /* Without descriptors, no file or socket can be opened. The sanitizer needs some, and terabytes of address space;
     * the parent gives it a limit on memory through the environment. */
    return HAS_SANITIZER || (lower_limit(RLIMIT_AS, SCHEMA_PROCESS_MEMORY_MAX) && lower_limit(RLIMIT_NOFILE, 0));
}

int schema_process_main(void)
{
    struct schema_child child = {.source = {.find = ask_parent}};
    enum process_message kind = PROCESS_SETUP;
    struct reader in;

    runtime_draw_secret();
    if (!confine()) {
        return EXIT_FAILURE;
    }
    while (process_message_receive(STDIN_FILENO, &child.request, PROCESS_NO_DEADLINE, &kind, &in) == STATUS_OK) {
        if (kind == PROCESS_SETUP && child.search == NULL) {
            serve_setup(&child, &in);
        } else if (kind == PROCESS_SEARCH && child.codec != NULL) {
            serve_search(&child, &in);
        } else if (kind == PROCESS_DECODE && child.codec != NULL) {
            serve_decode(&child, &in);
        } else if (kind == PROCESS_ENCODE && child.codec != NULL) {
            serve_encode(&child, &in);
        } else if (kind == PROCESS_ANALYZE) {
            process_result_begin(&child.result, STATUS_OK, NULL);
            analysis_run(read_bytes(&in, false), &child.result);
        } else {
            break;
        }
        if (process_message_send(STDIN_FILENO, &child.result, PROCESS_NO_DEADLINE) != STATUS_OK) {
            break;
        }
    }
    /* The parent kills a child that it no longer needs, so this is never a regular end. */
    _exit(EXIT_FAILURE);
}
