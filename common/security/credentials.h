/* The SASL configuration of a server: which users may authenticate on each of its listeners, and which credentials it
 * presents to other servers.
 *
 * Both come from Kafka's key listener.name.NAME.MECHANISM.sasl.jaas.config, which names the members' own user and, for
 * PLAIN, further users. The members' user is accepted before the metadata has any users, so a new cluster can form. */
#ifndef SECURITY_CREDENTIALS_H
#define SECURITY_CREDENTIALS_H

#include "common/config/config.h"
#include "common/sasl/membership.h"
#include "common/sasl/rules.h"

struct credentials;

/* Takes some milliseconds if a listener uses SASL. Borrows `config`; never returns NULL. `secret` must be random and
 * known to this process only. */
struct credentials *credentials_create(const struct config *config, const uint8_t secret[SASL_SECRET_SIZE]);
void credentials_destroy(struct credentials *credentials); /* NULL is allowed */

/* The SASL rules of each listener in configuration order, NULL for one without SASL; for rpc_server_options. */
const struct sasl_rules *const *credentials_rules(const struct credentials *credentials);
/* The membership rules of each listener in configuration order; for rpc_server_options. */
const struct membership *credentials_members(const struct credentials *credentials);
/* The identity to authenticate with on another server's listener of this name; NULL if none is configured. */
const struct sasl_identity *credentials_identity(const struct credentials *credentials, struct string listener);
/* The identity to authenticate with to the controllers; NULL if none is configured or they do not use SASL. */
const struct sasl_identity *credentials_to_controllers(const struct credentials *credentials);

#endif
