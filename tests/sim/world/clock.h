/* The clocks of one machine: a monotonic one that may drift and a wall clock that may jump. */
#ifndef SIM_CLOCK_H
#define SIM_CLOCK_H

#include "common/base/prng.h"

#include <stdint.h>

struct sim_clock {
    uint64_t since_world_ns; /* virtual time of the last change of drift */
    uint64_t since_local_ns; /* what the monotonic clock showed then */
    int32_t ppm;
    int64_t wall_offset_ms;
    int64_t peak_wall_ms; /* the latest time that the wall clock showed before any of its jumps; 0: no jump */
    int64_t peak_offset_ms; /* the highest wall_offset_ms before any jump */
};

/* A clock as a machine may have it when the world begins: up for a while, its wall clock off by a little. */
struct sim_clock clock_draw(struct prng *prng);
/* What the monotonic clock shows at virtual time `world_ns`. */
uint64_t clock_local_ns(const struct sim_clock *clock, uint64_t world_ns);
int64_t clock_wall_ms(const struct sim_clock *clock, uint64_t world_ns);
/* The latest time that the wall clock has ever shown: an upper bound for every timestamp taken from it. */
int64_t clock_peak_wall_ms(const struct sim_clock *clock, uint64_t world_ns);
/* The latest time at which a server arrives if it carries any reading forward, as common/env/agreed_time.h does. */
int64_t clock_carried_wall_ms(const struct sim_clock *clock, uint64_t world_ns);
/* The virtual time from `world_ns` until the clock shows `local_ns`, at most one nanosecond too early. */
uint64_t clock_until_ns(const struct sim_clock *clock, uint64_t world_ns, uint64_t local_ns);
void clock_set_drift(struct sim_clock *clock, uint64_t world_ns, int32_t ppm);

#endif
