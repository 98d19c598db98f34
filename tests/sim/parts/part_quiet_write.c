/* Part `quiet_write`: in the calm spell one record or one burst, of any size and with any acks, goes to a partition to
 * which nobody else writes. It must be answered and committed within QUIET_WRITE_BOUND_NS. In that time it must
 * also reach the consumer of part `tailer`, whose fetch would wait for longer, unless that consumer is sent to another
 * node just then (tailer_reroutes). */
#include "common/env/disk_queue.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/bulk_producer.h"
#include "tests/sim/clients/tailer.h"
#include "tests/sim/scene.h"
#include "tests/sim/situations.h"

#include <stdio.h>

SITUATIONS("large record to a quiet partition", "burst to a quiet partition");

#define QUIET_WRITE_BOUND_NS (2 * NS_PER_SECOND)
#define WRITES 2
#define SILENCE_MOST_NS (700 * NS_PER_MS)
/* Both stay below the default of max.message.bytes. */
#define PADDING_MOST 1000000
#define BURST_MOST 2000
#define SLICES_MOST 256
#define LARGE_BYTES 300000

struct quiet_write {
    struct bulk_producer producer;
    struct sim_process *process;
    const struct cluster *cluster;
    struct bulk_order order;
    const struct tailer *tailer; /* NULL: none has to get the batch */
    int64_t end; /* that the high watermark must reach */
    int32_t leader_epoch; /* before the write */
    uint32_t reroutes; /* tailer_reroutes before the untimed record */
};

static void quiet_write_open(struct scene *scene, void *state)
{
    const struct bulk_producer_options options = {
        .ledger = &scene->ledger, .hosts = scene->hosts, .port = CLUSTER_NODE_PORT};
    struct quiet_write *write = state;

    bulk_producer_init(&write->producer, &options);
    write->producer.finishing = true;
    write->cluster = scene->cluster;
    /* It starts after the storm, so that it has no broken connection to wait for. */
    write->process = sim_process_add(scene->world, "quiet-producer", 1, &write->producer.program);
}

static uint32_t write_reroutes(const struct quiet_write *write)
{
    return write->tailer != NULL ? tailer_reroutes(write->tailer, write->order.topic, write->order.partition) : 0;
}

static int32_t write_leader_epoch(const struct quiet_write *write)
{
    struct partition_image row;

    return peek_row(write->cluster, write->order.topic->id, write->order.partition, &row) ? row.leader_epoch : -1;
}

/* With acks=0 and 1, a preferred leader election may lose the batch. */
static bool write_may_be_lost(const struct quiet_write *write)
{
    return write->order.acks != ACKS_ALL && write_leader_epoch(write) > write->leader_epoch;
}

static bool write_is_delivered(void *context)
{
    const struct quiet_write *write = context;

    return write->tailer == NULL || write_may_be_lost(write) ||
           tailer_position(write->tailer, write->order.topic, write->order.partition) >= write->end;
}

static bool write_is_committed(void *context)
{
    struct quiet_write *write = context;
    const struct bulk_order *order = &write->order;

    return bulk_producer_is_idle(&write->producer) &&
           (peek_high_watermark(write->cluster, order->topic->id, order->partition) >= write->end ||
            write_may_be_lost(write)) &&
           (write_is_delivered(write) || write_reroutes(write) != write->reroutes);
}

static bool write_within(struct scene *scene, struct quiet_write *write, uint64_t bound_ns)
{
    const struct bulk_order *order = &write->order;
    char what[160];

    snprintf(what, sizeof(what), "%s-%d is quiet and %s %d records with %zu extra bytes and acks=%d",
             order->topic->name, order->partition, write->tailer != NULL ? "delivers" : "commits", order->count,
             order->padding, order->acks);
    write->end = peek_high_watermark(write->cluster, order->topic->id, order->partition) + order->count;
    write->leader_epoch = write_leader_epoch(write);
    bulk_producer_order(&write->producer, order);
    return scene_wait_within(scene, bound_ns, write_is_committed, write, what) &&
           scene_wait(scene, write_is_delivered, write, what);
}

/* Each slice of a sync waits for the disk, so a run with tiny slices needs smaller records. The usual slices do not. */
static uint64_t padding_most(void)
{
    const uint64_t sliced = (uint64_t)SLICES_MOST * DISK_SLICE_MIN;

    return sliced < bulk_size_most(PADDING_MOST) ? sliced : bulk_size_most(PADDING_MOST);
}

static void write_draw_size(struct scene *scene, struct bulk_order *order)
{
    struct prng *prng = sim_prng(scene->world);
    const uint64_t shift = prng_below(prng, 3) == 0 ? 0 : prng_below(prng, 12);

    if (prng_below(prng, 3) == 0) {
        order->count = 1 + (int32_t)(prng_below(prng, bulk_size_most(BURST_MOST)) >> shift);
    } else {
        order->padding = prng_below(prng, padding_most()) >> shift;
    }
    if (order->padding >= LARGE_BYTES) {
        sim_reached(scene->world, "large record to a quiet partition");
    } else if (order->count >= BURST_MOST / 2) {
        sim_reached(scene->world, "burst to a quiet partition");
    }
}

static bool quiet_write_once(struct scene *scene, struct quiet_write *write)
{
    struct prng *prng = sim_prng(scene->world);
    struct ledger_topic *topic = &scene->ledger.topics[prng_below(prng, (uint64_t)scene->ledger.topic_count)];
    const struct tailer *tailer = scene_state(scene, "tailer");

    if (!ledger_name_is_stable(topic) || topic->partition_count == 0) {
        return true;
    }
    /* Retention may delete the batch before a consumer gets it. */
    write->tailer = tailer != NULL && tailer->options.min_bytes == 1 && !topic->trims ? tailer : NULL;
    /* An untimed record first: the producer finds the leader and connects. */
    write->order = (struct bulk_order){.topic = topic,
                                       .partition = (int32_t)prng_below(prng, (uint64_t)topic->partition_count),
                                       .acks = ACKS_ALL,
                                       .count = 1};
    write->reroutes = write_reroutes(write);
    if (!write_within(scene, write, SCENE_PATIENCE_NS)) {
        return false;
    }
    /* With acks=0 and 1 a change of leader may lose the batch, so those follow without a silence in which one could
     * come about. */
    if (prng_below(prng, 3) == 0) {
        write->order.acks = (int16_t)prng_below(prng, 2);
    } else {
        sim_run_for(scene->world, sim_between(scene->world, 0, SILENCE_MOST_NS));
    }
    write_draw_size(scene, &write->order);
    return write_within(scene, write, QUIET_WRITE_BOUND_NS);
}

static bool quiet_write_check(struct scene *scene, void *state)
{
    struct quiet_write *write = state;
    bool well;

    sim_process_start(write->process);
    well = scene_wait(scene, bulk_producer_is_idle, &write->producer, "a producer starts");
    for (int i = 0; well && i < WRITES; i++) {
        well = quiet_write_once(scene, write);
    }
    return well;
}

const struct scene_part part_quiet_write = {.name = "quiet_write",
                                            .percent = 40,
                                            .size = sizeof(struct quiet_write),
                                            .open = quiet_write_open,
                                            .quiet = quiet_write_check};
