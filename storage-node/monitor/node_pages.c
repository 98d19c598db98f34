/* A node's /metrics page; see node_pages.h. */
#include "storage-node/monitor/node_pages.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/http/stall_metrics.h"
#include "storage-node/monitor/group_metrics.h"
#include "storage-node/monitor/queue_metrics.h"
#include "storage-node/monitor/share_metrics.h"
#include "storage-node/monitor/topic_metrics.h"

#include <stdio.h>

static void write_replicas(const struct node_sums *sums, struct exposition *out)
{
    const struct partition_sums *all = &sums->partitions;
    const struct metric_row rows[] = {
        {METRIC_UNTYPED, "kafka_server_replicamanager_partitioncount", "Replicas on this node.", all->replicas},
        {METRIC_UNTYPED, "kafka_server_replicamanager_leadercount", "Partitions that this node leads.", all->leading},
        {METRIC_UNTYPED, "kafka_server_replicamanager_offlinereplicacount",
         "Replicas on this node whose log has failed.", all->offline},
        {METRIC_GAUGE, "kafka_server_replicamanager_underreplicatedpartitions",
         "Partitions led by this node that lack in-sync replicas, not counting those that a move adds.",
         all->under_replicated},
        {METRIC_UNTYPED, "kafka_server_replicamanager_underminisrpartitioncount",
         "Partitions led by this node that have fewer in-sync replicas than min.insync.replicas.", all->under_min_isr},
        {METRIC_UNTYPED, "kafka_server_replicamanager_atminisrpartitioncount",
         "Partitions led by this node that have exactly min.insync.replicas in-sync replicas.", all->at_min_isr},
        {METRIC_COUNTER, "kafka_server_replicamanager_isrshrinks_total",
         "Times that the ISR of a partition led by this node shrank.", sums->replicas.isr_shrinks},
        {METRIC_COUNTER, "kafka_server_replicamanager_isrexpands_total",
         "Times that the ISR of a partition led by this node expanded.", sums->replicas.isr_expands},
        {METRIC_COUNTER, "millrace_silent_followers_total",
         "Times that a partition led by this node was held up by an in-sync follower whose node was silent.",
         sums->replicas.silent_followers},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_replicationbytesin_total",
         "Record bytes replicated from leaders.", sums->replicas.bytes_copied},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_replicationbytesout_total", "Record bytes sent to followers.",
         sums->copied_out},
        {METRIC_GAUGE, "millrace_log_bytes", "Size of all logs on this node.", all->bytes},
        {METRIC_GAUGE, "millrace_acknowledged_unsynced_bytes",
         "Bytes below the high watermark that are not yet synced to this node's disks.", all->unsynced},
        {METRIC_COUNTER, "millrace_wal_syncs_total", "Syncs of the write-ahead logs.", sums->replicas.wal.syncs},
        {METRIC_COUNTER, "millrace_wal_entries_total", "Writes to partitions that went through a write-ahead log.",
         sums->replicas.wal.entries},
        {METRIC_COUNTER, "millrace_wal_bytes_total", "Bytes added to the write-ahead logs.", sums->replicas.wal.bytes},
        {METRIC_COUNTER, "millrace_wal_checkpoints_total", "File system syncs that retire a write-ahead log's file.",
         sums->replicas.wal.checkpoints},
        {METRIC_GAUGE, "millrace_preferred_leaders", "Partitions that this node leads as their preferred replica.",
         all->preferred},
        {METRIC_GAUGE, "millrace_idempotent_producers",
         "Idempotent producer states on this node, one per producer and partition.", sums->producers},
    };

    exposition_rows(out, rows, ARRAY_COUNT(rows));
}

static void write_state(const struct node_metrics *node, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "kafka_server_kafkaserver_brokerstate",
                      "1 while the node starts, 3 while it runs, 6 while it shuts down.");
    exposition_count(out, NULL, 0, node->stopping ? 6 : node->ready ? 3 : 1);
}

/* The event loops stand for both of Kafka's thread pools: network threads and request handlers. */
static void write_loops(const struct node_view *view, struct exposition *out)
{
    struct env_stall *stalls = memory_alloc_zero(view->shard_count, sizeof(*stalls));
    double idle = 0;

    exposition_family(out, METRIC_GAUGE, "millrace_loop_busy_ratio",
                      "Fraction of time that the event loop is busy, from 0 to 1.");
    for (uint32_t i = 0; i < view->shard_count; i++) {
        char name[16];
        const int size = snprintf(name, sizeof(name), "%u", i);
        const struct metric_label loop = {"loop", {name, (size_t)size}};

        exposition_number(out, &loop, 1, 1 - view->idle[i]);
        idle += view->idle[i] / view->shard_count;
        stalls[i] = view->shards[i]->stall;
    }
    stall_metrics_write(stalls, view->shard_count, out);
    memory_free(stalls);
    exposition_family(out, METRIC_GAUGE, "kafka_network_socketserver_networkprocessoravgidle_percent",
                      "Average fraction of time that the event loops are idle, from 0 to 1.");
    exposition_number(out, NULL, 0, idle);
    exposition_family(out, METRIC_GAUGE, "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
                      "Average fraction of time that the event loops are idle, from 0 to 1.");
    exposition_number(out, NULL, 0, idle);
}

static void write_connections(const struct node_view *view, const struct rpc_server_stats *stats,
                              struct exposition *out)
{
    exposition_family(out, METRIC_UNTYPED, "kafka_server_socket_server_metrics_connection_count",
                      "Open connections from clients and other nodes.");
    for (size_t i = 0; i < view->listener_count && i < RPC_LISTENERS; i++) {
        const struct metric_label listener = {"listener", view->listener_names[i]};

        exposition_count(out, &listener, 1, stats->by_listener[i]);
    }
}

static void write_disk_load(const struct node_view *view, struct exposition *out)
{
    struct {
        struct metric_label path;
        struct disk_bytes bytes;
    } rows[REPLICA_DIRECTORIES_MAX] = {0};

    for (size_t i = 0; i < view->directory_count; i++) {
        rows[i].path = (struct metric_label){"directory", string_of(view->directories[i].path)};
        for (uint32_t j = 0; j < view->shard_count; j++) {
            rows[i].bytes.stored += view->shards[j]->disk_bytes[i].stored;
            rows[i].bytes.written += view->shards[j]->disk_bytes[i].written;
        }
    }
    exposition_family(out, METRIC_COUNTER, "millrace_disk_stored_bytes_total",
                      "Record bytes appended to the log directory's partitions.");
    for (size_t i = 0; i < view->directory_count; i++) {
        exposition_count(out, &rows[i].path, 1, rows[i].bytes.stored);
    }
    exposition_family(out, METRIC_COUNTER, "millrace_disk_written_bytes_total",
                      "Bytes written to store them, with the write-ahead log and without the file system's journal.");
    for (size_t i = 0; i < view->directory_count; i++) {
        exposition_count(out, &rows[i].path, 1, rows[i].bytes.written);
    }
    exposition_family(out, METRIC_GAUGE, "millrace_disk_saturation_ratio",
                      "Fraction of the last few seconds in which writes queued at the log directory's disk.");
    for (size_t i = 0; i < view->directory_count; i++) {
        exposition_number(out, &rows[i].path, 1, (double)view->estimates[i]->saturation_percent / 100);
    }
    exposition_family(out, METRIC_GAUGE, "millrace_disk_latency_seconds",
                      "Estimated duration of one small durable write while the log directory's disk is free.");
    for (size_t i = 0; i < view->directory_count; i++) {
        const uint64_t latency_ns = view->estimates[i]->latency_ns;

        if (latency_ns > 0) {
            exposition_number(out, &rows[i].path, 1, (double)latency_ns / (double)NS_PER_SECOND);
        }
    }
    exposition_family(out, METRIC_GAUGE, "millrace_disk_sustained_bytes_per_second",
                      "The highest rate of synced writes that the disk has sustained, or its rate under a backlog.");
    for (size_t i = 0; i < view->directory_count; i++) {
        exposition_count(out, &rows[i].path, 1, view->estimates[i]->bytes_per_second);
    }
    exposition_family(out, METRIC_GAUGE, "millrace_disk_write_path",
                      "1 for the path that a flood of small batches takes now: rounds, write_ahead_log, or calm if "
                      "there is no flood.");
    for (size_t i = 0; i < view->directory_count; i++) {
        for (enum write_path_state state = 0; state < WRITE_PATH_STATES; state++) {
            const struct metric_label labels[] = {rows[i].path, {"path", string_of(write_path_state_name(state))}};

            exposition_count(out, labels, ARRAY_COUNT(labels), state == view->write_paths[i]);
        }
    }
}

static void write_forecasts(const struct node_view *view, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "millrace_disk_full_in_seconds",
                      "Time until the log directory's disk is full at the present growth; 365 days mean that or more.");
    for (size_t i = 0; i < view->directory_count; i++) {
        const struct metric_label path = {"directory", string_of(view->directories[i].path)};

        if (view->directories[i].measured && view->full_in_ms[i] >= 0) {
            exposition_count(out, &path, 1, (uint64_t)view->full_in_ms[i] / 1000);
        }
    }
}

static void write_directories(const struct node_view *view, struct exposition *out)
{
    uint64_t failed = 0;

    for (size_t i = 0; i < view->directory_count; i++) {
        failed += view->directories[i].failed ? 1 : 0;
    }
    disk_metrics_write(view->directories, view->directory_count, out);
    write_forecasts(view, out);
    write_disk_load(view, out);
    exposition_family(out, METRIC_UNTYPED, "kafka_log_logmanager_offlinelogdirectorycount",
                      "Log directories that are offline.");
    exposition_count(out, NULL, 0, failed);
}

static void write_mirrors(const struct node_view *view, struct arena *arena, struct exposition *out)
{
    const struct mirror_snapshot **loops = arena_need(arena, view->shard_count, sizeof(struct mirror_snapshot *));
    bool known = view->image != NULL && mirror_link_count(view->image) > 0;
    struct mirror_report stored;

    for (uint32_t i = 0; i < view->shard_count; i++) {
        loops[i] = &view->shards[i]->mirrors;
        known = known && view->shards[i]->known;
    }
    if (known) {
        mirror_report_init(&stored);
        mirror_report_stored(view->image, &(struct mirror_query){.stored = true}, NULL, arena, &stored);
        mirror_metrics_write(&stored, loops, view->shard_count, arena, out);
    }
}

static void write_tiering(const struct node_view *view, struct exposition *out)
{
    struct tier_snapshot total = view->shards[0]->tier;

    for (uint32_t i = 1; i < view->shard_count; i++) {
        tier_snapshot_add(&total, &view->shards[i]->tier);
    }
    tier_metrics_write(&total, out);
}

static void write_schemas(const struct node_view *view, struct exposition *out)
{
    struct schema_counters total = {0};

    for (uint32_t i = 0; i < view->shard_count; i++) {
        total.missing += view->shards[i]->schemas.missing;
        total.unknown += view->shards[i]->schemas.unknown;
        total.unavailable += view->shards[i]->schemas.unavailable;
    }
    const struct metric_row rows[] = {
        {METRIC_COUNTER, "millrace_schema_id_missing_total",
         "Batches that schema validation refused because a record has no schema id.", total.missing},
        {METRIC_COUNTER, "millrace_schema_id_unknown_total",
         "Batches that schema validation refused because a schema id is not registered for the topic.", total.unknown},
        {METRIC_COUNTER, "millrace_schema_id_unchecked_total",
         "Batches that got a retriable error because the node could not look up a new schema id.", total.unavailable},
    };

    exposition_rows(out, rows, ARRAY_COUNT(rows));
}

void node_pages_metrics(const struct node_view *view, struct topic_metrics *lines, struct exposition *out)
{
    struct node_sums sums;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    node_sums_make(view, &arena, &sums);
    write_replicas(&sums, out);
    write_state(&view->shards[0]->node, out);
    write_loops(view, out);
    topic_metrics_write(lines, &sums, out);
    node_pages_hot_partitions(view, &arena, out);
    write_directories(view, out);
    damage_metrics_write(view, out);
    group_metrics_write(view->lag, view->now_ms, out);
    share_metrics_write(view, out);
    queue_metrics_write(view, &arena, out);
    write_mirrors(view, &arena, out);
    write_tiering(view, out);
    write_schemas(view, out);
    write_connections(view, &sums.server, out);
    rpc_stats_write(out, &sums.server);
    rpc_counters_write(out, view->routes, view->route_count, sums.tallies);
    arena_deinit(&arena);
}
