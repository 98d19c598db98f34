/* See replace_file.h. */
#include "cli/client/replace_file.h"

#include "cli/client/cli.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Stores the path of `name` in the directory of `path`. False: it is too long, and errno says so. */
static bool sibling_path(const char *path, const char *name, char sibling[PATH_MAX])
{
    const char *slash = strrchr(path, '/');

    if (snprintf(sibling, PATH_MAX, "%.*s%s", slash != NULL ? (int)(slash + 1 - path) : 0, path, name) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return false;
    }
    return true;
}

static bool sync_directory_of(const char *path)
{
    char directory[PATH_MAX];
    const int descriptor = sibling_path(path, ".", directory) ? open(directory, O_RDONLY | O_CLOEXEC) : -1;
    const bool synced = descriptor >= 0 && fsync(descriptor) == 0;

    if (descriptor >= 0) {
        (void)close(descriptor);
    }
    return synced;
}

bool cli_replace_file(const char *path, struct bytes contents, mode_t mode)
{
    char temporary[PATH_MAX];
    const int descriptor = sibling_path(path, ".new-XXXXXX", temporary) ? mkstemp(temporary) : -1;
    FILE *file = descriptor >= 0 ? fdopen(descriptor, "w") : NULL;
    bool good = file != NULL && fwrite(contents.data, 1, contents.size, file) == contents.size && fflush(file) == 0;

    if (good) {
        (void)fchmod(descriptor, mode); /* not every file system has permissions; mkstemp has set 0600 */
        good = fsync(descriptor) == 0;
    }
    good = (file == NULL || fclose(file) == 0) && good && rename(temporary, path) == 0 && sync_directory_of(path);
    if (!good) {
        cli_error("cannot write %s: %s", path, strerror(errno));
        cli_hint("check the free disk space and the directory's permissions");
    }
    if (!good && descriptor >= 0) {
        (void)unlink(temporary);
    }
    return good;
}
