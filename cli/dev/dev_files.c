/* Making and removing the files of a local cluster: see dev_files.h. `cluster` is written first and removed last: as
 * long as anything else is there, `down --purge` finds it. */
#include "cli/dev/dev_files.h"

#include "cli/client/cli.h"
#include "cli/client/replace_file.h"
#include "cli/dev/dev_registry.h"
#include "cli/dev/dev_secure.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Room for the longest name in the directory. */
#define FILE_PATH_MAX (DEV_PATH_MAX + 64)

static const char *const member_suffixes[] = {".properties", ".log", ".pid"};

bool dev_make_directory(const char *path)
{
    if (mkdir(path, 0750) == 0 || errno == EEXIST) {
        return true;
    }
    cli_error("cannot create the directory %s: %s", path, strerror(errno));
    cli_hint("choose another directory with --dir");
    return false;
}

bool dev_file_has_line(const char *path, const char *line)
{
    FILE *file = fopen(path, "re");
    char text[4096];
    bool found = false;

    while (file != NULL && !found && fgets(text, sizeof(text), file) != NULL) {
        found = string_is((struct string){text, strcspn(text, "\n")}, line);
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return found;
}

bool dev_write_text(const char *path, const struct buffer *text, bool secret)
{
    struct stat existing;

    /* An existing file may have the user's edits. A new one is not worth a sync, which would slow down `dev up`. */
    if (lstat(path, &existing) == 0 && S_ISREG(existing.st_mode)) {
        return cli_replace_file(path, buffer_bytes(text), existing.st_mode & 0777);
    }
    const int descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, secret ? 0600 : 0640);
    FILE *file = descriptor >= 0 ? fdopen(descriptor, "w") : NULL;

    if (file != NULL && fwrite(text->data, 1, text->size, file) == text->size) {
        if (fclose(file) == 0) {
            return true;
        }
        file = NULL;
    }
    cli_error("cannot write %s: %s", path, strerror(errno));
    cli_hint("check the free disk space and the directory's permissions");
    if (file != NULL) {
        (void)fclose(file);
    }
    return false;
}

static const char *data_path(const struct dev_cluster *cluster, const struct dev_member *member,
                             char path[FILE_PATH_MAX])
{
    snprintf(path, FILE_PATH_MAX, "%s/data/%s-%d", cluster->directory, dev_role_name(member->role), member->id);
    return path;
}

static const char *store_path(const struct dev_cluster *cluster, char path[FILE_PATH_MAX])
{
    (void)snprintf(path, FILE_PATH_MAX, "%s/store", cluster->directory);
    return path;
}

/* Whether nothing has the name yet; false after an error line. */
static bool name_free(const char *path)
{
    struct stat info;

    if (lstat(path, &info) != 0 && errno == ENOENT) {
        return true;
    }
    cli_error("%s already exists and does not belong to a local cluster", path);
    cli_hint("choose a separate directory for the cluster with --dir");
    return false;
}

static bool names_free(const struct dev_cluster *cluster)
{
    static const char *const names[] = {"cluster", "profile", "data", "tls", "client.properties"};
    char path[FILE_PATH_MAX];

    for (size_t i = 0; i < ARRAY_COUNT(names) - (cluster->secure ? 0 : 2); i++) {
        snprintf(path, sizeof(path), "%s/%s", cluster->directory, names[i]);
        if (!name_free(path)) {
            return false;
        }
    }
    if (cluster->tiered && !name_free(store_path(cluster, path))) {
        return false;
    }
    for (size_t i = 0; i < cluster->member_count; i++) {
        for (size_t k = 0; k < ARRAY_COUNT(member_suffixes); k++) {
            dev_member_path(cluster, &cluster->members[i], member_suffixes[k], path);
            if (!name_free(path)) {
                return false;
            }
        }
    }
    return true;
}

static bool write_members(const struct dev_cluster *cluster, const struct string extra[2], struct buffer *text)
{
    char path[FILE_PATH_MAX];
    bool ok = true;

    for (size_t i = 0; i < cluster->member_count && ok; i++) {
        const struct dev_member *member = &cluster->members[i];

        buffer_clear(text);
        dev_member_properties(cluster, member, extra[member->role], text);
        dev_member_path(cluster, member, ".properties", path);
        ok = dev_write_text(path, text, cluster->secure) && dev_make_directory(data_path(cluster, member, path));
    }
    return ok;
}

static bool write_profile(const struct dev_cluster *cluster, struct buffer *text)
{
    char path[FILE_PATH_MAX];

    buffer_clear(text);
    buffer_append_format(text, "# Written by millrace dev up.\nbootstrap=");
    dev_cluster_addresses(cluster, DEV_NODE, text);
    buffer_append_format(text, "\ncontrollers=");
    dev_cluster_addresses(cluster, DEV_CONTROLLER, text);
    buffer_append_format(text, "\ncluster.id=%s\n", cluster->cluster_id);
    if (cluster->secure) {
        dev_secure_client_lines(cluster, text);
    }
    snprintf(path, sizeof(path), "%s/profile", cluster->directory);
    return dev_write_text(path, text, cluster->secure);
}

static bool write_all(const struct dev_cluster *cluster, const struct string extra[2], struct buffer *text)
{
    char path[FILE_PATH_MAX];

    dev_cluster_format(cluster, text);
    snprintf(path, sizeof(path), "%s/cluster", cluster->directory);
    if (!dev_write_text(path, text, cluster->secure)) {
        return false;
    }
    snprintf(path, sizeof(path), "%s/data", cluster->directory);
    if (cluster->secure && !dev_secure_make(cluster)) {
        return false;
    }
    if (!dev_make_directory(path) || !write_members(cluster, extra, text)) {
        return false;
    }
    if (cluster->tiered && !dev_make_directory(store_path(cluster, path))) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "%s/links", cluster->directory);
    return dev_make_directory(path) && write_profile(cluster, text);
}

/* Appends the lines of the file, but takes those that identify a member from `own`, unless that is empty. HTTP stays
 * off if it is off. The lines that say where the controllers are are replaced by their present addresses. */
static bool inherit_properties(const struct dev_cluster *cluster, const char *path, struct string own,
                               struct buffer *out)
{
    static const char *const keys[] = {"node.id",  "listeners",        "advertised.listeners",
                                       "log.dirs", "metadata.log.dir", "http.port"};
    FILE *file = fopen(path, "re");
    char line[2 * DEV_PATH_MAX];

    if (file == NULL) {
        cli_error("cannot read %s: %s", path, strerror(errno));
        return false;
    }
    while (fgets(line, sizeof(line), file) != NULL) {
        const char *key = NULL;

        for (size_t i = 0; i < ARRAY_COUNT(keys) && own.size > 0; i++) {
            key = properties_find(string_of(line), keys[i]).data != NULL ? keys[i] : key;
        }
        if (key != NULL && !string_is(properties_find(string_of(line), "http.port"), "0")) {
            buffer_append_format(out, "%s=%.*s\n", key, STRING_ARGS(properties_find(own, key)));
        } else if (properties_find(string_of(line), "controller.quorum.voters").data == NULL &&
                   properties_find(string_of(line), "controller.quorum.bootstrap.servers").data == NULL) {
            buffer_append(out, line, strlen(line));
        }
    }
    (void)fclose(file);
    buffer_append_format(out, "%scontroller.quorum.bootstrap.servers=",
                         out->size > 0 && out->data[out->size - 1] != '\n' ? "\n" : "");
    dev_cluster_addresses(cluster, DEV_CONTROLLER, out);
    buffer_append(out, "\n", 1);
    return true;
}

bool dev_files_drop_voters(const struct dev_cluster *cluster)
{
    char path[FILE_PATH_MAX];
    struct buffer text;
    bool ok = true;

    buffer_init(&text);
    for (size_t i = 0; i < cluster->member_count && ok; i++) {
        buffer_clear(&text);
        dev_member_path(cluster, &cluster->members[i], ".properties", path);
        ok = inherit_properties(cluster, path, STRING(""), &text) && dev_write_text(path, &text, cluster->secure);
    }
    buffer_deinit(&text);
    return ok;
}

bool dev_files_add(const struct dev_cluster *cluster, const struct dev_member *member)
{
    char path[FILE_PATH_MAX];
    char url[DEV_URL_SIZE];
    struct buffer own;
    struct buffer text;
    bool ok;

    buffer_init(&own);
    buffer_init(&text);
    dev_member_properties(cluster, member, STRING(""), &own);
    dev_member_path(cluster, member - 1, ".properties", path);
    ok = inherit_properties(cluster, path, (struct string){(const char *)own.data, own.size}, &text) &&
         name_free(data_path(cluster, member, path));
    dev_member_path(cluster, member, ".properties", path);
    ok = ok && name_free(path) && dev_write_text(path, &text, cluster->secure) &&
         dev_make_directory(data_path(cluster, member, path));
    if (ok && dev_registry_url(cluster, member, url)) {
        ok = dev_registry_set(cluster, member, dev_registry_port(cluster, member));
    }
    buffer_clear(&text);
    dev_cluster_format(cluster, &text);
    (void)snprintf(path, sizeof(path), "%s/cluster", cluster->directory);
    ok = ok && dev_write_text(path, &text, cluster->secure) && write_profile(cluster, &text);
    buffer_deinit(&own);
    buffer_deinit(&text);
    return ok;
}

bool dev_files_mend(const struct dev_cluster *cluster)
{
    char path[FILE_PATH_MAX];
    struct buffer text;

    snprintf(path, sizeof(path), "%s/profile", cluster->directory);
    if (access(path, F_OK) == 0) {
        return true;
    }
    buffer_init(&text);
    const bool ok = write_profile(cluster, &text);

    buffer_deinit(&text);
    return ok;
}

bool dev_files_make(const struct dev_cluster *cluster, const struct string extra[2])
{
    struct buffer text;
    bool ok;

    if (!names_free(cluster)) {
        return false;
    }
    buffer_init(&text);
    ok = write_all(cluster, extra, &text);
    buffer_deinit(&text);
    if (!ok) {
        (void)dev_files_remove(cluster);
    }
    return ok;
}

static int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *place)
{
    (void)info;
    (void)kind;
    (void)place;
    return remove(path);
}

static bool remove_tree(const struct dev_cluster *cluster, const char *path)
{
    if (nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT) {
        return true;
    }
    cli_error("cannot remove %s: %s", path, strerror(errno));
    cli_hint("check the directory's permissions, then retry: millrace dev down --purge%s", cluster->option);
    return false;
}

bool dev_files_remove(const struct dev_cluster *cluster)
{
    char path[FILE_PATH_MAX];

    for (size_t i = 0; i < cluster->member_count; i++) {
        if (!remove_tree(cluster, data_path(cluster, &cluster->members[i], path))) {
            return false;
        }
    }
    if (cluster->tiered && !remove_tree(cluster, store_path(cluster, path))) {
        return false;
    }
    for (size_t i = 0; i < cluster->member_count; i++) {
        for (size_t k = 0; k < ARRAY_COUNT(member_suffixes); k++) {
            dev_member_path(cluster, &cluster->members[i], member_suffixes[k], path);
            (void)unlink(path);
        }
    }
    /* Stays if somebody else has put something into it. */
    snprintf(path, sizeof(path), "%s/data", cluster->directory);
    (void)rmdir(path);
    (void)snprintf(path, sizeof(path), "%s/links", cluster->directory);
    (void)rmdir(path);
    if (cluster->secure) {
        dev_secure_remove(cluster);
    }
    snprintf(path, sizeof(path), "%s/profile", cluster->directory);
    (void)unlink(path);
    snprintf(path, sizeof(path), "%s/cluster", cluster->directory);
    (void)unlink(path);
    return true;
}

void dev_files_leave(const struct dev_cluster *cluster)
{
    char path[FILE_PATH_MAX];
    struct stat info;

    snprintf(path, sizeof(path), "%s/lock", cluster->directory);
    /* Ours is empty: one with content was there before, and was only locked. */
    if (lstat(path, &info) == 0 && info.st_size == 0) {
        (void)unlink(path);
    }
    (void)rmdir(cluster->directory);
}
