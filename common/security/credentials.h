/* Signing in by password, as the configuration has it: who may at each of this process's listeners, and as whom the
 * process itself does at those of others.
 *
 * Kafka's keys say both: listener.name.NAME.MECHANISM.sasl.jaas.config names the members' own user, and for PLAIN
 * further ones. The members' user is let in before the metadata has any: so a new cluster gets together. */
#ifndef SECURITY_CREDENTIALS_H
#define SECURITY_CREDENTIALS_H

#include "common/config/config.h"
#include "common/sasl/membership.h"
#include "common/sasl/rules.h"

struct credentials;

/* Takes some milliseconds if there is a listener with SASL. Borrows `config`; never NULL. `secret`: random bytes that
 * nobody else knows. */
struct credentials *credentials_create(const struct config *config, const uint8_t secret[SASL_SECRET_SIZE]);
void credentials_destroy(struct credentials *credentials); /* NULL is allowed */

/* Of each listener in the order of the configuration, NULL for those without SASL; for rpc_server_options. */
const struct sasl_rules *const *credentials_rules(const struct credentials *credentials);
/* Who is a member, for each listener in the order of the configuration; for rpc_server_options. */
const struct membership *credentials_members(const struct credentials *credentials);
/* As whom to sign in at a listener of this name; NULL if the configuration does not say. */
const struct sasl_identity *credentials_identity(const struct credentials *credentials, struct string listener);
/* The same for the controllers; NULL too if they do not want it. */
const struct sasl_identity *credentials_to_controllers(const struct credentials *credentials);

#endif
