/* What storage nodes and controllers share: identity, listeners, quorum, sockets, the process's log, and the cluster's
 * defaults for topics (controllers need them for CreateTopics, nodes for the logs). Plus values that several keys make
 * together. */
#ifndef CONFIG_SERVER_CONFIG_H
#define CONFIG_SERVER_CONFIG_H

#include "common/config/config.h"
#include "common/env/net.h"

extern const struct config_table server_identity_keys;
extern const struct config_table server_network_keys;
extern const struct config_table server_security_keys;
extern const struct config_table server_oauth_keys;
extern const struct config_table server_topic_keys;
extern const struct config_foreign_key server_foreign_keys[];
extern const struct config_pair server_harmless_settings[];

/* Everything returned is borrowed from the config or lives in `arena`; the texts were checked when the config was
 * read. */

/* `listeners` of this process, with their protocols. */
struct config_listener *server_config_listeners(const struct config *config, struct arena *arena, size_t *count);
/* advertised.listeners; a listener that is not named there advertises its own address. If that is every interface the
 * host is empty: it is for the server to say what others reach its machine by. */
struct config_listener *server_config_advertised(const struct config *config, struct arena *arena, size_t *count);
/* The first of controller.listener.names. */
struct string server_config_controller_listener(const struct config *config);
/* By what protocol controllers are spoken to: that of this listener. */
enum security_protocol server_config_controller_protocol(const struct config *config);
/* Of those listeners, in their order. */
enum security_protocol *server_config_protocols(const struct config *config, struct arena *arena, size_t *count);
/* controller.quorum.voters; may be empty on a storage node. */
struct config_voter *server_config_voters(const struct config *config, struct arena *arena, size_t *count);
/* socket.* of its listeners and their connections. */
struct listener_options server_config_sockets(const struct config *config);
/* max.connections.per.ip; UINT32_MAX if it is no limit. */
uint32_t server_config_connections_per_address(const struct config *config);
/* Where controllers answer: controller.quorum.bootstrap.servers, or else the voters' addresses. Never empty. */
struct config_address *server_config_controllers(const struct config *config, struct arena *arena, size_t *count);

/* protocols.c: the protocol that listener.security.protocol.map gives a listener of this process or of the
 * controllers. STATUS_INVALID with `problem` set if it gives none, or one that this version does not speak. */
MUST_USE enum status server_config_protocol(const struct config *config, struct string listener,
                                            enum security_protocol *protocol, struct config_problem *problem);

/* The same of the first of controller.listener.names. */
MUST_USE enum status server_config_check_controller_protocol(const struct config *config,
                                                             enum security_protocol *protocol,
                                                             struct config_problem *problem);

/* Reports what breaks the rules between shared keys, for the `check` of both schemas. Returns whether the listeners and
 * their protocols are valid: only then may the functions above be asked for them. */
bool server_config_check(struct config *config, struct arena *arena, const char *role);

#endif
