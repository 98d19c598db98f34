/* Part `outage`: at the end, while the producers write, all nodes lose power or are killed at once, with or without the
 * controllers. One node stays dead. Every partition that had three replicas in sync must serve all that it had
 * committed within OUTAGE_BOUND_NS. Then the last node returns, and all acknowledged records are read. */
#include "common/base/ids.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"

#include <stdlib.h>

/* Enough for a session to expire, but not for the default replica.lag.time.max.ms. */
#define OUTAGE_BOUND_NS (15 * NS_PER_SECOND)
#define WRITING_MOST_NS (500 * NS_PER_MS)
#define DARKNESS_MOST_NS (12 * NS_PER_SECOND)

SITUATIONS("a node stays dead after all servers failed", "a node stays dead after all nodes failed");

struct promised_partition {
    struct uuid topic_id;
    int32_t index;
    int64_t committed;
};

struct outage {
    struct scene *scene;
    struct promised_partition *promised;
    size_t count;
    int32_t dead_id;
};

/* Other endings leave no cluster behind, and under the weaker durability classes no node returns whole. */
static bool outage_configure(struct scene *scene, void *state)
{
    for (const struct scene_role *role = scene->roles; role < scene->roles + scene->role_count; role++) {
        if (role->state != state && (role->part->end != NULL || role->part->before_end != NULL)) {
            return false;
        }
    }
    ((struct outage *)state)->scene = scene;
    return scene->replicas >= 3 && scene_state(scene, "durability") == NULL;
}

static void outage_note_promises(struct outage *outage)
{
    const struct cluster *cluster = outage->scene->cluster;
    const struct image *image = peek_image(cluster);
    struct partition_image row;

    if (image == NULL) {
        return;
    }
    outage->promised = calloc(image_partition_count(image) + 1, sizeof(*outage->promised));
    for (size_t i = 0; outage->promised != NULL && i < image_topic_count(image); i++) {
        const struct uuid id = topic_image_id(image_topic_at(image, i));

        for (int32_t j = 0; peek_row(cluster, id, j, &row); j++) {
            const struct partition *leader = row.isr_count >= 3 ? peek_replica(cluster, row.leader, id, j) : NULL;

            /* A proposal in flight may still shrink the ISR. */
            if (leader != NULL && leader->followers != NULL && !leader->followers->asking &&
                leader->topic->log.durability == DURABILITY_FSYNC &&
                partition_min_isr(leader) < row.isr_count) {
                outage->promised[outage->count++] = (struct promised_partition){id, j, leader->high_watermark};
            }
        }
    }
}

static bool outage_is_over(void *context)
{
    const struct outage *outage = context;
    const struct cluster *cluster = outage->scene->cluster;

    for (const struct promised_partition *at = outage->promised; at < outage->promised + outage->count; at++) {
        struct partition_image row;

        if (!peek_row(cluster, at->topic_id, at->index, &row) || row.leader < 0 ||
            ids_have(row.isr, row.isr_count, outage->dead_id)) {
            return false;
        }
        const struct partition *leader = peek_replica(cluster, row.leader, at->topic_id, at->index);

        if (leader == NULL || !leader->role.leader || partition_lacks_replicas(leader) ||
            !partition_end_is_known(leader) || leader->high_watermark < at->committed) {
            return false;
        }
    }
    return true;
}

static bool outage_end(struct scene *scene, void *state)
{
    struct outage *outage = state;
    struct prng *prng = sim_prng(scene->world);
    const unsigned nodes = cluster_node_count(scene->cluster);
    const unsigned controllers = prng_below(prng, 2) == 0 ? cluster_controller_count(scene->cluster) : 0;
    const unsigned dead = (unsigned)prng_below(prng, nodes);
    const enum sim_crash how = prng_below(prng, 4) == 0 ? SIM_KILL : SIM_POWER_CUT;

    scene_write_again(scene);
    sim_run_for(scene->world, sim_between(scene->world, 0, WRITING_MOST_NS));
    outage_note_promises(outage);
    outage->dead_id = CLUSTER_NODE_ID_FIRST + (int32_t)dead;
    for (unsigned i = 0; i < scene->client_count; i++) {
        sim_process_crash(scene->clients[i], SIM_KILL);
    }
    for (unsigned i = 0; i < nodes; i++) {
        sim_process_crash(cluster_node(scene->cluster, i), how);
    }
    for (unsigned i = 0; i < controllers; i++) {
        sim_process_crash(cluster_controller(scene->cluster, i), how);
    }
    sim_run_for(scene->world, sim_between(scene->world, 0, DARKNESS_MOST_NS));
    for (unsigned i = 0; i < controllers; i++) {
        sim_process_start(cluster_controller(scene->cluster, i));
    }
    for (unsigned i = 1; i < nodes; i++) {
        sim_process_start(cluster_node(scene->cluster, (dead + i) % nodes));
    }
    sim_reached(scene->world, controllers > 0 ? "a node stays dead after all servers failed"
                                              : "a node stays dead after all nodes failed");
    if (!scene_wait_within(scene, OUTAGE_BOUND_NS, outage_is_over, state, "service returns without a dead node")) {
        return false;
    }
    sim_process_start(cluster_node(scene->cluster, dead));
    return scene_wait(scene, cluster_ready, scene->cluster, "the dead node is ready again") &&
           scene_verify_again(scene);
}

static void outage_close(void *state)
{
    free(((struct outage *)state)->promised);
}

const struct scene_part part_outage = {.name = "outage",
                                       .percent = 30,
                                       .everywhere = true,
                                       .size = sizeof(struct outage),
                                       .configure = outage_configure,
                                       .end = outage_end,
                                       .close = outage_close};
