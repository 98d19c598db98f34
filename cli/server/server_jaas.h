/* Turns the JAAS file that KAFKA_OPTS names into settings. No I/O. */
#ifndef CLI_SERVER_JAAS_H
#define CLI_SERVER_JAAS_H

#include "cli/server/server_settings.h"

/* As in Kafka, the section KafkaServer supplies sasl.jaas.config, and LISTENER.KafkaServer that of one listener. Does
 * nothing if sasl.jaas.config is set. What is wrong with the file is added to the problems of `settings`. */
void server_jaas_add(struct server_settings *settings, const struct server_environment *environment);

#endif
