/* See folder.h. Each call opens the folder, looks for the required object there, and works relative to that descriptor.
 * So it stays on one file system, whatever is mounted or unmounted meanwhile.
 *
 * An object is written and synced in INCOMING, which listings skip, and is then renamed. */
#include "common/runtime/store/folder.h"

#include "common/base/arena.h"
#include "common/base/memory.h"
#include "common/runtime/permissions.h"
#include "common/runtime/runtime.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define INCOMING ".incoming"
/* A file in INCOMING that was not written to for this long is left from a crash. */
#define INCOMING_STALE_SECONDS 3600
#define FOLDER_COPY_BYTES ((size_t)256 << 10)
/* Another server may remove an empty directory between its creation and the rename. */
#define RENAME_ATTEMPTS 8

struct folder_store {
    struct store store;
    char *url;
    const char *path;          /* the end of `url` */
    _Atomic int64_t swept_at;  /* seconds since 1970 */
    pthread_mutex_t mutex;     /* for `required` */
    char required[STORE_NAME_MAX];
};

/* For the present errno. */
static enum status folder_fail(struct store_call *call)
{
    const int error = errno;
    const enum status status = status_from_errno(error);
    char text[128];

    return store_fail(call, status == STATUS_DENIED || status == STATUS_NO_SPACE ? status : STATUS_IO, "%s",
                      strerror_r(error, text, sizeof(text)));
}

static int directory_open(int parent, const char *path)
{
    return openat(parent, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Opens the folder for a call about `name`. */
static enum status folder_enter(struct store *store, struct store_call *call, const char *name, int *root)
{
    struct folder_store *folder = CONTAINER_OF(store, struct folder_store, store);
    char required[STORE_NAME_MAX];
    struct stat found;

    pthread_mutex_lock(&folder->mutex);
    memcpy(required, folder->required, sizeof(required));
    pthread_mutex_unlock(&folder->mutex);
    *root = directory_open(AT_FDCWD, folder->path);
    if (*root >= 0 &&
        (required[0] == '\0' || strcmp(required, name) == 0 || fstatat(*root, required, &found, 0) == 0)) {
        return STATUS_OK;
    }
    const enum status status =
        errno != ENOENT ? folder_fail(call)
                        : store_fail(call, STATUS_UNREACHABLE, "%s %s: is it mounted?", folder->path,
                                     *root < 0 ? "does not exist" : "lacks the cluster's marker");

    if (*root >= 0) {
        close(*root);
    }
    return status;
}

static void folder_require(struct store *store, const char *name)
{
    struct folder_store *folder = CONTAINER_OF(store, struct folder_store, store);

    pthread_mutex_lock(&folder->mutex);
    (void)snprintf(folder->required, sizeof(folder->required), "%s", name);
    pthread_mutex_unlock(&folder->mutex);
}

/* Cuts the last component off `path`. False if it has only one. */
static bool path_ascend(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash != NULL) {
        *slash = '\0';
    }
    return slash != NULL;
}

/* Syncs every directory from the object's up to the root: another call may have created one and not synced it yet. With
 * `may_be_gone`, a missing directory is skipped. */
static bool parents_sync(int root, const char *name, bool may_be_gone)
{
    char path[STORE_NAME_MAX];

    (void)snprintf(path, sizeof(path), "%s", name);
    while (path_ascend(path)) {
        const int directory = directory_open(root, path);
        const bool synced = directory >= 0 ? fsync(directory) == 0 : may_be_gone && errno == ENOENT;

        if (directory >= 0) {
            close(directory);
        }
        if (!synced) {
            return false;
        }
    }
    return fsync(root) == 0;
}

static bool parents_make(int root, const char *name)
{
    char path[STORE_NAME_MAX];

    for (const char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        (void)snprintf(path, sizeof(path), "%.*s", (int)(slash - name), name);
        if (mkdirat(root, path, PERMISSIONS_DIRECTORY) != 0 && errno != EEXIST) {
            return false;
        }
    }
    return true;
}

/* NULL, with errno set, if it cannot be opened. */
static DIR *directory_stream(int root, const char *path)
{
    const int descriptor = directory_open(root, path);
    DIR *stream = descriptor >= 0 ? fdopendir(descriptor) : NULL;

    if (descriptor >= 0 && stream == NULL) {
        close(descriptor);
    }
    return stream;
}

/* Removes what crashed servers left in INCOMING. A stalled put that loses its file fails, and is repeated. */
static void incoming_sweep(struct store *store, int root)
{
    struct folder_store *folder = CONTAINER_OF(store, struct folder_store, store);
    const int64_t now = time(NULL);

    if (llabs(now - folder->swept_at) < INCOMING_STALE_SECONDS) {
        return;
    }
    folder->swept_at = now;
    DIR *stream = directory_stream(root, INCOMING);

    if (stream == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(stream); entry != NULL; entry = readdir(stream)) {
        struct stat found;

        if (fstatat(dirfd(stream), entry->d_name, &found, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(found.st_mode) &&
            now - found.st_mtime > INCOMING_STALE_SECONDS) {
            (void)unlinkat(dirfd(stream), entry->d_name, 0);
        }
    }
    closedir(stream);
}

static enum status body_write(struct store_call *call, const struct store_body *body, int descriptor)
{
    const struct space piece = {.data = memory_alloc(FOLDER_COPY_BYTES), .size = FOLDER_COPY_BYTES};
    struct store_body_reader reader = {.body = body};
    enum status status = STATUS_OK;
    size_t got = 1;

    while (status == STATUS_OK && got > 0) {
        status = store_body_next(&reader, call, piece, &got);
        for (size_t done = 0; status == STATUS_OK && done < got;) {
            const ssize_t written = write(descriptor, piece.data + done, got - done);

            done += written > 0 ? (size_t)written : 0;
            status = written < 0 && errno != EINTR ? folder_fail(call) : STATUS_OK;
        }
    }
    memory_free(piece.data);
    if (status == STATUS_OK && fsync(descriptor) != 0) {
        status = folder_fail(call);
    }
    /* Objects must not push live segments out of the page cache. */
    (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
    return status;
}

static enum status object_publish(struct store_call *call, int root, const char *temporary, const char *name)
{
    for (int attempt = 1; renameat(root, temporary, root, name) != 0; attempt++) {
        if (errno != ENOENT || attempt == RENAME_ATTEMPTS || (!parents_make(root, name) && errno != ENOENT)) {
            return folder_fail(call);
        }
    }
    return parents_sync(root, name, false) ? STATUS_OK : folder_fail(call);
}

static enum status folder_put(struct store *store, struct store_call *call, const char *name,
                              const struct store_body *body)
{
    char temporary[sizeof(INCOMING) + 20];
    uint64_t unique = 0;
    int root = -1;
    enum status status = folder_enter(store, call, name, &root);

    if (status != STATUS_OK) {
        return status;
    }
    incoming_sweep(store, root);
    runtime_fill_random(&unique, sizeof(unique));
    (void)snprintf(temporary, sizeof(temporary), INCOMING "/%016" PRIx64, unique);
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    const int descriptor = parents_make(root, temporary) ? openat(root, temporary, flags, PERMISSIONS_FILE) : -1;

    if (descriptor < 0) {
        status = folder_fail(call);
    } else {
        status = body_write(call, body, descriptor);
        /* A network file system may report a failed write only now. */
        if (close(descriptor) != 0 && status == STATUS_OK) {
            status = folder_fail(call);
        }
        status = status == STATUS_OK ? object_publish(call, root, temporary, name) : status;
        if (status != STATUS_OK) {
            (void)unlinkat(root, temporary, 0);
        }
    }
    close(root);
    return status;
}

static enum status object_read(struct store_call *call, int descriptor, struct store_range range, struct buffer *into)
{
    struct stat found;

    if (fstat(descriptor, &found) != 0) {
        return folder_fail(call);
    }
    const uint64_t total = (uint64_t)found.st_size;
    const size_t size = range.whole ? (size_t)total : range.size;

    if (!S_ISREG(found.st_mode)) {
        return STATUS_NOT_FOUND;
    }
    if (size > range.size) {
        return STATUS_TOO_LARGE;
    }
    if (range.offset > total || size > total - range.offset) {
        return STATUS_TRUNCATED;
    }
    uint8_t *data = buffer_reserve(into, size);

    for (size_t done = 0; done < size;) {
        const ssize_t got = pread(descriptor, data + done, size - done, (off_t)(range.offset + done));

        if (got == 0 || (got < 0 && errno != EINTR)) {
            return got == 0 ? STATUS_TRUNCATED : folder_fail(call);
        }
        done += got > 0 ? (size_t)got : 0;
    }
    into->size += size;
    (void)posix_fadvise(descriptor, (off_t)range.offset, (off_t)size, POSIX_FADV_DONTNEED);
    return STATUS_OK;
}

static enum status folder_get(struct store *store, struct store_call *call, const char *name, struct store_range range,
                              struct buffer *into)
{
    int root = -1;
    enum status status = folder_enter(store, call, name, &root);

    if (status != STATUS_OK) {
        return status;
    }
    const int descriptor = openat(root, name, O_RDONLY | O_CLOEXEC);

    if (descriptor < 0) {
        status = errno == ENOENT || errno == ENOTDIR ? STATUS_NOT_FOUND : folder_fail(call);
    } else {
        status = object_read(call, descriptor, range, into);
        close(descriptor);
    }
    close(root);
    return status;
}

/* Removes the directories above `name` if empty, and syncs: an erased object must not return after a power cut. */
static bool removal_complete(int root, const char *name)
{
    char path[STORE_NAME_MAX];
    bool emptied = true;

    (void)snprintf(path, sizeof(path), "%s", name);
    while (emptied && path_ascend(path)) {
        emptied = unlinkat(root, path, AT_REMOVEDIR) == 0;
    }
    return parents_sync(root, name, true);
}

/* Consecutive names in one directory share a sync. */
static enum status folder_remove_many(struct store *store, struct store_call *call, const char *const *names,
                                      size_t count)
{
    int root = -1;
    enum status status = folder_enter(store, call, names[0], &root);

    if (status != STATUS_OK) {
        return status;
    }
    incoming_sweep(store, root);
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        const bool last = i + 1 == count || !store_names_share_folder(names[i], names[i + 1]);

        if (store_call_is_cancelled(call)) {
            status = STATUS_CLOSED;
        } else if ((unlinkat(root, names[i], 0) != 0 && errno != ENOENT) ||
                   (last && !removal_complete(root, names[i]))) {
            status = folder_fail(call);
        }
    }
    close(root);
    return status;
}

static enum status folder_remove(struct store *store, struct store_call *call, const char *name)
{
    return folder_remove_many(store, call, &name, 1);
}

/* A listing in progress. `pending` is a stack of the paths that are still to be visited, with the least on top. The
 * path of a directory ends with a slash, so that it sorts as the names below it do. */
struct folder_walk {
    int root;
    const char *after;
    struct arena arena;
    struct buffer pending; /* of const char * */
};

static int compare_descending(const void *a, const void *b)
{
    return strcmp(*(const char *const *)b, *(const char *const *)a);
}

/* False, with errno set, if the kind of the entry cannot be found out. */
static bool walk_add(struct folder_walk *walk, const char *directory, const struct dirent *entry)
{
    char path[STORE_NAME_MAX + sizeof(entry->d_name) + 1];
    struct stat found = {.st_mode = entry->d_type == DT_DIR ? S_IFDIR : S_IFREG};

    (void)snprintf(path, sizeof(path), "%s%s", directory, entry->d_name);
    if (!store_name_is_valid(string_of(path))) {
        return true;
    }
    if (entry->d_type != DT_DIR && entry->d_type != DT_REG && fstatat(walk->root, path, &found, 0) != 0) {
        return errno == ENOENT;
    }
    const struct string text = arena_format(&walk->arena, "%s%s", path, S_ISDIR(found.st_mode) ? "/" : "");

    if (S_ISDIR(found.st_mode) ? strncmp(text.data, walk->after, text.size) >= 0 : strcmp(text.data, walk->after) > 0) {
        buffer_append(&walk->pending, (const void *)&text.data, sizeof(text.data));
    }
    return true;
}

static enum status walk_expand(struct folder_walk *walk, struct store_call *call, const char *directory)
{
    DIR *stream = directory_stream(walk->root, directory[0] != '\0' ? directory : ".");
    const size_t before = walk->pending.size;
    enum status status = STATUS_OK;

    if (stream == NULL) {
        return errno == ENOENT || errno == ENOTDIR ? STATUS_OK : folder_fail(call);
    }
    for (bool more = true; more && status == STATUS_OK;) {
        errno = 0;
        const struct dirent *entry = readdir(stream);

        more = entry != NULL;
        if (more ? !walk_add(walk, directory, entry) : errno != 0) {
            status = folder_fail(call);
        }
    }
    closedir(stream);
    if (walk->pending.size > before) {
        qsort(walk->pending.data + before, (walk->pending.size - before) / sizeof(char *), sizeof(char *),
              compare_descending);
    }
    return status;
}

static enum status folder_list(struct store *store, struct store_call *call, const char *folder, const char *after,
                               store_visitor visit, void *context)
{
    struct folder_walk walk = {.after = after != NULL ? after : ""};
    enum status status = folder_enter(store, call, folder, &walk.root);
    bool wanted = true;

    if (status != STATUS_OK) {
        return status;
    }
    arena_init(&walk.arena, SIZE_MAX / 2);
    status = walk_expand(&walk, call, folder);
    while (status == STATUS_OK && wanted && walk.pending.size > 0) {
        struct store_entry entry = {0};
        struct stat found;

        walk.pending.size -= sizeof(entry.name);
        memcpy((void *)&entry.name, walk.pending.data + walk.pending.size, sizeof(entry.name));
        if (store_call_is_cancelled(call)) {
            status = STATUS_CLOSED;
        } else if (entry.name[strlen(entry.name) - 1] == '/') {
            status = walk_expand(&walk, call, entry.name);
        } else if (fstatat(walk.root, entry.name, &found, 0) != 0) {
            status = errno == ENOENT ? STATUS_OK : folder_fail(call);
        } else if (S_ISREG(found.st_mode) && strcmp(entry.name, walk.after) > 0) {
            walk.after = entry.name; /* readdir may return a name twice if it is replaced meanwhile */
            entry.size = (uint64_t)found.st_size;
            entry.written_ms = found.st_mtim.tv_sec * 1000 + found.st_mtim.tv_nsec / 1000000;
            wanted = visit(context, &entry);
        }
    }
    buffer_deinit(&walk.pending);
    arena_deinit(&walk.arena);
    close(walk.root);
    return status;
}

static void folder_destroy(struct store *store)
{
    struct folder_store *folder = CONTAINER_OF(store, struct folder_store, store);

    pthread_mutex_destroy(&folder->mutex);
    memory_free(folder->url);
    memory_free(folder);
}

struct store *folder_store_create(const char *path)
{
    static const struct store_ops ops = {.put = folder_put,
                                         .get = folder_get,
                                         .list = folder_list,
                                         .remove = folder_remove,
                                         .remove_many = folder_remove_many,
                                         .require = folder_require,
                                         .destroy = folder_destroy};
    struct folder_store *folder = memory_alloc_zero(1, sizeof(*folder));
    const size_t size = sizeof("file://") + strlen(path);

    folder->url = memory_alloc(size);
    (void)snprintf(folder->url, size, "file://%s", path);
    folder->path = folder->url + strlen("file://");
    folder->store = (struct store){.ops = &ops, .url = folder->url};
    pthread_mutex_init(&folder->mutex, NULL);
    return &folder->store;
}
