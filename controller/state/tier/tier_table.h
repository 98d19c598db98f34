/* Decisions about tiered storage (common/tier/tier.h), and the guards that other decisions ask for. */
#ifndef STATE_TIER_TABLE_H
#define STATE_TIER_TABLE_H

#include "common/tier/tier.h"
#include "controller/state/decision.h"
#include "controller/state/tier/final_backup.h"

struct alter_partition_request;
struct alter_partition_response;
struct topic_config_sources;

/* --- pointers --- */

/* Decides the request's tier_proposals. The sender's broker epoch has been checked. */
void tier_table_propose(const struct decision *decision, const struct alter_partition_request *request,
                        struct alter_partition_response *response);

/* --- tombstones --- */

/* For how long the topic could be undeleted, in milliseconds; 0: not at all. */
int64_t tier_table_undelete_ms(const struct decision *decision, const struct topic_image *topic);
/* Call before a topic's removal is recorded. Returns for how long it can be undeleted. */
int64_t tier_table_topic_deleted(const struct decision *decision, const struct topic_image *topic, bool purge,
                                 const struct final_backup *backup);
/* Call when remote.backup.enable of a topic is turned off. */
void tier_table_keep_copies(const struct decision *decision, const struct topic_image *topic);
/* Decides the request's tier_change, and sets only tier_result of the response. */
void tier_table_alter(const struct decision *decision, const struct incremental_alter_configs_request *request,
                      struct incremental_alter_configs_response *response);
/* The number of partitions that this change may touch in `image`. */
size_t tier_table_size(const struct image *image, const struct incremental_alter_configs_request *request);

/* --- the owner of the cluster's folder (common/tier/ownership.h) --- */

/* Records TIER_CLAIM or a later operation for controller/store/owner.h. False: `result` has the error. */
bool tier_table_request(const struct decision *decision, enum tier_operation operation,
                        struct tier_change_result *result);
/* Call when the metadata is restored. */
void tier_table_restored(const struct decision *decision);

/* --- guards; each returns null, or why the change is refused --- */

/* `next` has all configs that the topic, which may be new, is to have of its own as `overrides`. */
struct string tier_table_config_refusal(const struct decision *decision, const struct topic_config_sources *next,
                                        int32_t partition_count);
/* For a config of the cluster or of one node. */
struct string tier_table_default_refusal(const struct decision *decision, struct config_image change);
struct string tier_table_growth_refusal(const struct decision *decision, struct string topic, int32_t partition_count);
/* Call for each config that is set or removed on a topic, which may be new. */
void tier_table_config_set(const struct decision *decision, struct uuid topic_id, struct config_image config);

#endif
