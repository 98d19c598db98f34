/* Part `silence`: in the calm spell, while a producer writes to every partition, servers go silent or only seem to. The
 * servers have the timeouts that docs/replication.md gives for their latency.
 *
 *     S1 a node that is paused or cut off, in one direction or both, holds up a partition that it follows for at most
 *        RESUME_NS, if min.insync.replicas remain without it; otherwise it stays in the ISR until it is fenced
 *     S2 such a node is fenced, and its partitions have other leaders, within FENCE_NS
 *     S3 a node that the controller or one other node still reaches is not fenced early
 *     S4 short pauses, slow disks, slow links and a long pause of the controller change no leader and no ISR
 *     S5 a leader does not count its own pause as a follower's silence
 *     S6 loops that are blocked for seconds change no leader and no ISR */
#include "common/base/ids.h"
#include "controller/controller.h"
#include "tests/sim/checkers/copies.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/bulk_producer.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"

SITUATIONS("node_silent", "node_responds", "writes resumed without a silent follower", "silent node fenced early",
           "silent follower kept for the minimum", "node cut off in one direction", "node cut off from the controllers",
           "node cut off from one peer", "pauses and delays without an election",
           "controller paused without an election", "leader paused while it probed", "loop_stalled",
           "loops blocked without an election");

#define SILENCE_MS 1000
#define RESUME_NS (1500 * NS_PER_MS)
#define FENCE_NS (2500 * NS_PER_MS)
/* A node that can still send delivers its next heartbeat. Its fetches are signs of life too, so writes may wait until
 * it is fenced. */
#define LAST_HEARTBEAT_NS (500 * NS_PER_MS)
#define CUT_NS (4 * NS_PER_SECOND)
#define SHORT_PAUSE_NS (500 * NS_PER_MS)
#define SHORT_PAUSES 8
#define SLOW_LINK_NS (100 * NS_PER_MS)
#define SLOW_SYNC_NS (1500 * NS_PER_MS)
/* Longer than a session and than TCP's back-off: no earlier fault has an effect afterwards. */
#define SETTLE_NS (10 * NS_PER_SECOND)
#define STEP_NS (10 * NS_PER_MS)
#define TRIALS 2

struct watched_partition {
    int32_t leader; /* when the trial began; -1: the partition is not watched */
    int32_t leader_epoch;
    int16_t isr_count;
    bool followed;       /* by the victim */
    int64_t awaited_end; /* the leader's log end at `awaited_ns` */
    uint64_t awaited_ns; /* 0: everything is committed */
};

struct silence {
    struct scene *scene;
    struct bulk_producer producer;
    struct sim_process *victim;
    int32_t victim_id;
    struct sim_process *peer; /* another node */
    int32_t peer_id;
    uint64_t resume_ns; /* the bound of S1 in this trial */
    struct watched_partition partitions[LEDGER_TOPICS_MAX][LEDGER_PARTITIONS_MAX];
};

/* Checks one watched partition against its current row. */
typedef void partition_check(struct silence *silence, const struct ledger_topic *topic, int32_t index,
                             struct watched_partition *watched, const struct partition_image *row);

static void silence_shape(struct scene *scene, void *state)
{
    struct prng *prng = sim_prng(scene->world);

    (void)state;
    scene->shape.nodes = 2 + (unsigned)prng_below(prng, 3);
    scene->replicas = scene->shape.nodes == 2 || prng_below(prng, 4) == 0 ? 2 : 3;
    scene->replicas_min = (int16_t)(1 + prng_below(prng, 2));
    scene->shape.watch_loop = true;
    scene->ledger.replicated = true;
}

static bool silence_configure(struct scene *scene, void *state)
{
    (void)state;
    scene_set(&scene->controller_settings, "auto.leader.rebalance.enable=false");
    /* S6 needs five round trips to the controller on top of the default. */
    scene_set(&scene->node_settings, "broker.silence.timeout.ms=%d", sim_bound_ms(scene->world, SILENCE_MS));
    return true;
}

static void silence_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    (void)state;
    faults->may[NEMESIS_NEW_DISK] = faults->may[NEMESIS_NEW_DISK] && scene->replicas > scene->replicas_min;
}

static bool silence_is_well(const struct silence *silence)
{
    return sim_failure(silence->scene->world) == NULL;
}

static void silence_check(struct silence *silence, partition_check *check)
{
    const struct scene *scene = silence->scene;
    struct partition_image row;

    for (int i = 0; i < scene->ledger.topic_count; i++) {
        const struct ledger_topic *topic = &scene->ledger.topics[i];

        for (int32_t j = 0; j < LEDGER_PARTITIONS_MAX; j++) {
            if (silence->partitions[i][j].leader >= 0 && peek_row(scene->cluster, topic->id, j, &row)) {
                check(silence, topic, j, &silence->partitions[i][j], &row);
            }
        }
    }
}

static void silence_run(struct silence *silence, uint64_t duration_ns, partition_check *check)
{
    for (uint64_t passed_ns = 0; passed_ns < duration_ns && silence_is_well(silence); passed_ns += STEP_NS) {
        sim_run_for(silence->scene->world, STEP_NS);
        silence_check(silence, check);
    }
}

/* Waits for a whole cluster, draws the victim and notes the state of the partitions. */
static bool silence_begin_trial(struct silence *silence)
{
    struct scene *scene = silence->scene;
    const unsigned nodes = scene->shape.nodes;
    const unsigned victim = (unsigned)prng_below(sim_prng(scene->world), nodes);
    const unsigned peer = (victim + 1) % nodes;
    struct partition_image row;

    sim_run_for(scene->world, SETTLE_NS + sim_between(scene->world, 0, NS_PER_SECOND));
    if (!scene_wait(scene, copies_whole, scene->copies, "every replica is in sync after a silence")) {
        return false;
    }
    silence->victim = cluster_node(scene->cluster, victim);
    silence->victim_id = CLUSTER_NODE_ID_FIRST + (int32_t)victim;
    silence->peer = cluster_node(scene->cluster, peer);
    silence->peer_id = CLUSTER_NODE_ID_FIRST + (int32_t)peer;
    for (int i = 0; i < LEDGER_TOPICS_MAX; i++) {
        for (int32_t j = 0; j < LEDGER_PARTITIONS_MAX; j++) {
            silence->partitions[i][j] = (struct watched_partition){.leader = -1};
            if (i < scene->ledger.topic_count && peek_row(scene->cluster, scene->ledger.topics[i].id, j, &row)) {
                silence->partitions[i][j] = (struct watched_partition){
                    .leader = row.leader,
                    .leader_epoch = row.leader_epoch,
                    .isr_count = row.isr_count,
                    .followed =
                        row.leader != silence->victim_id && ids_have(row.isr, row.isr_count, silence->victim_id)};
            }
        }
    }
    return true;
}

static bool victim_is_fenced(const struct silence *silence)
{
    const struct image *image = peek_image(silence->scene->cluster);

    return image != NULL && image_broker(image, silence->victim_id)->fenced;
}

/* --- checks --- */

static void check_same_leader(struct silence *silence, const struct ledger_topic *topic, int32_t index,
                              struct watched_partition *watched, const struct partition_image *row)
{
    if (row->leader_epoch != watched->leader_epoch || victim_is_fenced(silence)) {
        sim_fail(silence->scene->world, "needless election or fencing: %s-%d had leader %d and has %d", topic->name,
                 index, watched->leader, row->leader);
    }
}

static void check_unchanged(struct silence *silence, const struct ledger_topic *topic, int32_t index,
                            struct watched_partition *watched, const struct partition_image *row)
{
    check_same_leader(silence, topic, index, watched, row);
    if (row->isr_count < watched->isr_count) {
        sim_fail(silence->scene->world, "%s-%d has needlessly lost an in-sync replica", topic->name, index);
    }
}

static void check_unchanged_on_peer(struct silence *silence, const struct ledger_topic *topic, int32_t index,
                                    struct watched_partition *watched, const struct partition_image *row)
{
    if (watched->leader == silence->peer_id) {
        check_unchanged(silence, topic, index, watched, row);
    }
}

static void check_resumes(struct silence *silence, const struct ledger_topic *topic, int32_t index,
                          struct watched_partition *watched, const struct partition_image *row)
{
    struct sim_world *world = silence->scene->world;
    const struct partition *leader = peek_replica(silence->scene->cluster, watched->leader, topic->id, index);

    if (!watched->followed || leader == NULL) {
        return;
    }
    if (watched->isr_count <= partition_min_isr(leader)) {
        if (row->isr_count < watched->isr_count && !victim_is_fenced(silence)) {
            sim_fail(world, "%s-%d has dropped a silent follower that its minimum needs", topic->name, index);
        }
        sim_reached(world, "silent follower kept for the minimum");
    } else if (watched->awaited_ns == 0) {
        watched->awaited_end = partition_log_end_offset(leader->log);
        watched->awaited_ns = leader->high_watermark < watched->awaited_end ? sim_now_ns(world) : 0;
    } else if (leader->high_watermark >= watched->awaited_end) {
        if (sim_now_ns(world) - watched->awaited_ns > RESUME_NS / 2) {
            sim_reached(world, "writes resumed without a silent follower");
        }
        watched->awaited_ns = 0;
    } else if (sim_now_ns(world) - watched->awaited_ns > silence->resume_ns) {
        sim_fail(world, "%s-%d still waits for its silent follower %d", topic->name, index, silence->victim_id);
    }
}

static void check_replaced(struct silence *silence, const struct ledger_topic *topic, int32_t index,
                           struct watched_partition *watched, const struct partition_image *row)
{
    if (!victim_is_fenced(silence) || row->leader == silence->victim_id ||
        (row->leader < 0 && watched->isr_count > 1)) {
        sim_fail(silence->scene->world, "silent node %d is not fenced in time, or %s-%d has no other leader",
                 silence->victim_id, topic->name, index);
    }
}

/* --- faults --- */

static unsigned server_count(const struct scene *scene)
{
    return scene->shape.controllers + scene->shape.nodes;
}

/* The controllers come first. */
static struct sim_process *server_at(const struct scene *scene, unsigned index)
{
    return index < scene->shape.controllers ? cluster_controller(scene->cluster, index)
                                            : cluster_node(scene->cluster, index - scene->shape.controllers);
}

static void block_link(struct sim_process *from, struct sim_process *to)
{
    struct sim_link_options link;

    sim_link_get(from, to, &link);
    link.blocked = from != to;
    sim_link_set(from, to, &link);
}

static void trial_silent(struct silence *silence)
{
    struct scene *scene = silence->scene;
    enum { PAUSED, MUTE, DEAF, CUT_OFF, WAYS };
    const uint64_t way = prng_below(sim_prng(scene->world), WAYS);

    sim_say(scene->world, "node %d goes silent in way %d", silence->victim_id, (int)way);
    if (way == PAUSED) {
        sim_process_pause(silence->victim);
    } else if (way != CUT_OFF) {
        sim_reached(scene->world, "node cut off in one direction");
    }
    for (unsigned i = 0; i < server_count(scene); i++) {
        if (way == MUTE || way == CUT_OFF) {
            block_link(silence->victim, server_at(scene, i));
        }
        if (way == DEAF || way == CUT_OFF) {
            block_link(server_at(scene, i), silence->victim);
        }
    }
    const uint64_t raised_ns = (uint64_t)(sim_bound_ms(scene->world, SILENCE_MS) - SILENCE_MS) * NS_PER_MS;
    const uint64_t fence_ns = sim_bound_ns(scene->world, FENCE_NS) + raised_ns + (way == DEAF ? LAST_HEARTBEAT_NS : 0);

    silence->resume_ns = way == DEAF ? fence_ns : sim_bound_ns(scene->world, RESUME_NS) + raised_ns;
    silence_run(silence, fence_ns, check_resumes);
    silence_check(silence, check_replaced);
    sim_reached(scene->world, "silent node fenced early");
    silence_run(silence, sim_between(scene->world, 0, CUT_NS), check_resumes);
    if (way == PAUSED) {
        sim_process_resume(silence->victim);
    }
}

static void trial_partly_cut_off(struct silence *silence)
{
    struct scene *scene = silence->scene;
    const uint64_t cuts = 1 + prng_below(sim_prng(scene->world), scene->shape.nodes > 2 ? 3 : 2);

    for (unsigned i = 0; (cuts & 1) != 0 && i < scene->shape.controllers; i++) {
        sim_partition(silence->victim, server_at(scene, i), true);
        sim_reached(scene->world, "node cut off from the controllers");
    }
    if ((cuts & 2) != 0) {
        block_link(silence->victim, silence->peer);
        sim_reached(scene->world, "node cut off from one peer");
    }
    silence_run(silence, CUT_NS, cuts == 1 ? check_unchanged : check_same_leader);
}

/* Sets the latency between the victim and every other server, in both directions. */
static void set_latency(struct silence *silence, const struct sim_link_options *link)
{
    for (unsigned i = 0; i < server_count(silence->scene); i++) {
        if (server_at(silence->scene, i) != silence->victim) {
            sim_link_set(silence->victim, server_at(silence->scene, i), link);
            sim_link_set(server_at(silence->scene, i), silence->victim, link);
        }
    }
}

static void trial_jitter(struct silence *silence)
{
    struct scene *scene = silence->scene;
    struct sim_link_options usual;

    sim_link_get(silence->victim, silence->peer, &usual);
    set_latency(silence, &(struct sim_link_options){.latency_least_ns = 1, .latency_most_ns = SLOW_LINK_NS});
    sim_lane_delay(silence->victim, ENV_LANE_SYNC, SLOW_SYNC_NS);
    silence_run(silence, CUT_NS, check_unchanged);
    set_latency(silence, &usual);
    for (int i = 0; i < SHORT_PAUSES; i++) {
        const unsigned index = (unsigned)prng_below(sim_prng(scene->world), server_count(scene));
        struct sim_process *paused = server_at(scene, index);

        sim_process_pause(paused);
        silence_run(silence, SHORT_PAUSE_NS, check_unchanged);
        sim_process_resume(paused);
        silence_run(silence, sim_between(scene->world, SHORT_PAUSE_NS / 5, SHORT_PAUSE_NS), check_unchanged);
    }
    sim_lane_delay(silence->victim, ENV_LANE_SYNC, 0);
    sim_reached(scene->world, "pauses and delays without an election");
}

static void trial_controller_paused(struct silence *silence)
{
    struct scene *scene = silence->scene;

    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        if (controller_is_active(cluster_controller_running(scene->cluster, i))) {
            sim_process_pause(server_at(scene, i));
            silence_run(silence, sim_between(scene->world, NS_PER_SECOND, CUT_NS), check_unchanged);
            sim_process_resume(server_at(scene, i));
            silence_run(silence, CUT_NS, check_unchanged);
            sim_reached(scene->world, "controller paused without an election");
            return;
        }
    }
}

/* The peer begins to probe the victim over a broken link, and then stands still for the rest of the probe's timeout. */
static void trial_leader_paused(struct silence *silence)
{
    sim_partition(silence->victim, silence->peer, true);
    silence_run(silence, 600 * NS_PER_MS, check_unchanged_on_peer);
    sim_process_pause(silence->peer);
    silence_run(silence, NS_PER_SECOND, check_unchanged_on_peer);
    sim_process_resume(silence->peer);
    silence_run(silence, 180 * NS_PER_MS, check_unchanged_on_peer);
    sim_reached(silence->scene->world, "leader paused while it probed");
}

/* Any of the victim's loops, but at least one. */
static void trial_loops_blocked(struct silence *silence)
{
    struct scene *scene = silence->scene;
    const uint64_t loops = 1 + prng_below(sim_prng(scene->world), (1U << scene->shape.loops) - 1);

    for (unsigned i = 0; i < scene->shape.loops; i++) {
        if ((loops >> i & 1) != 0) {
            sim_loop_block(silence->victim, i, sim_between(scene->world, CUT_NS / 2, CUT_NS));
        }
    }
    silence_run(silence, CUT_NS + RESUME_NS, check_unchanged);
    sim_reached(scene->world, "loops blocked without an election");
}

static bool silence_quiet(struct scene *scene, void *state)
{
    static void (*const HARMLESS[])(struct silence *silence) = {
        trial_partly_cut_off, trial_jitter, trial_controller_paused, trial_leader_paused, trial_loops_blocked};
    const struct bulk_producer_options options = {.ledger = &scene->ledger,
                                                  .hosts = scene->hosts,
                                                  .port = CLUSTER_NODE_PORT,
                                                  .acks = ACKS_ALL,
                                                  .pace_most_ns = 400 * NS_PER_MS};
    struct silence *silence = state;

    silence->scene = scene;
    bulk_producer_init(&silence->producer, &options);
    sim_process_start(sim_process_add(scene->world, "silence-producer", 1, &silence->producer.program));
    for (int i = 0; i < TRIALS && silence_is_well(silence) && silence_begin_trial(silence); i++) {
        (i == 0 ? HARMLESS[prng_below(sim_prng(scene->world), ARRAY_COUNT(HARMLESS))] : trial_silent)(silence);
        sim_heal(scene->world);
    }
    silence->producer.finishing = true;
    return silence_is_well(silence) &&
           scene_wait(scene, bulk_producer_is_idle, &silence->producer, "writes complete after a silence") &&
           scene_wait(scene, copies_whole, scene->copies, "a silent node returns to every ISR");
}

const struct scene_part part_silence = {.name = "silence",
                                        .percent = 6,
                                        .alone = true,
                                        .size = sizeof(struct silence),
                                        .shape = silence_shape,
                                        .configure = silence_configure,
                                        .storm = silence_storm,
                                        .quiet = silence_quiet};
