/* See profiles.h. */
#include "cli/client/profiles.h"

#include "cli/client/cli.h"
#include "cli/client/replace_file.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SELECTION "current-profile"

bool profile_name_is_valid(const char *name)
{
    const size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    return name[size] == '\0' && size <= PROFILE_NAME_MAX && isalnum((unsigned char)name[0]);
}

/* ~/.config followed by the two texts; false, silently, without a usable HOME. */
static bool config_path(const char *middle, const char *end, char path[PROFILE_PATH_MAX])
{
    const char *home = getenv("HOME");

    return home != NULL && home[0] != '\0' &&
           snprintf(path, PROFILE_PATH_MAX, "%s/.config%s%s", home, middle, end) < PROFILE_PATH_MAX;
}

bool profile_path(const char *name, char path[PROFILE_PATH_MAX])
{
    if (name != NULL && !profile_name_is_valid(name)) {
        cli_error("\"%s\" is not a profile name", name);
        cli_hint("use at most %d letters, digits, '.', '_' and '-', and begin with a letter or digit",
                 PROFILE_NAME_MAX);
        return false;
    }
    if (!config_path("/millrace/profiles/", name != NULL ? name : "", path)) {
        cli_error("profiles are kept in ~/.config/millrace, but HOME is not set or too long");
        return false;
    }
    return true;
}

bool profile_find(const char *name, char path[PROFILE_PATH_MAX])
{
    struct stat info;

    if (!profile_path(name, path)) {
        return false;
    }
    if (lstat(path, &info) != 0) {
        cli_error("cannot find the profile %s: %s: %s", name, path, strerror(errno));
        cli_hint("list the profiles: millrace profile ls");
        return false;
    }
    return true;
}

bool profile_read(const char *name, struct property_options *properties)
{
    char path[PROFILE_PATH_MAX];

    property_options_init(properties);
    return profile_find(name, path) && property_options_add_file(properties, "profile ", path);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

bool profile_read_names(struct buffer *names)
{
    char path[PROFILE_PATH_MAX];

    if (!profile_path(NULL, path)) {
        return false;
    }
    DIR *directory = opendir(path);

    if (directory == NULL && errno == ENOENT) {
        return true;
    }
    if (directory == NULL) {
        cli_error("cannot read %s: %s", path, strerror(errno));
        return false;
    }
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        if (profile_name_is_valid(entry->d_name)) {
            memcpy(buffer_reserve(names, PROFILE_NAME_SIZE), entry->d_name, strlen(entry->d_name) + 1);
            names->size += PROFILE_NAME_SIZE;
        }
    }
    (void)closedir(directory);
    if (names->size > 0) {
        qsort(names->data, names->size / PROFILE_NAME_SIZE, PROFILE_NAME_SIZE, compare_names);
    }
    return true;
}

bool profile_key_names_cluster(const char *key)
{
    return strcmp(key, "bootstrap") == 0 || strcmp(key, "controllers") == 0 || strcmp(key, "cluster.id") == 0 ||
           strcmp(key, PROFILE_KNOWN_CONTROLLERS) == 0;
}

/* Escapes backslashes, control characters, a leading blank and the characters of `special`. */
static void append_escaped(struct buffer *out, const char *text, const char *special)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ') {
            buffer_append_format(out, "\\u%04x", (unsigned)*at);
        } else {
            const bool escaped = *at == '\\' || (*at == ' ' && at == text) || strchr(special, *at) != NULL;

            buffer_append_format(out, "%s%c", escaped ? "\\" : "", *at);
        }
    }
}

void profile_append_property(struct buffer *out, const char *key, const char *value)
{
    append_escaped(out, key, " =:#!");
    buffer_append(out, "=", 1);
    append_escaped(out, value, "");
    buffer_append(out, "\n", 1);
}

static bool write_private(const char *path, struct bytes text)
{
    static const char *const directories[] = {"", "/millrace", "/millrace/profiles"};
    char directory[PROFILE_PATH_MAX];

    for (size_t i = 0; i < ARRAY_COUNT(directories); i++) {
        if (config_path(directories[i], "", directory)) {
            (void)mkdir(directory, 0700); /* a failure shows when the file is created */
        }
    }
    return cli_replace_file(path, text, 0600);
}

bool profile_write(const char *name, const struct buffer *text)
{
    char path[PROFILE_PATH_MAX];

    return profile_path(name, path) && write_private(path, buffer_bytes(text));
}

/* profile_selected without its error line. `path` receives the file's path. */
static bool read_selection(char name[PROFILE_NAME_MAX + 1], char path[PROFILE_PATH_MAX])
{
    char line[PROFILE_NAME_MAX + 2] = "";
    struct stat info;

    name[0] = '\0';
    if (!config_path("/millrace/", SELECTION, path) || lstat(path, &info) != 0) {
        return true;
    }
    FILE *file = fopen(path, "re");

    if (file != NULL) {
        if (fgets(line, sizeof(line), file) == NULL) {
            line[0] = '\0';
        }
        (void)fclose(file);
    }
    line[strcspn(line, "\r\n")] = '\0';
    if (!profile_name_is_valid(line)) {
        return false;
    }
    memcpy(name, line, strlen(line) + 1);
    return true;
}

bool profile_selected(char name[PROFILE_NAME_MAX + 1])
{
    char path[PROFILE_PATH_MAX];

    if (!read_selection(name, path)) {
        cli_error("%s is unreadable or does not hold the name of a profile", path);
        cli_hint("select one: millrace profile use NAME; or none: millrace profile use --none");
        return false;
    }
    return true;
}

bool profile_peek_default(char name[PROFILE_NAME_MAX + 1], struct buffer *text)
{
    const char *named = getenv("MILLRACE_PROFILE");
    char path[PROFILE_PATH_MAX];

    if (named != NULL ? !profile_name_is_valid(named) : !read_selection(name, path)) {
        return false;
    }
    if (named != NULL) {
        memcpy(name, named, strlen(named) + 1);
    }
    return name[0] != '\0' && config_path("/millrace/profiles/", name, path) && property_file_read(path, text) == 0;
}

bool profile_select(const char *name)
{
    char path[PROFILE_PATH_MAX];
    char line[PROFILE_NAME_MAX + 2];

    if (!profile_path(name, path) || !config_path("/millrace/", SELECTION, path)) {
        return false;
    }
    if (name != NULL) {
        snprintf(line, sizeof(line), "%s\n", name);
        return write_private(path, bytes_of_string(string_of(line)));
    }
    if (unlink(path) != 0 && errno != ENOENT) {
        cli_error("cannot remove %s: %s", path, strerror(errno));
        return false;
    }
    return true;
}
