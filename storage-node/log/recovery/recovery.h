/* What the parts of opening a log share: recovery_identity.c for whose it is, recovery.c for what a clean stop or a
 * power cut has left, recovery_join.c for segments that were being made one,
 * recovery_kept.c for what a killed process has left in a page cache that is still there. */
#ifndef LOG_RECOVERY_H
#define LOG_RECOVERY_H

#include "common/base/buffer.h"
#include "storage-node/log/directory/offset_list.h"
#include "storage-node/log/log_state.h"

/* What an attempt to open a log has met, for the next attempt to verify before it relies on it. */
struct recovery_suspects {
    struct offset_list segments; /* sorted */
    int64_t log_end;             /* where the last batch should end; SEGMENT_END_UNKNOWN: where it says */
    bool added;                  /* by the current attempt */
};

struct recovery {
    struct recovery_suspects *suspects;
    struct partition_log *log;
    const struct partition_log_options *options;
    struct offset_list segments;
    struct offset_list others; /* base offsets of index files */
    struct offset_list snapshots;
    struct offset_list aborted; /* base offsets of .txnindex and .txncheck files */
    struct offset_list damaged; /* ... of .damaged files */
    struct offset_list hidden;  /* ... of .log files that were renamed for deletion */
    struct offset_list starts;  /* the offsets of the start marks */
    int64_t unflipped_end;      /* see recovery_note_batch; 0: the last batch is not in doubt */
    struct buffer leftovers; /* names to be removed, each with its zero byte */
    struct buffer permits;   /* array of struct wal_permit */
    struct buffer marks;     /* array of struct first_mark */
    struct space buffer;     /* allocated when it is needed */
    size_t first_walked;     /* segments from here on were walked after a crash */
    bool repaired;           /* something has to be synced */
    bool resumed;            /* recovery_resume has done it */
    bool shortened;          /* a segment was cut, if only by zeros */
    bool cutting;            /* the process was killed while it cut the log */
    bool epochs_there;       /* the file of epochs */
    bool compacted;          /* the file that says up to where */
    bool joined;             /* the process ended while segments were made one */
    bool trimmed;            /* TRIMMED_FILE_NAME: there has been a .log that was renamed for deletion */
    int64_t lost_head_end;   /* the start mark proves that the segments below are lost, whatever the checkpoint says */
    int32_t last_epoch;      /* of the last batch that recovery_resume has seen; EPOCH_NONE: it has seen none */
    bool saved;              /* the log journal's entry speaks of this log: up to there it knows all epochs */
};

/* A large buffer, for reading whole batches. */
struct space recovery_buffer(struct recovery *recovery);
/* Epochs as the batches tell them replace what the file says of the same place. */
void log_note_epoch(struct partition_log *log, const struct batch_header *header);
/* Loads a segment whose batches are trusted, the last one's end too. */
MUST_USE enum status recovery_load(struct recovery *recovery, size_t i);

/* Whether a power failure may have taken the segments before the one at `first`; the checkpoints say `start`. */
bool recovery_may_lack_head(const struct recovery *recovery, int64_t first, int64_t start);

/* recovery_damage.c. Compares the first segment's name with the start mark, and adds an empty segment for lost ones. */
MUST_USE enum status recovery_check_head(struct recovery *recovery);
MUST_USE enum status recovery_load_aborted(struct recovery *recovery);
/* Marks the transaction indexes for a rebuild that segments may lack which an operator has put back from a copy. */
void recovery_doubt_restored(struct recovery *recovery);
/* Whether an earlier process or attempt has met damage in the segment. */
bool recovery_must_verify(const struct recovery *recovery, const struct segment *segment);
/* Verifies the segment and records its damage. The offsets below `whole_end` were written completely. From *torn on,
 * the file holds only what a crash has left. */
MUST_USE enum status recovery_verify(struct recovery *recovery, struct segment *segment, int64_t whole_end,
                                     uint32_t *torn);
/* Call before the bytes of a segment from `position` on are dropped: see partition_log_tail_is_doubtful. */
void recovery_judge_cut(struct recovery *recovery, const struct segment *segment, uint32_t position);
/* Call before a walk adds a batch to its segment. No successor confirms the base offset of the log's last batch, so one
 * flipped bit there is recognized by the gap that it leaves. */
void recovery_note_batch(struct recovery *recovery, const struct segment *segment, const struct batch_place *place);
/* Completes a deletion of segments of which a power failure has left a hole. */
MUST_USE enum status recovery_finish_deletion(struct recovery *recovery);
/* Adds what this attempt, whose status is `status` so far, has met. Returns whether another attempt is needed. */
bool recovery_add_suspects(struct recovery *recovery, enum status status);
/* Compares the segments with their first marks, and removes the marks of batches that are gone. */
MUST_USE enum status recovery_check_first_marks(struct recovery *recovery);
/* Call for a segment that may not end where the next one begins. If one of the two is an empty file that was never part
 * of the log, removes that and ends this attempt with BUSY. */
MUST_USE enum status recovery_remove_empty_stray(struct recovery *recovery, const struct segment *segment);
/* The last check, after which the files that describe damage and check others are brought up to date. */
void recovery_record_damage(struct recovery *recovery);
/* The end offset of the segment whose .log has `ending` after its name; OFFSET_NONE if the file does not show one. */
int64_t recovery_file_end(struct recovery *recovery, int64_t base_offset, const char *ending);

/* recovery_copies.c. Takes the highest start mark, removes the others, and deletes or sets aside the segments below. */
MUST_USE enum status recovery_remove_expired(struct recovery *recovery);
/* Call for a segment whose walk has ended at the position `sound`. If compaction has merged the following segments into
 * it, or it skips their offsets, deletes them or sets them aside, and ends this attempt with BUSY. */
MUST_USE enum status recovery_remove_merged(struct recovery *recovery, const struct segment *segment, uint32_t sound);
/* Marks a transaction index for a rebuild if its first marker is purged. It would hide its producer's later records. */
void recovery_doubt_purged(struct recovery *recovery);
/* Whether the range is the unwritten space between a segment and entries of a write-ahead log that was copied later. */
bool recovery_is_replay_hole(struct recovery *recovery, struct segment *segment, const struct damaged_range *range);

/* recovery_identity.c: EXISTS if the directory is another topic's, or has records that nobody can say the topic of. */
MUST_USE enum status recovery_check_identity(struct recovery *recovery);
/* ... before anything of a log is synced of which nothing is known to have been: then its name and the file that says
 * whose it is are not known to have been either. */
MUST_USE enum status recovery_renew_identity(struct recovery *recovery);

/* recovery_join.c: ends what .millrace_joined speaks of. Segments whose records are in another one go, or get their
 * names back. */
MUST_USE enum status recovery_end_join(struct recovery *recovery);

/* recovery_kept.c: adopts the last segment. CORRUPT: it is not as a killed process, or a clean stop, leaves it; nothing
 * was changed. */
MUST_USE enum status recovery_resume_active(struct recovery *recovery);
/* Adopts all segments. CORRUPT: they are not as a killed process leaves them, nothing was changed. */
MUST_USE enum status recovery_resume(struct recovery *recovery);
/* ... then the epochs, those in front of the journal's entry from there, ... */
MUST_USE enum status recovery_resume_epochs(struct recovery *recovery);
/* ... and in the end what has to be durable before the log is used. */
MUST_USE enum status recovery_resume_sync(struct recovery *recovery);
/* Reads the leader epoch of the batch that segment_find gives for `offset`. After a failure it is EPOCH_NONE. */
MUST_USE enum status recovery_read_epoch(struct log_files *files, struct segment *segment, int64_t offset,
                                         int32_t *epoch);

#endif
