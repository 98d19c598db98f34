/* Part `queues`: two share groups consume one topic (queue_clients.h), and queue_model.h checks what they get. Each
 * seed draws the groups' settings, and which other features the topic meets (queue_meetings.h).
 *
 * After the storm the queue must drain, also after a seek backwards over scheduled records, and after a pause in which
 * many have come due. A paced group must finish jobs that take longer than a lock. Then one record at a time must reach
 * consumers that wait in long polls: at once, when it is due, after a back-off, or after its lock has expired. When the
 * consumers have left, the queue gets a backlog, which its counts must show. If the seed ends with a restore, the
 * backlog and an open transaction outlast it, and the queue must drain once more. */
#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "controller/controller.h"
#include "storage-node/replica/set/replica_set.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/mover.h"
#include "tests/sim/clocks.h"
#include "tests/sim/queues/queue_clients.h"
#include "tests/sim/queues/queue_meetings.h"
#include "tests/sim/situations.h"
#include "tests/sim/thresholds.h"
#include "tests/sim/world/world.h"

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
#define OVERDUE_RECORDS (3 * QUEUE_SHORT_SEARCH)
/* Longer than the last fetch and the longest lock, after which a leader forgets a member. */
#define OVERDUE_DELAY_MS 3500
#define DISTANT_NS (50 * NS_PER_MS)
#define SEEK_RECORDS 12
#define SEEK_DELAY_MOST_MS 3000
#define SLOW_RECORDS_MAX 4
/* The longest time between new records for a paced group that still makes progress. */
#define PACED_GAP_NS (5 * NS_PER_SECOND)
#define FILL_GAP_MOST_NS (8 * NS_PER_SECOND)
#define FULL_NS (3 * NS_PER_SECOND)
/* Fewer records than the smallest window admits. */
#define BACKLOG_MAX 10
/* Longer than any ending takes. */
#define BACKLOG_DELAY_MS 3600000
#define COUNTS_NS (10 * NS_PER_SECOND)
/* The topics that hold the queue's state. */
#define STATE_TOPICS 5

SITUATIONS("queue: idle queue delivers", "queue: idle queue delivers when due", "queue: idle queue delivers again");

static const char *const state_topics[STATE_TOPICS] = {QUEUE_TOPIC, QUEUE_DEAD_TOPIC, "__share_group_state",
                                                       "__consumer_offsets", "__transaction_state"};

/* How far a topic reaches. */
struct extent {
    struct uuid id;
    int64_t ends[QUEUE_PARTITIONS_MAX]; /* high watermarks; -1: there is no such partition, or it has no leader */
};

struct queues_part {
    struct queue queue;
    struct queue_producer producers[PRODUCERS];
    struct queue_consumer consumers[CONSUMERS_MAX];
    unsigned consumer_count;
    struct queue_admin admin;
    struct mover *mover; /* may be NULL */
    int probe;           /* the number of the record that the calm spell waits for */
    bool probe_held;     /* an open transaction has held its partition back */
    struct queue_meetings meetings;
    struct extent drained;                  /* of the queue, when its counts were 0 */
    int backlog;                            /* the number of its first record */
    bool awaits_restore;                    /* the backlog is complete, and the transaction is open */
    struct extent backlogged[STATE_TOPICS]; /* at that time */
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
    queue->compacted = !queue->scheduled && draw(scene, 0, 3) > 0;
    if (scene_state(scene, "tier") != NULL) { /* tiering is refused with either */
        queue->scheduled = false;
        queue->compacted = false;
    }
    queue->retention_bytes = draw(scene, 0, 3) == 0 ? draw(scene, 1500, 5000) : -1;
    scene->favoured_topic = QUEUE_TOPIC;
    /* Otherwise the due index of so small a topic is one run in memory. */
    if (queue->scheduled && draw(scene, 0, 1) == 0) {
        thresholds_shrink("due.tail_keys");
    }
    /* Otherwise one search returns all records that are overdue. */
    queue->short_searches = queue->scheduled && draw(scene, 0, 2) > 0;
    if (queue->short_searches) {
        thresholds_shrink("share.found");
    }
    for (int i = 0; i < QUEUE_GROUPS; i++) {
        struct queue_group *group = &queue->groups[i];

        group->name = names[i];
        group->ordered = draw(scene, 0, 1) == 0;
        group->committed_only = draw(scene, 0, 1) == 0;
        group->dead_letters = draw(scene, 0, 3) > 0;
        group->paced = draw(scene, 0, 1) == 0;
        /* A lock begins before the node has replicated it, so distant nodes leave nothing of a short one. */
        group->lock_ms = draw(scene, scene->world->layout.distance_most_ns > DISTANT_NS ? 2000 : 1000, 2000);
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
        sim_lane_delay(cluster_node(scene->cluster, i), ENV_LANE_BACKGROUND, most_ns);
    }
}

/* The nemesis alone seldom fills a disk that has a replica of the queue. */
static void fill_leader(void *context)
{
    const struct queue *queue = context;
    const struct scene *scene = queue->scene;
    const int32_t leader = queue_leader(queue, draw(scene, 0, queue->partition_count - 1));

    if (queue->calm) {
        return;
    }
    if (leader > 0) {
        (void)nemesis_hold(scene->nemesis, cluster_node(scene->cluster, (unsigned)(leader - CLUSTER_NODE_ID_FIRST)),
                           NEMESIS_FULL_DISK, FULL_NS);
    }
    sim_at(scene->world, FULL_NS + prng_below(sim_prng(scene->world), FILL_GAP_MOST_NS), fill_leader, context);
}

static void queues_storm(struct scene *scene, void *state, struct nemesis_options *faults)
{
    struct queues_part *part = state;
    const struct mover_options moves = {.pace_most_ns = MOVE_PACE_NS, .replicas_min = scene->replicas_min};

    queue_meetings_start(&part->meetings, &part->queue);
    if (faults->may[NEMESIS_FULL_DISK]) {
        sim_at(scene->world, prng_below(sim_prng(scene->world), FILL_GAP_MOST_NS), fill_leader, &part->queue);
    }
    /* In its own workload it has leaders change more often. */
    if (scene->only_parts != NULL && scene->replicas > 1 && draw(scene, 0, 1) == 0) {
        part->mover = mover_create(scene->world, scene->cluster, &moves);
    }
    /* Workers read the log and merge the due index while the state moves on. */
    if (draw(scene, 0, 2) == 0) {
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
    workers_delay(scene, 0);
    /* Records would wait for a clock that has jumped back. */
    if (jumped) {
        clocks_set_to(scene->cluster, peak_ms > world_ms ? peak_ms : world_ms);
        part->queue.own_jumps++;
    }
}

/* --- the calm spell --- */

static bool reset_has_ended(void *context)
{
    const struct queue *queue = context;

    return !queue->groups[QUEUE_GROUPS - 1].resetting;
}

/* When a paced group last received a record for the first time; 0: none has. */
static uint64_t paced_progress_ns(const struct queue *queue)
{
    uint64_t latest_ns = 0;

    for (int i = 0; i < QUEUE_GROUPS; i++) {
        for (int number = 0; queue->groups[i].paced && number < queue->record_count; number++) {
            const uint64_t received_ns = queue->groups[i].fates[number].first_received_ns;

            latest_ns = received_ns > latest_ns ? received_ns : latest_ns;
        }
    }
    return latest_ns;
}

/* A distant member of a paced group gets one record per fetch (docs/decisions/0046-paced-delivery.md, "Costs"). So the
 * bound is extended while such a group keeps receiving new records, but not with near links and fast disks. */
static bool pacing_delays_drain(const struct queue *queue)
{
    struct sim_world *world = queue->scene->world;
    const uint64_t gap_ns = sim_bound_ns(world, PACED_GAP_NS);

    return gap_ns > PACED_GAP_NS && sim_now_ns(world) < paced_progress_ns(queue) + gap_ns;
}

static bool queue_drains(struct scene *scene, struct queues_part *part)
{
    const uint64_t end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, SCENE_PATIENCE_NS);

    while (!queue_audit(&part->queue, false) && sim_failure(scene->world) == NULL) {
        if (sim_now_ns(scene->world) >= end_ns && !pacing_delays_drain(&part->queue)) {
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
    uint64_t end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, SCENE_PATIENCE_NS);

    for (int i = 0; i < QUEUE_GROUPS; i++) {
        int64_t least = INT64_MAX;
        int64_t lag;

        while ((lag = queue_admin_lag(&part->admin, &part->queue.groups[i])) != 0 &&
               sim_failure(scene->world) == NULL) {
            if (lag > 0 && lag < least) { /* a slow consumer is no fault of the servers */
                least = lag;
                end_ns = sim_now_ns(scene->world) + sim_bound_ns(scene->world, SCENE_PATIENCE_NS);
            }
            if (sim_now_ns(scene->world) >= end_ns) {
                sim_fail(scene->world, "group %s keeps a lag of %lld", part->queue.groups[i].name, (long long)lag);
            }
            sim_run_for(scene->world, POLL_NS);
        }
    }
    return sim_failure(scene->world) == NULL;
}

static struct queue_record record_draw(const struct scene *scene, int32_t partition, int64_t due_ms)
{
    return (struct queue_record){.partition = partition,
                                 .key = draw(scene, -1, QUEUE_KEYS - 1),
                                 .times = {due_ms, DELIVERY_NEVER},
                                 .habit = QUEUE_NO_ACK};
}

/* The groups pass scheduled records, and then pause until their leader has stopped reading ahead. When they return,
 * more records are overdue than one search returns, and new records of the same keys follow them. */
static bool pause_until_overdue(struct scene *scene, struct queues_part *part)
{
    const int32_t partition = draw(scene, 0, part->queue.partition_count - 1);
    const int64_t due_ms = queue_peak_ms(&part->queue) + OVERDUE_DELAY_MS;
    struct queue_record records[OVERDUE_RECORDS];

    for (int i = 0; i < OVERDUE_RECORDS; i++) {
        records[i] = record_draw(scene, partition, due_ms - draw(scene, 0, 2));
    }
    (void)queue_producer_send(&part->producers[0], records, OVERDUE_RECORDS);
    sim_run_for(scene->world, FOCUS_NS);
    for (unsigned i = 0; i < part->consumer_count; i++) {
        part->consumers[i].stalled_ns = UINT64_MAX;
    }
    sim_run_for(scene->world, OVERDUE_DELAY_MS * NS_PER_MS);
    for (int i = 0; i < QUEUE_KEYS; i++) {
        records[i] = record_draw(scene, partition, DELIVERY_AT_ONCE);
    }
    (void)queue_producer_send(&part->producers[0], records, QUEUE_KEYS);
    for (unsigned i = 0; i < part->consumer_count; i++) {
        part->consumers[i].stalled_ns = 0;
    }
    return queue_drains(scene, part);
}

/* The second group passes scheduled records and then seeks backwards. They come due before, during or after that. In
 * the storm a lost response mostly leaves the outcome of a seek in doubt. */
static bool seek_over_scheduled(struct scene *scene, struct queues_part *part)
{
    const int32_t partition = draw(scene, 0, part->queue.partition_count - 1);
    struct queue_record records[SEEK_RECORDS];

    for (int i = 0; i < SEEK_RECORDS; i++) {
        const int64_t due_ms = queue_peak_ms(&part->queue) + draw(scene, 1, SEEK_DELAY_MOST_MS);

        records[i] = record_draw(scene, partition, draw(scene, 0, 1) == 0 ? due_ms : DELIVERY_AT_ONCE);
    }
    (void)queue_producer_send(&part->producers[0], records, SEEK_RECORDS);
    sim_run_for(scene->world, (uint64_t)draw(scene, 0, SEEK_DELAY_MOST_MS / 2) * NS_PER_MS);
    queue_admin_seek_back(&part->admin);
    return scene_wait(scene, reset_has_ended, &part->queue, "a share group seeks") && queue_drains(scene, part);
}

static bool consumers_are_idle(void *context)
{
    const struct queues_part *part = context;
    bool idle = true;

    for (unsigned i = 0; i < part->consumer_count; i++) {
        idle = idle && part->consumers[i].stalled_ns <= sim_now_ns(part->queue.scene->world);
    }
    return idle;
}

/* Q10. Every member of a paced group accepts these records after its lock has expired. */
static bool slow_jobs_end(struct scene *scene, struct queues_part *part)
{
    const int32_t partition = draw(scene, 0, part->queue.partition_count - 1);
    const int count = draw(scene, 1, SLOW_RECORDS_MAX);
    struct queue_record records[SLOW_RECORDS_MAX];

    for (int i = 0; i < count; i++) {
        records[i] = record_draw(scene, partition, DELIVERY_AT_ONCE);
        records[i].slow = true;
    }
    (void)queue_producer_send(&part->producers[0], records, count);
    return queue_drains(scene, part) && scene_wait(scene, consumers_are_idle, part, "the slow jobs end");
}

static bool queues_recover(struct scene *scene, void *state)
{
    struct queues_part *part = state;

    if (!queue_admin_lift_quota(&part->admin) ||
        !scene_wait(scene, reset_has_ended, &part->queue, "a share group is reset") || !queue_drains(scene, part)) {
        return false;
    }
    if (part->queue.groups[QUEUE_GROUPS - 1].doubtful) {
        queue_admin_reset_again(&part->admin);
    }
    return scene_wait(scene, reset_has_ended, &part->queue, "a share group is reset") && queue_drains(scene, part) &&
           (!part->queue.scheduled || seek_over_scheduled(scene, part)) &&
           (!part->queue.short_searches || pause_until_overdue(scene, part)) &&
           (!(part->queue.groups[0].paced || part->queue.groups[1].paced) || slow_jobs_end(scene, part)) &&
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

/* Nothing but the server's own timers and wake-ups can bring this record to the first group in time. */
static bool idle_queue_delivers(struct scene *scene, struct queues_part *part)
{
    static const enum queue_ack habits[] = {QUEUE_NO_ACK, QUEUE_RELEASE, QUEUE_RENEW};
    const struct queue_group *group = &part->queue.groups[0];
    const int32_t delay_ms = part->queue.scheduled ? draw(scene, 0, 1) * draw(scene, 1, PROBE_DELAY_MOST_MS) : 0;
    const int64_t metadata = queue_calm_metadata(&part->queue); /* other parts may still change it */
    struct queue_record record = {.partition = draw(scene, 0, part->queue.partition_count - 1),
                                  .key = draw(scene, -1, QUEUE_KEYS - 1),
                                  .times = {DELIVERY_AT_ONCE, DELIVERY_NEVER},
                                  .habit = habits[draw(scene, 0, ARRAY_COUNT(habits) - 1)]};
    const int32_t again_ms = record.habit == QUEUE_NO_ACK ? 0 : 2 * group->backoff_ms;
    const int32_t bound_ms = sim_bound_ms(scene->world, PROBE_SLACK_MS) + delay_ms + again_ms +
                             (record.habit == QUEUE_RENEW ? group->lock_ms : 0);
    int32_t leader;

    consumers_focus(part, record.partition);
    sim_run_for(scene->world, FOCUS_NS);
    leader = queue_leader(&part->queue, record.partition);
    record.times.due_ms = delay_ms > 0 && leader > 0 ? queue_wall_ms(&part->queue, leader) + delay_ms : 0;
    part->probe = queue_producer_send(&part->producers[0], &record, 1);
    if (part->probe >= 0 && sim_run_until(scene->world, probe_is_accepted, part, (uint64_t)bound_ms * NS_PER_MS)) {
        sim_reached(scene->world, record.habit != QUEUE_NO_ACK ? "queue: idle queue delivers again"
                                  : delay_ms > 0               ? "queue: idle queue delivers when due"
                                                               : "queue: idle queue delivers");
    } else if (part->probe >= 0 && metadata >= 0 && metadata == queue_calm_metadata(&part->queue) &&
               !probe_follows_transaction(scene, part, bound_ms) && metadata == queue_calm_metadata(&part->queue)) {
        sim_fail(scene->world, "an idle queue does not deliver a record within %d ms (delay %d ms, first answer %d)",
                 bound_ms, delay_ms, (int)record.habit);
    }
    consumers_focus(part, -1);
    return sim_failure(scene->world) == NULL;
}

static struct extent extent_of(const struct scene *scene, const char *name)
{
    const struct image *image = peek_image(scene->cluster);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, string_of(name)) : NULL;
    struct extent extent = {.id = topic != NULL ? topic_image_id(topic) : UUID_ZERO};

    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        extent.ends[i] = peek_high_watermark(scene->cluster, extent.id, i);
    }
    return extent;
}

/* The final audit, and Q8 of a queue without unfinished records. */
static bool queue_ends_empty(struct scene *scene, struct queues_part *part)
{
    if (!queue_drains(scene, part) || !queue_counts_agree(&part->admin, part->queue.record_count, SCENE_PATIENCE_NS)) {
        return false;
    }
    part->drained = extent_of(scene, QUEUE_TOPIC);
    (void)queue_audit(&part->queue, true);
    if (sim_failure(scene->world) == NULL) {
        queue_meetings_count(&part->queue);
    }
    return sim_failure(scene->world) == NULL;
}

static bool queues_quiet(struct scene *scene, void *state)
{
    struct queues_part *part = state;
    const bool well = idle_queue_delivers(scene, part) && queue_ends_empty(scene, part);

    /* Later audits compare replicas that must stand still, and advance the clocks. */
    part->queue.retired = true;
    return well;
}

/* --- the backlog --- */

static bool consumers_have_left(void *context)
{
    const struct queues_part *part = context;
    bool left = true;

    for (unsigned i = 0; i < part->consumer_count; i++) {
        left = left && !part->consumers[i].caller.pending;
    }
    return left;
}

/* False also if a request that a fault had delayed has written to the queue since it drained. */
static bool backlog_send(struct scene *scene, struct queues_part *part)
{
    const int32_t partition = draw(scene, 0, part->queue.partition_count - 1);
    const int count = draw(scene, 2, BACKLOG_MAX);
    struct queue_record records[BACKLOG_MAX];
    struct extent extent;

    for (int i = 0; i < count; i++) {
        const int64_t due_ms = queue_peak_ms(&part->queue) + BACKLOG_DELAY_MS + draw(scene, 0, 1);
        const bool scheduled = part->queue.scheduled && draw(scene, 0, 1) == 0;

        records[i] = record_draw(scene, partition, scheduled ? due_ms : DELIVERY_AT_ONCE);
    }
    part->backlog = queue_producer_send(&part->producers[0], records, count);
    extent = extent_of(scene, QUEUE_TOPIC);
    extent.ends[partition] -= count;
    return part->backlog >= 0 && memcmp(extent.ends, part->drained.ends, sizeof(extent.ends)) == 0;
}

static bool queues_before_end(struct scene *scene, void *state)
{
    struct queues_part *part = state;

    if (scene_wait(scene, consumers_have_left, part, "the last long poll ends") && backlog_send(scene, part) &&
        queue_counts_agree(&part->admin, part->backlog, COUNTS_NS) && scene_state(scene, "restore") != NULL) {
        const struct queue_record last = {.partition = part->queue.records[part->backlog].partition,
                                          .key = -1,
                                          .times = {DELIVERY_AT_ONCE, DELIVERY_NEVER},
                                          .habit = QUEUE_NO_ACK};

        part->awaits_restore = queue_producer_send(&part->producers[1], &last, 1) >= 0;
        for (size_t i = 0; i < STATE_TOPICS; i++) {
            part->backlogged[i] = extent_of(scene, state_topics[i]);
        }
    }
    return sim_failure(scene->world) == NULL;
}

/* --- after a restore --- */

/* A restore may forget the topics that are newer than the backup, and set aside the records of a node that the backup
 * lacks. Part `restore` checks that it loses nothing else. It may also forget that a topic is tiered, whose old records
 * then return only when tiering is turned on again. */
static bool state_is_complete(const struct scene *scene, const struct queues_part *part)
{
    const struct image *image = peek_image(scene->cluster);
    bool complete = !scene->ledger.tiered || (image != NULL && tier_is_enabled(image, STRING(QUEUE_TOPIC)) &&
                                              tier_is_enabled(image, STRING(QUEUE_DEAD_TOPIC)));

    for (size_t i = 0; i < STATE_TOPICS; i++) {
        const struct extent extent = extent_of(scene, state_topics[i]);

        complete = complete && uuid_equal(extent.id, part->backlogged[i].id);
        for (int32_t j = 0; j < QUEUE_PARTITIONS_MAX; j++) {
            complete = complete && extent.ends[j] >= part->backlogged[i].ends[j];
        }
    }
    return complete;
}

/* The clients find leaders in the metadata of any active controller. */
static void old_controllers_stop(const struct scene *scene)
{
    for (unsigned i = 0; i < scene->shape.controllers; i++) {
        const struct controller *controller = cluster_controller_running(scene->cluster, i);

        if (controller != NULL && image_restored_offset(controller_image(controller)) < 0) {
            sim_process_crash(cluster_controller(scene->cluster, i), SIM_KILL);
        }
    }
}

static void client_restart(const struct caller *caller)
{
    sim_process_crash(caller->process, SIM_KILL);
    sim_process_start(caller->process);
}

static bool queues_end(struct scene *scene, void *state)
{
    struct queues_part *part = state;

    if (!part->awaits_restore || !scene_is_restored(scene)) {
        return true;
    }
    old_controllers_stop(scene);
    sim_run_for(scene->world, COUNTS_NS / 2); /* a node has just restarted, and its partitions' leaders are new */
    if (!state_is_complete(scene, part)) {
        return sim_failure(scene->world) == NULL;
    }
    client_restart(&part->admin.caller);
    client_restart(&part->producers[1].caller);
    queue_meetings_restored(&part->queue, part->queue.records[part->backlog].partition);
    if (!queue_counts_agree(&part->admin, part->backlog, COUNTS_NS) || !queue_producer_commit(&part->producers[1])) {
        return false;
    }
    clocks_advance_by(scene->cluster, 2 * BACKLOG_DELAY_MS);
    part->queue.own_jumps++;
    part->queue.retired = false;
    for (unsigned i = 0; i < part->consumer_count; i++) {
        client_restart(&part->consumers[i].caller);
    }
    return queue_ends_empty(scene, part);
}

static void queues_close(void *state)
{
    struct queues_part *part = state;

    if (part->mover != NULL) {
        mover_destroy(part->mover);
    }
}

static const char *const companions[] = {"admin", "directories", "restore", "access", "late", NULL};

const struct scene_part part_queues = {.name = "queues",
                                       .percent = 30,
                                       .size = sizeof(struct queues_part),
                                       .companions = companions,
                                       .configure = queues_configure,
                                       .open = queues_open,
                                       .prepare = queues_prepare,
                                       .storm = queues_storm,
                                       .rest = queues_rest,
                                       .recover = queues_recover,
                                       .quiet = queues_quiet,
                                       .before_end = queues_before_end,
                                       .end = queues_end,
                                       .close = queues_close};
