/* How many bytes of a partition wait for the disk at once, which decides how they become durable
 * (docs/decisions/0091-writing-once.md). That amount is the partition's rate times the device's delay, and on a
 * saturated device all that its producers have in flight. No I/O. */
#ifndef LOG_WRITE_WINDOW_H
#define LOG_WRITE_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

/* Starts zeroed. Sizes are bytes, and saturate. */
struct write_window {
    uint64_t since_ns; /* when the present sync or frame began, or the wait for the next */
    uint32_t covered;  /* by the sync or frame in flight */
    uint32_t behind;   /* written since that began */
    uint32_t mean;     /* of the waiting bytes whenever one ends */
    uint32_t peak;     /* of the same; it decays */
    uint32_t mean_us;  /* of their durations */
    uint8_t misses;    /* recent syncs that did not cover the whole window */
    bool overlapped;   /* the last write came before the one before it was durable */
};

/* `idle`: all earlier writes are durable. */
void write_window_note_write(struct write_window *window, uint32_t size, bool idle, uint64_t now_ns);
/* A sync or a frame begins that covers all writes so far. */
void write_window_note_start(struct write_window *window, uint64_t now_ns);
/* One has ended. */
void write_window_note_durable(struct write_window *window, uint64_t now_ns);
/* Whether a sync of the partition's own segment costs the device less than a second copy of its bytes. */
bool write_window_is_busy(const struct write_window *window);
/* More bytes wait for the next sync than are counted. */
bool write_window_is_full(const struct write_window *window);
/* For how long the next sync should wait for more writes; 0: it starts now. */
uint64_t write_window_patience_ns(const struct write_window *window, uint64_t now_ns);

#endif
