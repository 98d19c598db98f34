/* Topics that come into being because a client asked for their metadata (auto.create.topics.enable). A name that a
 * mirror link selects is never created in this way. */
#ifndef SERVER_AUTO_TOPIC_CREATION_H
#define SERVER_AUTO_TOPIC_CREATION_H

#include "storage-node/server/shard/shard.h"

struct create_topics_request_topics;
struct service;

/* Asks the controller for one of the cluster's internal topics, with the settings of the node's configuration, once
 * however often it is asked for; a failure shows only in the service's `failed_creations`. On any loop. */
void topic_wish(struct shard *shard, struct string name);
/* The same for _schemas, marked as the built-in schema registry's, and backed up if the cluster has a store. */
void topic_wish_for_registry(struct shard *shard);
/* The same for any topic, with default settings, on behalf of the sender of a request: the controller checks that
 * user's rights, charges its mutation quota and audits it. An internal topic is still created as the node. */
void topic_wish_for(struct shard *shard, const struct rpc_request *sender, struct string name);
/* The same for a topic that is described; copies. `sender` NULL: the node acts for itself. */
void topic_wish_as(struct shard *shard, const struct rpc_request *sender,
                   const struct create_topics_request_topics *topic);
/* Forgets wishes under way; when the link to the controllers is gone. */
void topic_wishes_free(struct service *service);

#endif
