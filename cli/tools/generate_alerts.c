/* millrace generate alerts and aliases: Prometheus rules on the series of /metrics. */
#include "cli/tools/alert_rules.h"
#include "cli/tools/monitoring_files.h"
#include "cli/tools/tools_commands.h"

#include <string.h>

/* The target labels that tell clusters apart if their servers do not. */
#define SCRAPE_GROUP "job, namespace, kafka_cluster"
#define SERVER_CLAIM "millrace:server:cluster"

static const struct rule recordings[] = {
    /* The first of three sources that knows a target decides.
     * 1. The server's own report.
     * 2. The previous result, for a server that is down or does not know its cluster yet.
     * 3. The target's labels. A target that is down is ours if it has responded as ours, or has the generated job name
     *    or labels. The job that scrapes the partitions would report a node twice. */
    {.name = SERVER_CLAIM,
     .expression =
         "group by (job, instance, " CLUSTER_LABELS ") ("
         "millrace_cluster_info{millrace_cluster_id!=\"\"} "
         "or on (job, instance) (" SERVER_CLAIM " and on (job, instance) "
         "(up == 0 or millrace_cluster_info{millrace_cluster_id=\"\"})) "
         "or on (job, instance) label_replace(label_join(group by (instance, " SCRAPE_GROUP ") ("
         "millrace_build_info or up{job=\"millrace\"} "
         "or up{role=~\"node|controller\", strimzi_io_cluster!=\"\", kafka_cluster!=\"\", job!~\".*-partitions\"} "
         "or (up == 0 and on (job, instance) last_over_time(millrace_build_info[24h]))), "
         "\"millrace_cluster_id\", \"/\", \"job\", \"namespace\", \"kafka_cluster\"), "
         "\"millrace_cluster\", \"$1\", \"millrace_cluster_id\", \"(.*?)/*\"))"},
    /* While cluster.name is being changed, the name that most servers have is the name of all. */
    {.name = SERVER_INFO,
     .expression = "topk by (job, instance) (1, " SERVER_CLAIM ") * on (millrace_cluster_id) "
                   "group_left (millrace_cluster) group by (" CLUSTER_LABELS ") "
                   "(topk by (millrace_cluster_id) (1, count by (" CLUSTER_LABELS ") (" SERVER_CLAIM ")))"},
};

/* Such a count moves with a partition's leader and dips meanwhile, so it is compared with its earlier maximum, or with
 * `fallback` if it has no history. */
#define HAS_RISEN(sum, fallback) sum " > (max_over_time(" sum "[1h:1m] offset 15m) or " fallback ")"
#define PER_QUEUE(function, series) PER_CLUSTER_AND("queue", function, series)
#define PER_LINK(function, series) PER_CLUSTER_AND("link", function, series)
#define MIRROR_LOST PER_LINK("sum", "millrace_mirror_lost_records")
#define QUEUE_DELETED PER_QUEUE("sum", "millrace_queue_deleted_jobs")
/* Teams record this series for groups that run only now and then, in one cluster or in all. */
#define ALLOWED_LAG "millrace:group:allowed_lag_seconds"
#define UNLESS_ALLOWED(age)                                                                                            \
    " unless on (job, instance, group) ("                                                                              \
    age " <= on (group) group_left () max by (group) (" ALLOWED_LAG "{millrace_cluster=\"\"}) or "                     \
    WITH_CLUSTER(age) " <= on (group, millrace_cluster) group_left () "                                                \
    "max by (group, millrace_cluster) (" ALLOWED_LAG "))"
/* The primary reports the groups and queues that a standby only copies. */
#define UNLESS_MIRRORED " unless on (job, instance, group) millrace_group_mirrored"
#define OWN_QUEUES(series) "(" series " unless on (job, instance, queue) millrace_queue_mirrored)"
/* A group's series move with its coordinator and are missing meanwhile, which must not restart an alert. */
#define PER_GROUP(series) "max_over_time(" PER_CLUSTER_AND("group", "max", series) "[2m:])"
#define QUEUE_REMEDY "check its workers: millrace queue describe {{ $labels.queue }}"
#define MIRROR_REMEDY "see the cause and what to do: millrace mirror status {{ $labels.link }}"
#define STORE_REMEDY "see the cause: millrace doctor"
#define ALERT(name, expression, duration, severity, summary, remedy)                                                   \
    {name, expression, duration, severity, summary, remedy, NULL, NULL}
#define OUTDATED_SERVERS PER_CLUSTER("count", "millrace_problem{name=\"restart_pending\"}")
/* The servers miss a change of only their StatefulSet, which kube-state-metrics shows. */
#define UPDATED_PODS "kube_statefulset_status_replicas_updated"
#define SERVERS_OF_STALLED_SETS                                                                                        \
    PER_CLUSTER("count", "label_replace(millrace_build_info, \"statefulset\", \"$1\", \"pod\", \"(.*)-[0-9]+\") "      \
                         "and on (namespace, statefulset) (" UPDATED_PODS " < kube_statefulset_replicas "              \
                         "unless on (namespace) changes(" UPDATED_PODS "[30m]) > 0)")
/* Kubernetes' discovery drops the target of a pod without an address, so nothing is left to which SERVER_INFO applies.
 * The name is the chart's default. */
#define VANISHED_CLUSTERS                                                                                              \
    "label_join(group by (namespace, kafka_cluster) (last_over_time("                                                  \
    "millrace_build_info{namespace!=\"\", kafka_cluster!=\"\"}[24h])) unless on (namespace, kafka_cluster) up, "       \
    "\"millrace_cluster\", \".\", \"kafka_cluster\", \"namespace\")"
/* Where kube-state-metrics runs, it shows the releases that were uninstalled or scaled to zero. */
#define CONTROLLER_SETS "kube_statefulset_replicas{statefulset=~\".*-controller\"}"
#define REMOVED_CLUSTERS                                                                                               \
    "label_replace(last_over_time(" CONTROLLER_SETS "[25h]) unless on (namespace, statefulset) " CONTROLLER_SETS       \
    " > 0, \"kafka_cluster\", \"$1\", \"statefulset\", \"(.*)-controller\") "                                          \
    "and on () up{job=\"kube-state-metrics\"} == 1"
/* An alert for each series of a server. */
#define SERVER_ALERT(name, expression, ...) ALERT(name, WITH_CLUSTER(expression), __VA_ARGS__)

/* The alerts that are not those of problem_alerts.c. */
static const struct rule alerts[] = {
    {"MillraceDown", WITH_CLUSTER("up == 0"), "2m", "critical", "{{ $labels.instance }} does not respond",
     "check that the process is running, and read its log", .page = "runbooks/dead-host.md"},
    {"MillraceClusterGone", VANISHED_CLUSTERS " unless on (namespace, kafka_cluster) (" REMOVED_CLUSTERS ")", "5m",
     "critical", "Prometheus finds no pod of the cluster",
     "see why its pods are pending or missing: kubectl describe; for a cluster that you have removed, this alert ends "
     "after a day", .page = "kubernetes.md"},
    /* An update that is in progress keeps lowering the count. */
    {"MillraceRestartPending",
     OUTDATED_SERVERS " >= max_over_time(" OUTDATED_SERVERS "[30m:1m]) or " SERVERS_OF_STALLED_SETS, "30m", "warning",
     "{{ $value }} servers do not run what their deployment describes", "restart the servers in turn",
     .page = "kubernetes.md#restarting-the-servers"},
    SERVER_ALERT("MillraceRestarts", "changes(process_start_time_seconds[15m]) > 2", "0m", "warning",
                 "{{ $labels.instance }} restarts repeatedly", "see its log for the cause of the exits"),
    {"MillraceDiskFull", WITH_CLUSTER("millrace_disk_usable_bytes / millrace_disk_size_bytes < 0.15"), "5m", "warning",
     "{{ $labels.directory }} of {{ $labels.instance }} is nearly full",
     "grow the disk; on a node, also reduce retention, or reassign partitions to other nodes",
     .page = "runbooks/full-disk.md"},
    {"MillraceDiskFilling", WITH_CLUSTER("max without (name, severity) (millrace_problem{name=\"disk_filling\"})"),
     "30m", "warning", "a disk of {{ $labels.instance }} will be full within four days",
     "grow the disk, reduce retention, or move replicas; millrace disk says how much time is left",
     .page = "runbooks/full-disk.md"},
    /* Not increase(): damage that a start finds is counted before the first scrape. */
    SERVER_ALERT("MillraceDamageFound",
                 "millrace_damage_found_total > 0 unless "
                 "millrace_damage_found_total == millrace_damage_found_total offset 1h",
                 "0m", "warning", "{{ $labels.instance }} has found damaged files",
                 "check its disks, and look for more damage: millrace log scrub --wait"),
    SERVER_ALERT("MillraceScrubOverdue", "millrace_scrub_overdue_directories > 0", "1h", "warning",
                 "{{ $labels.instance }} has not verified all its records for twice log.scrub.interval.ms",
                 "check log.scrub.max.bytes.per.second, and run: millrace log scrub --wait"),
    ALERT("MillraceActiveController",
          PER_CLUSTER("sum", "kafka_controller_kafkacontroller_activecontrollercount") " != 1", "30s", "critical",
          "{{ $value }} controllers are active; expected 1",
          "a majority of the controllers must be running, and no two clusters may have the same cluster.id; check "
          "with: millrace quorum"),
    SERVER_ALERT("MillraceHealingBlocked", "millrace_balancer_blocked > 0", "5m", "warning",
                 "the replicas of dead nodes cannot be replaced", "see the reason: millrace balance status"),
    SERVER_ALERT("MillraceCertificateEnds", "millrace_certificate_expiry_timestamp_seconds - time() < 14 * 86400", "1h",
                 "warning",
                 "the certificate of {{ $labels.listener }} on {{ $labels.instance }} expires in "
                 "{{ $value | humanizeDuration }}",
                 "replace the certificate file; the server reloads it automatically"),
    ALERT("MillraceHotKey",
          WITH_CLUSTER("millrace_hot_key_bytes_per_second > 1048576")
          " > on (millrace_cluster_id, topic) group_left () 0.25 * "
          PER_CLUSTER_AND("topic", "sum", "rate(kafka_server_brokertopicmetrics_bytesin_total[5m])"),
          "10m", "warning",
          "one key of {{ $labels.topic }}-{{ $labels.partition }} has over a quarter of the traffic of its topic",
          "find the key and its producer: millrace top {{ $labels.topic }}; only the producer can spread a key"),
    /* librdkafka commits nothing for a quiet partition, whose old records count only if more arrive. */
    SERVER_ALERT("MillraceLagGrows",
                 "millrace_group_lag_seconds > 300 and delta(millrace_group_lag[10m]) > 0 unless "
                 "(kafka_consumergroup_group_max_lag_seconds <= 300 and "
                 "delta((millrace_group_lag - kafka_consumergroup_group_sum_lag)[10m:]) <= 0)"
                 UNLESS_ALLOWED("millrace_group_lag_seconds") UNLESS_MIRRORED,
                 "10m", "warning",
                 "group {{ $labels.group }} is {{ $value | humanizeDuration }} behind and its lag is growing",
                 "find the partitions: millrace group lag {{ $labels.group }}; for a topic that it no longer reads: "
                 "millrace group delete-offsets {{ $labels.group }} TOPIC"),
    /* A group that works through old records is far behind too, but its offset moves. */
    ALERT("MillraceGroupStalled",
          PER_GROUP("kafka_consumergroup_group_max_lag_seconds > 300 and "
                    "changes(millrace_group_oldest_unread_offset[5m]) == 0"
                    UNLESS_ALLOWED("kafka_consumergroup_group_max_lag_seconds") UNLESS_MIRRORED),
          "10m", "warning",
          "group {{ $labels.group }} has stopped at a record that is {{ $value | humanizeDuration }} old",
          "check its consumers: millrace group describe {{ $labels.group }}; if it is no longer used: "
          "millrace group delete {{ $labels.group }}"),
    SERVER_ALERT("MillraceGroupRecordsDeleted", "millrace_group_deleted_records > 0" UNLESS_MIRRORED, "1m",
                 "warning", "up to {{ $value }} records were deleted before group {{ $labels.group }} read them",
                 "find the partitions: millrace group lag {{ $labels.group }}; raise their retention; the alert ends "
                 "when the group commits there, or with: millrace group seek"),
    SERVER_ALERT("MillraceLagUnknown", "millrace_omitted_groups{reason=\"unknown\"} > 0", "15m", "warning",
                 "the lag of {{ $value }} groups on {{ $labels.instance }} is unknown, so no alert tells if it grows",
                 "find the groups and the reason: millrace group lag"),
    ALERT("MillraceQueueStuck", PER_QUEUE("max", OWN_QUEUES("millrace_queue_oldest_due_seconds")) " > 900", "5m",
          "warning", "a job of queue {{ $labels.queue }} has waited {{ $value | humanizeDuration }} for a worker",
          QUEUE_REMEDY),
    ALERT("MillraceQueueNearRetention", PER_QUEUE("max", OWN_QUEUES("millrace_queue_retention_used_ratio")) " > 0.5",
          "1m", "critical",
          "unfinished jobs of queue {{ $labels.queue }} have used {{ $value | humanizePercentage }} of their retention",
          "raise retention.ms or retention.bytes of its topic before they are deleted, and " QUEUE_REMEDY),
    ALERT("MillraceQueueJobsDeleted",
          HAS_RISEN(QUEUE_DELETED, "min_over_time(" QUEUE_DELETED "[17m:])")
          " unless " PER_QUEUE("max", "millrace_queue_mirrored"),
          "1m", "critical",
          "retention or a trim has deleted unfinished jobs of queue {{ $labels.queue }}, {{ $value }} so far",
          "send them again, raise the retention of its topic, and " QUEUE_REMEDY),
    ALERT("MillraceQueueDeadLetters", PER_QUEUE("sum", "millrace_queue_dead_letters") " > 0", "5m", "warning",
          "queue {{ $labels.queue }} has {{ $value }} dead letters",
          "fix their cause and run millrace queue redrive {{ $labels.queue }}, or discard them"),
    SERVER_ALERT("MillraceQueueUnknown", "millrace_omitted_queues{reason=\"unknown\"} > 0", "15m", "warning",
                 "the backlog of {{ $value }} queues on {{ $labels.instance }} is unknown, so no alert tells if it "
                 "grows", "find the queues: millrace queue ls"),
    SERVER_ALERT("MillraceMetricsStale", "millrace_scrape_stale_seconds > 0", "10m", "warning",
                 "some metrics of {{ $labels.instance }} are {{ $value | humanizeDuration }} old",
                 "an event loop reports late; check the load of the machine and millrace_loop_longest_stall_seconds"),
    ALERT("MillraceMirrorStopped", PER_LINK("sum", "millrace_mirror_partitions{state=\"stopped\"}") " > 0", "10s",
          "critical", "{{ $value }} partitions of link {{ $labels.link }} have stopped copying", MIRROR_REMEDY),
    ALERT("MillraceMirrorStalled", PER_LINK("sum", "millrace_mirror_partitions{state=~\"stalled|unknown\"}") " > 0",
          "5m", "critical", "{{ $value }} partitions of link {{ $labels.link }} cannot copy from the source",
          MIRROR_REMEDY),
    SERVER_ALERT("MillraceMirrorLinkError", "millrace_mirror_link_errors > 0", "5m", "warning",
                 "{{ $labels.instance }} has a problem with link {{ $labels.link }}, its file or its source",
                 MIRROR_REMEDY),
    SERVER_ALERT("MillraceMirrorLagGrows",
                 "millrace_mirror_lag_seconds > 300 and delta(millrace_mirror_lag_records[10m]) > 0", "10m", "warning",
                 "link {{ $labels.link }} is {{ $value | humanizeDuration }} behind and its lag is growing",
                 "resume it, or raise its rate; check with: millrace mirror status {{ $labels.link }} --partitions"),
    SERVER_ALERT("MillraceMirrorGroupsStale", "millrace_mirror_group_offsets_age_seconds > 300", "1m", "warning",
                 "link {{ $labels.link }} has not copied group offsets for {{ $value | humanizeDuration }}",
                 MIRROR_REMEDY),
    ALERT("MillraceMirrorRecordsLost", HAS_RISEN(MIRROR_LOST, "0 * " MIRROR_LOST), "2m", "warning",
          "the source of link {{ $labels.link }} has deleted records before they were copied",
          "raise the retention at the source, or the rate of the link"),
    ALERT("MillraceMirrorStranded", PER_LINK("max", "millrace_mirror_stranded_records") " > 0", "0m", "critical",
          "the source of link {{ $labels.link }} has {{ $value }} records that the promoted topics lack",
          MIRROR_REMEDY),
    SERVER_ALERT("MillraceUploadsOverdue", "millrace_tier_pending_age_seconds and millrace_tier_overdue_partitions > 0",
                 "1m", "critical",
                 "a record has waited {{ $value | humanizeDuration }} for {{ $labels.instance }} to upload it",
                 "the disks fill until uploads resume; " STORE_REMEDY),
    SERVER_ALERT("MillraceStoreUnusable", "millrace_store_usable == 0", "5m", "critical",
                 "{{ $labels.instance }} cannot reach the object store, or sees another one than the cluster",
                 STORE_REMEDY),
    SERVER_ALERT("MillraceStoreDenied", "increase(millrace_store_denied_total[5m]) > 0", "5m", "critical",
                 "the object store refuses the credentials of {{ $labels.instance }}", STORE_REMEDY),
    SERVER_ALERT("MillraceStoreDamaged",
                 "increase(millrace_tier_damaged_reads_total[15m]) > 0 or "
                 "max without (name, severity) (millrace_problem{name=\"backup_damaged\"})",
                 "0m", "critical", "{{ $labels.instance }} has found a missing or damaged object in the store",
                 "see millrace status, or the log events remote_object_damaged and backup_damaged; then run: "
                 "millrace store repair"),
    SERVER_ALERT("MillraceStoreBackupStale",
                 "millrace_store_backup_age_seconds > 1800 or millrace_store_copy_age_seconds > 10800", "1m", "warning",
                 "a backup by {{ $labels.instance }} to the store is {{ $value | humanizeDuration }} old",
                 STORE_REMEDY),
    /* An election resets the ages, and a new leader that cannot claim the store counts no failures. So this rule
     * spans all servers, and the gap between two leaders. */
    ALERT("MillraceStoreBackupFailing",
          PER_CLUSTER("max", "max_over_time(millrace_store_backup_unconfirmed[2m]) or "
                             "max_over_time(millrace_store_copies_unconfirmed[2m])") " > 0",
          "30m", "warning", "backups to the store keep failing, or do not finish", STORE_REMEDY " --production"),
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
        if (rule->problem != NULL) {
            json_member_text(json, "problem", rule->problem);
        }
        json_end_object(json);
        json_name(json, "annotations");
        json_begin_object(json);
        json_member_text(json, "summary", rule->summary);
        json_member_text(json, "description", rule->remedy);
        if (rule->page != NULL) {
            json_member_text(json, "runbook", rule->page);
        }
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

/* The whole group, in the order of evaluation. */
static const struct rule *list_rules(struct arena *arena, size_t *count)
{
    struct rule *list = arena_need(arena, ARRAY_COUNT(recordings) + ARRAY_COUNT(alerts) + PROBLEM_COUNT, sizeof(*list));

    memcpy(list, recordings, sizeof(recordings));
    memcpy(list + ARRAY_COUNT(recordings), alerts, sizeof(alerts));
    *count = ARRAY_COUNT(recordings) + ARRAY_COUNT(alerts);
    for (enum problem_id id = 0; id < PROBLEM_COUNT; id++) {
        *count += problem_alert(id, arena, &list[*count]) ? 1 : 0;
    }
    for (struct rule *rule = list + ARRAY_COUNT(recordings); rule < list + *count; rule++) {
        rule->summary = arena_format(arena, "{{ $labels.millrace_cluster }}: %s", rule->summary).data;
    }
    return list;
}

/* `key` includes its indentation. */
static void append_quoted(struct buffer *text, const char *key, const char *value)
{
    buffer_append_format(text, "%s: '", key);
    for (; *value != '\0'; value++) {
        buffer_append(text, *value == '\'' ? "''" : value, *value == '\'' ? 2 : 1);
    }
    buffer_append_format(text, "'\n");
}

static void append_rule(struct buffer *text, const struct rule *rule)
{
    buffer_append_format(text, "      - %s: %s\n", rule->severity != NULL ? "alert" : "record", rule->name);
    append_quoted(text, "        expr", rule->expression);
    if (rule->severity == NULL) {
        return;
    }
    buffer_append_format(text, "        for: %s\n        labels:\n          severity: %s\n", rule->duration,
                         rule->severity);
    if (rule->problem != NULL) {
        buffer_append_format(text, "          problem: %s\n", rule->problem);
    }
    buffer_append_format(text, "        annotations:\n");
    append_quoted(text, "          summary", rule->summary);
    append_quoted(text, "          description", rule->remedy);
    if (rule->page != NULL) {
        append_quoted(text, "          runbook", rule->page);
    }
}

void monitoring_append_alerts(struct buffer *text)
{
    struct arena arena;
    size_t count;

    arena_init(&arena, SIZE_MAX);
    const struct rule *list = list_rules(&arena, &count);

    buffer_append_format(text, "# Prometheus alerting rules, generated by millrace generate alerts. Load them once, "
                               "for any number of clusters.\n# The alerts need the recording rules before them.\n"
                               "groups:\n  - name: millrace\n    rules:\n");
    for (size_t i = 0; i < count; i++) {
        append_rule(text, &list[i]);
    }
    arena_deinit(&arena);
}

int generate_alerts_command(struct cli *cli)
{
    struct arena arena;
    size_t count;

    if (!cli->json) {
        monitoring_append_alerts(&cli->text);
        return cli_print(buffer_bytes(&cli->text)) ? EXIT_DONE : EXIT_FAILED;
    }
    arena_init(&arena, SIZE_MAX);
    const struct rule *list = list_rules(&arena, &count);
    const int code = print_rules_json(cli, "millrace", list, count);

    arena_deinit(&arena);
    return code;
}

int generate_aliases_command(struct cli *cli)
{
    if (cli->json) {
        return print_rules_json(cli, "millrace-aliases", aliases, ARRAY_COUNT(aliases));
    }
    buffer_append_format(&cli->text, "# Prometheus recording rules, generated by millrace generate aliases.\ngroups:\n"
                                     "  - name: millrace-aliases\n    rules:\n");
    for (size_t i = 0; i < ARRAY_COUNT(aliases); i++) {
        append_rule(&cli->text, &aliases[i]);
    }
    return cli_print(buffer_bytes(&cli->text)) ? EXIT_DONE : EXIT_FAILED;
}
