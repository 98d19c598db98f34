/* Verifies one segment: the checksum, length, offsets and leader epoch of every batch, that the batches reach the
 * segment's end offset, and the aborted transaction index against the markers. Recovery, the scrub and
 * `millrace log verify` all use it. It reads the .log from the device, past the page cache, and changes no file. */
#ifndef LOG_SEGMENT_VERIFY_H
#define LOG_SEGMENT_VERIFY_H

#include "storage-node/log/segment/segment_damage.h"
#include "storage-node/log/segment/txn_index.h"

#define SEGMENT_END_UNKNOWN INT64_MAX

struct batch_header;

/* Set the first group of fields and zero the others. The caller frees `found` with segment_damage_clear. */
struct segment_verify {
    int64_t base_offset;
    int64_t end_offset; /* the next segment's base offset, the log end offset, or SEGMENT_END_UNKNOWN */
    uint32_t size;      /* bytes that the .log should have */
    int32_t epoch_end;  /* all leader epochs of the log are below it; 0: unknown */
    bool starts_epoch;  /* the initial `epoch` is that of the first batch, and no earlier batch confirms it */
    const struct txn_index *aborted; /* borrowed; NULL: the index is not verified */
    /* Called for each intact batch, in order. May be NULL. */
    void (*intact)(void *context, const struct batch_header *header, uint32_t position);
    void *context;

    uint32_t position;   /* the bytes below are verified */
    int64_t next_offset; /* the offset after the last intact batch */
    int64_t last_gap;    /* how many offsets are left out before that batch */
    int32_t epoch;       /* the leader epoch of that batch; may be set to the least possible one at first */
    /* With an unknown end offset, a last range that no intact batch follows has no offsets: it may be a torn write. */
    struct segment_damage found;
    bool index_wrong; /* the aborted transaction index is damaged, or contradicts the markers */
};

/* Verifies about `bytes_max` more bytes; a damaged range is always followed to its end. Blocks, and needs only the
 * disk and the directory of `files`. END: the segment is complete. OK: call again. Any other status, such as
 * NO_DESCRIPTORS, says nothing about the segment: a missing file and read errors are damage, not failures. */
MUST_USE enum status segment_verify(const struct log_files *files, struct segment_verify *verify, uint64_t bytes_max);
/* Whether the intact batches of a segment of `size` bytes prove that no segment begins at the later `offset`: they pass
 * it, or they end elsewhere at `known_end`, where another segment begins or the log ends (0: unknown). Blocks. */
bool segment_excludes(const struct log_files *files, int64_t base_offset, uint32_t size, int64_t offset,
                      int64_t known_end);
/* Whether records are missing between batches that end at `end_offset` and a segment that begins at `next_base`.
 * Segments are contiguous, in compacted logs too, except across a gap of more than 2^31 offsets. */
static inline bool segment_gap_is_damage(int64_t end_offset, int64_t next_base)
{
    return next_base > end_offset && next_base - end_offset <= INT32_MAX;
}

#endif
