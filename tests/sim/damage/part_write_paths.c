/* Part `write_paths`: cuts a node's power while one of its partitions is on either path to the disk, the write-ahead
 * log or a sync of its own segment with its slices, or changes between them. The ledger's promises hold. */
#include "storage-node/log/log_state.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"
#include "tests/sim/thresholds.h"

#define CUT_GAP_MOST_NS (6 * NS_PER_SECOND)
#define LOOK_NS NS_PER_MS
/* After so many looks in vain, another node and state are drawn. */
#define LOOKS_MAX 500

#define PATH_SITUATIONS                                                                                                \
    "power cut in the write-ahead log", "power cut on leaving the write-ahead log", "power cut while a sync gathers",  \
        "power cut in a round's sync", "power cut on entering the write-ahead log", "power cut in a round's lap",      \
        "power cut in a flood of the write-ahead log"

SITUATIONS(PATH_SITUATIONS);

enum path { PATH_LOGGED, PATH_LEAVING, PATH_GATHERING, PATH_DIRECT, PATH_ENTERING, PATH_SLICES, PATH_FLOOD, PATH_NONE };

struct write_paths {
    struct scene *scene;
    bool resting;
    unsigned looks;
    unsigned node;
    enum path wanted;
};

static enum path path_of(const struct partition_log *log)
{
    if (wal_client_waits(&log->wal.client)) {
        if (log->wal.direct_end <= log->sync.durable_end) {
            return disk_queue_estimate(log_disk_queue(log))->path.state == WRITE_PATH_WAL ? PATH_FLOOD : PATH_LOGGED;
        }
        return log->wal.direct_end < log->written_end ? PATH_ENTERING : PATH_LEAVING;
    }
    if (log->member.round != NULL) {
        return log->member.passes == 0 ? PATH_GATHERING : PATH_SLICES;
    }
    return log->member.joined_ns != 0 && log->sync.job != NULL ? PATH_DIRECT : PATH_NONE;
}

static bool node_is_on(const struct node *node, enum path wanted)
{
    for (uint32_t i = 0; i < node->service.shard_count; i++) {
        LIST_EACH(link, &node->service.shards[i].replicas.all) {
            const struct partition *partition = LIST_ENTRY(link, struct partition, set_link);

            if (partition->state == PARTITION_ONLINE && !partition->set->stopping &&
                path_of(partition->log) == wanted) {
                return true;
            }
        }
    }
    return false;
}

static void write_paths_look(void *context)
{
    static const char *const NAMES[PATH_NONE] = {PATH_SITUATIONS};
    struct write_paths *part = context;
    const struct scene *scene = part->scene;
    struct prng *prng = sim_prng(scene->world);

    if (part->resting) {
        return;
    }
    if (part->looks++ % LOOKS_MAX == 0) {
        part->node = (unsigned)prng_below(prng, scene->shape.nodes);
        part->wanted = (enum path)prng_below(prng, PATH_NONE);
    }
    const struct node *node = cluster_node_running(scene->cluster, part->node);

    /* Floods are rare in the simulator, so none is passed over. */
    part->wanted = node != NULL && node_is_on(node, PATH_FLOOD) ? PATH_FLOOD : part->wanted;
    const bool found = node != NULL && node_is_on(node, part->wanted);

    if (found) {
        sim_reached(scene->world, NAMES[part->wanted]);
        sim_process_crash(cluster_node(scene->cluster, part->node), SIM_POWER_CUT); /* the nemesis starts it again */
        part->looks = 0;
    }
    sim_at(scene->world, found ? prng_below(prng, CUT_GAP_MOST_NS) : LOOK_NS, write_paths_look, part);
}

/* With the usual sizes, the simulator's small records would hardly ever leave the write-ahead log. */
static void write_paths_shape(struct scene *scene, void *state)
{
    (void)scene;
    (void)state;
    thresholds_shrink("wal.busy_bytes");
    thresholds_shrink("wal.hold_ms");
    thresholds_shrink("write_path.period_ms");
    thresholds_shrink("write_path.wal_periods");
    thresholds_shrink("write_path.losses");
    thresholds_shrink("write_path.network_ns");
    thresholds_shrink("write_path.lag_bytes");
    thresholds_shrink("disk_queue.slice_bytes");
}

static void write_paths_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct write_paths *part = state;

    (void)faults;
    part->scene = scene;
    /* Under the weaker classes only one node at a time may lose its page cache. */
    if (!scene->ledger.cached) {
        write_paths_look(part);
    }
}

static void write_paths_rest(struct scene *scene, void *state)
{
    struct write_paths *part = state;

    (void)scene;
    part->resting = true;
}

const struct scene_part part_write_paths = {.name = "write_paths",
                                            .percent = 25,
                                            .size = sizeof(struct write_paths),
                                            .shape = write_paths_shape,
                                            .storm = write_paths_storm,
                                            .rest = write_paths_rest};
