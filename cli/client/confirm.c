/* See confirm.h. */
#include "cli/client/confirm.h"

#include "cli/client/profiles.h"
#include "common/base/format.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define WHAT_MAX 1024

/* Where administration goes: "the cluster at HOST:PORT (from ...)". */
static void name_cluster(const struct cli *cli, char text[WHAT_MAX])
{
    const struct address_list *list = cli->controllers.count > 0 ? &cli->controllers : &cli->nodes;
    char address[ADDRESS_TEXT_MAX];

    snprintf(text, WHAT_MAX, "the cluster at %s%s (from %s)", address_print(&list->items[0], address),
             list->count > 1 ? ",..." : "", cli->servers_from);
}

/* Whoever has standard error in a file does not see the question. */
static bool can_ask(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool confirm_will_ask(const struct cli *cli)
{
    return !arguments_has(&cli->arguments, "yes") && can_ask();
}

static bool ask(const char *question)
{
    char line[16] = "";

    cli_question("%s Continue? [y/N] ", question);
    if (fgets(line, sizeof(line), stdin) != NULL && (line[0] == 'y' || line[0] == 'Y')) {
        return true;
    }
    cli_note("cancelled; nothing was changed");
    return false;
}

bool confirm(const struct cli *cli, const char *what, ...)
{
    char text[WHAT_MAX];
    char cluster[WHAT_MAX];
    char question[2 * WHAT_MAX + 32];
    va_list list;

    va_start(list, what);
    format_message(text, sizeof(text), what, list);
    va_end(list);
    if (arguments_has(&cli->arguments, "yes")) {
        return true;
    }
    name_cluster(cli, cluster);
    if (!can_ask()) {
        cli_error("this would %s, in %s; cannot ask for confirmation without a terminal", text, cluster);
        cli_hint("add --yes");
        return false;
    }
    snprintf(question, sizeof(question), "This will %s, in %s.", text, cluster);
    return ask(question);
}

bool confirm_if_asked(const struct cli *cli, const char *what, ...)
{
    char text[WHAT_MAX];
    char cluster[WHAT_MAX] = "";
    char question[2 * WHAT_MAX + 32];
    va_list list;

    va_start(list, what);
    format_message(text, sizeof(text), what, list);
    va_end(list);
    if (!confirm_will_ask(cli)) {
        return true;
    }
    if (profile_is_implied(cli)) {
        name_cluster(cli, cluster);
    }
    snprintf(question, sizeof(question), "This will %s%s%s.", text, cluster[0] != '\0' ? ", in " : "", cluster);
    return ask(question);
}

/* The commands that only read are listed, by their last word, so that a new command counts as a change. */
static bool may_change_cluster(const struct arguments *arguments)
{
    static const char *const reading[] = {"ls",   "describe", "lag",    "watch",  "status", "check",
                                          "test", "export",   "get",    "plan",   "quorum", "restart-check",
                                          "disk", "top",      "doctor", "bundle", "api",    "show"};
    const struct string name = string_of(arguments->command->name);
    const char *blank = strrchr(name.data, ' ');

    for (size_t i = 0; i < ARRAY_COUNT(reading); i++) {
        if (strcmp(blank != NULL ? blank + 1 : name.data, reading[i]) == 0) {
            return false;
        }
    }
    for (size_t i = 0; i < arguments->option_count; i++) {
        if (strcmp(arguments->options[i].option->name, "dry-run") == 0 ||
            strcmp(arguments->options[i].option->name, "check") == 0) {
            return false;
        }
    }
    if (string_is(name, "consume")) {
        return arguments_has(arguments, "group") || arguments_has(arguments, "queue");
    }
    return !string_starts_with(name, STRING("generate ")) && !string_starts_with(name, STRING("profile ")) &&
           !string_is(name, "quorum backup") && !(string_is(name, "log-level") && arguments->value_count == 0);
}

void confirm_announce_cluster(const struct cli *cli)
{
    char cluster[WHAT_MAX];

    if (profile_is_implied(cli) && may_change_cluster(&cli->arguments)) {
        name_cluster(cli, cluster);
        cli_note("using %s", cluster);
    }
}
