/* The hardware that a seed draws: the site of each machine, the latency of each link and the sync time of each disk.
 * It is no fault, and lasts for the whole run. A world without `sim_options.draws_layout` has one site, and the same
 * links and disks everywhere. */
#ifndef SIM_LAYOUT_H
#define SIM_LAYOUT_H

#include "tests/sim/sim.h"

#define LAYOUT_SITES 3

struct layout {
    uint64_t distance_ns[LAYOUT_SITES][LAYOUT_SITES]; /* one way */
    uint64_t distance_most_ns;
    uint64_t slow_sync_ns; /* what a slow disk adds to each sync at most; 0: no disk is slow */
    struct layout_machine {
        unsigned site; /* LAYOUT_SITES: near every machine */
        uint64_t sync_least_ns;
        uint64_t sync_most_ns;
    } machines[SIM_PROCESSES_MAX];
};

/* The share of the seeds, in percent, with each kind of hardware. Zones and regions exclude each other. */
struct layout_odds {
    unsigned zones;
    unsigned regions;
    unsigned slow_disks;
};

#define LAYOUT_USUAL_ODDS ((struct layout_odds){.zones = 12, .regions = 20, .slow_disks = 15})
#define LAYOUT_FAR_ODDS ((struct layout_odds){.zones = 15, .regions = 70, .slow_disks = 45})

/* Draws the layout, in place of an earlier one. The world must have no process yet. */
void layout_draw(struct sim_world *world, struct layout_odds odds);
/* Draws the site, the disk and the links of the process that was added last. */
void layout_place(struct sim_process *process);
/* Puts a client near every machine: it stands for one client at each site. */
void layout_place_everywhere(const struct sim_process *process);

/* What the distance adds to the latency of a link (struct sim_link_options). */
uint64_t layout_distance_ns(const struct sim_process *from, const struct sim_process *to);
/* Draws the duration of one sync, without the time for its bytes. */
uint64_t layout_sync_ns(const struct sim_process *process);
/* How much longer a sync, or another call that changes the disk, takes because of sim_disk_stall. */
uint64_t layout_stall_ns(const struct sim_process *process, bool sync);

#endif
