/* Reading for `millrace produce`: see produce_source.h. */
#include "cli/produce/produce_source.h"

#include "cli/produce/topic_checks.h"
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/encoding.h"
#include "common/base/format.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_SIZE 65536
/* The worker looks that often whether it is still wanted. */
#define READ_POLL_MS 100
#define STANDARD_INPUT "-"

static bool is_standard_input(const struct produce_source *source)
{
    return strcmp(*source->files, STANDARD_INPUT) == 0;
}

static const char *source_name(const struct produce_source *source)
{
    return is_standard_input(source) ? "standard input" : *source->files;
}

static void begin_file(struct produce_source *source)
{
    if (is_standard_input(source) && isatty(STDIN_FILENO)) {
        cli_note("enter one record per line; press Ctrl-D to finish");
    }
    produce_input_init(&source->input, source->options);
    source->begun = false;
    source->through = false;
    source->descriptor = is_standard_input(source) ? STDIN_FILENO : -1;
}

void produce_source_init(struct produce_source *source, struct produce *produce,
                         const struct produce_input_options *options, struct record_encoder *encoder,
                         const char *const *files, int file_count)
{
    static const char *const standard_input[] = {STANDARD_INPUT};

    *source = (struct produce_source){
        .produce = produce,
        .options = options,
        .encoder = encoder,
        .files = file_count > 0 ? files : standard_input,
        .file_count = file_count > 0 ? file_count : 1,
    };
    buffer_init(&source->text);
    begin_file(source);
}

static void end_file(struct produce_source *source)
{
    produce_input_deinit(&source->input);
    if (source->descriptor > STDIN_FILENO) {
        close(source->descriptor);
    }
    source->descriptor = -1;
}

void produce_source_deinit(struct produce_source *source)
{
    ASSERT(!source->reading);
    end_file(source);
    buffer_deinit(&source->text);
}

/* An error line about something that becomes no record, unless there were many already. */
static void complain(struct produce_source *source, const char *format, ...) PRINTF_LIKE(2, 3);

static void complain(struct produce_source *source, const char *format, ...)
{
    char text[512];
    va_list list;

    source->failed++;
    if (produce_count_error(source->produce)) {
        va_start(list, format);
        format_message(text, sizeof(text), format, list);
        va_end(list);
        cli_error("%s", text);
    }
}

/* -EAGAIN: nothing has come for a while. */
static ssize_t read_some(int descriptor, struct buffer *text)
{
    struct pollfd watched = {.fd = descriptor, .events = POLLIN};

    if (poll(&watched, 1, READ_POLL_MS) == 0) {
        return -EAGAIN;
    }
    const ssize_t got = read(descriptor, buffer_reserve(text, READ_SIZE), READ_SIZE);

    if (got < 0) {
        return -errno;
    }
    text->size += (size_t)got;
    return got;
}

static void read_work(struct env_job *job)
{
    struct produce_source *source = CONTAINER_OF(job, struct produce_source, job);

    if (source->descriptor < 0) {
        source->descriptor = open(*source->files, O_RDONLY | O_CLOEXEC);
        if (source->descriptor < 0) {
            source->got = -errno;
            return;
        }
    }
    source->got = read_some(source->descriptor, &source->text);
}

static void refuse_input(struct produce_source *source, const char *reason)
{
    complain(source, "%s %s, so none of it was sent", source_name(source), reason);
    cli_hint("send it as one record with --whole, or each line as a record with -D '\\n'");
    source->through = true;
    buffer_clear(&source->text);
}

/* Unless an option says how to split the input, binary data is one record. A pipe with line feeds in it is refused,
 * because it may be a stream of records. Decides by the first read, and leaves UTF-16 to produce_input_next. */
static void recognize(struct produce_source *source)
{
    struct produce_input *input = &source->input;
    struct bytes start = buffer_bytes(&source->text);
    struct stat file;

    if (source->begun || input->options.whole || input->options.json || input->options.delimiter.data != NULL ||
        input->options.csv != NULL || input->options.key_fields != NULL || !text_skip_mark(&start)) {
        return;
    }
    const struct string separator = input->options.key_delimiter;

    if (separator.data != NULL) {
        if (memchr(start.data, '\0', start.size) != NULL && memchr(separator.data, '\0', separator.size) == NULL) {
            refuse_input(source, "is not UTF-8 text");
        }
        return;
    }
    input->is_text = produce_has_text_lines(start);
    if (input->is_text || !produce_is_binary(start)) {
        return;
    }
    const bool piped = is_standard_input(source) && (fstat(STDIN_FILENO, &file) != 0 || !S_ISREG(file.st_mode));

    if (piped && memchr(start.data, '\n', start.size) != NULL) {
        refuse_input(source, "is not text");
    } else if (produce_is_ambiguous(start)) {
        refuse_input(source, "has both lines and control characters");
    } else {
        input->options.whole = true;
        cli_note("%s is not a text file and is sent as one record (-D '\\n' splits it into lines)",
                 source_name(source));
    }
}

static void take_read(struct produce_source *source)
{
    if (source->got > 0) {
        recognize(source);
        source->begun = true;
        source->bytes += source->got;
        produce_input_add(&source->input, buffer_bytes(&source->text));
        buffer_clear(&source->text);
        if (source->encoder->schemas != NULL) {
            cli_schemas_expire(source->encoder->schemas);
        }
        return;
    }
    source->through = true;
    if (source->got == 0) {
        produce_input_end(&source->input);
    } else {
        complain(source, "cannot read %s: %s", source_name(source), strerror((int)-source->got));
    }
}

static void read_done(struct env_job *job)
{
    struct produce_source *source = CONTAINER_OF(job, struct produce_source, job);

    source->reading = false;
    source->arrived = !source->ended && source->got != -EAGAIN && source->got != -EINTR;
    source->produce->woken = true;
    env_stop(source->produce->session->env);
}

void produce_source_read(struct produce_source *source)
{
    if (!source->reading && !source->arrived && !source->ended && !source->through) {
        source->reading = true;
        source->job.work = read_work;
        source->job.done = read_done;
        env_submit(source->produce->session->env, ENV_LANE_READ, &source->job);
    }
}

/* Leaves a file of which all records have been taken. */
static void next_file(struct produce_source *source)
{
    if (source->file_count == 1) {
        source->ended = true;
        return;
    }
    end_file(source);
    buffer_clear(&source->text);
    source->files++;
    source->file_count--;
    begin_file(source);
}

/* Warns once for each name, so that a large file does not repeat the warning for every line. */
static void report_ignored(struct produce_source *source, struct string name)
{
    const uint32_t hash = crc32c(name.data, name.size);

    for (size_t i = 0; i < source->reported_count; i++) {
        if (source->reported[i] == hash) {
            return;
        }
    }
    if (source->reported_count < PRODUCE_REPORTED_MAX) {
        source->reported[source->reported_count++] = hash;
        if (source->reported_count == PRODUCE_REPORTED_MAX) {
            cli_note("warning: further ignored members are not named");
            return;
        }
        cli_note("warning: %s, line %" PRId64 ": the member \"%.*s\" is ignored, here and in later lines",
                 source_name(source), source->input.number, STRING_ARGS(name));
        if (source->reported_count == 1) {
            cli_hint("a record has key, value, headers, partition and timestamp; omit --json to send whole lines");
        }
    }
}

/* Returns why a record that is held could not be sent, or NULL. */
static const char *check_size(struct produce_source *source, const struct record_draft *draft)
{
    const size_t size = RECORD_BATCH_HEADER_SIZE + record_size(draft, 0, 0);

    if (size > source->largest_size) {
        source->largest_size = size;
        source->largest_line = source->input.number;
        source->largest_file = source_name(source);
    }
    if (size > source->produce->producer.options.request_size_max) {
        return "the record is larger than max.request.size; raise that with -X, and the topic's max.message.bytes";
    }
    return topic_fits_record(source->produce, draft)
               ? NULL
               : "the record is larger than the topic's max.message.bytes; raise that, or compress with -z zstd";
}

enum status produce_source_next(struct produce_source *source, struct produce_record *record)
{
    struct schema_problem problem;
    const char *why;

    if (source->arrived && !source->through) {
        take_read(source);
    }
    source->arrived = false;
    enum status status = produce_input_next(&source->input, record, &why);

    if (status == STATUS_OK && record_encoder_apply(source->encoder, record, &problem) != STATUS_OK) {
        status = STATUS_INVALID;
        why = problem.text;
    }
    if (status == STATUS_OK && source->held && (why = check_size(source, &record->draft)) != NULL) {
        status = STATUS_TOO_LARGE;
    }
    for (struct string note;
         source->input.table != NULL && (note = csv_records_take_note(source->input.table)).data != NULL;) {
        cli_note("%s: %.*s", source_name(source), STRING_ARGS(note));
    }
    if (status == STATUS_END) {
        if (source->through && !source->reading && !source->ended) {
            next_file(source);
        }
    } else if (status != STATUS_OK) {
        complain(source, "%s, %s %" PRId64 ": %s", source_name(source),
                 source->options->delimiter.data == NULL ? "line" : "record", source->input.number, why);
        if (source->input.stopped) {
            source->through = true;
            cli_note("the rest of %s is not %s", source_name(source), source->held ? "checked" : "sent");
        }
    }
    for (size_t i = 0; status == STATUS_OK && i < record->ignored_count; i++) {
        report_ignored(source, record->ignored[i]);
    }
    return status;
}

void produce_source_interrupt(struct produce_source *source)
{
    source->ended = true;
    source->interrupted = true;
}

void produce_source_finish(struct produce_source *source)
{
    if (!source->interrupted) {
        return;
    }
    if (!is_standard_input(source)) {
        complain(source, "interrupted: %s was not read completely%s", *source->files,
                 source->file_count > 1 ? ", and the remaining files were skipped" : "");
    } else if (source->held) {
        complain(source, "interrupted: standard input was not read completely");
    } else if (produce_input_unfinished(&source->input)) {
        complain(source, "interrupted: record %" PRId64 " of the input was not complete", source->input.number + 1);
    }
}
