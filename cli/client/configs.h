/* Requests that read and change settings, for the commands that need them. Each reply is for reply_deinit, whatever the
 * outcome. */
#ifndef CLI_CONFIGS_H
#define CLI_CONFIGS_H

#include "cli/client/session.h"
#include "wire/describe_cluster.h"
#include "wire/describe_configs.h"
#include "wire/incremental_alter_configs.h"

#define RESOURCE_TOPIC 2
#define RESOURCE_NODE 4
#define RESOURCE_LOGGER 8
#define RESOURCE_GROUP 32
#define SOURCE_TOPIC 1
#define SOURCE_DEFAULT 5
#define OPERATION_SET 0
#define OPERATION_UNSET 1
/* "*" on a drained node, which gets no new replicas. */
#define CORDON_KEY "cordoned.log.dirs"

/* Some settings of one resource. NULL, without an error line, unless the response has exactly one result. */
const struct describe_configs_response_results *configs_describe(struct server *server, int8_t type, struct string name,
                                                                 struct string *keys, int32_t count,
                                                                 struct reply *reply);
/* Null if the result is an error, or lacks the key. */
struct string configs_value(const struct describe_configs_response_results *result, const char *key);
/* The same as a number; 0 if there is none. */
int64_t configs_number(const struct describe_configs_response_results *result, const char *key);
/* Whether cleanup.policy includes `policy`, which is "compact" or "delete". */
bool configs_has_policy(const struct describe_configs_response_results *result, const char *policy);
/* Changes the settings of one resource. False after an error line "cannot WHAT: ...". */
bool configs_alter(struct server *server, const char *what,
                   struct incremental_alter_configs_request_resources *resource, bool validate_only);

/* CORDON_KEY of all `nodes`, for configs_drained. NULL as for server_query. */
const struct describe_configs_response *configs_describe_cordons(struct server *server,
                                                                 const struct describe_cluster_response *nodes,
                                                                 struct reply *reply);
/* Whether the response shows the node as drained. A Kafka broker returns an error for every broker but itself; such a
 * node counts as not drained. */
bool configs_drained(const struct describe_configs_response *response, int32_t node_id);

#endif
