/* Part `balance`: six nodes with balance.mode=full and short timers. The balancer works through the storm. In the calm
 * spell, under skewed load, a node dies for good, later joins empty, and the load shifts; active controllers are killed
 * in mid-move. The ledger's promises hold through all of that, and:
 *
 *     B1 every partition's target keeps its replication factor
 *     B2 a dead node's replicas are all replaced
 *     B3 no move starts during a rolling restart, or while half of the nodes are down
 *     B4 under steady load the moves end, after a bounded number; then an empty node is filled and the load is even
 *     B5 no mark, and so no throttle, is left behind
 *     B6 the preferred leaders, on which the plan counts, lead without waiting for the periodic election
 *     B7 no move does harm (harm.h), while nearly full disks, a node in maintenance or pauses get in the way of healing
 *     B8 the racks that healing has taken from partitions are restored in mode heal */
#include "common/base/ids.h"
#include "common/metadata/move_marks.h"
#include "common/wire/error.h"
#include "controller/balancer/survey.h"
#include "controller/controller.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/harm.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/admin_plans.h"
#include "tests/sim/clients/bulk_producer.h"
#include "tests/sim/situations.h"

#define NODES 6
#define RACKS 3
#define LOOK_NS HARM_LOOK_NS
#define SESSION_MS 2000
#define SHORT_DELAY_S 3
#define LONG_DELAY_S 9
#define BOUND_NS (150 * NS_PER_SECOND)
/* Longer than a new leader's first rates, the window and the cooldown take together. */
#define STILL_NS (20 * NS_PER_SECOND)
#define CHANGES_PER_REPLICA_MOST 2
#define WEIGHT_BYTES 300
/* Healing waits for a rack for this many heal delays. */
#define RACK_WAIT_DELAYS 4
#define TIGHT_ROOM_MOST 200000

SITUATIONS("balancer_move", "healing_blocked", "dead node healed", "empty node filled", "load shifted",
           "controller killed in mid-move", "rolling restart with a dead node", "half of the nodes down",
           "balancer_plan_outdated", "racks restored");

/* The settings that the admin client maintains for the cluster. */
enum { SETTING_PAUSED, SETTING_MODE, SETTING_MAINTENANCE, SETTINGS };
static const char *const SETTING_KEYS[SETTINGS] = {"balance.paused", "balance.mode", "balance.maintenance.nodes"};

struct balance_part {
    struct scene *scene;
    struct bulk_producer producer;
    struct admin admin;
    uint64_t delay_ns;
    unsigned victim;    /* the index of the node that dies */
    uint64_t load_seed; /* 0: no load */
    int topic;          /* these two: where the next batch goes */
    int32_t partition;
    uint64_t targets; /* a hash of all partitions' targets */
    size_t partition_count;
    uint64_t changed_ns;
    size_t changes;
    unsigned kills; /* of active controllers, still to come */
    bool supervises; /* in place of the nemesis, which would not leave a node down */
    unsigned held;   /* a bit for each node that stays down */
    bool two_disks;
    bool resting; /* the storm is over */
    const char *wanted[SETTINGS]; /* static; NULL: not set */
    struct harm harm;
};

/* --- load --- */

/* One partition in four is busy. 0: it gets no load. */
static unsigned weight_of(const struct balance_part *part, int index, int32_t partition)
{
    const struct ledger_topic *topic = &part->scene->ledger.topics[index];

    if (topic->deleting || topic->compacts || !ledger_name_is_stable(topic) || partition >= topic->partition_count) {
        return 0;
    }
    return hash_u64(part->load_seed + (uint64_t)index * LEDGER_PARTITIONS_MAX + (uint64_t)partition) % 4 == 0 ? 6 : 2;
}

static void produce_next(struct balance_part *part)
{
    struct ledger *ledger = &part->scene->ledger;

    for (int i = 0; i < ledger->topic_count * LEDGER_PARTITIONS_MAX; i++) {
        part->partition = (part->partition + 1) % LEDGER_PARTITIONS_MAX;
        part->topic = (part->topic + (part->partition == 0 ? 1 : 0)) % ledger->topic_count;
        const unsigned weight = weight_of(part, part->topic, part->partition);

        if (weight > 0) {
            bulk_producer_order(&part->producer, &(struct bulk_order){&ledger->topics[part->topic], part->partition,
                                                                      ACKS_ALL, 1, (size_t)weight * WEIGHT_BYTES});
            return;
        }
    }
}

/* --- watching --- */

static void check_targets(struct balance_part *part, const struct image *image)
{
    struct partition_image row;
    uint64_t targets = 0;
    size_t partition_count = 0;

    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            int32_t replicas[METADATA_REPLICAS_MAX];
            const int32_t count = replicas_target(&row, replicas);

            if (count != part->scene->replicas && topic_image_name(topic).data[0] != '_') {
                sim_fail(part->scene->world, "%.*s-%d is to have %d replicas", STRING_ARGS(topic_image_name(topic)), j,
                         count);
            }
            targets = hash_u64(targets + replicas_hash(replicas, count));
            partition_count++;
        }
    }
    if (targets != part->targets) {
        part->targets = targets;
        part->changed_ns = sim_now_ns(part->scene->world);
        /* A client can still create a topic, which is no move. */
        part->changes += partition_count == part->partition_count ? 1 : 0;
        part->partition_count = partition_count;
    }
}

/* A fault of the storm can still end a process in the calm spell. */
static void supervise(const struct balance_part *part)
{
    const struct scene *scene = part->scene;

    for (unsigned i = 0; i < NODES + scene->shape.controllers; i++) {
        struct sim_process *process =
            i < NODES ? cluster_node(scene->cluster, i) : cluster_controller(scene->cluster, i - NODES);

        if ((part->held >> i & 1) == 0 && !sim_process_running(process) && !sim_process_starting(process)) {
            sim_process_start(process);
        }
    }
}

/* A directory that has failed in the storm stays offline until its node restarts. */
static void restart_nodes_with_one_disk(const struct scene *scene)
{
    for (unsigned i = 0; i < NODES; i++) {
        const struct node *node = cluster_node_running(scene->cluster, i);

        if (node != NULL && directories_working(node->service.directories) == 1) {
            sim_process_crash(cluster_node(scene->cluster, i), SIM_KILL);
        }
    }
}

static void kill_active_controller(struct balance_part *part)
{
    const struct scene *scene = part->scene;

    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        const struct controller *controller = cluster_controller_running(scene->cluster, i);

        if (controller != NULL && controller_is_active(controller)) {
            sim_reached(scene->world, "controller killed in mid-move");
            part->kills--;
            sim_process_crash(cluster_controller(scene->cluster, i), SIM_KILL);
            return;
        }
    }
}

static void look(void *context)
{
    struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    if (part->two_disks && part->resting) {
        restart_nodes_with_one_disk(part->scene);
    }
    if (part->supervises) {
        supervise(part);
    }
    if (image != NULL) {
        check_targets(part, image);
        harm_look(&part->harm, image);
    }
    if (image != NULL && part->kills > 0 && move_mark_count(image) > 0 && sim_chance(part->scene->world, 300000)) {
        kill_active_controller(part);
    }
    if (part->load_seed != 0 && part->producer.order.topic == NULL) {
        produce_next(part);
    }
    sim_at(part->scene->world, LOOK_NS, look, part);
}

/* --- conditions, as sim_run_until takes them --- */

static bool victim_is_fenced(void *context)
{
    const struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return image != NULL && image_broker(image, CLUSTER_NODE_ID_FIRST + (int32_t)part->victim)->fenced;
}

static bool is_empty(const struct scene *scene, unsigned index)
{
    const struct image *image = peek_image(scene->cluster);

    return image != NULL && image_holdings(image, CLUSTER_NODE_ID_FIRST + (int32_t)index)->replicas == 0;
}

static bool victim_is_empty(void *context)
{
    const struct balance_part *part = context;

    return is_empty(part->scene, part->victim);
}

/* Unlike copies_whole, this includes a topic whose deletion was asked for and did not happen. */
static bool is_in_sync(void *context)
{
    const struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);
    struct partition_image row;

    for (size_t i = 0; image != NULL && i < image_topic_count(image); i++) {
        for (int32_t j = 0; topic_image_partition(image_topic_at(image, i), j, &row); j++) {
            if (row.isr_count < row.replica_count) {
                return false;
            }
        }
    }
    return image != NULL;
}

/* The first setting that does not have its wanted value; SETTINGS: there is none. */
static int setting_to_change(const struct balance_part *part, const struct image *image)
{
    for (int i = 0; i < SETTINGS; i++) {
        const struct string value = image_config(image, CONFIG_BROKER, STRING(""), string_of(SETTING_KEYS[i]));

        if (part->wanted[i] != NULL ? !string_is(value, part->wanted[i]) : value.data != NULL) {
            return i;
        }
    }
    return SETTINGS;
}

static bool is_set(void *context)
{
    const struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return image != NULL && setting_to_change(part, image) == SETTINGS;
}

static bool racks_are_whole(void *scene)
{
    return harm_racks_are_whole(scene);
}

static bool is_unmarked(void *context)
{
    const struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    return is_set(context) && move_mark_count(image) == 0;
}

static bool is_still(void *context)
{
    const struct balance_part *part = context;

    return sim_now_ns(part->scene->world) - part->changed_ns >= STILL_NS && is_unmarked(context);
}

static bool preferred_leaders_lead(void *context)
{
    const struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);

    for (size_t i = 0; image != NULL && i < image_holder_count(image); i++) {
        if (image_holder_at(image, i)->away > 0) {
            return false;
        }
    }
    return image != NULL;
}

static bool is_down(void *process)
{
    return !sim_process_running(process);
}

/* --- B3 --- */

static bool nothing_has_moved(struct balance_part *part, size_t changes, const char *when)
{
    if (part->changes != changes) {
        sim_fail(part->scene->world, "the balancer starts a move %s", when);
    }
    return sim_failure(part->scene->world) == NULL;
}

/* Restarts the other nodes until the victim has been dead for a while. */
static bool restart_the_others(struct balance_part *part)
{
    struct scene *scene = part->scene;
    const uint64_t end_ns = sim_now_ns(scene->world) + part->delay_ns + 2 * NS_PER_SECOND;
    size_t changes;

    sim_run_for(scene->world, 2 * LOOK_NS);
    changes = part->changes;
    sim_reached(scene->world, "rolling restart with a dead node");
    for (unsigned i = 0; sim_now_ns(scene->world) < end_ns; i = (i + 1) % NODES) {
        struct sim_process *node = cluster_node(scene->cluster, i);

        if (i == part->victim || is_empty(scene, i)) {
            continue;
        }
        if (cluster_node_running(scene->cluster, i) != NULL) {
            cluster_stop(scene->cluster, node);
        }
        if (!scene_wait(scene, is_down, node, "a node stops")) {
            return false;
        }
        sim_run_for(scene->world, 2 * NS_PER_SECOND);
        if (sim_failure(scene->world) != NULL) {
            return false;
        }
    }
    return nothing_has_moved(part, changes, "during a rolling restart");
}

/* Three nodes with replicas are down for longer than the heal delay. The controller may need a whole
 * session to notice, which is shorter than the delay. */
static bool lose_half(struct balance_part *part)
{
    struct scene *scene = part->scene;
    size_t count = 0;
    size_t changes;

    for (unsigned i = 0; i < NODES && count < NODES / 2; i++) {
        if (!is_empty(scene, i)) {
            part->held |= 1U << i;
            count++;
            sim_process_crash(cluster_node(scene->cluster, i), SIM_KILL);
        }
    }
    sim_run_for(scene->world, SESSION_MS * NS_PER_MS + 2 * LOOK_NS);
    changes = part->changes;
    sim_reached(scene->world, "half of the nodes down");
    sim_run_for(scene->world, part->delay_ns);
    part->held = 0;
    return (count < NODES / 2 || nothing_has_moved(part, changes, "while half of the nodes are down")) &&
           scene_wait(scene, cluster_ready, scene->cluster, "the lost nodes return");
}

/* --- B7 and B8 --- */

static bool set(struct balance_part *part, int setting, const char *value)
{
    part->wanted[setting] = value;
    const bool changed = scene_wait(part->scene, is_set, part, "a setting of the balancer is changed");
    const struct image *image = peek_image(part->scene->cluster);

    if (image != NULL) {
        harm_look(&part->harm, image); /* the next pause may begin before the periodic look */
    }
    return changed;
}

/* Each node has one nearly full directory, and most have two. */
static void fill_disks(struct balance_part *part)
{
    struct sim_world *world = part->scene->world;

    for (unsigned i = 0; i < NODES; i++) {
        const unsigned first = (unsigned)prng_below(sim_prng(world), HARM_DIRECTORIES);

        harm_fill(&part->harm, i, first, sim_between(world, 0, TIGHT_ROOM_MOST));
        if (prng_below(sim_prng(world), 3) != 0) {
            harm_fill(&part->harm, i, 1 - first, sim_between(world, 0, TIGHT_ROOM_MOST));
        }
    }
}

/* The victim's rack has one other node. */
static bool protect_rack_mate(struct balance_part *part)
{
    static const char *const ids[NODES] = {"101", "102", "103", "104", "105", "106"};

    return scene_wait_within(part->scene, BOUND_NS, racks_are_whole, part->scene, "all partitions have their racks") &&
           set(part, SETTING_MODE, "heal") && set(part, SETTING_MAINTENANCE, ids[(part->victim + RACKS) % NODES]);
}

static bool restore_racks(struct balance_part *part)
{
    struct scene *scene = part->scene;

    if (!set(part, SETTING_MAINTENANCE, NULL) ||
        !scene_wait_within(scene, BOUND_NS, racks_are_whole, scene, "mode heal restores the partitions' racks")) {
        return false;
    }
    sim_reached(scene->world, "racks restored");
    return set(part, SETTING_MODE, NULL);
}

/* Resuming starts a survey, and the next pause often comes before the slow worker has returned its plan. */
static bool pause_repeatedly(struct balance_part *part)
{
    const struct scene *scene = part->scene;
    bool well = true;

    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        sim_lane_delay(cluster_controller(scene->cluster, i), ENV_LANE_BACKGROUND, 2 * NS_PER_SECOND);
    }
    for (int i = 0; well && i < 4; i++) {
        well = set(part, SETTING_PAUSED, "true");
        sim_run_for(scene->world, 2 * NS_PER_SECOND);
        well = well && set(part, SETTING_PAUSED, NULL);
    }
    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        sim_lane_delay(cluster_controller(scene->cluster, i), ENV_LANE_BACKGROUND, 0);
    }
    return well;
}

/* --- B2 --- */

static bool heal_dead_node(struct balance_part *part)
{
    struct scene *scene = part->scene;
    struct prng *prng = sim_prng(scene->world);
    const bool rolls = part->delay_ns == LONG_DELAY_S * NS_PER_SECOND;

    /* A partition whose only in-sync replica dies for good cannot be healed. */
    if ((!rolls && prng_below(prng, 2) == 0 && !lose_half(part)) ||
        !scene_wait(scene, is_in_sync, part, "every replica is in sync before a node dies")) {
        return false;
    }
    part->victim = (unsigned)prng_below(prng, NODES);
    while (victim_is_empty(part)) {
        part->victim = (part->victim + 1) % NODES;
    }
    const bool tight = !rolls && part->two_disks;
    const bool protects = !rolls && scene->shape.shared_racks > 0 && scene->replicas == RACKS;

    if (protects && !protect_rack_mate(part)) {
        return false;
    }
    if (tight) {
        fill_disks(part);
    }
    part->harm.calm = true;
    sim_run_for(scene->world, tight ? 2 * HARM_WINDOW_NS : protects ? HARM_WINDOW_NS : 0);
    /* The controller counts from the last heartbeat. */
    part->harm.wait_until_ns = sim_now_ns(scene->world) + RACK_WAIT_DELAYS * part->delay_ns - NS_PER_SECOND;
    part->held = 1U << part->victim;
    sim_process_crash(cluster_node(scene->cluster, part->victim), SIM_KILL);
    if (!scene_wait(scene, victim_is_fenced, part, "a killed node is fenced") || (rolls && !restart_the_others(part))) {
        return false;
    }
    if (!rolls && !protects && prng_below(prng, 2) == 0 && !pause_repeatedly(part)) {
        return false;
    }
    part->kills = (unsigned)prng_below(prng, 2);
    if (tight) {
        sim_run_for(scene->world, part->delay_ns + HARM_WINDOW_NS);
        harm_clear_disks(&part->harm);
    }
    if (!scene_wait_within(scene, BOUND_NS, victim_is_empty, part, "the replicas of a dead node are replaced")) {
        return false;
    }
    sim_reached(scene->world, "dead node healed");
    return !protects || restore_racks(part);
}

/* --- B4 and B6 --- */

/* The gap between two nodes exceeds the tolerance only if no replica is light enough to narrow it. The margin is for
 * the difference between the intended load and the measured one. */
static void check_load(const struct balance_part *part)
{
    const struct scene *scene = part->scene;
    double loads[NODES] = {0};
    double heaviest = 0;
    double mean = 0;
    struct partition_image row;

    for (int i = 0; i < scene->ledger.topic_count; i++) {
        const struct uuid id = scene->ledger.topics[i].id;

        for (int32_t j = 0; weight_of(part, i, j) > 0 && peek_row(scene->cluster, id, j, &row); j++) {
            for (int16_t at = 0; at < row.replica_count; at++) {
                const double load = (double)weight_of(part, i, j) * (at == 0 ? row.replica_count : 1);

                loads[row.replicas[at] - CLUSTER_NODE_ID_FIRST] += load;
                mean += load / NODES;
                heaviest = load > heaviest ? load : heaviest;
            }
        }
    }
    for (size_t i = 0; i < (size_t)NODES * NODES; i++) {
        if (loads[i / NODES] - loads[i % NODES] > 2 * heaviest + 0.5 * mean) {
            sim_fail(scene->world, "the balancer rests with a load of %g on node-%zu and of %g on node-%zu",
                     loads[i / NODES], i / NODES + 1, loads[i % NODES], i % NODES + 1);
        }
    }
}

static bool converge(struct balance_part *part)
{
    struct scene *scene = part->scene;
    const size_t before = part->changes;

    part->changed_ns = sim_now_ns(scene->world);
    part->kills = (unsigned)prng_below(sim_prng(scene->world), 2);
    if (!scene_wait_within(scene, BOUND_NS, is_still, part, "the balancer's moves end under steady load")) {
        return false;
    }
    if (part->changes - before >
        CHANGES_PER_REPLICA_MOST * image_partition_count(peek_image(scene->cluster)) * (size_t)scene->replicas) {
        sim_fail(scene->world, "the balancer needs %zu rounds of moves under steady load", part->changes - before);
    }
    /* Racks rule out most of the moves that would even out the load. */
    if (scene->shape.shared_racks == 0) {
        check_load(part);
    }
    return sim_failure(scene->world) == NULL &&
           scene_wait_within(scene, STILL_NS, preferred_leaders_lead, part, "the preferred leaders lead");
}

static bool fill_empty_node(struct balance_part *part)
{
    struct scene *scene = part->scene;

    part->held = 0;
    if (!scene_wait(scene, cluster_ready, scene->cluster, "the empty node joins") || !converge(part)) {
        return false;
    }
    /* With fewer replicas, no node need have two more than the empty one. */
    if (image_partition_count(peek_image(scene->cluster)) * (size_t)scene->replicas >= (size_t)3 * NODES) {
        if (victim_is_empty(part)) {
            sim_fail(scene->world, "the balancer leaves a node empty");
        }
        sim_reached(scene->world, "empty node filled");
    }
    return sim_failure(scene->world) == NULL;
}

/* --- the part --- */

static bool plan_setting(void *context, struct admin_order *order)
{
    const struct balance_part *part = context;
    const struct image *image = peek_image(part->scene->cluster);
    const int setting = image != NULL ? setting_to_change(part, image) : SETTINGS;

    if (setting < SETTINGS) {
        plan_node_setting(-1, SETTING_KEYS[setting], part->wanted[setting], order);
    }
    return setting < SETTINGS;
}

/* The metadata shows the result. */
static void ignore_result(void *context, const struct admin_order *order)
{
    (void)context;
    (void)order;
}

/* The scene's consumers read from random offsets, which is no steady load. */
static void each_consumer(const struct scene *scene, void (*act)(struct sim_process *process))
{
    for (unsigned i = 0; i < scene->client_count; i++) {
        if (strncmp(sim_process_name(scene->clients[i]), "consumer-", strlen("consumer-")) == 0) {
            act(scene->clients[i]);
        }
    }
}

static void balance_rest(struct scene *scene, void *state)
{
    struct balance_part *part = state;

    (void)scene;
    part->resting = true;
}

static bool balance_quiet(struct scene *scene, void *state)
{
    struct balance_part *part = state;
    bool well;

    nemesis_leave(scene->nemesis);
    part->supervises = true;
    if (part->two_disks) {
        harm_clear_disks(&part->harm);
    }
    each_consumer(scene, sim_process_pause);
    part->load_seed = 1 + prng_below(sim_prng(scene->world), UINT32_MAX);
    well = scene_wait(scene, cluster_ready, scene->cluster, "the cluster is ready") && heal_dead_node(part) &&
           fill_empty_node(part);
    if (well && prng_below(sim_prng(scene->world), 3) == 0) {
        sim_reached(scene->world, "load shifted");
        part->load_seed += UINT32_MAX;
        well = converge(part);
    }
    /* The audit reads the disks of a cluster at rest. */
    part->load_seed = 0;
    part->kills = 0;
    part->wanted[SETTING_PAUSED] = "true";
    each_consumer(scene, sim_process_resume);
    return well && scene_wait(scene, is_unmarked, part, "a paused balancer's moves end, and their marks are removed") &&
           scene_wait(scene, bulk_producer_is_idle, &part->producer, "the last batch is acknowledged") &&
           scene_wait(scene, copies_whole, scene->copies, "every replica is in sync after the balancer's moves");
}

static bool balance_end(struct scene *scene, void *state)
{
    struct balance_part *part = state;

    (void)scene;
    part->supervises = false;
    part->harm.calm = false;
    return true;
}

static void balance_shape(struct scene *scene, void *state)
{
    struct prng *prng = sim_prng(scene->world);
    const uint64_t layout = prng_below(prng, 3);

    ((struct balance_part *)state)->two_disks = layout == 1;
    scene->shape.shared_racks = layout == 2 ? RACKS : 0;
    scene->shape.nodes = NODES;
    scene->shape.loops = 1 + (unsigned)prng_below(prng, 2);
    scene->replicas = prng_below(prng, 4) == 0 ? 2 : 3;
    scene->replicas_min = (int16_t)(1 + prng_below(prng, 2));
}

static bool balance_configure(struct scene *scene, void *state)
{
    static const char *const settings[] = {"balance.mode=full", "balance.interval.ms=1000",
                                           "balance.load.window.ms=3000", "balance.cooldown.ms=3000",
                                           "balance.load.min.rate=500"};
    struct balance_part *part = state;
    struct prng *prng = sim_prng(scene->world);
    const unsigned delay_s = prng_below(prng, 3) == 0 ? LONG_DELAY_S : SHORT_DELAY_S;

    part->delay_ns = delay_s * NS_PER_SECOND;
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++) {
        scene_set(&scene->controller_settings, "%s", settings[i]);
    }
    scene_set(&scene->controller_settings, "balance.heal.delay.ms=%us", delay_s);
    scene_set(&scene->controller_settings, "balance.move.rate=%d", 50000 << prng_below(prng, 6));
    scene_set(&scene->controller_settings, "balance.moves.per.node=%d", 1 + (int)prng_below(prng, 3));
    scene_set(&scene->controller_settings, "broker.session.timeout.ms=%d", SESSION_MS);
    scene_set(&scene->node_settings, "broker.heartbeat.interval.ms=500");
    if (part->two_disks) {
        scene_set(&scene->node_settings, "log.dirs=/data,/data2");
    }
    return true;
}

static void balance_open(struct scene *scene, void *state)
{
    struct balance_part *part = state;

    part->scene = scene;
    part->harm.scene = scene;
    bulk_producer_init(&part->producer, &(struct bulk_producer_options){&scene->ledger, scene->hosts, CLUSTER_NODE_PORT,
                                                                        ACKS_ALL, 0});
    part->producer.finishing = true;
    scene_add_client(scene, "steady-producer", 1, &part->producer.program);
    admin_init(&part->admin, scene, &(struct admin_planner){plan_setting, ignore_result, part}, NS_PER_SECOND);
    scene_add_client(scene, "admin", 1, &part->admin.program);
    sim_at(scene->world, LOOK_NS, look, part);
}

const struct scene_part part_balance = {.name = "balance",
                                        .percent = 4,
                                        .alone = true,
                                        .size = sizeof(struct balance_part),
                                        .shape = balance_shape,
                                        .configure = balance_configure,
                                        .open = balance_open,
                                        .rest = balance_rest,
                                        .quiet = balance_quiet,
                                        .end = balance_end};
