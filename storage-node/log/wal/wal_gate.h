/* Decides whether the heavy logs of one loop use the write-ahead log (docs/decisions/0091-writing-once.md). No I/O.
 *
 * A stall of the disk makes logs heavy, as a flood does. Rounds have a higher latency, so a steady load that had moved
 * there would keep its logs heavy, and never return. The gate tells the two apart by what happens next:
 *
 *     open --- a period of queued writes ---> closed --- no more bytes than the open gate has carried ---> on trial
 *       ^                                      |   ^                                                         |   |
 *       |                                      |   +------------ writes are still queued after 2 s ----------+   |
 *       +---- a period without queued writes --+-----------------------------------------------------------------+ */
#ifndef LOG_WAL_GATE_H
#define LOG_WAL_GATE_H

#include <stdbool.h>
#include <stdint.h>

/* Starts zeroed. Times are monotonic nanoseconds. */
struct wal_gate {
    bool closed; /* heavy logs sync their own segments */
    /* The remaining members are private. */
    uint64_t carried; /* the most bytes per second without a queue since the last trial */
    uint64_t last_rate;
    uint64_t trial_until_ns;
    uint64_t began_ns; /* of the current period */
    uint64_t bytes;
    uint64_t queued_bytes;
};

/* Counts a write that the write-ahead log could take.
 * `queued`: its log is heavy by this write, or the disk has a queue. */
void wal_gate_note(struct wal_gate *gate, uint32_t size, bool queued, uint64_t now_ns);

#endif
