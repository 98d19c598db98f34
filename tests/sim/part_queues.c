/* Part `queues`: two share groups consume one topic (queue_clients.h), and queue_model.h checks what they get. Each
 * seed draws the groups' settings. After the storm the queue must drain. Then one record at a time must reach consumers
 * that wait in long polls: at once, when it is due, after a back-off, or after its lock has expired. */
#include "storage-node/replica/replica_set.h"
#include "tests/sim/mover.h"
#include "tests/sim/peek.h"
#include "tests/sim/queue_clients.h"
#include "tests/sim/situations.h"

#define PRODUCERS 2
#define CONSUMERS_MAX 6
#define POLL_NS (300 * NS_PER_MS)
#define MOVE_PACE_NS (2500 * NS_PER_MS)
#define WORKER_DELAY_NS (100 * NS_PER_MS)
/* Every consumer has ended its short poll, and begun a long one. */
#define FOCUS_NS (800 * NS_PER_MS)
#define PROBE_DELAY_MOST_MS 1000
/* What a delivery and its acknowledgement may take in an idle cluster. */
#define PROBE_SLACK_MS 1500

SITUATIONS("queue: idle queue delivers", "queue: idle queue delivers when due", "queue: idle queue delivers again");

struct queues_part {
    struct queue queue;
    struct queue_producer producers[PRODUCERS];
    struct queue_consumer consumers[CONSUMERS_MAX];
    unsigned consumer_count;
    struct queue_admin admin;
    struct mover *mover; /* may be NULL */
    int probe;           /* the number of the record that the calm spell waits for */
    bool probe_held;     /* an open transaction has held its partition back */
};

static int32_t draw(const struct scene *scene, int32_t least, int32_t most)
{
    return least + (int32_t)prng_below(sim_prng(scene->world), (uint64_t)(most - least) + 1);
}

static bool queues_configure(struct scene *scene, void *state)
{
    static const char *const names[QUEUE_GROUPS] = {"steady", "restless"};
    struct queue *queue = &((struct queues_part *)state)->queue;
    struct scene_settings *settings = &scene->node_settings;

    queue->scene = scene;
    queue->partition_count = draw(scene, 1, QUEUE_PARTITIONS_MAX);
    queue->scheduled = draw(scene, 0, 2) > 0;
    for (int i = 0; i < QUEUE_GROUPS; i++) {
        struct queue_group *group = &queue->groups[i];

        group->name = names[i];
        group->ordered = draw(scene, 0, 1) == 0;
        group->committed_only = draw(scene, 0, 1) == 0;
        group->dead_letters = draw(scene, 0, 3) > 0;
        group->lock_ms = draw(scene, 1000, 2000);
        group->backoff_ms = draw(scene, 0, 1) * draw(scene, 100, 600);
        group->backoff_max_ms = draw(scene, 600, 1500);
        group->attempts_max = (int16_t)draw(scene, 2, 10);
    }
    scene_set(settings, "group.share.min.session.timeout.ms=%d", QUEUE_SESSION_MS);
    scene_set(settings, "group.share.session.timeout.ms=%d", QUEUE_SESSION_MS);
    scene_set(settings, "group.share.min.heartbeat.interval.ms=%d", QUEUE_HEARTBEAT_MS);
    scene_set(settings, "group.share.heartbeat.interval.ms=%d", QUEUE_HEARTBEAT_MS);
    scene_set(settings, "group.share.min.record.lock.duration.ms=1000");
    scene_set(settings, "group.share.partition.max.record.locks=100");
    scene_set(settings, "share.coordinator.state.topic.num.partitions=2");
    scene_set(settings, "share.coordinator.state.topic.prune.interval.ms=%d", draw(scene, 500, 8000));
    scene_set(settings, "share.coordinator.snapshot.update.records.per.snapshot=%d", draw(scene, 0, 40));
    scene_set(settings, "errors.deadletterqueue.topic.name.prefix=" LEDGER_FOREIGN_PREFIX);
    return true;
}

static void queues_open(struct scene *scene, void *state)
{
    struct queues_part *part = state;

    for (unsigned i = 0; i < PRODUCERS; i++) {
        queue_producer_add(&part->producers[i], &part->queue, i + 1, i > 0);
    }
    part->consumer_count = (unsigned)draw(scene, QUEUE_GROUPS + 1, CONSUMERS_MAX);
    for (unsigned i = 0; i < part->consumer_count; i++) {
        queue_consumer_add(&part->consumers[i], &part->queue, &part->queue.groups[i % QUEUE_GROUPS], i + 1);
        part->consumers[i].mortal = i > QUEUE_GROUPS;
    }
    queue_admin_add(&part->admin, &part->queue);
}

static bool queues_prepare(struct scene *scene, void *state)
{
    (void)scene;
    return queue_admin_install(&((struct queues_part *)state)->admin);
}

static void workers_delay(const struct scene *scene, uint64_t most_ns)
{
    for (unsigned i = 0; i < cluster_node_count(scene->cluster); i++) {
        sim_lane_delay(cluster_node(scene->cluster, i), ENV_LANE_READ, most_ns);
    }
}

static void queues_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct queues_part *part = state;
    const struct mover_options moves = {.pace_most_ns = MOVE_PACE_NS, .replicas_min = scene->replicas_min};

    (void)faults;
    /* Alone in its workload, it has leaders change more often, and workers read the log while the state moves on. */
    if (scene->only_parts != NULL && scene->replicas > 1 && draw(scene, 0, 1) == 0) {
        part->mover = mover_create(scene->world, scene->cluster, &moves);
    }
    if (scene->only_parts != NULL && draw(scene, 0, 2) == 0) {
        workers_delay(scene, WORKER_DELAY_NS);
    }
}

static void queues_rest(struct scene *scene, void *state)
{
    struct queues_part *part = state;
    const int64_t world_ms = SIM_WALL_START_MS + (int64_t)(sim_now_ns(scene->world) / NS_PER_MS);
    const int64_t peak_ms = queue_peak_ms(&part->queue);
    const bool jumped = nemesis_counts(scene->nemesis)[NEMESIS_JUMP] > 0;

    part->queue.calm = true;
    if (part->mover != NULL) {
        mover_rest(part->mover);
    }
    if (scene->only_parts != NULL) {
        workers_delay(scene, 0);
    }
    /* Records would wait for a clock that has jumped back. */
    for (unsigned i = 0; jumped && i < cluster_node_count(scene->cluster); i++) {
        const int64_t own_ms = queue_wall_ms(&part->queue, CLUSTER_NODE_ID_FIRST + (int32_t)i);

        sim_clock_jump(cluster_node(scene->cluster, i), (peak_ms > world_ms ? peak_ms : world_ms) - own_ms);
        part->queue.own_jumps++;
    }
}

/* --- the calm spell --- */

static bool reset_has_ended(void *context)
{
    const struct queue *queue = context;

    return !queue->groups[QUEUE_GROUPS - 1].resetting;
}

static bool queue_drains(struct scene *scene, struct queues_part *part)
{
    const uint64_t end_ns = sim_now_ns(scene->world) + SCENE_PATIENCE_NS;

    while (!queue_audit(&part->queue, false) && sim_failure(scene->world) == NULL) {
        if (sim_now_ns(scene->world) >= end_ns) {
            (void)queue_audit(&part->queue, true);
            sim_fail(scene->world, "the queue does not drain");
        }
        sim_run_for(scene->world, POLL_NS);
    }
    return sim_failure(scene->world) == NULL;
}

/* Also waits for the records that the audit cannot tell from archived ones. */
static bool lag_ends(struct scene *scene, struct queues_part *part)
{
    const uint64_t end_ns = sim_now_ns(scene->world) + SCENE_PATIENCE_NS;

    for (int i = 0; i < QUEUE_GROUPS; i++) {
        int64_t lag;

        while ((lag = queue_admin_lag(&part->admin, &part->queue.groups[i])) != 0 &&
               sim_failure(scene->world) == NULL) {
            if (sim_now_ns(scene->world) >= end_ns) {
                sim_fail(scene->world, "group %s keeps a lag of %lld", part->queue.groups[i].name, (long long)lag);
            }
            sim_run_for(scene->world, POLL_NS);
        }
    }
    return sim_failure(scene->world) == NULL;
}

static bool queues_recover(struct scene *scene, void *state)
{
    struct queues_part *part = state;

    if (!scene_wait(scene, reset_has_ended, &part->queue, "a share group is reset") || !queue_drains(scene, part)) {
        return false;
    }
    if (part->queue.groups[QUEUE_GROUPS - 1].doubtful) {
        queue_admin_reset_again(&part->admin);
    }
    return scene_wait(scene, reset_has_ended, &part->queue, "a share group is reset") && queue_drains(scene, part) &&
           lag_ends(scene, part);
}

/* A request that a fault delayed can open a transaction even now, and only its timeout ends it. */
static bool probe_is_readable(void *context)
{
    const struct queues_part *part = context;
    const struct queue *queue = &part->queue;
    const int32_t partition = queue->records[part->probe].partition;
    const struct partition *leader =
        peek_replica(queue->scene->cluster, queue_leader(queue, partition), queue->topic_id, partition);

    return !queue->groups[0].committed_only || leader == NULL ||
           partition_log_first_unstable(leader->log, leader->high_watermark) < 0;
}

static bool probe_is_accepted(void *context)
{
    struct queues_part *part = context;

    part->probe_held = part->probe_held || !probe_is_readable(part);
    return part->queue.groups[0].fates[part->probe].ending == QUEUE_ACCEPT;
}

/* If a transaction has held the probe back, its bound begins again when that transaction has ended. */
static bool probe_follows_transaction(struct scene *scene, struct queues_part *part, int32_t bound_ms)
{
    return part->probe_held && sim_run_until(scene->world, probe_is_readable, part, SCENE_PATIENCE_NS) &&
           sim_run_until(scene->world, probe_is_accepted, part, (uint64_t)bound_ms * NS_PER_MS);
}

static void consumers_focus(struct queues_part *part, int32_t partition)
{
    for (unsigned i = 0; i < part->consumer_count; i += QUEUE_GROUPS) {
        part->consumers[i].focus = partition;
    }
}

/* Changes with every election, reassignment and change of an ISR, which other parts may still cause. */
static int64_t metadata_offset(const struct scene *scene)
{
    const struct image *image = peek_image(scene->cluster);

    return image != NULL ? image_offset(image) : -1;
}

/* Nothing but the server's own timers and wake-ups can bring this record to the first group in time. */
static bool idle_queue_delivers(struct scene *scene, struct queues_part *part)
{
    static const enum queue_ack habits[] = {QUEUE_NO_ACK, QUEUE_RELEASE, QUEUE_RENEW};
    const struct queue_group *group = &part->queue.groups[0];
    const int32_t delay_ms = part->queue.scheduled ? draw(scene, 0, 1) * draw(scene, 1, PROBE_DELAY_MOST_MS) : 0;
    const int64_t metadata = metadata_offset(scene);
    struct queue_record record = {.partition = draw(scene, 0, part->queue.partition_count - 1),
                                  .key = draw(scene, -1, QUEUE_KEYS - 1),
                                  .times = {DELIVERY_AT_ONCE, DELIVERY_NEVER},
                                  .habit = habits[draw(scene, 0, ARRAY_COUNT(habits) - 1)]};
    const int32_t again_ms = record.habit == QUEUE_NO_ACK ? 0 : 2 * group->backoff_ms;
    const int32_t bound_ms = PROBE_SLACK_MS + delay_ms + again_ms + (record.habit == QUEUE_RENEW ? group->lock_ms : 0);
    int32_t leader;

    consumers_focus(part, record.partition);
    sim_run_for(scene->world, FOCUS_NS);
    leader = queue_leader(&part->queue, record.partition);
    record.times.due_ms = delay_ms > 0 && leader > 0 ? queue_wall_ms(&part->queue, leader) + delay_ms : 0;
    part->probe = queue_producer_send_one(&part->producers[0], &record);
    if (part->probe >= 0 && sim_run_until(scene->world, probe_is_accepted, part, (uint64_t)bound_ms * NS_PER_MS)) {
        sim_reached(scene->world, record.habit != QUEUE_NO_ACK ? "queue: idle queue delivers again"
                                  : delay_ms > 0               ? "queue: idle queue delivers when due"
                                                               : "queue: idle queue delivers");
    } else if (part->probe >= 0 && metadata >= 0 && metadata == metadata_offset(scene) &&
               !probe_follows_transaction(scene, part, bound_ms) && metadata == metadata_offset(scene)) {
        sim_fail(scene->world, "an idle queue does not deliver a record within %d ms (delay %d ms, first answer %d)",
                 bound_ms, delay_ms, (int)record.habit);
    }
    consumers_focus(part, -1);
    return sim_failure(scene->world) == NULL;
}

static bool queues_quiet(struct scene *scene, void *state)
{
    struct queues_part *part = state;
    const bool well = idle_queue_delivers(scene, part) && queue_drains(scene, part);

    if (well) {
        (void)queue_audit(&part->queue, true);
    }
    /* Later audits compare replicas that must stand still, and advance the clocks. */
    part->queue.retired = true;
    return sim_failure(scene->world) == NULL;
}

static void queues_close(void *state)
{
    struct queues_part *part = state;

    if (part->mover != NULL) {
        mover_destroy(part->mover);
    }
}

const struct scene_part part_queues = {.name = "queues",
                                       .percent = 25,
                                       .size = sizeof(struct queues_part),
                                       .companion = "late",
                                       .configure = queues_configure,
                                       .open = queues_open,
                                       .prepare = queues_prepare,
                                       .storm = queues_storm,
                                       .rest = queues_rest,
                                       .recover = queues_recover,
                                       .quiet = queues_quiet,
                                       .close = queues_close};
