/* The operating system's statistics of this process, under the standard names of Prometheus client libraries. */
#ifndef HTTP_PROCESS_METRICS_H
#define HTTP_PROCESS_METRICS_H

#include "common/metrics/exposition.h"

void process_metrics_write(struct exposition *out);

#endif
