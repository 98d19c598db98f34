/* The cluster's name, the settings of the audit log, and those that protect the HTTP listener. */
#ifndef CONFIG_MONITORING_CONFIG_H
#define CONFIG_MONITORING_CONFIG_H

#include "common/config/config.h"

struct audit_log;
struct env;

/* The name under which the HTTP listener takes ssl.* settings: listener.name.http.ssl.keystore.location. */
#define HTTP_LISTENER_NAME STRING("HTTP")

extern const struct config_table server_monitoring_keys;

#define CLUSTER_NAME_MAX 128
#define CLUSTER_NAME_RULE "up to 128 letters, digits, dots, - and _"
/* A valid name is not empty, and needs no escaping in quoted YAML, a shell or a terminal. */
bool cluster_name_is_valid(struct string name);
/* cluster.name, borrowed from `config`; empty if it is not set. */
struct string monitoring_config_cluster_name(const struct config *config);

/* Whether there is an HTTP listener and it uses TLS. */
bool monitoring_config_http_tls(const struct config *config);
/* Whether it takes passwords for the metrics from other machines without TLS. */
bool monitoring_config_warns_of_plaintext(const struct config *config);

#define REGISTRY_LISTENER "schema.registry.listener"
/* The listener of a node's schema registry, in `arena`, with the protocol PLAINTEXT or SSL. NULL: it is off. */
const struct config_listener *monitoring_config_registry(const struct config *config, struct arena *arena);
MUST_USE enum status monitoring_config_check_registry(const struct config_value *value, struct arena *arena,
                                                      struct config_problem *problem);
/* For a schema's check: refuses TLS settings that are given for the HTTP listener but would have no effect. */
MUST_USE enum status monitoring_config_check(const struct config *config, struct arena *arena,
                                             struct config_problem *problem);
/* audit_log_create with the server's settings; `role` is "node" or "controller". Borrows `config`. */
MUST_USE enum status monitoring_config_open_audit(const struct config *config, const char *role, struct env *env,
                                                  struct audit_log **log, struct config_problem *problem);

#endif
