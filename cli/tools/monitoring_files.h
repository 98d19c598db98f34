/* The YAML of `generate prometheus` and `generate alerts`, for a cluster that does not run yet. */
#ifndef CLI_MONITORING_FILES_H
#define CLI_MONITORING_FILES_H

#include "common/base/buffer.h"

/* Prometheus looks for these files beside its configuration. */
#define CA_FILE "millrace-ca.pem"
#define PASSWORD_FILE "millrace-password"

/* A server whose metrics need HTTPS and a password. */
struct scrape_target {
    const char *role; /* "node" or "controller" */
    const char *host;
    int32_t id;
    int32_t http_port;
};

/* The configuration loads the rules from alerts.yml. */
void monitoring_append_config(struct buffer *text, const struct scrape_target *targets, size_t count);
void monitoring_append_alerts(struct buffer *text);

#endif
