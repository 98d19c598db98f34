/* Decides whether a replica may discard records (docs/decisions/0089-one-gate.md). It is a pure step: replica_set_cut
 * applies it to every truncation and restart of an open log, and nothing else lowers a log's end.
 *
 * Invariants:
 *   G1 a replica that can be elected discards records that still belong to the partition only after the controllers
 *      have recorded that
 *   G2 records that may be committed, and that the partition has lost, are set aside and not deleted
 *   G3 a truncation never rebuilds the producer state from damaged records
 *
 * Deletions that leave the log's end alone keep three more:
 *   G4 only the leader expires records: a follower deletes below its leader's log start offset
 *      (replica_may_expire), and purges below what its leader has purged (replica_purge.h)
 *   G5 recovery deletes a surplus segment only if the log had deleted or merged it, and sets any other aside
 *      (recovery_copies.c)
 *   G6 records of a backed-up topic that have not expired in the ordinary way stay in the files until a checked backup
 *      has them, unless a disk needs the room (replica_remove_before). A mirror that must cut or empty its
 *      log sets them aside if no backup can be made. */
#ifndef REPLICA_DISCARD_RULES_H
#define REPLICA_DISCARD_RULES_H

#include <stdbool.h>
#include <stdint.h>

enum discard_reason {
    DISCARD_NOTHING, /* the log is only reopened, reindexed, moved, or given its producers */

    /* The records do not belong to the partition. */
    DISCARD_DELETED,  /* the leader's log or the mirror's source starts after them */
    DISCARD_DIVERGED, /* the leader or the object store has other records at their offsets, or none */
    DISCARD_REVERSED, /* an operator has given them up by reversing a mirror */
    DISCARD_DOWNLOAD, /* they are from an incomplete download of an undeleted partition, which has no leader yet */

    /* The replica lacks committed records, and must fetch its whole log again to get them. */
    DISCARD_HEAD_LOST, /* a power failure has taken its first segments */
    DISCARD_PURGED,    /* the leader has purged tombstones or markers that it has not fetched */

    /* The replica has its place in the ISR or the ELR by right, but must fetch its records again. */
    DISCARD_DAMAGED,   /* some are damaged, and the leader has verified its own copy */
    DISCARD_COMPACTED, /* compaction has used records that a reversal discards */
};
#define DISCARD_REASON_COUNT (DISCARD_COMPACTED + 1)

/* What the node's metadata says of the replica. It may be outdated. */
enum replica_standing {
    STANDING_OUTSIDE,   /* neither in the ISR nor in the ELR */
    STANDING_ELECTABLE, /* in one of them */
    STANDING_LOST,      /* an earlier loss is still recorded */
};

/* Of the records that a mirror's leader discards. */
enum tail_backup {
    TAIL_WITHOUT_BACKUP,
    TAIL_AWAITS_BACKUP,
    TAIL_BACKED_UP,
};

struct discard_request {
    enum discard_reason reason;
    int64_t offset; /* the new log end offset */
    enum replica_standing standing;
    int64_t start; /* of the log */
    int64_t end;
    /* The records below may be committed: the high watermark, or more if a leader may have lacked records since. */
    int64_t committed_end;
    bool meets_damage; /* the truncation would have to read damaged records */
    bool needs_backup; /* a mirror's leader discards records that its source lacks, which followers then do too */
    enum tail_backup tail;
};

enum discard_action {
    DISCARD_CUT,
    DISCARD_SET_ASIDE,    /* save the records from `offset` on for the operator, then cut */
    DISCARD_REPORT_LOSS,  /* cut once the metadata shows the loss */
    DISCARD_ASK,          /* the same, but the controllers refuse while the partition needs this copy */
    DISCARD_WAIT,         /* decide again later */
    DISCARD_REPAIR_FIRST, /* keep the log until its damage is repaired */
};

enum discard_action discard_decide(const struct discard_request *request);
/* For log events. */
const char *discard_reason_name(enum discard_reason reason);

#endif
