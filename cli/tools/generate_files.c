/* millrace generate grafana: a dashboard of the series of /metrics. */
#include "cli/tools/alert_rules.h"
#include "cli/tools/tools_commands.h"

#define PANEL_WIDTH 8
#define PANEL_HEIGHT 7
#define PANELS_IN_ROW 3
/* Grafana's codes for a variable. */
#define REFRESH_WITH_TIME_RANGE 2
#define SORT_ALPHABETICALLY 1

/* The variable `cluster` is a cluster's id. The dashboard uses no recording rule, so that it works without the
 * alerts. */
#define CLUSTER_CHOICES                                                                                                \
    "query_result(group by (" CLUSTER_LABELS ") ("                                                                     \
    "last_over_time(millrace_cluster_info{millrace_cluster_id!=\"\"}[$__range])))"
#define CHOSEN(series) series " and on (job, instance) millrace_cluster_info{millrace_cluster_id=\"$cluster\"}"
#define RATE(counter) CHOSEN("rate(" counter "[$__rate_interval])")

struct panel {
    const char *title;
    const char *expression;
    const char *legend;
    const char *unit; /* Grafana's names */
};

static const struct panel panels[] = {
    {"Problems", "max by (name, severity) (" CHOSEN("millrace_problem") ")", "{{name}} ({{severity}})", "short"},
    {"Bytes in", "sum by (topic) (" RATE("kafka_server_brokertopicmetrics_bytesin_total{topic!=\"\"}") ")", "{{topic}}",
     "Bps"},
    {"Bytes out", "sum by (topic) (" RATE("kafka_server_brokertopicmetrics_bytesout_total{topic!=\"\"}") ")",
     "{{topic}}", "Bps"},
    {"Records in", "sum by (topic) (" RATE("kafka_server_brokertopicmetrics_messagesin_total{topic!=\"\"}") ")",
     "{{topic}}", "short"},
    {"Produce latency, 99th percentile", "histogram_quantile(0.99, sum by (le, instance) ("
     RATE("millrace_request_seconds_bucket{request=\"Produce\"}") "))", "{{instance}}", "s"},
    {"Requests", "sum by (request) (" RATE("kafka_network_requestmetrics_requests_total") ")", "{{request}}", "reqps"},
    {"Errors", "sum by (request, error) (" RATE("kafka_network_requestmetrics_errors_total") ")",
     "{{request}} {{error}}", "reqps"},
    {"Consumer lag, records", "sum by (group) (" CHOSEN("millrace_group_lag") ")", "{{group}}", "short"},
    {"Consumer lag, time", "max by (group) (" CHOSEN("millrace_group_lag_seconds") ")", "{{group}}", "s"},
    {"Event loop utilization", CHOSEN("millrace_loop_busy_ratio"), "{{instance}} {{loop}}", "percentunit"},
    {"Under-replicated partitions", "sum(" CHOSEN("kafka_server_replicamanager_underreplicatedpartitions") ")",
     "under-replicated", "short"},
    {"Offline partitions", "max(" CHOSEN("kafka_controller_kafkacontroller_offlinepartitionscount") ")", "offline",
     "short"},
    {"Active controllers", "sum(" CHOSEN("kafka_controller_kafkacontroller_activecontrollercount") ")", "active",
     "short"},
    {"Free disk space", "min by (instance, directory) (" CHOSEN("millrace_disk_usable_bytes") ")",
     "{{instance}} {{directory}}", "bytes"},
    {"Acknowledged, not synced", "sum by (instance) (" CHOSEN("millrace_acknowledged_unsynced_bytes") ")",
     "{{instance}}", "bytes"},
    {"Memory", CHOSEN("process_resident_memory_bytes"), "{{instance}}", "bytes"},
    {"Queues: backlog", "sum by (queue) (" CHOSEN("millrace_queue_backlog") ")", "{{queue}}", "short"},
    {"Queues: oldest due job", "max by (queue) (" CHOSEN("millrace_queue_oldest_due_seconds") ")", "{{queue}}", "s"},
    {"Queues: scheduled jobs", "sum by (queue) (" CHOSEN("millrace_queue_scheduled_jobs") ")", "{{queue}}", "short"},
    {"Queues: dead letters", "sum by (queue) (" CHOSEN("millrace_queue_dead_letters") ")", "{{queue}}", "short"},
    {"Queues: retention used", "max by (queue) (" CHOSEN("millrace_queue_retention_used_ratio") ")", "{{queue}}",
     "percentunit"},
    {"Queues: jobs deleted unfinished", "sum by (queue) (" CHOSEN("millrace_queue_deleted_jobs") ")", "{{queue}}",
     "short"},
    {"Mirrors: bytes copied", "sum by (link) (" RATE("millrace_mirror_bytes_total") ")", "{{link}}", "Bps"},
    {"Mirrors: lag, time", CHOSEN("millrace_mirror_lag_seconds"), "{{link}} {{instance}}", "s"},
    {"Mirrors: partitions", "sum by (link, state) (" CHOSEN("millrace_mirror_partitions") ") > 0", "{{link}} {{state}}",
     "short"},
    {"Tiering: bytes in the store", "sum(" CHOSEN("millrace_tier_remote_bytes") ")", "remote", "bytes"},
    {"Tiering: local bytes of leaders", CHOSEN("millrace_tier_local_bytes"), "{{instance}}", "bytes"},
    {"Tiering: oldest record not uploaded", CHOSEN("millrace_tier_pending_age_seconds"), "{{instance}}", "s"},
    {"Tiering: uploads", RATE("kafka_server_brokertopicmetrics_remotecopybytes_total"), "{{instance}}", "Bps"},
    {"Tiering: downloads", RATE("kafka_server_brokertopicmetrics_remotefetchbytes_total"), "{{instance}}", "Bps"},
    {"Tiering: failed operations", "sum by (operation) (" RATE("millrace_store_failures_total") ")", "{{operation}}",
     "reqps"},
};

static void write_datasource(struct json_writer *json)
{
    json_name(json, "datasource");
    json_begin_object(json);
    json_member_text(json, "type", "prometheus");
    json_member_text(json, "uid", "${datasource}");
    json_end_object(json);
}

static void write_panel(struct json_writer *json, const struct panel *panel, int64_t index)
{
    json_begin_object(json);
    json_member_number(json, "id", index + 1);
    json_member_text(json, "type", "timeseries");
    json_member_text(json, "title", panel->title);
    json_name(json, "gridPos");
    json_begin_object(json);
    json_member_number(json, "x", index % PANELS_IN_ROW * PANEL_WIDTH);
    json_member_number(json, "y", index / PANELS_IN_ROW * PANEL_HEIGHT);
    json_member_number(json, "w", PANEL_WIDTH);
    json_member_number(json, "h", PANEL_HEIGHT);
    json_end_object(json);
    write_datasource(json);
    json_name(json, "fieldConfig");
    json_begin_object(json);
    json_name(json, "defaults");
    json_begin_object(json);
    json_member_text(json, "unit", panel->unit);
    json_member_number(json, "min", 0);
    json_end_object(json);
    json_name(json, "overrides");
    json_begin_array(json);
    json_end_array(json);
    json_end_object(json);
    json_name(json, "targets");
    json_begin_array(json);
    json_begin_object(json);
    json_member_text(json, "refId", "A");
    json_member_text(json, "expr", panel->expression);
    json_member_text(json, "legendFormat", panel->legend);
    json_end_object(json);
    json_end_array(json);
    json_end_object(json);
}

static void write_variables(struct json_writer *json)
{
    json_name(json, "templating");
    json_begin_object(json);
    json_name(json, "list");
    json_begin_array(json);
    json_begin_object(json);
    json_member_text(json, "name", "datasource");
    json_member_text(json, "type", "datasource");
    json_member_text(json, "query", "prometheus");
    json_end_object(json);
    json_begin_object(json);
    json_member_text(json, "name", "cluster");
    json_member_text(json, "type", "query");
    write_datasource(json);
    json_member_text(json, "query", CLUSTER_CHOICES);
    json_member_text(json, "regex", "/millrace_cluster=\"(?<text>[^\"]+)|millrace_cluster_id=\"(?<value>[^\"]+)/g");
    json_member_number(json, "refresh", REFRESH_WITH_TIME_RANGE);
    json_member_number(json, "sort", SORT_ALPHABETICALLY);
    json_end_object(json);
    json_end_array(json);
    json_end_object(json);
}

int generate_grafana_command(struct cli *cli)
{
    struct json_writer json;

    json_writer_init(&json, &cli->text);
    json_begin_object(&json);
    json_member_text(&json, "title", "Millrace");
    json_member_text(&json, "uid", "millrace");
    json_member_number(&json, "schemaVersion", 36);
    json_member_text(&json, "refresh", "30s");
    json_name(&json, "time");
    json_begin_object(&json);
    json_member_text(&json, "from", "now-1h");
    json_member_text(&json, "to", "now");
    json_end_object(&json);
    write_variables(&json);
    json_name(&json, "panels");
    json_begin_array(&json);
    for (size_t i = 0; i < ARRAY_COUNT(panels); i++) {
        write_panel(&json, &panels[i], (int64_t)i);
    }
    json_end_array(&json);
    json_end_object(&json);
    buffer_append(&cli->text, "\n", 1);
    return cli_print(buffer_bytes(&cli->text)) ? EXIT_DONE : EXIT_FAILED;
}
