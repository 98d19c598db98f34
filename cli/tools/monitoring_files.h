/* The YAML of `generate prometheus` and `generate alerts`, for a cluster that does not run yet. */
#ifndef CLI_MONITORING_FILES_H
#define CLI_MONITORING_FILES_H

#include "common/base/buffer.h"

/* Prometheus looks for these files beside its configuration. */
#define CA_FILE "millrace-ca.pem"
#define PASSWORD_FILE "millrace-password"

/* The name in the targets' labels if the cluster has none. */
#define UNNAMED_CLUSTER "millrace"

/* A server whose metrics need HTTPS and a password. */
struct scrape_target {
    const char *role; /* "node" or "controller" */
    const char *host;
    int32_t id;
    int32_t http_port;
};

/* The configuration loads the rules from alerts.yml. `cluster` must be a valid name of a cluster. */
void monitoring_append_config(struct buffer *text, const char *cluster, const struct scrape_target *targets,
                              size_t count);
/* One entry of a job's static_configs, whose dash is preceded by `indent` spaces. */
void monitoring_append_target(struct buffer *text, int indent, const char *cluster, const struct scrape_target *target);
void monitoring_append_alerts(struct buffer *text);

#endif
