/* See damage_metrics.h. */
#include "storage-node/monitor/damage_metrics.h"

#include "storage-node/monitor/node_pages.h"

static void count_damaged(void *context, const struct partition *partition, const struct repair_report *report)
{
    (void)partition;
    ((struct damage_snapshot *)context)->replicas[report->state]++;
}

void damage_snapshot_take(struct damage_snapshot *snapshot, const struct replica_set *set)
{
    *snapshot = (struct damage_snapshot){.counts = replica_set_repair_counts(set)};
    replica_set_each_repair(set, count_damaged, snapshot);
}

static void write_damaged(const struct node_view *view, struct exposition *out)
{
    static const char *const names[REPAIR_STATE_COUNT] = {[REPAIR_WAITING] = "waiting",
                                                          [REPAIR_NO_SOURCE] = "no_source",
                                                          [REPAIR_COPYING] = "copying",
                                                          [REPAIR_LOST] = "lost"};

    exposition_family(out, METRIC_GAUGE, "millrace_damaged_replicas",
                      "Damaged replicas on this node, by the state of their repair: waiting, copying, no_source or "
                      "lost.");
    for (size_t state = 0; state < REPAIR_STATE_COUNT; state++) {
        uint64_t count = 0;

        for (uint32_t i = 0; i < view->shard_count; i++) {
            count += view->shards[i]->damage.replicas[state];
        }
        exposition_count(out, &(struct metric_label){"state", string_of(names[state])}, 1, count);
    }
}

void damage_metrics_write(const struct node_view *view, struct exposition *out)
{
    struct repair_counts counts = {0};
    uint64_t bytes = 0;
    uint64_t overdue = 0;

    write_damaged(view, out);
    for (uint32_t i = 0; i < view->shard_count; i++) {
        counts.found += view->shards[i]->damage.counts.found;
        counts.repaired += view->shards[i]->damage.counts.repaired;
    }
    exposition_family(out, METRIC_GAUGE, "millrace_scrub_age_seconds",
                      "Time since the scrub last completed a pass over the log directory; omitted if none is known.");
    for (size_t i = 0; i < view->directory_count; i++) {
        const struct scrub_status *status = &view->shards[0]->node.scrubs[i];
        const struct metric_label path = {"directory", string_of(view->directories[i].path)};

        bytes += status->bytes;
        overdue += status->overdue ? 1 : 0;
        if (status->age_ms >= 0) {
            exposition_number(out, &path, 1, (double)status->age_ms / 1000);
        }
    }
    const struct metric_row rows[] = {
        {METRIC_GAUGE, "millrace_scrub_overdue_directories",
         "Log directories without a complete pass for twice log.scrub.interval.ms.", overdue},
        {METRIC_COUNTER, "millrace_scrub_bytes_total", "Bytes that the scrub has read.", bytes},
        {METRIC_COUNTER, "millrace_damage_found_total",
         "Replicas and aborted transaction indexes that were found damaged.", counts.found},
        {METRIC_COUNTER, "millrace_damage_repaired_total",
         "Damaged replicas and aborted transaction indexes that are whole again.", counts.repaired},
    };

    exposition_rows(out, rows, ARRAY_COUNT(rows));
}
