/* See controller_metrics.h. */
#include "controller/controller_metrics.h"

#include "common/http/stall_metrics.h"

#include <stdio.h>

/* The most bytes of the page that per-topic metrics may take. */
#define TOPIC_BYTES_MAX ((size_t)1 << 20)

struct cluster_sums {
    uint64_t partitions;
    uint64_t offline;
    uint64_t not_preferred; /* partitions that are not led by their preferred replica */
    uint64_t fenced;        /* nodes */
};

static void sum_cluster(const struct image *image, struct cluster_sums *sums)
{
    *sums = (struct cluster_sums){.partitions = image_partition_count(image)};
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct partition_image partition;

        for (int32_t j = 0; topic_image_partition(topic, j, &partition); j++) {
            sums->offline += partition.leader < 0 ? 1 : 0;
            sums->not_preferred += partition.leader != partition.replicas[0] ? 1 : 0;
        }
    }
    for (size_t i = 0; i < image_broker_count(image); i++) {
        sums->fenced += image_broker_at(image, i)->fenced ? 1 : 0;
    }
}

static void write_cluster(const struct controller_metrics *metrics, struct exposition *out)
{
    const bool reports = metrics->image != NULL;
    struct cluster_sums sums = {0};

    if (reports) {
        sum_cluster(metrics->image, &sums);
    }
    const struct metric_row rows[] = {
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_activecontrollercount",
         "1 on the active controller, 0 on a standby controller.", metrics->active ? 1 : 0},
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_offlinepartitionscount",
         "Partitions without a leader; on every controller.", sums.offline},
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
         "Partitions that are not led by their preferred replica; on every controller.", sums.not_preferred},
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_globaltopiccount",
         "Topics in the cluster; on every controller.", reports ? image_topic_count(metrics->image) : 0},
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_globalpartitioncount",
         "Partitions in the cluster; on every controller.", sums.partitions},
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_activebrokercount",
         "Registered nodes that are not fenced; on every controller.",
         reports ? image_broker_count(metrics->image) - sums.fenced : 0},
        {METRIC_UNTYPED, "kafka_controller_kafkacontroller_fencedbrokercount",
         "Registered nodes that are fenced; on every controller.", sums.fenced},
    };

    exposition_rows(out, rows, ARRAY_COUNT(rows));
}

static void write_elections(const struct machine_tally *tally, struct exposition *out)
{
    const struct metric_row rows[] = {
        {METRIC_COUNTER, "kafka_controller_controllerstats_uncleanleaderelections_total",
         "Unclean leader elections by this controller. The new leader may lack acknowledged records.",
         tally->unclean_elections},
        {METRIC_COUNTER, "millrace_leader_elections_total", "Partition leader elections by this controller.",
         tally->elections},
        {METRIC_COUNTER, "millrace_silent_nodes_fenced_total",
         "Nodes that this controller fenced before their session timeout, because no server could reach them.",
         tally->silent_nodes},
    };

    exposition_rows(out, rows, ARRAY_COUNT(rows));
}

static void write_balancer(const struct balancer_metrics *balancer, struct exposition *out)
{
    const struct metric_row rows[] = {
        {METRIC_COUNTER, "millrace_balancer_moves_total",
         "Replica moves and leader changes that this controller's balancer has started.", balancer->moves_started},
        {METRIC_GAUGE, "millrace_balancer_moves_running",
         "The balancer's reassignments in progress; 0 on a standby controller.", balancer->moves_running},
        {METRIC_GAUGE, "millrace_balancer_moves_queued",
         "Planned steps that have not started; 0 on a standby controller.", balancer->moves_queued},
        {METRIC_GAUGE, "millrace_balancer_remaining_bytes",
         "Bytes that running and queued moves have yet to copy; 0 on a standby controller.", balancer->bytes_left},
        {METRIC_GAUGE, "millrace_balancer_dead_nodes",
         "Nodes that have replicas and have been silent for balance.heal.delay.ms; 0 on a standby controller.",
         balancer->dead_nodes},
        {METRIC_GAUGE, "millrace_balancer_blocked",
         "1 if healing needs an operator (millrace balance status says why); 0 on a standby controller.",
         balancer->blocked ? 1 : 0},
    };

    exposition_rows(out, rows, ARRAY_COUNT(rows));
}

/* The cluster metrics that kafka_exporter provides for Kafka, under its names. */
static void write_members(const struct image *image, struct exposition *out)
{
    uint64_t live = 0;

    exposition_family(out, METRIC_GAUGE, "kafka_broker_info",
                      "Always 1; an unfenced node and its first advertised address; active controller only.");
    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        char id[16];
        char address[512] = "";
        const int id_size = snprintf(id, sizeof(id), "%d", broker->id);

        if (broker->endpoint_count > 0) {
            snprintf(address, sizeof(address), "%.*s:%u", STRING_ARGS(broker->endpoints[0].host),
                     broker->endpoints[0].port);
        }
        const struct metric_label labels[] = {{"id", {id, (size_t)id_size}}, {"address", string_of(address)}};

        if (!broker->fenced) {
            exposition_count(out, labels, 2, 1);
            live++;
        }
    }
    exposition_family(out, METRIC_GAUGE, "kafka_brokers", "Nodes that are not fenced; active controller only.");
    exposition_count(out, NULL, 0, live);
}

/* Writes the topics in order of name, and omits those beyond TOPIC_BYTES_MAX. */
static void write_topics(const struct image *image, struct exposition *out)
{
    const size_t begin = out->text.size;
    size_t i = 0;

    exposition_family(out, METRIC_GAUGE, "kafka_topic_partitions", "Partitions of the topic; active controller only.");
    for (; i < image_topic_count(image) && out->text.size - begin < TOPIC_BYTES_MAX; i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const struct metric_label label = {"topic", topic_image_name(topic)};

        exposition_integer(out, &label, 1, topic_image_partition_count(topic));
    }
    exposition_family(out, METRIC_GAUGE, "millrace_omitted_topics",
                      "Topics that kafka_topic_partitions omits for the page's size; active controller only.");
    exposition_count(out, NULL, 0, image_topic_count(image) - i);
}

static void write_raft(const struct controller_metrics *metrics, struct exposition *out)
{
    const struct quorum_status *quorum = &metrics->quorum;
    const char *state = quorum->is_leader ? "leader" : quorum->leader_id >= 0 ? "follower" : "candidate";
    const struct metric_label label = {"current_state", string_of(state)};
    const struct metric_row rows[] = {
        {METRIC_GAUGE, "kafka_server_raftmetrics_current_epoch", "Current Raft term.", quorum->term},
        {METRIC_GAUGE, "kafka_server_raftmetrics_high_watermark", "Index of the last committed Raft entry, plus one.",
         quorum->commit_index + 1},
        {METRIC_GAUGE, "kafka_server_raftmetrics_log_end_offset", "Index of the last Raft entry, plus one.",
         quorum->last_index + 1},
        {METRIC_COUNTER, "kafka_server_raftchannelmetrics_incoming_byte_total",
         "Raft bytes received from other controllers.", quorum->bytes_in},
        {METRIC_COUNTER, "kafka_server_raftchannelmetrics_outgoing_byte_total", "Raft bytes sent to other controllers.",
         quorum->bytes_out},
        {METRIC_COUNTER, "kafka_server_raftchannelmetrics_request_total", "Raft messages sent to other controllers.",
         quorum->frames_out},
        {METRIC_COUNTER, "kafka_server_raftchannelmetrics_response_total",
         "Raft messages received from other controllers.", quorum->frames_in},
        {METRIC_GAUGE, "millrace_quorum_applied_index",
         "Index of the last Raft entry that this controller has applied.", quorum->applied_index},
        {METRIC_GAUGE, "millrace_quorum_snapshot_index", "Index of the last Raft entry in this controller's snapshot.",
         quorum->snapshot_index},
    };

    exposition_family(out, METRIC_UNTYPED, "kafka_server_raftmetrics_current_state",
                      "Always 1; the label is the Raft role: leader, follower or candidate.");
    exposition_count(out, &label, 1, 1);
    exposition_family(out, METRIC_GAUGE, "kafka_server_raftmetrics_current_leader",
                      "Id of the Raft leader, or -1 if none is known.");
    exposition_integer(out, NULL, 0, quorum->leader_id);
    exposition_rows(out, rows, ARRAY_COUNT(rows));
    exposition_family(out, METRIC_GAUGE, "kafka_server_raftmetrics_current_vote",
                      "Id of the controller that this one voted for in the current term, or -1.");
    exposition_integer(out, NULL, 0, quorum->vote);
    exposition_family(out, METRIC_GAUGE, "kafka_server_raftmetrics_commit_latency_avg",
                      "Average milliseconds to commit a metadata batch, between scrapes at least 5 s apart.");
    exposition_number(out, NULL, 0, metrics->commit_seconds * 1000);
    exposition_family(out, METRIC_GAUGE, "kafka_server_raftmetrics_append_records_rate",
                      "Raft entries per second that this controller appends as the leader.");
    exposition_number(out, NULL, 0, quorum->is_leader ? metrics->entries_a_second : 0);
    exposition_family(out, METRIC_GAUGE, "kafka_server_raftmetrics_fetch_records_rate",
                      "Raft entries per second that this controller receives from the leader.");
    exposition_number(out, NULL, 0, quorum->is_leader ? 0 : metrics->entries_a_second);
}

static void write_store(const struct controller_metrics *metrics, struct exposition *out)
{
    exposition_family(out, METRIC_GAUGE, "millrace_store_backup_age_seconds",
                      "Time since the last backup of the metadata, or the election; active controller only.");
    if (metrics->backup_age_ms >= 0) {
        exposition_number(out, NULL, 0, (double)metrics->backup_age_ms / 1000);
    }
    exposition_family(out, METRIC_COUNTER, "millrace_store_backup_failures_total",
                      "Backups of the metadata to the store that failed.");
    exposition_count(out, NULL, 0, metrics->backup_failures);
    exposition_family(out, METRIC_GAUGE, "millrace_store_backup_unconfirmed",
                      "1 if this controller is active, and its last backup failed or it has yet to make one.");
    exposition_count(out, NULL, 0, metrics->backup_unconfirmed);
}

void controller_metrics_write(const struct controller_metrics *metrics, struct exposition *out)
{
    if (!metrics->known) {
        return;
    }
    write_cluster(metrics, out);
    write_elections(&metrics->tally, out);
    write_balancer(&metrics->balancer, out);
    write_raft(metrics, out);
    stall_metrics_write(&metrics->stall, 1, out);
    if (metrics->has_store) {
        write_store(metrics, out);
    }
    if (metrics->active && metrics->image != NULL) {
        write_members(metrics->image, out);
        write_topics(metrics->image, out);
    }
    rpc_stats_write(out, &metrics->server);
    rpc_counters_write(out, metrics->routes, metrics->route_count, metrics->tallies);
}
