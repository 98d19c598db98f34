/* An alert for each problem that makes a cluster Unhealthy: see alert_rules.h. */
#include "cli/tools/alert_rules.h"

#include <ctype.h>
#include <string.h>

#define CRITICAL "critical"
#define WARNING "warning"

/* Where an alert differs from the defaults of problem_alert. Any member may be NULL. */
struct alert_override {
    const char *name; /* a released one */
    const char *duration;
    const char *severity;
    const char *unless; /* what another alert reports; its series have only the labels of their target */
    const char *also;   /* what else raises the alert, with the same labels */
    bool written;       /* generate_alerts.c has its alert, which uses other series */
};

static const struct alert_override overrides[PROBLEM_COUNT] = {
    [PROBLEM_PARTITION_OFFLINE] = {.name = "MillracePartitionsOffline", .duration = "10s"},
    /* The nodes' own counts serve a Prometheus that does not scrape the controllers. */
    [PROBLEM_UNDER_MIN_ISR] = {"MillraceUnderMinIsr", "10s",
                               .also = "kafka_server_replicamanager_underminisrpartitioncount > 0"},
    [PROBLEM_UNDER_REPLICATED] = {"MillraceUnderReplicated",
                                  .also = "kafka_server_replicamanager_underreplicatedpartitions > 0"},
    [PROBLEM_LOG_DIRECTORY_OFFLINE] = {.name = "MillraceDirectoryOffline", .duration = "10s"},
    /* Records that are lost for good are only a notice, because nothing is left to repair, but somebody must learn of
     * them. */
    [PROBLEM_NO_INTACT_REPLICA] = {"MillraceNoIntactReplica",
                                   .also = "sum without (state) "
                                           "(millrace_damaged_replicas{state=~\"no_source|lost\"}) > 0"},
    [PROBLEM_REPLICA_DAMAGED] = {.name = "MillraceRepairSlow", .duration = "30m", .severity = WARNING},
    [PROBLEM_REPLICA_REPAIRING] = {.name = "MillraceRepairSlow", .duration = "30m", .severity = WARNING},
    [PROBLEM_BACKUP_OVERDUE] = {"MillraceStoreBackupOverdue", .unless = "millrace_tier_overdue_partitions > 0",
                                .also = "millrace_store_backup_overdue > 0"},
    /* It is reported for only a minute. */
    [PROBLEM_OUT_OF_DESCRIPTORS] = {.duration = "10s"},
    /* The alerts on the store page for the causes of these. */
    [PROBLEM_REMOTE_UNREADABLE] = {.severity = WARNING},
    [PROBLEM_STORE_DIFFERS] = {.severity = WARNING},
    [PROBLEM_STORE_GUEST] = {.severity = WARNING},
    [PROBLEM_STORE_GONE] = {.written = true},
    [PROBLEM_MIRROR_STOPPED] = {.written = true},
    [PROBLEM_MIRROR_STALLED] = {.written = true},
    [PROBLEM_MIRROR_STRANDED] = {.written = true},
    /* Clients are served meanwhile. */
    [PROBLEM_CERTIFICATE_REFUSED] = {.severity = WARNING},
    [PROBLEM_UNKNOWN_PARTITIONS] = {.severity = WARNING},
    [PROBLEM_LOG_DIRECTORY_SLOW] = {.duration = "5m", .severity = WARNING},
    /* These are normal for a while, in a new cluster and in a restore. */
    [PROBLEM_WEAK_INTERNAL_TOPIC] = {.duration = "15m", .severity = WARNING},
    [PROBLEM_RESTORE_WAITS] = {.duration = "15m", .severity = WARNING},
};

/* node_fenced becomes MillraceNodeFenced. */
static const char *alert_name(const char *problem, struct arena *arena)
{
    char *name = arena_need(arena, strlen(problem) + 1, 1);
    size_t size = 0;

    for (const char *at = problem; *at != '\0'; at++) {
        if (*at != '_') {
            name[size++] = at == problem || at[-1] == '_' ? (char)toupper((unsigned char)*at) : *at;
        }
    }
    return arena_format(arena, "Millrace%.*s", (int)size, name).data;
}

static const char *alert_expression(const struct problem_kind *kind, const struct alert_override *override,
                                    struct arena *arena)
{
    const char *series =
        arena_format(arena, "max without (name, severity) (millrace_problem{name=\"%s\", severity=\"%s\"})", kind->name,
                     problem_severity_name(kind->severity)).data;

    if (override->unless != NULL) {
        series = arena_format(arena, "(%s unless %s)", series, override->unless).data;
    }
    if (override->also != NULL) {
        series = arena_format(arena, "%s or %s", series, override->also).data;
    }
    /* Which controller reports a problem of the cluster is of no interest, and must not restart the alert. */
    return kind->source == PROBLEM_OF_CLUSTER ? arena_format(arena, PER_CLUSTER("max", "%s"), series).data
                                              : arena_format(arena, WITH_CLUSTER("%s"), series).data;
}

static const char *given_or(const char *given, const char *otherwise)
{
    return given != NULL ? given : otherwise;
}

bool problem_alert(enum problem_id id, struct arena *arena, struct rule *rule)
{
    const struct problem_kind *kind = problem_kind(id);
    const struct alert_override *override = &overrides[id];
    /* If such a problem lasts, MillraceDown or MillraceActiveController usually pages for its cause. */
    const bool planned = (kind->flags & PROBLEM_DURING_RESTART) != 0;

    if (kind->severity != PROBLEM_UNHEALTHY || kind->source == PROBLEM_OF_CLIENT || override->written) {
        return false;
    }
    *rule = (struct rule){
        .name = given_or(override->name, alert_name(kind->name, arena)),
        .expression = alert_expression(kind, override, arena),
        .duration = given_or(override->duration, planned ? "5m" : "1m"),
        .severity = given_or(override->severity, planned ? WARNING : CRITICAL),
        .summary = kind->source == PROBLEM_OF_CLUSTER
                       ? kind->sentence
                       : arena_format(arena, "{{ $labels.instance }}: %s", kind->sentence).data,
        .remedy = kind->remedy,
        .problem = kind->name,
        .page = kind->page};
    return true;
}
