/* The longest stalls of a server's event loops, as metrics. */
#ifndef HTTP_STALL_METRICS_H
#define HTTP_STALL_METRICS_H

#include "common/env/env.h"
#include "common/metrics/exposition.h"

/* `stalls` has an element for each loop. */
void stall_metrics_write(const struct env_stall *stalls, uint32_t count, struct exposition *out);

#endif
