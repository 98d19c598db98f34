/* Damage to the files of an open log (docs/decisions/0071-damage.md).
 *
 * A reader that meets bad bytes only raises a suspicion. A worker then verifies the segment, and the log records what
 * that finds. Reads of a damaged range fail with STATUS_CORRUPT; the records around it stay readable. The empty file
 * BASE.damaged makes the next open verify the segment again. All calls belong to the log's loop. */
#ifndef LOG_LOG_DAMAGE_H
#define LOG_LOG_DAMAGE_H

#include "common/env/env.h"
#include "storage-node/log/partition_log.h"
#include "storage-node/log/segment/segment_verify.h"

/* Reports a wrong checksum, disordered offsets or a read error in the batches that were read from `offset` on. Offsets
 * that the log does not have are ignored. The log's own look-ups report what they meet themselves. */
void partition_log_suspect(struct partition_log *log, int64_t offset);
/* `changed` is called with the context of partition_log_attach, never inside another call, when the result of
 * partition_log_damage or partition_log_needs_reindex may have changed. */
void partition_log_watch_damage(struct partition_log *log, void (*changed)(void *context));

/* All damaged ranges above the log start offset. */
struct log_damage {
    int64_t from;          /* the first offset of the first range */
    int64_t to;            /* the offset after the last range */
    int64_t segment;       /* the base offset of the first range's segment; -1 in a report of a lost end */
    uint32_t ranges;       /* intact records lie between two of them */
    enum damage_kind kind; /* of the first range */
};

/* Whether the log has known damage. Fills `damage` if so, unless that is NULL. Constant time for an intact log. */
bool partition_log_damage(const struct partition_log *log, struct log_damage *damage);
/* Whether an epoch that seems to begin at `offset` may have begun inside damage that ends there, because recovery had
 * to take an epoch's start from the first batch after damage. Only the process that ran this recovery knows. */
bool partition_log_guesses_epoch_start(const struct partition_log *log, int64_t offset);
/* Whether a follower whose log ends at `offset` could fetch nothing from this log, because the record there is damaged
 * or has a guessed epoch. */
bool partition_log_damage_stops_follower(const struct partition_log *log, int64_t offset);
/* Whether a truncation to `offset` has to wait for a repair, because it would rebuild the producer state from a
 * damaged segment, or leave damage at the log's end. */
bool partition_log_truncation_meets_damage(const struct partition_log *log, int64_t offset);
/* Whether the producer state may lack batches, because the log was opened or truncated with damage and has some. */
bool partition_log_doubts_producers(const struct partition_log *log);
/* The offset to which a damaged log must be truncated before it fetches the records again. */
int64_t partition_log_repair_offset(const struct partition_log *log);
/* Whether an aborted transaction index is damaged. Reads that depend on it fail until partition_log_reindex. */
bool partition_log_needs_reindex(const struct partition_log *log);
/* Rebuilds those indexes from the markers. On a worker, for a detached log. After a failure, close the log. */
MUST_USE enum status partition_log_reindex(struct partition_log *log);
/* Returns how many indexes that call or the open has rebuilt since the last call of this one. */
uint32_t partition_log_take_reindexed(struct partition_log *log);

/* A verification of a log's records, in steps. Zero it, then set the first group of fields. */
struct log_check {
    /* The records below are verified. A step that does not continue the last one begins at its segment's start. */
    int64_t offset;
    uint32_t bytes_max; /* of one step, which also ends with its segment */
    enum env_lane lane;
    /* Called once for each step, later, also if the log is gone by then. OK: the log has recorded any damage, and
     * `offset` has advanced unless the segment was replaced or deleted meanwhile. CLOSED: the log has left its loop.
     * Any other status: try again later. */
    void (*done)(struct log_check *check, enum status status);

    uint64_t bytes; /* read by the last step */

    /* Private: where the last step ended. */
    uint64_t file_id;
    int64_t resume_offset;
    uint32_t position;
    int32_t epoch;
};

/* Starts the next step, and borrows `check` until `done`. False: the log has no record at or after check->offset, or is
 * offline. A log that grows has more each time, so stop at the end offset that it had when the verification began. */
bool partition_log_check(struct partition_log *log, struct log_check *check);

#endif
