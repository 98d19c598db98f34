/* Shows a link's differences from its source, and accepts them: millrace mirror accept. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/mirror/mirror_run.h"
#include "cli/text/text.h"
#include "cli/text/times.h"

#include <stdio.h>
#include <stdlib.h>

/* Each loss needs a decision, so up to this many of one kind have lines of their own. */
#define LOSSES_APART 5
#define ADVICE_SIZE (MIRROR_LINK_NAME_MAX + 100)

/* How many of the differences after the first share its line. */
static size_t count_alike(const struct mirror_difference *items, size_t count)
{
    size_t alike = 1;

    while (alike < count && items[alike].accepted == items->accepted &&
           string_equal(items[alike].finding.name, items->finding.name)) {
        alike++;
    }
    return alike > LOSSES_APART ? alike - 1 : 0;
}

static void append_differences(struct buffer *text, const struct mirror_difference *items, size_t count, bool details)
{
    for (size_t i = 0; i < count; i++) {
        const size_t others = details ? 0 : count_alike(items + i, count - i);

        buffer_append_format(text, "  %-9s", items[i].accepted ? "accepted" : "LOSS");
        text_append_shown(text, items[i].name);
        buffer_append_format(text, "%.*s: ", STRING_ARGS(items[i].detail));
        text_append_shown(text, items[i].finding.message);
        if (!items[i].accepted && items[i].remedy != NULL && (i == 0 || items[i].remedy != items[i - 1].remedy)) {
            buffer_append_format(text, "; %s", items[i].remedy);
        }
        if (others > 0) {
            buffer_append_format(text, MIRROR_MORE_FORMAT, others);
        }
        buffer_append(text, "\n", 1);
        i += others;
    }
}

void mirror_append_differences(const struct mirror_run *run, struct buffer *text, struct string link,
                               const struct mirror_differences *list)
{
    const char *doubt = mirror_differences_doubt(list);
    char time[DURATION_TEXT_MAX];

    if (list->count == 0 && doubt == NULL) {
        return;
    }
    buffer_append_format(text, "\nDifferences between link ");
    text_append_shown(text, link);
    buffer_append_format(text, " and its source");
    if (list->age_ms > 0) {
        buffer_append_format(text, ", compared %s ago", duration_round(list->age_ms, time));
    }
    buffer_append_format(text, ":\n");
    append_differences(text, list->items, list->count, mirror_has_option(run, "details"));
    if (doubt != NULL) {
        buffer_append_format(text, "  %-9s%s\n", "unknown", doubt);
    }
    if (list->unaccepted > 0) {
        char advice[ADVICE_SIZE];

        (void)snprintf(advice, sizeof(advice), "Mend each loss, or accept it: millrace mirror accept %.*s KIND:SUBJECT",
                       STRING_ARGS(mirror_link_name_valid(link) ? link : STRING("LINK")));
        cli_append_commands(text, string_of(advice));
        buffer_append(text, "\n", 1);
    }
}

static void note_text(struct buffer *text)
{
    if (text->size > 0) {
        (void)fwrite(text->data, 1, text->size, stderr);
    }
    buffer_deinit(text);
}

void mirror_note_differences(const struct mirror_run *run, const struct mirror_differences *list)
{
    struct buffer text = {0};

    mirror_append_differences(run, &text, run->link, list);
    note_text(&text);
}

struct mirror_differences mirror_checked_differences(struct mirror_run *run)
{
    const struct mirror_view *view = &run->status.view;
    struct mirror_differences list =
        mirror_differences_of(view, view->link_count > 0 ? view->links : NULL, &run->result, &run->arena);

    mirror_differences_narrow(&list, run->patterns, run->pattern_count);
    return list;
}

struct mirror_differences mirror_latest_differences(struct mirror_run *run)
{
    const struct mirror_differences *known = &run->status.view.links[0].differences;
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_CHECK);

    task.as_stored = true;
    if (mirror_run_task(run, "check link", &task, true) != NULL) {
        const struct mirror_differences fresh = mirror_checked_differences(run);

        if (fresh.state == MIRROR_COMPARISON_CURRENT || fresh.unaccepted >= known->unaccepted) {
            return fresh;
        }
    }
    cli_note("going on with the differences that were last known");
    return *known;
}

static bool names_difference(struct string pattern, const struct mirror_differences *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (mirror_pattern_matches(pattern, list->items[i].name)) {
            return true;
        }
    }
    return false;
}

static int compare_with_difference(const void *name, const void *item)
{
    return string_compare(*(const struct string *)name, ((const struct mirror_difference *)item)->name);
}

static bool has_difference(const struct mirror_differences *list, struct string name)
{
    const size_t size = sizeof(*list->items);

    return list->count > 0 && (bsearch(&name, list->items, list->unaccepted, size, compare_with_difference) != NULL ||
                               bsearch(&name, list->items + list->unaccepted, list->count - list->unaccepted, size,
                                       compare_with_difference) != NULL);
}

/* Takes the named differences from a new check, and from the agent those that the check lacks: the source may be gone.
 * False if a name matches none. */
static bool choose_differences(struct mirror_run *run, struct mirror_differences *chosen)
{
    const struct mirror_view *view = &run->status.view;
    const struct mirror_differences *known = &view->links[0].differences;
    struct mirror_task task = mirror_task_for(run, MIRROR_TASK_CHECK);

    task.as_stored = true;
    const struct mirror_task_result *check = mirror_run_task(run, "check link", &task, true);
    const struct mirror_differences fresh = mirror_differences_of(view, view->links, check, &run->arena);

    if (check == NULL) {
        cli_note("going on with the differences that were last known");
    }
    *chosen = (struct mirror_differences){.state = fresh.state, .age_ms = fresh.age_ms};
    chosen->items = arena_need(&run->arena, fresh.count + known->count + 1, sizeof(*chosen->items));
    for (size_t i = 0; i < fresh.count + known->count; i++) {
        const struct mirror_difference *item = i < fresh.count ? &fresh.items[i] : &known->items[i - fresh.count];

        if (mirror_patterns_find(run->patterns, run->pattern_count, item->name) != NULL &&
            (i < fresh.count || !has_difference(&fresh, item->name))) {
            chosen->items[chosen->count++] = *item;
        }
    }
    for (int32_t i = 0; i < run->pattern_count; i++) {
        if (!names_difference(run->patterns[i].text, chosen)) {
            cli_error("link %s has no difference %s; nothing was accepted", run->link.data, run->patterns[i].text.data);
            cli_hint("give KIND:SUBJECT or 'KIND:*', as listed by: millrace mirror check %s", run->link.data);
            return false;
        }
    }
    return true;
}

static int accept_differences(struct mirror_run *run)
{
    const bool dry_run = mirror_has_option(run, "dry-run");
    struct mirror_differences chosen;
    struct buffer text = {0};

    if (!mirror_load_link(run, true) || !choose_differences(run, &chosen)) {
        return EXIT_FAILED;
    }
    struct mirror_change change = mirror_accept_change(run->link, chosen.items, chosen.count, &run->arena);
    const int32_t count = change.accepted_count;

    append_differences(&text, chosen.items, chosen.count, true);
    note_text(&text);
    if (!mirror_validate(run, "accept differences of", &change, 1) ||
        (!dry_run && !(confirm_if_asked(run->cli, "accept %d difference%s", count, plural_s(count)) &&
                       mirror_apply(run, "accept differences of", &change, 1)))) {
        return EXIT_FAILED;
    }
    for (size_t i = 0; !dry_run && i < chosen.count; i++) {
        chosen.items[i].accepted = true;
    }
    if (run->cli->json) {
        json_member_string(cli_json_begin(run->cli), "link", run->link);
        mirror_differences_json(&chosen, &run->cli->writer);
        cli_json_end(run->cli);
    }
    cli_note(dry_run ? "dry run: nothing was changed" : "accepted; a loss that grows is reported again");
    return EXIT_DONE;
}

int mirror_accept_command(struct cli *cli)
{
    return mirror_run(cli, accept_differences);
}
