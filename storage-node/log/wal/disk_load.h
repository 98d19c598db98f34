/* Counts what one event loop writes to one log directory. No I/O. */
#ifndef LOG_DISK_LOAD_H
#define LOG_DISK_LOAD_H

#include <stdint.h>

struct disk_bytes {
    uint64_t stored;  /* appended to segments */
    uint64_t written; /* those, the write-ahead log's frames and zeros, and the blocks that syncs write again */
};

/* Starts zeroed. Times are monotonic. */
struct disk_load {
    struct disk_bytes total;
    /* The current period. */
    uint64_t began_ns;
    struct disk_bytes before;
    /* The last period, for other threads. */
    _Atomic uint64_t ended_ns;
    _Atomic uint64_t stored_per_second;
    _Atomic uint64_t written_per_second;
    /* Totals, for other threads. */
    _Atomic uint64_t written; /* follows total.written */
    _Atomic uint64_t syncs;
    _Atomic uint64_t refusals; /* writes of records that have failed for lack of space */
    uint32_t syncing;          /* syncs and write-backs of records of class fsync that the workers have */
    _Atomic uint64_t awaited_ns; /* since when none of them has ended; 0: there are none */
};

void disk_load_note_bytes(struct disk_load *load, struct disk_bytes bytes, uint64_t now_ns);
/* Counts one of `syncing` that begins (1) or ends (-1). `load` may be NULL. */
void disk_load_count_sync(struct disk_load *load, int change, uint64_t now_ns);
/* Adds this loop's bytes per second, over about the last five seconds. Any thread may call it. */
void disk_load_add_rates(const struct disk_load *load, uint64_t now_ns, struct disk_bytes *per_second);

#endif
