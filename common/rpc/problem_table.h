/* Every problem that a cluster can have (decision 97). `status`, `doctor`, the console, the metric millrace_problem,
 * the alerts and docs/problems.md take names, severities and remedies from this table. Pure.
 *
 * To add a problem, add a constant here and a row in problem_table.c, report it with problems_add (problems.h), and run
 * tests/references/problems.py --write. */
#ifndef RPC_PROBLEM_TABLE_H
#define RPC_PROBLEM_TABLE_H

#include "common/base/bytes.h"

#include <stdbool.h>

/* The values are part of the wire format. */
enum problem_severity {
    PROBLEM_NOTICE = 0,   /* shown, but the verdict stays Healthy */
    PROBLEM_UNHEALTHY = 1 /* `status` says Unhealthy and exits with 1, which also stops a rolling restart */
};

/* Who finds a problem, and therefore who exports it as a metric. */
enum problem_source {
    PROBLEM_OF_SERVER,  /* the server that has it */
    PROBLEM_OF_CLUSTER, /* it follows from the metadata or the quorum's state; the active controller exports it */
    PROBLEM_OF_CLIENT   /* only the command or the console, from where they stand; no server exports it */
};

/* The values are neither stored nor sent. */
enum problem_id {
    /* Servers */
    PROBLEM_NODE_FENCED,
    PROBLEM_NODE_AWAITS_ADDRESS,
    PROBLEM_NO_NODES,
    PROBLEM_NODE_UNREACHABLE,
    PROBLEM_ADDRESS_SHARED,
    PROBLEM_WRONG_SERVER,
    PROBLEM_OUT_OF_DESCRIPTORS,
    PROBLEM_LOOPS_LIMITED,
    PROBLEM_OPEN_FILES_LOW,
    PROBLEM_CONNECTIONS_NEAR_LIMIT,
    PROBLEM_CLOCK_DIFFERS,
    PROBLEM_RESTART_PENDING,
    PROBLEM_RELEASES_DIFFER,
    PROBLEM_UPGRADE_PENDING,
    PROBLEM_PROBLEMS_OMITTED,
    /* Controllers */
    PROBLEM_NO_CONTROLLER,
    PROBLEM_NO_QUORUM,
    PROBLEM_CONTROLLER_UNREACHABLE,
    PROBLEM_CONTROLLER_BEHIND,
    PROBLEM_CONTROLLER_DAMAGED,
    PROBLEM_CONTROLLER_EMPTY,
    PROBLEM_SECOND_QUORUM,
    PROBLEM_SERVER_TOO_OLD,
    PROBLEM_METADATA_LOST,
    PROBLEM_CONTROLLER_DISK_HUNG,
    PROBLEM_CONTROLLER_DISK_SLOW,
    PROBLEM_CONTROLLER_DISK_FULL,
    PROBLEM_CONTROLLER_MOVED,
    PROBLEM_VOTERS_OUTDATED,
    /* Partitions */
    PROBLEM_PARTITION_OFFLINE,
    PROBLEM_UNDER_MIN_ISR,
    PROBLEM_UNDER_REPLICATED,
    PROBLEM_LEADER_WAITS,
    PROBLEM_WRITES_REFUSED,
    PROBLEM_WRITES_WAIT,
    PROBLEM_PRODUCERS_FULL,
    PROBLEM_TRANSACTION_HANGING,
    PROBLEM_COORDINATOR_NOT_LOADED,
    PROBLEM_UNSYNCED_RECORDS_LOST,
    PROBLEM_WEAK_INTERNAL_TOPIC,
    PROBLEM_REPLICAS_SHARE_RACK,
    PROBLEM_MACHINE_HOLDS_MAJORITY,
    PROBLEM_RECORDS_SET_ASIDE,
    PROBLEM_TOPIC_BREAKS_POLICY,
    /* Log directories */
    PROBLEM_LOG_DIRECTORY_OFFLINE,
    PROBLEM_LOG_DIRECTORY_FULL,
    PROBLEM_DISK_WITHOUT_INODES,
    PROBLEM_LOG_DIRECTORY_HUNG,
    PROBLEM_LOG_DIRECTORY_SLOW,
    PROBLEM_LOG_DIRECTORY_RECOVERING,
    PROBLEM_DISK_NEARLY_FULL,
    PROBLEM_DISK_FILLING,
    PROBLEM_DISK_SATURATED,
    PROBLEM_UNKNOWN_PARTITIONS,
    PROBLEM_REPLICA_NOT_OPEN,
    PROBLEM_PARTITIONS_SET_ASIDE,
    /* Damaged files */
    PROBLEM_NO_INTACT_REPLICA,
    PROBLEM_REPLICA_DAMAGED,
    PROBLEM_REPLICA_REPAIRING,
    PROBLEM_RECORDS_LOST,
    PROBLEM_SCRUB_OVERDUE,
    /* The object store, backups and mirrors */
    PROBLEM_REMOTE_UNREADABLE,
    PROBLEM_STORE_DIFFERS,
    PROBLEM_STORE_UNUSABLE,
    PROBLEM_STORE_GONE,
    PROBLEM_UPLOADS_BEHIND,
    PROBLEM_REMOTE_RECORDS_LOST,
    PROBLEM_BACKUP_OVERDUE,
    PROBLEM_BACKUP_DAMAGED,
    PROBLEM_REMOVED_WITHOUT_BACKUP,
    PROBLEM_STORE_BACKUP_FAILED,
    PROBLEM_STORE_COPY_FAILED,
    PROBLEM_BACKUP_AWAITS_MIRROR,
    PROBLEM_STORE_GUEST,
    PROBLEM_STORE_NOT_OWNED,
    PROBLEM_RESTORE_WAITS,
    PROBLEM_DELETION_PAUSED,
    PROBLEM_OLD_CLUSTER_KEPT,
    PROBLEM_MIRROR_PROBLEM,
    PROBLEM_MIRROR_STOPPED,
    PROBLEM_MIRROR_STALLED,
    PROBLEM_MIRROR_STRANDED,
    /* Security */
    PROBLEM_CERTIFICATE_REFUSED,
    PROBLEM_CERTIFICATE_EXPIRED,
    PROBLEM_CERTIFICATE_EXPIRING,
    PROBLEM_KEY_SET_MISSING,
    PROBLEM_KEY_SET_STALE,
    PROBLEM_AUDIT_LOG_STALLED,
    PROBLEM_AUTHORIZER_MISSING,
    PROBLEM_ACL_SETTINGS_DIFFER,
    PROBLEM_MEMBERS_NOT_VERIFIED,
    PROBLEM_TWO_MEMBER_PASSWORDS,
    /* Queues and schemas */
    PROBLEM_DEAD_LETTERS_DENIED,
    PROBLEM_SCHEMAS_MISSING,
    PROBLEM_SCHEMAS_UNREADABLE,
    PROBLEM_SCHEMAS_NOT_COMPACTED,
    PROBLEM_SCHEMAS_NOT_BACKED_UP,
    PROBLEM_SCHEMAS_PARTITIONED,
    PROBLEM_COUNT
};

/* A disk with less free space is nearly full, for `status`, `doctor` and the alert MillraceDiskFull. */
#define DISK_FREE_PERCENT_MIN 15
/* A disk that sustained growth fills within this time is reported, early enough to outlast a long weekend. */
#define DISK_FILLING_DAYS 4
#define DISK_DAY_MS (INT64_C(24) * 3600 * 1000)
/* A forecast of this time until a disk is full means: then, later or never. */
#define DISK_FORECAST_MAX_MS (365 * DISK_DAY_MS)

enum problem_flag {
    PROBLEM_DURING_RESTART = 1,  /* a planned rolling restart causes it for a while */
    PROBLEM_NAMES_SUBJECT = 2,   /* its messages name the node at fault, so the reporting servers are not shown */
    PROBLEM_FAILS_PRODUCTION = 4 /* a notice that is an error of `doctor --production` */
};

/* All texts are static, and contain no quotation marks, backslashes or braces, so that they need no escaping in YAML
 * or in a template of Prometheus. */
struct problem_kind {
    const char *name; /* snake_case and stable, for scripts; unique together with the severity */
    enum problem_severity severity;
    enum problem_source source;
    unsigned flags;       /* of enum problem_flag */
    const char *sentence; /* what is wrong, as a full sentence without particulars */
    const char *remedy;   /* a lower-case clause in the imperative */
    const char *page;     /* of the manual, relative to docs/ */
};

/* `id` is less than PROBLEM_COUNT. */
const struct problem_kind *problem_kind(enum problem_id id);
/* The row for a problem that a server has reported. NULL if the server's release has one that this release lacks. */
const struct problem_kind *problem_kind_named(struct string name, enum problem_severity severity);
/* "notice" or "unhealthy". */
const char *problem_severity_name(enum problem_severity severity);

#endif
