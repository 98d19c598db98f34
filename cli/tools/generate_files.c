/* millrace generate grafana and alerts: a Grafana dashboard and Prometheus alerting rules. Both query the series of
 * /metrics; docs/monitoring.md describes them. */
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
    {"Consumer lag, records", "sum by (group) (kafka_consumergroup_group_sum_lag)", "{{group}}", "short"},
    {"Consumer lag, time", "max by (group) (kafka_consumergroup_group_max_lag_seconds)", "{{group}}", "s"},
    {"Event loop utilization", "millrace_loop_busy_ratio", "{{instance}} {{loop}}", "percentunit"},
    {"Under-replicated partitions", "sum(kafka_server_replicamanager_underreplicatedpartitions)", "under-replicated",
     "short"},
    {"Offline partitions", "sum(kafka_controller_kafkacontroller_offlinepartitionscount)", "offline",
     "short"},
    {"Active controllers", "sum(kafka_controller_kafkacontroller_activecontrollercount)", "active", "short"},
    {"Free disk space", "min by (instance, directory) (millrace_disk_usable_bytes)", "{{instance}} {{directory}}",
     "bytes"},
    {"Acknowledged, not synced", "sum by (instance) (millrace_acknowledged_unsynced_bytes)", "{{instance}}", "bytes"},
    {"Memory", "process_resident_memory_bytes{job=\"millrace\"}", "{{instance}}", "bytes"},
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

struct rule {
    const char *name;
    const char *expression;
    const char *duration; /* for so long it has to be true */
    const char *severity;
    const char *summary;
    const char *remedy;
};

/* The count moves with a partition's leader and dips meanwhile, so a rule compares it with its earlier maximum. */
#define MIRROR_LOST "sum by (link) (millrace_mirror_lost_records)"
#define MIRROR_REMEDY "see the cause and what to do: millrace mirror status {{ $labels.link }}"
#define STORE_REMEDY "see the cause: millrace doctor"

static const struct rule rules[] = {
    {"MillraceDown", "up{job=\"millrace\"} == 0", "2m", "critical", "{{ $labels.instance }} does not respond",
     "check that the process is running, and read its log"},
    {"MillraceRestarts", "changes(process_start_time_seconds{job=\"millrace\"}[15m]) > 2", "0m", "warning",
     "{{ $labels.instance }} restarts repeatedly", "see its log for the cause of the exits"},
    {"MillraceDiskFull", "millrace_disk_usable_bytes / millrace_disk_size_bytes < 0.15", "5m", "warning",
     "{{ $labels.directory }} of {{ $labels.instance }} is nearly full",
     "grow the disk; on a node, also reduce retention, or reassign partitions to other nodes"},
    {"MillraceDirectoryOffline", "kafka_log_logmanager_offlinelogdirectorycount > 0", "10s", "critical",
     "a log directory of {{ $labels.instance }} is offline", "replace the disk, then restart the node"},
    {"MillraceNoIntactReplica", "millrace_damaged_replicas{state=~\"no_source|lost\"} > 0", "1m", "critical",
     "{{ $value }} damaged replicas on {{ $labels.instance }} have no intact copy to be repaired from",
     "for the partitions, offsets and choices, run: millrace status"},
    {"MillraceRepairSlow", "sum without (state) (millrace_damaged_replicas{state=~\"waiting|copying\"}) > 0", "30m",
     "warning", "{{ $value }} damaged replicas on {{ $labels.instance }} are not repaired yet",
     "for the partitions, run: millrace status"},
    /* Not increase(): damage that a start finds is counted before the first scrape. */
    {"MillraceDamageFound",
     "millrace_damage_found_total > 0 unless millrace_damage_found_total == millrace_damage_found_total offset 1h",
     "0m", "warning", "{{ $labels.instance }} has found damaged files",
     "check its disks, and look for more damage: millrace log scrub --wait"},
    {"MillraceScrubOverdue", "millrace_scrub_overdue_directories > 0", "1h", "warning",
     "{{ $labels.instance }} has not verified all its records for twice log.scrub.interval.ms",
     "check log.scrub.max.bytes.per.second, and run: millrace log scrub --wait"},
    {"MillraceActiveController", "sum(kafka_controller_kafkacontroller_activecontrollercount) != 1", "30s", "critical",
     "{{ $value }} controllers are active; expected 1",
     "a majority of the controllers must be running; check with: millrace quorum"},
    {"MillracePartitionsOffline", "sum(kafka_controller_kafkacontroller_offlinepartitionscount) > 0", "10s",
     "critical", "{{ $value }} partitions are offline: they have no leader",
     "start the nodes that host their replicas; check with: millrace status"},
    {"MillraceUnderMinIsr", "kafka_server_replicamanager_underminisrpartitioncount > 0", "10s", "critical",
     "{{ $value }} partitions led by {{ $labels.instance }} are below min.insync.replicas and reject acks=all",
     "restart the nodes that are fenced"},
    {"MillraceUnderReplicated", "kafka_server_replicamanager_underreplicatedpartitions > 0", "5m", "warning",
     "{{ $value }} partitions led by {{ $labels.instance }} are under-replicated",
     "check which nodes are fenced: millrace node ls"},
    {"MillraceHealingBlocked", "millrace_balancer_blocked > 0", "5m", "warning",
     "the replicas of dead nodes cannot be replaced", "see the reason: millrace balance status"},
    {"MillraceCertificateEnds", "millrace_certificate_expiry_timestamp_seconds - time() < 14 * 86400", "1h", "warning",
     "the certificate of {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}",
     "replace the certificate file; the server reloads it automatically"},
    {"MillraceHotKey",
     "millrace_hot_key_bytes_per_second > 1048576 and millrace_hot_key_bytes_per_second > on (topic) group_left () "
     "0.25 * sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesin_total[5m]))",
     "10m", "warning",
     "one key of {{ $labels.topic }}-{{ $labels.partition }} has over a quarter of the traffic of its topic",
     "find the key and its producer: millrace top {{ $labels.topic }}; only the producer can spread a key"},
    {"MillraceLagGrows",
     "kafka_consumergroup_group_max_lag_seconds > 300 and delta(kafka_consumergroup_group_sum_lag[10m]) > 0", "10m",
     "warning", "group {{ $labels.group }} is {{ $value | humanizeDuration }} behind and its lag is growing",
     "check its members: millrace group describe {{ $labels.group }}"},
    {"MillraceLagUnknown", "millrace_omitted_groups{reason=\"unknown\"} > 0", "15m", "warning",
     "the lag of {{ $value }} groups on {{ $labels.instance }} is unknown, so no alert tells if it grows",
     "find the groups and the reason: millrace group lag"},
    {"MillraceMetricsStale", "millrace_scrape_stale_seconds > 0", "10m", "warning",
     "some metrics of {{ $labels.instance }} are {{ $value | humanizeDuration }} old",
     "an event loop reports late; check the load of the machine and millrace_loop_longest_stall_seconds"},
    {"MillraceMirrorStopped", "sum by (link) (millrace_mirror_partitions{state=\"stopped\"}) > 0", "10s", "critical",
     "{{ $value }} partitions of link {{ $labels.link }} have stopped copying", MIRROR_REMEDY},
    {"MillraceMirrorStalled", "sum by (link) (millrace_mirror_partitions{state=~\"stalled|unknown\"}) > 0", "5m",
     "critical", "{{ $value }} partitions of link {{ $labels.link }} cannot copy from the source", MIRROR_REMEDY},
    {"MillraceMirrorLinkError", "millrace_mirror_link_errors > 0", "5m", "warning",
     "{{ $labels.instance }} has a problem with link {{ $labels.link }}, its file or its source", MIRROR_REMEDY},
    {"MillraceMirrorLagGrows", "millrace_mirror_lag_seconds > 300 and delta(millrace_mirror_lag_records[10m]) > 0",
     "10m", "warning", "link {{ $labels.link }} is {{ $value | humanizeDuration }} behind and its lag is growing",
     "resume it, or raise its rate; check with: millrace mirror status {{ $labels.link }} --partitions"},
    {"MillraceMirrorGroupsStale", "millrace_mirror_group_offsets_age_seconds > 300", "1m", "warning",
     "link {{ $labels.link }} has not copied group offsets for {{ $value | humanizeDuration }}", MIRROR_REMEDY},
    {"MillraceMirrorRecordsLost",
     MIRROR_LOST " > (max_over_time(" MIRROR_LOST "[1h:1m] offset 15m) or 0 * " MIRROR_LOST ")", "2m", "warning",
     "the source of link {{ $labels.link }} has deleted records before they were copied",
     "raise the retention at the source, or the rate of the link"},
    {"MillraceMirrorStranded", "max by (link) (millrace_mirror_stranded_records) > 0", "0m", "critical",
     "the source of link {{ $labels.link }} has {{ $value }} records that the promoted topics lack", MIRROR_REMEDY},
    {"MillraceUploadsOverdue", "millrace_tier_pending_age_seconds and millrace_tier_overdue_partitions > 0", "1m",
     "critical", "a record has waited {{ $value | humanizeDuration }} for {{ $labels.instance }} to upload it",
     "the disks fill until uploads resume; " STORE_REMEDY},
    {"MillraceStoreUnusable", "millrace_store_usable == 0", "5m", "critical",
     "{{ $labels.instance }} cannot reach the object store, or sees another one than the cluster", STORE_REMEDY},
    {"MillraceStoreDenied", "increase(millrace_store_denied_total[5m]) > 0", "5m", "critical",
     "the object store refuses the credentials of {{ $labels.instance }}", STORE_REMEDY},
    {"MillraceStoreDamaged", "increase(millrace_tier_damaged_reads_total[15m]) > 0", "0m", "critical",
     "{{ $labels.instance }} has found a missing or damaged object in the store",
     "the log event remote_object_damaged names it; run: millrace store repair"},
    {"MillraceStoreBackupOverdue", "millrace_store_backup_overdue > 0", "1m", "critical",
     "{{ $labels.instance }} finds that backups to the store have stopped", STORE_REMEDY},
    {"MillraceStoreBackupStale", "millrace_store_backup_age_seconds > 1800 or millrace_store_copy_age_seconds > 10800",
     "1m", "warning", "a backup by {{ $labels.instance }} to the store is {{ $value | humanizeDuration }} old",
     STORE_REMEDY},
    /* An election resets the ages, and a new leader that cannot claim the store counts no failures. So this rule
     * spans all servers, and the gap between two leaders. */
    {"MillraceStoreBackupFailing",
     "max(max_over_time(millrace_store_backup_unconfirmed[2m]) or "
     "max_over_time(millrace_store_copies_unconfirmed[2m])) > 0",
     "30m", "warning", "backups to the store keep failing, or do not finish", STORE_REMEDY " --production"},
};

static void write_rule_json(struct json_writer *json, const struct rule *rule)
{
    json_begin_object(json);
    json_member_text(json, "alert", rule->name);
    json_member_text(json, "expr", rule->expression);
    json_member_text(json, "for", rule->duration);
    json_name(json, "labels");
    json_begin_object(json);
    json_member_text(json, "severity", rule->severity);
    json_end_object(json);
    json_name(json, "annotations");
    json_begin_object(json);
    json_member_text(json, "summary", rule->summary);
    json_member_text(json, "description", rule->remedy);
    json_end_object(json);
    json_end_object(json);
}

/* Prometheus reads JSON as YAML and rejects unknown members, so the document has no "_command" and "_version". */
static int print_alerts_json(struct cli *cli)
{
    struct json_writer *json = &cli->writer;

    json_writer_init(json, &cli->text);
    json_begin_object(json);
    json_name(json, "groups");
    json_begin_array(json);
    json_begin_object(json);
    json_member_text(json, "name", "millrace");
    json_name(json, "rules");
    json_begin_array(json);
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        write_rule_json(json, &rules[i]);
    }
    json_end_array(json);
    json_end_object(json);
    json_end_array(json);
    cli_json_end(cli);
    return EXIT_DONE;
}

int generate_alerts_command(struct cli *cli)
{
    if (cli->json) {
        return print_alerts_json(cli);
    }
    buffer_append_format(&cli->text, "# Prometheus alerting rules, generated by millrace generate alerts.\ngroups:\n"
                                     "  - name: millrace\n    rules:\n");
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        buffer_append_format(&cli->text,
                             "      - alert: %s\n        expr: '%s'\n        for: %s\n"
                             "        labels:\n          severity: %s\n"
                             "        annotations:\n          summary: '%s'\n          description: '%s'\n",
                             rules[i].name, rules[i].expression, rules[i].duration, rules[i].severity,
                             rules[i].summary, rules[i].remedy);
    }
    return cli_print(buffer_bytes(&cli->text)) ? EXIT_DONE : EXIT_FAILED;
}
