/* The monitoring pages on every server's HTTP listener:
 *
 *     /metrics              metrics of the process and its topics
 *     /metrics/partitions   a line for each partition; large
 *     /livez                the process is responsive; if not, restart it
 *     /startupz             it has started
 *     /readyz, /health      clients are served, and the next member may be taken down
 *
 * Probes return 200 or 503; `?verbose` adds the reasons, as JSON. They need neither a login nor TLS, so a reason
 * must never name a topic, group or user. */
#ifndef HTTP_MONITOR_H
#define HTTP_MONITOR_H

#include "common/config/config.h"
#include "common/metrics/exposition.h"

struct audit_log;
struct basic_auth;
struct credentials;
struct handoffs;
struct http_application;
struct http_options;
struct image;
struct keystore;

#define HEALTH_CHECKS_MAX 8
#define HEALTH_REASON_MAX 192
/* How long a scrape waits for the loops: half of Prometheus's default timeout. It then uses their previous state. */
#define MONITOR_SCRAPE_WAIT_NS (5 * NS_PER_SECOND)
/* How long a probe waits for the server's state. Without it, the server is not ready. */
#define MONITOR_PROBE_WAIT_NS NS_PER_SECOND
/* A loop that has not responded for this long is considered hung. */
#define MONITOR_HANGS_NS (30 * NS_PER_SECOND)
/* Why a server that has just started is not ready. */
#define MONITOR_ADDRESS_PENDING "advertised.listeners.delay.ms has not passed, so DNS may still give an earlier address"

enum health_question { HEALTH_LIVE, HEALTH_STARTED, HEALTH_READY };

struct health_check {
    const char *name;
    bool ok;
    char reason[HEALTH_REASON_MAX];
};

struct health {
    struct health_check checks[HEALTH_CHECKS_MAX];
    size_t count;
};

void health_add(struct health *health, const char *name, bool ok, const char *reason, ...) PRINTF_LIKE(4, 5);

/* Writes the metric that says whether a page lacks the current snapshot of one of `handoffs`. */
void monitor_write_staleness(const struct handoffs *handoffs, struct exposition *out);

/* Writes the metric by which rules and dashboards tell clusters apart. Every /metrics page needs it.
 * `id` is empty while the server does not know its cluster. */
void monitor_write_cluster(const struct config *config, const char *id, struct exposition *out);

/* `health` is called on the listener's thread and the others on a second one, so that no scrape delays a probe. */
struct monitor_pages {
    void (*health)(void *context, enum health_question question, struct health *health);
    void (*metrics)(void *context, struct exposition *out);
    void (*partitions)(void *context, struct exposition *out); /* NULL: there is no such page */
    /* The current metadata, borrowed until the next call of any of these; NULL: there is none yet. */
    const struct image *(*image)(void *context);
    /* The metadata from which `metrics` has just written, even if it is not current. NULL on a node. */
    const struct image *(*written_image)(void *context);
};

/* The parts of the server that the listener uses. */
struct monitor_server {
    const struct config *config;
    const struct keystore *keystore;
    const struct credentials *credentials;
    struct audit_log *audit; /* may be NULL */
    const struct http_application *application; /* served beside the monitoring pages; may be NULL */
    uint16_t spare_port; /* used if http.port is not set and its default is in use; 0: none */
    _Atomic int64_t *scraped_ms; /* gets the wall-clock time whenever /metrics is served; 0 until then */
};

/* One for each role, so that a node never takes the port that controllers are usually given. */
#define MONITOR_SPARE_PORT_CONTROLLER 9645
#define MONITOR_SPARE_PORT_NODE 9646

struct monitor;

/* Listens as http.* configures it. NULL: the listener is disabled, or has failed, which is logged; the server then runs
 * without it. Borrows all but `server` itself. */
struct monitor *monitor_start(const struct monitor_server *server, const struct monitor_pages *pages, void *context);
void monitor_stop(struct monitor *monitor); /* NULL is allowed */
uint16_t monitor_port(const struct monitor *monitor); /* 0 for NULL */

/* A password check against the cluster's users and the PLAIN users of the first listener that has some, for
 * memory_free. */
struct basic_auth *monitor_auth_create(const struct monitor_server *server);
/* Makes a listener serve HTTPS with this server's certificate for it, which must be configured. */
void monitor_use_tls(const struct monitor_server *server, struct http_options *options);

#endif
