/* Measures the longest turns of a loop, for env_longest_stall. Private to common/runtime; used on the loop's thread. */
#ifndef RUNTIME_STALL_METER_H
#define RUNTIME_STALL_METER_H

#include "common/env/env.h"

struct stall_meter {
    uint64_t busy_ns;    /* the clock less the loop's idle time, when the present turn began */
    uint64_t sampled_ns; /* when `cpu_ns` was read */
    uint64_t cpu_ns;     /* of the thread */
    uint64_t minute;     /* of `current` */
    struct env_stall current;
    struct env_stall previous;
};

/* `idle_ns` is the total time for which the loop has waited for work. */
void stall_meter_start(struct stall_meter *meter, uint64_t now_ns, uint64_t idle_ns);
/* A turn begins: counts the one before it. Its CPU time may be off by about a millisecond. */
void stall_meter_turn(struct stall_meter *meter, uint64_t now_ns, uint64_t idle_ns);
struct env_stall stall_meter_longest(const struct stall_meter *meter);

#endif
