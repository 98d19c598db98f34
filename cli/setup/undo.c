/* The way back from a mistyped --replace, --remove or --restore: see setup.h. Repeating such a run would not help,
 * because it would start from hosts and a cluster id that have never run. */
#include "cli/client/profiles.h"
#include "cli/setup/setup.h"

#include <unistd.h>

#define RESTORE_OPTION "--restore-from-store "
#define LINE(script, ...) (buffer_append_format(script, __VA_ARGS__), buffer_append(script, "\n", 1))

/* The copies are written before any file changes. */
static void plan_first(struct setup *setup, const char *name, const char *text)
{
    struct setup_file *file = arena_need(&setup->arena, 1, sizeof(*file));

    *file = (struct setup_file){.name = name, .text = text, .next = setup->files};
    setup->files_end = setup->files == NULL ? &file->next : setup->files_end;
    setup->files = file;
}

static bool undo_files(struct setup *setup, const char *kept, struct buffer *script)
{
    for (const struct setup_file *file = setup->files; file != NULL; file = file->next) {
        const char *name = setup_quote(setup, file->name);
        const char *before = NULL;

        if (!setup_read_path(setup, SETUP_TEXT(setup, "%s/%s", setup->folder, file->name), false, &before)) {
            return false;
        }
        if (before == NULL) {
            LINE(script, "rm -f %s", name);
        } else {
            plan_first(setup, SETUP_TEXT(setup, "%s/%s", kept, file->name), before);
            LINE(script, "install -D -m 600 %s/%s %s", kept, name, name);
        }
    }
    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        const char *place = setup_quote(setup, SETUP_TEXT(setup, "hosts/%s", host->name));

        if (host->leaves) {
            LINE(script, "[ -d %s ] || mv %s %s", place, setup_quote(setup, setup_removed_folder(setup, host)), place);
        } else if (host->added) {
            LINE(script, "rm -rf %s", place);
        }
    }
    return true;
}

/* A profile is not copied, because it may hold the password of a user that the folder does not know. */
static bool undo_profile(struct setup *setup, const struct setup_file *profile, struct buffer *script)
{
    static const char *const keys[] = {"bootstrap", "controllers", PROFILE_KNOWN_CONTROLLERS, "cluster.id"};
    char path[PROFILE_PATH_MAX];
    const char *before = NULL;

    if (!profile_path(profile->name, path) || !setup_read_path(setup, path, false, &before)) {
        return false;
    }
    const char *quoted = setup_quote(setup, path);

    if (before == NULL) {
        LINE(script, "rm -f %s", quoted);
    }
    for (size_t i = 0; before != NULL && i < ARRAY_COUNT(keys); i++) {
        const char *value = setup_property(setup, before, keys[i]);

        if (value != NULL && !string_is(string_of(setup_property(setup, profile->text, keys[i])), value)) {
            LINE(script, "[ ! -f %s ] || { sed -i '/^%s=/d' %s; echo %s >>%s; }", quoted, keys[i], quoted,
                 setup_quote(setup, SETUP_TEXT(setup, "%s=%s", keys[i], value)), quoted);
        }
    }
    return true;
}

static bool warn_of_earlier_restore(struct setup *setup)
{
    const char *steps = NULL;

    if (!setup_read_path(setup, SETUP_TEXT(setup, "%s/next-steps.txt", setup->folder), false, &steps)) {
        return false;
    }
    const char *id = steps != NULL ? strstr(steps, RESTORE_OPTION) : NULL;

    if (id != NULL) {
        id += strlen(RESTORE_OPTION);
        cli_note("warning: the last change prepared a restore of cluster %.*s, and this one restores its successor; "
                 "if that has never run, undo both changes, the later one first, and begin again",
                 (int)strcspn(id, " \n"), id);
    }
    return true;
}

bool setup_plan_undo(struct setup *setup)
{
    struct buffer script = {0};
    int number = 1;

    while (access(SETUP_TEXT(setup, "%s/" SETUP_EARLIER "%d", setup->folder, number), F_OK) == 0) {
        number++;
    }
    const char *kept = SETUP_TEXT(setup, SETUP_EARLIER "%d", number);

    LINE(&script, "# Undoes one run of millrace generate cluster, in this folder and the profiles, but on no host.");
    LINE(&script, "set -e\ncd \"$(dirname \"$0\")/../..\"");
    LINE(&script, "[ ! -d " SETUP_EARLIER "%d ] || { echo 'undo the later changes first' >&2; exit 1; }", number + 1);
    bool done = undo_files(setup, kept, &script) && (setup->change != SETUP_RESTORE || warn_of_earlier_restore(setup));

    for (const struct setup_file *profile = setup->profiles; done && profile != NULL; profile = profile->next) {
        done = undo_profile(setup, profile, &script);
    }
    LINE(&script, "rm -r %s", kept);
    setup->undo = SETUP_TEXT(setup, "%s/undo.sh", kept);
    plan_first(setup, setup->undo, setup_take_text(setup, &script));
    return done;
}
