/* What people read on standard error: see cli.h. Commands that a message names are written so that they can be typed as
 * they stand: with the program as it was called now, and with the servers that the command line named. */
#include "cli/client/cli.h"
#include "cli/client/session.h"
#include "cli/progress/progress_line.h"
#include "cli/text/advice.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/base/memory.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define PROGRAM "millrace "
#define HINT "  what to do: "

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

    progress_line_erase(STDERR_FILENO);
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

/* What stands for "millrace " before `rest` of a command. Commands of `dev` and `profile` need no servers. */
static void append_program(struct buffer *out, struct string rest)
{
    if (called == NULL) {
        buffer_append(out, PROGRAM, strlen(PROGRAM));
        return;
    }
    text_append_word(out, string_of(called->program));
    buffer_append(out, " ", 1);
    if (!string_starts_with(rest, STRING("dev ")) && !string_starts_with(rest, STRING("profile ")) &&
        !string_starts_with(rest, STRING("--"))) {
        append_option(out, "profile");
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

void cli_line(const char *before, struct string text)
{
    print_shown(before, text, "\n");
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
    print_advice(HINT, format, list);
    va_end(list);
}

void cli_note(const char *format, ...)
{
    va_list list;

    va_start(list, format);
    print_advice("", format, list);
    va_end(list);
}

/* The name of the command's principal; null if it comes from a token, or from a certificate whose subject the server
 * may map. */
static struct string own_user(void)
{
    const struct session *session = called->session;

    if (session != NULL && session->identity != NULL) {
        const struct sasl_identity *sasl = session->identity;

        return sasl->mechanism == SASL_OAUTHBEARER || sasl->delegated ? STRING_NULL : sasl->name;
    }
    return session != NULL && session->tls == NULL ? STRING("ANONYMOUS") : STRING_NULL;
}

static bool mentions(struct string text, const char *part)
{
    return memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* The command in this hint is for an administrator, so it does not repeat this user's profile. */
static bool hint_denial(struct named_resource resource, int16_t code, struct string message)
{
    /* Requests that are reserved for cluster members fail with the same code and another message. No ACL helps. */
    const bool reserved = code == ERROR_CLUSTER_AUTHORIZATION_FAILED && message.size > 0 &&
                          !mentions(message, "uthoriz") && !mentions(message, " needs ");
    struct buffer text;

    if (called == NULL || called->arguments.command == NULL || reserved) {
        return false;
    }
    buffer_init(&text);
    const bool denied = denial_advice(&called->arguments, code, own_user(), resource, &text);

    if (denied) {
        cli_line(HINT, (struct string){(const char *)text.data, text.size});
    }
    buffer_deinit(&text);
    return denied;
}

void cli_resource_error(const char *what, struct named_resource resource, const char *where, int16_t code,
                        struct string message)
{
    const struct advice *advice = advice_find(code);

    if (message.size == 0 && advice != NULL) {
        message = string_of(advice->meaning);
    }
    cli_error("%s: %s (%d) from %s%s%.*s", what, kafka_error_name(code), code, where, message.size > 0 ? ": " : "",
              STRING_ARGS(message));
    if (code == ERROR_POLICY_VIOLATION && resource.type == ACL_TOPIC && mentions(message, "mirror")) {
        cli_hint("do this at the mirror's source, or first end the mirroring: millrace mirror promote --help");
    } else if (code == ERROR_INVALID_RECORD && mentions(message, "schema id")) {
        cli_hint("encode the records with one of the topic's schemas: --encode for values, --key-subject for keys");
    } else if (!hint_denial(resource, code, message)) {
        cli_hint("%s", advice != NULL ? advice->advice : "upgrade this program, which does not know this error code");
    }
}

void cli_server_error(const char *what, const char *where, int16_t code, struct string message)
{
    cli_resource_error(what, (struct named_resource){0}, where, code, message);
}

void cli_topic_error(const char *action, struct string topic, const char *where, int16_t code, struct string message)
{
    char what[400];

    snprintf(what, sizeof(what), "cannot %s topic %.*s", action, STRING_ARGS(topic));
    cli_resource_error(what, (struct named_resource){ACL_TOPIC, topic}, where, code, message);
}

void cli_partition_error(const char *action, struct string topic, int32_t partition, const char *where, int16_t code,
                         struct string message)
{
    char what[320];

    snprintf(what, sizeof(what), "cannot %s %.*s-%d", action, STRING_ARGS(topic), partition);
    cli_resource_error(what, (struct named_resource){ACL_TOPIC, topic}, where, code, message);
}
