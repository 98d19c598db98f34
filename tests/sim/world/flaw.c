/* See flaw.h. */
#include "tests/sim/world/flaw.h"

static bool flaw_touches(const struct sim_flaw *flaw, uint64_t from, uint64_t to)
{
    return flaw_exists(flaw) && from < to && from < flaw->to && to > flaw->from;
}

bool flaw_is_cold(const struct sim_flaw *flaw, uint64_t offset, uint64_t size)
{
    return !flaw->cached && flaw_touches(flaw, offset, offset + size);
}

enum status flaw_read(struct sim_flaw *flaw, uint64_t offset, uint8_t *bytes, size_t size, bool through_cache)
{
    if (!flaw_touches(flaw, offset, offset + size)) {
        return STATUS_OK;
    }
    if (flaw->kind == FLAW_UNREADABLE) {
        return STATUS_IO;
    }
    for (uint64_t at = offset > flaw->from ? offset : flaw->from; at < flaw->to && at < offset + size; at++) {
        bytes[at - offset] = flaw->kind == FLAW_FLIP ? (uint8_t)(bytes[at - offset] ^ flaw->mask) : 0;
    }
    flaw->cached |= through_cache;
    return STATUS_OK;
}

void flaw_replace(struct sim_flaw *flaw, uint64_t from, uint64_t to)
{
    if (!flaw_touches(flaw, from, to)) {
        return;
    }
    if (from > flaw->from) {
        flaw->to = from;
    } else {
        flaw->from = to;
    }
}
