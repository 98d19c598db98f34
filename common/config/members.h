/* The membership rules of a server's listeners and its settings for ACLs, derived from its configuration. */
#ifndef CONFIG_MEMBERS_H
#define CONFIG_MEMBERS_H

#include "common/acl/acl.h"
#include "common/config/addresses.h"
#include "common/config/config.h"
#include "common/sasl/membership.h"

/* The result borrows `config`. */
struct acl_settings members_acl_settings(const struct config *config);
/* The rules of one of this process's listeners. `user`: the user of its sasl.jaas.config; null: none. The result
 * borrows `config` and `user`. */
struct membership members_of_listener(const struct config *config, const struct config_listener *listener,
                                      struct string user);
/* Whether this server logs in to the others with the JAAS text of `listeners[index]`. For a node, that is the listener
 * of inter.broker.listener.name, or else PLAINTEXT, or else the first (storage-node/peer/peer_endpoint.h). */
bool members_log_in_on(const struct config *config, const struct config_listener *listeners, size_t count,
                       size_t index);
/* NULL if the listener can tell members from clients; else a static clause that says who passes for a member and
 * what to change. */
const char *members_weakness(const struct membership *membership, enum security_protocol protocol);
/* By its spelling: no name is resolved. */
bool members_host_is_loopback(struct string host);
/* Whether the listener is like the default one: plaintext, and only this machine can connect to it. */
bool members_listener_is_local(const struct config_listener *listener);
/* For `status`: a sentence for each listener that has a weakness and is not local, in `arena`, ended by NULL. A node
 * includes the controllers' listener as its own configuration describes it, because `status` may not reach them. */
const char **members_notices(const struct config *config, struct arena *arena);
/* For a schema's check: a mistyped entry of cluster.members or super.users would lock its principal out. */
MUST_USE enum status members_check(const struct config *config, struct config_problem *problem);

#endif
