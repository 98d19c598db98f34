/* Reads that do not wait, and mappings for where there are none. */
#include "common/runtime/page_cache.h"

#include <errno.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

/* The most pages that one mincore call checks. */
#define PAGES_MAX 64
/* The number of cachestat(2) on x86-64 and ARM64. Older C libraries lack it. */
#define CACHESTAT_CALL 451

/* After a refusal. What is swapped out of a file system in memory counts as there. */
static enum page_source page_source_find(int descriptor)
{
    struct statfs info;

    return fstatfs(descriptor, &info) == 0 && (info.f_type == TMPFS_MAGIC || info.f_type == RAMFS_MAGIC)
               ? PAGES_THERE
               : PAGES_MAPPED;
}

/* How many bytes from `offset` on are in memory, of `size` at most. What cannot be mapped has no pages to ask for. */
static size_t page_cache_count(int descriptor, _Atomic(enum page_source) *source, uint64_t offset, size_t size)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t before = (size_t)(offset % page);
    const size_t wanted = (before + size + page - 1) / page;
    const size_t pages = wanted < PAGES_MAX ? wanted : PAGES_MAX;
    unsigned char resident[PAGES_MAX];
    size_t count = 0;
    void *map = mmap(NULL, pages * page, PROT_READ, MAP_SHARED, descriptor, (off_t)(offset - before));

    if (map == MAP_FAILED) {
        atomic_store_explicit(source, PAGES_THERE, memory_order_relaxed);
        return size;
    }
    if (mincore(map, pages * page, resident) != 0) {
        /* A system call filter may refuse mincore. Reporting the pages as cold would never let a read succeed. */
        atomic_store_explicit(source, PAGES_THERE, memory_order_relaxed);
        memset(resident, 1, pages);
    }
    while (count < pages && (resident[count] & 1) != 0) {
        count++;
    }
    (void)munmap(map, pages * page);
    if (count == 0) {
        return 0;
    }
    return count * page - before < size ? count * page - before : size;
}

/* Reduces *size to the bytes from `offset` on that are in memory. False: the file ends at or before `offset`. */
static bool page_cache_probe(int descriptor, _Atomic(enum page_source) *source, uint64_t offset, size_t *size)
{
    struct stat info;

    if (fstat(descriptor, &info) != 0 || offset >= (uint64_t)info.st_size) {
        return false;
    }
    if (*size > (uint64_t)info.st_size - offset) {
        *size = (size_t)((uint64_t)info.st_size - offset);
    }
    *size = page_cache_count(descriptor, source, offset, *size);
    return true;
}

static enum status page_cache_pread(int descriptor, uint64_t offset, void *into, size_t size, size_t *got)
{
    const ssize_t count = TEMP_FAILURE_RETRY(pread(descriptor, into, size, (off_t)offset));

    *got = count > 0 ? (size_t)count : 0;
    return count >= 0 ? STATUS_OK : status_from_errno(errno);
}

enum status page_cache_read(int descriptor, _Atomic(enum page_source) *source, uint64_t offset, void *into,
                            size_t size, size_t *got)
{
    enum page_source from = atomic_load_explicit(source, memory_order_relaxed);

    if (from == PAGES_TRIED) {
        const struct iovec vector = {.iov_base = into, .iov_len = size};
        const ssize_t count = preadv2(descriptor, &vector, 1, (off_t)offset, RWF_NOWAIT);

        /* The system stops where a page is missing or is just being read, and at the end of the file. */
        if (count >= 0) {
            *got = (size_t)count;
            return STATUS_OK;
        }
        if (errno == EAGAIN) {
            return STATUS_COLD;
        }
        if (errno == EOPNOTSUPP || errno == EINVAL || errno == ENOSYS) {
            from = page_source_find(descriptor);
            atomic_store_explicit(source, from, memory_order_relaxed);
        }
    }
    if (from == PAGES_MAPPED && page_cache_probe(descriptor, source, offset, &size) && size == 0) {
        return STATUS_COLD;
    }
    return page_cache_pread(descriptor, offset, into, size, got);
}

bool page_cache_is_resident(int descriptor, uint64_t offset)
{
    _Atomic(enum page_source) source = PAGES_MAPPED; /* a failure here says nothing about how the file can be read */
    size_t size = 1;

    return !page_cache_probe(descriptor, &source, offset, &size) || size > 0;
}

bool page_cache_has_all(int descriptor, uint64_t offset, uint64_t size, bool *whole)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t pages = ((offset + size - 1) / page) - (offset / page) + 1;
    const uint64_t range[] = {offset, size};
    struct {
        uint64_t cached;
        uint64_t others[4];
    } counts = {.cached = 1};

    if (pages > 1 && syscall(CACHESTAT_CALL, descriptor, range, &counts, 0) != 0) {
        return false;
    }
    *whole = counts.cached >= pages;
    return counts.cached > 0;
}

bool page_cache_has(int descriptor, _Atomic(enum page_source) *source, uint64_t offset)
{
    size_t size = 1;
    uint8_t byte;
    size_t got;

    if (atomic_load_explicit(source, memory_order_relaxed) == PAGES_TRIED) {
        return page_cache_read(descriptor, source, offset, &byte, 1, &got) != STATUS_COLD;
    }
    return atomic_load_explicit(source, memory_order_relaxed) == PAGES_THERE ||
           !page_cache_probe(descriptor, source, offset, &size) || size > 0;
}
