/* What the system says of this process, under the names that all Prometheus libraries give it. */
#ifndef HTTP_PROCESS_METRICS_H
#define HTTP_PROCESS_METRICS_H

#include "common/metrics/exposition.h"

void process_metrics_write(struct exposition *out);

#endif
