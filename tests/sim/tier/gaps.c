/* See gaps.h. */
#include "tests/sim/tier/gaps.h"

#include "common/base/integers.h"
#include "storage-node/node/node_private.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/tier/tier.h"
#include "tests/sim/tier/twin.h"
#include "tests/sim/world/process.h"

#include <string.h>

#define POLL_NS (100 * NS_PER_MS)
#define POLLS_MAX 200

struct gap_search {
    struct ledger *ledger;
    const struct shard *shard;
    bool blocked;
    bool found;
};

static void accept_loss(struct ledger_partition *known, const struct tier_pointer *pointer)
{
    known->accepted_end = int64_max(known->accepted_end, pointer->lost_end);
    for (int64_t i = pointer->lost_start; i < pointer->lost_end && i < known->place_count; i++) {
        known->places[i].acknowledged = false;
    }
}

static void search_shard(void *context)
{
    struct gap_search *search = context;

    LIST_EACH(link, &search->shard->replicas.all) {
        const struct partition *replica = LIST_ENTRY(link, struct partition, set_link);
        struct ledger_topic *topic = ledger_find_name(search->ledger, replica->topic->name);
        struct tier_progress progress;

        if (topic != NULL && topic->trims && partition_remote(replica) != NULL) {
            accept_loss(&topic->partitions[replica->index], &partition_remote(replica)->pointer);
        }
        if (replica->role.remote != NULL && replica->role.remote->blocks) {
            search->blocked = true;
            search->found |= tier_partition_progress(search->shard, replica, &progress) && progress.error != NULL &&
                             strstr(progress.error, "no manifest has the offsets") != NULL;
        }
    }
}

static struct gap_search search_cluster(const struct scene *scene, struct ledger *ledger)
{
    const struct cluster *cluster = scene->cluster;
    struct gap_search search = {.ledger = ledger};

    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        const struct node *node = cluster_node_running(cluster, i);

        for (uint32_t k = 0; node != NULL && node_ready(node) && k < node->service.shard_count; k++) {
            search.shard = &node->service.shards[k];
            sim_process_run(cluster_node(cluster, i), k, search_shard, &search);
        }
    }
    return search;
}

bool operator_accepts_gaps(struct scene *scene, struct ledger *ledger)
{
    struct sim_world *world = scene->world;
    struct gap_search search = search_cluster(scene, ledger);
    bool accepted = false;

    for (unsigned i = 0; i < POLLS_MAX && search.blocked && sim_failure(world) == NULL; i++) {
        if (search.found && !accepted) {
            accepted = operator_requests(world, scene->cluster, TIER_FORCE_REPAIR);
        }
        sim_run_for(world, POLL_NS);
        search = search_cluster(scene, ledger);
    }
    return sim_failure(world) == NULL;
}
