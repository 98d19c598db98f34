/* Samples the node's load for the controllers' balancer, and sends it in heartbeats.
 *
 *     heartbeat response -> every shard walks its partitions -> a worker measures the disks -> the next heartbeats
 *
 * The partitions that the node leads are listed as often as the controller asks, or sooner if their sizes are out of
 * date, and sent a slice per heartbeat. While partitions are being moved, a sample without that list follows every
 * heartbeat: the move rate depends on it. Otherwise only the disks are measured. A slice that is lost is not sent
 * again, because the next sample replaces it.
 *
 * Each sample that lists the partitions also renews the forecast of when the disks will be full. */
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/move_marks.h"
#include "common/rpc/problem_table.h"
#include "storage-node/node/forecast_sample.h"
#include "storage-node/node/node_private.h"
#include "wire/broker_heartbeat.h"

#include <stdio.h>

/* The limits of the heartbeat's lists. */
#define LOADS_AT_ONCE THRESHOLD("reports.partition_loads", 1000, 2, 5)
#define MOVING_MAX 64
/* A percentile of fewer requests is mostly chance. */
#define LATENCY_REQUESTS_MIN 20

/* The partitions are listed again once the use of the disks has changed by their size divided by this. */
#define RELIST_DIVISOR 100

#define LOAD_SIZE sizeof(struct broker_heartbeat_request_partition_loads)
#define DIRECTORY_SIZE sizeof(struct broker_heartbeat_request_directories)

/* Each kind includes the one before. */
enum sample_kind { SAMPLE_DISKS, SAMPLE_MOVES, SAMPLE_LEADERS };

struct shard_sample {
    struct replica_walk walk;
    struct shard *shard;
    struct broadcast *broadcast;
    struct buffer loads;
    struct buffer moving;
    struct histogram latency;
    bool copying;
    int64_t copied[DIRECTORIES_MAX];  /* bytes of the replicas that reassignments are adding */
    int64_t to_copy[DIRECTORIES_MAX]; /* bytes that moves from other directories have yet to copy */
    struct forecast_sample forecast;
};

struct load_sample {
    struct env_job job;
    struct node *node;
    enum sample_kind kind;
    int64_t offset; /* of the metadata when the sample began */
    bool failed[DIRECTORIES_MAX];
    size_t directory_count;
    struct disk_space spaces[DIRECTORIES_MAX]; /* all zero: unknown */
    struct disk_forecast forecasts[DIRECTORIES_MAX];
    uint32_t shard_count;                      /* 0 for SAMPLE_DISKS */
    struct shard_sample shards[];
};

static bool is_being_added(const struct shard *shard, const struct partition *partition)
{
    const struct topic_image *topic =
        partition->role.adding_count > 0 ? image_topic_by_id(shard->image, partition->topic->id) : NULL;
    struct partition_image row;

    return topic != NULL && topic_image_partition(topic, partition->index, &row) &&
           ids_have(row.adding, row.adding_count, shard->node_id);
}

static void sample_copies(struct shard_sample *part, const struct partition *partition)
{
    const bool added = is_being_added(part->shard, partition);
    struct replica_move_progress progress;

    part->copying = part->copying || added;
    if (partition->state != PARTITION_ONLINE) {
        return;
    }
    const uint64_t size = partition_log_size(partition->log);

    part->copied[partition->directory] += added ? (int64_t)size : 0;
    if (replica_move_progress(partition, &progress)) {
        part->copying = true;
        part->to_copy[progress.directory] += progress.size < size ? (int64_t)(size - progress.size) : 0;
    }
}

static uint32_t sample_partition(struct replica_walk *walk, struct partition *partition)
{
    struct shard_sample *part = CONTAINER_OF(walk, struct shard_sample, walk);
    const struct load_sample *sample = part->broadcast->context;
    const struct partition_role *role = &partition->role;
    const uint64_t now_ns = env_now_ns(part->shard->env);
    struct broker_heartbeat_request_partition_loads load;

    /* While the node stops a worker may have the logs. */
    if (walk->set->stopping) {
        return 1;
    }
    sample_copies(part, partition);
    if (sample->kind == SAMPLE_LEADERS) {
        forecast_sample_add(&part->forecast, partition);
    }
    if (partition->state != PARTITION_ONLINE || (!role->leader && role->adding_count == 0)) {
        return 1;
    }
    broker_heartbeat_request_partition_loads_init(&load);
    load.topic_id = partition->topic->id;
    load.partition = partition->index;
    load.size = (int64_t)partition_log_size(partition->log);
    load.bytes_in = byte_rate_per_second(partition->produced, now_ns);
    load.bytes_out = byte_rate_per_second(partition->consumed, now_ns);
    if (role->adding_count > 0 && (role->leader || !ids_have(role->isr, role->isr_count, part->shard->node_id)) &&
        move_mark(part->shard->image, load.topic_id, load.partition).data != NULL) {
        buffer_append(&part->moving, &load, sizeof(load));
    }
    if (role->leader && sample->kind == SAMPLE_LEADERS) {
        /* The rates of a new leader include time in which the clients used another node. */
        if (partition->elected_ns > 0 && now_ns - partition->elected_ns < 2 * BYTE_RATE_WINDOW_NS) {
            load.bytes_in = -1;
        }
        buffer_append(&part->loads, &load, sizeof(load));
    }
    return 1;
}

static void sample_shard_done(struct replica_walk *walk)
{
    struct shard_sample *part = CONTAINER_OF(walk, struct shard_sample, walk);

    broadcast_done(part->shard, part->broadcast);
}

static void sample_shard(struct shard *shard, struct broadcast *broadcast)
{
    struct shard_sample *part = &((struct load_sample *)broadcast->context)->shards[shard->index];

    part->shard = shard;
    part->broadcast = broadcast;
    part->latency = rpc_server_tallies(shard->server)[0].latency; /* of Produce: routes ascend by key */
    replica_walk_init(&part->walk, &shard->replicas, sample_partition, sample_shard_done);
    replica_walk_start(&part->walk);
}

static void sample_forecasts(struct load_sample *sample)
{
    struct forecast_sample *all = &sample->shards[0].forecast;

    for (uint32_t i = 1; i < sample->shard_count; i++) {
        forecast_sample_merge(all, &sample->shards[i].forecast);
    }
    for (size_t i = 0; i < sample->directory_count; i++) {
        sample->forecasts[i] = forecast_sample_predict(all, sample->spaces, sample->directory_count, i);
    }
    forecast_sample_deinit(all);
}

static void sample_disks(struct env_job *job)
{
    struct load_sample *sample = CONTAINER_OF(job, struct load_sample, job);
    const struct node *node = sample->node;

    for (size_t i = 0; i < sample->directory_count; i++) {
        struct disk_space space;

        if (!sample->failed[i] &&
            disk_space(node->env->disk, directories_path(node->service.directories, i), &space) == STATUS_OK) {
            sample->spaces[i] = space;
        }
    }
    if (sample->kind == SAMPLE_LEADERS) {
        sample_forecasts(sample);
    }
}

/* The 99th percentile of what `now` has counted since `before`, in microseconds; 0 if that is too little. */
static int32_t percentile_since(const struct histogram *now, const struct histogram *before)
{
    const uint64_t count = histogram_count(now) - histogram_count(before);
    uint64_t below = 0;
    size_t bucket = 0;

    if (count < LATENCY_REQUESTS_MIN) {
        return 0;
    }
    for (; bucket < HISTOGRAM_BUCKETS - 2; bucket++) {
        below += now->counts[bucket] - before->counts[bucket];
        if (below >= count - count / 100) {
            break;
        }
    }
    return (int32_t)(histogram_end_ns(bucket) / 1000);
}

static void take_list(struct buffer *into, struct buffer *list)
{
    if (list->size > 0) {
        buffer_append(into, list->data, list->size);
    }
    buffer_deinit(list);
}

static void take_disks(const struct load_sample *sample, struct load_reports *reports)
{
    buffer_clear(&reports->directories);
    reports->directories_offset = sample->offset;
    reports->disk_total = 0;
    reports->disk_used = 0;
    for (size_t i = 0; i < sample->directory_count; i++) {
        const struct disk_space *space = &sample->spaces[i];
        struct broker_heartbeat_request_directories directory;

        if (sample->failed[i]) {
            continue;
        }
        broker_heartbeat_request_directories_init(&directory);
        directory.id = directories_id(sample->node->service.directories, i);
        directory.volume = (int64_t)space->volume;
        directory.total = (int64_t)space->total;
        directory.used = space->usable < space->total ? (int64_t)(space->total - space->usable) : 0;
        reports->disk_total += directory.total;
        reports->disk_used += directory.used;
        for (uint32_t j = 0; j < sample->shard_count; j++) {
            directory.used += sample->shards[j].to_copy[i];
            directory.copied += sample->shards[j].copied[i];
        }
        buffer_append(&reports->directories, &directory, DIRECTORY_SIZE);
    }
}

static void take_shards(struct load_sample *sample, struct load_reports *reports)
{
    struct histogram latency = {.sum_ns = 0};

    buffer_clear(&reports->moving);
    reports->copying = false;
    for (uint32_t i = 0; i < sample->shard_count; i++) {
        take_list(&reports->loads, &sample->shards[i].loads);
        take_list(&reports->moving, &sample->shards[i].moving);
        histogram_merge(&latency, &sample->shards[i].latency);
        reports->copying = reports->copying || sample->shards[i].copying;
    }
    reports->produce_p99_us = percentile_since(&latency, &reports->latency);
    reports->latency = latency;
    reports->number++;
}

static void take_forecasts(const struct load_sample *sample, struct node *node)
{
    for (size_t i = 0; i < sample->directory_count; i++) {
        const struct disk_forecast forecast = sample->forecasts[i];

        node->service.full_in_ms[i] = forecast.present_ms;
        /* A disk that is full already has a problem of its own. */
        node->load.filling[i] = forecast.sustained_ms > 0 && forecast.sustained_ms < DISK_FILLING_DAYS * DISK_DAY_MS;
    }
}

static void sample_finished(struct env_job *job)
{
    struct load_sample *sample = CONTAINER_OF(job, struct load_sample, job);
    struct load_reports *reports = &sample->node->load;

    take_disks(sample, reports);
    if (sample->kind != SAMPLE_DISKS) {
        take_shards(sample, reports);
    }
    if (sample->kind == SAMPLE_LEADERS) {
        take_forecasts(sample, sample->node);
        reports->listed_used = reports->disk_used;
        /* A log that is still being opened is not listed, so the next heartbeat finds the sizes outdated. */
        reports->listed_leading = (int32_t)(reports->loads.size / LOAD_SIZE);
    }
    reports->sampling = false;
    memory_free(sample);
}

/* The disks are measured after the replicas. Bytes that are copied in between then count twice, and none is missed. */
static void sample_walked(struct broadcast *broadcast)
{
    struct load_sample *sample = broadcast->context;

    env_submit(sample->node->env, ENV_LANE_BACKGROUND, &sample->job);
    broadcast_destroy(broadcast);
}

static void sample_start(struct node *node, enum sample_kind kind)
{
    const uint32_t shard_count = kind != SAMPLE_DISKS ? node->service.shard_count : 0;
    struct load_sample *sample = memory_alloc_zero(1, sizeof(*sample) + shard_count * sizeof(sample->shards[0]));

    node->load.sampling = true;
    sample->job.work = sample_disks;
    sample->job.done = sample_finished;
    sample->node = node;
    sample->kind = kind;
    sample->offset = image_offset(node->image);
    sample->shard_count = shard_count;
    sample->directory_count = directories_count(node->service.directories);
    for (size_t i = 0; i < sample->directory_count; i++) {
        sample->failed[i] = directories_failed(node->service.directories, i);
    }
    if (kind == SAMPLE_DISKS) {
        env_submit(node->env, ENV_LANE_BACKGROUND, &sample->job);
    } else {
        shard_broadcast(&node->service, sample_shard, sample_walked, sample);
    }
}

void node_report_load(void *context, struct broker_heartbeat_request *request)
{
    struct load_reports *reports = &((struct node *)context)->load;
    const size_t unsent = reports->loads.size / LOAD_SIZE - reports->sent;
    const size_t moving = reports->moving.size / LOAD_SIZE;

    request->load_sample = reports->number;
    request->directories = (void *)reports->directories.data;
    request->directories_count = (int32_t)(reports->directories.size / DIRECTORY_SIZE);
    request->directories_offset = reports->directories_offset;
    request->produce_p99_us = reports->produce_p99_us;
    request->moving = (void *)reports->moving.data;
    request->moving_count = (int32_t)(moving < MOVING_MAX ? moving : MOVING_MAX);
    if (unsent > 0) {
        request->partition_loads = (void *)(reports->loads.data + reports->sent * LOAD_SIZE);
        request->partition_loads_count = (int32_t)(unsent < LOADS_AT_ONCE ? unsent : LOADS_AT_ONCE);
        reports->sent += (size_t)request->partition_loads_count;
    }
}

/* Whether the controller may lack the size of a partition that the node leads, or have one that is far off. */
static bool sizes_are_outdated(const struct load_reports *reports, const struct holdings_image *holdings)
{
    const int64_t change = reports->disk_used - reports->listed_used;

    return reports->number == 0 || holdings->replicas != reports->listed_replicas ||
           holdings->leading != reports->listed_leading ||
           (change < 0 ? -change : change) > reports->disk_total / RELIST_DIVISOR;
}

void node_follow_balancer(void *context, const struct broker_heartbeat_response *response)
{
    struct node *node = context;
    struct load_reports *reports = &node->load;
    const uint64_t now_ns = env_now_ns(node->env);

    (void)snprintf(reports->rack_notice, sizeof(reports->rack_notice), "%.*s", STRING_ARGS(response->rack_notice));
    throttle_set(&node->service.balance_throttle, response->move_rate);
    if (node->state != NODE_RUNNING || reports->sampling || response->load_interval_ms <= 0) {
        return;
    }
    const struct holdings_image *holdings = image_holdings(node->image, node->id);

    if (reports->sent * LOAD_SIZE == reports->loads.size &&
        (sizes_are_outdated(reports, holdings) ||
         now_ns - reports->listed_ns >= (uint64_t)response->load_interval_ms * NS_PER_MS)) {
        buffer_clear(&reports->loads);
        reports->sent = 0;
        reports->listed_ns = now_ns;
        reports->listed_replicas = holdings->replicas;
        sample_start(node, SAMPLE_LEADERS);
    } else if (reports->copying || reports->moving.size > 0 || move_mark_count(node->image) > 0) {
        sample_start(node, SAMPLE_MOVES);
    } else {
        sample_start(node, SAMPLE_DISKS);
    }
}
