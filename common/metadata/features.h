/* The levels of the feature metadata.version (KIP-584). 30 and 31 are Kafka's 4.3-IV0 and 4.4-IV0. What earlier
 * releases of ours cannot read is written from a level on that their nodes do not offer. */
#ifndef METADATA_FEATURES_H
#define METADATA_FEATURES_H

#include <stdint.h>

#define FEATURE_METADATA_VERSION "metadata.version"
/* Level 1: the voters of the controllers' quorum may change (KIP-853). */
#define FEATURE_DYNAMIC_QUORUM "kraft.version"

#define METADATA_VERSION_MIN 30
#define METADATA_VERSION_WITH_MOVES 31
#define METADATA_VERSION_WITH_USERS 31
#define METADATA_VERSION_WITH_ACCESS_CONTROL 32 /* ACLs, client quotas and delegation tokens */
#define METADATA_VERSION_WITH_WAL 33            /* write-ahead logs in the nodes' log directories */
#define METADATA_VERSION_WITH_OWN_PRODUCER_IDS 34 /* in a range that no other cluster is likely to use */
#define METADATA_VERSION_WITH_MIRRORS 35
#define METADATA_VERSION_WITH_TIERING 36
#define METADATA_VERSION_WITH_SCHEMA_VALIDATION 36
#define METADATA_VERSION_MAX 36

/* The counter of producer ids jumps by multiples of this. A node discards a block that is so far below the counter. */
#define PRODUCER_ID_JUMP_UNIT (INT64_C(1) << 32)

/* Level 1: the files and records by which servers detect damage (docs/damage.md). Kafka has no such feature.
 * Level 2: a replica stays an eligible leader until the partition's leader releases it. */
#define FEATURE_INTEGRITY "millrace.integrity.version"
#define INTEGRITY_VERSION_WITH_RELEASE 2
#define INTEGRITY_VERSION_MAX 2
/* Level 1: the owner of the cluster's folder in the store, and what else release 0.4.0 cannot read of the store. */
#define FEATURE_STORE "millrace.store.version"
/* The cluster's default for remote.backup.enable, and the records of common/tier/backup_state.h. */
#define STORE_VERSION_WITH_BACKUP_STATE 2
/* Backups before deletions, the leaders' lists of whole copies, and restores of earlier copies. */
#define STORE_VERSION_WITH_EARLIER_COPIES 3

/* Level 1: topic policies, OAuth groups in ACLs, console sessions in the metadata, record locks of more than a minute
 * by default, and runs of resolved dead letters. Release 0.5.0 would ignore each of them. */
#define FEATURE_ACCESS "millrace.access.version"

/* Level 1: the conditional append and the guards of a _schemas that the built-in schema registry manages. */
#define FEATURE_REGISTRY "millrace.registry.version"

/* Level 1: settings that nobody has set have the safe defaults of docs/kafka-users.md. */
#define FEATURE_DEFAULTS "millrace.defaults.version"

/* Level 1: share groups (KIP-932). Level 2: their dead-letter queues (KIP-1191). */
#define FEATURE_SHARE_GROUPS "share.version"
#define SHARE_VERSION_WITH_GROUPS 1
#define SHARE_VERSION_WITH_DEAD_LETTERS 2

#endif
