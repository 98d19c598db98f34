/* Decides how a partition's writes become durable (docs/decisions/0091-writing-once.md). A partition is *busy* if it
 * writes enough for a sync of its own during one round of its device (disk_queue_round_ns). All partitions of a device
 * go by the same round, so those of one load take the same path, whichever they took before. No I/O. */
#ifndef LOG_WRITE_WINDOW_H
#define LOG_WRITE_WINDOW_H

#include "common/base/threshold.h"

#include <stdbool.h>
#include <stdint.h>

/* A sync of so many bytes costs a cloud disk as much as a second copy of them. */
#define WINDOW_SYNC_BYTES THRESHOLD("wal.busy_bytes", 40000U, 50, 1000)

/* Starts zeroed. Sizes are bytes, and saturate. */
struct write_window {
    uint64_t written_ns; /* the time of the last write */
    uint64_t since_ns;   /* when the wait for the disk began, or last made progress */
    uint32_t recent;     /* the writes of about the last tenth of a second */
    uint32_t covered;    /* by the sync or frame in flight */
    uint32_t behind;     /* written since that began */
    uint32_t expected;   /* what waited for the disk when the last one ended */
    uint16_t took_us;    /* its duration */
    bool busy;           /* as of the last write */
    bool light;          /* likewise: too little is written to be busy in any round */
};

/* `idle`: all earlier writes are durable. */
void write_window_note_write(struct write_window *window, uint32_t size, bool idle, uint64_t round_ns, uint64_t now_ns);
/* The last write copied a backlog, which says nothing about the rate of the partition's producers. */
void write_window_forget_rate(struct write_window *window);
/* A sync waits for no more writes, and from now on for the disk. */
void write_window_note_gathered(struct write_window *window, uint64_t now_ns);
/* A sync or a frame begins that covers all writes so far. */
void write_window_note_start(struct write_window *window);
/* One has ended. Returns how long its writes have waited for the disk; 0 if their own size may be the reason. */
uint64_t write_window_note_durable(struct write_window *window, uint64_t now_ns);
/* Whether more bytes wait for the next sync than are counted. */
bool write_window_is_full(const struct write_window *window);
/* For how long the next sync should wait for more writes; 0: it starts now. */
uint64_t write_window_patience_ns(const struct write_window *window, uint64_t now_ns);

#endif
