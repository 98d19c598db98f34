/* Divides one Kafka-style configuration between a controller and a storage node. docs/containers.md states the rules.
 * No I/O. */
#ifndef CLI_SERVER_ROLES_H
#define CLI_SERVER_ROLES_H

#include "cli/server/server_settings.h"

/* In the order in which they are started. */
enum server_role { SERVER_CONTROLLER, SERVER_NODE, SERVER_ROLES };

/* All texts live in the arena of the settings that were divided. */
struct server_roles {
    bool runs[SERVER_ROLES];
    struct server_settings settings[SERVER_ROLES];
    const char *directory; /* where Apache Kafka would keep its metadata log with these settings; NULL: not set */
    const char *unused;    /* the keys of a role that does not run, separated by commas; may be empty */
    const char *addresses; /* for commands in the same container, see server_addresses.h; may be NULL */
};

/* "controller" or "node". */
const char *server_role_name(enum server_role role);
const struct config_schema *server_role_schema(enum server_role role);

/* Completes `all` with defaults, those of the container image if `container` is set, and divides it. Notes, and the
 * problems that prevent a division, are added to `all`. After such a problem, each role still gets its keys, so that
 * server_roles_check can list their problems too. */
void server_roles_divide(struct server_settings *all, bool container, struct server_roles *roles);

#endif
