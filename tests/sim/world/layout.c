/* See layout.h. */
#include "tests/sim/world/layout.h"

#include "common/base/assert.h"
#include "tests/sim/world/process.h"

#define NEAR_LEAST_NS (NS_PER_MS / 10)
#define ZONE_LEAST_NS (NS_PER_MS / 2)
#define ZONE_MOST_NS (5 * NS_PER_MS)
#define REGION_MOST_NS (150 * NS_PER_MS)
#define SYNC_LEAST_NS (NS_PER_MS / 10)
#define SYNC_MOST_NS (4 * NS_PER_MS)
#define SLOW_SYNC_MOST_NS (60 * NS_PER_MS)

/* Mostly near `most`: fast links and disks make busy clients send more, which costs CPU time. */
static uint64_t draw_high(struct sim_world *world, uint64_t least, uint64_t most)
{
    return most - sim_between(world, 0, most - least);
}

void layout_draw(struct sim_world *world, struct layout_odds odds)
{
    struct layout *layout = &world->layout;
    const uint64_t kind = prng_below(&world->prng, 100);

    ASSERT(world->process_count == 0);
    *layout = (struct layout){0};
    for (unsigned a = 0; a < LAYOUT_SITES && kind < odds.regions + odds.zones; a++) {
        for (unsigned b = 0; b < a; b++) {
            const uint64_t distance_ns = kind < odds.regions ? sim_between(world, ZONE_MOST_NS, REGION_MOST_NS)
                                                             : sim_between(world, ZONE_LEAST_NS, ZONE_MOST_NS);

            layout->distance_ns[a][b] = distance_ns;
            layout->distance_ns[b][a] = distance_ns;
            layout->distance_most_ns = distance_ns > layout->distance_most_ns ? distance_ns : layout->distance_most_ns;
        }
    }
    if (prng_below(&world->prng, 100) < odds.slow_disks) {
        layout->slow_sync_ns = 1 + prng_below(&world->prng, SLOW_SYNC_MOST_NS);
    }
}

static double in_ms(uint64_t duration_ns)
{
    return (double)duration_ns / (double)NS_PER_MS;
}

void layout_place(struct sim_process *process)
{
    struct sim_world *world = process->world;
    struct layout *layout = &world->layout;
    struct layout_machine *machine = &layout->machines[process->index];

    *machine = (struct layout_machine){.sync_least_ns = SYNC_LEAST_NS, .sync_most_ns = SYNC_MOST_NS};
    if (!world->options.draws_layout) {
        return;
    }
    const uint64_t slow_ns = prng_below(&world->prng, 2) == 0 ? draw_high(world, 0, layout->slow_sync_ns) : 0;

    /* Half of the machines share site 0, so a single distant server is as common as an even spread. */
    machine->site = (unsigned)prng_below(&world->prng, LAYOUT_SITES + 1) % LAYOUT_SITES;
    machine->sync_least_ns = slow_ns + SYNC_LEAST_NS;
    machine->sync_most_ns = slow_ns + draw_high(world, SYNC_LEAST_NS, SYNC_MOST_NS);
    for (unsigned i = 0; i < process->index; i++) {
        struct sim_link_options *link = &world->links[process->index][i].options;

        link->latency_most_ns = draw_high(world, NEAR_LEAST_NS, link->latency_most_ns);
        world->links[i][process->index].options = *link;
    }
    const uint64_t *distances = layout->distance_ns[machine->site];

    sim_say(world, "%s is %.1f, %.1f and %.1f ms from the sites, and syncs in up to %.1f ms", process->name,
            in_ms(distances[0]), in_ms(distances[1]), in_ms(distances[2]), in_ms(machine->sync_most_ns));
}

void layout_place_everywhere(const struct sim_process *process)
{
    process->world->layout.machines[process->index].site = LAYOUT_SITES;
}

uint64_t layout_distance_ns(const struct sim_process *from, const struct sim_process *to)
{
    const struct layout *layout = &from->world->layout;
    const unsigned a = layout->machines[from->index].site;
    const unsigned b = layout->machines[to->index].site;

    return a < LAYOUT_SITES && b < LAYOUT_SITES ? layout->distance_ns[a][b] : 0;
}

uint64_t layout_sync_ns(const struct sim_process *process)
{
    const struct layout_machine *machine = &process->world->layout.machines[process->index];

    return sim_between(process->world, machine->sync_least_ns, machine->sync_most_ns);
}

uint64_t sim_bound_ns(const struct sim_world *world, uint64_t near_ns)
{
    const uint64_t round_ns = 2 * world->layout.distance_most_ns + world->layout.slow_sync_ns;

    return near_ns + near_ns / NS_PER_MS * SIM_ROUNDS_PER_SECOND * round_ns / 1000;
}

int32_t sim_bound_ms(const struct sim_world *world, int32_t near_ms)
{
    return (int32_t)(sim_bound_ns(world, (uint64_t)near_ms * NS_PER_MS) / NS_PER_MS);
}

void sim_disk_stall(struct sim_process *process, struct sim_disk_stall stall)
{
    process->disk_stall = stall;
}

uint64_t layout_stall_ns(const struct sim_process *process, bool sync)
{
    const struct sim_disk_stall *stall = &process->disk_stall;
    const uint64_t now_ns = process->world->now_ns + process->world->cost_ns;

    if (now_ns >= stall->until_ns || !(sync || stall->writes)) {
        return 0;
    }
    return stall->call_ns < stall->until_ns - now_ns ? stall->call_ns : stall->until_ns - now_ns;
}
