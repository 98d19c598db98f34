/* The removals of records from backed-up topics, as the metadata lists them (docs/decisions/0098-undoing-mistakes.md).
 *
 *     the log start offset moves --> held --> a checked backup has the records --> listed --> expired
 *                                      \----> a disk needs the room -------------> listed as lost
 *
 * Every replica keeps the files from the first held offset on. A listed removal is a range of offsets in one backup.
 * All times are wall-clock milliseconds. */
#ifndef TIER_REMOVALS_H
#define TIER_REMOVALS_H

#include "common/base/arena.h"
#include "common/metadata/image.h"
#include "common/metadata/topic_partition.h"

#define REMOVAL_NAME_MAX 64

/* The values are stored and sent. */
enum removal_cause {
    REMOVAL_EXPIRY, /* ordinary expiry, which needs no backup */
    REMOVAL_TRIM,   /* this and the next are requests of our own tools, which choose the time in the name */
    REMOVAL_EMPTY,
    REMOVAL_DELETE_RECORDS, /* of any other client */
    REMOVAL_RETENTION,      /* expiry in the hour after a change of the retention */
    REMOVAL_SOURCE_TRIM,    /* a mirror follows its source's log start offset */
    REMOVAL_COMPACTION,     /* all records at a change of a compacted topic's settings; never held */
    REMOVAL_REVERSAL,       /* the tail that a reversed mirror discards; never held */
    REMOVAL_CAUSES
};

static inline bool removal_is_manual(enum removal_cause cause)
{
    return cause == REMOVAL_TRIM || cause == REMOVAL_EMPTY;
}

/* What one cause has removed from one partition. */
struct removal {
    enum removal_cause cause;
    int64_t time_ms;
    int64_t start; /* the offsets that are held, or that the backup has */
    int64_t end;
    int64_t lost;      /* how many more offsets it had, which cannot be restored */
    bool urgent;       /* held: the backup is made now, and not at the next interval */
    int64_t listed_ms; /* when it was no longer held; 0: it is */
    int64_t backup_ms; /* listed: when its backup was written */
    bool gone;         /* listed: the store lacks a part of that backup at present */
    bool damaged;      /* listed: a restore could not read it, so it stays `gone` */
    int64_t bytes;     /* listed: an estimate */
    int32_t cut_epoch; /* of a reversal: see struct mirror_role */
};

enum removal_list { REMOVALS_HELD, REMOVALS_LISTED };

/* False if `index` is past the last one. The held ones come in the order of their offsets. */
bool tier_removal_at(const struct image *image, struct topic_partition partition, enum removal_list list, size_t index,
                     struct removal *removal);

/* The removals of several partitions that have one name. */
struct named_removal {
    char name[REMOVAL_NAME_MAX];
    int64_t time_ms;
    int64_t kept_ms; /* it can be restored until then; -1: a part is still held */
    int64_t records; /* in offsets */
    int64_t lost;
    int32_t partitions;
    struct removal_part {
        struct removal removal;
        int32_t partition;
        const struct removal_part *next; /* of the same name; NULL: the last one */
    } const *parts;
};

/* Such as "trim-20270103T140507.124Z". Returns `name`. */
const char *removal_name(enum removal_cause cause, int64_t time_ms, char name[REMOVAL_NAME_MAX]);

/* The topic, which may be deleted, and what decides whether its removals are still offered. */
struct removal_scope {
    struct uuid topic_id;
    int32_t partition_count;
    int64_t retention_ms; /* topic_config_backup_retention_ms */
    int64_t now_ms;
};

/* Sets *named to the removals that have not expired, the newest first, in `arena`. Returns their number. */
size_t tier_removals_of(const struct image *image, struct removal_scope scope, struct arena *arena,
                        const struct named_removal **named);

/* The part of a removal that a partition of a restored topic gets. False: it gets none. */
bool tier_restored_removal(const struct image *image, struct topic_partition partition, struct removal *removal);

/* Whether `policy`, a digest of the retention and compaction settings, differs from that of the partition's newest
 * backup or, before the first backup, from the earliest one that the leader has seen. */
bool tier_policy_changed(const struct image *image, struct topic_partition partition, int64_t first_policy,
                         int64_t policy);

/* What `status` shows until the store is repaired. */
enum backup_notice {
    NOTICE_DAMAGED,  /* an object of a backup is missing or damaged */
    NOTICE_GIVEN_UP, /* records have left the disks without a backup */
};

/* The notices of a kind, with one for each subject. The name is the subject, such as "orders-0". */
size_t tier_notice_count(const struct image *image, enum backup_notice kind);
struct config_image tier_notice_at(const struct image *image, enum backup_notice kind, size_t index);
/* The text for a partition; null: there is no such notice. */
struct string tier_notice_of(const struct image *image, enum backup_notice kind, struct string topic,
                             int32_t partition);

#endif
