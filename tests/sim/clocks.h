/* Lets time pass for a whole cluster. Data expires only when the machines agree (common/env/agreed_time.h), so these
 * move the wall clocks of the controllers too. The servers learn of it with their next heartbeats. */
#ifndef SIM_CLOCKS_H
#define SIM_CLOCKS_H

#include "tests/sim/cluster.h"

/* The controllers and then the nodes; NULL after the last. */
struct sim_process *clocks_server(const struct cluster *cluster, unsigned index);
void clocks_advance_by(const struct cluster *cluster, int64_t delta_ms);
void clocks_set_to(const struct cluster *cluster, int64_t wall_ms);
/* The latest time that any server's clock has ever shown. */
int64_t clocks_peak_ms(const struct cluster *cluster);
/* How far the servers' clocks are apart now. */
int64_t clocks_spread_ms(const struct cluster *cluster);

#endif
