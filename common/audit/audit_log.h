/* A server's audit log (docs/audit.md): a queue of records that any thread may add to, and that a worker appends to a
 * file and syncs.
 *
 * Records of changes are never dropped while the process lives. If the file does not take them, the log is stalled and
 * the server refuses further changes, which bounds the queue. All other events are limited for each principal and
 * address, and counted beyond that. A principal has one part of the files (audit_budget.h) for its changes, one for
 * its first accesses to topics, and one for its other events.
 *
 * Like the process's log it has a lock, because events arise on loops, workers and the HTTP thread. The lock is never
 * held during I/O. */
#ifndef AUDIT_AUDIT_LOG_H
#define AUDIT_AUDIT_LOG_H

#include "common/audit/audit_record.h"
#include "common/env/env.h"

/* A write that takes longer stalls the log, and a failed one is repeated after this time. */
#define AUDIT_PATIENCE_NS NS_PER_SECOND
/* In each window, so many events of one kind, principal and address are written. */
#define AUDIT_WINDOW_NS (10 * NS_PER_SECOND)
#define AUDIT_BURST 10
/* So many such combinations are told apart in a window. Beyond that the principal with the most gives way, and its
 * further events are counted together. */
#define AUDIT_SOURCES_MAX 500
/* An access to records counts as a repetition for at most this long after its line. */
#define AUDIT_REPEAT_NS (30 * AUDIT_WINDOW_NS)

struct audit_log;
struct exposition;

struct audit_options {
    const char *path; /* borrowed; NULL: there is no audit log */
    uint64_t file_bytes_max;
    uint32_t backups; /* rotated files to keep; at least 1 */
    char server[32];  /* "node-1" */
};

/* Locks the file and writes `audit_started`; blocks. Call on the loop of `env`, which keeps the log's timers, or before
 * it runs. `*log` is NULL without a path, and on failure: STATUS_LOCKED, or the status of the failed I/O. On a full
 * disk the log is created stalled. */
MUST_USE enum status audit_log_create(struct env *env, const struct audit_options *options, struct audit_log **log);
/* Writes what is left and `audit_stopped`; blocks. Call after the loops have been drained. NULL is allowed. */
void audit_log_destroy(struct audit_log *log);

/* The remaining functions may be called on any thread. */

/* Counts an event other than AUDIT_CHANGE. True if the caller is to submit its record; false if it belongs to a flood,
 * or if `log` is NULL. */
bool audit_log_wants(struct audit_log *log, enum audit_event event, const struct audit_actor *actor);
/* Closes and takes the record of an event for which audit_log_wants has returned true. */
void audit_log_submit(struct audit_log *log, enum audit_event event, struct audit_record *record);
bool audit_log_is_stalled(struct audit_log *log);
/* Whether a change may begin. False, and counted, while the log is stalled. */
bool audit_log_allows_change(struct audit_log *log);
/* Whether the principal's changes have not used up its part of the files. */
bool audit_log_has_room_for(struct audit_log *log, struct string principal);
/* Closes and takes the record of a change. Posts `done` to `env` when the record is synced or the log has stalled:
 * within twice AUDIT_PATIENCE_NS. */
void audit_log_submit_change(struct audit_log *log, struct audit_record *record, struct env *env,
                             struct env_message *done);
/* Writes nothing if `log` is NULL. */
void audit_log_metrics(struct audit_log *log, struct exposition *out);

/* Records an authentication, if `log` is not NULL and wants it. */
struct audit_authentication {
    struct audit_actor actor;
    const char *mechanism; /* a SASL mechanism, "certificate" or "HTTP Basic"; NULL: none was agreed on */
    const char *failure;   /* the reason; NULL: it has succeeded */
    bool by_token;
    struct string groups; /* of an OAuth token, as in common/acl/groups.h */
};
void audit_log_authentication(struct audit_log *log, const struct audit_authentication *authentication);

/* Likewise for a denial. */
struct audit_denial {
    struct audit_actor actor;
    const char *api;
    const char *operation; /* with the next two, what the ACLs do not allow; NULL: the request is for members only */
    const char *resource_type;
    struct string resource;
};
void audit_log_denial(struct audit_log *log, const struct audit_denial *denial);

/* Likewise for records that a user has read or written through the console. The first access of an actor with an action
 * to a topic is written even in a flood of other events. Its repetitions are left out if they read, and are limited
 * like other events if they write. Never waits for the disk. */
struct audit_access {
    struct audit_actor actor;
    const char *action;
    struct string topic;
    struct string queue; /* whose dead letters are handled; may be null */
    bool writes;         /* only then is the rest used */
    int32_t partition;
    int32_t count;
    int64_t offset; /* of the first record; negative: the write may or may not have happened */
};
void audit_log_access(struct audit_log *log, const struct audit_access *access);

#endif
