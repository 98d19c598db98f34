/* Chooses the default addresses of commands that run in a server's container. Port 9092 seldom serves them: in a
 * compose file, its listener advertises ports of the host, which the container cannot reach. The launcher passes the
 * choice on in CLI_CONTAINER_SERVERS (cli/client/profiles.h). No I/O. */
#ifndef CLI_SERVER_ADDRESSES_H
#define CLI_SERVER_ADDRESSES_H

#include "cli/server/server_roles.h"
#include "common/config/node_config.h"

/* The text of a profile for a server with this valid configuration: its node's, or else its controller's. The text
 * lives in `arena`. NULL if the command's own defaults are as good. */
const char *server_addresses_choose(const struct config *config, enum server_role role, bool has_controller,
                                    struct arena *arena);
/* Whether a listener at this address accepts connections to localhost. */
bool server_address_has_loopback(struct config_address address);

#endif
