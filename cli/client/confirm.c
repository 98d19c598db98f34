/* See confirm.h. */
#include "cli/client/confirm.h"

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
    char question[WHAT_MAX + 32];
    va_list list;

    va_start(list, what);
    format_message(text, sizeof(text), what, list);
    va_end(list);
    if (!confirm_will_ask(cli)) {
        return true;
    }
    snprintf(question, sizeof(question), "This will %s.", text);
    return ask(question);
}
