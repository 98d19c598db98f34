/* Files and directories. Every call blocks and may be made on a loop (short ones: page-cache writes, cached reads,
 * opening) or in a job on a worker. Calls on different files may run at the same time on different threads; calls on
 * one file may too, as long as they do not write the same range.
 *
 * Durability: what file_write wrote survives a power cut only after file_sync; a created, renamed or removed name only
 * after disk_sync_directory on its directory. A failed file_sync is final (the system may have dropped the pages): the
 * caller takes the directory offline, nobody retries.
 *
 * A process that dies takes nothing with it of what it wrote: only a power cut does. disk_life tells the two apart.
 *
 * Paths are zero-terminated; directories end without a slash. */
#ifndef ENV_DISK_H
#define ENV_DISK_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/env/free_memory.h"

#include <stdbool.h>

#define DISK_PATH_MAX 4096
/* Text of disk_life with its zero byte. */
#define DISK_LIFE_MAX 128

struct disk;
struct file;

enum file_flags {
    FILE_READ = 0,
    FILE_WRITE = 1,     /* read and write */
    FILE_CREATE = 2,    /* create if missing */
    FILE_EXCLUSIVE = 4, /* with FILE_CREATE: STATUS_EXISTS if it is there */
    FILE_TRUNCATE = 8,
    /* Reads and writes bypass the page cache, if the file system allows that. Their offsets, addresses and sizes
     * must be multiples of FILE_DIRECT_ALIGNMENT. */
    FILE_DIRECT = 16,
};

#define FILE_DIRECT_ALIGNMENT 4096

enum disk_kind { DISK_FILE, DISK_DIRECTORY, DISK_OTHER };

struct disk_space {
    uint64_t total;  /* bytes */
    uint64_t usable; /* bytes that this process may still write */
    uint64_t volume; /* equal for all paths and processes that share this space; 0: unknown */
    bool lacks_inodes; /* hardly any further file can be created */
};

/* What is known of file_sync_below on a file system. */
enum sync_below {
    SYNC_BELOW_UNKNOWN,      /* it may succeed without syncing, or after a failed write */
    SYNC_BELOW_HIDES_ERRORS, /* it syncs, but this kernel does not report failed writes to it */
    SYNC_BELOW_WORKS,
};

struct file_system {
    char name[16]; /* of its type, such as "ext4" */
    enum sync_below sync_below;
    bool lacks_journal; /* it is known to be ext4 without one, where a power failure can lose synced data */
};

struct disk_ops {
    enum status (*open)(struct disk *disk, const char *path, unsigned flags, struct file **file);
    enum status (*rename)(struct disk *disk, const char *from, const char *to);
    enum status (*remove)(struct disk *disk, const char *path);
    enum status (*make_directory)(struct disk *disk, const char *path);
    enum status (*remove_directory)(struct disk *disk, const char *path);
    enum status (*sync_directory)(struct disk *disk, const char *path);
    enum status (*list)(struct disk *disk, const char *path,
                        void (*entry)(void *context, const char *name, enum disk_kind kind), void *context);
    enum status (*file_size)(struct disk *disk, const char *path, uint64_t *size);
    enum status (*file_time)(struct disk *disk, const char *path, int64_t *written_ms);
    enum status (*space)(struct disk *disk, const char *path, struct disk_space *space);
    enum status (*lock)(struct disk *disk, const char *path, struct file **file);
    enum status (*hold)(struct disk *disk, const char *path, struct file **directory);
    enum status (*file_system)(struct disk *disk, const char *path, struct file_system *found); /* NULL: memory */
    enum status (*life)(struct disk *disk, const char *path, char text[DISK_LIFE_MAX]);
    uint64_t (*file_identity)(struct disk *disk, const char *path); /* NULL: always 0 */
    uint64_t (*clock_ns)(struct disk *disk); /* NULL: no call ever waits */
    uint64_t (*sleeps)(struct disk *disk);   /* NULL: nobody counts */
    uint64_t (*device_reads)(struct disk *disk); /* NULL: nobody counts */
};

struct file_ops {
    enum status (*write)(struct file *file, uint64_t offset, const struct bytes *parts, size_t count);
    enum status (*read)(struct file *file, uint64_t offset, void *into, size_t size, size_t *got);
    enum status (*sync)(struct file *file);
    enum status (*write_back)(struct file *file, uint64_t offset, uint64_t size, bool waits); /* NULL: no effect */
    enum status (*truncate)(struct file *file, uint64_t size);
    enum status (*allocate)(struct file *file, uint64_t offset, uint64_t size);
    enum status (*size)(struct file *file, uint64_t *size);
    /* What is in memory from `offset` on, perhaps only a part of it. *got is 0 at the end of the file alone; COLD: the
     * first byte is missing. NULL: as `read`. */
    enum status (*read_cached)(struct file *file, uint64_t offset, void *into, size_t size, size_t *got);
    bool (*cached)(struct file *file, uint64_t offset, uint64_t size); /* NULL: always */
    bool (*resident)(struct file *file, uint64_t offset);              /* NULL: always */
    void (*evict)(struct file *file, uint64_t offset, uint64_t size);  /* NULL: there is no page cache */
    enum free_memory (*free_memory)(struct file *file);                /* NULL: unknown */
    enum status (*sync_below)(struct file *directory);
    void (*destroy)(struct file *file);
    bool (*linked)(struct file *file); /* NULL: there are no hard links */
};

struct disk {
    const struct disk_ops *ops;
};

/* Ref-counted: streams that send from a file and jobs that sync it hold it open. Thread-safe counting. */
struct file {
    const struct file_ops *ops;
    int references;
    uint16_t drive; /* for env_submit_to; 0 unless who has opened it says otherwise, before he shares it */
    bool suspect;   /* atomic: see file_suspect */
    bool missed;    /* atomic: see file_take_miss */
    void *backfill; /* one allocation, freed with the file, for whoever tracks its cached pages; NULL at first */
};

/* Opens with one reference. Parent directories must exist. */
MUST_USE static inline enum status disk_open(struct disk *disk, const char *path, unsigned flags, struct file **file)
{
    return disk->ops->open(disk, path, flags, file);
}

/* Replaces `to` atomically. */
MUST_USE static inline enum status disk_rename(struct disk *disk, const char *from, const char *to)
{
    return disk->ops->rename(disk, from, to);
}

/* STATUS_NOT_FOUND if it is not there. */
MUST_USE static inline enum status disk_remove(struct disk *disk, const char *path)
{
    return disk->ops->remove(disk, path);
}

/* STATUS_EXISTS if it is there. One level only. */
MUST_USE static inline enum status disk_make_directory(struct disk *disk, const char *path)
{
    return disk->ops->make_directory(disk, path);
}

/* The directory must be empty. */
MUST_USE static inline enum status disk_remove_directory(struct disk *disk, const char *path)
{
    return disk->ops->remove_directory(disk, path);
}

MUST_USE static inline enum status disk_sync_directory(struct disk *disk, const char *path)
{
    return disk->ops->sync_directory(disk, path);
}

/* Calls `entry` for each name but "." and "..", in no order; `name` is borrowed for the call. */
MUST_USE static inline enum status disk_list(struct disk *disk, const char *path,
                                             void (*entry)(void *context, const char *name, enum disk_kind kind),
                                             void *context)
{
    return disk->ops->list(disk, path, entry, context);
}

MUST_USE static inline enum status disk_file_size(struct disk *disk, const char *path, uint64_t *size)
{
    return disk->ops->file_size(disk, path, size);
}

/* When the file was written to last, by the wall clock of that time. */
MUST_USE static inline enum status disk_file_time(struct disk *disk, const char *path, int64_t *written_ms)
{
    return disk->ops->file_time(disk, path, written_ms);
}

/* Of the file system that holds `path`. */
MUST_USE static inline enum status disk_space(struct disk *disk, const char *path, struct disk_space *space)
{
    return disk->ops->space(disk, path, space);
}

/* Creates `path` and locks it for this process until the file is unreferenced. STATUS_LOCKED if another holds it. */
MUST_USE static inline enum status disk_lock(struct disk *disk, const char *path, struct file **file)
{
    return disk->ops->lock(disk, path, file);
}

/* Describes the file system that holds `path`. */
MUST_USE enum status disk_file_system(struct disk *disk, const char *path, struct file_system *found);
/* Opens the directory `path` for file_sync_below, and for nothing else. STATUS_UNSUPPORTED unless that call is known to
 * work there: the caller must then sync each file. */
MUST_USE enum status disk_hold(struct disk *disk, const char *path, struct file **directory);

/* Names the time between two losses of what was written but not synced: while the text is the same, every byte and
 * every name that any process wrote below `path` is still there. Printable, without blanks. */
MUST_USE static inline enum status disk_life(struct disk *disk, const char *path, char text[DISK_LIFE_MAX])
{
    return disk->ops->life(disk, path, text);
}

/* A number that a rename or a change of owner keeps and a copy does not. 0 if the file is missing, or if the file
 * system has no birth times. */
static inline uint64_t disk_file_identity(struct disk *disk, const char *path)
{
    return disk->ops->file_identity != NULL ? disk->ops->file_identity(disk, path) : 0;
}

/* A clock that goes on within a turn of a loop: what a call took of it, the system may have had its caller wait for the
 * disk. */
static inline uint64_t disk_clock_ns(struct disk *disk)
{
    return disk->ops->clock_ns != NULL ? disk->ops->clock_ns(disk) : 0;
}

#define DISK_SLEEPS_UNKNOWN UINT64_MAX

/* How often the calling thread has slept by itself, as for a disk: a call that took its time without that was kept from
 * a processor by others. */
static inline uint64_t disk_sleeps(struct disk *disk)
{
    return disk->ops->sleeps != NULL ? disk->ops->sleeps(disk) : DISK_SLEEPS_UNKNOWN;
}

/* A count that grows whenever the calling thread makes a device read, also by the kernel's read-ahead. It is constant
 * where the system does not tell. */
static inline uint64_t disk_device_reads(struct disk *disk)
{
    return disk->ops->device_reads != NULL ? disk->ops->device_reads(disk) : 0;
}

struct file *file_ref(struct file *file);
/* The last one closes it. NULL is allowed. */
void file_unref(struct file *file);
/* True if there are references beside the caller's. If not, nobody else can make one. */
bool file_is_shared(const struct file *file);

/* Tells the file's owner, from any thread, that a read has failed or has returned too few or wrong bytes. */
static inline void file_suspect(struct file *file)
{
    __atomic_store_n(&file->suspect, true, __ATOMIC_RELAXED);
}

/* Whether that has happened since the last call. */
static inline bool file_take_suspicion(struct file *file)
{
    return __atomic_load_n(&file->suspect, __ATOMIC_RELAXED) &&
           __atomic_exchange_n(&file->suspect, false, __ATOMIC_RELAXED);
}

/* Whether file_is_cached or file_read_cached has found a page missing since the last call, on any thread. */
static inline bool file_take_miss(struct file *file)
{
    return __atomic_load_n(&file->missed, __ATOMIC_RELAXED) &&
           __atomic_exchange_n(&file->missed, false, __ATOMIC_RELAXED);
}

/* Writes all parts one after the other at `offset`, or fails: then any prefix may be there. */
MUST_USE static inline enum status file_write(struct file *file, uint64_t offset, const struct bytes *parts,
                                              size_t count)
{
    return file->ops->write(file, offset, parts, count);
}

/* The same, in calls that each end at a multiple of `slice` in the file; 0: in one. The page cache may keep the bytes
 * of one call in one large folio, and writes a folio back only as a whole. */
MUST_USE enum status file_write_sliced(struct file *file, uint64_t offset, const struct bytes *parts, size_t count,
                                       uint32_t slice);

/* Whether reading this range, or sending it, would find it in memory: a good guess, made without waiting for the disk.
 * A loop leaves what is not there to a worker (ENV_LANE_READ). */
bool file_is_cached(struct file *file, uint64_t offset, uint64_t size);

/* Whether the byte at `offset` is in the page cache. Unlike file_is_cached it starts no read, but it is slower: for
 * workers. True beyond the end of the file, and where the system does not tell. */
static inline bool file_is_resident(struct file *file, uint64_t offset)
{
    return file->ops->resident == NULL || file->ops->resident(file, offset);
}

/* On a worker: removes the range from the page cache. Pages that a socket still holds stay. So do dirty pages, whose
 * writeback begins; a later call removes them. Contents and durability are unaffected. */
static inline void file_evict(struct file *file, uint64_t offset, uint64_t size)
{
    if (file->ops->evict != NULL && size > 0) {
        file->ops->evict(file, offset, size);
    }
}

/* On a worker: how much memory is free for caching more of the file. It reads a dozen files of the kernel. */
static inline enum free_memory file_free_memory(struct file *file)
{
    return file->ops->free_memory != NULL ? file->ops->free_memory(file) : FREE_MEMORY_SHORT;
}

/* Reads up to `size` bytes; `*got` is less only at the end of the file (0: nothing there). */
MUST_USE static inline enum status file_read(struct file *file, uint64_t offset, void *into, size_t size, size_t *got)
{
    return file->ops->read(file, offset, into, size, got);
}

/* The same without waiting for the disk: COLD unless all of it is in memory. */
MUST_USE enum status file_read_cached(struct file *file, uint64_t offset, void *into, size_t size, size_t *got);

/* On a worker: reads what is there of the range, so that it is in memory. Whoever reads it then sees what failed. */
void file_warm(struct file *file, uint64_t offset, uint64_t size);

/* Makes everything written so far durable, the file's size included (fdatasync). It reports a failed writeback for
 * certain only if `file` was open at the time. After a failure every later sync through `file` fails, on any thread. */
MUST_USE static inline enum status file_sync(struct file *file)
{
    return file->ops->sync(file);
}

/* On a worker: starts writing the range's dirty pages to the disk, so that a later sync has less to do. It makes
 * nothing durable, and leaves errors for that sync to report. */
static inline void file_start_writeback(struct file *file, uint64_t offset, uint64_t size)
{
    if (file->ops->write_back != NULL && size > 0) {
        (void)file->ops->write_back(file, offset, size, false);
    }
}

/* On a worker: waits for the range's writeback, as far as it has been started. It makes nothing durable. A failure is
 * final, like that of file_sync. */
MUST_USE static inline enum status file_await_writeback(struct file *file, uint64_t offset, uint64_t size)
{
    return file->ops->write_back != NULL && size > 0 ? file->ops->write_back(file, offset, size, true) : STATUS_OK;
}

/* Makes everything durable that was written below a directory, and all names in it: one call for thousands of files.
 * It may sync more of the same file system, and take its time. It reports each failed write since disk_hold once, so
 * hold the directory before the first write. The failure may also be an older one, or that of any other file there. */
MUST_USE static inline enum status file_sync_below(struct file *directory)
{
    return directory->ops->sync_below(directory);
}

/* Cuts or extends with zeros. */
MUST_USE static inline enum status file_truncate(struct file *file, uint64_t size)
{
    return file->ops->truncate(file, size);
}

/* Reserves disk blocks without changing the size; STATUS_UNSUPPORTED where the file system cannot. */
MUST_USE static inline enum status file_allocate(struct file *file, uint64_t offset, uint64_t size)
{
    return file->ops->allocate(file, offset, size);
}

MUST_USE static inline enum status file_size(struct file *file, uint64_t *size)
{
    return file->ops->size(file, size);
}

/* Whether the file may have another name (a hard link), under which a truncation would show too. */
static inline bool file_is_linked(struct file *file)
{
    return file->ops->linked != NULL && file->ops->linked(file);
}

/* Small helpers on top, used by every checkpoint. */

/* Reads a whole file of at most `size_max` bytes; *data is allocated (memory_free) and has a zero byte behind it. */
MUST_USE enum status disk_read_file(struct disk *disk, const char *path, size_t size_max, uint8_t **data, size_t *size);
/* Writes `contents` to the beginning of a file that is opened with `flags`. Not synced. */
MUST_USE enum status disk_write_file(struct disk *disk, const char *path, unsigned flags, struct bytes contents);
/* Makes the contents of a file durable, not its name; nothing to do if it is not there. STATUS_IO: the sync failed, for
 * whatever reason, and must not be tried again. */
MUST_USE enum status disk_sync_file(struct disk *disk, const char *path);
/* Writes `path` so that a crash leaves the old or the new contents: temporary file (`path` + ".tmp"), sync, rename,
 * sync of the directory. */
MUST_USE enum status disk_replace_file(struct disk *disk, const char *path, struct bytes contents);
/* Syncs the directory that holds `path`: its name is durable then. */
MUST_USE enum status disk_sync_parent(struct disk *disk, const char *path);
/* Makes `path` and its missing parents; each new name is synced. */
MUST_USE enum status disk_make_directories(struct disk *disk, const char *path);
/* The same for the directory that a process works in: its name is durable also if an earlier process made it, and was
 * killed before it could see to that. */
MUST_USE enum status disk_take_directory(struct disk *disk, const char *path);

#endif
