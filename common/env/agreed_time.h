/* The time as far as the cluster's machines agree on it. While at most one machine's wall clock is wrong, the true time
 * lies between env_earliest_ms and env_latest_ms. Data therefore never expires early if it is dated with the latest
 * time, and its age is measured with the earliest.
 *
 * Both bounds combine this machine's clock with the range that the active controller last reported
 * (controller/machine/cluster_clocks.h). The monotonic clock carries that range forward, so it stays valid while the
 * controllers are away. */
#ifndef ENV_AGREED_TIME_H
#define ENV_AGREED_TIME_H

#include "common/env/env.h"

#include <stdatomic.h>

/* Shared by the loops of a process; one of them writes it. Zeroed, it has no report yet, and nothing expires. */
struct agreed_time {
    /* The reported bounds minus the monotonic clock, in milliseconds. Valid with AGREED_REPORTED. */
    _Atomic int64_t earliest_offset_ms;
    _Atomic int64_t latest_offset_ms;
    _Atomic enum { AGREED_UNKNOWN, AGREED_REPORTED, AGREED_OWN_CLOCK } source;
};

/* Takes the range of a heartbeat response, in milliseconds since 1970. A negative bound means that the controller
 * compares no clocks, so that this machine's clock counts alone. A `latest_ms` of 0 changes nothing, and an
 * `earliest_ms` of 0 replaces no earlier report. */
void agreed_time_report(struct agreed_time *time, struct env *env, int64_t earliest_ms, int64_t latest_ms);

/* Milliseconds since 1970 that have certainly passed; 0 before the first report. On a loop without `agreed_time`, this
 * and the next are env_wall_ms. Like it, they may jump in both directions. */
int64_t env_earliest_ms(struct env *env);
/* Milliseconds since 1970 that the true time has not passed; env_wall_ms before the first report. */
int64_t env_latest_ms(struct env *env);

#endif
