/* See tier_metrics.h. */
#include "storage-node/monitor/tier_metrics.h"

#include "storage-node/backup/backups.h"
#include "storage-node/server/shard/service.h"

void tier_snapshot_take(struct tier_snapshot *snapshot, const struct shard *shard)
{
    snapshot->backups_stopped = backups_have_stopped(shard->backups);
    if (shard->service->store == NULL) {
        return;
    }
    const struct backups_status copies = backups_status(shard->backups);

    snapshot->configured = true;
    snapshot->usable = tier_readable_store(shard) != NULL && tier_store_problem(shard) == NULL;
    snapshot->uploads = tier_read_counters(shard);
    snapshot->cache = tier_cache_counts(shard->replicas.host.remote);
    snapshot->cache.damaged += copies.damaged;
    snapshot->store = store_read_counters(shard->service->store);
    snapshot->copy_age_ms = copies.copy_age_ms;
    snapshot->copy_failures = copies.failures;
    snapshot->copies_unconfirmed = copies.unconfirmed;
}

void tier_snapshot_add(struct tier_snapshot *total, const struct tier_snapshot *loop)
{
    total->backups_stopped |= loop->backups_stopped;
    total->usable = total->usable && loop->usable;
    tier_figures_add(&total->led, &loop->led);
    total->uploads.uploaded_objects += loop->uploads.uploaded_objects;
    total->uploads.uploaded_bytes += loop->uploads.uploaded_bytes;
    total->uploads.upload_failures += loop->uploads.upload_failures;
    total->uploads.deleted_objects += loop->uploads.deleted_objects;
    total->uploads.delete_failures += loop->uploads.delete_failures;
    total->uploads.log_restarts += loop->uploads.log_restarts;
    total->cache.bytes += loop->cache.bytes;
    total->cache.hits += loop->cache.hits;
    total->cache.chunks += loop->cache.chunks;
    total->cache.downloaded_bytes += loop->cache.downloaded_bytes;
    total->cache.failures += loop->cache.failures;
    total->cache.damaged += loop->cache.damaged;
    total->copy_age_ms = loop->copy_age_ms > total->copy_age_ms ? loop->copy_age_ms : total->copy_age_ms;
    total->copy_failures += loop->copy_failures;
    total->copies_unconfirmed += loop->copies_unconfirmed;
}

static void write_tier_gauges(const struct tier_snapshot *total, struct exposition *out)
{
    const struct {
        const char *name;
        const char *help;
        int64_t value; /* -1: unknown */
        bool milliseconds;
    } gauges[] = {
        {"millrace_tier_remote_bytes", "Bytes in the store of the tiered partitions that this node leads.",
         total->led.remote_bytes, false},
        {"millrace_tier_local_bytes", "Bytes on this node's disks of the tiered partitions that it leads.",
         total->led.local_bytes, false},
        {"millrace_tier_pending_bytes", "Bytes that this node has yet to upload.", total->led.pending_bytes, false},
        {"millrace_tier_pending_age_seconds", "Longest time for which a record has waited for this node to upload it.",
         total->led.pending_age_ms, true},
        {"millrace_tier_overdue_partitions", "Partitions led by this node whose next upload is long overdue.",
         total->led.overdue, false},
        {"millrace_store_copy_age_seconds",
         "Age of the oldest backup among the partitions that this node leads; an election resets it.",
         total->copy_age_ms, true},
    };

    for (size_t i = 0; i < ARRAY_COUNT(gauges); i++) {
        exposition_family(out, METRIC_GAUGE, gauges[i].name, gauges[i].help);
        if (gauges[i].value >= 0 && gauges[i].milliseconds) {
            exposition_number(out, NULL, 0, (double)gauges[i].value / 1000);
        } else if (gauges[i].value >= 0) {
            exposition_integer(out, NULL, 0, gauges[i].value);
        }
    }
}

static void write_by_operation(const uint64_t values[STORE_OPERATION_COUNT], struct exposition *out)
{
    static const char *const names[STORE_OPERATION_COUNT] = {
        [STORE_PUT] = "put", [STORE_GET] = "get", [STORE_LIST] = "list", [STORE_REMOVE] = "delete"};

    for (size_t i = 0; i < STORE_OPERATION_COUNT; i++) {
        const struct metric_label label = {"operation", string_of(names[i])};

        exposition_count(out, &label, 1, values[i]);
    }
}

void tier_metrics_write(const struct tier_snapshot *total, struct exposition *out)
{
    const struct metric_row rows[] = {
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotecopyrequests_total", "Data objects uploaded.",
         total->uploads.uploaded_objects},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotecopybytes_total", "Record bytes uploaded.",
         total->uploads.uploaded_bytes},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotecopyerrors_total", "Uploads that failed.",
         total->uploads.upload_failures},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotefetchrequests_total",
         "Chunks of records downloaded from the store.", total->cache.chunks},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotefetchbytes_total",
         "Record bytes downloaded from the store.", total->cache.downloaded_bytes},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotefetcherrors_total",
         "Downloads for readers that were given up.", total->cache.failures},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotedeleterequests_total",
         "Objects of tiered topics deleted from the store.", total->uploads.deleted_objects},
        {METRIC_COUNTER, "kafka_server_brokertopicmetrics_remotedeleteerrors_total",
         "Deletions in the store that failed.", total->uploads.delete_failures},
        {METRIC_COUNTER, "millrace_tier_damaged_reads_total",
         "Downloads and backups that found a missing or damaged object.", total->cache.damaged},
        {METRIC_COUNTER, "millrace_tier_log_restarts_total",
         "Times that a leader's log did not continue the uploaded records, and was restarted after them.",
         total->uploads.log_restarts},
        {METRIC_GAUGE, "millrace_tier_cache_bytes", "Size of the cache of downloaded chunks.", total->cache.bytes},
        {METRIC_COUNTER, "millrace_tier_cache_hits_total", "Reads served from a downloaded chunk.", total->cache.hits},
        {METRIC_GAUGE, "millrace_store_usable",
         "1 if this node found the cluster's marker in its store when it last looked, otherwise 0.", total->usable},
        {METRIC_COUNTER, "millrace_store_denied_total",
         "Operations that failed because credentials for the store were missing or refused.", total->store.denied},
        {METRIC_COUNTER, "millrace_store_copy_failures_total", "Backups of partitions that failed.",
         total->copy_failures},
        {METRIC_GAUGE, "millrace_store_copies_unconfirmed",
         "Partitions whose last backup failed, or that this node has yet to back up as their leader.",
         total->copies_unconfirmed},
    };

    if (total->configured || total->backups_stopped) {
        exposition_family(out, METRIC_GAUGE, "millrace_store_backup_overdue",
                          "1 if a backup of the metadata or of a partition is overdue, or the cluster is a guest.");
        exposition_count(out, NULL, 0, total->backups_stopped);
    }
    if (!total->configured) {
        return;
    }
    write_tier_gauges(total, out);
    exposition_rows(out, rows, ARRAY_COUNT(rows));
    exposition_family(out, METRIC_COUNTER, "millrace_store_operations_total",
                      "Operations on the store. Each attempt counts.");
    write_by_operation(total->store.calls, out);
    exposition_family(out, METRIC_COUNTER, "millrace_store_failures_total",
                      "Failed operations on the store, including those that succeeded when repeated.");
    write_by_operation(total->store.failures, out);
}
