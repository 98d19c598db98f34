/* The ssl.* settings of a server: which listeners need keys and certificates, and whether the settings are valid. All
 * functions require valid listeners. */
#ifndef CONFIG_TLS_CONFIG_H
#define CONFIG_TLS_CONFIG_H

#include "common/config/config.h"
#include "common/tls/principal_rules.h"
#include "common/tls/tls.h"

/* A listener that needs keys or certificates. */
struct tls_listener {
    struct config_listener listener;
    bool accepts; /* it is this process's own; otherwise it is the controllers', which is only called */
};

/* The HTTP listener if the schema registry takes client certificates, otherwise NULL. It takes them on HTTPS if
 * listener.name.http.ssl.client.auth asks for them; the server-wide key is meant for Kafka's clients. */
const struct config_listener *tls_config_registry_logins(const struct config *config, struct arena *arena);
/* The encrypted listeners that this process serves or calls, in `arena`. */
struct tls_listener *tls_config_listeners(const struct config *config, struct arena *arena, size_t *count);
/* Whether clients of `listener` are asked for a certificate. */
enum tls_client_auth tls_config_client_auth(const struct config *config, const struct config_listener *listener);
/* Whether `listener` takes its principals from certificates, by other rules than DEFAULT. */
bool tls_config_maps_principals(const struct config *config, const struct config_listener *listener);
/* The listener's ssl.principal.mapping.rules, which borrow from `config` and which the caller destroys. NULL unless
 * tls_config_maps_principals. Requires that tls_config_check_rules has passed. */
struct principal_rules *tls_config_principal_rules(const struct config *config, const struct config_listener *listener);
/* For a schema's check: reports each distinct ssl.principal.mapping.rules that is invalid to config_passes. */
void tls_config_check_rules(struct config *config, struct arena *arena);
/* Refuses a node that would call the controllers anonymously: they would deny its registration for ever. */
MUST_USE enum status tls_config_require_certificate(const struct config *config, const struct tls_listener *secured,
                                                    struct config_problem *problem);
/* Reads the listener's keys and certificates into `*tls`, which the caller destroys. Sets `why` on failure. Blocks. */
MUST_USE enum status tls_config_open(const struct config *config, struct disk *disk, const struct tls_listener *secured,
                                     struct tls **tls, char why[TLS_PROBLEM_MAX]);
/* For a schema's check: opens the keys and certificates of every listener, and reports each distinct problem to
 * config_passes. Blocks. */
void tls_config_check(struct config *config, struct disk *disk, struct arena *arena);
/* Logs settings that are valid, but give less protection than they seem to or will keep nodes apart. */
void tls_config_warn(const struct config *config, const struct tls_listener *secured, struct tls *tls);
/* Logs that replication takes a listener named PLAINTEXT by default, although an encrypted one is listed before it. */
void tls_config_warn_replication(const struct config *config, struct arena *arena);
/* config.c: splits listener.name.NAME.KEY. Returns KEY and sets *listener to NAME; both are null for other names. */
struct string config_listener_key(struct string name, struct string *listener);
/* If `name` is listener.name.NAME.KEY and KEY describes a keystore or truststore file: returns KEY, which is static,
 * and sets *listener to NAME, which borrows from `name`. Otherwise NULL. */
const char *tls_config_store_key(struct string name, struct string *listener);

#endif
