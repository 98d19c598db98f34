/* A bad spot of the device under a file. It changes what programs read, and not the inode's contents, so checkers still
 * see what was written, and notice if a program copies the bad bytes to another file. Overwriting or truncating the
 * spot removes it. */
#ifndef SIM_FLAW_H
#define SIM_FLAW_H

#include "common/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum flaw_kind { FLAW_FLIP, FLAW_ZEROS, FLAW_UNREADABLE };

/* All zero: the file has none. */
struct sim_flaw {
    uint64_t from; /* the bytes [from, to) */
    uint64_t to;
    enum flaw_kind kind;
    uint8_t mask; /* the bits that FLAW_FLIP inverts */
    bool passing; /* it ends with the process */
    bool cached;  /* a read has brought the bad bytes into the page cache */
};

static inline bool flaw_exists(const struct sim_flaw *flaw)
{
    return flaw->from < flaw->to;
}

/* Whether a read of this range has to fetch the flaw from the device. */
bool flaw_is_cold(const struct sim_flaw *flaw, uint64_t offset, uint64_t size);
/* Applies the flaw to `size` bytes that were read from `offset`. STATUS_IO: they are unreadable. */
enum status flaw_read(struct sim_flaw *flaw, uint64_t offset, uint8_t *bytes, size_t size, bool through_cache);
/* The bytes [from, to) were written or removed. */
void flaw_replace(struct sim_flaw *flaw, uint64_t from, uint64_t to);

#endif
