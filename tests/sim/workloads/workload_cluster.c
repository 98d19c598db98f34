/* A cluster of a random shape serves producers, consumers and an operator through a storm; when it is over, the cluster
 * must be whole again in a bounded time: every partition takes a record, an order is carried out, every replica is in
 * sync, and everything that was promised is read back. The seed adds further features as parts (scene.h).
 *
 * Workload `replicas` is the same in small: three nodes and a controller that nobody disturbs, which has partitions led
 * by others all the time. The other workloads of this file have the same parts in every seed, and no other but a
 * part's companions and `damage`. */
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/orphans.h"
#include "tests/sim/checkers/wakeups.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/clients/consumer.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/clients/mover.h"
#include "tests/sim/clients/operator.h"
#include "tests/sim/clients/producer.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"
#include "tests/sim/workloads/workload.h"

#include "common/wire/error.h"
#include "controller/controller.h"

#include <stdio.h>
#include <stdlib.h>

#define NODES_MOST 3
#define PRODUCERS 3
#define CONSUMERS 2
#define UNFINISHED_ONE_IN 8
#define STORM_NS (20 * NS_PER_SECOND)
#define ROT_NS (15 * NS_PER_SECOND)
#define SMALL_STORM_NS (8 * NS_PER_SECOND)
#define TIER_STORM_NS (14 * NS_PER_SECOND)
#define TIERED_BALANCE_ONE_IN 23
#define TIERED_MIRROR_ONE_IN 10

/* Larger clusters seldom have every replica of a stopped node to spare. */
WORKLOAD_SITUATIONS("replicas", "damaged: write-ahead log", "damaged: checkpoint", "damaged: log directory",
                    "damaged: state of a log directory");

/* The scene and what only this file knows of it. */
struct core {
    struct scene scene;
    bool small;                        /* workload `replicas`, whose only part is `damage` */
    bool minimum_in_files;             /* the operator's topics do not set min.insync.replicas themselves */
    struct mover *mover;               /* may be NULL */
    const struct sim_process *renewed; /* the node whose disk was replaced; NULL: none's was */
    struct wakeups *wakeups;
    struct producer producers[PRODUCERS];
    struct consumer consumers[CONSUMERS];
    struct operator operator;
    struct orphans orphans;
};

static struct core *core_of(struct scene *scene)
{
    return CONTAINER_OF(scene, struct core, scene);
}

static void scene_add_clients(struct scene *scene)
{
    struct core *core = core_of(scene);
    struct prng *prng = sim_prng(scene->world);
    const struct consumer_options consumer_options = {.ledger = &scene->ledger,
                                                      .hosts = scene->hosts,
                                                      .port = CLUSTER_NODE_PORT,
                                                      .pace_most_ns = 300 * NS_PER_MS};
    const struct operator_options operator_options = {.ledger = &scene->ledger,
                                                      .hosts = scene->hosts,
                                                      .port = CLUSTER_NODE_PORT,
                                                      .controllers = scene->controller_hosts,
                                                      .controller_port = CLUSTER_CONTROLLER_PORT,
                                                      .pace_most_ns = (core->small ? 4000 : 1500) * NS_PER_MS,
                                                      .replicas = scene->replicas,
                                                      .replicas_min = core->minimum_in_files ? 0 : scene->replicas_min,
                                                      .partitions = 1 + (int32_t)prng_below(prng, 3)};

    for (unsigned i = 0; i < PRODUCERS; i++) {
        const struct producer_options options = {.ledger = &scene->ledger,
                                                 .hosts = scene->hosts,
                                                 .port = CLUSTER_NODE_PORT,
                                                 .idempotent = i > 0,
                                                 .window =
                                                     i > 0 ? 1 + (unsigned)prng_below(prng, PRODUCER_WINDOW_MAX) : 1,
                                                 .pace_most_ns = 150 * NS_PER_MS};

        producer_open(&core->producers[i], &options);
        scene_add_client(scene, "producer", i + 1, &core->producers[i].program);
    }
    for (unsigned i = 0; i < CONSUMERS; i++) {
        consumer_prepare(&core->consumers[i], &consumer_options);
        scene_add_client(scene, "consumer", i + 1, &core->consumers[i].program);
    }
    operator_init(&core->operator, &operator_options);
    scene_add_client(scene, "operator", 1, &core->operator.program);
}

/* How many of what. */
static void scene_draw_shape(struct scene *scene)
{
    struct core *core = core_of(scene);
    static const char *const node_settings[] = {"log.retention.check.interval.ms=1500",
                                                "log.flush.offset.checkpoint.interval.ms=3000",
                                                "group.min.session.timeout.ms=1000",
                                                "group.initial.rebalance.delay.ms=300",
                                                "offsets.topic.num.partitions=2",
                                                "transaction.state.log.num.partitions=2",
                                                /* Of __consumer_offsets, too. */
                                                "log.roll.ms=2000",
                                                /* Clocks jump, also for topics that the servers create. */
                                                "log.message.timestamp.after.max.ms=9223372036854775807",
                                                "log.cleaner.min.cleanable.ratio=0.01",
                                                "log.cleaner.backoff.ms=1000",
                                                "log.cleaner.dedupe.buffer.size=1048576",
                                                /* Rests of some ten milliseconds. */
                                                "log.cleaner.io.max.bytes.per.second=200000",
                                                NULL};
    static const char *const quick_node_settings[] = {
        "broker.heartbeat.interval.ms=300", "replica.fetch.backoff.ms=50", "log.retention.check.interval.ms=1500",
        NULL};
    struct prng *prng = sim_prng(scene->world);
    struct cluster_options *options = &scene->shape;

    for (const char *const *at = core->small ? quick_node_settings : node_settings; *at != NULL; at++) {
        scene_set(&scene->node_settings, "%s", *at);
    }
    options->node_settings = scene->node_settings.list;
    options->controller_settings = scene->controller_settings.list;
    options->controllers = core->small || prng_below(prng, 4) == 0 ? 1 : 3;
    options->nodes = core->small || prng_below(prng, 2) == 0 ? NODES_MOST : 1 + (unsigned)prng_below(prng, NODES_MOST);
    options->loops = 1 + (unsigned)prng_below(prng, core->small ? 2 : 3);
    scene->replicas = (int16_t)options->nodes;
    scene->replicas_min = (int16_t)(1 + (options->nodes > 2 ? prng_below(prng, 2) : 0));
    scene->ledger.replicated = scene->replicas > 1;
    if (core->small) {
        scene_set(&scene->node_settings, "replica.lag.time.max.ms=%d", sim_bound_ms(scene->world, 1000));
        scene_set(&scene->controller_settings, "broker.session.timeout.ms=%d", sim_bound_ms(scene->world, 1500));
        scene_parts_draw(scene);
        return;
    }
    scene_set(&scene->controller_settings, "metadata.log.max.record.bytes.between.snapshots=4000");
    scene_parts_draw(scene);
    /* The minimum is the same wherever it is set. */
    scene_set(prng_below(prng, 2) == 0 ? &scene->controller_settings : &scene->node_settings, "min.insync.replicas=%d",
              scene->replicas_min);
    core->minimum_in_files = prng_below(prng, 2) == 0;
}

static void scene_open(struct scene *scene, const struct sim_options *options)
{
    struct core *core = core_of(scene);

    scene->world = sim_world_create(options);
    ledger_init(&scene->ledger, scene->world);
    /* Half of the clusters, with a group or without. */
    scene->ledger.keyed = !core->small && options->seed % 4 < 2;
    scene_draw_shape(scene);
    damage_configure(scene, scene_state(scene, "damage") != NULL);
    scene->cluster = cluster_create(scene->world, &scene->shape);
    scene->damage = damage_create(scene, &scene->ledger);
    for (unsigned i = 0; i < scene->shape.nodes; i++) {
        scene->hosts[i] = sim_process_name(cluster_node(scene->cluster, i));
    }
    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        scene->controller_hosts[i] = sim_process_name(cluster_controller(scene->cluster, i));
    }
    scene->watch = watch_create(scene->world, scene->cluster, &scene->ledger);
    scene->copies = copies_create(scene->world, scene->cluster, &scene->ledger, scene->replicas_min);
    core->wakeups = wakeups_create(scene->world, scene->cluster);
    scene_add_clients(scene);
    scene_parts_open(scene);
}

static void scene_close(struct scene *scene)
{
    struct core *core = core_of(scene);

    sim_world_destroy(scene->world);
    cluster_destroy(scene->cluster);
    watch_destroy(scene->watch);
    damage_destroy(scene->damage);
    copies_destroy(scene->copies);
    if (core->mover != NULL) {
        mover_destroy(core->mover);
    }
    wakeups_destroy(core->wakeups);
    scene_parts_close(scene);
    ledger_deinit(&scene->ledger);
    if (scene->nemesis != NULL) {
        nemesis_destroy(scene->nemesis);
    }
}

static void scene_stop_member(void *context, struct sim_process *process)
{
    const struct scene *scene = context;

    cluster_stop(scene->cluster, process);
}

static void scene_promised(void *context)
{
    const struct scene *scene = context;

    nemesis_promised(scene->nemesis);
}

static void scene_changed(void *context)
{
    const struct scene *scene = context;

    nemesis_changed(scene->nemesis);
}

/* Where two have to be in sync, one may lose its disk: no promise is weaker for that. It is the same one in all of a
 * run: the controllers may hear of it late, and give new partitions to disks that are gone. */
static bool scene_replace_disk(void *context, const struct sim_process *process)
{
    struct scene *scene = context;
    struct core *core = core_of(scene);

    for (unsigned i = 0; i < cluster_node_count(scene->cluster); i++) {
        if (cluster_node(scene->cluster, i) == process && scene->replicas_min == 2 &&
            (core->renewed == NULL || core->renewed == process) && copies_spare(scene->copies, i)) {
            core->renewed = process;
            copies_replaced(scene->copies, i);
            return true;
        }
    }
    return false;
}

/* Storms of the small world: short, and close behind one another. */
static struct nemesis_options scene_draw_small_faults(struct scene *scene)
{
    struct prng *prng = sim_prng(scene->world);
    struct nemesis_options faults = nemesis_options_all();

    faults.gap_most_ns = (300 + prng_below(prng, 1500)) * NS_PER_MS;
    faults.duration_most_ns = (500 + prng_below(prng, 3500)) * NS_PER_MS;
    faults.members = cluster_node_count(scene->cluster);
    faults.sharp = prng_below(prng, 2) == 0;
    faults.may[NEMESIS_PROMISE] = faults.sharp;
    faults.may[NEMESIS_LOST_SYNC] = faults.sharp;
    return faults;
}

/* Most storms are of crashes, networks and clocks; some have bad disks, too, and a few have disks that rot: see
 * scene_survives_rot for what is promised then. */
static struct nemesis_options scene_draw_large_faults(struct scene *scene)
{
    struct prng *prng = sim_prng(scene->world);
    const uint64_t kind = prng_below(prng, 10);
    struct nemesis_options faults = nemesis_options_all();

    faults.gap_most_ns = (1 + prng_below(prng, 4)) * NS_PER_SECOND;
    faults.duration_most_ns = (2 + prng_below(prng, 12)) * NS_PER_SECOND;
    faults.members = cluster_controller_count(scene->cluster) + cluster_node_count(scene->cluster);
    faults.may[NEMESIS_DISK_ERRORS] = kind >= 6 && kind <= 8;
    faults.may[NEMESIS_FULL_DISK] = kind >= 7 && kind <= 8;
    faults.may[NEMESIS_ROT] = kind == 9;
    scene->ledger.rot = kind == 9;
    if (scene->ledger.rot) {
        /* The disks of the nodes and of one controller that is one of three, so that the others can go on. */
        faults.rot_first = cluster_controller_count(scene->cluster) > 1 ? cluster_controller_count(scene->cluster) - 1
                                                                         : cluster_controller_count(scene->cluster);
    }
    /* A third aims at what was just promised. */
    faults.promise_first = cluster_controller_count(scene->cluster);
    faults.sharp = kind % 3 == 0 && kind < 9;
    faults.may[NEMESIS_PROMISE] = faults.sharp;
    faults.may[NEMESIS_LOST_SYNC] = faults.sharp;
    return faults;
}

static struct nemesis_options scene_draw_faults(struct scene *scene)
{
    struct core *core = core_of(scene);
    struct prng *prng = sim_prng(scene->world);
    struct nemesis_options faults = core->small ? scene_draw_small_faults(scene) : scene_draw_large_faults(scene);

    faults.stop = scene_stop_member;
    faults.replace = scene_replace_disk;
    faults.context = scene;
    faults.may[NEMESIS_CUT_OFF] = scene->replicas > 1;
    faults.may[NEMESIS_NEW_DISK] = !scene->ledger.rot;
    /* Some storms are of few kinds. */
    for (int i = 0; prng_below(prng, 3) == 0 && i < NEMESIS_DISTURBANCES; i++) {
        faults.may[i] = faults.may[i] && prng_below(prng, 2) == 0;
    }
    scene_parts_storm(scene, &faults);
    return faults;
}

static void scene_disturb(struct scene *scene)
{
    struct core *core = core_of(scene);
    const struct nemesis_options faults = scene_draw_faults(scene);
    struct sim_process *processes[SIM_PROCESSES_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < cluster_controller_count(scene->cluster) && !core->small; i++) {
        processes[count++] = cluster_controller(scene->cluster, i);
    }
    for (unsigned i = 0; i < cluster_node_count(scene->cluster); i++) {
        processes[count++] = cluster_node(scene->cluster, i);
    }
    for (unsigned i = 0; i < scene->client_count; i++) {
        processes[count++] = scene->clients[i];
    }
    if (faults.may[NEMESIS_FULL_DISK]) {
        wakeups_spare_syncs(core->wakeups);
    }
    if (scene->replicas > 1 && (core->small || prng_below(sim_prng(scene->world), 3) == 0)) {
        const struct mover_options moves = {.pace_most_ns = (core->small ? 600 : 4000) * NS_PER_MS,
                                            .replicas_min = scene->replicas_min};

        core->mover = mover_create(scene->world, scene->cluster, &moves);
    }
    scene->nemesis = nemesis_create(scene->world, processes, count, &faults);
    scene->ledger.promised = scene_promised;
    scene->ledger.promised_context = scene;
    copies_tell(scene->copies, scene_changed, scene);
}

static bool scene_has_active_controller(void *context)
{
    const struct scene *scene = context;
    bool active = false;

    for (unsigned i = 0; i < cluster_controller_count(scene->cluster); i++) {
        const struct controller *controller = cluster_controller_running(scene->cluster, i);

        active = active || (controller != NULL && controller_is_active(controller));
    }
    return active;
}

/* After the storm: is the cluster of use? */
static bool scene_recovers(struct scene *scene)
{
    struct core *core = core_of(scene);
    bool well = scene_wait(scene, cluster_ready, scene->cluster, "a controller is active and all nodes are ready");

    orphans_elect(&core->orphans, scene, core->renewed);
    operator_finish(&core->operator);
    well = well && scene_wait(scene, operator_is_finished, &core->operator, "a topic is created");
    for (unsigned i = 0; i < PRODUCERS; i++) {
        producer_finish(&core->producers[i]);
    }
    for (unsigned i = 0; well && i < PRODUCERS; i++) {
        well = scene_wait(scene, producer_is_finished, &core->producers[i],
                          i == 0 ? "every partition takes a record" : "every record of an idempotent producer is kept");
    }
    well = well && damage_await_repairs(scene->damage) && scene_parts_recover(scene);
    if (well && !scene_wait(scene, copies_whole, scene->copies, "every replica is in sync")) {
        copies_tell_lacking(scene->copies);
        well = false;
    }
    return well && scene_parts_quiet(scene);
}

void scene_write_again(struct scene *scene)
{
    for (unsigned i = 0; i < PRODUCERS; i++) {
        core_of(scene)->producers[i].finishing = false;
    }
}

static bool await_verification(struct scene *scene, const char *what)
{
    struct consumer *consumer = &core_of(scene)->consumers[0];
    const uint64_t bound_ns = sim_bound_ns(scene->world, SCENE_PATIENCE_NS);
    uint64_t waited_ns = 0;

    while (waited_ns < bound_ns + consumer->travel_ns) {
        const uint64_t left_ns = bound_ns + consumer->travel_ns - waited_ns;

        if (sim_run_until(scene->world, consumer_has_verified, consumer, left_ns)) {
            return true;
        }
        waited_ns += left_ns;
    }
    sim_fail(scene->world, "%s: not within %g s", what, (double)waited_ns / (double)NS_PER_SECOND);
    return false;
}

bool scene_verify_again(struct scene *scene)
{
    struct core *core = core_of(scene);
    bool well = true;

    consumer_verify(&core->consumers[0]);
    for (unsigned i = 0; well && i < PRODUCERS; i++) {
        core->producers[i].finished = false;
        producer_finish(&core->producers[i]);
        sim_process_start(scene->clients[i]);
        well = scene_wait(scene, producer_is_finished, &core->producers[i], "every partition takes a record again");
    }
    sim_process_start(scene->clients[PRODUCERS]);
    if (well && await_verification(scene, "every partition is read again")) {
        ledger_audit_order(&scene->ledger);
    }
    return sim_failure(scene->world) == NULL;
}

static bool scene_keeps_promises(struct scene *scene)
{
    struct core *core = core_of(scene);
    bool well;

    consumer_verify(&core->consumers[0]);
    well = await_verification(scene, "every partition is read to its end") &&
           scene_wait(scene, watch_images_agree, scene->watch, "all controllers and nodes have the same metadata");
    well = well && scene_parts_audit(scene);
    if (well) {
        ledger_audit_order(&scene->ledger);
        keyed_audit_disks(&scene->ledger, scene->cluster);
        operator_audit(&core->operator, controller_image(cluster_controller_running(scene->cluster, 0)));
    }
    return well && sim_failure(scene->world) == NULL;
}

/* The orderly stop: what a process leaves behind is a failure of the world. */
static bool scene_ends(struct scene *scene)
{
    nemesis_leave(scene->nemesis);
    return scene_parts_end(scene) && scene_stop_servers(scene);
}

/* Rot cannot be masked while a partition has one replica: records may be lost, and a node may refuse to start. What
 * holds is that nobody is served bytes that were not sent (every answer is still held against the ledger), that the
 * metadata is whole while a majority of the controllers' disks is, and that nobody aborts. */
static bool scene_survives_rot(struct scene *scene)
{
    struct core *core = core_of(scene);
    bool well;

    operator_finish(&core->operator);
    well = scene_wait(scene, scene_has_active_controller, scene, "a controller is active");
    consumer_verify(&core->consumers[0]);
    sim_run_for(scene->world, ROT_NS);
    return well && sim_failure(scene->world) == NULL;
}

static bool scene_play(struct scene *scene)
{
    struct core *core = core_of(scene);

    cluster_start(scene->cluster);
    if (!scene_wait(scene, cluster_ready, scene->cluster, "a controller becomes active and all nodes ready") ||
        !scene_parts_prepare(scene)) {
        return false;
    }
    for (unsigned i = 0; i < scene->client_count; i++) {
        sim_process_start(scene->clients[i]);
    }
    scene_disturb(scene);
    sim_run_for(scene->world, core->small ? SMALL_STORM_NS : scene->ledger.tiered ? TIER_STORM_NS : STORM_NS);
    nemesis_rest(scene->nemesis);
    scene_parts_rest(scene);
    if (core->mover != NULL) {
        mover_rest(core->mover);
    }
    if (sim_failure(scene->world) != NULL) {
        return false;
    }
    return scene->ledger.rot ? scene_survives_rot(scene)
                             : scene_recovers(scene) && scene_keeps_promises(scene) && scene_ends(scene);
}

static void scene_tally(struct scene *scene, struct tally *tally)
{
    struct core *core = core_of(scene);
    const struct watch_counts *watched = watch_counts_get(scene->watch);
    char name[TALLY_NAME_SIZE];
    uint64_t again = 0;
    uint64_t unanswered = 0;

    for (unsigned i = 0; i < PRODUCERS; i++) {
        again += core->producers[i].acknowledged_again;
        unanswered += core->producers[i].unanswered;
    }
    tally_add(tally, "records acknowledged", scene->ledger.acknowledged);
    tally_add(tally, "records read", core->consumers[0].records + core->consumers[1].records);
    tally_add(tally, "batches acknowledged after a retry", again);
    tally_add(tally, "batches not answered", unanswered);
    tally_add(tally, "damaged batches noticed", core->consumers[0].damaged + core->consumers[1].damaged);
    tally_add(tally, "rotten answers", scene->ledger.rotten);
    tally_add(tally, "orders carried out", core->operator.done);
    tally_add(tally, "topics", (uint64_t)scene->ledger.topic_count);
    tally_add(tally, "terms with a leader", watched->terms);
    tally_add(tally, "committed batches held against disks", copies_counts_get(scene->copies)->checked);
    tally_add(tally, "changes of partitions' leaders", copies_counts_get(scene->copies)->leaders);
    tally_add(tally, "replicas that came in sync", copies_counts_get(scene->copies)->joined);
    tally_add(tally, "metadata entries", watched->entries);
    tally_add(tally, "metadata images compared", watched->images);
    tally_add(tally, "snapshots installed", watched->installs);
    scene_parts_tally(scene, tally);
    for (int i = 0; scene->nemesis != NULL && i < NEMESIS_DISTURBANCES; i++) {
        snprintf(name, sizeof(name), "fault: %s", nemesis_name((enum disturbance)i));
        tally_add(tally, name, nemesis_counts(scene->nemesis)[i]);
    }
    for (int16_t i = 1; i < LEDGER_ERRORS_MAX; i++) {
        if (scene->ledger.errors[i] > 0) {
            snprintf(name, sizeof(name), "error: %s", kafka_error_name(i));
            tally_add(tally, name, scene->ledger.errors[i]);
        }
    }
}

static void scene_run(const struct sim_options *options, struct verdict *verdict, bool small,
                      const char *const *only_parts)
{
    struct core core = {.scene = {.seed = options->seed, .only_parts = only_parts}, .small = small};
    struct scene *scene = &core.scene;
    const char *wanted = getenv("SIM_WITH");

    *verdict = (struct verdict){.failed = false};
    if (wanted != NULL && !scene_selects(scene, wanted)) {
        return;
    }
    scene_open(scene, options);
    verdict_take(verdict, scene->world, scene_play(scene));
    scene_tally(scene, &verdict->tally);
    sim_say(scene->world, "%llu records were acknowledged, %llu terms had a leader",
            (unsigned long long)scene->ledger.acknowledged, (unsigned long long)watch_counts_get(scene->watch)->terms);
    scene_close(scene);
}

void workload_cluster(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, NULL);
}

void workload_replicas(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, true, (const char *const[]){NULL});
}

void workload_fleet(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, (const char *const[]){"balance", "voters", NULL});
}

void workload_steady(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, (const char *const[]){"steady", NULL});
}

void workload_voters(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, (const char *const[]){"voters", NULL});
}

void workload_restore(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, (const char *const[]){"restore", NULL});
}

void workload_disks(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, (const char *const[]){"hand_over", NULL});
}

void workload_tenants(const struct sim_options *options, struct verdict *verdict)
{
    scene_run(options, verdict, false, (const char *const[]){"access", NULL});
}

void workload_queues(const struct sim_options *options, struct verdict *verdict)
{
    const char *part = options->seed % UNFINISHED_ONE_IN == 0 ? "unfinished" : "queues";

    scene_run(options, verdict, false, (const char *const[]){part, NULL});
}

void workload_tier(const struct sim_options *options, struct verdict *verdict)
{
    /* Fewer parts in a seed than workload `cluster` has, because each seed also waits for the store to settle. */
    static const struct {
        const char *name;
        unsigned percent;
    } others[] = {{"transactions", 35}, {"queues", 10},     {"admin", 25}, {"directories", 15}, {"restore", 12},
                  {"lossy", 30},        {"durability", 15}, {"late", 15},  {"full_disk", 6},    {"tailer", 10}};
    const char *names[ARRAY_COUNT(others) + 3] = {"tier", "agreement"};
    const char *wanted = getenv("SIM_WITH");
    uint64_t state = options->seed;
    size_t count = 2;

    *verdict = (struct verdict){.failed = false};
    if (options->seed % TIERED_MIRROR_ONE_IN == 0) {
        if (wanted == NULL || strcmp(wanted, "mirror") == 0) {
            workload_tiered_mirror(options, verdict);
        }
        return;
    }
    if (options->seed % TIERED_BALANCE_ONE_IN == 0) {
        scene_run(options, verdict, false, (const char *const[]){"tier", "balance", NULL});
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        if (prng_splitmix(&state) % 100 < others[i].percent) {
            names[count++] = others[i].name;
        }
    }
    scene_run(options, verdict, false, names);
}
