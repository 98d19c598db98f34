/* Files and directories: round trips, errors, locks. Each test has a temporary directory of its own. */
#include "tests/unit/runtime/world.h"

#include "common/runtime/loop.h"
#include "common/runtime/page_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

struct place {
    struct world *world;
    struct disk *disk;
    char directory[64];
    char path[128];
};

/* The system calls, which may stop early: after so many bytes (0: at the end as ever), and every third time for a
 * signal. */
static size_t stingy_bytes;
static unsigned stingy_calls;
/* Reads that do not wait are refused, as overlays do, and syncs of directories, as some servers do. */
static bool unwilling;
static bool mincore_filtered;
static unsigned synced; /* directories */
static bool wrote_directly; /* the last write's descriptor had O_DIRECT */
static bool direct_refused; /* as by a device whose blocks are larger than FILE_DIRECT_ALIGNMENT */
static off_t written_back;  /* the size of the last range that sync_file_range was given */
static int write_back_error;
static int refusal; /* the error of fallocate and of F_OFD_SETLK; 0: they work */

ssize_t __real_pread(int descriptor, void *into, size_t size, off_t offset);
ssize_t __wrap_pread(int descriptor, void *into, size_t size, off_t offset);
ssize_t __real_preadv2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags);
ssize_t __wrap_preadv2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags);
int __real_mincore(void *start, size_t size, unsigned char *pages);
int __wrap_mincore(void *start, size_t size, unsigned char *pages);
int __real_fsync(int descriptor);
int __wrap_fsync(int descriptor);
ssize_t __real_pwrite(int descriptor, const void *from, size_t size, off_t offset);
ssize_t __wrap_pwrite(int descriptor, const void *from, size_t size, off_t offset);
ssize_t __real_pwritev(int descriptor, const struct iovec *parts, int count, off_t offset);
ssize_t __wrap_pwritev(int descriptor, const struct iovec *parts, int count, off_t offset);
int __real_sync_file_range(int descriptor, off_t offset, off_t size, unsigned flags);
int __wrap_sync_file_range(int descriptor, off_t offset, off_t size, unsigned flags);

int __wrap_sync_file_range(int descriptor, off_t offset, off_t size, unsigned flags)
{
    written_back = size;
    /* Only a call that waits learns of a failed write. */
    if (write_back_error != 0 && (flags & SYNC_FILE_RANGE_WAIT_BEFORE) != 0) {
        errno = write_back_error;
        return -1;
    }
    return __real_sync_file_range(descriptor, offset, size, flags);
}

int __real_fallocate(int descriptor, int mode, off_t offset, off_t size);
int __wrap_fallocate(int descriptor, int mode, off_t offset, off_t size);
int __real_fcntl(int descriptor, int command, ...);
int __wrap_fcntl(int descriptor, int command, ...);

int __wrap_fallocate(int descriptor, int mode, off_t offset, off_t size)
{
    if (refusal != 0) {
        errno = refusal;
        return -1;
    }
    return __real_fallocate(descriptor, mode, offset, size);
}

int __wrap_fcntl(int descriptor, int command, ...)
{
    va_list arguments;

    if (refusal != 0 && command == F_OFD_SETLK) {
        errno = refusal;
        return -1;
    }
    va_start(arguments, command);
    void *argument = va_arg(arguments, void *); /* as the C library reads it, whatever the command */

    va_end(arguments);
    return __real_fcntl(descriptor, command, argument);
}

/* How much of `size` is done; 0: a signal came. */
static size_t stingy_size(size_t size)
{
    if (stingy_bytes == 0) {
        return size;
    }
    stingy_calls++;
    if (stingy_calls % 3 == 0) {
        errno = EINTR;
        return 0;
    }
    return size < stingy_bytes ? size : stingy_bytes;
}

ssize_t __wrap_pread(int descriptor, void *into, size_t size, off_t offset)
{
    const size_t some = stingy_size(size);

    return some == 0 && size > 0 ? -1 : __real_pread(descriptor, into, some, offset);
}

int __wrap_mincore(void *start, size_t size, unsigned char *pages)
{
    if (mincore_filtered) {
        errno = EPERM;
        return -1;
    }
    return __real_mincore(start, size, pages);
}

int __wrap_fsync(int descriptor)
{
    synced++;
    if (unwilling) {
        errno = EINVAL;
        return -1;
    }
    return __real_fsync(descriptor);
}

ssize_t __wrap_preadv2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags)
{
    struct iovec some = *parts;

    if (unwilling) {
        errno = EOPNOTSUPP;
        return -1;
    }
    if (stingy_bytes == 0) {
        return __real_preadv2(descriptor, parts, count, offset, flags);
    }
    some.iov_len = stingy_size(parts->iov_len);
    return some.iov_len == 0 && parts->iov_len > 0 ? -1 : __real_preadv2(descriptor, &some, 1, offset, flags);
}

ssize_t __wrap_pwrite(int descriptor, const void *from, size_t size, off_t offset)
{
    const size_t some = stingy_size(size);

    return some == 0 && size > 0 ? -1 : __real_pwrite(descriptor, from, some, offset);
}

ssize_t __wrap_pwritev(int descriptor, const struct iovec *parts, int count, off_t offset)
{
    size_t some;

    wrote_directly = (fcntl(descriptor, F_GETFL) & O_DIRECT) != 0;
    if (wrote_directly && direct_refused) {
        errno = EINVAL;
        return -1;
    }
    if (stingy_bytes == 0) {
        return __real_pwritev(descriptor, parts, count, offset);
    }
    some = stingy_size(parts->iov_len);
    return some == 0 && parts->iov_len > 0 ? -1 : __real_pwrite(descriptor, parts->iov_base, some, offset);
}

static int place_open(void **state)
{
    struct place *place = memory_alloc_zero(1, sizeof(*place));
    void *world;

    world_open(&world);
    place->world = world;
    place->disk = place->world->env->disk;
    snprintf(place->directory, sizeof(place->directory), "/tmp/millrace-disk-XXXXXX");
    assert_non_null(mkdtemp(place->directory));
    *state = place;
    return 0;
}

static const char *place_path(struct place *place, const char *name)
{
    snprintf(place->path, sizeof(place->path), "%s/%s", place->directory, name);
    return place->path;
}

struct listing {
    struct place *place;
    unsigned files;
    unsigned directories;
    bool remove;
};

static void list_entry(void *context, const char *name, enum disk_kind kind)
{
    struct listing *listing = context;

    listing->files += kind == DISK_FILE;
    listing->directories += kind == DISK_DIRECTORY;
    if (listing->remove && kind == DISK_FILE) {
        assert_int_equal(disk_remove(listing->place->disk, place_path(listing->place, name)), STATUS_OK);
    }
}

/* Removes the files that are left and the directory. */
static int place_close(void **state)
{
    struct place *place = *state;
    struct listing listing = {.place = place, .remove = true};
    void *world = place->world;

    assert_int_equal(disk_list(place->disk, place->directory, list_entry, &listing), STATUS_OK);
    assert_int_equal(disk_remove_directory(place->disk, place->directory), STATUS_OK);
    memory_free(place);
    return world_close(&world);
}

static struct file *place_create_file(struct place *place, const char *name)
{
    struct file *file;

    assert_int_equal(disk_open(place->disk, place_path(place, name), FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file),
                     STATUS_OK);
    return file;
}

/* Asks the system to forget what it has of the file in memory. */
static void place_drop_cache(const struct place *place)
{
    const int descriptor = open(place->path, O_RDONLY | O_CLOEXEC);

    assert_int_equal(posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED), 0);
    (void)close(descriptor);
}

static void what_was_dropped_from_the_cache_is_cold_until_it_is_read(void **state)
{
    struct place *place = *state;
    static uint8_t bytes[600000];
    const struct bytes part = bytes_of(bytes, sizeof(bytes));
    struct file *file;
    size_t got;
    bool cold = false;
    bool read_was_cold = false;

    assert_int_equal(disk_open(place->disk, place_path(place, "cold"), FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    assert_true(file_is_cached(file, 0, sizeof(bytes)));
    assert_true(file_is_cached(file, sizeof(bytes), 0));
    assert_int_equal(file_sync(file), STATUS_OK);
    /* A probe starts read-ahead, which may finish before the probe does if this thread is preempted. So each probe gets
     * its own drop and several attempts. A file system in memory drops nothing, and is cold for neither. */
    for (int attempt = 0; attempt < 100 && !(cold && read_was_cold); attempt++) {
        place_drop_cache(place);
        cold = cold || !file_is_cached(file, 0, sizeof(bytes));
        assert_int_equal(file_read(file, 0, bytes, sizeof(bytes), &got), STATUS_OK);
        place_drop_cache(place);
        read_was_cold = read_was_cold || file_read_cached(file, 0, bytes, sizeof(bytes), &got) == STATUS_COLD;
        assert_int_equal(file_read(file, 0, bytes, sizeof(bytes), &got), STATUS_OK);
    }
    assert_int_equal(read_was_cold, cold);
    assert_int_equal(file_read(file, 0, bytes, sizeof(bytes), &got), STATUS_OK);
    assert_true(file_is_cached(file, 0, sizeof(bytes)));
    assert_int_equal(file_read_cached(file, 0, bytes, sizeof(bytes), &got), STATUS_OK);
    assert_int_equal(got, sizeof(bytes));
    print_message("cold after it was dropped: %s\n", cold ? "yes" : "no");
    /* Who warms may name more than the file has. */
    place_drop_cache(place);
    file_warm(file, 0, 2 * sizeof(bytes));
    assert_int_equal(file_read_cached(file, 0, bytes, sizeof(bytes), &got), STATUS_OK);
    assert_int_equal(got, sizeof(bytes));
    file_unref(file);
}

static void what_is_in_memory_is_known_although_reads_that_do_not_wait_are_refused(void **state)
{
    struct place *place = *state;
    static uint8_t bytes[600000];
    static uint8_t back[sizeof(bytes)];
    const struct bytes part = bytes_of(bytes, sizeof(bytes));
    struct file *file;
    struct file *again;
    struct statfs facts;
    size_t got;
    bool drops;

    memset(bytes, 7, sizeof(bytes));
    assert_int_equal(disk_open(place->disk, place_path(place, "cold"), FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    assert_int_equal(file_sync(file), STATUS_OK);
    place_drop_cache(place);
    assert_int_equal(statfs(place->path, &facts), 0);
    drops = facts.f_type != TMPFS_MAGIC;
    unwilling = true;
    assert_int_equal(disk_open(place->disk, place->path, FILE_READ, &again), STATUS_OK);
    assert_int_equal(file_is_cached(again, 0, sizeof(bytes)), !drops);
    assert_int_equal(file_read_cached(again, 100, back, 5000, &got), drops ? STATUS_COLD : STATUS_OK);
    /* Nothing is missing behind the end. */
    assert_true(file_is_cached(again, sizeof(bytes), 1));
    assert_int_equal(file_read_cached(again, sizeof(bytes), back, 1, &got), STATUS_OK);
    assert_int_equal(got, 0);
    file_warm(again, 0, sizeof(bytes));
    assert_true(file_is_cached(again, 0, sizeof(bytes)));
    assert_int_equal(file_read_cached(again, 100, back, sizeof(back), &got), STATUS_OK);
    assert_int_equal(got, sizeof(bytes) - 100);
    assert_memory_equal(back, bytes, got);
    unwilling = false;
    file_unref(again);
    file_unref(file);
}

static void an_evicted_range_is_not_resident_and_keeps_its_contents(void **state)
{
    enum { BLOCK = 2 << 20 };
    struct place *place = *state;
    static uint8_t bytes[2 * BLOCK];
    static uint8_t back[sizeof(bytes)];
    const struct bytes part = bytes_of(bytes, sizeof(bytes));
    struct file *file = place_create_file(place, "data");
    struct statfs facts;
    size_t got;

    memset(bytes, 7, sizeof(bytes));
    assert_int_equal(statfs(place->path, &facts), 0);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    file_evict(file, 0, BLOCK); /* still dirty */
    assert_int_equal(file_sync(file), STATUS_OK);
    file_evict(file, 0, BLOCK);
    file_evict(file, BLOCK, 0); /* to the system, a size of 0 means the rest of the file */
    for (int look = 0; look < 2; look++) {
        assert_int_equal(file_is_resident(file, BLOCK - 1), facts.f_type == TMPFS_MAGIC);
    }
    assert_true(file_is_resident(file, BLOCK));
    assert_true(file_is_resident(file, sizeof(bytes)));
    assert_int_equal(file_read(file, 0, back, sizeof(back), &got), STATUS_OK);
    assert_memory_equal(back, bytes, sizeof(bytes));
    assert_true(file_is_resident(file, BLOCK - 1));
    file_unref(file);
}

static void a_single_missing_page_is_noticed(void **state)
{
    enum { PAGE = 4096, PAGES = 8 };
    static const uint8_t bytes[PAGE];
    const struct bytes part = bytes_of(bytes, PAGE);
    const uint64_t size = (uint64_t)PAGES * PAGE;
    struct file *file = place_create_file(*state, "data");
    bool whole;

    for (uint64_t at = 0; at < size; at += PAGE) {
        assert_int_equal(file_write(file, at, &part, 1), STATUS_OK);
    }
    assert_int_equal(file_sync(file), STATUS_OK);
    assert_true(file_is_cached(file, 1, size - 2));
    assert_false(file_take_miss(file));
    file_evict(file, PAGE, PAGE);
    if (!file_is_resident(file, PAGE) && page_cache_has_all(disk_file_descriptor(file), 0, size, &whole)) {
        assert_false(file_is_cached(file, 1, size - 2));
        assert_true(file_take_miss(file));
    }
    file_unref(file);
}

static void reads_succeed_where_mincore_is_filtered(void **state)
{
    struct place *place = *state;
    const struct bytes part = bytes_of("record", 6);
    struct file *file = place_create_file(place, "data");
    char back[8];
    size_t got;

    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    unwilling = true;
    mincore_filtered = true;
    assert_int_equal(file_read_cached(file, 0, back, sizeof(back), &got), STATUS_OK);
    assert_int_equal(got, part.size);
    assert_true(file_is_cached(file, 0, part.size));
    unwilling = false;
    mincore_filtered = false;
    file_unref(file);
}

static void directories_that_cannot_be_synced_are_used_all_the_same(void **state)
{
    struct place *place = *state;

    unwilling = true;
    assert_int_equal(disk_sync_directory(place->disk, place->directory), STATUS_OK);
    assert_int_equal(disk_replace_file(place->disk, place_path(place, "checkpoint"), bytes_of("new", 3)), STATUS_OK);
    unwilling = false;
}

static void what_was_written_is_read_back(void **state)
{
    struct place *place = *state;
    const struct bytes parts[] = {bytes_of("", 0), bytes_of("one", 3), bytes_of("", 0), bytes_of("two", 3)};
    struct file *file = place_create_file(place, "data");
    char into[16] = "";
    uint64_t size;
    size_t got;

    assert_int_equal(file_write(file, 4, parts, ARRAY_COUNT(parts)), STATUS_OK);
    assert_int_equal(file_write(file, 4, parts, 0), STATUS_OK);
    assert_int_equal(file_sync(file), STATUS_OK);
    assert_int_equal(file_read(file, 0, into, sizeof(into), &got), STATUS_OK);
    assert_int_equal(got, 10);
    assert_memory_equal(into, "\0\0\0\0onetwo", 10);
    assert_int_equal(file_read(file, 10, into, sizeof(into), &got), STATUS_OK);
    assert_int_equal(got, 0);
    assert_int_equal(file_size(file, &size), STATUS_OK);
    assert_int_equal(size, 10);
    assert_int_equal(disk_file_size(place->disk, place->path, &size), STATUS_OK);
    assert_int_equal(size, 10);
    file_unref(file);
}

static void more_parts_than_one_call_takes_are_all_written(void **state)
{
    struct place *place = *state;
    const size_t count = 3 * (size_t)IOV_MAX + 5;
    struct bytes *parts = memory_alloc_zero(count, sizeof(*parts));
    uint8_t *data = memory_alloc(count * 3);
    uint8_t *back = memory_alloc(count * 3 + 1);
    struct file *file = place_create_file(place, "many");
    size_t size = 0;
    size_t got;

    for (size_t i = 0; i < count; i++) {
        const size_t part = i % 4; /* empty ones among them */

        parts[i] = bytes_of(data + size, part);
        for (size_t n = 0; n < part; n++) {
            data[size++] = (uint8_t)(i + n);
        }
    }
    assert_int_equal(file_write(file, 0, parts, count), STATUS_OK);
    assert_int_equal(file_read(file, 0, back, count * 3 + 1, &got), STATUS_OK);
    assert_int_equal(got, size);
    assert_memory_equal(back, data, size);
    file_unref(file);
    memory_free(parts);
    memory_free(data);
    memory_free(back);
}

static void truncate_cuts_and_extends_with_zeros(void **state)
{
    struct place *place = *state;
    const struct bytes part = bytes_of("abcdef", 6);
    struct file *file = place_create_file(place, "cut");
    char into[8];
    size_t got;

    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    assert_int_equal(file_truncate(file, 2), STATUS_OK);
    assert_int_equal(file_truncate(file, 5), STATUS_OK);
    assert_int_equal(file_read(file, 0, into, sizeof(into), &got), STATUS_OK);
    assert_int_equal(got, 5);
    assert_memory_equal(into, "ab\0\0\0", 5);
    file_unref(file);
}

static void allocate_keeps_the_size(void **state)
{
    struct place *place = *state;
    struct file *file = place_create_file(place, "reserved");
    const enum status status = file_allocate(file, 0, 1024 * 1024);
    struct stat facts;
    uint64_t size;

    assert_true(status == STATUS_OK || status == STATUS_UNSUPPORTED);
    assert_int_equal(file_size(file, &size), STATUS_OK);
    assert_int_equal(size, 0);
    if (status == STATUS_OK) {
        assert_int_equal(stat(place->path, &facts), 0);
        assert_true(facts.st_blocks >= 2048);
    }
    file_unref(file);
}

static void errors_say_what_is_wrong(void **state)
{
    struct place *place = *state;
    const struct bytes part = bytes_of("x", 1);
    struct file *file;
    uint64_t size;

    assert_int_equal(disk_open(place->disk, place_path(place, "none"), FILE_READ, &file), STATUS_NOT_FOUND);
    assert_int_equal(disk_open(place->disk, place->path, FILE_WRITE, &file), STATUS_NOT_FOUND);
    assert_int_equal(disk_remove(place->disk, place->path), STATUS_NOT_FOUND);
    assert_int_equal(disk_rename(place->disk, place->path, "/tmp/x"), STATUS_NOT_FOUND);
    assert_int_equal(disk_file_size(place->disk, place->path, &size), STATUS_NOT_FOUND);
    assert_int_equal(disk_sync_directory(place->disk, place->path), STATUS_NOT_FOUND);
    assert_int_equal(disk_list(place->disk, place->path, list_entry, NULL), STATUS_NOT_FOUND);
    assert_int_equal(disk_make_directory(place->disk, place->directory), STATUS_EXISTS);
    file_unref(place_create_file(place, "there"));
    assert_int_equal(disk_open(place->disk, place->path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file),
                     STATUS_EXISTS);
    assert_int_equal(disk_remove_directory(place->disk, place->directory), STATUS_EXISTS);
    /* A directory that an overlay has from below. */
    assert_int_equal(status_from_errno(EXDEV), STATUS_UNSUPPORTED);
    /* Opened for reading only. */
    assert_int_equal(disk_open(place->disk, place->path, FILE_READ, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_IO);
    file_unref(file);
}

static void a_full_device_has_no_space(void **state)
{
    struct place *place = *state;
    const struct bytes part = bytes_of("x", 1);
    struct file *file;

    assert_int_equal(disk_open(place->disk, "/dev/full", FILE_WRITE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_NO_SPACE);
    file_unref(file);
}

static void directories_are_made_listed_and_removed(void **state)
{
    struct place *place = *state;
    struct listing listing = {.place = place};
    struct disk_space space;
    char inner[128];

    file_unref(place_create_file(place, "file"));
    snprintf(inner, sizeof(inner), "%s/a/b/c", place->directory);
    assert_int_equal(disk_make_directories(place->disk, inner), STATUS_OK);
    assert_int_equal(disk_make_directories(place->disk, inner), STATUS_OK);
    assert_int_equal(disk_list(place->disk, place->directory, list_entry, &listing), STATUS_OK);
    assert_int_equal(listing.files, 1);
    assert_int_equal(listing.directories, 1);
    assert_int_equal(disk_sync_directory(place->disk, inner), STATUS_OK);
    assert_int_equal(disk_remove_directory(place->disk, inner), STATUS_OK);
    assert_int_equal(disk_remove_directory(place->disk, place_path(place, "a/b")), STATUS_OK);
    assert_int_equal(disk_remove_directory(place->disk, place_path(place, "a")), STATUS_OK);
    assert_int_equal(disk_space(place->disk, place->directory, &space), STATUS_OK);
    assert_true(space.total > 0);
    assert_true(space.usable <= space.total);
}

/* As a process leaves it that is killed between making and syncing it. */
static void the_name_of_a_directory_that_was_there_is_synced_when_it_is_taken(void **state)
{
    struct place *place = *state;
    const unsigned before = synced;

    assert_int_equal(disk_make_directory(place->disk, place_path(place, "data")), STATUS_OK);
    assert_int_equal(disk_take_directory(place->disk, place->path), STATUS_OK);
    assert_true(synced > before);
    assert_int_equal(disk_remove_directory(place->disk, place->path), STATUS_OK);
}

static void a_file_is_replaced_as_a_whole(void **state)
{
    struct place *place = *state;
    const char *path = place_path(place, "checkpoint");
    struct listing listing = {.place = place};
    uint8_t *data;
    size_t size;

    assert_int_equal(disk_replace_file(place->disk, path, bytes_of("old contents", 12)), STATUS_OK);
    assert_int_equal(disk_replace_file(place->disk, path, bytes_of("new", 3)), STATUS_OK);
    assert_int_equal(disk_read_file(place->disk, path, 3, &data, &size), STATUS_OK);
    assert_int_equal(size, 3);
    assert_memory_equal(data, "new", 4);
    memory_free(data);
    assert_int_equal(disk_read_file(place->disk, path, 2, &data, &size), STATUS_TOO_LARGE);
    assert_int_equal(disk_list(place->disk, place->directory, list_entry, &listing), STATUS_OK);
    assert_int_equal(listing.files, 1);
}

/* What a second process gets when it asks for the lock. */
static enum status lock_elsewhere(struct place *place)
{
    int result;
    const pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        struct file *file;

        _exit((int)disk_lock(place->disk, place->path, &file));
    }
    assert_int_equal(waitpid(child, &result, 0), child);
    assert_true(WIFEXITED(result));
    return (enum status)WEXITSTATUS(result);
}

static void a_lock_excludes_others_until_it_is_released(void **state)
{
    struct place *place = *state;
    const char *path = place_path(place, ".lock");
    struct file *first;
    struct file *second;

    assert_int_equal(disk_lock(place->disk, path, &first), STATUS_OK);
    assert_int_equal(lock_elsewhere(place), STATUS_LOCKED);
    assert_int_equal(disk_lock(place->disk, path, &second), STATUS_LOCKED);
    assert_int_equal(lock_elsewhere(place), STATUS_LOCKED);
    file_unref(first);
    assert_int_equal(lock_elsewhere(place), STATUS_OK);
    assert_int_equal(disk_lock(place->disk, path, &second), STATUS_OK);
    file_unref(second);
}

static void what_the_system_does_in_pieces_is_done_as_a_whole(void **state)
{
    struct place *place = *state;
    uint8_t bytes[1000];
    uint8_t back[1000];
    const struct bytes parts[] = {{bytes, 400}, {bytes + 400, 599}, {bytes + 999, 1}};
    struct file *file;
    size_t got;

    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i * 7);
    }
    assert_int_equal(disk_open(place->disk, place_path(place, "pieces"), FILE_WRITE | FILE_CREATE, &file), STATUS_OK);
    for (stingy_bytes = 1; stingy_bytes < 700; stingy_bytes += 23) {
        memset(back, 0, sizeof(back));
        stingy_calls = 0;
        assert_int_equal(file_truncate(file, 0), STATUS_OK);
        assert_int_equal(file_write(file, 10, parts, ARRAY_COUNT(parts)), STATUS_OK);
        assert_int_equal(file_write(file, 0, parts, 1), STATUS_OK);
        assert_int_equal(file_write(file, 10, parts, 1), STATUS_OK);
        assert_true(stingy_calls > 4);
        assert_int_equal(file_read(file, 10, back, sizeof(back), &got), STATUS_OK);
        assert_int_equal(got, sizeof(back));
        assert_memory_equal(back, bytes, sizeof(bytes));
        /* Short only where the file ends. */
        assert_int_equal(file_read(file, 500, back, sizeof(back), &got), STATUS_OK);
        assert_int_equal(got, 510);
        assert_memory_equal(back, bytes + 490, 510);
        /* A part that is in memory is not taken for the file's end either. */
        memset(back, 0, sizeof(back));
        assert_int_equal(file_read_cached(file, 10, back, sizeof(back), &got), STATUS_OK);
        assert_int_equal(got, sizeof(back));
        assert_memory_equal(back, bytes, sizeof(bytes));
        assert_int_equal(file_read_cached(file, 500, back, sizeof(back), &got), STATUS_OK);
        assert_int_equal(got, 510);
    }
    stingy_bytes = 0;
    file_unref(file);
}

/* Untreated the system ends the process for it. */
static void a_file_at_the_size_limit_has_no_space(void **state)
{
    struct place *place = *state;
    const uint8_t zeros[8192] = {0};
    const struct bytes part = bytes_of(zeros, sizeof(zeros));
    struct file *file = place_create_file(place, "limited");
    struct rlimit before;
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    limit = (struct rlimit){.rlim_cur = 4096, .rlim_max = before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_NO_SPACE);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    file_unref(file);
}

/* What a disk that failed has dropped is not there again when it was mounted anew. */
static void a_disk_lives_until_it_is_mounted_again(void **state)
{
    struct place *place = *state;
    char lives[2][DISK_LIFE_MAX];
    char again[DISK_LIFE_MAX];
    struct statx facts = {0};

    for (size_t i = 0; i < ARRAY_COUNT(lives); i++) {
        if (mount("none", place->directory, "tmpfs", 0, NULL) != 0) {
            skip();
        }
        (void)!statx(AT_FDCWD, place->directory, 0, 0x4000, &facts);
        assert_int_equal(disk_life(place->disk, place->directory, lives[i]), STATUS_OK);
        assert_int_equal(disk_life(place->disk, place->directory, again), STATUS_OK);
        assert_int_equal(umount(place->directory), 0);
        assert_string_equal(again, lives[i]);
    }
    if ((facts.stx_mask & 0x4000) == 0) {
        skip(); /* this kernel gives ids of mounts again: 6.8 is the first that does not */
    }
    assert_string_not_equal(lives[0], lives[1]);
}

static void a_replaced_file_has_another_identity(void **state)
{
    struct place *place = *state;
    char paths[2][DISK_PATH_MAX];
    uint64_t identities[2];
    struct statx facts = {0};

    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        const char *name = i == 0 ? "original" : "copy";

        file_unref(place_create_file(place, name));
        assert_true(snprintf(paths[i], sizeof(paths[i]), "%s/%s", place->directory, name) < DISK_PATH_MAX);
        identities[i] = disk_file_identity(place->disk, paths[i]);
    }
    if (statx(AT_FDCWD, paths[0], 0, STATX_BTIME, &facts) != 0 || (facts.stx_mask & STATX_BTIME) == 0) {
        skip();
    }
    assert_int_equal(rename(paths[1], paths[0]), 0);
    assert_int_not_equal(identities[0], identities[1]);
    assert_int_equal(disk_file_identity(place->disk, paths[0]), identities[1]);
    assert_int_equal(disk_file_identity(place->disk, paths[1]), 0);
}

/* Writes two aligned blocks to a new file with FILE_DIRECT, and reads them back through the page cache. */
static void write_directly(struct place *place, const char *name)
{
    static _Alignas(FILE_DIRECT_ALIGNMENT) uint8_t blocks[2][FILE_DIRECT_ALIGNMENT];
    const struct bytes parts[] = {{blocks[0], sizeof(blocks[0])}, {blocks[1], sizeof(blocks[1])}};
    uint8_t back[sizeof(blocks) + 1];
    struct file *file;
    size_t got;

    memset(blocks[0], 'a', sizeof(blocks[0]));
    memset(blocks[1], 'b', sizeof(blocks[1]));
    assert_int_equal(disk_open(place->disk, place_path(place, name), FILE_WRITE | FILE_CREATE | FILE_DIRECT, &file),
                     STATUS_OK);
    assert_int_equal(file_write(file, FILE_DIRECT_ALIGNMENT, parts, ARRAY_COUNT(parts)), STATUS_OK);
    assert_int_equal(file_sync(file), STATUS_OK);
    file_unref(file);
    assert_int_equal(disk_open(place->disk, place->path, FILE_READ, &file), STATUS_OK);
    assert_int_equal(file_read(file, FILE_DIRECT_ALIGNMENT, back, sizeof(back), &got), STATUS_OK);
    assert_int_equal(got, sizeof(blocks));
    assert_memory_equal(back, blocks, sizeof(blocks));
    file_unref(file);
}

static void direct_writes_bypass_the_page_cache_where_the_file_system_allows(void **state)
{
    struct place *place = *state;
    int descriptor;

    write_directly(place, "direct");
    descriptor = open(place->path, O_WRONLY | O_DIRECT | O_CLOEXEC);
    assert_int_equal(wrote_directly, descriptor >= 0);
    if (descriptor >= 0) {
        (void)close(descriptor);
    }
}

static void a_direct_write_that_is_refused_or_cut_short_is_completed(void **state)
{
    direct_refused = true;
    write_directly(*state, "refused");
    direct_refused = false;
    assert_false(wrote_directly);
    stingy_bytes = 1000;
    write_directly(*state, "short");
    stingy_bytes = 0;
}

static void writeback_starts_for_the_given_range_only(void **state)
{
    struct file *file = place_create_file(*state, "dirty");
    static uint8_t bytes[10000];
    const struct bytes part = bytes_of(bytes, sizeof(bytes));

    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    written_back = -1;
    file_start_writeback(file, 0, 0); /* to the system, a size of 0 means the whole file */
    assert_int_equal(written_back, -1);
    write_back_error = EIO;
    file_start_writeback(file, 0, 8192);
    write_back_error = 0;
    assert_int_equal(written_back, 8192);
    assert_int_equal(file_sync(file), STATUS_OK);
    file_unref(file);
}

/* The kernel reports the error only once. */
static void a_failed_writeback_fails_all_later_syncs(void **state)
{
    struct file *file = place_create_file(*state, "lost");

    write_back_error = EIO;
    assert_int_equal(file_await_writeback(file, 0, 4096), STATUS_IO);
    write_back_error = 0;
    assert_int_equal(file_sync(file), STATUS_IO);
    file_unref(file);
}

/* gVisor answers ENOSYS to the wait for writeback only, and older releases answer EINVAL to the lock. */
static void an_optional_call_that_is_refused_is_no_disk_failure(void **state)
{
    static const int ERRORS[] = {ENOSYS, EOPNOTSUPP, EINVAL, EPERM};
    struct place *place = *state;
    struct file *file = place_create_file(place, "sandboxed");
    const char *path = place_path(place, ".lock");
    struct file *first;
    struct file *second;

    for (size_t i = 0; i < ARRAY_COUNT(ERRORS); i++) {
        write_back_error = refusal = ERRORS[i];
        assert_int_equal(file_await_writeback(file, 0, 4096), STATUS_OK);
        assert_int_equal(file_sync(file), STATUS_OK);
        assert_int_equal(file_allocate(file, 0, 4096), STATUS_UNSUPPORTED);
        assert_int_equal(disk_lock(place->disk, path, &first), STATUS_OK);
        assert_int_equal(disk_lock(place->disk, path, &second), STATUS_LOCKED);
        file_unref(first);
    }
    write_back_error = refusal = 0;
    file_unref(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_was_written_is_read_back, place_open, place_close),
        cmocka_unit_test_setup_teardown(what_was_dropped_from_the_cache_is_cold_until_it_is_read, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(what_is_in_memory_is_known_although_reads_that_do_not_wait_are_refused,
                                        place_open, place_close),
        cmocka_unit_test_setup_teardown(an_evicted_range_is_not_resident_and_keeps_its_contents, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(a_single_missing_page_is_noticed, place_open, place_close),
        cmocka_unit_test_setup_teardown(reads_succeed_where_mincore_is_filtered, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(directories_that_cannot_be_synced_are_used_all_the_same, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(more_parts_than_one_call_takes_are_all_written, place_open, place_close),
        cmocka_unit_test_setup_teardown(what_the_system_does_in_pieces_is_done_as_a_whole, place_open, place_close),
        cmocka_unit_test_setup_teardown(direct_writes_bypass_the_page_cache_where_the_file_system_allows, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(a_direct_write_that_is_refused_or_cut_short_is_completed, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(writeback_starts_for_the_given_range_only, place_open, place_close),
        cmocka_unit_test_setup_teardown(truncate_cuts_and_extends_with_zeros, place_open, place_close),
        cmocka_unit_test_setup_teardown(allocate_keeps_the_size, place_open, place_close),
        cmocka_unit_test_setup_teardown(errors_say_what_is_wrong, place_open, place_close),
        cmocka_unit_test_setup_teardown(a_full_device_has_no_space, place_open, place_close),
        cmocka_unit_test_setup_teardown(a_file_at_the_size_limit_has_no_space, place_open, place_close),
        cmocka_unit_test_setup_teardown(directories_are_made_listed_and_removed, place_open, place_close),
        cmocka_unit_test_setup_teardown(the_name_of_a_directory_that_was_there_is_synced_when_it_is_taken, place_open,
                                        place_close),
        cmocka_unit_test_setup_teardown(a_file_is_replaced_as_a_whole, place_open, place_close),
        cmocka_unit_test_setup_teardown(a_failed_writeback_fails_all_later_syncs, place_open, place_close),
        cmocka_unit_test_setup_teardown(an_optional_call_that_is_refused_is_no_disk_failure, place_open, place_close),
        cmocka_unit_test_setup_teardown(a_lock_excludes_others_until_it_is_released, place_open, place_close),
        cmocka_unit_test_setup_teardown(a_disk_lives_until_it_is_mounted_again, place_open, place_close),
        cmocka_unit_test_setup_teardown(a_replaced_file_has_another_identity, place_open, place_close),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
