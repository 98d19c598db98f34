/* See clocks.h. */
#include "tests/sim/clocks.h"

#include "common/base/integers.h"
#include "tests/sim/world/process.h"

struct sim_process *clocks_server(const struct cluster *cluster, unsigned index)
{
    const unsigned controllers = cluster_controller_count(cluster);

    if (index < controllers) {
        return cluster_controller(cluster, index);
    }
    return index - controllers < cluster_node_count(cluster) ? cluster_node(cluster, index - controllers) : NULL;
}

void clocks_advance_by(const struct cluster *cluster, int64_t delta_ms)
{
    struct sim_process *server;

    for (unsigned i = 0; (server = clocks_server(cluster, i)) != NULL; i++) {
        sim_clock_jump(server, delta_ms);
    }
}

void clocks_set_to(const struct cluster *cluster, int64_t wall_ms)
{
    struct sim_process *server;

    for (unsigned i = 0; (server = clocks_server(cluster, i)) != NULL; i++) {
        sim_clock_jump(server, wall_ms - clock_wall_ms(&server->clock, sim_now_ns(server->world)));
    }
}

int64_t clocks_peak_ms(const struct cluster *cluster)
{
    const struct sim_process *server;
    int64_t peak_ms = 0;

    for (unsigned i = 0; (server = clocks_server(cluster, i)) != NULL; i++) {
        peak_ms = int64_max(peak_ms, clock_peak_wall_ms(&server->clock, sim_now_ns(server->world)));
    }
    return peak_ms;
}

int64_t clocks_spread_ms(const struct cluster *cluster)
{
    struct sim_process *server;
    int64_t earliest_ms = INT64_MAX;
    int64_t latest_ms = 0;

    for (unsigned i = 0; (server = clocks_server(cluster, i)) != NULL; i++) {
        const int64_t wall_ms = clock_wall_ms(&server->clock, sim_now_ns(server->world));

        earliest_ms = int64_min(earliest_ms, wall_ms);
        latest_ms = int64_max(latest_ms, wall_ms);
    }
    return latest_ms - earliest_ms;
}
