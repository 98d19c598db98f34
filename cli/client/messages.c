/* What people read on standard error: see cli.h. Commands that a message names are written so that they can be typed as
 * they stand: with the program as it was called now, and with the servers that the command line named. */
#include "cli/client/cli.h"
#include "cli/text/advice.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/base/memory.h"

#include <stdarg.h>
#include <stdio.h>

#define PROGRAM "millrace "

/* How this command was called, for the whole process. */
static const struct cli *called;

void cli_messages_begin(const struct cli *cli)
{
    called = cli;
}

static char *format_text(const char *format, va_list list)
{
    va_list again;

    va_copy(again, list);
    const int size = vsnprintf(NULL, 0, format, again);

    va_end(again);
    ASSERT(size >= 0);
    char *text = memory_alloc((size_t)size + 1);

    vsnprintf(text, (size_t)size + 1, format, list);
    return text;
}

/* Parts of `text` come from servers and other users, so its control characters must not reach the terminal. */
static void print_shown(const char *before, struct string text, const char *behind)
{
    struct buffer line;

    buffer_init(&line);
    buffer_append(&line, before, strlen(before));
    text_append_shown(&line, text);
    buffer_append(&line, behind, strlen(behind));
    (void)fwrite(line.data, 1, line.size, stderr);
    buffer_deinit(&line);
}

static void append_option(struct buffer *out, const char *name)
{
    const char *value = arguments_global(&called->arguments, name);

    if (value != NULL) {
        buffer_append_format(out, "--%s ", name);
        text_append_word(out, string_of(value));
        buffer_append(out, " ", 1);
    }
}

static bool begins(struct string text, const char *with)
{
    return text.size >= strlen(with) && memcmp(text.data, with, strlen(with)) == 0;
}

/* What stands for "millrace " before `rest` of a command. Commands of `dev` have no servers. */
static void append_program(struct buffer *out, struct string rest)
{
    if (called == NULL) {
        buffer_append(out, PROGRAM, strlen(PROGRAM));
        return;
    }
    text_append_word(out, string_of(called->program));
    buffer_append(out, " ", 1);
    if (!begins(rest, "dev ") && !begins(rest, "--")) {
        append_option(out, "bootstrap");
        append_option(out, "controllers");
    }
}

void cli_append_commands(struct buffer *out, struct string text)
{
    for (const char *at; text.size > 0 && (at = memmem(text.data, text.size, PROGRAM, strlen(PROGRAM))) != NULL;) {
        const size_t before = (size_t)(at - text.data);

        buffer_append(out, text.data, before);
        text.data += before + strlen(PROGRAM);
        text.size -= before + strlen(PROGRAM);
        append_program(out, text);
    }
    buffer_append(out, text.data, text.size);
}

void cli_error(const char *format, ...)
{
    va_list list;

    va_start(list, format);
    char *text = format_text(format, list);

    va_end(list);
    print_shown("millrace: ", string_of(text), "\n");
    memory_free(text);
}

void cli_question(const char *format, ...)
{
    va_list list;

    va_start(list, format);
    char *text = format_text(format, list);

    va_end(list);
    print_shown("", string_of(text), "");
    memory_free(text);
}

static void print_advice(const char *before, const char *format, va_list list)
{
    struct buffer commands;
    char *text = format_text(format, list);

    buffer_init(&commands);
    cli_append_commands(&commands, string_of(text));
    print_shown(before, (struct string){(const char *)commands.data, commands.size}, "\n");
    buffer_deinit(&commands);
    memory_free(text);
}

void cli_hint(const char *format, ...)
{
    va_list list;

    va_start(list, format);
    print_advice("  what to do: ", format, list);
    va_end(list);
}

void cli_note(const char *format, ...)
{
    va_list list;

    va_start(list, format);
    print_advice("", format, list);
    va_end(list);
}

void cli_server_error(const char *what, const char *where, int16_t code, struct string message)
{
    const struct advice *advice = advice_find(code);

    if (message.size == 0 && advice != NULL) {
        message = string_of(advice->meaning);
    }
    cli_error("%s: %s (%d) from %s%s%.*s", what, kafka_error_name(code), code, where, message.size > 0 ? ": " : "",
              STRING_ARGS(message));
    cli_hint("%s", advice != NULL ? advice->advice : "upgrade this program, which does not know this error code");
}

void cli_partition_error(const char *action, struct string topic, int32_t partition, const char *where, int16_t code,
                         struct string message)
{
    char what[320];

    snprintf(what, sizeof(what), "cannot %s %.*s-%d", action, STRING_ARGS(topic), partition);
    cli_server_error(what, where, code, message);
}
