/* What one event loop writes to one log directory, and how much of the time its writes queue at the device. No I/O. */
#ifndef LOG_DISK_LOAD_H
#define LOG_DISK_LOAD_H

#include <stdbool.h>
#include <stdint.h>

struct disk_bytes {
    uint64_t stored;  /* appended to segments */
    uint64_t written; /* those, the write-ahead log's frames and zeros, and the blocks that syncs write again */
};

/* Starts zeroed. Times are monotonic. */
struct disk_load {
    struct disk_bytes total;
    uint64_t shortest_ns; /* of all syncs; 0: none yet */
    /* The current period. */
    uint64_t began_ns;
    struct disk_bytes before;
    uint64_t queued_ns;
    uint64_t queued_until_ns;
    /* The last period, for other threads. */
    _Atomic uint64_t ended_ns;
    _Atomic uint64_t stored_per_second;
    _Atomic uint64_t written_per_second;
    _Atomic uint32_t saturation_percent;
    /* Totals, for other threads. */
    _Atomic uint64_t written; /* follows total.written */
    _Atomic uint64_t syncs;
    _Atomic uint64_t slices;    /* of syncs that acknowledgements wait for ... */
    _Atomic uint64_t waited_us; /* ... and the sum of the ages that their syncs had then */
    _Atomic uint64_t refusals; /* writes of records that have failed for lack of space */
};

/* About the last five seconds. */
struct disk_rates {
    struct disk_bytes per_second;
    uint32_t saturation_percent; /* of the time, a write took far longer than the device needs when it is free */
};

void disk_load_note_bytes(struct disk_load *load, struct disk_bytes bytes, uint64_t now_ns);
/* A sync has ended. */
void disk_load_note_sync(struct disk_load *load, uint64_t took_ns, uint64_t now_ns);
/* A write to the page cache has taken so long, or a sync has so far. */
void disk_load_note_wait(struct disk_load *load, uint64_t took_ns, uint64_t now_ns);
/* A slice has been written back for a sync that has taken so long so far. `commits`: acknowledgements wait for it. */
void disk_load_note_slice(struct disk_load *load, uint64_t age_ns, bool commits, uint64_t now_ns);
/* Adds this loop's part to the directory's rates. Any thread may call it. */
void disk_load_add_rates(const struct disk_load *load, uint64_t now_ns, struct disk_rates *rates);

#endif
