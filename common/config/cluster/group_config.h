/* Configs of single groups (resource type GROUP), which override the nodes' group.consumer.*, group.share.* and
 * group.streams.* keys. A node rejects values outside its own limits (group.consumer.min.* and so on), and clamps those
 * that were set at a controller or under other limits. */
#ifndef CONFIG_GROUP_CONFIG_H
#define CONFIG_GROUP_CONFIG_H

#include "common/config/config_definition.h"

struct group_config_definition {
    struct config_definition definition;
    const char *node_key; /* what counts where the group has none; NULL: the default */
    const char *min_key; /* `min_key` and `max_key` are NULL if the node has no such limit */
    const char *max_key;
};

#define GROUP_CONFIG_SESSION_TIMEOUT "consumer.session.timeout.ms"
#define GROUP_CONFIG_HEARTBEAT_INTERVAL "consumer.heartbeat.interval.ms"
#define GROUP_CONFIG_ASSIGNMENT_INTERVAL "consumer.assignment.interval.ms"
#define GROUP_CONFIG_STREAMS_SESSION_TIMEOUT "streams.session.timeout.ms"
#define GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL "streams.heartbeat.interval.ms"
#define GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL "streams.assignment.interval.ms"
#define GROUP_CONFIG_STREAMS_INITIAL_DELAY "streams.initial.rebalance.delay.ms"
#define GROUP_CONFIG_STREAMS_STANDBYS "streams.num.standby.replicas"
#define GROUP_CONFIG_SHARE_SESSION_TIMEOUT "share.session.timeout.ms"
#define GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL "share.heartbeat.interval.ms"
#define GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL "share.assignment.interval.ms"

/* All of them, ascending by name. */
size_t group_config_count(void);
const struct group_config_definition *group_config_at(size_t index);
const struct group_config_definition *group_config_find(struct string name); /* NULL: unknown */

struct config;
struct image;

/* Kafka's sentence, in `arena`, if `value` for the group config `name` is beyond a limit in the node's `config`. Null
 * otherwise, also if it is no such config or no value for it. */
struct string group_config_passed_limit(const struct config *config, struct string name, struct string value,
                                        struct arena *arena);

#endif
