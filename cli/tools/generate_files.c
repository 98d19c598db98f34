/* millrace generate grafana: a dashboard of the series of /metrics. */
#include "cli/tools/tools_commands.h"

#define PANEL_WIDTH 8
#define PANEL_HEIGHT 7
#define PANELS_IN_ROW 3

struct panel {
    const char *title;
    const char *expression;
    const char *legend;
    const char *unit; /* Grafana's names */
};

static const struct panel panels[] = {
    {"Bytes in", "sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesin_total{topic!=\"\"}[$__rate_interval]))",
     "{{topic}}", "Bps"},
    {"Bytes out",
     "sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesout_total{topic!=\"\"}[$__rate_interval]))",
     "{{topic}}", "Bps"},
    {"Records in",
     "sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{topic!=\"\"}[$__rate_interval]))",
     "{{topic}}", "short"},
    {"Produce latency, 99th percentile",
     "histogram_quantile(0.99, sum by (le, instance) "
     "(rate(millrace_request_seconds_bucket{request=\"Produce\"}[$__rate_interval])))",
     "{{instance}}", "s"},
    {"Requests", "sum by (request) (rate(kafka_network_requestmetrics_requests_total[$__rate_interval]))",
     "{{request}}", "reqps"},
    {"Errors", "sum by (request, error) (rate(kafka_network_requestmetrics_errors_total[$__rate_interval]))",
     "{{request}} {{error}}", "reqps"},
    {"Consumer lag, records", "sum by (group) (millrace_group_lag)", "{{group}}", "short"},
    {"Consumer lag, time", "max by (group) (millrace_group_lag_seconds)", "{{group}}", "s"},
    {"Event loop utilization", "millrace_loop_busy_ratio", "{{instance}} {{loop}}", "percentunit"},
    {"Under-replicated partitions", "sum(kafka_server_replicamanager_underreplicatedpartitions)", "under-replicated",
     "short"},
    {"Offline partitions", "max(kafka_controller_kafkacontroller_offlinepartitionscount)", "offline",
     "short"},
    {"Active controllers", "sum(kafka_controller_kafkacontroller_activecontrollercount)", "active", "short"},
    {"Free disk space", "min by (instance, directory) (millrace_disk_usable_bytes)", "{{instance}} {{directory}}",
     "bytes"},
    {"Acknowledged, not synced", "sum by (instance) (millrace_acknowledged_unsynced_bytes)", "{{instance}}", "bytes"},
    {"Memory", "process_resident_memory_bytes{job=\"millrace\"}", "{{instance}}", "bytes"},
    {"Queues: backlog", "sum by (queue) (millrace_queue_backlog)", "{{queue}}", "short"},
    {"Queues: oldest due job", "max by (queue) (millrace_queue_oldest_due_seconds)", "{{queue}}", "s"},
    {"Queues: scheduled jobs", "sum by (queue) (millrace_queue_scheduled_jobs)", "{{queue}}", "short"},
    {"Queues: dead letters", "sum by (queue) (millrace_queue_dead_letters)", "{{queue}}", "short"},
    {"Queues: retention used", "max by (queue) (millrace_queue_retention_used_ratio)", "{{queue}}", "percentunit"},
    {"Queues: jobs deleted unfinished", "sum by (queue) (millrace_queue_deleted_jobs)", "{{queue}}", "short"},
    {"Mirrors: bytes copied", "sum by (link) (rate(millrace_mirror_bytes_total[$__rate_interval]))", "{{link}}", "Bps"},
    {"Mirrors: lag, time", "millrace_mirror_lag_seconds", "{{link}} {{instance}}", "s"},
    {"Mirrors: partitions", "sum by (link, state) (millrace_mirror_partitions) > 0", "{{link}} {{state}}", "short"},
    {"Tiering: bytes in the store", "sum(millrace_tier_remote_bytes)", "remote", "bytes"},
    {"Tiering: local bytes of leaders", "millrace_tier_local_bytes", "{{instance}}", "bytes"},
    {"Tiering: oldest record not uploaded", "millrace_tier_pending_age_seconds", "{{instance}}", "s"},
    {"Tiering: uploads", "rate(kafka_server_brokertopicmetrics_remotecopybytes_total[$__rate_interval])",
     "{{instance}}", "Bps"},
    {"Tiering: downloads", "rate(kafka_server_brokertopicmetrics_remotefetchbytes_total[$__rate_interval])",
     "{{instance}}", "Bps"},
    {"Tiering: failed operations", "sum by (operation) (rate(millrace_store_failures_total[$__rate_interval]))",
     "{{operation}}", "reqps"},
};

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
    json_name(json, "datasource");
    json_begin_object(json);
    json_member_text(json, "type", "prometheus");
    json_member_text(json, "uid", "${datasource}");
    json_end_object(json);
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

static void write_datasource_choice(struct json_writer *json)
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
    write_datasource_choice(&json);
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
