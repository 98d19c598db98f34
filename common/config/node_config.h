/* The storage node's configuration: its schema and the values that several keys make together. */
#ifndef CONFIG_NODE_CONFIG_H
#define CONFIG_NODE_CONFIG_H

#include "common/config/server_config.h"

extern const struct config_table node_keys;
extern const struct config_table group_keys;
extern const struct config_table transaction_keys;

/* Of log.dirs. */
#define NODE_LOG_DIRS_MAX 64

const struct config_schema *node_config_schema(void);
/* NULL: nodes have no such key. */
const struct config_definition *node_config_definition(struct string key);
/* A key of Kafka's that is accepted and has no effect. Others that are not known may be secrets of a later release. */
bool node_config_is_idle(struct string key);
/* Rules between group.consumer.* keys. */
MUST_USE enum status group_config_check(const struct config *config, struct config_problem *problem);

/* The listener by which nodes reach each other: inter.broker.listener.name, or the one that is named as
 * security.inter.broker.protocol. Null: PLAINTEXT if both sides have it, else the first that both have. */
struct string node_config_inter_broker(const struct config *config);

/* log.dirs, else log.dir; at least one. Borrowed from the config. */
const struct string *node_config_log_dirs(const struct config *config, size_t *count);

#endif
