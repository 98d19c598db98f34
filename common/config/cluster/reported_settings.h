/* Settings of the nodes' files that elections, replicas, retention (decision 13) and ACLs (decision 52) depend on. A
 * node reports them in its registration and the controllers record them in the metadata, so that every server computes
 * the same values.
 *
 * They are ConfigRecords of type BROKER, which every release can replay, on resources that no request can name:
 *
 *     reported/ID   what the file of node ID sets, REPORTED_PRESENT, and the node's unsynced mark
 *     reported      the value of the whole cluster, where it is not the default */
#ifndef CONFIG_REPORTED_SETTINGS_H
#define CONFIG_REPORTED_SETTINGS_H

#include "common/config/config.h"
#include "common/metadata/image.h"

#define REPORTED_DURABILITY "log.durability"
#define REPORTED_MIN_ISR "min.insync.replicas"
#define REPORTED_OFFSETS_FACTOR "offsets.topic.replication.factor"
#define REPORTED_TRANSACTIONS_FACTOR "transaction.state.log.replication.factor"
#define REPORTED_TRANSACTIONS_MIN_ISR "transaction.state.log.min.isr"
#define REPORTED_SHARE_FACTOR "share.coordinator.state.topic.replication.factor"
#define REPORTED_SHARE_MIN_ISR "share.coordinator.state.topic.min.isr"
#define REPORTED_AUTHORIZER "authorizer.class.name"
#define REPORTED_SUPER_USERS "super.users"
/* Reported even if the file lacks it, which tells a node without an authorizer from one that has not reported. */
#define REPORTED_ALLOW_IF_NO_ACL "allow.everyone.if.no.acl.found"
#define REPORTED_BACKUP "log.remote.backup.enable"
#define REPORTED_FACTOR "default.replication.factor"
#define REPORTED_BACKUP_RETENTION "remote.backup.retention.ms"
#define REPORTED_BACKUP_INTERVAL "remote.backup.topic.interval.ms"
/* See agreed_retention.h. */
#define REPORTED_RETENTION_KEYS                                                                                        \
    "log.retention.ms", "log.retention.bytes", "log.cleanup.policy", "log.cleaner.delete.retention.ms",                \
        "log.cleaner.min.compaction.lag.ms", REPORTED_BACKUP_RETENTION
#define REPORTED_KEY_COUNT 19
extern const char *const reported_keys[REPORTED_KEY_COUNT];

/* Not a setting: the node's sasl_config_plain_users. */
#define REPORTED_PLAIN_USERS "plain.users"
/* Set for a node that reports, even if its file has none of the keys. Stored registrations may lack it. */
#define REPORTED_PRESENT "reported"
/* Its value if the report covers REPORTED_RETENTION_KEYS; the cluster has it once their agreed values are recorded. */
#define REPORTED_WITH_RETENTION "retention"
/* Set from the moment that a replica of the node changes to the class fsync until the node has synced what it
 * acknowledged before. The value is the metadata offset of the last such change. */
#define REPORTED_UNSYNCED_MARK "unsynced.mark"

#define REPORTED_CLUSTER_RESOURCE "reported"
#define REPORTED_RESOURCE_MAX 24

/* What a node with this file reports for one of reported_keys; null: nothing. Borrowed from `config` or in `arena`. */
struct string reported_of_file(const struct config *config, const char *key, struct arena *arena);

/* The resource name of a node, or of the cluster if `node` is -1. The result may point into `text`. */
struct string reported_resource(int32_t node, char text[REPORTED_RESOURCE_MAX]);
/* The recorded value for a node, or for the cluster if `node` is -1. Borrowed from the image; null if not set. */
struct string reported_value(const struct image *image, int32_t node, const char *key);
/* A recorded value that is a number; -1 if it is not set. */
int64_t reported_number(const struct image *image, int32_t node, const char *key);
/* Whether the node's last registration reported its settings. */
bool reported_by(const struct image *image, int32_t node);
/* Whether there is a registered node and all registered nodes have reported. */
bool reported_by_all(const struct image *image);
/* The largest number that the file of a registered node sets for `key`; -1 if none sets it. */
int64_t reported_largest(const struct image *image, const char *key);

#endif
