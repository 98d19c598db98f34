/* See stall_meter.h. */
#include "common/runtime/stall_meter.h"

#include <time.h>

/* Reading a thread's CPU time is a system call, so short turns share one. A longer turn always ends with one. */
#define SAMPLE_GAP_NS NS_PER_MS
#define MINUTE_NS (60 * NS_PER_SECOND)

static uint64_t thread_cpu_ns(void)
{
    struct timespec used = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return ((uint64_t)used.tv_sec * NS_PER_SECOND) + (uint64_t)used.tv_nsec;
}

static struct env_stall longer(struct env_stall a, struct env_stall b)
{
    return (struct env_stall){a.elapsed_ns > b.elapsed_ns ? a.elapsed_ns : b.elapsed_ns,
                              a.cpu_ns > b.cpu_ns ? a.cpu_ns : b.cpu_ns};
}

void stall_meter_start(struct stall_meter *meter, uint64_t now_ns, uint64_t idle_ns)
{
    *meter = (struct stall_meter){.busy_ns = now_ns - idle_ns, .sampled_ns = now_ns, .cpu_ns = thread_cpu_ns()};
}

void stall_meter_turn(struct stall_meter *meter, uint64_t now_ns, uint64_t idle_ns)
{
    const uint64_t elapsed_ns = now_ns - idle_ns - meter->busy_ns;

    meter->busy_ns += elapsed_ns;
    if (now_ns - meter->sampled_ns < SAMPLE_GAP_NS) {
        return;
    }
    const uint64_t used_ns = thread_cpu_ns() - meter->cpu_ns;
    const uint64_t minute = now_ns / MINUTE_NS;

    meter->cpu_ns += used_ns;
    meter->sampled_ns = now_ns;
    if (minute != meter->minute) {
        meter->previous = minute == meter->minute + 1 ? meter->current : (struct env_stall){0};
        meter->current = (struct env_stall){0};
        meter->minute = minute;
    }
    const struct env_stall turn = {elapsed_ns, used_ns < elapsed_ns ? used_ns : elapsed_ns};

    meter->current = longer(meter->current, turn);
}

struct env_stall stall_meter_longest(const struct stall_meter *meter)
{
    return longer(meter->current, meter->previous);
}
