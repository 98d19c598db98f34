/* Decisions about links and mirrors (common/mirror/mirror.h), and the guards that other decisions ask for. */
#ifndef STATE_MIRROR_TABLE_H
#define STATE_MIRROR_TABLE_H

#include "common/mirror/mirror.h"
#include "controller/state/decision.h"

struct incremental_alter_configs_request;
struct incremental_alter_configs_response;

/* Decides the request's mirror_changes. `cluster_id` is this cluster's. Each change succeeds or fails as a whole. */
void mirror_table_alter(const struct decision *decision, struct string cluster_id,
                        const struct incremental_alter_configs_request *request,
                        struct incremental_alter_configs_response *response);
/* The number of partitions that these changes may touch in `image`. */
size_t mirror_table_size(const struct image *image, const struct incremental_alter_configs_request *request);

/* Null if the topic is no mirror, or if the decision is its link's. Else a message that ends with `consequence`. */
struct string mirror_table_refusal(const struct decision *decision, struct string topic, const char *consequence);
/* The leader epoch in which the topic's new partitions begin. */
int32_t mirror_table_first_epoch(const struct decision *decision, struct string topic);
/* Call when a topic is deleted: if its link would create it again, adds the record that excludes the name. */
void mirror_table_topic_deleted(const struct decision *decision, struct string topic);
/* For a restore: pauses all mirrors, because the lost history may have promoted them. */
void mirror_table_pause_all(const struct decision *decision);

#endif
