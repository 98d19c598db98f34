/* The rules of `millrace generate alerts`, and the PromQL from which they are composed.
 *
 * One Prometheus may scrape several clusters, under any job names and target labels. Recording rules therefore assign
 * each server to a cluster, in SERVER_INFO. Every alert joins with that series, so it has the labels CLUSTER_LABELS,
 * and it ignores the kafka_* series of brokers that are not ours. */
#ifndef CLI_ALERT_RULES_H
#define CLI_ALERT_RULES_H

#include "common/base/arena.h"
#include "common/rpc/problem_table.h"

#define SERVER_INFO "millrace:server:info"
#define CLUSTER_LABELS "millrace_cluster, millrace_cluster_id"
/* The series of our servers, with the labels of their cluster added. */
#define WITH_CLUSTER(series) "(" series ") * on (job, instance) group_left (" CLUSTER_LABELS ") " SERVER_INFO
/* One value for each cluster, or for each value of a label in each cluster. */
#define PER_CLUSTER(function, series) function " by (" CLUSTER_LABELS ") (" WITH_CLUSTER(series) ")"
#define PER_CLUSTER_AND(label, function, series)                                                                       \
    function " by (" CLUSTER_LABELS ", " label ") (" WITH_CLUSTER(series) ")"

struct rule {
    const char *name;
    const char *expression;
    const char *duration; /* for how long the expression must hold */
    const char *severity; /* NULL: a recording rule */
    const char *summary;  /* the cluster's name is put before it */
    const char *remedy;
    const char *problem; /* the label of that name, or NULL */
    const char *page;    /* of the manual, relative to docs/, for the annotation `runbook`; or NULL */
};

/* Fills `rule` with the alert for a problem of the table; its texts are static or in `arena`. False: there is none,
 * because the problem is a notice, no server can see it, or generate_alerts.c has its alert. */
bool problem_alert(enum problem_id id, struct arena *arena, struct rule *rule);

#endif
