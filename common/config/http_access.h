/* The one rule for what protects a server's HTTP listeners, as far as its own settings say (decision 111). Pure.
 * cluster/http_login.h adds what a controller learns from the nodes. All functions require valid listeners. */
#ifndef CONFIG_HTTP_ACCESS_H
#define CONFIG_HTTP_ACCESS_H

#include "common/config/config.h"

#define HTTP_AUTHENTICATION "http.authentication"
/* The user whose password is http.metrics.password. */
#define HTTP_METRICS_USER "prometheus"

/* For a schema's check: gives http.authentication and http.ssl.enable the defaults that follow from http.host and the
 * Kafka listeners, so that every reader of the config sees the effective values. */
void http_access_derive_defaults(struct config *config, struct arena *arena);

/* Whether other machines can reach http.host. */
bool http_access_is_exposed(const struct config *config);
/* Whether http.authentication is basic, which protects the metrics. */
bool http_access_is_basic(const struct config *config);
/* Whether the console, its API and the schema registry need a login. They change things, so neither loopback nor
 * http.authentication=none opens them while a Kafka listener authenticates. */
bool http_access_apis_need_login(const struct config *config, struct arena *arena);
/* The name of the listener whose key and TLS settings HTTPS uses: HTTP_LISTENER_NAME, unless only Kafka listeners have
 * a key. Static, or borrowed from `config` or `arena`. */
struct string http_access_tls_listener(const struct config *config, struct arena *arena);

#endif
