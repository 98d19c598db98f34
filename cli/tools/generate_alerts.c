/* millrace generate alerts and aliases: Prometheus rules on the series of /metrics. */
#include "cli/tools/monitoring_files.h"
#include "cli/tools/tools_commands.h"

struct rule {
    const char *name;
    const char *expression;
    const char *duration; /* for how long the expression must hold */
    const char *severity; /* NULL: a recording rule */
    const char *summary;
    const char *remedy;
};

/* Such a count moves with a partition's leader and dips meanwhile, so it is compared with its earlier maximum, or with
 * `fallback` if it has no history. */
#define HAS_RISEN(sum, fallback) sum " > (max_over_time(" sum "[1h:1m] offset 15m) or " fallback ")"
#define MIRROR_LOST "sum by (link) (millrace_mirror_lost_records)"
#define QUEUE_DELETED "sum by (queue) (millrace_queue_deleted_jobs)"
#define QUEUE_REMEDY "check its workers: millrace queue describe {{ $labels.queue }}"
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
    {"MillracePartitionsOffline",
     "sum(kafka_controller_kafkacontroller_offlinepartitionscount and "
     "kafka_controller_kafkacontroller_activecontrollercount == 1) > 0",
     "10s", "critical", "{{ $value }} partitions are offline: they have no leader",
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
    /* librdkafka commits nothing for a quiet partition, whose old records count only if more arrive. */
    {"MillraceLagGrows",
     "millrace_group_lag_seconds > 300 and delta(millrace_group_lag[10m]) > 0 unless "
     "(kafka_consumergroup_group_max_lag_seconds <= 300 and "
     "delta((millrace_group_lag - kafka_consumergroup_group_sum_lag)[10m:]) <= 0)",
     "10m", "warning", "group {{ $labels.group }} is {{ $value | humanizeDuration }} behind and its lag is growing",
     "find the partitions: millrace group lag {{ $labels.group }}; for a topic that it no longer reads: "
     "millrace group delete-offsets {{ $labels.group }} TOPIC"},
    {"MillraceLagUnknown", "millrace_omitted_groups{reason=\"unknown\"} > 0", "15m", "warning",
     "the lag of {{ $value }} groups on {{ $labels.instance }} is unknown, so no alert tells if it grows",
     "find the groups and the reason: millrace group lag"},
    {"MillraceQueueStuck", "max by (queue) (millrace_queue_oldest_due_seconds) > 900", "5m", "warning",
     "a job of queue {{ $labels.queue }} has waited {{ $value | humanizeDuration }} for a worker", QUEUE_REMEDY},
    {"MillraceQueueNearRetention", "max by (queue) (millrace_queue_retention_used_ratio) > 0.5", "1m", "critical",
     "unfinished jobs of queue {{ $labels.queue }} have used {{ $value | humanizePercentage }} of their retention",
     "raise retention.ms or retention.bytes of its topic before they are deleted, and " QUEUE_REMEDY},
    {"MillraceQueueJobsDeleted", HAS_RISEN(QUEUE_DELETED, "min_over_time(" QUEUE_DELETED "[17m:])"), "1m", "critical",
     "retention or a trim has deleted unfinished jobs of queue {{ $labels.queue }}, {{ $value }} so far",
     "send them again, raise the retention of its topic, and " QUEUE_REMEDY},
    {"MillraceQueueDeadLetters", "sum by (queue) (millrace_queue_dead_letters) > 0", "5m", "warning",
     "queue {{ $labels.queue }} has {{ $value }} dead letters",
     "fix their cause and run millrace queue redrive {{ $labels.queue }}, or discard them"},
    {"MillraceQueueUnknown", "millrace_omitted_queues{reason=\"unknown\"} > 0", "15m", "warning",
     "the backlog of {{ $value }} queues on {{ $labels.instance }} is unknown, so no alert tells if it grows",
     "find the queues: millrace queue ls"},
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
    {"MillraceMirrorRecordsLost", HAS_RISEN(MIRROR_LOST, "0 * " MIRROR_LOST), "2m", "warning",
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

#define BROKER_ALIAS(stem) {.name = "kafka_server_brokertopicmetrics_" stem "persec",                                  \
                            .expression = "kafka_server_brokertopicmetrics_" stem "_total"}

/* Each configuration of the JMX exporter has its own names. The servers use Strimzi's; these are the ones in Grafana's
 * and Confluent's dashboards and alerts, which take most "persec" series for counters. */
static const struct rule aliases[] = {
    BROKER_ALIAS("bytesin"),
    BROKER_ALIAS("bytesout"),
    BROKER_ALIAS("messagesin"),
    BROKER_ALIAS("totalproducerequests"),
    BROKER_ALIAS("totalfetchrequests"),
    {.name = "kafka_network_requestmetrics_requestspersec",
     .expression = "kafka_network_requestmetrics_requests_total"},
    {.name = "kafka_network_requestmetrics_errorspersec",
     .expression = "kafka_network_requestmetrics_errors_total"},
    {.name = "kafka_controller_controllerstats_uncleanleaderelectionspersec",
     .expression = "rate(kafka_controller_controllerstats_uncleanleaderelections_total[5m])"},
    {.name = "kafka_network_socketserver_networkprocessoravgidlepercent",
     .expression = "kafka_network_socketserver_networkprocessoravgidle_percent"},
    {.name = "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate",
     .expression = "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent"},
    {.name = "kafka_server_socketservermetrics_connection_count",
     .expression = "kafka_server_socket_server_metrics_connection_count"},
    {.name = "kafka_server_socketservermetrics_connection_creation_rate",
     .expression = "rate(millrace_connections_accepted_total[1m])"},
    {.name = "kafka_log_log_logstartoffset",
     .expression = "kafka_topic_partition_oldest_offset"},
    {.name = "kafka_log_log_logendoffset",
     .expression = "kafka_topic_partition_current_offset"},
    {.name = "kafka_consumergroup_uncommitted_offsets",
     .expression = "kafka_consumergroup_lag"},
};

static void write_rule_json(struct json_writer *json, const struct rule *rule)
{
    json_begin_object(json);
    json_member_text(json, rule->severity != NULL ? "alert" : "record", rule->name);
    json_member_text(json, "expr", rule->expression);
    if (rule->severity != NULL) {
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
    }
    json_end_object(json);
}

/* Prometheus reads JSON as YAML and rejects unknown members, so the document has no "_command" and "_version". */
static int print_rules_json(struct cli *cli, const char *group, const struct rule *list, size_t count)
{
    struct json_writer *json = &cli->writer;

    json_writer_init(json, &cli->text);
    json_begin_object(json);
    json_name(json, "groups");
    json_begin_array(json);
    json_begin_object(json);
    json_member_text(json, "name", group);
    json_name(json, "rules");
    json_begin_array(json);
    for (size_t i = 0; i < count; i++) {
        write_rule_json(json, &list[i]);
    }
    json_end_array(json);
    json_end_object(json);
    json_end_array(json);
    cli_json_end(cli);
    return EXIT_DONE;
}

void monitoring_append_alerts(struct buffer *text)
{
    buffer_append_format(text, "# Prometheus alerting rules, generated by millrace generate alerts.\ngroups:\n"
                               "  - name: millrace\n    rules:\n");
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        buffer_append_format(text,
                             "      - alert: %s\n        expr: '%s'\n        for: %s\n"
                             "        labels:\n          severity: %s\n"
                             "        annotations:\n          summary: '%s'\n          description: '%s'\n",
                             rules[i].name, rules[i].expression, rules[i].duration, rules[i].severity,
                             rules[i].summary, rules[i].remedy);
    }
}

int generate_alerts_command(struct cli *cli)
{
    if (cli->json) {
        return print_rules_json(cli, "millrace", rules, ARRAY_COUNT(rules));
    }
    monitoring_append_alerts(&cli->text);
    return cli_print(buffer_bytes(&cli->text)) ? EXIT_DONE : EXIT_FAILED;
}

int generate_aliases_command(struct cli *cli)
{
    if (cli->json) {
        return print_rules_json(cli, "millrace-aliases", aliases, ARRAY_COUNT(aliases));
    }
    buffer_append_format(&cli->text, "# Prometheus recording rules, generated by millrace generate aliases.\ngroups:\n"
                                     "  - name: millrace-aliases\n    rules:\n");
    for (size_t i = 0; i < ARRAY_COUNT(aliases); i++) {
        buffer_append_format(&cli->text, "      - record: %s\n        expr: '%s'\n", aliases[i].name,
                             aliases[i].expression);
    }
    return cli_print(buffer_bytes(&cli->text)) ? EXIT_DONE : EXIT_FAILED;
}
