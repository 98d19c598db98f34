/* See permissions.h. */
#include "common/runtime/permissions.h"

#include "common/trace/trace.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Whether the directory is sticky, or has an entry that is sticky or that another account than root owns. */
static bool is_shared(const char *path)
{
    DIR *directory = opendir(path);
    bool shared = directory == NULL;

    for (const struct dirent *entry; !shared && (entry = readdir(directory)) != NULL;) {
        struct stat facts;

        shared = strcmp(entry->d_name, "..") != 0 &&
                 fstatat(dirfd(directory), entry->d_name, &facts, AT_SYMLINK_NOFOLLOW) == 0 &&
                 ((facts.st_mode & S_ISVTX) != 0 || (facts.st_uid != geteuid() && facts.st_uid != 0));
    }
    if (directory != NULL) {
        (void)closedir(directory);
    }
    return shared;
}

/* Linux clears the setgid bit in a chmod by an owner that is not in the file's group. */
static bool would_lose_setgid(const struct stat *facts)
{
    return (facts->st_mode & S_ISGID) != 0 && geteuid() != 0 && facts->st_gid != getegid() &&
           !group_member(facts->st_gid);
}

/* Returns why other accounts keep their access to `path`; NULL if they have none now, or if it does not exist. */
static const char *close_path(const char *path)
{
    struct stat facts;

    if (stat(path, &facts) != 0 || (facts.st_mode & S_IRWXO) == 0 ||
        !(S_ISREG(facts.st_mode) || S_ISDIR(facts.st_mode))) {
        return NULL;
    }
    if (facts.st_uid != geteuid()) {
        return "it belongs to another account";
    }
    if (S_ISDIR(facts.st_mode) && is_shared(path)) {
        return "other accounts use it too";
    }
    if (would_lose_setgid(&facts)) {
        return "it would lose its setgid bit, because this account is not in its group";
    }
    return chmod(path, facts.st_mode & ALLPERMS & ~(mode_t)S_IRWXO) == 0 ? NULL : strerror(errno);
}

/* The event is no warning, because it is ordinary: a Kubernetes volume belongs to root, for example. */
static bool close_or_log(const char *path)
{
    const char *why = close_path(path);

    if (why != NULL) {
        trace_info("path_stays_open", T_TEXT("path", path), T_TEXT("why", why));
    }
    return why == NULL;
}

bool permissions_close_directory(const char *path)
{
    return close_or_log(path);
}

void permissions_close_subdirectory(const char *directory, const char *name)
{
    char path[PATH_MAX];

    if (snprintf(path, sizeof(path), "%s/%s", directory, name) < (int)sizeof(path)) {
        (void)close_path(path);
    }
}

void permissions_close_audit_log(const char *path, int32_t backups)
{
    char sibling[PATH_MAX];

    if (path == NULL || path[0] == '\0') {
        return;
    }
    (void)close_or_log(path);
    (void)snprintf(sibling, sizeof(sibling), "%s.lock", path);
    (void)close_path(sibling);
    /* An interrupted rotation leaves a gap in the numbers, and a lowered limit leaves files beyond it. */
    for (int32_t number = 1;; number++) {
        (void)snprintf(sibling, sizeof(sibling), "%s.%d", path, (int)number);
        if (number > backups && access(sibling, F_OK) != 0) {
            return;
        }
        (void)close_or_log(sibling);
    }
}
