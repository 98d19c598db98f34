/* The operating system's statistics of this process, under the standard names of Prometheus client libraries. */
#ifndef HTTP_PROCESS_METRICS_H
#define HTTP_PROCESS_METRICS_H

#include "common/metrics/exposition.h"

/* When the machine booted, in seconds since the Unix epoch. Results differ slightly, or by a step of the wall clock. */
double process_metrics_boot_time(void);

/* Pass the same `boot_time` in every call, because alerts take any change of the start time for a restart. */
void process_metrics_write(double boot_time, struct exposition *out);

#endif
