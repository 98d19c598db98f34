/* The feature levels (KIP-584) of a cluster. Those that describe its formats only tell which releases may join: this
 * release always writes the formats of the highest level, and controller/state/migration.h raises the lower ones. */
#ifndef METADATA_FEATURES_H
#define METADATA_FEATURES_H

#include <stdint.h>

/* 30 and 31 are Kafka's 4.3-IV0 and 4.4-IV0; the higher levels are ours. */
#define FEATURE_METADATA_VERSION "metadata.version"
#define METADATA_VERSION_MIN 30
#define METADATA_VERSION_MAX 36
/* The files and records by which servers detect damage (docs/damage.md). */
#define FEATURE_INTEGRITY "millrace.integrity.version"
#define INTEGRITY_VERSION_MAX 2
/* The owner of the cluster's folder in the store, and backups. */
#define FEATURE_STORE "millrace.store.version"
#define STORE_VERSION_WITH_BACKUP_STATE 2
#define STORE_VERSION_MAX 3
/* Topic policies, OAuth groups in ACLs, console sessions, and runs of resolved dead letters. */
#define FEATURE_ACCESS "millrace.access.version"
/* The built-in schema registry. */
#define FEATURE_REGISTRY "millrace.registry.version"

/* Level 1: settings that nobody has set have the safe defaults of docs/kafka-users.md. */
#define FEATURE_DEFAULTS "millrace.defaults.version"
/* Level 1: the voters of the controllers' quorum may change (KIP-853). */
#define FEATURE_DYNAMIC_QUORUM "kraft.version"
/* Level 1: share groups (KIP-932). Level 2: their dead-letter queues (KIP-1191). */
#define FEATURE_SHARE_GROUPS "share.version"
#define SHARE_VERSION_WITH_GROUPS 1
#define SHARE_VERSION_WITH_DEAD_LETTERS 2

/* The counter of producer ids jumps by multiples of this. A node discards a block that is so far below the counter. */
#define PRODUCER_ID_JUMP_UNIT (INT64_C(1) << 32)

#endif
