/* Finds out which parts of a file are in the page cache, without waiting for the disk. Private to common/runtime.
 *
 * Most file systems support non-blocking reads (RWF_NOWAIT). Overlay, in-memory and some network file systems
 * reject them; there, mincore on a temporary mapping shows which pages are in memory. */
#ifndef RUNTIME_PAGE_CACHE_H
#define RUNTIME_PAGE_CACHE_H

#include "common/base/attributes.h"
#include "common/base/status.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* How to find out, remembered with the open file. Threads may learn it twice. */
enum page_source {
    PAGES_TRIED,  /* by a read; what it is at first */
    PAGES_MAPPED, /* by a mapping */
    PAGES_THERE,  /* not at all: the file system is in memory, or has no pages that could be missing */
};

/* As read_cached of struct file_ops. */
MUST_USE enum status page_cache_read(int descriptor, _Atomic(enum page_source) *source, uint64_t offset, void *into,
                                     size_t size, size_t *got);
/* Whether the byte at `offset` can be read without the disk. */
bool page_cache_has(int descriptor, _Atomic(enum page_source) *source, uint64_t offset);
/* For a range whose last byte is cached: sets *whole to whether all its pages are cached or being read. False: that is
 * unknown, as before Linux 6.5 and on an overlay. */
bool page_cache_has_all(int descriptor, uint64_t offset, uint64_t size, bool *whole);
/* As file_is_resident. */
bool page_cache_is_resident(int descriptor, uint64_t offset);

#endif
