/* Part `lossy`: one partition of any durability class whose owner prefers availability to records. It gets unclean
 * elections, by its config or from an operator, and any number of its replicas may lose power together. The ledger
 * does not know it.
 *
 *     U1 an acknowledged record is lost only through a later unclean election: one that gives the lead to a replica
 *        which the metadata showed as neither in sync nor eligible. So a replica that has lost records is neither
 *     U2 in the calm spell the partition gets a leader, takes a record, and all its replicas hold the same batches */
#include "tests/sim/clients/admin.h"

#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/situations.h"
#include "wire/create_topics.h"
#include "wire/produce.h"

#include <inttypes.h>

#define TOPIC LEDGER_FOREIGN_PREFIX "lossy"
#define RECORDS_MAX 2048
#define WRITE_PACE_NS (150 * NS_PER_MS)
#define ELECT_PACE_NS NS_PER_SECOND
#define LOOK_NS (10 * NS_PER_MS)
#define PRODUCE_VERSION_MAX 12
#define CREATE_VERSION_MAX 7

SITUATIONS("unclean election", "unclean election ordered", "records lost to an unclean election",
           "records kept after an unclean election");

/* A record is a batch of its own, and its timestamp is its number. */
struct lossy_record {
    int64_t offset; /* as acknowledged; -1: it was not */
    int32_t epoch;  /* the leader's was at least this */
    bool found;
};

struct lossy_run {
    struct agent agent;
    struct env_timer timer;
    struct rpc_call call;
    int32_t leader; /* written to until that fails; -1: none */
};

struct lossy_part {
    struct scene *scene;
    struct sim_program program;
    struct lossy_run *run; /* in the writer's process */
    struct admin admin;
    const char *class;
    const char *minimum;
    bool automatic; /* unclean.leader.election.enable */
    bool finishing; /* the writer stops after its next acknowledgement */
    bool finished;
    struct lossy_record records[RECORDS_MAX];
    int64_t record_count;

    struct uuid id;          /* zero: not created yet */
    int32_t partition_epoch; /* last seen, as are the next two */
    int32_t leader_epoch;
    uint32_t trusted;        /* a bit for each node that is in sync or eligible */
    int32_t unclean_epoch;   /* the last leader epoch that began, or may have begun, uncleanly; -1: none */
    uint64_t digest;         /* of the log that is being read */
    int64_t log_start;       /* of the log that is being read */
};

static uint32_t node_bits(const int32_t *ids, int16_t count)
{
    uint32_t bits = 0;

    for (int16_t i = 0; i < count; i++) {
        bits |= 1U << (ids[i] - CLUSTER_NODE_ID_FIRST);
    }
    return bits;
}

static bool lossy_row(const struct lossy_part *part, struct partition_image *row)
{
    return peek_row(part->scene->cluster, part->id, 0, row);
}

/* Follows the partition's changes. An election between two looks that lie several changes apart counts as unclean. */
static void lossy_follow(struct lossy_part *part)
{
    const struct image *image = peek_image(part->scene->cluster);
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, STRING(TOPIC)) : NULL;
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, 0, &row) || row.partition_epoch <= part->partition_epoch) {
        return;
    }
    if (row.leader_epoch > part->leader_epoch && row.partition_epoch > part->partition_epoch + 1) {
        part->unclean_epoch = row.leader_epoch;
    } else if (row.leader_epoch > part->leader_epoch && row.leader >= 0 &&
               (part->trusted & node_bits(&row.leader, 1)) == 0 && row.isr_count == 1) {
        sim_reached(part->scene->world, "unclean election");
        part->unclean_epoch = row.leader_epoch;
    }
    sim_say(part->scene->world, TOPIC ": leader %d in epoch %d, %d in sync, %d eligible; unclean in epoch %d",
            row.leader, row.leader_epoch, row.isr_count, row.elr_count, part->unclean_epoch);
    part->id = topic_image_id(topic);
    part->partition_epoch = row.partition_epoch;
    part->leader_epoch = row.leader_epoch;
    part->trusted = node_bits(row.isr, row.isr_count) | node_bits(row.elr, row.elr_count);
}

static void lossy_look(void *context)
{
    struct lossy_part *part = context;

    lossy_follow(part);
    sim_at(part->scene->world, LOOK_NS, lossy_look, part);
}

/* --- the writer --- */

static void writer_pause(struct lossy_part *part)
{
    env_timer_start(part->run->agent.env, &part->run->timer,
                    prng_below(sim_prng(part->scene->world), WRITE_PACE_NS));
}

static void writer_done(struct rpc_call *call)
{
    struct lossy_part *part = call->context;
    const struct produce_response *response = call->response;

    if (call->key == API_PRODUCE && call->status == STATUS_OK &&
        response->responses[0].partition_responses[0].error_code == ERROR_NONE) {
        part->records[part->record_count - 1].offset = response->responses[0].partition_responses[0].base_offset;
        part->finished = part->finishing;
    } else {
        part->run->leader = -1;
    }
    rpc_call_deinit(call);
    writer_pause(part);
}

static bool writer_create(struct lossy_part *part)
{
    struct create_topics_request_topics_configs configs[] = {
        {.name = STRING("durability"), .value = string_of(part->class)},
        {.name = STRING("min.insync.replicas"), .value = string_of(part->minimum)},
        {.name = STRING("unclean.leader.election.enable"), .value = string_of(part->automatic ? "true" : "false")},
        {.name = STRING("retention.ms"), .value = STRING("-1")},
        {.name = STRING("segment.ms"), .value = STRING("50")}};
    struct create_topics_request_topics topic = {.name = STRING(TOPIC),
                                                 .num_partitions = 1,
                                                 .replication_factor = part->scene->replicas,
                                                 .configs_count = ARRAY_COUNT(configs),
                                                 .configs = configs};
    const struct create_topics_request request = {.topics_count = 1, .topics = &topic, .timeout_ms = AGENT_TIMEOUT_MS};
    struct rpc_client *rpc;

    part->run->agent.next_host++;
    rpc = agent_reach_any(&part->run->agent);
    return rpc != NULL && agent_call(rpc, &part->run->call, API_CREATE_TOPICS, CREATE_VERSION_MAX, &request);
}

static bool writer_send(struct lossy_part *part, struct rpc_client *rpc)
{
    const struct partition *replica = peek_replica(part->scene->cluster, part->run->leader, part->id, 0);
    struct batch_options options = batch_options_default();
    struct produce_request_topic_data_partition_data data = {.index = 0};
    struct produce_request_topic_data topic = {
        .name = STRING(TOPIC), .partition_data_count = 1, .partition_data = &data};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = AGENT_TIMEOUT_MS, .topic_data_count = 1, .topic_data = &topic};
    uint8_t value[LEDGER_VALUE_MAX];
    const struct record_draft draft = {.timestamp = part->record_count,
                                       .key = BYTES_NULL,
                                       .value = {value, ledger_value((uint64_t)part->record_count, value)}};
    struct batch_builder builder;
    struct space batch;
    enum status status;
    bool sent;

    part->records[part->record_count++] =
        (struct lossy_record){.offset = -1, .epoch = replica != NULL ? replica->role.leader_epoch : -1};
    /* Part `tier` repeats such a batch. Its producer sends no other, so a loss causes no sequence error. */
    if (part->scene->ledger.tiered && part->record_count % 4 == 0) {
        options.producer_id = part->record_count;
        options.producer_epoch = 0;
        options.base_sequence = 0;
    }
    batch_builder_init(&builder, &options);
    status = batch_builder_append(&builder, &draft);
    ASSERT(status == STATUS_OK);
    batch = batch_builder_finish(&builder);
    data.records = (struct records){.data = batch.data, .size = batch.size};
    sent = agent_call(rpc, &part->run->call, API_PRODUCE, PRODUCE_VERSION_MAX, &request);
    batch_builder_deinit(&builder);
    return sent;
}

static bool writer_write(struct lossy_part *part)
{
    struct lossy_run *run = part->run;
    struct partition_image row;
    struct rpc_client *rpc;

    if (run->leader < 0 && lossy_row(part, &row)) {
        run->leader = row.leader;
    }
    if (run->leader < 0 || part->record_count == RECORDS_MAX) {
        return false;
    }
    rpc = agent_reach(&run->agent, string_of(part->scene->hosts[run->leader - CLUSTER_NODE_ID_FIRST]),
                      CLUSTER_NODE_PORT);
    if (rpc == NULL) {
        run->leader = -1;
    }
    return rpc != NULL && writer_send(part, rpc);
}

static void writer_due(void *context)
{
    struct lossy_part *part = context;

    rpc_call_init(&part->run->call, writer_done, part);
    if (!part->finished && !(uuid_is_zero(part->id) ? writer_create(part) : writer_write(part))) {
        writer_pause(part);
    }
}

static void writer_step(void *context)
{
    (void)context;
}

static enum status writer_start(struct sim_process *process, void *context)
{
    struct lossy_part *part = context;

    part->run = memory_alloc_zero(1, sizeof(*part->run));
    part->run->leader = -1;
    agent_init(&part->run->agent, process, &part->scene->ledger, part->scene->hosts, CLUSTER_NODE_PORT, writer_step,
               part);
    env_timer_init(&part->run->timer, writer_due, part);
    writer_pause(part);
    return STATUS_OK;
}

/* --- the operator --- */

static bool elector_plan(void *context, struct admin_order *order)
{
    const struct lossy_part *part = context;
    struct partition_image row;

    *order = (struct admin_order){.kind = ADMIN_ELECT, .unclean = true, .moves = {{.topic = TOPIC}}, .move_count = 1};
    return !part->automatic && lossy_row(part, &row) && row.leader < 0;
}

static void elector_done(void *context, const struct admin_order *order)
{
    const struct lossy_part *part = context;

    if (order->error == ERROR_NONE) {
        sim_reached(part->scene->world, "unclean election ordered");
    }
}

/* --- the part --- */

static bool lossy_configure(struct scene *scene, void *state)
{
    (void)state;
    return scene->replicas > 1;
}

static void lossy_open(struct scene *scene, void *state)
{
    static const char *const classes[] = {"fsync", "interval", "memory"};
    struct lossy_part *part = state;
    struct prng *prng = sim_prng(scene->world);

    part->scene = scene;
    part->program = (struct sim_program){.start = writer_start, .context = part};
    part->class = classes[prng_below(prng, ARRAY_COUNT(classes))];
    part->minimum = prng_below(prng, 2) == 0 ? "1" : "2";
    part->automatic = prng_below(prng, 2) == 0;
    part->partition_epoch = -1;
    part->unclean_epoch = -1;
    admin_init(&part->admin, scene, &(struct admin_planner){elector_plan, elector_done, part}, ELECT_PACE_NS);
    scene_add_client(scene, "lossy", 1, &part->program);
    scene_add_client(scene, "elector", 1, &part->admin.program);
    sim_at(scene->world, LOOK_NS, lossy_look, part);
}

static bool is_finished(void *context)
{
    const struct lossy_part *part = context;

    return part->finished;
}

static bool lossy_recover(struct scene *scene, void *state)
{
    struct lossy_part *part = state;

    part->finishing = true;
    return scene_wait(scene, is_finished, part, TOPIC " takes a record");
}

/* Every replica is in sync and has written all that is committed. */
static bool is_level(void *context)
{
    const struct lossy_part *part = context;
    const int64_t end = peek_high_watermark(part->scene->cluster, part->id, 0);
    struct partition_image row;
    bool level = end >= 0 && lossy_row(part, &row) && row.isr_count == row.replica_count;

    for (int16_t i = 0; level && i < row.isr_count; i++) {
        const struct partition *replica = peek_replica(part->scene->cluster, row.isr[i], part->id, 0);

        level = replica != NULL && replica->move == NULL && partition_log_end_offset(replica->log) == end &&
                partition_log_written_end(replica->log) == end;
    }
    return level;
}

static void lossy_visit(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct lossy_part *part = context;
    const int64_t number = header->max_timestamp;

    (void)records;
    if (header->control) {
        return; /* a leader writes a no-op marker before the offsets that it has lost */
    }
    /* A follower adopts the log start offset of an unclean leader that has lost its first segments, but may keep the
     * deleted records in a segment that also has later ones. */
    if (header->record_count == 0 || header->base_offset < part->log_start) {
        return;
    }
    if (number < 0 || number >= part->record_count) {
        sim_fail(part->scene->world, TOPIC ": the record at offset %" PRId64 " was never sent", header->base_offset);
        return;
    }
    part->records[number].found |= part->records[number].offset == header->base_offset;
    part->digest ^= (uint64_t)header->base_offset << 32 | (uint64_t)number;
    part->digest = prng_splitmix(&part->digest);
}

static bool lossy_audit(struct scene *scene, void *state)
{
    struct lossy_part *part = state;
    struct partition_image row;
    uint64_t first = 0;

    if (!scene_wait(scene, is_level, part, "all replicas of " TOPIC " are in sync") || !lossy_row(part, &row)) {
        return false;
    }
    lossy_follow(part);
    for (int16_t i = 0; i < row.isr_count; i++) {
        const struct partition *replica = peek_replica(scene->cluster, row.isr[i], part->id, 0);

        part->digest = 0;
        part->log_start = partition_start_offset(replica);
        stored_log_walk(scene->cluster, row.isr[i], replica, false, lossy_visit, part);
        first = i == 0 ? part->digest : first;
        if (part->digest != first) {
            sim_fail(scene->world, TOPIC ": replicas %d and %d are in sync and differ", row.isr[0], row.isr[i]);
        }
    }
    for (int64_t i = 0; i < part->record_count; i++) {
        const struct lossy_record *record = &part->records[i];

        if (record->offset >= 0 && !record->found && record->epoch >= part->unclean_epoch) {
            sim_fail(scene->world, TOPIC " (%s): offset %" PRId64 " of epoch %d is lost without an unclean election",
                     part->class, record->offset, record->epoch);
        } else if (record->offset >= 0 && record->epoch < part->unclean_epoch) {
            sim_reached(scene->world, record->found ? "records kept after an unclean election"
                                                    : "records lost to an unclean election");
        }
    }
    return sim_failure(scene->world) == NULL;
}

const struct scene_part part_lossy = {.name = "lossy",
                                      .percent = 25,
                                      .size = sizeof(struct lossy_part),
                                      .configure = lossy_configure,
                                      .open = lossy_open,
                                      .recover = lossy_recover,
                                      .audit = lossy_audit};
