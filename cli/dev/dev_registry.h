/* The schema registry of a local cluster. Only the nodes' properties record it, so a user's edits count. */
#ifndef CLI_DEV_REGISTRY_H
#define CLI_DEV_REGISTRY_H

#include "cli/dev/dev_cluster.h"

#define DEV_URL_SIZE (ADDRESS_TEXT_MAX + 16)

/* Where clients reach the member's registry. False, with "", if it has none. */
bool dev_registry_url(const struct dev_cluster *cluster, const struct dev_member *member, char url[DEV_URL_SIZE]);
/* The same for the first member that has one. */
bool dev_registry_first_url(const struct dev_cluster *cluster, char url[DEV_URL_SIZE]);
/* A port for the node's registry that is free and that no member claims, with a note if it is not the usual one.
 * 0 after an error line. */
uint16_t dev_registry_port(const struct dev_cluster *cluster, const struct dev_member *node);
/* Sets the listener in the node's properties. One that is there keeps its scheme and host. False after an error line,
 * and for the port 0. */
bool dev_registry_set(const struct dev_cluster *cluster, const struct dev_member *node, uint16_t port);

#endif
