/* The ending with ordinary events (E8 in endings.h). */
#include "common/tier/backup_state.h"
#include "controller/controller.h"
#include "controller/quorum/quorum.h"
#include "storage-node/backup/backups.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/endings.h"
#include "tests/sim/world/process.h"
#include "tests/sim/world/store.h"

/* Longer than a backup may be late. */
#define ROUTINE_WATCH_SECONDS 75
/* Nodes learn a controller's address from their heartbeats. */
#define ROUTINE_MOVE_PAUSE_NS (5 * NS_PER_SECOND)

WORKLOAD_SITUATIONS("tier", "tier: all servers rebooted", "tier: controllers moved one at a time");

bool ownership_is_undisturbed(struct scene *scene)
{
    const struct tier_ownership ownership = ownership_of(scene->cluster);

    if (tier_is_guest(&ownership) || ownership.grace_ms != 0) {
        sim_fail(scene->world, "E8: the only cluster doubts that it owns its folder");
    }
    return sim_failure(scene->world) == NULL;
}

struct alarm_check {
    struct sim_world *world;
    const struct shard *shard;
};

static void shard_has_no_alarm(void *context)
{
    const struct alarm_check *check = context;

    if (backups_have_stopped(check->shard->backups) || tier_report_overdue(check->shard)) {
        sim_fail(check->world, "E8: node %d reports an overdue backup or upload", check->shard->node_id);
    }
    if (backups_status(check->shard->backups).damaged > 0) {
        sim_fail(check->world, "E8: node %d reports a damaged backup", check->shard->node_id);
    }
}

static bool no_alarm_follows(struct scene *scene)
{
    for (int second = 0; second < ROUTINE_WATCH_SECONDS && ownership_is_undisturbed(scene); second++) {
        for (unsigned i = 0; i < scene->shape.nodes; i++) {
            const struct node *node = cluster_node_running(scene->cluster, i);

            for (unsigned k = 0; node != NULL && k < node->service.shard_count; k++) {
                sim_process_run(cluster_node(scene->cluster, i), k, shard_has_no_alarm,
                                &(struct alarm_check){scene->world, &node->service.shards[k]});
            }
        }
        sim_run_for(scene->world, NS_PER_SECOND);
    }
    return sim_failure(scene->world) == NULL;
}

struct quorum_check {
    struct controller *controller;
    struct quorum_status status;
};

static void quorum_check_read(void *context)
{
    struct quorum_check *check = context;

    controller_quorum_status(check->controller, &check->status);
}

static bool controllers_have_caught_up(void *cluster)
{
    struct quorum_check check = {.status.caught_up = cluster_is_ready(cluster)};

    for (unsigned i = 0; i < cluster_controller_count(cluster) && check.status.caught_up; i++) {
        check.controller = cluster_controller_running(cluster, i);
        if (check.controller == NULL) {
            return false;
        }
        sim_process_run(cluster_controller(cluster, i), 0, quorum_check_read, &check);
    }
    return check.status.caught_up;
}

/* The store is down meanwhile, so no claim can record the new addresses. */
static void controllers_move(struct scene *scene, struct sim_store *store)
{
    sim_store_faults_set(store, &(struct sim_store_faults){.down = true});
    sim_run_for(scene->world, ROUTINE_MOVE_PAUSE_NS); /* one more claim is committed before the outage is noticed */
    for (unsigned i = 0; i < scene->shape.controllers && sim_failure(scene->world) == NULL; i++) {
        sim_process_crash(cluster_controller(scene->cluster, i), SIM_KILL);
        cluster_move_controller(scene->cluster, i);
        sim_process_start(cluster_controller(scene->cluster, i));
        sim_run_for(scene->world, ROUTINE_MOVE_PAUSE_NS);
        (void)scene_wait(scene, controllers_have_caught_up, scene->cluster, "E8: a moved controller catches up");
        sim_run_for(scene->world, NS_PER_SECOND);
    }
    sim_store_faults_set(store, &(struct sim_store_faults){0});
    sim_reached(scene->world, "tier: controllers moved one at a time");
}

/* To a server, a directory that was moved to another disk looks the same: its files are on a new mount. */
static void servers_reboot(struct scene *scene)
{
    if (!scene_stop_servers(scene)) {
        return;
    }
    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        sim_process_crash(cluster_controller(scene->cluster, i), SIM_POWER_CUT);
    }
    sim_run_for(scene->world, prng_below(sim_prng(scene->world), NS_PER_MS * 4 * TIER_OVERDUE_MARGIN_MS));
    cluster_start(scene->cluster);
    (void)scene_wait(scene, cluster_ready, scene->cluster, "E8: the cluster is ready after a reboot");
    sim_reached(scene->world, "tier: all servers rebooted");
}

bool ending_routine(struct scene *scene, struct tier_part *part)
{
    for (unsigned i = 0; i < scene->client_count; i++) {
        sim_process_crash(scene->clients[i], SIM_KILL);
    }
    if (scene->shape.controllers > 1) {
        controllers_move(scene, part->bucket.store);
    }
    servers_reboot(scene);
    return no_alarm_follows(scene);
}
