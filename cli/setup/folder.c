/* Reads and writes the folder of a cluster's files: see setup.h. */
#include "cli/client/replace_file.h"
#include "cli/setup/setup.h"
#include "cli/text/text_file.h"
#include "common/config/properties.h"

#include <errno.h>
#include <ftw.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLDER_DEPTH 3

bool setup_locate(struct setup *setup, const char *path)
{
    char resolved[PATH_MAX];
    char copy[PATH_MAX];

    setup->folder_given = path;
    if (realpath(path, resolved) != NULL) {
        setup->folder = SETUP_TEXT(setup, "%s", resolved);
        return true;
    }
    if (errno != ENOENT || path[0] == '\0' || snprintf(copy, sizeof(copy), "%s", path) >= PATH_MAX ||
        realpath(dirname(copy), resolved) == NULL) {
        cli_error("cannot use the folder \"%s\": %s", path, strerror(errno));
        return false;
    }
    (void)snprintf(copy, sizeof(copy), "%s", path);
    setup->folder = SETUP_TEXT(setup, "%s/%s", resolved, basename(copy));
    return true;
}

const char *setup_take_text(struct setup *setup, struct buffer *text)
{
    const char *copy = arena_copy_string(&setup->arena, (struct string){(const char *)text->data, text->size}).data;

    buffer_deinit(text);
    return copy != NULL ? copy : "";
}

bool setup_read_path(struct setup *setup, const char *path, bool required, const char **text)
{
    struct buffer contents = {0};
    int error = property_file_read(path, &contents);

    error = contents.size > PROPERTIES_FILE_MAX ? EFBIG : error;
    *text = setup_take_text(setup, &contents);
    if ((error == ENOENT || error == ENOTDIR) && !required) {
        *text = NULL;
    } else if (error != 0) {
        cli_error("cannot read %s: %s", path, text_file_error(error));
        return false;
    }
    return true;
}

bool setup_read(struct setup *setup, const char *name, bool required, const char **text)
{
    for (const struct setup_file *file = setup->files; file != NULL; file = file->next) {
        if (strcmp(file->name, name) == 0) {
            *text = file->text;
            return true;
        }
    }
    return setup_read_path(setup, SETUP_TEXT(setup, "%s/%s", setup->folder, name), required, text);
}

void setup_plan(struct setup *setup, const char *name, const char *text)
{
    struct buffer present = {0};
    const int error = property_file_read(SETUP_TEXT(setup, "%s/%s", setup->folder, name), &present);

    if (text == NULL ? error != ENOENT
                     : error != 0 || !string_is((struct string){(const char *)present.data, present.size}, text)) {
        struct setup_file *file = arena_need(&setup->arena, 1, sizeof(*file));

        *file = (struct setup_file){.name = name, .text = text};
        *setup->files_end = file;
        setup->files_end = &file->next;
    }
    buffer_deinit(&present);
}

static bool write_file(struct setup *setup, const char *root, const struct setup_file *file)
{
    for (const char *slash = strchr(file->name, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        /* A failure shows when the file is created. */
        (void)mkdir(SETUP_TEXT(setup, "%s/%.*s", root, (int)(slash - file->name), file->name), 0700);
    }
    return cli_replace_file(SETUP_TEXT(setup, "%s/%s", root, file->name), bytes_of_string(string_of(file->text)), 0600);
}

/* Also deletes the file's subfolder if that becomes empty. */
static bool delete_file(struct setup *setup, const char *root, const char *name)
{
    const char *slash = strrchr(name, '/');

    if (unlink(SETUP_TEXT(setup, "%s/%s", root, name)) != 0) {
        cli_error("cannot delete %s/%s: %s", root, name, strerror(errno));
        return false;
    }
    if (slash != NULL) {
        (void)rmdir(SETUP_TEXT(setup, "%s/%.*s", root, (int)(slash - name), name));
    }
    return true;
}

static bool write_planned(struct setup *setup, const char *root)
{
    bool done = true;

    for (const struct setup_file *file = setup->files; done && file != NULL; file = file->next) {
        done = file->text != NULL ? write_file(setup, root, file) : delete_file(setup, root, file->name);
    }
    return done;
}

const char *setup_removed_folder(struct setup *setup, const struct setup_host *host)
{
    const int32_t controller = setup_server_id(setup, host, SETUP_CONTROLLER);

    return SETUP_TEXT(setup, "removed/%d-%s", controller > host->id ? controller : host->id, host->name);
}

static bool move_leaving_hosts(struct setup *setup)
{
    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (!host->leaves) {
            continue;
        }
        const char *name = setup_removed_folder(setup, host);
        const char *from = SETUP_TEXT(setup, "%s/hosts/%s", setup->folder, host->name);

        (void)mkdir(SETUP_TEXT(setup, "%s/removed", setup->folder), 0700);
        if (rename(from, SETUP_TEXT(setup, "%s/%s", setup->folder, name)) != 0) {
            cli_error("cannot move %s to %s: %s", from, name, strerror(errno));
            cli_hint("the other files are written; move it out of hosts/, and go on with next-steps.txt");
            return false;
        }
        cli_note("moved the files of %s to %s", host->name, name);
    }
    return true;
}

static int remove_entry(const char *path, const struct stat *info UNUSED, int kind UNUSED, struct FTW *walk UNUSED)
{
    return remove(path);
}

bool setup_write(struct setup *setup)
{
    char draft[PATH_MAX];

    if (setup->old_count > 0) {
        return write_planned(setup, setup->folder) && move_leaving_hosts(setup);
    }
    (void)snprintf(draft, sizeof(draft), "%s.new-XXXXXX", setup->folder);
    if (mkdtemp(draft) == NULL) {
        cli_error("cannot create %s: %s", setup->folder, strerror(errno));
        return false;
    }
    bool done = write_planned(setup, draft);

    if (done && rename(draft, setup->folder) != 0) {
        cli_error("cannot create %s: %s", setup->folder, strerror(errno));
        done = false;
    }
    if (!done) {
        (void)nftw(draft, remove_entry, FOLDER_DEPTH, FTW_DEPTH | FTW_PHYS);
    }
    return done;
}
