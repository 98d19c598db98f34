/* Loads batches into the page cache, from which they will be sent, and verifies that copy. No checksum covers a base
 * offset or a leader epoch, so those are compared with the neighbouring batches and with the log's epochs. A failure is
 * only a suspicion: segment_verify decides what is damaged. Both calls block. */
#ifndef LOG_SLICE_VERIFY_H
#define LOG_SLICE_VERIFY_H

#include "storage-node/log/directory/epoch_cache.h"
#include "storage-node/log/segment/log_slice.h"
#include "storage-node/log/segment/verified_bytes.h"

/* The caller owns `file` and `epochs`. */
struct slice_verify {
    struct file *file;
    uint32_t wanted_end;       /* the batches that begin below this position are verified */
    uint32_t limit;            /* where the file's batches end, or known damage begins */
    int64_t end_offset;        /* no batch has this offset or a higher one */
    struct epoch_cache epochs; /* empty: any leader epoch passes */
    /* Set it to an empty range at the first batch, with the least offset that this may have. */
    struct verified_range intact;
    bool wrong_epoch; /* the reason for CORRUPT */
};

/* Extends verify->intact up to `wanted_end`, or fails where it ends: CORRUPT, TRUNCATED, IO. */
MUST_USE enum status slice_verify(struct slice_verify *verify);
/* For a slice that has been held since its look-up: if it has left the page cache, loads and verifies it again, except
 * for its leader epochs. False: it must not be sent, and its file is now suspect. */
bool slice_reload(const struct log_slice *slice);

#endif
