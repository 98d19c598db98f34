/* Collects one loop's metrics snapshot; see shard_metrics.h. */
#include "storage-node/monitor/shard_metrics.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/hot_keys/key_sampler.h"
#include "storage-node/schemas/schema_view.h"
#include "storage-node/server/share/share_service.h"

/* The topics whose counters are copied per unit of cost (env_step_spend). */
#define TOPICS_PER_COST 8

/* Partitions that are added during the walk are not visited, so the initial count is enough capacity. */
static void report_reserve(struct shard_report *report, size_t count)
{
    if (count > report->partition_capacity) {
        memory_free(report->partitions);
        report->partition_capacity = count + count / 4;
        report->partitions = memory_alloc_zero(report->partition_capacity, sizeof(*report->partitions));
    }
    report->partition_count = 0;
}

static void measure_log(struct partition_metrics *replica, const struct partition *partition)
{
    const int64_t durable = partition_log_durable_end(partition->log);

    replica->start = partition_start_offset(partition);
    replica->high_watermark = partition->high_watermark;
    replica->size = (int64_t)partition_log_size(partition->log);
    replica->unsynced = durable < partition->high_watermark
                            ? (int64_t)partition_log_bytes_between(partition->log, durable, partition->high_watermark)
                            : 0;
}

static void measure_tiering(const struct shard *shard, const struct partition *partition,
                            struct partition_metrics *replica, struct tier_figures *led)
{
    struct tier_partition_status status;

    if (tier_report_partition(shard, partition, &status)) {
        replica->remote_bytes = status.remote_bytes;
        replica->pending_bytes = status.pending_bytes;
        tier_figures_add_topic(led, tier_figures_of(&status), partition->topic->config.remote_copy_disable);
    }
}

static uint32_t snapshot_visit(struct replica_walk *walk, struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const struct shard_metrics *metrics = CONTAINER_OF(walk, struct shard_metrics, walk);
    struct shard_report *report = metrics->draft;
    const int64_t replicas = int64_max(role->replica_count, 1);
    struct partition_metrics *replica;

    if (partition->state == PARTITION_CLOSING || report->partition_count == report->partition_capacity) {
        return 1;
    }
    replica = &report->partitions[report->partition_count++];
    *replica = (struct partition_metrics){
        .topic_id = partition->topic->id,
        .index = partition->index,
        .min_isr = (int32_t)int64_min(partition_min_isr(partition), replicas),
        .replication_factor = (int16_t)(replicas - role->adding_count),
        .replicas = replicas,
        .in_sync = role->replica_count > 0 ? role->isr_count : 1,
        .under_replicated = role->isr_count < role->replica_count,
        .online = partition->state == PARTITION_ONLINE,
        .offline = partition->state == PARTITION_OFFLINE,
        .dead_letters = partition->topic->config.dead_letter_enable,
        .leads = role->leader,
        .preferred = role->replica_count == 0 || role->replicas[0] == role->leader_id,
        .leader_id = role->leader_id,
        .remote_bytes = -1,
        .pending_bytes = -1,
    };
    /* While the node stops a worker may have the logs. */
    if (replica->online && !walk->set->stopping) {
        measure_log(replica, partition);
        measure_tiering(metrics->shard, partition, replica, &report->tier.led);
    }
    return 1;
}

static void snapshot_hot_partitions(const struct shard *shard, struct shard_report *report)
{
    const struct hot_summary *summary = key_sampler_summary(shard->keys);

    report->hot_count = 0;
    for (size_t i = 0; i < summary->count; i++) {
        const struct hot_partition *sample = &summary->partitions[i];
        const struct partition *partition = replica_set_find(&shard->replicas, sample->topic_id, sample->index);
        const int64_t rate = partition != NULL ? byte_rate_per_second(partition->produced, env_now_ns(shard->env)) : 0;
        const double share = sample->key_count > 0 ? sample->keys[0].share : 0;

        if (rate > 0) {
            report->hot[report->hot_count++] =
                (struct hot_metrics){sample->topic_id, sample->index, rate, (int64_t)(share * (double)rate)};
        }
    }
}

static void snapshot_end(struct shard_metrics *metrics)
{
    const struct shard *shard = metrics->shard;
    struct shard_report *report = metrics->draft;

    report->now_ns = env_clock_ns(shard->env);
    report->idle_ns = env_idle_ns(shard->env);
    report->stall = env_longest_stall(shard->env);
    report->producers = shard->replicas.producers.count;
    report->replicas = shard->replicas.host.tally;
    report->shares = shard->shares != NULL ? shard->shares->tally : (struct share_tally){0};
    report->schemas = shard->schemas != NULL ? shard->schemas->counters : (struct schema_counters){0};
    report->copied_out = shard->traffic.copied_out;
    for (size_t i = 0; i < REPLICA_DIRECTORIES_MAX; i++) {
        report->disk_bytes[i] = shard->replicas.paces[i].load.total;
    }
    snapshot_hot_partitions(shard, report);
    mirror_snapshot_take(&report->mirrors, metrics->shard);
    tier_snapshot_take(&report->tier, shard);
    damage_snapshot_take(&report->damage, &shard->replicas);
    rpc_server_stats_get(shard->server, &report->server);
    memcpy(report->tallies, rpc_server_tallies(shard->server), metrics->route_count * sizeof(*report->tallies));
    image_unref(report->node.image);
    report->node = (struct node_metrics){0};
    if (metrics->look != NULL) {
        metrics->look(metrics->look_context, &report->node);
    }
    report->problems = (struct problem_set){0};
    if (metrics->find_problems != NULL) {
        metrics->find_problems(metrics->shard, &report->problems);
    }
    report->known = true;
    handoff_give(&metrics->handoff);
}

static void report_add_traffic(struct shard_report *report, const struct topic_traffic *traffic)
{
    MEMORY_GROW(report->traffic, report->traffic_capacity, report->traffic_count + 1);
    report->traffic[report->traffic_count++] = *traffic;
}

static void snapshot_copy_traffic(struct env_step *step)
{
    struct shard_metrics *metrics = CONTAINER_OF(step, struct shard_metrics, step);
    struct shard *shard = metrics->shard;
    const struct topic_traffic *traffic;

    while ((traffic = traffic_next(&shard->traffic, shard->image, &metrics->traffic_at)) != NULL) {
        report_add_traffic(metrics->draft, traffic);
        if (metrics->draft->traffic_count % TOPICS_PER_COST == 0 && env_step_spend(shard->env, step, 1)) {
            return;
        }
    }
    snapshot_end(metrics);
}

static void snapshot_walked(struct replica_walk *walk)
{
    struct shard_metrics *metrics = CONTAINER_OF(walk, struct shard_metrics, walk);

    metrics->traffic_at = 0;
    metrics->draft->traffic_count = 0;
    snapshot_copy_traffic(&metrics->step);
}

static void snapshot_gather(struct handoff *handoff)
{
    struct shard_metrics *metrics = CONTAINER_OF(handoff, struct shard_metrics, handoff);

    report_reserve(metrics->draft, metrics->shard->replicas.partitions.count);
    metrics->draft->tier = (struct tier_snapshot){.configured = false};
    replica_walk_start(&metrics->walk);
}

void shard_metrics_init(struct shard_metrics *metrics, struct shard *shard)
{
    *metrics = (struct shard_metrics){.handoff = {.env = shard->env, .gather = snapshot_gather}, .shard = shard};
    metrics->last = &metrics->reports[0];
    metrics->draft = &metrics->reports[1];
    metrics->routes = rpc_server_routes(shard->server, &metrics->route_count);
    for (int i = 0; i < 2; i++) {
        metrics->reports[i].tallies = memory_alloc_zero(metrics->route_count, sizeof(*metrics->reports[i].tallies));
    }
    replica_walk_init(&metrics->walk, &shard->replicas, snapshot_visit, snapshot_walked);
    metrics->step.run = snapshot_copy_traffic;
    list_init(&metrics->step.link);
}

void shard_metrics_deinit(struct shard_metrics *metrics)
{
    for (int i = 0; i < 2; i++) {
        memory_free(metrics->reports[i].tallies);
        memory_free(metrics->reports[i].partitions);
        memory_free(metrics->reports[i].traffic);
        mirror_snapshot_deinit(&metrics->reports[i].mirrors);
        image_unref(metrics->reports[i].node.image);
    }
}

void shard_metrics_take(struct shard_metrics *metrics)
{
    if (handoff_take(&metrics->handoff)) {
        struct shard_report *given = metrics->draft;

        metrics->draft = metrics->last;
        metrics->last = given;
    }
}
