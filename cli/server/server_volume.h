/* Finds the volume of a container whose compose file was written for another Kafka image. It reads files only through
 * the server_environment. */
#ifndef CLI_SERVER_VOLUME_H
#define CLI_SERVER_VOLUME_H

#include "cli/server/server_settings.h"

/* The image's own volume, and the default of log.dir in a container. */
#define CONTAINER_DATA "/var/lib/kafka/data"

/* If no log directory is set and a volume is mounted where another image keeps its data, sets log.dir to that
 * directory, unless CONTAINER_DATA already holds data. Takes Bitnami's variable for the cluster id, unless the log
 * directory already has an id. Adds a note for each choice, and for each directory that no volume covers. */
void server_volume_choose(struct server_settings *settings, const struct server_environment *environment);

#endif
