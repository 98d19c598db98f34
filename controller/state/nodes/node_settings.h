/* Decisions about the settings that nodes report from their files (common/config/cluster/reported_settings.h), and
 * about whether a power cut can have cost a node acknowledged records. */
#ifndef STATE_NODE_SETTINGS_H
#define STATE_NODE_SETTINGS_H

#include "controller/state/nodes/broker_table.h"

/* False if a reported value is not valid for its key. Keys that this release does not know are ignored. */
bool node_settings_valid(const struct decision *decision, const struct broker_registration_request *request);
/* Adds the records for what the valid registration reports differently from the last one. */
void node_settings_register(const struct decision *decision, const struct broker_registration_request *request);
/* Removes the records of a node that is unregistered, unless it still has replicas and so may return to them. */
void node_settings_unregister(const struct decision *decision, int32_t node);
/* Adds the records that bring the cluster's values up to date with what the registered nodes have reported. */
void node_settings_agree(const struct decision *decision);
/* Whether no node is left with the default of the reported `key`: this controller's file sets it, or every node's. */
bool node_settings_all_set(const struct decision *decision, const char *key);

/* Whether the node acknowledges records of `topic` from the page cache. NULL: of topics without configs. */
bool node_settings_caches(const struct decision *decision, int32_t node, const struct topic_image *topic);
/* Whether the registering node may have acknowledged from the page cache where node_settings_caches denies it. */
bool node_settings_unsynced(const struct decision *decision, const struct broker_registration_request *request);

/* The nodes that one decision has marked, by their index in the image. Zero at first. */
struct unsynced_marks {
    bool marked[BROKER_TABLE_NODES_MAX];
};

/* The durability class set on `topic` becomes `value`, or is removed if that is null. If `topic` is NULL it is the
 * default class of `node`, or of all nodes if `node` is -1. Marks the nodes whose replicas may change to fsync. */
void node_settings_class_changes(const struct decision *decision, struct unsynced_marks *marks,
                                 const struct topic_image *topic, int32_t node, struct string value);
/* Clears the node's unsynced mark if it is still `mark`, which the node's heartbeat has confirmed. */
void node_settings_synced(const struct decision *decision, int32_t node, int64_t mark);

#endif
