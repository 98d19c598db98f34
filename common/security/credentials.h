/* The SASL configuration of a server: which users may authenticate on each of its listeners, and which credentials it
 * presents to other servers.
 *
 * Both come from Kafka's key listener.name.NAME.MECHANISM.sasl.jaas.config, which names the members' own user and, for
 * PLAIN, further users. The members' user is accepted before the metadata has any users, so a new cluster can form. */
#ifndef SECURITY_CREDENTIALS_H
#define SECURITY_CREDENTIALS_H

#include "common/config/config.h"
#include "common/env/download.h"
#include "common/sasl/membership.h"
#include "common/sasl/rules.h"

struct credentials;
struct env;
struct key_source;

/* Takes some milliseconds if a listener uses SASL. Borrows `config`; never returns NULL. `secret` must be random and
 * known to this process only. */
struct credentials *credentials_create(const struct config *config, const uint8_t secret[SASL_SECRET_SIZE]);
/* Call after the loop of credentials_start has been drained. NULL is allowed. */
void credentials_destroy(struct credentials *credentials);

/* Begins to load the key sets of the listeners that offer OAUTHBEARER. Call it once, before any connection is accepted,
 * on the loop of `env` or before that runs. Blocks while it reads a key set from a file, and returns STATUS_INVALID
 * with `problem` set if that is unusable; a URL is tried in the background until it works. `download` may be NULL if no
 * key set has an HTTP URL. */
MUST_USE enum status credentials_start(struct credentials *credentials, struct env *env, download_function download,
                                       struct config_problem *problem);
/* Loads the key sets again soon. On the loop of credentials_start. */
void credentials_reload(struct credentials *credentials);
/* Stops loading; a load in flight is cancelled and still returns to the loop. On the loop of credentials_start. */
void credentials_stop(struct credentials *credentials);
/* The key source number `index`, from 0, and in *listener the first listener that uses it. NULL after the last. */
const struct key_source *credentials_key_source(const struct credentials *credentials, size_t index,
                                                struct string *listener);

/* The SASL rules of each listener in configuration order, NULL for one without SASL; for rpc_server_options. */
const struct sasl_rules *const *credentials_rules(const struct credentials *credentials);
/* The rules for tokens on the HTTP listener; NULL if it accepts none. */
const struct bearer_rules *credentials_http_bearer(const struct credentials *credentials);
/* The membership rules of each listener in configuration order; for rpc_server_options. */
const struct membership *credentials_members(const struct credentials *credentials);
/* The identity to authenticate with on another server's listener of this name; NULL if none is configured. */
const struct sasl_identity *credentials_identity(const struct credentials *credentials, struct string listener);
/* The identity to authenticate with to the controllers; NULL if none is configured or they do not use SASL. */
const struct sasl_identity *credentials_to_controllers(const struct credentials *credentials);

#endif
