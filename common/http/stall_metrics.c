/* See stall_metrics.h. */
#include "common/http/stall_metrics.h"

#include <stdio.h>

static void write_sample(struct exposition *out, uint32_t loop, uint64_t duration_ns)
{
    char name[16];
    const int size = snprintf(name, sizeof(name), "%u", loop);
    const struct metric_label label = {"loop", {name, (size_t)size}};

    exposition_number(out, &label, 1, (double)duration_ns / (double)NS_PER_SECOND);
}

void stall_metrics_write(const struct env_stall *stalls, uint32_t count, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "millrace_loop_longest_stall_seconds",
                      "Longest iteration of the event loop in the last one to two minutes.");
    for (uint32_t i = 0; i < count; i++) {
        write_sample(out, i, stalls[i].elapsed_ns);
    }
    exposition_family(out, METRIC_GAUGE, "millrace_loop_longest_stall_cpu_seconds",
                      "Most CPU time that an iteration of the event loop used in the last one to two minutes.");
    for (uint32_t i = 0; i < count; i++) {
        write_sample(out, i, stalls[i].cpu_ns);
    }
}
